# SPDX-License-Identifier: MIT
"""For how long the API is away when the only control plane is upgraded: by a new role and a reboot, and by `kubeadm
upgrade apply`. Both begin with the same disk, on a machine of tests/cluster/system.py."""
import concurrent.futures
import contextlib
import shutil
import subprocess
import time

import kubernetes  # noqa: F401  (first: it finds the modules of tests/cluster)
import fleet
import rows
import system

ASKED = "/api/v1/namespaces/default"  # needs etcd too


class Upgrades(system.System):
    def __init__(self):
        super().__init__("cp1")
        self.cp1 = self.machines["cp1"]

    def ours(self):
        self.cp1.halt()
        self.cp1.boot()
        self.cp1.await_settle()

    def theirs(self):
        """Its preflight asks for cgroup controllers, a registry and a network of pods, which are not here."""
        self.cp1.call("/usr/local/bin/kubeadm", "upgrade", "apply", "--yes", f"v{self.new.version}",
                      "--skip-phases=preflight")
        self.cp1.call("sh", "-ec", f"mv /kubelet /{fleet.KUBELET}; systemctl restart kubelet")

    def measure(self, disk, upgrade):
        """Seconds without an answer, and those of the whole upgrade."""
        shutil.rmtree(self.cp1.root)
        subprocess.run(["cp", "-a", disk, self.cp1.root], check=True)
        self.cp1.ask_for(self.old)
        self.cp1.join()
        self.cp1.ask_for(self.new)
        away, began = 0, time.monotonic()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            work = pool.submit(lambda: (upgrade(), self.cp1.await_version(self.new)))
            while not work.done():
                asked = time.monotonic()
                answer = self.get(ASKED)
                time.sleep(0.1)
                away += 0 if answer else time.monotonic() - asked
            work.result()
            whole = time.monotonic() - began
            self.cp1.stop()
        print(f"bench: upgrade, {upgrade.__name__}: away for {away:.1f} of {whole:.1f} s")
        return away, whole


def upgrade_rows(pairs):
    """In turns. As root."""
    with contextlib.closing(Upgrades()) as one:
        old, new, root, disk = one.old, one.new, one.cp1.root, one.cp1.folder / "disk"
        one.cp1.join().halt()
        shutil.copy(new.program("kubeadm"), root / "usr/local/bin")
        shutil.copy(new.program("kubelet"), root)
        subprocess.run(["cp", "-a", root, disk], check=True)
        found = [(one.measure(disk, one.ours), one.measure(disk, one.theirs)) for _ in range(pairs)]
    what = f"upgrade {old.version} to {new.version}, without firmware and kernel"
    return [rows.paired(f"{what}: {figure}", [a[i] for a, _ in found], [b[i] for _, b in found], "s", digits=1)
            for i, figure in enumerate(("API away", "all of it"))]
