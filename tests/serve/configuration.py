# SPDX-License-Identifier: MIT
"""The site's side of how-to/api-server.md and how-to/add-ons.md: secrets, defaults, refusals and the commands for people."""
import base64
import json
import re

import yaml
from artifacts import role_of
from stage import AGENT, BARE, DOCUMENT, LAB, NOBODY, WORK, Machine, Serve, has, open_home, pair, promenade, tree, write
from testrig import os_tree, upstream, versions, x509
from testrig.commands import run

SECRET = "correct-horse-battery"


def serve(status=0, **keys):
    write(*pair(), **keys)
    return promenade("serve", "--write", DOCUMENT, status=status)


def make_older(**keys):
    """The site of a running cluster, without the new defaults."""
    serve(encryption=False, audit=False, **keys)
    for name in ("pki/defaults", "served.json"):
        (LAB / name).unlink()
    (LAB / "cluster-exists").touch()


def case_no_secret_is_public():
    os_tree.write(WORK, {"secret": SECRET})
    said = serve(apiServer={"files": [{"path": "/etc/kubernetes/token", "file": "secret"}]}, backup={"url": "https://a.example/", "encrypt": True},
                 registries=[{"host": "a.example", "username": "ab", "passwordFile": "secret"}])
    secrets = [SECRET, base64.b64encode(SECRET.encode()).decode(), *((LAB / f"pki/{name}.key").read_text().strip() for name in ("encryption", "backup"))]
    public = said + "".join(path.read_text("latin-1") for path in LAB.rglob("*") if path.is_file() and path.stat().st_mode & 0o044)
    assert not [one for one in secrets if one in public] and len(list(LAB.glob("serve/https/secrets/*"))) == 3
    assert "secrets" not in role_of("w1")["cluster"]


def case_an_older_site_keeps_its_behavior():
    make_older()
    os_tree.write(WORK, {"a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"})
    has(serve(2, addons={"cilium": True}), "from flannel to cilium")
    serve()
    assert not {"audit", "secrets"} & set(role_of("cp")["cluster"]) and not (LAB / "pki/encryption.key").exists()
    has(serve(manifests=[{"file": "a.yaml"}], encryption=True), "not applied +manifests: a.yaml: set addons.follow", r"reboot +encryption \(cp\)", "back up")
    assert "audit" not in role_of("cp")["cluster"]
    serve()
    assert role_of("cp")["cluster"]["secrets"]["encryptionKey"]


def case_a_lost_key_is_not_replaced():
    serve()
    key = LAB / "pki/encryption.key"
    key.unlink()
    has(serve(1), "is missing or has lost a key")
    assert not key.exists()
    for text, message in (("", "has no key"), ("short\n", "is damaged"), ("A" * 43 + "=\n", "has lost a key")):
        key.write_text(text)
        has(serve(1), message)


def case_plan_of_a_draft_writes_nothing():
    open_home()
    make_older()
    serve()
    before = tree()
    has(promenade("plan", DOCUMENT), "Nothing changes")
    write(*pair(), path=WORK / "lab.draft", encryption=True)
    has(promenade("plan", "lab.draft"), "These need a reboot: cp. Netboot them yourself")
    has(promenade("plan", "lab.draft", status=1, **NOBODY), "sudo")
    assert tree() == before


def case_a_machine_is_behind_until_it_has_applied_its_role():
    first, worker = pair()

    def report(name, result):
        worker.request("/events", json.dumps({"name": f"promenade/{name}", "result": result, "description": name}))

    def is_behind(server):
        server.settle()
        return "until they reboot: w1." in promenade("plan", DOCUMENT)
    make_older()
    with Serve() as server:
        worker.role()
        server.takes(first, worker, update={})
        report("prepare", "SUCCESS")
        assert is_behind(server)
        worker.role()
        report("prepare", "SUCCESS")
        assert not is_behind(server)
        worker.role()
        report("version", "WARN")
        report("prepare", "SUCCESS")
        assert is_behind(server)


def case_flannel_follows_an_upgrade():
    def images(**keys):
        serve(archives=None, **keys)
        return str(role_of("w1")["cluster"]["archives"])
    upstream.start(WORK)
    name, _, tag = versions.FLANNEL.rpartition(":")
    make_older(archives=None, images={"flannel": f"{name}:v0.20.0"})
    assert "v0.20.0" in images(version="1.34.3") and "v0.20.0" in images(version="1.34.3", addons={"follow": True})
    assert tag in images(version="1.34.4", addons={"follow": True})


def case_mistakes():
    os_tree.write(WORK, {"two": "a\nb\n", "bomb.yaml": "a0: &a0 x\n" + "".join(f"a{i + 1}: &a{i + 1} [{f'*a{i},' * 9}]\n" for i in range(12)), "deep.yaml": "[" * 10**5,
                         "chart/Chart.yaml": "name: a\n", "overlay/kustomization.yaml": "{}", "tab.yaml": "a:\n\tb: 1\n"})
    for keys, message in (
            ({"etcd": {"extraArgs": [{"name": "data-dir", "value": "/a"}]}}, "'data-dir' is not allowed"),
            ({"apiServer": {"extraArgs": ["--v=2"]}}, "give each entry a 'name'"),
            ({"apiServer": {"files": [{"path": "/etc/kubernetes/pki/ca.key", "file": "two"}]}}, "manages this path"),
            ({"apiServer": {"files": [{"path": "/etc/kubernetes/a", "content": "kind: EncryptionConfiguration\nsecret: a"}]}}, "delivered sealed"),
            ({"apiServer": {"extraVolumes": [{"name": "a", "hostPath": "/a", "mountPath": "/etc/ssl/certs"}]}}, "name this one 'ca-certs'"),
            ({"registries": [{"host": "a", "username": "a", "passwordFile": "two"}]}, "one line"),
            ({"networking": {"podCIDR": "10.1.0.0/16,10.2.0.0/16"}}, "one IPv4 and one IPv6"),
            ({"networking": {"podCIDR": ["fd00::/56", "10.2.0.0/16"]}}, "its first range"),
            ({"networking": {"podCIDR": ["10.2.0.0/16", "fd00::/96"]}}, "fd00::/96 is too small"),
            ({"networking": {"podCIDR": "10.2.0.0/16,fd00::/56"}, "controllerManager": {"extraArgs": {"node-cidr-mask-size": 25}}}, "mask-size-ipv4"),
            ({"manifests": [{"file": "chart"}]}, "use 'chart'"), ({"manifests": [{"file": "overlay"}]}, "kubectl kustomize"),
            ({"manifests": [{"chart": "chart", "valuesFiles": ["tab.yaml"]}]}, "tab.yaml': line 2: indent with spaces"),
            ({"manifests": [{"chart": "a", "repo": "https://a.example"}]}, "'version' is missing"),
            ({"manifests": [{"file": "bomb.yaml"}]}, "too many values"), ({"manifests": [{"file": "deep.yaml"}]}, "128 levels")):
        write(*pair(), **keys)
        has(promenade("validate", DOCUMENT, status=1 if ".yaml" in str(keys) else 2), message)


def case_warnings():
    os_tree.write(WORK, dict.fromkeys(("all/a.yaml", "all/more/a.yaml"), "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"))
    write(*pair(), manifests=[{"file": "all"}], apiServer={"extraArgs": {"oidc-ca-file": "/etc/a.crt", "authorization-mode": "RBAC"}}, defaults={"node": {
        "kubelet": {"config": {"maxpods": 1, "maxPods": "200", "kubeReserved": {"cpu": 1, "memory": "1GB", "pid": "9"}}}, "kubeProxy": {"config": {"mode": "IPVS"}}}})
    said = promenade("validate", DOCUMENT)
    has(said, "subdirectories", "not mounted in its pod", "add Node to it", "unknown field 'maxpods'", "maxPods is a string", "kubeReserved.cpu", "kubeReserved.memory", "in lowercase")
    assert "add RBAC" not in said and "kubeReserved.pid" not in said


def case_a_pki_from_a_control_plane_keeps_the_defaults():
    serve()
    (LAB / "pki/defaults").unlink()
    serve()
    assert role_of("cp")["cluster"]["audit"] and (LAB / "pki/defaults").exists()


def case_changes_that_alter_no_value():
    os_tree.write(WORK, dict.fromkeys(("a.yaml", "b.yaml"), "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"))
    serve(manifests=[{"file": "a.yaml"}, {"file": "b.yaml"}])
    (LAB / "cluster-exists").touch()
    key = LAB / "pki/encryption.key"
    key.write_text("A" * 43 + "=\n" + key.read_text())
    has(serve(manifests=[{"file": "b.yaml"}, {"file": "a.yaml"}]), "the new order", r"reboot +secrets.encryptionKey \(cp\)")


def check_answer(answer, **keys):
    write(*pair(), **keys)
    has(promenade("plan", DOCUMENT), answer)
    has(serve(**keys), answer)


def case_a_version_that_the_cluster_cannot_take():
    """No API server answers here. tests/cluster/test_unapplied.py has one."""
    def roles():
        return {path: path.read_bytes() for path in LAB.glob("serve/https/**/roles/*/*")}
    make_older(version="1.33.2")
    serve(version="1.33.2")
    before = roles()
    for version in ("1.32.2", "1.32.3", "1.35.2", "1.36.2"):
        check_answer("not applied +version", version=version)
        check_answer("the machines keep Kubernetes 1.33.2", version=version)
        assert roles() == before
    has(serve(version="1.36.2"), "lab: Kubernetes 1.33.2, ")
    has(serve(1, version="1.99.0"), "this agent knows")
    check_answer("live +version", version="1.33.2")
    assert roles() == before
    serve(version="1.33.2", update={})
    check_answer("To start that, raise update.generation", version="1.32.2", update={}, scheduler={"extraArgs": {"v": 2}})
    for version, answer in (("1.33.1", "control planes first"), ("1.34.2", "control planes first"), ("1.33.1", "abandons the upgrade, but")):
        check_answer(f"reboot +version .cp, w1.: .*{answer}", version=version)
        assert role_of("w1")["cluster"]["version"] == version


def case_a_kept_version_outlives_the_first_control_plane():
    def serve_with(version, **first):
        write(Machine("a", 11, role="control-plane", advertiseAddress="10.9.0.11", **first), pair()[1],
              Machine("b", 12, role="control-plane", advertiseAddress="10.9.0.12"), version=version, endpoint="https://10.9.0.50:6443")
        promenade("serve", "--write", DOCUMENT)
        (LAB / "cluster-exists").touch()
        assert role_of("w1")["cluster"]["version"] == "1.34.2"
    serve_with("1.34.2")
    serve_with("1.33.2")
    for _ in range(2):
        serve_with("1.33.2", leave={})


def case_an_earlier_version_that_reaches_the_roles():
    """With its own images, with a recovery, and in a site that has never learned its cluster's version."""
    make_older()
    serve()
    check_answer("reboot +version .*the workers go back", version="1.33.2", archives=[{"url": "https://a.example/a.tar", "sha256": "a" * 64}])
    assert role_of("w1")["cluster"]["version"] == "1.33.2"
    serve()
    check_answer("reboot +version .*the workers go back", version="1.33.2", recover={"id": 1, "on": "cp"})
    assert role_of("cp")["cluster"]["version"] == "1.33.2"
    serve()
    (LAB / "cluster-version").unlink()
    check_answer("reboot +version .*the workers go back", version="1.33.2")


def case_changes_that_reach_a_member():
    """The cluster keeps most of these values, but a netboot changes something."""
    upstream.start(WORK)
    make_older(archives=None)
    for keys, answer in (({"addons": {"coreDNS": False}}, "next boot +addons.coreDNS"), ({"addons": {"flannel": False}}, "next boot +addons.flannel"),
                         ({"images": {"repository": "mirror.example/b"}}, "next boot +images.repository"),
                         ({"networking": {"podCIDR": "10.244.0.0/16,fd00::/56"}}, "next boot +networking.podCIDR"),
                         ({"defaults": {**BARE["defaults"], "node": {"kubelet": {"binary": "/usr/bin/kubelet", "labels": {"topology.kubernetes.io/zone": "b"}}}}},
                          "next boot +node.kubelet.labels.topology")):
        serve(archives=None)
        check_answer(answer, archives=None, **keys)
    write(*pair(), {"name": "w2", "match": {"serial": "2"}, "node": {"kubeProxy": {"config": {"mode": "nftables"}}}}, addons={"follow": True})
    promenade("serve", "--write", DOCUMENT)
    check_answer(r"live +node.kubeProxy.config.mode \(w2\)", addons={"follow": True})


def case_kubeconfig():
    serve()
    user = yaml.safe_load(promenade("kubeconfig", DOCUMENT, "a: #b", "--hours", "48"))["users"][0]["user"]
    assert x509.days_left(base64.b64decode(user["client-certificate-data"]).decode()) == 2
    for words in (["a", "--group", "system:masters"], ["system:node:w1"], ["a", "--hours", "0"], ["a", "--group", "b", "--group", "c"], ["a", "--group", "b,c"], []):
        promenade("kubeconfig", DOCUMENT, *words, status=2)


def case_convert_lists_what_is_left():
    api = {"apiVersion": "kubeadm.k8s.io/v1beta3"}
    said = run(AGENT, "convert", "-", input=yaml.safe_dump_all([
        {**api, "kind": "InitConfiguration", "bootstrapTokens": [{"token": SECRET}], "skipPhases": ["addon/kube-proxy"]},
        {**api, "kind": "ClusterConfiguration", "kubernetesVersion": "v1.34.2", "controlPlaneEndpoint": "a.example", "featureGates": {"A": True},
         "apiServer": {"extraArgs": {"v": "2", "secure-port": "443"}}, "etcd": {"external": {"endpoints": ["https://a"]}}},
        {"kind": "KubeletConfiguration", "maxPods": 9, "syncFrequency": "0s", "cgroupDriver": "systemd"}]))
    assert yaml.safe_load(said) == {"version": "1.34.2", "endpoint": "https://a.example:6443", "addons": {"kubeProxy": False}, "machines": [],
                                    "apiServer": {"extraArgs": {"v": "2"}}, "defaults": {"node": {"kubelet": {"config": {"maxPods": 9}}}}}, said
    assert re.findall(r"Not converted: \w+: ([\w.-]+)", said) == ["bootstrapTokens", "secure-port", "etcd.external", "featureGates"] and SECRET not in said
