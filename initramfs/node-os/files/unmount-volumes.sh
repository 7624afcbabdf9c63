#!/bin/sh
# SPDX-License-Identifier: MIT
# Unmounts the pods' volumes. systemd cannot tell that a file system is on an iSCSI or NVMe volume, and would unmount it after the
# network is down. The agent's stop-pods script also runs this, before it stops the pods that serve volumes.
set -u
kubelet=$(readlink -f /var/lib/kubelet)

# The pods' mounts are bind mounts of the plugins' mounts. A volume that hangs must not hold up the others.
for directory in pods plugins; do
	findmnt --list --noheadings --types notmpfs --output TARGET | sort -r | {
		while IFS= read -r target; do
			case $target in
			"$kubelet/$directory"/*) timeout --kill-after=5 30 umount --no-canonicalize "$target" & ;;
			esac
		done
		wait
	}
done
exit 0
