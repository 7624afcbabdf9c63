#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Builds each tests/fuzz/fuzz_NAME.c with clang's libFuzzer, ASan and UBSan, replays corpus/NAME, then
fuzzes: with FUZZ_SECONDS for so long a target, on what earlier runs found; without it the same RUNS
inputs each time, as many as a few seconds allow, so that what is found belongs to the change at hand.
An input that fails is kept beside the log and its name printed. Words on the command line choose
targets by name.

tests/fuzz/seeds has a line "NAME/SEED FUNCTION" for each file of the corpus. A target fails when a seed
does not enter its function: then a change has shut the fuzzer out of what the seed was made for."""
import concurrent.futures
import glob
import os
import shutil
import subprocess
import sys
import tempfile

from testrig import tally

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
OUT = os.path.join(TOP, "build", "fuzz")
SECONDS = int(os.environ.get("FUZZ_SECONDS", "0"))
RUNS = 20000  # one to four seconds for most
# libFuzzer's own limits: one input may take 10 s and 512 MiB.
LIMITS = ["-timeout=10", "-rss_limit_mb=512", "-print_final_stats=0"]


def functions_entered(program, path):
    """A set of names for each input, from the addresses that entered.c has written."""
    symbols = subprocess.run(["nm", program], check=True, capture_output=True, text=True).stdout
    names = {int(words[0], 16): words[2] for words in map(str.split, symbols.splitlines())
             if words[-2] in "tT"}
    with open(path, encoding="ascii") as lines:
        return [{names[int(word, 16)] for word in line.split()} for line in lines]


def lost_seeds(name, seeds, entered):
    """A line for each seed that does not enter the function that tests/fuzz/seeds names."""
    with open(os.path.join(HERE, "seeds"), encoding="ascii") as table:
        wanted = dict(line.split() for line in table if line.startswith(name + "/"))
    for path, functions in zip(seeds, entered, strict=True):
        seed = f"{name}/{os.path.basename(path)}"
        function = wanted.pop(seed, "a function of tests/fuzz/seeds")
        if function not in functions:
            rare = sorted(functions, key=lambda f: (sum(f in other for other in entered), f))
            yield f"seed {seed} does not enter {function}; few others enter {' '.join(rare[:5])}\n"
    yield from (f"tests/fuzz/seeds: there is no seed {seed}\n" for seed in wanted)


def fuzz(name):
    """True when neither the corpus nor the fuzzing finds anything."""
    program, entered = os.path.join(OUT, "fuzz_" + name), os.path.join(OUT, name + "-entered")
    corpus, found = os.path.join(HERE, "corpus", name), os.path.join(OUT, name + "-corpus")
    seeds = sorted(glob.glob(corpus + "/*"))
    if not SECONDS:
        shutil.rmtree(found, ignore_errors=True)
    os.makedirs(found, exist_ok=True)
    # What is cut to this length is quick; seeds are replayed whole.
    effort = ["-max_len=4096", f"-max_total_time={SECONDS or 5}"]
    if not SECONDS:
        effort += ["-seed=1", f"-runs={RUNS}"]
    # Some targets make files where they run: in memory.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, \
            open(os.path.join(OUT, name + ".log"), "w", encoding="utf-8") as log:
        def run(*words, **variables):
            return subprocess.run([program, f"-artifact_prefix={OUT}/{name}-", *LIMITS, *words], cwd=folder,
                                  env={**os.environ, **variables}, stdin=subprocess.DEVNULL, stdout=log,
                                  stderr=subprocess.STDOUT, timeout=SECONDS + 120, check=False).returncode == 0
        open(entered, "w", encoding="ascii").close()
        if not run("-detect_leaks=0", *seeds, FUZZ_ENTERED=entered) or not run(*effort, found, corpus):
            return False
        lost = list(lost_seeds(name, seeds, functions_entered(program, entered)))
        log.writelines(lost)
    return not lost


def main():
    sources = sorted(glob.glob(os.path.join(HERE, "fuzz_*.c")))
    chosen = sys.argv[1:] or [os.path.basename(s)[len("fuzz_"):-len(".c")] for s in sources]
    tally.require(shutil.which("clang"), "needs clang with libFuzzer", len(chosen))
    subprocess.run(["make", "-s", "--no-print-directory", f"-j{os.cpu_count()}",
                    *(f"build/fuzz/fuzz_{name}" for name in chosen)], cwd=TOP, check=True)
    with concurrent.futures.ThreadPoolExecutor(1 if SECONDS else os.cpu_count()) as pool:
        for name, good in zip(chosen, pool.map(fuzz, chosen)):
            tally.count(good, not good)
            print(f"{'ok  ' if good else 'FAIL'} {name}", flush=True)
            if not good:
                with open(os.path.join(OUT, name + ".log"), encoding="utf-8", errors="replace") as log:
                    print("".join("    | " + line for line in log.readlines()[-30:]))
    tally.finish()


if __name__ == "__main__":
    main()
