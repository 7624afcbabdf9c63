#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Downloads the files of a source package from Debian's snapshot service, which keeps every version.

The caller verifies them against the pins. DEBIAN_SNAPSHOT names another server with the same API.
usage: snapshot.py NAME VERSION DIR FILE..."""
import http.client
import json
import os
import pathlib
import sys
import urllib.parse
import urllib.request

SERVER = os.environ.get("DEBIAN_SNAPSHOT", "https://snapshot.debian.org")


def get(*parts: str, query: str = "") -> bytes:
    path = "/".join(urllib.parse.quote(part, safe="") for part in parts)
    with urllib.request.urlopen(f"{SERVER}/{path}{query}", timeout=60) as response:
        return response.read()


def download(name: str, version: str, folder: str, *files: str) -> None:
    listing = json.loads(get("mr", "package", name, version, "srcfiles", query="?fileinfo=1"))
    keys = {entry["name"]: key for key, entries in listing["fileinfo"].items() for entry in entries}
    for file in files:
        path = pathlib.Path(folder, file)
        if not path.exists():
            path.write_bytes(get("file", keys[file]))


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit("usage: snapshot.py NAME VERSION DIR FILE...")
    try:
        download(*sys.argv[1:])
    except KeyError as missing:
        sys.exit(f"{SERVER}: the listing of {sys.argv[1]} {sys.argv[2]} has no {missing}")
    except (OSError, ValueError, http.client.HTTPException) as error:
        sys.exit(f"{SERVER}: {error}")
