#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`make demo-cluster`: brings up a rig, and runs the tutorial's pod behind a Service. The rig is left running."""
import os
import shlex
import subprocess
import sys
import time

import releases
from testrig import TOP, manual, versions, wait
from vms import state

RIG = state.Rig("demo")
_, _, (GET_NODES, *DEPLOY, REQUEST) = manual.tutorial()


def reaches_downloads():
    return not subprocess.call(["curl", "--silent", "--fail", "--location", "--max-time", "20", "--output", os.devnull,
                                "https://dl.k8s.io/release/stable.txt"])


def without_registry(line):
    """The flannel image that is built here has BusyBox, and every node has that image."""
    return line.replace("busybox:1.37 -- ", f"{versions.FLANNEL} -- busybox ")


def type_line(line, **more):
    line = line.replace("sudo lab/kubectl", "kubectl")
    print(f"$ {line}", flush=True)
    env = {**os.environ, "KUBECONFIG": str(RIG.kubeconfig), "PATH": f"{RIG.directory}/bin:{TOP}/build:{os.environ['PATH']}"}
    return subprocess.run(shlex.split(line), env=env, text=True, check=False, **more)


def is_answered():
    said = type_line(REQUEST, stdout=subprocess.PIPE).stdout
    print(said, end="")
    return said.startswith("hello-")


def main():
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    began, up, deploy = time.monotonic(), f"promenade rig up --name {RIG.name}", DEPLOY
    if not reaches_downloads():
        print("Kubernetes' download hosts are out of reach, so its programs come from Debian, conda-forge or their sources.", flush=True)
        cache, version = releases.prepare()
        up, deploy = f"{up} --no-internet --version {version} --cache {shlex.quote(str(cache))}", list(map(without_registry, DEPLOY))
    for line in (RIG.command("down"), up, GET_NODES, *deploy):
        if status := type_line(line).returncode:
            return status
    wait.until("the Service answers", is_answered, 600, pause=10)
    print(f"A pod has answered behind a Service, after {time.monotonic() - began:.0f} s. The rig is still running. To use it:\n"
          f"  export KUBECONFIG={RIG.kubeconfig} PATH={RIG.directory}/bin:$PATH\nTo remove it:\n  build/{RIG.command('down')}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
