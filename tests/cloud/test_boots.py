# SPDX-License-Identifier: MIT
"""Whole boots of Debian's systemd and cloud-init with user-data that the generator made."""
import os
import shutil
import unittest

import rig
from test_user_data import PARTS, generate
from testrig import commands

ROLE = """apiVersion: promenade/v1
kind: Role
name: worker-07
checks:
  nic: {broadcom: ignore}
node:
  swap: disabled
  engine: {name: containerd}
  pinAddress: false
  files:
    - {path: /etc/motd, content: "prepared\\n"}
"""
GATED = ("containerd", "docker", "kubelet")
ROLE_URL = f"https://{rig.SITE}/role.yaml?id={{instance-id}}&at={{region}},{{zone}}"
AGENT_URL = f"http://{rig.SITE}/promenade"


def states(machine, *units):
    return [machine.is_active(unit) for unit in units]


def contents(machine):
    """What a boot of a prepared machine must not touch: path -> size, mode, time of change."""
    found = {}
    for top in ("etc", "usr", "var/lib/promenade", "var/lib/cloud/scripts"):
        for folder, _, names in os.walk(machine.path("disk", top)):
            for name in names:
                path = os.path.join(folder, name)
                info = os.lstat(path)
                found[os.path.relpath(path, machine.path("disk"))] = (info.st_size, info.st_mode, info.st_mtime_ns)
    return found


class Boots(unittest.TestCase):
    """A machine that finds the agent and a good role at its site."""

    maxDiff = None

    def machine(self, disk=None, **words):
        machine = rig.Machine(rig.site(), f"{self._testMethodName[5:20]}{'-clone' if disk else ''}", disk)
        self.addCleanup(machine.remove)
        shutil.copy(rig.AGENT, machine.path("files/promenade"))
        machine.serve("role.yaml", ROLE)
        self.give(machine, **words)
        return machine

    def give(self, machine, seed=(), **words):
        """User-data for its next boots."""
        words = {"ROLE": ROLE_URL, "AGENT": AGENT_URL, "CA": rig.site().ca.crt, **words}
        status, said = generate(OUT=machine.path("user-data"), **words)
        self.assertEqual(status, 0, said)
        machine.seed(USER_DATA=machine.path("user-data"), REGION="r1", ZONE="r1-a",
                     **{"INSTANCE": "i-1", **dict(seed)})

    def check_prepared(self, machine, status):
        log = machine.call("journalctl", "-u", "promenade")
        self.assertTrue(status.startswith("status: done\n"), status + log)
        self.assertNotRegex(status, "degraded|WARNING", log)
        self.assertEqual(states(machine, "promenade", "ssh", *GATED), ["active"] * 5)
        _, end = machine.times("promenade")
        for unit in GATED:
            self.assertGreater(machine.times(unit)[0], end, f"{unit} did not wait")
        self.assertEqual(machine.read("etc/motd"), "prepared\n")
        self.assertEqual(os.listdir(machine.path("root/var/lib/cloud/scripts/per-boot")), [])

    def check_refused(self, machine, status, reason):
        """The reason shows, a person can log in, and nothing of Kubernetes runs."""
        self.assertRegex(status, r"(?m)^status: error$")
        self.assertIn(f"(promenade: {reason}", status)
        self.assertEqual(machine.is_active("ssh"), "active")
        self.assertNotIn("active", states(machine, *GATED))

    def test_first_boot_next_boot_and_clone(self):
        machine = self.machine(PHONE_HOME=f"http://{rig.SITE}/phone", REPORT=f"http://{rig.SITE}/report")
        machine.boot()
        self.check_prepared(machine, machine.wait())
        self.assertEqual(len(machine.requests("GET /role.yaml.id=i-1&at=r1,r1-a ")), 1)
        self.assertEqual(len(machine.requests("POST /phone .*instance_id=i-1&")), 1)
        self.assertTrue(machine.requests('POST /report .*config-ssh.*"result": "SUCCESS"'))
        with open(os.path.join(rig.TOP, "cloud-init/gate.conf"), encoding="ascii") as gate:
            text = "".join(line for line in gate if not line.startswith("#"))
        for name in (*GATED, "crio", "cri-docker"):
            self.assertEqual(machine.read(f"etc/systemd/system/{name}.service.d/10-promenade.conf"), text)
        machine.kill()
        before = contents(machine)

        machine.boot()
        self.check_prepared(machine, machine.wait())
        self.assertEqual(machine.requests("^GET .(promenade|role)"), [], "it asked again")
        machine.kill()
        after = contents(machine)
        self.assertEqual([name for name in {**before, **after} if before.get(name) != after.get(name)], [])

        clone = self.machine(disk=machine, seed={"INSTANCE": "i-2"})
        clone.boot()
        self.check_prepared(clone, clone.wait())
        self.assertEqual(len(clone.requests("GET /role.yaml.id=i-2&at=r1,r1-a ")), 1, "it took the other one's role")

    def test_the_boot_of_an_update_applies_the_role_again(self):
        """A role that is refused then holds nothing back."""
        machine = self.machine()
        machine.boot()
        self.check_prepared(machine, machine.wait())
        for role in (ROLE.replace("prepared", "updated"), "nmae: x\n"):
            machine.kill()
            machine.write("etc/promenade/turn", '{"state": "reboots", "boot": "an earlier one"}')
            machine.serve("role.yaml", role)
            machine.boot()
            machine.wait()
            self.assertEqual(machine.read("etc/motd"), "updated\n")
            self.assertEqual(states(machine, "promenade", *GATED), ["active"] * 4)
            self.assertGreater(machine.times("kubelet")[0], machine.times("promenade")[1])

    def test_the_agent_tells_its_servers(self):
        """How it ended, in cloud-init's form; every step, as cloud-init's events."""
        machine = self.machine()
        told = f'report: {{url: "https://{rig.SITE}/events", phoneHome: "https://{rig.SITE}/home"}}\n'
        machine.serve("role.yaml", ROLE + told)
        machine.boot()
        self.check_prepared(machine, machine.wait())
        self.assertEqual(len(machine.requests("POST /home .*instance_id=i-1&.*promenade_result=SUCCESS")), 1)
        self.assertTrue(machine.requests('POST /events .*"promenade/services".*"result": "SUCCESS"'))
        machine.kill()
        machine.serve("role.yaml", (ROLE + told).replace("checks:", 'checks:\n  kernel: {newerThan: "99.0"}'))
        self.give(machine, seed={"INSTANCE": "i-2"})
        machine.boot()
        self.check_refused(machine, machine.wait(), "kernel: ")
        self.assertEqual(len(machine.requests("POST /home .*instance_id=i-2&.*promenade_result=FAIL&")), 1)
        self.assertTrue(machine.requests('POST /events .*"promenade/prepare".*"result": "FAIL"'))

    def test_swap_stays_off(self):
        """A service that makes swap is left out, and nobody who requires it fails; kubelet turns off the rest.
        /proc/swaps is the host's, so two stand-ins say that there is swap, and leave it."""
        machine = self.machine()
        for name in ("grep", "swapoff"):
            machine.write(f"usr/local/sbin/{name}", f"#!/bin/sh\necho stand-in {name} $*\n")
            os.chmod(machine.path("root/usr/local/sbin", name), 0o755)
        unit = "[Service]\nExecStart={}\n[Install]\nWantedBy=multi-user.target\n"
        machine.write("etc/systemd/system/own-swap.service", unit.format("/sbin/swapon /missing"))
        machine.write("etc/systemd/system/needs.service",
                      "[Unit]\nRequires=own-swap.service\nAfter=own-swap.service\n" + unit.format("/bin/sleep infinity"))
        commands.output("systemctl", "--root", machine.root, "enable", "own-swap.service", "needs.service")
        machine.boot()
        self.check_prepared(machine, machine.wait())
        said = machine.call("journalctl", "-b", "-u", "kubelet", "-o", "cat")
        self.assertRegex(said, "(?s)stand-in grep ./ /proc/swaps.*turned off for kubelet.*stand-in swapoff -a")
        machine.kill()
        machine.boot()
        machine.wait()
        self.assertEqual(states(machine, "own-swap", "needs", "kubelet"), ["inactive", "active", "active"])

    def test_docker_loses_no_container(self):
        """One that runs would end with the restart that a new configuration needs."""
        machine = self.machine()
        machine.boot()
        self.check_prepared(machine, machine.wait())
        data = "/var/lib/containerd/docker"
        machine.write("etc/docker/daemon.json", f'{{"data-root": "{data}"}}')
        machine.write("role.yaml", ROLE.replace("{name: containerd}", "{name: docker}"))
        container = f"{data}/containers/0a"
        machine.call("mkdir", "-p", container)
        machine.call("sh", "-c", f"""echo '{{"Name": "/web", "Driver": "overlay2", "State": {{"Running": true}}}}' """
                                 f">{container}/config.v2.json")
        began = machine.times("docker")[0]
        said = machine.call("promenade", "apply", "/role.yaml")
        self.assertIn("docker must restart for its new configuration, and 1 container(s) run: web;", said)
        self.assertEqual(machine.read("etc/docker/daemon.json"), f'{{"data-root": "{data}"}}')
        self.assertEqual(machine.times("docker")[0], began)
        machine.write("etc/docker/daemon.json", f'{{"data-root": "{data}", "live-restore": true}}')
        said = machine.call("promenade", "apply", "/role.yaml")
        self.assertIn("restart 'docker.service'", said)
        machine.until(lambda: machine.times("docker")[0] > began, "docker was not started again")

    def test_a_bad_role_is_shown_and_fixing_it_heals(self):
        machine = self.machine(AGENT="inline", LIMIT=0)
        machine.write("etc/systemd/system/promenade.service.d/soon.conf", "[Service]\nRestartSec=5\n")
        machine.serve("role.yaml", ROLE + "nmae: x\n")
        machine.boot()
        self.check_refused(machine, machine.wait(), "role: line 12, column 1: unknown key 'nmae'")
        machine.serve("role.yaml", ROLE)
        machine.until(lambda: machine.is_active("containerd") == "active", "nobody starts the engine")
        machine.call("systemctl", "start", "kubelet")
        self.assertEqual(states(machine, "promenade", "kubelet"), ["active"] * 2)

    def test_an_agent_of_another_hash_is_refused(self):
        machine = self.machine(SHA256="0" * 64)
        machine.boot()
        self.check_refused(machine, machine.wait(), "no agent: its SHA-256 is")
        # A client of Docker's socket starts the service, in any image that has it.
        machine.call("sh", "-c", "nc -U -w 1 /run/docker.sock </dev/null")
        self.assertNotEqual(machine.is_active("docker"), "active")
        self.assertFalse(os.path.exists(machine.path("root/usr/local/sbin/promenade")))

    def test_the_gates_hold_where_the_unit_cannot_start(self):
        """Here for a cycle that the image's units make."""
        machine = self.machine()
        machine.write("etc/systemd/system/promenade.service.d/cycle.conf", "[Unit]\nBefore=docker.socket\n")
        machine.boot()
        self.assertIn("its boothook failed", machine.wait())
        self.assertEqual(states(machine, "ssh", "promenade", *GATED), ["active"] + ["inactive"] * 4)

    def test_power_cuts_on_the_way(self):
        machine = self.machine()
        machine.serve("promenade.status", "503")
        machine.boot()
        machine.until(lambda: machine.requests("GET /promenade 503"), "it does not ask for the agent")
        machine.kill()
        # What had not reached the disk yet is empty afterwards.
        for name in ("etc/systemd/system/promenade.service", "var/lib/cloud/instances/i-1/promenade/get-agent",
                     "etc/systemd/system/kubelet.service.d/10-promenade.conf"):
            self.assertTrue(machine.read(name))
            machine.write(name, "")

        os.unlink(machine.path("files/promenade.status"))
        machine.serve("role.yaml.status", "503")
        machine.boot()
        machine.until(lambda: machine.requests("GET /role.yaml.* 503"), "it does not ask for its role")
        self.assertNotIn("active", states(machine, *GATED))
        machine.kill()

        os.unlink(machine.path("files/role.yaml.status"))
        machine.boot()
        self.check_prepared(machine, machine.wait())

    def test_an_image_with_the_agent_in_it(self):
        """Its user-data brings the role alone; here also the operator's own parts, and all that gzipped."""
        with open(rig.site().path("role.yaml"), "w", encoding="ascii") as out:
            out.write(ROLE + "# a long explanation\n" * 1000 + "# without an end of line")
        for name, text in PARTS.items():
            with open(rig.site().path(name), "w", encoding="ascii") as out:
                out.write(text + "# a long explanation\n" * 1000)
        machine = self.machine(AGENT="none", ROLE=rig.site().path("role.yaml"),
                               WITH=" ".join(rig.site().path(name) for name in PARTS))
        before = contents(machine)
        commands.output(os.path.join(rig.TOP, "cloud-init/install.sh"), machine.root, rig.AGENT)
        units = "etc/systemd/system"
        self.assertEqual(sorted(set(contents(machine)) - set(before)), sorted(
            [f"{units}/{name}.service.d/10-promenade.conf" for name in (*GATED, "crio", "cri-docker")]
            + [f"{units}/multi-user.target.wants/promenade.service", f"{units}/promenade.service",
               "usr/local/sbin/promenade"]))
        machine.boot()
        self.check_prepared(machine, machine.wait())
        self.assertEqual(machine.call("ls", "/run/theirs", "/run/script"), "/run/script\n/run/theirs")
        self.assertRegex(machine.call("cloud-init", "schema", "--system"), "Valid (schema user-data|cloud-config: system userdata)")
