# SPDX-License-Identifier: MIT
"""What a rig needs from the host, and how its supervisor is started there."""
import os
import platform
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import accel
import machine

from vms import RigError
from vms.state import Rig

PROGRAMS = {accel.QEMU: "qemu-system-x86", "qemu-img": "qemu-utils", "ip": "iproute2", "mount": "mount", "unshare": "util-linux",
            "nginx": "nginx", "dnsmasq": "dnsmasq-base", "skopeo": "skopeo"}
# By firmware: a file, or any of several, and its package. QEMU's own network ROM is iPXE.
FILES: dict[str, dict[tuple[str, ...], str]] = {
    "bios": {}, "uefi": {machine.OVMF_CODE: "ovmf", ("/usr/lib/ipxe/snponly.efi", "/usr/share/ipxe"): "ipxe"},
    "secure-boot": {machine.OVMF_CODE: "ovmf", ("/usr/lib/shim/shimx64.efi.signed",): "shim-signed",
                    ("/usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed",): "grub-efi-amd64-signed"}}


def in_namespaces(*words: str) -> list[str]:
    """The user keeps their ID, so that files get their ordinary owner."""
    user = ["--user", "--map-current-user", "--keep-caps"] if os.geteuid() else []
    return ["unshare", *user, "--mount", "--pid", "--fork", "--kill-child", *words]


def check(settings: dict[str, Any]) -> None:
    if platform.machine() != "x86_64":
        raise RigError("a rig needs an x86-64 host")
    missing = [package for program, package in PROGRAMS.items() if not shutil.which(program)]
    missing += [package for paths, package in FILES[settings["firmware"]].items() if not any(map(os.path.exists, paths))]
    if missing:
        raise RigError(f"a rig needs more packages: sudo apt install --no-install-recommends {' '.join(missing)}")
    # Ubuntu 24.04 lets a user create the namespaces, but not use them.
    probe = subprocess.run(in_namespaces("--net", "ip", "tuntap", "add", "probe", "mode", "tap"), capture_output=True, text=True, check=False)
    if probe.returncode:
        advice = ("this host does not let users have a network in a user namespace, as is the case on Ubuntu 24.04: run this with sudo"
                  if os.geteuid() else "a rig needs namespaces and /dev/net/tun; in a container, it must be privileged")
        raise RigError(f"{advice} ({probe.stderr.strip()})")


def choose_accelerator(cache: Path) -> str:
    if not os.environ.get("PROMENADE_ACCEL") and not os.access("/dev/kvm", os.R_OK | os.W_OK):
        return "tcg"
    return "kvm" if accel.choose(os.environ["PROMENADE_KERNEL"], str(cache / ".kvm"), say=lambda _: None) == "kvm" else "tcg"


def start_supervisor(rig: Rig) -> None:
    """Returns when it takes requests. It has none of this process's descriptors, for which a CI job would wait."""
    log = rig.logs / "rig.log"
    with open(log, "ab") as errors:
        process = subprocess.Popen(in_namespaces(sys.executable, "-B", os.path.abspath(sys.argv[0]), "supervise", str(rig.directory)),
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, start_new_session=True, cwd="/")
    assert process.stdout
    with process.stdout:
        if not process.stdout.readline():
            last = log.read_text(encoding="utf-8", errors="replace").strip().rpartition("\n")[2]
            raise RigError(f"the rig does not start: {last.removeprefix('promenade: ')}. The logs are in {rig.logs}")
