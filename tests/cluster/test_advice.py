# SPDX-License-Identifier: MIT
"""Messages that advise deleting an etcd member or objects. Each test provokes one, follows it, and reads back all that was written
before. tests/golden/deletions.py checks that no such message lacks a test. In tests/suites-long."""
import re
import shutil

import test_etcd
from fleet import until
from test_etcd import ASIDE, BACKUPS, MAPS, MEMBER, POD
from test_leave import NODES, LeaveCase

VOLUMES = "/api/v1/persistentvolumes"


class Removal(LeaveCase):
    MACHINES = ("cp1", "cp2", "cp3", "cp4", "w1")
    whole = test_etcd.Three.whole

    def setUp(self):
        self.write(self.id().rsplit(".", 1)[1].replace("_", "-"))
        self.names = self.written(self.cp1)

    def back_up_and_delete(self, name):
        """The saved Node brings back what only the Node held, and its local volumes stay."""
        volume = {"metadata": {"generateName": "local-"}, "spec": {
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": "/srv"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [
                {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [name]}]}]}}}}
        volume = self.fleet.api("POST", VOLUMES, volume)
        saved = self.fleet.api("PATCH", NODES + name, {"metadata": {"labels": {"rack": "r7"}}})
        self.fleet.api("DELETE", NODES + name)
        del saved["metadata"]["resourceVersion"]
        restored = self.fleet.api("POST", NODES[:-1] + "?dryRun=All", saved)
        self.assertEqual(restored["metadata"]["labels"], saved["metadata"]["labels"])
        self.assertEqual(self.fleet.api("GET", f"{VOLUMES}/{volume['metadata']['name']}"), volume)
        self.assertLessEqual(self.names, self.written(self.cp1))

    def test_0_node_of_a_worker(self):
        w1 = self.w1
        self.fleet.api("POST", NODES[:-1], {"metadata": {"name": "w1"}, "status": {
            "nodeInfo": {"systemUUID": "11111111-2222-3333-4444-555555555555"},
            "conditions": [{"type": "Ready", "status": "True"}]}})
        self.assertIn("if that machine is gone, back up its Node and run", w1.apply(status=None))
        self.back_up_and_delete("w1")
        w1.join().stop()
        self.fleet.api("PATCH", NODES + "w1", {"spec": {"taints": [{"key": "untrusted", "effect": "NoSchedule"}]}})
        self.leave(w1)
        self.assertIn("its Node stays, so back it up", w1.apply())
        self.back_up_and_delete("w1")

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
        self.assertIn("then back up and delete its Node", cp1.run("etcd", "remove", cp3.name))
        self.back_up_and_delete(cp3.name)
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

    def test_6_full_database(self):
        """The database is nearly full, and a recovery from the advised backup brings the deleted objects back."""
        cp1, ballast = self.cp1, {f"ballast-{number}" for number in range(16)}
        for name in ballast:
            self.fleet.api("POST", MAPS, {"metadata": {"name": name}, "data": {"text": "x" * 500000}})
        cp1.edit(POD, "    - --name=", "    - --quota-backend-bytes=10000000\n    - --name=")
        cp1.boot()
        self.written(cp1)
        self.assertIn("delete Kubernetes objects that you no longer need", cp1.run("etcd", "defragment"))
        cp1.run("etcd", "backup")
        cp1.await_api()
        for name in ballast:
            self.fleet.api("DELETE", f"{MAPS}/{name}")
        self.assertNotIn("state=warn", cp1.run("etcd", "defragment"))
        cp1.bring_programs(self.fleet.old, "etcdutl")
        self.recover(cp1, file=f"/{BACKUPS}/{max((cp1.root / BACKUPS).iterdir()).name}")
        cp1.boot()
        self.assertLessEqual(self.names | ballast, self.written(cp1))
