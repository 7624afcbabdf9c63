# SPDX-License-Identifier: MIT
"""arm64 and x86-64 machines in one site."""
import hashlib
import json
import pathlib
import signal
import tarfile

import yaml
from stage import DOCUMENT, INITRAMFS, LAB, TOP, WORK, Machine, Serve, has, pair, promenade, sh, until, write
from testrig import os_tree, upstream

EVERYTHING = {"defaults": None, "archives": None, "serve": {"nodeOS": True}}
STOCK = ("promenade", "vmlinuz", "initramfs.cpio.zst", "node-os.raw.zst", "loaders/ipxe-arm64.efi")


class X86(Machine):
    agent = "promenade/1"

    def request(self, path, body=None, port=8443, headers=None):
        return super().request(path, body, port, {"User-Agent": self.agent, **(headers or {})})


class Arm(X86):
    agent = "promenade/1 (aarch64)"


def install_package(names=STOCK):
    os_tree.write(pathlib.Path("/run/lib/promenade/arm64"), {name: f"arm64 {name}" for name in names})


def start_upstream():
    server = upstream.start(WORK)
    config = upstream.CONFIG.replace(b"amd64", b"arm64")
    server.blobs[upstream.digest(config)] = config
    server.manifest = server.index(amd64=upstream.MANIFEST, arm64=json.dumps(
        {**json.loads(upstream.MANIFEST), "config": upstream.describe("config.v1+json", config)}).encode())
    return server


def downloads(role):
    sources = [*role["artifacts"], *role["cni"]["plugins"], *role["cluster"]["archives"], *role["node"]["runtime"].values(), role["os"]["install"]["image"]]
    return [LAB / "artifacts" / source["url"].rpartition("/")[2] for source in sources]


def case_the_architecture_is_learned():
    install_package()
    server, first, worker = start_upstream(), pair()[0], Arm("w.1", 21)
    write(first, worker, **EVERYTHING)
    with Serve():
        before = first.role()
        assert not [url for _, url in server.asked if "arm64" in url] and not list(LAB.glob("artifacts/*arm64*"))
        assert worker.request("/arm64/initramfs.cpio.zst", port=8480)[1].startswith(b"arm64 initramfs")
        assert worker.request("/initramfs.cpio.zst", port=8480)[1].startswith(INITRAMFS)
        role = worker.awaits_role()
        assert role["arch"] == "arm64" and first.role() == before and "arch" not in before
        assert set(downloads(role)) == set(LAB.glob("artifacts/*arm64*")), "it gets only arm64 files, and no others were fetched"
        assert downloads(role)[-1].read_text() == "arm64 node-os.raw.zst"
        with tarfile.open(downloads(role)[2]) as image:
            assert any(b'"arm64"' in image.extractfile(one).read() for one in image if one.isfile())
        assert any(url.endswith("/linux/arm64/kubelet") for _, url in server.asked)
        assert b"CERTIFICATE" in (LAB / "serve/www/arm64/initramfs.cpio.zst").read_bytes() and "ttyS0" not in (LAB / "serve/www/arm64/cmdline").read_text()
    with Serve():
        assert worker.role() == role


def case_a_rack_of_arm64_machines():
    install_package()
    server = start_upstream()
    write(*pair(), **{**EVERYTHING, "defaults": {"arch": "aarch64"}})
    with Serve():
        assert X86("w1", 21).role()["arch"] == Arm("w1", 21).role()["arch"] == "arm64"
    assert {url.rpartition("/")[2] for _, url in server.asked if "amd64" in url} == {"kubectl", "kubectl.sha256"}
    has((LAB / "kubectl").read_text(), "artifacts/kubectl-v")


def case_a_forged_request_takes_no_role_away():
    install_package()
    worker = X86("w1", 21)
    write(*pair())
    with Serve() as serve:
        before = worker.role()
        serve.settle()
        assert Arm("w1", 21).awaits_role()["arch"] == "arm64"
        assert worker.role() == before == yaml.safe_load((LAB / "roles/w1.yaml").read_text())


def case_a_node_from_before_the_package_keeps_its_role():
    worker = X86("w1", 21)
    write(*pair())
    with Serve():
        before = worker.role()
        until(lambda: worker.secret(".pem"))
        install_package()
        Arm("w1", 21).awaits_role()
        assert worker.role() == before


def case_an_add_on_needs_no_reboot():
    install_package()
    start_upstream()
    machines, revisions = (pair()[0], Arm("w1", 21, arch="arm64")), []
    for tag in "12":
        (WORK / "pod.yaml").write_text(f"{{apiVersion: v1, kind: Pod, metadata: {{name: a}}, spec: {{containers: [{{image: 'mirror.example/a:{tag}'}}]}}}}")
        write(*machines, **EVERYTHING, manifests=[{"file": "pod.yaml"}])
        promenade("serve", "--write", DOCUMENT)
        has((LAB / "roles/w1.yaml").read_text(), f"arm64-image-mirror.example_a_{tag}")
        revisions.append((LAB / "revisions.json").read_text())
    assert revisions[0] == revisions[1]


def case_a_failure_affects_only_the_new_machine():
    server, first, worker = start_upstream(), pair()[0], Arm("w1", 21)
    server.manifest = upstream.MANIFEST
    write(first, worker, **EVERYTHING)
    with Serve() as serve:
        assert worker.role() is None
        serve.says("need the package promenade-arm64")
        install_package(STOCK[:-1])  # a new boot loader would restart the servers
        assert worker.role() is None
        serve.says("new arm64 machines get no role: .*pause.* is not built for arm64")
        serve.takes(first, worker, X86("w2", 22), **EVERYTHING)
        assert X86("w2", 22).role() and worker.role() is None


def case_one_bad_machine_blocks_no_other():
    install_package()
    start_upstream()
    bad, good = Arm("w1", 21), [Arm(f"w{number}", 20 + number) for number in (2, 3)]
    for one in good:
        one.entry["cni"] = {"plugins": []}
    write(pair()[0], bad, *good, defaults=None, serve={"sources": {"cni": "https://mirror.example/cni.tgz"}})
    with Serve() as serve:
        serve.process.send_signal(signal.SIGSTOP)  # so that it sees all three requests in one turn
        assert [one.role() for one in (bad, *good)] == [None] * 3
        serve.process.send_signal(signal.SIGCONT)
        serve.says("get no role: .*'cni.tgz' is taken to be for x86-64")
        assert [one.awaits_role()["arch"] for one in good] == ["arm64"] * 2 and bad.role() is None


def case_a_request_during_the_replay_counts():
    install_package()
    worker = Arm("w1", 21)
    write(pair()[0], worker)
    with Serve() as serve:
        serve.settle()
    log = LAB / "serve/machines.jsonl"
    log.write_bytes(log.read_bytes() * 3000)
    with Serve() as serve:
        serve.process.send_signal(signal.SIGSTOP)  # while it reads the old lines
        worker.role()
        serve.process.send_signal(signal.SIGCONT)
        serve.says("w1 needs a role for arm64")


def case_new_hardware_drops_the_old_architecture():
    install_package()
    old, new = X86("w1", 21), Arm("w1", 22)
    write(pair()[0], old)
    with Serve() as serve:
        old.role()
        until(lambda: old.secret(".pem"))
        serve.takes(pair()[0], new)
        assert new.awaits_role() == yaml.safe_load((LAB / "roles/w1.yaml").read_text())


def case_own_sources():
    install_package()
    machines = pair()[0], Arm("w1", 21, arch="arm64")
    server = start_upstream()
    for url, status, pattern in (("x86_64/cni-amd64.tgz?key=amd64", 0, "fetching"), ("cni.tgz", 2, "serve.sources: 'cni.tgz' is taken to be for x86-64")):
        server.files = {r"\.sha256\?": WORK / "digest"}
        (WORK / "digest").write_text(upstream.digest(upstream.LAYER))
        write(*machines, defaults=None, serve={"sources": {"cni": f"https://mirror.example/{url}"}})
        has(promenade("serve", "--write", DOCUMENT, status=status), pattern)
    assert "mirror.example/aarch64/cni-arm64.tgz?key=amd64" in [url for _, url in server.asked]


def case_files_that_cannot_work():
    (WORK / "Image").write_bytes(b"MZ".ljust(0x3c) + b"\x40\0\0\0PE\0\0\x64\xaa")
    write(*pair(), serve={"kernel": "Image"})
    has(promenade("serve", "--write", DOCUMENT, status=2), "is for arm64, and would be served to x86-64")
    write(*pair(), groups={"pool": {"instances": {}, "arch": "arm64"}})
    has(promenade("user-data", DOCUMENT, "pool", status=1), "install the package promenade-arm64")


def case_a_cloud_group_has_both():
    install_package()
    sh(f"cp -r {TOP}/cloud-init {TOP}/initramfs/architectures.py /run/lib/promenade")
    write(pair()[0], groups={"pool": {"instances": {}}}, serve={"runtime": False})
    digest = hashlib.sha256(b"arm64 promenade").hexdigest()
    has(promenade("user-data", DOCUMENT, "pool"), rf"{digest} http\S+/agent/{digest} aarch64")
    with Serve():
        for instance, arch in ((Arm("a", 31), "arm64"), (X86("b", 32), None)) * 2:
            until(lambda instance=instance: instance.request("/roles/cloud/pool.yaml")[0] == 200)
            assert yaml.safe_load(instance.request("/roles/cloud/pool.yaml")[1]).get("arch") == arch
        assert instance.request(f"/agent/{digest}", port=8480)[1] == b"arm64 promenade"
