# SPDX-License-Identifier: MIT
"""A small image that is built like the node OS. Its init runs the script /var/boot.sh, if there is one."""
import pathlib
import re
import shutil
import sys
import tempfile

from testrig import TOP, netboot, os_tree
from testrig.commands import run

sys.path += [str(TOP / "initramfs"), str(TOP / "initramfs/node-os"), str(TOP / "qemu")]
import artifacts  # noqa: E402
import node_disk  # noqa: E402

INIT = """#!/bin/busybox sh
exec >/dev/console 2>&1
/bin/busybox mkdir /run/bin; /bin/busybox --install -s /run/bin; PATH=/run/bin:/usr/local/sbin
mount -t ext4 /dev/vda5 /var
online() { ip link set eth0 up; ip address add 192.0.2.9/24 dev eth0; }
echo "running $(cat /usr/lib/variant)"
[ ! -e /var/boot.sh ] || . /var/boot.sh
printf '\\nverdict begin\\nverdict end\\n'
"""


def add_program(tree, source, path):
    libraries = re.findall(r"(/\S+) \(0x", run("ldd", source, status=None))
    for file, name in ((source, path), *((library, library[1:]) for library in libraries)):
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, tree / name)


def add_programs(tree):
    add_program(tree, f"{artifacts.kernel_folder()}/busybox", "bin/busybox")
    for path in ("bin/cp", "sbin/mkfs.ext4", "sbin/mkfs.xfs"):
        add_program(tree, "/" + path, path)


def make(variant, has_raid=True, slot_mib=112, files=None):
    """Returns the image, compressed. Every variant has the same UUIDs."""
    with tempfile.TemporaryDirectory() as scratch:
        tree, esp, root, var, image = (pathlib.Path(scratch, name) for name in ("tree", "esp", "root", "var", "image"))
        tree.mkdir(0o755)
        netboot.make_tree(tree)
        (tree / "usr/lib/systemd/systemd").write_text(INIT)
        uuid = node_disk.ID_PREFIX + "13"
        os_tree.write(tree, {"usr/lib/variant": variant, "etc/fstab": f"UUID={node_disk.VAR_UUID} /var ext4 x-systemd.device-timeout=15min 0 2\n",
                             "boot/grub/grub.cfg": f"root=UUID={uuid}\n", "usr/local/of-image": variant, "etc/ssh": None, "srv": None, "var": None,
                             **(files or {})})
        add_programs(tree)
        esp.write_bytes(b"boot loader".ljust(1 << 20, b"\0"))
        run("mkfs.ext4", "-q", "-b", "4096", "-O", "metadata_csum_seed", "-U", uuid, "-d", tree, root, "24M")
        run("mkfs.ext4", "-q", "-b", "4096", "-O", "metadata_csum_seed", "-U", node_disk.VAR_UUID, var, "12M")
        node_disk.write_disk(image, esp, root, var)
        node_disk.write_slot_state(image, has_raid, slot_mib)
        run("zstd", "-q", image)
        return image.with_suffix(".zst").read_bytes()
