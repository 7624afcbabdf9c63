#!/bin/sh
# SPDX-License-Identifier: MIT
# Makes the tree of a clean Debian, and prints its folder's name. What the package depends on and recommends is
# not installed, but lies in apt's cache, so that apt needs no network. For root alone. Cached by the hash of this
# file and of that list; cold it takes a minute or two. usage: tree.sh SUITE
set -eu

here=$(cd "$(dirname "$0")" && pwd)
apt=$here/../../agent/deps/apt.sh
cache=${XDG_CACHE_HOME:-$HOME/.cache}/promenade/clean
suite=$1
wanted=$(sed -n 's/^\(Depends\|Recommends\): //p' "$here/../../agent/package/"*control | sed 's/^promenade, //' | paste -sd,),ipmitool

tree=$cache/$suite-$(echo "$wanted" | cat - "$0" | sha256sum | cut -c1-12)
mkdir -p "$cache"
exec 9>"$cache/$suite.lock"
flock 9
if [ ! -e "$tree" ]; then
	sources=$(mktemp)
	trap 'rm -rf "$sources" "$tree.tmp"' EXIT
	rm -rf "$tree.tmp"
	"$apt" sources "$suite" | sed '/^deb-src/d' >"$sources"
	mmdebstrap --quiet --variant=apt --format=directory --skip=cleanup/apt \
		--keyring="$("$apt" keyring "$suite")" \
		--aptopt='Acquire::Languages "none"' \
		--aptopt='Acquire::Check-Valid-Until "false"' \
		--dpkgopt=force-unsafe-io \
		--customize-hook="chroot \"\$1\" apt-get -qq --download-only --install-recommends satisfy '$wanted'" \
		--customize-hook="chroot \"\$1\" apt-get -qq --download-only --no-install-recommends install iproute2 ovmf qemu-system-x86 shim-signed grub-efi-amd64-signed" \
		"$suite" "$tree.tmp" "$sources" >&2
	mv "$tree.tmp" "$tree"
fi
touch "$tree"
# Trees of other recipes are gone after a fortnight without use.
find "$cache" -mindepth 1 -maxdepth 1 ! -name '*.lock' -mtime +14 -exec rm -rf {} +
echo "$tree"
