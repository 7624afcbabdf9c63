# SPDX-License-Identifier: MIT
"""The warnings about unknown flags, against the real binaries. After an update of those, record their flags with
agent/site/change/flag_table.py "$(tests/cluster/kube/build.sh)"."""
import json
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import unittest

import lab
from testrig import TOP

sys.path.append(str(pathlib.Path(TOP, "agent/site/change")))
import flag_table  # noqa: E402  (not installed)

KEYS = {"etcd": "etcd", "kube-apiserver": "apiServer", "kube-controller-manager": "controllerManager", "kube-scheduler": "scheduler", "kubelet": None}
CANARY = "versoin"


def typos(name, chance):
    """A letter that is missing, doubled, replaced or swapped, a missing last letter, and a missing last word."""
    at = chance.randrange(len(name))
    head, letter, tail = name[:at], name[at], name[at + 1:]
    return {head + tail, head + 2 * letter + tail, head + chance.choice("aeinorst") + tail, head + tail[:1] + letter + tail[1:], name[:-1],
            name.rpartition("-")[0]}


def validate(program, release, names):
    """{flag: remedy} of the warnings. Flags that a cluster file may not set are left out."""
    args = dict.fromkeys([CANARY, *names], "24")
    cluster = {"version": "1.34.2" if program == "etcd" else "1.{}.{}".format(*release), "archives": [],
               "machines": [{"name": "cp", "role": "control-plane", "match": {"serial": "A"}}],
               **({"images": {"etcd": "registry.example/etcd:3.{}.{}".format(*release)}} if program == "etcd" else {}),
               **({KEYS[program]: {"extraArgs": args}} if KEYS[program] else {"defaults": {"node": {"kubelet": {"extraArgs": args}}}})}
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump(cluster, file)
        file.flush()
        said = subprocess.run([pathlib.Path(TOP, "build/host/promenade"), "validate", file.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False).stdout
    if denied := set(re.findall(r"'([a-z0-9-]+)' is not allowed", said)) & set(names):
        return validate(program, release, set(names) - denied)
    found = dict(re.findall(r"unknown flag '(.*?)', .* does not start: (.*)", said))
    assert found.pop(CANARY, None), said
    return found


def warnings(program, release, names):
    names = sorted(names)
    return {name: remedy for at in range(0, len(names), 120) for name, remedy in validate(program, release, names[at:at + 120]).items()}


class Flags(unittest.TestCase):
    def test_real_flags_and_typos(self):
        for program in KEYS:
            with self.subTest(program):
                binary, chance = lab.binaries() / program, random.Random(1)
                release, real = flag_table.version_of(binary), flag_table.flags_of(binary)
                self.assertGreater(len(real), 40)
                self.assertEqual(warnings(program, release, real), {})

                # The table tolerates some flags of other versions.
                known = real.union(*(flags for _, flags in flag_table.read_table()[program].values()))
                wrong = {typo for name in sorted(real) for typo in typos(name, chance) if re.fullmatch("[a-z][a-z0-9-]{0,62}", typo)} - known - {CANARY}
                self.assertEqual(set(warnings(program, release, wrong)), wrong)
                self.assertEqual([name for name in chance.sample(sorted(wrong), 3) if flag_table.accepts(binary, name)], [])

    def test_the_table_has_the_newest_versions(self):
        for program, releases in flag_table.read_table().items():
            self.assertGreaterEqual(max(releases), flag_table.version_of(lab.binaries() / program)[0], program)
