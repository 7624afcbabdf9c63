#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The mirror on Debian's kernel, in two small VMs of storage.py, with a kill at each write. Words choose cases by name."""
import contextlib
import pathlib
import sys
import tempfile

import storage
from storage import Case

sys.path.append(f"{storage.TOP}/tests/install")
import small_os  # noqa: E402

BIG_SECTORS = "virtio-blk-pci,DRIVE,addr=0x10,logical_block_size=4096,physical_block_size=4096"  # vdd
# pull and insert take a disk's letter. has_data needs no agent: it is what the OS's initramfs would find.
HELPERS = r"""
ip link set lo up; httpd -p 127.0.0.1:80 -h /sbin; echo 900000 >/proc/sys/dev/raid/speed_limit_min
for disk in a b c d; do eval "device_$disk=$(basename $(readlink /sys/block/vd$disk/device))"; done
pull() { volumes release; eval "echo \$device_$1" >/sys/bus/virtio/drivers/virtio_blk/unbind; }
insert() { volumes release; eval "echo \$device_$1" >/sys/bus/virtio/drivers/virtio_blk/bind; }
blank() { volumes release; for disk; do blkdiscard /dev/vd$disk; blockdev --rereadpt /dev/vd$disk; done; }
role() {
    echo "{apiVersion: promenade/v1, kind: Role, name: a, os: {$1 install: {mirror: $second, disk: {$first}, $2
        image: {url: 'http://127.0.0.1/image', sha256: '$sum'}}}}" >/promenade/role.yaml
}
sum=$(sha256sum /sbin/image | cut -c-64)
install() { /sbin/install_one / /promenade/role.yaml; }
device() { set -- /sys/block/vd?/vd?$1/holders/* /dev/vda$1; [ -e $1 ] && echo /dev/${1##*/} || echo $2; }
write() { mount -t ext4 $(device 5) /mnt && echo $1 >/mnt/data && umount /mnt; }
has() { mount -t ext4 $(device $1) /mnt || return; grep -qx $3 /mnt/$2; set $?; umount /mnt; return $1; }
has_data() { has 5 data $1 && has 3 usr/lib/variant one; }
complete() {
    for array in /dev/md1??; do mdadm --readwrite $array 2>/dev/null; done
    for try in $(seq 100); do [ $(grep -c UU /proc/mdstat) = 3 ] && return; sleep 0.2; done; cat /proc/mdstat; false
}
single() { blank a b; role; install >/dev/null; write old; }
both() { single; mirror_one; complete || echo wrong; }
degraded() { blank b; }
path() { /agent facts 2>/dev/null | sed -n "s/^disk\..\.by_path=//p" | sed -n $1p; }
kill_at_each_write() {
    $1; rm -f /effects; FAULT_LOG=/effects mirror_one; complete
    for number in $(grep -nE 'write$|fsync|ioctl' /effects | grep -v open_ | cut -d: -f1); do
        $1; FAULT_KILL_AT=$number mirror_one >/dev/null 2>&1; volumes release; blockdev --rereadpt /dev/vdb
        mdadm -q --assemble --scan --run 2>/dev/null; has_data old || echo wrong; volumes release
        mirror_one 2>&1 | tee /said | grep -qx mirrored && complete || { cat /said; echo wrong; }
        echo "killed at $number"
    done
}
second_alone() { head -c 11 /dev/vdb2 | grep -q 'boot loader' && pull a && mirror_one; has_data $1; set $?; insert a; return $1; }
loose() { both; pull b; mirror_one; write new; }
rejoins() { insert b; mirror_one | tee /dev/console | grep -q '^add /dev/vdb' && complete && has_data new; }
array() { mdadm -q --create /dev/md$1 --run --homehost=box --assume-clean -e 1.2 -l 1 -n 2 $2 $3; }
approve_and_install() {
    hashes=
    for disk in a b; do
        role "erase: [$hashes]," "$1"; hashes="$(install | tee /dev/console | grep -o "'[0-9a-f]\{16\}'"), $hashes"
    done
    role "erase: [$hashes]," "$1"; install
}
first='onTie: first' second=true
pull c; pull d
"""
CASES = [
    Case("creation", "single", "^add /dev/vdb", "complete && sfdisk --verify /dev/vdb && second_alone old"),
    Case("one_disk", "single; pull b", "not mirrored: no free disk", "[ $(device 5) = /dev/vda5 ] && has_data old && insert b"),
    Case("stale_half", "both; pull a; mirror_one; write new; insert a; echo back", "^add /dev/vda", "complete && has_data new"),
    # A spare that cannot be used neither converts the OS nor shuts out a half that is only loose.
    Case("spare_sectors_first", "single; pull b; insert d", "not mirrored: .*sectors of 4096 bytes",
         "set $(device 5); pull d; insert b; [ $1 = /dev/vda5 ]"),
    Case("spare_sectors", "loose; insert d", "degraded: .*sectors of 4096 bytes", "pull d; rejoins"),
    Case("spare_busy", "loose; insert c; echo 0 8 linear /dev/vdb 0 | dmsetup create busy; exec 7</dev/mapper/busy",
         "degraded: open .*busy", "exec 7<&-; pull c; rejoins"),
    Case("diverged", "both; pull a; mirror_one; write b; insert a; pull b; mirror_one; write a; insert b", "have run separately",
         "role \"erase: [$(mirror_one | grep -o \"'[0-9a-f]*'\" | head -1)],\"; mirror_one; complete && has_data b"),
    Case("named_for_data", 'both; blank b; role "disks: [{disk: {byPath: \'$(path 2)\'}, filesystem: raw}],"', "degraded: no free disk", "[ ! -e /dev/vdb1 ]"),
    Case("bay_of_a_raw_disk", 'both; blank b; mkdir -p /os/etc/promenade; echo "raw 0 $(path 2) - -" >/os/etc/promenade/disks',
         "degraded: no free disk", "rm /os/etc/promenade/disks; [ ! -e /dev/vdb1 ]"),
    Case("bay_in_an_unparsed_line", 'both; blank b; mkdir -p /os/etc/promenade; echo "raw 0 $(path 2)" >/os/etc/promenade/disks',
         "degraded: /dev/vdb may be reserved", "rm /os/etc/promenade/disks; [ ! -e /dev/vdb1 ]"),
    Case("reinstall", "both; approve_and_install 'generation: 2,'", "other half of the old mirror", "complete && ! has_data old"),
    # The array on both approved disks starts without the erased one. That on the third disk lacks a half that may be newer.
    Case("foreign_array", "insert c; blank a b c; parts /dev/vdc 8M 8M; array 1 /dev/vdc1 /dev/vdc2; array 0 /dev/vda /dev/vdb; "
         "/sbin/mke2fs -qF -t ext4 /dev/md0; volumes release; hide /dev/vdc2; dmesg -c >/dev/null; "
         "(first=\"byPath: '$(path 1)'\" second=\"{byPath: '$(path 2)'}\"; approve_and_install); role; dmesg >/said; blank c; pull c",
         "^add /dev/vdb", "complete && grep 'md0: active with 1 out of 2' /said && ! grep 'md1: active' /said"),
    Case("killed_creation", "kill_at_each_write single", "^killed at", "second_alone old"),
    Case("killed_rebuild", "both; kill_at_each_write degraded", "^killed at", "second_alone old"),
]

# For a boot of storage.py. It leaves the role and three blank disks, as it has found them.
SHARED_CASE = Case("node_os_mirror", f"cp /promenade/role.yaml /role; ({HELPERS}both; pull a; mirror_one; write new; insert a; mirror_one; "
                   "complete && second_alone new && pull b && { mirror_one; has_data new; } && echo caught up; insert b; blank a b; insert c); "
                   "cp /role /promenade/role.yaml", "^caught up$")


@contextlib.contextmanager
def hardware():
    """What a Kind needs for these cases."""
    with tempfile.TemporaryDirectory() as scratch:
        image = pathlib.Path(scratch, "image")
        image.write_bytes(small_os.make("one", slot_mib=26))
        image.chmod(0o755)
        programs = (str(image), *(f"{storage.TOP}/build/musl/{name}" for name in ("mirror_one", "install/install_one")))
        yield {"programs": programs, "disk_mib": 86, "discard": "unmap", "devices": (BIG_SECTORS,)}


def main():
    with hardware() as more:
        storage.main({name: storage.Kind("dm-mod raid1", "true", cases, HELPERS, limit=3600, **more)
                      for name, cases in (("mirror", CASES[:-1]), ("rebuild", CASES[-1:]))}, "mirror_one")


if __name__ == "__main__":
    main()
