# SPDX-License-Identifier: MIT
"""A running `serve` follows every file that the cluster file names, shows a refusal, and answers every typed line."""
import socket

from background import awaits_state, awaits_view, metrics, pod
from browser import Browser
from page import MARKUP, check_looks
from stage import DOCUMENT, LAB, WORK, Machine, Serve, has, pair, save, sh, until, write
from testrig import upstream

SERVED = "its roles are served"


def case_a_refused_file_is_on_the_page():
    server = upstream.start(WORK)
    write(*pair(), defaults=None)
    with Serve() as serve, Browser() as browser:
        browser.shows("0 of 2 machines")
        has(metrics(), r'refused{cause="mistake"} 0', "promenade_cluster_file_pending 0")
        write(*pair(), **{MARKUP: 1})
        browser.shows("The saved cluster file is not in effect", "#needs")
        browser.shows("<img src=x", "#refused")
        assert browser.value("document.title").startswith("(1) ")
        check_looks(browser, "refused")
        has(metrics(), r'refused{cause="mistake"} 1')
        kubelet = server.hold(r"cdn.*kubelet\.sha256")
        write(*pair(), defaults=None, version="1.34.3")
        browser.shows("0 of 1 files", "#waits")
        assert "not in effect" not in browser.text()
        server.absent = "kubelet"
        kubelet.set()
        browser.shows("Kubernetes has no release", "#needs")
        has(metrics(), r'refused{cause="download"} 1', r'refused{cause="mistake"} 0')
        DOCUMENT.unlink()
        browser.shows("No such file", "#needs")
        serve.takes(*pair())
        until(lambda: "not in effect" not in browser.text())


def case_a_version_that_is_kept_is_on_the_page():
    write(*pair())
    with Serve() as serve:
        (LAB / "cluster-exists").touch()
        serve.takes(*pair(), version="1.36.1")
        has(awaits_state("partlyRefused")["clusterFile"]["text"], "keep Kubernetes 1.34.2")
        serve.takes(*pair())
        awaits_state("inEffect")


def case_the_files_of_a_refused_cluster_file():
    """None of them is named by the file that is in effect."""
    write(*pair())
    with Serve() as serve:
        for name, keys, wrong, right in (
                ("rack.csv", {"inventory": "rack.csv"}, "name,mac\nw2,none\n", "name,mac\nw2,52:54:00:00:00:02\n"),
                ("more.yaml", {"manifests": [{"file": "more.yaml"}]}, "kind: [", "{apiVersion: v1, kind: Secret, metadata: {name: a}}"),
                ("word", {"registries": [{"host": "mirror.example", "username": "me", "passwordFile": "word"}]}, None, "secret\n"),
                ("kernel", {"serve": {"kernel": "kernel"}}, None, "a kernel of our own")):
            write(*pair(), **keys)
            serve.says(f"error: .*{name}")
            if wrong:
                save(wrong, WORK / name)
                serve.says("error: ")
            save(right, WORK / name)
            serve.says(SERVED)
            (WORK / name).unlink()
            serve.says(f"error: .*{name}")


def case_a_link_that_leads_to_an_older_file():
    sh("mkdir old new; echo name,mac >old/rack.csv; echo w2,52:54:00:00:00:02 >>old/rack.csv; echo name,mac >new/rack.csv; ln -s new current")
    write(*pair(), inventory="current/rack.csv", manifests=pod("mirror.example/a:1"))
    with Serve() as serve:
        sh("ln -s old next; mv -T next current")
        serve.says(SERVED)
        awaits_view(lambda found: len(found["machines"]) == 3)


def case_half_of_a_binary_is_not_served():
    (WORK / "kernel").write_text("first")
    write(*pair(), serve={"kernel": "kernel"})
    with Serve() as serve, open(WORK / "kernel", "w") as kernel:
        kernel.write("sec")
        kernel.flush()
        for _ in range(4):
            serve.settle()
            assert (LAB / "serve/www/vmlinuz").read_text() == "first"
        write(*pair(), Machine("w2", 22), serve={"kernel": "kernel"})
        serve.says("error: another program is still writing")
        kernel.write("ond")
        kernel.close()
        serve.says(SERVED)
        assert (LAB / "serve/www/vmlinuz").read_text() == "second"


def case_a_renewal_keeps_the_os_image_that_is_in_effect():
    sh("truncate -s 8M os.raw; echo 'start=1MiB, size=6MiB' | sfdisk -q --label gpt os.raw; mkdir -p os/usr/bin; mkfs.ext4 -q -d os -L root -E offset=1048576 os.raw 6M")
    first, worker = pair()
    write(first, worker, serve={"image": "os.raw", "runtime": False})
    with Serve() as serve, open(WORK / "os.raw", "w") as image:
        before = worker.role()["os"]
        image.write("the first bytes")
        image.flush()
        (LAB / "cluster-exists").touch()
        until(lambda: (first.role() or {}).get("cluster", {}).get("action") == "join")
        assert worker.role()["os"] == before
        image.close()
        serve.says("error: serve.image: ")
        assert awaits_state("refused")["clusterFile"]["cause"] == "mistake"


def case_a_port_that_is_in_use_is_refused():
    write(*pair())
    with Serve() as serve, socket.create_server(("", 8080)):
        write(*pair(), serve={"httpPort": 8080})
        has(awaits_state("refused")["clusterFile"]["text"], "port 8080 is in use")
        serve.takes(*pair(), serve={"httpPort": 8081})


def case_typed_words():
    first = pair()[0]
    write(first)
    with Serve() as serve:
        for word in ("status", "quit", "list all", "node-01", "adoption", "remove 1", "10.9.0.21", "help", "Help", "?"):
            serve.type(word)
            serve.says(r"CODE: .*\n  adopt NUMBER.*\n  erase all.*\n  help")
        serve.type("\nerase\nadopt")
        serve.says("type erase all.*\nnothing was adopted: type adopt NUMBER")
        assert "eight digits" not in serve.said() and serve.said().count("unknown command") == 7
        for code in ("1234 567", "cp 123", "1234 567O"):
            serve.type(code)
            serve.says("a code has eight digits")
        first.is_released(serve)
