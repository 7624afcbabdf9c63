#!/bin/sh
# SPDX-License-Identifier: MIT
# Prints the version of this tree: RELEASE+gitTIME.N.COMMIT, or RELEASE outside a Git checkout.
# dpkg and `sort -V` put it after the version of every earlier commit. TIME is the commit's, in UTC, because a shallow
# clone cannot count commits. N orders the commits of one second.
set -eu
cd "$(dirname "$0")/../.."

git() {
	command git -c safe.directory="$PWD" "$@" 2>/dev/null
}

release=$(awk -F'[()]' '{ print $2; exit }' agent/package/changelog)
if [ -e .git ] && time=$(git log -1 --format=%ct); then
	echo "$release+git$(date -u -d "@$time" +%Y%m%d%H%M%S).$(git rev-list --count --max-age="$time" HEAD).$(
		git describe --always --abbrev=12 --dirty --exclude '*')"
else
	echo "$release"
fi
