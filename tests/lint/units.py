#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks agent/units: systemd accepts each unit and drop-in, shellcheck each script, and the table, the callers and the
table of records agree with the files. Prints what is wrong."""
import pathlib
import re
import runpy
import subprocess
import sys
import tempfile

AGENT = pathlib.Path("agent")
text_of = runpy.run_path("agent/units/embed.py")["text_of"]
FILES = {path.name: text_of(path) for path in sorted((AGENT / "units/files").iterdir())}
# A hole that is not listed is filled with a path.
SAMPLES = {"first": "60", "watch": " --watch", "pause": "45", "jitter": "30", "has_role": "", "ca_option": "", "containerd": "", "docker": "",
           "options": " --snapshotter native"}
STUB = "[Service]\nExecStart=/sample\n"


def fill(text):
    return re.sub(r"@(\w+)@", lambda hole: SAMPLES.get(hole[1], "/sample"), text)


def complaints(*command, **options):
    """systemd-analyze exits with 0 after a warning about an unknown key, so any output counts."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    return [done.stdout or f"{command[0]} failed"] if done.returncode or done.stdout else []


def put(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


def check_units():
    texts = {name: fill(text) for name, text in FILES.items() if name.endswith((".service", ".timer"))}
    texts["promenade-serve.service"] = fill(next(AGENT.glob("*/templates/serve.service")).read_text())
    for name in FILES:
        if name.endswith(".conf"):
            texts |= {f"{name}.service": STUB, f"{name}.service.d/{name}": fill(FILES[name])}
    texts |= {"containerd.service": STUB, "sysinit.target": "[Unit]\n"}
    with tempfile.TemporaryDirectory() as root:
        for name, text in texts.items():
            put(pathlib.Path(root, "etc/systemd/system", name), text)
            for program in re.findall(r"(?m)^Exec\w+=-?/(\S+)", text):
                put(pathlib.Path(root, program), "", 0o755)
        return complaints("systemd-analyze", "verify", "--man=no", f"--root={root}", *[name for name in texts if "/" not in name])


def check_scripts():
    for name, text in FILES.items():
        inline = [script.replace("$$", "$") for script in re.findall(r"/bin/sh -e?c '(.*)'", text)]
        # A failed `cd /boot` is caught by the next command, and `set --` splits words on purpose.
        for script, options in [(text, [])] if name.endswith(".sh") else [(one, ["--exclude=SC2164,SC2046"]) for one in inline]:
            yield from (f"{name}: {said}" for said in complaints("shellcheck", "--shell=sh", *options, "-", input=fill(script)))


def check_names():
    table = (AGENT / "units/table.c").read_text()
    for macro, name in re.findall(r'#define (\w+_UNIT) (".*")', (AGENT / "units/units.h").read_text()):
        table = table.replace(macro, name)
    for name in set(re.findall(r'\{(?:\.name = )?"([^"]+)"', table)) ^ set(FILES):
        yield f"{name} must be in both agent/units/files and agent/units/table.c"
    for source in AGENT.glob("**/*.c"):
        for name in re.findall(r'\b(?:unit_text|unit_paths|edits_add_unit|unit_(?:un)?install)\(\s*(?:\w+,\s*)?"([^"]+)"', source.read_text()):
            if name not in FILES:
                yield f"{source}: agent/units/files has no {name}"


def check_records():
    rows = runpy.run_path("agent/record/table.py")["NODE"]
    for name, text in FILES.items():
        for path in re.findall(r"/(?:etc|var/lib|boot)/promenade[\w./-]*", text):
            if not any(pathlib.PurePath(path).is_relative_to(row.path) for row in rows):
                yield f"{name}: {path} is not in agent/record/table.py"


if __name__ == "__main__":
    sys.exit("\n".join([*check_units(), *check_scripts(), *check_names(), *check_records()]) or None)
