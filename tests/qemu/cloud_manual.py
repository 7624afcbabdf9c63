#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The steps of agent/doc/how-to/cloud-vms.md, from the package on a clean Debian 13: a VM without containerd becomes a Ready control plane.

The cluster file gets the version of the Kubernetes that the tests build, and without KVM longer timeouts.
usage: cloud_manual.py [--prepare]"""
import json
import os
import re
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

import quickstart
from quickstart import accel, artifacts, images, laptop, rig
from testrig import TOP, namespace, tally, upstream
from testrig.commands import run

INPUTS = TOP / "build/cloud-manual.json"


def prepare():
    quickstart.CACHE.mkdir(parents=True, exist_ok=True)
    INPUTS.write_text(json.dumps({**quickstart.build_releases("newest"), "tree": laptop.clean_tree(),
                                  "image": f"{rig.guest_disk('cloud=trixie', 'image=yes')}/disk.raw",
                                  "accel": accel.choose(f"{artifacts.kernel_folder()}/vmlinuz", quickstart.CACHE)}))


def follow_manual(inputs, work):
    file, setup, check = map(textwrap.dedent, re.findall("(?s)```[a-z]+\n(.*?) *```", (TOP / "agent/doc/how-to/cloud-vms.md").read_text())[:3])
    *generate, serve = setup.splitlines()
    logs = laptop.reset(TOP / "build/qemu/cloud-manual")
    laptop.start_network(logs)
    host = laptop.Laptop(inputs["tree"], work, lambda text: print(text, flush=True))
    host.type("sudo apt install ./promenade_*.deb", input="y\n")
    (host.home / "lab.yaml").write_text(file)
    host.edit("^version:.*", f"version: {images.kubeadm_version(Path(inputs['files']['/kubelet']).parent)}")
    if inputs["accel"] != "kvm":
        host.edit("^serve:$", "\n".join(reversed(quickstart.EMULATION.values())).partition("\n  cmdline")[0])
    upstream.start(work, host.root).publish(inputs["files"], inputs["images"])
    for line in generate:
        host.type(line)
    terminal = host.serve(serve)

    quickstart.make_stock_image(inputs["image"], work, work / "vm.qcow2")
    run("qemu-img", "resize", work / "vm.qcow2", "32G")
    run(TOP / "cloud-init/seed.sh", f"OUT={work}/seed", f"USER_DATA={host.home}/cp-01.txt", "INSTANCE=i-1")
    seed = ["-drive", f"if=none,id=seed,file={work}/seed.img,format=raw,readonly=on", "-device", "virtio-blk-pci,drive=seed"]
    speed = {"accel": "kvm"} if inputs["accel"] == "kvm" else {"accel": "paced", "cpus": 1}
    with laptop.Server(logs, lambda text: print(f"    console: {text}", flush=True), disk=f"{work}/vm.qcow2", memory_mib=4096, extra=seed, **speed) as console:
        host.answer(quickstart.read_code(terminal, console))
        terminal.says("The cluster is up", unless="HELD")
        assert re.search(r"cp-01 +Ready +control-plane", host.type(check.strip()))


def main():
    if not namespace.is_entered():
        prepare()
    if sys.argv[1:] == ["--prepare"]:
        return 0
    tally.require(os.geteuid() == 0, "the package is installed as root")
    if namespace.is_entered():
        tally.call("the manual's steps give a Ready node", follow_manual, json.loads(INPUTS.read_text()), Path(sys.argv[1]))
        tally.finish()
    with tempfile.TemporaryDirectory(prefix="cloud-manual-", dir="/var/tmp") as work:
        return subprocess.call([TOP / "tests/rig/confine.sh", *namespace.new("mount", "proc"), sys.executable, "-B", __file__, work],
                               env={**os.environ, namespace.ENTERED: namespace.PROGRAM})


if __name__ == "__main__":
    sys.exit(main())
