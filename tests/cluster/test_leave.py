# SPDX-License-Identifier: MIT
"""cluster.leave on the machines of fleet.py: out of one cluster, and into a second one."""
import shutil
import signal
import subprocess
import unittest

import fleet
import test_update
from fleet import until
from test_etcd import ASIDE, BACKUPS, MEMBER, POD, EtcdCase
from testrig import x509

NODES = "/api/v1/nodes/"
OF_A_MEMBER = ("etc/kubernetes/*.conf", "etc/kubernetes/*/*", "var/lib/etcd/*", "var/lib/promenade/etcd/*",
               "var/lib/kubelet/p*", "etc/promenade/cluster", "etc/promenade/control-plane", "etc/promenade/bootstrap",
               "etc/systemd/system/**/*.timer")


class LeaveCase(EtcdCase):
    def leave(self, machine, **keys):
        machine.role["cluster"] = {"action": "none", "leave": {"caCertHash": self.fleet.pin, **keys}}

    def has_node(self, name):
        return self.fleet.request("GET", NODES + name)[0] == 200

    def is_out(self, machine):
        self.assertEqual([path for pattern in OF_A_MEMBER for path in machine.root.glob(pattern)], [])

    def stays(self, machine, reason, **keys):
        """It is refused, and boots with its last role as the member that it was."""
        machine.stop()
        with machine.other_role():
            self.leave(machine, **keys)
            self.assertRegex(self.show(machine.apply(status=None)), f"step=leave state=failed .*stays in its cluster.*{reason}")
        self.assertIn("done: 0 step", machine.apply())
        machine.start()


class Leave(LeaveCase):
    """The second cluster is made by the first control plane that leaves."""
    MACHINES = ("cp1", "cp2", "cp3", "w1", "w2", "cp4")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.w1.role["cluster"]["update"] = {}
        cls.w1.join()
        cls.w2.join()
        cls.second = cls.fleet.render("second")

    def hand_over(self, machine, action):
        pin, name = x509.pin(self.second / "pki/ca.crt"), "cp1" if action == "bootstrap" else machine.name
        credential = next(self.second.glob(f"credentials/{name}.*")).read_text()
        machine.role["cluster"].pop("backup")
        machine.role["cluster"].update(
            action=action, endpoint=f"https://{self.cp3.address}:6443", endpoints=[f"https://{self.cp2.address}:6443"] if action == "bootstrap" else [],
            caCertHashes=[pin],
            credential={"url": self.fleet.provision.serve(f"/second/{name}", credential)}, leave={"caCertHash": self.fleet.pin})

    def get_from_second(self, *words):
        return subprocess.run([self.fleet.old.program("kubectl"), "--kubeconfig", self.second / "admin.conf", "get", *words,
                               f"--server=https://{self.cp3.address}:6443"], capture_output=True, text=True, check=False).stdout

    def nodes_of_second(self):
        return self.get_from_second("nodes", "-o", "name").replace("node/", "").split()

    def test_1_refusals(self):
        cp1, cp2, cp3, w2 = self.cp1, self.cp2, self.cp3, self.w2
        wrong = "sha256:" + "0" * 64
        self.stays(w2, "names another cluster", caCertHash=wrong)
        with w2.other_role():
            self.hand_over(w2, "join")
            self.assertIn("until the next one can take it", w2.apply(status=1))
            w2.role["cluster"]["leave"]["caCertHash"] = wrong
            self.assertIn("names another cluster", w2.apply(status=2))
        w2.boot()
        self.assertTrue(self.has_node("w2"))
        pem = w2.root / (w2.root / "var/lib/kubelet/pki/kubelet-client-current.pem").readlink().relative_to("/")
        for spec in ({"podCIDR": "10.244.0.0/24"}, {"podCIDRs": ["10.244.0.0/24"]}):
            self.assertIn("does not choose the subnet", self.fleet.request("PATCH", NODES + "w2", {"spec": spec}, pem=pem)[1]["message"])
        self.stays(cp1, "the workers would be cut off")
        cp2.stop()
        (cp2.root / POD).rename(cp2.root / "etcd.yaml")
        with cp2.other_role():
            self.leave(cp2)
            self.assertIn("put that file back", cp2.apply(status=3))
        (cp2.root / "etcd.yaml").rename(cp2.root / POD)
        self.stays(cp3, "quorum")
        cp2.start()
        self.write("first")
        self.assertEqual(self.voters(cp1), ["cp1", "cp2", "cp3"])

    def test_1_a_learner_without_data(self):
        cp4 = self.cp4
        cp4.apply()
        self.assertIn("unstarted", self.cp1.etcdctl("member", "list"))
        self.leave(cp4)
        self.assertNotIn("step=leave state=warn", self.show(cp4.apply()))
        self.assertNotIn("unstarted", self.cp1.etcdctl("member", "list"))
        self.assertFalse(self.has_node("cp4"))

    def test_2_worker_by_its_update(self):
        w1 = self.w1
        self.cp1.await_api()
        self.cp1.run("update")
        for path in ("var/lib/kubelet/pods/a/volumes/b", "etc/cni/net.d/10-calico.conflist", "srv/volume/data",
                     "etc/kubernetes/tmp/kubeadm-backup-etcd/member"):
            (w1.root / path).parent.mkdir(parents=True)
            (w1.root / path).touch()
        (w1.root / "var/lib/kubelet/pods/a/link").symlink_to("/srv/volume")
        (mounted := w1.root / "var/lib/kubelet/mounted").mkdir()
        subprocess.run(w1.inside("mount", "--bind", w1.root / "srv/volume", mounted), check=True)
        self.leave(w1)
        w1.role["cluster"]["update"] = {}
        w1.publish()
        self.assertIn("it reboots to leave its cluster", w1.run("update"))
        self.assertEqual(self.fleet.api("GET", test_update.LOCK)["data"], {"w1": "worker"})
        self.assertRegex(self.show(w1.boot()), "(?s)mounted in '/var/lib/kubelet/mounted' stays.*10-calico.conflist' stays")
        self.assertNotIn("data", self.fleet.api("GET", test_update.LOCK))
        self.assertFalse(self.has_node("w1"))
        self.is_out(w1)
        self.assertTrue(w1.exists("srv/volume/data"))
        self.assertIn("done: 0 step", w1.apply())

    def test_3_one_of_three_makes_a_second_cluster(self):
        cp3 = self.cp3
        self.write("first")
        self.hand_over(cp3, "bootstrap")
        cp3.stop()
        cp3.bring_programs(self.fleet.old, "etcd", "kube-apiserver")
        self.show(cp3.boot())
        del self.fleet.machines["cp3"]  # it answers for the first cluster no longer
        self.addClassCleanup(cp3.close)
        self.assertEqual(self.voters(self.cp1), ["cp1", "cp2"])
        self.assertFalse(self.has_node("cp3"))
        self.assertEqual(until("the second cluster", self.nodes_of_second), ["cp3"])
        self.assertEqual(cp3.etcdctl("get", "/registry/configmaps/default/first"), "")
        self.assertIn("done: 0 step", cp3.apply())

        # A node must not get rid of a taint by registering again.
        self.fleet.api("PATCH", NODES + "w2", {"spec": {"taints": [{"key": "untrusted", "effect": "NoSchedule"}]}})
        self.hand_over(self.w2, "join")
        until("the second cluster is ready", lambda: self.get_from_second("--raw", "/readyz").strip() == "ok")
        self.assertRegex(self.show(self.w2.boot()), "kubectl delete node w2.*only an administrator")
        self.assertTrue(self.has_node("w2"))
        self.assertEqual(self.nodes_of_second(), ["cp3", "w2"])

        # The second cluster is given a backup of the first.
        self.cp1.run("etcd", "backup")
        shutil.copy(max((self.cp1.root / BACKUPS).iterdir()), cp3.root / "first.db")
        cp3.stop()
        cp3.bring_programs(self.fleet.old, "etcdutl")
        cp3.role["cluster"]["recover"] = {"id": 1, "on": "cp3", "file": "/first.db"}
        self.assertRegex(cp3.apply(status=2), "data are as before.*add 'force: true' there if the CA has been replaced")
        database = (cp3.root / MEMBER / "snap/db").read_bytes()
        cp3.role["cluster"]["recover"]["force"] = True
        cp3.apply()
        self.assertEqual((cp3.root / ASIDE / "000001/snap/db").read_bytes(), database)

    def test_4_down_to_the_last(self):
        cp1, cp2 = self.cp1, self.cp2
        self.write("first")
        for machine in (self.fleet.machines[name] for name in reversed(self.voters(cp1)[1:])):
            machine.run("etcd", "backup")  # keeps etcd's program, as the timer does
            self.leave(machine)
            self.show(machine.boot())
            self.is_out(machine)
        self.assertEqual(self.voters(cp1), ["cp1"])
        self.write("alone")
        self.assertFalse(self.has_node(cp2.name))
        self.stays(cp1, "it is the last control plane")
        self.assertLessEqual({"first", "alone"}, self.written(cp1))
        self.leave(cp1, force=True)
        self.assertNotIn("may still be in etcd", cp1.boot())
        self.is_out(cp1)


class Remains(unittest.TestCase):
    """The deletion has begun, so no server is asked."""

    def test_what_a_pod_has_left_does_not_stop_the_boot(self):
        machines = fleet.Fleet("cp1", "w1")
        self.addCleanup(machines.close)
        w1 = machines.machines["w1"]
        w1.role["cluster"] = {"action": "none", "leave": {"caCertHash": machines.pin}}
        deep, fixed = "var/lib/kubelet/pods/a/" + "d/" * 70 + "file", "var/lib/kubelet/pods/b/file"
        for remains in (deep, fixed):
            shutil.rmtree(w1.root / "var/lib/kubelet", ignore_errors=True)
            for path in (remains, "var/lib/kubelet/pods/c/secret", "var/lib/cni/lease", "etc/promenade/leaving"):
                (w1.root / path).parent.mkdir(parents=True, exist_ok=True)
                (w1.root / path).write_text(machines.pin)
            if remains == fixed:
                subprocess.run(["chattr", "+i", w1.root / fixed], check=True)
                self.addCleanup(subprocess.run, ["chattr", "-i", w1.root / fixed], check=True)
            self.assertRegex(w1.apply(), "step=leave state=warn .*stay on the disk: remove '/var/lib/kubelet/pods'")
            self.assertFalse(w1.exists("var/lib/kubelet/pods/c") or w1.exists("var/lib/cni/lease"))
            self.assertIn("done: 0 step", w1.apply())


class Killed(LeaveCase):
    """One of three control planes is killed before each effect of step leave, and the next boot finishes it. From the
    second round on it finds its member removed and its Node there, as after a kill between those two."""
    MACHINES = ("cp1", "cp2", "cp3")

    def test_each_effect(self):
        cp3, saved = self.cp3, self.fleet.folder / "saved"
        self.write("first")
        cp3.stop()
        self.leave(cp3)
        subprocess.run(["cp", "-al", cp3.root, saved], check=True)
        for number in range(1, 1000):
            shutil.rmtree(cp3.root)
            subprocess.run(["cp", "-al", saved, cp3.root], check=True)
            self.fleet.request("POST", NODES[:-1], {"metadata": {"name": "cp3"}})
            if "step=leave state=done" in cp3.apply(status=-signal.SIGKILL, FAULT_KILL_AT=number):
                break
            with self.subTest(effect=number):
                # What kubelet would start from the disk is a whole member, or nothing.
                self.assertTrue(not cp3.exists("etc/kubernetes/kubelet.conf") or cp3.exists(POD) and cp3.exists(MEMBER))
                cp3.apply()
                self.is_out(cp3)
                self.assertEqual(self.voters(self.cp1), ["cp1", "cp2"])
                self.assertFalse(self.has_node("cp3"))
        print(f"{number} effects", flush=True)
        self.assertGreater(number, 40)
