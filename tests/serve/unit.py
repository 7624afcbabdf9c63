#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade serve --install` under Debian's own systemd, on a machine of tests/cloud. Needs root.
Last line: N passed, N failed, N skipped."""
import json
import os
import pathlib
import shutil
import sys

from testrig import commands, tally

sys.dont_write_bytecode = True
import stage  # noqa: E402

sys.path.append(str(stage.TOP / "tests/cloud"))
import rig  # noqa: E402

UNIT = "promenade-serve-lab.service"
DOCUMENT = {"version": "1.34.2", **stage.BARE, "serve": {"link": "lo"}, "machines": [one.entry for one in stage.pair()]}
FETCH = "import urllib.request as r; print(r.urlopen('http://127.0.0.1:8480/vmlinuz').read())"


def furnish(machine):
    """As the package does, but with this host's servers and those of their libraries that the tree lacks."""
    root = pathlib.Path(machine.root)
    stage.install(root / "usr/local/bin", rig.AGENT)
    for name in ("nginx", "dnsmasq"):
        shutil.copy(f"/usr/sbin/{name}", root / "usr/sbin")
        for word in commands.output("ldd", f"/usr/sbin/{name}").split():
            if word.startswith("/") and not os.path.lexists(root / word[1:]):
                shutil.copy(word, root / word[1:])
    commands.output("chroot", root, "sh", "-c", (stage.TOP / "agent/package/postinst").read_text(), env={"PATH": "/usr/sbin:/usr/bin"})
    machine.write("etc/cloud/cloud-init.disabled", "")
    commands.output("systemctl", "--root", root, "mask", "systemd-networkd-wait-online")


def check(machine):
    def sh(script):
        return machine.call("sh", "-c", script)

    def servers():
        return sh("grep -lx -e nginx -e dnsmasq /proc/[0-9]*/comm 2>/dev/null").split()

    def serves(times):
        machine.until(lambda: sh(f"journalctl -b -u {UNIT}").count("serving: ") == times, f"{UNIT} does not serve")
        stage.has(machine.call("python3", "-c", FETCH), "a kernel")

    # The machine's seed has that port.
    machine.write("srv/lab.yaml", json.dumps({**DOCUMENT, "serve": {"link": "lo", "httpPort": 80}}))
    machine.boot()
    machine.until(lambda: machine.is_active("multi-user.target") == "active", "it does not boot")
    stage.has(sh("promenade serve --install /srv/lab.yaml; echo status $?"), "name free ports", "status 1")
    machine.write("srv/lab.yaml", json.dumps(DOCUMENT))
    stage.has(sh("promenade serve --install /srv/lab.yaml"), "serves the machines from now on")
    serves(1)
    before = servers()
    stage.has(sh("promenade serve --install /srv/lab.yaml"), "serves the machines from now on")
    assert servers() == before
    stage.has(sh(f"""promenade serve /srv/lab.yaml >/tmp/said 2>&1 &
                     until grep -q "0 of 2" /tmp/said; do sleep 0.1; done
                     systemctl stop {UNIT}; wait; cat /tmp/said; systemctl start {UNIT}"""),
              "another process serves", "has ended")
    serves(2)
    machine.kill()
    shutil.rmtree(pathlib.Path(machine.root, "var/log/journal"), ignore_errors=True)  # a boot here keeps its id
    machine.boot()
    serves(1)
    sh(f"systemctl disable --now {UNIT}")
    assert not servers() and machine.is_active(UNIT) == "inactive"


def main():
    why_not = rig.enter()
    tally.require(not why_not, why_not)
    machine = rig.Machine(rig.site(), "serve")
    try:
        furnish(machine)
        check(machine)
    finally:
        if sys.exception() and machine.os:
            print(machine.call("journalctl", "-n", "30", "-u", UNIT))
        machine.remove()
    tally.finish([True])


if __name__ == "__main__":
    main()
