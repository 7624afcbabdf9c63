#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Includes point down only (design.md#layers), some folders are pure, and each third-party library has
its one user. Prints FILE:LINE: what is wrong."""
import glob
import os
import pathlib
import re
import sys

# A folder and what is beneath it may include itself and the folders named here.
MAY = {
    "base": "",
    "formats": "base",
    "crypto": "base",
    "role": "base formats",
    "model": "base formats crypto role",
    "record": "base formats",
    "host": "base formats crypto role model record",
    "units": "base formats role model record host",
    "net": "base formats role model record host",
    "fetch": "base formats crypto role model record host net",
    "report": "base formats role model record host net fetch",
    "check": "base formats role model record host net",
    "kube": "base formats crypto role model record host net fetch",
    "steps": "base formats crypto role model record host units net fetch report check kube",
    "member": "base formats crypto role model record host units net fetch report kube steps",
    "pid1": "base",
    "boot": "base formats crypto role model record host net fetch report check kube steps member pid1",
    "site": "base formats crypto role model record host net fetch report kube",
    "command": "base formats crypto role model record host units net fetch report check kube steps member pid1 boot site",
}
# The layers of site/, from the bottom. A directory may include itself and those of lower rows. "" is site/ itself.
SITE = [("render", "seal"), ("",), ("store",), ("ask", "rack"), ("addons", "adopt", "bmc", "cloud"), ("change",), ("publish",), ("serve",)]
SITE_ROW = {name: row for row, names in enumerate(SITE) for name in names}
FUNCTION = re.compile(r"^(?!static|typedef)[a-z][\w *]*?\b(\w+)\(", re.M)
GENERATED = {"build_info.h", "help.h", "blueprints.h", "templates.h", "records.h", "unit_files.h", "arch.h"}
# Headers of libraries: who alone may include them (prefixes of paths below agent/).
USERS = {
    "curl/": ("fetch/fetch",),
    "yaml.h": ("role/role", "role/tree/"),
    "archive": ("formats/compression", "fetch/unpack/", "host/module/module_unpack"),
    "zlib.h": ("formats/gpt", "fetch/role_source"),
    "zstd.h": ("fetch/unpack/unpack_ring",),
    "mbedtls/": ("crypto/",),
    "psa/": ("crypto/", "kube/pki/kubeadm_certs"),
    "libkmod.h": ("host/module/",),
    "blkid/": ("host/probe/block",),
    "jansson.h": ("formats/", "crypto/jws", "check/", "kube/", "report/", "site/", "member/", "role/yaml", "role/tree/kube_yaml",
                  "steps/containers/engine", "steps/network/network_map", "host/policy_json",
                  "host/probe/probe_instance"),
}
# What pure folders may not touch: descriptors, clock, environment (sys/mount.h is there for its flags).
PURE = {"formats", "role", "model"}
IMPURE = re.compile(r"^#include <(fcntl|unistd|time|sys/(?!types|mount)|poll|dirent|sched)[^>]*>")
STORED = re.compile(r'"/?(etc|var/lib|var/log|boot)/promenade')


def layer_of(path):
    return path.split("/")[0] if "/" in path else ""


def site_directory(path):
    return os.path.dirname(path).removeprefix("site").removeprefix("/")


def check_site_include(path, number, target, report):
    own, other = site_directory(path), site_directory(target)
    if own not in SITE_ROW or other not in SITE_ROW:
        report(f"{path}:{number}: both directories need a row in SITE")
    elif own != other and SITE_ROW[own] <= SITE_ROW[other]:
        report(f"{path}:{number}: {os.path.dirname(path)}/ may not include \"{target}\"")


def check_site_prototypes(texts, report):
    """A prototype in a lower layer's header would let calls point up."""
    defined = {name: path for path, text in texts.items() if path.endswith(".c") for name in FUNCTION.findall(text)}
    for path, text in texts.items():
        for name in FUNCTION.findall(text):
            if os.path.dirname(defined.get(name, path)) != os.path.dirname(path):
                report(f"{path}: {name}() is defined in another directory, in {defined[name]}")


def check_line(path, number, line, report):
    ours = re.match(r'#include "([^"]+)"', line)
    theirs = re.match(r"#include <([^>]+)>", line)
    layer = layer_of(path)
    if ours and ours.group(1) not in GENERATED:
        target = ours.group(1)
        if layer not in MAY:
            report(f"{path}:{number}: '{layer}/' is no layer of design.md#layers")
        elif layer_of(target) not in {layer, *MAY[layer].split()}:
            report(f"{path}:{number}: {layer}/ may not include \"{target}\"")
        elif layer == layer_of(target) == "site":
            check_site_include(path, number, target, report)
        if layer_of(target) == "site" and target.endswith("parts.h") and os.path.dirname(target) != os.path.dirname(path):
            report(f"{path}:{number}: \"{target}\" is private to its directory")
    if STORED.search(line):
        report(f"{path}:{number}: take the path of a record from agent/record/table.py")
    if theirs:
        for prefix, users in USERS.items():
            if theirs.group(1).startswith(prefix) and not path.startswith(users):
                report(f"{path}:{number}: <{theirs.group(1)}> belongs to {' and '.join(users)}")
        if layer in PURE and IMPURE.match(line):
            report(f"{path}:{number}: {layer}/ is pure: no <{theirs.group(1)}>")


def main():
    os.chdir(sys.argv[1] if len(sys.argv) > 1 else "agent")
    problems = []
    files = sorted(path for path in glob.glob("**/*.[ch]", recursive=True) if not path.startswith("deps/"))
    for path in files:
        with open(path, encoding="utf-8") as source:
            for number, line in enumerate(source, 1):
                check_line(path, number, line, problems.append)
    check_site_prototypes({path: pathlib.Path(path).read_text(encoding="utf-8") for path in files if layer_of(path) == "site"}, problems.append)
    print("\n".join(problems))
    sys.exit(1 if problems or not files else 0)


if __name__ == "__main__":
    main()
