# SPDX-License-Identifier: MIT
"""Runs specs of e2e.test against a cluster, in small batches: several at once, and then the serial ones."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import subprocess
import tempfile
import threading

from results import FAILED, NOT_RUNNABLE, PASSED
from testrig import commands

BATCH = 8
SERIAL = re.compile(r"\[(Serial|Disruptive)\]")
PULL_FAILURE = re.compile(r'(\S+) Failed to pull image "([^"]+)"')


def name_of(spec):
    return " ".join([*(spec["ContainerHierarchyTexts"] or []), spec["LeafNodeText"]])


def invoke(suite, focus, *options, log=None):
    """Returns the reports of the specs that have run."""
    with tempfile.TemporaryDirectory() as home:
        report = pathlib.Path(home, "report.json")
        commands.start(suite, f"--ginkgo.focus={focus}", f"--ginkgo.json-report={report}", "--ginkgo.no-color", "--ginkgo.silence-skips",
                       "--ginkgo.timeout=3h", "--provider=skeleton", *options, log=log or os.devnull, env={**os.environ, "KUBECACHEDIR": home}).wait()
        found = json.loads(report.read_text())[0]["SpecReports"] if report.exists() else []
    return [spec for spec in found if spec["LeafNodeType"] == "It" and (spec["State"] not in ("skipped", "pending") or spec.get("Failure"))]


def list_names(suite, focus):
    return sorted(name for name in map(name_of, invoke(suite, r"\[Conformance\]", "--ginkgo.dry-run")) if re.search(focus, name))


def judge(spec, pull_failures):
    """Returns the state and the reason. pull_failures maps a namespace to an image that cannot be had."""
    text = json.dumps(spec)
    for namespace, image in pull_failures.items():
        if re.search(rf'"{re.escape(namespace)}\\?"', text):
            return NOT_RUNNABLE, f"cannot pull {image}"
    if spec["State"] == "passed":
        return PASSED, ""
    return FAILED, " ".join(spec.get("Failure", {}).get("Message", spec["State"]).split())[:400]


@contextlib.contextmanager
def watch_pulls(kubectl, missing_images):
    """Yields a dictionary, which gains a namespace whenever a pod there cannot pull one of these images."""
    failures, watches, is_over = {}, [], threading.Event()

    def watch():
        while not is_over.wait(1 if watches else 0):  # the API server ends a watch after some time
            watches.append(commands.start(*kubectl, "get", "events", "-A", "--watch", "--field-selector=reason=Failed",
                                          r'-ojsonpath={.metadata.namespace} {.message}{"\n"}', stdout=subprocess.PIPE, text=True))
            for line in watches[-1].stdout:
                if (found := PULL_FAILURE.match(line)) and found[2] in missing_images:
                    failures[found[1]] = found[2]

    threading.Thread(target=watch, daemon=True).start()
    try:
        yield failures
    finally:
        is_over.set()
        for process in watches:
            commands.kill(process)


def split(names):
    """Neighbors take similar times, so each batch gets specs from everywhere."""
    count = -(-len(names) // BATCH)
    return sorted((names[first::count] for first in range(count)), key=lambda batch: not any("[Slow]" in name for name in batch))


def run_pending(plan, kubeconfig, results):
    """plan has the keys suite, kubectl, names, missing (images) and jobs."""
    logs, pending = results.path.parent / "logs", results.pending(plan["names"])
    logs.mkdir(parents=True, exist_ok=True)

    def run_batch(batch):
        focus = "|".join(re.sub(r"[][\\.+*?()|{}^$]", r"\\\g<0>", name) + "$" for name in batch)
        with tempfile.NamedTemporaryFile(dir=logs, prefix="", suffix=".log", delete=False) as log:
            found = invoke(plan["suite"], focus, f"--kubeconfig={kubeconfig}", f"--kubectl-path={plan['kubectl']}", log=log.name)
        verdicts = {name_of(spec): judge(spec, pull_failures) for spec in found if spec["State"] != "interrupted"}
        results.record({name: (state, reason and f"{reason} ({log.name})") for name, (state, reason) in verdicts.items()})
        print(f"{results.path.parent.name}: {results.describe(plan['names'])}", flush=True)
        if not found:
            raise SystemExit(f"conformance: e2e.test ran no spec:\n{commands.tail(log.name)}")

    with watch_pulls([plan["kubectl"], f"--kubeconfig={kubeconfig}"], plan["missing"]) as pull_failures:
        for is_serial, jobs in ((False, plan["jobs"]), (True, 1)):
            with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
                list(pool.map(run_batch, split([name for name in pending if bool(SERIAL.search(name)) == is_serial])))
