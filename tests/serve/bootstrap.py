# SPDX-License-Identifier: MIT
"""Once the cluster exists, no role bootstraps it again. tests/cluster/test_site.py has the same with a real cluster."""
import json
import shutil
import urllib.parse

import yaml
from stage import DOCUMENT, LAB, WORK, Machine, Serve, has, pair, promenade, tree, until, write
from testrig import wait, web, x509

RECORD = LAB / "cluster-exists"
ENDPOINT = "https://10.9.0.11:6443"


class NodeList(web.Handler):
    def do_GET(self):
        """The resourceVersion is the number of events so far."""
        query, events = dict(urllib.parse.parse_qsl(self.path.partition("?")[2])), self.server.events
        if "watch" in query:
            wait.within(int(query["timeoutSeconds"]), lambda: events[int(query["resourceVersion"]):])
            return self.reply(self.server.status, "".join(json.dumps(one) + "\n" for one in events[int(query["resourceVersion"]):]).encode())
        first = int(query.get("continue", 0))
        end = first + int(query.get("limit", 500))
        return self.reply(self.server.status, json.dumps({"apiVersion": "v1", "kind": "NodeList", "items": self.server.nodes[first:end], "metadata": {
            "resourceVersion": str(len(events)), "continue": str(end) * (end < len(self.server.nodes))}}).encode())


class ApiServer(web.Server):
    """Answers each request with `status` and a list of `nodes`. Its certificate is of the CA in the directory `pki`."""

    def __init__(self, address="10.9.0.11", pki=LAB / "pki", status=200, nodes=(), **certificate):
        self.status, self.nodes, self.events = status, list(nodes), []
        issued = x509.Certificate(pki / "ca").issue(WORK / "api", f"IP:{address}", **certificate)
        super().__init__(NodeList, address, 6443, pem=issued.pem)

    def report(self, kind, name, is_ready):
        """Adds an event that only a watch shows."""
        self.events.append({"type": kind, "object": {"metadata": {"name": name, "resourceVersion": str(len(self.events) + 1)},
                                                     "status": {"conditions": [{"type": "Ready", "status": str(is_ready), "reason": "Test"}]}}})


def bootstrapping():
    """The roles in the site directory, served or not, that could create a cluster."""
    roles = [*LAB.glob("roles/*.yaml"), *LAB.glob("serve/https/**/*.yaml")]
    assert roles
    return [path for path in roles if yaml.safe_load(path.read_text())["cluster"]["action"] == "bootstrap"]


def render(out=LAB, status=0):
    return promenade("render", "--cluster", DOCUMENT, "--out", out, status=status)


def write_for_render():
    first, worker = pair()
    first.entry["bootstrap"] = True
    write(first, worker, endpoint=ENDPOINT, defaults={
        "os": {"root": {"label": "root"}}, "cni": {"plugins": []},
        "node": {"engine": {"name": "containerd"}, "kubelet": {"binary": "/usr/bin/kubelet"}}})


def case_the_api_server_has_answered():
    first, worker = Machine("cp", 11), Machine("w1", 21)
    second = Machine("cp2", 12, role="control-plane", bootstrap=True)
    x509.new_key("key")
    (WORK / "other").mkdir()
    x509.create("other/ca")
    write(first, worker)
    with Serve("--key", "key") as serve:
        before = first.awaits_role()
        first.is_released(serve)
        assert first.secret(".json")
        with ApiServer(pki=WORK / "other") as stranger:
            until(lambda: stranger.connections >= 2)
        serve.settle()
        assert first.role() == before and not RECORD.exists(), "neither fetched keys nor another CA's server count"
        with ApiServer(status=500):
            serve.says("the cluster's API server has answered")
        serve.settle()
        after = first.role()
        assert after["cluster"] == {**before["cluster"], "action": "join"} and after["serial"] > before["serial"]
        serve.takes(worker, first)
        assert not bootstrapping()
        write(Machine("renamed", 11), worker)
        serve.says("error: cp has made the cluster")
    write(Machine("cp", 11, role="control-plane", bootstrap=True), worker)
    promenade("serve", "--write", DOCUMENT)
    assert not bootstrapping()
    write(second, worker, endpoint=ENDPOINT)
    (LAB / "bootstrap").unlink()
    shutil.rmtree(LAB / "released")
    with Serve("--watch", first="watching"):
        assert not bootstrapping()


def case_first_machine_without_the_agent():
    """Its role cannot say join, so it loses the keys that a bootstrap needs."""
    def served():
        said = promenade("serve", "--write", DOCUMENT)
        return said, yaml.safe_load(next(LAB.glob("serve/https/roles/*/*.yaml")).read_text())["cluster"]

    first = Machine("cp", 11, role="control-plane", advertiseAddress="10.9.0.11", node={"installAgent": False})
    write(first)
    before = served()[1]
    RECORD.touch()
    said, after = served()
    has(said, "cp cannot rejoin its cluster .* remove node.installAgent")
    assert {**after, "credential": before["credential"]} == before and "credential" not in after
    write(first, recover={"id": 1, "on": "cp"})
    assert served()[1]["credential"] == before["credential"]
    del first.entry["node"]
    write(first)
    assert served()[1] == {**before, "action": "join"}


def case_another_address_of_an_existing_cluster():
    for number in (11, 12):
        write(Machine("cp", 11, role="control-plane", advertiseAddress=f"192.0.2.{number}"))
        said = promenade("serve", "--write", DOCUMENT)
        assert ("its API was not at https://192.0.2.12:6443" in said) == (number == 12), said
        RECORD.touch()


def case_starting_over():
    """The advice of the record itself."""
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    with ApiServer():
        has(promenade("serve", "--write", DOCUMENT), "has answered")
        assert not bootstrapping()
        has(RECORD.read_text(), "rename this directory")
        LAB.rename(WORK / "old")
        old = tree(WORK / "old")
        for _ in range(2):
            promenade("serve", "--write", DOCUMENT)
    assert bootstrapping() and tree(WORK / "old") == old
    assert (LAB / "pki/ca.crt").read_text() != (WORK / "old/pki/ca.crt").read_text()


def case_only_another_control_plane_answers():
    write(*pair(), Machine("cp2", 12, role="control-plane", advertiseAddress="10.9.0.12"))
    with Serve("--watch", first="watching") as serve, ApiServer("10.9.0.12", status=401):
        serve.says("has answered")
        until(lambda: not bootstrapping())


def case_a_release_without_the_record_has_seen_it():
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        first.is_released(serve)
    path = LAB / "serve/page/rack/rack.json"
    for ready in (0, 1):
        path.write_text(json.dumps({"name": "lab", "version": "1.34.2", "counts": {"ready": ready}}))
        promenade("serve", "--write", DOCUMENT)
        assert bool(bootstrapping()) != ready


def case_roles_that_cannot_be_rendered():
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        (LAB / "pki/sa.key").rename("sa.key")
        with ApiServer():
            serve.says("error: .*sa.key")
        assert first.role() is None and worker.role()
        (WORK / "sa.key").rename(LAB / "pki/sa.key")
        serve.takes(first, worker)
        assert first.role()["cluster"]["action"] == "join"


def case_render():
    write_for_render()
    for _ in range(2):
        has(render(), "warning: 'roles/cp.yaml' bootstraps the cluster.* create the file 'cluster-exists'")
    assert bootstrapping()
    with ApiServer(status=403):
        assert render() == "wrote cluster-exists\nwrote roles/cp.yaml\nwrote schema/3/roles/cp.yaml\nwrote schema/2/roles/cp.yaml\n"
    assert render() == "" and not bootstrapping()
    promenade("serve", "--write", DOCUMENT)
    assert not bootstrapping()
    (LAB / "pki").rename("pki")
    before = tree()
    has(render(status=1), "restore that directory")
    assert tree() == before
    render(WORK / "offline")
    (WORK / "offline/cluster-exists").touch()
    assert render(WORK / "offline") == "wrote roles/cp.yaml\nwrote schema/3/roles/cp.yaml\nwrote schema/2/roles/cp.yaml\n"


def case_expired_certificate():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    with ApiServer(valid=(-60, -1)):
        has(promenade("serve", "--write", DOCUMENT), "has answered")
    assert not bootstrapping()


def case_render_after_the_first_machine_was_renamed():
    write_for_render()
    render()
    RECORD.touch()
    DOCUMENT.write_text(DOCUMENT.read_text().replace('"cp"', '"renamed"').replace('"w1"', '"w2"'))
    said = render()
    has(said, "warning: 'roles/cp.yaml' belongs to no machine .* move it out of 'roles'")
    assert said.count("warning") == 1, said
    (LAB / "roles/cp.yaml").rename(LAB / "cp.yaml")
    assert render() == "" and not bootstrapping()
