#!/bin/sh
# SPDX-License-Identifier: MIT
# Stops this node's pods and unmounts their volumes, while the container runtime and the network still work.
set -u
agent=/usr/local/sbin/promenade

# If that unit exists, it has already stopped the pods for `promenade update`.
if [ ! -e /run/systemd/system/promenade-stop-pods.service ] && [ -e /etc/kubernetes/kubelet.conf ] && [ -x $agent ]; then
	rm -f /run/promenade/containers
	timeout 30 $agent list-containers
	sh /run/promenade/stop-pods /run/promenade/containers
fi
exec /usr/lib/promenade-os/unmount-volumes
