# SPDX-License-Identifier: MIT
"""State, roles and captures from a newer release."""
import json
import os
import re

import yaml

from stage import AGENT, DOCUMENT, LAB, TOP, WORK, Machine, Serve, has, pair, promenade, sh, tree, write
from testrig import os_tree, x509

NEWER = "format=99\nrelease=9.0.0\n"
ROOT = WORK / "root"
ROLE = {"apiVersion": "promenade/v1", "kind": "Role", "name": "n1", "node": {"swap": "keep", "installAgent": False}}


def own_format():
    return f"format=2\nrelease={promenade('--version').split()[1]}\n"


def prepare_root():
    os_tree.write(ROOT, {**os_tree.DEBIAN, f"lib/modules/{os.uname().release}/modules.dep": ""})
    (WORK / "role.yaml").write_text(json.dumps(ROLE))
    promenade("apply", "--root", ROOT, "role.yaml")


def case_newer_site_directory():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    assert (LAB / "promenade-format").read_text() == own_format()
    (LAB / "promenade-format").write_text(NEWER)
    before = tree()
    for words in (("serve", DOCUMENT), ("render", "--cluster", DOCUMENT, "--out", LAB), ("seal", "--from", LAB, "w1", x509.new_public_point())):
        has(promenade(*words, status=1), "a newer release, 9.0.0, wrote this state in format 99")
    assert tree() == before


def case_newer_bootstrap_record():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    for text in ('{"name":"cp1"}\n', "cp1 10.9.0.11 final epoch=2\n"):
        (LAB / "bootstrap").write_text(text)
        has(promenade("serve", "--write", DOCUMENT, status=1), "bootstrap' has the unknown state .*newer release")
        assert (LAB / "bootstrap").read_text() == text


def case_newer_disk():
    prepare_root()
    assert (ROOT / "etc/promenade/format").read_text() == own_format()
    for name, text in (("format", NEWER), ("upgrade", "state=staged\n"), ("turn", '{"state": "paused"}'), ("serial", "v2:99\n")):
        path = ROOT / "etc/promenade" / name
        path.write_text(text)
        before = tree(ROOT)
        for words in (("apply", "role.yaml"), ("plan", "role.yaml"), ("settle",)):
            has(promenade(*words, "--root", ROOT, status=1), f"'/etc/promenade/{name}' .*newer release")
        has(promenade("status", "--root", ROOT), f"warning: '/etc/promenade/{name}' .*newer release")
        assert tree(ROOT) == before
        path.unlink()


def case_newer_last_good_role():
    prepare_root()
    path = ROOT / "etc/promenade/role.yaml"
    path.write_text(json.dumps({**ROLE, "hologram": {"on": True}}))
    has(promenade("settle", "--root", ROOT), "newer release.*hologram")
    has(promenade("validate", path, status=2), "unknown key 'hologram'")
    path.write_text(json.dumps({**ROLE, "node": {"swap": "compress"}}))
    has(promenade("settle", "--root", ROOT, status=2), "role.yaml' is damaged or from a newer release")


def case_newer_capture():
    prepare_root()
    path = WORK / "capture.json"
    promenade("facts", "--root", ROOT, "--out", path)
    capture, verdict = json.loads(path.read_text()), promenade("check", "--facts", path, status=None)
    path.write_text(json.dumps({**capture, "header": capture["header"] + "bmc.0.vendor=acme\n"}))
    notice, _, rest = promenade("check", "--facts", path, status=None).partition("\n")
    has(notice, "newer release.*bmc.0.vendor")
    assert rest == verdict
    path.write_text(json.dumps({**capture, "format": "promenade-facts/v2"}))
    has(promenade("check", "--facts", path, status=1), "newer release")


def case_running_agents_get_the_keys_that_they_know():
    """tests/cluster/test_mixed.py does this with the real agent of a release."""
    sh(f"mount --bind {TOP}/build/host/promenade-next {AGENT}")
    worker = Machine("w1", 21, node={"future": 1, "files": [{"path": "/etc/a", "content": "a", "future": 2}]},
                     network={"ethernets": {"eth0": {"dhcp4": True, "future": 3}}})
    url, running = f"/roles/mac/{worker.mac.replace(':', '-')}.yaml", {"X-Promenade-Running": "yes"}
    write(pair()[0], worker)
    x509.new_signer("key", "public")

    def role(headers):
        for suffix in ("", ".sig"):
            (WORK / f"got{suffix}").write_bytes(worker.request(url + suffix, headers=headers)[1])
        sh("openssl dgst -sha256 -verify public -signature got.sig got")
        return (WORK / "got").read_text()

    with Serve("--key", "key") as serve:
        whole = role({})
        assert whole.count("future:") == 3 and role({**running, "X-Promenade-Schema": "99"}) == whole
        for headers in (running, {**running, "X-Promenade-Schema": "2"}, {**running, "X-Promenade-Schema": ".."}):
            assert yaml.safe_load(role(headers)) == yaml.safe_load(re.sub(r" *future: \d\n", "", whole))
        serve.takes(pair()[0])
        assert worker.request(url, headers=running)[0] == 404
