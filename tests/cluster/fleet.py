# SPDX-License-Identifier: MIT
"""Machines of one cluster over many boots. Each has a root folder, and a network and a mount namespace on one bridge.

A boot is `promenade apply --root` while nothing of the machine runs. Then the commands of its static pods run as
plain processes, each by the real program of the version that its image names. A thread stands in for kubelet: with
the node's own certificate it reports the version that is written in the file of kubelet. Needs root.

The cluster begins at OLD and can be upgraded to NEW: from the newest Kubernetes to its next patch, or with
UPGRADE=minor from the minor and the etcd before it."""
import contextlib
import copy
import datetime
import hashlib
import http.client
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest
import uuid

import images
import lab
import yaml
from testrig import commands, namespace, x509
from testrig.commands import run
from testrig.disk import FAULT, Disk
from testrig.site import Provision, own_mac
from testrig.wait import until

AGENT = Disk.agent
HUB = "192.0.2.1"
KUBELET = "usr/local/bin/kubelet"
DOCUMENT = """apiVersion: promenade/v1
kind: Cluster
version: "{version}"
endpoint: https://192.0.2.11:6443
exposeCAKeys: true
machines:
{machines}"""


def sha256(data):
    return hashlib.sha256(data).hexdigest()


class Release:
    """Programs of one version: from the first of the sets of kube/build.sh that has each."""

    def __init__(self, *sets):
        self.folders = [lab.binaries(name).resolve() for name in sets]
        self.version = self.says("kubeadm", "version", "-o", "short").strip().removeprefix("v")
        self.etcd = f"registry.k8s.io/etcd:{re.search('[0-9.]+', self.says('etcd', '--version')).group()}-0"

    def program(self, name):
        return next(folder / name for folder in self.folders if (folder / name).exists())

    def says(self, name, *words):
        return subprocess.run([self.program(name), *words], capture_output=True, text=True, check=True).stdout

    def archive(self, name):
        """images.describe() of the image of a program, which is not compressed."""
        if name in ("pause", "busybox"):
            return images.make(self.folders[-1], [name], compress="none")[0]
        image = self.etcd if name == "etcd" else images.image_names(self.folders[0])[name]
        path = images.default_folder(self.folders[0], "release") / f"{name}.tar"
        if not path.exists():
            path.parent.mkdir(exist_ok=True)
            images.archive(path, image, images.IMAGES[name], images.layer(images.IMAGES[name], self.program), "none")
        return images.describe(name, image, path)


class Machine(Disk):
    """role is what its next boot gets; a test changes it."""

    def __init__(self, fleet, name, number):
        self.fleet, self.name, self.address = fleet, name, f"192.0.2.{number}"
        super().__init__(fleet.folder, name)
        self.processes, self.kubelet = {}, None
        self.pods = lab.COMPONENTS
        (self.folder / "boot_id").write_text("")
        self.host = namespace.Host("mount")
        self.host.run("sh", "-ec", 'mount --bind "$0" /proc/sys/kernel/random/boot_id; mount -t tmpfs run /run',
                      self.folder / "boot_id")
        self.host.plug(name, "br0", f"{self.address}/24")
        is_worker = not name.startswith("cp")
        credential = next((fleet.folder / "out/credentials").glob(f"{name}.*"))
        self.role = {
            "apiVersion": "promenade/v1", "kind": "Role", "name": name, "match": {"mac": fleet.mac},
            "node": {"swap": "keep", "pinAddress": False, "engine": {"name": "none"},
                     "kubelet": {"binary": f"/{KUBELET}", "extraArgs": {"node-ip": self.address}}},
            "artifacts": [],
            "cluster": {"action": "bootstrap" if name == "cp1" else "join",
                        "role": "worker" if is_worker else "control-plane", "endpoint": "https://192.0.2.11:6443",
                        "endpoints": [f"https://192.0.2.{11 + i}:6443" for i in range(1, fleet.control_planes)],
                        "caCertHashes": [fleet.pin], "timeouts": {"api": 120, "etcd": 120, "ready": 120},
                        "credential": {"url": fleet.provision.serve(f"/{credential.name}", credential.read_text())},
                        **({} if is_worker else {"exposeCAKeys": True, "advertiseAddress": self.address})}}
        self.ask_for(fleet.old)

    def bring(self, name, url, digest):
        self.role["artifacts"] = [*(a for a in self.role["artifacts"] if not a["path"].endswith(f"/{name}")),
                                  {"url": url, "sha256": digest, "path": f"/usr/local/bin/{name}", "mode": "0755"}]

    def bring_programs(self, release, *names):
        """As artifacts that are in place already, which saves their download."""
        for name in names:
            shutil.copy(release.program(name), self.root / "usr/local/bin")
            self.bring(name, self.fleet.provision.url(f"/{name}"), sha256(release.program(name).read_bytes()))

    def ask_for(self, release, kubelet=None):
        """Changes the role to a version. kubelet: the text of its file; one that names no version never reports."""
        text = kubelet or f"v{release.version}"
        self.bring("kubelet", self.fleet.provision.serve(f"/{text}/kubelet", text), sha256(text.encode()))
        self.role["cluster"]["version"] = release.version
        if self.role["cluster"]["role"] != "worker":
            self.role["cluster"]["images"] = {"etcd": release.etcd}

    def finish(self, process, status=0, limit=300):
        """What it has said. status None: any."""
        found, said = self.outcome(process, limit)
        if status not in (None, found):
            raise AssertionError(f"{self.name}: exit status {found}\n{said}")
        return said

    def run(self, *words, status=0, **how):
        return self.finish(self.begin(*words, **how), status)

    def apply(self, agent=FAULT, **how):
        """The fault agent without a fault is the agent, but installs a small file for itself."""
        (self.folder / "role.yaml").write_text(json.dumps(self.role, indent=1))
        source = self.publish() if "update" in self.role["cluster"] else self.folder / "role.yaml"
        return self.run("apply", source, agent=agent, **how)

    def publish(self):
        """Serves the role as it is now, and returns its URL."""
        return self.fleet.provision.serve(f"/roles/{self.name}.yaml", json.dumps(self.role, indent=1))

    def boot(self, **how):
        """Cuts the power, applies the role, and starts the OS. Returns what the agent has said."""
        self.stop()
        said = self.apply(**how)
        self.start()
        return said

    def on_host(self, spec, word):
        """A word of a pod's command, with its path resolved through the pod's volumes and moved beneath this root."""
        flag, path = re.fullmatch("(--[^=]*=)?(.*)", word, re.DOTALL).groups("")
        volumes = {volume["name"]: volume["hostPath"]["path"] for volume in spec["volumes"] if "hostPath" in volume}
        for mount in sorted(spec["containers"][0]["volumeMounts"], key=lambda mount: -len(mount["mountPath"])):
            if mount["name"] in volumes and pathlib.PurePath(path).is_relative_to(mount["mountPath"]):
                below = os.path.relpath(path, mount["mountPath"])
                host = pathlib.PurePath(volumes[mount["name"]], mount.get("subPath", ""), below)
                # The dot keeps a caller that replaces the default directory from doing so a second time.
                return f"{flag}{self.root}{'' if str(host) == path else '/.'}{host}"
        return f"{flag}{self.root}{path}" if path.startswith(("/etc/", "/var/")) else word

    def pod(self, name):
        """The command of a static pod, for this root."""
        text = self.read(f"etc/kubernetes/manifests/{name}.yaml")
        spec = yaml.safe_load(text)["spec"]
        container = spec["containers"][0]
        flags = [self.on_host(spec, str(word)) for word in (container["command"] + container.get("args", []))[1:]]
        for release in self.fleet.releases:
            if container["image"] == release.etcd or container["image"].endswith(f":v{release.version}"):
                return [release.program(name), *flags]
        return ["false"]  # nobody has that image

    def start_pod(self, name):
        self.processes[name] = commands.start(*self.inside(*self.pod(name)), log=self.folder / f"{name}.log")

    def start(self, pods=None):
        """Servers that end are started again, as kubelet does it, but for those that stop_pod() has ended."""
        (self.folder / "boot_id").write_text(f"{uuid.uuid4()}\n")
        for name in pods or self.pods:
            if self.exists(f"etc/kubernetes/manifests/{name}.yaml"):
                self.start_pod(name)
        over = threading.Event()
        self.kubelet = (threading.Thread(target=self.be_kubelet, args=(over, self.read(KUBELET)), daemon=True), over)
        self.kubelet[0].start()

    def be_kubelet(self, over, version):
        while not over.wait(1):
            with self.fleet.lock:
                for name, process in list(self.processes.items()):
                    if process.poll() is not None:
                        self.start_pod(name)
            now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
            status = {"nodeInfo": {"kubeletVersion": version, "bootID": (self.folder / "boot_id").read_text().strip()},
                      "addresses": [{"type": "InternalIP", "address": self.address}],
                      "conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": now}]}
            if version.startswith("v"):
                with contextlib.suppress(OSError):
                    pem = self.root / os.readlink(self.root / "var/lib/kubelet/pki/kubelet-client-current.pem")[1:]
                    self.fleet.request("PATCH", f"/api/v1/nodes/{self.name}/status", {"status": status}, pem=pem, limit=2)

    def stop_pod(self, name):
        with self.fleet.lock:
            process = self.processes.pop(name)
        process.kill()
        process.wait()

    def stop(self):
        """Cuts the power."""
        if self.kubelet:
            self.kubelet[1].set()
        for name in list(self.processes):
            self.stop_pod(name)
        if self.kubelet:
            self.kubelet[0].join()
        self.kubelet = None

    def has_api(self):
        return "kube-apiserver" in self.processes

    def await_api(self):
        until(f"{self.name} serves", lambda: self.fleet.request("GET", "/readyz", at=self)[0] == 200)

    def promote(self):
        if self.exists("etc/promenade/promote"):
            subprocess.run(self.inside(AGENT, "promote", "--root", self.root), check=True, capture_output=True, timeout=300)

    def new_disk(self, *programs):
        self.stop()
        self.make_disk()
        self.bring_programs(self.fleet.old, *programs)

    def join(self):
        """The first boot, until the machine is a whole member."""
        if self.role["cluster"]["action"] == "bootstrap":
            self.bring_programs(self.fleet.old, "etcd", "kube-apiserver")
        self.boot()
        self.promote()
        if self.processes:
            self.await_api()
        return self

    def etcdctl(self, *words, check=True):
        pki = self.root / "etc/kubernetes/pki/etcd"
        return subprocess.run(
            [self.fleet.old.program("etcdctl"), f"--endpoints=https://{self.address}:2379", f"--cacert={pki}/ca.crt",
             f"--cert={pki}/healthcheck-client.crt", f"--key={pki}/healthcheck-client.key", *map(str, words)],
            capture_output=True, text=True, check=check, timeout=60).stdout

    @contextlib.contextmanager
    def other_role(self):
        """The role is as before afterwards."""
        role = copy.deepcopy(self.role)
        try:
            yield self.role
        finally:
            self.role = role

    def close(self):
        self.stop()
        self.host.close()


class Fleet:
    """Machines with blank disks, by name: cp1 makes the cluster, cp2 and on join it, all others are workers. The thread
    that makes it moves into the namespace of the bridge until close()."""
    MACHINE = Machine

    def __init__(self, *names):
        if os.environ.get("UPGRADE") == "minor":
            self.old, self.new = Release("previous"), Release("newest")
        else:
            self.old, self.new = Release("newest"), Release("patch", "newest")
        self.releases, self.lock, self.machines = [self.old, self.new], threading.Lock(), {}
        self.control_planes = sum(name.startswith("cp") for name in names)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="fleet."))
        self.mac = own_mac(AGENT)
        (self.folder / "cluster.yaml").write_text(DOCUMENT.format(version=self.old.version, machines="".join(
            f"- {{name: {name}, match: {{serial: {name}}}, role: {'control-plane' if name.startswith('cp') else 'worker'}, "
            f"bootstrap: {str(name == 'cp1').lower()}}}\n" for name in names)))
        self.pin = x509.pin(self.render("out") / "pki/ca.crt")
        (self.folder / "admin.pem").write_bytes(lab.client_of(self.folder / "out/admin.conf"))
        self.hub, self.stack = namespace.Host(), contextlib.ExitStack()
        self.stack.enter_context(self.hub.entered())
        subprocess.run(["sh", "-ec", f"ip link add br0 up type bridge; ip addr add {HUB}/24 dev br0;"
                        "ip link set br0 address 02:00:00:00:00:01"], check=True)
        self.provision = Provision(self.folder, HUB)
        for i, name in enumerate(names):
            self.machines[name] = self.MACHINE(self, name, 10 + int(name[2:]) if name.startswith("cp") else 100 + i)

    def render(self, name):
        """Makes keys and credentials of a cluster of these machines, and returns their folder."""
        run(AGENT, "render", "--cluster", self.folder / "cluster.yaml", "--out", self.folder / name)
        return self.folder / name

    def request(self, method, path, body=None, *, at=None, pem=None, limit=20):
        """(status, object or text) from the API server of a machine, or from any that answers; status 0: none does."""
        context = ssl.create_default_context(cafile=self.folder / "out/pki/ca.crt")
        context.load_cert_chain(pem or self.folder / "admin.pem")
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        for machine in [at] if at else [m for m in list(self.machines.values()) if m.has_api()]:
            server = http.client.HTTPSConnection(machine.address, 6443, timeout=limit, context=context)
            with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(server):
                server.request(method, path, None if body is None else json.dumps(body), {"Content-Type": kind})
                answer = server.getresponse()
                text = answer.read().decode()
                return answer.status, json.loads(text) if text.startswith("{") else text
        return 0, None

    def api(self, method, path, body=None):
        """The object of a request that must succeed."""
        status, found = self.request(method, path, body)
        if status not in (200, 201):
            raise AssertionError(f"{method} {path}: {status} {found}")
        return found

    def close(self):
        for machine in self.machines.values():
            machine.close()
        self.provision.close()
        self.stack.close()
        self.hub.close()
        shutil.rmtree(self.folder)


class FleetCase(unittest.TestCase):
    """Tests on one cluster of MACHINES, which have joined. Its machines are attributes by their names. The tests run in
    the order of their names, and each leaves the cluster so that any later one can run."""
    MACHINES = ()

    @classmethod
    def setUpClass(cls):
        cls.fleet = Fleet(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        for name, machine in cls.fleet.machines.items():
            setattr(cls, name, machine.join())
