#!/bin/sh
# SPDX-License-Identifier: MIT
# Installs Debian's packages that a purpose needs and that are missing; silent and quick when all are
# there. usage: need.sh build|test|lint|seed|image|node-os|release|uki|qemu|rig|volumes|cluster|cross|qemu-arm...   Debian 12 and 13 name them alike; a
# purpose whose package has two names gets both on one line, joined by '|': any of them will do. It does
# nothing where there is no dpkg to ask.
set -eu

# What `make` needs: compilers, the musl wrapper, tools that fetch, unpack and patch the libraries, the
# module indexes and the compressor of the initramfs.
build="
binutils bzip2 ca-certificates gcc git kmod libc6-dev linux-libc-dev make musl-tools patch python3
util-linux xz-utils zstd
"

# What the suites run that start no virtual machine: real servers, real file systems.
test="
btrfs-progs bzip2 ccache cpio curl dnsmasq-base dosfstools e2fsprogs etcd-server fdisk gfs2-utils iproute2
docker-registry isc-dhcp-server kea-dhcp4-server qemu-utils skopeo systemd tgt udev
libcmocka-dev lldpd mount nginx ocfs2-tools openssl openvswitch-switch procps python3-jsonschema python3-yaml swtpm xfsprogs
sbsigntool systemd-boot-efi zsh chromium-headless-shell
dropbear-bin ipmitool openipmi openssh-client python3-venv sshpass
"

# clang's run-time library is what the fuzzers link.
lint="
clang clang-format clang-tidy cppcheck groff-base libclang-rt-dev libcmocka-dev python3-venv shellcheck systemd
"

# The disk image of a NoCloud seed.
seed="
mtools
"

# `make image`: what unpacks, converts and reads the image of an OS.
image="
btrfs-progs bzip2 e2fsprogs fdisk python3 qemu-utils util-linux xfsprogs xz-utils zstd
"

node_os="
arch-test dosfstools e2fsprogs fdisk mmdebstrap mtools python3 uidmap zstd
"

# `make release` and `make uki`: what signs, and the program at the head of a unified kernel image.
release="
openssl
"
uki="
python3 sbsigntool systemd-boot-efi
"

# Firmware with iPXE in it comes with the emulator's ROMs (BIOS) and from ovmf (UEFI).
qemu="
cpio dnsmasq-base dosfstools e2fsprogs fakeroot fdisk ipxe-qemu mmdebstrap mtools nginx
openssh-client openssl ovmf procps qemu-system-x86 qemu-utils seabios swtpm uidmap
"

# `promenade rig`, besides QEMU and the servers.
rig="
curl iproute2 mount python3-yaml skopeo
"

# What the tests run in small virtual machines to create and read volumes.
volumes="
cryptsetup-bin dmsetup lvm2 mdadm
"

# PACKAGE:SERVICE of the servers above. Debian enables them for the next boot.
servers="
docker-registry:docker-registry etcd-server:etcd isc-dhcp-server:isc-dhcp-server kea-dhcp4-server:kea-dhcp4-server
lldpd:lldpd nginx:nginx ocfs2-tools:o2cb ocfs2-tools:ocfs2 openvswitch-switch:openvswitch-switch tgt:tgt
ipmitool:ipmievd openipmi:openipmi
"

# Go itself is the host's or comes by tests/cluster/kube/toolchain.sh.
cluster="
ca-certificates dpkg gpg gpg-agent iproute2 libseccomp-dev musl-tools openssl pkgconf python3 tar util-linux
"

usage() {
	echo "usage: need.sh build|test|lint|seed|image|node-os|release|uki|qemu|rig|volumes|cluster|cross|qemu-arm..." >&2
	exit 2
}

# Prints the packages of $@ that are not installed; of alternatives the first, if none is.
missing() {
	for entry; do
		have=
		for package in $(echo "$entry" | tr '|' ' '); do
			case " $installed " in *" $package "*) have=1 ;; esac
		done
		[ -n "$have" ] || echo "${entry%%|*}"
	done
}

# Servers are for our tests to start: policy-rc.d is Debian's way to have a package installed without
# its service running on this host afterwards. One that is already there stays.
install_as_root() {
	exec 9>/run/lock/promenade-need
	flock 9
	export DEBIAN_FRONTEND=noninteractive
	policy=/usr/sbin/policy-rc.d
	if [ ! -e "$policy" ]; then
		trap 'rm -f "$policy"' EXIT
		trap 'exit 130' HUP INT TERM
		printf '#!/bin/sh\nexit 101\n' >"$policy"
		chmod 755 "$policy"
	fi
	set -- -qq -y --no-install-recommends -o DPkg::Lock::Timeout=600 \
		-o Dpkg::Use-Pty=0 install "$@"
	# The index is fetched only if the one at hand does not do.
	apt-get "$@" </dev/null >/dev/null 2>&1 && return 0
	apt-get -qq update </dev/null || true
	apt-get "$@" </dev/null >/dev/null
}

# Only those of the packages that were missing: a server that the host had before stays as it is.
disable_servers() { # PACKAGE...
	for entry in $servers; do
		case " $* " in *" ${entry%:*} "*) ;; *) continue ;; esac
		service=${entry#*:}
		if [ -e "/etc/init.d/$service" ]; then
			update-rc.d "$service" disable >/dev/null 2>&1
		fi
		if [ -e "/lib/systemd/system/$service.service" ]; then
			DPKG_MAINTSCRIPT_PACKAGE=${entry%:*} deb-systemd-helper disable "$service.service"
		fi
	done
}

[ $# -ge 1 ] || usage
if [ "$1" = --install ]; then
	shift
	status=0
	install_as_root "$@" || status=$?
	disable_servers "$@"
	exit "$status"
fi

command -v dpkg-query >/dev/null || exit 0

wanted=
for purpose; do
	case $purpose in
	build) wanted="$wanted $build" ;;
	test) wanted="$wanted $test $volumes" ;;
	volumes) wanted="$wanted $volumes" ;;
	lint) wanted="$wanted $lint" ;;
	seed) wanted="$wanted $seed" ;;
	image) wanted="$wanted $image" ;;
	node-os) wanted="$wanted $node_os" ;;
	release) wanted="$wanted $release" ;;
	uki) wanted="$wanted $uki" ;;
	qemu) wanted="$wanted $qemu" ;;
	rig) wanted="$wanted $rig" ;;
	cluster) wanted="$wanted $cluster" ;;
	cross) wanted="$wanted qemu-user-static gcc-$("$(dirname "$0")/../../initramfs/architectures.py" machine | tr _ -)-linux-gnu" ;;
	qemu-arm) wanted="$wanted qemu-system-arm" ;;
	*) usage ;;
	esac
done

# shellcheck disable=SC2086 # words are package names
names=$(printf '%s\n' $wanted | tr '|' '\n' | sort -u)
# shellcheck disable=SC2086
installed=$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' $names 2>/dev/null |
	awk '$2 == "installed" {print $1}' | tr '\n' ' ')
# shellcheck disable=SC2046,SC2086
lacking=$(missing $(printf '%s\n' $wanted | sort -u) | tr '\n' ' ')
[ -n "$lacking" ] || exit 0

echo "need.sh: installing for '$*': $lacking" >&2
as_root=
if [ "$(id -u)" != 0 ]; then
	command -v sudo >/dev/null || {
		echo "need.sh: not root and no sudo; as root: apt-get install $lacking" >&2
		exit 1
	}
	as_root=sudo
fi
# shellcheck disable=SC2086
$as_root sh "$0" --install $lacking || {
	echo "need.sh: apt-get cannot install $lacking(see above)" >&2
	exit 1
}
