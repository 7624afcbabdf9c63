# SPDX-License-Identifier: MIT
"""The command line of `promenade rig`."""
import argparse
import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from vms import RigError, cluster_file, console, downloads, host, progress, state, supervisor
from vms.like import Rehearsal
from vms.state import CONTROL_PLANE, WORKER, Config, Rig, Vm

# What `up` fixes when it creates a rig.
DEFAULTS: dict[str, Any] = {"control_planes": 1, "workers": 0, "memory": 4096, "disks": [32], "firmware": "bios", "boot_order": "network",
                            "internet": True, "version": None, "like": None}


def promenade(*words: str | Path, cwd: Path | None = None) -> None:
    done = subprocess.run([os.environ["PROMENADE_PROGRAM"], *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          errors="replace", check=False, cwd=cwd)
    if done.returncode:
        raise RigError(done.stderr.strip().removeprefix("promenade: "), done.returncode)


def create(rig: Rig, given: dict[str, Any], cache: Path) -> None:
    rehearsal, settings = None, {**DEFAULTS, **given}
    if settings["like"]:
        promenade("validate", settings["like"])
        rehearsal = Rehearsal(Path(settings["like"]))
        settings = {**settings, "workers": given.get("workers", int(rehearsal.has_workers)), "internet": False}
    host.check(settings)
    state.make_directory(cache)
    vms = [Vm(role, number + 1, str(uuid.uuid4())) for role, key in ((CONTROL_PLANE, "control_planes"), (WORKER, "workers"))
           for number in range(settings[key])]
    config = Config(settings, host.choose_accelerator(cache), str(cache), vms, rehearsal.groups_by_role if rehearsal else {})
    rig.remove()
    try:
        state.make_directory(rig.directory, 0o700)
        state.make_directory(rig.logs)
        rig.site.mkdir(0o711)
        if rehearsal:
            rehearsal.copy_to(rig)
            if config.accel != "kvm":
                rehearsal.left_out += [f"{key} (an emulated CPU needs others)" for key in cluster_file.EMULATED if key in rehearsal.document]
            print(f"Left out of {rehearsal.path}:", *rehearsal.left_out or ["nothing"], sep="\n  ")
            document = rehearsal.document
        else:
            promenade("new", rig.cluster_file)
            document = cluster_file.convert(cluster_file.parse(rig.cluster_file.read_bytes(), str(rig.cluster_file)))
        state.write_file(rig.cluster_file, cluster_file.format_file(document, rig.name, config))
        promenade("validate", rig.cluster_file)
        if not rehearsal:
            downloads.share(cache, rig.site / "artifacts")
        rig.save(config)
    except BaseException:
        rig.remove()
        raise


def resume(rig: Rig, given: dict[str, Any]) -> None:
    config = rig.load()
    for key, value in given.items():
        if {**config.settings, "cache": config.cache}[key] != value:
            flag = "--no-internet" if key == "internet" else f"--{key.replace('_', '-')}"
            raise RigError(f"the rig '{rig.name}' exists with another {flag}: leave that flag out, choose another --name, "
                           f"or run '{rig.command('down')}' first", 2)
    if rig.supervisor_pid() is not None and supervisor.NO_UPLINK in rig.ask("status")["faults"]:
        rig.stop()
    if rig.supervisor_pid() is None:
        if not os.access(rig.site, os.W_OK):
            raise RigError(f"the rig '{rig.name}' was created with sudo: run this with sudo too")
        host.check(config.settings)


def page_of(config: Config) -> str:
    return f"https://127.0.0.1:{config.ports['page']}/rack/"


def run_up(rig: Rig, options: argparse.Namespace) -> None:
    given = {key: getattr(options, key) for key in DEFAULTS if getattr(options, key) is not None}
    with state.exclusive():
        if rig.exists():
            resume(rig, {**given, **({"cache": options.cache} if options.cache else {})})
        else:
            create(rig, given, Path(options.cache or downloads.default_cache()).absolute())
        if rig.supervisor_pid() is None:
            host.start_supervisor(rig)
        watcher = progress.Progress(rig)
        rig.ask("start")
    config = rig.load()
    if config.accel != "kvm":
        print("KVM cannot be used, so the CPUs are emulated and the timeouts are longer. Expect 12 minutes or more.")
    print(f"The cluster file is {rig.cluster_file}\n"
          f"The status page is {page_of(config)}, for the user 'operator' with the password in {rig.site}/page-password", flush=True)
    if options.wait:
        watcher.wait(options.timeout)
        print(f"The cluster is ready. To use it:\n  export KUBECONFIG={shlex.quote(str(rig.kubeconfig))} PATH={shlex.quote(str(rig.directory / 'bin'))}:$PATH")


def run_down(rig: Rig, _: argparse.Namespace) -> None:
    with state.exclusive():
        if not os.path.lexists(rig.directory):
            print(f"There is no rig named '{rig.name}'.")
            return
        with contextlib.suppress(RigError, OSError):  # a damaged rig must go too
            progress.cache_downloads(rig)
        rig.remove()
    print(f"The rig '{rig.name}' is gone.")


def describe(rig: Rig) -> dict[str, Any]:
    config, is_running = rig.load(), rig.supervisor_pid() is not None
    vms = rig.ask("status")["vms"] if is_running else [{**state.describe(vm, False), "state": "off"} for vm in config.vms]
    return {"name": rig.name, "running": is_running, "clusterFile": str(rig.cluster_file), "kubeconfig": str(rig.kubeconfig),
            "logs": str(rig.logs), "page": page_of(config) if is_running else None, "kvm": config.accel == "kvm",
            "internet": config.settings["internet"], "vms": vms}


def run_list(rig: Rig, options: argparse.Namespace) -> None:
    rigs = [describe(one) for one in ([rig] if options.name else state.list_rigs())]
    if options.json:
        print(json.dumps(rigs, indent=2))
        return
    columns = ("name", "role", "address", "power", "cable", "state")
    rows = [("RIG", *map(str.upper, columns)), *((one["name"], *(vm[key] or "-" for key in columns)) for one in rigs for vm in one["vms"])]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        print("  ".join(text.ljust(width) for text, width in zip(row, widths, strict=True)).rstrip())


def run_add(rig: Rig, options: argparse.Namespace) -> None:
    rig.load()
    promenade("validate", rig.cluster_file)
    watcher = progress.Progress(rig)
    print(f"Added {rig.ask('add', role=options.role)}.", flush=True)
    if options.wait:
        watcher.wait(options.timeout)


def run_switch(rig: Rig, options: argparse.Namespace) -> None:
    rig.ask(options.command, name=options.vm, is_on=options.position == "on")


def run_console(rig: Rig, options: argparse.Namespace) -> None:
    console.attach(rig, options.vm)


def number(least: int, most: int) -> Callable[[str], int]:
    def parse(text: str) -> int:
        if not re.fullmatch(r"[0-9]{1,9}", text) or not least <= int(text) <= most:
            raise argparse.ArgumentTypeError(f"{text!r} is not a number from {least} to {most}")
        return int(text)
    return parse


def disk_sizes(text: str) -> list[int]:
    first, *rest = text.split(",")
    if len(rest) > 7:
        raise argparse.ArgumentTypeError("a VM has at most 8 disks")
    return [number(16, 16384)(first), *map(number(1, 16384), rest)]


def release(text: str) -> str:
    if not re.fullmatch(r"v?[0-9]+\.[0-9]+\.[0-9]+\S*", text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a version such as 1.34.3")
    return text


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="promenade rig", description="A Kubernetes cluster of VMs on this host.")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")

    def add(name: str, run: Callable[[Rig, argparse.Namespace], None], purpose: str) -> argparse.ArgumentParser:
        command = commands.add_parser(name, help=purpose, description=f"{purpose[0].upper()}{purpose[1:]}.", allow_abbrev=False)
        command.add_argument("--name", help=f"the rig's name (default: {'all rigs' if name == 'list' else 'default'})")
        command.set_defaults(run=run)
        return command

    up = add("up", run_up, "create or restart a rig, and wait until its cluster is ready")
    up.add_argument("--control-planes", type=number(1, state.LIMITS[CONTROL_PLANE]), metavar="N", help="default: 1")
    up.add_argument("--workers", type=number(0, state.LIMITS[WORKER]), metavar="N", help="default: 0, or 1 with --like for a site that has workers")
    up.add_argument("--memory", type=number(2048, 1 << 20), metavar="MIB", help="of each VM (default: 4096)")
    up.add_argument("--disks", type=disk_sizes, metavar="GIB[,GIB]...", help="of each VM; the first is for the OS (default: 32)")
    up.add_argument("--firmware", choices=list(host.FILES), help="default: bios")
    up.add_argument("--boot-order", choices=("network", "disk"), help="what the firmware tries first (default: network)")
    up.add_argument("--version", type=release, help="of Kubernetes (default: that of 'promenade new')")
    up.add_argument("--no-internet", dest="internet", action="store_const", const=False, help="give the VMs no route out")
    up.add_argument("--like", type=os.path.abspath, metavar="FILE", help="rehearse the site of this cluster file")
    up.add_argument("--cache", type=os.path.abspath, metavar="DIR", help="for downloads (default: ~/.cache/promenade/rig)")
    add("down", run_down, "remove a rig, with its VMs and their disks")
    add("list", run_list, "list the VMs of all rigs, or of one").add_argument("--json", action="store_true", help="print JSON")
    more = add("add", run_add, "add a VM, and wait until it is ready")
    more.add_argument("--role", choices=(WORKER, CONTROL_PLANE), default=WORKER, help="default: worker")
    for command in (up, more):
        command.add_argument("--timeout", type=number(1, 86400), metavar="SECONDS",
                             help=f"default: {progress.KVM_SECONDS}, or {progress.KVM_SECONDS * progress.EMULATION_FACTOR} without KVM")
        command.add_argument("--no-wait", dest="wait", action="store_false", help="return at once")
    add("console", run_console, "open a VM's serial console").add_argument("vm", metavar="VM")
    for name in ("power", "cable"):
        command = add(name, run_switch, f"cut or restore a VM's {'power' if name == 'power' else 'network cable'}")
        command.add_argument("position", choices=("on", "off"))
        command.add_argument("vm", metavar="VM")
    return parser


def main() -> int:
    os.environ["PATH"] = os.environ.get("PATH", "/usr/bin") + ":/usr/sbin:/sbin"
    os.umask(0o022)
    try:
        if sys.argv[1:2] == ["supervise"] and os.getpid() == 1:
            supervisor.main(Path(sys.argv[2]), os.environ["PROMENADE_PROGRAM"])
        for ending in (signal.SIGTERM, signal.SIGHUP):
            if signal.getsignal(ending) != signal.SIG_IGN:
                signal.signal(ending, signal.default_int_handler)
        options = make_parser().parse_args()
        options.run(Rig("default" if options.name is None else options.name), options)
        sys.stdout.flush()
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)  # Python flushes once more when it exits
        return 128 + signal.SIGPIPE
    except (RigError, OSError) as error:
        hint = ": a rig that was started with sudo needs sudo" if isinstance(error, PermissionError) and not error.filename else ""
        print(f"promenade: {error}{hint}", file=sys.stderr)
        return int(getattr(error, "status", 1))
    except KeyboardInterrupt:
        print("\npromenade: interrupted. A rig that has started keeps running until 'promenade rig down'", file=sys.stderr)
        return 130
    return 0
