#!/bin/sh
# SPDX-License-Identifier: MIT
# Configures the node OS. build.py runs this inside the new tree, after the packages are installed.
# /build has this script, the contents of files/, and the list extra-packages.
# usage: configure.sh UUID-OF-VAR [SERIAL-CONSOLE]
set -eu

# Whatever differs between two builds, or belongs to the build host or to one machine.
rm -rf /etc/ssh/ssh_host_* /var/lib/dbus/machine-id /var/lib/systemd/random-seed /etc/apt/sources.list \
	/etc/apt/sources.list.d/* /etc/apt/apt.conf.d/99mmdebstrap /var/cache/debconf/*-old /var/lib/dpkg/*-old
sed -i '/^# This configuration was auto-generated/d; /^ARRAY/d' /etc/mdadm/mdadm.conf
sed -i '/unsafe-io/d' /etc/dpkg/dpkg.cfg.d/99mmdebstrap
# The agent fills these in for each machine.
truncate -s 0 /etc/iscsi/initiatorname.iscsi /etc/nvme/hostnqn /etc/nvme/hostid
# Additional packages generate these again where they need them.
rm -f /etc/hostid /etc/openvswitch/system-id.conf /etc/dropbear/dropbear_*_host_key* /etc/lvm/devices/* \
	/etc/ssl/private/ssl-cert-snakeoil.key /etc/ssl/certs/ssl-cert-snakeoil.pem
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

put() { # PATH LINE...
	mkdir -p "${1%/*}"
	path=$1
	shift
	printf '%s\n' "$@" >"$path"
}

# Nothing listens until a volume needs it: mount.nfs starts rpc.statd and rpcbind, and iscsiadm starts iscsid through its socket.
# The agent runs keepalived in a unit of its own.
systemctl --quiet disable rpcbind.service rpcbind.socket iscsid.service keepalived.service smartmontools.service \
	nvmefc-boot-connections.service nvmf-autoconnect.service nfs-blkmap.service xfs_scrub_all.timer
systemctl --quiet enable iscsid.socket
# Nothing loads these on demand, and Longhorn checks for them.
put /usr/lib/modules-load.d/promenade-os.conf dm_crypt iscsi_tcp nvme_tcp
cp /build/lvmlocal.conf /etc/lvm
install -m 644 /build/*.rules /usr/lib/udev/rules.d

# kubelet, each container's shim and most pods share root's limits.
put /usr/lib/sysctl.d/60-promenade-os.conf 'fs.inotify.max_user_instances = 8192' 'fs.inotify.max_user_watches = 1048576'
# systemd-networkd would delete those of the pod network whenever it restarts or a link comes up.
put /usr/lib/systemd/networkd.conf.d/promenade-os.conf '[Network]' ManageForeignRoutes=no ManageForeignRoutingPolicyRules=no \
	ManageForeignNextHops=no

for name in shut-down-pods unmount-volumes update-boot-loaders; do
	install -D "/build/$name.sh" "/usr/lib/promenade-os/$name"
done
install -m 644 /build/*.service /usr/lib/systemd/system
systemctl --quiet enable promenade-boot-loaders.service promenade-shutdown.service
# Each container is a scope, and systemd would otherwise stop them all as soon as the shutdown begins.
for prefix in cri-containerd crio docker; do
	put "/usr/lib/systemd/system/$prefix-.scope.d/promenade-shutdown.conf" '[Unit]' Before=promenade-shutdown.service
done
put /usr/lib/systemd/system/promenade-settle.service.d/boot-loaders.conf '[Unit]' OnSuccess=promenade-boot-loaders.service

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

# For all CPUs, not only for that of the build host.
if [ -e /etc/default/intel-microcode ]; then
	printf 'IUCODE_TOOL_INITRAMFS=early\nIUCODE_TOOL_SCANCPUS=no\n' >>/etc/default/intel-microcode
	echo AMD64UCODE_INITRAMFS=early >>/etc/default/amd64-microcode
fi
# The root is never on the network, and the NICs' drivers and firmware would be a quarter of the initramfs.
echo MODULES=list >/etc/initramfs-tools/conf.d/modules
# shellcheck disable=SC2016 # the hook expands it
put /etc/initramfs-tools/hooks/promenade-drivers '#!/bin/sh' '[ "$1" != prereqs ] || exit 0' \
	'. /usr/share/initramfs-tools/hook-functions' 'auto_add_modules base ide scsi block ata mmc usb_storage fb'
chmod 755 /etc/initramfs-tools/hooks/promenade-drivers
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
cp /build/extra-packages /usr/lib/sysimage
# The date of the newest package stands for the image's age, because the time of the build would make each build differ.
stat -c %Y /var/lib/dpkg/info/*.md5sums | sort -n | tail -n 1 >/usr/lib/sysimage/date
uuid=$(cat /usr/lib/sysimage/packages /build/* | sha256sum | sed -E 's/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/\1-\2-8\3-8\4-\5/')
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
rm -rf /var/lib/apt/lists/* /var/cache/apparmor/* /var/cache/ldconfig/* /var/cache/apt/*.bin /var/cache/apt/archives/*.deb
mkdir -p /usr/share/factory
sh /build/list-var.sh >/build/var.conf
mv /build/var.conf /usr/lib/tmpfiles.d/zz-promenade-os.conf
rm -r /build
touch /etc/.updated /var/.updated
