#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade rig` from the built packages, as an ordinary user of a clean Debian 13 without a route out. Needs root.

usage: whole.py cluster|updates|secure-update|rehearsal|firmware"""
import json
import os
import re
import select
import shutil
import socket
import sys
import tempfile
from pathlib import Path

import releases
import yaml
from testrig import TOP, manual, namespace, tally, versions, wait
from testrig.commands import run

sys.path += [str(TOP / name) for name in ("tests/qemu", "tests/serve")]
import laptop  # noqa: E402
import slot_images  # noqa: E402
import storage_servers  # noqa: E402
from stage import processes, tree  # noqa: E402

INSTALL = manual.commands("rig.md")[0]
RIG, REAL, HOURS = ".promenade/rigs/default", "192.0.2.80", 3 * 3600
SERVER = "198.19.251.1"
# The flannel image that is built here has BusyBox.
PODS = {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "hello"}, "spec": {
    "selector": {"matchLabels": {"app": "hello"}}, "template": {"metadata": {"labels": {"app": "hello"}}, "spec": {"containers": [
        {"name": "web", "image": versions.FLANNEL, "command": ["busybox", "httpd", "-f", "-h", "/etc"]}]}}}}


class User(laptop.Laptop):
    def __init__(self, work):
        self.cache, self.version = releases.prepare()
        super().__init__(laptop.clean_tree(), work, lambda text: print(text, flush=True))
        self.type("sudo apt install ./promenade_*.deb ./promenade-node-os_*.deb", input="y\n")
        self.type(INSTALL, input="y\n")

    def give(self, source, name):
        shutil.copytree(source, self.home / name)
        run("chown", "-R", "1000:1000", self.home)

    def rig(self, words, **more):
        return self.type(f"promenade rig {words}", timeout=HOURS, **more)

    def kubectl(self, words, **more):
        return self.run(f"{RIG}/bin/kubectl --kubeconfig {RIG}/kubeconfig --cache-dir .cache/kubectl {words}", **more)

    def vms(self):
        return {vm["name"]: vm for vm in json.loads(self.run("promenade rig list --json"))[0]["vms"]}

    def list_files(self):
        return {path for name in ("home", "tmp", "var/tmp", "run") for path in (self.root / name).rglob("*") if ".cache" not in path.parts}

    def pods(self):
        return {pod["spec"].get("nodeName"): pod for pod in json.loads(self.kubectl("get pods -ojson"))["items"]}

    def pod_answers_on(self, node):
        """From the pod on the first control plane, across the pod network."""
        pods = self.pods()
        if not (address := pods.get(node, {}).get("status", {}).get("podIP")):
            return False
        said = self.kubectl(f"exec {pods['cp-1']['metadata']['name']} -- busybox timeout 10 wget -qO- http://{address}/hostname", status=None)
        return said.strip() == pods[node]["metadata"]["name"]


def change_while_running(user):
    def state():
        return ([node["status"]["nodeInfo"]["bootID"] for node in json.loads(user.kubectl("get nodes -ojson"))["items"]],
                {pod["metadata"]["uid"]: pod["status"]["containerStatuses"][0]["restartCount"] for pod in user.pods().values()})

    def has_arrived():
        limits = user.kubectl("get nodes -ojsonpath={.items[*].status.allocatable.pods}", status=None).split()
        return limits == ["150", "150"] and not json.loads(user.kubectl("get -n kube-system configmap promenade-turns -ojson")).get("data")

    before, path = state(), user.home / RIG / "lab.yaml"
    file = yaml.safe_load(path.read_text())
    node = file["defaults"].setdefault("node", {})
    node["sysctl"] = {"vm.max_map_count": 262144}
    node.setdefault("kubelet", {}).update(config={"maxPods": 150}, labels={"rack": "a"})
    path.write_text(yaml.safe_dump(file))
    wait.until("both nodes have the change", has_arrived, 900, pause=15)
    for pod in user.pods().values():
        assert user.kubectl(f"exec {pod['metadata']['name']} -- busybox cat /proc/sys/vm/max_map_count").strip() == "262144"
    assert user.kubectl("get nodes -l rack=a -oname").split() == ["node/cp-1", "node/worker-1"] and state() == before


def mount_volumes(user):
    """The servers are on the boot server's address, in the rig's network."""
    inside = next(pid for pid, name in processes().items() if name == "dnsmasq")
    servers = storage_servers.Servers(user.root.parent / "servers", ("nsenter", f"--net=/proc/{inside}/ns/net"))
    volumes = {"iscsi": {"targetPortal": SERVER, "iqn": storage_servers.TARGET, "lun": 1, "fsType": "ext4"},
               "nfs": {"server": SERVER, "path": storage_servers.EXPORT}}
    user.kubectl("apply -f -", input=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "volumes"}, "spec": {
        "nodeName": "worker-1", "restartPolicy": "Never", "volumes": [{"name": kind, kind: source} for kind, source in volumes.items()],
        "containers": [{"name": "writer", "image": versions.FLANNEL, "command": ["busybox", "sh", "-c", "echo data >/iscsi/file; echo data >/nfs/file"],
                        "volumeMounts": [{"name": kind, "mountPath": f"/{kind}"} for kind in volumes]}]}}))
    wait.until(lambda: user.kubectl("describe pod volumes"), lambda: servers.read_nfs("file") == servers.read_iscsi("file") == "data\n", 600, pause=5)
    user.kubectl("delete pod volumes")
    wait.until("the node logs out", lambda: "Initiator:" not in servers.tgtadm("--mode target --op show"), 120, pause=2)
    servers.stop()


def cluster(user):
    user.give(user.cache, ".cache/promenade/rig")
    before = user.list_files(), processes(), socket.if_nameindex()
    assert "The cluster is ready" in user.rig(f"up --workers 1 --no-internet --version {user.version}")
    assert re.findall(r"(\S+) +Ready", user.kubectl("get nodes")) == ["cp-1", "worker-1"]
    user.kubectl("apply -f -", input=json.dumps(PODS))
    for node in ("cp-1", "worker-1"):
        wait.until(f"the pod on {node} answers", lambda node=node: user.pod_answers_on(node), 1800, pause=15)
    boot = "get node worker-1 -ojsonpath={.status.nodeInfo.bootID}"
    first_boot = user.kubectl(boot)
    change_while_running(user)
    mount_volumes(user)
    # flannel's CNI plugin does not flush its record of a pod, and can never delete a pod whose record is empty.
    user.kubectl(f"exec {user.pods()['worker-1']['metadata']['name']} -- busybox sync")
    user.rig("power off worker-1")
    assert not user.pod_answers_on("worker-1") and user.vms()["worker-1"]["power"] == "off"
    user.rig("power on worker-1")
    user.rig("up")
    assert user.kubectl(boot) != first_boot, "`up` has waited for this boot"
    wait.until("the worker's pod answers again", lambda: user.pod_answers_on("worker-1"), 1800, pause=15)
    user.rig("cable off worker-1")
    assert not user.pod_answers_on("worker-1")
    user.rig("cable on worker-1")
    wait.until("the worker's pod answers with its cable", lambda: user.pod_answers_on("worker-1"), 600, pause=5)
    user.rig("down")
    wait.until(lambda: f"nothing is left: {user.list_files() - before[0]} {processes()}",
               lambda: (user.list_files(), processes(), socket.if_nameindex()) == before, 10)


class Update:
    """One save that needs a boot, on a rig of one VM."""

    def __init__(self, user, edit):
        self.user, self.site = user, user.home / RIG / "lab"
        self.paths = user.home / RIG / "logs/cp-1/console.log", self.site / "serve/machines.jsonl"
        self.starts = [path.stat().st_size for path in self.paths]
        path = user.home / RIG / "lab.yaml"
        file = yaml.safe_load(path.read_text())
        edit(file)
        path.write_text(yaml.safe_dump(file))

    def read(self):
        """What the console and the boot server's log have said since the save."""
        return [path.read_bytes()[start:].decode(errors="replace") for path, start in zip(self.paths, self.starts, strict=True)]

    def await_text(self, text):
        wait.until(lambda: f"'{text}' in {[one[-3000:] for one in self.read()]}", lambda: text in "".join(self.read()), 1800, pause=0.5)

    def finish(self, what):
        """Returns the number of firmware boots, and the log."""
        wait.until(lambda: self.read()[1][-3000:], lambda: re.search("released the reboot lock|keeps the reboot lock", self.read()[1]), 3600, pause=5)
        console, log = self.read()
        before, _, after = log.partition("has the reboot lock")
        downloads = r'"GET","uri":"/(artifacts/[^"]*|[^"]*(?=\?pinned"))'
        assert "released the reboot lock" in after and "has the reboot lock" not in after and "/host/" not in log, log[-3000:]
        assert not re.findall(downloads, after), "downloads after the lock"
        size = sum(next(path for path in (self.site / name, self.site / "serve/www" / name) if path.exists()).stat().st_size
                   for name in re.findall(downloads, before))
        boots = len(re.findall(r"SeaBIOS \(version|BdsDxe: starting", console))
        print(f"{what}: {boots} firmware boot(s), {size / 1e6:.0f} MB", flush=True)
        return boots, log


def name_image(user, name):
    """Builds another OS image, and returns the edit that serves it."""
    def edit(file):
        file["serve"].pop("nodeOS", None)
        file["serve"]["image"] = f"/{laptop.HOME}/{name}.raw.zst"
    slot_images.compress(user.home, slot_images.make(user.home / f"{name}.raw", marks_loaders=False))
    return edit


def read_on_node(user, paths):
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "reader"}, "spec": {
        "hostNetwork": True, "hostPID": True, "restartPolicy": "Never", "tolerations": [{"operator": "Exists"}],
        "containers": [{"name": "reader", "image": versions.FLANNEL, "command": ["busybox", "sh", "-c", f"busybox cat {paths}"]}]}}
    user.kubectl("apply -f -", input=json.dumps(pod))
    wait.until(lambda: user.kubectl("describe pod reader"), lambda: user.pods()["cp-1"]["status"]["phase"] == "Succeeded", 600, pause=5)
    text = user.kubectl("logs reader")
    user.kubectl("delete pod reader")
    return text


def updates(user):
    """With the disk first in the boot order. The cable stands for a NIC that works only after the firmware has reset it."""
    user.give(user.cache, ".cache/promenade/rig")
    user.rig(f"up --boot-order disk --disks 20,5 --no-internet --version {user.version}")
    boots, log = Update(user, name_image(user, "second")).finish("an OS update")
    assert boots == 0 and "works with its new OS" in log

    def tune(file):
        file["defaults"]["os"].update(cmdline="hugepages=8", disks=[{"mount": "/var/mnt/data"}])
        file["defaults"]["network"] = {"ethernets": {"boot": {"dhcp4": True, "mtu": 1400}}}
    boots, log = Update(user, tune).finish("kernel parameters, the network and a disk")
    assert boots == 0 and "works with its new kernel parameters" in log
    found = read_on_node(user, "/proc/sys/vm/nr_hugepages /sys/class/net/e*/mtu /proc/1/mounts")
    assert found.split()[:2] == ["8", "1400"] and " /var/mnt/data ext4 " in found, found

    update = Update(user, name_image(user, "third"))
    update.await_text("it reboots by kexec")
    user.rig("cable off cp-1")
    update.await_text("SeaBIOS")
    user.rig("cable on cp-1")
    boots, log = update.finish("an OS update with a NIC that is dead after kexec")
    assert boots == 2 and "works with its new OS" in log and "kexec has failed here" in log
    assert re.search("tries again through its firmware(.|\n)*the firmware starts the trial", update.read()[0])
    user.rig("down")


def install_secure_boot(user):
    """With the command that the rig names."""
    user.type(re.search("sudo apt .*", user.rig("up --firmware secure-boot", status=1))[0], input="y\n")


def secure_update(user):
    """The role is not signed, so GRUB starts the netboot image. That image's kernel accepts the OS's signed kernel."""
    user.give(user.cache, ".cache/promenade/rig")
    install_secure_boot(user)
    user.rig(f"up --firmware secure-boot --boot-order disk --no-internet --version {user.version}")
    boots, log = Update(user, name_image(user, "second")).finish("an OS update under Secure Boot")
    assert boots == 1 and "Secure Boot is on" in log and "works with its new OS" in log and "/grub/grub.cfg" not in log
    user.rig("down")


def rehearsal(user):
    """The addresses of the real site answer on this host, which the rig's boot server can reach."""
    run("ip", "address", "add", f"{REAL}/32", "dev", "lo")
    user.give(user.cache, "real/lab/artifacts")
    (user.home / "real/hello.yaml").write_text(json.dumps(PODS))
    (user.home / "real/lab.yaml").write_text(json.dumps({
        "version": user.version, "serve": {"nodeOS": True}, "backup": {"url": f"https://{REAL}/backups/"}, "manifests": [{"file": "hello.yaml"}],
        "machines": [{"name": "r1", "role": "control-plane", "advertiseAddress": "10.0.0.11", "match": {"serial": "A"},
                      "bmc": {"url": f"https://{REAL}"}}]}))
    before = tree(user.home / "real")
    with socket.create_server((REAL, 443)) as real:
        user.rig("up --like real/lab.yaml")
        wait.until("the site's add-on runs", lambda: user.pod_answers_on("cp-1"), 1800, pause=15)
        said = user.kubectl(f"exec daemonset/hello -- busybox sh -c 'busybox timeout 10 nc {REAL} 443 </dev/null; echo status $?'", status=None)
        assert re.search("status [1-9]", said) and not select.select([real], [], [], 0)[0], said
    assert REAL not in (user.home / RIG / "lab/roles/cp-1.yaml").read_text()
    user.rig("down")
    assert tree(user.home / "real") == before


def firmware(user):
    """As far as the installation, which the netboot kernel reaches only through the whole chain."""
    user.give(user.cache, ".cache/promenade/rig")
    install_secure_boot(user)
    for flags in ("uefi --boot-order disk --disks 20,5", "secure-boot"):
        user.rig(f"up --no-wait --no-internet --version {user.version} --firmware {flags}")
        wait.until(lambda: f"the installation: {user.vms()}", lambda: "step=install" in user.run("promenade rig console cp-1"), 1200, pause=5)
        assert ("shimx64.efi" in user.run("promenade rig console cp-1")) == (flags == "secure-boot")
        user.rig("down")


def main():
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    tally.require(os.geteuid() == 0, "the clean tree needs root")
    if not namespace.is_entered():
        with tempfile.TemporaryDirectory(prefix="rig-", dir="/var/tmp") as work:
            sys.exit(os.spawnvpe(os.P_WAIT, "unshare", [*namespace.new("net", "mount", "proc"), sys.executable, "-B", *sys.argv[:2], work],
                                 {**os.environ, namespace.ENTERED: namespace.PROGRAM}))
    namespace.enter("net")
    cases = {"cluster": cluster, "updates": updates, "secure-update": secure_update, "rehearsal": rehearsal, "firmware": firmware}
    work, case = Path(sys.argv[2]), cases[sys.argv[1]]
    user = User(work)
    tally.call(sys.argv[1], case, user)
    if (user.home / RIG / "logs").exists():
        shutil.copytree(user.home / RIG / "logs", laptop.reset(TOP / f"build/qemu/rig-{sys.argv[1]}"), dirs_exist_ok=True)
    tally.finish()


if __name__ == "__main__":
    main()
