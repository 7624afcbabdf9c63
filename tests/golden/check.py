#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The node checks on captured and made-up machines: `promenade check --facts`.

    check.py PROMENADE [--update] [WORD...]

Every folder of tests/golden/check with an expected.json is a case. Its input is a tree:

    base          a line: the folder that this one changes; without it the tree is whole
    facts         lines key=value of `promenade facts`; they replace the base's
    role.yaml     judged by; none: the defaults
    source        the public report that the case was taken from; only for people
    tree/KEY      the answer to KEY: sys/..., ethtool/IF/stats, dev/kmsg (source.h)
    later/KEY     the same at the second look
    KEY@link      what a symbolic link says     KEY@errno  the name of an errno, as the answer
    KEY@gone      of the base, this and all beneath it is not there
    source        for people: the report or the code that the case is from

    expected.txt  the table for people; on a terminal it is the same in colour

or capture.json, as `promenade facts --out` wrote it. A capture made of it is replayed and its JSON
compared with expected.json: level, exit status, and for each subject what is not passed with its
evidence, and the codes that are. --update writes it: read the diff. The answer must be the same when it
is captured and replayed once more, and every one valid by agent/check.schema.json. The codes and
remedies of agent/check/codes.c must be those of promenade-check(7), and the schema's codes the same.
check/kernel-rules.txt has rules for kernels, each a case on a healthy machine.
The last line counts cases. Debian: python3-jsonschema."""
import concurrent.futures
import json
import os
import pathlib
import pty
import re
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).parent))  # for scripts that load this file by its path
from testrig import tally  # noqa: E402

try:
    import jsonschema
except ImportError as error:
    print(f"{error}: apt-get install python3-jsonschema", file=sys.stderr)
    sys.exit(77)

HERE = pathlib.Path(__file__).resolve().parent
CASES = HERE / "check"
AGENT = HERE.parent.parent / "agent"


def read_tree(folder, name):
    """{key: answer} of folder/name."""
    top = folder / name
    return {str(path.relative_to(top)): path.read_text() for path in sorted(top.rglob("*")) if path.is_file()}


def layers(folder):
    """The folder and what it is made of, the bottom first."""
    base = folder / "base"
    return ([*layers(CASES / base.read_text().strip())] if base.exists() else []) + [folder]


def merged(folder, name):
    answers = {}
    for layer in layers(folder):
        tree = read_tree(layer, name)
        for key in (key.removesuffix("@gone") for key in tree if key.endswith("@gone")):
            answers = {k: v for k, v in answers.items()
                       if k != key and not k.startswith((key + "/", key + "@"))}
        for key, text in tree.items():
            if key.endswith("@gone"):
                continue
            if key.endswith("@errno"):
                answers[key.removesuffix("@errno")] = {"errno": text.strip()}
            elif key.endswith("@link"):
                answers[key] = text.strip()
            else:
                answers[key] = text
    return answers


def facts(folder):
    values = {}
    for layer in layers(folder):
        if (layer / "facts").exists():
            for line in (layer / "facts").read_text().splitlines():
                key, _, value = line.partition("=")
                values[key] = value
    return "".join(f"{key}={value}\n" for key, value in values.items())


def capture(folder):
    if (folder / "capture.json").exists():
        return json.loads((folder / "capture.json").read_text())
    document = {"format": "promenade-facts/v1", "header": facts(folder), "answers": merged(folder, "tree")}
    if any((layer / "later").exists() for layer in layers(folder)):
        document["later"] = merged(folder, "later")
    return document


def run(words):
    return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False)


def reduced(report, status):
    subjects = {}
    for subject in report["subjects"]:
        item = {"level": subject["level"], "passed": []}
        for key in ("bdf", "id", "driver", "firmware", "boot", "broadcom"):
            if key in subject:
                item[key] = subject[key]
        for check in subject["checks"]:
            if check["level"] == "pass":
                item["passed"].append(check["code"])
            else:
                item.setdefault("checks", []).append([check["code"], check["level"], check["evidence"]])
        subjects[subject["name"]] = item
    return {"exit": status, "level": report["level"], "subjects": subjects}


def codes_of_source():
    """{code: remedy} of codes.c."""
    text = (AGENT / "check/codes.c").read_text()
    return {name: "".join(re.findall(r'"([^"]*)"', remedy))
            for name, remedy in re.findall(r'= \{"([A-Z0-9-]+)",((?:\s*"[^"]*")+),', text)}


def codes_of_manual():
    """{code: remedy} of promenade-check(7)."""
    text = (AGENT / "man/promenade-check.7").read_text().replace("\\-", "-").replace("\\&", "")
    rows = re.findall(r"\.TP\n\.B ([A-Z0-9-]+)\n(.*?)\.br\nEvidence: (.*?)\n\.br\nRemedy: (.*?)\.\n(?=\.)",
                      text, re.S)
    return {name: remedy.replace("\n", " ") for name, meaning, evidence, remedy in rows
            if meaning.strip() and evidence.strip()}


def compare_codes(schema):
    """Complaints about codes that not all three have, or with another remedy."""
    source, manual = codes_of_source(), codes_of_manual()
    known = schema["$defs"]["check"]["properties"]["code"]["enum"]
    complaints = [f"{name}: codes.c says '{source.get(name)}', promenade-check(7) '{manual.get(name)}'"
                  for name in sorted({*source, *manual}) if source.get(name) != manual.get(name)]
    if known != list(source):
        complaints.append(f"check.schema.json: its codes differ: {sorted({*known} ^ {*source})}")
    return complaints if source else ["codes.c: no code found"]


def ask(promenade, folder, scratch, validator):
    """What the case gives, and a complaint or None."""
    path = os.path.join(scratch, "capture.json")
    again = os.path.join(scratch, "again.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump(capture(folder), file)
    role = [str(layer / "role.yaml") for layer in layers(folder) if (layer / "role.yaml").exists()][-1:]
    first = run([promenade, "check", "--json", "--facts", path, *role])
    if first.stderr or first.returncode not in (0, 1):
        return None, f"exit {first.returncode}: {first.stderr}"
    copied = run([promenade, "facts", "--facts", path, "--out", again, *role])
    second = run([promenade, "check", "--json", "--facts", again, *role])
    if copied.returncode or second.stdout != first.stdout:
        return None, f"captured again, the answer is another one: {copied.stderr}{second.stderr}"
    report = json.loads(first.stdout)
    wrong = [f"{error.json_path}: {error.message}" for error in validator.iter_errors(report)]
    return reduced(report, first.returncode), "not as check.schema.json has it: " + "; ".join(wrong) if wrong else None


def on_terminal(words):
    """What a person sees, its colours included."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        text = b""
        try:
            while part := os.read(ours, 65536):
                text += part
        except OSError:  # EIO: the other end is closed
            pass
        process.wait()
    os.close(ours)
    return text.decode().replace("\r\n", "\n")


def compare_table(promenade, folder, scratch, update):
    """A complaint or None; after ask(), which leaves the capture."""
    expected = folder / "expected.txt"
    if not expected.exists():
        return None
    role = [str(layer / "role.yaml") for layer in layers(folder) if (layer / "role.yaml").exists()][-1:]
    words = [promenade, "check", "--facts", os.path.join(scratch, "capture.json"), *role]
    plain, coloured = run(words).stdout, on_terminal(words)
    if update:
        expected.write_text(plain)
    if plain != expected.read_text():
        return f"its table is another one:\n{plain}"
    if re.sub("\033\\[[0-9]*m", "", coloured) != plain or "\033[3" not in coloured:
        return f"on a terminal it is {coloured!r}"
    return None


def compare(promenade, folder, validator, update):
    """A complaint about one case or None."""
    with tempfile.TemporaryDirectory(prefix="check.") as scratch:
        got, complaint = ask(promenade, folder, scratch, validator)
        text = json.dumps(got, indent=1) + "\n" if got else ""
        expected = folder / "expected.json"
        if got and update:
            expected.write_text(text)
        # musl and glibc describe EOPNOTSUPP differently.
        if not complaint and json.loads(expected.read_text()) != json.loads(text.replace(": Not supported", ": Operation not supported") or "null"):
            complaint = f"got {text}"
        return complaint or compare_table(promenade, folder, scratch, update)


def compare_kernel(promenade, row):
    """A complaint about a row of kernel-rules.txt or None."""
    rule, release, version, wanted = (word.strip() for word in row.split("|"))
    document = capture(CASES / "tg3-healthy")
    document["answers"]["proc/sys/kernel/osrelease"] = release
    if version.startswith("Ubuntu"):
        document["answers"]["proc/version_signature"] = version
    else:
        document["answers"]["proc/version"] = f"Linux version {release} (gcc (Debian 12.2.0-14) 12.2.0) #1 SMP {version}"
    with tempfile.TemporaryDirectory(prefix="check.") as scratch:
        path, role = os.path.join(scratch, "capture.json"), os.path.join(scratch, "role.yaml")
        pathlib.Path(path).write_text(json.dumps(document))
        pathlib.Path(role).write_text("apiVersion: promenade/v1\nkind: Role\nname: worker-07\n" +
                                      f'checks: {{kernel: {{newerThan: "{rule}"}}}}\n' * bool(rule))
        done = run([promenade, "check", "--json", "--facts", path, role])
    if done.returncode != (wanted == "fails"):
        return f"exit {done.returncode}: {done.stderr}" + str([
            check["evidence"] for subject in json.loads(done.stdout or '{"subjects": []}')["subjects"]
            for check in subject["checks"] if check["code"] == "KERNEL-TOO-OLD"])
    return None


def main(arguments):
    update = "--update" in arguments
    promenade, *words = [word for word in arguments if word != "--update"]
    schema = json.loads((AGENT / "check.schema.json").read_text())
    jsonschema.Draft202012Validator.check_schema(schema)
    validator = jsonschema.Draft202012Validator(schema)
    tally.add("codes", compare_codes(schema))
    folders = sorted(path for path in CASES.iterdir()
                     if path.is_dir() and (update or (path / "expected.json").exists())
                     and (not words or any(word in path.name for word in words)))
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        complaints = pool.map(lambda folder: compare(promenade, folder, validator, update), folders)
        for folder, complaint in zip(folders, complaints):
            tally.add(folder.name, complaint)
        rows = [row for row in (CASES / "kernel-rules.txt").read_text().splitlines()
                if row[:1] != "#" and (not words or any(word in row for word in words))]
        for row, complaint in zip(rows, pool.map(lambda row: compare_kernel(promenade, row), rows)):
            tally.add(row, complaint)
    tally.finish()


if __name__ == "__main__":
    main(sys.argv[1:])
