# SPDX-License-Identifier: MIT
"""The output directory of `promenade render`, with signed roles."""
import re
import shutil

import answers
import yaml
from stage import WORK, promenade
from testrig import os_tree, x509

OUT = WORK / "out"
DOCUMENT = """apiVersion: promenade/v1
kind: Cluster
version: "1.35.4"
endpoint: https://10.9.0.10:6443
credentials: {url: "https://10.9.0.1/credentials"}
defaults: {node: {kubelet: {binary: /usr/bin/kubelet}}}
machines:
- {name: cp1, role: control-plane, bootstrap: true, advertiseAddress: 10.9.0.11, match: {serial: CZ11}}
- {name: cp2, role: control-plane, advertiseAddress: 10.9.0.12, match: {serial: CZ12}}
- {name: w1, match: {mac: "52:54:00:12:34:56"}, node: {kubelet: {labels: {example.com/rack: r7}}}}
"""
RENDER = "render --cluster cluster.yaml --out out --key signing.key"
LINES = [RENDER + " --renew", "render --cluster cluster.yaml --out fresh", "render --cluster missing.yaml --out out",
         f"seal --from out --out sealed w1 {x509.new_public_point()}"]


def roles():
    """What each role says about its machine and its cluster."""
    found = {path.name: yaml.safe_load(path.read_text()) for path in OUT.glob("roles/*.yaml")}
    keys = ("action", "role", "endpoint", "caCertHashes", "version", "advertiseAddress")
    return {name: [role["match"], *(role["cluster"].get(key) for key in keys)] for name, role in found.items()}


def fixed_names(paths):
    """A sealed secret is named after its content, which differs in a new site."""
    return {re.sub(r"^secrets/[0-9a-f]{64}$", "secrets/HMAC", path) for path in paths}


def record(_tree):
    (WORK / "cluster.yaml").write_text(DOCUMENT)
    x509.new_signer("signing.key", "signing.pub")
    promenade(*RENDER.split())
    return answers.record(LINES)


def check(expected):
    answers.check(expected)
    for path in OUT.glob("roles/*.yaml"):
        promenade("validate", path)
    keys, files, before = os_tree.snapshot(OUT / "pki"), os_tree.snapshot(OUT, ("review",)), roles()
    assert keys and before
    promenade(*RENDER.split())
    assert os_tree.snapshot(OUT / "pki") == keys, "the cluster's keys have changed"
    assert roles() == before, f"the roles were {before}, and are {roles()}"
    for path in OUT.glob("roles/*.yaml"):
        x509.openssl("dgst", "-sha256", "-verify", "signing.pub", "-signature", f"{path}.sig", path)
    # Web servers and scripts name these paths.
    shutil.rmtree(OUT)
    promenade(*RENDER.split())
    answers.require_all("a new output directory", fixed_names(files), fixed_names(os_tree.snapshot(OUT)))
