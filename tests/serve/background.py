# SPDX-License-Identifier: MIT
"""Slow downloads, during which `serve` goes on answering. A download is slow for as long as the test holds it."""
import json
import os
import re

from architecture import Arm, install_package, start_upstream
from artifacts import ARTIFACTS, role_of
from page import password
from stage import DOCUMENT, LAB, WORK, Machine, Serve, has, pair, processes, promenade, save, until, write
from testrig import upstream

FETCHING = {"defaults": None, "archives": None}


def view():
    return json.loads(Machine("operator", 200).request("/rack/rack.json", headers=password())[1])


def metrics():
    return Machine("operator", 200).request("/rack/metrics", headers=password())[1].decode()


def awaits_view(condition):
    until(lambda: (LAB / "serve/page/rack/rack.json").exists())
    return until(lambda: (found := view()) and condition(found) and found, lambda: f"another view than {view()}")


def awaits_state(state):
    return awaits_view(lambda found: found["clusterFile"]["state"] == state)


def requests(server, pattern):
    return [url for _, url in server.asked if re.search(pattern, url)]


def pod(*images):
    containers = [{"name": f"c{number}", "image": image} for number, image in enumerate(images)]
    save(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "shop"}, "spec": {"containers": containers}}), WORK / "pod.yaml")
    return [{"file": "pod.yaml"}]


def images_of(name):
    return [source["url"].rpartition("/")[2] for source in role_of(name)["cluster"].get("archives", [])]


def case_everything_is_answered_during_a_download():
    server, (first, worker) = upstream.start(WORK), pair()
    write(first, worker, **FETCHING)
    with Serve() as serve:
        kubelet = server.hold(r"cdn.*v1\.34\.3.*kubelet$")
        write(first, worker, version="1.34.3", **FETCHING)
        serve.says("takes effect when its files are ready")
        found = awaits_view(lambda found: found.get("progress", {}).get("done") == 4)
        assert (found["progress"]["total"], found["clusterFile"]["state"], found["version"]) == (5, "pending", "1.34.2"), found
        assert found["progress"]["bytes"] > 0, "the images have come beside kubelet"
        has(metrics(), "promenade_cluster_file_pending 1")
        serve.says(r"4 of 5 files, [\d.]+ MiB written")
        until(lambda: worker.secret(".pem"))
        first.is_released(serve)
        assert first.role()["cluster"]["action"] == "bootstrap"
        (LAB / "cluster-exists").touch()
        until(lambda: first.role()["cluster"]["action"] == "join")
        assert first.role()["cluster"]["version"] == "1.34.2"
        kubelet.set()
        serve.says("its roles are served")
        assert (first.role()["cluster"]["version"], first.role()["cluster"]["action"]) == ("1.34.3", "join")
        assert "progress" not in awaits_state("inEffect") and serve.said().count("past its end of life") == 2


def case_an_edit_cancels_only_what_it_no_longer_needs():
    server, machines = upstream.start(WORK), pair()
    write(*machines, **FETCHING)
    with Serve() as serve:
        kubelet, _ = server.hold(r"cdn.*v1\.34\.3.*kubelet$"), server.hold(r"cdn.*other\.tgz$")
        write(*machines, version="1.34.3", serve={"sources": {"cni": "https://mirror.example/other.tgz"}}, **FETCHING)
        awaits_view(lambda found: found.get("progress", {}).get("done") == 4)
        until(lambda: len(list(ARTIFACTS.glob("unfinished/*"))) == 2)
        save("version: [")
        awaits_state("refused")
        write(*machines, Machine("w2", 22), version="1.34.3", **FETCHING)
        until(lambda: len(list(ARTIFACTS.glob("unfinished/*"))) == 1)
        kubelet.set()
        serve.says("its roles are served")
        assert role_of("w2")["cluster"]["version"] == "1.34.3" and not list(ARTIFACTS.glob("*other*"))
        assert len(requests(server, r"cdn.*v1\.34\.3.*kubelet$")) == len(requests(server, r"kube-proxy/manifests/v1\.34\.3")) == 1

        awaits_state("inEffect")
        server.hold(r"cdn.*v1\.34\.4.*kubelet$")
        write(*machines, version="1.34.4", **FETCHING)
        awaits_view(lambda found: found.get("progress", {}).get("done") == 4)
        serve.takes(*machines, version="1.34.3", **FETCHING)
        until(lambda: not (ARTIFACTS / "unfinished").exists())
        assert len(list(ARTIFACTS.glob("image-*v1.34.4.tar"))) == 4 and not (ARTIFACTS / "kubelet-v1.34.4").exists()


def case_a_cancelled_conversion_leaves_no_process():
    script = WORK / "bin/python3"
    script.parent.mkdir()
    script.write_text(f"#!/bin/sh\nsleep 1000 &\necho $! >{WORK}/sleeper\nwait\n")
    script.chmod(0o755)
    (WORK / "os.raw").write_bytes(bytes(8 << 20))
    write(*pair())
    with Serve(env={**os.environ, "PATH": f"{script.parent}:{os.environ['PATH']}"}) as serve:
        write(*pair(), serve={"image": "os.raw"})
        serve.says("converting")
        sleeper = int(until(lambda: (WORK / "sleeper").exists() and (WORK / "sleeper").read_text()))
        assert sleeper in processes()
        serve.takes(*pair())
        until(lambda: sleeper not in processes())


def case_a_new_site_is_shown_while_it_downloads():
    server, (first, worker) = upstream.start(WORK), pair()
    kubelet = server.hold("cdn.*kubelet$")
    write(first, **FETCHING)
    with Serve(first="see the progress at https") as serve:
        assert awaits_state("pending")["progress"]["total"] == 11 and first.role() is None and "serving" not in serve.said()
        save("version: [")
        awaits_state("refused")
        write(first, worker, **FETCHING)
        awaits_state("pending")
        kubelet.set()
        serve.says("the page is .*\nserving: ")
        assert worker.role() and len(requests(server, "cdn.*kubelet$")) == 1


def case_a_restart_serves_the_previous_roles_meanwhile():
    server, (first, worker) = upstream.start(WORK), pair()
    write(first, worker, **FETCHING)
    promenade("serve", "--write", DOCUMENT)
    (LAB / "cluster-exists").touch()
    kubelet = server.hold(r"cdn.*kubelet\.sha256")
    write({**first.entry, "match": {"serial": first.serial}}, worker, version="1.34.3", **FETCHING)
    serve = Serve(first="see the progress")
    until(lambda: worker.secret(".pem"))
    assert worker.role()["cluster"]["version"] == "1.34.2" and "version" not in awaits_state("pending")
    assert first.role() is None, "its last role would create a second cluster"
    assert not list(LAB.glob(f"serve/https/schema/**/{first.mac.replace(':', '-')}.yaml")) and list(LAB.glob("serve/https/schema/**/*.yaml"))
    server.absent = "kubelet"
    kubelet.set()
    serve.says("Kubernetes has no release 1.34.3")
    serve.ends(1)


def case_a_new_architecture_holds_nobody_up():
    install_package()
    server, (first, worker), newcomer = start_upstream(), pair(), Arm("w2", 22)
    write(first, worker, newcomer, **FETCHING)
    with Serve() as serve:
        kubelet = server.hold("cdn.*arm64/kubelet$")
        assert newcomer.role() is None
        until(lambda: requests(server, "cdn.*arm64/kubelet$"))
        until(lambda: worker.secret(".pem"))
        serve.takes(first, worker, newcomer, Machine("w3", 23), **FETCHING)
        assert newcomer.role() is None
        kubelet.set()
        assert newcomer.awaits_role()["arch"] == "arm64" and len(requests(server, "cdn.*arm64/kubelet$")) == 1


def case_an_image_of_an_add_on_follows_the_roles():
    server = upstream.start(WORK)
    slow = server.hold("slow/manifests")
    write(*pair(), **FETCHING, manifests=pod("mirror.example/slow:1", "cdn.example/quick:1"))
    with Serve() as serve:
        until(lambda: "image-cdn.example_quick_1.tar" in images_of("w1"))
        revisions = (LAB / "revisions.json").read_text()
        serve.takes(*pair(), **FETCHING, manifests=pod("mirror.example/slow:1", "cdn.example/quick:1"))
        assert awaits_view(lambda found: "progress" in found)["clusterFile"]["state"] == "inEffect"
        assert len(requests(server, "slow/manifests")) == 1
        slow.set()
        until(lambda: "image-mirror.example_slow_1.tar" in images_of("w1"))
        assert (LAB / "revisions.json").read_text() == revisions, "no machine reboots for it"


def case_nodes_without_a_router_wait_for_the_images():
    server = upstream.start(WORK)
    keys = {**FETCHING, "serve": {"dhcp": {"range": "10.9.0.100-10.9.0.150"}}}
    write(*pair(), **keys)
    with Serve("--watch", first="watching") as serve:
        slow = server.hold("slow/manifests")
        write(*pair(), **keys, manifests=pod("mirror.example/slow:1"))
        until(lambda: requests(server, "slow/manifests"))
        manifest = server.hold("more.yaml")
        server.files = {"more.yaml": WORK / "pod.yaml"}
        write(*pair(), **keys, manifests=[{"url": "https://cdn.example/more.yaml"}, {"file": "pod.yaml"}])
        serve.says("fetching https://cdn.example/more.yaml")
        manifest.set()
        slow.set()
        serve.says("its roles are served")
        assert "image-mirror.example_slow_1.tar" in images_of("w1") and serve.said().count("fetching mirror.example/slow") == 1


def case_a_broken_image_holds_no_other_back():
    server = upstream.start(WORK)
    server.faults = {f"broken/manifests|{'x' * number}y": (500, b"") for number in range(1, 20)}
    write(*pair(), **FETCHING, manifests=pod("mirror.example/broken:1", "mirror.example/sound:1"))
    has(promenade("serve", "--write", DOCUMENT), "pull mirror.example/broken:1 themselves")
    assert "image-mirror.example_sound_1.tar" in images_of("w1")


def case_an_attached_terminal_shows_progress_and_failure():
    server = upstream.start(WORK)
    write(*pair(), defaults=None)
    with Serve(), Serve(first="another process serves") as attached:
        kubelet = server.hold(r"cdn.*kubelet\.sha256")
        write(*pair(), defaults=None, version="1.34.3")
        attached.says("0 of 1 files")
        server.absent = "kubelet"
        kubelet.set()
        attached.says("error: Kubernetes has no release 1.34.3")


def case_a_registry_that_limits_its_rate_is_left_alone():
    """The real skopeo repeats such a request for half a minute, so a script answers in its place."""
    upstream.start(WORK)
    script, log = WORK / "bin/skopeo", WORK / "limited"
    script.parent.mkdir()
    script.write_text(f"""#!/bin/sh
        case "$*" in *mirror.example*) cut -d ' ' -f 1 /proc/uptime >>{log}
            [ -e {WORK}/lifted ] || {{ echo 'level=fatal msg="toomanyrequests: slow down"'; exit 1; }}; esac
        exec /usr/bin/skopeo "$@"\n""")
    script.chmod(0o755)
    env = {**os.environ, "PATH": f"{script.parent}:{os.environ['PATH']}"}
    keys = {**FETCHING, "manifests": pod("mirror.example/a:1", "mirror.example/b:1", "cdn.example/c:1")}
    write(*pair(), **keys)
    has(promenade("serve", "--write", DOCUMENT, env=env), "pull mirror.example/a:1 themselves: .*toomanyrequests", "pull mirror.example/b:1 themselves")
    assert len(log.read_text().split()) == 1 and "image-cdn.example_c_1.tar" in images_of("w1")
    with Serve(env=env) as serve:
        serve.says("b:1 themselves")
        serve.takes(*pair(), Machine("w2", 22), **keys)
        serve.settle()
        (WORK / "lifted").touch()
        until(lambda: sum("mirror.example" in name for name in images_of("w2")) == 2)
    _, refused, again, *_ = map(float, log.read_text().split())
    assert again - refused > 14, "neither the other image nor a save ends the back-off"
