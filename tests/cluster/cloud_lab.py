# SPDX-License-Identifier: MIT
"""A small cloud: `promenade serve`, and instances that boot Debian's systemd and cloud-init in namespaces.

Their image has no container runtime. As in system.py, there are no add-ons, and containers get no resource limits.
The program must run as root in network, mount and PID namespaces of its own."""
import json
import os
import re
import subprocess
import uuid

import debian
import images
import lab
import system
import yaml
from testrig import TOP, commands, container, namespace, os_tree, upstream, wait, web
from testrig.commands import run

SERVER, CONTROL_PLANE, PRIVATE = "10.88.0.1", "10.88.0.11", "10.89.0"
# The instances would otherwise share the host's system UUID.
INIT = system.INIT.replace("mount -t cgroup2", "[ ! -d sys/devices/virtual/dmi ] || mount -t tmpfs none sys/devices/virtual/dmi\nmount -t cgroup2") \
    .replace("/sbin/init", "/sbin/init $3")
KUBELET = {"cgroups-per-qos": "false", "enforce-node-allocatable": "none", "eviction-hard": "nodefs.available<100Mi", "image-gc-high-threshold": "100"}


class Cloud:
    def __init__(self, work):
        self.work, self.instances, self.process = work, [], None
        self.programs, self.tree = lab.binaries(), run(TOP / "tests/cloud/tree.sh").split()[-1]
        work.chmod(0o755)
        for words in ("link add br0 up type bridge", f"address add {SERVER}/24 dev br0"):
            run("ip", *words.split())
        run("tar", "-C", f"{debian.package('forky', 'containerd')}/usr", "-cf", work / "containerd.tar", "bin")
        os_tree.write(work, {"runc": system.RUNC.replace("/usr/sbin/runc", "/usr/lib/runc"), "seeds/.keep": ""})
        (work / "plugins.tgz").write_bytes(os_tree.plugins_archive())
        files = {"/kubelet": self.programs / "kubelet", "/kubectl": self.programs / "kubectl", r"/runc\.": work / "runc",
                 "/containerd-static-": work / "containerd.tar", "/cni-plugins|/crictl-": work / "plugins.tgz"}
        self.upstream, self.init = upstream.start(work), INIT
        self.upstream.publish(files, {one["image"]: one["path"] for one in images.make(self.programs, ("pause", *lab.COMPONENTS))})
        web.Server(web.Files, SERVER, 80, directory=work / "seeds")
        self.file = {
            "version": images.kubeadm_version(self.programs),
            "serve": {"netboot": False, "sources": {"containerd": "https://mirror.example/containerd-static-2.1.0-linux-amd64.tar.gz"}},
            "addons": {"flannel": False, "kubeProxy": False, "coreDNS": False},
            "defaults": {"checks": {"nic": {"broadcom": "ignore"}}, "node": {"swap": "keep", "kubelet": {"extraArgs": KUBELET}},
                         "cni": {"config": {"name": "10-none.conflist", "content": json.dumps(system.NETWORK)}}},
            "machines": [{"name": "cp-01", "role": "control-plane", "match": {"cloud": True}}]}

    def save(self):
        (self.work / "new.yaml").write_text(yaml.safe_dump(self.file))
        (self.work / "new.yaml").rename(self.work / "lab.yaml")

    def user_data(self, *words):
        return run(system.AGENT, "user-data", "lab.yaml", *words, cwd=self.work)

    def serve(self):
        (self.work / "serve.log").write_text("")
        self.process = commands.start(system.AGENT, "serve", self.work / "lab.yaml", stdin=subprocess.PIPE, log=self.work / "serve.log", bufsize=0)
        self.says("serving: ")

    def stop_serving(self):
        self.process.terminate()
        assert self.process.wait() == 0

    def until(self, what, look):
        def describe():
            logs = [one.call("journalctl", "-n8", "-ocat", "-upromenade", "-ukubelet", "-ucontainerd") for one in self.instances if one.os]
            return "\n".join([what, commands.tail(self.work / "serve.log"), *logs])
        return wait.until(describe, look, 300, pause=1)

    def says(self, pattern):
        self.until(pattern, lambda: re.search(pattern, (self.work / "serve.log").read_text()) or self.process.poll() is not None)
        assert self.process.poll() is None, commands.tail(self.work / "serve.log")

    def release(self, instance):
        self.says("asks for the cluster's keys|HELD")
        code = self.until("a code", lambda: re.search(r" is (\d{4} \d{4}) ", instance.call("journalctl", "-u", "promenade")))[1]
        self.process.stdin.write(f"{code}\n".encode())

    def kubectl(self, *words, **more):
        return run(self.work / "lab/kubectl", f"--cache-dir={self.work}/cache", *words, **more)

    def node(self, name):
        return json.loads(self.kubectl("get", "--raw", f"/api/v1/nodes/{name}", status=None) or "{}")

    def page(self):
        return {one["name"]: one for one in json.loads((self.work / "lab/serve/page/rack/rack.json").read_text())["machines"]}

    def close(self):
        for one in self.instances:
            one.stop()


class Instance:
    """Its instance ID is i-NUMBER. It has a second address in the private subnet. `image` is a stopped instance to clone."""

    def __init__(self, cloud, number, user_data, image=None, **meta_data):
        self.cloud, self.number, self.os, self.boot_id = cloud, number, None, None
        self.root = cloud.work / f"i-{number}/root"
        self.root.parent.mkdir()
        run("cp", "-a", image.root if image else cloud.tree, self.root)
        run("cp", f"{debian.package('trixie', 'runc')}/usr/sbin/runc", self.root / "usr/lib/runc")
        run("systemctl", "--root", self.root, "mask", "console-getty", "ssh", "systemd-networkd")
        os_tree.write(self.root, {f"lib/modules/{os.uname().release}/modules.dep": "",
                                  "etc/cloud/cloud.cfg.d/90-rig.cfg": "locale: false\nnetwork: {config: disabled}\nresize_rootfs: false\n"
                                                                      "growpart: {mode: 'off'}\nssh_genkeytypes: [ed25519]\n"})
        os_tree.write(cloud.work / f"seeds/{number}", {"user-data": user_data, "vendor-data": "", "network-config": "", "meta-data": json.dumps(
            {"instance-id": f"i-{number}", "local-hostname": f"vm-{number}", "availability-zone": "r1-a", **meta_data})})
        self.host = namespace.Host()
        self.host.plug(f"vm{number}", "br0", f"10.88.0.{number}/24")
        self.host.run("sh", "-ec", f"ip address add {PRIVATE}.{number}/24 dev eth0; ip route add default via {SERVER}")
        cloud.instances.append(self)

    def start(self):
        self.boot_id = str(uuid.uuid4())
        (self.root.parent / "boot_id").write_text(self.boot_id + "\n")
        self.os = container.Container(self.host, self.root, f"52:54:00:00:00:{self.number:02x}", f"ds=nocloud;s=http://{SERVER}/{self.number}/", script=self.cloud.init)
        return self

    def stop(self):
        if self.os:
            self.os.cut_power()
        self.os = None

    def call(self, *words):
        return self.os.call(*words, env=system.ENV, status=None).strip()

    def status(self):
        self.cloud.until("cloud-init finishes", lambda: self.call("cat", "/run/cloud-init/result.json").startswith("{"))
        return self.call("cloud-init", "status", "--wait", "--long")

    def await_ready(self, name):
        """Returns the Node once this boot's kubelet has reported it Ready."""
        def look():
            node = self.cloud.node(name)
            status = node.get("status", {})
            return status.get("nodeInfo", {}).get("bootID") == self.boot_id and any(
                (one["type"], one["status"]) == ("Ready", "True") for one in status["conditions"]) and node
        return self.cloud.until(f"{name} is Ready", look)
