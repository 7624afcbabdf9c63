# SPDX-License-Identifier: MIT
"""A control plane that real kubeadm has made is taken over and upgraded, on a machine of fleet.py. What it has then is
compared with what the kubeadm of the new version makes of the same configuration."""
import base64
import os
import re
import shutil
import subprocess

import yaml

import fleet
import images
import lab
import reference
import test_objects
from fleet import until
from test_manifests import cluster as golden
from test_upgrade import DNS, MAPS, PROXY, UpgradeCase, files_of
from testrig import namespace

# The role knows nothing of these networks, flags and volumes.
CONFIG = """apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: 192.0.2.11}}
nodeRegistration:
  name: cp1
  criSocket: unix:///run/containerd/containerd.sock
  kubeletExtraArgs: [{{name: node-ip, value: 192.0.2.11}}]
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v{version}
controlPlaneEndpoint: 192.0.2.11:6443
encryptionAlgorithm: ECDSA-P256
networking: {{podSubnet: 10.32.0.0/16, serviceSubnet: 10.64.0.0/16, dnsDomain: lab.local}}
apiServer:
  certSANs: [api.example.test]
  extraArgs:
  - {{name: encryption-provider-config, value: /etc/secrets/config.yaml}}
  - {{name: enable-admission-plugins, value: "NodeRestriction,AlwaysPullImages"}}
  extraVolumes: [{{name: secrets, hostPath: /etc/secrets, mountPath: /etc/secrets, readOnly: true}}]
dns: {{imageTag: "{dns}"}}
scheduler: {{extraArgs: [{{name: profiling, value: "false"}}]}}
etcd: {{local: {{imageTag: "{etcd}", extraArgs: [{{name: quota-backend-bytes, value: "4294967296"}}]}}}}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
maxPods: 77
"""
ENCRYPTION = """apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{{secretbox: {{keys: [{{name: one, secret: "{key}"}}]}}}}]
"""
SECRETS = "/api/v1/namespaces/default/secrets"
OBJECTS = (DNS, PROXY, "/api/v1/namespaces/kube-system/services/kube-dns",
           "/apis/rbac.authorization.k8s.io/v1/clusterroles/system:coredns",
           *(MAPS + name for name in ("kubeadm-config", "kubelet-config", "kube-proxy", "coredns")))


class Kubeadm(UpgradeCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet("cp1")
        cls.addClassCleanup(cls.fleet.close)
        cls.cp1 = cls.fleet.machines["cp1"]
        # kubeadm takes the machine's address from it.
        subprocess.run(cls.cp1.inside("ip", "route", "add", "default", "via", fleet.HUB), check=True)
        cls().take_over_and_upgrade()  # by an instance, which has the assertions

    def kubeadm(self, root, *words):
        done = subprocess.run(
            self.cp1.inside(*namespace.new("mount"), "sh", "-c", reference.IN_ROOT, "sh", root, "/usr/bin/kubeadm", *words),
            stdin=subprocess.DEVNULL, capture_output=True, text=True, env=lab.KUBEADM_ENV, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, f"kubeadm {' '.join(words)}: {done.stdout[-3000:]}{done.stderr[-3000:]}")
        return done.stdout + done.stderr

    def init(self, root, *phases):
        for phase in phases:
            self.kubeadm(root, "init", "phase", *phase.split(), "--config", "/kubeadm.yaml")

    def install(self, root, release):
        (root / "usr/bin").mkdir(exist_ok=True)
        (root / "tmp").mkdir(exist_ok=True)
        shutil.copy(release.program("kubeadm"), root / "usr/bin")
        dns = images.image_names(release.folders[0])["coredns"] if release is self.fleet.new else ":v1.0.0"
        (root / "kubeadm.yaml").write_text(CONFIG.format(version=release.version, etcd=release.etcd.rpartition(":")[2],
                                                         dns=dns.rpartition(":")[2]))

    def make_cluster(self):
        """`kubeadm init` with the fleet's CA, and what kubelet adds: its certificate as a file, and the Node."""
        cp1, root = self.cp1, self.cp1.root
        self.install(root, self.fleet.old)
        for folder in ("etc/kubernetes/pki", "etc/secrets", "var/lib/kubelet/pki"):
            (root / folder).mkdir(parents=True)
        for name in ("ca.crt", "ca.key"):
            shutil.copy(self.fleet.folder / "out/pki" / name, root / "etc/kubernetes/pki")
        (root / "etc/secrets/config.yaml").write_text(ENCRYPTION.format(key=base64.b64encode(os.urandom(32)).decode()))
        (root / fleet.KUBELET).write_text(f"v{self.fleet.old.version}")
        self.init(root, "certs all", "kubeconfig all", "etcd local", "control-plane all", "kubelet-start")
        (root / "var/lib/kubelet/pki/kubelet-client-1.pem").write_bytes(lab.client_of(root / reference.CONF))
        (root / reference.CURRENT).symlink_to("/var/lib/kubelet/pki/kubelet-client-1.pem")
        (root / reference.CONF).write_text(
            re.sub(r"(client-\w+)-data: \S+", rf"\1: /{reference.CURRENT}", cp1.read(reference.CONF)))
        cp1.start()
        admin = self.fleet.folder / "super-admin.pem"
        admin.write_bytes(lab.client_of(root / "etc/kubernetes/super-admin.conf"))
        until("the API", lambda: self.fleet.request("GET", "/readyz", pem=admin)[0] == 200)
        self.fleet.request("POST", "/api/v1/nodes", {"metadata": {"name": "cp1", "labels": {"kubernetes.io/hostname": "cp1"}}},
                           pem=admin)
        self.init(root, "upload-config all", "mark-control-plane", "bootstrap-token", "addon all")

    def take_over_and_upgrade(self):
        cp1 = self.cp1
        self.make_cluster()
        self.fleet.api("POST", SECRETS, {"metadata": {"name": "kept"}, "data": {"word": "a2VwdA=="}})
        cp1.stop()
        before = files_of(cp1)
        cp1.role["cluster"]["action"] = "join"
        with cp1.other_role():
            cp1.ask_for(self.fleet.new)
            said = cp1.apply()
        self.keeps(cp1, said, "a rollback needs a role")
        self.assertIn("take over the control plane that kubeadm has made", said)
        cp1.apply()
        for name in lab.COMPONENTS:
            self.assertEqual(cp1.read(path := f"etc/kubernetes/manifests/{name}.yaml"), before[path])
        self.assertIn("done: 0 step", cp1.apply())
        self.assertIn("workers may follow", self.upgrade(cp1))

    def test_1_secrets_stay_encrypted(self):
        self.assertEqual(self.fleet.api("GET", SECRETS + "/kept")["data"], {"word": "a2VwdA=="})
        self.assertIn(base64.b64encode(b"k8s:enc:secretbox:v1:one:"[:24]).decode(),
                      self.cp1.etcdctl("get", "-w", "json", "/registry/secrets/default/kept"))

    def test_2_files_are_kubeadms(self):
        root = self.fleet.folder / "new"
        (root / "usr/share/ca-certificates").mkdir(parents=True)
        self.install(root, self.fleet.new)
        self.init(root, "etcd local", "control-plane all", "kubelet-start")
        found = [row for path, name in (*((f"etc/kubernetes/manifests/{one}.yaml", one) for one in lab.COMPONENTS),
                                        ("var/lib/kubelet/config.yaml", "kubelet-config.yaml"),
                                        ("var/lib/kubelet/instance-config.yaml", "instance"))
                 for row in golden.differences(name, golden.load(self.cp1.root / path), golden.load(root / path))]
        self.assertEqual(found, [])
        flags = [set(re.findall(r'--[^ "]+', (top / "var/lib/kubelet/kubeadm-flags.env").read_text()))
                 for top in (self.cp1.root, root)]
        # Unlike kubeadm's, a Node that is registered again gets its taint back.
        self.assertEqual(flags[0], flags[1] | {"--register-with-taints=node-role.kubernetes.io/control-plane:NoSchedule"})

    def test_3_kubeadm_goes_on_from_there(self):
        cp1, version = self.cp1, f"v{self.fleet.new.version}"
        self.install(cp1.root, self.fleet.new)
        for name in lab.COMPONENTS:  # as kubelet shows them to the cluster
            pod = yaml.safe_load(cp1.read(f"etc/kubernetes/manifests/{name}.yaml"))
            pod["metadata"]["name"] += "-cp1"
            pod["metadata"].setdefault("annotations", {})["kubernetes.io/config.mirror"] = "1"
            pod["spec"]["nodeName"] = "cp1"
            self.fleet.api("POST", "/api/v1/namespaces/kube-system/pods", pod)
        self.fleet.api("PATCH", "/api/v1/nodes/cp1", {"spec": {"unschedulable": True}})  # else it waits for a Job
        no_engine = "--ignore-preflight-errors=SystemVerification,ContainerRuntimeVersion"
        said = self.kubeadm(cp1.root, "upgrade", "plan", version, no_engine)
        self.assertIn(f"Cluster version: {self.fleet.new.version}", said)
        said = self.kubeadm(cp1.root, "upgrade", "apply", version, "--dry-run", no_engine)
        self.assertIn("Finished dryrunning successfully", said)

    def test_4_objects_are_kubeadms(self):
        self.install(self.cp1.root, self.fleet.new)
        ours = {path: test_objects.normal(self.fleet.api("GET", path)) for path in OBJECTS}
        for path in OBJECTS:
            self.fleet.api("DELETE", path)
        self.init(self.cp1.root, "upload-config all", "addon all")
        for path in OBJECTS:
            theirs = test_objects.normal(self.fleet.api("GET", path))
            with self.subTest(path):
                self.assertEqual(sorted(ours[path].items() - theirs.items()), sorted(theirs.items() - ours[path].items()))
