#!/bin/sh
# SPDX-License-Identifier: MIT
# Prints the version of this tree: RELEASE+gitTIME.N.COMMIT, or RELEASE if it is neither a checkout nor from `git archive`.
# dpkg and `sort -V` put it after the version of every earlier commit. TIME is the commit's, in UTC, because a shallow
# clone cannot count commits. N orders the commits of one second.
set -eu
cd "$(dirname "$0")/../.."

git() {
	command git -c safe.directory="$PWD" "$@" 2>/dev/null
}

release=$(awk -F'[()]' '{ print $2; exit }' agent/package/changelog)
# shellcheck disable=SC2016 # git archive replaces it
archived='$Format:%ct %H$'
if [ -e .git ] && time=$(git log -1 --format=%ct); then
	echo "$release+git$(date -u -d "@$time" +%Y%m%d%H%M%S).$(git rev-list --count --max-age="$time" HEAD).$(
		git describe --always --abbrev=12 --dirty --exclude '*')"
elif time=$(date -u -d "@${archived% *}" +%Y%m%d%H%M%S 2>/dev/null); then
	printf '%s+git%s.1.%.12s\n' "$release" "$time" "${archived#* }"
else
	echo "$release"
fi
