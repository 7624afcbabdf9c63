#!/bin/sh
# SPDX-License-Identifier: MIT
# Makes the disk of a Debian 13 machine that has lived before, and prints its folder's name:
#   FOLDER/disk.raw   sparse GPT disk: root and /var (ext4), swap; read-only by convention
#   FOLDER/boot/      the kernel and initrd that the guest has in /boot
#   FOLDER/versions   packages in it
#
# usage: build.sh [network=networkd|ifupdown] [modules=yes|no] [machineid=empty|first-boot] \
#          [kubelet=no|yes] [root=partition|lvm|md|multipath|luks]
#        build.sh cloud=trixie|bookworm
#   modules=no leaves /lib/modules empty, so that a role must bring the kernel's tree.
#   root= other than partition has logical volumes; those of lvm and md are by Debian's installer (volumes.sh).
#   kubelet=yes has what kubelet and pods need, a /var that holds a control plane, and no Docker.
#   cloud=SUITE is another machine: Debian's cloud image before its first boot (cloud.sh).
#   image=yes makes of the same packages an image for os.install, with boot loaders (image.sh).
#
# Cached by the hash of this folder, the variant and the kernel's version; the packages apart from
# the rest. As root or not: what mmdebstrap can do here decides (fakeroot keeps the owners then).
# Cold: most of the time is the package installation, about a tenth the file systems.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/promenade/guest

network=networkd
modules=yes
machineid=empty
kubelet=no
root=partition
cloud=
image=

die() {
	echo "guest/build.sh: $*" >&2
	exit 1
}

for word; do
	case $word in
	network=networkd | network=ifupdown) network=${word#*=} ;;
	modules=yes | modules=no) modules=${word#*=} ;;
	machineid=empty | machineid=first-boot) machineid=${word#*=} ;;
	kubelet=yes | kubelet=no) kubelet=${word#*=} ;;
	root=partition | root=lvm | root=md | root=multipath | root=luks) root=${word#*=} ;;
	cloud=trixie | cloud=bookworm) cloud=${word#*=} ;;
	image=yes) image=-image ;;
	*) sed -n '8,/^#$/s/^# //p' "$0" >&2; exit 2 ;;
	esac
done

# The guest has the kernel that is netbooted, with its modules: the very package, by name.
kernel_package() {
	folder=$("$here/../../initramfs/debian-kernel.sh")
	sed -n 's/^\(linux-image-[^ ]*\) .*/\1/p' "$folder/packages"
}

hash_of() { # SALT PATH...
	salt=$1
	shift
	{
		(cd "$here" && find "$@" -name __pycache__ -prune -o -type f -exec sha256sum {} + -printf '%p %m\n' | LC_ALL=C sort)
		echo "$salt"
	} | sha256sum | cut -c1-12
}

# A cloud image boots its own kernel. Debian 12 has a newer one beside it, to be rebooted into.
cloud_kernels() {
	echo linux-image-cloud-amd64
	[ "$1" != bookworm ] || echo linux-image-6.12-cloud-amd64
}

# Sets what main() goes by: the tree's recipe, its name in the cache, the disk's.
choose() {
	suite=trixie
	if [ -n "$cloud" ]; then
		suite=$cloud
		kernels=$(cloud_kernels "$cloud" | paste -sd ' ')
		variants="cloud kubelet"
		tree=cloud-$cloud
		disk=$tree
		return
	fi
	kernels=$(kernel_package)
	engine=docker
	[ "$kubelet" = no ] || engine=kubelet
	variants="$network $engine"
	tree=$network-$engine
	disk=$network-$modules-$machineid-$engine
	if [ "$root" != partition ]; then
		variants="$variants volumes"
		tree=$tree-volumes
		disk=$disk-$root
	fi
}

# The variants' packages, with commas. A tree is named by these, so that it stays in the cache when
# another variant's list changes.
chosen_packages() {
	awk -v variants=" $variants " \
		'!/^#/ && NF && (NF == 1 || index(variants, " " $2 " ")) { print $1 }' \
		"$here/packages" | LC_ALL=C sort -u | paste -sd, -
}

make_disk() { # TREE-TAR WORK-FOLDER OUT-FOLDER
	as_root=
	[ "$(id -u)" = 0 ] || as_root=fakeroot
	if [ -n "$image" ]; then
		$as_root "$here/image.sh" "$@"
	elif [ -n "$cloud" ]; then
		$as_root "$here/cloud.sh" "$@"
	else
		$as_root "$here/disk.sh" "$@" "$network" "$modules" "$machineid" "$kubelet" "$root"
	fi
}

main() {
	mkdir -p "$cache"
	choose
	packages=$(chosen_packages)
	base=$cache/$(hash_of "$kernels $packages" tree.sh)-$tree.tar
	out=$cache/$(hash_of "$kernels" .)-$disk$image
	exec 9>"$cache/lock"
	flock 9
	if [ ! -e "$out/disk.raw" ]; then
		work=$(mktemp -d "$cache/work.XXXXXX")
		trap 'rm -rf "$work" "$out.tmp"' EXIT
		[ -e "$base" ] || "$here/tree.sh" "$suite" "$packages" "$kernels" "$base"
		rm -rf "$out.tmp"
		mkdir -p "$out.tmp"
		make_disk "$base" "$work" "$out.tmp"
		mv "$out.tmp" "$out"
	fi
	touch "$out"
	# Overlays of other recipes are gone after a fortnight without use.
	find "$cache" -mindepth 1 -maxdepth 1 ! -name lock -mtime +14 -exec rm -rf {} +
	touch "$base"
	echo "$out"
}

main
