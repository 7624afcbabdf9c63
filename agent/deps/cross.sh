#!/bin/sh
# SPDX-License-Identifier: MIT
# Sets up a musl-gcc for $PROMENADE_ARCH in the cache. musl and the kernel headers are only unpacked there, so that dpkg
# needs no foreign architecture. They come from the host's own suite, as in a native build.
# usage: cross.sh DIRECTORY
set -eu

here=$(dirname "$0")
root=$1
machine=$("$here/../../initramfs/architectures.py" machine)
"$here/need.sh" cross
version=$(dpkg-query -W -f '${Version}' musl-dev)

mkdir -p "$root"
exec 9>"$root/lock"
flock 9
[ "$(cat "$root/version" 2>/dev/null)" != "$version" ] || exit 0
rm -rf "$root/packages"
APT_SH_ARCH=$("$here/../../initramfs/architectures.py" debian) "$here/apt.sh" download \
	"$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" musl-dev linux-libc-dev "$root/packages"
for package in "$root"/packages/*.deb; do
	dpkg-deb --extract "$package" "$root"
done
sed "s,/usr/,$root&,g" "$root/usr/lib/$machine-linux-musl/musl-gcc.specs" >"$root/gcc.specs"
cat >"$root/musl-gcc" <<WRAPPER
#!/bin/sh
exec $machine-linux-gnu-gcc -specs '$root/gcc.specs' "\$@"
WRAPPER
chmod 755 "$root/musl-gcc"
echo "$version" >"$root/version"
