# SPDX-License-Identifier: MIT
"""The demo's OS image onto a loop device, by the release's code and by dd. Needs root."""
import os
import pathlib
import pickle
import subprocess
import sys
import time

import rows
from testrig import netboot

MEMORY_AIM_MIB = 64
DD = "dd of=$1 bs=4M iflag=fullblock oflag=direct conv=fsync status=none"


def image_rows(build, packed, pairs):
    """Measures in a process of its own, which has namespaces."""
    return pickle.loads(subprocess.run([sys.executable, __file__, build, packed, str(pairs)], check=True,
                                       stdout=subprocess.PIPE).stdout)


def peak_mib(process):
    """The sum of VmHWM of the process and its child, which counts what they share twice."""
    peaks = {}
    while process.poll() is None:
        try:
            children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text("ascii").split()
            for pid in (process.pid, *children):
                peaks[pid] = int(pathlib.Path(f"/proc/{pid}/status").read_text("ascii").split("VmHWM:")[1].split()[0])
        except (OSError, IndexError):
            pass  # it has just ended
        time.sleep(0.01)
    return sum(peaks.values()) / 1024


def measure(disks, build, packed, pairs):
    scratch = pathlib.Path(build, "bench", "image")
    scratch.mkdir(parents=True, exist_ok=True)
    os.mkdir("/run/bench")
    servers = netboot.Servers("/run/bench")
    servers.start()
    os.symlink(packed, f"{servers.files}/image")
    subprocess.run(["zstd", "-qd", packed, "-o", "/run/bench/plain"], check=True)
    size_mib, role = os.path.getsize("/run/bench/plain") >> 20, pathlib.Path(servers.files, "role.yaml")
    role.write_text("{apiVersion: promenade/v1, kind: Role, name: bench, os: {install: {disk: {serial: S-vda}, "
                    f"image: {{url: '{servers.plain}/image', sha256: '{servers.digest('image')}'}}}}}}}}", "ascii")
    ours = f"exec {build}/musl/install/install_one /run/bench/system {role} >/dev/null"

    def on_blank_disk(work):
        disk = disks.Disk(scratch / "disk", 2 * size_mib, options=["--direct-io=on"])
        try:
            disks.make_folder("/run/bench/system", disk)
            os.sync()
            return work(disk)
        finally:
            disk.done()

    def seconds(script):
        def work(disk):
            started = time.monotonic()
            subprocess.run(["sh", "-c", script, "sh", disk.loop], check=True)
            return time.monotonic() - started
        return on_blank_disk(work)

    def boot(disk):
        one = disks.Machine(servers, disk).boot()
        if not one.await_text("step=pivot state=begin"):
            raise SystemExit(one.console)
        one.cut()
        return one.seconds

    own, plain, piped = zip(*[(seconds(ours), seconds(f"{DD} </run/bench/plain"),
                               seconds(f"curl -sSf {servers.plain}/image | zstd -d | {DD}")) for _ in range(pairs)])
    memory = on_blank_disk(lambda _: peak_mib(subprocess.Popen(["sh", "-c", ours])))
    # This kernel is the host's: the boot must neither start the image's systemd nor load its kernel.
    role.write_text(role.read_text("ascii").replace("os: {", "os: {pivot: reboot, "), "ascii")
    return [rows.paired(f"image of {size_mib} MiB, against dd of the plain one", own, plain, "s", 1.3),
            rows.paired("the same, against curl | zstd -d | dd", own, piped, "s", 1),
            rows.Row("memory while it is written", f"{memory:.1f} MiB", aim=f"{MEMORY_AIM_MIB} MiB", met=memory < MEMORY_AIM_MIB),
            rows.paired("/init to the pivot with a blank disk, against dd", [on_blank_disk(boot) for _ in plain], plain, "s")]


def main():
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "install"))
    import disks  # pylint: disable=import-outside-toplevel
    netboot.enter("loop")
    sys.stdout.buffer.write(pickle.dumps(measure(disks, sys.argv[1], sys.argv[2], int(sys.argv[3]))))


if __name__ == "__main__":
    main()
