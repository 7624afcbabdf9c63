#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""tests/run.py on tables of shell scripts: what it runs side by side, and what it counts as a failure."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import schedule
import tally
import wait

GOOD = "echo 2 passed, 0 failed, 0 skipped"


class Runner(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("suites", "suites-ci", "suites-cluster", "suites-long", "inputs", "skips"):
            (self.folder / name).touch()

    def add(self, name, script, row="1 1 -", table="suites"):
        (self.folder / name).write_text(f"cd {self.folder}\n{script}\n")
        with (self.folder / table).open("a") as file:
            file.write(f"{name} {row} sh {self.folder / name}\n")

    def start(self, *words, ci=""):
        return subprocess.Popen([sys.executable, schedule.TOP / "tests/run.py", "--tables", self.folder, "--logs",
                                 self.folder, "--cores=2", *words], env={**os.environ, "CI": ci},
                                stdout=subprocess.PIPE, text=True)

    def expect(self, tally, *words, ci=""):
        with self.start(*words, ci=ci) as process:
            output = process.stdout.read()
        self.assertEqual(output.splitlines()[-1], tally, output)
        self.assertEqual(process.returncode, 0 if " 0 failed" in tally else 1)
        return output

    def test_suites_that_fit_overlap(self):
        for name, other in ("ab", "ba"):
            self.add(name, f"touch {name}.up; until [ -e {other}.up ]; do sleep 0.05; done; {GOOD}", "0.2 1 -")
        self.expect("4 passed, 0 failed, 0 skipped")

    def test_suites_that_do_not_fit_take_turns(self):
        for name in "ab":
            self.add(name, f"mkdir busy && sleep 0.3 && rmdir busy && {GOOD}", "1 2 -")
        self.expect("4 passed, 0 failed, 0 skipped")

    def test_silence_lies_and_timeouts_fail(self):
        self.add("silent", "true")
        self.add("lying", f"{GOOD}; exit 1")
        self.add("slow", "sleep 60", "0.002 0.1 -")
        self.assertIn("failed: slow: stopped after", self.expect("2 passed, 3 failed, 0 skipped"))

    def test_the_summary_has_the_line_and_message_of_a_failure(self):
        (self.folder / "cases.py").write_text("""import tally, unittest
class Cases(unittest.TestCase):
    def test_failure(self): self.fail("first\\n" + 500 * "x" + " last")
    def test_error(self): int("text")
    def test_subtest(self):
        with self.subTest(): self.assertEqual(1, 2)
tally.unittests(Cases)
tally.finish()
""")
        self.add("a", f"PYTHONPATH={schedule.TOP}/tests/rig {sys.executable} cases.py")
        output = self.expect("0 passed, 3 failed, 0 skipped")
        for line in ("3: AssertionError: first x+ ... x+ last", "4: ValueError: .*'text'", "6: AssertionError: 1 != 2"):
            self.assertRegex(output, f"\nfailed: a: FAIL cases.py:{line}\n")

    @unittest.skipIf(os.geteuid(), "only root can write to /run")
    def test_suites_do_not_share_the_agents_runtime_directory(self):
        for name in "ab":
            self.add(name, f"mkdir /run/promenade/{self.folder.name} && {GOOD}")
        self.expect("4 passed, 0 failed, 0 skipped")

    def test_only_listed_skips_pass_in_ci(self):
        self.add("a", "echo 1 passed, 0 failed, 1 skipped")
        self.expect("1 passed, 0 failed, 1 skipped")
        self.expect("1 passed, 1 failed, 1 skipped", ci="true")
        (self.folder / "skips").write_text("a 1 it needs a TPM\n")
        self.expect("1 passed, 0 failed, 1 skipped", ci="true")

    def test_an_input_comes_first_and_alone_has_the_network(self):
        self.add("tree", "sleep 0.3; readlink /proc/self/ns/net >outside", "1 0.1 mirror", "inputs")
        self.add("broken", "exit 1", "1 0.1 mirror", "inputs")
        self.add("a", f"[ -s outside ] && readlink /proc/self/ns/net >inside && {GOOD}", "1 0.1 tree")
        self.add("b", GOOD, "1 0.1 broken")
        self.assertIn("failed: b: input 'broken'", self.expect("2 passed, 1 failed, 0 skipped"))
        self.assertEqual((self.folder / "outside").read_text().strip(), os.readlink("/proc/self/ns/net"))
        self.assertNotEqual((self.folder / "inside").read_text(), (self.folder / "outside").read_text())

    def test_resume_repeats_only_what_did_not_pass(self):
        self.add("a", f"echo a >>runs; {GOOD}", "2 2 -", "suites-long")
        self.add("b", f"echo b >>runs; [ -e fixed ] && {GOOD}", "1 2 -", "suites-long")
        self.expect("2 passed, 1 failed, 0 skipped", "--long")
        (self.folder / "fixed").touch()
        self.expect("4 passed, 0 failed, 0 skipped", "--long", "--resume")
        self.expect("2 passed, 0 failed, 0 skipped", "a")
        self.assertEqual((self.folder / "runs").read_text().split(), list("abba"))

    def test_resume_survives_a_quick_run_and_repeats_skipped_suites(self):
        self.add("a", f"echo a >>runs; {GOOD}", "2 2 -", "suites-long")
        self.add("b", "echo b >>runs; echo 0 passed, 0 failed, 1 skipped", "1 2 -", "suites-long")
        (self.folder / "suites").write_text(f"a 1 1 - {GOOD}\n")
        self.expect("4 passed, 0 failed, 1 skipped", "--quick", "--long")
        self.expect("2 passed, 0 failed, 0 skipped")
        self.expect("2 passed, 0 failed, 1 skipped", "--long", "--resume")
        self.assertEqual((self.folder / "runs").read_text().split(), list("abb"))

    def test_a_suite_is_left_out_unless_it_is_named(self):
        self.add("a", GOOD)
        self.add("b", "exit 1")
        self.expect("2 passed, 0 failed, 0 skipped", "--without", "b")
        self.expect("0 passed, 1 failed, 0 skipped", "--without", "b", "b")
        with self.start("--without", "c") as process:
            self.assertEqual((process.stdout.read(), process.wait()), ("", 1))

    def test_a_name_is_found_in_another_tier_unless_the_chosen_one_has_it(self):
        self.add("a", GOOD, table="suites-long")
        self.add("b", GOOD, table="suites-ci")
        with (self.folder / "suites-long").open("a") as file:
            file.write("b 1 1 - false\n")
        self.expect("4 passed, 0 failed, 0 skipped", "--ci", "a", "b")

    def test_a_duplicate_name_is_an_error(self):
        for table in ("suites-ci", "suites-cluster"):
            self.add("a", GOOD, table=table)
        with self.start("--ci", "--cluster") as process:
            self.assertEqual((process.stdout.read(), process.wait()), ("", 1))

    def test_some_suite_selects_each_cluster_test(self):
        runner = "tests/cluster/run.py"
        words = {word for path in schedule.TOP.glob("tests/suites*") for job in schedule.read_table(path)
                 if runner in job.command for word in job.command[job.command.index(runner) + 1:]}
        tests = subprocess.check_output([schedule.TOP / runner, "--list"], text=True).split()
        self.assertEqual([test for test in tests if not any(word in test for word in words)], [])
        self.assertEqual([word for word in words if not any(word in test for test in tests)], [])

    def test_suites_end_with_the_runner(self):
        self.add("a", "trap 'touch clean; exit' INT; echo $$ >new; mv new pid; while :; do sleep 0.1; done")
        with self.start() as process:
            wait.until("the suite runs", (self.folder / "pid").exists, process=process)
            process.terminate()
        self.assertTrue((self.folder / "clean").exists())
        self.assertFalse(os.path.exists("/proc/" + (self.folder / "pid").read_text().strip()))

    def test_the_projects_tables_name_inputs_that_exist_and_confine_every_suite(self):
        inputs = schedule.read_table(schedule.TOP / "tests/inputs")
        suites = [job for path in schedule.TOP.glob("tests/suites*") for job in schedule.read_table(path)]
        self.assertCountEqual(schedule.with_inputs([name for job in suites for name in job.inputs], inputs), inputs)
        self.assertEqual([job.name for job in suites if schedule.MIRROR in job.needs], [])


if __name__ == "__main__":
    tally.unittests(sys.modules[__name__])
    tally.finish()
