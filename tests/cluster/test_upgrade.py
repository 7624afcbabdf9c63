# SPDX-License-Identifier: MIT
"""Upgrades by a new role and a boot, on the machines of fleet.py."""
import contextlib
import copy
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

import debian
import fleet
import lab
from fleet import KUBELET, until

RECORD, COPY = "etc/promenade/upgrade", "var/lib/promenade/upgrade"
API_SERVER, ETCD = "etc/kubernetes/manifests/kube-apiserver.yaml", "etc/kubernetes/manifests/etcd.yaml"
MAPS = "/api/v1/namespaces/kube-system/configmaps/"
PROXY = "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy"
DNS = "/apis/apps/v1/namespaces/kube-system/deployments/coredns"


def files_of(machine):
    """What decides which Kubernetes the machine runs."""
    paths = [KUBELET, "var/lib/kubelet/config.yaml", "var/lib/kubelet/kubeadm-flags.env",
             *(str(p.relative_to(machine.root)) for p in machine.root.glob("etc/kubernetes/manifests/[!.]*"))]
    return {path: machine.read(path) for path in paths}


class UpgradeCase(fleet.FleetCase):
    def image_of(self, path):
        return self.fleet.api("GET", path)["spec"]["template"]["spec"]["containers"][0]["image"]

    def cluster_config(self):
        return self.fleet.api("GET", MAPS + "kubeadm-config")["data"]["ClusterConfiguration"]

    def keeps(self, machine, said, reason):
        self.assertRegex(said, f"step=version state=warn .*this machine keeps .*kubelet included: .*{reason}")
        self.assertEqual(machine.read(KUBELET), f"v{self.fleet.old.version}")

    def upgrade(self, machine):
        machine.ask_for(self.fleet.new)
        self.assertIn("step=upgrade state=done", machine.boot())
        said = machine.run("settle")
        self.assertIn(f"this machine is on Kubernetes {self.fleet.new.version}", said)
        self.assertFalse(machine.exists(RECORD) or machine.exists(COPY))
        return said


class One(UpgradeCase):
    """One control plane and a worker."""
    MACHINES = ("cp1", "w1")

    def test_1_what_runs_is_not_upgraded(self):
        with self.cp1.other_role():
            self.cp1.ask_for(self.fleet.new)
            self.keeps(self.cp1, self.cp1.apply(), "while kubelet and etcd do not run: reboot")
        with self.w1.other_role():
            self.w1.bring("kubelet", self.fleet.provision.serve("/v1.99.0/kubelet", "v1.99.0"), fleet.sha256(b"v1.99.0"))
            self.keeps(self.w1, self.w1.apply(), "is of 1.99 by its URL")

    def test_2_refused_before_any_write(self):
        old, cp1, before = self.fleet.old, self.cp1, files_of(self.cp1)
        minor, etcd = int(old.version.split(".")[1]), int(old.etcd.split(".")[-2])
        cp1.stop()
        for change, reason in (({"version": f"1.{minor - 1}.0"}, "can be downgraded only"),
                               ({"images": {"etcd": f"example.com/etcd:3.{etcd + 2}.0"}}, "at once: first give all"),
                               ({"images": {"etcd": f"example.com/etcd:3.{etcd - 1}.30"}}, "cannot open the data"),
                               ({"images": {"etcd": "example.com/etcd:latest"}}, "has no tag with etcd's version")):
            with cp1.other_role() as role:
                role["cluster"].update(change)
                if "version" in change:
                    cp1.bring("kubelet", self.fleet.provision.serve("/other", "other"), fleet.sha256(b"other"))
                self.keeps(cp1, cp1.apply(), reason)
            self.assertEqual(files_of(cp1), before)
            self.assertFalse(cp1.exists(RECORD) or cp1.exists(COPY))
        with cp1.other_role(), (cp1.root / "var/lib/etcd/member/snap/sparse").open("wb") as sparse:
            sparse.truncate(2 * shutil.disk_usage(cp1.root).free)
            self.addCleanup(os.unlink, sparse.name)
            cp1.ask_for(self.fleet.new)
            self.keeps(cp1, cp1.apply(), "make room for")
            sparse.truncate(0)
        with self.w1.other_role():
            self.w1.ask_for(self.fleet.new)
            self.keeps(self.w1, self.w1.boot(), "no API server tells")
        cp1.boot()
        cp1.await_api()

    def test_3_control_plane_goes_back_once(self):
        """Its API server does not start, while etcd does. What was written during the trial stays."""
        cp1, before = self.cp1, files_of(self.cp1)
        with cp1.other_role() as role:
            cp1.ask_for(self.fleet.new)
            role["cluster"]["timeouts"]["ready"] = 8
            role["node"]["files"] = [{"path": "/etc/new.conf", "content": "new"}]
            cp1.stop()
            backup = shutil.copy(cp1.root / API_SERVER, cp1.root / f"{API_SERVER}.bak")
            self.assertEqual(re.findall("state=warn .*kubelet may run '/([^']*)'", cp1.apply()), [f"{API_SERVER}.bak"])
            cp1.start(("etcd",))
            until("a write", lambda: cp1.etcdctl("put", "during", "the trial", check=False))
            with cp1.other_role():
                cp1.ask_for(self.fleet.old)
                self.assertIn("reboot the machine with this role", cp1.apply(status=3))
            self.assertRegex(cp1.run("settle"), "has failed, and the machine reboots into .*: kube-apiserver: ")
            os.unlink(backup)
            after = files_of(cp1)
            if self.fleet.new.etcd != self.fleet.old.etcd:
                self.assertIn(self.fleet.new.etcd, after.pop(ETCD))
                del before[ETCD]
            self.assertEqual(after, before)
            for serial in (1, 2):
                role["serial"] = serial
                cp1.stop()
                self.keeps(cp1, cp1.apply(), "it rolled back that change, .*: kube-apiserver: ")
            self.assertFalse(cp1.exists("etc/new.conf"))
            self.assertTrue(cp1.exists(COPY + "/member/snap/db"))
        cp1.role["serial"] = 2
        del cp1.role["cluster"]["images"]
        self.assertIn("forget the upgrade", cp1.boot())
        self.assertFalse(cp1.exists(RECORD) or cp1.exists(COPY))
        cp1.await_api()
        self.assertEqual(cp1.etcdctl("get", "--print-value-only", "during"), "the trial\n")

    def test_4_control_plane(self):
        """What people have changed stays."""
        cp1, api, new = self.cp1, self.fleet.api, self.fleet.new
        cp1.edit(API_SERVER, "    - --secure-port=6443\n", "    - --secure-port=6443\n    - --event-ttl=7h\n")
        cp1.edit("var/lib/kubelet/config.yaml", "kind:", "maxPods: 77\nkind:")
        (cp1.root / "var/lib/kubelet/cpu_manager_state").write_text("{}")
        api("PATCH", DNS, {"spec": {"replicas": 5}})
        api("PATCH", MAPS + "kubeadm-config", {"data": {"ClusterConfiguration": self.cluster_config().replace(
            "apiServer: {}", "apiServer:\n  extraArgs:\n  - {name: event-ttl, value: 7h}")}})
        api("PATCH", MAPS + "coredns", {"metadata": {"labels": {"app.kubernetes.io/managed-by": "Helm"}}})
        self.assertRegex(self.upgrade(cp1), "(?s)ConfigMap 'coredns' is managed by Helm, and stays.*workers may follow")
        self.assertIn("--event-ttl=7h", cp1.read(API_SERVER))
        self.assertIn("maxPods: 77", cp1.read("var/lib/kubelet/config.yaml"))
        self.assertFalse(cp1.exists("var/lib/kubelet/cpu_manager_state"))
        self.assertEqual(api("GET", DNS)["spec"]["replicas"], 5)
        self.assertTrue(self.image_of(PROXY).endswith(f":v{new.version}"))
        self.assertRegex(self.cluster_config(), f"(?s)name: event-ttl.*kubernetesVersion: v{new.version}")
        self.assertEqual(api("GET", "/version")["gitVersion"], f"v{new.version}")
        cp1.apply()  # takes away what the earlier role has left
        self.assertIn("done: 0 step", cp1.apply())

    def test_5_worker_goes_back_but_not_for_the_api(self):
        w1, cp1, before = self.w1, self.cp1, files_of(self.w1)
        if self.fleet.api("GET", "/version")["gitVersion"] != f"v{self.fleet.new.version}":
            self.upgrade(cp1)
        with w1.other_role() as role:
            w1.ask_for(self.fleet.new, kubelet="crashes")
            role["cluster"]["timeouts"]["ready"] = 2
            w1.boot()
            cp1.stop_pod("kube-apiserver")
            settle = w1.begin("settle")
            time.sleep(6)
            self.assertIn("state=trial", w1.read(RECORD))
            cp1.start_pod("kube-apiserver")
            self.assertRegex(w1.finish(settle), "has failed, .*: kubelet has not reported")
            self.assertEqual(files_of(w1), before)
            cp1.await_api()
            self.keeps(w1, w1.boot(), "it rolled back that change")
        self.upgrade(w1)

    def late_patch(self):
        """A version to which the worker may go, whichever tests have run."""
        return re.sub(r"\d+$", "99", self.w1.read(KUBELET)[1:])

    def test_6_way_back_on_a_full_disk(self):
        w1, root, before = self.w1, self.w1.root, files_of(self.w1)
        w1.stop()
        small = w1.folder / "small"
        small.mkdir()
        subprocess.run(w1.inside("sh", "-ec", 'mount -t tmpfs -o size=4m small "$1"; cp -a "$0/." "$1"', root, small), check=True)
        w1.root = pathlib.Path(f"/proc/{w1.host.pid}/root{small}")
        self.addCleanup(w1.start)
        self.addCleanup(setattr, w1, "root", root)
        self.addCleanup(w1.stop)
        with w1.other_role() as role:
            w1.ask_for(self.fleet.new, kubelet="crashes")
            role["cluster"]["version"] = self.late_patch()
            role["cluster"]["timeouts"]["ready"] = 1
            w1.boot()
            with self.assertRaisesRegex(OSError, "No space"):
                (w1.root / "var/images").write_bytes(bytes(4 << 20))
            self.assertIn("has failed, and the machine reboots", w1.run("settle"))
            self.assertEqual(files_of(w1), before)

    def test_7_kubelet_leaves_a_read_only_usr(self):
        w1, usr = self.w1, self.w1.root / "usr"
        w1.boot()
        (usr / "local/sbin/promenade").unlink()
        subprocess.run(w1.inside("mount", "--bind", "-o", "ro", usr, usr), check=True)
        with w1.other_role() as role:
            role["artifacts"][-1]["path"] = role["node"]["kubelet"]["binary"] = "/opt/bin/kubelet"
            try:
                self.assertIn(f"'/{KUBELET}', which stays: its file system is read-only", w1.boot())
                self.assertIn("done: 0 step", w1.apply())
                with w1.other_role() as later:
                    w1.ask_for(self.fleet.new, kubelet="later")
                    later["artifacts"][-1]["path"], later["cluster"]["version"] = "/opt/bin/kubelet", self.late_patch()
                    self.assertIn("no unit judges this upgrade", w1.boot())
                self.assertIn("roll back the upgrade", w1.boot())
            finally:
                subprocess.run(w1.inside("umount", usr), check=True)
        w1.boot()


class Three(UpgradeCase):
    MACHINES = ("cp1", "cp2", "cp3", "w1")

    def test_one_by_one(self):
        cp1, cp2, cp3, old, new = self.cp1, self.cp2, self.cp3, self.fleet.old, self.fleet.new
        cp3.stop()
        cp2.ask_for(new)
        self.keeps(cp2, cp2.boot(), "all other control planes must be up")
        cp3.start()
        for machine in (cp1, cp2, cp3):
            machine.await_api()
        members = re.search("--initial-cluster=.*", cp2.read(ETCD)).group()
        for machine in (cp2, cp1):
            self.assertNotIn("workers may follow", self.upgrade(machine))
            self.assertTrue(self.image_of(PROXY).endswith(f":v{old.version}"))
        self.assertIn(f"{members}\n    - --initial-cluster-state=existing", cp2.read(ETCD))
        if old.version.split(".")[1] != new.version.split(".")[1]:
            self.w1.ask_for(new)
            self.keeps(self.w1, self.w1.boot(), "upgrade all control planes first")
        # The two others lose their power during the trial of the last.
        cp3.ask_for(new)
        cp3.role["cluster"]["timeouts"]["ready"] = 2
        cp3.stop()
        cp3.apply()
        cp1.stop()
        cp2.stop()
        cp3.start()
        settle = cp3.begin("settle")
        time.sleep(14)
        self.assertIsNone(settle.poll())
        settle.kill()
        cp3.finish(settle, None)
        cp1.start()
        cp2.start()
        cp3.role["cluster"]["timeouts"]["ready"] = 120
        cp3.boot()
        # As if cp1 could still go back; and cp3 dies before it has upgraded the add-ons.
        cp1.await_api()
        self.fleet.api("PATCH", "/api/v1/nodes/cp1", {"metadata": {"annotations": {"promenade/on-trial": new.version}}})
        settle = cp3.begin("settle")
        until("its proof", lambda: "state=proven" in cp3.read(RECORD))
        time.sleep(3)
        settle.kill()
        cp3.finish(settle, None)
        self.assertTrue(self.image_of(PROXY).endswith(f":v{old.version}"))
        self.assertIn("workers may follow", cp1.run("settle"))
        self.assertTrue(self.image_of(PROXY).endswith(f":v{new.version}"))
        self.upgrade(self.w1)


class Etcd(UpgradeCase):
    """From etcd 3.5 to 3.7, by Debian's 3.5.16, whose program also runs under the tag 3.5.24."""

    def release(self, folder, tag):
        release = copy.copy(self.fleet.old)
        release.folders, release.etcd = [folder, *release.folders], f"registry.k8s.io/etcd:{tag}-0"
        self.fleet.releases.append(release)
        return release

    @classmethod
    def setUpClass(cls):
        cls.folders = debian.package("trixie", "etcd-server") / "usr/bin", lab.binaries("previous"), lab.binaries("newest")
        cls.fleet = fleet.Fleet("cp1")
        cls.addClassCleanup(cls.fleet.close)

    def recovers(self, cp1):
        """From a snapshot; then from its own data without etcdutl, which images of 3.5 may lack."""
        self.assertIn("restored, it has", cp1.run("etcd", "backup"))
        backup = next(cp1.root.glob("var/lib/promenade/etcd/backups/*.db")).relative_to(cp1.root)
        for number, source, later in ((1, {"file": f"/{backup}"}, ""), (2, {}, "1\n")):
            cp1.etcdctl("put", "later", "1")
            with cp1.other_role() as role:
                if not source:
                    next(cp1.root.glob("var/lib/promenade/etcd/programs/*/etcdutl")).unlink()
                role["cluster"]["recover"] = {"id": number, "on": "cp1", **source}
                self.assertIn("the recovered data have", cp1.boot())
            cp1.await_api()
            self.assertEqual(cp1.etcdctl("get", "--print-value-only", "later"), later)

    def test_minor_by_minor(self):
        cp1, (debian_bin, previous, newest) = self.fleet.machines["cp1"], self.folders
        self.fleet.releases[:] = []
        v3_5_16, v3_5_24, v3_6, v3_7 = (self.release(folder, tag) for folder, tag in (
            (debian_bin, "3.5.16"), (debian_bin, "3.5.24"), (previous, "3.6.17"), (newest, "3.7.3")))
        for library in re.findall(r"/\S+", subprocess.run(["ldd", debian_bin / "etcd"], capture_output=True, text=True,
                                                          check=False).stdout):
            (cp1.root / library[1:]).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, cp1.root / library[1:])
        self.fleet.old = v3_5_16
        cp1.ask_for(v3_5_16)
        cp1.join().etcdctl("put", "from", "3.5")
        self.recovers(cp1)

        def go(release, refusal=None):
            cp1.ask_for(release)
            said = cp1.boot()
            if refusal:
                self.keeps(cp1, said, refusal)
            else:
                self.assertIn("step=upgrade state=done", said)
                self.assertIn("step=settle state=done", cp1.run("settle"))
            cp1.await_api()

        go(v3_6, "with a member on etcd 3.5.16")
        go(v3_5_24)
        go(v3_7, "cannot go from 3.5 to 3.7 at once")
        go(v3_6)
        self.assertNotIn("--experimental-", cp1.read(ETCD))
        cp1.stop()
        # What the next refusal prevents.
        data = shutil.copytree(cp1.root / "var/lib/etcd", self.fleet.folder / "data")
        crash = subprocess.run(cp1.inside(v3_7.program("etcd"), *cp1.pod("etcd")[1:], f"--data-dir={data}"),
                               capture_output=True, text=True, timeout=60, check=False)
        self.assertIn("panic", crash.stderr)
        cp1.edit(ETCD, "--snapshot-count=10000", "--snapshot-count=50")
        go(v3_7, "etcd's log still has entries of 3.5")
        go(v3_7)
        self.assertEqual(cp1.etcdctl("get", "--print-value-only", "from"), "3.5\n")


class Killed(UpgradeCase):
    """A kill before each effect, and then the new role again, or the old one. STRIDE=N: before each N-th."""
    MACHINES = ("cp1",)

    @contextlib.contextmanager
    def disk(self, saved):
        shutil.rmtree(self.cp1.root)
        shutil.copytree(saved, self.cp1.root, symlinks=True)
        yield

    def save(self, name):
        return shutil.copytree(self.cp1.root, self.fleet.folder / name, symlinks=True)

    def at_each_effect(self, saved, killed, *afterwards):
        for number in range(1, 10000, int(os.environ.get("STRIDE", "1"))):
            with self.disk(saved):
                process = killed(number)
                self.cp1.finish(process, None)
                if process.returncode != -signal.SIGKILL:
                    self.assertGreater(number, 20)
                    return
                with self.subTest(effect=number):
                    afterwards[number % len(afterwards)]()

    def test_upgrade_and_way_back(self):
        cp1 = self.cp1
        cp1.stop()
        # Nothing runs on these disks, so that their large files are left out.
        cp1.role["artifacts"] = [a for a in cp1.role["artifacts"] if a["path"].endswith("kubelet")]
        cp1.apply()
        for path in (*cp1.root.glob("var/lib/etcd/member/wal/*"), *cp1.root.glob("usr/local/bin/[ek]*[dr]")):
            os.truncate(path, 4096)
        old_role, old_files, old_disk = json.loads(json.dumps(cp1.role)), files_of(cp1), self.save("old")
        cp1.ask_for(self.fleet.new)
        cp1.role["cluster"]["timeouts"]["ready"] = 1
        cp1.apply()
        new_files, new_disk = files_of(cp1), self.save("new")
        role = self.fleet.folder / "new.yaml"
        role.write_text(json.dumps(cp1.role))

        def goes_on():
            cp1.apply()
            self.assertEqual(files_of(cp1), new_files)
            self.assertIn("state=trial", cp1.read(RECORD))
            self.assertEqual(cp1.read(f"{COPY}/files/{API_SERVER}"), old_files[API_SERVER])

        def is_taken_back():
            with cp1.other_role():
                cp1.role = old_role
                cp1.apply()
            self.assertEqual(files_of(cp1), old_files)
            self.assertFalse(cp1.exists(RECORD))

        def has_gone_back():
            if "state=trial" not in cp1.read(RECORD):
                self.keeps(cp1, cp1.apply(), "it rolled back that change")
                self.assertEqual(files_of(cp1), old_files)

        def reboots():
            self.assertIn("reboots into", cp1.run("settle"))
            self.assertEqual(files_of(cp1), old_files)

        (cp1.folder / "boot_id").write_text("one boot\n")
        for first, second in ((goes_on, is_taken_back), (is_taken_back, goes_on)):
            self.at_each_effect(old_disk, lambda n: cp1.begin("apply", role, agent=fleet.FAULT, FAULT_KILL_AT=n), first, second)
        self.at_each_effect(new_disk, lambda n: cp1.begin("settle", agent=fleet.FAULT, FAULT_KILL_AT=n), has_gone_back, reboots)
