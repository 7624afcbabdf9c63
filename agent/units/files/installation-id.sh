#!/bin/sh
# Written by promenade. Prints the ID of the node OS installation whose /var is the block device $1, or an array on it.
device=/sys/class/block/$1
for member in "$device"/slaves/* "$device"; do
	grep -qsx 5 "$member/partition" || continue
	disk=$(readlink -f "$member/..")
	dd if="/dev/${disk##*/}" bs=512 skip=1024 count=1 status=none | sed -n 's/^id=\([0-9a-f]*\)$/\1/p' | grep . && exit 0
	# The disk has lost its slot state. If it holds the running root, the ID is on record there.
	lsblk --inverse --list --noheadings --output KNAME "/dev/block/$(mountpoint -d /)" | grep -qx "${disk##*/}" &&
		sed -n 's/^id=//p' /etc/promenade/slot | grep . && exit 0
done
exit 1
