#!/bin/sh
# SPDX-License-Identifier: MIT
# What must hold of the linked agent before it is called that. An interpreter or a needed library
# kills it as /init; the size is the promise of the README; a shell is a hole.
# usage: gates.sh FILE
set -eu
file=$1
limit=$((4096 * 1024))

fail() {
	echo "gate: $file: $*" >&2
	exit 1
}

elf=$(readelf -hldW "$file")
has() {
	echo "$elf" | grep -q "$1"
}
! has INTERP || fail "has an interpreter; link with --no-dynamic-linker"
! has NEEDED || fail "needs a shared library; link with -static"
has 'Type: *DYN' || fail "is at the same address each time; link with rcrt1.o and -pie"
has GNU_RELRO || fail "leaves its tables of pointers writable; link with -z relro"
! has TEXTREL || fail "has to write into its code to start; compile with -fPIE, link with -z text"
# Before the symbols go: nothing that runs a shell, nor the one read without a bound.
bad=$(nm "$file" | awk '$2 ~ /[TtWw]/ { print $3 }' |
	grep -xE 'system|popen|wordexp|gets' | tr '\n' ' ')
[ -z "$bad" ] || fail "links $bad; use base/proc.h, which takes no shell"
"${CROSS:+$CROSS-}strip" -s "$file"
size=$(wc -c <"$file")
[ "$size" -le "$limit" ] || fail "$size bytes stripped, more than the $limit allowed"
echo "agent: $size bytes, static, no interpreter ($((size * 100 / limit)) % of the limit)"
