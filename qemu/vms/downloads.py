# SPDX-License-Identifier: MIT
"""The downloads that rigs share. Each rig has its own `artifacts` directory, because one `serve` owns that."""
import contextlib
import os
import shutil
import subprocess
from pathlib import Path

from vms import state

# The first two pin a site's versions, which a new rig must not inherit. An OS image is not a download.
NOT_CACHED = ("SHA256SUMS", "runtime", "os-*", ".*")


def default_cache() -> Path:
    base = None if state.invoking_user() else os.environ.get("XDG_CACHE_HOME")
    return Path(base or state.home() / ".cache") / "promenade/rig"


def list_files(directory: Path, excluded: tuple[str, ...] = NOT_CACHED) -> list[Path]:
    return [path for path in sorted(directory.glob("*")) if path.is_file() and not any(map(path.match, excluded))]


def copy_file(source: Path, target: Path, scratch: Path) -> None:
    """The copy is made in scratch, and so gets its name only when it is complete."""
    try:
        subprocess.run(["cp", "--reflink=auto", "--sparse=always", "--", source, scratch], check=True, capture_output=True, text=True)
        os.chmod(scratch, os.stat(source).st_mode & 0o755 | 0o600)
        scratch.replace(target)
    except subprocess.CalledProcessError as error:
        raise OSError(error.stderr.strip()) from error
    finally:
        scratch.unlink(missing_ok=True)


def share(source: Path, target: Path) -> None:
    """Gives the directory target the files that it lacks, as hard links where that is possible."""
    for path in list_files(source):
        if (target / path.name).exists():
            continue
        state.make_directory(target)
        try:
            with contextlib.suppress(FileExistsError):
                os.link(path, target / path.name)
        except OSError:
            copy_file(path, target / path.name, target / f".{os.getpid()}.part")


def copy_site(site: Path, rig_site: Path) -> list[str]:
    """Copies a real site's downloads. A hard link would let the rig change them. Returns what could not be read."""
    unread = []
    for name in ("artifacts", "addons/downloads"):
        try:
            os.listdir(site / name)
        except FileNotFoundError:
            continue
        except PermissionError:
            unread.append(f"{site}/{name}")
            continue
        (rig_site / name).parent.mkdir(0o700, exist_ok=True)
        (rig_site / name).mkdir(exist_ok=True)
        for path in list_files(site / name, (".*",)):
            if os.access(path, os.R_OK):
                copy_file(path, rig_site / name / path.name, rig_site / name / ".part")
            else:
                unread.append(str(path))
    return unread


def copy_input(source: Path, target: Path) -> None:
    """Copies a file or directory that a cluster file names, without broken links or any site directory that is in it."""
    def ignore(directory: str, names: list[str]) -> list[str]:
        return [name for name in names if name == ".git" or not os.path.exists(f"{directory}/{name}")
                or os.path.lexists(f"{directory}/{name}/promenade-format")]

    if source.is_dir():
        shutil.copytree(source, target, ignore=ignore, copy_function=shutil.copyfile)
    else:
        shutil.copyfile(source, target)
    for path in (target, *target.rglob("*")):
        path.chmod(0o700 if path.is_dir() else 0o600)
        state.hand_over(path)
