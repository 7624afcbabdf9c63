#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The cross-built agent in qemu-user: the golden cases of x86-64, and its use of the Arm crypto extensions."""
import hashlib
import json
import pathlib
import platform
import re
import subprocess
import sys
import tempfile

from testrig import TOP, commands, os_tree, site, tally
from testrig.commands import run

sys.path.append(str(TOP / "tests/golden"))
import engines  # noqa: E402

BUILD = TOP / "build/cross"
# Debian 12's qemu-user lacks openat2(). Debian 13's is linked statically, so it runs on both.
QEMU = (f"{engines.fetch('trixie', 'qemu-user')}/usr/bin/qemu-aarch64", "-cpu", "neoverse-n1")


def run_golden(work, suite, program, *words):
    wrapper = work / program
    wrapper.write_text(f'#!/bin/sh\nexec {" ".join(QEMU)} "{BUILD / program}" "$@"\n')
    wrapper.chmod(0o755)
    done = subprocess.run([TOP / f"tests/golden/{suite}.py", wrapper, *words], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and re.search(r"^[1-9]\d* passed, 0 failed", done.stdout, re.M), done.stdout[-6000:] + done.stderr
    print(suite, *words, "in qemu-user:", done.stdout.splitlines()[-1])


def check_crypto(work):
    """QEMU logs each instruction that it translates, and it translates only code that runs."""
    server = site.Provision(work)
    url = server.serve("/role.yaml", "{apiVersion: promenade/v1, kind: Role, name: one, arch: arm64}")
    run(*QEMU, "-d", "in_asm", "-D", work / "trace", BUILD / "promenade", "validate", "--ca", work / "https.crt", url)
    server.close()
    assert set(re.findall(r"\b(sha256h|aese)\b", (work / "trace").read_text())) == {"sha256h", "aese"}


def check_refusal(work):
    """A URL that names no architecture is doubtful on arm64."""
    (work / "refusal").mkdir()
    server = site.Provision(work / "refusal")
    for name, binary, is_refused in (("foreign", TOP / "build/promenade", True), ("own", BUILD / "promenade", False)):
        data, root, role = binary.read_bytes(), work / name, work / "role.json"
        os_tree.write(root, os_tree.DEBIAN)
        role.write_text(json.dumps({
            "apiVersion": "promenade/v1", "kind": "Role", "name": "one", "checks": {"nic": {"broadcom": "ignore"}}, "node": {"swap": "keep"},
            "artifacts": [{"url": server.serve(f"/{name}", binary), "sha256": hashlib.sha256(data).hexdigest(), "path": "/opt/tool", "mode": "0755"}]}))
        said = commands.output(*QEMU, BUILD / "promenade", "apply", "--root", root, role, status=None)
        assert ("is for x86-64, and this machine is arm64" in said, (root / "opt/tool").exists()) == (is_refused, not is_refused), said
    server.close()


def main():
    with tempfile.TemporaryDirectory(prefix="arm64-") as name:
        work = pathlib.Path(name)
        for words in (("role", "role_mistakes"), ("role", "role_mistakes", "--cluster"), ("plan", "promenade"), ("check", "promenade")):
            tally.call(" ".join(words), run_golden, work, *words)
        tally.call("SHA-256 and AES use the crypto extensions", check_crypto, work)
        if platform.machine() == "x86_64":
            tally.call("an x86-64 binary is refused", check_refusal, work)
    tally.finish()


if __name__ == "__main__":
    main()
