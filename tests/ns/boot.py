#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The whole agent as PID 1 with its real worker, from DHCP to the first breath of the installed OS.

usage: boot.py folder|loop [PART-OF-A-NAME | I/OF]

tests/rig/netboot.py says what the two kinds are; "loop" wants root and loop devices. I/OF: every OF-th test, beginning
with the I-th; the shares wait more than they work and run beside each other."""
import gzip
import json
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest

import clocks
import dated
import kept
import mounts
import odd
import planted
from testrig import commands, netboot, os_tree, tally, wait
from testrig.commands import run

KIND = sys.argv[1] if len(sys.argv) > 1 else "folder"
SEED = 20240607
LOOP = KIND == "loop"


class Boots(clocks.Clocks, kept.KeptRoles, mounts.Mounts, odd.OddOs, planted.Planted, unittest.TestCase):
    """Each test has a machine of its own; the servers are everybody's."""

    @classmethod
    def setUpClass(cls):
        memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
        cls.folder = tempfile.mkdtemp(prefix="ns-boot.", dir=memory)
        os.chmod(cls.folder, 0o755)
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.servers = netboot.Servers(cls.folder)
        cls.servers.start()
        cls.addClassCleanup(lambda: cls.servers.stop())
        cls.servers.role()
        machine = netboot.Machine(cls.servers, KIND)
        cls.clean = cls.boot_of(machine).finish()
        cls.expected = machine.tree()
        machine.done()

    @staticmethod
    def boot_of(machine, *words, speed=10):
        """A boot; where time can be made to pass faster, speed times."""
        more = {} if LOOP else {"FAULT_DISKS": "/disks", "FAULT_EXE": "/out/agent",
                                "BOOT_SPEED": speed}
        # Real servers answer in real time, so the wait for a role grows with the speed.
        return machine.boot(*([] if LOOP else [f"promenade.rolewait={2 * speed}"]), *words, **more)

    def setUp(self):
        self.servers.role()
        self.machine = self.new_machine()

    def new_machine(self, *filesystem, extra=None):
        machine = netboot.Machine(self.servers, KIND, *filesystem, extra=extra)
        self.addCleanup(machine.done)
        return machine

    def boot(self, *words, speed=10):
        return self.boot_of(self.machine, *words, speed=speed)

    def check_prepared(self, boot):
        """The new init is up in a machine as it should be."""
        self.assertIsNotNone(boot.verdict, boot.console[-4000:] + boot.output)
        self.assertNotIn("Sanitizer", boot.console + boot.output)
        self.assertNotIn("runtime error", boot.console + boot.output)
        for key, value in (("pid", "1"), ("hostname", "node-1"), ("old-root", "0"),
                           ("sigchld-blocked", "0")):
            self.assertEqual(boot.verdict[key], [value], key)
        self.assertEqual(int(boot.verdict["eth0"][0], 0) & 1, 0, "the link is not down (IFF_UP)")
        root = [line for line in boot.verdict["mount"] if line.split()[4] == "/"]
        self.assertEqual(len(root), 1, "mounts at '/'")
        self.assertIn(" ro,", root[0], "fstab has '/', so systemd makes it writable, not we")
        self.assertFalse([line for line in boot.verdict["mount"] if "/promenade-search" in line])

    def check_tree(self):
        self.assertEqual(os_tree.difference(self.machine.tree(), self.expected), "")

    def prepare(self):
        boot = self.boot().finish()
        self.check_prepared(boot)
        self.check_tree()
        return boot

    def test_first_and_second_boot(self):
        first = self.prepare()
        self.assertRegex(first.console, r"step=swap state=done")
        self.assertEqual(first.verdict["motd"], ["prepared 7"])
        before = self.machine.sectors_written() if LOOP else 0
        second = self.boot("console=ttyS0", 'systemd.run="/bin/sh -c id"', "single").finish()
        self.check_prepared(second)
        self.assertEqual(second.verdict["cmdline"], ["quiet console=ttyS0"])
        over = [line.split()[3] for line in second.verdict["mount"] if line.split()[4] == "/proc/cmdline"]
        self.assertEqual(over[-1], "/MAKEDEV", "SELinux lets few services read another file (node.md#labels)")
        self.assertIn("BindReadOnlyPaths=-/proc/cmdline", second.verdict["resolved"])
        self.assertRegex(second.console, "step=pivot state=warn .* does not see .*: systemd.run, single\"")
        self.assertNotRegex(second.console, r"step=(?!root|pivot|boot)\w+ state=change")
        if LOOP:
            self.assertEqual(self.machine.sectors_written(), before, "sectors written")
        self.check_tree()

    def test_server_off(self):
        self.prepare()
        before = self.machine.sectors_written() if LOOP else 0
        self.servers.stop("nginx")
        self.addCleanup(self.servers.start, "nginx")
        boot = self.boot().finish()
        self.check_prepared(boot)
        self.assertIn("role=stale", boot.console)
        self.assertIn("serial 7", boot.console)
        if LOOP:
            self.assertEqual(self.machine.sectors_written(), before, "sectors written")
        self.check_tree()

    def test_a_newer_role_takes_back_what_it_does_not_name(self):
        source = f'url: "{self.servers.base}/cni.tgz", sha256: "{self.servers.digest("cni.tgz")}"'
        self.servers.role(files='    - {path: /etc/more, content: "more"}', artifacts="\n".join(
            f"  - {{{source}, path: /opt/{name}}}" for name in ("archive", "tree, unpack: true")))
        self.check_prepared(self.boot().finish())
        more = {"etc/more", "opt/archive", "opt/tree", "opt/tree/bridge"}
        self.assertLessEqual(more, self.machine.tree().keys())
        self.servers.role(serial=8)
        boot = self.boot().finish()
        self.check_prepared(boot)
        for path in ("/etc/more", "/opt/archive", "/opt/tree"):
            self.assertRegex(boot.console, rf"step=leftovers state=change .*remove '{path}'")
        grown, self.machine = self.machine, self.new_machine()
        self.check_prepared(self.boot().finish())
        self.assertEqual(os_tree.difference(grown.tree(), self.machine.tree()), "")

    def check_backup(self):
        """A root from a backup: stamps do not fit, a file is an older one, nothing can be fetched."""
        self.prepare()
        root = self.machine.path("disk")
        tool = os.path.join(root, "usr/local/bin/tool")
        with open(tool, "w", encoding="ascii") as out:
            out.write("of an older day\n")
        shutil.rmtree(os.path.join(root, "var/lib/promenade/artifacts"))
        self.servers.stop("nginx")
        try:
            boot = self.boot(speed=60).finish()
        finally:
            self.servers.start("nginx")
        self.check_prepared(boot)
        self.assertRegex(boot.console, r"step=artifacts state=warn.*what that boot left stays")
        self.assertRegex(boot.console, r"step=cni state=warn")
        with open(tool, encoding="ascii") as out:
            self.assertEqual(out.read(), "of an older day\n")
        self.check_prepared(self.boot().finish())
        kept = os.path.join(root, "usr/local/bin/.tool.promenade-saved")
        with open(kept, encoding="ascii") as file:
            self.assertEqual(file.read(), "of an older day\n")
        os.remove(kept)
        # The record marks a file that has an original, so that earlier agents do not delete it.
        for name in ("made", "made.v2"):
            with open(os.path.join(root, "etc/promenade", name), "r+", encoding="ascii") as file:
                text, marked = re.subn(r"(?m)^v2 (.* /usr/local/bin/tool)$", r"\1", file.read())
                file.seek(0)
                file.truncate(file.write(text))
            self.assertEqual(marked, 1)
        self.check_tree()

    if not LOOP:  # there the downloads' back-off takes its full time
        test_server_off_and_a_root_from_a_backup = check_backup

    def test_events_go_where_the_command_line_says(self):
        """And the secrets of URLs go nowhere else."""
        base, key = self.servers.base, "KEY-OF-A-URL"
        self.machine.query = f"?token={key}"
        self.servers.role(artifacts=f'  - {{url: "{base}/tool?{key}", sha256: "{self.servers.digest("tool")}", path: /opt/t}}'
                          f'\nreport: {{url: "{base}/events?t={key}", phoneHome: "{base}/refuses?t={key}"}}')
        boot = self.boot(f"promenade.report={base}/kept-events?t={key}", speed=2).finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, r"step=report state=done")
        self.assertNotIn("not accepted", boot.console)
        with open(os.path.join(self.servers.folder, "access.log"), encoding="utf-8") as log:
            events = [line for line in log if '"POST /events' in line]
        self.assertGreater(len(events), 20)
        self.assertIn("role.yaml?...", "\n".join(boot.verdict["journal"]))
        for path in (self.machine.path("kmsg"), os.path.join(self.servers.folder, "events.log")):
            with open(path, encoding="utf-8", errors="replace") as text:
                self.assertNotIn(key, text.read())
        self.assertNotIn(key, boot.console)

    def test_no_network_at_all(self):
        self.prepare()
        self.servers.stop("nginx", "dnsmasq")
        self.addCleanup(self.servers.start)
        boot = self.boot().finish()
        self.check_prepared(boot)
        self.assertIn("role=stale", boot.console)
        self.check_tree()

    def test_unprepared_machine_waits_for_the_server(self):
        self.servers.stop("nginx")
        boot = self.boot()
        self.assertTrue(boot.await_text("step=role state=wait", times=4), boot.console)
        self.assertIn("step=role state=none", boot.console)
        self.assertNotIn("step=role state=failed", boot.console, "nothing has failed on a new machine")
        with open(self.machine.path("kmsg"), encoding="utf-8", errors="replace") as log:
            self.assertEqual(log.read().count("step=role state=wait"), 1, "the kernel log has it once")
        self.servers.start("nginx")
        self.check_prepared(boot.finish())
        self.check_tree()

    def refuse(self, wanted):
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("what to do: "), boot.console)
        self.assertRegex(boot.console, wanted)
        return boot

    def test_refused_role_holds_no_prepared_machine(self):
        self.prepare()
        self.servers.role(serial=3)  # an older one than this machine has had
        boot = self.boot(speed=60).finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, r"serial 3, and this machine accepted 7 before")
        self.assertRegex(boot.console, r"role=stale.*serial 7")
        self.check_tree()

    def test_role_that_does_not_parse(self):
        with open(os.path.join(self.servers.files, "role.yaml"), "w", encoding="ascii") as out:
            out.write("apiVersion: promenade/v1\nkind: Role\nnmae: x\nnodes: {}\n")
        boot = self.refuse(r"what happened: .*role.yaml: role: 2 mistakes; .* \(E_ROLE\)")
        self.assertRegex(boot.console, r"evidence: line 3, column 1: .*nmae")
        self.assertRegex(boot.console, r"this machine: uuid .* on eth0 \(52:54:00:12:34:56\)")
        self.assertRegex(boot.console, r"what to do: Correct the role where the message indicates.* in \d+ s, nobody")
        if LOOP:  # three minutes in real time until it asks again; the folder kind sees it heal
            boot.cut()
            return
        # Whoever connects a console later sees the same; the kernel log, which has it, is not filled.
        self.assertTrue(boot.await_text("what to do: ", times=3), boot.console)
        with open(self.machine.path("kmsg"), encoding="utf-8", errors="replace") as log:
            self.assertEqual(log.read().count("what to do: "), 1)
        self.servers.role()
        self.check_prepared(boot.finish())
        self.check_tree()

    def test_a_server_that_the_policy_does_not_name(self):
        """Another node has a certificate by the same CA, and the command line says its name."""
        with open(self.machine.path("policy.conf"), "w", encoding="ascii") as out:
            out.write("role-server prov.example\n")
        boot = self.refuse(rf"what happened: .*add the line 'role-server {netboot.SERVER}' to policy.conf.* \(E_TRUST\)")
        boot.cut()

    def test_bad_policy_holds_no_prepared_machine(self):
        self.prepare()
        with open(self.machine.path("policy.conf"), "w", encoding="ascii") as out:
            out.write("role-sever prov.example\n")
        boot = self.boot("systemd.run=x", speed=60).finish()
        self.check_prepared(boot)
        self.assertRegex(boot.verdict["cmdline"][0], r"^quiet$")

    def test_what_stops_the_start_is_shown_too(self):
        boot = self.boot("x" * 70000, speed=60)
        self.assertTrue(boot.await_text("what happened: read ", times=1 if LOOP else 4), boot.console)
        self.assertTrue(boot.await_text("what to do: "), boot.console)
        self.assertNotIn("the worker ended", boot.console)
        boot.cut()

    def test_missing_root_is_shown_with_the_evidence(self):
        """Part of it is a controller that the image has no driver for."""
        for function, alias in (("0000:3b:00.0", "v00001077d00008070sv00001077sd00000001bc02sc00i00"),
                                ("0000:5e:00.0", "v00009005d0000028Fsv0000103Csd00000600bc01sc07i00")):
            os.makedirs(self.machine.path(f"pci/{function}"))
            with open(self.machine.path(f"pci/{function}/modalias"), "w", encoding="ascii") as out:
                out.write(f"pci:{alias}\n")
        self.servers.role(label="elsewhere")
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("step=boot state=held"), boot.console)
        self.assertRegex(boot.console, r"label 'elsewhere'.*/dev/vda ext4 'root'")
        network, storage = "1077:8070 at 0000:3b:00.0", "9005:028f at 0000:5e:00.0"
        self.assertRegex(boot.console, f"step=modules state=warn .*{network}.*{storage}")
        # Where the host is busy, the wait for an address names it, too.
        self.assertEqual(len(re.findall(f"step=modules .*{network}", boot.console)), 1)
        for state in ("root state=wait", "boot state=held"):
            self.assertRegex(boot.console, f"step={state} .*no driver .* storage controller {storage}")
        boot.cut()

    def test_a_role_that_the_server_compresses(self):
        """As gzip_static always of nginx and objects in S3 do, though the agent does not ask for it."""
        path = os.path.join(self.servers.files, "role.yaml")
        with open(path, "rb") as file:
            text = file.read()
        with open(path, "wb") as file:
            file.write(gzip.compress(text))
        self.check_prepared(self.boot().finish())

    def test_all_that_gates_refuse_is_shown_and_shown_again(self):
        path = os.path.join(self.servers.files, "role.yaml")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace("{broadcom: ignore}", "{broadcom: ignore}\n"
                                    '  kernel: {newerThan: "99.1"}\n  memory: {minMiB: 16000000}'))
        boot = self.boot(speed=60)
        for part in ("what happened: kernel: ", "evidence: kernel: ", "evidence: machine: ", "what to do: "):
            self.assertTrue(boot.await_text(part, times=1 if LOOP else 2), boot.console)
        boot.cut()
        self.assertNotIn("promenade", self.machine.tree(), "something was written")

    def test_an_old_kernel_waits_for_the_installed_one(self):
        """Which is as old: refused then, and still before anything is written."""
        self.servers.role(pivot="switch-root\n  cmdline: ro")
        path = os.path.join(self.servers.files, "role.yaml")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace("{broadcom: ignore}", "{broadcom: ignore}\n  kernel: {newerThan: \"99.1\"}"))
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("what happened: kernel: KERNEL-TOO-OLD"), boot.console)
        self.assertRegex(boot.console, "step=kernel state=warn .*KERNEL-TOO-OLD")
        self.assertIn("KERNEL-NEXT-TOO-OLD: the newest kernel of the installed OS", boot.console)
        boot.cut()
        self.assertNotIn("promenade", self.machine.tree(), "something was written")

    def test_a_wrong_digest_is_held_and_nothing_is_visible(self):
        self.servers.role(tool="0" * 64)
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("step=boot state=held"), boot.console)
        self.assertRegex(boot.console, r"tool' \(36000 bytes\) has SHA-256")
        boot.cut()
        self.assertNotIn("usr/local/bin/tool", self.machine.tree())
        self.servers.role()
        self.check_prepared(self.boot().finish())
        self.check_tree()

    def test_reboot_instead_of_switch_root(self):
        self.servers.role(pivot="reboot")
        boot = self.boot().finish()
        # reboot(2) in a pid namespace ends its PID 1 by SIGHUP (pid_namespaces(7)).
        self.assertIn(boot.status, (129, -1), boot.console[-3000:] + boot.output)
        self.assertIsNone(boot.verdict)
        self.assertIn("etc/promenade/role.yaml", self.machine.tree())

    def test_selinux_is_told_by_the_way_that_outlives_the_pivot(self):
        extra = {"etc/selinux/config": "SELINUX=enforcing\n"}
        self.machine = self.new_machine(extra=extra)
        boot = self.boot().finish()
        self.assertIn("/etc/motd", boot.verdict["relabel"], boot.console)
        self.assertNotIn(".autorelabel", self.machine.tree())
        self.servers.role(pivot="reboot")
        self.machine = self.new_machine(extra=extra)
        self.boot().finish()
        self.assertIn(".autorelabel", self.machine.tree())

    def test_a_refused_role_is_reported(self):
        """promenade.report= is the one place that hears of it: the role names none."""
        with open(os.path.join(self.servers.files, "role.yaml"), "w", encoding="ascii") as out:
            out.write("kind: Rolle\n")
        boot = self.boot(f"promenade.report={self.servers.base}/events-of-a-refusal", speed=60)
        self.assertTrue(boot.await_text("what to do: "), boot.console)
        log = os.path.join(self.servers.folder, "access.log")
        wait.until("no event came", lambda: commands.tail(log, 1000).count("POST /events-of-a-refusal") >= 2, 30)
        boot.cut()

    def test_a_waiting_machine_reports_its_hardware_and_follows_the_revision(self):
        files, base = pathlib.Path(self.servers.files), self.servers.base
        good = (files / "role.yaml").read_text()
        (files / "role.yaml").unlink()
        (files / "revision").write_text("1")
        boot = self.boot(f"promenade.revision={base}/revision", f"promenade.report={base}/kept-events", "promenade.source=lab.yaml",
                         "promenade.rolewait=9000", speed=2)
        wait.until("an inventory", lambda: '"memoryMiB"' in commands.tail(f"{self.servers.folder}/events.log"))
        (files / "role.yaml").write_text("kind: Rolle\n")
        self.assertTrue(boot.await_text("what to do: Correct lab.yaml where"), boot.console)
        (files / "role.yaml").write_text(good)
        (files / "revision").write_text("2")
        boot.finish()
        held, accepted = (float(re.search(rf"step=role state={state} t=([\d.]+)", boot.console)[1]) for state in ("held", "accepted"))
        self.assertLess(accepted - held, 110, "it has sat out its pause")

    def events(self):
        """The events about the role that nginx has kept, in the console's words. One event is all lines of a hold."""
        with open(os.path.join(self.servers.folder, "events.log"), encoding="utf-8") as log:
            events = [json.loads(line) for line in log if '"promenade/role"' in line]
        lines = [event["description"] for event in events]
        for event in (event for event in events if event.get("state") == "held"):
            lines += [f"what happened: {event['description']}", f"what to do: {event['remedy']}"]
            lines += [f"evidence: {piece}" for piece in event.get("evidence", [])]
        return lines

    def check_same_words(self, boot, state):
        """What is awaited, by the console, `promenade status` and the events; times aside."""
        def plain(text):
            return re.sub(r"(?m), \d+ s so far| in \d+ s| now$| now(?=[;,])", "", text)
        lines = re.findall(rf'step=role state={state} t=[\d.]+ msg="(.*)"', boot.console)
        self.assertTrue(lines, boot.console)
        table = plain(boot.show_status())
        document = json.loads(boot.show_status("--json"))
        for line in map(plain, lines):
            self.assertRegex(table, rf"(?m)^ +now  role +{state} +{re.escape(line)}$")
            self.assertIn(line, [plain(row["message"]) for row in document["waiting"]])
            if line.startswith("this machine: "):  # each event has that in "node"
                continue
            line = line.partition(" This machine tries again")[0]
            # A process of its own sends them.
            wait.until(lambda: f"an event says '{line}': {self.events()}", lambda: line in map(plain, self.events()), 30)

    def test_console_events_and_status_say_the_same(self):
        role = os.path.join(self.servers.files, "role.yaml")
        os.remove(role)
        boot = self.boot(f"promenade.report={self.servers.base}/kept-events", speed=2)
        self.assertTrue(boot.await_text("step=role state=wait"), boot.console)
        self.check_same_words(boot, "wait")
        with open(role, "w", encoding="ascii") as out:
            out.write("apiVersion: promenade/v1\nkind: Role\nnmae: x\n")
        self.assertTrue(boot.await_text("what to do: "), boot.console)
        self.check_same_words(boot, "held")
        self.assertNotRegex(boot.show_status(), "(?m)^ +now .* wait ")
        boot.cut()

    def test_prepared_machine_that_waits_for_no_role(self):
        """promenade.rolewait=0 without a network: no wait is not an endless one."""
        self.prepare()
        self.servers.stop()
        self.addCleanup(self.servers.start)
        boot = self.boot("promenade.rolewait=0").finish()
        self.check_prepared(boot)
        self.assertIn("role=stale", boot.console)

    def disk_file(self, path, text):
        """Writes a file of the installed OS from outside."""
        if not LOOP:
            with open(os.path.join(self.machine.path("disk"), path), "w", encoding="ascii") as out:
                out.write(text)
            return
        with self.machine.mounted() as root, open(os.path.join(root, path), "w", encoding="ascii") as out:
            out.write(text)

    def check_entered(self, boot, why):
        """The installed OS runs although it could not be prepared, and says so."""
        self.check_prepared(boot)
        self.assertRegex(boot.console, rf"step=boot state=as-it-is .*installed OS as it is.*{why}")
        self.assertIn("as-it-is", "\n".join(boot.verdict["journal"]))

    def test_kept_role_that_is_of_no_use(self):
        """Nobody answers, and a newer agent does not understand what an older one has kept."""
        self.prepare()
        self.disk_file("etc/promenade/role.yaml", "apiVersion: promenade/v0\n")
        self.servers.stop()
        self.addCleanup(self.servers.start)
        self.check_entered(self.boot().finish(), "role kept from an earlier boot")

    def test_kept_role_and_fstab_that_cannot_be_read(self):
        """Nobody answers, and the disk has bad blocks in the wrong places."""
        self.prepare()
        for path in ("etc/promenade/role.yaml", "etc/fstab"):
            self.disk_file(path, "# x\n" * 1000000)
        self.servers.stop()
        self.addCleanup(self.servers.start)
        boot = self.boot().finish()
        self.assertIsNotNone(boot.verdict, boot.console[-4000:] + boot.output)
        self.assertRegex(boot.console, "step=boot state=as-it-is")

    def test_a_wrong_init_holds_no_machine(self):
        self.servers.role(pivot="switch-root\n  init: /sbin/intt")
        boot = self.boot().finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, r"step=pivot state=warn .*has no '/sbin/intt': '/sbin/init' is started")

    def test_new_role_that_fails_holds_no_prepared_machine(self):
        self.prepare()
        self.servers.role(serial=8, tool="0" * 64)
        boot = self.boot(f"promenade.report={self.servers.base}/kept-events").finish()
        self.check_prepared(boot)
        with open(os.path.join(self.servers.folder, "events.log"), encoding="utf-8") as log:
            self.assertEqual({json.loads(line).get("code") for line in log if "could not be prepared" in line}, {"FALLBACK"})
        self.assertEqual(boot.console.count("agent: step=artifacts state=failed"), 3)
        self.assertRegex(boot.console, r"step=boot state=last-good .*last good role.*tool' \(36000 bytes\) has SHA")
        self.assertEqual(boot.verdict["motd"], ["prepared 7"])
        self.check_tree()

    def test_no_os_is_entered_without_modules(self):
        """The boot server has a new kernel, whose modules no disk has. The installed kernel would be entered
        by kexec, which is impossible here, and there is no firmware to ask."""
        self.machine = self.new_machine(extra={"boot/vmlinuz-6.1.0": "no kernel", "usr/lib/modules/6.1.0/modules.dep": ""})
        modules = os.path.join(self.machine.path("disk"), "usr/lib/modules")
        os.rename(os.path.join(modules, os.uname().release), os.path.join(modules, "5.10.0"))
        boot = self.boot()
        self.assertTrue(boot.await_text("what to do"), boot.console)
        self.assertIsNone(boot.finish(0).verdict)
        self.assertRegex(boot.console, r"kexec into 6\.1\.0, because the OS has no modules for the running one")
        self.assertRegex(boot.console, r"state=held .*kexec: no initramfs")
        os.rename(os.path.join(modules, "5.10.0"), os.path.join(modules, os.uname().release))
        self.servers.role(pivot="kexec")
        boot = self.boot().finish()
        self.assertIsNotNone(boot.verdict, boot.console)
        self.assertRegex(boot.console, r"step=pivot state=warn .*kexec: .*the running kernel stays, by switch_root")

    def test_worker_that_always_crashes_holds_no_prepared_machine(self):
        self.prepare()
        boot = self.boot(speed=60)
        for failure in (1, 2, 3):
            self.assertTrue(boot.await_text("msg=\"promenade ", times=failure), boot.console)
            while f"(failure {failure})" not in boot.console:
                boot.kill_worker()
                boot.read()
        self.check_entered(boot.finish(), r"crashed: the worker ended in step '\w+': killed by signal 9")
        self.assertRegex("\n".join(boot.verdict["journal"]), r"step=boot state=crashed .*in step '\w+'")

    def test_rule_of_the_role_may_hold_a_prepared_machine(self):
        self.prepare()
        path = os.path.join(self.servers.files, "role.yaml")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace("{broadcom: ignore}", "{broadcom: ignore}\n  memory: {minMiB: 16000000}"))
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("what to do: ", times=1 if LOOP else 6), boot.console)
        self.assertRegex(boot.console, "what to do: .*checks")
        self.assertIsNone(boot.process.poll(), boot.console)
        boot.cut()

    def test_server_is_asked_again_when_the_last_good_role_refuses(self):
        """A DIMM died, the kept role has a rule for it, and the new one has a mistake: it can be corrected."""
        self.prepare()
        with open(os.path.join(self.servers.files, "role.yaml"), encoding="utf-8") as file:
            text = file.read()
        self.disk_file("etc/promenade/role.yaml", text.replace(
            "{broadcom: ignore}", "{broadcom: ignore}\n  memory: {minMiB: 16000000}"))
        self.servers.role(serial=8, tool="0" * 64)
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("step=machine state=refused"), boot.console)
        self.servers.role(serial=9)
        self.check_prepared(boot.finish())
        self.assertEqual(boot.verdict["motd"], ["prepared 9"])

    def test_os_of_another_machine_is_not_entered(self):
        """Two machines would be one node: this disk waits for a role that is right."""
        self.prepare()
        with open(os.path.join(self.machine.path("disk"), "etc/promenade/role.yaml"), "a",
                  encoding="ascii") as out:
            out.write('match: {serial: "of the old chassis"}\n')
        self.servers.role(serial=8, tool="0" * 64)
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("agent: step=artifacts state=failed", times=5), boot.console)
        self.assertNotIn("as-it-is", boot.console)
        self.servers.role(serial=9)
        self.check_prepared(boot.finish())

    def test_late_disk_without_a_server(self):
        """After a power cut: a controller shows its disk when the machine has asked for its role already."""
        self.prepare()
        self.servers.stop("nginx")
        self.addCleanup(self.servers.start, "nginx")
        self.machine.hide_disk()
        boot = self.boot()
        self.assertTrue(boot.await_text("step=role state=wait"), boot.console)
        self.machine.show_disk(boot)
        self.check_prepared(boot.finish())
        self.assertIn("role=stale", boot.console)

    def test_write_protected_disk_that_fstab_does_not_name(self):
        self.prepare()
        self.disk_file("etc/fstab", "")
        run("blockdev", "--setro", self.machine.loop)
        boot = self.boot().finish()
        run("blockdev", "--setrw", self.machine.loop)
        self.check_prepared(boot)

    def test_a_long_wait_for_the_network_does_not_fill_the_kernel_log(self):
        self.servers.stop()
        self.addCleanup(self.servers.start)
        boot = self.boot(speed=60)
        self.assertTrue(boot.await_text("waiting for a DHCP offer", times=12), boot.console)
        with open(self.machine.path("kmsg"), encoding="utf-8", errors="replace") as log:
            self.assertIn(log.read().count("waiting for a DHCP offer"), range(1, 6))
        boot.cut()

    def test_ip_by_dhcp6_where_only_dhcpv4_is_there(self):
        self.check_prepared(self.boot("ip=dhcp6").finish())

    def test_words_with_mistakes_and_their_sound_parts(self):
        """BOOTIF that GRUB did not fill in, a name server that is none: both are said, the machine boots."""
        boot = self.boot("BOOTIF=01-$net_default_mac", "ip=::::node:BOOTIF:dhcp:dns").finish()
        self.check_prepared(boot)
        self.assertIn("the boot loader has filled in no MAC address", boot.console)
        self.assertIn("the first name server (field 8) 'dns' is not an address", boot.console)

    def test_kept_role_of_another_machine(self):
        """A disk that moved into another chassis: its role is for the old one, dead server or not."""
        self.prepare()
        with open(os.path.join(self.machine.path("disk"), "etc/promenade/role.yaml"), "a",
                  encoding="ascii") as out:
            out.write('match: {serial: "of the old chassis"}\n')
        self.servers.stop("nginx")
        boot = self.boot()
        self.assertTrue(boot.await_text("the role kept from an earlier boot"), boot.console)
        self.assertIn("is for the machine with serial number 'of the old chassis'", boot.console)
        self.servers.role(serial=1)  # its own, which never was higher
        self.servers.start("nginx")
        self.check_prepared(boot.finish())

    def dated_server(self, *days):
        """In nginx's place; a clock that can be set goes with it."""
        self.servers.stop("nginx")
        self.addCleanup(self.servers.start, "nginx")
        server = dated.Server(self.servers, *days)
        self.addCleanup(server.stop)

    def boot_with_clock(self, *words, speed=60, ahead=0):
        return self.machine.boot(*words, FAULT_DISKS="/disks", FAULT_EXE="/out/agent", BOOT_SPEED=speed,
                                 BOOT_CLOCK=ahead)

    def test_clock_that_stands_before_the_certificate(self):
        """Two days behind, no time server: the role's server has the time, and its certificate agrees."""
        self.dated_server(2, 1, 3)
        boot = self.boot_with_clock().finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, r"step=clock state=done .* 172[78]\d\d s behind that of https://")

    def test_no_expired_certificate_comes_back_to_life(self):
        """A server that claims a time at which its certificate was good is not followed there."""
        self.dated_server(-2, -3, -1)
        boot = self.boot_with_clock()
        self.assertTrue(boot.await_text("what to do: "), boot.console)
        self.assertIn("certificate has expired", boot.console)
        self.assertNotIn("step=clock state=done", boot.console)
        boot.cut()

    def test_clock_that_is_wrong_and_a_role_that_is_given_once(self):
        """An RTC in local time: the server is asked again by its own time, and the first answer stands."""
        self.dated_server(1 / 24, -1, 1)
        boot = self.boot_with_clock().finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, r"step=clock state=done .* 3[56]\d\d s behind")

    def time_server(self, ahead):
        server = subprocess.Popen([sys.executable, os.path.join(netboot.TOP, "tests/net/sntp_server.py"), netboot.SERVER,
                                   "good", str(time.time() + ahead)], stdout=subprocess.PIPE)
        self.addCleanup(server.communicate)
        self.addCleanup(server.kill)
        server.stdout.readline()  # it is ready
        return f"promenade.ntp={netboot.SERVER}"

    def test_time_server_is_asked_where_a_certificate_is_refused(self):
        boot = self.boot_with_clock(self.time_server(0), speed=1, ahead=20 * 365 * 86400 // 2).finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, rf"{netboot.SERVER} says we were off by -\d+ ms, set")

    def test_no_time_server_is_awaited_by_a_clock_that_is_right(self):
        boot = self.boot_with_clock("promenade.ntp=" + netboot.SERVER).finish()  # where none is
        self.check_prepared(boot)
        self.assertNotIn("NTP", boot.console)

    def test_time_server_that_lies(self):
        """The RTC is lost, NTP an hour ahead: the HTTPS server's Date decides, and the role is fetched anew."""
        boot = self.boot_with_clock(self.time_server(3600), speed=1, ahead=-20 * 365 * 86400).finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, rf"{netboot.SERVER} says we were off by \d+ ms, set")
        self.assertRegex(boot.console, r"3[56]\d\d s ahead; the time server is wrong")

    def test_a_silent_server_is_named_while_it_is_awaited(self):
        self.servers.stop("nginx")
        with socket.create_server((netboot.SERVER, netboot.PORT)):
            boot = self.boot(speed=20)
            self.assertTrue(boot.await_text("waiting for an answer from"), boot.console)
            self.assertRegex(boot.console, r"role.yaml', \d\d+ s so far")
        self.servers.start("nginx")
        self.check_prepared(boot.finish())

    def moments(self, count):
        """Texts of a clean boot's console, spread from the first to the last."""
        lines = [line for line in self.clean.console.splitlines() if line.startswith("agent: ") and " state=" in line]
        texts = ["step=" + line.split("step=")[1].split(" t=")[0] for line in lines
                 if "step=" in line and "switch" not in line]
        once = list(dict.fromkeys(texts))
        return [once[i * len(once) // count] for i in range(count)]

    def test_killed_worker_starts_again_and_converges(self):
        chance = random.Random(SEED)
        for text in self.moments(4 if LOOP else 12):
            delay = chance.random() * 0.01
            with self.subTest(text=text, delay=delay):
                self.machine = self.new_machine()
                boot = self.boot()
                self.assertTrue(boot.await_text(text), boot.console)
                time.sleep(delay)
                killed = boot.kill_worker()
                boot.finish()
                if killed and "killed by signal" not in boot.console:
                    self.assertIn("step=pivot state=switch", boot.console)
                elif killed:
                    self.assertRegex(boot.console, r"killed by signal 9 .*starts again in 2 s")
                self.check_prepared(boot)
                self.check_tree()

    def test_a_worker_that_never_lives_is_said_with_growing_pauses(self):
        self.servers.stop("nginx")  # by a clock that runs 60 times as fast a whole boot takes 40 ms: it would escape
        boot = self.boot(speed=60)
        for pause in ("2", "10") if LOOP else ("2", "10", "60"):
            for _ in range(1800):
                boot.kill_worker()
                if boot.await_text(f"it starts again in {pause} s", 0.05):
                    break
            else:
                self.fail(boot.console)
        if not LOOP:  # and it is still there after 20 s, for whoever looks later
            self.assertTrue(boot.await_text("waiting for a new worker, 2"), boot.console)
        self.assertIsNone(boot.process.poll(), "PID 1 ended")
        self.servers.start("nginx")
        self.check_prepared(boot.finish())
        self.check_tree()

    def test_power_cut_then_converge(self):
        for text in self.moments(5 if LOOP else 8):
            with self.subTest(text=text):
                self.machine = self.new_machine()
                boot = self.boot()
                self.assertTrue(boot.await_text(text), boot.console)
                if LOOP:
                    self.machine.snapshot(boot)
                else:
                    boot.cut()
                self.check_prepared(self.boot().finish())
                self.check_tree()

    def test_other_file_systems(self):
        for name in ("xfs", "btrfs"):
            with self.subTest(filesystem=name):
                self.machine = self.new_machine(name)
                self.prepare()
                # XFS writes a part of its log at every mount (xlog_clear_stale_blocks): what a bare
                # mount costs is not the agent's.
                before = self.machine.sectors_written()
                run("mount", "-o", "ro", self.machine.loop, self.machine.path("root"))
                run("umount", self.machine.path("root"))
                bare, before = self.machine.sectors_written() - before, self.machine.sectors_written()
                self.check_prepared(self.boot().finish())
                self.assertLessEqual(self.machine.sectors_written() - before, bare, "sectors written")


def main():
    netboot.enter(KIND)
    tests = tally.load(Boots)
    # Not a test of this kind at all, rather than a skipped one.
    others = (["silent_server", "kept_role", "long_wait", "clock", "certificate", "time_server",
               "always_crashes", "without_modules", "asked_again", "another_machine", "of_a_cluster", "odd_files", "no_program"] if LOOP
              else ["file_systems", "data_disk", "late_disk", "write_protected", "os_mounts"])
    wanted = sys.argv[2] if len(sys.argv) > 2 else ""
    tests = [test for test in tests if not any(other in test.id() for other in others)]
    if "/" in wanted:
        index, of = map(int, wanted.split("/"))
        tests, wanted = tests[index::of], ""
    tally.unittests(*tests, words=[wanted])
    tally.finish()


if __name__ == "__main__":
    main()
