#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A root on LUKS or on a thin volume, which only the OS's own initramfs opens, in small VMs: the netboot image starts
Debian's kernel with an initramfs of initramfs-tools, and of dracut, and the OS of one program applies the role that it
finds in /run. Then no role is served, and the machine gets there all the same. Needs root; words choose cases by name."""
import os
import subprocess
import sys
import tempfile
import zlib

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "qemu"))
sys.dont_write_bytecode = True
import accel  # noqa: E402
import machine  # noqa: E402
import rig  # noqa: E402

CACHE = os.path.expanduser("~/.cache/promenade/guest")
LIMIT = 600  # seconds that a machine may take
LUKS = "0d9f0a44-0000-4000-8000-00000000015c"
QUIET = "quiet no_timer_check mitigations=off panic=-1 systemd.default_device_timeout_sec=600"
# What FORMAT makes on /dev/vda2: the commands, and the name below /dev/mapper.
CRYPT = (f"""cryptsetup luksFormat -q --uuid {LUKS} --key-file /cryptroot/key --pbkdf pbkdf2 \\
    --pbkdf-force-iterations 1000 /dev/vda2 && cryptsetup open --key-file /cryptroot/key /dev/vda2 cryptroot""", "cryptroot")
THIN = ("""lvm vgcreate -s 1M vg /dev/vda2 &&
    lvm lvcreate -L 32M -T vg/pool --poolmetadataspare n -V 24M -n root""", "vg-root")
CASES = {"luks-initramfs-tools": (CRYPT, "initrd", ""),
         "luks-dracut": (CRYPT, "dracut", f"rd.luks.name={LUKS}=cryptroot rd.luks.key={LUKS}=/etc/root.key"),
         "thin-dracut": (THIN, "dracut", "rd.lvm.lv=vg/root BOOT_OPTIONS=ro")}
ROLE = b"""apiVersion: promenade/v1
kind: Role
name: behind-node
serial: 7
os: {root: {label: root}}
node: {swap: keep, pinAddress: false}
"""
# Makes both kinds of initramfs in a tree of Debian, which is thrown away. Neither knows its disk but by the key.
INITRDS = r"""
set -eu
src=$(mktemp) tree=$1/tree
agent/deps/apt.sh sources trixie | sed '/^deb-src/d' >"$src"
mmdebstrap --quiet --variant=essential --keyring="$(agent/deps/apt.sh keyring trixie)" --dpkgopt=force-unsafe-io \
    --aptopt='Acquire::Check-Valid-Until "false"' --include="systemd-sysv,systemd-cryptsetup,udev,kmod,e2fsprogs,$2,\
cryptsetup-initramfs,lvm2,thin-provisioning-tools,dracut-core,cpio,zstd" \
    --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d"' \
    --essential-hook='printf "MODULES=list\nCOMPRESS=zstd\n" >"$1/etc/initramfs-tools/conf.d/rig"' trixie "$tree" "$src"
rm "$src"
printf %s "$3" >"$tree/etc/root.key"
drivers='virtio_pci virtio_blk ext4 dm_crypt dm_thin_pool xts aes_generic aesni_intel sha256_generic'
printf '%s\n' $drivers >"$tree/etc/initramfs-tools/modules"
echo CRYPTSETUP=y >>"$tree/etc/cryptsetup-initramfs/conf-hook"
cat >"$tree/etc/initramfs-tools/hooks/zz-key" <<END
#!/bin/sh
[ "\$1" != prereqs ] || { echo cryptroot; exit 0; }
mkdir -p "\$DESTDIR/cryptroot"
cp /etc/root.key "\$DESTDIR/cryptroot/key"
echo "cryptroot UUID=$3 /cryptroot/key luks" >"\$DESTDIR/cryptroot/crypttab"
END
chmod +x "$tree/etc/initramfs-tools/hooks/zz-key"
release=$(ls "$tree/lib/modules")
for place in proc sys dev; do mount --rbind /$place "$tree/$place"; done
chroot "$tree" mkinitramfs -o /initrd "$release"
chroot "$tree" dracut --quiet --no-hostonly --no-early-microcode --compress 'zstd -3' --include /etc/root.key /etc/root.key \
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
mkdir -p /run/cryptsetup
for module in $(cat /conf/modules); do modprobe $module; done
until [ -e /dev/vda2 ] && [ -e /dev/vdb ]; do sleep 1; done
{0} && cat /dev/vdb >/dev/mapper/{1} && sync && dmsetup remove_all && echo "formatted: yes end"
poweroff -f
"""
# The OS: does what systemd would with the unit.
INIT = """#!/bin/busybox sh
busybox mount -t proc proc /proc; busybox mount -t sysfs sysfs /sys; busybox mount -o remount,rw /
busybox mount -o ${BOOT_OPTIONS:-rw} /dev/vda1 /boot # of the kernel command line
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
            run("unshare", "--mount", "sh", "-c", INITRDS, "sh", work, kernel, LUKS, cwd=TOP)
            os.makedirs(folder + ".tmp", exist_ok=True)
            for name in ("vmlinuz", "initrd", "dracut"):
                os.rename(f"{work}/{name}", f"{folder}.tmp/{name}")
        os.rename(folder + ".tmp", folder)
    return folder


def boot(folder, name, image, archive, disk, cmdline, until, extra=()):
    """Boots a kernel with an image and an archive behind it. Returns the line that until matches, or fails."""
    spec = machine.Spec(
        run_dir=os.path.join(TOP, "build/qemu/behind", name), firmware="none", kernel=image[0], initrd=f"{folder}/image",
        memory_mib=768, cpus=1, accel=accel.choose(rig.find_images().kernel, os.path.join(TOP, "build/qemu")),
        disk=disk, cmdline=f"console=ttyS0 {QUIET} {cmdline}", extra=list(extra))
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
    (_, name), initrd, words = CASES[case]
    entry = f"menuentry 'Debian' {{\n linux /vmlinuz root=/dev/mapper/{name} ro {words} {QUIET}\n initrd /initrd\n}}\n"
    tree(f"{folder}/boot", {"grub/grub.cfg": entry.encode(), "vmlinuz": read(f"{made}/vmlinuz"),
                            "initrd": read(f"{made}/{initrd}")})
    tree(f"{folder}/os", {"sbin/init": INIT.encode(), "bin/busybox": read(f"{TOP}/build/kernel/busybox"),
                          "etc/os-release": b"ID=debian\n", "usr/lib/os-release": b"ID=debian\n"})
    for name in ("dev", "proc", "run", "sys", "tmp", "boot"):
        os.makedirs(f"{folder}/os/{name}")
    for name in ("chmod", "sed", "sh"):
        os.symlink("busybox", f"{folder}/os/bin/{name}")
    run("mke2fs", "-q", "-t", "ext4", "-b", "4096", "-L", "root", "-d", f"{folder}/os", f"{folder}/root", "24M")
    run("mke2fs", "-q", "-t", "ext2", "-L", "boot", "-d", f"{folder}/boot", f"{folder}/boot.ext2", "63M")
    run("truncate", "-s", "110M", f"{folder}/disk")
    run("sfdisk", "-q", f"{folder}/disk", input=b"label: gpt\nstart=1MiB, size=63MiB\nstart=64MiB, size=42MiB\n")
    run("dd", f"if={folder}/boot.ext2", f"of={folder}/disk", "bs=1M", "seek=1", "conv=notrunc", "status=none")


def test(case, made):
    """True when both boots get to the OS, the first with the role."""
    images, newc = rig.find_images(), rig.newc
    agent = [newc.regular("init", 0o755, read(f"{TOP}/build/promenade")),
             newc.regular("promenade/policy/policy.conf", 0o644, b"unsigned-injected yes\n")]
    role = [newc.regular("promenade/role.yaml", 0o600, ROLE)]
    with tempfile.TemporaryDirectory(prefix="behind.") as folder:
        make_disk(folder, made, case)
        disk, netboot = f"{folder}/disk", (images.kernel, images.initramfs)
        return (boot(folder, f"{case}-format", (f"{made}/vmlinuz", f"{made}/initrd"),
                     [newc.regular("init", 0o755, FORMAT.format(*CASES[case][0]).encode())], disk, "",
                     r"formatted: .* end", ["-drive", f"if=virtio,file={folder}/root,format=raw"]) and
                boot(folder, f"{case}-role", netboot, agent + role, disk, "", r"behind: .* end") ==
                "behind: host behind-node, note '' end" and
                boot(folder, f"{case}-no-role", netboot, agent, disk,
                     "promenade.rolewait=5 promenade.role=https://10.0.2.2:1/role.yaml", r"behind: .* end") ==
                "behind: host behind-node, note '' end")


def main():
    cases = [case for case in CASES if not sys.argv[1:] or any(word in case for word in sys.argv[1:])]
    if os.geteuid():
        print(f"skipped: only root may make the initramfs of another system\n0 passed, 0 failed, {len(cases)} skipped")
        return 0
    made = initrds()
    failed = sum(not test(case, made) for case in cases)
    print(f"{len(cases) - failed} passed, {failed} failed, 0 skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
