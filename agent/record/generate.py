#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Generates files from table.py.

usage: generate.py --header   print records.h
       generate.py --manual   rewrite the tables in agent/doc/files.md
       generate.py --check    fail if those tables are out of date"""
import pathlib
import re
import sys

sys.dont_write_bytecode = True
import table  # noqa: E402

MANUAL = pathlib.Path(__file__).resolve().parents[1] / "doc/files.md"
PLACES = {"NODE": table.NODE, "ETCD_DATA": table.ETCD_DATA, "SITE": table.SITE}


def header() -> str:
    macros, rows = [f'#define RECORD_ETC_DIR "{table.ETC}"', f'#define RECORD_LIB_DIR "{table.LIB}"'], []
    for place, records in PLACES.items():
        for row in records:
            scopes = " | ".join(f"RECORD_SCOPE_{scope}" for scope in row.scopes.split()) or "0"
            macros.append(f'#define RECORD_{row.name} "{row.path.rstrip("/")}"')
            rows.append(f'{{RECORD_{row.name}, PLACE_{place}, 0{row.mode:o}, {scopes}, {int(row.path.endswith("/"))}}}')
    return "\n".join(["/* Generated from agent/record/table.py. */", *macros, "#define RECORD_ROWS " + ", \\\n".join(rows)])


def markdown(place: str) -> str:
    lines = ["| Path | Format | Content |", "|---|---|---|"]
    for row in PLACES[place]:
        scopes = f" Scope: {', '.join(row.scopes.lower().split())}." if row.scopes else ""
        lines.append(f"| `{row.path}` | {row.format} | {row.text}{scopes} |")
    return "\n".join(lines) + "\n"


def manual() -> str:
    return re.sub(r"(<!-- Generated from (\w+) .*-->\n\n)(?:\|.*\n)*", lambda found: found[1] + markdown(found[2]), MANUAL.read_text())


def main() -> None:
    if sys.argv[1:] == ["--header"]:
        print(header())
    elif sys.argv[1:] == ["--manual"]:
        MANUAL.write_text(manual())
    elif sys.argv[1:] != ["--check"]:
        sys.exit(__doc__)
    elif manual() != MANUAL.read_text():
        sys.exit("agent/doc/files.md is out of date: run 'make records'")


if __name__ == "__main__":
    main()
