# SPDX-License-Identifier: MIT
"""Certificate renewal on a running cluster, leader leases, and a changed endpoint. renewal.py has what needs no cluster."""
import concurrent.futures
import contextlib
import json
import socket
import ssl
import subprocess
import threading
import time
import unittest

import fleet
import lab
import system
from aging import SIGNERS, Certificates
from fleet import until
from testrig import TOP
from testrig.x509 import DAY

CLOCKED = TOP / "build/host/promenade-boot"  # its clock can be set: tests/fake/boot_seams.c
MAPS = "/api/v1/namespaces/default/configmaps"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
INFO = "/api/v1/namespaces/kube-public/configmaps/cluster-info"
ELECTED = ("kube-controller-manager", "kube-scheduler")
LOCK = "/promenade/renewing"


def hourly(machine, day=0, **how):
    """What the timer runs, on that day of the cluster's life."""
    return machine.run("etcd", "watch", agent=CLOCKED, BOOT_CLOCK=day * DAY, **how)


def served_days(machine, port):
    """The days that are left to the certificate which a server presents."""
    pem = ssl.get_server_certificate((machine.address, port), timeout=20)
    return next(Certificates(machine.root).days_left(name) for name, own in Certificates(machine.root).all().items()
                if ssl.PEM_cert_to_DER_cert(own) == ssl.PEM_cert_to_DER_cert(pem))


def lease(site, name):
    status, found = site.request("GET", f"{LEASES}/{name}", limit=5)
    return found["spec"] if status == 200 else {}


class Client(threading.Thread):
    """Writes and reads back without a pause, by the first API server that serves, and counts those that do not listen."""

    def __init__(self, site, machines):
        super().__init__(daemon=True)
        self.site, self.machines, self.over = site, machines, threading.Event()
        self.rounds, self.failures, self.most_down = 0, [], 0
        site.api("POST", MAPS, {"metadata": {"name": "client"}})

    def ask(self, method, body=None):
        for machine in self.machines:
            status, found = self.site.request(method, f"{MAPS}/client", body, at=machine)
            if status == 200:
                return found["data"]
        return None

    def is_down(self, machine):
        with contextlib.suppress(OSError), socket.create_connection((machine.address, 6443), 20):
            return False
        return True

    def run(self):
        while not self.over.wait(0.2):
            data = {"round": str(self.rounds)}
            answers = self.ask("PATCH", {"data": data}), self.ask("GET")
            if answers != (data, data):
                self.failures.append(answers)
            self.most_down = max(self.most_down, sum(map(self.is_down, self.machines)))
            self.rounds += 1


class Case(unittest.TestCase):
    """As fleet.FleetCase, without backups."""
    FLEET, MACHINES = fleet.Fleet, ()

    @classmethod
    def prepare(cls, machine):
        machine.role["cluster"]["backup"] = {"everyHours": 0}

    @classmethod
    def setUpClass(cls):
        cls.fleet = cls.FLEET(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        for name, machine in cls.fleet.machines.items():
            cls.prepare(machine)
            setattr(cls, name, machine.join())
        cls.planes = [machine for name, machine in cls.fleet.machines.items() if name.startswith("cp")]

    def on_all(self, work):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(work, self.planes))

    @contextlib.contextmanager
    def client(self):
        client = Client(self.fleet, self.planes)
        client.start()
        try:
            yield
            self.assertTrue(client.is_alive())
        finally:
            client.over.set()
            client.join()
            self.fleet.api("DELETE", f"{MAPS}/client")
        self.assertGreater(client.rounds, 10)
        self.assertEqual((client.failures, client.most_down), ([], 1))

    def await_leaders(self):
        """Both renew their leases from now on, which the API server allows only with a valid certificate."""
        for name in ELECTED:
            first = lease(self.fleet, name).get("renewTime")
            until(f"{name} leads", lambda name=name, first=first: lease(self.fleet, name).get("renewTime") not in (None, first))


class Three(Case):
    MACHINES = ("cp1", "cp2", "cp3", "w1")

    def test_1_a_year_without_a_reboot(self):
        self.fleet.api("POST", "/api/v1/namespaces/kube-system/configmaps",
                       {"metadata": {"name": "promenade-turns"}, "data": {"pause": "forever", "gone": "stuck"}})
        before = [dict(machine.processes) for machine in self.planes]
        with self.client():
            for day in (60, 120, 180, 240, 300, 366):
                said = self.on_all(lambda machine, day=day: hourly(machine, day))
                self.assertEqual(["renewed 10 certificate" in one for one in said], [day == 240] * 3, said)
                self.assertNotRegex("".join(said), "state=(warn|failed)")
        for machine, processes in zip(self.planes, before, strict=True):
            self.assertEqual([name for name in lab.COMPONENTS if machine.processes[name] is processes[name]], ["etcd"])
            self.assertEqual({Certificates(machine.root).days_left(name) for name in SIGNERS}, {240 + 365})
            self.assertEqual(served_days(machine, 6443), 240 + 365)
        # On that day the agent would refuse the certificate with which any member has started.
        self.cp1.run("etcd", "status", agent=CLOCKED, BOOT_CLOCK=400 * DAY)
        self.assertEqual(self.cp1.etcdctl("get", LOCK), "")

    def test_2_waits_for_the_lock_of_a_dead_machine(self):
        Certificates(self.cp2.root).sign("admin.conf", 30 * DAY)
        granted = json.loads(self.cp1.etcdctl("lease", "grant", 600, "-w", "json"))["ID"]
        self.cp1.etcdctl("put", LOCK, "cp9", f"--lease={granted:x}")
        process = self.cp2.begin("etcd", "watch")
        time.sleep(3)
        self.assertEqual((process.poll(), Certificates(self.cp2.root).days_left("admin.conf")), (None, 30))
        self.cp1.etcdctl("lease", "revoke", f"{granted:x}")
        self.assertNotIn("restarted", self.cp2.finish(process))
        self.assertEqual(Certificates(self.cp2.root).days_left("admin.conf"), 365)

    def test_3_endpoint_changes_when_the_cluster_says_so(self):
        old, new = (f"https://{machine.address}:6443" for machine in (self.cp1, self.cp2))
        worker, plane = Certificates(self.w1.root), Certificates(self.cp3.root)
        for machine in (self.w1, self.cp3):
            machine.role["cluster"]["endpoint"] = new
            self.assertIn(f"the endpoint stays {old}", machine.apply())
        self.assertEqual((worker.server("kubelet.conf"), plane.server("admin.conf")), (old, old))
        published = self.fleet.api("GET", INFO)["data"]["kubeconfig"]
        self.fleet.api("PATCH", INFO, {"data": {"kubeconfig": published.replace(old, new)}})
        self.assertNotIn("step=settings", self.w1.apply())
        # The boot has added a name to the certificate while the API server ran.
        self.assertIn("restarted kube-apiserver", hourly(self.cp3))
        self.assertEqual((worker.server("kubelet.conf"), plane.server("admin.conf")), (new, new))

    def test_4_worker_follows_a_cluster_that_is_gone(self):
        self.cp2.stop_pod("kube-apiserver")
        with self.w1.other_role() as role:
            role["cluster"]["endpoint"] = "https://192.0.2.11:6444"
            said = self.w1.apply(status=3)
            self.assertIn("answers at neither", said)
            self.assertNotIn("state=begin", said)
        self.w1.role["cluster"]["endpoint"] = "https://192.0.2.11:6443"
        self.assertIn("kubelet moves to https://192.0.2.11:6443", self.w1.apply())
        self.assertEqual(Certificates(self.w1.root).server("kubelet.conf"), "https://192.0.2.11:6443")

    def test_5_last_api_server_is_not_restarted(self):
        for machine in (self.cp2, self.cp3):
            if machine.has_api():
                machine.stop_pod("kube-apiserver")
        Certificates(self.cp1.root).sign("pki/apiserver", 30 * DAY)
        process = self.cp1.processes["kube-apiserver"]
        self.assertIn("restart of kube-apiserver is postponed", hourly(self.cp1))
        self.assertIsNone(process.poll())
        self.assertIn("restarted kube-apiserver", hourly(self.cp1, 31))
        Certificates(self.cp1.root).sign("pki/apiserver", 30 * DAY)
        self.assertIn("restart of kube-apiserver is postponed", hourly(self.cp1))
        self.cp2.start_pod("kube-apiserver")
        self.cp2.await_api()
        self.assertIn("restarted kube-apiserver", hourly(self.cp1))

    def test_6_expired_cluster_comes_back(self):
        self.fleet.api("POST", MAPS, {"metadata": {"name": "before"}})
        for machine in self.planes:
            machine.stop()
            Certificates(machine.root).sign_all(-60)
        for machine in self.planes:
            machine.boot()
        for machine in self.planes:
            machine.await_api()
        self.fleet.api("GET", f"{MAPS}/before")
        self.cp1.run("etcd", "status")


class One(Case):
    MACHINES = ("cp1",)

    @classmethod
    def prepare(cls, machine):
        super().prepare(machine)
        machine.role["cluster"]["leases"] = {"durationSeconds": 630, "renewDeadlineSeconds": 600, "retryPeriodSeconds": 1}
        machine.role["report"] = {"url": cls.fleet.provision.serve("/events", "")}

    def holders(self):
        return [lease(self.fleet, name).get("holderIdentity") for name in ELECTED]

    def release(self):
        command = self.cp1.inside(fleet.AGENT, "release-leases", "--root", self.cp1.root)
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout

    def has_other_leaders(self, first):
        self.release()
        holders = self.holders()
        return all(holders) and not set(holders) & set(first)

    def test_1_renews_on_request_and_releases_the_leases(self):
        until("both lead", lambda: all(self.holders()))
        first = self.holders()
        self.assertEqual(self.release(), "")
        self.assertTrue(self.cp1.exists("etc/systemd/system/timers.target.wants/promenade-leases.timer"))
        before = Certificates(self.cp1.root).all()
        self.assertIn("restarted kube-apiserver, restarted kube-controller-manager, restarted kube-scheduler",
                      self.cp1.run("certificates", "renew"))
        self.assertFalse(set(before.values()) & set(Certificates(self.cp1.root).all().values()))
        self.assertEqual(self.holders()[0], first[0])  # unlike the scheduler, it keeps its lease when it is stopped
        until("new leaders", lambda: self.has_other_leaders(first), 30)
        self.assertEqual(self.release(), "")

    def test_2_restarts_after_a_renewal_by_hand(self):
        """The files are not due, but the components still hold the certificates with which they started."""
        self.assertNotIn("restarted", hourly(self.cp1))
        before = dict(self.cp1.processes)
        time.sleep(4)  # the agent compares whole seconds, with a margin
        for name in ("scheduler.conf", "pki/apiserver"):
            Certificates(self.cp1.root).sign(name, 365 * DAY)
        self.assertIn('msg="restarted kube-scheduler"', hourly(self.cp1))
        self.assertEqual([name for name in before if self.cp1.processes[name] is not before[name]], ["kube-scheduler"])
        self.assertNotIn("restarted", hourly(self.cp1))
        self.assertIn('msg="restarted kube-apiserver', hourly(self.cp1, BOOT_UPTIME=200 * DAY))

    def test_2_reports_the_expiry(self):
        Certificates(self.cp1.root).sign("pki/etcd/peer", 200 * DAY)
        for work in (lambda: hourly(self.cp1), self.cp1.apply):
            self.fleet.provision.posted.clear()
            work()
            (told,) = [event["certificates"] for event in map(json.loads, self.fleet.provision.posted) if "certificates" in event]
            self.assertEqual((told["name"], told["ca"], round((told["expires"] - time.time()) / DAY)), ("pki/etcd/peer", False, 200))

    def test_2_watch_succeeds_without_a_ca_key(self):
        key = self.cp1.root / "etc/kubernetes/pki/front-proxy-ca.key"
        self.addCleanup(key.rename(key.with_suffix(".offline")).rename, key)
        self.assertRegex(hourly(self.cp1, 300), "step=certificates state=failed .*a CA or its key")

    def test_2_watch_succeeds_without_the_right_to_label(self):
        self.fleet.api("PATCH", "/api/v1/nodes/cp1", {"metadata": {"labels": {"node-role.kubernetes.io/control-plane": None}}})
        self.addCleanup(hourly, self.cp1)  # restores the label
        admin = self.cp1.root / "etc/kubernetes/admin.conf"
        self.addCleanup(admin.write_text, admin.read_text())
        Certificates(self.cp1.root).sign("admin.conf", 300 * DAY, subject="/CN=system:kube-scheduler")  # may only read Nodes
        self.assertRegex(hourly(self.cp1), "step=etcd state=warn .*(?i:forbidden)")

    def test_3_upgrade_renews(self):
        self.cp1.stop()
        Certificates(self.cp1.root).sign_all(340 * DAY)
        self.cp1.ask_for(self.fleet.new)
        self.assertIn("step=upgrade state=done", self.cp1.apply())
        self.assertEqual({Certificates(self.cp1.root).days_left(name) for name in SIGNERS}, {365})


class Kubelet(Case):
    """Real systemd, containerd and kubelet. The components start with certificates that expire during the test."""
    FLEET, MACHINES = system.System, ("cp1", "cp2", "cp3")
    LIFE_S = 330

    def test_components_outlive_their_first_certificates(self):
        for machine in self.planes:
            until("it votes", lambda machine=machine: not machine.exists("etc/promenade/promote"))
        for machine in self.planes:
            machine.stop()
            Certificates(machine.root).sign_all(self.LIFE_S)
        expiry = time.time() + self.LIFE_S
        for machine in self.planes:
            machine.start()
        for machine in self.planes:
            machine.await_version(self.fleet.old)
            machine.await_api()
        with self.client():
            self.on_all(lambda machine: machine.call("systemctl", "start", "promenade-etcd.service"))
            self.assertLess(time.time(), expiry)
            time.sleep(expiry + 5 - time.time())
            self.await_leaders()
        for machine in self.planes:
            self.assertEqual(served_days(machine, 6443), 365)
            # Through the API server's client certificate for kubelets.
            self.assertEqual(self.fleet.request("GET", f"/api/v1/nodes/{machine.name}/proxy/healthz", at=machine), (200, "ok"))
        # The other members have never been restarted, and must accept new connections.
        self.cp1.stop()
        self.cp1.start()
        self.cp1.await_api()
        self.cp1.call("promenade", "etcd", "status")
