#!/bin/sh
# SPDX-License-Identifier: MIT
# Installs the programs of DIRECTORY/requirements.txt, by default the linters, into a virtual environment in the cache, and prints their folder.
set -eu

here=$(cd "${1:-$(dirname "$0")}" && pwd)
key=$({ cat "$here/requirements.txt" && python3 --version; } | sha256sum | cut -c1-12)
top=${XDG_CACHE_HOME:-$HOME/.cache}/promenade/python-$key

mkdir -p "$top"
exec 9>"$top/lock"
flock 9
if [ ! -e "$top/complete" ]; then
	python3 -m venv "$top"
	"$top/bin/pip" install --quiet --disable-pip-version-check -r "$here/requirements.txt" >&2
	touch "$top/complete"
fi
echo "$top/bin"
