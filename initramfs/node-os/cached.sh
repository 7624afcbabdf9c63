#!/bin/sh
# SPDX-License-Identifier: MIT
# Builds the node OS with the netboot image's kernel, unless the cache has it, and prints its path.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
release=$(ls "$("$here/../debian-kernel.sh")/lib/modules")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/promenade/node-os
image=$cache/$release-$(cat "$here"/*.py "$here/configure.sh" "$here/packages" | sha256sum | cut -c 1-16).raw.zst

mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9
if [ ! -e "$image" ]; then
	offered=$("$here/../../agent/deps/apt.sh" run trixie apt-cache pkgnames "linux-image-$release")
	[ -n "$offered" ] || {
		echo "node OS: Debian has replaced the kernel $release; run 'make kernel-update', then try again" >&2
		exit 1
	}
	"$here/../../agent/deps/need.sh" node-os
	echo "building the node OS, which takes a few minutes" >&2
	"$here/build.py" --kernel "$release" --out "$image" >/dev/null
fi
echo "$image"
