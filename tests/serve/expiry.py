# SPDX-License-Identifier: MIT
"""Certificates that age: the site's own are renewed, and all are shown."""
import base64
import json
import os
import re
import shutil
import ssl
import time

import yaml

from bootstrap import ApiServer, render, write_for_render
from browser import Browser
from stage import AGENT, DOCUMENT, HOST, LAB, TOP, WORK, Serve, has, pair, promenade, sh, tree, until, write
from testrig import commands, x509
from testrig.disk import CLOCK

DAY = 86400
ADMIN, SERVER, SERVER_CA = LAB / "admin.conf", LAB / "serve/tls/server.pem", LAB / "serve/tls/ca.pem"
CLUSTER_CA = (LAB / "pki/ca.crt", LAB / "pki/ca.key")
CERTIFICATE = re.compile("-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n", re.DOTALL)
CONFIG = """[ca]
default_ca = own
[own]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
policy = any
copy_extensions = copy
[any]
"""


def pem_of(path):
    """The first certificate of a PEM file or of admin.conf."""
    found = re.search(r"client-certificate-data: (\S+)", path.read_text())
    return base64.b64decode(found[1]).decode() if found else CERTIFICATE.search(path.read_text())[0]


def age(path, left, life=365, ca=CLUSTER_CA, name=None):
    """Signs the file's certificate again, with so many days left of its life, and optionally a DNS name."""
    old, text, folder = pem_of(path), path.read_text(), WORK / "signing"
    key = re.search(r"client-key-data: (\S+)", text)
    folder.mkdir(exist_ok=True)
    files = {"old": old, "config": CONFIG, "index": "", "serial": "01\n",
             "key": base64.b64decode(key[1]).decode() if key else text if "PRIVATE KEY" in text else ca[1].read_text(),
             "names": f"subjectAltName=IP:{HOST},DNS:{name}\n"}
    for file, content in files.items():
        (folder / file).write_text(content)
    start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * DAY)) for days in (left - life, left))
    new = sh("openssl x509 -x509toreq -in old -key key -copy_extensions copy -out request\n"
             f"openssl ca -batch -notext -preserveDN -config config -cert {ca[0]} -keyfile {ca[1]} -in request "
             f"-startdate {start} -enddate {end} {'-extfile names' if name else ''}", cwd=folder)
    if key:
        old, new = (base64.b64encode(pem.encode()).decode() for pem in (old, new))
    (folder / "new").write_text(text.replace(old, new, 1))
    (folder / "new").chmod(0o600)
    (folder / "new").rename(path)
    assert x509.days_left(pem_of(path)) == left


def served_certificate():
    try:
        return ssl.get_server_certificate((HOST, 8443))
    except OSError:  # nginx is restarting
        return None


def metrics():
    path = LAB / "serve/page/rack/metrics"
    return path.read_text() if path.exists() else ""


def case_admin_conf():
    write_for_render()
    for run in (render, lambda: promenade("serve", "--write", DOCUMENT)):
        run()
        for left, after in ((190, 190), (175, 365), (-30, 365)):
            age(ADMIN, left)
            run()
            assert x509.days_left(pem_of(ADMIN)) == after, left
    ADMIN.write_text(ADMIN.read_text().replace("10.9.0.11:6443", "10.9.0.1:16443"))
    age(ADMIN, 10)
    render()
    assert x509.days_left(pem_of(ADMIN)) == 365 and "10.9.0.1:16443" in ADMIN.read_text()


def case_renewal_while_it_runs():
    first, worker = pair()
    write(first, worker)
    has(promenade("serve", "--write", DOCUMENT), r"earliest expiry: the certificate 'admin.conf' expires on 20\d\d-")
    ca = SERVER_CA.read_text()
    age(SERVER, -1, ca=(SERVER_CA, SERVER_CA))
    with Serve() as serve:
        assert x509.days_left(served_certificate()) > 7000
        age(ADMIN, 20)
        until(lambda: x509.days_left(pem_of(ADMIN)) == 365)
        age(SERVER, 3000, life=7300, ca=(SERVER_CA, SERVER_CA), name="boot.example")
        serve.says("renewed '.*server.pem'")
        until(lambda: served_certificate() == pem_of(SERVER))
        assert x509.days_left(pem_of(SERVER)) > 7000 and worker.role() and SERVER_CA.read_text() == ca
        has(sh(f"openssl x509 -noout -text -in {SERVER}"), "DNS:boot.example")
        assert "warning: the certificate" not in serve.said()


def case_a_ca_that_ends():
    """Its certificates cannot outlast it, and are not renewed again and again."""
    write_for_render()
    render()
    age(LAB / "pki/ca.crt", 60, life=3650)
    ADMIN.unlink()
    has(render(), "warning: the CA 'pki/ca.crt' expires on")
    has(promenade("serve", "--write", DOCUMENT), "warning: the CA 'pki/ca.crt' expires on",
        "warning: the certificate 'admin.conf' .* beyond the expiry of its CA")
    before = tree()
    promenade("serve", "--write", DOCUMENT)
    assert tree() == before
    role = (LAB / "roles/w1.yaml").read_text()
    sh(re.search("`(cp ca.crt .*?)`", (TOP / "agent/doc/certificates.md").read_text())[1], cwd=LAB / "pki")
    assert "expires on" not in render()
    assert "warning: the C" not in promenade("serve", "--write", DOCUMENT)
    assert x509.days_left(pem_of(ADMIN)) == 365 and (LAB / "roles/w1.yaml").read_text() == role


def case_terminal_page_and_metrics():
    first, worker = pair()
    write(first, worker)
    promenade("serve", "--write", DOCUMENT)
    age(LAB / "pki/etcd/ca.crt", 400, life=3650, ca=(LAB / "pki/etcd/ca.crt", LAB / "pki/etcd/ca.key"))

    def report(days):
        expires = int(time.time()) + days * DAY
        first.tells("certificates", "expires", event_type="progress",
                    certificates={"name": "pki/apiserver", "expires": expires, "ca": False})
        line = f'_seconds{{machine="cp",certificate="pki/apiserver",ca="false"}} {expires}\n'
        until(lambda: line in metrics(), metrics)

    with Serve() as serve, Browser() as browser:
        browser.shows("Earliest expiry: the certificate 'admin.conf' expires on", "#certificates")
        assert len(re.findall('machine="",', metrics())) == 6 and len(re.findall('ca="true"', metrics())) == 4
        report(100)
        serve.says("earliest expiry: the certificate 'pki/apiserver' of cp expires on")
        has(metrics(), "promenade_certificate_warnings 0")
        report(80)
        serve.says("warning: the certificate 'pki/apiserver' of cp expires on .* a netboot renews it")
        age(LAB / "pki/etcd/ca.crt", 300, life=3650, ca=(LAB / "pki/etcd/ca.crt", LAB / "pki/etcd/ca.key"))
        serve.says("warning: the CA 'pki/etcd/ca.crt' expires on")
        browser.shows("The CA 'pki/etcd/ca.crt' expires on", "#needs")
        has(browser.text("#needs"), "(?s)'pki/apiserver' of cp .*in 80 d")
        has(metrics(), "promenade_certificate_warnings 2", 'promenade_machines{state="unseen"} 2')
        report(364)
        until(lambda: "apiserver" not in browser.text("#needs"))
        view = json.loads((LAB / "serve/page/rack/rack.json").read_text())
        assert [one["name"] for one in view["certificates"][:3]] == ["pki/etcd/ca.crt", "pki/apiserver", "admin.conf"]


def node(machine, status, days_ago):
    heartbeat = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - days_ago * DAY))
    return {"metadata": {"name": machine.name}, "status": {"conditions": [
        {"type": "Ready", "status": status, "reason": f"Away{days_ago}", "lastHeartbeatTime": heartbeat}]}}


def case_a_worker_comes_back_after_a_year():
    """First with the key of its TPM, then with a new key, as a machine without a TPM has at each boot."""
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        first.is_released(serve)
        old = until(lambda: worker.secret(".pem"))
    age(LAB / "credentials/w1.pem", -400, life=1)
    with Serve() as serve:
        assert x509.days_left(pem_of(LAB / "credentials/w1.pem")) == 1
        serve.settle()
        assert worker.secret(".pem") is None, "it waits, and never gets the expired credential"
        assert until(lambda: worker.secret(".pem")) != old
        first.key, worker.key = x509.new_public_point(), x509.new_public_point()
        first.tells("prepare", "done", "SUCCESS")
        worker.tells("prepare", "done", "SUCCESS")
        with ApiServer(nodes=[node(first, "Unknown", 400), node(worker, "Unknown", 20)]) as api:
            serve.says("w1 .*Away20")
            worker.secret(".pem")
            serve.says("w1: REFUSED a second key")
            api.nodes[1] = node(worker, "Unknown", 400)
            serve.says("w1 .*Away400")
            worker.secret(".pem")
            serve.says("w1: sealed a new credential to its new key, because .* 400 days")
            released, worker.key = worker.key, x509.new_public_point()
            worker.secret(".pem")
            first.secret(".json")
            serve.says("cp: REFUSED a second key")
            assert (LAB / "released/w1").read_text().strip() == released


def case_a_clock_that_is_ahead_readmits_nobody():
    """By the cluster's clock, which is 60 days behind this host's, the worker is only rebooting."""
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        first.is_released(serve)
        until(lambda: worker.secret(".pem"))
        released, worker.key = worker.key, x509.new_public_point()
        first.tells("prepare", "done", "SUCCESS")
        worker.tells("prepare", "done", "SUCCESS")
        with ApiServer(nodes=[node(first, "True", 60), node(worker, "Unknown", 60)]):
            serve.says("w1 .*Away60")
            worker.secret(".pem")
            serve.says(r"w1 gets no new credential, .* boot server's clock \(20.*cluster's clock \(20")
            assert (LAB / "released/w1").read_text().strip() == released


def case_clocks_that_are_far_apart():
    first, worker = pair()
    write(first, worker)

    def warning_of(machine):
        path = LAB / "serve/page/rack/rack.json"
        rows = json.loads(path.read_text())["machines"] if path.exists() else []
        return next((row.get("warning") or "" for row in rows if row["name"] == machine.name), "")

    with Serve() as serve:
        own = time.time() - 730 * DAY
        first.tells("prepare", "the previous boot", "SUCCESS", timestamp=time.time())
        first.tells("role", "a reset clock is set later in the boot", timestamp=own)
        worker.tells("clock", "the machine's verdict", "WARN", timestamp=own)
        worker.tells("time", "a later warning", "WARN", timestamp=own)
        worker.tells("prepare", "done", "SUCCESS", timestamp=own)
        serve.says("warning: w1: a later warning")
        until(lambda: warning_of(worker) == "the machine's verdict")
        assert "boot server's clock" not in serve.said()
        for _ in range(2):
            first.tells("update", "the role asks for no reboot", "SUCCESS", timestamp=own)
        text = serve.says(r"warning: cp: (the boot server's clock \(20\S+\) is 730 day.s. ahead of the machine's clock .*)")[1]
        until(lambda: warning_of(first) == text)
        first.tells("update", "the role asks for no reboot", "SUCCESS", timestamp=time.time())
        until(lambda: not warning_of(first))
        assert serve.said().count("warning: cp:") == 1


def case_what_a_wrong_clock_has_issued():
    """After the clock is corrected, a signed role's serial still rises, and a credential lasts only for hours again."""
    x509.new_key("key")
    write(*pair())
    serials, agent = [], shutil.copy(CLOCK, os.path.dirname(AGENT))  # beside the netboot image
    for days in (0, 730, 0, 0):
        commands.output(agent, "serve", "--write", "--key", "key", DOCUMENT,
                        env={**os.environ, "BOOT_CLOCK": str(days * DAY), "ASAN_OPTIONS": "detect_leaks=0"})
        serials.append(yaml.safe_load((LAB / "roles/w1.yaml").read_text())["serial"])
        assert x509.days_left(pem_of(LAB / "credentials/w1.pem")) == days + 1
    assert serials[0] < serials[1] < serials[2] == serials[3], serials
