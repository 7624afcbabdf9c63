# SPDX-License-Identifier: MIT
"""OCI archives: Debian 13's containerd imports them, by hand and by the unit that the agent leaves on a
node, and the programs in them run.

containerd runs in a mount namespace of its own, with all that it writes in memory. As root only."""
import json
import os
import pathlib
import re
import subprocess
import tarfile
import tempfile
import time
import unittest

import debian
import image_import
import images
import lab
from testrig import namespace, os_tree, web

AGENT = pathlib.Path(os.environ.get("PROMENADE_AGENT", lab.HERE.parents[1] / "build/host/promenade"))
CONFIG = 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n'
# $1 containerd, $2 configuration, then the command with containerd's folder first in PATH. What the agent
# keeps on the node $NODE is in its place.
WITH_CONTAINERD = """
set -e
node=${NODE:+$(mktemp -d)}
[ -z "$node" ] || mount --bind "$NODE/var/lib/promenade" "$node"
for d in /var/lib /run /opt; do mount -t tmpfs none "$d"; done
[ -z "$node" ] || { mkdir /var/lib/promenade; mount --move "$node" /var/lib/promenade; rmdir "$node"; }
PATH="$(dirname "$1"):$PATH"
containerd --config "$2" >"$3" 2>&1 &
pid=$!
for i in $(seq 300); do [ ! -S /run/containerd/containerd.sock ] || break; sleep 0.1; done
shift 3
status=0
"$@" || status=$?
kill $pid
wait $pid || true
exit $status
"""
# Image's root, mounted to be written to as a container's is, and a program in it.
RUN_IN_IMAGE = """
set -e
archive=$1 image=$2
shift 2
ctr -n k8s.io images import --digests=true "$archive" >&2
mkdir -p /run/image
ctr -n k8s.io images mount --rw "$image" /run/image >&2
chroot /run/image "$@" 2>&1
"""

ROLE = image_import.ROLE + '  version: "{version}"\n'
# What `kubeadm init` asks the engine by CRI before it would pull anything.
KUBEADM = """apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: 192.0.2.10}}
nodeRegistration: {{name: cp1, criSocket: "unix:///run/containerd/containerd.sock", imagePullSerial: true}}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: {version}
"""
# kubelet's own question, an empty ListImagesRequest in a frame of gRPC; the answer goes to $LISTED. What ctr
# has done comes to the CRI by events, a moment later.
LIST_IMAGES = """sleep 1; printf '\\0\\0\\0\\0\\0' | curl -sS --http2-prior-knowledge --unix-socket /run/containerd/containerd.sock \
  -H 'content-type: application/grpc' -H 'te: trailers' --data-binary @- -o "$LISTED" \
  http://localhost/runtime.v1.ImageService/ListImages
"""
# kubeadm gives the engine two seconds for an answer; a machine that has much to do may need another try.
PATIENT = """for i in 1 2 3 4 5; do
  "$@" >/run/said 2>&1 || true
  grep -q 'pulling: \\|could not connect\\|failed to detect' /run/said || break
done
cat /run/said
"""
PREFLIGHT = ("init", "phase", "preflight", "--ignore-preflight-errors=all", "-v=5", "--config")


def fields(data):
    """(number, value) of a message of Protocol Buffers: numbers and bytes, which is all that is here."""
    def number():
        nonlocal at
        value = shift = 0
        while True:
            value |= (data[at] & 0x7f) << shift
            shift, at = shift + 7, at + 1
            if data[at - 1] < 0x80:
                return value
    at = 0
    while at < len(data):
        key = number()
        value = number()
        if key & 7 == 2:
            value, at = data[at:at + value], at + value
        yield key >> 3, value


def pinned_tags(answer):
    """Tags of the images that kubelet never collects: of Image repo_tags is 2, pinned 8 (cri-api v1)."""
    return {value.decode() for _, image in fields(answer[5:]) if (8, 1) in list(fields(image))
            for field, value in fields(image) if field == 2}


class Engine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.programs = lab.binaries()
        cls.containerd = debian.package("trixie", "containerd") / "usr/bin/containerd"
        cls.archives = {row["name"]: row for row in images.make(cls.programs, compress="none")}
        folder = tempfile.TemporaryDirectory(prefix="images-test-")
        cls.addClassCleanup(folder.cleanup)
        cls.work = pathlib.Path(folder.name)
        (cls.work / "config.toml").write_text(CONFIG)

    def with_containerd(self, *command, config=None, node=None):
        """Output of a command beside a fresh containerd."""
        log = self.work / f"containerd-{time.monotonic_ns()}.log"
        done = subprocess.run([*namespace.new("mount", "net"), "sh", "-c", "ip link set lo up\n" + WITH_CONTAINERD, "sh",
                               self.containerd, config or self.work / "config.toml", log, *command],
                              capture_output=True, text=True, timeout=300,
                              env={**os.environ, "NODE": str(node or ""), "LISTED": str(self.work / "listed")})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr + lab.tail(log))
        return done.stdout


@unittest.skipUnless(os.geteuid() == 0, "containerd needs root")
class ContainerdTest(Engine):
    def in_image(self, name, *command):
        row = self.archives[name]
        return self.with_containerd("sh", "-c", RUN_IN_IMAGE, "sh", row["path"], row["image"], *command)

    def test_all_are_imported_under_the_names_kubeadm_wants(self):
        paths = [row["path"] for row in self.archives.values()]
        listed = self.with_containerd(
            "sh", "-c", 'for a; do ctr -n k8s.io images import "$a" >&2; done; ctr -n k8s.io images ls -q',
            "sh", *paths)
        self.assertEqual({line for line in listed.split() if not line.startswith("sha256:")},
                         {row["image"] for row in self.archives.values()})
        wanted = subprocess.run([self.programs / "kubeadm", "config", "images", "list",
                                 "--kubernetes-version", images.kubeadm_version(self.programs)],
                                capture_output=True, text=True, check=True).stdout.split()
        self.assertLessEqual(set(wanted), set(listed.split()))

    def test_programs_run_in_their_image(self):
        version = images.kubeadm_version(self.programs)
        for name in ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"):
            self.assertIn(version, self.in_image(name, f"/usr/local/bin/{name}", "--version"))
        self.assertIn("etcd Version", self.in_image("etcd", "etcd", "--version"))
        self.assertIn("CoreDNS", self.in_image("coredns", "/coredns", "-version"))
        self.assertIn("v0.28", self.in_image("flannel", "/opt/bin/flanneld", "--version"))

    def test_kube_proxy_has_the_netfilter_tools(self):
        self.assertIn("nf_tables", self.in_image("kube-proxy", "iptables", "--version"))
        self.assertIn("iptables-restore", self.in_image("kube-proxy", "iptables-restore", "--version"))
        self.assertIn("nftables", self.in_image("kube-proxy", "nft", "--version"))
        self.assertIn("conntrack", self.in_image("kube-proxy", "conntrack", "--version"))

    def test_flannel_images_have_what_the_manifest_calls(self):
        self.assertIn("Usage", self.in_image("flannel-cni-plugin", "cp", "--help"))
        script = "/opt/bin/install-conf /etc/group /tmp/one && cp /tmp/one /tmp/two"
        self.in_image("flannel", "sh", "-c", script)

    def test_compressed_archive_has_the_same_content(self):
        small = images.make(self.programs, ["pause"])[0]
        self.assertNotEqual(small["sha256"], self.archives["pause"]["sha256"])
        script = 'ctr -n k8s.io images import "$1" >&2; ctr -n k8s.io snapshots ls'
        one, two = (self.with_containerd("sh", "-c", script, "sh", row["path"]).splitlines()[1].split()[0]
                    for row in (small, self.archives["pause"]))
        self.assertEqual(one, two)


@unittest.skipUnless(os.geteuid() == 0, "containerd needs root")
class NodeTest(Engine):
    """The agent brings the archives to a node; its unit gives them to containerd before kubelet starts."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.version = images.kubeadm_version(cls.programs)
        cls.node = cls.work / "node"
        os_tree.write(cls.node)
        cls.apply()

    @classmethod
    def apply(cls):
        folder = pathlib.Path(next(iter(cls.archives.values()))["path"]).parent
        with web.Server(directory=folder) as server:
            lines = [f'    - {{url: "{server.base}/{os.path.basename(row["path"])}", sha256: "{row["sha256"]}"}}'
                     for row in cls.archives.values()]
            role = cls.work / "role.yaml"
            role.write_text(ROLE.format(version=cls.version.lstrip("v"), archives="\n".join(lines)))
            done = subprocess.run([AGENT, "apply", "--root", cls.node, role], capture_output=True, text=True,
                                  timeout=300, check=False)
        if done.returncode:
            raise lab.LabError(f"promenade apply: {done.stdout}{done.stderr}")

    def on_node(self, script, *words, node=None):
        """A shell script beside the containerd that the agent configured; $0 is what its unit runs."""
        return self.with_containerd("sh", "-c", script, self.node / "etc/promenade/import-images", *words,
                                    config=self.node / "etc/containerd/config.toml", node=node or self.node)

    def test_unit_is_between_engine_and_kubelet(self):
        unit = (self.node / "etc/systemd/system/promenade-images.service").read_text()
        for line in ("After=containerd.service", "Before=kubelet.service", "Type=oneshot",
                     "ExecStart=/bin/sh /etc/promenade/import-images"):
            self.assertIn(line + "\n", unit)
        wants = self.node / "etc/systemd/system/multi-user.target.wants/promenade-images.service"
        self.assertTrue(wants.is_symlink())

    def test_nothing_is_left_to_pull(self):
        """All are imported and pinned; kubeadm asks by CRI, and has nothing to pull nor to say of the
        sandbox's image."""
        config = self.work / "kubeadm.yaml"
        config.write_text(KUBEADM.format(version=self.version))
        said = self.on_node(f'sh "$0" >&2; echo "second: $(sh "$0")"; {LIST_IMAGES} {PATIENT}',
                            self.programs / "kubeadm", *PREFLIGHT, config)
        self.assertIn("\nsecond: \n", "\n" + said)
        self.assertEqual(pinned_tags((self.work / "listed").read_bytes()),
                         {row["image"] for row in self.archives.values()})
        wanted = subprocess.run([self.programs / "kubeadm", "config", "images", "list", "--kubernetes-version",
                                 self.version], capture_output=True, text=True, check=True).stdout.split()
        for image in wanted:
            self.assertIn(f"image exists: {image}", said)
        self.assertNotIn("pulling: ", said)
        self.assertNotIn("sandbox image", said)

    def few(self, *names):
        """Another node that has these archives alone."""
        node = pathlib.Path(tempfile.mkdtemp(dir=self.work))
        folder, old = node / "var/lib/promenade/images", self.node / "var/lib/promenade/images"
        folder.mkdir(parents=True)
        wanted = {self.archives[name]["image"] for name in names}
        lines = [line for line in (old / "list").read_text().splitlines() if line.split()[2] in wanted]
        for line in lines:
            os.link(old / line.split()[0], folder / line.split()[0])
        return folder / "list", lines

    def test_one_that_is_lost_keeps_no_other(self):
        listed, lines = self.few("pause", "busybox")
        lost = f"{'0' * 64}.tar sha256:{'0' * 64} promenade.test/lost:1"
        listed.write_text("\n".join([lines[0], lost, lines[1]]) + "\n")
        said = self.on_node(f'status=0; sh "$0" >&2 || status=$?; echo "status $status"; {LIST_IMAGES}',
                            node=listed.parents[4])
        self.assertEqual(said, "status 1\n")
        self.assertEqual(pinned_tags((self.work / "listed").read_bytes()),
                         {line.split()[2] for line in lines})

    def test_name_that_means_another_image(self):
        """An archive of a newer role has the same tag: containerd is given the new one."""
        listed, lines = self.few("pause", "busybox")
        listed.write_text("\n".join(lines) + "\n")
        one, two = (line.split()[2] for line in lines)
        said = self.on_node('sh "$0" >&2; ctr -n k8s.io images tag --force "$1" "$2" >&2; '
                            'sh "$0" >&2; ctr -n k8s.io images ls', one, two, node=listed.parents[4])
        for line in lines:
            _, digest, name = line.split()
            self.assertRegex(said, f"(?m)^{re.escape(name)} .*{digest} ")

    def test_name_that_two_archives_have(self):
        """The archives are imported concurrently, and the larger one finishes last. The list decides."""
        listed, lines = self.few("pause")
        _, digest, name = lines[0].split()
        large = self.archives["coredns"]
        with tarfile.open(large["path"]) as source, tarfile.open(listed.parent / "both.tar", "w") as both:
            index = json.load(source.extractfile("index.json"))
            index["manifests"].append({**index["manifests"][0], "annotations": {"io.containerd.image.name": name}})
            images.add(both, "index.json", data=json.dumps(index).encode())
            for member in (one for one in source if one.name != "index.json"):
                both.addfile(member, source.extractfile(member))
        listed.write_text(f"{lines[0]}\nboth.tar - {large['image']}\n")
        said = self.on_node('sh "$0" >&2; ctr -n k8s.io images ls', node=listed.parents[4])
        self.assertRegex(said, f"(?m)^{re.escape(name)} .*{digest} .*pinned=pinned")


class ArchiveTest(unittest.TestCase):
    def test_same_programs_same_bytes(self):
        with tempfile.TemporaryDirectory() as one, tempfile.TemporaryDirectory() as two:
            rows = [images.make(lab.binaries(), ["pause"], out=folder)[0] for folder in (one, two)]
        self.assertEqual(rows[0]["sha256"], rows[1]["sha256"])


del Engine  # a base, no test
