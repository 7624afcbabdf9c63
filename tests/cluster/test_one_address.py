# SPDX-License-Identifier: MIT
"""A cluster without a load balancer: cluster.controlPlanes and cluster.virtualAddress. And kubelet as the howto had it."""
import concurrent.futures
import copy
import json
import re
import subprocess
import unittest
import uuid

import fleet
import images
import system
from fleet import until
from testrig import TOP, namespace, x509

NAME, VIRTUAL = "api.lab.internal", "192.0.2.10"
KUBELET_IMAGE = "example.org/kubelet:v{}"


def one_address(machines):
    for machine in machines.values():
        machine.role["cluster"].update(endpoint=f"https://{NAME}:6443", endpoints=[],
                                       controlPlanes=[one.address for name, one in machines.items() if name.startswith("cp")])


def servers_of(machine):
    return re.findall(rf"(?m)^(\S+)\t{NAME}\t", machine.read("etc/hosts"))


def kubelet_from_image(machine, release, archive):
    machine.role["artifacts"] = [one for one in machine.role["artifacts"] if not one["path"].endswith("/kubelet")]
    machine.role["node"]["kubelet"]["image"] = KUBELET_IMAGE.format(release.version)
    machine.role["cluster"]["archives"] = [*machine.role["cluster"].get("archives", []), archive]


def pack_kubelet(folder, release, program):
    image, path = images.Image({"usr/local/bin/kubelet": "kubelet"}, ["kubelet"]), folder / f"kubelet-{release.version}.tar"
    images.archive(path, KUBELET_IMAGE.format(release.version), image, images.layer(image, lambda _: program), "none")
    return path


class ByName(fleet.FleetCase):
    """On the machines of fleet.py. No server of names runs, so all join by the addresses."""

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet("cp1", "cp2", "cp3", "w1")
        cls.addClassCleanup(cls.fleet.close)
        one_address(cls.fleet.machines)
        for name, machine in cls.fleet.machines.items():
            machine.pods = ("etcd", "kube-apiserver")
            cls.prepare(machine)
            setattr(cls, name, machine.join())

    @staticmethod
    def prepare(machine):
        pass

    def asks(self, machine):
        """Real kubectl with the kubeconfig and the files of names that the machine has."""
        script = 'for file in hosts host.conf; do mount --bind "$0/etc/$file" "/etc/$file"; done; exec "$@"'
        pem = machine.root / (machine.root / "var/lib/kubelet/pki/kubelet-client-current.pem").readlink().relative_to("/")
        conf = machine.folder / "kubelet.conf"
        conf.write_text(machine.read("etc/kubernetes/kubelet.conf").replace("/var/lib/kubelet/pki/kubelet-client-current.pem", str(pem)))
        return subprocess.run(machine.inside(*namespace.new("mount"), "sh", "-ec", script, machine.root, self.fleet.old.program("kubectl"),
                                             "--kubeconfig", conf, "get", "--raw", f"/api/v1/nodes/{machine.name}"),
                              env={}, capture_output=True, timeout=120, check=False).returncode == 0


class Hosts(ByName):
    def test_1_a_server_ends_and_a_machine_loses_power(self):
        self.assertEqual([servers_of(one)[0] for one in (self.cp1, self.cp2, self.cp3)], ["192.0.2.11", "192.0.2.12", "192.0.2.13"])
        first, second, _ = (self.fleet.machines[f"cp{address[-1]}"] for address in servers_of(self.w1))
        first.stop_pod("kube-apiserver")
        self.assertTrue(self.asks(self.w1))
        subprocess.run(["ip", "link", "set", second.name, "down"], check=True)
        until("the third one answers", lambda: self.asks(self.w1))
        subprocess.run(["ip", "link", "set", second.name, "up"], check=True)
        first.start_pod("kube-apiserver")

    def test_2_lines_follow_the_role(self):
        w1 = self.w1
        (w1.root / "etc/hosts").write_text(w1.read("etc/hosts") + f"192.0.2.99 {NAME}\n10.0.0.1 other")
        with w1.other_role() as role:
            role["cluster"]["controlPlanes"] = ["192.0.2.12"]
            self.assertIn(f"already has an entry for '{NAME}'", w1.apply())
            self.assertEqual(servers_of(w1), ["192.0.2.12"])
            self.assertIn("done: 0 step", w1.apply())
            del role["cluster"]["controlPlanes"]
            w1.apply()
            self.assertEqual(servers_of(w1), [])
        self.assertIn("10.0.0.1 other\n", w1.read("etc/hosts"))
        w1.edit("etc/hosts", f"192.0.2.99 {NAME}\n", "")
        w1.boot()

    def test_3_the_first_one_leaves(self):
        self.cp1.stop()
        with self.cp1.other_role() as role:
            role["cluster"].update(caCertHashes=[x509.pin((second := self.fleet.render("second")) / "pki/ca.crt")],
                                   credential={"url": self.fleet.provision.serve("/second", (second / "credentials/cp1.json").read_text())},
                                   leave={"caCertHash": self.fleet.pin})
            self.assertIn("its nodes have this address in /etc/hosts", self.cp1.apply(status=3))
            role["cluster"] = {"action": "none", "leave": {"caCertHash": self.fleet.pin}}
            self.cp1.apply()
        self.assertEqual(servers_of(self.cp1), [])
        until("the others answer", lambda: self.asks(self.w1))

    def test_4_kubelet_out_of_an_image(self):
        """A version that is refused leaves the newer kubelet in its archive; an upgrade takes it, and goes back."""
        w1, (old, new), roles = self.w1, self.fleet.releases, []
        w1.stop()
        for release, expected in ((old, "take '/usr/local/bin/kubelet' out of the image"), (new, "this machine keeps")):
            (w1.folder / "program").write_text(f"v{release.version}")
            data = pack_kubelet(w1.folder, release, w1.folder / "program").read_bytes()
            self.fleet.provision.answers[f"/{release.version}.tar"] = lambda data=data: (200, data)
            w1.role["cluster"].update(version=release.version if release is old else "1.99.0", archives=[])
            kubelet_from_image(w1, release, {"url": self.fleet.provision.url(f"/{release.version}.tar"), "sha256": fleet.sha256(data)})
            self.assertIn(expected, w1.apply())
            self.assertEqual(w1.read(fleet.KUBELET), f"v{old.version}")
            self.assertIn("done: 0 step", w1.apply())
            roles.append(copy.deepcopy(w1.role))
        w1.role["cluster"]["version"] = new.version
        self.assertIn("step=upgrade state=done", w1.apply())
        self.assertEqual(w1.read(fleet.KUBELET), f"v{new.version}")
        w1.role = roles[0]
        self.assertIn("roll back the upgrade", w1.apply())
        self.assertEqual(w1.read(fleet.KUBELET), f"v{old.version}")
        self.assertIn("done: 0 step", w1.apply())


class Subnet(ByName):
    """In tests/suites-long: "A new subnet" of how-to/replace-hardware.md."""

    @staticmethod
    def prepare(machine):
        """A Node knows its machine at another address by the system UUID, which kubelet reports."""
        machine.uuid = str(uuid.uuid4())
        machine.host.run("sh", "-ec", "cp -a /sys/class/net /run; mount -t tmpfs none /sys/class; mv /run/net /sys/class;"
                         f"mkdir -p /sys/class/dmi/id; echo {machine.uuid} >/sys/class/dmi/id/product_uuid")

    def test_all_move_with_their_data(self):
        machines, precious = self.fleet.machines, "/api/v1/namespaces/default/configmaps"
        self.fleet.api("POST", precious, {"metadata": {"name": "precious"}})
        for name, machine in machines.items():
            self.fleet.api("PATCH", f"/api/v1/nodes/{name}/status", {"status": {"nodeInfo": {"systemUUID": machine.uuid}}})
        subprocess.run(["ip", "address", "add", "198.51.100.1/24", "dev", "br0"], check=True)
        for machine in machines.values():
            machine.stop()
            machine.address = machine.address.replace("192.0.2.", "198.51.100.")
            machine.host.run("sh", "-ec", f"ip address flush eth0; ip address add {machine.address}/24 dev eth0; ip route add default via 198.51.100.1")
            machine.role["node"]["kubelet"]["extraArgs"]["node-ip"] = machine.address
            if machine is not self.w1:
                machine.role["cluster"].update(advertiseAddress=machine.address, recover={"id": 1, "on": "cp1"})
        one_address(machines)
        self.cp1.boot()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            early = pool.submit(self.cp2.boot)
            until("cp2 is about to join", lambda: early.done() or self.cp2.exists("var/lib/etcd/promenade/aside/000001"))
            self.cp1.await_api()
            self.assertFalse(concurrent.futures.wait([early], 45).done, "it has joined before cp1's peer URL has changed")
            self.cp1.run("etcd", "watch")  # promenade-move.service
            self.assertIn("the recovered member's new peer URL", early.result())
        self.cp2.promote()
        for machine in (self.cp3, self.w1):
            machine.boot()
            machine.promote()
        for machine in (self.cp1, self.cp2, self.cp3):
            until(f"{machine.name} has the data", lambda machine=machine: self.fleet.request("GET", f"{precious}/precious", at=machine)[0] == 200)
        members = json.loads(self.cp1.etcdctl("member", "list", "-w", "json"))["members"]
        self.assertEqual(sorted((one["peerURLs"], one.get("isLearner")) for one in members),
                         [([f"https://198.51.100.{number}:2380"], None) for number in (11, 12, 13)])
        until("the worker reaches the API", lambda: self.asks(self.w1))


class Rack(unittest.TestCase):
    """On the machines of system.py, with Debian's keepalived. The worker has the howto's settings."""

    @classmethod
    def setUpClass(cls):
        keepalived = images.debian_tree(("keepalived",))  # the fleet's namespace reaches no mirror
        cls.fleet = rack = system.System("cp1", "cp2", "cp3", "w1")
        cls.addClassCleanup(rack.close)
        one_address(rack.machines)
        *cls.planes, cls.w1 = rack.machines.values()
        for machine in cls.planes:
            subprocess.run(["cp", "-a", "--no-clobber", keepalived / "usr", keepalived / "etc", machine.root], check=False)
            machine.role["cluster"].update(virtualAddress={"address": VIRTUAL},
                                           networking={"serviceCIDR": "10.3.0.0/24", "dnsDomain": "cluster.local"})
        kubelet = cls.w1.role["node"]["kubelet"]
        kubelet["labels"] = {"master": "true"}
        kubelet["extraArgs"].update({"lock-file": "/var/run/lock/kubelet.lock", "exit-on-lock-contention": True,
                                     "minimum-container-ttl-duration": "6m0s"})
        kubelet_from_image(cls.w1, rack.old, rack.serve(pack_kubelet(rack.folder, rack.old, rack.old.program("kubelet"))))
        for machine in rack.machines.values():
            machine.join()

    def owners(self):
        return [one for one in self.planes if one.os and f" {VIRTUAL}/" in one.call("ip", "-o", "address")]

    def await_owner(self, but=None):
        """Until one machine has the address, and kubectl from outside is answered there."""
        command = [self.fleet.old.program("kubectl"), "--kubeconfig", self.fleet.folder / "out/admin.conf",
                   f"--server=https://{VIRTUAL}:6443", "--request-timeout=3s", "get", "nodes"]
        return until("the virtual address serves", lambda: len(found := self.owners()) == 1 and found[0] is not but
                     and subprocess.run(command, capture_output=True, check=False).returncode == 0 and found[0], 300)

    def await_heartbeat(self):
        """kubelet renews the Lease of its Node every 10 s."""
        def renewed():
            return self.fleet.get("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/w1").get("spec", {}).get("renewTime")
        for _ in range(2):
            before = until("the Lease", renewed)
            until("the worker reports", lambda last=before: renewed() not in (None, last), 300)

    def server_of_worker(self):
        found = until("its connection", lambda: re.search(r"192\.0\.2\.1(\d):6443 .*kubelet", self.w1.call("ss", "-tnp", "state", "established")))
        return self.planes[int(found.group(1)) - 1]

    def test_1_the_flags_of_the_howto(self):
        w1 = self.w1
        config = self.fleet.api("GET", "/api/v1/nodes/w1/proxy/configz")["kubeletconfig"]
        self.assertEqual([config[key] for key in ("clusterDNS", "clusterDomain", "staticPodPath")],
                         [["10.3.0.10"], "cluster.local", "/etc/kubernetes/manifests"])
        self.assertEqual(self.fleet.api("GET", "/api/v1/nodes/w1")["metadata"]["labels"]["master"], "true")
        self.assertIn("--minimum-container-ttl-duration=6m0s", w1.call("systemctl", "status", "--full", "kubelet"))
        self.fleet.api("POST", "/api/v1/namespaces/default/pods?dryRun=All", {"metadata": {"name": "a"}, "spec": {
            "containers": [{"name": "a", "image": "a", "securityContext": {"privileged": True}}]}})
        before = w1.call("systemctl", "show", "--property=MainPID", "kubelet")
        w1.call("flock", "--timeout", "60", "/var/run/lock/kubelet.lock", "true")
        self.assertNotEqual(w1.call("systemctl", "show", "--property=MainPID", "kubelet"), before)
        table = (TOP / "agent/man/promenade-role.5").read_text().replace("\\-", "-")
        gone = re.findall(r"(?m)^(--\S+) +gone:", table)
        self.assertEqual(len(gone), 6)
        for flag in gone:
            done = subprocess.run([self.fleet.old.program("kubelet"), f"{flag}=true", "--version"], capture_output=True, text=True, check=False)
            self.assertIn("unknown flag", done.stderr, flag)

    def test_2_an_api_server_ends(self):
        for machine in dict.fromkeys((self.await_owner(), self.server_of_worker())):
            pod, away = machine.root / "etc/kubernetes/manifests/kube-apiserver.yaml", machine.root / "away.yaml"
            pod.rename(away)
            until("it ends", lambda at=machine: self.fleet.request("GET", "/readyz", at=at)[0] == 0)
            owner = self.await_owner(but=machine)
            self.await_heartbeat()
            away.rename(pod)
            machine.await_api()
            self.await_heartbeat()
            self.assertEqual(self.owners(), [owner])

    def test_3_a_machine_loses_power(self):
        for machine in dict.fromkeys((self.await_owner(), self.server_of_worker())):
            subprocess.run(["ip", "link", "set", machine.name, "down"], check=True)
            self.cut(machine)
            self.await_owner(but=machine)
            self.await_heartbeat()
            subprocess.run(["ip", "link", "set", machine.name, "up"], check=True)
            machine.boot()
            machine.await_version(self.fleet.old)

    def cut(self, machine):
        """The network namespace outlasts the OS, and would keep the address."""
        machine.stop()
        subprocess.run(machine.inside("ip", "address", "del", f"{VIRTUAL}/32", "dev", "eth0"), capture_output=True, check=False)

    def test_4_all_control_planes_boot_together(self):
        for machine in self.planes:
            self.cut(machine)
        for machine in self.planes:
            machine.apply()
        for machine in self.planes:
            machine.start()
        owner = self.await_owner()
        self.await_heartbeat()
        self.assertNotIn("Unknown keyword", owner.call("journalctl", "-u", "promenade-address"))
