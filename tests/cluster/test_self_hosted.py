# SPDX-License-Identifier: MIT
"""cluster.selfHosted on the machines of system.py: real systemd, containerd and kubelet, and the timer as it is."""
import json
import os
import subprocess
import unittest

import lab
import system
from fleet import until

SERVERS = [name for name in lab.COMPONENTS if name != "etcd"]
PODS = "/api/v1/namespaces/kube-system/pods"


class SelfHosted(unittest.TestCase):
    """CONTROL_PLANES=3 takes three machines in the place of two."""

    @classmethod
    def setUpClass(cls):
        cls.fleet = system.System(*(f"cp{i + 1}" for i in range(int(os.environ.get("CONTROL_PLANES", "2")))))
        cls.addClassCleanup(cls.fleet.close)
        cls.machines = list(cls.fleet.machines.values())
        for machine in cls.machines:
            machine.role["cluster"]["selfHosted"] = True
            machine.boot()
            until("it serves", lambda at=machine: cls.fleet.request("GET", "/readyz", at=at)[0] == 200, 600)

    def kubectl(self, *words):
        """A connection may go to a server that is starting or ending."""
        command = [self.fleet.old.program("kubectl"), "--kubeconfig", self.fleet.folder / "out/admin.conf", "-n", "kube-system", *words]
        until(f"kubectl {' '.join(words)}", lambda: subprocess.run(command, capture_output=True, check=False).returncode == 0)

    def is_static(self, machine, name):
        return machine.exists(f"etc/kubernetes/manifests/{name}.yaml")

    def await_self_hosted(self, release):
        """No static pod is left but etcd, and the DaemonSets' pods have the version."""
        wanted = sorted((machine.name, name, f"v{release.version}") for machine in self.machines for name in SERVERS)

        def running():
            containers = [(pod["spec"].get("nodeName", ""), pod["spec"]["containers"][0]) for pod in self.fleet.get(PODS).get("items", [])
                          if pod["spec"]["containers"][0]["name"] in SERVERS]
            return sorted((node, one["name"], one["image"].rpartition(":")[2]) for node, one in containers)

        until(f"self-hosted on {release.version}", lambda: running() == wanted
              and not any(self.is_static(machine, name) for machine in self.machines for name in SERVERS), 900)
        for machine in self.machines:
            until("its version", lambda at=machine: (self.fleet.request("GET", "/version", at=at)[1] or {}).get("gitVersion")
                  == f"v{release.version}")

    def update_to(self, release):
        for name in SERVERS:
            self.kubectl("set", "image", f"daemonset/{name}", f"{name}={release.archive(name)['image']}")
        self.await_self_hosted(release)

    def test_1_updated_by_kubectl_and_all_lose_power(self):
        old, new = self.fleet.releases
        self.await_self_hosted(old)
        self.update_to(new)
        for machine in self.machines:
            machine.stop()
        self.machines[0].boot()
        for machine in self.machines[1:]:
            machine.start()  # from its disk
        until("the static pods", lambda: all(self.is_static(machine, name) for machine in self.machines for name in SERVERS))
        self.await_self_hosted(new)

    def test_2_static_pods_come_back(self):
        """Without a controller manager nothing could ever start one: its DaemonSet is deleted with the others."""
        cp1 = self.machines[0]
        until("self-hosted", lambda: not self.is_static(cp1, "kube-apiserver"), 900)
        self.kubectl("delete", "--wait=false", "--ignore-not-found", "daemonset", *SERVERS)
        until("the static pod is back", lambda: self.is_static(cp1, "kube-apiserver"), 300)
        self.await_self_hosted(self.fleet.old)
        self.assertIn("the static pod of kube-apiserver is back", cp1.call("journalctl", "-u", "promenade-self-host"))

    def test_3_a_bad_update_stops(self):
        self.update_to(self.fleet.old)
        self.kubectl("patch", "daemonset", "kube-apiserver", "--type=json", "-p",
                     '[{"op": "add", "path": "/spec/template/spec/containers/0/command/-", "value": "--no-such-flag"}]')
        until("the new pod fails", lambda: any(one["restartCount"] > 2 for pod in self.fleet.get(PODS).get("items", [])
                                               for one in pod["status"].get("containerStatuses", [])
                                               if "--no-such-flag" in pod["spec"]["containers"][0].get("command", [])), 300)
        for machine in self.machines:
            self.assertEqual(self.fleet.request("GET", "/readyz", at=machine)[0], 200)
            self.assertFalse(self.is_static(machine, "kube-apiserver"))
        self.kubectl("rollout", "undo", "daemonset/kube-apiserver")
        self.await_self_hosted(self.fleet.old)
        # It runs, and is healthy to kubelet, but has a certificate that no client takes.
        self.kubectl("patch", "daemonset", "kube-apiserver", "--type=json", "-p", json.dumps([
            {"op": "add", "path": "/spec/template/spec/containers/0/command/-", "value": f"--tls-{flag}-file=/etc/kubernetes/pki/etcd/server.{end}"}
            for flag, end in (("cert", "crt"), ("private-key", "key"))]))
        until("a static pod is back", lambda: any(self.is_static(machine, "kube-apiserver") for machine in self.machines), 400)
        self.kubectl("rollout", "undo", "daemonset/kube-apiserver")
        self.await_self_hosted(self.fleet.old)

    def test_4_upgraded_by_its_role(self):
        for machine in self.machines:
            machine.halt()
            machine.ask_for(self.fleet.new)
            self.assertIn("step=upgrade state=done", machine.boot())
            machine.await_settle()
        self.await_self_hosted(self.fleet.new)

    def test_4b_settings_reach_the_daemonsets(self):
        def flags():
            return str(self.fleet.api("GET", "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-scheduler")["spec"]["template"]["spec"])
        for machine in self.machines:
            self.assertNotIn("--v=2", flags())
            machine.halt()
            machine.role["cluster"]["scheduler"] = {"extraArgs": {"v": 2}}
            machine.boot()
            machine.await_settle()
        self.await_self_hosted(self.fleet.new)
        self.assertIn("--v=2", flags())

    def test_5_back_to_static_pods(self):
        cp1 = self.machines[0]
        until("self-hosted", lambda: not self.is_static(cp1, "kube-apiserver"), 900)
        cp1.stop()
        del cp1.role["cluster"]["selfHosted"]
        cp1.apply()
        self.assertTrue(all(self.is_static(cp1, name) for name in SERVERS))
        self.assertEqual(list(cp1.root.glob("etc/systemd/system/**/*self-host*")), [])
