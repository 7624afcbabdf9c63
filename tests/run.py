#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs suites side by side and adds up their results.

Each suite's output goes to build/test/NAME.log or long-NAME.log, and a suite that fails shows the end of it. A suite that
prints no result, runs out of time, or exits with a status that contradicts its result counts as one more
failure. With CI set in the environment, so does a skip that tests/skips does not list."""
import argparse
import collections
import os
import pathlib
import re
import signal
import subprocess
import sys

from rig import schedule, tally

FAILED = re.compile(r"^(?:FAIL|FAILED(?! \()|ERROR|NO|not ok)\b|\[  FAILED  \]|: error: ")
TAIL, NAMED = 60, 8
TIERS = {"quick": "suites", "ci": "suites-ci", "cluster": "suites-cluster", "long": "suites-long"}


def lines_of(job):
    return [line.rstrip() for line in job.log.read_text(encoding="utf-8", errors="replace").split("\n")]


def judge(job, skips):
    """[passed, failed, skipped] of a suite, and a remark. skips: how many it may have, or None for any number."""
    counts = tally.parse("\n".join(lines_of(job))) or [0, 0, 0]
    if job.problem:
        remark = job.problem
    elif not sum(counts):
        remark = f"printed no result (exit status {job.status})"
    elif bool(job.status) != bool(counts[1]):
        remark = f"exit status {job.status} contradicts its result"
    elif skips is not None and counts[2] > skips:
        remark = f"tests/skips allows {skips} skipped"
    else:
        return counts, ""
    counts[1] += 1
    return counts, remark


def allowed_skips(tables):
    """Suite -> number of skips, from the rows SUITE COUNT REASON."""
    allowed = collections.Counter()
    for line in (tables / "skips").read_text(encoding="utf-8").splitlines():
        if line.strip() and not line.startswith("#"):
            name, count, _reason = line.split(maxsplit=2)
            allowed[name] += int(count)
    return allowed


def choose(options):
    """The suites of the chosen tiers. A name that they lack is looked up in the other tiers, the quickest first."""
    suites = {}
    chosen = options.tiers or ["quick"]
    for tier in dict.fromkeys([*chosen, *(TIERS if options.names else ())]):
        for job in schedule.read_table(options.tables / TIERS[tier]):
            # The long version of a suite may have the same name, and a quick run must not replace its result.
            job.log = options.logs / f"{'long-' * (tier == 'long')}{job.name}.log"
            if job.log in suites:
                sys.exit(f"tests/run.py: there are two suites named {job.name}")
            if tier in chosen or all(job.name != other.name for other in suites.values()):
                suites[job.log] = job
    unknown = {*options.names, *options.without} - {job.name for job in suites.values()}
    if unknown:
        sys.exit(f"tests/run.py: no such suite: {', '.join(sorted(unknown))}")
    return [job for job in suites.values() if (job.name in options.names if options.names else job.name not in options.without)]


def report(name, counts, rest):
    print(f"{name:<19} {counts[0]:>5} passed {counts[1]:>3} failed {counts[2]:>3} skipped {rest}", flush=True)


def show_tail(job):
    print("".join(f"    | {line}\n" for line in lines_of(job)[-TAIL:]), end="", flush=True)


def options_of():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("names", nargs="*", metavar="SUITE")
    for tier, table in TIERS.items():
        parser.add_argument(f"--{tier}", dest="tiers", action="append_const", const=tier, help=f"tests/{table}")
    parser.add_argument("--inputs", nargs="+", metavar="INPUT", help="only prepare these rows of tests/inputs")
    parser.add_argument("--without", action="append", default=[], metavar="SUITE", help="leave it out unless it is named")
    parser.add_argument("--resume", action="store_true", help="leave out the suites that passed in the last run")
    parser.add_argument("--cores", type=float, help="cores to keep busy (all)")
    parser.add_argument("--tables", type=pathlib.Path, default=schedule.TOP / "tests", help="folder of the tables")
    parser.add_argument("--logs", type=pathlib.Path, default=schedule.TOP / "build/test", help="folder of the logs")
    return parser.parse_intermixed_args()


def exit_once(number, _frame):
    """make and timeout both forward the signal, and the second one must not interrupt the clean-up."""
    signal.signal(number, signal.SIG_IGN)
    sys.exit(128 + number)


def main():
    options = options_of()
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, exit_once)
    options.logs.mkdir(parents=True, exist_ok=True)
    skips = allowed_skips(options.tables)
    commit = subprocess.run(["git", "-C", schedule.TOP, "describe", "--always", "--dirty", "--exclude=*"],
                            capture_output=True, text=True, check=False).stdout.strip() or "unknown"
    results, failures, suites = [], [], []
    for job in [] if options.inputs else choose(options):
        record = job.log.with_suffix(".passed")
        earlier = record.read_text().split() if options.resume and record.exists() else []
        if earlier[4:] == job.command:
            results.append([int(number) for number in earlier[1:4]])
            report(job.name, results[-1], f"earlier, at commit {earlier[0]}")
        else:
            record.unlink(missing_ok=True)
            suites.append(job)
    wanted = options.inputs or [name for job in suites for name in job.inputs]
    inputs = schedule.with_inputs(wanted, schedule.read_table(options.tables / "inputs"))
    for job in inputs:
        job.log = options.logs / f"input-{job.name}.log"
    jobs = schedule.Scheduler(inputs, suites, options.cores).run()
    try:
        for job in jobs:
            if job in inputs:
                if job.problem or job.status:
                    print(f"input {job.name} failed: {job.problem or f'exit status {job.status}'}")
                    show_tail(job)
                elif job.seconds > 10:
                    print(f"input {job.name}: prepared in {job.seconds:.0f} s", flush=True)
                continue
            counts, remark = judge(job, skips[job.name] if os.environ.get("CI") else None)
            results.append(counts)
            report(job.name, counts, f"{job.seconds:>6.0f} s of {job.minutes * 60:<5.0f} "
                                     f"{job.cpu_seconds:>5.0f} s of CPU {remark}".rstrip())
            if counts[1]:
                show_tail(job)
                named = list(dict.fromkeys(line.strip()[:200] for line in lines_of(job) if FAILED.search(line)))
                failures += [f"failed: {job.name}: {line}" for line in named[:NAMED] or [remark]]
            elif counts[2] <= skips[job.name]:
                job.log.with_suffix(".passed").write_text(" ".join(map(str, [commit, *counts, *job.command])) + "\n")
    finally:
        jobs.close()
    if options.inputs:
        return int(any(job.problem or job.status for job in inputs))
    total = [sum(counts[i] for counts in results) for i in range(3)]
    print(*failures, f"{total[0]} passed, {total[1]} failed, {total[2]} skipped", sep="\n")
    return 1 if total[1] or not sum(total) else 0


if __name__ == "__main__":
    sys.exit(main())
