# SPDX-License-Identifier: MIT
"""Runs the commands and starts the servers that a test needs."""
# Python loads this module on first use, and it registers fork handlers. If another thread is inside start() at that moment,
# it runs only the second handler of the pair and releases a lock that it does not hold.
import concurrent.futures.thread  # noqa: F401
import contextlib
import ctypes
import signal
import subprocess

PR_SET_PDEATHSIG = 1
LIBC = ctypes.CDLL(None, use_errno=True)


def run(*words, status=0, stderr=subprocess.PIPE, timeout=900, **more):
    """Returns the standard output of a command, which must exit with that status. None allows any status."""
    words = [str(word) for word in words]
    if more.get("input") is None:
        more["stdin"] = subprocess.DEVNULL
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=stderr, text=True, errors="replace", timeout=timeout,
                          check=False, **more)
    if status not in (None, done.returncode):
        raise AssertionError(f"{' '.join(words)}: exit status {done.returncode}:\n"
                             + (done.stdout + (done.stderr or ""))[-8000:])
    return done.stdout


def output(*words, **more):
    """Like run(), but includes the standard error."""
    return run(*words, stderr=subprocess.STDOUT, **more)


def die_with_parent():
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def start(*words, log=None, **more):
    """Starts a process that is killed when the calling thread exits. Its output is appended to the file `log`."""
    with open(log, "ab") if log else contextlib.nullcontext() as file:
        return subprocess.Popen([str(word) for word in words], preexec_fn=die_with_parent,
                                **{"stdin": subprocess.DEVNULL, "stdout": file, "stderr": file, **more})


def kill(process):
    process.kill()
    process.wait()


def tail(path, lines=15):
    """The end of a log, for an error message."""
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return "\n".join(file.read().splitlines()[-lines:])
    except OSError:
        return f"(no {path})"
