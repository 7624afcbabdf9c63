#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Writes the files that are made of the table in keys.py, which names them: `make role-keys`.

With --check it writes nothing, and fails when one of them is not up to date."""
import dataclasses
import json
import os
import re
import sys
import textwrap

import keys
import releases
import values
from rules import RULES
from values import Key, LikeRole, Member

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
KINDS = [value for value in vars(values).values() if isinstance(value, values.Value) and value.name]
C_HEAD = """/* SPDX-License-Identifier: MIT */
/* Generated from agent/role/keys.py by `make role-keys`; do not edit. */
/* clang-format off */
"""


class Document:
    """The rows of a document, by the map that they are in."""

    def __init__(self, rows, role=None):
        self.role = role
        self.keys = {row.path: row for row in rows if not isinstance(row, Member)}
        self.maps = {"": []}
        for row in rows:
            around = row.path if isinstance(row, Member) else row.path.rpartition(".")[0]
            if around not in self.maps:
                sys.exit(f"keys.py: '{row.path}' must stand behind the row of the map that it is in, '{around}'")
            self.maps[around].append(row)
            if is_map(row):
                self.maps.setdefault(inside(row), [])

    def origin(self, row):
        """The row that has the value of this one."""
        return self.role.keys[row.role_path] if isinstance(row, LikeRole) else row

    def value(self, row):
        if isinstance(row, LikeRole):
            return dataclasses.replace(self.origin(row).value, is_required=row.required)
        return row.value

    def keys_in(self, path):
        """(key, row, its value) of the map at path."""
        return [(row.path.rpartition(".")[2], row, self.value(row))
                for row in self.maps[path] if not isinstance(row, Member)]

    def paths(self, path=""):
        """Every key below the map at path, with shared maps expanded: {relative path: the same key of a role, or ""}."""
        found = {}
        for key, row, value in self.keys_in(path):
            shared, origin = isinstance(row, LikeRole), self.origin(row)
            found[key] = row.role_path if shared else ""
            if is_map(origin):
                dot = "[]." if value.type == "FIELD_ITEMS" else "."
                for below, same in (self.role if shared else self).paths(inside(origin)).items():
                    found[key + dot + below] = row.role_path + dot + below if shared else same
        return found

    def text(self, path):
        """The paragraphs about the key at path."""
        row = self.keys[path]
        return [" ".join(paragraph.split()) for paragraph in (row.text or self.origin(row).text).split("\n\n")]


def is_map(row):
    return isinstance(row, Key) and row.value.type in ("FIELD_SECTION", "FIELD_ITEMS")


def is_open(document, path):
    """Where the agent keeps no key, others have no effect, and are no mistakes."""
    return path != "" and not any(row.member or (is_map(row) and not is_open(document, inside(row)))
                                  for _, row, _ in document.keys_in(path))


def inside(row):
    return row.value.like or row.path + ("[]" if row.value.type == "FIELD_ITEMS" else "")


# The structs and tables in C


def c_enums(document):
    """The enums of its own keys, once each."""
    values_of_keys = [row.value for row in document.keys.values() if isinstance(row, Key) and row.value.enum]
    return list(dict.fromkeys(
        f"enum {value.enum} {{ {', '.join(value.choices.values())}"
        f"{value.unset and f', {value.unset} /* no key */'} }};\n" for value in values_of_keys))


def c_members(document, path, structs):
    """The members for the keys of the map at path. Maps with a struct of their own add it to structs."""
    members = []
    for row in document.maps[path]:
        if isinstance(row, Member):
            members.append(f"{row.declaration}; /* {row.text} */")
            continue
        value = document.origin(row).value
        if value.member and row.member and "." not in row.member:  # else it is in a Member
            members.append(f"{value.member % row.member}; /* {row.path} */")
            if value.type == "FIELD_ITEMS":
                members.append(f"size_t {re.sub('ies$', 'y', row.member).removesuffix('s')}_count;")
        if is_map(row) and not value.like:
            inner = c_members(document, inside(row), structs)
            if value.struct:
                structs[value.struct] = ["bool present;"] * value.present + inner
            else:
                members += inner
    return members


def c_header(document, struct, guard, includes):
    structs = {}
    structs[struct] = c_members(document, "", structs)
    enums = [line for line in c_enums(document) if not document.role or line not in c_enums(document.role)]
    parts = [
        f"{C_HEAD}#ifndef {guard}\n#define {guard}\n",
        "#include <stdbool.h>\n#include <stddef.h>\n#include <stdint.h>\n",
        "".join(f'#include "{name}"\n' for name in includes),
        "".join(enums),
        *("struct %s {\n\t%s\n};\n" % (name, "\n\t".join(members)) for name, members in structs.items()),
        "#endif\n"]
    return "\n".join(filter(None, parts))


def c_default(value):
    if value.unset or value.choices:
        constant = value.unset or value.choices.get(value.absent)
        return f".absent = {constant}" if constant else ""
    if not value.absent:
        return ""
    if value.type == "FIELD_TEXT":
        return f'.absent_text = "{value.absent}"'
    return f".absent = {str(value.absent).lower()}"


def c_symbol(path):
    return "map_" + re.sub(r"\W+", "_", path).strip("_")


def c_field(document, key, row, struct):
    origin, value = document.origin(row), document.value(row)
    choices = "".join(f'{{"{word}", {constant}}}, ' for word, constant in value.choices.items())
    parts = [
        f'.key = "{key}"', f".type = {value.type}", value.field, c_default(value),
        f".since = {origin.since}" if origin.since else "",
        ".required = true" if value.is_required else "",
        ".partial = true" if isinstance(row, LikeRole) and row.partial else "",
        f".choices = (const struct field_choice[]){{{choices}{{NULL, 0}}}}" if choices else "",
        f".section = &{c_symbol(inside(origin))}" if is_map(origin) else "",
        ".unkept = true" if not row.member and value.type not in ("FIELD_CONSTANT", "FIELD_SECTION") else "",
        f".offset = offsetof(struct {struct}, {row.member})" if row.member else "",
    ]
    return f"\t{{{', '.join(part for part in parts if part)}}},\n"


def c_tables(document, path, struct, name):
    """The table of the map at path, behind those of the maps in it."""
    before = fields = ""
    for key, row, value in document.keys_in(path):
        if is_map(row) and not value.like:
            before += c_tables(document, inside(row), value.struct or struct,
                               f"static const struct field_section {c_symbol(row.path)}")
        fields += c_field(document, key, row, struct)
    value = document.keys[path.removesuffix("[]")].value if path else None
    more = "".join([f", .item_size = sizeof(struct {struct})" if path.endswith("[]") and value.struct else "",
                    f", .ignored = offsetof(struct {struct}, ignored)" if is_open(document, path) else "",
                    f', .others = "{keys.NETPLAN_ONLY[path]}"' if path in keys.NETPLAN_ONLY else "",
                    ", .has_present = true" if value and value.present else "",
                    ", .not_empty = true" if value and value.not_empty else ""])
    return f"{before}\n{name} = {{.fields = (const struct field[]){{\n{fields}\t{{.key = NULL}}}}{more}}};\n"


def schema_number(role):
    return max(2, *(row.since for row in role.keys.values()))


def c_source(role, cluster):
    tables = "const struct field_section "
    return (C_HEAD + '#include "role/cluster_keys.h"\n#include "role/role_fields.h"\n' +
            f"\nconst unsigned int role_schema = {schema_number(role)};\n" +
            c_tables(role, "", "role", tables + "role_fields") +
            c_tables(cluster, "", "cluster_document", tables + "cluster_fields"))


# The schemas


def schema_of_map(document, path, partial):
    schema = {"type": "object", "additionalProperties": is_open(document, path), "properties": {
        key: schema_of_key(document, row, partial) for key, row, _ in document.keys_in(path)}}
    if partial or path in ("groups[]", "machines[]"):  # what is inherited can be removed or appended to
        schema["patternProperties"] = {r"\+$": {"type": "array"}}
        schema["properties"] = {key: {"description": one.pop("description"), "anyOf": [one, {"type": "null"}]}
                                for key, one in schema["properties"].items()}
    required = [key for key, _, value in document.keys_in(path) if value.is_required]
    if path and document.keys[path.removesuffix("[]")].value.not_empty:
        schema["minProperties"] = 1
    if required and not partial:
        schema["required"] = required
    return schema if partial or document.role else {**schema, **RULES.get(path, {})}


def schema_of_key(document, row, partial):
    origin = document.origin(row)
    value = origin.value
    schema = {"description": plain(document.text(row.path)[0])}
    if isinstance(row, LikeRole):
        return {**schema, "$ref": f"#/$defs/{row.role_path}"}
    if value.type == "FIELD_SECTION":
        return {**schema, **schema_of_map(document, inside(row), partial), **value.schema}
    schema.update(values.reference(value))
    if value.names:
        schema.update(propertyNames=value.names,
                      additionalProperties={"$ref": f"#/$defs/{inside(row).removesuffix('[]')}"})
    elif value.type == "FIELD_ITEMS":
        schema["items"] = schema_of_map(document, inside(row), partial)
        if value.alone:
            about = schema.pop("description")
            schema = {"description": about, "anyOf": [schema["items"], schema]}
    if value.absent is not None:
        schema["default"] = value.absent
    return schema


def schema_of_document(document, **head):
    schema = {"$schema": "https://json-schema.org/draft/2020-12/schema",
              "$comment": "Generated from agent/role/keys.py by `make role-keys`; do not edit.",
              **head, **schema_of_map(document, "", False)}
    shared = {row.role_path: schema_of_key(document.role, document.role.keys[row.role_path], row.partial)
              for row in document.keys.values() if isinstance(row, LikeRole)}
    known = {value.name: {**({"description": plain(value.help)} if value.help else {}), **value.schema}
             for value in KINDS}
    shared |= {inside(row).removesuffix("[]"): schema_of_map(origin, inside(row), origin is document.role)
               for origin in filter(None, (document.role, document)) for row in origin.keys.values() if is_map(row) and row.value.names}
    schema["patternProperties"] = {r"^(\$schema$|x-)" if document.role else r"^\$schema$": {}}
    if document.role:
        schema["anyOf"] = [{"required": [key]} for key in ("machines", "inventory")]
    text = json.dumps([schema, shared])
    schema["$defs"] = {**shared, **{name: value for name, value in known.items() if f'"#/$defs/{name}"' in text}}
    return json.dumps(schema, indent=2) + "\n"


# The manual pages, role.md and keys.md


def plain(text):
    return re.sub(r"`([^`]+)`|\*([^*\s]+)\*", lambda found: found[1] or found[2], text)


def default_of(value):
    """As it is written in YAML; "" when there is none."""
    if value.absent is None:
        return ""
    text = str(value.absent)
    return f'`"{text}"`' if value.name and text.isdigit() else f"`{text if value.name else text.lower()}`"


def roff(text):
    """Text in lines; `word` is bold and *word* italic."""
    def font(found):
        if found[1] and len(found[1]) > 70:  # a URL that no line has room for
            return r"\fB" + found[1].replace("-", r"\-").replace("/", r"/\:") + r"\fR"
        return (r"\fB" + found[1].replace("-", r"\-") if found[1] else r"\fI" + found[2]) + r"\fR"

    text = re.sub(r"`([^`]+)`|\*([^*\s]+)\*", font, text.replace("\\", r"\e")).replace('"', r"\(dq")
    lines = textwrap.wrap(text, 100, break_long_words=False, break_on_hyphens=False)
    text = "".join((r"\&" if line[0] in ".'" else "") + line + "\n" for line in lines)
    return f".na\n{text}.ad\n" if r"/\:" in text else text


def manual_keys(document):
    text = ""
    for path in document.maps:
        about = document.text(path.removesuffix("[]"))[1:] if path else []
        rows = [entry for entry in document.keys_in(path) if getattr(entry[1], "listed", True)]
        if not about and not rows:
            continue
        text += f".SS {path or 'Top level'}\n" + ".PP\n".join(map(roff, about))
        for key, row, value in rows:
            default = default_of(value)
            text += f".TP\n.B {key}\n" + roff(" ".join(filter(None, [
                document.text(row.path)[0],
                f"See `{row.role_path}` in promenade-role(5)." if isinstance(row, LikeRole) else "",
                f"Value: {value.words}.",
                "Required." if value.is_required else default and f"Default: {default}."])))
    return text


def page_values():
    return "\n## Value types\n\n" + "".join(
        wrapped(f"* *{value.name}*: {value.help}", "  ") + "\n" for value in KINDS if value.help)


def wrapped(text, indent=""):
    return textwrap.fill(text, 130, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)


def page_link(document, row):
    """The key's path. A map links to the section that lists its keys."""
    origin = document.origin(row)
    if not is_map(origin):
        return f"`{row.path}`"
    anchor = re.sub(r"[^\w-]", "", inside(origin).lower())
    return f"[`{row.path}`]({'role.md' if isinstance(row, LikeRole) else ''}#{anchor})"


def page_keys(document):
    """A table for each map, for role.md and keys.md."""
    text = ""
    for path in document.maps:
        about = document.text(path.removesuffix("[]"))[1:] if path else []
        text += "\n" + "\n\n".join([
            f"## {path or 'Top level'}", *map(wrapped, about), "| Key | Value | Default | Description |\n|---|---|---|---|"])
        rows = document.keys_in(path)
        # `defaults` has only unlisted keys. The maps that repeat those keys refer to it.
        for _, row, value in [entry for entry in rows if getattr(entry[1], "listed", True)] or rows:
            cells = [page_link(document, row), value.words, "required" if value.is_required else default_of(value),
                     document.text(row.path)[0]]
            text += "\n| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |"
        text += "\n"
    return text + "\n"


def within(path, **parts):
    """The file with each part between its line "PART: make role-keys" and the line "end of PART"."""
    text = read(path)
    for name, made in parts.items():
        pattern = rf"(?ms)(^[^\n]*\b{name}: make role-keys[^\n]*\n).*?(^[^\n]*\bend of {name}\b)"
        text, count = re.subn(pattern, lambda found, made=made: found[1] + made + found[2], text)
        if count != 1:
            sys.exit(f"generate.py: {path} must have one line '{name}: make role-keys' and one 'end of {name}'")
    return text


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def main():
    os.chdir(TOP)
    role = Document(keys.ROLE)
    cluster = Document(keys.CLUSTER, role)
    made = {
        "agent/role/role_keys.h": c_header(
            role, "role", "PROMENADE_ROLE_ROLE_KEYS_H", ["base/str.h", "role/role_parts.h"]),
        "agent/role/cluster_keys.h": c_header(
            cluster, "cluster_document", "PROMENADE_ROLE_CLUSTER_KEYS_H", ["role/role.h", "role/role_tree.h"]),
        "agent/role/role_keys.c": c_source(role, cluster),
        "agent/role.schema.json": schema_of_document(
            role, **{"$id": "urn:promenade:role:v1"}, title="Promenade role, promenade/v1", description=keys.ABOUT_ROLE),
        "agent/cluster.schema.json": schema_of_document(
            cluster, **{"$id": "urn:promenade:cluster:v1"}, title="Promenade cluster file, promenade/v1",
            description=keys.ABOUT_CLUSTER),
        "agent/man/promenade-role.5": within(
            "agent/man/promenade-role.5", keys=manual_keys(role),
            values="".join(f".TP\n.I {value.name}\n{roff(value.help)}" for value in KINDS if value.help)),
        "agent/man/promenade-cluster.5": within("agent/man/promenade-cluster.5", keys=manual_keys(cluster)),
        "agent/doc/role.md": within("agent/doc/role.md", keys=page_values() + page_keys(role)),
        "agent/doc/keys.md": within("agent/doc/keys.md", keys=page_keys(cluster)),
        "agent/doc/compatibility.md": within(
            "agent/doc/compatibility.md", releases=releases.tables(list(role.paths()), cluster.paths())),
    }
    stale = [path for path, text in made.items() if not os.path.exists(path) or read(path) != text]
    if stale and "--check" in sys.argv:
        sys.exit(f"not as agent/role/keys.py has it: {', '.join(stale)}; run make role-keys")
    for path in stale:
        with open(path, "w", encoding="utf-8") as file:
            file.write(made[path])


if __name__ == "__main__":
    main()
