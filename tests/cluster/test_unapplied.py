# SPDX-License-Identifier: MIT
"""What `plan` calls "not applied" has no effect: the machines of fleet.py, with the roles and the add-on rounds of a
running `promenade serve`."""
import copy
import json
import re
import subprocess

import fleet
import lab
import yaml
from fleet import KUBELET, until
from testrig import commands, os_tree, web
from testrig.unapplied_keys import UNAPPLIED_KEYS, UNFOLLOWED_KEYS

MAPS = "/api/v1/namespaces/kube-system/configmaps"
FLAGS = "var/lib/kubelet/kubeadm-flags.env"
# The copies of the role change with it, and etcd writes all the time.
IGNORED = (*os_tree.VOLATILE, "etc/promenade/role", "etc/promenade/made", "var/lib/etcd", FLAGS)


class Unapplied(fleet.FleetCase):
    MACHINES = ("cp1", "w1")

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        cls.cp1, cls.w1 = cls.fleet.machines.values()
        cls.cp1.pods = ("etcd", "kube-apiserver")
        cls.folder, cls.version = cls.fleet.folder, cls.fleet.old.version
        cls.minor = int(cls.version.split(".")[1])
        cls.earlier = f"1.{cls.minor - 1}.1"
        os_tree.write(cls.folder, {"image": "never booted", **{
            f"out/artifacts/kubelet-v{one}": f"v{one}" for one in (cls.version, cls.earlier, cls.fleet.new.version)}})
        cls.addClassCleanup(web.Server(address=fleet.HUB, port=8480, directory=cls.folder / "out").close)
        cls.file = {
            "version": cls.version, "endpoint": f"https://{cls.cp1.address}:6443", "exposeCAKeys": True, "archives": [],
            "images": {"etcd": cls.fleet.old.etcd}, "update": {"onChange": True}, "timeouts": {"ready": 120},
            "encryption": False, "audit": False, "addons": {"follow": True}, "manifests": [{"file": "round.yaml"}],
            "serve": {"link": "br0", "kernel": "image", "initramfs": "image"},
            "defaults": {"cni": {"plugins": []}, "node": {"swap": "keep", "pinAddress": False, "engine": {"name": "none"}}},
            "machines": [{"name": one.name, "match": {"serial": one.name}, "role": one.role["cluster"]["role"],
                          "node": {"kubelet": {"extraArgs": {"node-ip": one.address}}}} for one in (cls.cp1, cls.w1)]}
        cls.file["machines"][0]["advertiseAddress"] = cls.cp1.address
        cls.cp1.join()
        cls.w1.join()
        for name in ("pki/defaults", "pki/encryption.key", "keys-issued"):  # the fleet's cluster does not encrypt
            (cls.folder / "out" / name).unlink(missing_ok=True)

    def setUp(self):
        self.file, self.rounds = copy.deepcopy(self.file), 0
        self.mark_round()
        (self.folder / "out.yaml").write_text(json.dumps(self.file))
        self.start_serve()
        self.addCleanup(self.stop_serve)
        self.says("ConfigMap kube-system/round")
        self.finish_round()
        self.take_roles()
        self.netboot()
        self.cp1.run("update")  # creates the reboot lock
        self.before = self.state()

    def start_serve(self):
        self.log = self.folder / "serve.log"
        with self.log.open("w") as log:
            self.serve = subprocess.Popen([fleet.AGENT, "serve", "--watch", self.folder / "out.yaml"], stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log, preexec_fn=lab.die_with_parent)
        self.says("the page is")

    def stop_serve(self):
        self.serve.terminate()
        self.serve.wait()

    def says(self, text, start=0):
        until(lambda: f"'{text}' in:\n{self.log.read_text()}", lambda: text in self.log.read_text()[start:], process=self.serve)

    def mark_round(self):
        self.rounds += 1
        (self.folder / "round.yaml").write_text(json.dumps({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "round", "namespace": "kube-system"},
            "data": {"mark": f"{self.id()} {self.rounds}"}}))

    def finish_round(self):
        """Rounds never overlap, so the one that applies this mark proves that the earlier ones are over."""
        start = len(self.log.read_text())
        self.mark_round()
        self.says("ConfigMap kube-system/round", start)

    def change(self, key, value, answer="not applied"):
        """Saves the file with a new value. `plan` and `serve` must both give this answer."""
        *parents, last = key.split(".")
        place = self.file
        for parent in parents:
            place = place.setdefault(parent, {})
        place[last] = value
        draft, start = self.folder / "out.draft", len(self.log.read_text())
        draft.write_text(json.dumps(self.file))
        plan = commands.output(fleet.AGENT, "plan", draft)
        line = re.search(rf"(?m)^{answer} +{re.escape(key.removeprefix('defaults.'))}\b.*", plan)
        self.assertTrue(line, plan)
        draft.rename(self.folder / "out.yaml")
        self.says("the cluster file has changed", start)
        self.assertIn(line[0], self.log.read_text()[start:])
        self.take_roles()
        return line[0]

    def take_roles(self):
        """The machines have no serial numbers, and no server takes their events."""
        for machine in (self.cp1, self.w1):
            machine.role = yaml.safe_load((self.folder / f"out/serve/https/roles/serial/{machine.name}.yaml").read_text())
            machine.role["match"] = {"mac": self.fleet.mac}
            del machine.role["report"]
            machine.publish()

    def netboot(self):
        for machine in (self.cp1, self.w1):
            machine.boot()
            self.cp1.await_api()

    def marks(self):
        return {node["metadata"]["name"]: (node["metadata"]["labels"], node["spec"])
                for node in self.fleet.api("GET", "/api/v1/nodes")["items"]}

    def state(self):
        """The disks, the Nodes and the add-ons. kubelet uses two of its flags only if it has to register a new Node."""
        found = self.marks()
        for machine in (self.cp1, self.w1):
            found |= {f"{machine.name}:/{path}": value for path, value in os_tree.snapshot(machine.root, IGNORED).items()}
            found[f"{machine.name}:/{FLAGS}"] = re.sub(r' --(node-labels|register-with-taints)=[^ "]*', "", machine.read(FLAGS))
        for path in ("/api/v1/configmaps", "/api/v1/services", "/apis/apps/v1/daemonsets", "/apis/apps/v1/deployments"):
            found |= {f"{path} {one['metadata']['namespace']}/{one['metadata']['name']}": one.get("spec") or one.get("data")
                      for one in self.fleet.api("GET", path)["items"] if one["metadata"]["name"] not in ("round", "promenade-addons", "promenade-site")}
        return found

    def assert_unchanged(self):
        now = self.state()
        self.assertEqual({key: (self.before.get(key), now.get(key)) for key in now | self.before if self.before.get(key) != now.get(key)}, {})

    def assert_no_effect(self):
        for machine in (self.cp1, self.w1):
            self.assertIn("the role asks for no reboot", machine.run("update"))
            self.assertNotIn("step=version state=warn", machine.apply())
        self.assert_unchanged()

    def set_cluster_version(self, old, new):
        """As the last control plane does at the end of an upgrade."""
        text = self.fleet.api("GET", MAPS + "/kubeadm-config")["data"]["ClusterConfiguration"]
        self.fleet.api("PATCH", MAPS + "/kubeadm-config", {"data": {"ClusterConfiguration": text.replace(f"v{old}", f"v{new}")}})
        until("serve has recorded it", lambda: (self.folder / "out/cluster-version").read_text() == new.rpartition(".")[0] + "\n")

    def test_1_minor_versions(self):
        self.change("version", self.earlier)
        self.finish_round()
        self.assert_no_effect()
        self.stop_serve()
        self.start_serve()
        self.take_roles()
        self.assert_no_effect()
        self.change("version", self.version, "live")

        self.set_cluster_version(self.version, self.earlier)  # another control plane has not been upgraded yet
        self.assertIn("only the machines that have taken it go back", self.change("version", self.earlier, "drain"))
        self.assertEqual({one.role["cluster"]["version"] for one in (self.cp1, self.w1)}, {self.earlier})
        oldest = f"1.{self.minor - 2}.0"
        self.set_cluster_version(self.earlier, oldest)  # the upgrade to the served version has not finished either
        self.assertIn("cannot skip", self.change("version", self.version))
        self.set_cluster_version(oldest, self.version)
        self.finish_round()
        self.take_roles()
        self.assertEqual({one.role["cluster"]["version"] for one in (self.cp1, self.w1)}, {self.earlier})
        self.change("version", self.earlier, "live")
        self.change("version", self.version, "drain")
        self.finish_round()
        self.finish_round()

        self.before = self.state()
        self.cp1.stop()
        self.change("version", self.earlier)
        self.w1.boot()
        self.netboot()
        self.assert_no_effect()

    def test_2_keys(self):
        for key, value in UNAPPLIED_KEYS.items():
            if key.endswith(("labels", "taints", "schedulableControlPlanes")):  # test_live.py: onChange applies them
                continue
            with self.subTest(key):
                self.change(key, value)
                self.finish_round()
                self.assert_no_effect()
        self.change("addons.follow", False, "live")
        for key, value in UNFOLLOWED_KEYS.items():
            with self.subTest(key):
                self.change(key, value)
                self.assert_no_effect()
        self.says("networking.podCIDR is")  # at the end of a round
        self.netboot()
        self.assert_unchanged()
        self.fleet.api("GET", MAPS + "/round")

        # Nor do the changes come with an upgrade, or stop it. A patch release can be taken back.
        marks, pod = self.marks(), self.cp1.read("etc/kubernetes/manifests/kube-controller-manager.yaml")
        for version in (self.fleet.new.version, self.version):
            self.change("version", version, "restart")
            self.w1.boot()
            self.w1.run("settle")
            self.assertEqual((self.w1.read(KUBELET), self.marks()), (f"v{version}", marks))
        self.change("version", self.fleet.new.version, "restart")
        self.cp1.stop()
        self.cp1.apply()
        self.assertEqual(yaml.safe_load(self.cp1.read("etc/kubernetes/manifests/kube-controller-manager.yaml")),
                         yaml.safe_load(pod.replace(self.version, self.fleet.new.version)))
