#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A control plane that 77ea51b0 has installed on a mirror netboots once, and is then updated from its disk, under Secure Boot.

A VM ends when it reboots, so each boot() is one pass through the firmware."""
import argparse
import json
import re
import sys
import time
from pathlib import Path

import quickstart
import slot_images
from quickstart import images, laptop, machine
from testrig import TOP, tally, wait
from testrig.commands import run

sys.path += [str(TOP / name) for name in ("initramfs", "tests/cluster")]
import fleet  # noqa: E402
import newc  # noqa: E402

RELEASE = "77ea51b0"


def prepare(_):
    quickstart.CACHE.mkdir(parents=True, exist_ok=True)
    old, new = quickstart.build_releases("newest"), fleet.Release("patch", "newest")
    archives = {name: new.archive(name) for name in ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")}
    patch = {"version": f"v{new.version}", "files": {**old["files"], "/kubelet": str(new.program("kubelet"))},
             "images": {one["image"]: str(one["path"]) for one in archives.values()}}
    return {**old, "patch": patch, "accel": quickstart.accel.choose(TOP / "build/vmlinuz", quickstart.CACHE),
            **{name: run(TOP / f"tests/compat/{name}.sh", RELEASE).strip() for name in ("node_os", "agent")}}


class Story:
    def __init__(self, options, inputs, work):
        self.inputs, self.work, self.console, self.seen = inputs, work, None, 0
        self.logs, self.began = laptop.reset(TOP / "build/qemu/disk-first"), time.monotonic()
        laptop.start_network(self.logs)
        self.host = host = laptop.Laptop(inputs["tree"], work, self.show)
        self.upstream = quickstart.set_up(options, inputs, host, work)
        host.type("sudo apt install -y --no-install-recommends shim-signed grub-efi-amd64-signed")
        self.image = host.root / "usr/lib/promenade/initramfs.cpio.zst"
        self.stock = stock = self.image.read_bytes()
        self.image.write_bytes(stock + bytes(-len(stock) % 4) + newc.archive([newc.regular("init", 0o755, Path(inputs["agent"]).read_bytes())], 0))
        host.edit("^version:.*", "version: " + images.kubeadm_version(Path(inputs["files"]["/kubelet"]).parent))
        host.edit("^update: .*", "update: {everyMinutes: 1440}")
        host.edit("nodeOS: .*", "image: " + slot_images.make(host.home / "first.raw", slot_mib=1800, source=inputs["node_os"], marks_loaders=False)
                  + "\n  secureBoot: true")
        host.edit("^    install:$", "    install:\n      trialSeconds: 3600\n      mirror: true")
        host.edit(r"^machines:.*", f"machines: [{{name: one, role: control-plane, advertiseAddress: {laptop.SERVER}, match: {{mac: '{machine.DEFAULT_MAC}'}}}}]")
        for name in "ab":
            run("truncate", "-s", "8G", work / name)
        self.terminal = host.serve(quickstart.SET_UP[-1])

    def show(self, line):
        print(f"{time.monotonic() - self.began:5.0f} {line}", flush=True)

    def boot(self, netboot):
        if self.console:
            wait.until("the machine reboots", lambda: self.console.has_ended, 1800, pause=1)
            self.console.__exit__()
        speed = {"accel": "kvm"} if self.inputs["accel"] == "kvm" else {"accel": "paced", "cpus": 1}
        extra = [word for index, name in enumerate("ab") for word in (
            "-drive", f"if=none,id={name},file={self.work / name},format=raw,cache=unsafe,discard=unmap,detect-zeroes=unmap",
            "-device", f"virtio-blk-pci,drive={name},serial=disk-{name},addr={0x11 + index:x}" + ("" if netboot else f",bootindex={index}"))]
        self.console = laptop.Server(self.logs, lambda line: self.show(f"    console: {line}"), firmware="uefi", secure_boot="ms", memory_mib=4096,
                                     sets_boot_order=netboot, extra=extra, **speed).__enter__()

    def log(self):
        return (self.host.home / "lab/serve/machines.jsonl").read_text()[self.seen:]

    def await_log(self, *patterns):
        for pattern in patterns:
            wait.until(pattern, lambda pattern=pattern: re.search(pattern, self.log()), 3600, pause=3)

    def save(self, *edits):
        self.seen += len(self.log())
        self.terminal.text = ""
        self.host.edit(*edits)
        self.terminal.says("its roles are served", 900)

    def node(self):
        return json.loads(self.host.run("sudo lab/kubectl get --raw /api/v1/nodes/one"))

    def case_the_release_installs(self):
        self.boot(netboot=True)
        self.host.answer(quickstart.read_code(self.terminal, self.console))
        self.terminal.says("The cluster is up", unless="HELD")
        self.uid = self.node()["metadata"]["uid"]

    def case_one_netboot_brings_this_release(self):
        self.image.write_bytes(self.stock)
        self.save("^update: .*", "update: {onChange: true, generation: 1}")
        self.host.ssh("systemctl start --no-block promenade-update")  # as its timer does
        self.boot(netboot=True)
        self.await_log("released the reboot lock")
        assert "promenade.unverified" in self.host.ssh("cat /etc/promenade/source/parameters")

    def case_a_version_and_an_os_share_one_turn(self):
        """The image starts from the disk. Its kexec into the trial leaves the NIC dead, so GRUB starts the trial once more."""
        patch = self.inputs["patch"]
        new = patch["version"]
        self.upstream.publish(patch["files"], patch["images"])
        image = slot_images.compress(self.host.home, slot_images.make(self.host.home / "second.raw", marks_loaders=False))
        self.save("^version:.*", f"version: {new}", "^  image: .*", f"  image: {image}")
        self.boot(netboot=False)
        self.console.says("step=boot state=done", 1800, "state=failed")
        self.console.vm.qmp("set_link", name="n0", up=False)
        self.boot(netboot=False)
        self.await_log("works with its new OS", "released the reboot lock", f"this machine is on Kubernetes {new[1:]}", "kexec has failed here")
        before, _, after = self.log().partition("has the reboot lock")
        assert "Secure Boot is on" in before and "has the reboot lock" not in after and "/grub/grub.cfg" not in after
        assert not (late := re.findall(r'"GET","uri":"(/artifacts/[^"]*|[^"]*pinned)"', after)), f"downloads after the lock: {late}"
        assert re.search(r"^secondBOOT_IMAGE=.*gpt4.*\n.*\[integrity\]", self.host.ssh("cat /usr/lib/variant /proc/cmdline /sys/kernel/security/lockdown"))
        node = self.node()
        assert (node["metadata"]["uid"], node["status"]["nodeInfo"]["kubeletVersion"], node["spec"].get("unschedulable")) == (self.uid, new, None)

    def case_the_downloads_are_removed_and_the_operator_can_ask_for_kexec(self):
        wait.until("the downloads are gone", lambda: "next-boot" not in self.host.ssh("ls /var/lib/promenade"), 600, pause=10)
        assert "no-kexec" in self.host.ssh("ls /var/lib/promenade")
        assert "no-kexec" not in self.host.ssh("promenade update --retry; ls /var/lib/promenade")


def follow(options, inputs, work):
    tally.call_in_order(Story(options, inputs, work), [case for case in vars(Story) if case.startswith("case_")])


if __name__ == "__main__":
    sys.exit(quickstart.main(argparse.ArgumentParser(description=__doc__), follow, prepare))
