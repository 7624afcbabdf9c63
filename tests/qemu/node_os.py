#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The packaged node OS is installed on both sector sizes, and then boots from its disk while the boot server is off. Needs root."""
import pathlib
import re
import sys
import time

from testrig import TOP, namespace, tally
from testrig.commands import run

sys.path.append(str(TOP / "qemu"))
import accel  # noqa: E402
import laptop  # noqa: E402
import machine  # noqa: E402

LOGS, WORK = TOP / "build/qemu/node-os", pathlib.Path("/srv")


def boot(name, sector, **more):
    sizes = [word for kind in ("logical", "physical") for word in ("-global", f"nvme.{kind}_block_size={sector}")]
    return laptop.Server(LOGS / f"{name}-{sector}", lambda _: None, disk=f"{WORK}/disk.qcow2", disk_bus="nvme", cpus=1,
                         accel=accel.choose(TOP / "build/vmlinuz", TOP / "build/qemu"), extra=sizes + machine.NO_PXE, **more)


def check_running(host, console):
    console.says("state=switch|Debian GNU/Linux 13", 900, "state=held")
    host.await_ssh()
    said = host.ssh("systemctl is-system-running --wait || systemctl --failed; df -BG --output=size / /var; mdadm --version; "
                    "systemctl is-active systemd-timesyncd; apt-get -qq check && echo >>/var/boots && sync")
    assert re.match(r"running\n\S+\n +4G\n +2[34]G\nmdadm.*\nactive\n", said), said


def install(host, sector):
    run("rm", "-rf", host.home / "lab.yaml", host.home / "lab", host.home / ".ssh/known_hosts")
    run("qemu-img", "create", "-f", "qcow2", WORK / "disk.qcow2", "32G")
    host.type("promenade new")
    host.edit("^version:(.|\n)*?^serve:$", "serve:\n  cmdline: console=ttyS0 quiet no_timer_check")
    terminal = host.serve("sudo promenade serve lab.yaml")
    with boot("install", sector) as console:
        host.answer(terminal.says("for example: (.*)", 900)[1])
        host.answer("yes")
        began = time.monotonic()
        console.says("step=role state=accepted")
        print(f"the machine had its role {time.monotonic() - began:.1f} s after its adoption")
        check_running(host, console)
    host.stop_serving()


def start_from_disk(host, name, sector, firmware):
    with boot(name, sector, sets_boot_order=False, **firmware) as console:
        check_running(host, console)
        said = host.ssh("cat /proc/cmdline /sys/kernel/security/lockdown; wc -l </var/boots")
    assert "BOOT_IMAGE=/boot/vmlinuz" in said and ("[integrity]" in said) == ("secure_boot" in firmware) and int(said.split()[-1]) > 1, said


def main():
    tree = laptop.clean_tree()
    namespace.enter("net", "mount", "proc")
    run("mount", "-t", "tmpfs", "-o", "mode=755", "work", WORK)
    laptop.start_network(laptop.reset(LOGS))
    host = laptop.Laptop(tree, WORK, lambda line: print(line, flush=True))
    host.type("sudo apt install -y ./promenade_*.deb ./promenade-node-os_*.deb")
    for sector, boots in ((512, {"bios": {}, "secure-boot": {"firmware": "uefi", "secure_boot": "ms"}}), (4096, {"uefi": {"firmware": "uefi"}})):
        tally.call(f"install on {sector}-byte sectors", install, host, sector)
        for name, firmware in boots.items():
            tally.call(f"{name} from the disk, {sector}-byte sectors", start_from_disk, host, name, sector, firmware)
    tally.finish()


if __name__ == "__main__":
    main()
