# SPDX-License-Identifier: MIT
"""A stand-in for the download hosts and registries that `promenade serve` uses by default, with fault injection.
It needs network and mount namespaces of its own."""
import gzip
import hashlib
import json
import pathlib
import re
import tarfile
import threading
import time

from . import versions, web, x509
from .commands import run

HOSTS = ("dl.k8s.io", "github.com", "get.helm.sh", "registry.k8s.io", versions.FLANNEL.partition("/")[0], "cdn.example", "mirror.example")
OCI = "application/vnd.oci.image."


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def describe(kind, data):
    return {"mediaType": OCI + kind, "digest": digest(data), "size": len(data)}


# Every image is this one, whose layer is an empty tar archive.
LAYER = gzip.compress(bytes(1024), mtime=0)
CONFIG = json.dumps({"os": "linux", "architecture": "amd64", "rootfs": {"type": "layers", "diff_ids": [digest(bytes(1024))]}}).encode()
MANIFEST = json.dumps({"schemaVersion": 2, "mediaType": OCI + "manifest.v1+json", "config": describe("config.v1+json", CONFIG),
                       "layers": [describe("layer.v1.tar+gzip", LAYER)]}).encode()


class Handler(web.Handler):
    def answer(self, url):
        if re.search(self.server.absent, url):
            return 404, {"Content-Type": "application/json"}, b'{"errors": [{"code": "MANIFEST_UNKNOWN", "message": "manifest unknown"}]}'
        if "/manifests/" in url or self.path == "/v2/":
            manifest = self.server.manifests.get(url) or self.server.blobs.get(url.rpartition("/")[2], self.server.manifest)
            return 200, {"Content-Type": json.loads(manifest)["mediaType"]}, manifest
        if not url.startswith("cdn.example"):
            return 307, {"Location": f"https://cdn.example{self.path}"}, b""
        file = next((path for pattern, path in self.server.files.items() if re.search(pattern, url)), None)
        data = pathlib.Path(file).read_bytes() if file else self.server.blobs.get(url.rpartition("/")[2], LAYER)
        if suffix := re.search(r"\.sha256(sum)?$", url):
            if bool(suffix[1]) != bool(re.search(r"/containerd-static-|/helm-v|/runc\.sha", url)):
                return 404, {}, b""
            data = digest(data).removeprefix("sha256:").encode()
        if url.endswith("/runc.sha256sum"):
            data = b"-----BEGIN PGP SIGNED MESSAGE-----\n\n%s  runc.arm64\n%s  runc.amd64\n" % (b"0" * 64, data)
        return 200, {}, data

    def do_GET(self):
        url = self.headers["Host"] + self.path
        self.server.asked.append((time.monotonic(), url))
        for pattern, gate in list(self.server.gates.items()):
            if re.search(pattern, url):
                gate.wait()
        fault = self.server.faults.pop(next((one for one in list(self.server.faults) if re.search(one, url)), None), None)
        status, headers, body = (503, {"Retry-After": fault}, b"") if isinstance(fault, int) else self.answer(url)
        if isinstance(fault, tuple):
            (status, body), headers = fault, {}
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[:-5] if fault == "cut" else body)


class Server(web.Server):
    def hold(self, pattern):
        """Requests for such URLs get no answer until the returned event is set."""
        return self.gates.setdefault(pattern, threading.Event())

    def index(self, **manifests):
        """An image with a manifest for each architecture."""
        self.blobs.update({digest(one): one for one in manifests.values() if one})
        return json.dumps({"schemaVersion": 2, "mediaType": OCI + "index.v1+json", "manifests": [
            {**describe("manifest.v1+json", one), "platform": {"os": "linux", "architecture": arch}} for arch, one in manifests.items() if one]}).encode()

    def publish(self, files, images, arch=None):
        """Serves real files, by a pattern of their URL, and real images, from their OCI archives. With arch, the images
        are added to those of amd64."""
        self.files = files
        for name, path in images.items():
            with tarfile.open(path) as archive:
                self.blobs.update({f"sha256:{one.name[-64:]}": archive.extractfile(one).read() for one in archive if one.isfile()})
                manifest = json.load(archive.extractfile("index.json"))["manifests"][0]["digest"]
            url = name.replace("/", "/v2/", 1).replace(":", "/manifests/")
            self.manifests[url] = self.index(amd64=self.manifests.get(url), **{arch: self.blobs[manifest]}) if arch else self.blobs[manifest]


def start(folder, root="/"):
    """Makes the system at root resolve and trust the hosts. The server's `absent` is a pattern of URLs that do not
    exist. `faults` maps a pattern to what its first request gets: "cut", (status, body), or a 503 with that Retry-After."""
    certificate = x509.create(f"{folder}/upstream-hosts", names=",".join(f"DNS:{host}" for host in HOSTS))
    for path, text in (("etc/hosts", f"127.0.0.1 localhost\n127.0.0.2 {' '.join(HOSTS)}\n"),
                       ("etc/ssl/certs/ca-certificates.crt", certificate.text())):
        own, target = pathlib.Path(folder, path.replace("/", "-")), pathlib.Path(root, path)
        own.write_text(text)
        if not target.exists():
            target.touch()
        run("mount", "--bind", own, target)
    server = Server(Handler, "127.0.0.2", 443, pem=certificate.pem)
    vars(server).update(absent="^$", faults={}, gates={}, asked=[], files={}, manifest=MANIFEST, manifests={}, blobs={digest(CONFIG): CONFIG})
    return server
