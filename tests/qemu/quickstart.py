#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The tutorial, from the built packages: three commands, a VM with an old OS, and a pod behind a Service.

The commands run on a clean Debian 13 in a private network, which needs root or sudo. Kubernetes' releases are downloaded
beforehand if they can be reached. Otherwise they are built from source, and a stand-in serves them under their usual URLs."""
import argparse
import base64
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from testrig import TOP, manual, namespace, tally, upstream, wait
from testrig.commands import run

sys.path += [str(TOP / name) for name in ("qemu", "tests/cluster/images")]
import accel  # noqa: E402
import artifacts  # noqa: E402
import images  # noqa: E402
import laptop  # noqa: E402
import machine  # noqa: E402
import rig  # noqa: E402
from scenario import Terminal  # noqa: E402
from sealing import CODE  # noqa: E402
from vms.cluster_file import EMULATED, EMULATED_CMDLINE, EMULATED_NODE  # noqa: E402

sys.path.append(str(TOP / "tests/serve"))
from browser import Browser  # noqa: E402

CACHE = images.CACHE / "quickstart"
SET_UP, ADOPT, (GET_NODES, *DEPLOY, REQUEST) = manual.tutorial()
EMULATION = {
    "^serve:$": "".join(f"{key}: {json.dumps(value)}\n" for key, value in EMULATED.items()) + f"serve:\n  cmdline: {EMULATED_CMDLINE}",
    "^defaults:$": f"defaults:\n  node: {json.dumps(EMULATED_NODE)}"}


def fetch_releases():
    """Returns the directory of downloads, or None if Kubernetes' download host cannot be reached."""
    if subprocess.call(["curl", "--silent", "--fail", "--location", "--max-time", "20", "--output", os.devnull, "https://dl.k8s.io/release/stable.txt"]):
        return None
    agent, file = TOP / "build/promenade", CACHE / "fetch.yaml"
    file.unlink(missing_ok=True)
    run(agent, "new", file)
    file.write_text(re.sub("nodeOS: true.*", "runtime: true\n  address: 127.0.0.1", file.read_text()).partition("defaults:")[0] + "machines: []\n")
    subprocess.check_call([agent, "serve", "--write", file], stdin=subprocess.DEVNULL)
    return str(CACHE / "fetch/artifacts")


def build_releases(kubernetes="previous"):
    """Returns the files by a pattern of their URL, and the image archives by name."""
    kube, runtime, cni = (Path(subprocess.check_output([TOP / "tests/cluster/kube/build.sh", name], text=True).strip())
                          for name in (kubernetes, "runtime", "cni"))

    def pack(name, directory, *members):
        archive = CACHE / f"{name}-{runtime.parent.name}-{cni.parent.name}.tar.gz"
        if not archive.exists():
            CACHE.mkdir(parents=True, exist_ok=True)
            run("tar", "-C", directory, "-czf", f"{archive}.part", *members)
            os.rename(f"{archive}.part", archive)
        return archive
    files = {"/kubelet": kube / "kubelet", "/kubectl": kube / "kubectl", r"/runc\.": runtime / "runc",
             "/cni-plugins": pack("cni", cni, "."), "/crictl-": pack("crictl", runtime, "crictl"),
             "/containerd-static-": pack("containerd", runtime.parent, "bin/containerd", "bin/ctr", "bin/containerd-shim-runc-v2")}
    return {"files": {pattern: str(path) for pattern, path in files.items()},
            "images": {one["image"]: str(one["path"]) for one in images.make(kube, compress="none")}}


def build_busybox():
    image, path = images.busybox_image(), CACHE / "busybox.tar"
    images.archive(path, "docker.io/library/" + re.search(r"--image=(\S+)", DEPLOY[0])[1], image, images.layer(image, None), "gzip")
    return str(path)


def prepare(options):
    """Everything that needs a network, as the calling user."""
    CACHE.mkdir(parents=True, exist_ok=True)
    released = None if options.built else fetch_releases()
    print("Using Kubernetes' releases." if released else "Using Kubernetes built from source.", flush=True)
    return {**({"released": released} if released else build_releases()), "busybox": build_busybox(),
            "old": f"{rig.guest_disk('cloud=trixie', 'image=yes')}/disk.raw",
            "accel": accel.choose(f"{artifacts.kernel_folder()}/vmlinuz", CACHE)}


def make_stock_image(source, work, target):
    """The rig's cloud image has containerd, which published ones lack."""
    run("cp", "--sparse=always", source, work / "stock.raw")
    paths = ("usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/bin/ctr", "usr/bin/runc", "usr/sbin/runc", "etc/containerd/config.toml",
             "usr/lib/systemd/system/containerd.service", "etc/systemd/system/multi-user.target.wants/containerd.service")
    run("debugfs", "-w", "-f", "-", f"{work}/stock.raw?offset={128 << 20}", input="".join(f"rm /{path}\n" for path in paths))
    run("qemu-img", "convert", "-O", "qcow2", work / "stock.raw", target)


def adopt_on_page(host, terminal, console, decisions):
    with Browser(laptop.HOST, host.home / "lab", host.root.parent) as browser:
        browser.shows("ext4", "#candidates")
        for selector, decision in (("#approve", "approve erasing"), ("#adopt-button", "accept name, role and disk")):
            browser.value(f"document.querySelector('{selector}').click()")
            decisions.append(decision)
        browser.shows("Added 1 machine")
        code = read_code(terminal, console)
        browser.shows("Release the keys")
        browser.value(f"byId('code').value = '{code}'; byId('release').requestSubmit()")
        decisions.append("type the console's code")
        browser.shows("The code is right")


def adopt_in_terminal(host, terminal, console, decisions):
    def decide(line):
        host.answer(line)
        decisions.append(line)
    terminal.says(f"for example: {ADOPT}")
    decide(ADOPT)
    terminal.says("ERASES.*ext4")
    decide("erase")
    decide(read_code(terminal, console))


def read_code(terminal, console):
    terminal.says("asks for the cluster's keys", unless="HELD")
    return console.says(CODE.pattern)[1]


def check_service(host, inputs):
    """The VM has no internet access, so the tutorial's image is imported for it."""
    host.ssh("base64 -d | $(dirname $(readlink /proc/$(pidof containerd)/exe))/ctr -n k8s.io images import -", input=base64.b64encode(Path(inputs["busybox"]).read_bytes()).decode())
    wait.until("CoreDNS is ready", lambda: '"readyReplicas"' in host.run(
        GET_NODES.replace("nodes", "--raw /apis/apps/v1/namespaces/kube-system/deployments/coredns"), status=None), 3600, pause=20)
    for command in DEPLOY:
        host.type(command)
    wait.until("the Service answers", lambda: host.type(REQUEST, status=None).startswith("hello-"), 600, pause=10)


def check_tools(host):
    said = host.ssh("crictl version && readlink /proc/$(pidof containerd)/exe && kubectl get --raw /version")
    assert re.search(r"RuntimeVersion: +v?2\.[^/]*/opt/promenade/(.|\n)*gitVersion", said), said


def set_up(options, inputs, host, work):
    """Returns the stand-in for the download hosts, if there is one."""
    install, new, _ = SET_UP
    host.type(install, input="y\n")
    host.type(new)
    if options.stock:
        make_stock_image(inputs["old"], work, host.home / "cloud.qcow2")
        host.edit("nodeOS: true", "image: cloud.qcow2")
    for old, text in EMULATION.items() if inputs["accel"] != "kvm" else ():
        host.edit(old, text)
    if "released" in inputs:
        shutil.copytree(inputs["released"], host.home / "lab/artifacts")
        return None
    server = upstream.start(work, host.root)
    server.publish(inputs["files"], inputs["images"])
    return server


def used_server(inputs, work):
    machine.make_overlay(inputs["old"], work / "server.qcow2")
    run("qemu-img", "resize", work / "server.qcow2", "32G")
    speed = {"accel": "kvm"} if inputs["accel"] == "kvm" else {"accel": "paced", "cpus": 1}
    return {"disk": f"{work}/server.qcow2", "memory_mib": 4096, **speed}


def follow_tutorial(options, inputs, work):
    screen, began, decisions = Terminal(False), time.monotonic(), []
    logs = laptop.reset(TOP / "build/qemu" / ("quickstart-stock" if options.stock else "quickstart"))
    laptop.start_network(logs)
    host = laptop.Laptop(inputs["tree"], work, lambda text: screen.line(None, text))
    set_up(options, inputs, host, work)
    terminal = host.serve(SET_UP[-1])
    with laptop.Server(logs, lambda text: screen.line(None, f"    console: {text}"), **used_server(inputs, work)) as console:
        console.says("step=role")
        terminal.says("new machine 1 ")
        (adopt_in_terminal if options.stock else adopt_on_page)(host, terminal, console, decisions)
        command = terminal.says("The cluster is up.*type: (.*)", unless="HELD")[1]
        figures = f"{len(host.typed)} commands, {len(decisions)} decisions ({'; '.join(decisions)}), {time.monotonic() - began:.0f} s to Ready"
        tally.add("the printed command is the tutorial's", command.replace(f"/{laptop.HOME}/", "") != GET_NODES and command)
        tally.add("the printed command lists the node", not re.search(r"node-01 +Ready +control-plane", host.type(command)) and "it does not")
        tally.call("a pod answers behind a Service", check_service, host, inputs)
        tally.call("crictl and kubectl work on the node", check_tools, host)
        host.type(command.replace("nodes", "pods --all-namespaces"))
    print(f"{figures}, {time.monotonic() - began:.0f} s in all")


def main(parser, follow, get_inputs=prepare):
    parser.add_argument("--stock", action="store_true", help="install a cloud image without containerd, and adopt in the terminal")
    parser.add_argument("--built", action="store_true", help="do not try Kubernetes' download hosts")
    parser.add_argument("--prepare", action="store_true", help="only download or build")
    parser.add_argument("--inputs", type=json.loads, help=argparse.SUPPRESS)
    options = parser.parse_args()
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if namespace.is_entered():
        follow(options, options.inputs, Path(options.inputs["work"]))
        tally.finish()
    again = [sys.executable, "-B", *sys.argv, "--inputs"]
    inputs = options.inputs or get_inputs(options)
    if options.prepare:
        return 0
    if os.geteuid():
        return subprocess.call(["sudo", *again, json.dumps(inputs)])
    with tempfile.TemporaryDirectory(prefix="quickstart-", dir="/var/tmp") as work:
        try:
            return subprocess.call([TOP / "tests/rig/confine.sh", *namespace.new("mount", "proc"), *again,
                                    json.dumps({**inputs, "tree": laptop.clean_tree(), "work": work})],
                                   env={**os.environ, namespace.ENTERED: namespace.PROGRAM})
        finally:
            run("chown", "-Rh", f"--reference={TOP}/build", TOP / "build/qemu", status=None)


if __name__ == "__main__":
    sys.exit(main(argparse.ArgumentParser(description=__doc__), follow_tutorial))
