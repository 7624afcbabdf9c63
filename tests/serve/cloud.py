# SPDX-License-Identifier: MIT
"""Cloud VMs beside netbooted machines. tests/cluster/cloud.py has enrollment with a real cluster."""
import hashlib
import hmac
import json
import random

import yaml
from stage import LAB, Machine, Serve, pair, processes, until, write
from testrig import os_tree, x509

CLOUD = {"groups": {"pool": {"instances": {}}}, "serve": {"runtime": False}}
DB = {"name": "db", "match": {"cloud": True}, "groups": ["pool"]}


def rows():
    path = LAB / "serve/page/rack/rack.json"
    return {one["name"]: one["state"] for one in json.loads(path.read_text())["machines"]} if path.exists() else {}


def case_instances_behind_one_address_are_told_apart():
    first, worker = pair()
    gateway = Machine("nat", 99)
    write(first, worker, DB, **CLOUD)
    with Serve() as serve:
        serve.settle()
        for user_data, name in (("pool", "pool-1"), ("pool", "pool-2"), ("db", "db"), ("pool", "w1"), ("pool", 'a"b'), ("other", "x")):
            event = {"name": "promenade/cni", "description": "failed", "result": "FAIL", "node": {"hostname": name}}
            assert gateway.request(f"/events?cloud={user_data}", json.dumps(event).encode())[0] == 204
        serve.settle()
        serve.takes(first, DB, worker, **CLOUD)
        wanted = [("cp", "unseen"), ("db", "held"), ("w1", "unseen"), ("pool-1", "held"), ("pool-2", "held")]
        until(lambda: list(rows().items()) == wanted, lambda: str(rows()))
        assert yaml.safe_load(gateway.request("/roles/cloud/pool.yaml")[1])["name"] == "pool-{instance-id}"
        assert not list(LAB.glob("credentials/db.*")), "whoever asks first would get it"
        serve.takes(first, worker)
        until(lambda: list(rows()) == ["cp", "w1"])
        assert gateway.request("/roles/cloud/pool.yaml")[0] == 404


def case_netboot_is_switched_off_and_on():
    first = {"name": "cp", "match": {"cloud": True}}
    write(first, serve={"runtime": False})
    with Serve() as serve:
        for netboot in (False, True):
            serve.takes(first, serve={"runtime": False, "netboot": netboot})
            until(lambda netboot=netboot: {"nginx", "dnsmasq"} & set(processes().values()) == {"nginx", *["dnsmasq"] * netboot})


def case_an_altered_enrollment_request_gets_no_answer():
    first, client = pair()
    token, choose = "t" * 24, random.Random(39)
    write(first, **CLOUD)
    with Serve() as serve:
        os_tree.write(LAB, {"enrollment/tokens/pool": token})
        query = f"group=pool&name=cp&key={x509.new_public_point()}"
        path = f"/enroll/{hmac.new(token.encode(), query.encode(), hashlib.sha256).hexdigest()}?{query}"
        for _ in range(150):
            at = choose.randrange(len("/enroll/"), len(path))
            client.request(path[:at] + choose.choice(("", "x", "&&", "../", "%00", "a" * 300)) + path[at + 1:])
        serve.settle()
        assert not list(LAB.glob("serve/https/enroll/*"))
        until(lambda: b"is reserved" in client.request(path)[1])
