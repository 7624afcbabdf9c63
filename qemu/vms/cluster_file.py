# SPDX-License-Identifier: MIT
"""A rig's lab.yaml. Scalars stay YAML nodes, because PyYAML and Promenade read `1.30`, `0644` and `no` differently."""
import json
from pathlib import Path
from typing import Any

import yaml

from vms import RigError, state
from vms.state import Config, Vm

Document = dict[str, Any]
LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)  # libyaml, which Promenade uses too
OS_DISK = "OS"
HEADER = "# The cluster file of a rig, which follows your edits while it runs. All keys: man promenade-cluster\n"

# Go is some fifteen times slower on an emulated CPU. A controller that loses its lease starts again and lists everything, from
# which the API server does not recover. What kubelet measures every ten seconds by default takes half of such a CPU.
EMULATED = {"timeouts": {"api": 3600, "certificate": 1200, "etcd": 1200, "ready": 3600}, "probes": {"factor": 12},
            "leases": {"durationSeconds": 630, "renewDeadlineSeconds": 600, "retryPeriodSeconds": 30}}
EMULATED_CMDLINE = "console=ttyS0 quiet no_timer_check mitigations=off norandmaps highres=off"
EMULATED_NODE = {"kubelet": {"extraArgs": {"housekeeping-interval": "60s", "node-status-update-frequency": "30s"}}}


class Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data: Any) -> bool:
        return True


Dumper.add_representer(yaml.ScalarNode, lambda _, node: yaml.ScalarNode(node.tag, node.value, style=node.style or None))


def convert(node: yaml.Node) -> Any:
    """Dictionaries and lists with scalar nodes, without aliases or merge keys."""
    if isinstance(node, yaml.SequenceNode):
        return [convert(item) for item in node.value]
    if not isinstance(node, yaml.MappingNode):
        return node
    result: Document = {}
    for key, value in node.value:
        if key.tag != "tag:yaml.org,2002:merge":
            result[key.value] = convert(value)
            continue
        for merged in value.value if isinstance(value, yaml.SequenceNode) else [value]:
            result = {**convert(merged), **result}
    return result


def parse(data: bytes, name: str) -> yaml.MappingNode:
    """Takes the first document that is a map, because Promenade accepts empty ones around it."""
    try:
        return next(node for node in yaml.compose_all(data, LOADER) if isinstance(node, yaml.MappingNode))
    except (yaml.YAMLError, StopIteration) as error:
        raise RigError(f"'{name}' is not a cluster file: {' '.join(str(error).split()) or 'it has no keys'}", 2) from error


def find(document: Any, path: str) -> Any:
    for key in path.split("."):
        document = document.get(key) if isinstance(document, dict) else None
    return document


def is_null(value: Any) -> bool:
    return isinstance(value, yaml.ScalarNode) and value.tag == "tag:yaml.org,2002:null"


def text_at(document: Any, path: str) -> str:
    value = find(document, path)
    return str(value.value) if isinstance(value, yaml.ScalarNode) and not is_null(value) else ""


def list_at(document: Any, path: str) -> list[Any]:
    """The entries of KEY and of KEY+. A single value may stand for a list."""
    values = [value for value in (find(document, path), find(document, f"{path}+")) if value is not None and not is_null(value)]
    return [entry for value in values for entry in (value if isinstance(value, list) else [value])]


def merge(document: Document, changes: Document) -> None:
    for key, value in changes.items():
        if isinstance(value, dict):
            if not isinstance(document.get(key), dict):
                document[key] = {}
            merge(document[key], value)
        else:
            document[key] = value


def format_machine(vm: Vm, config: Config) -> str:
    groups = config.groups.get(vm.role)
    words = [f"name: {vm.name}", f"role: {vm.role}", *([f"advertiseAddress: {vm.address}"] if vm.address else []),
             *([f"groups: {json.dumps(groups)}"] if groups else []), f"match: {{mac: {json.dumps(vm.mac)}}}"]
    return f"{{{', '.join(words)}}}"


def format_file(document: Document, name: str, config: Config) -> str:
    """Adds the rig's addresses, hardware and machines to a document that has none."""
    settings = config.settings
    # CoreDNS does not start without an upstream server. Without internet access, that is a closed port.
    dhcp = {"range": f"{state.SUBNET}.100-{state.SUBNET}.199", "router": state.SERVER,
            "dns": [state.RESOLVER if settings["internet"] else state.SERVER]}
    merge(document, {"name": name, "endpoint": f"https://api.{name}.internal:6443", "resolveEndpoint": True,
                     "serve": {"link": "br0", "dhcp": dhcp},
                     "defaults": {"ntp": [state.SERVER], "os": {"install": {"disk": {"serial": OS_DISK}}}}})
    if settings["version"]:
        document["version"] = yaml.ScalarNode("tag:yaml.org,2002:str", settings["version"], style='"')
    if settings["firmware"] == "secure-boot":
        merge(document, {"serve": {"secureBoot": True}})
    if config.accel != "kvm":
        merge(document, {**EMULATED, "serve": {"cmdline": EMULATED_CMDLINE}, "defaults": {"node": EMULATED_NODE}})
    document.pop("machines", None)
    machines = "".join(f"  - {format_machine(vm, config)}\n" for vm in config.vms)
    return f"{HEADER}{yaml.dump(document, Dumper=Dumper, sort_keys=False, allow_unicode=True, width=120)}machines:\n{machines}"


def read_macs(path: Path) -> dict[str, str]:
    """The MAC address by which each machine of the file is matched, or ""."""
    machines = list_at(convert(parse(path.read_bytes(), str(path))), "machines")
    return {text_at(one, "name"): text_at(one, "match.mac").lower() for one in machines}


def append_machine(text: str, vm: Vm, config: Config, name: str) -> str:
    """Keeps the user's text. The line goes before a last machine that is a block map, whose end could be inside a scalar."""
    entry, newline = format_machine(vm, config), "\r\n" if "\r\n" in text else "\n"
    machines = next((value for key, value in parse(text.encode(), name).value if key.value == "machines"), None)
    if not isinstance(machines, yaml.SequenceNode) or machines.flow_style or not machines.value:
        raise RigError(f"'machines' in '{name}' is not a block list: add this entry to it, and try again: {entry}")
    lines, last = text.splitlines(keepends=True), machines.value[-1]
    start = next(number for number in range(last.start_mark.line, -1, -1) if lines[number].lstrip().startswith("-"))
    end = last.end_mark.line + 1 if last.flow_style else start
    indent = lines[start][:lines[start].index("-")]
    return "".join(lines[:end]).removesuffix(newline) + f"{newline}{indent}- {entry}{newline}" + "".join(lines[end:])
