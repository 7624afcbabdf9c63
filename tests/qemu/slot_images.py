# SPDX-License-Identifier: MIT
"""Variants of the built node OS."""
import json
import os
import sys

from testrig import TOP
from testrig.commands import run

sys.path += [str(TOP / "initramfs"), str(TOP / "initramfs/node-os")]
import image_frames  # noqa: E402
import node_disk  # noqa: E402

MENU = "/boot/grub/grub.cfg"
LOADERS = ("/usr/lib/shim/shimx64.efi.signed", "/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed")
NAME_OFFSET = 78
# Kernel parameters for an emulated CPU, which qemu/rig.py explains.
EMULATED = "no_timer_check mitigations=off norandmaps systemd.default_device_timeout_sec=600"
PANICS = {"/usr/sbin/init": "#!/bin/sh\nexit 1\n"}
HANGS = {"/usr/sbin/init": "#!/bin/sh\nexec sleep infinity\n"}
# Only the hardware watchdog ends this.
FREEZES = {"/usr/sbin/init": "#!/bin/sh\necho 0 >/proc/sys/kernel/panic\nexit 1\n"}
NO_NETWORK = {"/usr/lib/systemd/systemd-networkd": "#!/bin/sh\nexit 1\n"}
NO_KUBELET = {"/usr/lib/systemd/system-generators/break": '#!/bin/sh\nln -s /dev/null "$2/kubelet.service"\n'}


def make(path, files=None, slot_mib=4096, source=TOP / "build/node-os.raw.zst", marks_loaders=True):
    """Writes a raw image in which /usr/lib/variant has the file's name, and these scripts replace their files."""
    run("zstd", "-qdf", "--sparse", os.path.realpath(source), "-o", path)
    root = json.loads(run("sfdisk", "--json", path))["partitiontable"]["partitions"][2]
    menu = run("debugfs", "-R", f"cat {MENU}", f"{path}?offset={root['start'] * 512}").replace(" quiet", f" quiet {EMULATED}")
    for name, text in {"/usr/lib/variant": path.stem, MENU: menu, **(files or {})}.items():
        script = path.with_suffix(".file")
        script.write_text(text)
        script.chmod(0o755)
        run("debugfs", "-w", "-f", "-", f"{path}?offset={root['start'] * 512}", input=f"rm {name}\nwrite {script} {name}\n")
    # The name, in the text of its DOS stub, makes a boot loader another one, which starts just the same without Secure Boot.
    for name in LOADERS if marks_loaders else ():
        loader = path.with_suffix(".file")
        run("debugfs", "-R", f"dump {name} {loader}", f"{path}?offset={root['start'] * 512}")
        data = loader.read_bytes()
        assert data[NAME_OFFSET:].startswith(b"This program"), name
        loader.write_bytes(data[:NAME_OFFSET] + path.stem.encode() + data[NAME_OFFSET + len(path.stem):])
        run("debugfs", "-w", "-f", "-", f"{path}?offset={root['start'] * 512}", input=f"rm {name}\nwrite {loader} {name}\n")
    node_disk.write_slot_state(path, True, slot_mib)
    return path.name


def compress(directory, name):
    """In the format of promenade-node-os. Returns the new name."""
    image_frames.compress(directory / name, directory / f"{name}.zst", 1)
    (directory / name).unlink()
    return f"{name}.zst"


def serve(host, terminal, name, files=None):
    """Changes the one line, and waits until the roles have the image."""
    for old in host.home.glob("*.raw*"):
        old.unlink()
    image = make(host.home / f"{name}.raw", files)
    if not files:
        image = compress(host.home, image)
    terminal.text = ""
    host.edit(r"^  (nodeOS|image): .*", f"  image: {image}")
    terminal.says("its roles are served", 600)
