#!/bin/sh
# SPDX-License-Identifier: MIT
# Builds the node OS of a released commit from the Git history, with today's netboot kernel, and prints its path.
# usage: node_os.sh COMMIT
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
release=$(ls "$("$top/initramfs/debian-kernel.sh")/lib/modules")
image=${XDG_CACHE_HOME:-$HOME/.cache}/promenade/releases/node-os-$1-$release.raw.zst
if [ ! -e "$image" ]; then
	tree=$(mktemp -d)
	trap 'rm -rf "$tree"' EXIT
	git -c safe.directory="$top" -C "$top" archive --output="$tree/sources.tar" "$1" initramfs agent/deps
	tar -C "$tree" -xf "$tree/sources.tar"
	mkdir -p "${image%/*}"
	"$tree/initramfs/node-os/build.py" --kernel "$release" --out "$image" >&2
fi
echo "$image"
