# SPDX-License-Identifier: MIT
"""A running `promenade serve`, with its nginx, for the machines of fleet.py or system.py. The cluster file has update.onChange."""
import json
import re
import subprocess
import time

import fleet
import yaml
from fleet import until
from testrig import commands, os_tree

ENDPOINT = "api.lab.internal"
LOCK = "/api/v1/namespaces/kube-system/configmaps/promenade-turns"
KEYS = "root/.ssh/authorized_keys"
# $2 is the machine's serial number. Its DMI directory hides the host's.
SERIAL = """mkdir -p run/class/dmi/id run/class/net; echo "$2" >run/class/dmi/id/product_serial; mount --bind run/class sys/class"""
# The machines have no shell.
SYSTEMCTL = r"""
#include <stdio.h>
#include <string.h>
int main(int count, char **words)
{
    for (int i = 1; i < count; i++)
        if (strcmp(words[i], "show") == 0)
            return puts("LoadState=loaded\nActiveState=active") < 0;
    FILE *log = fopen("/systemctl.log", "a");
    for (int i = 1; log && i < count; i++)
        fprintf(log, "%s%c", words[i], i + 1 < count ? ' ' : '\n');
    return !log;
}
"""
# The libraries are for an agent with sanitizers.
CHROOT = """cd "$0"; mkdir -p proc sys dev run/systemd/system
mount -t proc proc proc; mount --rbind /sys sys; mount --rbind /dev dev
for libraries in /lib64 /lib/*-linux-gnu; do [ ! -d "$libraries" ] || { mkdir -p ".$libraries"; mount --bind "$libraries" ".$libraries"; }; done
exec chroot . "$@" """


def simulate_systemd(machine):
    """For a machine of fleet.py. Each call that would change something is a line of /systemctl.log."""
    (machine.root / "usr/bin").mkdir(exist_ok=True)
    commands.run("cc", "-static", "-xc", "-o", machine.root / "usr/bin/systemctl", "-", input=SYSTEMCTL)
    os_tree.write(machine.root, {"systemctl.log": "", "etc/hosts": ""})


def start_in_root(machine, *words, **more):
    """The agent restarts services only on the system that it runs in."""
    return commands.start(*machine.inside("unshare", "--mount", "sh", "-ec", CHROOT, machine.root, *words), log=machine.folder / "update.log", **more)


def ssh_key(folder, name):
    commands.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", name, "-f", folder / name)
    return (folder / f"{name}.pub").read_text().strip()


class Site:
    """`file` is the cluster file. It lists no machine at first."""

    def __init__(self, machines, agent=fleet.AGENT):
        self.fleet, self.folder, self.agent, self.process = machines, machines.folder, agent, None
        self.plan = ""
        self.path, self.log, self.directory = self.folder / "out.yaml", self.folder / "serve.log", self.folder / "out"
        self.keys = {name: ssh_key(self.folder, name) for name in ("ann", "bob", "cem")}
        self.folder.chmod(0o755)
        self.directory.chmod(0o755)
        os_tree.write(self.folder, {"image": "never booted"})
        for name in ("pki/defaults", "pki/encryption.key", "keys-issued"):  # the fleet's cluster does not encrypt
            (self.directory / name).unlink(missing_ok=True)
        self.file = {
            "version": machines.old.version, "endpoint": f"https://{ENDPOINT}:6443", "resolveEndpoint": True, "exposeCAKeys": True,
            "archives": [], "images": {"etcd": machines.old.etcd}, "update": {"onChange": True}, "encryption": False, "audit": False,
            "addons": {"flannel": False, "kubeProxy": False, "coreDNS": False}, "schedulableControlPlanes": True,
            "serve": {"link": "br0", "kernel": "image", "initramfs": "image"},
            "defaults": {"cni": {"plugins": []}, "checks": {"nic": {"broadcom": "ignore"}},
                         "os": {"install": {"image": {"url": f"http://{fleet.HUB}/os.zst", "sha256": "a" * 64},
                                            "sshKeys": [self.keys["ann"], self.keys["bob"]]}}},
            "machines": []}

    def list_machine(self, machine):
        """With what the fleet's own role for it has."""
        role, cluster = machine.role, machine.role["cluster"]
        role["node"]["kubelet"]["extraArgs"].pop("node-ip", None)
        entry = {"name": machine.name, "match": {"serial": machine.name}, "role": cluster["role"], "node": role["node"],
                 "artifacts": role["artifacts"], "archives": cluster.get("archives", []), "cni": role.get("cni", {})}
        self.file["machines"].append({**entry, **({"advertiseAddress": machine.address} if cluster["role"] != "worker" else {})})

    def entry(self, name):
        return next(one for one in self.file["machines"] if one["name"] == name)

    def write(self):
        self.path.write_text(json.dumps(self.file))
        commands.run(self.agent, "serve", "--write", self.path)

    def first_role(self, machine):
        """The served role, with a credential that needs no code."""
        role = yaml.safe_load((self.directory / f"roles/{machine.name}.yaml").read_text())
        role["cluster"].update(credential=machine.role["cluster"]["credential"], timeouts=machine.role["cluster"]["timeouts"])
        del role["report"], role["cluster"]["update"]
        role["cluster"].pop("netboot", None)
        role["match"] = machine.role["match"]
        return role

    def role_url(self, machine):
        return f"https://{fleet.HUB}:8443/roles/serial/{machine.name}.yaml"

    def start(self, *words):
        self.log.write_text("")
        self.process = commands.start(self.agent, "serve", self.path, *words, stdin=subprocess.DEVNULL, log=self.log)
        self.says("serving: ")

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait()
        self.process = None

    def says(self, pattern, start=0):
        until(lambda: f"'{pattern}' in:\n{self.log.read_text()[-3000:]}", lambda: re.search(pattern, self.log.read_text()[start:]),
              process=self.process)

    def put(self, key, value, place=None):
        """None removes the key. A list of words is a path with dots in its parts."""
        *parents, last = key.split(".") if isinstance(key, str) else key
        place = place or self.file
        for parent in parents:
            place = place.setdefault(parent, {})
        place[last] = value
        if value is None:
            del place[last]

    def save(self, *answers):
        """What `plan` says first, which is kept in self.plan, must match each of the answers. Returns the time of the save."""
        draft, start = self.folder / "out.draft", len(self.log.read_text())
        draft.write_text(json.dumps(self.file))
        self.plan = commands.output(self.agent, "plan", draft)
        assert all(re.search(f"(?m)^{answer}", self.plan) for answer in answers), self.plan
        saved = time.time()
        draft.rename(self.path)
        self.says("the cluster file has changed", start)
        return saved

    def page(self):
        return json.loads((self.directory / "serve/page/rack/rack.json").read_text())

    def events(self, since=0.0):
        """(time, machine, description) of what `promenade update` has reported."""
        lines = [json.loads(line) for line in (self.directory / "serve/machines.jsonl").read_text().splitlines(True) if line.endswith("\n")]
        events = [(line["time"], json.loads(line["event"])) for line in lines if line.get("uri") == "/events" and line["time"] >= since]
        return [(when, one["node"]["hostname"], one["description"]) for when, one in events if one["name"] == "promenade/update"]

    def lock(self):
        """An API server that has just started refuses everything."""
        return until("the lock", lambda: (answer := self.fleet.request("GET", LOCK))[0] == 200 and answer[1]).get("data") or {}
