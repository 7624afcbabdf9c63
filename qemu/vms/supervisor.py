# SPDX-License-Identifier: MIT
"""The process that owns a rig: `serve`, the VMs and the network. It is the first process of a PID namespace, so that nothing of the
rig outlives it. The commands send it one line of JSON each."""
import contextlib
import fcntl
import json
import os
import re
import select
import signal
import socket
import subprocess
import threading
import time
import uuid
from pathlib import Path
from typing import Any

import machine

from vms import RigError, cluster, cluster_file, network, state
from vms.state import Rig, Vm

PAGE_PORT = 8443
DAY_SECONDS = 86400
NO_UPLINK = "the rig's uplink has ended"


class Supervisor:
    def __init__(self, rig: Rig, program: str) -> None:
        self.rig, self.program, self.config = rig, program, rig.load()
        self.lock = threading.RLock()
        self.serve: subprocess.Popen[str] | None = None
        self.is_serving, self.serve_said = False, ""
        self.machines: dict[str, machine.Machine] = {}
        self.started: dict[str, float] = {}
        self.faults: dict[str, str] = {}
        listeners = {name: network.listen_on_loopback(self.config.ports.get(name, 0)) for name in ("api", "page")}
        self.config.ports = {name: listener.getsockname()[1] for name, listener in listeners.items()}
        rig.save(self.config)
        self.network = network.Network(self.config.settings["internet"], rig.logs / "network.log")
        network.in_background(network.forward, listeners["api"], lambda: [(address, cluster.API_PORT) for address in self.api_addresses()])
        network.in_background(network.forward, listeners["page"], lambda: [(state.SERVER, PAGE_PORT)])

    def api_addresses(self) -> list[str]:
        return [vm.address for vm in self.config.vms if vm.address and vm.power and vm.cable]

    def find(self, name: str) -> Vm:
        for vm in self.config.vms:
            if vm.name == name:
                return vm
        raise RigError(f"the rig has no VM named {name!r}, only {', '.join(vm.name for vm in self.config.vms)}", 2)

    def listed_names(self) -> dict[str, str]:
        """The name that each VM has in the cluster file, where the user may have renamed or removed it."""
        try:
            macs = cluster_file.read_macs(self.rig.cluster_file)
        except (RigError, OSError):
            return {vm.name: vm.name for vm in self.config.vms}
        by_mac = {mac: name for name, mac in macs.items()}
        return {vm.name: by_mac.get(vm.mac, vm.name) for vm in self.config.vms if vm.mac in by_mac or vm.name in macs}

    # The boot server

    def follow_serve(self, serve: "subprocess.Popen[str]") -> None:
        """The VMs wait for it, because firmware that finds no boot server gives up."""
        assert serve.stdout
        with open(self.rig.logs / "serve.log", "a", encoding="utf-8", buffering=1) as log:
            for line in serve.stdout:
                log.write(line)
                self.serve_said = line.strip()
                if line.startswith("serving: "):
                    with self.lock:
                        self.is_serving = True
                        with contextlib.suppress(FileNotFoundError):  # the user may have removed 'version'
                            self.write_client_files()
                        self.start_vms()
        serve.wait()
        with self.lock:
            self.is_serving = False
            self.faults["serve"] = f"the boot server has ended: {self.serve_said.removeprefix('promenade: ')}"

    def write_client_files(self) -> None:
        """The site's own kubectl script knows only addresses inside the rig, so bin/ has the binary."""
        rig = self.rig
        state.write_file(rig.kubeconfig, cluster.format_kubeconfig(rig, self.config.ports["api"]))
        state.hand_over(rig.site / "page-password")
        if (rig.site / "kubectl").exists() and (binary := re.search(r"artifacts/kubectl-[\w.-]+", (rig.site / "kubectl").read_text(encoding="utf-8"))):
            state.make_directory(rig.directory / "bin")
            (rig.directory / "bin/kubectl").unlink(missing_ok=True)
            (rig.directory / "bin/kubectl").symlink_to(f"../lab/{binary[0]}")

    def type_code(self, vm: Vm, line: str) -> None:
        """With the VM's name, so that a console can release only its own machine."""
        if (code := machine.CODE.search(line)) and self.serve and self.serve.stdin:
            with contextlib.suppress(OSError):
                os.write(self.serve.stdin.fileno(), f"{self.listed_names().get(vm.name, vm.name)} {code[1]}\n".encode())

    def read_view(self) -> dict[str, Any]:
        try:
            return dict(json.loads((self.rig.site / "serve/page/rack/rack.json").read_bytes()))
        except (OSError, ValueError):
            return {}

    # The VMs

    def describe_hardware(self, vm: Vm) -> machine.Spec:
        """The paths are relative, because QEMU's options would split a path at a comma."""
        settings, directory = self.config.settings, Path("vms", vm.name)
        directory.mkdir(parents=True, exist_ok=True)
        extra = ["-name", f"{self.rig.name}/{vm.name}", "-boot", "reboot-timeout=5000"]
        for index, gib in enumerate(settings["disks"]):
            disk, fresh = directory / f"disk{index}.qcow2", directory / "fresh.qcow2"
            if not disk.exists():
                network.run("qemu-img", "create", "-q", "-f", "qcow2", str(fresh), f"{gib}G")
                fresh.replace(disk)
            role = f"DATA{index}" if index else f"{cluster_file.OS_DISK},bootindex={0 if settings['boot_order'] == 'disk' else 2}"
            extra += ["-drive", f"if=none,id=d{index},file={disk},format=qcow2,discard=unmap",
                      "-device", f"virtio-blk-pci,drive=d{index},serial={role}"]
        # On an emulated CPU, a clock that counts instructions keeps a busy guest from running into its own timeouts.
        is_fast = self.config.accel == "kvm"
        return machine.Spec(f"logs/{vm.name}", firmware="bios" if settings["firmware"] == "bios" else "uefi",
                            secure_boot="ms" if settings["firmware"] == "secure-boot" else "", memory_mib=settings["memory"],
                            accel="kvm" if is_fast else "paced", cpus=2 if is_fast else 1, mac=vm.mac, uuid=vm.uuid, serial=vm.name,
                            taps=(vm.name,), may_reboot=True, extra=extra)

    def follow_vm(self, vm: Vm, running: machine.Machine) -> None:
        while (outcome := running.run(DAY_SECONDS, on_line=lambda _, line, __: self.type_code(vm, line))).kind != "exited":
            if outcome.kind == "panic":
                self.faults[vm.name] = f"the kernel of {vm.name} has panicked: {outcome.detail}"
        with self.lock:
            if self.machines.get(vm.name) is running:
                del self.machines[vm.name]
                if running.process.returncode:
                    self.faults[vm.name] = f"{vm.name}: {outcome.detail.replace(' and no verdict', '')}"
                else:  # it has switched itself off
                    vm.power = False
                    self.rig.save(self.config)
            with contextlib.suppress(OSError):
                running.__exit__()

    def start_vm(self, vm: Vm) -> None:
        spec, console = self.describe_hardware(vm), self.rig.logs / vm.name / "console.log"
        if console.exists():
            console.replace(console.with_suffix(".previous.log"))
        self.network.add_port(vm.name)
        self.faults.pop(vm.name, None)
        self.started[vm.name] = time.time()
        running = self.machines[vm.name] = machine.Machine(spec)
        network.in_background(self.follow_vm, vm, running)
        if not vm.cable:
            running.qmp("set_link", name="n0", up=False)

    def start_vms(self) -> None:
        for vm in self.config.vms:
            try:
                if vm.power and self.is_serving and vm.name not in self.machines:
                    self.start_vm(vm)
            except (RigError, OSError) as error:
                self.faults[vm.name] = f"{vm.name} does not start: {error}"

    # The requests

    def do_start(self) -> None:
        """Starts whatever should run and does not."""
        has_ended, self.faults = "serve" in self.faults, {}
        if not self.serve or has_ended:
            self.serve = subprocess.Popen([self.program, "serve", str(self.rig.cluster_file)], env=network.environment_inside(), text=True,
                                          errors="replace", stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            network.in_background(self.follow_serve, self.serve)
        self.start_vms()

    def do_status(self) -> dict[str, Any]:
        view = self.read_view() if self.is_serving else {}
        seen, names, vms = {one["name"]: one for one in view.get("machines", ())}, self.listed_names(), []
        for vm in self.config.vms:
            is_on = vm.name in self.machines
            # What the cluster says of a Node may be from before the VM was switched on.
            known = seen.get(names.get(vm.name, vm.name), {})
            current = known if is_on and known.get("heard", 0) >= int(self.started[vm.name]) else {}
            if vm.name not in names and not known:
                current = {"state": "unlisted", "text": f"{self.rig.cluster_file} has no machine with the MAC address {vm.mac}"}
            elif is_on and not current:
                current = {"text": "waiting for its firmware"}
            vms.append({**state.describe(vm, is_on), "address": known.get("address", vm.address), "code": current.get("code", ""),
                        "state": current.get("state", "starting" if vm.power else "off"), "text": current.get("text", "")})
        faults = [*self.faults.values(), *([NO_UPLINK] if self.network.uplink.poll() is not None else [])]
        if view.get("clusterFile", {}).get("state") == "refused":
            faults.append(f"'{self.rig.cluster_file}' is refused: {view['clusterFile']['text']}")
        return {"vms": vms, "faults": faults}

    def do_probe(self) -> str:
        """What the cluster still lacks when the boot server sees all Nodes Ready, or ""."""
        names = self.listed_names()
        ready = {names.get(vm["name"], vm["name"]): vm for vm in self.do_status()["vms"] if vm["state"] == "ready" and vm["cable"] == "on"}
        servers = self.api_addresses()
        if not servers:
            raise RigError(f"no control plane has both power and a cable: see '{self.rig.command('list')}'")
        return (cluster.find_stale_node(self.rig, servers[0], {name: self.started[vm["name"]] for name, vm in ready.items()})
                or cluster.find_dns_fault(self.rig, servers[0], {name: vm["address"] for name, vm in ready.items()}))

    def do_add(self, role: str) -> str:
        """An entry that the user has written for the new VM is kept."""
        path = self.rig.cluster_file.resolve()
        macs = cluster_file.read_macs(path)
        vm = Vm(role, 1 + max((other.number for other in self.config.vms if other.role == role), default=0), str(uuid.uuid4()))
        while vm.name in macs and vm.mac not in macs.values():
            vm.number += 1
        if vm.number > state.LIMITS[role]:
            raise RigError(f"a rig has at most {state.LIMITS[role]} VMs with the role {role}", 2)
        if vm.mac not in macs.values():
            state.write_file(path, cluster_file.append_machine(path.read_bytes().decode(), vm, self.config, str(path)))
        self.config.vms.append(vm)
        self.rig.save(self.config)
        self.start_vms()
        return vm.name

    def do_power(self, name: str, is_on: bool) -> None:
        vm = self.find(name)
        vm.power = is_on
        self.rig.save(self.config)
        self.faults.pop(name, None)
        if is_on and name not in self.machines:
            self.start_vm(vm)
        elif not is_on and (running := self.machines.pop(name, None)):
            running.kill()
            running.process.wait()

    def do_cable(self, name: str, is_on: bool) -> None:
        self.find(name).cable = is_on
        self.rig.save(self.config)
        if name in self.machines:
            self.machines[name].qmp("set_link", name="n0", up=is_on)

    def do_type(self, name: str, text: str) -> None:
        """text has one character for each byte."""
        if running := self.machines.get(self.find(name).name):
            assert running.process.stdin
            os.set_blocking(running.process.stdin.fileno(), False)
            with contextlib.suppress(BlockingIOError):  # as on a serial line whose other end does not read
                os.write(running.process.stdin.fileno(), text.encode("latin-1"))

    def answer(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            try:
                request = json.loads(connection.makefile("rb").readline())
                action = request.pop("action")
                with contextlib.nullcontext() if action == "probe" else self.lock:
                    answer = {"result": getattr(self, f"do_{action}")(**request)}
            except (RigError, OSError, ValueError) as error:
                answer = {"error": str(error), "status": getattr(error, "status", 1)}
            connection.sendall(json.dumps(answer).encode() + b"\n")


def main(directory: Path, program: str) -> None:
    """Closes standard output when it takes requests."""
    rig = Rig(directory.name, directory)
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    os.chdir(directory)
    os.umask(0o022)
    with open(rig.lock, "ab") as lock, socket.socket(socket.AF_UNIX) as control:
        fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        supervisor = Supervisor(rig, program)
        Path("control").unlink(missing_ok=True)
        control.bind("control")
        state.hand_over(Path("control"))
        control.listen()
        print("listening", flush=True)
        os.dup2(2, 1)
        # `down` could not find a rig whose directory somebody has deleted.
        while os.fstat(lock.fileno()).st_nlink:
            if select.select([control], [], [], 1)[0]:
                network.in_background(supervisor.answer, control.accept()[0])
        os._exit(0)
