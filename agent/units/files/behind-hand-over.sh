#!/bin/sh
## Runs in the OS's initramfs once the root is mounted; twice if another script reads conf.d again, as with iSCSI.
## klibc has neither cp nor chmod. The tmpfs is needed because initramfs-tools mounts /run noexec.
[ ! -d /run/promenade/behind ] || exit 0
mkdir -m 0700 /run/promenade
mkdir -p /run/promenade/behind
mount -t tmpfs -o mode=0700,nosuid,nodev promenade /run/promenade/behind || exit 0
for file in /promenade/*; do cat "$file" >"/run/promenade/behind/${file##*/}"; done
for units in /run/promenade/behind /run/systemd/system.control; do
	mkdir -p $units/multi-user.target.wants
	cat /promenade/promenade-behind.service >$units/promenade-behind.service
	ln -s ../promenade-behind.service $units/multi-user.target.wants/
done
