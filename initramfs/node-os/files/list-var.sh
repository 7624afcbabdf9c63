#!/bin/sh
# SPDX-License-Identifier: MIT
# An update keeps the machine's /var. This prints tmpfiles.d lines that add what the image has there, and copies its files to /usr.
set -eu
known=$(systemd-tmpfiles --cat-config | awk '$1 !~ /^#/ { print $2 }')

find /var -mindepth 2 -printf '%y %#m %u %g %U %p\n' | LC_ALL=C sort -k 6 | while read -r type mode user group uid path; do
	! echo "$known" | grep -qxF -- "$path" || continue
	quoted=\"$(printf %s "$path" | sed 's/[\\"]/\\&/g; s/%/%%/g')\"
	if [ "$type" != d ]; then
		cp --archive --parents "$path" /usr/share/factory
		echo "C $quoted"
		continue
	fi
	echo "d $quoted :$mode :$user :$group"
	# Such a user can have another number in each image.
	[ "$uid" -lt 100 ] || [ "$uid" -ge 1000 ] || echo "Z $quoted - $user $group"
done
