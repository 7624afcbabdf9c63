#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A root on LUKS, a thin or cached volume, ZFS, Intel's RAID or iSCSI, which only the OS's own initramfs opens, in small
VMs: the netboot image starts Debian's kernel with an initramfs of initramfs-tools, and of dracut, and the OS of one program
applies the role that it finds in /run. Then no role is served, and the machine gets there all the same. LUKS is opened by
Clevis where a boot has the TPM, else by a passphrase that is typed. Needs root and tgt; words choose cases by name."""
import contextlib
import os
import subprocess
import sys
import tempfile
import time
import zlib

from testrig import namespace, tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "qemu"))
sys.dont_write_bytecode = True
import accel  # noqa: E402
import machine  # noqa: E402
import rig  # noqa: E402
import tpm  # noqa: E402

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "promenade/guest")
LIMIT = 600  # seconds that a machine may take
LUKS = "0d9f0a44-0000-4000-8000-00000000015c"
QUIET = "quiet no_timer_check mitigations=off norandmaps panic=-1 systemd.default_device_timeout_sec=600"
# The commands of FORMAT, which put the OS of /dev/vdb onto /dev/vda2, and what the kernel's root= says.
CRYPT = (f"""printf {LUKS} >/key && cryptsetup luksFormat -q --uuid {LUKS} --key-file /key --pbkdf pbkdf2 \\
    --pbkdf-force-iterations 1000 /dev/vda2 && cryptsetup open --key-file /key /dev/vda2 cryptroot &&
    clevis encrypt tpm2 '{{"pcr_bank": "sha256", "pcr_ids": "7"}}' </key >/sealed &&
    printf '{{"type": "clevis", "keyslots": ["0"], "jwe": %s}}' "$(jose jwe fmt -i /sealed)" |
    cryptsetup token import /dev/vda2 && fill cryptroot""", "/dev/mapper/cryptroot")
THIN = ("""lvm vgcreate -s 1M vg /dev/vda2 &&
    lvm lvcreate -L 32M -T vg/pool --poolmetadataspare n -V 24M -n root && fill vg-root""", "/dev/mapper/vg-root")
CACHED = ("""lvm vgcreate -s 1M vg /dev/vda2 && lvm lvcreate -L 24M -n root vg && lvm lvcreate -L 12M -n fast vg &&
    lvm lvconvert -y --type cache --cachevol fast --cachemode writeback vg/root && fill vg-root""", "/dev/mapper/vg-root")
ZFS = ("""modprobe zfs && zpool create -m none -R /new rpool /dev/vda2 && zfs create -o mountpoint=/ rpool/root &&
    mkdir /old && mount -t ext4 /dev/vdb /old && cp -a /old/. /new && zpool export rpool""", "ZFS=rpool/root")
# All of /dev/vda goes onto a mirror of two other disks. QEMU has no option ROM of Intel's, which mdadm would ask for.
IMSM = ("""cat /dev/vdb >/dev/vda2 && export IMSM_NO_PLATFORM=1 MDADM_NO_UDEV=1 &&
    mdadm -C /dev/md127 -R -e imsm -n 2 /dev/sda /dev/sdb && mdadm -C /dev/md126 -R -N os -l 1 -n 2 --assume-clean /dev/md127 &&
    dd if=/dev/vda of=/dev/md126 bs=1M conv=fsync && mdadm --stop --scan""", "/dev/md126p2")
ISCSI = ("", "/dev/sda")
TARGET, PORT = "iqn.2026-01.test.promenade:root", 23260
# The volume, the initramfs, its words, and who opens it in the boot with a role and in the one without.
CASES = {"luks-initramfs-tools": (CRYPT, "initrd", "", ("tpm", "person")),
         "luks-dracut": (CRYPT, "dracut", f"rd.luks.name={LUKS}=cryptroot", ("person", "person")),
         "thin-dracut": (THIN, "dracut", "rd.lvm.lv=vg/root BOOT_OPTIONS=ro", ("", "")),
         "cache-dracut": (CACHED, "dracut", "rd.lvm.lv=vg/root", ("",)),
         "zfs": (ZFS, "initrd", "", ("",)),
         "imsm": (IMSM, "initrd", "mdadm.imsm.test=1 BOOT_DEVICE=/dev/md126p1", ("",)),
         "iscsi": (ISCSI, "initrd", "ip=dhcp iscsi_initiator=iqn.2026-01.test.promenade:node iscsi_target_ip=10.0.2.2 "
                   f"iscsi_target_port={PORT} iscsi_target_name={TARGET}", ("",))}
ROLE = b"""apiVersion: promenade/v1
kind: Role
name: behind-node
serial: 7
os: {root: {label: root}}
node: {swap: keep, pinAddress: false}
"""
# Makes both kinds of initramfs in a tree of Debian, which is thrown away.
INITRDS = r"""
set -eu
src=$(mktemp) tree=$1/tree
agent/deps/apt.sh sources trixie | sed '/^deb-src/d' >"$src"
mmdebstrap --quiet --variant=essential --keyring="$(agent/deps/apt.sh keyring trixie)" --dpkgopt=force-unsafe-io \
    --aptopt='Acquire::Check-Valid-Until "false"' --include="systemd-sysv,systemd-cryptsetup,udev,kmod,e2fsprogs,$2,\
cryptsetup-initramfs,clevis-initramfs,clevis-tpm2,lvm2,thin-provisioning-tools,dracut-core,cpio,zstd,\
mdadm,open-iscsi,zfs-initramfs,zfs-dkms,linux-headers-${2#linux-image-}" \
    --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d"' \
    --essential-hook='printf "MODULES=list\nCOMPRESS=zstd\n" >"$1/etc/initramfs-tools/conf.d/rig"' trixie "$tree" "$src"
rm "$src"
drivers='virtio_pci virtio_blk ext4 dm_crypt dm_thin_pool dm_cache dm_cache_smq xts aes_generic aesni_intel sha256_generic'
printf '%s\n' $drivers virtio_net virtio_scsi sd_mod raid1 >"$tree/etc/initramfs-tools/modules"
echo CRYPTSETUP=y >>"$tree/etc/cryptsetup-initramfs/conf-hook"
cat >"$tree/etc/initramfs-tools/hooks/zz-key" <<END
#!/bin/sh
[ "\$1" != prereqs ] || { echo cryptroot; exit 0; }
mkdir -p "\$DESTDIR/cryptroot"
echo "cryptroot UUID=$3 none luks" >"\$DESTDIR/cryptroot/crypttab"
. /usr/share/initramfs-tools/hook-functions
for name in clevis-encrypt-tpm2 tpm2_create tpm2_createpolicy tpm2_pcrread; do copy_exec /usr/bin/\$name; done # for FORMAT
END
chmod +x "$tree/etc/initramfs-tools/hooks/zz-key"
release=$(ls "$tree/lib/modules")
for place in proc sys dev; do mount --rbind /$place "$tree/$place"; done
chroot "$tree" mkinitramfs -o /initrd "$release"
chroot "$tree" dracut --quiet --no-hostonly --no-early-microcode --compress 'zstd -3' \
    --modules 'bash systemd systemd-initrd systemd-udevd systemd-cryptsetup systemd-journald crypt dm lvm kernel-modules
rootfs-block udev-rules dracut-systemd base fs-lib shutdown' \
    --drivers "$drivers" /dracut "$release" >"$1/log" 2>&1 || cat "$1/log"
for place in proc sys dev; do umount -l "$tree/$place"; done
cp "$tree"/boot/vmlinuz-* "$1/vmlinuz"
mv "$tree/initrd" "$tree/dracut" "$1"
rm -rf "$tree"
"""
# Takes the place of /init in the one of initramfs-tools: puts the second disk into a volume on the first.
FORMAT = """#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin DM_DISABLE_UDEV=1
mkdir -p /proc /sys /dev /run
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs dev /dev; mount -t tmpfs run /run
exec </dev/console >/dev/console 2>&1
mkdir -p /run/cryptsetup; ln -s /proc/self/fd /dev/fd
for module in $(cat /conf/modules); do modprobe $module; done
until [ -e /dev/vda2 ] && [ -e /dev/vdb ]; do sleep 1; done
fill() {{ cat /dev/vdb >/dev/mapper/$1 && sync && dmsetup remove_all; }}
{0} && echo "formatted: yes end"
poweroff -f
"""
# The OS: does what systemd would with the unit.
INIT = """#!/bin/busybox sh
busybox mount -t proc proc /proc; busybox mount -t sysfs sysfs /sys; busybox mount -o remount,rw /
busybox mount -o ${BOOT_OPTIONS:-rw} ${BOOT_DEVICE:-/dev/vda1} /boot # of the kernel command line
exec </dev/console >/dev/console 2>&1
units=${SYSTEMD_UNIT_PATH%:} # of the kernel command line
for word in ExecStartPre ExecStart; do
    busybox sed -n "s/^$word=-*//p" $units/multi-user.target.wants/promenade-behind.service
done >/run/commands
echo "note: $(busybox cat /boot/promenade-kexec)"
busybox sh /run/commands
echo "behind: host $(busybox cat /etc/hostname), note '$(busybox grep -v ^for /boot/promenade-kexec)' end"
busybox sync
busybox poweroff -f
"""


def read(path):
    with open(path, "rb") as file:
        return file.read()


def run(*words, **more):
    subprocess.run(words, check=True, **more)


def initrds():
    """Folder with vmlinuz, initrd and dracut, made once for each kernel and recipe."""
    with open(os.path.join(TOP, "build/kernel/packages"), encoding="ascii") as packages:
        kernel = next(line.split()[0] for line in packages if line.startswith("linux-image"))
    folder = os.path.join(CACHE, f"{kernel}-initrds-{zlib.crc32(INITRDS.encode()):08x}")
    if not os.path.exists(folder):
        os.makedirs(CACHE, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as work:
            run(*namespace.new("mount"), "sh", "-c", INITRDS, "sh", work, kernel, LUKS, cwd=TOP)
            os.makedirs(folder + ".tmp", exist_ok=True)
            for name in ("vmlinuz", "initrd", "dracut"):
                os.rename(f"{work}/{name}", f"{folder}.tmp/{name}")
        os.rename(folder + ".tmp", folder)
    return folder


def boot(folder, name, image, archive, disk, cmdline, until, **fields):
    """Boots a kernel with an image and an archive behind it. Returns the line that until matches, or fails."""
    spec = machine.Spec(
        run_dir=os.path.join(TOP, "build/qemu/behind", name), firmware="none", kernel=image[0], initrd=f"{folder}/image",
        memory_mib=2048, cpus=1, accel=accel.choose(rig.find_images().kernel, os.path.join(TOP, "build/qemu")),
        disk=disk, cmdline=f"console=ttyS0 {QUIET} {cmdline}", **fields)
    os.makedirs(spec.run_dir, exist_ok=True)
    data = read(image[1])
    with open(spec.initrd, "wb") as out:
        out.write(data + b"\0" * (-len(data) % 4) + rig.newc.archive(archive, 0))  # as Rig.set_policy() has it
    with machine.Machine(spec) as vm:
        outcome = vm.run(LIMIT, until=until)
    print(f"{name}: {outcome.kind} after {outcome.seconds:.0f} s: {outcome.detail}", flush=True)
    return outcome.detail if outcome.kind == "matched" else None


def tree(path, files):
    """Files of a folder: path -> bytes."""
    for name, data in files.items():
        os.makedirs(os.path.dirname(f"{path}/{name}"), exist_ok=True)
        with open(f"{path}/{name}", "wb") as out:
            out.write(data)
        os.chmod(f"{path}/{name}", 0o755)


def make_disk(folder, made, case):
    """/boot, and room for the volume; the OS in a file of its own."""
    volume, initrd, words, _ = CASES[case]
    image = read(f"{made}/{initrd}")
    # Or it waits for the container, and Clevis takes down the link on which the root is.
    if initrd == "initrd" and volume is not CRYPT:
        names = ("cryptroot/crypttab", "scripts/local-top/clevis", "scripts/local-bottom/clevis")
        image += b"\0" * (-len(image) % 4) + rig.newc.archive([rig.newc.regular(name, 0o755, b"") for name in names], 0)
    entry = f"menuentry 'Debian' {{\n linux /vmlinuz root={volume[1]} ro {words} {QUIET}\n initrd /initrd\n}}\n"
    tree(f"{folder}/boot", {"grub/grub.cfg": entry.encode(), "vmlinuz": read(f"{made}/vmlinuz"), "initrd": image})
    tree(f"{folder}/os", {"sbin/init": INIT.encode(), "bin/busybox": read(f"{TOP}/build/kernel/busybox"),
                          "etc/os-release": b"ID=debian\n", "usr/lib/os-release": b"ID=debian\n"})
    for name in ("dev", "proc", "run", "sys", "tmp", "boot"):
        os.makedirs(f"{folder}/os/{name}")
    for name in ("chmod", "sed", "sh"):
        os.symlink("busybox", f"{folder}/os/bin/{name}")
    run("mke2fs", "-q", "-t", "ext4", "-b", "4096", "-L", "root", "-d", f"{folder}/os", f"{folder}/root", "24M")
    run("mke2fs", "-q", "-t", "ext2", "-L", "boot", "-d", f"{folder}/boot", f"{folder}/boot.ext2", "63M")
    run("truncate", "-s", "146M", f"{folder}/disk")
    run("sfdisk", "-q", f"{folder}/disk", input=b"label: gpt\nstart=1MiB, size=63MiB\nstart=64MiB, size=80MiB\n")
    run("dd", f"if={folder}/boot.ext2", f"of={folder}/disk", "bs=1M", "seek=1", "conv=notrunc", "status=none")


def mirror(folder):
    """QEMU's words for the disks of IMSM, which needs their serial numbers."""
    words = ["-device", "virtio-scsi-pci"]
    for name in "ab":
        run("truncate", "-s", "160M", f"{folder}/{name}")
        words += ["-drive", f"if=none,id={name},file={folder}/{name},format=raw,cache=unsafe",
                  "-device", f"scsi-hd,drive={name},serial=HALF-{name}"]
    return words


@contextlib.contextmanager
def iscsi_target(path):
    """A real target on loopback, with that file as its disk."""
    control = ("-C", str(PORT))
    with subprocess.Popen(["tgtd", "-f", *control, "--iscsi", f"portal=127.0.0.1:{PORT}"]) as server:
        try:
            while server.poll() is None and subprocess.run(["tgtadm", *control, "-m", "system", "-o", "show"],
                                                           capture_output=True, check=False).returncode:
                time.sleep(0.2)
            for words in (("target", "-o", "new", "-T", TARGET), ("logicalunit", "-o", "new", "-l", "1", "-b", path),
                          ("target", "-o", "bind", "-I", "ALL")):
                run("tgtadm", *control, "-L", "iscsi", "-t", "1", "-m", *words)
            yield
        finally:
            server.kill()  # it ignores SIGTERM


def test(case, made):
    """True when all boots get to the OS, the first with the role."""
    images, newc = rig.find_images(), rig.newc
    agent = [newc.regular("init", 0o755, read(f"{TOP}/build/promenade")),
             newc.regular("promenade/policy/policy.conf", 0o644, b"unsigned-injected yes\n")]
    role = [newc.regular("promenade/role.yaml", 0o600, ROLE)]
    with tempfile.TemporaryDirectory(prefix="behind.") as folder, contextlib.ExitStack() as servers:
        make_disk(folder, made, case)
        disk, netboot = f"{folder}/disk", (images.kernel, images.initramfs)
        volume, _, _, openers = CASES[case]
        chip = tpm.Tpm(f"{folder}/tpm")
        halves = mirror(folder) if volume is IMSM else []
        if volume is ISCSI:
            servers.enter_context(iscsi_target(f"{folder}/root"))
        elif not boot(folder, f"{case}-format", (f"{made}/vmlinuz", f"{made}/initrd"),
                      [newc.regular("init", 0o755, FORMAT.format(volume[0]).encode())], disk, "", r"formatted: .* end",
                      extra=["-drive", f"if=virtio,file={folder}/root,format=raw"] + (chip.plug() if volume is CRYPT else halves)):
            return False
        boots = (("role", agent + role, ""),
                 ("no-role", agent, "promenade.rolewait=5 promenade.role=https://10.0.2.2:1/role.yaml"))
        return all(boot(folder, f"{case}-{name}", netboot, archive, None if halves else disk, words, r"behind: .* end",
                        extra=chip.plug() if opener == "tpm" else halves,
                        typed=("Please (unlock|enter)", LUKS) if opener == "person" else ()) ==
                   "behind: host behind-node, note '' end" for (name, archive, words), opener in zip(boots, openers)) and (
            b"own kernel and initramfs in " in read(f"{TOP}/build/qemu/behind/{case}-role/console.log"))  # not "gives up"


def main():
    cases = [case for case in CASES if not sys.argv[1:] or any(word in case for word in sys.argv[1:])]
    tally.require(os.geteuid() == 0, "only root may make the initramfs of another system", len(cases))
    made = initrds()
    tally.finish(test(case, made) for case in cases)


if __name__ == "__main__":
    main()
