# SPDX-License-Identifier: MIT
"""The tables of suites and inputs, and the scheduler that runs their rows side by side."""
import contextlib
import dataclasses
import os
import pathlib
import signal
import subprocess
import time

TOP = pathlib.Path(__file__).resolve().parents[2]
NOISE = 3  # a job is stopped at this multiple of its minutes
GRACE_S = 10  # for a job that is stopped to remove its loop devices, mounts and servers
OVERCOMMIT = 1.25  # jobs are started until their cores add up to this share of the machine
MIRROR = "mirror"  # in NEEDS: the job downloads, so it keeps the host's network


@dataclasses.dataclass
class Job:
    """A row of a table, and what became of it."""
    name: str
    minutes: float
    cores: float
    needs: list
    command: list
    log: pathlib.Path = None
    status: int = None
    problem: str = ""  # why it has no exit status of its own
    seconds: float = 0
    cpu_seconds: float = 0

    @property
    def inputs(self):
        return [need for need in self.needs if need != MIRROR]


def read_table(path):
    """The rows NAME MINUTES CORES NEEDS COMMAND... of a file."""
    rows = (line.split("#")[0].split() for line in path.read_text(encoding="utf-8").splitlines())
    return [Job(row[0], float(row[1]), float(row[2]), [] if row[3] == "-" else row[3].split(","), row[4:])
            for row in rows if row]


def with_inputs(names, inputs):
    """The inputs with these names, and those that they need."""
    known, wanted, waiting = {job.name: job for job in inputs}, {}, list(names)
    while waiting:
        if (name := waiting.pop(0)) not in wanted:
            wanted[name] = known[name]
            waiting += known[name].inputs
    return list(wanted.values())


class Scheduler:
    """Prepares all inputs, then starts the longest suites and fills idle cores with shorter ones."""

    def __init__(self, inputs, suites, cores=None):
        self.inputs = {job.name: job for job in inputs}
        self.waiting = inputs + sorted(suites, key=lambda job: -job.minutes)
        self.capacity = (cores or len(os.sched_getaffinity(0))) * OVERCOMMIT
        self.running = []  # (job, process, start)

    def run(self):
        """Yields each job as it ends. Nothing keeps running when the caller stops."""
        try:
            while self.waiting or self.running:
                yield from self.start_ready()
                time.sleep(0.05)
                yield from self.reap()
        finally:
            for _, process, _ in self.running:
                kill_group(process, signal.SIGINT)
            end = time.monotonic() + GRACE_S
            for _, process, _ in self.running:
                with contextlib.suppress(subprocess.TimeoutExpired, KeyboardInterrupt):
                    process.wait(end - time.monotonic())
                kill_group(process)
                process.wait()

    def start_ready(self):
        """Starts what fits, and yields the jobs that can never start."""
        for job in list(self.waiting):
            is_input = job is self.inputs.get(job.name)
            if not is_input and any(one.status is None and not one.problem for one in self.inputs.values()):
                return
            inputs = [self.inputs[name] for name in job.inputs]
            broken = [one.name for one in inputs if one.problem or one.status]
            used = sum(other.cores for other, _, _ in self.running)
            if broken:
                job.problem = f"input '{broken[0]}' could not be prepared"
                job.log.write_text("")
            elif all(one.status == 0 for one in inputs) and (not self.running or used + job.cores <= self.capacity):
                self.start(job)
            else:
                continue
            self.waiting.remove(job)
            if job.problem:
                yield job

    def start(self, job):
        confine = [] if MIRROR in job.needs else [TOP / "tests/rig/confine.sh"]
        with job.log.open("wb") as log:
            try:
                process = subprocess.Popen([*confine, *job.command], cwd=TOP, stdin=subprocess.DEVNULL, stdout=log,
                                           stderr=subprocess.STDOUT, start_new_session=True, preexec_fn=allow_interrupts)
            except OSError as error:
                job.problem = str(error)
                return
        self.running.append((job, process, time.monotonic()))

    def reap(self):
        for entry in list(self.running):
            job, process, start = entry
            job.seconds = time.monotonic() - start
            overdue = job.seconds - job.minutes * 60 * NOISE
            if overdue > 0 and not job.problem:
                job.problem = f"stopped after {job.minutes * NOISE:g} minutes"
                kill_group(process, signal.SIGINT)
            elif overdue > GRACE_S:
                kill_group(process)
            pid, status, usage = os.wait4(process.pid, os.WNOHANG)
            if pid:
                job.status = process.returncode = os.waitstatus_to_exitcode(status)
                job.cpu_seconds = usage.ru_utime + usage.ru_stime
                kill_group(process)  # servers that it left behind would slow down the rest
                self.running.remove(entry)
                yield job


def allow_interrupts():
    """A shell starts background commands with SIGINT ignored, and children inherit that."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


def kill_group(process, number=signal.SIGKILL):
    try:
        os.killpg(process.pid, number)
    except ProcessLookupError:
        pass
