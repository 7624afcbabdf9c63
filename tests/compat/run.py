#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The compatibility gate: this build must accept what each release accepted, and open what it stored. Needs root.

releases/NAME holds the corpus of a release. For each part it has PART.tar.xz, the files as that release's agent wrote
them, and PART.json, what that agent answered. A corpus is never recorded again. Its keys protect nothing.

usage: run.py [PART]...            check all releases; the default is every part that needs no Kubernetes
       run.py --record NAME [TREE] add a corpus, from the sources and build/promenade of TREE (this tree)"""
import concurrent.futures
import importlib
import json
import os
import pathlib
import shutil
import sys
import tempfile

from testrig import TOP, namespace, tally
from testrig.commands import run

sys.path += [str(TOP / "tests" / folder) for folder in ("serve", "cluster", "cluster/images", "golden", "install")]
import stage  # noqa: E402

RELEASES = TOP / "tests/compat/releases"
QUICK_PARTS = ("interface", "documents", "node", "node_disks", "rendered", "served")
PARTS = (*QUICK_PARTS, "control_plane", "addons")


def record_part(part, corpus, tree):
    """A part returns None if the release lacks the feature."""
    expected = part.record(tree)
    if expected is not None:
        (corpus / f"{part.__name__}.json").write_text(json.dumps(expected, indent=1, sort_keys=True) + "\n")
        if os.listdir():
            run("tar", "--create", "--xz", "--sparse", "--sort=name", "--numeric-owner", "--file",
                corpus / f"{part.__name__}.tar.xz", *sorted(os.listdir()))


def check_part(part, corpus):
    archive = corpus / f"{part.__name__}.tar.xz"
    if archive.exists():
        run("tar", "--extract", "--numeric-owner", "--file", archive)
    part.check(json.loads((corpus / f"{part.__name__}.json").read_text()))
    stage.check_sanitizers()


def inside(programs, name, corpus, tree=None):
    """Each part runs in an empty directory, on the stage of the serve suite, where `promenade` is the agent under test."""
    part = importlib.import_module(name)
    stage.enter(pathlib.Path(programs))
    if tree:
        record_part(part, pathlib.Path(corpus), pathlib.Path(tree))
    else:
        check_part(part, pathlib.Path(corpus))


def in_namespaces(agent, *arguments):
    with tempfile.TemporaryDirectory(prefix="compat-") as programs:
        stage.install(pathlib.Path(programs), agent)
        is_good, said = namespace.run_again("--inside", programs, *arguments)
    assert is_good, said[-8000:]


def record(name, tree=TOP):
    corpus, tree = RELEASES / name, pathlib.Path(tree).resolve()
    if corpus.exists():
        print(f"{corpus.relative_to(TOP)} exists and is kept: a new release needs a new entry in agent/package/changelog")
        return
    with tempfile.TemporaryDirectory() as partial:
        for part in PARTS:
            in_namespaces(tree / "build/promenade", part, partial, tree)
        shutil.copytree(partial, corpus)
    corpus.chmod(0o755)
    run("chown", "--recursive", f"--reference={RELEASES}", corpus)
    print(f"{corpus.relative_to(TOP)} is new: commit it")


def main(arguments):
    if arguments[:1] == ["--inside"]:
        return inside(*arguments[1:])
    if arguments[:1] == ["--record"]:
        return record(*arguments[1:])
    tally.require(os.geteuid() == 0, "promenade serve needs root")
    agent = os.environ.get("PROMENADE", TOP / "build/host/promenade")
    files = [path for part in arguments or QUICK_PARTS for path in sorted(RELEASES.glob(f"*/{part}.json"))]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda path: tally.call(f"{path.parent.name} {path.stem}", in_namespaces, agent, path.stem, path.parent), files))
    return tally.finish()


if __name__ == "__main__":
    main(sys.argv[1:])
