# SPDX-License-Identifier: MIT
"""A control plane whose hardware, name, role or address changes. Each refusal must leave the disk as it was, and the
tests follow its advice to show that the cluster keeps its data."""
import itertools
import json
import os
import re
import shutil
import subprocess
import unittest

from fleet import Fleet, sha256, until
from testrig import x509

RECORD, MEMBER, MANIFESTS = "etc/promenade/bootstrap", "var/lib/etcd/member", "etc/kubernetes/manifests"
CA_KEY, FLAGS = "etc/kubernetes/pki/ca.key", "var/lib/kubelet/kubeadm-flags.env"
PRECIOUS = "/api/v1/namespaces/default/configmaps/precious"
LABEL = "node-role.kubernetes.io/control-plane"
OLD, NEW = "192.0.2.11", "192.0.2.21"


def snapshot(machine):
    return {path: (path.lstat().st_mtime_ns, path.lstat().st_size) for path in machine.root.rglob("*")}


def replace_mainboard(machine, record=RECORD):
    """All machines of a fleet have the host's hardware, so the record is made to name another one."""
    (machine.root / record).write_text(re.sub("machine=.*", "machine=old-board", machine.read(record)))


def set_address(machine, address):
    subprocess.run(machine.inside("sh", "-ec", f"ip addr flush eth0; ip addr add {address}/24 dev eth0"), check=True)
    machine.address = address


class Identity(unittest.TestCase):
    """MACHINES have joined, and run etcd and the API server alone. The machine 'spare' takes copies of their disks."""
    MACHINES = ()

    @classmethod
    def setUpClass(cls):
        cls.fleet = Fleet(*cls.MACHINES, "spare")
        cls.addClassCleanup(cls.fleet.close)
        for name, machine in cls.fleet.machines.items():
            machine.pods = ("etcd", "kube-apiserver")
            setattr(cls, name, machine.join() if name in cls.MACHINES else machine)
        cls.fleet.api("POST", os.path.dirname(PRECIOUS), {"metadata": {"name": "precious"}})

    def refused(self, machine, pattern, status=1):
        before = snapshot(machine)
        said = machine.apply(status=status)
        self.assertRegex(said, f"step=cluster state=failed .*{pattern}")
        self.assertNotRegex(said, r"\b(empty|wipe|delete) ('/|it)")
        self.assertEqual(snapshot(machine), before)
        self.assertRegex(machine.run("plan", machine.folder / "role.yaml"), f"cluster +REFUSED .*{pattern}")

    def serves(self, machine):
        until("the data are served", lambda: self.fleet.request("GET", PRECIOUS, at=machine, limit=5)[0] == 200)

    def clone(self, machine):
        """The spare machine gets a copy of the disk and the role, without the large programs."""
        shutil.rmtree(self.spare.root)
        shutil.copytree(machine.root, self.spare.root, symlinks=True,
                        ignore=shutil.ignore_patterns("*.wal", "*.tmp", "kube-apiserver"))
        self.spare.role = json.loads(json.dumps(machine.role))
        self.spare.role["artifacts"] = [one for one in machine.role["artifacts"] if one["path"].endswith("/kubelet")]
        return self.spare


class Sole(Identity):
    MACHINES = ("cp1", "w1")

    def test_1_clone(self):
        clone = self.clone(self.cp1)
        replace_mainboard(clone)
        self.refused(clone, f"another machine is running as that member: etcd answers at {OLD}")
        with clone.other_role() as role:
            role["name"] = "cp2"
            self.refused(clone, "belongs to control plane 'cp1' .* If disks were swapped, put this one back")
        own = clone.address
        set_address(clone, OLD)
        self.addCleanup(set_address, clone, own)
        self.refused(clone, f"another host has the address {OLD}")

    def test_2_clone_does_not_move(self):
        clone = self.clone(self.cp1)
        clone.role["cluster"].update(advertiseAddress=NEW, endpoint=f"https://{NEW}:6443")
        self.refused(clone, f"etcd still answers at {OLD}")
        x509.create(clone.folder / "company").issue(clone.root / "etc/kubernetes/pki/apiserver", f"IP:{OLD}")
        self.refused(clone, "add the new address to the server and peer certificates")

    def test_3_deleted_node(self):
        node = "/api/v1/nodes/cp1"

        def marks():
            self.cp1.run("etcd", "watch")
            found = self.fleet.api("GET", node)
            return LABEL in found["metadata"].get("labels", {}), LABEL in json.dumps(found["spec"])

        self.assertIn(f"--register-with-taints={LABEL}:NoSchedule", self.cp1.read(FLAGS))
        self.assertNotIn("taints", self.w1.read(FLAGS))
        with self.cp1.other_role() as role:
            role["cluster"]["schedulableControlPlanes"] = True
            self.cp1.apply()
            self.assertNotIn("taints", self.cp1.read(FLAGS))
        self.cp1.apply()
        self.fleet.api("PATCH", node, {"metadata": {"labels": {LABEL: None}}, "spec": {"taints": None}})
        self.assertEqual(marks(), (True, False))
        self.fleet.api("DELETE", node)
        self.fleet.api("POST", "/api/v1/nodes", {"metadata": {"name": "cp1"}})
        self.assertEqual(marks(), (True, True))

    def test_4_roles_that_are_refused(self):
        cp1 = self.cp1
        cp1.stop()
        with cp1.other_role() as role:
            role["name"] = "cp9"
            self.refused(cp1, "change 'name' back to 'cp1'")
        with cp1.other_role() as role:
            role["cluster"] = self.w1.role["cluster"]
            self.refused(cp1, "says that it is a worker.*cluster.leave")
            role["cluster"] = {"action": "none"}
            self.refused(cp1, "names no cluster.*cluster.leave")

    def test_5_files_that_are_missing(self):
        cp1, away = self.cp1, self.cp1.folder / "away"
        cp1.stop()
        (cp1.root / MEMBER).rename(away)
        self.refused(cp1, "etcd's data is not in '/var/lib/etcd': mount it, or move the directory 'member' back")
        away.rename(cp1.root / MEMBER)
        (cp1.root / CA_KEY).unlink()
        self.assertRegex(cp1.apply(), "state=warn .*cannot be renewed: '/etc/kubernetes/pki/ca.key' is missing")
        with cp1.other_role() as role:
            role["cluster"].update(advertiseAddress=NEW, endpoint=f"https://{NEW}:6443")
            self.refused(cp1, "cannot move until the CA keys are back")
        shutil.copy(self.fleet.folder / "out/pki/ca.key", cp1.root / CA_KEY)
        self.assertNotIn("cannot be renewed", cp1.apply())

    def test_5_takeover(self):
        """Without its record the disk is like one that kubeadm has set up."""
        disk = self.clone(self.cp1)
        (disk.root / RECORD).unlink()
        self.refused(disk, "no record of it.*'action: join'")
        disk.role["cluster"]["action"] = "join"
        with disk.other_role() as role:
            role["name"] = "cp9"
            self.refused(disk, "change 'name' back to 'cp1'")
        with disk.other_role() as role:
            role["cluster"]["caCertHashes"] = ["sha256:" + "12" * 32]
            self.refused(disk, f"whose CA is {self.fleet.pin}")
        (disk.root / CA_KEY).write_text("damaged")
        self.refused(disk, "ca.key' is unreadable")
        (disk.root / CA_KEY).unlink()
        self.refused(disk, "ca.key' is missing")
        shutil.copy(self.fleet.folder / "out/pki/ca.key", disk.root / CA_KEY)
        (disk.root / MANIFESTS).rename(disk.root / "away")
        self.refused(disk, "no join of this agent made. To keep that cluster, restore its files")
        (disk.root / "away").rename(disk.root / MANIFESTS)
        data = sha256((disk.root / MEMBER / "snap/db").read_bytes())
        self.assertIn("take over the control plane", disk.apply())
        self.assertEqual(sha256((disk.root / MEMBER / "snap/db").read_bytes()), data)

    def test_6_unfinished_bootstrap_with_a_join_role(self):
        disk = self.clone(self.cp1)
        shutil.rmtree(disk.root / MANIFESTS)
        (disk.root / "var/lib/etcd/promenade-bootstrap").write_text(disk.read(RECORD))
        disk.role["cluster"]["action"] = "join"
        self.assertIn("write the static pods of the cluster that was made", disk.apply())
        self.assertTrue(disk.exists(f"{MANIFESTS}/etcd.yaml"))
        self.assertNotIn("step=cluster state=change", disk.apply())

    def test_7_new_mainboard(self):
        """With the record of an earlier release, which keeps its name."""
        cp1, record = self.cp1, "etc/promenade/genesis"
        cp1.stop()
        before = cp1.read(RECORD)
        (cp1.root / RECORD).rename(cp1.root / record)
        replace_mainboard(cp1, record)
        with cp1.other_role() as role:
            role["cluster"]["action"] = "join"
            del role["match"]
            self.refused(cp1, "If its mainboard was replaced, set 'match'")
        with cp1.other_role() as role:
            role["cluster"].update(advertiseAddress=NEW, endpoint=f"https://{NEW}:6443")
            self.refused(cp1, f"only at its recorded address {OLD}")
        self.assertIn("carry on as control plane 'cp1' on new hardware", cp1.apply())
        self.assertEqual(cp1.read(record), before)

    def test_8_new_address(self):
        cp1, pod = self.cp1, f"{MANIFESTS}/kube-apiserver.yaml"
        cp1.stop()
        issuer = f"    - --service-account-issuer=https://{OLD}:6443\n"
        cp1.edit(pod, "    - --etcd-cafile=", f"    # by hand\n{issuer}    - --etcd-cafile=")
        cp1.write("var/lib/kubelet/config.yaml", cp1.read("var/lib/kubelet/config.yaml") + f"address: {OLD}\n")
        with cp1.other_role() as role:
            del role["node"]["kubelet"]["extraArgs"]["node-ip"]
            role["cluster"].update(advertiseAddress=NEW, endpoint=f"https://{NEW}:8443")
            self.refused(cp1, "keep the previous port")
            role["cluster"]["endpoint"] = f"https://{OLD}:6443"
            cp1.apply()
            self.assertIn(f"--node-ip={OLD}", cp1.read(FLAGS))
        cp1.role["cluster"]["advertiseAddress"] = cp1.role["node"]["kubelet"]["extraArgs"]["node-ip"] = NEW
        self.assertIn("set both advertiseAddress and endpoint", cp1.apply())
        self.assertNotIn(NEW, cp1.read(pod))
        set_address(cp1, NEW)
        cp1.role["cluster"]["endpoint"] = self.w1.role["cluster"]["endpoint"] = f"https://{NEW}:6443"
        for name in (".kube-apiserver.yaml.", ".admin.conf.", ".apiserver.crt."):
            cp1.apply(status=-9, FAULT_KILL_OPEN=f"1:{name}")
        cp1.boot()
        self.serves(cp1)
        self.assertIn(f"    # by hand\n{issuer}", cp1.read(pod))
        self.assertIn(f"address: {NEW}\n", cp1.read("var/lib/kubelet/config.yaml"))
        self.moved(cp1, OLD, issuer)
        self.w1.boot()
        self.assertIn(f"https://{NEW}:6443", self.w1.read("etc/kubernetes/kubelet.conf"))

    def moved(self, machine, old, kept=""):
        proxy = "/api/v1/namespaces/kube-system/pods"
        self.fleet.request("POST", "/api/v1/namespaces/kube-system/serviceaccounts", {"metadata": {"name": "default"}})
        self.fleet.api("POST", proxy, {"metadata": {"name": "kube-proxy-1", "labels": {"k8s-app": "kube-proxy"}},
                                       "spec": {"containers": [{"name": "proxy", "image": "none"}]}})
        self.assertIn(f"endpoint is now https://{machine.address}:6443", machine.run("etcd", "watch"))
        self.assertEqual(self.fleet.request("GET", f"{proxy}/kube-proxy-1")[0], 404)
        for path in itertools.chain(machine.root.glob(f"{MANIFESTS}/*"), machine.root.glob("etc/kubernetes/*.conf")):
            self.assertNotIn(old, path.read_text().replace(kept, ""), path)
        for name in ("kube-public/configmaps/cluster-info", "kube-system/configmaps/kube-proxy",
                     "kube-system/configmaps/kubeadm-config"):
            stored = json.dumps(self.fleet.api("GET", f"/api/v1/namespaces/{name}")["data"])
            self.assertIn(f"{machine.address}:6443", stored)
            self.assertNotIn(f"{old}:6443", stored)
        members = json.loads(machine.etcdctl("member", "list", "-w", "json"))["members"]
        self.assertEqual([member["peerURLs"] for member in members], [[f"https://{machine.address}:2380"]])
        self.assertFalse(machine.exists("etc/promenade/move"))


class Recovery(Identity):
    """In tests/suites-long."""
    MACHINES = ("cp1",)
    moved = Sole.moved

    def recover_at(self, address, **recover):
        cp1, old = self.cp1, self.cp1.address
        cp1.stop()
        set_address(cp1, address)
        cp1.role["node"]["kubelet"]["extraArgs"]["node-ip"] = address
        cp1.role["cluster"].update(advertiseAddress=address, endpoint=f"https://{address}:6443",
                                   recover={"on": "cp1", **recover})
        cp1.boot()
        self.serves(cp1)
        self.moved(cp1, old)

    def test_0_refusals_come_before_any_write(self):
        """The role has another change too, which must not be applied."""
        cp1, pod = self.cp1, f"{MANIFESTS}/etcd.yaml"
        cp1.stop()
        (cp1.root / "cut.db").write_bytes(bytes(4096))
        with cp1.other_role() as role:
            role["node"]["files"] = [{"path": "/etc/motd", "content": "new"}]
            for file, cause in (("/missing.db", "is neither a snapshot nor"), ("/cut.db", "has no checksum")):
                role["cluster"]["recover"] = {"id": 1, "on": "cp1", "file": file}
                self.refused(cp1, f"data are as before: '{file}' {cause}", status=None)
            role["cluster"]["recover"] = {"id": 1, "on": "cp1"}
            for flag, cause in (("--config-file=/etcd.yaml", "it uses --config-file"),
                                ("--wal-dir=/var/lib/etcd/log", "has no write-ahead log")):
                cp1.edit(pod, "    - --data-dir=", f"    - {flag}\n    - --data-dir=")
                self.refused(cp1, cause, status=None)
                cp1.edit(pod, f"    - {flag}\n", "")

    def test_1_own_data(self):
        """A loopback address in admin.conf stays there, and does not become the cluster's endpoint."""
        self.cp1.edit("etc/kubernetes/admin.conf", OLD, "127.0.0.1")
        self.recover_at(NEW, id=1)
        self.assertIn("server: https://127.0.0.1:6443", self.cp1.read("etc/kubernetes/admin.conf"))

    def test_2_blank_disk(self):
        self.cp1.etcdctl("snapshot", "save", self.cp1.folder / "snapshot.db")
        self.cp1.new_disk("etcd", "etcdutl", "kube-apiserver")
        shutil.copy(self.cp1.folder / "snapshot.db", self.cp1.root)
        for key, value in (("serviceCIDR", "10.96.0.0/16"), ("podCIDR", "10.9.0.0/16"), ("dnsDomain", "lab.test")):
            with self.cp1.other_role() as role:
                role["cluster"].setdefault("networking", {})[key] = value
                role["cluster"]["recover"] = {"id": 2, "on": "cp1", "file": "/snapshot.db"}
                self.assertIn(f"networking.{key} is {value}, but the cluster in these data has", self.cp1.apply(status=None))
            self.assertFalse((self.cp1.root / MEMBER).exists())
        self.recover_at("192.0.2.31", id=2, file="/snapshot.db")

    def test_3_lost_record_and_separate_log(self):
        cp1, pod = self.cp1, f"{MANIFESTS}/etcd.yaml"
        cp1.stop()
        for record in (RECORD, Three.JOINED):
            (cp1.root / record).unlink(missing_ok=True)
        (cp1.root / MEMBER / "wal").rename(cp1.root / "var/lib/etcd/log")
        cp1.edit(pod, "    - --data-dir=", "    - --wal-dir=/var/lib/etcd/log\n    - --data-dir=")
        cp1.role["cluster"]["recover"] = {"id": 3, "on": "cp1"}
        self.assertIn("has cleared --wal-dir", cp1.boot())
        self.serves(cp1)
        self.assertTrue(cp1.exists(Three.JOINED))
        self.assertTrue(list(cp1.root.glob("var/lib/etcd/promenade/aside/*/wal/*.wal")))

    def test_4_snapshot_that_the_same_boot_downloads(self):
        cp1 = self.cp1
        cp1.etcdctl("snapshot", "save", cp1.folder / "snapshot.db")
        data = (cp1.folder / "snapshot.db").read_bytes()
        cp1.bring("brought.db", self.fleet.provision.serve("/brought.db", data), sha256(data))
        cp1.role["cluster"]["recover"] = {"id": 4, "on": "cp1", "file": "/usr/local/bin/brought.db"}
        self.assertIn("the recovered data have", cp1.boot())
        self.serves(cp1)


class Three(Identity):
    """In tests/suites-long."""
    MACHINES = ("cp1", "cp2", "cp3")
    JOINED = "etc/promenade/control-plane"

    def members(self):
        return sorted((member["name"], member["ID"])
                      for member in json.loads(self.cp1.etcdctl("member", "list", "-w", "json"))["members"])

    def test_1_clone_without_a_route(self):
        """Only the other members can tell that the original runs. The clone leaves without removing it."""
        clone, before = self.clone(self.cp3), self.members()
        replace_mainboard(clone, self.JOINED)
        subprocess.run(clone.inside("ip", "route", "add", "unreachable", self.cp3.address), check=True)
        self.refused(clone, "is connected to it")
        clone.role["cluster"] = {"action": "none", "leave": {"caCertHash": self.fleet.pin}}
        self.assertIn("this disk is a clone", clone.apply())
        self.assertEqual(self.members(), before)
        self.fleet.api("GET", "/api/v1/nodes/cp3")

    def test_2_new_mainboard(self):
        before = self.members()
        self.cp3.stop()
        replace_mainboard(self.cp3, self.JOINED)
        self.assertIn("on new hardware", self.cp3.boot())
        self.serves(self.cp3)
        self.assertEqual(self.members(), before)

    def test_3_lost_data(self):
        cp3 = self.cp3
        cp3.stop()
        (cp3.root / MEMBER).rename(cp3.folder / "lost")
        self.refused(cp3, f"remove '/{self.JOINED}', and reboot to join again")
        (cp3.root / self.JOINED).unlink()
        self.serves(cp3.join())

    def test_4_becomes_a_worker_by_leaving(self):
        cp3 = self.cp3
        cp3.stop()
        cp3.role["cluster"] = {key: value for key, value in cp3.role["cluster"].items()
                               if key not in ("exposeCAKeys", "advertiseAddress", "images")} | {"role": "worker"}
        self.refused(cp3, "To remove the control plane, boot it once with 'leave")
        with cp3.other_role() as role:
            role["cluster"] = {"action": "none", "leave": {"caCertHash": self.fleet.pin}}
            cp3.apply()
        self.assertEqual([name for name, _ in self.members()], ["cp1", "cp2"])
        self.serves(self.cp1)
        self.assertNotIn("REFUSED", cp3.run("plan", cp3.publish()))
