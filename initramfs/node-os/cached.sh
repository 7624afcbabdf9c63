#!/bin/sh
# SPDX-License-Identifier: MIT
# Builds the node OS with the netboot image's kernel, unless the cache has it, and prints its path.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
debian=$("$here/../architectures.py" debian)
release=$(ls "$("$here/../debian-kernel.sh")/lib/modules")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/promenade/node-os
image=$cache/$release-$(cat "$here"/*.py "$here/../image_frames.py" "$here/configure.sh" "$here/packages" "$here"/files/* | sha256sum | cut -c 1-16).raw.zst

# The packages' scripts run in QEMU. systemd registers it when it is installed, but a container has no systemd.
register_emulator() {
	"$here/../../agent/deps/need.sh" cross
	! arch-test "$debian" >/dev/null || return 0
	echo "registering QEMU's emulator for $debian with binfmt_misc" >&2
	set -- sh -ec 'cd /proc/sys/fs; [ -e binfmt_misc/register ] || mount -t binfmt_misc none binfmt_misc; cat >binfmt_misc/register'
	[ "$(id -u)" = 0 ] || set -- sudo "$@"
	"$@" <"/usr/lib/binfmt.d/qemu-$("$here/../architectures.py" machine).conf"
}

mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9
if [ ! -e "$image" ]; then
	offered=$(APT_SH_ARCH=$debian "$here/../../agent/deps/apt.sh" run trixie apt-cache pkgnames "linux-image-$release")
	[ -n "$offered" ] || {
		echo "node OS: Debian has replaced the kernel $release; run 'make kernel-update', then try again" >&2
		exit 1
	}
	"$here/../../agent/deps/need.sh" node-os
	[ "$debian" = "$(dpkg --print-architecture)" ] || register_emulator
	echo "building the node OS, which takes a few minutes" >&2
	"$here/build.py" --kernel "$release" --out "$image" >/dev/null
fi
echo "$image"
