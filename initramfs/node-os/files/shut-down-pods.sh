#!/bin/sh
# SPDX-License-Identifier: MIT
# Stops this node's pods and unmounts their volumes, while the container runtime and the network still work.
set -u
list=/run/promenade/containers

# If the list exists, `promenade update` has already had the pods stopped.
if [ ! -e "$list" ] && [ -e /etc/kubernetes/kubelet.conf ]; then
	timeout 30 /usr/local/sbin/promenade list-containers
	sh /run/promenade/stop-pods "$list"
fi

# systemd cannot tell that a file system is on an iSCSI or NVMe volume, and would unmount it after the network is down.
findmnt --raw --noheadings --output TARGET | grep -E '^/var/lib/kubelet/(pods|plugins)/' | sort -r |
	xargs --no-run-if-empty timeout --kill-after=5 60 umount
exit 0
