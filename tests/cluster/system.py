# SPDX-License-Identifier: MIT
"""Machines of fleet.py that boot Debian's systemd and containerd and the real kubelet in their namespaces, as those of
tests/cloud do it. Their static pods are containers. The add-ons have no images, because kube-proxy would change settings of
the host's kernel. So a pod needs hostNetwork; workers have the image of busybox. Needs root, and a TMPDIR that can hold an
overlay."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import uuid

import debian
import fleet
import lab
from fleet import until
from testrig import TOP, container, os_tree

AGENT = TOP / "build/promenade"  # the static one, because it installs itself
# $1 the root. Nothing of the host can be changed: /proc/sys is read-only, and kubelet finds the values that it would set.
# $2 the MAC address that the roles match. A veth has no device, without which the agent takes it for no NIC.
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
mkdir -p run/eth0/device; cp sys/class/net/eth0/flags sys/class/net/eth0/mtu run/eth0; echo "$2" >run/eth0/address
mount --bind run/eth0 sys/class/net/eth0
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
ENV = {**lab.KUBEADM_ENV, "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"}
NETWORK = {"cniVersion": "0.4.0", "name": "none", "plugins": [{"type": "bridge"}]}  # no pod needs it


class Machine(fleet.Machine):
    """boot() is a netboot, and start() a boot from the disk."""

    def __init__(self, system, name, number):
        super().__init__(system, name, number)
        self.os = None
        subprocess.run(self.inside("ip", "route", "add", "default", "via", fleet.HUB), check=True)
        self.role["node"]["engine"] = {"name": "containerd", "sandboxImage": system.old.archive("pause")["image"]}
        # kubelet's default thresholds are percentages of the host's disk, which may be large and nearly full.
        self.role["node"]["kubelet"]["extraArgs"].update({"cgroups-per-qos": "false", "enforce-node-allocatable": "none",
                                                          "eviction-hard": "nodefs.available<100Mi", "image-gc-high-threshold": "100"})
        self.role["cni"] = {"config": {"name": "10-none.conflist", "content": json.dumps(NETWORK)}}
        if name == "cp1":
            self.role["cluster"]["addons"] = {"flannel": False}

    def make_disk(self):
        """A copy takes two seconds. With hard links a write in place would change the cache, and containerd cannot have
        its overlays on an overlay."""
        root = self.root
        shutil.rmtree(root, ignore_errors=True)
        self.folder.mkdir(exist_ok=True)
        subprocess.run(["cp", "-a", self.fleet.tree, root], check=True)
        subprocess.run(["cp", "-a", *(f"{package}/usr" for package in self.fleet.packages), root], check=True)
        os_tree.write(root, {f"lib/modules/{os.uname().release}/modules.dep": "", "etc/cloud/cloud-init.disabled": "",
                             "usr/local/sbin/runc": RUNC, "etc/hostname": self.name})
        subprocess.run(["systemctl", "--quiet", "--root", root, "mask", "console-getty", "ssh", "systemd-networkd"], check=True)

    def ask_for(self, release):
        """The archives of both versions are there from the start, so that neither side waits for an image."""
        super().ask_for(release)
        self.role["artifacts"][-1].update(self.fleet.serve(release.program("kubelet")))
        names = ("pause", *(lab.COMPONENTS if self.name.startswith("cp") else ["busybox"]))
        archives = {one.archive(name)["path"] for one in self.fleet.releases for name in names}
        self.role["cluster"]["archives"] = [self.fleet.serve(pathlib.Path(path)) for path in sorted(archives)]

    def apply(self, agent=AGENT, **how):
        return super().apply(agent, **how)

    def start(self, script=INIT, identity=None):
        (self.folder / "boot_id").write_text(f"{uuid.uuid4()}\n")
        self.os = container.Container(self.host, self.root, identity or self.fleet.mac, script=script)

    def call(self, *words):
        """Runs a command in the OS, which must succeed. Returns what it has said."""
        return self.os.call(*words, env=ENV)

    def halt(self):
        """Shuts the OS down."""
        self.call("systemctl", "--no-block", "poweroff")
        self.os.process.wait(600)
        self.stop()

    def stop(self):
        """Cuts the power."""
        if self.os:
            self.os.cut_power()
        self.os = None

    def await_reboot(self, limit=300):
        """Until the OS reboots by itself. The machine is off then."""
        until(f"{self.name} reboots", lambda: self.os.process.poll() is not None, limit)
        # So ends the first process of a PID namespace that calls for a restart (reboot(2)).
        if self.os.process.returncode != -signal.SIGHUP:
            raise AssertionError(f"{self.name} has ended with status {self.os.process.returncode}, not by a reboot")
        self.stop()

    def has_api(self):
        return self.name.startswith("cp") and self.os is not None

    def runs(self, release):
        """True when kubelet has reported in this boot, with all static pods of the version ready."""
        info = self.fleet.get(f"/api/v1/nodes/{self.name}").get("status", {}).get("nodeInfo", {})
        pods = self.fleet.get(f"/api/v1/namespaces/kube-system/pods?fieldSelector=spec.nodeName%3D{self.name}").get("items", [])
        ready = [pod["spec"]["containers"][0]["image"] for pod in pods
                 for one in pod["status"].get("containerStatuses", []) if one["ready"]]
        return (info.get("bootID") == (self.folder / "boot_id").read_text().strip()
                and info.get("kubeletVersion") == f"v{release.version}"
                and sum(image == release.etcd or image.endswith(f":v{release.version}") for image in ready)
                == (len(lab.COMPONENTS) if self.has_api() else 0))

    def await_version(self, release):
        until(f"{release.version} runs on {self.name}", lambda: self.runs(release), 600)

    def await_settle(self):
        until("promenade settle", lambda: not self.exists("etc/promenade/upgrade"), 900)

    def join(self):
        self.boot()
        self.await_version(self.fleet.old)
        return self


class System(fleet.Fleet):
    """A fleet whose disks have the OS. All machines are off."""
    MACHINE = Machine

    def __init__(self, *names):
        self.tree = subprocess.run([TOP / "tests/cloud/tree.sh"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[-1]
        self.packages, self.served = [debian.package("trixie", name) for name in ("containerd", "runc")], {}
        super().__init__(*names)

    def serve(self, path):
        """The keys of a role for a file."""
        if path not in self.served:
            digest = fleet.sha256(path.read_bytes())
            self.served[path] = {"url": self.provision.serve(f"/{digest}", path), "sha256": digest}
        return dict(self.served[path])

    def get(self, path):
        """The object, or an empty one if no API server gives it within a second."""
        status, found = self.request("GET", path, limit=1)
        return found if status == 200 else {}
