#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Volumes of members on Debian's kernel: small VMs in which lvm2 and mdadm themselves make what the agent then finds. A
machine takes all cases of its kind, one after the other; words choose cases by name. Needs lvm2, mdadm and btrfs-progs."""
import dataclasses
import os
import re
import shutil
import subprocess
import sys

from testrig import tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "qemu"))
sys.dont_write_bytecode = True
import accel  # noqa: E402
import artifacts  # noqa: E402
import machine  # noqa: E402
import rig  # noqa: E402

LIMIT = 1800  # seconds that a machine may take; 90 where the host is idle
INIT = """#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/sbin:/bin DM_DISABLE_UDEV=1 LVM_SUPPRESS_FD_WARNINGS=1
mount -t devtmpfs dev /dev; mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t tmpfs run /run
exec </dev/console >/dev/console 2>&1
volumes load virtio_pci virtio_blk ext4 MODULES
until [ -b /dev/vdc ]; do sleep 0.1; done
echo
. /cases
echo "the end"
poweroff -f
"""
ROLE = """apiVersion: promenade/v1
kind: Role
name: node-1
serial: 7
os: {ROOT}
node: {swap: keep}
"""
FSTAB = """/dev/mapper/vg0-root / ext4 defaults 0 1
/dev/disk/by-id/dm-name-vg0-usr /usr ext4 defaults 0 2
"""
# What the OS on the volume finds.
OS_INIT = """#!/bin/busybox sh
exec >/dev/console 2>&1
echo "left:" $(busybox sed -n 's,^\\(/dev/m[^ ]* [^ ]*\\) .*,\\1,p' /proc/mounts) mapped $(
    for map in /sys/block/dm-*; do busybox cat $map/dm/name /run/udev/data/b$(busybox cat $map/dev); done)
echo "the end"
busybox poweroff -f
"""
# For all cases. hide and show make a disk come late; boot PARTITION [ROOT] makes the /boot of an OS whose root is not seen.
HELPERS = """
hide() { dd if=$1 of=/hidden bs=1M count=1; dd if=/dev/zero of=$1 bs=1M count=1; } 2>/dev/null
show() { dd if=/hidden of=$1 bs=1M 2>/dev/null; }
parts() { disk=$1; shift; printf ',%s\\n' "$@" | sfdisk -q $disk; }
boot() {
    /sbin/mke2fs -qF -t ext4 $1; mount -t ext4 $1 /mnt; mkdir /mnt/grub; touch /mnt/vmlinuz /mnt/initrd
    printf 'menuentry OS {\\nlinux /vmlinuz root=%s\\ninitrd /initrd\\n}\\n' ${2:-UUID=1} >/mnt/grub/grub.cfg; umount /mnt
}
behind() { volumes behind $2 | tee /dev/console | grep -q "$1"; }
"""
PROGRAMS = ["lvm", "mdadm", "mke2fs", "mkfs.xfs", "e2fsck", "dmsetup", "sfdisk", "blkid"]


@dataclasses.dataclass
class Case:
    """setup makes volumes of /dev/vda, vdb and vdc, 64 MiB each; says: what `volumes find root` must say. more is a
    command that must succeed while the volumes are there."""
    name: str
    setup: str
    says: str
    more: str = "true"
    never: str = "^wrong$"  # what no line may say


@dataclasses.dataclass
class Kind:
    """Cases of one machine, with the modules that the real programs need; clean takes everything down behind a case."""
    modules: str
    clean: str
    cases: list
    helpers: str  # functions for setup and more
    root: str = "root: {lv: vg0/root}"  # in the role of the case that enters the OS
    paths: int = 0  # to a disk of 64 MiB beside the others
    devices: tuple = ()  # more of QEMU's; each DRIVE becomes a disk
    programs: tuple = ()  # beside PROGRAMS
    disk_mib: int = 64  # of vda, vdb, vdc and each DRIVE
    discard: str = "ignore"  # what QEMU does when they are trimmed
    limit: int = LIMIT


# lv NAME WORDS... makes a volume of 24 MiB; root has the file system that is looked for.
LVM = """
vg() { name=$1; shift; lvm pvcreate -qq -ff -y "$@"; lvm vgcreate -qq $name "$@"; }
lv() { name=$1; shift; lvm lvcreate -qq -y -Wn -n $name "$@"; }
fs() { /sbin/mke2fs -qF -t ext4 -L root /dev/$1 && sha256sum </dev/$1 >/sum; lvm vgchange -qq -an >/dev/null; }
same() { sha256sum </dev/mapper/$1 | cmp - /sum; }
uuid() { /sbin/blkid -p -o value -s UUID $1; }
U=11111111-2222-4333-8444-555555555555
luks() { printf 'LUKS\\272\\276\\0\\1' | dd of=$1 bs=64k conv=sync,fsync 2>/dev/null; }
hidden() { parts /dev/vda 8M 8M +; boot /dev/vda1 $1; luks /dev/vda2; }
alike() { /sbin/mke2fs -qF -t ext4 -L root -U $U $1; }
installed() { parts /dev/vda 4M 20M +; mkdosfs /dev/vda1; vg $1 /dev/vda3 /dev/vdb; lv $2 -L 20M $1; lv $3 -L 20M $1; }
fstab() { mount -t $1 $2 /mnt; mkdir /mnt/etc; cat >/mnt/etc/fstab; umount /mnt; lvm vgchange -qq -an; }
mounts() {
    volumes mount root; echo mounted: $(awk '/sysroot/ { print $1, $2 }' /proc/mounts)
    umount $(awk '/sysroot/ { print $2 }' /proc/mounts | sort -r)
}
"""
# The layout and the fstab that curtin and anaconda write.
UBUNTU = """installed ubuntu-vg ubuntu-lv lv-0; /sbin/mke2fs -qF -t ext4 -L root /dev/ubuntu-vg/ubuntu-lv
for name in vda2 ubuntu-vg/lv-0; do /sbin/mke2fs -qF -t ext4 /dev/$name; done
fstab ext4 /dev/ubuntu-vg/ubuntu-lv <<END
# / was on /dev/ubuntu-vg/ubuntu-lv during curtin installation
/dev/disk/by-id/dm-uuid-$(dmsetup info -c --noheadings -o uuid ubuntu--vg-ubuntu--lv) / ext4 defaults 0 1
/dev/disk/by-id/dm-uuid-$(dmsetup info -c --noheadings -o uuid ubuntu--vg-lv--0) /var ext4 defaults 0 1
/dev/disk/by-uuid/$(uuid /dev/vda2) /boot ext4 defaults 0 1
/dev/disk/by-uuid/$(uuid /dev/vda1) /boot/efi vfat defaults 0 1
/swap.img\tnone\tswap\tsw\t0\t0
END"""
RHEL = """installed rhel_node-1 root home; mkfs.xfs -qf --unsupported -L root /dev/rhel_node-1/root
for name in vda2 rhel_node-1/home; do mkfs.xfs -qf --unsupported /dev/$name; done
fstab xfs /dev/rhel_node-1/root <<END
/dev/mapper/rhel_node--1-root /                       xfs     defaults        0 0
UUID=$(uuid /dev/vda2) /boot                   xfs     defaults        0 0
UUID=$(uuid /dev/vda1)          /boot/efi               vfat    umask=0077,shortname=winnt 0 2
/dev/mapper/rhel_node--1-home /home                   xfs     defaults        0 0
/dev/mapper/rhel_node--1-swap none                    swap    defaults        0 0
END"""
ALIKE = "may not be the real root: the /boot beside a LUKS volume ./dev/vda2"
KINDS = {"lvm": Kind("dm-mod dm-snapshot dm-mirror raid1 dm-raid dm-thin-pool dm-cache dm-cache-smq xfs", """
for vg in $(lvm vgs --noheadings -o vg_uuid); do lvm vgchange -qq -an --select vg_uuid=$vg; done
dmsetup remove_all; mdadm -q --stop --scan
for part in /dev/vd[abc][1-9]; do [ -b $part ] && dd if=/dev/zero of=$part bs=64k count=1 conv=fsync 2>/dev/null; done
for disk in a b c; do dd if=/dev/zero of=/dev/vd$disk bs=1M count=2 2>/dev/null; blockdev --rereadpt /dev/vd$disk; done""", [
    Case("linear", "vg vg0 /dev/vda; lv root -L 24M vg0; fs vg0/root", "found /dev/mapper/vg0-root", "same vg0-root"),
    Case("two_disks", "vg a-b /dev/vda /dev/vdb; lv ro-ot -L 80M a-b; fs a-b/ro-ot", "found /dev/mapper/a--b-ro--ot",
         "same a--b-ro--ot"),
    Case("striped", "vg vg0 /dev/vda /dev/vdb /dev/vdc; lv root -L 48M -i3 -I16 vg0; fs vg0/root",
         "found /dev/mapper/vg0-root", "same vg0-root"),
    Case("on_md", "mdadm -q --create /dev/md0 --run --assume-clean --level=1 --raid-devices=2 /dev/vda /dev/vdb; "
         "vg vg0 /dev/md0; lv root -L 24M vg0; fs vg0/root; mdadm -q --stop /dev/md0", "found /dev/mapper/vg0-root",
         "same vg0-root"),
    Case("beside_snapshot", "vg vg0 /dev/vda; lv root -L 24M vg0; lv data -L 8M vg0; lvm lvcreate -qq -y -n snap -s -L 4M vg0/data; fs vg0/root",
         "found /dev/mapper/vg0-root", "same vg0-root && [ ! -e /dev/mapper/vg0-data ] && [ ! -e /dev/mapper/vg0-snap ]"),
    Case("beside_thin", "vg pve /dev/vda; lv root -L 24M pve; lv vm -T -L 12M -V 20M pve/data; fs pve/root",
         "found /dev/mapper/pve-root", "same pve-root"),
    Case("one_copy", "lvm pvcreate -qq --metadatacopies 0 /dev/vda; vg vg0 /dev/vdb; lvm vgextend -qq vg0 /dev/vda; "
         "lv root -L 80M vg0; fs vg0/root", "found /dev/mapper/vg0-root", "same vg0-root"),
    Case("second_copy", "lvm pvcreate -qq --pvmetadatacopies 2 /dev/vda; lvm vgcreate -qq vg0 /dev/vda; lv root -L 24M vg0; "
         "fs vg0/root; dd if=/dev/zero of=/dev/vda bs=4k seek=1 count=8 conv=fsync", "found /dev/mapper/vg0-root", "same vg0-root"),
    Case("cache", "vg vg0 /dev/vda /dev/vdb; lv root -L 24M vg0 /dev/vda; fs vg0/root; lvm vgchange -qq -ay vg0; "
         "lvm lvcreate -qq -y -n fast -L 12M vg0 /dev/vdb; "
         "lvm lvconvert -qq -y --type cache --cachevol fast vg0/root; lvm vgchange -qq -an", "vg0/root: type 'cache' is not"),
    Case("guest_disk", "vg vg0 /dev/vda; lv root -L 24M vg0; lv guest -L 12M vg0; export LVM_SYSTEM_DIR=/guest; "
         "mkdir -p /guest; echo 'devices { scan_lvs = 1 }' >/guest/lvm.conf; vg vg1 /dev/vg0/guest; lv root -L 4M vg1; "
         "/sbin/mke2fs -q -t ext4 -L root /dev/vg1/root; lvm vgchange -qq -an vg1; unset LVM_SYSTEM_DIR; fs vg0/root",
         "found /dev/mapper/vg0-root", "same vg0-root"),
    Case("stale_copy", "vg vg0 /dev/vda /dev/vdb; lv root -L 24M vg0 /dev/vda; dd if=/dev/vdb of=/old bs=1M count=1; "
         "lv more -L 8M vg0; fs vg0/root; dd if=/old of=/dev/vdb bs=1M conv=notrunc", "found /dev/mapper/vg0-root",
         "same vg0-root"),
    Case("copies_disagree", "vg vg0 /dev/vda /dev/vdb; lv root -L 24M vg0 /dev/vda; dd if=/dev/vdb of=/old bs=1M count=1; "
         "lvm lvextend -qq -L 32M vg0/root /dev/vdb; fs vg0/root; dd if=/old of=/dev/vdb bs=1M conv=notrunc",
         "vg0/root: the disks disagree about it"),
    Case("snapshot", "vg vg0 /dev/vda; lv root -L 24M vg0; lvm lvcreate -qq -y -n snap -s -L 8M vg0/root; fs vg0/root",
         "vg0/root: it has a snapshot, which would be lost",
         "lvm vgchange -qq -ay vg0 && md5sum /dev/vg0/root >/sum && lvm lvremove -qq -y vg0/snap && md5sum -c /sum && "
         "lvm vgchange -qq -an vg0 && volumes find root"),
    Case("raid1", "vg vg0 /dev/vda /dev/vdb; lv root --type raid1 -m1 --nosync -L 24M vg0; fs vg0/root",
         "vg0/root: type 'raid1' is not supported at netboot"),
    Case("thin", "vg vg0 /dev/vda; lv root -T -L 24M -V 20M vg0/pool; fs vg0/root", "vg0/root: type 'thin' is not"),
    Case("split_half", "vg vg0 /dev/vda /dev/vdb; lv root --type raid1 -m1 -L 4M vg0; alike /dev/vg0/root; "
         "until dmsetup status vg0-root | grep -q ' AA '; do sleep 0.2; done; "
         "lvm lvconvert -qq -y --splitmirrors 1 --trackchanges vg0/root; lvm vgchange -qq -an", "rimage_1: it is an old half"),
    Case("external_origin", "vg vg0 /dev/vda; lv root -L 8M vg0; alike /dev/vg0/root; lv pool -T -L 8M vg0; "
         "lvm lvconvert -qq -y -T --thinpool vg0/pool --originname base vg0/root; lvm vgchange -qq -an", "base: it is the old state"),
    Case("pvmove", "vg vg0 /dev/vda /dev/vdb; lv root -L 48M vg0 /dev/vda; /sbin/mke2fs -q -t ext4 -L root /dev/vg0/root; "
         "lvm pvmove -i 15 -n root /dev/vda /dev/vdb & until grep -q pvmove /sys/block/dm-*/dm/name; do sleep 0.1; done; "
         "kill -9 $!; sleep 1; lvm vgchange -an", "vg0/root: on another LV .pvmove0"),
    Case("exported", "vg vg0 /dev/vda; lv root -L 24M vg0; fs vg0/root; lvm vgexport -qq vg0", "exported; `vgimport vg0`"),
    Case("other_system", "vg vg0 /dev/vda; lv root -L 24M vg0; fs vg0/root; lvm vgchange -qq -y --systemid other vg0",
         "belongs to the system ID 'other'"),
    Case("missing_disk", "vg vg0 /dev/vda /dev/vdb; lv root -L 80M vg0; lv other -L 8M vg0; fs vg0/root; "
         "dd if=/dev/zero of=/dev/vdb bs=1M count=1", "vg0/root, vg0/other: a disk is missing .PV "),
    Case("marked_missing", "vg vg0 /dev/vda /dev/vdb; lv root -L 8M vg0 /dev/vdb; fs vg0/root; hide /dev/vdb; "
         "lvm vgreduce --removemissing vg0; show /dev/vdb", "`vgextend --restoremissing vg0 /dev/vdb`",
         "lvm vgextend --restoremissing vg0 /dev/vdb; volumes find root && same vg0-root"),
    Case("short_partition", "parts /dev/vda 40M; vg vg0 /dev/vda1; lv root -L 24M vg0; fs vg0/root; parts /dev/vda 20M",
         "vg0/root: /dev/vda1 is shorter than its PV", "parts /dev/vda 40M; volumes find root && same vg0-root"),
    Case("one_name", "vg vg0 /dev/vda; lv root -L 24M vg0; fs vg0/root; lvm pvcreate -qq /dev/vdb; "
         "lvm vgcreate -qq --devices /dev/vdb vg0 /dev/vdb", "another VG is called 'vg0', too ./dev/vdb.; `vgrename`"),
    Case("copied_disk", "vg vg0 /dev/vda; lv root -L 24M vg0; fs vg0/root; dd if=/dev/vda of=/dev/vdb bs=1M",
         "/dev/vda and /dev/vdb are copies of one device: disconnect the wrong one"),
    Case("late_namesake", "vg vg0 /dev/vdb; hide /dev/vdb; vg vg0 /dev/vda; lv root -L 24M vg0; fs vg0/root; "
         "volumes find root; show /dev/vdb", "another VG is called 'vg0', too"),
    Case("late_original", "vg vg0 /dev/vda; lv root -L 24M vg0; fs vg0/root; volumes find root; "
         "dd if=/dev/vda of=/dev/vdb bs=1M count=1", "/dev/vda and /dev/vdb are copies of one"),
    Case("skipped_backup", "vg vg0 /dev/vda; lv root -L 24M vg0; lv backup -L 8M vg0; /sbin/mke2fs -qF -t ext4 -L root "
         "/dev/vg0/backup; lvm lvchange -qq -ky vg0/backup; fs vg0/root", "found /dev/mapper/vg0-root"),
    Case("odd_places", "lvm pvcreate -qq -y --labelsector 3 --pvmetadatacopies 2 --dataalignmentoffset 7s "
         "--bootloaderareasize 1M /dev/vda; lvm vgcreate -qq -s 128k --addtag 'a#b=c' vg0 /dev/vda; lv root -L 8M vg0; fs vg0/root",
         "found /dev/mapper/vg0-root", "same vg0-root"),
    Case("half_of_lvm_mirror", "parts /dev/vda 8M +; boot /dev/vda1; vg vg0 /dev/vda2 /dev/vdb; "
         "lv root --type raid1 -m1 --nosync -L 8M vg0; fs vg0/root; behind ^starts || echo wrong; hide /dev/vdb",
         "'vg0' has a mirror, .*may have newer data", "behind 'no /boot' && behind ^starts allow"),
    Case("look_alike_label", "hidden /dev/mapper/crypt; alike /dev/vdb", ALIKE),
    Case("look_alike_uuid", "hidden UUID=$U; alike /dev/vdb; luks /dev/vdc", ALIKE),
    Case("look_alike_lv_beside", "hidden UUID=$U; vg vg0 /dev/vda3; lv pod -L 8M vg0; alike /dev/vg0/pod; lvm vgchange -qq -an", ALIKE),
    Case("look_alike_path", "hidden /dev/mapper/vg0-root; vg vg0 /dev/vdb; lv root -L 8M vg0; fs vg0/root", ALIKE),
    Case("look_alike_of_luks_in_lv", "parts /dev/vda 8M +; boot /dev/vda1 /dev/mapper/crypt; vg vg0 /dev/vda2; lv root -L 8M vg0; "
         "luks /dev/vg0/root; lv pod -L 8M vg0; alike /dev/vg0/pod; lvm vgchange -qq -an", "pod may not be the real root"),
    Case("look_alike_of_lv", "parts /dev/vda 8M +; boot /dev/vda1 /dev/mapper/vg0-root; vg vg0 /dev/vda2; lv root -L 8M vg0; "
         "fs vg0/root; alike /dev/vdb", "vdb may not be the real root: .*{lv: 'vg0/root'}"),
    Case("empty_pv_beside_boot", "parts /dev/vda 8M +; boot /dev/vda1 UUID=$U; lvm pvcreate -qq -ff -y /dev/vda2; alike /dev/vdb",
         "found /dev/vdb"),
    Case("guest_beside_root", "parts /dev/vda 8M 8M +; boot /dev/vda1 UUID=$U; alike /dev/vda2; vg vg0 /dev/vda3; lv a -L 8M vg0; "
         "lv b -L 8M vg0; alike /dev/vg0/a; luks /dev/vg0/b; lvm vgchange -qq -an", "found /dev/vda2"),
    Case("luks_beside_root", "hidden UUID=$U; alike /dev/vda3; luks /dev/vdb", "found /dev/vda3"),
    Case("luks_beside_lv", "hidden /dev/mapper/vg0-root; vg vg0 /dev/vda3 /dev/vdb; lv root -L 8M vg0 /dev/vdb; fs vg0/root",
         "found /dev/mapper/vg0-root"),
    Case("fstab_of_ubuntu", UBUNTU, "^mounted: /dev/mapper/ubuntu--vg-ubuntu--lv /sysroot /dev/mapper/ubuntu--vg-lv--0 "
         "/sysroot/var /dev/vda2 /sysroot/boot /dev/vda1 /sysroot/boot/efi$", "mounts"),
    Case("fstab_of_rhel", RHEL, "^mounted: /dev/mapper/rhel_node--1-root /sysroot /dev/vda2 /sysroot/boot /dev/vda1 "
         "/sysroot/boot/efi /dev/mapper/rhel_node--1-home /sysroot/home$", "mounts"),
    # The last one: the agent itself, with a role from its image, enters the OS that is on the volume.
    Case("enter", "mdadm -q --create /dev/md0 --run --assume-clean --level=1 --raid-devices=2 /dev/vda /dev/vdb; "
         "vg vg0 /dev/md0 /dev/vdc; lv usr -L 8M vg0; lv data -L 8M vg0; lv root -L 80M vg0; "
         "for name in usr root; do /sbin/mke2fs -q -t ext4 /dev/vg0/$name; done; mount -t ext4 /dev/vg0/root /mnt; "
         "cp -a /os/. /mnt; umount /mnt; lvm vgchange -qq -an; mdadm -q --stop /dev/md0; exec /agent init",
         "^left: /dev/mapper/vg0-root / /dev/mapper/vg0-usr /usr mapped vg0-usr E:DM_UDEV_PRIMARY_SOURCE_FLAG=1 "
         "vg0-root E:DM_UDEV_PRIMARY_SOURCE_FLAG=1$"),
], helpers=LVM)}

# md VERSION LEVEL DISKS... makes /dev/md0; fs makes the file system that is looked for, stops the array and notes how
# often the disks were written to; same says that the agent has changed none of them.
MD = """
md() { version=$1; level=$2; shift 2; mdadm -q --create /dev/md0 --run --homehost=box --assume-clean -e $version -l $level -n $# "$@"; }
fs() { /sbin/mke2fs -qF -E nodiscard -t ext4 -L root /dev/$1; stop; }
writes() { cat /sys/block/vd[abc]/stat | awk '{ print $5 }'; }
stop() { sync; mdadm -q --stop /dev/md[0-9]*; writes >/writes; }
again() { mdadm -q --assemble --run /dev/md0 "$@"; }
write() { echo $1 | dd of=/dev/md0 bs=1k seek=20000 conv=fsync 2>/dev/null; }
same() { mount -t ext4 -o ro /dev/$1 /mnt && umount /mnt && unchanged; }
damage() { echo x | dd of=$1 bs=1 seek=$((64 * 1048576 - 8192 + 240)) conv=fsync 2>/dev/null; writes >/writes; }
unchanged() { writes | cmp - /writes; }
table() { echo "label: gpt
start=2048" | sfdisk -q /dev/md0; }
"""
KINDS["md"] = Kind("md-mod raid0 raid1 raid10 raid456 dm-mod", """
grep "^md" /proc/mdstat && echo wrong; mdadm -q --stop --scan
for disk in a b c; do mdadm -q --zero-superblock /dev/vd$disk; dd if=/dev/zero of=/dev/vd$disk bs=1M count=2 2>/dev/null; blockdev --rereadpt /dev/vd$disk; done""", [
    Case("mirror", "md 1.2 1 /dev/vda /dev/vdb; fs md0", "found /dev/md0", "same md0"),
    Case("old_format", "md 0.90 1 /dev/vda /dev/vdb; fs md0", "found /dev/md0", "same md0"),
    Case("format_1_1", "md 1.1 1 /dev/vda /dev/vdb; fs md0", "found /dev/md0", "same md0"),
    Case("whole_disks", "md 1.0 1 /dev/vda /dev/vdb; table; fs md0p1", "found /dev/md0p1", "same md0p1"),
    Case("whole_disks_old_format", "md 0.90 1 /dev/vda /dev/vdb; table; fs md0p1", "found /dev/md0p1", "same md0p1"),
    Case("raid0", "md 1.2 0 /dev/vda /dev/vdb; fs md0", "found /dev/md0", "same md0"),
    Case("raid10", "md 1.2 10 /dev/vda /dev/vdb /dev/vdc; fs md0", "found /dev/md0", "same md0"),
    Case("known_failure", "md 1.2 1 /dev/vda /dev/vdb; mdadm -q /dev/md0 --fail /dev/vdb; fs md0", "found /dev/md0", "same md0"),
    Case("stale_half_alone", "md 1.2 1 /dev/vda /dev/vdb; fs md0; again /dev/vda /dev/vdb; mdadm -q /dev/md0 --fail /dev/vdb; "
         "write new; stop; dd if=/dev/zero of=/dev/vda bs=1M count=2; writes >/writes", "device 0 .* may have newer data", "unchanged"),
    Case("written_apart", "md 1.2 1 /dev/vda /dev/vdb; fs md0; again /dev/vda; write a; stop; again /dev/vdb; write b; stop",
         "/dev/vda and /dev/vdb were each written without the other", "unchanged"),
    Case("two_refused", "for disk in a b; do parts /dev/vd$disk 20M +; done; md 1.2 1 /dev/vda1 /dev/vdb1; stop; "
         "mdadm -q --create /dev/md1 --run --homehost=box --assume-clean -l 1 -n 2 /dev/vda2 /dev/vdb2; stop; parts /dev/vdb 1M",
         "vda1: .* in the role.*vda2: .* in the role.; else correct os.root$"),
    Case("damaged_superblock", "md 1.0 1 /dev/vda /dev/vdb; fs md0; damage /dev/vda", "vda: its superblock is damaged", "unchanged"),
    Case("damaged_superblock_of_disk", "md 1.0 1 /dev/vda /dev/vdb; table; fs md0p1; damage /dev/vda; blockdev --rereadpt /dev/vda",
         "^root .*its superblock is damaged", "unchanged"),
    Case("dirty_and_degraded", "md 1.2 5 /dev/vda /dev/vdb missing; echo 0 >/sys/block/md0/md/safe_mode_delay; write a; "
         "for disk in a b; do hide /dev/vd$disk; mv /hidden /$disk; done; stop; "
         "for disk in a b; do mv /$disk /hidden; show /dev/vd$disk; done; writes >/writes", "--assemble --force", "unchanged"),
    Case("wiped_old_half", "md 1.2 1 /dev/vda /dev/vdb; fs md0; hide /dev/vdb; /sbin/mke2fs -qF -t ext4 -L root /dev/vdc",
         "vdc may not be the real root: an array .*vda: .*os.degraded"),
    Case("wiped_half_under_lvm", "md 1.0 1 /dev/vda /dev/vdb; lvm vgcreate -qq -y vg0 /dev/md0; lvm lvcreate -qq -y -Wn -n root -L 8M vg0; "
         "/sbin/mke2fs -qF -t ext4 -L root /dev/vg0/root; lvm vgchange -qq -an; stop; mdadm --zero-superblock /dev/vdb",
         "vg0-root may not be the real root: an array .*vda"),
    Case("used_disk", "md 1.2 1 /dev/vda /dev/vdb; fs md0; hide /dev/vdb; /sbin/mke2fs -qF -t ext4 -L root /dev/vdc; "
         "mount -t ext4 /dev/vdc /mnt; (cd /mnt; mkdir -p dev proc sys run etc/promenade; touch etc/os-release etc/promenade/role.yaml); "
         "umount /mnt", "found /dev/vdc"),
    Case("named", "mdadm -q --create /dev/md/root --run --homehost=box --assume-clean -l 1 -n 2 /dev/vda /dev/vdb; "
         "fs md127", "found /dev/md127", "same md127"),
    Case("raid5", "md 1.2 5 /dev/vda /dev/vdb /dev/vdc; fs md0", "found /dev/md0", "same md0"),
    Case("array_on_array", "md 1.2 1 /dev/vda /dev/vdb; mdadm -q --create /dev/md5 --run --homehost=box -l 0 -n 2 /dev/md0 /dev/vdc; "
         "fs md5; stop", "found /dev/md5", "same md5"),
    Case("array_in_array", "md 1.0 1 /dev/vda /dev/vdb; mdadm -q --create /dev/md5 --run --homehost=box -l 0 -n 2 /dev/md0 /dev/vdc; "
         "fs md5; stop", "found /dev/md5", "[ -e /sys/block/md5/slaves/md0 ] && same md5"),
    Case("remnant_at_end", "md 0.90 1 /dev/vda /dev/vdb; stop; dd if=/dev/vda of=/old bs=64k skip=1023; md 1.2 1 /dev/vda /dev/vdb; "
         "fs md0; dd if=/old of=/dev/vda bs=64k seek=1023 conv=fsync; writes >/writes", "found /dev/md0",
         "grep UU /proc/mdstat && same md0"),
    Case("old_disk_left_in", "md 1.2 1 /dev/vda /dev/vdb; mdadm -q /dev/md0 --fail /dev/vdb --remove /dev/vdb; "
         "mdadm -q /dev/md0 --add /dev/vdc; mdadm -q --wait /dev/md0; fs md0", "found /dev/md0", "same md0"),
    Case("all_disks_replaced", "for disk in a b; do parts /dev/vd$disk 8M 8M; done; md 1.2 1 /dev/vda1 /dev/vdb1; "
         "for disk in a b; do mdadm -q /dev/md0 --fail /dev/vd${disk}1 --remove /dev/vd${disk}1; "
         "mdadm -q /dev/md0 --add /dev/vd${disk}2; mdadm -q --wait /dev/md0; done; fs md0", "found /dev/md0", "same md0"),
    Case("copied_disk", "md 1.2 1 /dev/vda /dev/vdb; fs md0; dd if=/dev/vda of=/dev/vdc bs=1M; writes >/writes",
         "/dev/vda and /dev/vdc are copies of one disk", "unchanged"),
    Case("one_name", "md 1.2 1 /dev/vda missing; fs md0; md 1.2 1 /dev/vdb missing; stop", "found /dev/md(0|127)", "unchanged"),
    Case("last_partition", "for disk in a b; do echo start=2048 | sfdisk -q /dev/vd$disk; done; md 0.90 1 /dev/vda1 /dev/vdb1; "
         "fs md0", "found /dev/md0", "same md0"),
    Case("intel", "IMSM_NO_PLATFORM=1 IMSM_DEVNAME_AS_SERIAL=1 mdadm --create /dev/md/imsm --run -e imsm -n 2 /dev/vda /dev/vdb; stop",
         "an Intel RAID member ./dev/vda", "unchanged"),
    Case("ddf", "mdadm --create /dev/md/ddf --run -e ddf -n 2 /dev/vda /dev/vdb; stop", "a DDF RAID member ./dev/vda", "unchanged"),
    Case("late_half", "md 1.2 1 /dev/vda /dev/vdb; fs md0; again /dev/vda; write a; stop; again /dev/vdb; write b; stop; "
         "hide /dev/vdb; volumes find root; show /dev/vdb", "were each written without the other"),
    Case("late_newer", "md 1.2 1 /dev/vda missing; fs md0; dd if=/dev/vda of=/dev/vdb bs=1M; "
         "for word in a b; do again /dev/vdb; write $word; stop; done; hide /dev/vdb; volumes find root; show /dev/vdb",
         "found /dev/md0", "[ $(ls /sys/block/md0/slaves) = vdb ]"),
    Case("hot_spare", "md 1.2 1 /dev/vda /dev/vdb; mdadm -q /dev/md0 --add /dev/vdc; for word in a b c; do write $word; sleep 0.4; "
         "done; fs md0", "found /dev/md0", "grep 'vdc.2..S' /proc/mdstat && same md0"),
    Case("resync_pending", "mdadm -q --create /dev/md0 --run --homehost=box "
         "--readonly -l 1 -n 2 /dev/vda /dev/vdb; stop; /sbin/mke2fs -qF -t ext4 -L root /image 8M; "
         "for disk in a b; do dd if=/image of=/dev/vd$disk bs=1M seek=1; done; writes >/writes",
         "found /dev/md0", "grep PENDING /proc/mdstat && same md0"),
    Case("short_member", "parts /dev/vda 40M; md 1.2 1 /dev/vda1 missing; fs md0; parts /dev/vda 30M",
         "vda1.*give it its old size back", "parts /dev/vda 40M; volumes find root"),
    Case("unequal_stripes", "parts /dev/vda 20M; md 1.2 0 /dev/vda1 /dev/vdb /dev/vdc; fs md0", "found /dev/md0", "same md0"),
    Case("half_beside_hidden", "parts /dev/vda 8M +; boot /dev/vda1; md 1.2 1 /dev/vda2 /dev/vdb; fs md0; hide /dev/vdb; "
         "lvm pvcreate -qq -y /dev/vdc", "may have newer data", "behind 'no /boot'"),
    Case("boot_on_intel", "IMSM_NO_PLATFORM=1 IMSM_DEVNAME_AS_SERIAL=1 mdadm -q --create /dev/md/imsm --run -e imsm -n 2 "
         "/dev/vda /dev/vdb; stop; echo ,8M | sfdisk -q --wipe never /dev/vda; boot /dev/vda1; "
         "behind 'may have newer data' && behind ^starts allow || echo wrong; "
         "dd if=/dev/vda of=/dev/vdb bs=1M count=9; blockdev --rereadpt /dev/vdb; sync; writes >/writes",
         "^starts /dev/vda1", "volumes behind && unchanged"),
    # Nobody knows whether the lost disk has newer data; the role allows it.
    Case("enter", "md 1.2 1 /dev/vda /dev/vdb; /sbin/mke2fs -qF -E nodiscard -t ext4 -L root /dev/md0; mount -t ext4 /dev/md0 /mnt; "
         "cp -a /os/. /mnt; rm /mnt/etc/fstab; umount /mnt; stop; dd if=/dev/zero of=/dev/vdb bs=1M count=2; exec /agent init",
         "^left: /dev/md0 / mapped", never="os.degraded"),
], helpers=MD, root="root: {label: root}, degraded: allow")
# The root needs no word of the role; the array that it mounts does.
KINDS["usr_on_md"] = Kind("md-mod raid1", "", [
    Case("enter_half_of_usr", "md 1.2 1 /dev/vda /dev/vdb; /sbin/mke2fs -qF -t ext4 -L usr /dev/md0; stop; hide /dev/vdb; "
         "/sbin/mke2fs -qF -t ext4 -L root /dev/vdc; mount -t ext4 /dev/vdc /mnt; cp -a /os/. /mnt; "
         "echo LABEL=usr /usr ext4 defaults 0 2 >/mnt/etc/fstab; umount /mnt; exec /agent init", "^left: /dev/md0 /usr mapped"),
], helpers=MD, root="root: {label: root}, degraded: allow")
KINDS["boot_on_md"] = Kind("md-mod raid1", "", [
    Case("enter_without_boot", "md 1.2 1 /dev/vda /dev/vdb; /sbin/mke2fs -qF -t ext4 -L boot /dev/md0; stop; hide /dev/vdb; "
         "/sbin/mke2fs -qF -t ext4 -L root /dev/vdc; mount -t ext4 /dev/vdc /mnt; cp -a /os/. /mnt; "
         "echo LABEL=boot /boot ext4 defaults 0 2 >/mnt/etc/fstab; umount /mnt; exec /agent init",
         "/boot of the installed OS is not mounted: .*os.degraded", never="kernel package"),
], helpers=MD, root="root: {label: root}, pivot: kexec")

# alone DISK TIMES writes to one half of a mirror; cut DISK FILE keeps the new superblock from one, as a power cut may.
BTRFS = """
forget() { btrfs device scan -u; sync; writes >/writes; }
both() { btrfs -q device scan /dev/vda /dev/vdb >/dev/null; mount -t btrfs /dev/vda /mnt; eval "$1"; umount /mnt; forget; }
mirror() { mkfs.btrfs -qf -K -L root -d raid1 -m raid1 /dev/vda /dev/vdb >/dev/null; both "${1:-touch /mnt/both}"; }
alone() { mount -t btrfs -o degraded $1 /mnt; for n in $(seq $2); do touch /mnt/${3:-file}; sync; done; umount /mnt; forget; }
super() { dd if=$1 of=$2 bs=4k count=1 skip=16 seek=16 conv=notrunc,fsync 2>/dev/null; }
cut() { super $1 /super; both "touch /mnt/$2"; super /super $1; }
mounts() { volumes mount root && umount /sysroot; }
replace() {
    wipefs -qa /dev/vdb; mount -t btrfs -o degraded /dev/vda /mnt; btrfs replace start -B 2 /dev/vdb /mnt
    btrfs -q balance start -dconvert=raid1,soft -mconvert=raid1,soft /mnt; umount /mnt; forget
}
"""
APART = "halves /dev/vda .* and /dev/vdb .* may each have been written without the other.* instead$"
KINDS["btrfs"] = Kind("btrfs", "btrfs device scan -u", [
    Case("btrfs_mirror", "mirror", "found /dev/vda", "unchanged && mounts"),
    Case("btrfs_power_cuts", "mirror; cut /dev/vda a; cut /dev/vda b; cut /dev/vda c", "found /dev/vda", "mounts"),
    Case("btrfs_just_stale", "mirror; alone /dev/vdb 1", "found /dev/vda", "mounts"),
    Case("btrfs_long_stale", "mirror; alone /dev/vda 30", "found /dev/vda", "mounts"),
    # The last tree of the stale half is gone from the other one, so that nothing shows their common history.
    Case("btrfs_stale_and_trimmed", "mirror; alone /dev/vda 3; mount -t btrfs -o degraded /dev/vda /mnt; fstrim /mnt; umount /mnt; forget",
         APART, "both 'btrfs -q scrub start -B /mnt'; mounts"),
    Case("btrfs_replace_cut", """mirror 'dd if=/dev/zero of=/mnt/file bs=1M count=8; sync
         echo 1000000 | tee /sys/fs/btrfs/*/devinfo/*/scrub_speed_max; btrfs replace start -Kf 2 /dev/vdc /mnt; sleep 2
         mount -o remount,ro /mnt; sleep 1'""",
         "found /dev/vda", "btrfs inspect-internal dump-super /dev/vdc | grep 'devid.*0$' && mounts && wipefs -qa /dev/vdc"),
    Case("btrfs_apart_in_step", "mirror; alone /dev/vda 1; alone /dev/vdb 1", APART, "unchanged && replace && both 'cp /mnt/both /mnt/file /run' && rm /run/both /run/file && mounts"),
    Case("btrfs_apart_by_one", "mirror; alone /dev/vda 1; alone /dev/vdb 2", APART, "! mounts && unchanged"),
    Case("btrfs_apart_in_leaf", "mirror 'for n in $(seq 30); do btrfs -q subvolume create /mnt/$n; done'; alone /dev/vda 1 9/file; "
         "alone /dev/vdb 1 9/file", APART, "unchanged"),
], helpers=MD + BTRFS, programs=("mkfs.btrfs", "btrfs", "wipefs"), disk_mib=700, discard="unmap")

# An OS whose multipathd has this disk, as the files say that it writes.
PATHS = """
until [ -b /dev/sdb ]; do sleep 0.1; done
echo start=2048 | sfdisk -q /dev/sda; blockdev --rereadpt /dev/sdb
os() {
    /sbin/mke2fs -qF -t ext4 -L root $1; mount -t ext4 $1 /mnt; cp -a /os/. /mnt; cd /mnt; mkdir -p dev proc run sys
    cd etc; rm fstab; mkdir -p multipath systemd/system/sysinit.target.wants; echo >systemd/system/multipathd.service
    ln -s ../multipathd.service systemd/system/sysinit.target.wants/; echo '/35000c50015ea71ad/' >multipath/wwids
    echo 'mpatha 35000c50015ea71ad' >multipath/bindings; eval "$2"; cd /; umount /mnt; dmsetup remove_all
}
enter() { os $1; exec /agent init; }
two() { parts /dev/sda 20M +; blockdev --rereadpt /dev/sdb; /sbin/mke2fs -qF -t ext4 /dev/sda2; }
mounts() {
    volumes mount root; echo mounted: $(awk '/sysroot/ { print $1, $2 }' /proc/mounts)
    umount $(awk '/sysroot/ { print $2 }' /proc/mounts | sort -r)
}
ALIAS='multipaths {
  multipath {
    alias "san1" # the root
    wwid 35000c50015ea71ad
  }
}'
"""
KINDS["paths"] = Kind("virtio_scsi sd_mod", "", [
    Case("first_path_offline", "os /dev/sda1; echo offline >/sys/block/sda/device/state", "found /dev/mapper/mpatha-part1",
         "echo running >/sys/block/sda/device/state"),
    Case("name_of_rhel", "two; os /dev/sda1 'echo /dev/mapper/mpatha2 /var ext4 defaults >fstab'",
         "^mounted: .* /dev/mapper/mpatha-part2 /sysroot/var$", "mounts"),
    Case("alias", """two; os /dev/sda1 'echo /dev/mapper/san1p2 /var ext4 defaults >fstab; echo "$ALIAS" >multipath.conf'""",
         "^mounted: .* /dev/mapper/san1-part2 /sysroot/var$", "mounts"),
    Case("second_path", "two; os /dev/sda1 'echo /dev/sdb1 /var ext4 defaults >fstab; rm multipath/wwids'",
         "^mounted: /dev/sda1 /sysroot$", "mounts"),
    Case("enter_paths", "enter /dev/sda1",
         "^left: /dev/mapper/mpatha-part1 / mapped mpatha .*mpatha-part1 E:DM_UDEV_PRIMARY_SOURCE_FLAG=1$"),
], helpers=PATHS, root="root: {label: root}", paths=2)
KINDS["lvm_on_paths"] = Kind("virtio_scsi sd_mod dm-mod", "", [
    Case("enter_lvm_on_paths", "lvm pvcreate -qq --devices /dev/sda1 /dev/sda1; lvm vgcreate -qq --devices /dev/sda1 vg0 /dev/sda1; "
         "lvm lvcreate -qq -y -Wn --devices /dev/sda1 -n root -L 32M vg0; enter /dev/vg0/root",
         "^left: /dev/mapper/vg0-root / mapped mpatha .*mpatha-part1 .*vg0-root E:DM_UDEV_PRIMARY_SOURCE_FLAG=1$"),
], helpers=PATHS, paths=2)


def collect(program):
    """Archive entries of a program of this machine and its libraries."""
    path = shutil.which(program, path="/usr/sbin:/usr/bin:/sbin:/bin")
    tally.require(path, f"no {program} here")
    listed = subprocess.run(["ldd", path], capture_output=True, text=True, check=False).stdout
    # glibc loads libgcc_s only when a thread is cancelled, as `btrfs scrub` does.
    late = [folder + "/libgcc_s.so.1" for folder in re.findall(r"(/\S+)/libc.so.6", listed) if program == "btrfs"]
    for file in [path, *re.findall(r"(/\S+) \(0x", listed), *late]:
        with open(file, "rb") as data:
            yield rig.newc.regular("sbin/" + os.path.basename(program) if file == path else file.lstrip("/"), 0o755, data.read())


def make_initramfs(path, kind, script):
    kernel = artifacts.kernel_folder()
    entries = {}
    for program in [*PROGRAMS, *kind.programs]:
        entries.update((entry.path, entry) for entry in collect(program))
    own = {"init": INIT.replace("MODULES", kind.modules).encode(), "cases": script.encode(),
           "promenade/role.yaml": ROLE.replace("ROOT", kind.root).encode(), "promenade/policy/policy.conf": b"unsigned-injected yes\n",
           "os/sbin/init": OS_INIT.encode(), "os/etc/os-release": b"ID=debian\n", "os/etc/fstab": FSTAB.encode(),
           f"os/lib/modules/{os.listdir(kernel + '/lib/modules')[0]}/modules.dep": b""}
    for name, source in (("bin/busybox", f"{kernel}/busybox"), ("os/bin/busybox", f"{kernel}/busybox"),
                         ("agent", f"{TOP}/build/promenade"), ("sbin/volumes", f"{TOP}/build/musl/qemu/volumes")):
        with open(source, "rb") as file:
            own[name] = file.read()
    for folder, _, names in os.walk(f"{kernel}/lib/modules"):
        for name in names:
            if re.search("/(md|btrfs|device_handler|block|virtio|dax|crypto|lib|ext4|xfs|fat|nls|jbd2|fs|async_tx|raid6|persistent-data|scsi|net|core|packet)$|/modules/[^/]*$"
                         + "|/(usb|nvme)/(common|host|storage|target)$|/configfs$" * bool(kind.devices), folder):
                with open(f"{folder}/{name}", "rb") as file:
                    own[os.path.relpath(f"{folder}/{name}", kernel)] = file.read()
    entries.update((name, rig.newc.regular(name, 0o755, data)) for name, data in own.items())
    folders = [rig.newc.directory(name, 0o755) for name in (
        "dev", "proc", "sys", "run", "tmp", "etc", "mnt", "sysroot", 
        "os/usr")]
    with open(path, "wb") as out:
        out.write(rig.newc.archive([*folders, *entries.values()], 0))


def run(name, kind, cases, action):
    """Boots the machine of a kind, which runs action behind each setup. Returns the console's lines."""
    folder = os.path.join(TOP, "build", "qemu", "storage", name)
    os.makedirs(folder, exist_ok=True)
    script = HELPERS + kind.helpers + "".join(
        f"echo '== {case.name}'\n{case.setup}\n{action}\n{case.more} && echo right\n"
        f"volumes release\necho still mapped: $(ls /dev/mapper | grep -vx control; cat /sys/block/dm-*/dm/name 2>/dev/null)\n"
        f"{kind.clean}\n" for case in cases)
    make_initramfs(f"{folder}/initramfs", kind, script)
    extra = []
    for disk in "abcd":
        with open(f"{folder}/{disk}", "wb") as file:
            file.truncate(kind.disk_mib << 20)
    for disk in "abc":
        extra += ["-drive", f"if=virtio,file={folder}/{disk},format=raw,cache=unsafe,discard={kind.discard}"]
    extra += ["-device", "virtio-scsi-pci"] if kind.paths else []
    for path in range(kind.paths):
        extra += ["-drive", f"if=none,id=path{path},file={folder}/d,format=raw,cache=unsafe,file.locking=off",
                  "-device", f"scsi-hd,drive=path{path},wwn=0x5000c50015ea71ad,share-rw=on"]
    for number, device in enumerate(kind.devices):
        if "DRIVE" in device:
            with open(f"{folder}/{number}", "wb") as file:
                file.truncate(kind.disk_mib << 20)
            extra += ["-drive", f"if=none,id=more{number},file={folder}/{number},format=raw,cache=unsafe,discard=unmap"]
        extra += ["-device", device.replace("DRIVE", f"drive=more{number}")]
    kernel = os.path.join(artifacts.kernel_folder(), "vmlinuz")
    spec = machine.Spec(
        run_dir=folder, firmware="none", kernel=kernel, initrd=f"{folder}/initramfs", memory_mib=512, cpus=1,
        accel=accel.choose(kernel, os.path.join(TOP, "build", "qemu")), extra=extra,
        cmdline="console=ttyS0 quiet no_timer_check mitigations=off norandmaps")
    with machine.Machine(spec) as vm:
        vm.run(kind.limit, until="^the end")
    with open(f"{folder}/console.log", encoding="utf-8", errors="replace") as file:
        return [line.strip() for line in file]


def judge(case, lines):
    """What is wrong with a case, or None."""
    start = f"== {case.name}"
    if start not in lines:
        return "the machine did not come to it"
    said = lines[lines.index(start) + 1:]
    said = said[:next((number for number, line in enumerate(said) if line.startswith("== ")), len(said))]
    good = any(re.search(case.says, line) for line in said) and not any(re.search(case.never, line) for line in said) and (
        case.name.startswith("enter") or ("right" in said and "still mapped:" in said))
    return None if good else "\n".join([f"no '{case.says}', or what is there is not right:", *said])


def main(kinds, action):
    for name, kind in kinds.items():
        cases = [case for case in kind.cases if not sys.argv[1:] or any(word in case.name for word in sys.argv[1:])]
        lines = run(name, kind, cases, action) if cases else []
        for case in cases:
            tally.add(f"{name} {case.name}", judge(case, lines))
    tally.finish()


if __name__ == "__main__":
    import mirror

    with mirror.hardware() as more:
        KINDS["usr_on_md"] = dataclasses.replace(KINDS["usr_on_md"], cases=[mirror.SHARED_CASE, *KINDS["usr_on_md"].cases], **more)
        main(KINDS, "volumes find root")
