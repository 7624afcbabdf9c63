# SPDX-License-Identifier: MIT
"""An update of the node OS: how long the machine is away in a VM, and the agent's time and memory on a loop device. Needs root."""
import json
import os
import pathlib
import pickle
import subprocess
import sys
import time

import rows
from testrig import TOP, netboot
from testrig.commands import run

sys.path += [str(TOP / "tests/install"), str(TOP / "tests/qemu")]
import disks  # noqa: E402
import slot_images  # noqa: E402

# This kernel is the host's, so the image's systemd must not start.
INIT = {"/usr/sbin/init": "#!/bin/sh\n"}


def update_rows(pairs):
    subprocess.run(["make", "-s", "-C", TOP, "deb"], check=True)
    native = pickle.loads(subprocess.check_output([sys.executable, __file__, str(pairs)]))
    update, reboot = json.loads(subprocess.check_output([TOP / "tests/qemu/slots.py", "bench"]).splitlines()[-1])
    return [rows.paired("OS update: away in a VM, against a reboot", [update], [reboot], "s", digits=0), *native]


def resident_mib(boot):
    """Of the worker and its children."""
    try:
        worker = boot.children()[1]
        pids = [worker, *pathlib.Path(f"/proc/{worker}/task/{worker}/children").read_text().split()]
        return sum(int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in pids) / 256
    except (OSError, IndexError):
        return 0


def measure(machine, name):
    """Seconds from /init to the pivot, and the most memory that was seen."""
    servers, peak = machine.servers, 0
    pathlib.Path(servers.files, "role.yaml").write_text(json.dumps({"apiVersion": "promenade/v1", "kind": "Role", "name": "bench", "os": {
        "pivot": "switch-root", "modules": {"url": f"{servers.plain}/modules", "sha256": servers.digest("modules")},
        "install": {"disk": {"serial": "S-vda"}, "image": {"url": f"{servers.plain}/{name}", "sha256": servers.digest(name)}}}}))
    boot = machine.boot()
    while not boot.ended() and "state=failed" not in boot.console:
        peak = max(peak, resident_mib(boot))
        time.sleep(0.01)
    boot.finish(1)
    assert "100 % writing the image" in boot.console and "state=failed" not in boot.console, boot.console
    return boot.seconds, peak


def main():
    netboot.enter("loop")
    work, results = pathlib.Path("/run/bench"), []
    modules = work / "lib/modules" / os.uname().release
    modules.mkdir(parents=True)
    (modules / "modules.dep").touch()
    servers = netboot.Servers(str(work))
    servers.start()
    run("tar", "-C", work, "-czf", f"{servers.files}/modules", "lib")
    for name in ("first", "second"):
        run("zstd", "-q", "--rm", work / slot_images.make(work / f"{name}.raw", INIT), "-o", f"{servers.files}/{name}")
    for _ in range(int(sys.argv[1])):
        disk = disks.Disk(TOP / "build/bench-disk", 14 << 10, options=["--direct-io=on"])
        try:
            machine = disks.Machine(servers, disk)
            results.append((*measure(machine, "first"), *measure(machine, "second")))
        finally:
            disk.done()
    install_s, install_mib, update_s, update_mib = zip(*results, strict=True)
    sys.stdout.buffer.write(pickle.dumps([rows.paired("OS update: /init to the pivot, against an installation", update_s, install_s, "s"),
                                          rows.paired("its memory, against an installation", update_mib, install_mib, "MiB", 1, digits=1)]))


if __name__ == "__main__":
    main()
