# SPDX-License-Identifier: MIT
"""Boots of a cluster member whose clock is far from the boot server's. Part of boot.py. All times are days from now."""
import json
import os
import pathlib
import shutil
import time

import dated
from testrig import commands, netboot, os_tree, wait, web, x509
from testrig.commands import run
from testrig.x509 import DAY

API = f"{netboot.NETWORK}.2"
KUBELET_PEM = "/var/lib/kubelet/pki/kubelet-client-current.pem"
FIX_SERVER, FIX_MACHINE = "correct the boot server's clock", "check the machine's clock"
JOINED = f"""action=join
node=node-1
endpoint=https://{API}:6443
version=1.35.4
runtimeEndpoint=unix:///run/cri-dockerd.sock
cgroupDriver=systemd
systemdResolved=0
failSwapOn=1
"""


class Handler(dated.Handler):
    """Gives the role any number of times, and keeps the events."""
    days = property(lambda self: self.server.days)

    def do_GET(self):
        self.server.paths.append(self.path)
        web.Files.do_GET(self)

    def do_POST(self):
        self.server.events.append(json.loads(self.read_body()))
        self.reply(204)


class Clocks:
    def serve_at(self, days, pem, address, port):
        server = web.Server(Handler, address, port, self.servers.files, pem)
        server.days, server.paths, server.events = days, [], []
        self.addCleanup(server.close)
        return server

    def boot_server_at(self, days, ca_from=-10, valid=(-10, 3000)):
        """In nginx's place, with a CA of its own."""
        if not hasattr(self, "boot_server"):
            self.servers.stop("nginx")
            self.addCleanup(self.servers.start, "nginx")
        else:
            self.boot_server.close()
        ca = x509.create(self.machine.path("boot-ca"), valid=(ca_from * DAY, 3000 * DAY))
        shutil.copy(ca.crt, self.machine.path("ca/ca.pem"))
        pem = ca.issue("boot", f"IP:{netboot.SERVER}", valid=[day * DAY for day in valid]).pem
        self.boot_server = self.serve_at(days, pem, netboot.SERVER, netboot.PORT)

    def cluster_at(self, days):
        return self.serve_at(days, self.cluster_ca.issue("api", f"IP:{API}").pem, API, 6443)

    def member_role(self, more="", serial=7):
        self.servers.role(serial=serial, artifacts=f"""{more}
report: {{url: "{self.servers.base}/events"}}
cluster: {{action: join, role: {self.kind}, version: "1.35.4", endpoint: "https://{API}:6443", timeouts: {{api: 1}},
          caCertHashes: ["{x509.pin(self.cluster_ca.crt)}"], credential: {{url: "{self.servers.base}/credential"}}{self.keys}}}""")

    def make_member(self, kind="worker", last_run=0):
        """Puts on the disk what a join has left there, with a certificate for a year."""
        self.disk, self.kind, self.keys = pathlib.Path(self.machine.path("disk")), kind, ""
        run("ip", "address", "add", API + "/32", "dev", "rig")
        self.addCleanup(run, "ip", "address", "del", API + "/32", "dev", "rig")
        self.cluster_ca = x509.create(self.machine.path("cluster-ca"))
        node = x509.create(self.machine.path("node"), self.cluster_ca, subject="/O=system:nodes/CN=system:node:node-1",
                           valid=(-DAY, 365 * DAY), extensions="extendedKeyUsage=clientAuth")
        ca = run("base64", "-w0", self.cluster_ca.crt)
        os_tree.write(self.disk, {
            "etc/kubernetes/pki/ca.crt": self.cluster_ca.text(), "var/lib/kubelet/config.yaml": "{}\n",
            "var/lib/kubelet/pki/node.pem": pathlib.Path(node.pem).read_text(),
            "etc/kubernetes/kubelet.conf": json.dumps({
                "apiVersion": "v1", "kind": "Config", "current-context": "a",
                "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
                "clusters": [{"name": "a", "cluster": {"server": f"https://{API}:6443", "certificate-authority-data": ca}}],
                "users": [{"name": "a", "user": {"client-certificate": KUBELET_PEM, "client-key": KUBELET_PEM}}]})})
        (self.disk / KUBELET_PEM[1:]).symlink_to("node.pem")
        if kind == "worker":
            os_tree.write(self.disk, {"etc/promenade/cluster": JOINED})
        else:
            self.add_control_plane()
        os.utime(self.disk / "var/lib/kubelet", (time.time() + last_run * DAY,) * 2)
        self.member_role()

    def add_control_plane(self):
        """It lacks its own certificates, so each boot that trusts its clock issues them."""
        pki = self.disk / "etc/kubernetes/pki"
        (pki / "etcd").mkdir()
        shutil.copy(self.cluster_ca.key, pki / "ca.key")
        x509.create(pki / "front-proxy-ca")
        x509.create(pki / "etcd/ca")
        x509.new_signer(pki / "sa.key", pki / "sa.pub")
        (self.disk / "var/lib/etcd/member").mkdir(parents=True)
        self.keys = f", advertiseAddress: {netboot.NETWORK}.9"
        os_tree.write(self.disk, {"etc/promenade/control-plane": f"machine=\nnode=node-1\naddress={netboot.NETWORK}.9\n"
                                                                 f"caCertHash={x509.pin(self.cluster_ca.crt)}\n"})

    def start_at(self, days, *words):
        self.boot_server.paths, self.boot_server.events = [], []
        return self.boot_with_clock("promenade.rolewait=600", *words, speed=1, ahead=int(days * DAY))

    def check_os_starts_at(self, boot, days, *warning):
        """The last event is dated by the clock that goes to the OS and the RTC."""
        self.assertFalse(boot.await_text("state=failed", 60), boot.console)
        self.check_prepared(boot.finish(1))
        self.assertNotIn("/credential", self.boot_server.paths)
        self.assertAlmostEqual((self.boot_server.events[-1]["timestamp"] - time.time()) / DAY, days, delta=0.01)
        said = [event["description"] for event in self.boot_server.events if event["name"] == "promenade/clock"]
        self.assertEqual(len(said), bool(warning), said)
        for pattern in warning:
            self.assertRegex(said[0], pattern)
            self.assertIn(said[0], boot.console)

    def test_member_keeps_its_clock_against_the_boot_server(self):
        self.make_member()
        for own, server, words in ((0, 730, "730 day.s. ahead of"), (0, 60, "60 day.s. ahead of"), (300, 100, "200 day.s. behind"),
                                   (0, -730, "730 day.s. behind"), (364.6, 365.2, "864 minutes ahead of")):
            with self.subTest(own=own, server=server):
                self.boot_server_at(server)
                self.check_os_starts_at(self.start_at(own), own, FIX_SERVER,
                                        rf"the boot server's clock \(20\S+Z\) is {words} the machine's clock \(20\S+Z\)")

    def test_member_keeps_its_clock_against_a_ca_from_the_future(self):
        self.make_member()
        self.boot_server_at(730, ca_from=729, valid=(729, 3000))
        boot = self.start_at(0).finish(60)
        self.check_prepared(boot)
        self.assertRegex(boot.console, f"730 day.s. ahead of .* The machine keeps its time.* {FIX_SERVER}")
        self.assertNotIn("/credential", self.boot_server.paths)

    def test_member_does_not_wait_for_what_a_slow_clock_has_issued(self):
        self.make_member()
        self.boot_server_at(0)
        self.check_os_starts_at(self.start_at(0), 0)
        expired = time.strftime("notAfter: %Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 700 * DAY))
        for role in ({"more": expired}, {"serial": 6}):
            self.member_role(**role)
            self.boot_server_at(-730)
            boot = self.start_at(0)
            self.check_os_starts_at(boot, 0, "730 day.s. behind", FIX_SERVER)
            self.assertIn("role=stale", boot.console)
        self.boot_server_at(-730, valid=(-731, -640))
        boot = self.start_at(0).finish(60)
        self.check_prepared(boot)
        self.assertRegex(boot.console, f"730 day.s. behind .* rejects the server's certificate: {FIX_SERVER}")

    def test_member_whose_own_clock_is_wrong(self):
        """Reset, before its last run, past its certificate, in local time, and outvoted by a time server."""
        self.make_member(last_run=100)
        self.boot_server_at(100)
        for own, *warning in ((-9000,), (10, "newer than its own time", FIX_MACHINE), (900, "takes the server's time"), (100.3,)):
            with self.subTest(own=own):
                self.check_os_starts_at(self.start_at(own), 100, *warning)
        self.check_os_starts_at(self.start_at(200, self.time_server(100 * DAY)), 100, "also the time server's", FIX_MACHINE)

    def test_member_whose_certificate_has_really_expired(self):
        self.make_member()
        self.cluster_at(730)
        for own in (730, 0):
            self.boot_server_at(730)
            boot = self.start_at(own)
            self.assertTrue(boot.await_text("step=cluster state=failed", 60), boot.console)
            boot.cut()
            self.assertIn("/credential", self.boot_server.paths)
        self.assertIn(f"also the cluster's: {FIX_MACHINE}", boot.console)

    def test_control_plane_renews_by_the_clock_that_it_keeps(self):
        self.make_member("control-plane")
        certificate = self.disk / "etc/kubernetes/pki/apiserver.crt"
        self.boot_server_at(730)
        self.check_os_starts_at(self.start_at(0), 0, FIX_SERVER)
        self.assertEqual(x509.days_left(certificate.read_text()), 365)
        self.cluster_at(0)
        self.check_os_starts_at(self.start_at(0), 0, f"also the cluster's: {FIX_SERVER}. If that one is right")
        self.assertEqual(x509.days_left(certificate.read_text()), 365)

    def test_recovery_needs_no_third_clock(self):
        self.make_member("control-plane")
        self.keys += ', recover: {id: 1, "on": node-1}'
        self.member_role()
        self.boot_server_at(60)
        boot = self.start_at(0)
        self.assertTrue(boot.await_text("step=cluster state=failed", 60), boot.console)
        boot.cut()
        self.assertRegex(boot.console, "The machine keeps its time")
        self.assertRegex(boot.console, "step=cluster state=failed .*neither a snapshot nor")  # this rig's etcd has no data

    def test_new_machine_with_a_clock_in_local_time(self):
        """It takes the server's time without asking the cluster."""
        self.make_member()
        (self.disk / "etc/kubernetes/kubelet.conf").unlink()
        (self.disk / KUBELET_PEM[1:]).unlink()
        api = self.cluster_at(0)
        self.boot_server_at(0)
        boot = self.start_at(8 / 24)
        self.assertTrue(boot.await_text("step=cluster state=failed", 60), boot.console)
        boot.cut()
        self.assertEqual(set(api.paths), {"/version"})

    def test_member_that_keeps_its_clock_gets_the_role_at_each_attempt(self):
        """The server's certificate is not valid yet by the time that the first attempt restores."""
        self.make_member()
        (self.disk / "etc/promenade/cluster").unlink()  # each attempt now needs the API, which has only a clock
        self.cluster_at(0)
        self.boot_server_at(60, valid=(50, 140))
        boot = self.boot_with_clock("promenade.rolewait=600", speed=10)
        wait.within(60, lambda: self.boot_server.paths.count("/role.yaml") > 1)
        boot.cut()
        self.assertGreater(self.boot_server.paths.count("/role.yaml"), 1, boot.console)

    def test_member_keeps_its_clock_through_a_crash_and_a_fallback(self):
        self.make_member()
        self.boot_server_at(0)
        self.check_os_starts_at(self.start_at(0), 0)
        self.boot_server.days = 730
        (self.disk / "etc/promenade/cluster").unlink()  # each attempt now needs the API, which is down
        os.remove(self.servers.files + "/role.yaml")
        boot = self.boot_with_clock("promenade.rolewait=60", speed=20)
        self.assertTrue(boot.await_text("step=clock state=done") and boot.kill_worker(), boot.console)
        self.member_role()
        self.check_prepared(boot.finish(60))
        self.assertIn("state=as-it-is", boot.console)
        self.assertAlmostEqual(self.boot_server.events[-1]["timestamp"], time.time(), delta=DAY)

    def test_update_names_both_clocks(self):
        self.make_member()
        self.keys = ", update: {drainSeconds: 0}"
        self.member_role()
        self.cluster_at(0)
        self.boot_server_at(0)
        self.check_os_starts_at(self.start_at(0), 0)
        self.boot_server.days = 730
        said = commands.output(self.machine.agent, "update", "--root", self.disk, status=None)
        self.assertRegex(said, f"730 day.s. ahead of the machine's clock .* {FIX_SERVER}")
