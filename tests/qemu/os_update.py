#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A control plane with etcd on a data disk updates its OS after one changed line, and rolls back an OS whose node is never Ready."""
import argparse
import base64
import json
import re
import sys
import time
from pathlib import Path

import quickstart
import slot_images
from quickstart import laptop, machine
from testrig import TOP, tally, wait
from testrig.commands import run

POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "writer"}, "spec": {
    "hostNetwork": True, "volumes": [{"name": "data", "hostPath": {"path": "/var/volume", "type": "DirectoryOrCreate"}}],
    "terminationGracePeriodSeconds": 1,
    "containers": [{"name": "writer", "image": "busybox:1.37", "imagePullPolicy": "Never", "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                    "command": ["sh", "-c", "echo start >>/data/log; exec busybox sleep 99999"]}]}}


def prepare(_):
    """The Kubernetes of the cluster suites, so that no second version is built."""
    quickstart.CACHE.mkdir(parents=True, exist_ok=True)
    return {**quickstart.build_releases("newest"), "busybox": quickstart.build_busybox(),
            "accel": quickstart.accel.choose(TOP / "build/vmlinuz", quickstart.CACHE)}


class Story:
    def __init__(self, options, inputs, work):
        self.inputs, self.work, self.console, self.identity = inputs, work, None, None
        self.logs, self.began = laptop.reset(TOP / "build/qemu/os-update"), time.monotonic()
        laptop.start_network(self.logs)
        self.host = host = laptop.Laptop(inputs["tree"], work, self.show)
        quickstart.set_up(options, inputs, host, work)
        host.edit("^version:.*", "version: " + quickstart.images.kubeadm_version(Path(inputs["files"]["/kubelet"]).parent))
        host.edit("^update: .*", "update: {everyMinutes: 1440}")
        host.edit("^    install:$", "    disks: [{disk: {maxGiB: 8}, mount: /var/lib/etcd}]\n    install:\n      trialSeconds: 3600")
        host.edit(r"^machines:.*", f"machines: [{{name: one, role: control-plane, advertiseAddress: {laptop.SERVER}, match: {{mac: '{machine.DEFAULT_MAC}'}}}}]")
        for name, size in (("os", "32G"), ("etcd", "4G")):
            run("truncate", "-s", size, work / name)
        self.terminal = host.serve(quickstart.SET_UP[-1])

    def show(self, line):
        print(f"{time.monotonic() - self.began:5.0f} {line}", flush=True)

    def boot(self):
        if self.console:
            wait.until("the machine reboots", lambda: self.console.has_ended, 2400, pause=1)
            self.console.__exit__()
        speed = {"accel": "kvm"} if self.inputs["accel"] == "kvm" else {"accel": "paced", "cpus": 1}
        self.console = laptop.Server(self.logs, lambda line: self.show(f"    console: {line}"), disk=f"{self.work}/os", memory_mib=4096,
                                     extra=["-drive", f"if=virtio,file={self.work}/etcd,format=raw,cache=unsafe"], **speed).__enter__()

    def get(self, path):
        def ask():
            return self.host.run(f"sudo lab/kubectl get --raw /api/v1/{path}", status=None)
        wait.until(ask, lambda: ask().startswith("{"), 900, pause=10)
        return json.loads(ask())

    def read_identity(self):
        node = self.get("nodes/one")
        assert not node["spec"].get("unschedulable"), node
        return (node["metadata"]["uid"], node["status"]["nodeInfo"]["machineID"], self.get("namespaces/default/secrets/kept")["data"],
                self.host.ssh("findmnt -no UUID /var/lib/etcd; sha256sum /etc/kubernetes/pki/etcd/peer.key"))

    def await_starts(self, count):
        wait.until("the pod has written", lambda: self.host.ssh("cat /var/volume/log", status=None).count("start\n") >= count, 1200, pause=20)

    def change_image(self, name, files=None):
        slot_images.serve(self.host, self.terminal, name, files)
        self.host.ssh("systemctl start --no-block promenade-update")  # as its timer does
        self.boot()
        self.console.says("kexec into .* on trial", unless="state=failed")

    def case_install(self):
        self.boot()
        self.host.answer(quickstart.read_code(self.terminal, self.console))
        self.terminal.says("The cluster is up", unless="HELD")
        self.host.ssh("base64 -d | ctr -n k8s.io images import -", input=base64.b64encode(Path(self.inputs["busybox"]).read_bytes()).decode())
        self.host.ssh("cat >/etc/kubernetes/manifests/writer.yaml", input=json.dumps(POD))
        self.host.type("sudo lab/kubectl create secret generic kept --from-literal=key=value")
        self.await_starts(1)
        self.identity = self.read_identity()

    def case_update(self):
        self.host.ssh("echo edited >/etc/motd")
        self.change_image("second")
        self.await_journal(r"OS update removes the edits in /etc/motd\\\"(.|\n)*has the reboot lock(.|\n)*works with its new OS(.|\n)*released the reboot lock")
        assert self.host.ssh("cat /usr/lib/variant") == "second"
        assert self.read_identity() == self.identity
        self.await_starts(2)

    def case_power_button(self):
        """The pod has a hook, and needs time to stop."""
        pod = json.loads(json.dumps(POD))
        pod["metadata"]["name"], pod["spec"]["terminationGracePeriodSeconds"] = "slow", 60
        pod["spec"]["containers"][0].update(
            command=["sh", "-c", "trap 'busybox sleep 5; echo stop >>/data/slow; exit' TERM; echo start >>/data/slow; busybox sleep 99999 & wait"],
            lifecycle={"preStop": {"exec": {"command": ["sh", "-c", "echo hook >>/data/slow"]}}})
        self.host.type("sudo lab/kubectl apply -f -", input=json.dumps(pod))
        wait.until("the pod runs", lambda: self.get("namespaces/default/pods/slow")["status"]["phase"] == "Running", 600, pause=5)
        uid = self.get("namespaces/default/pods/slow")["metadata"]["uid"]
        self.console.vm.qmp("system_powerdown")
        self.console.says("Power down", 900)
        self.boot()
        wait.until(lambda: self.host.ssh("cat /var/volume/slow", status=None),
                   lambda: self.host.ssh("cat /var/volume/slow", status=None) == "start\nhook\nstop\nstart\n", 1200, pause=20)
        pods = self.get("pods")["items"]
        assert uid in [one["metadata"]["uid"] for one in pods] and not [one for one in pods if one["status"]["phase"] in ("Failed", "Succeeded")], pods
        self.host.type("sudo lab/kubectl delete pod slow")

    def await_journal(self, pattern):
        log = self.host.home / "lab/serve/machines.jsonl"
        wait.until(pattern, lambda: re.search(pattern, log.read_text()), 3600, pause=5)

    def case_never_ready(self):
        self.host.edit("trialSeconds: .*", "trialSeconds: 120")
        self.change_image("broken", slot_images.NO_KUBELET)
        self.boot()
        self.await_journal("rolled back the update.*not Ready after 120 s(.|\n)*keeps the reboot lock until its role changes")
        assert self.host.ssh("cat /usr/lib/variant") == "second"
        assert self.read_identity() == self.identity
        said = self.host.ssh("promenade update; promenade status", status=None)
        assert "no other machine follows: change the image" in said, said

    def power_cycle(self, **more):
        self.host.ssh("sync")
        self.console.__exit__()
        self.console = laptop.Server(self.logs, lambda line: self.show(f"    console: {line}"), disk=f"{self.work}/os", cpus=1,
                                     accel=self.inputs["accel"], **more).__enter__()

    def case_missing_data_disk(self):
        self.power_cycle(sets_boot_order=False)
        self.host.await_ssh()
        said = self.host.ssh("timeout 40 systemctl start kubelet containerd; systemctl is-active kubelet containerd; touch /var/lib/etcd/file 2>&1", status=None)
        assert re.search("inactive\ninactive\n.*not permitted", said), said

    def case_replaced_data_disk(self):
        run("truncate", "-s", "4G", self.work / "blank")
        self.power_cycle(extra=["-drive", f"if=virtio,file={self.work}/blank,format=raw"])
        self.console.says("step=disks state=done", 600, "state=failed")
        self.console.says("etcd's data is not in '/var/lib/etcd'", 300, "state=switch")


def follow(options, inputs, work):
    tally.call_in_order(Story(options, inputs, work), [case for case in vars(Story) if case.startswith("case_")])


if __name__ == "__main__":
    sys.exit(quickstart.main(argparse.ArgumentParser(description=__doc__), follow, prepare))
