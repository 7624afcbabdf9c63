#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The agent as PID 1 in namespaces of its own (user, mount, pid, net). First PID 1 with a scripted
worker: every way a worker can end, reaping, switch_root by both of its roads. Then with the real
worker, in a folder without privileges and, as root, on a loop device: boot.py."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from testrig import namespace, tally, wait

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PID1 = os.path.join(TOP, "build/musl/ns/pid1")
SECONDS = 60  # for what takes one or two
SHARE_SECONDS = 600
SHARES = 4  # of the boots that take their time in pauses of the agent's
# The initramfs is a tmpfs that the process is chrooted into; the new root a second one.
SETUP = r"""
set -e
mount -t tmpfs none "$1"
cp "$2" "$1/init"; cp "$3/script" "$1/script"
for name in no-pivot-root no-move; do [ ! -e "$3/$name" ] || touch "$1/$name"; done
mkdir "$1/proc" "$1/sys" "$1/dev" "$1/run" "$1/sysroot" "$1/etc" "$1/keep"
mount -t tmpfs none "$1/sysroot"
mkdir "$1/sysroot/sbin" "$1/sysroot/proc" "$1/sysroot/sys" "$1/sysroot/dev" "$1/sysroot/run"
[ ! -e "$3/rescue-shell" ] || { mkdir "$1/bin"; cp "$2" "$1/bin/sh"; }
[ ! -e "$3/rescue-word" ] || { echo "quiet promenade.rescue" >"$3/cmdline"; }
[ ! -e "$3/short-watchdog" ] || { touch "$1/dev/watchdog0"; echo "promenade.watchdog=5" >"$3/cmdline"; }
[ -e "$3/no-init" ] || cp "$2" "$1/sysroot/sbin/init"
touch "$1/dev/kmsg"; mount --bind "$3/kmsg" "$1/dev/kmsg"
mkdir "$1/disk"; mount --bind "$3/disk" "$1/disk"
mkdir "$1/sysroot/out"; mount --bind "$3/out" "$1/sysroot/out"
touch "$1/dev/console"; mount --bind /dev/null "$1/dev/console"
# PID 1 leaves what is mounted already, so the words stay, and the host's kernel keeps its settings.
mount -t sysfs -o ro none "$1/sys"
mount -t proc none "$1/proc"
mount --bind "$1/proc/sys" "$1/proc/sys"; mount -o remount,bind,ro "$1/proc/sys"
[ ! -e "$3/cmdline" ] || mount --bind "$3/cmdline" "$1/proc/cmdline"
mount --bind "$3/core-pattern" "$1/proc/sys/kernel/core_pattern"
firmware="$1/sys/module/firmware_class/parameters/path"
[ ! -e "$firmware" ] || mount --bind "$3/firmware-path" "$firmware"
# The kernel hands the words that it does not know to /init, in this way.
cd "$1"; export SYSTEMD_PROC_CMDLINE=systemd.unit=x SYSTEMD_LOG_TARGET=null; exec chroot . /init single -b
"""


class Pid1(unittest.TestCase):
    """Each test is a script for the worker."""

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="ns.")
        os.chmod(self.folder, 0o755)
        self.addCleanup(shutil.rmtree, self.folder)
        open(os.path.join(self.folder, "kmsg"), "w", encoding="ascii").close()
        for name in ("root", "disk", "out"):
            os.mkdir(os.path.join(self.folder, name))
        # sysctl.kernel.core_pattern= and firmware_class.path= of the command line
        for name, text in (("core-pattern", "|/srv/tenant/x"), ("firmware-path", "/srv/tenant")):
            with open(os.path.join(self.folder, name), "w", encoding="ascii") as out:
                out.write(text)
        with open(os.path.join(self.folder, "disk", "kept"), "w", encoding="ascii") as out:
            out.write("a file system that somebody left mounted in the initramfs")

    def log(self):
        with open(os.path.join(self.folder, "kmsg"), encoding="utf-8", errors="replace") as log:
            return log.read()

    def shells(self):
        """How often the rescue shell has left its mark."""
        path = os.path.join(self.folder, "disk", "shell")
        if not os.path.exists(path):
            return 0
        with open(path, encoding="ascii") as out:
            return len(out.read().split())

    def run_script(self, *lines, until=None, **files):
        """Runs until PID 1 ends (the new init did) or until() is true; its log lines."""
        with open(os.path.join(self.folder, "script"), "w", encoding="ascii") as out:
            out.write("".join(line + "\n" for line in lines))
        for name in files:
            open(os.path.join(self.folder, name.replace("_", "-")), "w", encoding="ascii").close()
        command = [*namespace.new("user", "mount", "pid", "net"), "sh", "-c", SETUP, "sh",
                   os.path.join(self.folder, "root"), PID1, self.folder]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, start_new_session=True) as process:
            wait.within(SECONDS, until or bool, process, pause=0.02)
            if until:
                time.sleep(0.3)  # for an end of PID 1 that should not be
            self.status = process.poll()
            process.kill()
            self.output = process.communicate()[0].decode(errors="replace")
        return self.log()

    def said(self, pattern, times=1):
        """A condition: the log has it so often."""
        return lambda: len(re.findall(pattern, self.log())) >= times

    def test_worker_failures_are_said_and_it_starts_again(self):
        log = self.run_script("exit 1", "signal 11", "signal 9", "hang",
                              until=self.said(r"\(failure 3\); it starts again"))
        self.assertIsNone(self.status, "PID 1 must never end: " + self.output)
        self.assertIn("the worker ended: exit status 1 (failure 1)", log)
        self.assertIn("killed by signal 11", log)
        self.assertIn("killed by signal 9", log)
        self.assertRegex(log, r"failure 3\); it starts again in 60 s")

    def test_pause_grows_and_stays(self):
        log = self.run_script(*["exit 3"] * 6, "hang", until=self.said("starts again in", 6))
        pauses = re.findall(r"starts again in (\d+) s", log)
        self.assertEqual(pauses, ["2", "10", "60", "300", "300", "300"])

    def test_orphans_are_reaped(self):
        log = self.run_script("orphans 40", "zombies", "pivot /sysroot /sbin/init")
        self.assertIn("exit status 7", log)
        self.assertIn("exit status 20", log, "none of the 40 is left")
        self.assertEqual(self.status, 0, log + self.output)

    def check_found(self, log):
        self.assertEqual(self.status, 0, log + self.output)
        self.assertIn("switch_root to '/sysroot', init '/sbin/init'", log)
        with open(os.path.join(self.folder, "out", "found"), encoding="utf-8") as out:
            found = out.read().splitlines()
        for line in ("pid 1", "cwd /", "run-type 1021994", "fds 3", "sigchld-blocked 0",
                     "sigchld-default 1", "old-root 0", "cmdline console=ttyS0", "argc 1"):
            self.assertIn(line, found)
        self.assertEqual([line.split("=")[0] for line in found if line.startswith("env ")],
                         ["env HOME", "env TERM", "env PATH"])
        with open(os.path.join(self.folder, "core-pattern"), encoding="ascii") as out:
            self.assertTrue(out.read().startswith("core\n"))
        if os.path.exists("/sys/module/firmware_class/parameters/path"):
            with open(os.path.join(self.folder, "firmware-path"), encoding="ascii") as out:
                self.assertTrue(out.read().startswith("\n"))
        self.assertTrue(os.path.exists(os.path.join(self.folder, "disk", "kept")),
                        "freeing the initramfs entered another file system")

    def test_switch_root_by_pivot_root(self):
        self.check_found(self.run_script("pivot /sysroot /sbin/init"))

    def test_switch_root_by_moving_the_mount(self):
        self.check_found(self.run_script("pivot /sysroot /sbin/init", no_pivot_root=True))

    def test_switch_root_that_fails_can_be_tried_again(self):
        log = self.run_script(*["pivot /sysroot /sbin/init"] * 2, no_pivot_root=True, no_move=True)
        self.assertIn("move the root mount to '/'", log)
        self.check_found(log)

    def test_no_rescue_shell_without_the_word(self):
        # The worker's second start is later than a shell's first would be.
        self.run_script("exit 1", "exit 1", "hang", rescue_shell=True, until=self.said(r"\(failure 2\)"))
        self.assertFalse(os.path.exists(os.path.join(self.folder, "disk", "shell")))

    def test_a_rescue_shell_by_word_starts_again_after_exit(self):
        self.run_script("hang", rescue_shell=True, rescue_word=True, until=lambda: self.shells() > 1)
        self.assertGreater(self.shells(), 1, "it left and came back")

    def test_a_root_that_is_no_mount_is_refused(self):
        log = self.run_script("pivot /keep /sbin/init", "hang", until=self.said("it starts again in 2 s"))
        self.assertIsNone(self.status)
        self.assertIn("'/keep' is not a mounted file system", log)
        self.assertIn("it starts again in 2 s", log)

    def test_a_watchdog_outlasts_the_pause_between_two_pings(self):
        log = self.run_script("hang", short_watchdog=True, until=self.said("state=watchdog"))
        self.assertIn("armed, 30 s", log)

    def test_a_pivot_without_a_request_is_said(self):
        log = self.run_script("exit 40", "hang", until=self.said("it starts again in 2 s"))
        self.assertIsNone(self.status)
        self.assertIn("run/promenade/pivot", log)


def start_boots(*words):
    """boot.py, whose output goes to a file."""
    output = tempfile.TemporaryFile()
    return words, output, subprocess.Popen([sys.executable, os.path.join(TOP, "tests/ns/boot.py"), *words],
                                           stdin=subprocess.DEVNULL, stdout=output,
                                           stderr=subprocess.STDOUT)


def end_boots(words, output, process):
    try:
        process.wait(SHARE_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()  # its output names the test that does not end
        process.wait()
    output.seek(0)
    tally.merge(f"the real worker, {' '.join(words)}", output.read().decode(errors="replace"))


def main():
    shares = [("folder",)] + [("loop", f"{i}/{SHARES}") for i in range(SHARES if os.geteuid() == 0 else 0)]
    boots = [start_boots(*words) for words in shares]
    tally.unittests(Pid1)
    for one in boots:
        end_boots(*one)
    tally.finish()


if __name__ == "__main__":
    main()
