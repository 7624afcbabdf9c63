#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The runner of `make conformance`, with a few specs of the real e2e.test on real clusters. Needs root.

usage: test_clusters.py [--prepare]   --prepare only builds e2e.test and its images."""
import os
import pathlib
import shutil
import signal
import sys

import parts
from testrig import TOP, commands, container, tally, wait

RUNNER, OUT = TOP / "tests/conformance/run.py", TOP / "build/test/conformance"
QUICK = ("DNS should provide DNS for the cluster", "Networking Granular Checks: Pods should function for intra-pod communication: http",
         "ConfigMap should be consumable via the environment")
SLOW = "CronJob should not schedule jobs when suspended"


def environment(name, **more):
    return {**os.environ, **dict.fromkeys(("KUBECONFIG", "RESUME", "CLUSTERS"), ""), "PATH": f"{parts.images.lab.binaries()}:{os.environ['PATH']}",
            "OFFLINE": "1", "CONFORMANCE_DIR": OUT / name, **more}


def find_rigs():
    return set(pathlib.Path("/var/tmp").glob("conformance-*"))


def check_both_clusters():
    said = commands.output(RUNNER, env=environment("both", FOCUS="|".join(QUICK)))
    assert said.endswith("promenade: 3 passed, 0 failed, 0 not runnable\nkubeadm: 3 passed, 0 failed, 0 not runnable\nNo spec fails only with Promenade.\n"), said


def find_process(word):
    """The /proc directory of a process that has this argument, or None."""
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if word.encode() in (path / "cmdline").read_bytes().split(b"\0"):
                return path
        except OSError:
            continue
    return None


def check_an_existing_cluster_and_ctrl_c():
    """The cluster of one run, which is busy with a slow spec, is the existing cluster of another."""
    rigs, groups, log = find_rigs(), set(pathlib.Path(container.cgroups()).glob("promenade-*")), OUT / "slow.log"
    process = commands.start(RUNNER, env=environment("slow", FOCUS=SLOW, CLUSTERS="promenade"), log=log, start_new_session=True)
    try:
        wait.until(lambda: commands.tail(log), lambda: "the cluster is ready" in log.read_text(), 600, process=process)
        [rig] = find_rigs() - rigs
        inside = wait.until("e2e.test runs", lambda: find_process(f"--kubeconfig={rig}/kubeconfig"))
        said = commands.output("nsenter", f"--net={inside}/ns/net", RUNNER, env=environment("existing", FOCUS=QUICK[0], KUBECONFIG=rig / "kubeconfig"))
        assert said.endswith("existing: 1 passed, 0 failed, 0 not runnable\n"), said
    finally:
        os.killpg(process.pid, signal.SIGINT)
        process.wait(300)
    assert process.returncode == 1 and "continue with RESUME=1" in log.read_text(), commands.tail(log)
    assert not rig.exists() and rig.name not in commands.run("losetup", "--list")
    # Other suites have machines too, but those have processes.
    left = [path for path in set(pathlib.Path(container.cgroups()).glob("promenade-*")) - groups if "populated 0" in (path / "cgroup.events").read_text()]
    assert not left, left


def main():
    if sys.argv[1:] == ["--prepare"]:
        parts.find_images(*parts.find_suite(parts.built_version(), is_offline=True))
        return
    tally.require(os.geteuid() == 0, "systemd needs root", 2)
    shutil.rmtree(OUT, ignore_errors=True)
    OUT.mkdir(parents=True)
    for check in (check_both_clusters, check_an_existing_cluster_and_ctrl_c):
        tally.call(check.__name__, check)
    tally.finish()


if __name__ == "__main__":
    main()
