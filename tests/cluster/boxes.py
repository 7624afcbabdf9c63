# SPDX-License-Identifier: MIT
"""Machines that start from a blank disk. The disk is a loop device, and the node OS boots from it in namespaces, with real systemd,
containerd and kubelet. As in system.py, containers get no resource limits.
The program must run as root in network, mount and PID namespaces of its own."""
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import time
import types
import urllib.request
import uuid

from testrig import TOP, commands, container, dnsmasq, namespace, netboot, os_tree, upstream, wait
from testrig.commands import run

sys.path += [str(TOP / name) for name in ("tests/cluster/images", "tests/install", "tests/qemu")]
import cloud_lab  # noqa: E402
import disks  # noqa: E402
import images  # noqa: E402
import lab  # noqa: E402
import quickstart  # noqa: E402
import slot_images  # noqa: E402
import system  # noqa: E402
import yaml  # noqa: E402

SERVER, ROUTER, DNS = "10.88.0.1", "10.88.0.254", "10.96.0.10"
NUMBERS = {"cp": 11, "worker-1": 21, "worker-2": 22}
PAUSE_S = 0.05
# The image's /sbin/init only ends the agent's namespaces. kube-proxy and flannel set the sysctls of their own network.
INIT = cloud_lab.INIT.replace("/sbin/init", "/usr/lib/systemd/systemd").replace("mount --bind ", "mount --rbind ", 1) \
    .replace("mount -t sysfs", "mount --bind /proc/sys/net proc/sys/net\nmount -t sysfs") \
    .replace("ln -s null dev/kmsg", """ln -s null dev/kmsg; mkdir dev/pts dev/shm; ln -s pts/ptmx dev/ptmx; ln -s /proc/self/fd dev/fd
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts; mount -t tmpfs tmpfs dev/shm""")
# Without any device rule, a privileged container cannot open /dev/null.
RUNC = system.RUNC.replace("/usr/sbin/runc", "/usr/lib/runc").replace(
    "-e 's|(", """-e 's/"linux":./&"resources":{"devices":[{"allow":true,"access":"rwm"}]},/' -e 's|(""")


def mac_of(name):
    return f"52:54:00:00:00:{NUMBERS[name]:02x}"


def address_of(name):
    return f"10.88.0.{NUMBERS[name]}"


class Site:
    """The network, its router, and a `promenade serve`. `files` are added to the OS, and `hosts` resolve to the boot server."""

    def __init__(self, work, files=None, hosts=()):
        self.work, self.lab, self.programs, self.process = work, work / "lab", lab.binaries(), None
        self.version, self.pause = images.kubeadm_version(self.programs), images.image_names(self.programs)["pause"]
        work.chmod(0o755)
        for words in ("link add rig up type bridge", f"address add {SERVER}/24 dev rig"):
            run("ip", *words.split())
        router = namespace.Host()
        router.plug("router", "rig", f"{ROUTER}/24")
        commands.start(*router.inside(*dnsmasq.command(
            "--no-ping", "--dhcp-ignore-clid", "--dhcp-authoritative", "--dhcp-range=10.88.0.0,static", "--address=/#/",
            *(f"--host-record={host},{SERVER}" for host in hosts),
            *(f"--dhcp-host={mac_of(name)},{address_of(name)}" for name in NUMBERS), dns=True)), log=work / "router.log")
        (work / "runc").write_text(RUNC)
        downloads = {**quickstart.build_releases("newest")["files"], r"/runc\.": work / "runc"}
        upstream.start(work).publish(downloads, {one["image"]: one["path"] for one in images.make(self.programs)})
        self.make_image(files or {})
        self.write_cluster_file()

    def make_image(self, files):
        """The host's kernel stays, so the OS needs no modules."""
        path = self.work / "os.raw"
        slot_images.make(path, {"/usr/sbin/init": "#!/bin/sh\n", **files})
        offset = json.loads(run("sfdisk", "--json", path))["partitiontable"]["partitions"][2]["start"] * 512
        modules = f"/usr/lib/modules/{os.uname().release}"
        run("debugfs", "-w", "-f", "-", f"{path}?offset={offset}", input=(
            f"mkdir {modules}\nwrite /dev/null {modules}/modules.dep\nwrite {lab.binaries('runtime')}/runc /usr/lib/runc\n"))

    def write_cluster_file(self):
        """The file of `promenade new`, with the version that was built and the settings that namespaces need."""
        path = self.work / "lab.yaml"
        run(system.AGENT, "new", path)
        file = yaml.safe_load(path.read_text())
        file.update(version=self.version, serve={"image": "os.raw", "runtime": True},
                    machines=[{"name": name, "match": {"mac": mac_of(name)}} for name in NUMBERS])
        file["machines"][0].update(role="control-plane", advertiseAddress=address_of("cp"))
        file["defaults"]["os"]["install"]["disk"] = {"serial": "S-vda"}
        file["defaults"].update(checks={"nic": {"broadcom": "ignore"}}, node={
            "swap": "keep", "kubelet": {"extraArgs": cloud_lab.KUBELET}, "kubeProxy": {"config": {"conntrack": {"maxPerCore": 0}}}})
        path.write_text(yaml.safe_dump(file))

    def serve(self):
        """For a new cluster, with the downloads of the last one."""
        self.stop()
        for path in self.lab.glob("*"):
            if path.name != "artifacts":
                run("rm", "-r", path)
        log = self.work / "serve.log"
        log.write_text("")
        self.process = commands.start(system.AGENT, "serve", self.work / "lab.yaml", stdin=subprocess.PIPE, log=log, bufsize=0)
        assert wait.within(600, lambda: "serving: " in log.read_text(), self.process), commands.tail(log)

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait()

    def keep_logs(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        for path in self.work.glob("*.log"):
            shutil.copy(path, folder)


class Api:
    def __init__(self, kubeconfig):
        self.kubeconfig, self.opener = kubeconfig, None

    def get(self, path):
        """The object, or an empty one."""
        try:
            if not self.opener:
                context, pem = ssl.create_default_context(), self.kubeconfig.with_suffix(".bench")
                pem.write_bytes(lab.client_of(self.kubeconfig))
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                context.load_cert_chain(pem)
                self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
            with self.opener.open(f"https://{address_of('cp')}:6443{path}", timeout=1) as answer:
                return json.load(answer)
        except (OSError, AttributeError):  # kubeadm may not have written the file yet
            return {}


class Box:
    """One machine with a blank disk. `stages` has the time at which each stage ended."""

    def __init__(self, site, name):
        self.site, self.name, self.os, self.stages = site, name, None, {}
        self.folder = site.work / name
        self.root = self.folder / "root"
        self.root.mkdir(parents=True)
        (self.folder / "boot_id").write_text(f"{uuid.uuid4()}\n")
        self.disk = disks.Disk(self.folder / "disk", 20 << 10, options=["--direct-io=on"])
        self.host = namespace.Host()
        run("ip", "link", "add", name, "master", "rig", "up", "type", "veth", "peer", "name", "eth0", "address", mac_of(name), "netns", self.host.pid)
        self.began, self.firmware_boots = None, 0

    def power_on(self):
        """No firmware runs here, so its boots are only counted."""
        self.began = self.began or time.monotonic()
        self.firmware_boots += 1

    def mark(self, stage):
        self.stages[stage] = time.monotonic() - self.began

    def grow(self):
        """Growing a mounted file system needs CAP_SYS_RESOURCE, which the host may lack. So both sides grow theirs offline."""
        for number in (3, 5):
            run("env", "RESIZE2FS_FORCE_LAZY_ITABLE_INIT=1", "resize2fs", "-f", f"{self.disk.loop}p{number}")
        self.mark("OS image")

    def make_machine(self):
        folder = self.folder / "netboot"
        os_tree.write(folder, {"tool": ""})
        shutil.copytree(self.site.lab / "policy/ca", folder / "ca")
        machine = disks.Machine(types.SimpleNamespace(folder=folder, files=folder), self.disk)
        machine.mac = mac_of(self.name)
        # A veth has no device, without which the agent would not take it for a NIC.
        os_tree.write(machine.folder, {"policy.conf": f"role-server {SERVER}\n", "dmi/product_uuid": f"{uuid.uuid4()}\n",
                                       "net/eth0/address": f"{machine.mac}\n", "net/eth0/flags": "0x1002\n", "net/eth0/device": None})
        with open(machine.path("setup"), "a") as script:
            script.write('mv "$1/sys/block/vda/vda3" "$1/hidden"\n')  # the root partition, until grow() has run
        return machine

    def netboot(self):
        """Runs the agent as PID 1 up to the pivot. An operator who types at once releases the control plane's keys."""
        def until(look):
            def is_seen():
                boot.read()
                assert "state=held" not in boot.console, boot.console
                return look()
            return wait.until(lambda: boot.console, is_seen, 600, process=boot.process, pause=0.01)

        site, machine = self.site, self.make_machine()
        self.power_on()
        boot = netboot.Boot(machine, (site.lab / "serve/www/cmdline").read_text().split(), {})
        try:
            until(lambda: "step=root state=wait" in boot.console)
            self.grow()
            root = f"/proc/{boot.children()[0]}/root"
            os.symlink(os.readlink(f"{root}/hidden"), f"{root}/sys/block/vda/vda3")
            # Only the rig has made the agent wait, so the clock stands still until the agent mounts the root.
            mounted = until(lambda: re.search(r'step=root state=done .*done in (\d+) ms', boot.console))
            self.began = time.monotonic() - self.stages["OS image"] - int(mounted[1]) / 1000
            until(lambda: "step=cluster state=begin" in boot.console)
            self.mark("downloads")
            if self.name == "cp":
                code = until(lambda: "/sealed/cp" in (site.lab / "serve/machines.jsonl").read_text() and quickstart.CODE.search(boot.console))
                site.process.stdin.write(f"{code[1]}\n".encode())
            until(lambda: "step=pivot state=switch" in boot.console)
            self.mark("bootstrap or join")
        finally:
            boot.finish(5)
            (site.work / f"{self.name}-console.log").write_text(boot.console)

    def mount(self):
        for number, path in ((3, self.root), (5, self.root / "var")):
            run("mount", f"{self.disk.loop}p{number}", path)

    def start(self):
        for path in self.root.glob("etc/systemd/network/*.network"):  # the agent's file matches only physical links
            os_tree.write(f"{path}.d", {"veth.conf": "[Match]\nKind=\n"})
        self.os = container.Container(self.host, self.root, mac_of(self.name), "", script=INIT)

    def call(self, script, **more):
        return self.os.call("sh", "-ec", script, env=system.ENV, **more)

    def until(self, stage, look):
        """Waits for the end of a stage."""
        wait.until(lambda: f"{stage}\n" + self.call("journalctl -n12 -ocat", status=None), look, 600, pause=PAUSE_S)
        self.mark(stage)

    def has(self, path):
        return (init := self.os.init()) and os.path.exists(f"/proc/{init}/root/{path}")

    def resolves(self):
        """Asks the cluster's DNS Service, from the machine, for kubernetes.default."""
        name = b"".join(bytes([len(part)]) + part for part in b"kubernetes.default.svc.cluster.local.".split(b"."))
        with self.host.entered(), socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(PAUSE_S)
            try:
                client.sendto(b"\0\1\1\0\0\1" + bytes(6) + name + b"\0\1\0\1", (DNS, 53))
                return client.recv(512).endswith(socket.inet_aton("10.96.0.1"))
            except OSError:
                return False

    def await_ready(self, api):
        def is_ready():
            conditions = api.get(f"/api/v1/nodes/{self.name}").get("status", {}).get("conditions", [])
            return any((one["type"], one["status"]) == ("Ready", "True") for one in conditions)
        self.until("pod network", lambda: self.has("run/flannel/subnet.env") and is_ready())
        if self.name == "cp":
            self.until("CoreDNS", self.resolves)

    def close(self):
        if self.os and self.os.init():
            (self.site.work / f"{self.name}-journal.log").write_text(self.call("journalctl -o short-monotonic", status=None))
            (self.site.work / f"{self.name}-pods.log").write_text(self.call("tail -n2000 /var/log/pods/kube-*/*/*.log", status=None))
        if self.os:
            self.os.cut_power()
        self.host.close()
        run("ip", "link", "delete", self.name, status=None)
        run("umount", "-R", self.root, status=None)
        self.disk.done()
        shutil.rmtree(self.folder)
