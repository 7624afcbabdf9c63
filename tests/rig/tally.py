# SPDX-License-Identifier: MIT
"""Runs and counts the cases of a suite, and prints its last line: N passed, N failed, N skipped."""
import concurrent.futures
import inspect
import os
import re
import sys
import threading
import time
import traceback
import unittest

LAST_LINE = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", re.MULTILINE)
COUNTS = {"passed": 0, "failed": 0, "skipped": 0}
LOCK = threading.Lock()


def count(passed=0, failed=0, skipped=0):
    with LOCK:
        for name, number in zip(COUNTS, (passed, failed, skipped), strict=True):
            COUNTS[name] += number


def add(name, problems):
    """Counts a case, and prints its problems: a text, several texts, or nothing if it has passed."""
    problems = [problem for problem in ([problems] if isinstance(problems, str) else problems or []) if problem]
    count(not problems, bool(problems))
    print("".join(f"FAIL {name}: {problem}\n" for problem in problems), end="", flush=True)


def skip(name, reason, cases=1):
    count(skipped=cases)
    print(f"skip {name}: {reason}", flush=True)


def require(condition, reason, cases=1):
    """Skips the whole suite unless the condition holds."""
    if not condition:
        skip("all", reason, cases)
        finish()


def parse(text):
    """[passed, failed, skipped] from the output of a suite, or None."""
    found = LAST_LINE.findall(text)
    return [int(number) for number in found[-1]] if found else None


def merge(name, text):
    """Prints and counts the output of a part of this suite that ran as a separate process."""
    print(f"--- {name}\n{text}", flush=True)
    if numbers := parse(text):
        count(*numbers)
    else:
        add(name, "printed no result")


def call(name, function, *arguments):
    """Runs a case that fails by raising an exception, and is skipped by raising unittest.SkipTest."""
    began = time.monotonic()
    try:
        function(*arguments)
    except unittest.SkipTest as reason:
        skip(name, reason)
    except Exception as error:
        add(name, f"{type(error).__name__}: {error}\n{''.join(traceback.format_tb(error.__traceback__)[1:])}")
    else:
        count(passed=1)
        print(f"ok   {name} {time.monotonic() - began:.0f} s\n", end="", flush=True)


def call_all(functions, names=(), threads=4):
    """Runs functions as cases, side by side: those with the given names, or all."""
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        list(pool.map(lambda one: call(one.__name__, one), (one for one in functions if not names or one.__name__ in names)))


def call_in_order(story, names):
    """For methods named PREFIX_CASE, each of which continues from the one before."""
    for name in names:
        if COUNTS["failed"]:
            add(name.partition("_")[2], "not run, because an earlier case has failed")
        else:
            call(name.partition("_")[2], getattr(story, name))


def load(*sources, words=()):
    """The unittest cases in modules, classes and suites. If there are words, a case's id must contain one of them."""
    loader, found = unittest.defaultTestLoader, []
    for source in sources:
        if inspect.ismodule(source):
            source = loader.loadTestsFromModule(source)
        elif inspect.isclass(source):
            source = loader.loadTestsFromTestCase(source)
        found += load(*source) if isinstance(source, unittest.TestSuite) else [source]
    return [test for test in found if not words or any(word in test.id() for word in words)]


class Result(unittest.TextTestResult):
    """Prints the name of each test before it runs, so that a stuck test shows, and its duration afterwards."""

    def startTest(self, test):
        self.began = time.monotonic()
        super().startTest(test)
        self.stream.flush()

    def addSuccess(self, test):
        count(passed=1)
        super().addSuccess(test)

    def addError(self, test, err):
        super().addError(test, err)
        self.summarize(err)

    def addFailure(self, test, err):
        super().addFailure(test, err)
        self.summarize(err)

    def addSubTest(self, test, subtest, err):
        super().addSubTest(test, subtest, err)
        if err:
            self.summarize(err)

    def summarize(self, err):
        """Prints the line that tests/run.py repeats in its summary. An agent's last words are at the end of a message."""
        kind, error, trace = err
        frames = traceback.extract_tb(trace)
        place = next((frame for frame in frames if frame.name.startswith(("test", "setUp"))
                      and "/unittest/" not in frame.filename), frames[-1])
        text = " ".join(f"{kind.__name__}: {error}".split())
        self.stream.writeln(f"FAIL {os.path.basename(place.filename)}:{place.lineno}: "
                            + (text if len(text) <= 165 else f"{text[:50]} ... {text[-110:]}"))

    def stopTest(self, test):
        self.stream.writeln(f"    {time.monotonic() - self.began:.1f} s")
        self.stream.flush()
        super().stopTest(test)


def unittests(*sources, words=()):
    """Runs what load() finds. A test with several failed subtests counts once."""
    result = unittest.TextTestRunner(stream=sys.stdout, verbosity=2, resultclass=Result).run(
        unittest.TestSuite(load(*sources, words=words)))
    failed = {getattr(test, "test_case", test).id() for test, _ in result.failures + result.errors}
    count(failed=len(failed) + len(result.unexpectedSuccesses), skipped=len(result.skipped) + len(result.expectedFailures))


def finish(results=()):
    """Counts further results, each true if its case has passed, prints the last line and exits. No case at all is a
    failure."""
    for is_good in results:
        count(bool(is_good), not is_good)
    print(", ".join(f"{number} {name}" for name, number in COUNTS.items()), flush=True)
    sys.exit(1 if COUNTS["failed"] or not any(COUNTS.values()) else 0)
