#!/bin/sh
# SPDX-License-Identifier: MIT
# Unpacks Debian's iPXE, shim, GRUB and systemd stub for $PROMENADE_ARCH into the cache, and prints the directory.
# A boot server of another architecture cannot install those packages. They are fetched again with each new kernel.
set -eu

here=$(dirname "$0")
debian=$("$here/architectures.py" debian)
efi=$("$here/architectures.py" efi)
out=$("$here/debian-kernel.sh")/loaders

exec 9>"$out.lock"
flock 9
if [ ! -d "$out" ]; then
	work=$(mktemp -d "$out.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	mkdir -m 755 "$work/out"
	APT_SH_ARCH=$debian "$here/../agent/deps/apt.sh" download trixie ipxe shim-signed "grub-efi-$debian-signed" systemd-boot-efi "$work" >&2
	for package in "$work"/*.deb; do
		dpkg-deb --extract "$package" "$work"
		dpkg-deb --field "$package" Package Version Source Built-Using
		cat "$work/usr/share/doc/$(dpkg-deb --field "$package" Package)/copyright"
	done >"$work/out/copyright"
	cp "$work/usr/lib/ipxe/ipxe-$debian.efi" "$work/usr/lib/systemd/boot/efi/linux$efi.efi.stub" "$work/out"
	cp "$work/usr/lib/shim/shim$efi.efi.signed" "$work/out/shim$efi.efi"
	cp "$work"/usr/lib/grub/*/"grubnet$efi.efi.signed" "$work/out/grub$efi.efi"
	mv "$work/out" "$out"
fi
echo "$out"
