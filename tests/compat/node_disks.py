# SPDX-License-Identifier: MIT
"""The disks of a machine that a release has netbooted: a small OS that is built like the node OS, after one update that
worked and one that was rolled back; a data disk; and a raw disk. This build netboots them on loop devices."""
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import sys

import disks
from stage import WORK, until
from testrig import TOP, netboot, os_tree
from testrig.commands import run

sys.path.insert(0, str(TOP / "qemu"))  # tests/serve also has a module `artifacts`
import small_os  # noqa: E402

SIZES_MIB = {"os": 360, "data": 24, "raw": 32}
SLOT_A, SLOT_B, VAR = 3, 4, 5
MOUNT = "/var/lib/etcd"
ROLE = {"apiVersion": "promenade/v1", "kind": "Role", "name": "node-1", "node": {"installAgent": True},
        "os": {"pivot": "switch-root", "disks": [{"disk": {"pick": "smallest"}, "mount": MOUNT}, {"filesystem": "raw"}],
               "install": {"disk": {"serial": "S-vda"}, "trialSeconds": 10}}}
SETTLES = {"boot.sh": "online; promenade settle"}
IDENTITY = ("etc/machine-id", "etc/hostname", "etc/ssh/ssh_host_ed25519_key")


class Node:
    def __init__(self, stack, agent):
        self.servers = netboot.Servers("/run/servers")
        stack.callback(self.servers.stop)
        self.servers.start()
        self.disks = []
        for name, mib in SIZES_MIB.items():
            self.disks.append(disks.Disk(WORK / f"{name}.raw", mib))
            stack.callback(run, "losetup", "--detach", self.disks[-1].loop)
            self.disks[-1].reread()
        self.os, self.data, self.raw = self.disks
        self.machine = disks.Machine(self.servers, *self.disks)
        self.machine.agent = str(agent)
        stack.callback(self.machine.done)

    def offer(self, variant, role=ROLE):
        """Serves a new image, and returns a copy of the role that asks for it."""
        image, role = small_os.make(variant), json.loads(json.dumps(role))
        pathlib.Path(self.servers.files, variant).write_bytes(image)
        role["os"]["install"]["image"] = {"url": f"{self.servers.base}/{variant}", "sha256": hashlib.sha256(image).hexdigest()}
        return role

    def boot(self, role, pattern):
        pathlib.Path(self.servers.files, "role.yaml").write_text(json.dumps(role))
        boot = self.machine.boot().finish(120)
        until(lambda: all(disk.is_free() for disk in self.disks), "the disks are unmounted")
        assert re.search(pattern, boot.console, re.S), f"no /{pattern}/ in:\n{boot.console[-6000:]}"

    def put(self, number, files):
        with self.os.mounted(number) as top:
            os_tree.write(top, files)

    def read(self, number, *names):
        with self.os.mounted(number) as top:
            return {name: (top / name).read_text() for name in names}

    def data_disk(self):
        with self.data.mounted(None) as top:
            files = {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if path.is_file()}
        return {"uuid": run("blkid", "-p", "-sUUID", "-ovalue", self.data.loop).strip(), "files": files}

    def stored(self, slot):
        """What an update must not change."""
        return {"root": self.read(slot, *IDENTITY, "etc/fstab", "etc/promenade/disks"), "var": self.read(VAR, "kept"),
                "partitions": [part["uuid"] for part in self.os.table()["partitions"]]}

    def shrink(self):
        """Deletes the programs and the modules directory of this host's kernel, and discards their blocks."""
        for number in (SLOT_A, SLOT_B, VAR):
            with self.os.mounted(number) as top:
                shutil.rmtree(top / "usr/lib/modules", ignore_errors=True)
                for path in list(top.rglob("*")):
                    if not path.is_symlink() and path.is_file() and path.read_bytes().startswith(b"\x7fELF"):
                        path.unlink()
            with self.os.mounted(number) as top:
                run("fstrim", top)


def require_same(what, found, wanted):
    assert found == wanted, f"{what}: found {found}, wanted {wanted}"


def record(tree):
    with contextlib.ExitStack() as stack:
        node = Node(stack, tree / "build/promenade")
        node.boot(node.offer("one"), "running one")
        node.put(SLOT_A, {IDENTITY[-1]: "the host key\n"})
        node.put(VAR, {**SETTLES, "kept": "on /var\n"})
        with node.data.mounted(None) as top:
            os_tree.write(top, {"member/db": "on the data disk\n"})
        node.boot(node.offer("two"), "running two.*works with its new OS")
        node.put(VAR, {"boot.sh": "promenade settle"})  # without a network, the next trial fails
        role = node.offer("three")
        node.boot(role, "running three.*reboots into its previous OS")
        node.boot(role, "running two")
        node.shrink()
        return {"role": role, "slot state": node.os.slot_state(), "stored": node.stored(SLOT_B), "data disk": node.data_disk()}


def check(expected):
    role, state, data = expected["role"], expected["slot state"], expected["data disk"]
    # The first boot migrates the name of /var, whose UUID every machine of these releases shares.
    root = expected["stored"]["root"]
    root["etc/fstab"] = root["etc/fstab"].replace(f"UUID={small_os.node_disk.VAR_UUID} /var ", f"/dev/disk/by-installation/{state['id']}-var /var ")
    with contextlib.ExitStack() as stack:
        node = Node(stack, netboot.AGENTS["loop"])  # PID 1 must be the static binary
        with node.os.mounted(SLOT_B) as top:
            small_os.add_programs(top)
            os_tree.write(top, {path: text for path, text in netboot.TREE.items() if "modules" in path})
        node.put(VAR, SETTLES)

        # No image is served. Only the slot state says which slot boots, and why this role's image is not tried again.
        node.boot(role, f"keeps its OS: [^\n]*{re.escape(state['reason'][:30])}.*running two")
        require_same("the slot state", {key: node.os.slot_state().get(key) for key in state}, state)
        require_same("after a boot", node.stored(SLOT_B), expected["stored"])

        # The role's file reaches the data disk only if the agent has mounted that disk.
        role = node.offer("four", role)
        role["node"]["files"] = [{"path": f"{MOUNT}/new", "content": "mounted\n"}]
        data["files"]["new"] = "mounted\n"
        node.boot(role, "running four.*works with its new OS")
        require_same("the slot state", [node.os.slot_state()[key] for key in ("slot", "id", "image")],
                     [str(SLOT_A), state["id"], role["os"]["install"]["image"]["sha256"][:16]])
        require_same("after an update", node.stored(SLOT_A), expected["stored"])
        require_same("the data disk after an update", node.data_disk(), data)

        # A reinstallation loses all records. It recognizes its own disk by the GUID, and the data disk by the UUID.
        role["os"]["install"]["generation"] = 2
        node.boot(role, "step=install state=done.*running four")
        var = run("blkid", "-p", "-sUUID", "-ovalue", f"{node.os.loop}p{VAR}").strip()
        require_same("after a reinstallation", node.read(SLOT_A, "etc/fstab")["etc/fstab"], re.sub(r"\A\S+", f"UUID={var}", root["etc/fstab"]))
        require_same("the data disk after a reinstallation", node.data_disk(), data)
        require_same("the blocks of the raw disk", os.stat(node.raw.path).st_blocks, 0)
