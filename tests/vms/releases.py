#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Fills a rig's cache where Kubernetes' download hosts are out of reach. The programs are the release builds of Debian and
conda-forge, and only the others are compiled. A stand-in serves them to the real `serve` under their usual URLs."""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from testrig import TOP, namespace, upstream
from testrig.commands import run

sys.path += [str(TOP / name) for name in ("qemu", "tests/cluster/images")]
import artifacts  # noqa: E402
import images  # noqa: E402
from vms import downloads  # noqa: E402

CONDA_VERSION = "1.34.3"
TOP_CACHE = images.CACHE / "rig-built"  # apart from the user's own, because these are not the files that their names say


def compile_set(name):
    return Path(subprocess.check_output([TOP / "tests/cluster/kube/build.sh", name], text=True).strip())


def fetch_from_conda():
    """Returns the directory of Kubernetes' programs, or None."""
    prefix = TOP_CACHE / f"conda-{CONDA_VERSION}"
    if not (prefix / "complete").exists():
        if not shutil.which("micromamba"):
            return None
        shutil.rmtree(prefix, ignore_errors=True)
        if subprocess.call(["micromamba", "create", "--quiet", "--yes", "--no-deps", "--override-channels", "--channel=conda-forge", f"--prefix={prefix}",
                            *(f"kubernetes-{part}={CONDA_VERSION}" for part in ("server", "node", "client"))], stdout=sys.stderr):
            return None
        (prefix / "complete").touch()
    return prefix / "bin"


def pack(archive, directory, *members):
    run("tar", "-C", directory, "--dereference", "-czf", archive, *members)
    return archive


def list_downloads(work, sources, debian):
    """The files by a pattern of their URL, and the image archives by name."""
    programs = work / "bin"
    programs.mkdir()
    for path in (path for source in sources for path in source.iterdir()):
        if not os.path.lexists(programs / path.name):
            (programs / path.name).symlink_to(path)
    files = {"/kubelet": programs / "kubelet", "/kubectl": programs / "kubectl", r"/runc\.": next(debian["runc"].glob("usr/*bin/runc")),
             "/cni-plugins": pack(work / "cni.tgz", debian["containernetworking-plugins"] / "usr/lib/cni", "bridge", "host-local", "loopback", "portmap"),
             "/crictl-": pack(work / "crictl.tgz", programs, "crictl"),
             "/containerd-static-": pack(work / "containerd.tgz", work, "bin/containerd", "bin/ctr", "bin/containerd-shim-runc-v2")}
    return {"version": images.kubeadm_version(programs).removeprefix("v"), "files": {pattern: str(path) for pattern, path in files.items()},
            "images": {one["image"]: str(one["path"]) for one in images.make(programs, out=work / "images", compress="none")}}


def download(work, inputs):
    """Runs in namespaces in which the download hosts are the stand-in. skopeo keeps files in both directories."""
    run("sh", "-ec", "ip link set lo up; mount -t tmpfs none /run; mount -t tmpfs none /var/lib")
    upstream.start(work).publish(inputs["files"], inputs["images"])
    (work / "fetch.yaml").write_text(json.dumps({"version": inputs["version"], "machines": [], "serve": {"address": "127.0.0.1", "runtime": True}}))
    run(TOP / "build/promenade", "serve", "--write", work / "fetch.yaml", env={"PATH": os.environ["PATH"]})


def prepare():
    """Returns the cache directory for `promenade rig up`, and the version of Kubernetes that it has."""
    TOP_CACHE.mkdir(parents=True, exist_ok=True)
    # The agent configures containerd for the version in its URL, and Debian has an older one.
    sources = [fetch_from_conda() or compile_set("previous"), compile_set("unpackaged")]
    debian = {name: Path(artifacts.package_tree(name)) for name in ("runc", "containernetworking-plugins")}
    recipe = f"{sources} {debian}".encode() + b"".join(path.read_bytes() for path in (
        Path(__file__), Path(images.__file__), TOP / "agent/kube/assets/versions.h"))
    cache = TOP_CACHE / hashlib.sha256(recipe).hexdigest()[:12]
    if not cache.exists():
        with tempfile.TemporaryDirectory(dir=TOP_CACHE) as name:
            work = Path(name)
            run(*namespace.new("user", "net", "mount"), sys.executable, "-B", __file__, work, json.dumps(list_downloads(work, sources, debian)))
            downloads.share(work / "fetch/artifacts", work / "cache")
            for old in TOP_CACHE.glob("[0-9a-f]" * 12):
                shutil.rmtree(old)
            (work / "cache").rename(cache)
    return cache, re.sub("kubelet-v", "", next(cache.glob("kubelet-v*")).name)


if __name__ == "__main__":
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if sys.argv[1:]:
        download(Path(sys.argv[1]), json.loads(sys.argv[2]))
    else:
        print(*prepare())
