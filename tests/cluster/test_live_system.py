# SPDX-License-Identifier: MIT
"""Live changes on three control planes and a worker with real systemd, containerd and kubelet, while a pod serves requests.
The test only saves the cluster file. Each case continues from the one before."""
import json
import shutil
import threading
import time
import unittest
import urllib.request

import fleet
import live_site
import system
from fleet import until
from live_site import ENDPOINT, KEYS, Site

PODS = "/api/v1/namespaces/default/pods"
SOMAXCONN = ["defaults", "node", "sysctl", "net.core.somaxconn"]
FLAGS = "var/lib/kubelet/kubeadm-flags.env"
GREETER = "[Service]\nExecStartPre=/bin/cp /etc/greeting /run/greeting\nExecStart=/bin/sleep 9999\n[Install]\nWantedBy=multi-user.target\n"
# The sysctls below net belong to the machine's own network namespace.
INIT = system.INIT.replace("mount -t sysfs", "mount --bind /proc/sys/net proc/sys/net\nmount -t sysfs").replace(
    'mount --bind run/eth0 sys/class/net/eth0', live_site.SERIAL)


class Machine(system.Machine):
    def make_disk(self):
        """A real time client would set the host's clock."""
        super().make_disk()
        self.write("etc/chrony/chrony.conf", "")
        self.write("usr/lib/systemd/system/chrony.service", GREETER.replace("/etc/greeting /run/greeting", "/etc/chrony/chrony.conf /run"))

    def start(self):
        super().start(INIT, self.name)

    def pids(self):
        return self.call("systemctl", "show", "--value", "-p", "MainPID", "kubelet", "containerd").split()

    def kubelet_config(self):
        return self.fleet.get(f"/api/v1/nodes/{self.name}/proxy/configz").get("kubeletconfig", {})

    def command_of(self, program):
        return self.os.call("sh", "-c", f"cat /proc/$(pidof {program})/cmdline", env=system.ENV, status=None).split("\0")

    def control_planes(self, path="etc/hosts"):
        return {line.split()[0] for line in self.read(path).splitlines() if ENDPOINT in line}


class System(system.System):
    MACHINE = Machine


class Client(threading.Thread):
    def __init__(self, url):
        super().__init__(daemon=True)
        self.url, self.answers, self.failures, self.over = url, 0, [], threading.Event()
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def ask(self):
        try:
            self.answers += bool(self.opener.open(self.url, timeout=30).read())
        except OSError as error:
            self.failures.append(error)

    def run(self):
        while not self.over.wait(0.5):
            self.ask()


class LiveCase(unittest.TestCase):
    """At first only cp1 and w1 have joined."""
    MACHINES = ("cp1", "w1")

    @classmethod
    def setUpClass(cls):
        cls.fleet = System(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        cls.machines = list(cls.fleet.machines.values())
        for one in cls.machines:
            setattr(cls, one.name, one)
        cls.site = Site(cls.fleet, system.AGENT)
        cls.addClassCleanup(cls.site.stop)
        cls.site.put("apiServer.extraArgs.kubelet-preferred-address-types", "InternalIP")
        # With the default lease, these two exit whenever their API server restarts.
        for component in ("controllerManager", "scheduler"):
            cls.site.put(f"{component}.extraArgs", {"leader-elect-lease-duration": "60s", "leader-elect-renew-deadline": "50s"})
        cls.join(cls.cp1, cls.w1)
        cls.start_pod()

    @classmethod
    def join(cls, *machines):
        for one in machines:
            cls.site.list_machine(one)
        cls.site.write()
        for one in machines:
            one.role = cls.site.first_role(one)
            one.join()

    @classmethod
    def start_pod(cls):
        until("the pod is taken", lambda: cls.fleet.request("POST", PODS, {"metadata": {"name": "web"}, "spec": {
            "nodeName": "w1", "hostNetwork": True, "terminationGracePeriodSeconds": 1,
            "containers": [{"name": "a", "image": cls.fleet.old.archive("busybox")["image"], "imagePullPolicy": "Never",
                            "command": ["httpd", "-f", "-p", "8080", "-h", "/etc"]}]}})[0] == 201)
        cls.client = Client(f"http://{cls.w1.address}:8080/hosts")
        until("the pod answers", lambda: cls.client.ask() or cls.client.answers)
        cls.client.failures.clear()
        cls.client.start()
        cls.addClassCleanup(cls.client.over.set)
        cls.pod = cls.fleet.api("GET", f"{PODS}/web")["metadata"]["uid"]

    def await_all(self, what, look, limit=300):
        def describe():
            return "\n".join([what, *(one.call("journalctl", "-n", "10", "-u", "promenade-*") for one in self.machines)])
        until(describe, lambda: all(look(one) for one in self.machines), limit, pause=1)

    def await_rollout(self, limit=600):
        def is_over():
            page = self.site.page()
            return not self.site.lock() and all(one["state"] == "ready" and "behind" not in one for one in page["machines"])
        time.sleep(3)  # for the page
        until(lambda: "\n".join(map(str, [self.site.page()["machines"], *self.site.events()[-15:]])), is_over, limit, pause=1)

    def follow_serve(self):
        """As after a netboot, the machines know the URL of their role."""
        (self.site.directory / "cluster-exists").touch()
        self.site.start()
        for one in self.machines:
            shutil.copy(self.site.directory / "policy/ca/serve.pem", one.root / "root/ca.pem")
            one.call("promenade", "apply", self.site.role_url(one), "--ca", "/root/ca.pem")
        self.await_all("the first keys", lambda one: one.exists(KEYS))
        self.await_rollout()

    def count_outages(self):
        pod = self.fleet.get(f"{PODS}/web")
        is_same = pod.get("metadata", {}).get("uid") == self.pod and "deletionTimestamp" not in pod["metadata"]
        return {"evictions": int(not is_same), "reboots": sum(one.os.process.poll() is not None for one in self.machines),
                "container restarts": pod["status"]["containerStatuses"][0]["restartCount"] if is_same else 0,
                "failed requests": len(self.client.failures)}


class Live(LiveCase):
    MACHINES = ("cp1", "cp2", "cp3", "w1")

    def assert_no_outage(self):
        self.assertEqual({what: count for what, count in self.count_outages().items() if count}, {})

    def assert_one_first(self, since):
        steps = [(name, text.split()[0]) for _, name, text in self.site.events(since) if text.startswith("appl")]
        self.assertEqual(steps[:2], [(steps[0][0], "applying"), (steps[0][0], "applied")])

    def test_1_nodes_learn_of_control_planes_without_serve(self):
        self.assertEqual(self.w1.control_planes(), {self.cp1.address})
        self.join(self.cp2, self.cp3)
        everyone = {one.address for one in (self.cp1, self.cp2, self.cp3)}
        self.await_all("/etc/hosts", lambda one: one.control_planes() == everyone)
        self.assertEqual(self.w1.control_planes(f"var/lib/kubelet/pods/{self.pod}/etc-hosts"), everyone)
        self.assertIn(self.cp3.address, self.client.opener.open(self.client.url).read().decode())
        self.follow_serve()

    def test_2_changes_without_a_restart(self):
        pids = [one.pids() for one in self.machines]
        earlier = self.w1.call("cat", "/proc/sys/net/core/somaxconn")
        self.site.put(SOMAXCONN, 777)
        self.site.put("defaults.ntp", ["192.0.2.123"])
        self.site.put("registries", [{"host": "images.example", "mirrors": ["https://mirror.example"]}])
        self.site.put("backup.keep", 9)
        self.site.put("update.everyMinutes", 20)
        self.site.file["defaults"]["os"]["install"]["sshKeys"].append(self.site.keys["cem"])
        self.site.put("node.kubelet.labels", {"rack": "a"}, self.site.entry("w1"))
        self.site.save(*(f"live +{key}" for key in ("node.sysctl", "ntp", "registries", "backup", "os.install.sshKeys", "node.kubelet.labels")))
        self.await_rollout()
        for one in self.machines:
            self.assertEqual(one.call("cat", "/proc/sys/net/core/somaxconn").strip(), "777")
            self.assertIn(self.site.keys["cem"], one.read(KEYS))
            self.assertIn("mirror.example", one.read("etc/containerd/certs.d/images.example/hosts.toml"))
            self.assertIn("192.0.2.123", one.call("cat", "/run/chrony.conf"))
        self.assertEqual(self.fleet.api("GET", "/api/v1/nodes/w1")["metadata"]["labels"]["rack"], "a")
        self.assertEqual(sorted(self.site.page()["rollouts"][0]["done"]), sorted(self.fleet.machines))

        since = time.time()
        self.site.put(SOMAXCONN, None)
        self.site.save("live +node.sysctl")
        self.await_rollout()
        self.assert_one_first(since)
        self.assertEqual({one.call("cat", "/proc/sys/net/core/somaxconn") for one in self.machines}, {earlier})
        self.assertEqual([one.pids() for one in self.machines], pids)
        self.assert_no_outage()

    def test_3_restarts(self):
        pids, since = self.w1.pids(), time.time()
        self.site.put("defaults.node.kubelet.config.maxPods", 200)
        self.site.put("apiServer.extraArgs.event-ttl", "2h")
        self.site.put("node.engine.sandboxImage", self.fleet.old.archive("busybox")["image"], self.site.entry("w1"))
        self.site.put("defaults.node.files", [{"path": "/etc/greeting", "content": "hello", "restart": ["greeter.service"]}])
        self.site.put("defaults.node.units", [{"name": "greeter.service", "content": GREETER, "enable": True, "restart": ["greeter.service"]}])
        self.site.save(*(f"restart +{key}" for key in ("node.kubelet.config.maxPods", "apiServer", "node.engine", "node.files", "node.units")))
        self.await_rollout()
        self.assert_one_first(since)
        self.assertEqual({one.kubelet_config()["maxPods"] for one in self.machines}, {200})
        self.assertEqual({one.call("cat", "/run/greeting") for one in self.machines}, {"hello"})
        for one in (self.cp1, self.cp2, self.cp3):
            self.assertIn("--event-ttl=2h", one.command_of("kube-apiserver"))
        self.assertFalse(set(self.w1.pids()) & set(pids))
        self.assertIn("busybox", self.w1.read("etc/containerd/config.toml"))
        self.assert_no_outage()

    def assert_stops(self, since, cause):
        """Returns the only machine that has tried the change."""
        self.site.says(f"HELD: .*rolled back this change \\({cause}", self.seen)
        until("the others wait", lambda: sum("the rollout has stopped" in one["text"] for one in self.site.page()["machines"]) == 3, 60)
        tried = {name for _, name, text in self.site.events(since) if text.startswith("appl")}
        self.assertEqual(self.site.lock(), dict.fromkeys(tried, "failed"))
        self.assertEqual(len(tried), 1)
        victim = self.fleet.machines[tried.pop()]
        self.assertEqual(victim.kubelet_config()["maxPods"], 200)
        self.assertEqual(self.site.page()["rollouts"][0]["done"], [])
        return victim

    def test_4_a_bad_kubelet_reaches_one_machine(self):
        since, self.seen = time.time(), len(self.site.log.read_text())
        self.site.put("defaults.node.kubelet.extraArgs.no-such-flag", "1")
        self.site.save("restart +node.kubelet.extraArgs")
        self.assertNotIn("no-such-flag", self.assert_stops(since, "kubelet.service has exited").read(FLAGS))

        self.site.file["defaults"]["os"]["install"]["sshKeys"].remove(self.site.keys["bob"])
        self.site.save("live +os.install.sshKeys")
        self.await_all("the key is gone", lambda one: self.site.keys["bob"] not in one.read(KEYS))
        self.assertEqual(len({name for _, name, text in self.site.events(since) if text.startswith("appl")}), 1)
        self.site.put("defaults.node.kubelet.extraArgs.no-such-flag", None)
        self.site.save()
        self.await_rollout()

        since, self.seen = time.time(), len(self.site.log.read_text())
        drop_in = "/etc/systemd/system/kubelet.service.d/short.conf"
        self.site.file["defaults"]["node"]["files"].append(
            {"path": drop_in, "content": "[Service]\nRuntimeMaxSec=5\n", "restart": ["kubelet.service"]})
        self.site.save("restart +node.files")
        self.assertFalse(self.assert_stops(since, "kubelet.service has exited").exists(drop_in[1:]))
        self.site.file["defaults"]["node"]["files"].pop()
        self.site.save()
        self.await_rollout()
        self.assert_no_outage()

    def test_5_a_power_cut_in_a_change_converges(self):
        self.site.put("node.kubelet.config.maxPods", 210, self.site.entry("cp3"))
        self.site.save(r"restart +node.kubelet.config.maxPods \(cp3\)")
        until("the trial", lambda: self.cp3.exists("etc/promenade/upgrade") and "210" in self.cp3.call("sh", "-c", "cat /etc/kubernetes/kubelet.conf.d/* || :"), pause=0.1)
        self.cp3.stop()
        self.cp3.start()
        self.await_rollout()
        self.assertEqual(self.cp3.kubelet_config()["maxPods"], 210)
        self.assertIn("was interrupted", self.cp3.call("journalctl", "-u", "promenade-update"))
        self.assert_no_outage()

    def test_6_a_pod_that_kubelet_would_refuse_is_drained(self):
        def run_pod(name, **more):
            self.fleet.api("POST", PODS, {"metadata": {"name": name}, "spec": {
                "hostNetwork": True, "terminationGracePeriodSeconds": 1, **more,
                "containers": [{"name": "a", "image": self.fleet.old.archive("pause")["image"], "imagePullPolicy": "Never"}]}})
            until(f"{name} runs", lambda: self.fleet.api("GET", f"{PODS}/{name}")["status"]["phase"] == "Running")

        self.site.put("node.kubelet.labels", {"disk": "ssd"}, self.site.entry("cp2"))
        self.site.save("live +node.kubelet.labels")
        run_pod("selective", nodeSelector={"disk": "ssd"})
        run_pod("bystander", nodeName="cp3")
        self.site.put("node.kubelet.labels", None, self.site.entry("cp2"))
        self.site.put("node.kubelet.config.maxPods", 220, self.site.entry("cp2"))
        self.site.put("node.kubelet.config.maxPods", 100, self.site.entry("cp3"))
        self.site.save(r"restart +node.kubelet.config.maxPods \(cp2\)", r"drain +node.kubelet.config.maxPods \(cp3\)")
        self.await_rollout()
        self.assertEqual([self.fleet.request("GET", f"{PODS}/{name}")[0] for name in ("selective", "bystander")], [404, 404])
        self.assertEqual([one.kubelet_config()["maxPods"] for one in (self.cp2, self.cp3)], [220, 100])
        self.assertFalse(any(node["spec"].get("unschedulable") for node in self.fleet.api("GET", "/api/v1/nodes")["items"]))
        self.assert_no_outage()

    def renewed(self):
        return self.fleet.get("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/w1").get("spec", {}).get("renewTime", "")

    def test_7_the_worker_outlives_serve_and_the_first_control_plane(self):
        self.site.stop()
        self.cp1.stop()
        self.machines.remove(self.cp1)
        later = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + 15))
        until("kubelet reports", lambda: self.renewed() > later, 200, pause=1)
        self.assertIn(self.cp1.address, self.w1.control_planes())
        self.fleet.api("DELETE", "/api/v1/nodes/cp1")
        self.await_all("the removed one is gone", lambda one: one.control_planes() == {self.cp2.address, self.cp3.address})
        self.assert_no_outage()

    def test_8_a_new_lease(self):
        """A netboot pins kubelet to its lease, as the test does here."""
        template = {"metadata": {"labels": {"app": "net"}}, "spec": {
            "nodeSelector": {"kubernetes.io/hostname": "w1"}, "hostNetwork": True, "terminationGracePeriodSeconds": 1,
            "containers": [{"name": "a", "image": self.fleet.old.archive("pause")["image"], "imagePullPolicy": "Never"}]}}
        self.fleet.api("POST", "/apis/apps/v1/namespaces/default/daemonsets",
                       {"metadata": {"name": "net"}, "spec": {"selector": {"matchLabels": {"app": "net"}}, "template": template}})

        def network_pods():
            return {pod["metadata"]["uid"] for pod in self.fleet.get(f"{PODS}?labelSelector=app%3Dnet").get("items", [])}
        before = until("the pod network's pod", network_pods, 200)
        self.client.over.set()
        self.w1.edit(FLAGS, "--hostname-override", f"--node-ip={self.w1.address} --hostname-override")
        self.w1.call("systemctl", "start", "promenade-addresses.service")
        # While the address is missing, the node must not move to a second NIC in the same subnet.
        self.w1.host.run("sh", "-ec", "ip link add second type veth; ip address add 192.0.2.78/24 dev second; ip address flush dev eth0")
        self.w1.call("systemctl", "start", "promenade-addresses.service")
        self.assertIn(f"--node-ip={self.w1.address} ", self.w1.read(FLAGS))
        self.w1.host.run("sh", "-ec", f"ip address add 192.0.2.77/24 dev eth0; ip route replace default via {fleet.HUB}")
        until("the Node has the address", lambda: "192.0.2.77" in json.dumps(self.fleet.get("/api/v1/nodes/w1").get("status")), 200, pause=1)
        until("the pod network restarts", lambda: network_pods() - before, 200, pause=1)
        self.assertEqual(self.w1.kubelet_config()["maxPods"], 200)
        self.assertEqual(self.fleet.api("GET", f"{PODS}/web")["metadata"]["uid"], self.pod)
