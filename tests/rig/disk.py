# SPDX-License-Identifier: MIT
"""The lightest kind of machine: a directory as its root file system, on which the agent runs with --root."""
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from . import TOP, commands, os_tree

FAULT = TOP / "build/host/promenade-fault"  # tests/fake/sys_fault.c
CLOCK = TOP / "build/host/promenade-boot"  # tests/fake/boot_seams.c


class Disk:
    """`folder` holds the root and the machine's other files. Its parent has https.crt, the CA that the agent trusts."""
    agent = pathlib.Path(os.environ.get("PROMENADE_AGENT", TOP / "build/host/promenade"))
    host = None  # a namespace.Host, or the caller's namespaces

    def __init__(self, parent, name=None):
        self.folder = parent / name if name else pathlib.Path(tempfile.mkdtemp(dir=parent))
        self.root = self.folder / "root"
        self.make_disk()

    def make_disk(self):
        shutil.rmtree(self.root, ignore_errors=True)
        os_tree.write(self.root)

    def exists(self, path):
        return os.path.lexists(self.root / path)

    def path(self, name):
        """Follows an absolute symbolic link within the root."""
        path = self.root / name
        return self.root / path.readlink().relative_to("/") if path.is_symlink() and path.readlink().is_absolute() else path

    def read(self, path):
        return self.path(path).read_text()

    def write(self, path, text):
        os_tree.write(self.root, {path: text})

    def edit(self, path, old, new):
        text = self.read(path)
        if old not in text:
            raise AssertionError(f"no '{old}' in {path}")
        (self.root / path).write_text(text.replace(old, new, 1))

    def inside(self, *words):
        return self.host.inside(*words) if self.host else list(words)

    def begin(self, *words, agent=None, **env):
        """Starts a command of the agent on this root. FAULT_EXE makes the fault agent install a small file as itself."""
        return commands.start(
            *self.inside(agent or self.agent, *words, "--root", self.root, "--ca", self.folder.parent / "https.crt"),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env={**os.environ, "FAULT_EXE": "/bin/true", **{key: str(value) for key, value in env.items()}})

    @staticmethod
    def outcome(process, limit=600):
        """The exit status and the output, which must contain no sanitizer report and no private key."""
        try:
            said = process.communicate(timeout=limit)[0]
        except subprocess.TimeoutExpired:
            process.kill()
            raise AssertionError(f"still running after {limit} s:\n{process.communicate()[0]}") from None
        if "Sanitizer" in said or "PRIVATE KEY" in said:
            raise AssertionError(said)
        return process.returncode, said


class Candidate(Disk):
    """A machine that tries to bootstrap or join a cluster. `tests` is a unittest case with `folder` and no_secrets().
    A subclass has start(), which starts `apply` and returns the process."""

    def __init__(self, tests):
        super().__init__(tests.folder)
        self.tests = tests

    def finish(self, process, limit=600):
        status, said = self.outcome(process, limit)
        self.tests.no_secrets(said)
        return status, said

    def good(self, *words, **how):
        status, said = self.finish(self.start(*words, **how))
        self.tests.assertEqual(status, 0, said)
        return said

    def killed(self, **how):
        """The fault agent is killed at the point that the arguments of start() name."""
        status, said = self.finish(self.start(agent=FAULT, **how))
        self.tests.assertIn(status, (-signal.SIGKILL, 128 + signal.SIGKILL), said)

    def refused(self, *patterns, **how):
        """The agent fails, and its last line, which is returned, matches all patterns."""
        status, said = self.finish(self.start(**how))
        self.tests.assertNotEqual(status, 0, said)
        last = said.strip().splitlines()[-1]
        for pattern in patterns:
            self.tests.assertRegex(last, pattern, said)
        return last
