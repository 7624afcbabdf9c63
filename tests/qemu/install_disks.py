#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""os.install on Debian's kernel, with its own partition parser, volumes and drivers: one small VM of storage.py, in which
the real programs make what is on the disks. Words choose cases by name."""
import sys

sys.dont_write_bytecode = True
import storage  # noqa: E402
from storage import Case  # noqa: E402

DEVICES = ("virtio-blk-pci,DRIVE,serial=big-sectors,logical_block_size=4096,physical_block_size=4096",
           "scsi-hd,DRIVE,serial=flash,rotation_rate=1", "nvme,serial=both", "nvme-ns,DRIVE", "nvme-ns,DRIVE",
           "qemu-xhci", "usb-storage,DRIVE,serial=stick,removable=off")

# role DISK [KEYS] writes the role, for the image /tmp/$image; give_up adds the hash that the machine shows. take DEVICE NAME
# makes an image of a disk, and the disk blank.
HELPERS = storage.LVM + r"""
until [ -b /dev/sdd ] && [ -b /dev/nvme0n2 ]; do sleep 0.1; done
ip link set lo up; httpd -p 127.0.0.1:80 -h /tmp
having() { grep -l $1 /sys/block/*/$2 | sed 's,/sys/block/\([^/]*\).*,/dev/\1,'; }
ssd=$(having flash device/vpd_pg80) big=$(having big-sectors serial) paths=$(having 5000c50015ea71ad device/wwid)
path=$(echo "$paths" | head -1) spare=$(ls /dev/vd? | grep -v $big | head -1)
SSD='serial: flash' PATHS='wwn: "0x5000c50015ea71ad"' image=plain
role() {
    disk=$1
    echo "{apiVersion: promenade/v1, kind: Role, name: node-1, node: {swap: keep}, os: {$root install: {disk: {$1},
        image: {url: 'http://127.0.0.1/$image', sha256: '$(cat /tmp/$image.sum)'}, $2}}}" >/promenade/role.yaml
}
one() { /sbin/install_one / /promenade/role.yaml "$@"; }
shown() { one look | grep -o "destroy: '[0-9a-f]*'"; }
give_up() { role "$disk" "$(shown), $1"; }
whole() { one look | grep "has generation ${2:-1}" && sfdisk --verify $1 | grep -q 'No errors' && e2fsck -fn $1*1 >/dev/null; }
table() { echo "start=1MiB, size=${2:-4}MiB" | sfdisk -q --no-tell-kernel -X gpt $1; reread $1; }
reread() { for each in "$@" $paths; do blockdev --rereadpt $each; done; }
blank() { for each; do for at in 0 62; do dd if=/dev/zero of=$each bs=1M seek=$at count=2 status=none; done; done; reread "$@"; }
take() { dd if=$1 of=/tmp/$2 bs=1M count=${3:-6} status=none; sha256sum /tmp/$2 | cut -c-64 >/tmp/$2.sum; blank $1; }
ext4() { /sbin/mke2fs -qF -t ext4 -L "$@"; }
mirror() { mdadm -q --create /dev/md0 --run --homehost=box --assume-clean -l 1 -n 2 -e "$@"; }
writes() { awk '{ print $5 }' /sys/block/${spare#/dev/}/stat; }
table $big; ext4 root ${big}1; take $big 4k
table $ssd; ext4 root ${ssd}1; take $ssd plain
"""
CLEAN = "image=plain; rm -rf /dev/data; blank $ssd $spare $big $path /dev/nvme0n?"

# The kernel's own target offers a file as a disk on a fabric, which is larger than all others.
FABRIC = """volumes load nvme-loop; mount -t configfs none /sys/kernel/config; cd /sys/kernel/config/nvmet
truncate -s 2G /run/far; space=subsystems/far/namespaces/1; mkdir -p $space ports/1; echo 1 >subsystems/far/attr_allow_any_host
printf /run/far >$space/device_path; echo 1 >$space/buffered_io; echo 1 >$space/enable; echo loop >ports/1/addr_trtype
ln -s $PWD/subsystems/far ports/1/subsystems; cd /; echo transport=loop,nqn=far >/dev/nvme-fabrics &&
until [ -b /dev/nvme1n1 ]; do sleep 0.1; done
"""
DESTROYED = "in the place of all that is on it"
CASES = [
    Case("usb", "role 'kind: nvme, minGiB: 1'; /agent facts >/facts 2>/dev/null; /agent plan --facts /facts /promenade/role.yaml",
         "/dev/sd.. is removable, on USB"),
    Case("sectors", "role 'serial: big-sectors'; one; image=4k; role \"$disk\"", "sectors of 512 bytes, .* has 4096", "whole $big"),
    # The namespaces of an NVMe disk have one serial.
    Case("namespaces", "role 'kind: nvme'; role \"$(one | sed 's/.*{\\(.*\\)}.*/\\1/')\"", "nvme0n2., which is blank",
         "whole /dev/nvme0n2 && role 'serial: both' && whole /dev/nvme0n2"),
    Case("kind_ssd", "ext4 a /dev/nvme0n1; ext4 b /dev/nvme0n2; role 'kind: ssd'", "'flash'.*which is blank", "whole $ssd"),
    Case("fabric", FABRIC + "role 'minGiB: 1'", "no disk here fits the rule", "volumes show | grep kind=san"),
    Case("live_lvm", 'table $ssd 40; vg data ${ssd}1; lv db -L 8M data; ext4 db /dev/data/db; role "$SSD"; give_up; '
         "lv more -L 4M data; one; give_up; volumes release", "hash is of something else.*db more.*ext4 'db'", "whole $ssd"),
    Case("mirror", 'mirror 1.2 $ssd $spare; vg data /dev/md0; lv db -L 8M data; role "$SSD"; give_up; volumes release; '
         "before=$(writes)", DESTROYED, "whole $ssd && [ $before = $(writes) ]"),
    Case("mirror_with_table", 'mirror 1.0 $ssd $spare; table /dev/md0; ext4 root /dev/md0p1; volumes release; '
         'reread $ssd $spare; role "$SSD"; give_up; before=$(writes)', DESTROYED, "whole $ssd && [ $before = $(writes) ]"),
    Case("two_paths", 'role "$PATHS"; one; role "$PATHS" "generation: 2"', DESTROYED, "whole $path 2"),
    Case("dead_path", 'role "$PATHS"; state=/sys/block/${path#/dev/}/device/state; echo offline >$state', "which is blank",
         'whole $(echo "$paths" | tail -1) && echo right; echo running >$state; false'),
    Case("gfs2_on_lv", 'vg data $ssd; lv all -L 56M data; mkfs.gfs2 -qO -p lock_dlm -t a:b -J 8 /dev/data/all; volumes release; '
         'role "$SSD"', "has shared storage on /dev/mapper/data-all"),
    Case("ocfs2", 'touch /etc/mtab; mkfs.ocfs2 -q -M local -J size=4M $ssd </dev/null; role "$SSD"',
         "has shared storage on /dev/sd"),
    # The kernel does not fall back on the second copy.
    Case("damaged_table", 'role "$SSD"; one; dd if=/dev/zero of=$ssd seek=1 count=1; reread $ssd; ext4 a /dev/nvme0n1; '
         "role 'kind: ssd'", "raise os.install.generation",
         "role \"$disk\" 'generation: 2'; give_up 'generation: 2'; one && whole $ssd 2"),
    # The agent itself puts an image with LVM in the place of a group of the same name, on two paths.
    Case("enter", "table $ssd 26; vg vg0 ${ssd}1; lv usr -L 8M vg0; lv root -L 16M vg0; ext4 usr /dev/vg0/usr; "
         "ext4 root -d /os /dev/vg0/root; volumes release; take $ssd lvm 28; rm -r /dev/vg0; "
         "lvm vgcreate -qq --devices $path vg0 $path; "
         "lv root --devices $path -L 8M vg0; ext4 old /dev/vg0/root; image=lvm root='root: {lv: vg0/root},'; "
         'role "$PATHS"; give_up; volumes release; exec /agent init', "^left: /dev/mapper/vg0-root / /dev/mapper/vg0-usr /usr"),
]
KIND = storage.Kind("virtio_scsi sd_mod nvme xhci-pci usb-storage dm-mod raid1", CLEAN, CASES, HELPERS,
                    paths=2, devices=DEVICES,
                    programs=("mkfs.gfs2", "mkfs.ocfs2", f"{storage.TOP}/build/musl/install/install_one"))

if __name__ == "__main__":
    storage.main({"install": KIND}, "one")
