#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks the manual's examples, commands, links, quoted messages and length. tests/qemu/quickstart.py runs the tutorial."""
import pathlib
import re
import tempfile

import yaml
from testrig import TOP, manual, os_tree, tally, x509
from testrig.commands import output, run
from testrig.manual import DOC

AGENT, README = TOP / "build/host/promenade", TOP / "README.md"
GUIDES = [DOC / "tutorial.md", DOC / "production.md", DOC / "troubleshooting.md", *sorted(DOC.glob("how-to/*.md"))]
PAGES = [README, TOP / "cloud-init/README.md", TOP / "tests/README.md", *sorted(DOC.rglob("*.md"))]
CONTROL_PLANE = {"name": "cp-01", "role": "control-plane", "advertiseAddress": "10.0.0.11", "match": {"serial": "FIRST"}}


def complete(example, work):
    """A fragment goes into the file that `promenade new` writes."""
    if example.get("kind") == "Hardware":
        return yaml.safe_load(example["spec"]["userData"])
    if "kind" in example or {"version", "machines"} <= set(example):
        return example
    machines = example.get("machines", [])
    has_first = any(one["name"] == "cp-01" or one.get("role") == "control-plane" for one in machines)
    file = {**yaml.safe_load((work / "new.yaml").read_text()), **example, "machines": machines if has_first else [CONTROL_PLANE, *machines]}
    file["serve"] = {"image": "debian-13-generic-amd64.qcow2", **example.get("serve", {})}
    file["serve"].pop("nodeOS", None)  # only the packages have it
    return file


def check_examples(page, work):
    for text in manual.blocks(page, languages=["yaml"]):
        example = yaml.safe_load(re.sub(r"\bon:", '"on":', text).replace('"SHA256"', "a" * 64))
        if not {"scrape_configs", "jobs"} & set(example):  # Prometheus, GitHub Actions
            (work / "lab.yaml").write_text(yaml.safe_dump(complete(example, work)))
            run(AGENT, "validate", work / "lab.yaml")


def check_commands(page):
    for text in manual.blocks(page, languages=["sh"]):
        run("bash", "-n", input=text)
    lines = [*"".join(manual.blocks(page, languages=["sh", "console"])).splitlines(), *re.findall("`([^`]+)`", manual.FENCED.sub("", manual.read(page)))]
    for command, rest in set(re.findall(r"(?m)(?:^|sudo |build/|\| )promenade ([a-z][a-z-]+)([^|&<\n]*)", "\n".join(lines))):
        usage = output(AGENT, command, *(rest.split()[:1] if command == "rig" else ()), "--help")
        assert all(word in usage for word in (f"promenade {command}", *re.findall(r" (--[a-z-]+)", rest))), f"promenade {command}{rest}"


def links(page):
    for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", manual.FENCED.sub("", manual.read(page))):
        yield (page.parent / (path or page.name)).resolve(), anchor


def check_links(page):
    broken = [f"{path.name}#{anchor}" for path, anchor in links(page) if not path.exists() or (anchor and anchor not in manual.anchors(path))]
    assert not broken, broken


def check_readme():
    assert len(manual.read(README).splitlines()) <= 120
    assert manual.commands(README) == manual.tutorial()[0]
    unlisted = set(PAGES[1:]) - {path for path, _ in links(README)}
    assert not unlisted, unlisted


def check_length():
    words = sum(len(manual.read(page).split()) for page in GUIDES)
    assert words < 15000, words


def check_messages():
    """Troubleshooting quotes real messages, and messages name real sections."""
    sources = "".join(path.read_text() for path in (TOP / "agent").rglob("*.[ch]"))
    strings = "\n".join(re.findall(r'"((?:[^"\\\n]|\\.)*)"', sources))
    quoted = re.findall("`([^`]+)`", "".join(re.findall(r"(?m)^\|([^|]*)", manual.read("troubleshooting.md"))))
    cited = re.findall(r'\\"([^"]+)\\" in ([\w/-]+\.md)', strings)
    missing = [text for text in quoted if text not in strings] + [title for title, page in cited if f"# {title}\n" not in manual.read(page)]
    assert quoted and cited and not missing, missing


def main():
    with tempfile.TemporaryDirectory() as folder:
        work = pathlib.Path(folder)
        run(AGENT, "new", work / "new.yaml")
        for name in ("login-ca", "harbor-ca"):
            x509.create(work / name)
        os_tree.write(work, {"harbor.password": "a", "my-os.raw.zst": "a", "debian-13-generic-amd64.qcow2": "a", "debian-13-generic-arm64.qcow2": "a",
                             "team.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: a}}"})
        for page in PAGES:
            name = page.relative_to(TOP)
            tally.call(f"{name}: links", check_links, page)
            if manual.blocks(page, languages=["yaml"]):
                tally.call(f"{name}: examples", check_examples, page, work)
            if page in GUIDES:
                tally.call(f"{name}: commands", check_commands, page)
    for check in (check_readme, check_length, check_messages):
        tally.call(check.__name__, check)
    tally.finish()


if __name__ == "__main__":
    main()
