# SPDX-License-Identifier: MIT
"""What more than one key of a role decides, for editors: JSON Schema beside that of the keys.

The agent has the same rules in role_check.c; tests/golden/role.py shows both the same documents."""


def when(conditions, **then):
    """If each of these keys has this value, or one of a list (None: any), then the rest holds."""
    return {"if": {"properties": {key: {"enum": value} if isinstance(value, list) else {"const": value}
                                  for key, value in conditions.items() if value is not None},
                   "required": list(conditions)},
            "then": then}


def exactly_one(*keys):
    return {"oneOf": [{"required": [key]} for key in keys]}


_JOIN_OR_BOOTSTRAP = ["join", "bootstrap"]
_AT_LEAST_ONE = {"minItems": 1}

# By the path of the map; "" is the whole role.
RULES = {
    "": {"allOf": [
        {"if": {"properties": {"node": {"properties": {"engine": {
            "properties": {"name": {"const": "docker"}}, "required": ["name"]}}, "required": ["engine"]}},
            "required": ["node"]},
         "then": {"properties": {"cluster": {"properties": {"archives": False}}}}},
        {"if": {"properties": {"cluster": {
            "properties": {"action": {"const": "join"}, "role": {"const": "control-plane"}},
            "required": ["action", "role"]}}, "required": ["cluster"]},
         "then": {"properties": {"node": {"properties": {"installAgent": {"const": True}}}}}},
    ]},
    "os.root": {**exactly_one("label", "uuid", "partuuid", "lv", "disk"),
                "dependentRequired": {"disk": ["partition"], "partition": ["disk"]}},
    "os.root.disk": exactly_one("wwn", "serial", "byPath"),
    "os": {"anyOf": [{"required": ["root"]}, {"required": ["install"]}]},
    "os.install.disk": {"dependentSchemas": {key: {"maxProperties": 1} for key in ("wwn", "serial", "byPath")}},
    "os.disks[]": {"if": {"required": ["filesystem"], "properties": {"filesystem": {"const": "raw"}}},
                   "then": {"properties": {"mount": False}}, "else": {"required": ["mount"]}},
    "node.engine": {"allOf": [
        when({"name": "containerd"}, properties={"storageDriver": False}),
        when({"name": "docker"}, properties={"snapshotter": False}),
        when({"name": "none"}, properties={
            "snapshotter": False, "storageDriver": False, "cgroupDriver": False, "sandboxImage": False}),
    ]},
    "node.units[]": {"anyOf": [{"required": [key]} for key in ("content", "enable", "mask")],
                     **when({"mask": True}, properties={"content": False, "enable": {"const": False}})},
    "artifacts[]": when({"unpack": True}, properties={"mode": False}),
    "cluster.recover": {"dependentRequired": {"url": ["sha256"], "sha256": ["url"]}, "not": {"required": ["url", "file"]}},
    "cluster": {"allOf": [
        when({"action": "join"}, required=["endpoint", "caCertHashes"],
             properties={"caCertHashes": _AT_LEAST_ONE}, **{"not": {"required": ["credential", "token"]}}),
        when({"action": "bootstrap"}, required=["endpoint", "role", "caCertHashes"],
             properties={"role": {"const": "control-plane"}, "caCertHashes": _AT_LEAST_ONE, "token": False}),
        when({"action": _JOIN_OR_BOOTSTRAP, "role": "control-plane"}, required=["version"]),
        when({"action": _JOIN_OR_BOOTSTRAP}, dependentRequired={"certificateKey": ["token"]}),
        when({"action": "join", "role": "control-plane", "token": None}, required=["certificateKey"]),
    ]},
}
