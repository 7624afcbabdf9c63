#!/bin/sh
# SPDX-License-Identifier: MIT
# Builds the agent of a released commit from the Git history, once, and prints its path.
# usage: agent.sh COMMIT
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
agent=${XDG_CACHE_HOME:-$HOME/.cache}/promenade/releases/promenade-$1
if [ ! -x "$agent" ]; then
	tree=$(mktemp -d)
	trap 'rm -rf "$tree"' EXIT
	git -c safe.directory="$top" -C "$top" archive --output="$tree/sources.tar" "$1"
	tar -C "$tree" -xf "$tree/sources.tar"
	MAKEFLAGS='' make -C "$tree" agent >&2
	install -D "$tree/build/promenade" "$agent.new"
	mv "$agent.new" "$agent"
fi
echo "$agent"
