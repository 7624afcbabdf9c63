#!/bin/sh
# SPDX-License-Identifier: MIT
# Configures the node OS. build.py runs this inside the new tree, after the packages are installed.
# usage: configure.sh UUID-OF-VAR [SERIAL-CONSOLE]
set -eu

# Whatever differs between two builds, or belongs to the build host or to one machine.
rm -rf /etc/ssh/ssh_host_* /var/lib/dbus/machine-id /var/lib/systemd/random-seed /etc/apt/sources.list \
	/etc/apt/sources.list.d/* /etc/apt/apt.conf.d/99mmdebstrap /var/cache/debconf/*-old /var/lib/dpkg/*-old
sed -i '/^# This configuration was auto-generated/d; /^ARRAY/d' /etc/mdadm/mdadm.conf
sed -i '/unsafe-io/d' /etc/dpkg/dpkg.cfg.d/99mmdebstrap
echo localhost >/etc/hostname
printf '127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n' >/etc/hosts
ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
cp /usr/share/doc/apt/examples/debian.sources /etc/apt/sources.list.d

# The root has no entry, so that the same tree works in either slot.
# While a mirror is rebuilt, udev can take longer than systemd's 90 seconds, and nobody is there to leave the emergency shell.
cat >/etc/fstab <<FSTAB
UUID=$1 /var ext4 x-systemd.device-timeout=15min 0 2
FSTAB
mkdir -p /etc/systemd/system-generators
ln -s /dev/null /etc/systemd/system-generators/systemd-gpt-auto-generator
ln -s /dev/null /etc/systemd/system-generators/systemd-ssh-generator

# The agent configures the NIC from which the machine boots.
systemctl --quiet enable systemd-networkd
systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap.service

# By default mdadm adds a late disk to a running array. If both have run separately, the kernel may then take them to be in sync.
mkdir -p /etc/mdadm/mdadm.conf.d
echo "POLICY domain=all action=include" >/etc/mdadm/mdadm.conf.d/promenade.conf
cat >/usr/lib/udev/promenade-diverged <<'SCRIPT'
#!/bin/sh
# Succeeds if this member and the same partition of the disk that appeared first have both run alone.
# udev then leaves it out, so that the root and /var come from the same disk.
PATH=/usr/sbin:/usr/bin
ran_alone() {
	[ "$(mdadm --examine "$1" | grep -cE "Array UUID : $uuid|Device Role : Active|Array State : (A[.]|[.]A) ")" = 3 ]
}
uuid=$(mdadm --examine --export "$1" | sed -n 's/^MD_UUID=//p')
ran_alone "$1" || exit 1
ln -s "${1%"$2"}" /run/promenade-half 2>/dev/null
first=$(readlink /run/promenade-half)$2
[ "$first" != "$1" ] && ran_alone "$first"
SCRIPT
cat >/etc/udev/rules.d/63-promenade-mirror.rules <<'RULE'
ACTION=="add", ENV{ID_FS_LABEL}=="any:promenade-*", PROGRAM="promenade-diverged $devnode $number", ENV{SYSTEMD_READY}="0"
RULE
cat >/etc/initramfs-tools/hooks/promenade-mirror <<'HOOK'
#!/bin/sh
[ "$1" = prereqs ] || cp --parents /etc/mdadm/mdadm.conf.d/promenade.conf /usr/lib/udev/promenade-diverged "$DESTDIR"
HOOK
chmod 755 /usr/lib/udev/promenade-diverged /etc/initramfs-tools/hooks/promenade-mirror

echo RESUME=none >/etc/initramfs-tools/conf.d/resume
echo FSTYPE=ext4 >/etc/initramfs-tools/conf.d/fstype
rm /usr/sbin/update-initramfs
dpkg-divert --quiet --rename --remove /usr/sbin/update-initramfs
release=$(linux-version list | linux-version sort --reverse | head -n 1)
update-initramfs -c -k "$release"

# Without these, the initramfs would mount one half of a mirror as a plain file system, and corrupt the mirror.
mkdir -p /usr/lib/sysimage /boot/grub
if [ "$(lsinitramfs "/boot/initrd.img-$release" | grep -cE 'bin/mdadm$|/raid1\.ko|/64-md-raid-assembly\.rules$|mdadm\.conf\.d/promenade')" -ge 4 ]; then
	touch /usr/lib/sysimage/raid
fi

dpkg-query -W -f '${Package} ${Version} ${source:Package} ${source:Version}\n' >/usr/lib/sysimage/packages
uuid=$(cat /usr/lib/sysimage/packages "$0" | sha256sum | sed -E 's/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/\1-\2-8\3-8\4-\5/')
echo "$uuid" >/usr/lib/sysimage/uuid

# update-grub needs the real disk. It replaces this menu when apt installs a kernel.
parameters="rw panic=30 ${2:+console=$2 console=tty0 }quiet"
printf 'GRUB_TIMEOUT=1\nGRUB_TERMINAL=console\nGRUB_CMDLINE_LINUX="%s"\n' "$parameters" >/etc/default/grub
cat >/boot/grub/grub.cfg <<MENU
set default=0
set timeout=1
menuentry 'Promenade node OS' {
	linux /boot/vmlinuz-$release root=UUID=$uuid $parameters
	initrd /boot/initrd.img-$release
}
MENU

# The default directory of the local-path provisioner, whose volumes must not be in a slot.
mkdir /var/opt/local-path-provisioner
ln -s ../var/opt/local-path-provisioner /opt/local-path-provisioner

# The package database describes the slot, not /var.
mv /var/lib/dpkg /usr/lib/sysimage
ln -s ../../usr/lib/sysimage/dpkg /var/lib/dpkg
find /var/log -type f -delete
rm -rf /var/lib/apt/lists/* /var/cache/apparmor/* /var/cache/ldconfig/* "$0"
touch /etc/.updated /var/.updated
