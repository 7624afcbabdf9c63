# SPDX-License-Identifier: MIT
"""The names that users have written into files and scripts. Other suites test what each one does."""
import json
import re
import sys

import answers
from stage import WORK, promenade
from testrig import TOP
from testrig.commands import run

# Released names that the corpus of fe7e4aa does not list.
GOALS = ("bench",)
SUBCOMMANDS = ("etcd status", "etcd backup", "etcd watch", "etcd defragment", "etcd remove cp1", "self-host prepare")


def schema_names(schema, path, definitions, seen=()):
    """The path of each key, and each allowed value of an enumeration."""
    if not isinstance(schema, dict):
        return
    if (reference := schema.get("$ref")) and reference not in seen:
        yield from schema_names(definitions[reference.rpartition("/")[2]], path, definitions, (*seen, reference))
    yield from (f"{path}={value}" for value in schema.get("enum", ()))
    for key, below in schema.get("properties", {}).items():
        yield f"{path}.{key}"
        yield from schema_names(below, f"{path}.{key}", definitions, seen)
    for below in (schema.get("items"), schema.get("additionalProperties"),
                  *(one for kind in ("anyOf", "oneOf", "allOf") for one in schema.get(kind, ()))):
        yield from schema_names(below, path, definitions, seen)


def manual_words(tree, section, pattern, code):
    """The bold words of that form in a section of promenade(8), and that the code also has in a string."""
    manual = (tree / "agent/man/promenade.8").read_text().replace("\\-", "-")
    text = manual.partition(f".SH {section}\n")[2].partition("\n.SH ")[0]
    return {word for word in re.findall(rf'^\.BI? +"?({pattern})', text, re.M) if re.search(rf'"{re.escape(word)}[=" ]', code)}


def names(tree):
    code = "".join(path.read_text() for path in tree.glob("agent/**/*.c") if "deps" not in path.parts)
    makefiles = "".join(path.read_text() for pattern in ("Makefile", "*/*.mk", "agent/*/*.mk", "tests/*/*.mk")
                        for path in tree.glob(pattern))
    found = {"commands": answers.synopsis(),
             "Makefile goals": re.findall(r"^([a-z-]+):.*## ", makefiles.replace("\\\n", ""), re.M),
             "kernel parameters": manual_words(tree, "KERNEL COMMAND LINE", r"promenade\.\w+|[\w.]+(?==)", code),
             "policy words": manual_words(tree, "POLICY", r"[a-z]+-[a-z-]+", code),
             "error codes": re.findall(r"^\t(?:ROW\()?(E_(?!FIRST|LAST)\w+)", (tree / "agent/base/err.h").read_text(), re.M)}
    for kind in ("role", "cluster", "check"):
        schema = json.loads((tree / f"agent/{kind}.schema.json").read_text())
        found[f"{kind} schema"] = list(schema_names(schema, "", schema.get("$defs", schema.get("definitions"))))
    assert all(found.values()), found
    return {kind: sorted(set(words)) for kind, words in found.items()}


def first_schemas(tree):
    """The `since` of each key of a role, by its path as schema_names() spells it."""
    rows = json.loads(run(sys.executable, "-B", "-c", "import json, keys; print(json.dumps([(row.path, row.since) for row in keys.ROLE"
                          " if getattr(row, 'since', 0)]))", cwd=tree / "agent/role"))
    return {f".{path.replace('[]', '')}": since for path, since in rows}


def check_new_keys(names, schema):
    """`promenade update` of the release must be served roles without the keys and values that it does not know."""
    later = [path for path, since in first_schemas(TOP).items() if since > schema]
    unmarked = [name for name in names if not any(re.match(rf"{re.escape(path)}($|[.=])", re.sub(
        r"^\.network\.(bonds|bridges|vlans)", ".network.ethernets", name)) for path in later)]
    assert not unmarked, f"these need a key with since={schema + 1} in agent/role/keys.py: {sorted(unmarked)}"


def record(tree):
    """The keys of the schemas are thousands, so they go into the archive."""
    found = names(tree)
    (WORK / "keys.json").write_text(json.dumps({kind: found.pop(kind) for kind in list(found) if "schema" in kind}))
    return {**found, "schema number": max([2, *first_schemas(tree).values()])}


def check_parser(commands):
    """The help text does not prove that the parser agrees. An unknown option at the end stops it before the command runs."""
    for line in set(commands) - {"init"}:
        said = promenade(*line.split(), "--stop", "--stop", status=2)
        assert "'--stop'" in said, f"'promenade {line}' is not accepted: {said}"
    for line in SUBCOMMANDS:
        said, unknown = (promenade(*words, "--root", "missing", status=None) for words in (line.split(), [line.split()[0], "unknown"]))
        assert "'missing'" in said and "'missing'" not in unknown, f"'promenade {line}' is not accepted: {said}"


def check(expected):
    found = names(TOP)
    check_parser(expected["commands"])
    answers.require_all("the Makefile goals", GOALS, found["Makefile goals"])
    schema, keys = expected.pop("schema number", 2), json.loads((WORK / "keys.json").read_text())
    if ".cluster.update" in keys["role schema"]:
        check_new_keys(set(found["role schema"]) - set(keys["role schema"]), schema)
    for kind, words in {**expected, **keys}.items():
        answers.require_all(f"the {kind}", words, found[kind])
