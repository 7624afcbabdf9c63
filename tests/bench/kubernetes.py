# SPDX-License-Identifier: MIT
"""Joining and making a cluster, beside kubeadm and kubelet of the same Kubernetes, natively."""
import os
import pathlib
import shutil
import subprocess
import sys
import threading
import time

import rows

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "cluster"), str(HERE.parent / "cluster/images")]
os.environ["PROMENADE_AGENT"] = str(HERE.parents[1] / "build/promenade")

import lab  # noqa: E402  (of tests/cluster)
import reference  # noqa: E402
import test_bootstrap  # noqa: E402
import test_join  # noqa: E402

JOIN_AIM, MEMORY_AIM, BOOTSTRAP_AIM = 0.4, 0.1, 0.4
POLL_S = 0.002
READABLE = "stop kube-apiserver and etcd"  # said when every object was read back


class Peak:
    """Peak memory of one process (VmHWM), looked at for as long as it runs. ru_maxrss would count what
    its parent had before the exec."""

    def __init__(self, process):
        self.kib = 0
        self.path = f"/proc/{process.pid}/status"
        self.thread = threading.Thread(target=self.watch, daemon=True)
        self.thread.start()

    def watch(self):
        while True:
            try:
                with open(self.path, encoding="ascii", errors="replace") as status:
                    found = [line.split()[1] for line in status if line.startswith("VmHWM")]
            except OSError:
                return
            if not found:  # a zombie has none
                return
            self.kib = int(found[0])
            time.sleep(POLL_S)

    def mib(self):
        self.thread.join()
        return self.kib / 1024


def ended(process, what):
    """(seconds from now, MiB) of a process that must succeed."""
    started, peak = time.monotonic(), Peak(process)
    said = process.communicate(timeout=600)[0]
    seconds = time.monotonic() - started
    if process.returncode:
        raise SystemExit(f"bench: {what} ends with status {process.returncode}: {said[-2000:]}")
    return seconds, peak.mib()


class Joins:
    """One control plane by kubeadm; each join is another machine."""

    def __init__(self):
        test_join.Join.setUpClass()
        self.tests = test_join.Join("test_token")
        self.cluster = self.tests.cluster

    def close(self):
        test_join.Join.tearDownClass()

    def ours(self, name):
        """The role at hand, to the certificate and the Node."""
        worker = test_join.Worker(self.tests, name)
        url = self.tests.provision.serve("/token/" + name, self.cluster.token)
        return ended(worker.start("token", url), "promenade apply")

    def theirs(self, name):
        """kubeadm's phase, then kubelet from its start to the certificate; the engine runs already."""
        root = self.tests.folder / ("kubeadm-" + name)
        peaks = []
        reference.make_root(root, self.cluster.bin)
        started = time.monotonic()
        reference.kubeadm_join(self.cluster, root, name, watch=lambda process: peaks.append(Peak(process)))
        seconds = time.monotonic() - started
        with reference.container_engine(root):
            started = time.monotonic()
            reference.kubelet_bootstrap(root, name)
            seconds += time.monotonic() - started
        shutil.rmtree(root)
        return seconds, peaks[0].mib()

    def rows(self, pairs):
        """Wall time and memory, in turns; the first pair has warmed the caches."""
        found = [(self.ours(f"ours{i}"), self.theirs(f"theirs{i}")) for i in range(pairs + 1)][1:]
        what = "join: kubeadm's phase kubelet-start, kubelet to its certificate"
        return [rows.paired(what, [a[0] for a, _ in found], [b[0] for _, b in found], "s", JOIN_AIM),
                rows.paired("memory of a join: kubeadm alone", [a[1] for a, _ in found],
                            [b[1] for _, b in found], "MiB", MEMORY_AIM)]


class Bootstraps:
    """A new cluster each time, all keys ECDSA P-256."""

    def __init__(self):
        test_bootstrap.Bootstrap.setUpClass()
        self.tests = test_bootstrap.Bootstrap("test_no_match")
        self.folder = self.tests.folder

    def close(self):
        test_bootstrap.Bootstrap.tearDownClass()

    def ours(self):
        """The programs are there already, as images are that were pulled."""
        node = test_bootstrap.Node(self.tests)
        role = (node.folder / "role.yaml").read_text()
        (node.folder / "role.yaml").write_text(role.partition("\ncluster:")[0] + "\n")
        node.good()
        (node.folder / "role.yaml").write_text(role)
        started, said, readable = time.monotonic(), [], None
        process = node.start()
        for line in process.stdout:
            said.append(line)
            if READABLE in line:
                readable = time.monotonic() - started
        if process.wait() or readable is None:
            raise SystemExit(f"bench: no cluster was made: {''.join(said)[-2000:]}")
        shutil.rmtree(node.folder)
        return readable

    def theirs(self, number):
        """All of kubeadm init but kubelet: its servers start as soon as it has written their pods."""
        cluster = lab.Lab(self.folder / f"lab{number}", self.tests.bin, keys="ECDSA-P256", addons=True)
        started = time.monotonic()
        try:
            cluster.make_files()
            cluster.spawn("etcd")
            cluster.spawn("kube-apiserver")
            cluster.wait("kube-apiserver", "/readyz")
            cluster.populate()
            seconds = time.monotonic() - started
        finally:
            cluster.stop()
        shutil.rmtree(cluster.folder)
        return seconds

    def rows(self, pairs):
        """Wall time, in turns."""
        found = [(self.ours(), self.theirs(i)) for i in range(pairs + 1)][1:]
        return [rows.paired("bootstrap: kubeadm init's phases, its servers as processes",
                            [a for a, _ in found], [b for _, b in found], "s", BOOTSTRAP_AIM)]


def cluster_rows(pairs, say):
    """Rows of both. Network namespaces and chroot: as root."""
    if os.geteuid() != 0:
        raise SystemExit("bench: the part cluster needs root")
    result = []
    for kind in (Joins, Bootstraps):
        say(f"bench: cluster, {kind.__name__.lower()}")
        one = kind()
        try:
            result += one.rows(pairs)
        finally:
            one.close()
    return result
