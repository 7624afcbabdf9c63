#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""An arm64 VM goes from UEFI PXE and a blank disk to a Ready worker. Its control plane is x86-64, and runs in namespaces.
The cluster file names no architecture. Needs root."""
import json
import pathlib
import tempfile

import parts
import yaml
from testrig import TOP, namespace, tally, wait
from testrig.commands import run

# isort: split
import images
import laptop
import machine
from cloud_lab import CONTROL_PLANE, Cloud, Instance

IMAGE = "mirror.example/busybox:1"
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "uname"}, "spec": {
    "nodeSelector": {"kubernetes.io/arch": "arm64"}, "containers": [
        {"name": "uname", "image": IMAGE, "command": ["/busybox", "sh", "-c", "/busybox uname -m; exec /busybox sleep 9999"]}]}}
NETWORK = {"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "ipam": {"type": "host-local", "subnet": "10.244.9.0/24"}}]}


def publish(cloud):
    work, usr = cloud.work, parts.debian() / "usr"
    run("tar", "-C", usr, "-cf", work / "containerd-arm64.tar", "bin/containerd", "bin/ctr", "bin/containerd-shim-runc-v2")
    run("tar", "-C", usr / "lib/cni", "-cf", work / "cni-arm64.tar", "bridge", "host-local", "loopback")
    files = {"arm64/kubelet": parts.kubelet(), r"arm64/runc\.": usr / "sbin/runc", "containerd-static.*arm64": work / "containerd-arm64.tar",
             "cni-plugins.*arm64": work / "cni-arm64.tar"}
    archives = {images.image_names(cloud.programs)["pause"]: work / "pause.tar", IMAGE: work / "busybox.tar"}
    image = images.Image({"busybox": "busybox"}, ["/busybox", "sleep", "99999"], arch="arm64")
    for name, path in archives.items():
        images.archive(path, name, image, images.layer(image, (parts.BUILD / "kernel").joinpath), "none")
    cloud.upstream.publish({**files, **cloud.upstream.files}, archives, "arm64")


class Story:
    def __init__(self, cloud):
        self.cloud, self.logs = cloud, laptop.reset(TOP / "build/qemu/arm64-cluster")
        publish(cloud)
        for words in ("tuntap add m0 mode tap", "link set m0 master br0 up"):
            run("ip", *words.split())
        run("truncate", "-s", "20G", cloud.work / "disk")
        file = cloud.file
        file["serve"] = {"nodeOS": True, "dhcp": {"range": "10.88.0.100-10.88.0.100"}, "cmdline": "quiet mitigations=off norandmaps", "sources": {
            "containerd": "https://mirror.example/containerd-static-2.1.0-linux-amd64.tar.gz", "runc": "https://mirror.example/amd64/runc.amd64"}}
        file["machines"][0].update(file.pop("defaults"), advertiseAddress=CONTROL_PLANE)
        file["machines"].append({"name": "arm-01", "match": {"mac": machine.DEFAULT_MAC}, "cni": {"config": {"name": "10-pods.conflist", "content": json.dumps(NETWORK)}}})
        # On an emulated CPU, udev may need more than systemd's 90 seconds to find /var.
        file["machines"][-1]["node"] = {"files": [{"path": "/etc/systemd/system.conf.d/slow.conf", "content": "[Manager]\nDefaultDeviceTimeoutSec=600\n"}]}
        file["manifests"] = [{"file": "pod.yaml"}]
        (cloud.work / "pod.yaml").write_text(yaml.safe_dump(POD))
        cloud.save()

    def case_the_control_plane(self):
        first = Instance(self.cloud, 11, self.cloud.user_data("cp-01"))
        self.cloud.serve()
        self.cloud.release(first.start())
        assert first.await_ready("cp-01")["status"]["nodeInfo"]["architecture"] == "amd64"

    def boot(self, name, **more):
        return laptop.Server(self.logs / name, lambda line: print(f"    console: {line}", flush=True), **parts.hardware(self.cloud.work / "disk", memory_mib=3072, **more))

    def case_the_worker_runs_a_pod(self):
        kubectl = self.cloud.kubectl
        with self.boot("install") as console:
            try:
                console.says("state=switch", 1500, "state=held")
                wait.until(lambda: kubectl("describe", "pod/uname", "node/arm-01", status=None), lambda: kubectl("logs", "uname", status=None) == "aarch64\n", 900, pause=10)
            finally:
                print((self.cloud.work / "serve.log").read_text())
            kubectl("wait", "--for=condition=Ready", "--timeout=200s", "node/arm-01")
            print(kubectl("get", "nodes,pods", "-owide"))
            assert self.cloud.node("arm-01")["status"]["nodeInfo"]["architecture"] == "arm64"

    def case_the_disk_boots_with_secure_boot(self):
        def boot_id():
            return self.cloud.node("arm-01")["status"]["nodeInfo"]["bootID"]
        before = boot_id()
        with self.boot("disk", secure_boot="ms") as console:
            console.says("Promenade node OS", 300)
            wait.until("kubelet reports the new boot", lambda: boot_id() != before, 900, pause=10)


def main():
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory(prefix="arm64-", dir="/var/tmp") as work:
        cloud = Cloud(pathlib.Path(work))
        try:
            tally.call_in_order(Story(cloud), [name for name in vars(Story) if name.startswith("case_")])
        finally:
            cloud.close()
    tally.finish()


if __name__ == "__main__":
    main()
