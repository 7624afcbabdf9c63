#!/bin/sh
## It looks for stanzas when ifup runs, so that a stanza added later counts.
# Written by promenade. ifup asks which stanza interface $1 gets. On standard
# input are the MAC that ours is for, and the interfaces whose own one it replaces.
read -r mac
[ "$(cat "/sys/class/net/$1/address" 2>/dev/null)" = "$mac" ] ||
	exec echo "$1"
while read -r name; do
	[ "$name" != "$1" ] || exec echo promenade
done
! grep -qrs "^[[:space:]]*iface[[:space:]][[:space:]]*$1[[:space:]]" /etc/network ||
	exec echo "$1"
echo promenade
