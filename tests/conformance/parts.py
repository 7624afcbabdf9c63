# SPDX-License-Identifier: MIT
"""Provides e2e.test and its images: upstream's if they can be downloaded, and otherwise built here."""
import hashlib
import pathlib
import platform
import re
import shutil
import subprocess
import tarfile
import tempfile
import urllib.error
import urllib.request

import e2e_images
from e2e_images import images
from testrig import TOP
from testrig.commands import run

ARCH = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
RELEASES = images.CACHE / "conformance"
# Specs name these in order to see a pull fail.
UNPULLABLE = re.compile("invalid|authenticated")


class Unavailable(Exception):
    pass


def built_version():
    return re.search(r"k8s.io/kubernetes (v\S+)", (TOP / "tests/cluster/kube/kubernetes-e2e/go.mod").read_text())[1]


def release_of(version):
    """Removes a distribution's suffix, as in v1.34.2+k3s1 or v1.33.5-eks-113cf36."""
    if found := re.match(r"v\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?", version):
        return found[0]
    raise Unavailable(f"'{version}' is not a Kubernetes version")


def download_suite(release):
    """Returns the path of upstream's e2e.test. Raises URLError if it cannot be downloaded."""
    path, url = RELEASES / release / "e2e.test", f"https://dl.k8s.io/release/{release}/kubernetes-test-linux-{ARCH}.tar.gz"
    if path.exists():
        return path
    with urllib.request.urlopen(f"{url}.sha256", timeout=20) as answer:
        digest = answer.read(64).decode(errors="replace")
    path.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryFile(dir=path.parent) as file, urllib.request.urlopen(url, timeout=60) as answer:
        shutil.copyfileobj(answer, file)
        file.seek(0)
        if hashlib.file_digest(file, "sha256").hexdigest() != digest:
            raise Unavailable(f"{url} does not match its SHA-256 digest")
        file.seek(0)
        with tarfile.open(fileobj=file) as archive, path.with_suffix(".part").open("wb") as part:
            shutil.copyfileobj(archive.extractfile("kubernetes/test/bin/e2e.test"), part)
    path.with_suffix(".part").chmod(0o755)
    return path.with_suffix(".part").rename(path)


def find_suite(version, is_offline):
    """Returns the path of e2e.test for that version, and whether it is upstream's binary."""
    release = release_of(version)
    if not is_offline:
        try:
            return download_suite(release), True
        except (urllib.error.URLError, TimeoutError) as error:
            print(f"conformance: cannot download e2e.test {release}: {error}", flush=True)
    if release.split(".")[:2] != built_version().split(".")[:2]:
        raise Unavailable(f"the cluster has Kubernetes {release}, but only e2e.test {built_version()} can be built without a download")
    return images.lab.binaries("e2e") / "e2e.test", False


def list_images(suite):
    return sorted({name for name in run(suite, "--list-images").split() if not UNPULLABLE.search(name)})


def pull(name):
    """Returns the path of an OCI archive, or None."""
    path = RELEASES / "images" / (re.sub("[/:]", "_", name) + ".tar")
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        if subprocess.run(["skopeo", "copy", "--retry-times=2", f"docker://{name}", f"oci-archive:{path}.part"], check=False).returncode:
            return None
        pathlib.Path(f"{path}.part").rename(path)
    return path


def find_images(suite, is_released):
    """Maps the names of the images that the conformance specs use to OCI archives. The cluster's own images are its own build."""
    names = list_images(suite)
    found = {one["image"]: one["path"] for one in images.make(images.lab.binaries()) if one["image"] in names}
    for name in filter(e2e_images.recipe_of, names):
        if path := pull(name) if is_released else e2e_images.build(name, suite.parent):
            found[name] = str(path)
    return found
