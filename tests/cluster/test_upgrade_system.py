# SPDX-License-Identifier: MIT
"""Upgrades with real systemd, containerd and kubelet, on the machines of system.py."""
import unittest

import system


class Upgrade(unittest.TestCase):
    def test_goes_back_and_then_succeeds(self):
        one = system.System("cp1")
        self.addCleanup(one.close)
        cp1 = one.machines["cp1"].join()
        cp1.halt()
        with cp1.other_role() as role:
            cp1.ask_for(one.new)
            role["node"]["kubelet"]["extraArgs"]["no-such-flag"] = "1"
            role["cluster"]["timeouts"]["ready"] = 10
            self.assertIn("step=upgrade state=done", cp1.boot())
            cp1.await_reboot()
        self.assertIn("state=failed", cp1.read("etc/promenade/upgrade"))
        cp1.start()
        cp1.await_version(one.old)
        cp1.halt()
        cp1.ask_for(one.new)
        self.assertIn("step=upgrade state=done", cp1.boot())
        cp1.await_settle()
        cp1.await_version(one.new)
