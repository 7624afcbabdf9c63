# SPDX-License-Identifier: MIT
"""The first machine's address, sealing, and a document that changes."""
import base64
import json
import os
import re
import shutil
import subprocess

from stage import AGENT, DOCUMENT, LAB, WORK, Machine, Serve, has, pair, promenade, save, sh, tree, until, write
from testrig import x509


def endpoint_of(machine):
    return machine.awaits_role()["cluster"]["endpoint"]


def impostor_of(machine):
    impostor = Machine(machine.name, int(machine.address.split(".")[3]))
    impostor.address = "10.9.0.66"
    return impostor


def make_cluster(serve, first):
    first.awaits_role()
    first.is_released(serve)
    assert first.secret(".json")
    serve.says(f"the cluster's API is at {first.address} for good")


def case_address_is_learned():
    first, worker = Machine("cp", 11), Machine("w1", 21)
    impostor = impostor_of(first)
    write(first, worker)
    with Serve() as serve:
        assert worker.role() is None
        serve.says("w1 .* waiting for cp to bootstrap the cluster")
        assert endpoint_of(impostor) == "https://10.9.0.66:6443"
        by_mac = "/roles/mac/52-54-00-ab-00-0b.yaml"
        assert impostor.request(by_mac)[0] == 200 and first.request(by_mac)[0] == 404, "a role for another address"
        assert endpoint_of(first) == "https://10.9.0.11:6443"
        until(lambda: endpoint_of(worker) == "https://10.9.0.11:6443")
        assert worker.request("/for/10.9.0.11/roles/mac/52-54-00-ab-00-0b.yaml")[0] == 404
        assert impostor.secret(".json") is None
        first.is_released(serve)
        impostor.role()  # between the release and the proof
        assert impostor.secret(".json")
        serve.settle()
        assert "for good" not in serve.said() and first.secret(".json")
        serve.says("the cluster's API is at 10.9.0.11 for good: reserve")
        impostor.role()
        serve.says("warning: cp asks from 10.9.0.66, but the cluster's API is at 10.9.0.11")
    with Serve() as serve:
        assert endpoint_of(impostor) == endpoint_of(worker) == "https://10.9.0.11:6443"
        assert "server: https://10.9.0.11:6443" in (LAB / "admin.conf").read_text().replace('"', "")


def case_another_address_before_the_proof():
    """The machine was switched off before it got its keys, and comes back with another lease."""
    first = Machine("cp", 11)
    write(first)
    with Serve() as serve:
        first.awaits_role()
        first.is_released(serve)
        first.address = "10.9.0.12"
        assert first.awaits_role()["cluster"]["advertiseAddress"] == "10.9.0.12" and first.secret(".json")
        serve.says("the cluster's API is at 10.9.0.12 for good")


def case_no_second_cluster():
    first, worker = Machine("cp", 11), Machine("w1", 21)
    write(first, worker)
    with Serve() as serve:
        make_cluster(serve, first)
        serve.settle()
        roles = tree(LAB / "serve/https/roles")
        serve.takes(worker, first)
        for machines, keys in (([worker], {}), ([first, worker], {"version": None, "archives": None}),
                               ([first, Machine("w1", 21, role="control-plane", bootstrap=True)], {})):
            write(*machines, **keys)
            serve.says("error: cp has made the cluster .* The previous version is still served")
        assert tree(LAB / "serve/https/roles") == roles
    write(worker)
    has(promenade("serve", DOCUMENT, status=2), "cp has made the cluster")
    write(first, worker)
    (LAB / "pki").rename(WORK / "pki")
    has(promenade("serve", DOCUMENT, status=1), "pki' is gone")
    assert not (LAB / "pki").exists()


def case_another_first_machine():
    """Before the release the order may change. Neither machine keeps the secret of its former part."""
    one, two = Machine("one", 11), Machine("two", 12)
    write(one, two)
    with Serve() as serve:
        one.awaits_role()
        until(lambda: two.secret(".pem"))
        serve.takes(two, one)
        serve.takes(one, two)
        assert one.awaits_role()["cluster"]["action"] == "bootstrap", "a worker's credential makes no cluster"
        serve.takes(two, one)
        assert endpoint_of(two) == endpoint_of(one) == "https://10.9.0.12:6443"
        until(lambda: one.secret(".pem"))
        assert one.secret(".json") is None
        make_cluster(serve, two)
        assert sorted(os.listdir(LAB / "serve/https/sealed")) == ["one.pem", "two.json"]


def case_new_cas_before_the_cluster_is_made():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    shutil.rmtree(LAB / "pki")
    promenade("serve", "--write", DOCUMENT)
    ca = (LAB / "pki/ca.crt").read_bytes()
    assert base64.b64decode(json.loads((LAB / "credentials/cp.json").read_text())["data"]["ca.crt"]) == ca
    assert ca in (LAB / "credentials/w1.pem").read_bytes()


def case_sealing():
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        assert worker.secret(".pem") is None
        serve.says(f"w1: sealed to the key {worker.code()}")
        sealed, worker.key = worker.secret(".pem"), x509.new_public_point()
        assert worker.secret(".pem") == sealed and b"BEGIN" not in sealed
        serve.says("w1: REFUSED a second key")
        assert first.secret(".json") is None
        serve.says("cp .* asks for the cluster's keys: type the code")
        assert first.code() not in serve.said()
        serve.type("0000 0000")
        serve.says("REFUSED the code 0000 0000")
        first.tells("cluster", "waits")
        with Serve(first="another process serves") as second:
            second.says("cp .* asks for the cluster's keys: type the code")
            has(promenade("serve", "--write", DOCUMENT, status=3), "end that first")
            second.type(first.code())
            second.says("cp: sealed to the key")
        serve.says("cp .* cluster: waits")  # though it has not asked again
        assert first.secret(".json")
        serve.takes(first)
        assert worker.secret(".pem") is None and os.listdir(LAB / "credentials") == ["cp.json"]
        (LAB / "released/w1").unlink()
        worker.secret(".pem")
        serve.settle()
        assert not (LAB / "released/w1").exists(), "sealed for a machine that is no longer in the document"
        second = Serve(first="another process serves")
    second.says("the process that served .* has ended")
    second.ends(1)


def case_the_agent_opens_what_is_sealed():
    """It takes its role from the server, reports there, and gets as far as the API server, which is not there."""
    mac = re.search("mac=(.*)", promenade("facts"))[1]
    node = {"swap": "keep", "installAgent": False, "pinAddress": False, "engine": {"name": "none"}}
    write(pair()[0], {"name": "w1", "match": {"mac": mac}, "node": node}, timeouts={"api": 600})
    sh(f"mkdir -p root/etc root/usr/bin root/usr/lib/systemd/system root/lib/modules/{os.uname().release}; cd root\n"
       f"touch usr/bin/kubelet lib/modules/{os.uname().release}/modules.dep; echo ID=debian >etc/os-release")
    with Serve() as serve, (WORK / "console").open("w") as console:
        agent = subprocess.Popen([AGENT, "apply", "--ca", LAB / "policy/ca/serve.pem", "--root", "root",
                                  f"https://10.9.0.1:8443/roles/mac/{mac.replace(':', '-')}.yaml"], stdout=console, stderr=console)
        said = (WORK / "console").read_text
        until(lambda: re.search("https://10.9.0.11:6443.*(refused|no connection)", said()) or agent.poll(), said)
        assert agent.poll() is None, said()
        serve.says("w1: sealed to the key " + re.search(r"is (\d{4} \d{4})", said())[1])
        serve.says("w1 .* cluster: ")
        agent.kill()


def case_credentials_are_renewed():
    """When less than half of its time is left, and for the machine's key."""
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        sealed = until(lambda: worker.secret(".pem"))
        path = LAB / "credentials/w1.pem"
        sh(f"openssl x509 -in {path} -checkend 80000")
        serve.takes(first, worker, validity={"credentialHours": 1})
        assert worker.secret(".pem") == sealed
        serve.takes(first, worker, validity={"credentialHours": 72})
        sh(f"openssl x509 -in {path} -checkend 250000")
        until(lambda: worker.secret(".pem") != sealed)


def case_document_changes_while_it_runs():
    first, worker = pair()
    write(first)
    with Serve() as serve:
        assert worker.role() is None
        serve.says("is not in the cluster file")
        pids = sh(f"cat {LAB}/serve/*.pid")
        serve.takes(first, worker)
        assert worker.role()["name"] == "w1"
        served = tree(LAB / "serve/https/roles")
        for text, words in (("", "error: "), ("machines: [{name: cp", "error: .*line 1, column 12"), ("machnes: []", "error: .*did you mean")):
            save(text)
            serve.says(words + ".* The previous version is still served")
        write(first, worker, version="1.99.0")
        serve.says("error: .*1.99")
        write(first, worker, serve={"link": "none"})
        serve.says("error: no link of this host")
        DOCUMENT.unlink()
        serve.settle()
        assert tree(LAB / "serve/https/roles") == served and worker.role()
        serve.takes(first, Machine("w1", 21, ntp=["10.9.0.2"]))
        assert worker.role()["ntp"] == ["10.9.0.2"] and sh(f"cat {LAB}/serve/*.pid") == pids


def case_only_the_cluster_says_ready():
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        worker.tells("Ready", "I am")
        serve.says("w1 .* Ready: I am")
        assert "1 of 2" not in serve.said()


def case_a_refused_document_changes_nothing():
    """Neither what is served, nor what the roles are made of from then on."""
    first, worker = Machine("cp", 11), Machine("w1", 21)
    write(first, worker)
    sh("ip address add 10.9.0.2/24 dev boot")
    with Serve() as serve:
        def served():
            return [tree(LAB / "serve" / name) for name in ("www", "tls", "nginx-site.conf")]
        before = served()
        write(first, worker, version="1.99.0", serve={"httpsPort": 9443})
        serve.says("error: .*1.99")
        assert served() == before
        (LAB / "policy/policy.conf").write_text("nonsense yes\n")
        write(first, worker, serve={"address": "10.9.0.2"})
        serve.says("error: .*unknown word")
        assert served() == before
        assert first.awaits_role()["report"]["url"] == "https://10.9.0.1:8443/events"


def case_first_machine_knows_the_other_control_planes():
    """With a new disk it gets its keys without a code, and only they can tell it that the cluster is there."""
    first, second = pair()[0], Machine("cp2", 12, role="control-plane", advertiseAddress="10.9.0.12")
    write(first, second, Machine("cp3", 13, role="control-plane"), pair()[1])
    with Serve() as serve:
        assert first.role()["cluster"].get("endpoints") == ["https://10.9.0.12:6443"]
        has(serve.said(), "warning: .* second cluster.* cp3")
        serve.takes(first, second, endpoints=["https://10.9.0.99:6443"])
        assert first.role()["cluster"]["endpoints"] == ["https://10.9.0.99:6443"]


def case_a_neighbour_names_his_code():
    first, worker = pair()
    impostor = impostor_of(first)
    write(first, worker)
    with Serve() as serve:
        impostor.secret(".json")
        impostor.tells("cluster", f"the code of its key is {impostor.code()}", "WARN")
        serve.says(impostor.code())
        has(serve.said(), "never type a code that you read here")


def case_a_successor_joins():
    """It has etcd's data of a join, with which a bootstrap would hold it at each boot."""
    first, second = pair()[0], Machine("cp2", 12, role="control-plane")
    write(first, second, endpoint="https://10.9.0.9:6443")
    with Serve() as serve:
        first.is_released(serve)
        second.entry["bootstrap"] = True
        for _ in range(2):
            serve.takes(first, second, endpoint="https://10.9.0.9:6443")
            assert [one.role()["cluster"]["action"] for one in (first, second)] == ["join", "join"]


def case_the_document_loses_the_address():
    """The address from which the first machine once asked is not that of the cluster."""
    (first, worker), bare = pair(), Machine("cp", 12)
    write(bare, worker)
    with Serve() as serve:
        bare.awaits_role()
        serve.takes(first, worker)
        first.is_released(serve)
        write(bare, worker)
        serve.says("error: .* no longer says where its API is")
        assert endpoint_of(worker) == "https://10.9.0.11:6443" and "for life" not in serve.said()
        serve.takes(bare, worker, endpoint="https://10.9.0.9:6443")
        has(serve.said(), "warning: .* not at https://10.9.0.9:6443 so far")
    write(bare, worker)
    has(promenade("serve", "--write", DOCUMENT, status=2), "put back 'endpoint'")


def case_a_stray_quote_removes_no_machine():
    """An earlier release has accepted the quote that hides w4."""
    first, sheet = pair()[0], WORK / "m.csv"
    rows = 'name,serial,notes\nw1,CZ21,{}\nW2,CZ22,{}\nw3,CZ23,"new\nw4,CZ24,19"\n'
    second = Machine("w2", 22)
    save(rows.format("", ""), sheet)
    write(first, inventory="m.csv")
    promenade("serve", "--write", DOCUMENT)
    credential = (LAB / "credentials/w2.pem").read_bytes()
    with Serve() as serve:
        has(serve.said(), "warning: m.csv, line 4: .* no role: w4")
        save(rows.format('"old', '19"'), sheet)
        serve.says("error: .*m.csv, line 2: column 3: a quote encloses the row of w2")
        assert second.role()["name"] == "w2"
    has(promenade("serve", "--write", DOCUMENT, status=2), "encloses the row of w2")
    assert (LAB / "credentials/w2.pem").read_bytes() == credential
    write(first, second, inventory="m.csv")
    promenade("serve", "--write", DOCUMENT)
