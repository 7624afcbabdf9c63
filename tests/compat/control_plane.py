# SPDX-License-Identifier: MIT
"""A control plane that a release has bootstrapped, with its etcd data. This build boots it, and the real etcd and
kube-apiserver then serve the same objects."""
import contextlib
import shutil

import answers
import fleet
from stage import AGENT, WORK, promenade
from testrig import os_tree
from testrig.commands import run

SECRETS = "/api/v1/namespaces/default/secrets"
PROGRAMS = ("etcd", "kube-apiserver")


@contextlib.contextmanager
def control_plane():
    with contextlib.closing(fleet.Fleet("cp1")) as site:
        machine = site.machines["cp1"]
        answers.disguise(machine.inside())
        machine.pods, machine.role["match"] = PROGRAMS, {"serial": answers.SERIAL}
        # The machine has its own /run, so it needs a copy of the agent.
        yield site, machine, shutil.copy(AGENT, site.folder / "promenade")


def identity(site, machine):
    """Changes if the cluster is created again."""
    machine.await_api()
    return {"cluster": site.api("GET", "/api/v1/namespaces/kube-system")["metadata"]["uid"],
            "node": site.api("GET", "/api/v1/nodes/cp1")["metadata"]["uid"],
            "secret": site.api("GET", f"{SECRETS}/kept")["data"],
            "member": machine.etcdctl("member", "list").split(",")[0],
            "keys": {name: machine.read(f"etc/kubernetes/pki/{name}") for name in ("ca.crt", "etcd/ca.crt", "sa.pub")}}


def save(machine):
    """Stops the machine, and copies its disk into the corpus without the programs."""
    machine.stop()
    for path in (*(f"usr/local/bin/{name}" for name in PROGRAMS), "usr/local/sbin/promenade", "lib/modules", "var/log"):
        run("rm", "-rf", machine.root / path)
    run("cp", "-a", machine.root, WORK)


def restore(site, machine, role):
    run("cp", "-a", WORK / "root", machine.folder)
    os_tree.write(machine.root, {path: text for path, text in os_tree.MINIMAL.items() if "modules" in path})
    # Today's programs stand in for the images that the static pods name.
    machine.role = role
    site.old.version, site.old.etcd = role["cluster"]["version"], role["cluster"]["images"]["etcd"]
    machine.bring_programs(site.old, *PROGRAMS)


def log_in(site, machine):
    """The test's requests use the CA and the administrator's certificate that are on the machine."""
    shutil.copy(machine.root / "etc/kubernetes/pki/ca.crt", site.folder / "out/pki")
    (site.folder / "admin.pem").write_bytes(fleet.lab.client_of(machine.root / "etc/kubernetes/admin.conf"))


def record(_tree):
    with control_plane() as (site, machine, agent):
        if "exposeCAKeys" not in promenade("--help", "role"):  # 264565f
            del machine.role["cluster"]["exposeCAKeys"], machine.role["cluster"]["timeouts"]["ready"]
        machine.bring_programs(site.old, *PROGRAMS)
        machine.boot(agent=agent)
        machine.await_api()
        site.api("POST", SECRETS, {"metadata": {"name": "kept"}, "stringData": {"written": "before the upgrade"}})
        found = {"identity": identity(site, machine), "role": machine.role}
        save(machine)
    return found


def check(expected):
    with control_plane() as (site, machine, agent):
        restore(site, machine, expected["role"])
        for boot in ("first", "second"):
            said = machine.boot(agent=agent)
            assert "state=bootstrap" not in said, said
            log_in(site, machine)
            assert identity(site, machine) == expected["identity"], f"another cluster after the {boot} boot:\n{said}"
