# SPDX-License-Identifier: MIT
"""A bootstrap is killed before one in twelve of all changes that the agent makes of the root, each time on
a root of its own, and the next run makes the cluster. Minutes: make test-long. Needs root."""
import shutil
import subprocess
import unittest

import test_bootstrap
from testrig.disk import FAULT

POINTS = 12


class Killed(test_bootstrap.BootstrapCase):
    def at_the_bootstrap(self):
        """A machine of which all is done but the cluster."""
        node = test_bootstrap.Node(self)
        node.good(agent=FAULT)
        lines = node.read("var/lib/promenade/journal").splitlines()
        begin = next(i for i, line in enumerate(lines, 1) if "step=cluster state=begin" in line)
        node = test_bootstrap.Node(self)
        node.killed(FAULT_KILL_LINE=begin)
        self.assertFalse(node.exists("etc/kubernetes/pki"))
        return node

    def copy(self, node):
        new = test_bootstrap.Node(self)
        shutil.rmtree(new.root)
        subprocess.run(["cp", "-a", node.root, new.root], check=True)
        return new

    def test_before_changes_of_the_root(self):
        start, log = self.at_the_bootstrap(), self.folder / "effects"
        self.copy(start).good(agent=FAULT, FAULT_LOG=log)
        count = len(log.read_text().splitlines())
        self.assertGreater(count, POINTS)
        for at in range(count - 1, 0, -(count // POINTS)):
            with self.subTest(at=at, of=count):
                node = self.copy(start)
                node.killed(FAULT_KILL_AT=at)
                self.await_end()
                node.good()
                self.check_root(node)
                shutil.rmtree(node.folder)


if __name__ == "__main__":
    unittest.main(verbosity=2)
