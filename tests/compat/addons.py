# SPDX-License-Identifier: MIT
"""A site directory, and the etcd data of its cluster, after a release's `promenade serve` has applied add-ons and recorded
them in its ConfigMap. This build serves that site beside the real etcd and kube-apiserver."""
import json

import control_plane
import yaml
from stage import LAB, WORK, Serve, until, write
from testrig import os_tree

RECORD = "/api/v1/namespaces/kube-system/configmaps/promenade-addons"
MAPS = "/api/v1/namespaces/default/configmaps"
PATHS = {"same": MAPS, "changed": MAPS, "edited": MAPS, "removed": MAPS, "foreign": MAPS, "replaced": MAPS,
         "password": "/api/v1/namespaces/default/secrets", "team": "/api/v1/namespaces"}


def config_map(name, value="first"):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"key": value}}


def write_manifest(*objects):
    os_tree.write(WORK, {"team.new": yaml.safe_dump_all(objects)})
    (WORK / "team.new").rename(WORK / "team.yaml")


def versions(site):
    """The UID and the resource version of each object that exists."""
    found = {name: site.request("GET", f"{path}/{name}") for name, path in PATHS.items()}
    assert {status for status, _ in found.values()} <= {200, 404}, found
    return {name: [one["metadata"]["uid"], one["metadata"]["resourceVersion"]] for name, (status, one) in found.items() if status == 200}


def recorded_uids(site):
    return {key: entry["uid"] for key, entry in json.loads(site.api("GET", RECORD)["data"]["objects"]).items()}


def bootstrap(site, machine, agent):
    """Creates the cluster that the site's role describes. The credential comes from the test's server, unsealed."""
    served = yaml.safe_load((LAB / "roles/cp1.yaml").read_text())["cluster"]
    machine.role["cluster"].update({key: value for key, value in served.items() if key not in ("credential", "images", "update")})
    machine.role["cluster"]["secrets"]["url"] = site.provision.url("/secrets/")
    for path in LAB.glob("secrets/*"):
        site.provision.serve(f"/secrets/{path.name}", path.read_bytes())
    site.provision.serve("/cp1.json", (LAB / "credentials/cp1.json").read_text())
    machine.bring_programs(site.old, *control_plane.PROGRAMS)
    machine.boot(agent=agent)
    control_plane.log_in(site, machine)
    machine.await_api()


def record(_tree):
    with control_plane.control_plane() as (site, machine, agent):
        entry = {"name": "cp1", "role": "control-plane", "advertiseAddress": machine.address, "match": machine.role["match"]}
        keys = {"version": site.old.version, "endpoint": f"https://{machine.address}:6443", "serve": {"link": "br0"}}
        write(entry, **keys)
        with Serve() as serve:
            bootstrap(site, machine, agent)
            site.api("POST", MAPS, config_map("foreign"))
            write_manifest(*(config_map(name) for name, path in PATHS.items() if path == MAPS),
                           {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password"}, "stringData": {"key": "none"}},
                           {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team"}})
            serve.takes(entry, **keys, manifests=[{"file": "team.yaml"}])
            serve.says("created Secret password")
        site.api("PATCH", f"{MAPS}/edited", {"data": {"key": "by hand"}})
        site.api("DELETE", f"{MAPS}/replaced")
        site.api("POST", MAPS, config_map("replaced"))
        found = {"role": machine.role, "objects": versions(site), "uids": recorded_uids(site)}
        control_plane.save(machine)
    for path in WORK.glob("said*"):
        path.unlink()
    return found


def check(expected):
    before = expected["objects"]
    with control_plane.control_plane() as (site, machine, agent):
        control_plane.restore(site, machine, expected["role"])
        machine.boot(agent=agent)
        control_plane.log_in(site, machine)
        machine.await_api()
        with Serve() as serve:
            # Only the recorded digest keeps `edited` from being applied again, which would be a conflict.
            write_manifest(*yaml.safe_load_all((WORK / "team.yaml").read_text()), config_map("added"))
            serve.says("created ConfigMap added")
            assert versions(site) == before, f"objects have changed: {versions(site)}, from {before}"
            assert recorded_uids(site).items() >= expected["uids"].items(), f"the record has lost entries: {recorded_uids(site)}"
            assert "warning: add-ons" not in serve.said(), serve.said()

            write_manifest(config_map("same"), config_map("changed", "second"), config_map("edited"))
            until(lambda: all(text in serve.said() for text in (
                "updated ConfigMap changed", "pruned ConfigMap removed", "pruned Secret password",
                "ConfigMap foreign is no longer", "Namespace team is no longer")), serve.said)
        after = versions(site)
        assert after.pop("changed")[0] == before["changed"][0] and site.api("GET", f"{MAPS}/changed")["data"] == {"key": "second"}
        assert after == {name: before[name] for name in ("same", "edited", "foreign", "replaced", "team")}, f"{after}, from {before}"
