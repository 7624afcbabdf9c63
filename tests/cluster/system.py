# SPDX-License-Identifier: MIT
"""A machine of fleet.py that boots Debian's systemd and containerd and the real kubelet in its namespaces, as those of
tests/cloud do it. Its static pods are containers. The add-ons have no images, because kube-proxy would change settings of
the host's kernel. Needs root, and a TMPDIR that can hold an overlay."""
import json
import os
import pathlib
import shutil
import subprocess
import uuid

import debian
import fleet
import lab
from fleet import until

AGENT = fleet.TOP / "build/promenade"  # the static one, because it installs itself
# $1 the root. Nothing of the host can be changed: /proc/sys is read-only, and kubelet finds the values that it would set.
INIT = r"""
mount --bind "$1" "$1"; cd "$1"
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
[ ! -e proc/sysrq-trigger ] || mount --bind /dev/null proc/sysrq-trigger
mount --bind ../boot_id proc/sys/kernel/random/boot_id
mount -t tmpfs -o mode=755 tmpfs run
for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    echo "${pair#*=}" >run/value; mount --bind run/value "proc/sys/${pair%=*}"; rm run/value
done
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
for name in null zero full random urandom tty; do touch dev/$name; mount --bind /dev/$name dev/$name; done
ln -s null dev/kmsg
mkdir -p old; pivot_root . old; umount -l old
exec env -i container=promenade setpriv --bounding-set=-sys_time,-sys_module,-sys_rawio /sbin/init
"""
# A host may have no controllers to give away, and no CAP_SYS_RESOURCE. So containers get no limits and no OOM score, and
# their scopes are in system.slice.
RUNC = r"""#!/bin/sh
for word; do
    [ ! -f "$word/config.json" ] || sed -Ei -e 's/"(resources|oomScoreAdj)":/"no \1":/g' \
        -e 's|("cgroupsPath":")/k8s.io/|\1system.slice:cri-containerd:|' "$word/config.json"
done
exec /usr/sbin/runc "$@"
"""
NETWORK = {"cniVersion": "0.4.0", "name": "none", "plugins": [{"type": "bridge"}]}  # no pod needs it


class System:
    """A fleet of one control plane, whose disk has the OS. It is off; close() ends the fleet."""

    def __init__(self):
        tree = subprocess.run([fleet.TOP / "tests/cloud/tree.sh"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[-1]
        packages = [debian.package("trixie", name) for name in ("containerd", "runc")]
        self.fleet, self.process = fleet.Fleet("cp1"), None
        self.machine = machine = self.fleet.machines["cp1"]
        root = machine.root
        shutil.rmtree(root)
        subprocess.run(["cp", "-a", tree, root], check=True)
        for package in packages:
            subprocess.run(["cp", "-a", f"{package}/usr", root], check=True)
        (root / f"lib/modules/{os.uname().release}").mkdir(parents=True)
        for path, text in {f"lib/modules/{os.uname().release}/modules.dep": "", "etc/cloud/cloud-init.disabled": "",
                           "usr/local/sbin/runc": RUNC, "etc/hostname": machine.name}.items():
            (root / path).write_text(text)
        (root / "usr/local/sbin/runc").chmod(0o755)
        subprocess.run(["systemctl", "--quiet", "--root", root, "mask", "console-getty", "ssh", "systemd-networkd"], check=True)
        subprocess.run(machine.inside("ip", "route", "add", "default", "via", fleet.HUB), check=True)
        mounts = [line.split() for line in pathlib.Path("/proc/self/mounts").read_text().splitlines()]
        self.cgroup = pathlib.Path(next(words[1] for words in mounts if words[2] == "cgroup2"), self.fleet.folder.name)
        machine.role["node"]["engine"] = {"name": "containerd", "sandboxImage": self.fleet.old.archive("pause")["image"]}
        machine.role["node"]["kubelet"]["extraArgs"].update({"cgroups-per-qos": "false", "enforce-node-allocatable": "none"})
        machine.role["cni"] = {"config": {"name": "10-none.conflist", "content": json.dumps(NETWORK)}}
        machine.role["cluster"]["addons"] = {"flannel": False}
        self.ask_for(self.fleet.old)

    def ask_for(self, release):
        """The archives of both versions are there from the start, so that neither side waits for an image."""
        self.machine.ask_for(release)
        self.machine.role["artifacts"][-1].update(self.serve(release.program("kubelet")))
        archives = {one.archive(name)["path"] for one in self.fleet.releases for name in ("pause", *lab.COMPONENTS)}
        self.machine.role["cluster"]["archives"] = [self.serve(pathlib.Path(path)) for path in sorted(archives)]

    def serve(self, path):
        digest = fleet.sha256(path.read_bytes())
        self.fleet.provision.answers[f"/{digest}"] = lambda: (200, path.read_bytes())
        return {"url": self.fleet.provision.url(f"/{digest}"), "sha256": digest}

    def boot(self):
        """As a netboot. Returns what the agent has said."""
        said = self.machine.apply(agent=AGENT)
        self.start()
        return said

    def start(self):
        """As a boot from the disk."""
        (self.machine.folder / "boot_id").write_text(f"{uuid.uuid4()}\n")
        self.cgroup.mkdir()
        self.process = subprocess.Popen(
            self.machine.inside("sh", "-ec", 'echo 0 >"$0/cgroup.procs"; exec "$@"', self.cgroup, "unshare", "--pid", "--mount",
                                "--uts", "--ipc", "--cgroup", "--kill-child", "sh", "-ec", INIT, "sh", self.machine.root),
            stdin=subprocess.DEVNULL, preexec_fn=lab.die_with_parent)

    def call(self, *words):
        init = pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().strip()
        done = subprocess.run(["nsenter", "--target", init, "--all", *words], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, env=lab.KUBEADM_ENV, timeout=900, check=False)
        if done.returncode:
            raise lab.LabError(f"{' '.join(words)}: {done.stdout[-2000:]}{done.stderr[-2000:]}")

    def halt(self, orderly=False):
        if orderly:
            self.call("systemctl", "--no-block", "poweroff")
            self.process.wait(600)
        if self.cgroup.exists():
            (self.cgroup / "cgroup.kill").write_text("1")
            self.process.wait()
            until("its processes end", lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text())
            for folder, _, _ in os.walk(self.cgroup, topdown=False):
                os.rmdir(folder)

    def get(self, path):
        status, found = self.fleet.request("GET", path, at=self.machine, limit=1)
        return found if status == 200 else {}

    def runs(self, release):
        """True when kubelet has reported in this boot, with all static pods of the version ready."""
        info = self.get("/api/v1/nodes/cp1").get("status", {}).get("nodeInfo", {})
        pods = self.get("/api/v1/namespaces/kube-system/pods").get("items", [])
        ready = [pod["spec"]["containers"][0]["image"] for pod in pods
                 for one in pod["status"].get("containerStatuses", []) if one["ready"]]
        return (info.get("bootID") == (self.machine.folder / "boot_id").read_text().strip()
                and info.get("kubeletVersion") == f"v{release.version}"
                and sum(image == release.etcd or image.endswith(f":v{release.version}") for image in ready) == 4)

    def await_version(self, release):
        until(f"{release.version} runs", lambda: self.runs(release), 600)

    def await_settle(self):
        until("promenade settle", lambda: not self.machine.exists("etc/promenade/upgrade"), 900)

    def close(self):
        self.halt()
        self.fleet.close()
