#!/bin/sh
# Written by promenade. Stops the containers of the list $1, whose lines are: STAGE ID GRACE_SECONDS.
# The script $1-ID, if it exists, is a container's preStop hook.
set -u
list=$1
unmount=/usr/lib/promenade-os/unmount-volumes # only the node OS has it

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

# As kubelet does it: the hook's time counts against the grace period, but the container keeps two seconds.
stop() { # ID SECONDS
	grace=$2
	if [ -f "$list-$1" ] && [ "$grace" -gt 0 ] && [ -n "$(processes "$1")" ]; then
		began=$(date +%s)
		timeout --kill-after=1 "$grace" sh "$list-$1" >/dev/null || echo "the preStop hook of container $1 has failed with status $?"
		grace=$((grace - $(date +%s) + began))
	fi
	[ "$grace" -ge 2 ] || grace=2
	# Only the runtime knows an image's STOPSIGNAL, but not every OS has crictl. It also succeeds for
	# an unknown container, as when it reaches containerd on a node whose pods run in Docker.
	timeout $((grace + 10)) crictl stop --timeout "$grace" "$1"
	signal "$1" "$grace"
}

running() {
	crictl ps --quiet || ctr --namespace k8s.io containers ls --quiet 'labels."io.cri-containerd.kind"==container'
	timeout 20 docker ps --quiet --no-trunc --filter label=io.kubernetes.docker.type=container
}

# Without the API, the runtime still knows the grace periods, but not which pods serve others. Only etcd is known to.
[ -e "$list" ] || for id in $(running 2>/dev/null | sort -u); do
	seconds=$(crictl inspect --output go-template --template '{{index .status.annotations "io.kubernetes.pod.terminationGracePeriod"}}' "$id" 2>/dev/null)
	[ "${seconds:=30}" -le 120 ] 2>/dev/null || seconds=120
	stage=1
	for pid in $(processes "$id"); do
		! grep -qsx etcd "/proc/$pid/comm" || stage=2
	done
	echo "$stage $id $seconds"
done >"$list"

for stage in 1 2; do
	while read -r own id seconds; do
		[ "$own" = $stage ] || continue
		stop "$id" "$seconds" </dev/null 2>/dev/null &
	done <"$list"
	wait
	# The next stage may serve the volumes.
	timeout --kill-after=5 60 sync
	[ $stage = 2 ] || [ ! -x $unmount ] || $unmount
done
exit 0
