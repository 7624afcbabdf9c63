#!/bin/sh
# Written by promenade. Sets the role's sysctls, and restores those that the role no longer has. A restart of systemd-sysctl
# would also reset the values that kubelet and the pod network have set.
set -eu
config=/etc/sysctl.d/90-promenade.conf
saved=/run/promenade/sysctl

# If the first separator is a dot, dots and slashes trade places (sysctl.d(5)).
wanted=$([ ! -e $config ] || sed -n -e '/^#/d' -e 's/ = .*//' -e '/^[^/]*\./y|./|/.|' -e p $config)
mkdir -p $saved
cd $saved
for key in $wanted; do
	[ ! -e "$key" ] || continue
	mkdir -p "${key%/*}"
	# The file stays empty for a key that does not exist yet.
	cat "/proc/sys/$key" >"$key" 2>/dev/null || :
done
known=$(find . -type f | cut -c 3-)
for key in $known; do
	set -- "$@" "--prefix=/$key"
	! echo "$wanted" | grep -qxF "$key" || continue
	if [ ! -s "$key" ] || ! cat "$key" >"/proc/sys/$key"; then
		echo "$key keeps its value until the next boot"
	fi
	rm "$key"
done
# A restored key may have a value in the OS's own files.
[ $# = 0 ] || exec /lib/systemd/systemd-sysctl "$@"
