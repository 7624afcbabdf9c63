#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`make conformance`: runs the [Conformance] specs of Kubernetes' e2e.test. tests/README.md describes its variables."""
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import parts
import specs
from results import Results, find_faults, summarize
from testrig import TOP

OUT = pathlib.Path(os.environ.get("CONFORMANCE_DIR") or TOP / "build/conformance").expanduser().resolve()
INSTALLERS = ("promenade", "kubeadm")


def setting(name, default=""):
    return os.environ.get(name) or default


def is_on(name):
    if setting(name, "0") not in ("0", "1"):
        raise parts.Unavailable(f"{name} must be 0 or 1")
    return setting(name) == "1"


def digest_of(path):
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def make_plan(version, kubectl):
    try:
        re.compile(setting("FOCUS"))
    except re.error as error:
        raise parts.Unavailable(f"FOCUS is not a regular expression: {error}") from error
    if not re.fullmatch(r"[1-9]\d?", jobs := setting("PARALLEL", "6")):
        raise parts.Unavailable("PARALLEL must be a number from 1 to 99")
    suite, is_released = parts.find_suite(version, is_on("OFFLINE"))
    if not (names := specs.list_names(suite, setting("FOCUS"))):
        raise parts.Unavailable(f"no conformance spec of {suite} matches FOCUS='{setting('FOCUS')}'")
    print(f"conformance: {len(names)} specs of e2e.test, {'as released' if is_released else 'built from source'}", flush=True)
    return {"suite": str(suite), "is_released": is_released, "kubectl": str(kubectl), "names": names, "jobs": int(jobs), "missing": parts.list_images(suite)}


def open_results(label, plan, subject):
    """Verdicts are kept only for the same suite and the same subject, which is a cluster or an installer."""
    folder, identity = OUT / label, [digest_of(plan["suite"]), subject]
    if any(folder.glob("*")) and not (folder / "results.json").exists():
        raise parts.Unavailable(f"{folder} is not from this command: choose another CONFORMANCE_DIR")
    try:
        results = Results(folder)
    except ValueError as error:
        raise parts.Unavailable(f"{folder}/results.json is damaged; delete that directory to start again: {error}") from error
    is_same = results.identity in (None, identity)
    if is_on("RESUME") and not is_same:
        raise parts.Unavailable(f"the results in {folder} are from another build or cluster: run without RESUME=1")
    if not is_on("RESUME"):
        results.forget(plan["names"] if is_same else list(results.specs))
    results.identity = identity
    results.record({})
    (OUT / "summary.txt").unlink(missing_ok=True)
    return results


def run_on_new_cluster(label):
    with subprocess.Popen([sys.executable, pathlib.Path(__file__).with_name("new_cluster.py"), OUT / label]) as process:
        try:
            process.wait()
        finally:
            process.wait()  # after Ctrl-C, until it has removed the machines
    if process.returncode:
        raise parts.Unavailable(f"the run on the {label} cluster has failed; see {OUT / label}, and continue with RESUME=1")


def test_existing(kubeconfig):
    def ask(*words):
        done = subprocess.run([kubectl, f"--kubeconfig={kubeconfig}", "--request-timeout=20s", *words], capture_output=True, text=True, check=False)
        if done.returncode:
            raise parts.Unavailable(f"kubectl {' '.join(words)}: {done.stderr.strip()}")
        return done.stdout

    if not kubeconfig.is_file():
        raise parts.Unavailable(f"KUBECONFIG must name one file, which '{kubeconfig}' is not")
    if not (kubectl := shutil.which("kubectl", path=f"{kubeconfig.parent}:{os.environ['PATH']}")):
        raise parts.Unavailable("kubectl is neither beside KUBECONFIG nor in PATH")
    version, server = json.loads(ask("get", "--raw", "/version"))["gitVersion"], ask("config", "view", "--minify", "-ojsonpath={..server}")
    ask("get", "events", "-A", "--field-selector=reason=Failed", "-oname")  # without them, a missing image would go unnoticed
    print(f"conformance: testing {server}, Kubernetes {version}. Some specs fill the nodes or evict their pods.", flush=True)
    # KUBECONFIG is often exported for daily work.
    if sys.stdin.isatty() and input("Type yes to continue: ").strip() != "yes":
        raise parts.Unavailable("canceled; unset KUBECONFIG to test a new cluster")
    plan = make_plan(version, kubectl)
    results = open_results("existing", plan, ask("get", "namespace", "kube-system", "-ojsonpath={.metadata.uid}") + f" {version}")
    specs.run_pending(plan, kubeconfig, results)
    return plan["names"], {"existing": results}


def test_new():
    labels = setting("CLUSTERS", " ".join(INSTALLERS)).split()
    if not labels or not set(labels) <= set(INSTALLERS):
        raise parts.Unavailable(f"CLUSTERS must list some of: {' '.join(INSTALLERS)}")
    if os.geteuid():
        raise parts.Unavailable("creating a cluster needs root")
    programs = parts.images.lab.binaries()
    version = parts.images.kubeadm_version(programs)
    # A release candidate is built with the number of the release that it becomes.
    plan = make_plan(parts.built_version() if parts.built_version().startswith(f"{version}-") else version, programs / "kubectl")
    plan["images"] = parts.find_images(pathlib.Path(plan["suite"]), plan["is_released"])
    plan["missing"] = [name for name in plan["missing"] if name not in plan["images"]]
    subjects = {"promenade": TOP / "build/promenade", "kubeadm": programs / "kubeadm"}
    chosen = {label: open_results(label, plan, digest_of(subjects[label])) for label in INSTALLERS if label in labels}
    for label, results in chosen.items():
        (OUT / label / "plan.json").write_text(json.dumps(plan))
        if results.pending(plan["names"]):
            print(f"{label}: creating a cluster", flush=True)
            run_on_new_cluster(label)
    return plan["names"], {label: Results(OUT / label) for label in chosen}


def main():
    names, clusters = test_existing(pathlib.Path(setting("KUBECONFIG")).expanduser().absolute()) if setting("KUBECONFIG") else test_new()
    faults = find_faults(names, *clusters.values())
    text = summarize(names, clusters)
    if setting("FOCUS"):
        text = f"Only the specs that match '{setting('FOCUS')}':\n{text}"
    if len(clusters) > 1:
        text += "".join(f"\nonly with Promenade: {name}" for name in faults) or "\nNo spec fails only with Promenade."
    (OUT / "summary.txt").write_text(text + "\n")
    print(text)
    return bool(faults)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except parts.Unavailable as reason:
        sys.exit(f"conformance: {reason}")
    except KeyboardInterrupt:
        sys.exit("conformance: interrupted; continue with RESUME=1")
