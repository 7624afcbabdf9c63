#!/bin/sh
# Written by promenade. Stops the containers of the list $1, whose lines are: STAGE ID GRACE_SECONDS.
set -u

# The runtime puts a container's ID into the name of its cgroup.
processes() { # ID
	grep -ls -- "$1" /proc/[0-9]*/cgroup | cut -d / -f 3
}

# As a runtime does it: SIGTERM for the main process, which stops its children, and SIGKILL after the grace period.
signal() { # ID SECONDS
	main=
	for pid in $(processes "$1"); do
		parent=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status")
		grep -qs -- "$1" "/proc/$parent/cgroup" || main="$main $pid"
	done
	left=$2
	# shellcheck disable=SC2086 # one argument for each process
	kill -TERM $main
	for pid in $main; do
		while [ "$left" -gt 0 ] && [ -d "/proc/$pid" ]; do
			sleep 1
			left=$((left - 1))
		done
	done
	for pid in $(processes "$1"); do
		kill -KILL "$pid"
	done
}

for stage in 1 2; do
	while read -r own id seconds; do
		[ "$own" = $stage ] || continue
		# Only the runtime knows an image's STOPSIGNAL, but not every OS has crictl. It also succeeds for
		# an unknown container, as when it reaches containerd on a node whose pods run in Docker.
		{ timeout $((seconds + 10)) crictl stop --timeout "$seconds" "$id"; signal "$id" "$seconds"; } </dev/null 2>/dev/null &
	done <"$1"
	wait
	# The next stage may serve the volumes.
	timeout 60 sync
done
exit 0
