#!/bin/sh
# SPDX-License-Identifier: MIT
# An update keeps the machine's /var. This prints tmpfiles.d lines that add what the image has there, and copies its files to /usr.
set -eu
known=$(systemd-tmpfiles --cat-config | awk '$1 !~ /^#/ { print $2 }')

find /var -mindepth 2 -printf '%y %#m %u %g %U %p\n' | LC_ALL=C sort -k 6 | while read -r type mode user group uid path; do
	! echo "$known" | grep -qxF -- "$path" || continue
	quoted=\"$(printf %s "$path" | sed 's/[\\"]/\\&/g; s/%/%%/g')\"
	case $type in
	d)
		echo "d $quoted :$mode :$user :$group"
		# Such a user can have another number in each image.
		[ "$uid" -lt 100 ] || [ "$uid" -ge 1000 ] || echo "Z $quoted - $user $group"
		;;
	l) echo "L $quoted - - - - $(readlink "$path" | sed 's/\\/&&/g; s/%/%%/g')" ;;
	*)
		cp --archive --parents "$path" /usr/share/factory
		echo "C $quoted"
		;;
	esac
done
