# SPDX-License-Identifier: MIT
"""`promenade update` on the machines of fleet.py: turns, drains, and a fleet that follows its roles.

No systemd runs there, so that the command says "reboot the machine yourself", and the test does so."""
import base64
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import signal
import subprocess
import threading
import time
import uuid

import yaml

import fleet
from fleet import KUBELET, until
from testrig import namespace, web, x509

NOTE, REBOOTS = "etc/promenade/turn", "reboot the machine yourself"
MAPS = "/api/v1/namespaces/kube-system/configmaps/"
LOCK, PODS = MAPS + "promenade-turns", "/api/v1/namespaces/default/pods"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
HOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
DRAIN_RIGHTS = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/promenade-drain"
KUBELET_CONFIG = "var/lib/kubelet/config.yaml"
STOP_PODS = pathlib.Path(__file__).resolve().parents[2] / "agent/units/files/stop-pods.sh"
# Each container is a process with a cgroup in a fake /proc. The fake crictl stops only the container "known".
CONTAINERS = r"""
mount -t tmpfs proc /proc
cat >crictl <<'END'
#!/bin/sh
echo "crictl $*" >>log
[ "$4" != known ] || { kill -QUIT "$(cat known)"; while [ -d "/proc/$(cat known)" ]; do sleep 0.1; done; }
END
printf '#!/bin/sh\n' >sync
chmod +x crictl sync
for id in known foreign; do
    env --default-signal=QUIT sh -c 'for name in TERM QUIT; do trap "echo $0 $name >>log; rm -r /proc/$$; exit" $name; done
        mkdir /proc/$$; echo "0::/$0.scope" >/proc/$$/cgroup; echo "PPid: 0" >/proc/$$/status; echo $$ >$0
        for _ in $(seq 200); do sleep 0.1; done' $id &
    until [ -s $id ]; do sleep 0.1; done
done
printf '2 foreign 1\n1 known 30\n1 gone 1\n' >list
echo 'echo hook >>log; sleep 99' | tee list-foreign >list-gone
PATH=$PWD:$PATH sh "$0" list
"""


def enable_resolved(machine):
    unit = "usr/lib/systemd/system/systemd-resolved.service"
    wants = machine.root / "etc/systemd/system/sysinit.target.wants"
    wants.mkdir(parents=True)
    (machine.root / unit).write_text("[Service]\n")
    (wants / "systemd-resolved.service").symlink_to(f"/{unit}")


class FleetLock(web.Handler):
    """Answers as poseidon/fleetlock did on a real cluster. The server has ids, those of the Nodes, and holders."""

    def do_POST(self):
        asker = json.loads(self.read_body())["client_params"]
        holders, status = self.server.holders, 200
        if self.headers["fleet-lock-protocol"] != "true":
            status = 400
        elif holders.get(asker["group"], asker["id"]) != asker["id"]:
            status = 423
        elif self.path == "/v1/pre-reboot":
            holders[asker["group"]] = asker["id"]
        elif self.path != "/v1/steady-state" or asker["id"] not in self.server.ids:
            status = 500
        else:
            holders.pop(asker["group"], None)
        self.reply(status)


class Admission(web.Handler):
    """An admission webhook. The server's `judge` gets the request, and returns True, False, or None for a crash."""

    def do_POST(self):
        review = json.loads(self.read_body())
        request = review.pop("request")
        allowed = self.server.judge(request)
        review["response"] = {"uid": request["uid"], "allowed": allowed}
        self.reply(503 if allowed is None else 200, json.dumps(review).encode())


class UpdateCase(fleet.FleetCase):
    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        enable_resolved(cls.fleet.machines["cp1"])
        for name, machine in cls.fleet.machines.items():
            machine.role["cluster"]["update"] = {"generation": 0}
            machine.role.update(serial=5, report={"url": cls.fleet.provision.serve("/events", "")})
            setattr(cls, name, machine.join())
        over = threading.Event()
        thread = threading.Thread(target=cls.end_pods, args=(over,), daemon=True)
        thread.start()
        cls.addClassCleanup(lambda: (over.set(), thread.join()))

    @classmethod
    def end_pods(cls, over):
        """As kubelet does it when the containers of a pod that is deleted have ended."""
        while not over.wait(1):
            status, pods = cls.fleet.request("GET", "/api/v1/pods", limit=3)
            for pod in (pod["metadata"] for pod in (pods["items"] if status == 200 else ())):
                if "deletionTimestamp" in pod and pod["name"] != "slow":
                    cls.fleet.request("DELETE", f"/api/v1/namespaces/{pod['namespace']}/pods/{pod['name']}?gracePeriodSeconds=0")

    def turns(self):
        return self.fleet.api("GET", LOCK).get("data", {})

    def is_cordoned(self, machine):
        return self.fleet.api("GET", f"/api/v1/nodes/{machine.name}")["spec"].get("unschedulable", False)

    def is_free(self, machine):
        self.assertNotIn(machine.name, self.turns())
        self.assertFalse(self.is_cordoned(machine))

    def roll(self, machine, **keys):
        """Serves a role of the next generation."""
        update = machine.role["cluster"]["update"]
        machine.role["cluster"]["update"] = {"generation": update["generation"] + 1, **keys}
        machine.publish()

    @contextlib.contextmanager
    def rolled(self, machine, **keys):
        """The role is taken back afterwards, with which the machine must give up its turn."""
        with machine.other_role():
            self.roll(machine, **keys)
            yield
        machine.publish()
        self.assertIn("the role asks for no reboot", machine.run("update"))
        self.assertFalse(machine.exists(NOTE))
        self.is_free(machine)

    def waits(self, machine, reason):
        """Starts an update, and returns it when it has said why it waits."""
        process = machine.begin("update")
        self.addCleanup(lambda: (process.kill(), process.wait(), process.stdout.close()))
        self.assertRegex(process.stdout.readline(), f"the update waits: .*{reason}")
        return process

    def events(self, machine, text):
        events = map(json.loads, self.fleet.provision.posted)
        return [e for e in events if e["node"]["hostname"] == machine.name and text in e["description"]]

    def pod(self, name, phase="Running", grace=0, node="w1", spec=(), **metadata):
        until("the namespace has its account", lambda: self.fleet.request(
            "GET", "/api/v1/namespaces/default/serviceaccounts/default")[0] == 200)
        self.fleet.api("POST", PODS, {"metadata": {"name": name, "labels": {"app": name}, **metadata}, "spec": {
            "nodeName": node, "terminationGracePeriodSeconds": grace, "containers": [{"name": "a", "image": "a"}],
            **dict(spec)}})
        self.addCleanup(self.fleet.request, "DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")
        self.fleet.api("PATCH", f"{PODS}/{name}/status", {"status": {
            "phase": phase, "conditions": [{"type": "Ready", "status": "True"}]}})


class Turns(UpdateCase):
    MACHINES = ("cp1", "w1", "w2")

    def setUp(self):
        """A node is drained only while another one can take its pods."""
        self.await_room()

    def test_1_lock_is_made_by_a_control_plane(self):
        w1 = self.w1
        self.assertIn("OnUnitInactiveSec=1350\nRandomizedDelaySec=900\n", w1.read("etc/systemd/system/promenade-update.timer"))
        self.assertEqual({p.stat().st_mode & 0o777 for p in w1.root.glob("etc/promenade/source/[!.]*")}, {0o600})
        with self.rolled(w1):
            update = self.waits(w1, "'promenade update' on a control plane creates it")
            self.assertIn("the role asks for no reboot", self.cp1.run("update"))
            self.assertIn(REBOOTS, w1.finish(update))
            self.assertEqual(self.turns(), {"w1": "worker"})
        pem = w1.root / (w1.root / "var/lib/kubelet/pki/kubelet-client-current.pem").readlink().relative_to("/")
        for method, path, body in (("PATCH", MAPS + "kubeadm-config", {"data": {"a": "b"}}), ("DELETE", LOCK, None)):
            self.assertEqual(self.fleet.request(method, path, body, pem=pem)[0], 403)

    def test_2_refusals_are_told_once(self):
        w1 = self.w1
        self.cp1.run("update")
        for change, reason in (({"serial": 4}, "accepted 5 before"), ({"notAfter": "2020-01-01T00:00:00Z"}, "expired"),
                               ({"match": {"mac": "02:00:00:00:00:99"}}, "02:00:00:00:00:99")):
            with self.rolled(w1):
                w1.role.update(change)
                w1.publish()
                for _ in range(2):
                    self.assertRegex(w1.run("update", status=None), f"stays as it runs: .*{reason}")
                self.assertEqual([event["result"] for event in self.events(w1, reason)], ["FAIL"])
                self.is_free(w1)
        with self.rolled(w1):
            w1.edit("etc/promenade/source/policy.conf", "require-signature no", "require-signature yes")
            self.assertIn("takes signed roles only", w1.run("update", status=1))
            w1.edit("etc/promenade/source/policy.conf", "require-signature yes", "require-signature no")

    def test_2_role_of_a_newer_release(self):
        w1 = self.w1
        self.cp1.run("update")
        with self.rolled(w1, drainSecnds=0):
            self.assertRegex(w1.run("update", status=2), "did you mean 'drainSeconds'.*newer release")
            self.is_free(w1)
        with self.rolled(w1, window={"from": "02:00"}):
            (w1.root / "etc/promenade/instance").write_text("i-1\n")
            self.assertIn("does not replace the agent of a cloud VM", w1.run("update", status=1))
            (w1.root / "etc/promenade/instance").unlink()
            self.assertRegex(w1.run("update"), f"(?s)newer release.*window.*{REBOOTS}")

    def test_3_budget_is_not_forced(self):
        w1, api = self.w1, self.fleet.api
        self.cp1.run("update")
        for name in ("db", "web"):
            self.pod(name)
        self.pod("done", "Succeeded")
        self.pod("static", annotations={"kubernetes.io/config.mirror": "1"})
        api("POST", BUDGETS, {"metadata": {"name": "keep-db"}, "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "db"}}}})
        until("the budget counts", lambda: api("GET", BUDGETS + "/keep-db")["status"]["currentHealthy"])

        def pods():
            return {pod["metadata"]["name"] for pod in api("GET", "/api/v1/pods?fieldSelector=spec.nodeName%3Dw1")["items"]}
        # These Nodes report no room, so that the scheduler binds nothing.
        system = "/api/v1/namespaces/kube-system/pods"
        proxy = until("a pod of a DaemonSet", lambda: [pod["metadata"]["name"] for pod in api(
            "GET", system + "?labelSelector=k8s-app%3Dkube-proxy")["items"] if '"w1"' in json.dumps(pod["spec"]["affinity"])])[0]
        api("POST", f"{system}/{proxy}/binding", {"metadata": {"name": proxy}, "target": {"name": "w1"}})
        with self.rolled(w1, drainSeconds=3):
            self.assertRegex(w1.run("update", status=3),
                             "not drained after 3 s, and no pod was evicted.*pods/db/eviction.*429.*budget keep-db needs 1")
            self.is_free(w1)
            self.assertEqual(pods() & {"db", "web"}, {"db", "web"})
            api("DELETE", BUDGETS + "/keep-db")
            self.pod("slow", grace=600)
            self.assertIn("pod default/slow has not ended", w1.run("update", status=3))
            api("DELETE", PODS + "/slow?gracePeriodSeconds=0")
            self.assertIn(REBOOTS, w1.run("update"))
            self.assertTrue(self.is_cordoned(w1))
            self.assertEqual(pods() & {"db", "done", "static", proxy}, {"done", "static", proxy})

    def budget(self, name, app, healthy, **spec):
        self.fleet.api("POST", BUDGETS, {"metadata": {"name": name}, "spec": {"selector": {"matchLabels": {"app": app}}, **spec}})
        self.addCleanup(self.fleet.request, "DELETE", f"{BUDGETS}/{name}")
        until("the budget counts", lambda: self.fleet.api("GET", f"{BUDGETS}/{name}")["status"]["currentHealthy"] == healthy)

    def running(self):
        return {pod["metadata"]["name"] for pod in self.fleet.api("GET", PODS)["items"]
                if "deletionTimestamp" not in pod["metadata"]}

    def test_3_budget_allows_one_at_a_time(self):
        """The pod without a budget stays until the last one with a budget has gone. It has a NUL in its JSON."""
        self.cp1.run("update")
        self.pod("app", annotations={"note": "a\0b"})
        for name in ("db0", "db1"):
            self.pod(name, labels={"app": "db"})
        self.budget("one", "db", 2, minAvailable=1)
        with self.rolled(self.w1, drainSeconds=60):
            update = self.w1.begin("update")
            until("the first eviction", lambda: "db0" not in self.running())
            time.sleep(2.5)
            self.assertEqual(self.running(), {"app", "db1"})
            self.pod("db2", labels={"app": "db"}, node="w2")
            self.assertIn(REBOOTS, self.w1.finish(update))
            self.assertEqual(self.running(), {"db2"})

    def test_3_blocked_drain_evicts_nothing(self):
        """Neither for a pod under two budgets, nor for an unready pod whose budget is not met."""
        self.cp1.run("update")
        for name in ("app", "db"):
            self.pod(name)
        self.budget("first", "db", 1, minAvailable=0)
        self.budget("second", "db", 1, minAvailable=1)
        with self.rolled(self.w1, drainSeconds=1):
            self.assertRegex(self.w1.run("update", status=3), "no pod was evicted.*more than one PodDisruptionBudget")
            self.fleet.api("DELETE", BUDGETS + "/first")
            self.fleet.api("PATCH", PODS + "/db/status", {"status": {"conditions": [{"type": "Ready", "status": "False"}]}})
            until("the budget counts", lambda: not self.fleet.api("GET", BUDGETS + "/second")["status"]["currentHealthy"])
            self.assertRegex(self.w1.run("update", status=3), "no pod was evicted.*budget second needs 1")
            self.assertEqual(self.running(), {"app", "db"})
            self.is_free(self.w1)
            self.fleet.api("PATCH", BUDGETS + "/second", {"spec": {"unhealthyPodEvictionPolicy": "AlwaysAllow"}})
            self.roll(self.w1, drainSeconds=30)
            self.assertIn(REBOOTS, self.w1.run("update"))

    def test_3_budget_of_a_whole_namespace(self):
        """The pods have no label in common, and the last one is not covered."""
        self.cp1.run("update")
        for name in ("db", "queue", "web"):
            self.pod(name)
        self.budget("most", None, 2, minAvailable=1,
                    selector={"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["web"]}]})
        with self.rolled(self.w1, drainSeconds=1):
            self.assertRegex(self.w1.run("update", status=3), "pods/queue/eviction.*budget most")
            self.assertEqual(self.running(), {"queue", "web"})

    def test_3_budget_of_longhorn(self):
        """Longhorn removes the budget of its instance manager when the pods with volumes have left."""
        self.cp1.run("update")
        self.pod("manager", labels={"app": "manager", "longhorn.io/component": "instance-manager"})
        self.pod("web")
        self.budget("manager", "manager", 1, minAvailable=1)
        with self.rolled(self.w1, drainSeconds=30):
            update = self.w1.begin("update")
            until("the workload has left", lambda: self.running() == {"manager"} or update.poll() is not None)
            self.fleet.api("DELETE", BUDGETS + "/manager")
            self.assertIn(REBOOTS, self.w1.finish(update))

    def webhook(self, name, judge, operation="CREATE", resource="pods/eviction"):
        """Returns when the API server calls it. The pod "app" must exist."""
        certificate = x509.create(self.fleet.folder / name, names=f"IP:{fleet.HUB}")
        server = self.enterContext(web.Server(Admission, fleet.HUB, pem=certificate.pem))
        server.judge = judge
        self.fleet.api("POST", HOOKS, {"metadata": {"name": name}, "webhooks": [{
            "name": f"{name}.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "NoneOnDryRun",
            "clientConfig": {"url": server.base,
                             "caBundle": base64.b64encode((self.fleet.folder / f"{name}.crt").read_bytes()).decode()},
            "rules": [{"operations": [operation], "apiGroups": [""], "apiVersions": ["v1"], "resources": [resource]}]}]})
        self.addCleanup(self.fleet.api, "DELETE", f"{HOOKS}/{name}")
        probe = (("PATCH", "/api/v1/nodes/w1?dryRun=All", {"metadata": {"labels": {"probe": "1"}}}) if resource == "nodes" else
                 ("POST", PODS + "/app/eviction?dryRun=All", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "app"}}))
        until("the webhook is called", lambda: self.fleet.request(*probe) and server.connections)

    def test_3_webhook_refuses_an_eviction(self):
        """The webhook gets the real eviction, on which it may move the pod. The other pods wait for that."""
        asked = []

        def judge(request):
            asked.append((request["name"], request["dryRun"]))
            return request["name"] != "vm"
        self.cp1.run("update")
        for name in ("app", "vm"):
            self.pod(name)
        self.webhook("vm", judge)
        with self.rolled(self.w1, drainSeconds=1):
            for _ in range(2):
                asked.clear()
                self.assertRegex(self.w1.run("update", status=3),
                                 "no pod was evicted: pod default/vm is in the way.*pods/vm/eviction.*vm.example.com")
                self.assertIn(("vm", False), asked)
                self.assertEqual(self.running(), {"app", "vm"})

    def fails_on(self, name, *words):
        """Runs a drain that evicts pods and then fails."""
        said = self.w1.run("update", *words, status=3)
        self.assertRegex(said, f"not drained after 1 s: pod default/{name} is in the way; .*'promenade update --retry'")
        self.assertNotIn("drainSeconds", said)
        self.is_free(self.w1)

    def is_held(self, reason):
        """Another run of the timer evicts nothing and leaves the lock alone. The page shows the last event."""
        before = self.running()
        self.assertRegex(self.w1.run("update", status=3), f"the node is not drained: {reason}")
        self.assertEqual(self.running(), before)
        self.is_free(self.w1)
        last = self.events(self.w1, "")[-1]
        self.assertEqual((last["name"], last["result"]), ("promenade/update", "FAIL"))
        self.assertRegex(last["description"], reason)

    def comes_back(self, name, **keys):
        """As a controller replaces an evicted pod."""
        self.assertNotIn(name, self.running())
        self.fleet.request("DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")
        self.pod(name, **keys)

    def last_replica(self):
        """Longhorn never lifts the budget of the instance manager that has the last replica of a volume."""
        self.cp1.run("update")
        self.pod("manager", labels={"app": "manager", "longhorn.io/component": "instance-manager"})
        self.pod("app")
        self.budget("manager", "manager", 1, minAvailable=1)

    def test_3_failed_drain_waits_for_a_change(self):
        w1 = self.w1
        self.last_replica()
        with self.rolled(w1, drainSeconds=1):
            for change, words in ((list, []), (list, ["--retry"]), (lambda: self.roll(w1, drainSeconds=1), []),
                                  (lambda: (w1.stop(), w1.start()), [])):
                change()
                self.fails_on("manager", *words)
                self.comes_back("app")
                lock = self.fleet.api("GET", LOCK)
                self.is_held("pod default/manager is in the way.*budget manager needs 1")
                self.assertEqual(self.fleet.api("GET", LOCK), lock)
            self.fleet.api("DELETE", BUDGETS + "/manager")
            self.assertIn(REBOOTS, w1.run("update"))

    def test_3_failed_drain_before_a_leave(self):
        w1 = self.w1
        self.last_replica()
        with self.rolled(w1, drainSeconds=1):
            w1.role["cluster"] = {"action": "none", "leave": {"caCertHash": self.fleet.pin}, "update": {"drainSeconds": 1}}
            w1.publish()
            self.fails_on("manager")
            self.comes_back("app")
            self.is_held("pod default/manager is in the way")

    def test_3_failed_drain_is_killed(self):
        self.last_replica()
        with self.rolled(self.w1, drainSeconds=60):
            update = self.w1.begin("update")
            until("the first eviction", lambda: "app" not in self.running())
            update.kill()
            self.w1.finish(update, None)
            self.assertTrue(self.is_cordoned(self.w1))
            self.comes_back("app")
            self.is_held("pod default/manager is in the way")
            self.fleet.api("DELETE", PODS + "/manager?gracePeriodSeconds=0")
            self.assertIn(REBOOTS, self.w1.run("update"))

    def test_3_failed_drain_has_used_up_the_budget(self):
        """The evicted replica can run only on this node. Its return lets every dry run pass again."""
        self.cp1.run("update")
        for name in ("db0", "db1"):
            self.pod(name, labels={"app": "db"})
        self.budget("one", "db", 2, minAvailable=1)

        def allows(count):
            until("the budget counts", lambda: self.fleet.api("GET", BUDGETS + "/one")["status"]["disruptionsAllowed"] == count)
        with self.rolled(self.w1, drainSeconds=1):
            self.fails_on("db1")
            self.is_held("pod default/db1 is in the way.*budget one")
            self.comes_back("db0", labels={"app": "db"})
            allows(1)
            self.is_held("pod default/db1 is in the way.*it stopped the last drain.*budget one")
            self.pod("db2", labels={"app": "db"}, node="w2")
            allows(2)
            self.assertIn(REBOOTS, self.w1.run("update"))

    def test_3_failed_drain_has_evicted_the_webhook(self):
        """The webhook for evictions runs in the pod "app", so the API server fails every later eviction."""
        self.cp1.run("update")
        for name in ("app", "db"):
            self.pod(name)
        self.webhook("policy", lambda _: "app" in self.running() or None)
        with self.rolled(self.w1, drainSeconds=1):
            self.fails_on("db")
            self.comes_back("app")
            self.is_held("pod default/db is in the way.*failed calling webhook")
            self.fleet.api("DELETE", PODS + "/app?gracePeriodSeconds=0")
            self.pod("app", node="w2")
            self.assertIn(REBOOTS, self.w1.run("update"))

    def test_3_failed_drain_has_a_slow_pod(self):
        self.cp1.run("update")
        self.pod("app")
        self.pod("slow", grace=600)
        with self.rolled(self.w1, drainSeconds=1):
            self.fails_on("slow")
            self.comes_back("app")
            self.is_held("pod default/slow is in the way.*it has not ended")
            self.comes_back("slow", grace=600)
            self.is_held("pod default/slow is in the way.*it replaces the pod")
            self.fleet.api("DELETE", PODS + "/slow?gracePeriodSeconds=0")
            self.assertIn(REBOOTS, self.w1.run("update"))

    @contextlib.contextmanager
    def other_node(self, **spec):
        self.fleet.api("PATCH", "/api/v1/nodes/w2", {"spec": spec})
        try:
            yield
        finally:
            self.fleet.api("PATCH", "/api/v1/nodes/w2", {"spec": dict.fromkeys(spec)})

    def await_room(self):
        def has_room():
            node = self.fleet.api("GET", "/api/v1/nodes/w2")
            return not node["spec"].get("taints") and ("Ready", "True") in [
                (one["type"], one["status"]) for one in node["status"].get("conditions", [])]
        until("w2 is schedulable", has_room)

    def test_3_only_schedulable_node(self):
        """The webhook for Node updates runs in the pod "app", whose budget can never be met."""
        w1 = self.w1
        self.cp1.run("update")
        self.pod("app")
        self.budget("app", "app", 1, minAvailable=1)
        with self.other_node(taints=[{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}]):
            self.webhook("nodes", lambda _: True if w1.kubelet and "app" in self.running() else None, "UPDATE", "nodes")
            self.roll(w1, drainSeconds=1)
            self.assertRegex(w1.run("update"), f"(?s)they are not evicted.*{REBOOTS}")
            self.assertFalse(self.is_cordoned(w1))
            w1.boot()
            self.assertIn("has released the reboot lock", w1.run("settle"))
            self.is_free(w1)
            self.assertEqual(self.running(), {"app"})

    def test_3_pods_stop_with_crictl(self):
        """A runtime reports success for a container that it does not know. That one's preStop hook outlasts its grace period."""
        folder = self.fleet.folder / "containers"
        folder.mkdir()
        subprocess.run([*namespace.new("mount"), "sh", "-ec", CONTAINERS, STOP_PODS], cwd=folder, check=True, timeout=60)
        self.assertEqual([line for line in (folder / "log").read_text().splitlines() if "gone" not in line],
                         ["crictl stop --timeout 30 known", "known QUIT", "hook", "crictl stop --timeout 2 foreign", "foreign TERM"])

    def test_3_other_nodes_are_closed(self):
        """Nothing is evicted, but budgets block."""
        self.cp1.run("update")
        for name in ("db0", "db1"):
            self.pod(name, labels={"app": "db"})
        self.budget("one", None, 2, minAvailable=1, selector={"matchExpressions": [{"key": "app", "operator": "In", "values": ["db"]}]})
        with self.rolled(self.w1, drainSeconds=1):
            for spec in ({"unschedulable": True}, {"taints": [{"key": "node-role.kubernetes.io/infra", "effect": "NoSchedule"}]}):
                with self.other_node(**spec):
                    self.assertRegex(self.w1.run("update", status=3), "pod default/db0 is in the way.*budget one does not allow its 2 pods")
                    self.is_free(self.w1)
            self.w2.stop()
            self.addCleanup(self.await_room)
            self.addCleanup(self.w2.start)
            self.fleet.api("PATCH", "/api/v1/nodes/w2/status", {"status": {"conditions": [{"type": "Ready", "status": "False"}]}})
            self.fleet.api("DELETE", PODS + "/db1?gracePeriodSeconds=0")
            until("the budget counts", lambda: self.fleet.api("GET", BUDGETS + "/one")["status"]["currentHealthy"] == 1)
            self.assertRegex(self.w1.run("update", status=3), "all other nodes are cordoned.*pods/db0/eviction.*budget one needs 1")
            self.fleet.api("DELETE", BUDGETS + "/one")
            self.assertRegex(self.w1.run("update"), f"(?s)they are not evicted.*{REBOOTS}")
            self.assertEqual(self.running(), {"db0"})

    def test_3_settings_of_another_node(self):
        """kubeadm uploads all that the first control plane's KubeletConfiguration has. These roles name no engine."""
        w2, crio = self.w2, "unix:///run/crio/crio.sock"
        shared = self.fleet.api("GET", MAPS + "kubelet-config")["data"]["kubelet"]
        self.addCleanup(self.fleet.api, "PATCH", MAPS + "kubelet-config", {"data": {"kubelet": shared}})
        foreign = {"providerID": "metal://cp1", "address": "192.0.2.1", "imageServiceEndpoint": crio,
                   "resolvConf": "/run/systemd/resolve/stub-resolv.conf"}
        self.fleet.api("PATCH", MAPS + "kubelet-config", {"data": {"kubelet": json.dumps({
            **yaml.safe_load(shared), **foreign, "containerRuntimeEndpoint": crio, "cgroupDriver": "cgroupfs", "maxPods": 50})}})
        w2.new_disk()
        (w2.root / KUBELET_CONFIG).parent.mkdir(parents=True, exist_ok=True)
        (w2.root / KUBELET_CONFIG).write_text("kind: KubeletConfiguration\nproviderID: metal://w2\n")
        w2.boot()
        self.assertEqual(yaml.safe_load(w2.read(KUBELET_CONFIG)), {
            **yaml.safe_load(shared), "providerID": "metal://w2", "maxPods": 50, "failSwapOn": False,
            "containerRuntimeEndpoint": crio})

    def test_3_resolver_is_each_nodes_own(self):
        w2, resolved = self.w2, "/run/systemd/resolve/resolv.conf"
        shared = self.fleet.api("GET", MAPS + "kubelet-config")["data"]["kubelet"]
        self.assertIn(resolved, self.cp1.read(KUBELET_CONFIG))
        self.assertNotIn("resolvConf", shared)
        self.addCleanup(self.fleet.api, "PATCH", MAPS + "kubelet-config", {"data": {"kubelet": shared}})
        for in_cluster, has_resolved, wanted in (("/etc/own", False, "/etc/own"), ("/etc/own", True, "/etc/own"),
                                                 ("/etc/resolv.conf", True, resolved), (resolved, False, None)):
            with self.subTest(in_cluster=in_cluster, has_resolved=has_resolved):
                self.fleet.api("PATCH", MAPS + "kubelet-config", {"data": {"kubelet": f"{shared}resolvConf: {in_cluster}\n"}})
                w2.new_disk()
                if has_resolved:
                    enable_resolved(w2)
                self.assertEqual("is not on this node" in w2.boot(), wanted == "/etc/own")
                self.assertEqual(yaml.safe_load(w2.read(KUBELET_CONFIG)).get("resolvConf"), wanted)

    def test_3_change_during_the_drain(self):
        w1, api = self.w1, self.fleet.api
        self.cp1.run("update")
        for path, change, reason in ((LOCK, {"data": {"pause": "now"}}, "the reboot lock is held by pause;"),
                                     (LOCK, {"data": {"w1": None, "w2": "worker"}}, "the reboot lock is held by w2;"),
                                     ("/api/v1/nodes/w1", {"spec": {"unschedulable": False}}, "has uncordoned the node")):
            with self.subTest(reason), self.rolled(w1):
                self.pod("slow", grace=600)
                update = w1.begin("update")
                until("the eviction", lambda: "deletionTimestamp" in api("GET", PODS + "/slow")["metadata"])
                api("PATCH", path, change)
                api("DELETE", PODS + "/slow?gracePeriodSeconds=0")
                said = w1.finish(update, None)
                api("PATCH", LOCK, {"data": {"pause": None, "w2": None}})
                self.assertRegex(said, f"stays as it runs: .*{reason}")
                self.is_free(w1)

    def test_3_pods_too_large_for_one_page(self):
        """The API server writes six bytes for each "<", so that one pod alone is larger than a page."""
        self.cp1.run("update")
        self.pod("markup", spec={"containers": [{"name": "a", "image": "a", "args": ["<" * 100000] * 8}]})
        for i in range(18):
            self.pod(f"large{i}", annotations={"a": "a" * 250000})
        with self.rolled(self.w1, drainSeconds=30):
            self.assertIn(REBOOTS, self.w1.run("update"))

    def test_4_dead_machine_holds_the_turn(self):
        """w2 was cordoned by a person, and then boots from its disk."""
        cp1, w1, w2 = self.cp1, self.w1, self.w2
        cp1.run("update")
        self.fleet.api("PATCH", "/api/v1/nodes/w2", {"spec": {"unschedulable": True}})
        self.roll(w1)
        self.assertIn(REBOOTS, w1.run("update"))
        w1.stop()
        with self.rolled(cp1, atOnce=5):
            self.waits(cp1, "the reboot lock is held by w1").kill()
        self.roll(w2)
        update = self.waits(w2, "the reboot lock is held by w1")
        w1.boot()
        self.assertIn("it still holds the reboot lock from its last update", w1.run("update", status=3))
        self.assertIsNone(update.poll())
        self.assertIn("has released the reboot lock", w1.run("settle"))
        self.is_free(w1)
        self.assertIn("the role asks for no reboot", w1.run("update"))
        self.assertIn(REBOOTS, w2.finish(update))
        with self.rolled(w1, atOnce=2):
            self.assertIn(REBOOTS, w1.run("update"))
        w2.stop()
        w2.start()
        self.assertIn("has not applied the new role", w2.run("settle"))
        self.assertIn("is not repeated", w2.run("update", status=1))
        self.assertEqual(self.turns(), {})
        self.assertTrue(self.is_cordoned(w2))
        self.fleet.api("PATCH", "/api/v1/nodes/w2", {"spec": {"unschedulable": False}})
        w2.boot()
        self.assertIn("the role asks for no reboot", w2.run("update"))

    def test_4_disk_is_lost_in_a_turn(self):
        self.cp1.run("update")
        self.roll(self.w2)
        self.assertIn(REBOOTS, self.w2.run("update"))
        self.w2.new_disk()
        self.w2.boot()
        self.assertIn("the role asks for no reboot", self.w2.run("update"))
        self.is_free(self.w2)

    def test_5_fleet_lock(self):
        w1, w2 = self.w1, self.w2
        self.cp1.run("update")
        server = self.enterContext(web.Server(FleetLock, fleet.HUB))
        server.holders, server.ids = {}, []
        for machine in (w1, w2):
            (machine.root / "etc/machine-id").write_text(f"{uuid.uuid4().hex}\n")
            server.ids.append(subprocess.run(
                [*namespace.new("mount"), "sh", "-ec", 'mount --bind "$0" /etc; systemd-id128 machine-id -a "$1"',
                 machine.root / "etc", "de35106b6ec24688b63afddaa156679b"], capture_output=True, text=True, check=True).stdout.strip())
        keys = {"fleetLock": server.base, "group": "rack-1"}
        with self.rolled(w1, fleetLock=f"http://{fleet.HUB}:1"):
            self.waits(w1, "cluster.update.fleetLock: ").kill()
        self.roll(w1, **keys)
        self.addCleanup(lambda: w1.role["cluster"]["update"].pop("fleetLock"))
        self.assertIn(REBOOTS, w1.run("update"))
        self.assertEqual((server.holders, self.turns()), ({"rack-1": server.ids[0]}, {}))
        with self.rolled(w2, **keys):
            update = self.waits(w2, "another machine in the group 'rack-1'")
            w1.boot()
            self.assertIn("has released the reboot lock", w1.run("settle"))
            self.assertIn(REBOOTS, w2.finish(update))
        self.assertEqual(server.holders, {})

    def test_6_kured(self):
        self.cp1.run("update")
        with self.rolled(self.w1, kured=True):
            self.assertIn("kured is to reboot it", self.w1.run("update"))
            subprocess.run(self.w1.inside("test", "-f", "/run/reboot-required"), check=True)
            self.assertEqual(self.w1.run("update") + self.w1.run("settle"), "")
            self.assertEqual(self.turns(), {"w1": "worker"})
            self.assertFalse(self.is_cordoned(self.w1))

    def test_7_bad_version_stops_at_the_first_machine(self):
        """The only control plane goes first."""
        cp1, w1, w2 = self.cp1, self.w1, self.w2
        cp1.ask_for(self.fleet.new)
        cp1.publish()
        self.assertIn(REBOOTS, cp1.run("update"))
        # An earlier release creates only the lock, and the first worker does not wait for the control plane's timer.
        self.fleet.api("DELETE", DRAIN_RIGHTS)
        cp1.boot()
        self.assertRegex(cp1.run("settle"), "(?s)has released the reboot lock.*workers may follow")
        self.assertEqual(self.fleet.request("GET", DRAIN_RIGHTS)[0], 200)
        for machine in (w1, w2):
            machine.ask_for(self.fleet.new, kubelet="crashes")
            machine.role["cluster"]["timeouts"]["ready"] = 3
            machine.publish()
        self.assertIn(REBOOTS, w1.run("update"))
        w1.boot()
        self.assertIn("has failed", w1.run("settle"))
        w1.boot()
        self.assertIn("keeps the reboot lock", w1.run("settle"))
        self.assertEqual([event["code"] for event in self.events(w1, "rolled back from Kubernetes")], ["FALLBACK"])
        self.assertIn("keeps the reboot lock", w1.run("update", status=1))
        self.assertFalse(self.is_cordoned(w1))
        self.waits(w2, "the reboot lock is held by w1").kill()
        w1.ask_for(self.fleet.new)
        w1.publish()
        self.assertIn(REBOOTS, w1.run("update"))
        w1.boot()
        self.assertIn(f"is on Kubernetes {self.fleet.new.version}", w1.run("settle"))
        self.is_free(w1)


class Follows(UpdateCase):
    MACHINES = ("cp1", "cp2", "cp3", "w1")

    def test_1_not_while_a_voter_is_down(self):
        self.cp3.stop()
        with self.rolled(self.cp1):
            self.assertRegex(self.cp1.run("update", status=3), "stays as it runs: .*etcd's health: .*cp3")
            self.is_free(self.cp1)
        self.cp3.start()
        self.cp3.await_api()

    def test_2_one_changed_version(self):
        order, away = [], threading.Lock()

        def follow(machine):
            until(f"{machine.name} reboots", lambda: REBOOTS in machine.run("update", status=None), limit=300)
            self.assertTrue(away.acquire(blocking=False), "two machines at once")
            order.append(machine.name)
            machine.boot()
            until("the node reports", lambda: self.fleet.request("GET", "/readyz", at=machine if machine.processes else None)[0] == 200)
            away.release()
            machine.run("settle")

        machines = list(self.fleet.machines.values())
        for machine in machines:
            machine.ask_for(self.fleet.new)
            machine.publish()
        # The servers of a machine end with the thread that has started them.
        pool = concurrent.futures.ThreadPoolExecutor(len(machines))
        self.addClassCleanup(pool.shutdown, wait=False)
        list(pool.map(follow, machines))
        self.assertEqual(order[-1], "w1")
        for machine in machines:
            self.assertEqual(machine.read(KUBELET), f"v{self.fleet.new.version}")
            self.assertIn("the role asks for no reboot", machine.run("update"))
            self.is_free(machine)


class Killed(UpdateCase):
    MACHINES = ("cp1", "w1", "w2")

    def test_at_each_effect(self):
        """Then the role is taken back, or the machine loses its power."""
        w1 = self.w1
        self.cp1.run("update")
        for number in itertools.count(1):
            with self.subTest(effect=number):
                with self.rolled(w1):
                    w1.finish(w1.begin("update", agent=fleet.FAULT, FAULT_KILL_AT=number), None)
                self.roll(w1)
                process = w1.begin("update", agent=fleet.FAULT, FAULT_KILL_AT=number)
                w1.finish(process, None)
                w1.boot()
                w1.run("settle")
                self.assertFalse(w1.exists(NOTE))
                self.is_free(w1)
            if process.returncode != -signal.SIGKILL:
                break
        self.assertGreater(number, 10)
