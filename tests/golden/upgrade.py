#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the transitions of upgrade_next() with upgrade.txt, and checks the rules that every transition must obey.

usage: upgrade.py UPGRADE_TABLE [--update]"""
import collections
import difflib
import pathlib
import subprocess
import sys

from testrig import tally

GOLDEN = pathlib.Path(__file__).with_suffix(".txt")
HEAD = """# Written by upgrade.py --update; upgrade_table.c describes the machine. "=" means that the state is unchanged.
# MOMENT, UPGRADE, ROLE AND SITUATION, LOCK -> ACTION, NEXT UPGRADE/NEXT LOCK, DETAILS (START OF THE REASON)
"""
Row = collections.namedtuple("Row", "moment state lock situation action next_state next_lock details why")
# A name, the rows that the rule is about, and what must hold for them.
RULES = [
    ("a stale role begins no upgrade", lambda r: r.moment == "stale-boot", lambda r: r.action != "begin"),
    ("a denial stops the action", lambda r: "denied" in r.situation, lambda r: r.action not in ("begin", "join", "take-lock", "apply")),
    ("a new upgrade never overwrites a needed copy", lambda r: "copy" in r.situation and r.state != "none",
     lambda r: r.action != "begin"),
    ("a failed role is not tried again", lambda r: r.state == "failed" and r.situation.startswith("1.34.1"),
     lambda r: "upgrades" not in r.details),
    ("a rollback keeps the lock", lambda r: (r.moment, r.state, r.lock) == ("settle", "failed", "reboots"),
     lambda r: r.next_lock in ("reboots", "kept")),
    ("without onChange, settings only continue a stopped rollout",
     lambda r: r.moment == "offer" and r.state in ("none", "failed") and r.situation.endswith("settings"),
     lambda r: (r.action == "take-lock") == (r.lock == "kept")),
    ("a failed drain is not repeated", lambda r: "failed-drain" in r.situation and r.lock != "reboots",
     lambda r: r.action not in ("take-lock", "apply")),
    ("a live change needs onChange, roles that agree with the machine about its version, and no other trial", lambda r: r.action == "apply",
     lambda r: r.situation in ("1.33.1 live on-change", "1.33.1 live on-change copy", "1.33.1 live on-change rolled-back",
                               "1.34.1 live version on-change")
     and r.state in ("none", "failed")),
    ("neither a boot nor an update repeats a live change that has failed", lambda r: r.state == "failed" and "rolled-back" in r.situation,
     lambda r: r.action in ("keep", "refuse")),
    ("settle leaves an interrupted live change alone", lambda r: "interrupted" in r.situation, lambda r: r.action == "nothing"),
    ("only a working node proves an upgrade", lambda r: r.state != r.next_state == "proven", lambda r: "confirmed" in r.situation),
]


def table(rows):
    """Lock states with the same result share a line."""
    lines, all_locks = collections.defaultdict(list), {row.lock for row in rows}
    for r in rows:
        states = "/".join("=" if old == new else new for old, new in ((r.state, r.next_state), (r.lock, r.next_lock)))
        why = r.why.rpartition("kubelet included: ")[2][:40].strip()
        result = " ".join(f"{r.action} {states} {r.details} {why and f'({why})'}".split())
        lines[f"{r.moment:<10} {r.state:<6} {r.situation:<33}", result].append(r.lock)
    return HEAD + "".join(f"{given} {'any' if set(locks) == all_locks else ','.join(locks):<25} -> {result}\n"
                          for (given, result), locks in lines.items())


def main():
    rows = [Row(*line.split("|")) for line in subprocess.check_output([sys.argv[1]], text=True).splitlines()]
    if "--update" in sys.argv:
        GOLDEN.write_text(table(rows))
    tally.add("table", "".join(difflib.unified_diff(GOLDEN.read_text().splitlines(True), table(rows).splitlines(True))))
    for name, applies, holds in RULES:
        chosen = list(filter(applies, rows))
        tally.add(name, "\n".join(str(row) for row in chosen if not holds(row)) if chosen else "it applies to no row")
    tally.finish()


if __name__ == "__main__":
    main()
