# SPDX-License-Identifier: MIT
"""`promenade new`, and machines that are adopted in the terminal and on the page."""
import fcntl
import json
import os
import pathlib
import re
import signal

import yaml
from browser import Browser
from page import MARKUP, check_looks, password
from stage import BARE, DOCUMENT, LAB, WORK, Machine, Serve, has, promenade, save, sh, until, write

USED = {"name": "sda", "model": "PERC H730", "kind": "hdd", "gib": 558, "key": "serial", "id": "0042", "contents": "ext4 'root', VG data",
        "hash": "0123456789012345"}
BLANK = {"name": "nvme0n1", "model": "PM983", "kind": "nvme", "gib": 894, "key": "wwn", "id": "eui.01"}
STICK = {**BLANK, "name": "sdb", "model": "Flash", "kind": "usb", "gib": 28, "id": "usb", "obstacle": "is removable"}


def appear(number, *disks, **more):
    machine = Machine("", number, **more)
    assert machine.role() is None
    report(machine, *disks)
    return machine


def report(machine, *disks):
    machine.tells("inventory", "", inventory={"cpus": 32, "memoryMiB": 131072, "disks": disks, "nics": [f"eno1 {machine.mac}, tg3, 1000 Mb/s"]})


def write_site(*machines):
    write(*machines, serve={"nodeOS": True, "runtime": False})
    save("# Our rack.\n" + yaml.safe_dump(json.loads(DOCUMENT.read_text())))


def adopted():
    return yaml.safe_load(DOCUMENT.read_text())["machines"]


def post(choices, **headers):
    return Machine("operator", 200).request("/rack/adopt", json.dumps(choices).encode(), headers=headers)[0]


def case_new():
    home = {"env": {"HOME": str(WORK)}}
    has(promenade("new", "Other.yaml", **home), "no SSH public key")
    has(promenade("validate", "Other.yaml"), "nobody can log in", "is good")
    sh("""mkdir .ssh; ssh-keygen -q -t ed25519 -N '' -C 'a "b": #c' -f .ssh/id_ed25519; ip address add 10.100.0.1/24 dev boot""")
    has(promenade("new", **home), "Next: sudo promenade serve lab.yaml")
    text = DOCUMENT.read_text()
    assert yaml.safe_load(text)["defaults"]["os"]["install"]["sshKeys"] == [(WORK / ".ssh/id_ed25519.pub").read_text().strip()]
    assert "serviceCIDR: 172." in text and "networking" not in (WORK / "Other.yaml").read_text()
    assert "nobody" not in promenade("validate", DOCUMENT)
    has(promenade("new", status=2), "exists already")
    assert DOCUMENT.read_text() == text


def case_erase_the_disks_of_listed_machines():
    first, second, veteran = machines = [Machine(name, 40 + number) for number, name in enumerate(("a", "b", "veteran"))]
    write(*machines, version=None, serve={"nodeOS": True, "runtime": False})
    with Serve() as serve:
        veteran.tells("os", "", os={"version": "Debian"})
        for machine in machines:
            machine.role()
            machine.tells("install", "the disk S1 has vfat 'DellUtility'", proposal=machine.serial[2:] * 8)
        first.tells("install", "the disk S2 has ntfs", usedDisk="a" * 16)
        serve.settle()
        serve.type("erase all\nyes")
        serve.says("a: the disk S2 has ntfs\n  b: .*DellUtility.*\nveteran is left out.*\n.*2 machine.*\ncancelled")
        assert not (LAB / "erase.json").exists()
        serve.type("erase all")
        serve.says("to ERASE")
        second.tells("install", "a disk that was not shown", usedDisk="b" * 16)
        serve.settle()
        serve.type("erase")
        serve.says("its roles are served")
        assert [machine.role()["os"].get("erase") for machine in machines] == [["40" * 8, "a" * 16], ["41" * 8], None]


def case_terminal():
    write_site()
    os.chown(DOCUMENT, 1000, 1000)
    DOCUMENT.chmod(0o640)
    with Serve() as serve:
        first, second, third = appear(31, STICK, USED), appear(32, USED, BLANK), appear(33, BLANK, {**USED, "generation": 1})
        serve.says(r"new machine 3 .*CZ33; 32 CPU\(s\), 128 GiB.*\n.*blank\n  disk sda: 558 GiB hdd, PERC H730.*VG data\)\n  NIC eno1")
        revision = first.request("/revision", port=8480)
        for line, answer in (("adopt 1", "type adopt NUMBER"), ("adopt 9 a", "no machine"), ("adopt 1 a worker", "no control plane"),
                             ("adopt 1 a: sda", "must be"), ("adopt 1 a sdb", "is removable"), ("adopt 1 a sdz", "choose one"),
                             ("adopt 1 a", "ERASES ext4 'root'"), ("yes", "cancelled"), ("adopt 1 a", "Type 'erase'")):
            serve.type(line)
            serve.says(answer)
        report(first, {**USED, "hash": "f" * 16})
        serve.says("new machine 1 ")
        serve.type("erase")
        serve.says("not what was approved")
        assert not adopted()
        serve.type("adopt 1 cp\nerase")
        serve.says("keeps the address 10.9.0.31(.|\n)*has changed")
        role = first.role()
        assert (role["os"]["install"]["destroy"], role["os"]["install"]["disk"]) == ("f" * 16, {"serial": "0042"})
        assert role["cluster"]["schedulableControlPlanes"] and first.request("/revision", port=8480) != revision
        first.name = "cp"
        first.is_released(serve)
        Machine("", 34).role()
        Machine("", 34).tells("inventory", "", inventory={"disks": [USED], "nics": [first.mac]})
        serve.says("new machine 4 ")
        serve.type("adopt all w")
        serve.says("machine 3 is left out.*\n.*this is cp, which has netbooted from another NIC")
        serve.type("adopt 2, 3 w-09.lab\nerase")
        serve.says("ERASES the cluster data of cp")
        serve.says("has changed")
        assert second.role()["name"] == "w-09.lab" and "destroy" not in second.role()["os"]["install"]
        assert third.role()["name"] == "w-10.lab" and third.role()["os"]["install"]["generation"] == 2
        assert "schedulableControlPlanes" not in first.role()["cluster"]
    assert (DOCUMENT.stat().st_uid, DOCUMENT.stat().st_mode & 0o777) == (1000, 0o640)
    assert "/revision" not in (LAB / "serve/machines.jsonl").read_text()


def case_every_layout_keeps_its_bytes():
    old = "{name: a, match: {serial: A}}"
    (WORK / "m.csv").write_text("name,serial\nb,B\n")
    save("machines: []")
    with Serve() as serve:
        for number, text in enumerate((
                "machines: []  # none\nname: x", "machines:\n# to come\n", f"machines:\n- {old} # \xe9", f"machines: [{old},] # one\n",
                f"\ufeffmachines:\r\n    - {old}\r\n\r\n# the name\r\nname: x\r\n", "inventory: m.csv\n---\n", "machines: [ # none\n ]\n",
                "machines: &all\n  - name: a\n    match:\n      serial: |\n        #A\n...\n", '{"inventory":"m.csv"}',
                '{\n\t"machines": [\n\t]\n}', json.dumps({"x-": "\U0001f600", "machines": [yaml.safe_load(old)]})), 1):
            save(text)
            serve.says("has changed")
            machine = appear(number + 30, serial="x #y: [")
            serve.says(f"new machine {number} ")
            serve.type(f"adopt {number} true\nyes")
            assert serve.says("has changed|nothing was.*")[0] == "has changed", text
            new = DOCUMENT.read_bytes().decode()
            rest = iter(new)
            assert machine.role()["name"] == "true" and all(one in rest for one in re.sub(r" \[\s*]", "", text)), new
            assert new.count("\r\n") in (0, new.count("\n")) and (text[0] != "{" or json.loads(new)), new


def case_page():
    write_site()
    with Serve() as serve:
        machines = appear(31, STICK, USED), appear(32, USED, BLANK), appear(33, {**USED, "contents": MARKUP})
        serve.says("new machine 3 ")
        with Browser() as browser:
            def click(selector):
                browser.value(f"document.querySelector({json.dumps(selector)}).click()")
            browser.shows(MARKUP, "#candidates")
            click("#adopt-all")
            browser.shows("Permanently erase 2 disks")
            check_looks(browser, "adoption")
            click("#approve")
            click("#candidates li:nth-child(2) [type=radio]")
            click("#adopt-button")
            assert not browser.text("#adopt-answer"), "the approval has covered a disk that was selected later"
            browser.value("document.querySelector('.host').value = 'node-02'")
            click("#approve")
            click("#adopt-button")
            browser.shows("Nothing was adopted")
            browser.value("document.querySelector('.host').value = 'cp'")
            click("#adopt-button")
            browser.shows("Added 3 machines to lab.yaml")
            browser.shows("0 of 3 machines are ready")
        assert [one.role()["os"]["install"]["destroy"] for one in machines] == [USED["hash"]] * 3
    assert [(one["name"], one["role"]) for one in adopted()] == [("cp", "control-plane"), ("node-02", "worker"), ("node-03", "worker")]


def case_page_needs_the_password_and_its_own_header():
    write_site()
    own = {"X-Promenade-Request": "1"}
    with Serve() as serve:
        machine = appear(31, USED)
        choice = {"mac": machine.mac, "name": "a", "role": "control-plane", "disk": USED["id"], "hash": USED["hash"]}
        assert (post([choice], **own), post([choice], **own, **password("wrong")), post([choice], **password())) == (401, 401, 403)
        machine.tells("x", "", adopt=json.dumps([choice]))
        for wrong in (7, [{**choice, "hash": ""}], [{**choice, "role": "x\nname: y"}], [choice, {**choice, "name": "b", "role": "worker"}]):
            assert post(wrong, **own, **password()) == 204
            serve.says("nothing was adopted")
        assert not adopted()
        post([choice], **own, **password())
        serve.says("has changed")
    write_site()
    with Serve() as serve:
        serve.settle()
    assert not adopted(), "an old request was replayed"


def case_the_inventory_is_followed():
    machine = Machine("w1", 31)
    (WORK / "m.csv").write_text("name,mac\n")
    write(inventory="m.csv", version=None, **BARE)
    with Serve():
        (WORK / "m.csv").write_text(f"name,mac\nw1,{machine.mac}\n")
        assert machine.awaits_role()["name"] == "w1"


def case_an_idle_server_writes_only_the_time():
    write(*(Machine(f"w{number}", number) for number in range(30)), version=None)
    view = LAB / "serve/page/rack/rack.json"
    with Serve() as serve:
        def written():
            return int(re.search(r"wchar: (\d+)", pathlib.Path(f"/proc/{serve.process.pid}/io").read_text())[1])
        until(view.with_name("metrics").exists)
        before, now = written(), json.loads(view.read_text())["now"]
        until(lambda: json.loads(view.read_text())["now"] > now + 2)
        assert written() - before < view.stat().st_size
        assert int(re.search(r"^promenade_updated\w+ (\d+)", view.with_name("metrics").read_text(), re.M)[1]) > now


def case_an_edit_that_would_change_another_value_is_refused():
    """Any line after this block scalar would add a line break to it."""
    write(serve={"runtime": False})
    text = yaml.safe_dump(json.loads(DOCUMENT.read_text())).replace("machines: []\n", "") + (
        "machines:\n- name: cp\n  match: {serial: CZ11}\n  node:\n    files:\n    - path: /etc/token\n      content: |\n        exact")
    save(text)
    with Serve() as serve:
        appear(30)
        serve.says("new machine 1")
        serve.type("adopt 1 w1")
        serve.says("nothing was adopted: 'machines' cannot be extended as it is written")
        save(text + "\n")
        serve.says("its roles are served")
        serve.type("adopt 1 w1\nyes")
        serve.says("added w1")


def case_a_file_that_is_saved_during_an_adoption_is_kept():
    """A lease on the inventory stops `serve` after it has read the cluster file, and before it writes that."""
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    (WORK / "rack.csv").write_text("name,serial\ncp,CZ11\n")
    write(inventory="rack.csv")
    with Serve() as serve:
        appear(30)
        serve.says("new machine 1")
        serve.type("adopt 1 w1")
        serve.says("Type 'yes'")
        with open(WORK / "rack.csv") as inventory:
            fcntl.fcntl(inventory, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            serve.type("yes")
            until(lambda: fcntl.fcntl(inventory, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
            write(Machine("w2", 22), inventory="rack.csv")
        serve.says("nothing was adopted: .* was saved in the meantime")
        assert [machine["name"] for machine in adopted()] == ["w2"]
