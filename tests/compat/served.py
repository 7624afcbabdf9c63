# SPDX-License-Identifier: MIT
"""The site directory of a `promenade serve` that has handed out credentials and received events."""
import json
import re
import shutil

import answers
import stage
from page import password
from stage import LAB, WORK, Machine, Serve, until
from testrig import os_tree

PAGE = LAB / "serve/page/rack"


def machines():
    return Machine("cp", 11), Machine("w1", 21, by="serial", serial="CZ 21"), Machine("w2", 22, by="uuid")


def urls():
    """[port, path] of the files that firmware, iPXE and the agent fetch."""
    return sorted([port, "/" + str(path.relative_to(LAB / "serve" / folder)).replace(" ", "%20")]
                  for folder, port in (("www", 8480), ("https", 8443)) for path in (LAB / "serve" / folder).rglob("*")
                  if path.is_file() and "sealed" not in path.parts and not path.name.startswith("."))


def view():
    return json.loads(until(lambda: (PAGE / "metrics").exists() and (PAGE / "rack.json").read_text()))


def history():
    """What only the log of requests tells of each machine."""
    return {one["name"]: [one.get("serial"), [stage[0] for stage in one.get("timeline", ())]] for one in view()["machines"]}


def page(serve, text):
    """The JSON members and the metrics while one machine is held and a stranger asks."""
    machines()[-1].tells("root", text, "FAIL")
    serve.settle()
    until(lambda: text in str(view()) and view()["strangers"], "the page shows the event")
    return {"rack.json": sorted(answers.members(view())),
            "metrics": sorted({re.sub(r'="[^"]*"| \S+$', "", line) for line in (PAGE / "metrics").read_text().splitlines()
                               if not line.startswith("#")})}


def identity():
    """What machines of the cluster trust, and would lose if it changed."""
    return os_tree.snapshot(LAB / "pki"), (LAB / "policy/ca/serve.pem").read_text(), (LAB / "serve/tls/ca.pem").read_text()


def record(_tree):
    if "serve" not in answers.synopsis():
        return None
    first, *workers = machines()
    stage.write(first, *workers)
    with Serve() as serve:
        roles = {machine.name: machine.awaits_role()["cluster"] for machine in (first, *workers)}
        first.is_released(serve)
        assert first.secret(".json") and until(lambda: workers[0].secret(".pem"))
        found = {"page": page(serve, "no disk"), "history": history(), "key": first.key, "roles": roles, "urls": urls()}
    for path in WORK.glob("said*"):
        path.unlink()
    return found


def check_urls(recorded):
    machine = machines()[0]
    os_tree.write(LAB, {"artifacts/own": "a file of the operator\n"})
    for port, path in [*recorded, (8480, "/artifacts/own")]:
        assert machine.request(path, port=port)[0] == 200, f"{path} is no longer served"
    for path in ("/rack/", "/rack/rack.json", "/rack/metrics"):
        assert machine.request(path, headers=password())[0] == 200, f"{path} is no longer served"
    status, _ = machine.request("/rack/release", b"-", headers={**password(), "X-Promenade-Code": "0000 0000"})
    assert status == 204, "/rack/release no longer accepts a code"


def check(expected):
    first, *workers = machines()
    before = identity()
    for name in ("rack.json", "metrics"):
        (PAGE / name).unlink()
    # The first machine of the file would become the control plane, had the site not recorded which one that is. The
    # order changes before the start, because serve would write a missing record again.
    stage.write(*workers, first)
    with Serve() as serve:
        until(lambda: history() == expected["history"], lambda: f"{expected['history']}, from the log, in {history()}")
        for name, found in page(serve, "still no disk").items():
            answers.require_all(name, expected["page"][name], found)
        for machine in (first, *workers):
            old, new = expected["roles"][machine.name], until(machine.role, f"the role of {machine.name}")["cluster"]
            for key in ("action", "role", "endpoint", "caCertHashes", "credential"):
                assert old.get(key) == new.get(key), f"{machine.name}: cluster.{key} was {old.get(key)}, and is {new.get(key)}"
        first.key = expected["key"]
        assert first.secret(".json"), "the stored sealed credential is not served"
        (LAB / "serve/https/sealed/cp.json").unlink()
        until(lambda: first.secret(".json"), "a credential that is sealed to the released key again, without a code")
        check_urls(expected["urls"])
    # nginx also serves what the release left behind, so this build must show that it writes those files itself.
    for folder in ("www", "https/roles", "page/rack"):
        shutil.rmtree(LAB / "serve" / folder)
    with Serve():
        view()
        check_urls(expected["urls"])
    assert identity() == before, "the site's CAs have changed"
