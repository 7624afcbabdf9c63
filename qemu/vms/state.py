# SPDX-License-Identifier: MIT
"""A rig's directory, which is all that the rig leaves on the host, and the connection to its supervisor."""
import contextlib
import dataclasses
import fcntl
import json
import os
import pwd
import re
import select
import shutil
import signal
import socket
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from vms import RigError

NAME = re.compile(r"[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?")
CONTROL_PLANE, WORKER = "control-plane", "worker"
LIMITS = {CONTROL_PLANE: 9, WORKER: 80}
FLOCK = struct.Struct("hhqqi4x")  # struct flock

# RFC 2544 reserves these for tests, so they hide no real network from the VMs.
SUBNET = "198.19.251"
SERVER = f"{SUBNET}.1"
UPLINK = "198.19.250"
HOST, RESOLVER = f"{UPLINK}.2", f"{UPLINK}.3"


@dataclasses.dataclass
class Vm:
    role: str
    number: int  # among the VMs of its role
    uuid: str
    power: bool = True
    cable: bool = True

    @property
    def name(self) -> str:
        return f"{'cp' if self.role == CONTROL_PLANE else 'worker'}-{self.number}"

    @property
    def mac(self) -> str:
        return f"52:54:00:72:{int(self.role == WORKER):02x}:{self.number:02x}"

    @property
    def address(self) -> str | None:
        """Workers get theirs from DHCP."""
        return f"{SUBNET}.{10 + self.number}" if self.role == CONTROL_PLANE else None


@dataclasses.dataclass
class Config:
    """The content of rig.json. settings are the flags with which the rig was created."""
    settings: dict[str, Any]
    accel: str
    cache: str
    vms: list[Vm] = dataclasses.field(default_factory=list)
    groups: dict[str, list[str]] = dataclasses.field(default_factory=dict)  # of the machines of each role
    ports: dict[str, int] = dataclasses.field(default_factory=dict)


def describe(vm: Vm, is_on: bool) -> dict[str, Any]:
    return {"name": vm.name, "role": vm.role, "address": vm.address, "mac": vm.mac, "power": "on" if is_on else "off",
            "cable": "on" if vm.cable else "off"}


def invoking_user() -> pwd.struct_passwd | None:
    """Who has run this with sudo."""
    with contextlib.suppress(KeyError):
        if os.geteuid() == 0:
            return pwd.getpwnam(os.environ["SUDO_USER"])
    return None


def home() -> Path:
    user = invoking_user()
    return Path(user.pw_dir) if user else Path.home()


def hand_over(path: Path) -> None:
    """With sudo, the user must still be able to edit or read the file."""
    if user := invoking_user():
        os.chown(path, user.pw_uid, user.pw_gid, follow_symlinks=False)


def make_directory(path: Path, mode: int = 0o755) -> None:
    if not path.is_dir():
        make_directory(path.parent)
        path.mkdir(mode, exist_ok=True)
        hand_over(path)


def write_file(path: Path, text: str) -> None:
    """Replaces the file atomically, and durably, because a rig outlives a crash of the host."""
    fresh = path.with_name(f".{path.name}.{os.getpid()}")
    with open(os.open(fresh, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600), "w", encoding="utf-8", newline="") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    hand_over(fresh)
    fresh.replace(path)


def rigs_directory() -> Path:
    return home() / ".promenade/rigs"


def list_rigs() -> list["Rig"]:
    return [Rig(path.parent.name) for path in sorted(rigs_directory().glob("*/rig.json")) if NAME.fullmatch(path.parent.name)]


class Rig:
    def __init__(self, name: str, directory: Path | None = None) -> None:
        if not NAME.fullmatch(name):
            raise RigError(f"the name {name!r} must have 1 to 32 of a-z, 0-9 and hyphens, and no hyphen at either end", 2)
        self.name, self.directory = name, directory or rigs_directory() / name
        self.cluster_file, self.site = self.directory / "lab.yaml", self.directory / "lab"
        self.kubeconfig, self.logs, self.lock = (self.directory / name for name in ("kubeconfig", "logs", "lock"))

    def command(self, words: str) -> str:
        return f"promenade rig {words}" + ("" if self.name == "default" else f" --name {self.name}")

    def exists(self) -> bool:
        """rig.json is written last. Without it, the directory is left from an interrupted `up` or `down`."""
        return (self.directory / "rig.json").exists()

    def load(self) -> Config:
        if not self.exists():
            raise RigError(f"there is no rig named '{self.name}': create it with '{self.command('up')}'")
        try:
            data = json.loads((self.directory / "rig.json").read_text(encoding="utf-8"))
            return Config(**{**data, "vms": [Vm(**vm) for vm in data["vms"]]})
        except (ValueError, TypeError, KeyError) as error:
            raise RigError(f"'{self.directory}/rig.json' is damaged ({error}): run '{self.command('down')}'") from error

    def save(self, config: Config) -> None:
        write_file(self.directory / "rig.json", json.dumps(dataclasses.asdict(config), indent=1) + "\n")

    def supervisor_pid(self) -> int | None:
        """The kernel names the holder of the lock, so a reused process ID cannot be mistaken for it."""
        try:
            with open(self.lock, "rb") as lock:
                kind, _, _, _, pid = FLOCK.unpack(fcntl.fcntl(lock, fcntl.F_GETLK, FLOCK.pack(fcntl.F_WRLCK, 0, 0, 0, 0)))
        except FileNotFoundError:
            return None
        if kind != fcntl.F_UNLCK and pid <= 0:
            raise RigError(f"the rig '{self.name}' runs in another container or on another host")
        return None if kind == fcntl.F_UNLCK else int(pid)

    @contextlib.contextmanager
    def control_address(self) -> Iterator[str]:
        """A socket's path is limited to 107 bytes."""
        directory = os.open(self.directory, os.O_PATH | os.O_CLOEXEC)
        try:
            yield f"/proc/self/fd/{directory}/control"
        finally:
            os.close(directory)

    def ask(self, action: str, **arguments: Any) -> Any:
        """Sends one request to the supervisor."""
        self.load()
        try:
            with self.control_address() as address, socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(120)
                connection.connect(address)
                connection.sendall(json.dumps({"action": action, **arguments}).encode() + b"\n")
                answer = json.loads(connection.makefile("rb").readline())
        except (ConnectionError, FileNotFoundError, ValueError) as error:
            raise RigError(f"the rig '{self.name}' is not running: start it with '{self.command('up')}'") from error
        if "error" in answer:
            raise RigError(answer["error"], answer["status"])
        return answer["result"]

    def stop(self) -> None:
        """The supervisor is the first process of a PID namespace, so it ends only after all others have."""
        pid = self.supervisor_pid()
        if pid is None:
            return
        with contextlib.suppress(ProcessLookupError):
            process = os.pidfd_open(pid)
            try:
                if self.supervisor_pid() == pid:
                    signal.pidfd_send_signal(process, signal.SIGKILL)
                    select.select([process], [], [])
            finally:
                os.close(process)

    def remove(self) -> None:
        """Follows no link. rig.json goes first, so that `up` does not resume a part of the rig. The logs are created first and
        removed last, so they mark what an interruption leaves."""
        if self.directory.is_symlink() or (any(self.directory.glob("*")) and not (self.exists() or self.logs.is_dir())):
            raise RigError(f"'{self.directory}' is not a rig's directory: move it away")
        if self.site.exists() and not os.access(self.site, os.W_OK):
            raise RigError(f"the rig '{self.name}' was started with sudo: run 'sudo {self.command('down')}'")
        self.stop()
        if self.directory.exists():
            (self.directory / "rig.json").unlink(missing_ok=True)
            for path in (path for path in self.directory.iterdir() if path != self.logs):
                if path.is_dir() and not path.is_symlink():
                    shutil.rmtree(path)
                else:
                    path.unlink()
            shutil.rmtree(self.directory)


@contextlib.contextmanager
def exclusive() -> Iterator[None]:
    """Held while a rig is created, started or removed. The directory of the rigs exists only as long as it has any."""
    top = rigs_directory()
    while True:
        with contextlib.suppress(FileNotFoundError):
            make_directory(top)
            lock = os.open(top, os.O_RDONLY | os.O_CLOEXEC)
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                print("Waiting for another 'promenade rig'.", flush=True)
                fcntl.flock(lock, fcntl.LOCK_EX)
            if os.fstat(lock).st_nlink and top.is_dir():
                break
            os.close(lock)
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            top.rmdir()
            top.parent.rmdir()
        os.close(lock)
