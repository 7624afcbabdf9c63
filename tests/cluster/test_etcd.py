# SPDX-License-Identifier: MIT
"""Backups, recovery, members and space of etcd, on the machines of fleet.py."""
import concurrent.futures
import json
import os
import re
import shutil
import signal
import subprocess
import time

import fleet
from fleet import until
from testrig import commands, nginx

POD, BACKUPS = "etc/kubernetes/manifests/etcd.yaml", "var/lib/promenade/etcd/backups"
MEMBER, ASIDE = "var/lib/etcd/member", "var/lib/etcd/promenade/aside"
MAPS = "/api/v1/namespaces/default/configmaps"
STORE = f"https://{fleet.HUB}:8443/backups"
NGINX = """server {{
    listen {1}:8443 ssl; ssl_certificate {0}/https.crt; ssl_certificate_key {0}/https.key;
    location /backups/ {{
        root {0}; dav_methods PUT; create_full_put_path on; client_max_body_size 0;
        if ($arg_key != "s3cret") {{ return 403; }}
    }}
}}"""


class EtcdCase(fleet.FleetCase):
    """Only etcd and the API server run, which saves half of the time."""
    recovery = 0

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        for name, machine in cls.fleet.machines.items():
            machine.pods = ("etcd", "kube-apiserver")
            machine.role["cluster"]["backup"] = {"url": f"{STORE}?key=s3cret", "keep": 2}
            setattr(cls, name, machine)
        cls.addClassCleanup(commands.kill, nginx.start(cls.fleet.folder, NGINX.format(cls.fleet.folder, fleet.HUB)))
        for name in cls.MACHINES[:3]:
            cls.fleet.machines[name].join()

    def write(self, name):
        until(f"write {name}", lambda: self.fleet.request("POST", MAPS, {"metadata": {"name": name}}, limit=5)[0] in (201, 409))

    def written(self, machine):
        """The names in this very member's data."""
        prefix = "/registry/configmaps/default/"
        return set(until("a read", lambda: machine.etcdctl("get", "--prefix", "--keys-only", prefix, check=False)).replace(prefix, "").split())

    def voters(self, machine):
        members = json.loads(machine.etcdctl("member", "list", "-w", "json"))["members"]
        return sorted(member["name"] for member in members if not member.get("isLearner"))

    def recover(self, on, **source):
        type(self).recovery += 1
        for machine in self.fleet.machines.values():
            machine.role["cluster"]["recover"] = {"id": self.recovery, "on": on.name, **source}

    def come_back(self, machine):
        said = machine.boot()
        machine.promote()
        return said

    def new_disk(self, machine):
        machine.new_disk(*(("etcd", "etcdutl") if machine is self.cp1 else ()))
        self.without_api_server(machine)

    def without_api_server(self, machine):
        """A recovery runs etcd alone."""
        machine.role["artifacts"] = [one for one in machine.role["artifacts"] if not one["path"].endswith("/kube-apiserver")]

    def uploaded(self):
        """The keys of cluster.recover for the newest upload."""
        note = dict(line.split("=") for line in (self.fleet.folder / "backups/kubernetes-latest.txt").read_text().split())
        return {"url": f"{STORE}/{note['file']}?key=s3cret", "sha256": note["sha256"]}

    def show(self, said):
        if os.environ.get("SHOW"):
            print(said)
        return said


class One(EtcdCase):
    MACHINES = ("cp1",)

    def test_1_backup(self):
        """Its programs are those of the running pod: the role has no etcdutl."""
        cp1 = self.cp1
        self.write("first")
        self.assertIn("etcd watch", cp1.read("etc/systemd/system/promenade-etcd.service"))
        said = self.show(cp1.run("etcd", "watch"))
        self.assertRegex(said, r"restored, it has \d\d+ keys")
        self.assertEqual(said.count("restored, it has"), 1)
        self.assertNotIn("s3cret", said)
        self.assertNotIn("keys", cp1.run("etcd", "watch"))
        store = self.fleet.folder / "backups"
        store.rename(self.fleet.folder / "away")
        store.touch()
        self.assertIn("stays on this machine", cp1.run("etcd", "backup", status=3))
        self.assertIn("NOT uploaded", cp1.run("etcd", "status"))
        store.unlink()
        ahead = cp1.root / BACKUPS / "cp1-20990101T000000Z.db"  # of a wrong clock
        ahead.touch()
        os.utime(ahead, (time.time() + 86400,) * 2)
        self.assertIn("is uploaded", cp1.run("etcd", "watch"))
        cp1.run("etcd", "backup")
        kept = sorted((cp1.root / BACKUPS).iterdir())
        self.assertEqual(len(kept), 2)
        self.assertNotIn(ahead, kept)
        self.assertEqual(kept[1].stat().st_mode & 0o777, 0o600)
        self.assertEqual(fleet.sha256(kept[1].read_bytes()), self.uploaded()["sha256"])
        self.assertEqual((store / f"kubernetes-{kept[1].name}").read_bytes(), kept[1].read_bytes())
        self.assertIn("it is the last one", cp1.run("etcd", "remove", "cp1", status=3))

    def test_2_back_to_a_file(self):
        cp1 = self.cp1
        self.write("first")
        cp1.run("etcd", "backup")
        backup = max((cp1.root / BACKUPS).iterdir())
        self.write("later")
        version = self.fleet.api("GET", MAPS)["metadata"]["resourceVersion"]
        (cp1.root / "cut.db").write_bytes(backup.read_bytes()[:-32])
        self.recover(cp1, file="/cut.db")
        self.assertIn("only while kubelet and etcd do not run", cp1.apply())
        cp1.stop()
        self.assertRegex(self.show(cp1.apply(status=1)), "data are as before.*ends in /snap/db")
        self.assertIn("promenade etcd remove NAME", cp1.run("etcd", "watch", status=3))
        self.assertFalse(cp1.exists(ASIDE))
        self.recover(cp1, file=f"/{BACKUPS}/{backup.name}")
        self.show(cp1.boot())
        cp1.await_api()
        self.assertNotIn("later", self.written(cp1))
        event = self.fleet.request("GET", f"{MAPS}?watch=1&timeoutSeconds=5&resourceVersion={version}")[1]
        self.assertEqual(event["object"]["code"], 410)
        self.write("after")
        said = cp1.boot()
        self.assertNotIn("make etcd anew", said)
        self.assertIn(f"another recovery needs the id {self.recovery + 1}", said)
        self.assertIn("after", self.written(cp1))
        # What was set aside is whole, and so is a copy where an upgrade that has failed leaves it.
        cp1.stop()
        shutil.copytree(cp1.root / ASIDE / "000001", cp1.root / "var/lib/promenade/upgrade/member")
        (cp1.root / "etc/promenade/upgrade").write_text("state=failed\n")
        self.recover(cp1, file="/var/lib/promenade/upgrade/member")
        cp1.boot()
        self.assertEqual(self.written(cp1) & {"later", "after"}, {"later"})
        del cp1.role["cluster"]["recover"]

    def fill(self):
        if "--quota" not in self.cp1.read(POD):
            self.cp1.edit(POD, "    - --name=", "    - --quota-backend-bytes=8388608\n    - --name=")
            self.cp1.boot()
            self.written(self.cp1)
        for _ in range(200):
            if not self.cp1.etcdctl("put", "ballast", "x" * 120000, check=False):
                return
        self.fail("etcd takes more than its quota")

    def test_2_last_write(self):
        """The power is cut when the write is acknowledged, and before etcd's log says that it is committed."""
        cp1 = self.cp1
        cp1.stop_pod("kube-apiserver")
        cp1.etcdctl("put", "last", "acknowledged")
        cp1.stop()
        self.recover(cp1)
        cp1.boot()
        cp1.await_api()
        self.assertEqual(cp1.etcdctl("get", "--print-value-only", "last"), "acknowledged\n")
        del cp1.role["cluster"]["recover"]

    def test_3_space(self):
        cp1 = self.cp1
        self.fill()
        self.assertRegex(self.show(cp1.run("etcd", "status", status=3)), "of 8 MiB .*NOSPACE")
        self.assertRegex(self.show(cp1.run("etcd", "watch")), r"state=warn .*has \d+ % of its quota")
        self.show(cp1.run("etcd", "defragment"))
        cp1.run("etcd", "status")
        self.write("room")
        for _ in range(30):
            revision = json.loads(cp1.etcdctl("put", "ballast", "x" * 120000, "-w", "json"))["header"]["revision"]
        cp1.etcdctl("compact", "--physical", revision)
        until("the note", lambda: cp1.etcdctl("put", "ballast", "") and (cp1.run("etcd", "watch") or True)
              and cp1.exists("var/lib/promenade/etcd/defragment"), 20)
        before = (cp1.root / MEMBER / "snap/db").stat().st_size
        cp1.stop()
        self.assertIn("defragment etcd's database", cp1.apply())
        self.assertLess((cp1.root / MEMBER / "snap/db").stat().st_size, before / 2)
        cp1.start()
        self.assertIn("room", self.written(cp1))

    def test_3_without_data_no_empty_cluster(self):
        """The machine enters its OS after the step has failed. Then the data are there again, as on a late mount."""
        self.write("first")
        cp1, names = self.cp1, self.written(self.cp1)
        cp1.stop()
        cp1.edit(POD, "    - --name=", "    - --initial-cluster-state=new\n    - --name=")
        (cp1.root / MEMBER).rename(cp1.root / "away")
        self.assertIn("etcd's data is not in", cp1.apply(status=1))
        cp1.start(("etcd",))
        until("etcd ends", lambda: cp1.processes["etcd"].poll(), 20)
        cp1.stop()
        self.assertIn("seems damaged", cp1.apply())
        shutil.rmtree(cp1.root / MEMBER)
        (cp1.root / "away").rename(cp1.root / MEMBER)
        cp1.boot()
        self.assertEqual(self.written(cp1), names)

    def test_4_new_disk(self):
        """The snapshot is of a cluster that is full."""
        self.write("first")
        cp1, names = self.cp1, self.written(self.cp1)
        self.fill()
        cp1.run("etcd", "backup")
        self.new_disk(cp1)
        self.assertIn("this cluster has existed", self.show(cp1.apply(status=1)))
        self.recover(cp1, **{**self.uploaded(), "sha256": "0" * 64})
        self.assertIn("correct cluster.recover.url or sha256", cp1.apply(status=None))
        self.recover(cp1, **self.uploaded())
        cp1.boot()
        self.assertLessEqual(names, self.written(cp1))
        self.write("again")
        # The recovery stays in the role, and the next disk fails too.
        cp1.run("etcd", "backup")
        self.new_disk(cp1)
        said = self.show(cp1.apply(status=1))
        self.assertRegex(said, f"has had recovery {self.recovery} already.*set cluster.recover to id {self.recovery + 1}")
        self.assertIn(max(path.name for path in (self.fleet.folder / "backups").glob("*.db")), said)
        self.assertFalse(cp1.exists(MEMBER))
        self.recover(cp1, **self.uploaded())
        cp1.boot()
        self.assertIn("again", self.written(cp1))


class Three(EtcdCase):
    MACHINES = ("cp1", "cp2", "cp3", "cp4")

    def whole(self, names, *machines):
        for machine in machines:
            self.assertLessEqual(names, self.written(machine))
            self.assertEqual(self.voters(machine), sorted(m.name for m in machines))

    def test_1_all_lose_power(self):
        three = (self.cp1, self.cp2, self.cp3)
        self.write("first")
        for machine in three:
            machine.stop()
        for machine in three:
            self.assertIn("step=cluster state=already", machine.boot())
        self.whole({"first"}, *three)

    def test_2_one_is_lost(self):
        """It is removed while it is off. Its role says bootstrap, and a person has edited its static pod."""
        cp1, cp2, cp3 = self.cp1, self.cp2, self.cp3
        cp1.stop()
        cp1.edit(POD, "--snapshot-count=10000", "--snapshot-count=9999")
        self.write("second")
        self.assertRegex(self.show(cp2.run("etcd", "status", status=3)), "(?s)cp1 .* does not answer.*etcd remove NAME")
        self.assertIn("would have no quorum", self.show(cp2.run("etcd", "remove", "cp3", status=3)))
        self.show(cp2.run("etcd", "remove", "cp1"))
        self.assertIn("this machine is no member", cp1.run("etcd", "status"))
        self.assertIn("the cluster has removed this member", self.show(self.come_back(cp1)))
        self.assertTrue(cp1.exists(f"{ASIDE}/000001/snap/db"))
        self.assertIn("--snapshot-count=9999", cp1.read(POD))
        self.whole({"first", "second"}, cp1, cp2, cp3)

    def test_2_learner_loses_its_data(self):
        """It boots from its disk first, where its etcd makes an empty database and panics."""
        cp1, cp3 = self.cp1, self.cp3
        self.write("first")
        cp3.stop()
        cp1.run("etcd", "remove", "cp3")
        cp3.boot()
        until("cp3 has run", lambda: cp3.etcdctl("endpoint", "status", check=False))
        cp3.stop()
        shutil.rmtree(cp3.root / MEMBER)
        cp3.start(("etcd",))
        until("its etcd ends", lambda: cp3.processes["etcd"].poll())
        cp3.edit("etc/promenade/promote", "timeout=120", "timeout=1")
        promotion = subprocess.run(cp3.inside(fleet.AGENT, "promote", "--root", cp3.root), capture_output=True, text=True)
        self.assertIn("does not answer", promotion.stderr)
        self.assertEqual(self.voters(cp1), ["cp1", "cp2"])
        self.assertIn("lost its data as a learner", self.come_back(cp3))
        self.whole({"first"}, cp1, self.cp2, cp3)
        shutil.rmtree(cp3.root / ASIDE)

    def test_3_two_are_lost(self):
        """One of them comes back before the survivor, the other with a new disk."""
        cp1, cp2, cp3 = self.cp1, self.cp2, self.cp3
        cp2.run("etcd", "backup")
        self.write("third")
        names = self.written(cp2)
        self.new_disk(cp1)
        cp3.stop()
        self.recover(cp2)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            early = pool.submit(cp3.apply)
            until("cp3 has set its data aside", lambda: cp3.exists(ASIDE + "/000001"))
            self.assertFalse(cp3.exists(POD))
            self.show(cp2.boot())
            self.show(early.result())
        cp3.start()
        cp3.promote()
        self.come_back(cp1)
        self.whole(names, cp1, cp2, cp3)

    def test_4_all_are_lost(self):
        cp1, cp2, cp3 = three = self.cp1, self.cp2, self.cp3
        self.write("fourth")
        names = self.written(cp3)
        cp3.run("etcd", "backup")
        for machine in three:
            self.new_disk(machine)
        self.recover(cp1, **self.uploaded())
        for machine in three:
            self.come_back(machine)
        self.whole(names, cp1, cp2, cp3)


class Members(Three):
    """The rarer ways. In tests/suites-long."""
    test_1_all_lose_power = test_2_one_is_lost = test_3_two_are_lost = test_4_all_are_lost = None
    test_2_learner_loses_its_data = None

    def test_0_damaged_database(self):
        """The operator does what the machine says."""
        self.write("first")
        for machine in (self.cp1, self.cp3):
            machine.stop()
            (machine.root / MEMBER / "snap/db").write_bytes(os.urandom(50000))
            record = re.search("seems damaged: if etcd does not start.*remove '/(.*?)'", machine.apply()).group(1)
            shutil.rmtree(machine.root / MEMBER)
            (machine.root / record).unlink()
            self.come_back(machine)
            self.whole({"first"}, self.cp1, self.cp2, self.cp3)

    def test_0_another_address(self):
        """The first control plane moves away and back, as its warning says."""
        cp1 = self.cp1
        self.write("first")
        for address in ("192.0.2.21", "192.0.2.11"):
            cp1.stop()
            subprocess.run(cp1.inside("sh", "-ec", f"ip addr flush eth0; ip addr add {address}/24 dev eth0"), check=True)
            cp1.address = cp1.role["cluster"]["advertiseAddress"] = cp1.role["node"]["kubelet"]["extraArgs"]["node-ip"] = address
            record = re.search("To move it while the other control planes have a quorum.*remove '/(.*?)'", cp1.apply()).group(1)
            shutil.rmtree(cp1.root / MEMBER)
            (cp1.root / record).unlink()
            self.fleet.api("DELETE", "/api/v1/nodes/cp1")  # these machines have no UUID to tell that it is theirs
            self.come_back(cp1)
            cp1.await_api()
            self.whole({"first"}, cp1, self.cp2, self.cp3)

    def test_1_bootstrap_machine_with_a_new_disk_joins(self):
        self.write("first")
        self.new_disk(self.cp1)
        self.come_back(self.cp1)
        self.whole({"first"}, self.cp1, self.cp2, self.cp3)
        self.assertIn("step=cluster state=already", self.cp1.boot())

    def test_2_old_cluster_still_has_its_quorum(self):
        cp1, cp2, cp3 = self.cp1, self.cp2, self.cp3
        self.written(cp1)
        cp1.run("etcd", "backup")
        self.write("void")
        self.recover(cp1, **self.uploaded())
        with cp2.other_role() as role:
            role["cluster"]["timeouts"]["api"] = 2
            cp2.stop()
            self.assertIn("no cluster that has had recovery 1", cp2.apply(status=3))
            del role["cluster"]["recover"]  # as in a boot that falls back to its last good role
            self.assertIn("no cluster that has had recovery 1", cp2.apply(status=3))
        for machine in (cp1, cp2, cp3):
            self.come_back(machine)
        self.whole({"first"}, cp1, cp2, cp3)
        self.assertNotIn("void", self.written(cp3))

    def test_3_an_id_works_once_after_a_new_disk_too(self):
        self.write("since")
        self.new_disk(self.cp1)
        self.come_back(self.cp1)
        self.whole({"since"}, self.cp1, self.cp2, self.cp3)

    def test_3_etcd_on_a_data_disk_outlives_the_os(self):
        cp3, data = self.cp3, self.cp3.root / "var/lib/etcd"
        cp3.stop()
        disk = data.rename(self.fleet.folder / "data-disk")
        self.new_disk(cp3)
        for directory in (data, cp3.root / "etc/promenade"):
            directory.mkdir(parents=True, exist_ok=True)
        (cp3.root / "etc/promenade/disks").touch()
        subprocess.run(["mount", "--bind", disk, data], check=True)
        self.addClassCleanup(subprocess.run, ["umount", "--lazy", data], check=True)
        self.come_back(cp3)
        self.whole({"since"}, self.cp1, self.cp2, cp3)
        self.assertTrue(list(disk.glob("promenade/aside/**/db")))

    def test_4_another_name_and_down_to_one(self):
        cp1, cp2, cp4 = self.cp1, self.cp2, self.cp4
        self.write("since")
        self.cp3.stop()
        cp1.run("etcd", "remove", "cp3")
        cp4.join()
        self.whole({"since"}, cp1, cp2, cp4)
        for machine in (cp4, cp2):
            machine.run("etcd", "remove", machine.name)
            machine.stop()
        self.write("alone")
        self.whole({"since", "alone"}, cp1)

    def test_5_no_data_are_given_up_for_an_empty_cluster(self):
        cp1, cp3 = self.cp1, self.cp3
        for machine in (cp1, cp3):
            machine.role["cluster"].pop("recover", None)
            del machine.role["cluster"]["backup"]
        cp1.new_disk("etcdutl")
        cp1.join()
        cp3.apply()
        self.assertTrue(cp3.exists(MEMBER) and cp3.exists(POD))


class Killed(EtcdCase):
    """A recovery is killed before each of its effects, and the next boot finishes it."""
    MACHINES = ("cp1", "cp2")

    def at_each_effect(self, machine, after_kill, at_end):
        """EFFECT=renameat2 chooses those of one kind. Links do for a copy: the agent changes no file in place."""
        machine.stop()
        saved, log = self.fleet.folder / f"{self.id()}.saved", self.fleet.folder / f"{self.id()}.effects"
        subprocess.run(["cp", "-al", machine.root, saved], check=True)
        machine.apply(FAULT_LOG=log)
        effects = log.read_text().splitlines()
        self.assertGreater(len(effects), 20)
        chosen = [number for number, name in enumerate(effects, 1) if name.startswith(os.environ.get("EFFECT", ""))]
        print(f"{len(chosen)} of {len(effects)} effects", flush=True)
        for number in chosen:
            shutil.rmtree(machine.root)
            subprocess.run(["cp", "-al", saved, machine.root], check=True)
            with self.subTest(effect=number):
                # A download may come in fewer pieces than it did at first.
                machine.apply(status=-signal.SIGKILL if number < len(effects) - 4 else None, FAULT_KILL_AT=number)
                after_kill()
                at_end()

    def never_empty(self, machine):
        """A boot from the disk must not find a static pod that would begin a cluster."""
        self.assertTrue(machine.exists(f"{MEMBER}/snap/db") or not machine.exists(POD) or "state=existing" in machine.read(POD))

    def leads(self, machine, names):
        machine.apply()
        machine.start(("etcd",))
        try:
            self.assertLessEqual(names, self.written(machine))
            self.assertEqual(self.voters(machine), [machine.name])
            self.assertEqual(machine.etcdctl("get", "--print-value-only", "/promenade/recovered"), f"{self.recovery}\n")
        finally:
            machine.stop()

    def digests(self, machine):
        return {fleet.sha256(path.read_bytes()) for path in (machine.root / "var/lib/etcd").glob("**/snap/db")}

    def setUp(self):
        if not self.recovery:
            self.write("first")
            self.cp1.run("etcd", "backup")
            self.without_api_server(self.cp1)
            self.cp1.apply()
        self.cp2.stop()
        self.cp1.stop()

    def test_1_survivor(self):
        cp1 = self.cp1
        old = self.digests(cp1)
        self.recover(cp1)
        self.at_each_effect(cp1, lambda: self.never_empty(cp1),
                            lambda: (self.leads(cp1, {"first"}), self.assertLessEqual(old, self.digests(cp1))))

    def test_2_other(self):
        cp1, cp2 = self.cp1, self.cp2
        self.recover(cp1)
        cp1.boot()
        cp1.await_api()
        old = self.digests(cp2)

        def joins():
            cp2.apply()
            self.assertEqual(self.digests(cp2), old)
            self.assertFalse(cp2.exists(MEMBER))
            learner = re.search("(?m)^member=(.*)", cp2.read("etc/promenade/promote")).group(1)
            self.assertIn(f"{learner}, unstarted", cp1.etcdctl("member", "list"))
            self.assertIn("state=existing", cp2.read(POD))
        self.at_each_effect(cp2, lambda: self.never_empty(cp2), joins)
        cp2.start()
        cp2.promote()
        self.assertIn("first", self.written(cp2))

    def test_3_new_disk(self):
        cp1 = self.cp1
        self.new_disk(cp1)
        cp1.role["cluster"].pop("recover", None)
        cp1.apply(status=1)  # the steps before are not killed
        self.recover(cp1, **self.uploaded())
        self.at_each_effect(cp1, lambda: self.never_empty(cp1), lambda: self.leads(cp1, {"first"}))
