# SPDX-License-Identifier: MIT
"""The roles and cluster files that a release accepts in its own tests, and captures of machines that it wrote."""
import json
import shutil
import subprocess

import answers
import check as node_checks
from stage import AGENT, WORK, promenade

CAPTURES = {"healthy": "tg3-healthy", "faulty": "later-tx-hang"}  # in tests/golden/check
# The refusals that correct a release's mistake, each with the evidence that the accepted file could not work.
CORRECTIONS = {"'networking.serviceCIDR' must be of its family": "kube-apiserver exits at once"}
LINES = ["--version", "--help", "--help role", "", "validate", "validate missing.yaml", "validate wrong.yaml", "render",
         *(line.format(name) for name in CAPTURES for line in (
             "check --facts {}.json", "check --json --facts {}.json", "facts --facts {}.json --out again.json"))]


def record(tree):
    for kind in ("role", "cluster_document"):
        shutil.copytree(tree / "tests/golden" / kind / "accept", kind, ignore=shutil.ignore_patterns("*.txt"))
    (WORK / "wrong.yaml").write_text("apiVersion: promenade/v1\nkind: Role\nname: [a list]\n")
    for name, case in CAPTURES.items():
        (WORK / "input").write_text(json.dumps(node_checks.capture(node_checks.CASES / case)))
        promenade("facts", "--facts", "input", "--out", f"{name}.json")
    (WORK / "input").unlink()
    return answers.record(LINES)


def check(expected):
    paths = sorted(WORK.glob("*/*.yaml"))
    assert paths
    for path in paths:
        done = subprocess.run([AGENT, "validate", path], capture_output=True, text=True, errors="replace", check=False)
        said = done.stdout + done.stderr
        assert done.returncode == 0 or ("has 1 mistake" in said and any(text in said for text in CORRECTIONS)), said
    answers.check(expected)
