# SPDX-License-Identifier: MIT
"""Upgrades of a control plane with real systemd, containerd and kubelet, on the machine of system.py."""
import signal
import unittest

import system


class Upgrade(unittest.TestCase):
    def test_goes_back_and_then_succeeds(self):
        one = system.System()
        self.addCleanup(one.close)
        old, new, cp1 = one.fleet.old, one.fleet.new, one.machine
        one.boot()
        one.await_version(old)
        one.halt(orderly=True)
        with cp1.other_role() as role:
            one.ask_for(new)
            role["node"]["kubelet"]["extraArgs"]["no-such-flag"] = "1"
            role["cluster"]["timeouts"]["ready"] = 10
            self.assertIn("step=upgrade state=done", one.boot())
            # So ends the first process of a PID namespace that calls for a restart (reboot(2)).
            self.assertEqual(one.process.wait(300), -signal.SIGHUP)
            one.halt()
        self.assertIn("state=failed", cp1.read("etc/promenade/upgrade"))
        one.start()
        one.await_version(old)
        one.halt(orderly=True)
        one.ask_for(new)
        self.assertIn("step=upgrade state=done", one.boot())
        one.await_settle()
        one.await_version(new)
