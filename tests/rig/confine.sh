#!/bin/sh
# SPDX-License-Identifier: MIT
# Runs a command in a network namespace that has only a loopback interface. Neither the command nor
# its virtual machines can then reach a resolver, a registry or a time server. It also gets its own
# /run/promenade, where agents of different suites would otherwise replace each other's machine key.
# usage: confine.sh COMMAND [ARGUMENT]...
set -eu

export APT_SH_OFFLINE=1
PATH=$PATH:/usr/sbin:/sbin
if [ "$(id -u)" = 0 ]; then
	exec unshare --net --mount --propagation slave sh -ec \
		'ip link set lo up; mount --mkdir -t tmpfs -o mode=755 run /run/promenade; exec "$@"' sh "$@"
fi
exec unshare --map-current-user --keep-caps --net sh -ec \
	'ip link set lo up; exec setpriv --inh-caps=-all --ambient-caps=-all "$@"' sh "$@"
