#!/bin/sh
# SPDX-License-Identifier: MIT
# Copies this slot's GRUB and shim to the EFI system partition of each disk that holds the root, once the slot is proven.
# A new shim can revoke the previous GRUB, so GRUB goes first. A failure on one disk leaves the other disk unchanged.
# usage: update-boot-loaders MOUNT-POINT
set -eu
esp=$1

is_proven() { # DISK
	dd if="$1" bs=512 skip=1024 count=1 status=none | grep -aqxF "$(grep '^slot=' /etc/promenade/slot)"
}

replace() { # SOURCE TARGET
	[ -e "$2" ] && ! cmp -s "$1" "$2" || return 0
	mount -o remount,rw "$esp"
	cp "$1" "$2.new"
	sync -f "$esp"
	mv "$2.new" "$2"
	sync -f "$esp"
	echo "$disk: replaced ${2#"$esp"}"
}

# The firmware may have revoked an older loader, so an update to an older image keeps the present one.
update() { # PACKAGE SOURCE TARGET...
	package=$1 source=$2
	shift 2
	record=$esp/EFI/debian/$package.version
	version=$(dpkg-query --show --showformat '${Version}' "$package")
	installed=$(cat "$record" 2>/dev/null || :)
	dpkg --validate-version "$installed" 2>/dev/null || installed=
	dpkg --compare-versions "$version" ge "$installed" || return 0
	for target; do
		replace "$source" "$esp/EFI/$target"
	done
	[ "$version" != "$installed" ] || return 0
	mount -o remount,rw "$esp"
	echo "$version" >"$record"
}

for disk in $(lsblk --inverse --list --noheadings --paths --output NAME,TYPE "/dev/block/$(mountpoint -d /)" | sed -n 's/ *disk$//p'); do
	is_proven "$disk" || continue
	case $disk in
	*[0-9]) partition=${disk}p2 ;;
	*) partition=${disk}2 ;;
	esac
	# The first attempt fails if the operator has mounted the partition too.
	mount -t vfat -o ro "$partition" "$esp" || mount -t vfat "$partition" "$esp"
	for file in /usr/lib/shim/shim*.efi.signed; do
		arch=$(basename "$file" .efi.signed)
		arch=${arch#shim}
		update "grub-efi-$(dpkg --print-architecture)-signed" /usr/lib/grub/*-efi-signed/"grub$arch.efi.signed" "debian/grub$arch.efi" "BOOT/grub$arch.efi"
		update shim-signed "$file" "debian/shim$arch.efi" "BOOT/boot$arch.efi"
	done
	umount "$esp"
done
