# SPDX-License-Identifier: MIT
"""A disk that a release has prepared, with its records, journal and saved originals."""
import hashlib
import json
import os
import shutil

import answers
from stage import WORK, promenade
from testrig import os_tree, web

ROOT = WORK / "root"
FILES = {"tool": b"#!/bin/true\n", "cni.tgz": os_tree.plugins_archive()}
OS = {**os_tree.DEBIAN, "usr/lib/systemd/systemd": "#!/bin/true\n", "etc/motd": "the owner's\n"}
HEAD = {"apiVersion": "promenade/v1", "kind": "Role", "name": "node-1", "match": {"serial": answers.SERIAL}}
NOTHING = {"swap": "keep", "pinAddress": False, "engine": {"name": "none"}}
ROLES = {
    "role.yaml": {**HEAD, "serial": 7, "node": {
        "swap": "disabled", "pinAddress": False, "engine": {"name": "docker", "storageDriver": "overlay2"},
        "sysctl": {"vm.max_map_count": "262144"},
        "files": [{"path": "/etc/motd", "content": "prepared\n"}, {"path": "/etc/site/added", "content": "added\n"}],
        "units": [{"name": "site.service", "content": "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n",
                   "enable": True}]},
        "artifacts": [{"url": "http://127.0.0.1/tool", "sha256": hashlib.sha256(FILES["tool"]).hexdigest(),
                       "path": "/usr/local/bin/tool", "mode": "0755"}],
        "cni": {"plugins": {"url": "http://127.0.0.1/cni.tgz", "sha256": hashlib.sha256(FILES["cni.tgz"]).hexdigest()}}},
    "lower.yaml": {**HEAD, "serial": 6, "node": NOTHING},
    "next.yaml": {**HEAD, "serial": 8, "node": NOTHING}}
LINES = ["status --root root", "status --root root --json", "status --root root --svg", "status --root missing",
         "plan --root root role.yaml", "apply --root root lower.yaml"]
# The agent's own files differ between releases, and the modules are those of the running kernel.
OWN = ("etc/promenade", "var/lib/promenade", "var/log", "usr/local/sbin", "lib")


class Downloads(web.Handler):
    def do_GET(self):
        self.reply(200, FILES[self.path[1:]])


def state(root=ROOT):
    return {path: list(seen) for path, seen in os_tree.snapshot(root, OWN).items() if seen[0] != "dir" and "promenade" not in path}


def apply(role, root=ROOT):
    os_tree.write(root, {f"lib/modules/{os.uname().release}/modules.dep": ""})
    promenade("apply", "--root", root, role)
    shutil.rmtree(root / "lib/modules")
    return state(root)


def steps():
    return [step["step"] for step in json.loads(promenade("status", "--root", ROOT, "--json"))["steps"]]


def record(_tree):
    answers.disguise()
    os_tree.write(WORK, {name: json.dumps(role, indent=1) for name, role in ROLES.items()})
    os_tree.write(ROOT, OS)
    original = state()
    with web.Server(Downloads, port=80):
        prepared = apply("role.yaml")
    (ROOT / "usr/local/sbin/promenade").unlink(missing_ok=True)  # megabytes, which the next agent replaces anyway
    copy = shutil.copytree(ROOT, WORK.with_name("copy"), symlinks=True)
    after = apply("next.yaml", copy)
    return {"answers": answers.record(LINES), "steps": steps(), "prepared": prepared,
            "original again": {path: original.get(path) for path in {*original, *prepared} if after.get(path) == original.get(path)}}


def check(expected):
    answers.disguise()
    answers.check(expected["answers"])
    assert steps() == expected["steps"], "the journal is not read whole"
    # Nothing serves the artifacts now. A role that asks for nothing then restores the files that the OS had.
    for role, wanted in (("role.yaml", expected["prepared"]), ("next.yaml", expected["original again"])):
        found = apply(role)
        difference = os_tree.difference({path: found.get(path) for path in wanted}, wanted)
        assert not difference, f"after {role}, found and wanted: {difference}"
