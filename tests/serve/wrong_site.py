# SPDX-License-Identifier: MIT
"""A site directory that is missing, is another cluster's, or is out of date. tests/cluster/test_old_site.py has a real cluster."""
import json
import shutil

from browser import Browser
from stage import DOCUMENT, LAB, WORK, Machine, Serve, has, pair, promenade, sh, until, write
from testrig import web, x509

WAY_BACK = "a Kubernetes API answers at https://10.9.0.11:6443, .* \"If the site directory is lost\""
MARKER = "/api/v1/namespaces/kube-system/configmaps/promenade-site"
OUTDATED = "is older than its cluster"
MISSING = {"kind": "Status", "reason": "NotFound", "code": 404}


class Answers(web.Handler):
    def do_GET(self):
        status, body = self.server.answers.get(self.path, (404, MISSING))
        self.reply(status, json.dumps(body).encode())

    def do_POST(self):
        """Stores the marker."""
        self.server.answers[MARKER] = 200, json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.reply(200, b"{}")

    do_PUT = do_POST


class ApiServer(web.Server):
    """Its certificate is from the CA in the directory `pki`, or from a new CA."""

    def __init__(self, pki=None, answers=None):
        self.answers = answers or {"/version": (200, {"gitVersion": "v1.34.2"})}
        authority = x509.Certificate(pki / "ca") if pki else x509.create("other-ca")
        super().__init__(Answers, "10.9.0.11", 6443, pem=authority.issue(WORK / "api", "IP:10.9.0.11").pem)


def case_the_site_is_missing():
    first, worker = pair()
    write(first, worker)
    with ApiServer():
        has(promenade("plan", DOCUMENT), WAY_BACK)
        assert not LAB.exists()
        has(promenade("serve", "--write", DOCUMENT, status=1), WAY_BACK, f"--new-cluster {DOCUMENT}")
    # The API no longer answers, as when the control plane netboots.
    with Serve() as serve:
        has(serve.said(), WAY_BACK)
        assert first.role() is None and worker.role() is None and not (LAB / "pki").exists()
        with Browser() as browser:
            browser.shows("does not have the keys of that cluster", "#needs")
        has(promenade("serve", "--confirm", DOCUMENT, status=1), "use --new-cluster")
        with ApiServer():
            promenade("serve", "--new-cluster", DOCUMENT)
            assert first.awaits_role()["cluster"]["action"] == "bootstrap"
    (LAB / "cluster-exists").touch()
    has(promenade("serve", "--new-cluster", DOCUMENT, status=1), "Starting over")


def case_the_subnet_has_changed():
    first, worker = pair()
    write(first, worker)
    promenade("serve", "--write", DOCUMENT)
    (LAB / "cluster-exists").touch()
    assert "subnet" not in promenade("serve", "--write", DOCUMENT)
    sh("ip address flush boot; ip address add 192.0.2.1/24 dev boot")
    has(promenade("serve", "--write", DOCUMENT), "advertiseAddress 10.9.0.11 of .* is no longer in this host's subnet .192.0.2.1/24")
    promenade("serve", "--confirm", DOCUMENT)
    (LAB / "cluster-subnet").unlink()
    assert "subnet" not in promenade("serve", "--write", DOCUMENT), "a boot server may always have been in another subnet"


def case_the_cluster_answers_after_new_keys_were_generated():
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        assert first.role()["cluster"]["action"] == "bootstrap"
        with ApiServer(answers={"/version": (401, {"kind": "Status", "reason": "Unauthorized"})}):
            serve.says(WAY_BACK)
        until(lambda: first.role() is None and worker.role() is None)
        has(promenade("serve", "--confirm", DOCUMENT, status=1), "does not have the keys")
        serve.takes(Machine("cp", 11, role="control-plane", advertiseAddress="10.9.0.12"), worker)
        assert first.awaits_role()["cluster"]["action"] == "bootstrap", "the address was a typing mistake"


def case_the_keys_are_restored_while_serve_runs():
    first, worker = pair()
    write(first, worker)
    promenade("serve", "--write", DOCUMENT)
    LAB.rename("lost")
    with ApiServer(WORK / "lost/pki"), Serve() as serve:
        has(serve.said(), WAY_BACK)
        shutil.copytree("lost/pki", LAB / "pki")
        (LAB / "cluster-exists").touch()
        assert first.awaits_role()["cluster"]["action"] == "join"


def case_a_restored_site_can_recover_a_dead_cluster():
    """The backup is from before the first boot, and is unpacked over a start without it."""
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    LAB.rename("backup")
    with ApiServer(WORK / "backup/pki"):
        promenade("serve", "--write", DOCUMENT, status=1)
    shutil.copytree("backup", LAB, dirs_exist_ok=True)
    (LAB / "serve/https/outdated").touch()
    serve_once(recover={"id": 1, "on": "cp"})
    assert "recover" in (LAB / "roles/cp.yaml").read_text()
    (LAB / "cluster-exists").touch()
    serve_once()
    assert not (LAB / "serve/https/outdated").exists(), "the restored history decides"


def case_a_web_server_is_no_cluster():
    write(*pair())
    with ApiServer(answers={"/version": (200, {"version": "1"})}) as server:
        assert "Kubernetes API" not in promenade("serve", "--write", DOCUMENT)
        assert server.connections


def case_the_site_of_another_cluster():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    (LAB / "cluster-exists").touch()
    with ApiServer():
        for words in (("plan",), ("serve", "--write")):
            has(promenade(*words, DOCUMENT), WAY_BACK + ".* nothing is applied")
        has(promenade("serve", "--confirm", DOCUMENT, status=1), "does not have the keys")
        with Serve("--watch", first="watching") as serve:
            serve.says(WAY_BACK)


def serve_once(**keys):
    write(*pair(), **keys)
    return promenade("serve", "--write", DOCUMENT)


def create_site():
    """The confirmation stands in for the first round of add-ons, before which a site stores no marker."""
    serve_once()
    promenade("serve", "--confirm", DOCUMENT)


def restore(backup):
    shutil.rmtree(LAB)
    shutil.copytree(backup, LAB, symlinks=True)


def case_plan_and_confirm_are_about_the_given_file():
    """The backup is from before the first boot."""
    draft = WORK / "lab.draft"
    create_site()
    shutil.copytree(LAB, "backup", symlinks=True)
    with ApiServer(LAB / "pki"):
        serve_once(update={"generation": 2})
        shutil.copy(DOCUMENT, draft)
        restore("backup")
        write(*pair())
        has(promenade("plan", DOCUMENT), OUTDATED)
        has(serve_once(), OUTDATED)
        assert OUTDATED not in promenade("plan", draft)
        has(promenade("serve", "--confirm", draft, status=3), "is not what was last served")
        has(serve_once(), OUTDATED)


def case_the_backup_lacks_a_key_that_the_file_needs():
    key, keys = LAB / "pki/backup.key", {"backup": {"url": "https://10.9.0.1/lab/", "encrypt": True}}
    create_site()
    shutil.copytree(LAB, "backup", symlinks=True)
    with ApiServer(LAB / "pki"):
        serve_once(**keys)
        in_use = key.read_text()
        restore("backup")
        has(serve_once(**keys), "other values for secrets.backupKey")
        key.write_text(in_use + key.read_text())
        assert OUTDATED not in serve_once(**keys)


def case_changes_that_a_release_without_a_history_has_served():
    history = LAB / "serve/https/history"
    create_site()
    with ApiServer(LAB / "pki") as server:
        serve_once()
        shutil.copytree(LAB, "backup", symlinks=True)
        marker, revisions = server.answers[MARKER], history.read_text()
        serve_once(update={"generation": 2})
        server.answers[MARKER] = marker
        history.write_text(revisions)
        assert OUTDATED not in serve_once(update={"generation": 2})
        restore("backup")
        has(serve_once(), OUTDATED)
    # Such a release's backup still has to be compared with the cluster's add-ons, unless the edit is about them.
    for keys, is_unverified in (({"audit": False}, True), ({"audit": False, "addons": {"coreDNS": False}}, False)):
        history.unlink()
        serve_once(**keys)
        assert ("unverified" in history.read_text()) == is_unverified


def case_running_machines_get_no_role_from_an_old_site():
    """An agent of an earlier release would drain and reboot for it."""
    def status_for_running_agent():
        return worker.request(f"/roles/mac/{worker.mac.replace(':', '-')}.yaml", headers={"X-Promenade-Running": "yes"})[0]

    first, worker = pair()
    write(first, worker)
    promenade("serve", "--write", DOCUMENT)
    ahead = 2**62  # the other host's clock was wrong
    marker = {"apiVersion": "v1", "kind": "ConfigMap", "data": {"revision": str(ahead), "parts": json.dumps({"machines: w2": "0"})}}
    with ApiServer(LAB / "pki", {MARKER: (200, marker)}):
        has(promenade("serve", "--write", DOCUMENT), "is older than its cluster.* Only the cluster has machines: w2")
    with Serve() as serve:
        serve.says("is older than its cluster")
        assert status_for_running_agent() == 503 and worker.role()
        assert b"outdated=" in worker.request("/history")[1]
        promenade("serve", "--confirm", DOCUMENT)
        assert status_for_running_agent() == 200
        assert int(worker.request("/history")[1].decode().removeprefix("base=")) > ahead
