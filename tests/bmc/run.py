#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade serve` and `promenade bmc` with simulated BMCs. Needs root. usage: run.py [PART-OF-A-NAME]..."""
import hashlib
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import threading
import time
import uuid

from testrig import TOP, bmc, commands, web, x509
from testrig.bmc import BASIC, PASSWORD, USER

sys.path.append(str(TOP / "tests/serve"))
import faults  # noqa: E402
import runner  # noqa: E402
from browser import Browser  # noqa: E402
from stage import AGENT, BARE, DOCUMENT, HOST, LAB, PATIENCE_S, WORK, Machine, Serve, has, pair, promenade, save, until, write  # noqa: E402

SECRETS, BOARDS = WORK / "bmc.secrets", {}
CONTROL_PLANE = {"role": "control-plane", "advertiseAddress": "10.9.0.11"}


class Server(Machine):
    """Its entry names only its BMC."""

    def __init__(self, name, scheme="https", keys=(), entry=(), **board):
        number = 30 + len(BOARDS)
        super().__init__(name, number)
        self.bmc, self.lines = f"127.0.9.{number}", ""
        self.board = BOARDS[self.bmc] = bmc.Board(self.uuid, **board)
        self.entry = {"name": name, "bmc": {"url": f"{scheme}://{self.bmc}", **dict(keys)}, **dict(entry)}

    def key_line(self):
        self.key = self.key or x509.new_public_point()
        digest = hashlib.sha256(bytes.fromhex(self.key)).hexdigest()[:32]
        return f'agent: step=cluster state=key t=1.5 msg="{self.name} asks for its credential; the code is {self.code()}, digest {digest}"\r\n'

    def repeat(self, lines):
        def keep_writing():
            while True:
                self.board.write(self.lines.encode())
                time.sleep(0.5)
        if not self.lines:
            threading.Thread(target=keep_writing, daemon=True).start()
        self.lines = lines

    def runs_its_os(self):
        self.tells("prepare", "done", "SUCCESS")
        self.tells("network", "reached", "SUCCESS")


def set_passwords(text=f"* {USER} {PASSWORD}\n", encoding="utf-8"):
    new = SECRETS.with_suffix(".new")
    new.write_text(text, encoding)
    new.chmod(0o600)
    new.rename(SECRETS)


def prepare(*servers, **keys):
    set_passwords()
    write(pair()[0], *servers, **keys)


def control(*words, **more):
    return promenade("bmc", DOCUMENT, *words, **more)


def view(name):
    path = LAB / "serve/page/rack/rack.json"
    return next((one for one in json.loads(path.read_text())["machines"] if one["name"] == name), {}) if path.exists() else {}


def await_code(name, code):
    until(lambda: view(name).get("code") == code, lambda: f"{code} in {view(name)}")


def await_survey(server):
    before = len(server.board.requests)
    SECRETS.touch()
    until(lambda: len(server.board.requests) > before)


def assert_no_password(*texts):
    found = b"".join([*(path.read_bytes() for path in LAB.rglob("*") if path.is_file()), *(text.encode() for text in texts)])
    assert PASSWORD.encode() not in found and BASIC[6:].encode() not in found


def case_quirks_that_are_worked_around():
    bmc.start_redfish(WORK, BOARDS)
    quirks = ("pages", "gpu-board", "etag", "etag-strong", "etag-any", "etag-none", "settings-object", "mode-refused", "busy-400", "busy-409", "in-post", "stalls")
    servers = [Server(quirk, quirk=quirk, is_on=quirk in quirks[-2:]) for quirk in quirks]
    servers += [Server("mode", quirk="mode-needed", Manufacturer="Supermicro"), Server("http", keys={"boot": "http"})]
    prepare(*servers)
    for one in servers:
        has(control("netboot", one.name), f"{one.name} +on .*{one.uuid}")
        assert (one.board.history, one.board.mode) == (["shutdown"] * (one.name in quirks[-2:]) + ["UefiHttp" if one.name == "http" else "Pxe"], "UEFI"), one.name


def case_each_fault_has_its_cause():
    bmc.start_redfish(WORK, BOARDS)
    old = bmc.start_redfish(WORK, BOARDS, 444).context
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    old.set_ciphers("ECDHE-ECDSA-AES128-SHA")
    faults = {Server(quirk, quirk=quirk): text for quirk, text in {
        "expired": "BMC-EXPIRED", "expired-dell": "BMC-EXPIRED", "error-in-200": "has not accepted", "endless-pages": "too long", "html": "not JSON",
        "two-systems": "several systems", "foreign-link": "leads away", "huge": "larger than", "echo": "status 500", "redirect": "status 307"}.items()}
    faults |= {Server("old", keys={"url": "https://127.0.0.1:444"}): "BMC-TLS", Server("dead", keys={"url": "https://127.0.0.1:1"}): "BMC-NO-ANSWER",
               Server("other", entry={"match": {"serial": "A1"}}, SerialNumber="B2"): "BMC-IDENTITY: .*B2.*A1",
               Server("nameless", UUID="0" * 32, SerialNumber="../../1"): "needs 'match'", Server("pinned", keys={"pin": "sha256:" + "a" * 64}): "BMC-KEY"}
    prepare(*faults)
    for one, text in faults.items():
        has(said := control("netboot", one.name, status=1), text)
        assert_no_password(said)
        assert not one.board.history and (one.name != "pinned" or not one.board.requests), one.name


def case_a_refused_password_is_sent_once():
    bmc.start_redfish(WORK, BOARDS)
    blade, witness = Server("blade", quirk="two-systems", is_on=True), Server("witness", is_on=True)
    prepare(*({"name": f"b{i}", "bmc": {"url": f"https://{blade.bmc}{bmc.SYSTEMS}/Host.{i}"}} for i in (1, 2)), witness)
    set_passwords(f"* {USER} wrong\nwitness {USER} {PASSWORD}")
    for _ in range(2):
        with Serve():
            await_code("b1", "BMC-LOGIN")
            await_survey(witness)
    has(control(status=1), "b2 +BMC-LOGIN", "witness +on")
    assert blade.board.requests == ["refused"]
    control("retry", "b1", status=1)
    assert blade.board.requests == ["refused"] * 2
    with Serve():
        set_passwords()
        await_code("b2", "BMC-RUNNING")


def case_an_interrupted_command_counts_its_refusal():
    bmc.start_redfish(WORK, BOARDS)
    prepare(one := Server("w1"))
    set_passwords(f"* {USER} wrong")
    one.board.refusal_gate = threading.Event()
    process = commands.start(AGENT, "bmc", DOCUMENT, start_new_session=True)
    until(lambda: one.board.requests)
    os.killpg(process.pid, signal.SIGTERM)
    process.wait()
    one.board.refusal_gate.set()
    has(control(status=1), "BMC-LOGIN")
    assert one.board.requests == ["refused"]


def case_a_changed_key_or_machine_needs_trust():
    redfish, one = bmc.start_redfish(WORK, BOARDS), Server("w1")
    prepare(one)
    control()
    redfish.context, one.board.requests = web.server_context(x509.create(WORK / "renewed").pem), []
    pin = re.search(r"BMC-KEY: .*(sha256:\w+)", control("on", "w1", status=1))[1]
    assert not one.board.requests and pin in control("trust", "w1")
    one.board.uuid = one.uuid[:-4] + "abcd"
    has(control("on", "w1", status=1), "BMC-IDENTITY")
    assert not one.board.history and one.board.uuid in control("trust", "w1")


def case_the_password_file():
    bmc.start_redfish(WORK, BOARDS)
    prepare(one := Server("w1", entry={"groups": ["a"]}), groups={"a": {}})
    for text, encoding in ((f"# BMCs\r\n\r\n* x y\r\n  a\t{USER}  {PASSWORD}\r\n", "utf-8-sig"), (f"w1 {USER} {PASSWORD}\na x y", "utf-16")):
        set_passwords(text, encoding)
        control()
    one.board.requests.clear()
    for text, message in (("", "no line begins"), (f"w1 {PASSWORD}", "line 1 is not"), ("* a b\n* a c", "line 2 repeats")):
        set_passwords(text)
        has(said := control(status=1), f"BMC-PASSWORD: .*{message}")
        assert PASSWORD not in said
    set_passwords()
    SECRETS.chmod(0o640)
    has(control(status=1), "chmod 600")
    assert not one.board.requests
    SECRETS.rename(WORK / "promenade.bmc")
    control(env={**os.environ, "CREDENTIALS_DIRECTORY": str(WORK)})


def case_mistakes():
    for entry, message in (({}, "'match' is missing"), ({"bmc": {"power": "never"}}, "'bmc.url' is missing"), ({"bmc": {"url": "http://a"}}, "ipmi://HOST"),
                           ({"bmc": {"url": "https://u:sesame@a"}}, "without a user"), ({"bmc": {"url": "ipmi://a", "boot": "http"}}, "need Redfish"),
                           ({"bmc": {"url": "https://B:443/"}}, "the same 'bmc.url'")):
        prepare({"name": "b", "bmc": {"url": "https://b"}}, {"name": "a", **entry})
        has(said := promenade("validate", DOCUMENT, status=2), message)
        assert "sesame" not in said
    prepare(Server("w1"))
    has(promenade("render", "--cluster", DOCUMENT, "--out", "out", status=2), "'bmc' needs")
    for words in (["off"], ["reset", "w1"], ["on", "cp"], ["on", "w1", "--force"]):
        control(*words, status=2)


def case_an_existing_column_of_bmcs_needs_a_key():
    (WORK / "rack.csv").write_text("name,serial,BMC\nw1,CZ1,see the wiki\n")
    prepare(inventory="rack.csv")
    has(promenade("validate", DOCUMENT), "are not used: BMC")
    prepare(inventory="rack.csv", defaults={"bmc": {}})
    has(promenade("validate", DOCUMENT, status=2), "rack.csv, line 2: 'url'")


def case_serve_starts_a_new_machine_once():
    bmc.start_redfish(WORK, BOARDS)
    proxy = web.Server()
    new, running, manual = Server("new"), Server("running", is_on=True), Server("manual", keys={"power": "never"})
    dell = Server("dell", UUID="4c4c4544-0000-1000-8000-80c04f202020", Manufacturer="Dell Inc.", SKU="CZ33", SerialNumber="CN1")
    (WORK / "rack.csv").write_text(f"Name;BMC IP\ndell;{dell.bmc}\n")
    prepare(new, running, manual, inventory="rack.csv")
    with Serve(env={**os.environ, "https_proxy": proxy.base}) as serve:
        until(lambda: new.board.is_on or dell.board.is_on)
        assert new.board.is_on != dell.board.is_on
        until(lambda: new.board.history == dell.board.history == ["Pxe"])
        assert (new.role()["match"], dell.role()["match"]) == ({"uuid": new.uuid}, {"serial": "CZ33"}) and "127.0.9" not in str(new.role())
        await_code("running", "BMC-RUNNING")
        with Browser(HOST, LAB, WORK) as browser:
            browser.shows("A running machine is never reset")
    new.board.is_on = running.board.is_on = False
    (LAB / "serve/machines.jsonl").unlink()
    new.entry["name"] = "renamed"
    running.entry["bmc"]["url"] += bmc.SYSTEM
    prepare(new, running, manual, last := Server("last"))
    with Serve():
        await_code("running", "BMC-OFF")
        until(lambda: last.board.is_on and view("renamed").get("power") == "off" and view("last")["power"] == "on")
        record = LAB / f"bmc/{last.bmc}_443.json"
        record.write_text(re.sub(r'"started":\d+', f'"started":{int(time.time()) - 1000}', record.read_text()))
        await_code("last", "BMC-NO-DHCP")
    assert [one.board.history for one in (new, running, manual)] == [["Pxe"], [], []] and not proxy.connections
    assert_no_password(serve.said())


def case_the_first_bmc_comes_in_an_inventory():
    bmc.start_redfish(WORK, BOARDS)
    new = Server("new")
    (WORK / "rack.csv").write_text("name,serial,bmc\nw1,CZ21,\n")
    prepare(inventory="rack.csv", defaults={**BARE["defaults"], "bmc": {"console": "none"}})
    with Serve() as serve:
        serve.settle()
        save(f"name,serial,bmc\nw1,CZ21,\nnew,,{new.bmc}\n", WORK / "rack.csv")
        until(lambda: new.board.history == ["Pxe"])
        assert new.role()["match"] == {"uuid": new.uuid}


def case_byte_orders_and_duplicates():
    bmc.start_redfish(WORK, BOARDS)
    one = Server("cp", entry=CONTROL_PLANE)
    one.board.uuid = str(uuid.UUID(bytes_le=uuid.UUID(one.uuid).bytes))
    set_passwords()
    write(one)
    with Serve() as serve:
        until(lambda: one.board.is_on)
        has((LAB / "serve/www/host/default.ipxe").read_text(), f"{one.uuid} && set args ip=10.9.0.11", " promenade.serial ")
        assert one.awaits_role()["match"] == {"uuid": one.uuid}
        serve.takes(liar := Server("liar", UUID=one.uuid), one, Machine("listed", 9, "serial"), Server("twin", SerialNumber="CZ9"))
        await_code("twin", "BMC-IDENTITY")
        await_code("liar", "BMC-IDENTITY")
        assert one.role()["name"] == "cp" and not liar.board.history


def reports(server):
    server.awaits_role()
    server.runs_its_os()
    until(lambda: view(server.name).get("serial") == server.serial, lambda: str(view(server.name)))


def case_a_bmc_must_fit_what_its_machine_has_reported():
    bmc.start_redfish(WORK, BOARDS)
    by_mac, by_bmc, other = Server("by-mac", is_on=True), Server("by-bmc", is_on=True), Server("other", is_on=True)
    by_serial = Server("by-serial", is_on=True, UUID="", SerialNumber="XY77")
    # The firmware and the BMC disagree, but only about placeholders, the byte order, or which serial number to report.
    vague, swapped = Server("vague", is_on=True, SerialNumber="XY78"), Server("swapped", is_on=True, SerialNumber="XY79")
    vague.uuid, vague.serial = "03000200-0400-0500-0006-000700080009", "0123456789"
    swapped.board.uuid = str(uuid.UUID(bytes_le=uuid.UUID(swapped.uuid).bytes))
    matched = (by_mac, by_serial, vague, swapped)
    prepare(by_bmc, *({"name": one.name, "match": {"mac": one.mac}} for one in matched))
    with Serve():
        for one in (by_bmc, *matched):
            reports(one)
    for one in matched:
        one.entry["match"] = {"mac": one.mac}
    by_mac.entry["bmc"], by_bmc.entry["bmc"] = other.entry["bmc"], by_mac.entry["bmc"]
    prepare(by_bmc, *matched)
    has(control(status=1), f"by-mac +BMC-IDENTITY: .*{other.uuid}.*{by_mac.uuid}", "by-bmc +BMC-IDENTITY", "by-serial +BMC-IDENTITY: .*XY77",
        "vague +on", "swapped +on")
    with Serve():
        by_mac.runs_its_os()
        until(lambda: "itself has reported" in view("by-mac").get("bmc", ""))
        for words in (["netboot", "by-mac"], ["off", "by-mac", "--force"], ["on", "by-mac"], ["netboot", "by-bmc"]):
            has(control(*words, status=1), "BMC-IDENTITY")
        assert [(one.board.history, one.board.device) for one in (other, by_mac)] == [([], "None")] * 2
        # As after a new mainboard.
        has(control("trust", "by-mac"), f"warning: by-mac: trusted, although .*{by_mac.uuid}")
        control("netboot", "by-mac")
    assert other.board.history == ["shutdown", "Pxe"]


def case_two_machines_name_one_bmc():
    bmc.start_redfish(WORK, BOARDS)
    owner = Server("owner", is_on=True)
    typo = {"name": "typo", "match": {"mac": "52:54:00:00:00:99"}, "bmc": {"url": f"https://{owner.bmc}{bmc.SYSTEM}"}}
    prepare({**owner.entry, "match": {"uuid": owner.uuid}}, typo)
    for action in ("off", "trust"):
        has(control(action, "typo", status=1), "BMC-IDENTITY: .*'match' of owner")
    owner.entry["match"] = {"mac": owner.mac}
    prepare(owner, typo)
    control()
    for name, other in (("typo", "owner"), ("owner", "typo")):
        has(control("off", name, status=1), f"BMC-IDENTITY: .*bmc.url of {other}")
    with Serve():
        reports(owner)
    has(control("off", "typo", status=1), "BMC-IDENTITY: .*it is owner")
    assert not owner.board.history
    control("off", "owner")


def case_exchanged_urls_are_noticed():
    bmc.start_redfish(WORK, BOARDS)
    first, second = Server("w1", is_on=True), Server("w2", is_on=True)
    prepare(first, second)
    with Serve() as serve:
        reports(first), reports(second)
        first.entry["bmc"], second.entry["bmc"] = second.entry["bmc"], first.entry["bmc"]
        serve.takes(pair()[0], first, second)
        serve.settle()
        has(control("off", "w1", status=1), "BMC-IDENTITY")
    assert not first.board.history + second.board.history


def case_trusting_a_new_key_does_not_accept_another_machine():
    redfish = bmc.start_redfish(WORK, BOARDS)
    first, second = Server("w1", is_on=True), Server("w2", is_on=True)
    for one in (first, second):
        one.entry["match"] = {"mac": one.mac}
    prepare(first, second)
    with Serve():
        reports(first), reports(second)
    control()
    BOARDS[first.bmc], redfish.context = second.board, web.server_context(x509.create(WORK / "second").pem)
    has(control("off", "w1", status=1), "BMC-KEY")
    for action in ("trust", "off"):
        has(control(action, "w1", status=1), "BMC-IDENTITY: .*it is w2")
    assert not second.board.history
    has(control("trust", "w1"), "trusted, although .*it is w2")


def case_a_report_outlasts_a_rename_and_an_upgrade():
    bmc.start_redfish(WORK, BOARDS)
    one, other = Server("w1", is_on=True), Server("other", is_on=True)
    prepare(entry := {"name": "w1", "match": {"mac": one.mac}})
    with Serve():
        reports(one)
    prepare({**entry, "name": "renamed", "bmc": other.entry["bmc"]})
    has(control("off", "renamed", status=1), "itself has reported")
    (LAB / "bmc/reported.json").unlink()
    has(control("off", "renamed", status=1), "itself has reported")
    assert not other.board.history


def start_netboot(target, server):
    """Returns while the machine is shutting down, which it does until the caller lets it finish."""
    server.board.shutdown_reads, server.board.history = 10**6, []
    (log := WORK / f"{target}.log").unlink(missing_ok=True)
    process = commands.start(AGENT, "bmc", DOCUMENT, "netboot", target, log=log, start_new_session=True)
    until(lambda: server.board.reads_left)
    return process, log


def case_an_interrupted_netboot_powers_the_machine_on():
    bmc.start_redfish(WORK, BOARDS)
    one, later = Server("w1", entry={"groups": ["all"]}, is_on=True), Server("w2", entry={"groups": ["all"]}, is_on=True, quirk="hangs")
    prepare(one, later, groups={"all": {}})
    # A background job inherits them as ignored.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    for send, number in ((os.killpg, signal.SIGINT), (os.kill, signal.SIGTERM), (os.killpg, signal.SIGHUP), (os.kill, signal.SIGKILL)):
        process, log = start_netboot("all", one)
        send(process.pid, number)
        until(lambda process=process, log=log: process.poll() or "interrupted" in log.read_text())
        one.board.finish_shutdown()
        assert process.wait(60) == -number
        if number != signal.SIGKILL:
            has(log.read_text(), "w1 +on", "w2 +interrupted, and not shut down")
        until(lambda: one.board.history == ["shutdown", "Pxe"])


def case_logins_that_fail_briefly_after_a_shutdown():
    bmc.start_redfish(WORK, BOARDS)
    prepare(one := Server("w1", is_on=True, quirk="logins-pause"))
    control("netboot", "w1")
    assert one.board.history == ["shutdown", "Pxe"]


def case_serve_finishes_a_netboot_that_was_killed():
    bmc.start_redfish(WORK, BOARDS)
    killed, cancelled, old = servers = [Server(name, is_on=True) for name in ("killed", "cancelled", "old")]
    prepare(cancelled, old, killed)
    for one in servers:
        process, _ = start_netboot(one.name, one)
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        one.board.finish_shutdown()
    control("off", "cancelled")
    record = LAB / f"bmc/{old.bmc}_443.json"
    record.write_text(re.sub(r'"restarting":\d+', f'"restarting":{int(time.time()) - 1000}', record.read_text()))
    with Serve():
        until(lambda: killed.board.is_on and "restarting" not in (LAB / f"bmc/{killed.bmc}_443.json").read_text())
        killed.board.is_on = False
        await_survey(killed)
        until(lambda: all(view(one.name).get("power") == "off" for one in servers))
        await_survey(killed)
    assert [one.board.history for one in servers] == [["shutdown", "Pxe"], ["shutdown"], ["shutdown"]]


def case_bmcs_that_hang_delay_no_other():
    bmc.start_redfish(WORK, BOARDS)
    prepare(*(Server(f"h{i}", quirk="hangs") for i in range(40)), good := Server("good"))
    with Serve() as serve:
        until(lambda: good.board.is_on)
        serve.settle()
        assert view("h0")["text"] == "asking its BMC", view("h0")


def case_later_boots_come_from_the_network():
    bmc.start_redfish(WORK, BOARDS)
    prepare(one := Server("w1"))
    with Serve() as serve:
        until(lambda: one.board.is_on)
        one.tells("prepare", "done", "SUCCESS")
        serve.settle()
        await_survey(one)
        assert one.board.device == "None"
        one.runs_its_os()
        until(lambda: one.board.device == "Pxe")
        control()
        one.board.device, one.board.requests = "BiosSetup", []
        one.runs_its_os()
        until(lambda: one.board.requests)
        control()
        assert one.board.device == "BiosSetup"
        one.board.device, one.board.quirk = "None", "in-post"
        one.runs_its_os()
        until(lambda: "self-test" in view("w1").get("bmc", ""))
    assert one.board.history == ["Pxe"]


def case_one_disk_is_erased_once():
    def propose(server, digit):
        server.tells("install", "the disk has data", proposal=digit * 16)
        for _ in range(2):
            serve.settle()
        return server.awaits_role()["os"]["install"].get("destroy")
    bmc.start_redfish(WORK, BOARDS)
    approved = {"eraseOnce": True}
    one, plain, running = Server("one", keys=approved), Server("plain"), Server("running", keys=approved, is_on=True)
    prepare(one, plain, running, defaults={"os": {"install": {"image": {"url": "http://a/b", "sha256": "a" * 64}}}}, version=None)
    with Serve() as serve:
        until(lambda: one.board.is_on and plain.board.is_on)
        propose(plain, "a"), propose(running, "a")
        until(lambda: propose(one, "a"))
        assert [propose(server, "b") for server in (one, plain, running)] == ["a" * 16, None, None]
        one.runs_its_os()
        until(lambda: not propose(one, "c"))


def case_ipmi():
    one, wrong = Server("w1", "ipmi", entry={"groups": ["all"]}), Server("wrong", "ipmi")
    for server in (one, wrong):
        bmc.start_ipmi(WORK, server.board, server.bmc)
    (WORK / "ipmitool").write_text(f'#!/bin/sh\necho "$*" >>{WORK}/calls\nexec /usr/bin/ipmitool "$@"\n')
    (WORK / "ipmitool").chmod(0o755)
    os.environ["PATH"] = f"{WORK}:{os.environ['PATH']}"
    prepare(one, wrong, Server("dead", "ipmi"), groups={"all": {}})
    set_passwords(f"* {USER} {PASSWORD}\nwrong {USER} other")
    has(control(status=1, timeout=4 * PATIENCE_S), f"w1 +off .*{one.uuid}", "wrong +BMC-LOGIN", "dead +BMC-NO-ANSWER")
    for words in (["on"], ["netboot", "--force"], ["off"]):
        control(*words, "all", timeout=4 * PATIENCE_S)  # the agent pauses after each IPMI request
    assert one.board.history == ["Hdd", "cut", "Pxe", "shutdown"]
    control("on", "wrong", status=1)
    calls = (WORK / "calls").read_text()
    assert len(re.findall(f"{wrong.bmc} .* -C 3 ", calls)) == 1 and "raw 0 8 5 0xa0 4" in calls
    assert_no_password(calls)


def case_sushy():
    prepare(one := Server("w1"))
    sushy = bmc.Sushy(WORK, one.uuid, one.bmc)
    with Serve():
        until(lambda: view("w1").get("power") == "on", lambda: str(view("w1")))
        assert sushy.state() == (True, "Pxe") and one.role()["name"] == "w1"
        control("off", "w1")
    assert not sushy.state()[0]


def case_the_console_decides_who_gets_a_credential():
    bmc.start_redfish(WORK, BOARDS)
    one, thief = Server("w1", is_on=True), Server("w1")
    bmc.start_ipmi(WORK, one.board, one.bmc)
    prepare(one)
    forged = "message: " + thief.key_line() + "x" * 600 + thief.key_line() + thief.key_line().replace('"w1', '"w2')
    with Serve() as serve:
        one.awaits_role()
        one.repeat(forged + one.key_line() + forged)
        assert thief.secret(".pem") is None
        until(lambda: '"proof"' in (LAB / f"bmc/{one.bmc}_443.json").read_text(), serve.said)
        assert thief.secret(".pem") is None and not (LAB / "released/w1").exists()
        until(lambda: one.secret(".pem"))
        assert (LAB / "released/w1").read_text().startswith(one.key)
        # As root on the installed OS could.
        one.repeat(thief.key_line())
        thief.secret(".pem")
        serve.says("REFUSED a second key")
        one.key = None
        one.repeat(one.key_line())
        control("netboot", "w1")
        until(lambda: not (LAB / "serve/https/sealed/w1.pem").exists())
        assert one.secret(".pem") is None
        until(lambda: (LAB / "released/w1").read_text().startswith(one.key), serve.said)


def case_consoles_over_ssh():
    bmc.start_redfish(WORK, BOARDS)
    first, refused = Server("cp", entry=CONTROL_PLANE, is_on=True, Manufacturer="HPE"), Server("w1", is_on=True, Manufacturer="Dell Inc.")
    bmc.start_ssh(WORK, first.board, first.bmc, "vsp")
    log = bmc.start_ssh(WORK, refused.board, refused.bmc, "connect com2", password="other")
    set_passwords()
    write(first, refused, blind := Server("w2", is_on=True, keys={"console": "none"}))
    with Serve() as serve:
        for one in (first, refused):
            one.awaits_role()
            one.repeat(one.key_line())
        until(lambda: first.secret(".json") and blind.secret(".pem"), serve.said)
        assert refused.secret(".pem") is None
        serve.says("type the code .* refused the SSH login")
        serve.type(refused.code())
        until(lambda: refused.secret(".pem"))
    has(control("console", "w1", status=1), "BMC-LOGIN")
    assert log.read_text().count("Bad password") == 1, log.read_text()
    known = LAB / f"bmc/{first.bmc}_443.known_hosts"
    known.write_text(f"{first.bmc} " + (LAB / f"bmc/{refused.bmc}_443.known_hosts").read_text().partition(" ")[2])
    has(control("console", "cp", status=1), "BMC-KEY")


def case_a_person_uses_the_console():
    prepare(one := Server("w1", "ipmi", is_on=True))
    bmc.start_ipmi(WORK, one.board, one.bmc)
    one.repeat("login: ")
    for ending in ("killed", "left"):
        output = WORK / ending
        process = commands.start(AGENT, "bmc", DOCUMENT, "console", "w1", stdin=subprocess.PIPE, bufsize=0, log=output)
        until(lambda output=output: "login: " in output.read_text(), output.read_text)
        assert_no_password(commands.run("ps", "axww"))
        if ending == "killed":
            process.stdin.write(b"root")
            one.board.readers[0].settimeout(60)
            assert one.board.readers[0].makefile("rb").read(4) == b"root"
            has(control("console", "w1", status=1), "somebody else is using")
            commands.kill(process)
    process.stdin.write(b"\x1d")
    assert process.wait(60) == 0


if __name__ == "__main__":
    # The slowest cases start first.
    runner.main({"ipmi": case_ipmi} | faults.CASES | {name[5:]: case for name, case in globals().items() if name.startswith("case_")})
