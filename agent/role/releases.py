# SPDX-License-Identifier: MIT
"""The tables of compatibility.md: which release introduced each key, according to the compatibility corpora."""
import json
import pathlib
import sys
import tarfile

CORPORA = pathlib.Path(__file__).resolve().parents[2] / "tests/compat/releases"
RELEASES = ("264565f", "fe7e4aa", "77ea51b0")  # oldest first


def released_keys(release: str, kind: str) -> set[str]:
    with tarfile.open(CORPORA / release / "interface.tar.xz") as archive:
        file = archive.extractfile("keys.json")
        assert file
        return {name.removeprefix(".") for name in json.load(file)[f"{kind} schema"]}


def first_releases(kind: str, paths: list[str]) -> dict[str, int]:
    """Each path's index in RELEASES, or len(RELEASES) if the key is new in this tree."""
    known = [released_keys(release, kind) for release in RELEASES]
    return {path: next((index for index, keys in enumerate(known) if path.replace("[]", "") in keys), len(known)) for path in paths}


def table(first: dict[str, int], in_role: dict[str, int]) -> str:
    """Lists only the keys whose release does not follow from their map or from in_role, the same key's release in a role."""
    rows: dict[tuple[int, str], list[str]] = {}
    for path, release in first.items():
        parent, _, key = path.rpartition(".")
        if not parent or release != max(first[parent.removesuffix("[]")], in_role.get(path, 0)):
            rows.setdefault((release, parent), []).append(f"`{key}`")
    names = [*RELEASES, "Current"]
    return "| Release | Map | Keys |\n|---|---|---|\n" + "".join(
        f"| {names[release]} | {f'`{parent}`' if parent else 'Top level'} | {', '.join(keys)} |\n"
        for (release, parent), keys in sorted(rows.items()))


def tables(role_paths: list[str], cluster_paths: dict[str, str]) -> str:
    """cluster_paths maps each key of a cluster file to the same key of a role, or to ""."""
    if unlisted := {path.parent.name for path in CORPORA.glob("*/interface.tar.xz")} - set(RELEASES):
        sys.exit(f"releases.py: add {', '.join(sorted(unlisted))} to RELEASES and to compatibility.md#releases")
    role, cluster = first_releases("role", role_paths), first_releases("cluster", list(cluster_paths))
    in_role = {path: role[same] for path, same in cluster_paths.items() if same}
    return f"\n### Cluster file\n\n{table(cluster, in_role)}\n### Role\n\n{table(role, {})}\n"
