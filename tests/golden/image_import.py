# SPDX-License-Identifier: MIT
"""Archives of images as people have them: what the agent keeps of them is imported by real containerds, by the
script that the agent leaves on the node. For engines.py."""
import gzip
import hashlib
import io
import json
import os
import pathlib
import subprocess
import tarfile
import tempfile

from testrig import namespace, os_tree, tally, web

AGENT = pathlib.Path(__file__).resolve().parents[2] / "build/host/promenade"
OCI = "application/vnd.oci.image."
ROLE = """apiVersion: promenade/v1
kind: Role
name: w1
node: {{swap: keep, installAgent: false, pinAddress: false, engine: {{name: containerd}}}}
cluster:
  action: none
  archives:
{archives}
"""
# $1 the node's folder. Three runs: the second one has nothing to do, and the list of the third lacks an image.
IMPORT = """
mount --bind "$1/var/lib/promenade" /mnt
for d in /var/lib /run /opt; do mount -t tmpfs none "$d"; done
mkdir /var/lib/promenade && mount --move /mnt /var/lib/promenade
printf 'version = 2\\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\\n' >/run/config.toml
containerd --config /run/config.toml >/run/log 2>&1 &
for i in $(seq 300); do [ ! -S /run/containerd/containerd.sock ] || break; sleep 0.1; done
sh "$1/etc/promenade/import-images" >&2
sh "$1/etc/promenade/import-images" >&2
ctr -n k8s.io images check
grep -v /plain: /var/lib/promenade/images/list >/run/list && mount --bind /run/list /var/lib/promenade/images/list
sh "$1/etc/promenade/import-images" >&2
ctr -n k8s.io images ls | grep -v pinned=pinned | sed '1d; s/ .*//; s/^/not pinned: /' >&2
kill $!
wait
"""


def pack(files):
    """A tar archive; a value that is text is a link's target."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            if isinstance(data, str):
                entry.type, entry.linkname = tarfile.SYMTYPE, data
                tar.addfile(entry)
            else:
                entry.size, entry.mode = len(data), 0o755
                tar.addfile(entry, io.BytesIO(data))
    return out.getvalue()


def squeeze(data, *command):
    return subprocess.run(command, input=data, stdout=subprocess.PIPE, check=True).stdout


class Layout:
    """An OCI image layout that grows; files are its members."""

    def __init__(self):
        self.index = []
        self.files = {"oci-layout": b'{"imageLayoutVersion":"1.0.0"}'}

    def blob(self, kind, data, **more):
        data = data if isinstance(data, bytes) else json.dumps(data).encode()
        digest = hashlib.sha256(data).hexdigest()
        self.files["blobs/sha256/" + digest] = data
        return {"mediaType": OCI + kind, "digest": "sha256:" + digest, "size": len(data), **more}

    def manifest(self, text, arch="amd64", command=("gzip", "-nc"), kind="layer.v1.tar+gzip"):
        layer = pack({"usr/bin/tool": text.encode()})
        config = {"architecture": arch, "os": "linux", "config": {},
                  "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}
        return self.blob("manifest.v1+json", {
            "schemaVersion": 2, "mediaType": OCI + "manifest.v1+json",
            "config": self.blob("config.v1+json", config),
            "layers": [self.blob(kind, squeeze(layer, *command))]})

    def name(self, descriptor, name):
        self.index.append({**descriptor, "annotations": {"io.containerd.image.name": f"a.example/{name}:1"}})
        return self

    def without(self, *names):
        return pack({name: data for name, data in self.members().items() if name not in names})

    def members(self):
        return {**self.files, "index.json": json.dumps({"schemaVersion": 2, "manifests": self.index}).encode()}

    def pack(self):
        return pack(self.members())


def one(name, **more):
    layout = Layout()
    return layout.name(layout.manifest(name, **more), name)


def docker_save():
    """Up to 24: a layer that comes again is a link."""
    layer = pack({"usr/bin/tool": b"docker"})
    config = json.dumps({"architecture": "amd64", "os": "linux", "config": {}, "rootfs": {
        "type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}).encode()
    return pack({"two/layer.tar": "../one/layer.tar", "one/layer.tar": layer, "c.json": config,
                 "manifest.json": json.dumps([{"Config": "c.json", "RepoTags": ["a.example/docker:1"],
                                               "Layers": ["two/layer.tar"]}]).encode()})


def one_platform_of_two():
    """`docker pull`, then `docker save`, with containerd's store; buildx adds the attestation."""
    layout = Layout()
    here = {**layout.manifest("platforms"), "platform": {"architecture": "amd64", "os": "linux"}}
    kept = dict(layout.files)
    others = [{**layout.manifest("x", arch), "platform": {"architecture": arch, "os": os_name}}
              for arch, os_name in (("arm64", "linux"), ("unknown", "unknown"))]
    layout.files = kept
    return layout.name(layout.blob("index.v1+json", {
        "schemaVersion": 2, "mediaType": OCI + "index.v1+json", "manifests": [*others, here]}), "platforms").pack()


def lost_layer():
    """`docker save` of an image whose layers another one has brought. The other image is whole."""
    layout = one("lost")
    layer = json.loads(layout.files[f"blobs/sha256/{layout.index[0]['digest'][7:]}"])["layers"][0]
    layout.name(layout.manifest("neighbour"), "neighbour")
    return layout.without("blobs/sha256/" + layer["digest"][7:])


# Archive, the images that containerd has of it, and what a person is told.
CASES = (
    (one("plain").pack(), ["plain"], None),
    (gzip.compress(one("gzip").pack()), ["gzip"], None),
    (squeeze(one("zstd").pack(), "zstd", "-qc"), ["zstd"], None),
    (squeeze(one("xz").pack(), "xz", "-c"), ["xz"], None),
    (squeeze(one("bzip2").pack(), "bzip2", "-c"), ["bzip2"], None),
    (one("zstd-layer", command=("zstd", "-qc"), kind="layer.v1.tar+zstd").pack(), ["zstd-layer"], None),
    (docker_save(), ["docker"], None),
    (one_platform_of_two(), ["platforms"], None),
    (lost_layer(), ["neighbour"], "of image 'a.example/lost:1'; pull that image again"),
    (one("arm", arch="arm64").pack(), [], "'a.example/arm:1' is not for linux/amd64"),
    (one("folder").without("oci-layout"), [], "tar -C FOLDER -cf FILE ."),
    (one("short").pack()[:2500], [], "or cut short"),
    (gzip.compress(one("short").pack())[:500], [], "or cut short"),
)


class Archives(web.Handler):
    def do_GET(self):
        self.reply(200, CASES[int(self.path[1:])][0])


def apply(node):
    """What the agent says of all archives."""
    os_tree.write(node, {"etc/containerd": None, "usr/bin": None, "etc/os-release": os_tree.MINIMAL["etc/os-release"]})
    with web.Server(Archives) as server:
        lines = [f'    - {{url: "{server.base}/{i}", '
                 f'sha256: "{hashlib.sha256(case[0]).hexdigest()}"}}' for i, case in enumerate(CASES)]
        (node / "role.yaml").write_text(ROLE.format(archives="\n".join(lines)))
        done = subprocess.run([AGENT, "apply", "--root", node, node / "role.yaml"], capture_output=True, text=True)
    if done.returncode:
        raise AssertionError(done.stdout + done.stderr)
    return done.stdout + done.stderr


def check_words(said):
    missing = [words for _, _, words in CASES if words and words not in said]
    if missing:
        raise AssertionError(f"{missing} not in {said}")


def check_import(tree, node):
    done = subprocess.run([*namespace.new("mount"), "sh", "-c", IMPORT, "sh", node],
                          capture_output=True, text=True, timeout=300,
                          env={**os.environ, "PATH": f"{tree / 'usr/bin'}:{os.environ['PATH']}"})
    rows = [line.split() for line in done.stdout.splitlines()[1:]]
    want = {f"a.example/{name}:1" for _, names, _ in CASES for name in names}
    if {row[0] for row in rows} != want or {row[3] for row in rows} != {"complete"} or [
            line for line in done.stderr.splitlines() if "not pinned" in line] != ["not pinned: a.example/plain:1"]:
        raise AssertionError(done.stdout + done.stderr)


def run(trees):
    """trees: suite -> folder of its package containerd."""
    with tempfile.TemporaryDirectory() as tmp:
        node = pathlib.Path(tmp) / "node"
        said = apply(node)
        tally.call("images: warnings", check_words, said)
        for suite, tree in trees.items():
            if tree is None or os.geteuid():
                tally.count(skipped=1)
            else:
                tally.call(f"images: {suite}", check_import, tree, node)
