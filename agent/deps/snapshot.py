#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Downloads the files of a source package from Debian's snapshot service, which keeps every version.

The caller verifies them against the pins. The service is the one in apt's configuration, or DEBIAN_SNAPSHOT.
usage: snapshot.py NAME VERSION DIR FILE..."""
import http.client
import json
import os
import pathlib
import shlex
import subprocess
import sys
import urllib.parse
import urllib.request

APT_KEY = "Acquire::Snapshots::URI::Origin::Debian"


def find_server() -> str:
    """The base URL. apt's value has the form BASE/archive/debian/@SNAPSHOTID@/; Debian 12 has no default."""
    if server := os.environ.get("DEBIAN_SNAPSHOT"):
        return server.rstrip("/")
    output = subprocess.run(["apt-config", "shell", "URI", APT_KEY], stdout=subprocess.PIPE, text=True, check=False).stdout
    server, found, _ = "".join(shlex.split(output)).removeprefix("URI=").partition("/archive/")
    if not found:
        sys.exit(f"apt has no {APT_KEY}: set DEBIAN_SNAPSHOT to the URL of Debian's snapshot service, and try again")
    return server


def get(server: str, *parts: str, query: str = "") -> bytes:
    path = "/".join(urllib.parse.quote(part, safe="") for part in parts)
    with urllib.request.urlopen(f"{server}/{path}{query}", timeout=60) as response:
        return response.read()


def download(name: str, version: str, folder: str, *files: str) -> None:
    server = find_server()
    listing = json.loads(get(server, "mr", "package", name, version, "srcfiles", query="?fileinfo=1"))
    keys = {entry["name"]: key for key, entries in listing["fileinfo"].items() for entry in entries}
    for file in files:
        path = pathlib.Path(folder, file)
        if not path.exists():
            path.write_bytes(get(server, "file", keys[file]))


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit("usage: snapshot.py NAME VERSION DIR FILE...")
    try:
        download(*sys.argv[1:])
    except KeyError as missing:
        sys.exit(f"snapshot service: the listing of {sys.argv[1]} {sys.argv[2]} has no {missing}")
    except (OSError, ValueError, http.client.HTTPException) as error:
        sys.exit(f"snapshot service: {error}")
