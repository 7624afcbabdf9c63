# SPDX-License-Identifier: MIT
"""What `plan` says about pruning while the cluster is unreachable. cluster/pruning.py compares it with what `serve` then does."""
import json
import re

from stage import DOCUMENT, LAB, WORK, has, pair, promenade, tree, write
from testrig import os_tree, upstream

PASSWORD = "correct-horse"


def objects(*names, kind="ConfigMap", version="v1", **metadata):
    return "".join(f"---\n{json.dumps({'apiVersion': version, 'kind': kind, 'metadata': {'name': name, **metadata}})}\n" for name in names)


def serve(**keys):
    write(*pair(), **keys)
    said = promenade("serve", "--write", DOCUMENT)
    (LAB / "cluster-exists").touch()
    return said


def plan(**keys):
    write(*pair(), **keys)
    before = tree()
    said = promenade("plan", DOCUMENT)
    assert tree() == before and PASSWORD not in said
    return said


def check(pruned, kept=(), **keys):
    """Both commands name exactly these objects. Returns the words of `plan`."""
    outputs = plan(**keys), serve(**keys)
    for said in outputs:
        assert sorted(re.findall(r"(?m)^live +prunes (\S+ \S+)", said)) == sorted(pruned), said
        assert sorted(re.findall(r"(?m)^not applied +keeps (\S+ [^\s:]+)", said)) == sorted(kept), said
    has(plan(**keys), "Nothing changes")
    return outputs[0]


def case_a_removed_entry():
    os_tree.write(WORK, {"b.yaml": objects("shared", namespace="team"), "a.yaml": "".join([
        f"{{apiVersion: v1, kind: Secret, metadata: {{name: login}}, stringData: {{password: {PASSWORD}}}}}\n", objects("shared"),
        objects("data", kind="PersistentVolumeClaim"), objects("edge", kind="Gateway", version="gateway.networking.k8s.io/v1"),
        objects("mine", annotations={"promenade/keep": ""})])})
    serve(manifests=[{"file": "b.yaml"}, {"file": "a.yaml", "namespace": "team"}])
    has(check(["Secret team/login"], ["PersistentVolumeClaim team/data", "Gateway.gateway.networking.k8s.io team/edge", "ConfigMap team/mine", "Namespace team"],
              manifests=[{"file": "b.yaml"}]), "The cluster does not answer")


def case_a_changed_file_or_directory():
    policy = objects("rule", kind="ValidatingAdmissionPolicy", version="admissionregistration.k8s.io/v1")
    os_tree.write(WORK, {"all/a.yaml": objects("a", "moved", "spelled"), "all/b.yaml": objects("b"), "policy.yaml": policy})
    serve(manifests=[{"file": "all"}, {"file": "policy.yaml", "namespace": "kube-system"}])
    (WORK / "all/b.yaml").unlink()
    os_tree.write(WORK, {"all/a.yaml": objects("spelled", namespace="default"), "c.yaml": objects("moved")})
    check(["ConfigMap a", "ConfigMap b"], manifests=[{"file": "all"}, {"file": "policy.yaml"}, {"file": "c.yaml"}])


def case_similar_hooks_of_two_manifests():
    """The hook of the manifest that remains must not pass for that of the removed one."""
    marked = {"annotations": {"helm.sh/hook": "pre-delete"}}
    for field in ("name", "generateName"):
        os_tree.write(WORK, {f"{name}.yaml": "".join([
            objects(name), objects(f"tidy-{name}", kind="Job", version="batch/v1", **marked).replace('"name"', f'"{field}"'),
            objects("hooks", kind="ServiceAccount", **marked)]) for name in "ab"})
        serve(manifests=[{"file": "a.yaml"}, {"file": "b.yaml"}])
        said = plan(manifests=[{"file": "b.yaml"}])
        assert "keeps all objects of a.yaml" in said and "prunes" not in said, said


def case_a_changed_url():
    server = upstream.start(WORK)
    os_tree.write(WORK, {"v1.yaml": objects("old", "both"), "v2.yaml": objects("new", "both")})
    server.files = {name: WORK / name for name in ("v1.yaml", "v2.yaml")}
    first, second = ([{"url": f"https://mirror.example/{name}"}] for name in server.files)
    serve(manifests=first)
    server.asked.clear()
    said = plan(manifests=second)
    has(said, "may prune ConfigMap old .*cannot tell whether https://mirror.example/v2.yaml")
    assert not server.asked and "prunes" not in said
    has(serve(manifests=second), "prunes ConfigMap old")
    check(["ConfigMap new"], manifests=first)


def case_built_in_objects():
    os_tree.write(WORK, {"password": PASSWORD, "own.yaml": objects("kube-proxy", namespace="kube-system")})
    keys = {"manifests": [{"file": "own.yaml"}]}
    serve(**keys, registries=[{"host": "a.example", "username": "ab", "passwordFile": "password"}])
    check([f"{kind} kube-system/promenade-registries" for kind in ("Secret", "Role.rbac.authorization.k8s.io", "RoleBinding.rbac.authorization.k8s.io")], **keys)
    said = plan(**keys, addons={"kubeProxy": False, "flannel": False})
    has(said, "prunes DaemonSet.apps kube-system/kube-proxy", "keeps DaemonSet.apps kube-flannel/kube-flannel-ds .*pod network")
    assert not re.search("prunes (ConfigMap|.*flannel)", said), said
    check([])


def case_pruning_that_had_to_wait():
    os_tree.write(WORK, {"a.yaml": objects("a")})
    serve(manifests=[{"file": "a.yaml"}])
    assert "prune" not in plan(addons={"follow": False}) + serve(addons={"follow": False})
    has(serve(manifests=[{"url": "http://10.9.0.1:1/absent.yaml", "sha256": "a" * 64}]), "may prune ConfigMap a")
    check(["ConfigMap a"])


def case_a_snapshot_of_an_earlier_release():
    os_tree.write(WORK, {"a.yaml": objects("a")})
    serve(manifests=[{"file": "a.yaml"}])
    snapshot = json.loads((LAB / "served.json").read_text())
    del snapshot["objects"]
    (LAB / "served.json").write_text(json.dumps(snapshot))
    has(plan(manifests=[{"file": "a.yaml"}]), "Nothing changes")
    has(plan(), "cannot tell which objects are pruned")
    has(serve(), "cannot tell which objects are pruned")
