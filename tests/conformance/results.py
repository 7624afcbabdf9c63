# SPDX-License-Identifier: MIT
"""The verdict on each spec for one cluster. Every batch is saved, so an interrupted run can resume."""
import collections
import json
import threading

PASSED, FAILED, NOT_RUNNABLE, NOT_RUN = STATES = "passed", "failed", "not runnable", "not run"


class Results:
    def __init__(self, folder):
        self.path, self.lock = folder / "results.json", threading.Lock()
        saved = json.loads(self.path.read_text()) if self.path.exists() else {}
        self.identity, self.specs = saved.get("identity"), saved.get("specs", {})

    def record(self, verdicts):
        """verdicts maps the name of a spec to its state and a reason."""
        with self.lock:
            for name, (state, reason) in verdicts.items():
                failures = self.specs.get(name, {}).get("failures", 0) + (state == FAILED)
                self.specs[name] = {"state": state, "reason": reason, "failures": failures}
            self.path.parent.mkdir(parents=True, exist_ok=True)
            part = self.path.with_suffix(".part")
            part.write_text(json.dumps({"identity": self.identity, "specs": self.specs}, indent=1, sort_keys=True))
            part.rename(self.path)

    def forget(self, names):
        for name in names:
            self.specs.pop(name, None)
        if not self.specs:
            for log in self.path.parent.glob("logs/*.log"):
                log.unlink()

    def state_of(self, name):
        return self.specs.get(name, {}).get("state", NOT_RUN)

    def pending(self, names):
        return [name for name in names if self.state_of(name) != PASSED]

    def describe(self, names):
        counts = collections.Counter(map(self.state_of, names))
        text = ", ".join(f"{counts[state]} {state}" for state in STATES if counts[state] or state != NOT_RUN)
        retried = sum(self.state_of(name) == PASSED and self.specs[name]["failures"] > 0 for name in names)
        return text + (f" ({retried} passed only when repeated)" if retried else "")


def find_faults(names, ours, reference=None):
    """The specs that make the run fail: all that have not passed, unless the reference cluster has the same verdict."""
    def is_excused(name):
        return reference and ours.state_of(name) == reference.state_of(name) != NOT_RUN
    return [name for name in ours.pending(names) if not is_excused(name)]


def summarize(names, clusters):
    """clusters maps a label to its Results."""
    lines = [f"{label}: {state}: {name}\n    {results.specs[name]['reason']}" for label, results in clusters.items()
             for state in (NOT_RUNNABLE, FAILED) for name in names if results.state_of(name) == state]
    return "\n".join([*lines, *(f"{label}: {results.describe(names)}" for label, results in clusters.items())])
