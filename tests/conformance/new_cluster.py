#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Creates a cluster in namespaces that have no route out, and runs the pending specs on it. Needs root.

usage: new_cluster.py DIRECTORY   Its name is promenade or kubeadm, and run.py has written plan.json there."""
import json
import pathlib
import re
import sys
import tempfile

import specs
from results import Results
from testrig import TOP, commands, namespace, wait, web, x509

sys.path.append(str(TOP / "tests/cluster"))
import box_cluster  # noqa: E402
import boxes  # noqa: E402

REGISTRY = "registry.k8s.io"


def start_registry(work, certificate, archives):
    (work / "registry.json").write_text(json.dumps({
        "version": "0.1", "log": {"level": "warn"}, "storage": {"filesystem": {"rootdirectory": f"{work}/registry"}},
        "http": {"addr": f"{boxes.SERVER}:443", "tls": {"certificate": certificate.crt, "key": certificate.key}}}))
    process = commands.start("docker-registry", "serve", work / "registry.json", log=work / "registry.log")
    wait.until(lambda: commands.tail(work / "registry.log"), lambda: web.listens(boxes.SERVER, 443), process=process)
    for name, path in archives.items():
        commands.run("skopeo", "copy", "--preserve-digests", "--dest-tls-verify=false", f"oci-archive:{path}", f"docker://{name.replace(REGISTRY, boxes.SERVER, 1)}",
                     env={"PATH": "/usr/bin", "TMPDIR": work})


def main():
    folder = pathlib.Path(sys.argv[1]).resolve()
    plan = json.loads((folder / "plan.json").read_text())
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory(prefix="conformance-", dir="/var/tmp") as path:
        work = pathlib.Path(path)
        commands.run("mount", "--mkdir", "-t", "tmpfs", "run", "/run/promenade")
        certificate = x509.create(work / "registry-host", names=f"DNS:{REGISTRY}")
        site = boxes.Site(work, {"/etc/ssl/certs/ca-certificates.crt": certificate.text()}, [REGISTRY])
        try:
            start_registry(work, certificate, plan["images"])
            network = None
            if folder.name == "kubeadm":
                with box_cluster.blank_boxes(site, "cp") as first:
                    box_cluster.by_promenade(site, first)
                    network = box_cluster.read_pod_network(first[0])
            with box_cluster.blank_boxes(site, *boxes.NUMBERS) as machines:
                admin = box_cluster.by_kubeadm(site, machines, network) if network else box_cluster.by_promenade(site, machines)
                print(f"{folder.name}: the cluster is ready", flush=True)
                # The endpoint's name resolves only on the machines.
                (work / "kubeconfig").write_text(re.sub(r"server: \S+", f"server: https://{boxes.address_of('cp')}:6443", admin.read_text()))
                specs.run_pending(plan, work / "kubeconfig", Results(folder))
        finally:
            site.stop()
            site.keep_logs(folder / "machines")


if __name__ == "__main__":
    main()
