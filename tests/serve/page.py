# SPDX-License-Identifier: MIT
"""The rack's page in Chromium, behind the real nginx. PICTURES=FOLDER keeps pictures of it."""
import base64
import datetime
import fcntl
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

from bootstrap import ApiServer
from browser import Browser
from stage import AGENT, DOCUMENT, LAB, TOP, WORK, Machine, Serve, has, pair, promenade, sh, until, write
from testrig import namespace, nginx, web, x509

MARKUP = "<img src=x onerror=document.title='owned'>"
SIZES = {"phone": (390, 1500), "tablet": (820, 1400), "desk": (1280, 2500)}
TX_HANG = ("nic: eno1 14e4:16d7: NIC-TX-HANG: {} transmit time-outs; update the card's firmware and the kernel (E_NIC)",
           "E_NIC", "Do what the message says; promenade-check(7) explains its code.")
NO_ROOT = ("root label 'root' is on no disk; there are sda, sd{} (E_ROOT)", "E_ROOT",
           "Correct the role, the disk, the OS's fstab, or the image, as the message says.")


def password(word=None):
    word = word or (LAB / "page-password").read_text().strip()
    return {"Authorization": "Basic " + base64.b64encode(f"operator:{word}".encode()).decode()}


def check_looks(browser, name):
    """Nothing is wider than the screen, and text has the contrast that WCAG 2 asks for."""
    for size, scheme in [(size, scheme) for size in SIZES for scheme in ("light", "dark")]:
        browser.size(*SIZES[size], scheme)
        assert browser.value("document.documentElement.scrollWidth") <= SIZES[size][0], size
        least = browser.value("""(() => {
            const light = colour => colour.match(/[\\d.]+/g).slice(0, 3).map(v => v / 255)
              .map(v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
              .reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0.05);
            const ground = e => (c => c === "rgba(0, 0, 0, 0)" ? ground(e.parentNode) : c)(getComputedStyle(e).backgroundColor);
            return Math.min(...[...document.querySelectorAll("main *")]
              .filter(e => e.matches(".cell.held, .cell.silent, .cell.waiting") || [...e.childNodes].some(n => n.data?.trim()))
              .map(e => light(getComputedStyle(e).color) / light(ground(e))).map(ratio => Math.max(ratio, 1 / ratio)));
            })()""")
        assert least >= 4.5, (scheme, least)
        if "PICTURES" in os.environ:
            pathlib.Path(os.environ["PICTURES"], f"{name}-{size}-{scheme}.png").write_bytes(browser.picture())
    browser.size(1280, 900)


class History:
    """Lines of the log as nginx writes them, of a time before the command was started."""

    def __init__(self):
        self.lines = []

    def add(self, machine, at, uri, event=None, status=200):
        node = {"uuid": machine.uuid, "serial": machine.serial, "mac": machine.mac, "product": "PowerEdge R640"}
        self.lines.append({"time": at, "from": machine.address, "method": "POST" if event else "GET", "uri": uri,
                           "status": status, "serial": machine.serial, "mac": f"eth0 {machine.mac}", "agent": "",
                           "event": json.dumps({**event, "node": node}) if event else ""})

    def tell(self, machine, at, step, text="", **more):
        self.add(machine, at, "/events", {"name": f"promenade/{step}", "description": text, **more}, 204)

    def boot(self, machine, number, fate):
        at = time.time() - {"silent": 900, "ready": 1500, "not ready": 1500}.get(fate, 100)
        name = machine.mac.replace(":", "-")
        self.add(machine, at, f"/host/{name}.ipxe", status=404)
        self.add(machine, at + 5, "/initramfs.cpio.zst")
        if fate == "silent":
            return
        self.add(machine, at + 19, f"/roles/mac/{name}.yaml")
        firmware = "214.0.286" if 80 <= number < 160 else "218.0.219"
        self.tell(machine, at + 21, "nic", "checks")
        self.tell(machine, at + 22, "nics", nics=[
            {"name": "eno1", "model": "bnxt_en 14e4:16d7", "firmware": firmware, "codes": "NIC-TX-HANG" * (fate == "nic")},
            {"name": "eno3", "model": "tg3 14e4:165f", "firmware": "FFV21.80.9", "codes": ""}])
        if fate in ("nic", "root"):
            text, code, remedy = TX_HANG if fate == "nic" else NO_ROOT
            self.tell(machine, at + 25, "boot", text.format(number if fate == "nic" else "bcd"[number % 3]), result="FAIL",
                      state="held", code=code, remedy=remedy, retry=240)
            return
        self.tell(machine, at + 24, "install", "the image")
        if fate == "working":
            self.tell(machine, at + 40, "install", "writing the image", percent=number * 7 % 95 + 3)
            return
        for after, step in ((52, "root"), (54, "swap"), (57, "artifacts"), (76, "kubelet"), (77, "cluster")):
            self.tell(machine, at + after, step, "begins")
        if fate == "waiting":
            self.tell(machine, at + 90, "cluster", f"waiting for the API server at 10.9.0.11, {number % 50} s so far: no connection",
                      state="waiting", retry=20)
            return
        for after, step in ((84, "prepare"), (101, "network"), (118, "kubelet-up")):
            self.tell(machine, at + after, step, result="SUCCESS")

    def save(self):
        (LAB / "serve/machines.jsonl").write_text("".join(json.dumps(line) + "\n" for line in self.lines))


def serve_nodes(states):
    """Stands in for the API server of 500 nodes, with a certificate of the cluster's CA."""
    since = datetime.datetime.fromtimestamp(time.time() - 1365, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    return ApiServer(nodes=[{"metadata": {"name": name}, "status": {"conditions": [
        {"type": "Ready", "status": str(is_ready), "reason": "KubeletNotReady", "lastTransitionTime": since}]}}
        for name, is_ready in states.items()])


def fate_of(number):
    for fate, numbers in (("nic", range(82, 154, 6)), ("root", (205, 260, 333)), ("silent", (301, 342)), ("not ready", (77,)),
                          ("working", range(400, 428)), ("waiting", range(441, 448)), ("unseen", range(495, 500))):
        if number in numbers:
            return fate
    return "ready"


def case_five_hundred_machines():
    machines = [Machine(f"r{i // 40 + 1:02}-n{i % 40 + 1:02}", 1000 + i) for i in range(500)]
    first, history = machines[0], History()
    first.entry.update(role="control-plane", advertiseAddress="10.9.0.11")
    write(*machines)
    promenade("serve", "--write", DOCUMENT)
    for i, machine in enumerate(machines):
        machine.address = f"10.9.{i // 250}.{i % 250 + 11}" if i < 240 else f"10.8.{i // 250}.{i % 250 + 1}"
        if fate_of(i) != "unseen":
            history.boot(machine, i, fate_of(i))
    history.save()
    serve_nodes({machine.name: fate_of(i) == "ready" for i, machine in enumerate(machines) if "ready" in fate_of(i)})
    with Serve() as serve, Browser() as browser:
        first.is_released(serve)
        first.tells("prepare", "", "SUCCESS")
        Machine("stranger", 254).role()
        browser.shows("442 of 500 machines are ready")
        assert browser.value("document.title") == "(18) 442/500 ready: lab"
        metrics = first.request("/rack/metrics", headers=password())[1].decode()
        has(metrics, 'promenade_machines{state="ready"} 442\n', 'promenade_held{machine="r03-n03",code="E_NIC"} 1\n')
        needs = browser.value("[...document.querySelectorAll('#needs > li')].map(cause => cause.innerText)")
        assert len(needs) == 4, needs
        for line, pattern in zip(needs, (r"(?s)^12\b.*NIC-TX-HANG.*E_NIC.*Do what the message.*r03-n03.*4 more", r"(?s)^3\b.*on no disk",
                                         r"(?s)^1\b.*KubeletNotReady.*kubectl describe", r"(?s)^2\b.*stage 'kernel'.*driver")):
            has(line, pattern)
        has(browser.text("#waits"), r"(?s)^7\b.*waiting for the API server.*\n5\b.*Never seen")
        has(browser.text("#nics tbody"), r"^bnxt_en 14e4:16d7\s+214.0.286\s+80\s+12 NIC-TX-HANG")
        assert not re.search(r"UNSEEN|WAIT\b|SILENT|NOT-READY", browser.text()), "a code repeats its text"
        browser.shows('- {name: node-ab00fe, match: {mac: "52:54:00:ab:00:fe"}}')
        check_looks(browser, "500")
        browser.value("location.hash = 'r02-n38'")
        browser.shows("r02-n38", "#detail h3")
        until(lambda: browser.value("document.activeElement.id") == "one")
        browser.press("Escape")
        assert browser.value("document.querySelectorAll('#racks a[tabindex=\"0\"]').length") == 1
        browser.press("ArrowRight")
        now = browser.value("rack.now")
        until(lambda: browser.value("rack.now") > now)
        browser.press("Enter")  # the focus has outlasted a new drawing
        browser.shows("r02-n39", "#detail h3")
        has(browser.text("#detail .stages"), r"(?s)iPXE\s+5 s\s+kernel\s+14 s\s+role.*checks.*install\s+28 s",
            r"installed OS\s+17 s\s+kubelet\s+17 s\s+until Ready\s+\d+ s")
        heard = {(node["role"]["value"], node.get("name", {}).get("value", ""))
                 for node in browser.call("Accessibility.getFullAXTree")["nodes"] if not node["ignored"]}
        assert ("link", "r13-n20: never seen. Never seen") in heard and ("link", "") not in heard


def case_real_boots():
    """The log is that of real machines: tests/golden/rack.py has its origin."""
    write({"name": "demo-node", "match": {"uuid": "4c4c4544-0050-524f-4d45-4e4144450001"}}, version=None, archives=None)
    promenade("serve", "--write", DOCUMENT)
    (LAB / "serve/machines.jsonl").write_bytes((TOP / "tests/golden/rack/real-boot.jsonl").read_bytes())
    with Serve(), Browser() as browser:
        browser.shows("1 of 1 machines are ready")
        has(browser.text("#detail"), r"product\s+Rig", r"eth0\s+virtio", r"(?s)iPXE.*kernel.*role.*checks.*root.*downloads.*installed OS")


def case_a_real_control_plane():
    """Its log is played as if it began now, and stops at each "look". tests/golden/rack.py has its origin."""
    lines = [json.loads(line) for line in (TOP / "tests/golden/rack/real-cluster.jsonl").read_text().splitlines()]
    shift, rest = time.time() - lines[1]["time"], iter(lines)

    def play():
        with (LAB / "serve/machines.jsonl").open("a") as log:
            for line in itertools.takewhile(lambda line: "look" not in line, rest):
                if "time" in line:
                    print(json.dumps({**line, "time": line["time"] + shift}), file=log)
    write({"name": "cp-01", "role": "control-plane", "advertiseAddress": "10.9.0.11", "match": {"mac": "52:54:00:70:72:01"}})
    with Serve(), Browser() as browser:
        play()
        browser.shows("install: writing the image, 45 %", "#racks")
        play()
        browser.shows("E_DIGEST", "#needs")
        has(browser.text("#needs"), r"(?s)motd.*correct sha256 in the role.*cp-01")
        play()
        browser.shows("Asks for the cluster's keys", "#needs")
        assert "E_DIGEST" not in browser.text() and not browser.value("byId('release').hidden")
        assert browser.value("rack.machines[0].heard - rack.causes[0].since") <= 4, "it has asked for three seconds"
        play()
        play()
        browser.shows("prepared, and kubelet is up", "#racks")
        assert not browser.value("byId('needs').checkVisibility()")
        serve_nodes({"cp-01": True})
        browser.shows("1 of 1 machines are ready")
        has(browser.text("#detail .stages"), r"(?s)firmware\s+16 s.*failed tries\s+4 min.*cluster\s+54 s.*OS\s+48 s\s+kubelet\s+3 min")


def view_of(name):
    path = LAB / "serve/page/rack/rack.json"
    return next(one for one in json.loads(until(lambda: path.exists() and path.read_text()))["machines"] if one["name"] == name)


def boots_from_firmware(serve, machine):
    """A firmware at the other end of the link asks the real dnsmasq."""
    script = f"/host/{machine.mac.replace(':', '-')}.ipxe"
    sh("ip netns add far; ip link set switch netns far; ip -n far link set switch up")
    firmware = subprocess.Popen(["ip", "netns", "exec", "far", sys.executable, TOP / "tests/serve/firmware.py", "switch", machine.mac, "uefi"])
    until(lambda: machine.mac in (LAB / "serve/machines.jsonl").read_text(), (LAB / "serve/dnsmasq.log").read_text)
    firmware.kill()
    time.sleep(1)
    machine.request(script, port=8480)
    serve.says("running iPXE")
    stages = until(lambda: view_of(machine.name)["timeline"])
    assert [stage[0] for stage in stages] == ["firmware", "iPXE"] and stages[0][2] >= 1, stages


def case_firmware_asks_a_proxy():
    write(*pair())
    with Serve() as serve:
        boots_from_firmware(serve, pair()[1])


def case_firmware_asks_for_an_address():
    write(*pair(), serve={"dhcp": {"range": "10.9.0.100-10.9.0.120"}})
    with Serve() as serve:
        boots_from_firmware(serve, pair()[1])


def case_the_os_tells_of_kubelet():
    """The real `promenade network`, with the role that is served. A kubelet would need a container engine."""
    class Health(web.Handler):
        status = 500

        def do_GET(self):
            self.reply(self.status if self.path == "/healthz" else 404)
    mac = re.search("mac=(.*)", promenade("facts"))[1]
    write({**pair()[0].entry, "match": {"mac": mac}})
    with Serve() as serve:
        sh(f"mkdir -p etc/promenade etc/kubernetes; touch etc/kubernetes/kubelet.conf; cp lab/policy/ca/serve.pem etc/promenade/ca.pem\n"
           f"cp lab/serve/https/roles/mac/{mac.replace(':', '-')}.yaml etc/promenade/role.yaml\n"
           f"echo BOOTIF=01-{mac.replace(':', '-')} >cmdline")
        web.Server(Health, port=10248)
        agent = subprocess.Popen([*namespace.new("mount"), "sh", "-ec", "mount --bind etc /etc; mount --bind cmdline /proc/cmdline\n"
                                  f"exec {AGENT} network - https://10.9.0.1:8443/"])
        serve.says("cp .* prepared; waiting for kubelet, 1\\d s so far.*journalctl -u kubelet")
        Health.status = 200
        serve.says("cp .* prepared, and kubelet is up")
        assert agent.wait(60) == 0


def case_sealing_does_not_hold_the_page_up():
    """Two requests are read at once, and the first waits long for the folder's lock. The page cannot be written, so that
    the command says when it tries."""
    one, two = Machine("w1", 21), Machine("w2", 22)
    write(pair()[0], one, two)
    with Serve() as serve:
        view_of("w1")
        lock = os.open(LAB, os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_EX)
        with (LAB / "serve/machines.jsonl").open("a") as log:
            log.writelines(json.dumps({"time": time.time(), "from": machine.address, "method": "GET", "uri": f"/sealed/{machine.name}.pem",
                                       "status": 404, "agent": f"promenade key/{x509.new_public_point()}"}) + "\n" for machine in (one, two))
        until(lambda: re.search(rf"-> FLOCK.* {serve.process.pid} ", pathlib.Path("/proc/locks").read_text()))
        view = (LAB / "serve/page/rack/rack.json").resolve()
        view.with_name("fresh").mkdir()
        view.unlink()
        time.sleep(1.1)
        os.close(lock)
        for words in ("w1: sealed", "The page stands still", "w2: sealed"):
            serve.says(words)


def case_a_fallback_is_not_prepared():
    one, two = Machine("w1", 21), Machine("w2", 22)
    write(one, two, version=None, archives=None)
    with Serve() as serve:
        one.tells("prepare", "it enters its OS as it is", "FAIL", code="FALLBACK")
        one.tells("network", "gateway answers", "SUCCESS")
        serve.says("w1 .* FALLBACK: it enters its OS as it is")
        two.tells("prepare", "", "SUCCESS")
        serve.says("w2 .* prepared")
        assert re.findall(r"(\d) of 2 machines are prepared", serve.said())[-1] == "1"


def case_the_image_age_and_shared_storage_names():
    machines = [Machine(f"w{number}", 20 + number) for number in (1, 2, 3)]
    write(*machines, version=None, archives=None)

    def report(machine, name):
        machine.tells("os", "Debian", os={"version": "Debian", "date": int(time.time()) - 40 * 86400, "names": {"/etc/iscsi/initiatorname.iscsi": name}})

    with Serve() as serve, Browser() as browser:
        for machine, name in zip(machines, ("iqn.a", "iqn.b", "iqn.a"), strict=True):
            report(machine, name)
        browser.shows("the same name in /etc/iscsi/initiatorname.iscsi", "#needs")
        browser.value("location.hash = 'w2'")
        browser.shows("image age\n40 d", "#detail")
        serve.settle()
    with Serve():
        view = LAB / "serve/page/rack/rack.json"
        assert [group["machines"] for group in json.loads(view.read_text())["sharedNames"]] == [["w1", "w3"]]
        report(machines[2], "iqn.c")
        until(lambda: "sharedNames" not in view.read_text())


def case_release_and_markup():
    first, worker = pair()
    odd, stranger = Machine("w2", 22, serial=MARKUP), Machine("stranger", 99, serial=MARKUP)
    write(first, worker, odd)
    with Serve() as serve, Browser() as browser:
        browser.shows("0 of 3 machines")
        odd.tells("root", MARKUP, "FAIL")
        stranger.role()
        worker.role()
        first.secret(".json")
        browser.shows(f"serial {MARKUP}", "#strangers")
        browser.value("location.hash = 'w2'")
        browser.shows(f"serial\n{MARKUP}", "#detail")
        browser.shows("Asks for the cluster's keys", "#needs")
        assert browser.value("document.images.length") == 0 and first.code() not in browser.text()
        assert browser.value("try { document.body.innerHTML = '<b>'; false } catch { true }")
        check_looks(browser, "3")
        code = {"X-Promenade-Code": first.code()}
        for path, headers, status in (("/rack/release", code, 401), ("/rack/release", {**code, **password("a guess")}, 401),
                                      ("/rack/release", password(), 403), ("/events", code, 204)):
            assert first.request(path, b'{"code": "%s"}' % first.code().encode(), headers=headers)[0] == status, (path, headers)
        for name in ("", "rack.json", "metrics", "rack.js", "../rack/rack.json"):
            assert first.request(f"/rack/{name}")[0] == 401 and first.request(f"/rack/{name}", port=8480)[0] == 404, name
        serve.settle()
        assert "sealed to" not in serve.said()
        for typed, answer in (("0000 0000", "REFUSED the code 0000 0000"), (first.code(), "The code is right: cp gets the cluster's keys")):
            browser.value("document.getElementById('code').focus()")
            browser.call("Input.insertText", text=typed)
            browser.press("Enter")
            browser.shows(answer, "#answer")
        assert first.secret(".json") and (LAB / "page-password").stat().st_mode & 0o77 == 0
        assert (LAB / "page-password").read_text().strip() not in serve.said() + (LAB / "serve/machines.jsonl").read_text()
    with Serve() as serve:
        serve.settle()
        assert "code" not in serve.said().replace("type a code", ""), "a code of the log was taken again"


def case_a_short_password_closes_the_page_alone():
    first, worker = pair()
    write(first, worker)
    promenade("serve", "--write", DOCUMENT)
    old = password()
    (LAB / "page-password").write_text("short\n")
    with Serve() as serve:
        has(serve.said(), "warning: the status page is disabled")
        assert worker.role() and [worker.request("/rack/", headers=one)[0] for one in (old, password())] == [401, 401]
        (LAB / "page-password").unlink()
        serve.takes(first, worker)
        assert worker.request("/rack/", headers=password())[0] == 200


def case_beside_an_nginx_that_is_there():
    first, worker = Machine("cp", 11), Machine("w1", 21)
    write(first, worker)
    has(promenade("serve", "--write", DOCUMENT), "promenade serve --watch", "the page is https://10.9.0.1:8443/rack/")
    own = nginx.start(WORK / "own", f"include {LAB}/serve/nginx-site.conf;")
    with Browser() as browser:
        with Serve("--watch", first="watching") as serve:
            assert first.awaits_role()["cluster"]["advertiseAddress"] == "10.9.0.11"
            first.is_released(serve)
            until(lambda: worker.secret(".pem"))
            worker.tells("root", "no disk", "FAIL")
            browser.shows("no disk", "#needs")
            log = LAB / "serve/machines.jsonl"
            log.rename(WORK / "rotated")  # as logrotate does, which tells nginx later
            log.touch(0o600)
            for words in ("nginx has the old file", "it still has"):
                worker.tells("root", words, "FAIL")
                browser.shows(words, "#needs")
            own.send_signal(signal.SIGUSR1)
            until(lambda: worker.role() and log.stat().st_size)
            worker.tells("root", "nginx has the new file", "FAIL")
            browser.shows("nginx has the new file", "#needs")
            os.truncate(log, 0)  # copytruncate
            worker.tells("root", "was cut", "FAIL")
            browser.shows("was cut", "#needs")
            browser.call("Page.navigate", url=browser.value("location.origin") + "/")
            until(lambda: browser.value("location.pathname") == "/rack/")
        browser.shows("'promenade serve' is not running")
