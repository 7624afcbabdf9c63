# SPDX-License-Identifier: MIT
"""`promenade rig up --like`: a real site's configuration, without anything that reaches real systems or describes hardware."""
import copy
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from vms import RigError, cluster_file, downloads, state
from vms.cluster_file import Document, find, is_null, list_at, text_at

# Keys are listed by what is kept, so that a later key that reaches a real system stays out until it is reviewed.
TOP_LEVEL = ("apiVersion kind version networking images keys timeouts update registries scheduler etcd apiServer controllerManager "
             "encryption audit addons manifests selfHosted schedulableControlPlanes probes leases validity serve defaults groups machines")
SERVE = "nodeOS image kernel initramfs runtime sources"
UPDATE = "everyMinutes generation onChange atOnce drainSeconds kured"
ROLE = "os node cni"
OS = "install pivot fsck"
INSTALL = "sshKeys userData keepImage trialSeconds generation"
# The rig has its own.
REPLACED = "name endpoint resolveEndpoint"
REPLACED_IN_MACHINE = "name role groups match bootstrap advertiseAddress"
# The VMs cannot download from these URLs, and have another OS and other addresses than the real machines.
UNREACHABLE = ("node.runtime", "cni.plugins", "node.kubelet.binary", "node.kubelet.extraArgs.node-ip")
DEFAULTS_BY_AGE = ("encryption", "audit", "addons.follow")
COMPONENTS = ("etcd", "apiServer", "controllerManager", "scheduler")


class Rehearsal:
    def __init__(self, path: Path) -> None:
        self.path, self.site = path, path.with_suffix("")
        self.left_out: list[str] = []
        self.groups_by_role: dict[str, list[str]] = {}  # for the rig's machines
        self.document: Document = cluster_file.convert(cluster_file.parse(path.read_bytes(), str(path)))
        self.has_workers = "inventory" in self.document
        if not text_at(self.document, "version"):
            raise RigError(f"'{path}' has no 'version', so there is no cluster to rehearse", 2)
        self.reduce()
        self.take_defaults()

    def take_defaults(self) -> None:
        """Some defaults depend on the release that created the site, and the rig is a new site."""
        unset = [path for path in DEFAULTS_BY_AGE if not text_at(self.document, path)]
        try:
            served = json.loads((self.site / "served.json").read_bytes())
        except (FileNotFoundError, NotADirectoryError):
            return
        except (OSError, ValueError):
            self.left_out += [f"the site's default for {path} ({self.site}/served.json cannot be read)" for path in unset]
            return
        for path in (path for path in unset if find(served, f"shared.{path}") is False):
            above, _, key = path.rpartition(".")
            cluster_file.merge(self.document, {above: {key: False}} if above else {key: False})

    def keep(self, parent: Any, prefix: str, kept: str, replaced: str = "") -> None:
        for key in list(parent) if isinstance(parent, dict) else ():
            if key.removesuffix("+") not in kept.split():
                del parent[key]
                if key.removesuffix("+") not in replaced.split():
                    self.left_out.append(prefix + key)

    def drop(self, parent: Any, prefix: str, path: str) -> None:
        above, _, key = path.rpartition(".")
        holder = find(parent, above) if above else parent
        for spelling in (key, f"{key}+"):
            if isinstance(holder, dict) and holder.get(spelling, []) != []:
                del holder[spelling]
                self.left_out.append(prefix + path)

    def reduce_role(self, role: Any, prefix: str, replaced: str = "") -> None:
        self.keep(role, prefix, ROLE, replaced)
        for path in ("os", "os.install"):  # a VM has no OS to keep
            if is_null(find(role, path)):
                self.drop(role, prefix, path)
        self.keep(find(role, "os"), f"{prefix}os.", OS)
        self.keep(find(role, "os.install"), f"{prefix}os.install.", INSTALL)
        for path in UNREACHABLE:
            self.drop(role, prefix, path)

    def choose_models(self, machines: list[Document]) -> dict[str, Document]:
        """The first machine of each role. Without any role, the first machine is the control plane."""
        def role_of(machine: Document) -> str:
            roles = [text_at(self.document, f"groups.{group.value}.role") for group in list_at(machine, "groups")]
            return next((role for role in (text_at(machine, "role"), *reversed(roles)) if role), "")

        first = next((one for one in machines if role_of(one) in (state.CONTROL_PLANE, "master")), None) or next(
            (one for one in machines if not role_of(one)), None)
        worker = next((one for one in machines if one is not first and role_of(one) in (state.WORKER, "")), None)
        self.has_workers |= worker is not None
        return {role: one for role, one in ((state.CONTROL_PLANE, first), (state.WORKER, worker)) if one}

    def keep_ipv4(self, key: str) -> None:
        ranges = [text.strip() for node in list_at(self.document, f"networking.{key}") for text in node.value.split(",")]
        if any(":" in text for text in ranges):
            self.left_out.append(f"networking.{key} (its IPv6 range)")
            del self.document["networking"][key]
            if kept := [text for text in ranges if ":" not in text]:
                self.document["networking"][key] = kept[0]

    def reduce(self) -> None:
        document = self.document
        machines = list_at(document, "machines")
        models = self.choose_models(machines)
        self.keep(document, "", TOP_LEVEL, REPLACED)
        self.keep(document.get("serve"), "serve.", SERVE)
        self.keep(document.get("update"), "update.", UPDATE)
        self.keep_ipv4("podCIDR")
        self.keep_ipv4("serviceCIDR")
        for key in ("k8sServiceHost", "k8sServicePort"):
            self.drop(document, "", f"addons.cilium.values.{key}")
        self.reduce_role(document.get("defaults"), "defaults.")
        groups = document["groups"] if isinstance(document.get("groups"), dict) else {}
        for name, group in groups.items():
            if find(group, "instances") is not None:
                self.has_workers = True
                self.groups_by_role.setdefault(state.WORKER, [name])  # unless a listed worker is the model
            self.reduce_role(group, f"groups.{name}.", "role")
        memberships = {role: [group.value for group in list_at(model, "groups")] for role, model in models.items()}
        for machine in machines:
            self.reduce_role(machine, "machines[].", REPLACED_IN_MACHINE)
        for role, model in models.items():
            self.groups_by_role[role] = [*memberships[role], *([f"like-{role}"] if model else [])]
            if model:
                cluster_file.merge(document, {"groups": {f"like-{role}": copy.deepcopy(model)}})
        if not text_at(document, "serve.image") and text_at(document, "serve.nodeOS").lower() not in ("true", "yes", "on"):
            self.left_out.append("the machines' own OS (the VMs get the node OS)")
            cluster_file.merge(document, {"serve": {"nodeOS": True}})
            document["serve"].pop("image", None)
        self.left_out = list(dict.fromkeys(self.left_out))

    def list_inputs(self) -> Iterator[Any]:
        """The scalar nodes that name local files."""
        for addon in (*list_at(self.document, "manifests"), find(self.document, "addons.cilium"), find(self.document, "addons.calico")):
            if text_at(addon, "file"):
                yield addon["file"]
            if text_at(addon, "chart") and not text_at(addon, "repo") and not text_at(addon, "chart").startswith("oci://"):
                yield addon["chart"]
            yield from list_at(addon, "valuesFiles")
        for entry in (*list_at(self.document, "registries"), *(file for name in COMPONENTS for file in list_at(self.document, f"{name}.files"))):
            yield from (entry[key] for key in ("file", "caFile", "passwordFile") if text_at(entry, key))

    def copy_to(self, rig: state.Rig) -> None:
        """Copies the inputs, so that editing them does not change the real site. The large binaries are only referred to."""
        for number, node in enumerate({id(node): node for node in self.list_inputs()}.values(), 1):
            source = self.path.parent / node.value
            node.value = f"files/{number}/{Path(node.value).name or source.resolve().name}"  # a chart is named after its directory
            state.make_directory((rig.directory / node.value).parent)
            downloads.copy_input(source, rig.directory / node.value)
        for key in ("image", "kernel", "initramfs"):
            if (name := text_at(self.document, f"serve.{key}")) and "://" not in name:
                self.document["serve"][key] = str(self.path.parent / name)
        self.left_out += [f"the downloads in {path}, which only root can read" for path in downloads.copy_site(self.site, rig.site)]
