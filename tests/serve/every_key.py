# SPDX-License-Identifier: MIT
"""Changes each key of the cluster file's schema in the site of a running cluster. `plan` and `serve` must both name it, and
their answer must agree with what the machines are served. cluster/test_every_key.py sees the effects on running machines."""
import copy
import json
import re
import shutil

from artifacts import role_of
from stage import BARE, DOCUMENT, LAB, TOP, WORK, pair, promenade, save
from testrig import commands, key_values, os_tree, upstream
from testrig.addon_keys import ADDON_KEYS
from testrig.key_values import SCHEMA, leaves, other_value, promised_costs, put
from testrig.unapplied_keys import INSTALL_KEYS, UNAPPLIED_KEYS

# These change no served file: the first ones affect only what `serve` does later, and the others get the value that was in effect.
UNSERVED = {"addons.follow", "validity.credentialHours", "validity.roleDays", "serve.sources.kubernetes", "serve.sources.helm", "bootstrap",
            "apiVersion", "kind", "serve.link", "serve.address", "serve.listen", "groups"}
REFUSED = {"match.cloud": "without other keys",
           "networking.podCIDR": "cannot change", "addons.cilium": "Turn both off", "addons.calico": "Turn both off", "encryption": "cannot be turned off"}


def serve(file):
    save(json.dumps(file))
    return promenade("serve", "--write", DOCUMENT)


def served():
    """The revision of each role, and everything that a boot fetches."""
    return ({name: history[0][1] for name, history in json.loads((LAB / "revisions.json").read_text()).items()},
            {path: path.read_bytes() for top in ("roles/*", "serve/www/**/*", "serve/*.conf") for path in LAB.glob(top) if path.is_file()})


def boot_plan(install):
    """What the netboot of an installed machine with a spare disk would do."""
    save(json.dumps({"apiVersion": "promenade/v1", "kind": "Role", "name": "w1", "os": {"install": install}}), WORK / "role.yaml")
    return promenade("plan", "role.yaml", "--facts", TOP / "tests/golden/plan/install-installed/facts")


def check_costs(line, rebooted, before, after):
    """Each machine must come to plan's answer from its two roles, by the code that `promenade update` decides with."""
    for path in (path for path in before if path.parent == LAB / "roles" and path.suffix == ".yaml" and path in after):
        (WORK / "before.yaml").write_bytes(before[path])
        cost = commands.run(TOP / "build/host/golden/role_cost", WORK / "before.yaml", path).split()[0]
        assert cost in promised_costs(line, rebooted, path.stem), f"{path.stem}: {cost}, but {line[0]}"


def check_key(file, place, path, value):
    if context := key_values.context_of(path):
        for key, inner in context.items():
            put(file, place, key, inner)
        serve(file)
    before, install = served(), path in INSTALL_KEYS and role_of("w1")["os"]["install"]
    put(file, place, path, value)
    save(json.dumps(file))
    if path in REFUSED:
        assert all(REFUSED[path] in promenade(*words, DOCUMENT, status=2) for words in (["plan"], ["serve", "--write"])) and served() == before
        return
    plan = promenade("plan", DOCUMENT)
    line = key_values.line_of(plan, "new machines" if path == "name" and place(file) is not file else path)
    assert line and "does not know" not in plan and line[0] in serve(file), plan
    revisions, files = served()
    rebooted = key_values.rebooted_by(plan)
    if file["update"].get("onChange"):
        check_costs(line, rebooted, before[1], files)
        return
    assert {name for name in before[0] if before[0][name] != revisions[name]} == rebooted, plan
    if line[1] == "live" and path.startswith(("addons", "images", "manifests", "node")) and path not in UNSERVED:
        assert path in ADDON_KEYS or f"defaults.{path}" in ADDON_KEYS, plan
    elif line[1] in ("live", "next boot"):
        assert (files == before[1]) == (path in UNSERVED or "bmc" in path.split(".")), plan
    if line[1] == "not applied":
        assert ": " in line[3] and {path, f"defaults.{path}"} & {*UNAPPLIED_KEYS, *INSTALL_KEYS}, plan
        assert path not in INSTALL_KEYS or boot_plan(install) == boot_plan(role_of("w1")["os"]["install"]), plan


def check_all(keys, place, **more):
    upstream.start(WORK).files = {r"/(b|own)\b": WORK / "b.yaml"}
    os_tree.write(WORK, {"b.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}\n", "b.csv": "name,serial\nw9,9\n"})
    first, worker = (one.entry for one in pair())
    file = {"version": "1.34.2", **BARE, "update": {}, "groups": {"b": {}}, **more,
            "machines": [first, {"name": "cp2", "match": {"serial": "2"}, "role": "control-plane", "advertiseAddress": "10.9.0.97"}, worker]}
    serve(file)
    (LAB / "cluster-exists").touch()
    serve(file)
    shutil.copytree(LAB, WORK / "saved")
    failures = []
    for path, schema, kind in keys:
        try:
            check_key(copy.deepcopy(file), place, path, other_value(path, schema, kind))
        except AssertionError as error:
            failures.append(f"{path}: {re.sub(r'(?m)^warning: .*', '', str(error)).strip()[-300:]}")
        shutil.rmtree(LAB)
        shutil.copytree(WORK / "saved", LAB)
    assert keys and not failures, "\n".join(failures)


def case_of_the_cluster():
    check_all([one for one in leaves(SCHEMA) if not one[0].startswith(("defaults", "groups", "machines"))], lambda file: file)


def case_of_a_machine():
    """`defaults` and groups have the same keys, and are merged into the machines before the comparison."""
    keys = leaves(SCHEMA["properties"]["machines"]["items"])
    assert {one[0] for one in leaves(SCHEMA["properties"]["defaults"])} < {one[0] for one in keys}
    check_all(keys, lambda file: file["machines"][-1])


def case_of_a_group():
    keys = [one for one in leaves(SCHEMA["$defs"]["groups"]) if one[0].startswith(("instances", "node.kubelet.config"))]
    check_all(keys, lambda file: file["groups"]["b"], groups={"b": {"instances": {}}})


def case_of_the_cluster_with_on_change():
    check_all(key_values.cluster_keys_of_on_change(), lambda file: file, update={"onChange": True})


def case_of_a_machine_with_on_change():
    check_all(key_values.machine_keys_of_on_change(), lambda file: file["machines"][-1], update={"onChange": True})
