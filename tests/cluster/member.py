#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Machines that are members of a cluster get roles of other versions of Kubernetes. No Kubernetes runs: a
control plane is made from what `promenade render` makes, a worker joins an API server of four answers.
test_bootstrap.py and test_join.py do the same on real ones.

usage: member.py [CASE]..."""
import hashlib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import cases
import debian  # noqa: F401 (finds image_import)
import image_import
from cases import case, expect, need, reply, server
from testrig import x509
from testrig.disk import Disk
from testrig.site import Provision
from worker import AGENT

OWN, PATCH, BACK, NEXT, FAR = "1.36.8", "1.36.9", "1.35.1", "1.37.2", "1.99.0"
API_SERVER = "etc/kubernetes/manifests/kube-apiserver.yaml"
RECORD = "etc/promenade/cluster"
DOCUMENT = """apiVersion: promenade/v1
kind: Cluster
version: "{version}"
endpoint: https://192.0.2.10:6443
machines:
- {{name: cp1, role: control-plane, bootstrap: true, match: {{mac: "{mac}"}}, advertiseAddress: 192.0.2.10}}
- {{name: w1, role: worker, match: {{serial: w1}}}}
"""
ROLE = """apiVersion: promenade/v1
kind: Role
name: {name}
match: {{mac: "{mac}"}}
node: {{swap: keep, installAgent: {agent}, pinAddress: false, engine: {{name: none}},
  kubelet: {{binary: /usr/local/bin/kubelet, extraArgs: {{v: "{kubelet}"}}}}}}
artifacts: [{{url: "{url}", sha256: "{digest}", path: /usr/local/bin/kubelet, mode: "0755"}}]
cluster:
  caCertHashes: ["{pin}"]
  archives: [{{url: "{images}", sha256: "{images_digest}"}}]
{cluster}
"""
SITE = None


def archive_of(version):
    """Images of that version, and one of the site that every version has, as an archive."""
    layout = image_import.Layout()
    for name, text in ((f"registry.k8s.io/kube-apiserver:v{version}", ""), ("example.com/app:latest", version)):
        layout.index.append({**image_of(layout, text), "annotations": {"io.containerd.image.name": name}})
    return layout.pack().decode()


def image_of(layout, text):
    """The image's descriptor; its layer is text, as the whole archive is."""
    return layout.manifest(text, command=["cat"], kind="layer.v1.tar")


def digest_of(text):
    return hashlib.sha256(text.encode()).hexdigest()


class Site:
    """A cluster's keys, and a server for what its machines fetch."""

    def __init__(self, folder):
        self.folder = folder
        facts = subprocess.run([AGENT, "facts"], capture_output=True, text=True, check=True).stdout
        self.mac = re.search("mac=(.*)", facts).group(1)
        found = [re.search(f"(?m)^{key}=(.+)", facts) for key in ("uuid", "serial")]
        self.machine = next((match.group(1) for match in found if match), self.mac)
        (folder / "cluster.yaml").write_text(DOCUMENT.format(version=OWN, mac=self.mac))
        subprocess.run([AGENT, "render", "--cluster", folder / "cluster.yaml", "--out", folder / "out"],
                       check=True, capture_output=True)
        self.pki = folder / "out/pki"
        self.pin = x509.pin(self.pki / "ca.crt")
        self.provision = Provision(folder)

    def api_server(self, version):
        """One that lets w1 join, with a certificate of the cluster's."""
        made = x509.Certificate(self.pki / "ca").issue(f"{tempfile.mkdtemp(dir=self.folder)}/kube-apiserver")
        where = server.Server(x509.server_context(made.pem))
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "w1"}}
        config = {"apiVersion": "v1", "kind": "ConfigMap", "data": {
            "kubelet": "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"}}
        where.routes.update({
            "/version": reply(200, {"gitVersion": f"v{version}"}), "/api/v1/nodes": reply(201, node),
            "/api/v1/nodes/w1/status": reply(200, node),
            "/api/v1/namespaces/kube-system/configmaps/kubelet-config": reply(200, config)})
        return where


class Machine(Disk):
    def __init__(self, name, cluster):
        self.name, self.cluster = name, cluster
        super().__init__(SITE.folder)

    def kubelet(self):
        return (self.root / "usr/local/bin/kubelet").read_text()

    def images(self):
        """Name -> digest, as they are imported."""
        lines = (self.root / "var/lib/promenade/images/list").read_text().splitlines()
        need(len(lines) == len({line.split()[2] for line in lines}), lines)
        return {line.split()[2].removeprefix("registry.k8s.io/kube-apiserver:"): line.split()[1] for line in lines}

    def promenade(self, *words):
        done = subprocess.run([AGENT, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        need("Sanitizer" not in done.stdout, done.stdout)
        return done.returncode, done.stdout

    def get(self, version, kubelet=None, command="apply"):
        """Exit status and words, with a role of that version whose kubelet is that text."""
        kubelet, images = kubelet or str(version), archive_of(str(version))
        (self.folder / "role.yaml").write_text(ROLE.format(
            name=self.name, agent=str("action: join\n  role: control-plane" in self.cluster).lower(), mac=SITE.mac, pin=SITE.pin, kubelet=kubelet, digest=digest_of(kubelet),
            url=SITE.provision.serve(f"/{kubelet}", kubelet), images=SITE.provision.serve(f"/{version}.tar", images),
            images_digest=digest_of(images),
            cluster=self.cluster + (f'  version: "{version}"\n' if version else "")))
        return self.promenade(command, "--ca", SITE.folder / "https.crt", "--root", self.root, self.folder / "role.yaml")

    def takes(self, version, kubelet=None):
        status, said = self.get(version, kubelet)
        need(status == 0 and "this machine keeps" not in said, said)
        need(self.kubelet() == (kubelet or version), self.kubelet())
        need(self.images().keys() == {f"v{version}", "example.com/app:latest"}, self.images())

    def keeps(self, version, words):
        """Twice, for the second boot knows the first one's role; kubelet with its flags stays."""
        before = self.kubelet()
        for _ in range(2):
            status, said = self.get(version)
            need(status == 0, said)
            expect(said, f"step=version state=warn .*asks for {words}, this machine keeps {OWN}, kubelet included")
            need(self.kubelet() == before, self.kubelet())
            expect((self.root / "var/lib/kubelet/kubeadm-flags.env").read_text(), f"--v={before}")
        expect(said, "done: 0 step")
        need(self.images().keys() >= {f"v{OWN}", f"v{version}"}, self.images())
        need(self.images()["example.com/app:latest"] == image_of(image_import.Layout(), str(version))["digest"],
             "the role's own image")
        expect(self.get(version, command="plan")[1], f"version +warn +the role asks for {words}")


@case
def control_plane():
    machine = Machine("cp1", "  action: bootstrap\n  role: control-plane\n  endpoint: https://192.0.2.10:6443\n"
                      "  advertiseAddress: 192.0.2.10\n")
    shutil.copytree(SITE.pki, machine.root / "etc/kubernetes/pki")
    (machine.root / "var/lib/etcd/member").mkdir(parents=True)
    machine.write("etc/promenade/bootstrap", f"machine={SITE.machine}\nnode=cp1\ncaCertHash={SITE.pin}\n")
    machine.write(API_SERVER, f"image: registry.k8s.io/kube-apiserver:v{OWN}\n")
    machine.takes(OWN)
    for version in (PATCH, BACK, NEXT, FAR):
        machine.keeps(version, f"Kubernetes {version}")
    machine.takes(OWN, "rebuilt")
    # As 'kubeadm upgrade' leaves it.
    machine.write(API_SERVER, f"image: registry.k8s.io/kube-apiserver:v{NEXT}\n")
    machine.takes(NEXT)
    machine.write(API_SERVER, f"image: registry.k8s.io/kube-apiserver:v{FAR}\n")
    machine.takes(FAR)


@case
def worker():
    api = SITE.api_server(OWN)
    credential = (SITE.folder / "out/credentials/w1.pem").read_text()
    machine = Machine("w1", f"  action: join\n  endpoint: {api.url('')}\n  timeouts: {{api: 20}}\n"
                      f"  credential: {{url: \"{SITE.provision.serve('/w1.pem', credential)}\"}}\n")
    status, said = machine.get(NEXT)
    need(status != 0, said)
    expect(said, f"{NEXT} and the API server's 1.36: kubelet must not be newer")
    machine.takes(OWN)
    asked = len(api.seen)
    for version in (PATCH, BACK, NEXT, FAR):
        machine.keeps(version, f"Kubernetes {version}")
    machine.keeps(None, "another kubelet")
    need(len(api.seen) == asked, "a worker that has joined asks the API server")
    # What the words advise.
    (machine.root / RECORD).unlink()
    machine.takes(PATCH)


@case
def newcomer():
    """A version that the machine cannot join or bootstrap with is refused before anything is written."""
    api = SITE.api_server(OWN)
    join = f"  action: join\n  endpoint: {api.url('')}\n  credential: {{url: \"https://192.0.2.1/w1\"}}\n"
    bootstrap = "  action: bootstrap\n  role: control-plane\n  endpoint: https://192.0.2.10:6443\n"
    old = "give the role a version of 1.36 and its kubelet"
    for cluster, version, kubelet, words in (
            (join, NEXT, None, f"cluster.version is {NEXT} and the API server's 1.36: kubelet must not be newer; {old}"),
            (join, None, f"v{NEXT}/kubelet", f"the role's kubelet is 1.37 and the API server's 1.36: .*{old}"),
            (join, OWN, f"release/v{NEXT}/bin/linux/amd64/kubelet", "the role's kubelet is 1.37 and the API server's 1.36"),
            (join.replace("join\n", "join\n  role: control-plane\n"), BACK, None, f"{BACK} and the API server's 1.36: a new control plane must"),
            (bootstrap, FAR, None, f"Kubernetes version '{FAR}': this agent knows .* take one of these, or a newer agent"),
            (bootstrap, OWN, f"v{NEXT}/kubelet", f"cluster.version is {OWN}, and the role's kubelet is of 1.37 by its URL"),
            (join.replace(api.url(""), "https://127.0.0.1:1"), FAR, None, f"Kubernetes version '{FAR}': this agent")):
        machine = Machine("w1", cluster)
        before = sorted(machine.root.rglob("*"))
        status, said = machine.get(version, kubelet)
        need(status != 0, said)
        expect(said, words)
        need(sorted(machine.root.rglob("*")) == before, said)


def main():
    global SITE
    with tempfile.TemporaryDirectory() as folder:
        SITE = Site(pathlib.Path(folder))
        cases.run_all(sys.argv[1:])


if __name__ == "__main__":
    main()
