# SPDX-License-Identifier: MIT
"""Messages that advise removing an etcd member. Each test provokes one, follows it, and reads back all that was written
before. tests/golden/deletions.py checks that no such message lacks a test. In tests/suites-long."""
import re
import shutil

import test_etcd
from fleet import until
from test_etcd import ASIDE, MEMBER
from test_leave import LeaveCase


class Removal(LeaveCase):
    MACHINES = ("cp1", "cp2", "cp3", "cp4")
    whole = test_etcd.Three.whole

    def setUp(self):
        self.write(self.id().rsplit(".", 1)[1].replace("_", "-"))
        self.names = self.written(self.cp1)

    def test_1_damaged_log(self):
        cp1, cp3 = self.cp1, self.cp3
        cp3.stop()
        for log in (cp3.root / MEMBER).glob("wal/*.wal"):
            log.write_bytes(b"damaged")
        self.assertIn("run 'promenade etcd remove NAME' on another control plane, and boot NAME by the network",
                      cp1.run("etcd", "status", status=3))
        cp1.run("etcd", "remove", "cp3")
        self.come_back(cp3)
        self.whole(self.names, cp1, self.cp2, cp3)
        self.assertTrue(cp3.exists(f"{ASIDE}/000001/snap/db"))

    def test_2_stuck_learner(self):
        cp1, cp4 = self.cp1, self.cp4
        until("etcd takes a learner",  # it refuses for 5 s after a member has connected
              lambda: cp1.etcdctl("member", "add", "gone", "--learner", "--peer-urls=https://192.0.2.99:2380", check=False))
        with cp4.other_role() as role:
            role["cluster"]["timeouts"]["etcd"] = 3
            said = cp4.apply(status=3)
        cp1.run("etcd", "remove", re.search(r"if that machine is gone, run 'promenade etcd remove (\w+)'", said)[1])
        self.whole(self.names, cp1, self.cp2, self.cp3)
        self.assertNotIn("192.0.2.99", cp1.etcdctl("member", "list"))

    def test_3_new_name(self):
        cp3 = self.cp3
        cp3.stop()
        cp3.role["name"] = "cp9"
        self.assertIn("To rename one of several control planes", cp3.apply(status=1))
        with cp3.other_role() as role:
            role["name"] = "cp3"
            self.leave(cp3)
            cp3.apply()
        cp3.name = "cp9"
        self.come_back(cp3)
        self.whole(self.names, self.cp1, self.cp2, cp3)

    def test_4_one_is_down(self):
        """The command refuses each removal that would leave the data without a quorum."""
        cp1, cp2, cp3 = self.cp1, self.cp2, self.cp3
        cp3.stop()
        self.assertIn("first start or remove those that are down", cp1.run("etcd", "remove", "cp2", status=3))
        cp1.run("etcd", "remove", cp3.name)
        self.whole(self.names, cp1, cp2)
        cp2.stop()
        for name in ("cp1", "cp2"):
            self.assertIn("no member with a quorum answers", cp1.run("etcd", "remove", name, status=3))
        cp2.start()
        self.whole(self.names, cp1, cp2)

    def test_5_leave_needs_the_vote(self):
        cp1, cp2 = self.cp1, self.cp2
        cp2.stop()
        shutil.rmtree(cp2.root / "var/lib/promenade/etcd/programs", ignore_errors=True)
        self.leave(cp2)
        self.assertIn("etcd needs this member's vote; while the machine runs, 'promenade etcd remove cp2'",
                      cp2.apply(status=None))
        cp2.start()
        self.written(cp2)
        cp2.run("etcd", "remove", "cp2")
        cp2.boot()
        self.is_out(cp2)
        self.assertIn("it is the last one", cp1.run("etcd", "remove", "cp1", status=3))
        self.whole(self.names, cp1)
