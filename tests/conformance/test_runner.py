#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The runner of `make conformance`, with scripts in place of e2e.test and kubectl, and a stand-in for the download host."""
import io
import json
import os
import pathlib
import random
import sys
import tarfile
import tempfile

import specs
from results import FAILED, NOT_RUNNABLE, PASSED, Results, find_faults
from testrig import TOP, namespace, os_tree, tally, upstream
from testrig.commands import output

# `outcomes` maps each spec to its state. A spec's namespace is the first word of its name.
SUITE = f"#!{sys.executable}\n" + r"""
import json, os, re, sys, time
if "--list-images" in sys.argv:
    sys.exit(print("registry.k8s.io/absent:1 invalid.registry.k8s.io/invalid/alpine:3.1"))
options = dict(word.partition("=")[::2] for word in sys.argv)
reports, is_dry = [], "--ginkgo.dry-run" in options
for name, state in json.load(open(os.environ["OUTCOMES"])).items():
    if not re.search(options["--ginkgo.focus"], "Kubernetes e2e suite " + name):
        state = "skipped"
    elif not is_dry:
        while not os.path.exists(options["--kubeconfig"] + ".watched"):
            time.sleep(0.02)
        time.sleep(0.2)
        print(name, file=open(os.environ["OUTCOMES"] + ".ran", "a"))
    first, rest = name.split(" ", 1)
    reports.append({"ContainerHierarchyTexts": [first], "LeafNodeText": rest, "LeafNodeType": "It", "State": "passed" if is_dry and state != "skipped" else state,
                    "SpecEvents": [{"Message": f'Destroying namespace "{first}" for this suite.'}]})
json.dump([{"SpecReports": reports}], open(options["--ginkgo.json-report"], "w"))
"""
KUBECTL = r"""#!/bin/sh
case $* in
*/version) echo '{"gitVersion": "v1.30.2+k3s1"}' ;;
*events*-oname) [ ! -e "${1#*=}.forbidden" ] || { echo Forbidden >&2; exit 1; } ;;
*kube-system*) cat "${1#*=}" ;;
*--watch*) printf '%s Failed to pull image "%s": not found\n' pulls registry.k8s.io/absent:1 invalid invalid.registry.k8s.io/invalid/alpine:3.1
	: >"${1#*=}.watched"
	exec sleep 60 ;;
esac
"""
GOOD, BAD, PULLS, INVALID = (f"{name} [Conformance]" for name in ("good (a|b) $HOME.*", "bad one [Serial]", "pulls an image", "invalid image"))


class Cluster:
    def __init__(self, work, server):
        self.work = pathlib.Path(tempfile.mkdtemp(dir=work))
        os_tree.write(self.work, {"kubectl": KUBECTL, "admin.conf": "uid-1", "outcomes.ran": ""})
        with tarfile.open(self.work / "tests.tar.gz", "w:gz") as archive:
            member = tarfile.TarInfo("kubernetes/test/bin/e2e.test")
            member.size = len(SUITE)
            archive.addfile(member, io.BytesIO(SUITE.encode()))
        server.files = {"/v1.30.2/kubernetes-test-linux-": self.work / "tests.tar.gz"}

    def test(self, outcomes, status, **variables):
        """Returns the output, and the specs that have run."""
        os_tree.write(self.work, {"outcomes": json.dumps(outcomes), "outcomes.ran": ""})
        (self.work / "admin.conf.watched").unlink(missing_ok=True)
        said = output(TOP / "tests/conformance/run.py", status=status, env={
            "PATH": os.environ["PATH"], "KUBECONFIG": self.work / "admin.conf", "OUTCOMES": self.work / "outcomes", "XDG_CACHE_HOME": self.work,
            "CONFORMANCE_DIR": self.work / "out", "SSL_CERT_FILE": "/etc/ssl/certs/ca-certificates.crt", **variables})
        return said, set((self.work / "outcomes.ran").read_text().splitlines())


def check_verdicts_and_resuming(cluster, _):
    outcomes = {GOOD: "passed", BAD: "failed", PULLS: "passed", INVALID: "passed", "not a conformance spec": "failed"}
    said, ran = cluster.test(outcomes, 1)
    assert ran == {GOOD, BAD, PULLS, INVALID} and "as released" in said, (ran, said)
    assert f"not runnable: {PULLS}\n" in said and said.endswith("2 passed, 1 failed, 1 not runnable\n"), said
    said, ran = cluster.test({**outcomes, BAD: "passed"}, 1, RESUME="1")
    assert ran == {BAD, PULLS} and said.endswith("3 passed, 0 failed, 1 not runnable (1 passed only when repeated)\n"), (ran, said)
    os_tree.write(cluster.work, {"admin.conf": "uid-2"})
    assert "another build or cluster" in cluster.test(outcomes, 1, RESUME="1")[0]


def check_an_interrupted_spec_has_no_verdict(cluster, _):
    assert cluster.test({GOOD: "passed", INVALID: "interrupted"}, 1)[0].endswith("1 passed, 0 failed, 0 not runnable, 1 not run\n")


def check_mistakes_keep_the_results(cluster, _):
    cluster.test({GOOD: "passed"}, 0)
    for variables, text in (({"FOCUS": "("}, "not a regular"), ({"FOCUS": "nothing"}, "no conformance spec"), ({"PARALLEL": "0"}, "PARALLEL"),
                            ({"RESUME": "yes"}, "0 or 1"), ({"OFFLINE": "1"}, "can be built"), ({"KUBECONFIG": "a:b"}, "one file")):
        said, ran = cluster.test({GOOD: "passed"}, 1, **variables)
        assert text in said and not ran and "Traceback" not in said, said
    assert cluster.test({GOOD: "passed"}, 0, RESUME="1")[1] == set()


def check_a_focus_keeps_other_verdicts(cluster, server):
    outcomes = {GOOD: "passed", INVALID: "passed"}
    cluster.test(outcomes, 0)
    server.files = {}  # the cached e2e.test is enough
    said, ran = cluster.test(outcomes, 0, FOCUS="good")
    assert ran == {GOOD} and "Only the specs that match 'good'" in said, said
    assert cluster.test(outcomes, 0, RESUME="1")[1] == set()


def check_refusals(cluster, _):
    for path, text in (("out/existing/notes", "is not from this command"), ("out/existing/results.json", "is damaged"), ("admin.conf.forbidden", "Forbidden")):
        os_tree.write(cluster.work, {path: "{"})
        said, ran = cluster.test({GOOD: "passed"}, 1)
        assert text in said and not ran and (cluster.work / path).read_text() == "{", said


def check_a_damaged_download_is_not_run(cluster, server):
    server.faults[r"cdn.*\.sha256"] = (200, b"0" * 64)
    said, ran = cluster.test({GOOD: "passed"}, 1)
    assert "does not match" in said and not ran, said


def check_only_the_same_verdict_with_kubeadm_excuses(cluster, _):
    ours, theirs = Results(cluster.work / "a"), Results(cluster.work / "b")
    ours.record({name: (FAILED, "") for name in "abcd"} | {"e": (PASSED, ""), "g": (NOT_RUNNABLE, ""), "h": (NOT_RUNNABLE, "")})
    theirs.record({"a": (FAILED, ""), "b": (PASSED, ""), "c": (NOT_RUNNABLE, ""), "e": (FAILED, ""), "f": (FAILED, ""),
                   "g": (NOT_RUNNABLE, ""), "h": (PASSED, "")})
    assert find_faults("abcdefghi", ours, theirs) == list("bcdfhi")


def check_batches_cover_each_spec_once(*_):
    chance = random.Random(46)
    for count in range(100):
        names = [f"{number} {chance.choice(['[Slow]', ''])}" for number in range(count)]
        batches = specs.split(names)
        assert sorted(name for batch in batches for name in batch) == sorted(names) and all(0 < len(batch) <= specs.BATCH for batch in batches)


def main():
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory() as work:
        server = upstream.start(work)
        for name, check in list(globals().items()):
            if name.startswith("check_"):
                tally.call(name, check, Cluster(work, server), server)
    tally.finish()


if __name__ == "__main__":
    main()
