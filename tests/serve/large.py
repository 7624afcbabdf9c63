# SPDX-License-Identifier: MIT
"""What a large site needs: mirrors, a checkpoint of the log, an idle server that writes nothing, and a watch of the Nodes."""
import collections
import hashlib
import json
import pathlib
import re
import time

import yaml
from architecture import EVERYTHING
from page import History, password, serve_nodes, view_of
from stage import DOCUMENT, HOST, LAB, TOP, WORK, Machine, Serve, has, pair, promenade, sh, tree, until, write
from testrig import nginx, os_tree, upstream

LOG, CHECKPOINT, VIEW = LAB / "serve/machines.jsonl", LAB / "serve/checkpoint.jsonl", LAB / "serve/page/rack/rack.json"


def start_mirror(address, origin=HOST):
    """The cache of the manual."""
    config = re.search(r"```nginx\n(.*?)```", (TOP / "agent/doc/how-to/large-sites.md").read_text(), re.S)[1]
    folder = WORK / f"mirror-{address}"
    return nginx.start(folder, config.replace("/var/cache/promenade", f"{folder}/cache").replace("192.0.2.1:", f"{origin}:")
                       .replace("listen ", f"listen {address}:"))


def rack_of(count):
    return [pair()[0], *(Machine(f"node-{number:02}", 20 + number) for number in range(1, count))]


def role_of(machine):
    return yaml.safe_load((LAB / f"roles/{machine.name}.yaml").read_text())


def view():
    return json.loads(until(lambda: VIEW.exists() and VIEW.read_text()))


def case_machines_spread_over_mirrors_and_fail_over():
    upstream.start(WORK)
    machines, mirrors = rack_of(13), ["http://10.9.0.2:8480", "http://10.9.0.3:8480/", "http://10.9.0.4:8480"]
    write(*machines, **EVERYTHING)
    with Serve() as serve:
        revisions = (LAB / "revisions.json").read_text()
        serve.takes(*machines, **{**EVERYTHING, "serve": {"nodeOS": True, "mirrors": mirrors}})
        assert (LAB / "revisions.json").read_text() == revisions, "no machine needs a reboot"
        firsts = collections.Counter(role_of(one)["os"]["install"]["image"]["url"][0] for one in machines[1:])
        assert list(firsts.values()) == [4, 4, 4], firsts
        role = role_of(machines[1])
        assert str(role).count(f"{HOST}:8480/artifacts") == str(role).count("10.9.0.3:8480/artifacts") > 10
        kubelet, = role["artifacts"]
        assert HOST in kubelet["url"][3]
        last = start_mirror(kubelet["url"][2].split(":")[1][2:])
        (WORK / "role.json").write_text(json.dumps({"apiVersion": "promenade/v1", "kind": "Role", "name": "one", "artifacts": [kubelet],
                                                    "checks": {"nic": {"broadcom": "ignore"}}, "node": {"swap": "keep"}}))
        for name, requests in (("miss", 1), ("hit", 1), ("origin", 2)):
            if name == "origin":
                last.kill()
            os_tree.write(WORK / name, os_tree.DEBIAN)
            promenade("apply", "--root", WORK / name, WORK / "role.json")
            assert (WORK / name / "usr/local/bin/kubelet").exists() and LOG.read_text().count("/artifacts/kubelet") == requests, name
    write(*machines, serve={"mirrors": ["http://a/?b"]})
    has(promenade("validate", DOCUMENT, status=2), "serve.mirrors: .*query")


def case_a_restart_continues_from_the_checkpoint():
    def restart(is_light):
        VIEW.unlink()
        with Serve() as serve:
            found = view()
            read_bytes = int(pathlib.Path(f"/proc/{serve.process.pid}/io").read_text().split()[1])
        assert (read_bytes < 16 << 20) == is_light and read_bytes < 80 << 20, read_bytes
        return [found[key] for key in ("machines", "strangers", "nics")]

    machines, history = rack_of(6), History()
    write(*machines)
    promenade("serve", "--write", DOCUMENT)
    for number, fate in enumerate(("ready", "nic", "root", "silent", "working", "waiting")):
        history.boot(machines[number], number, fate)
    history.save()
    LOG.write_text(LOG.read_text() + ("x" * 4095 + "\n") * 4200)
    with Serve() as serve:
        until(CHECKPOINT.exists)
        machines[4].tells("cluster", "after the checkpoint")
        serve.settle()
    expected = restart(True)
    assert "after the checkpoint" in str(expected) and "NIC-TX-HANG" in str(expected)
    CHECKPOINT.write_bytes(CHECKPOINT.read_bytes()[:-99])
    assert restart(False) == expected
    whole = LOG.read_bytes()
    LOG.write_text("")
    assert restart(True) == expected, "after a rotation"
    CHECKPOINT.unlink()
    with LOG.open("wb") as log:
        log.seek(1 << 30)
        log.write(b"\n" + whole)
    assert restart(False) == expected, "with the long log of an earlier release"


def case_a_checkpoint_keeps_a_request_for_keys_and_no_old_stranger():
    first, history = pair()[0], History()
    write(first)
    promenade("serve", "--write", DOCUMENT)
    for number, age_s in ((31, 2 * 86400), (32, 60)):
        history.add(Machine("stranger", number), time.time() - age_s, "/roles/mac/absent.yaml", status=404)
    history.save()
    with Serve() as serve:
        assert len(view()["strangers"]) == 2
        assert first.secret(".json") is None
        serve.says("asks for the")
        with LOG.open("a") as log:
            log.write(("x" * 4095 + "\n") * 4200)
        until(CHECKPOINT.exists)
    VIEW.unlink()
    with Serve() as serve:
        assert len(view()["strangers"]) == 1
        serve.type(first.code())
        serve.says(f"cp: sealed to the key {first.code()}")


def case_an_idle_server_writes_nothing():
    def without_logs():
        """They get this test's requests, and those of the DHCP probe at the start."""
        return {path: status for path, status in tree().items() if path.suffix not in (".log", ".jsonl")}

    machines = rack_of(3)
    write(*machines)
    with Serve() as serve:
        serve.says("0 of 3")
        began = view()["now"]
        until(lambda: view()["now"] >= began + 2)
        before = without_logs()
        until(lambda: json.loads(machines[0].request("/rack/rack.json", headers=password())[1])["now"] >= began + 4)
        assert without_logs() == before
    assert not VIEW.is_symlink() and view()["machines"] and not list(pathlib.Path("/run").glob("promenade-page-*"))


def case_nodes_are_watched_between_lists():
    machines = rack_of(40)
    write(*machines)
    with Serve():
        server = serve_nodes({one.name: True for one in machines})
        until(lambda: view()["counts"]["ready"] == 40)
        for kind, text in (("MODIFIED", "NotReady (Test)"), ("DELETED", "Never seen")):
            until(lambda kind=kind, text=text: server.report(kind, "node-07", False) or view_of("node-07")["text"] == text, text)


def case_an_image_is_converted_as_its_lock_expects():
    """The site of an earlier release was restored without its large files."""
    sh("truncate -s 20M raw; echo ,6M | sfdisk -q --label gpt raw; mkdir -p os/usr/bin; touch os/usr/bin/containerd;"
       "mkfs.ext4 -q -d os -L root -E offset=1048576 raw 6M; zstd -q -9 --zstd=wlog=22 -T0 raw")
    raw, packed = (hashlib.sha256((WORK / name).read_bytes()).hexdigest() for name in ("raw", "raw.zst"))
    os_tree.write(LAB, {"artifacts/SHA256SUMS": f"{packed}  os-{raw[:16]}.raw.zst\n"})
    write(*pair(), serve={"image": "raw"})
    promenade("serve", "--write", DOCUMENT)
    assert role_of(pair()[1])["os"]["install"]["image"]["sha256"] == packed
