#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A thousand machines are switched on at once, each with an address of its own on loopback, and the boot server comes
later. All get their roles and credentials, no event is lost, and they do not ask in step. The page goes on
showing them. Needs root.

usage: crowd.py [MACHINES]"""
import collections
import http.client
import json
import os
import pathlib
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

import adoption
import stage
from browser import Browser
from stage import DOCUMENT, LAB, WORK
from testrig import namespace, tally

AWAY_S = 20
# Of all machines, in any one second of a wave. A try whose pauses have no jitter has them all.
SHARE_MAX = 0.25


def switch_on(machine, urls):
    root = WORK / machine.name
    shutil.copytree(LAB / "policy", root / "promenade/policy")
    with (root / "said").open("w") as out:
        return subprocess.Popen([stage.TOP / "build/musl/serve/crowd_machine", root, machine.address, machine.uuid,
                                 machine.mac, *urls], stdout=out, stderr=subprocess.DEVNULL)


def busiest(times_s):
    return max(collections.Counter(map(int, times_s)).values(), default=0)


def cpu_s(pid):
    return sum(map(int, pathlib.Path(f"/proc/{pid}/stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def crowd(count):
    machines = [stage.Machine(f"w{i}", 256 + i) for i in range(count)]
    for i, machine in enumerate(machines):
        machine.address = f"127.1.{i // 250}.{i % 250 + 1}"
    stage.write(stage.pair()[0], *machines, serve={"link": "lo"})
    began = time.monotonic()
    stage.promenade("serve", "--write", DOCUMENT)
    print(f"the folder for {count} machines: {time.monotonic() - began:.1f} s")
    urls = re.findall(r"https://\S+/roles/\S+", (LAB / "serve/www/host/default.ipxe").read_text())[:3]
    children = [switch_on(machine, urls) for machine in machines]
    time.sleep(AWAY_S)
    with stage.Serve() as serve, Browser("127.0.0.1") as browser:
        began, before_s = time.monotonic(), cpu_s(serve.process.pid)
        ages = []
        while any(child.poll() is None for child in children) and time.monotonic() - began < 900:
            time.sleep(1)
            ages += filter(None, [browser.value("typeof rack == 'object' && Date.now() / 1000 - rack.now")])
        stage.until(lambda: browser.value("rack.counts.working + rack.counts.silent") == count)
        print(f"what the page has shown meanwhile was {statistics.median(ages):.1f} s old, and {max(ages):.1f} s at most")
        assert browser.value("document.getElementById('stale').hidden")
        for child in children:
            child.wait(900)
        lines = [(WORK / machine.name / "said").read_text() for machine in machines]
        failed = [line for line in lines if not line.endswith("ok\n")]
        assert not failed, f"{len(failed)} have failed: {failed[:5]}"
        stage.until(lambda: serve.said().count("prepared, and is starting") >= count)
        print(f"all are prepared {time.monotonic() - began:.0f} s after the start of serve, which has taken {before_s:.1f} s "
              f"of CPU until then and {cpu_s(serve.process.pid) - before_s:.1f} s for them")
    requests = [json.loads(line) for line in (LAB / "serve/machines.jsonl").read_text().splitlines() if '"dhcp":' not in line]
    statuses = collections.Counter(request["status"] for request in requests)
    firsts = {request["from"]: request["time"] for request in reversed(requests)}
    # By their own pauses, as if all had begun in the same instant, and as a busy host cannot spread them.
    fifth = [int(words[4]) / 1000 for words in map(str.split, lines) if len(words) > 5]
    print(f"answers: {dict(statuses)}; in the busiest second {busiest(firsts.values())} first requests; "
          f"{busiest(fifth)} of {len(fifth)} fifth retries")
    assert set(statuses) <= {200, 204, 404} and len(firsts) == count
    assert len(fifth) > count / 2 and max(busiest(firsts.values()), busiest(fifth)) < count * SHARE_MAX
    assert "REFUSED" not in serve.said() and (LAB / "serve/nginx.log").read_text() == ""


def deliver(count):
    """So many machines wait and poll as the agent does, on connections that stay open. Then the page adopts them all."""
    shutil.rmtree(LAB)
    stage.write(serve={"link": "lo", "nodeOS": True, "runtime": False})
    with stage.Serve() as serve, Browser("127.0.0.1") as browser:
        machines = [stage.Machine("", 256 + i) for i in range(count)]
        for i, machine in enumerate(machines):
            machine.address, machine.host = f"127.1.{i // 250}.{i % 250 + 1}" if i else "10.9.0.11", "127.0.0.1"
            machine.request(f"/roles/uuid/{machine.uuid}.yaml")
            adoption.report(machine, adoption.USED, adoption.STICK)
        stage.until(lambda: browser.value("candidates.size") == count)
        servers = [pid for pid, name in stage.processes().items() if name in ("nginx", "promenade")]
        pollers = [http.client.HTTPConnection("127.0.0.1", 8480, source_address=(one.address, 0)) for one in machines]
        began, before_s, logged = time.monotonic(), sum(map(cpu_s, servers)), (LAB / "serve/machines.jsonl").stat().st_size
        for number, poller in enumerate(pollers * 4):
            time.sleep(max(0, began + number * 4 / count - time.monotonic()))
            poller.request("GET", "/revision")
            assert len(poller.getresponse().read()) == 64
        print(f"{count} waiting machines take {(sum(map(cpu_s, servers)) - before_s) / (time.monotonic() - began):.2f} cores")
        assert (LAB / "serve/machines.jsonl").stat().st_size == logged
        began = time.monotonic()
        browser.value("['adopt-all', 'approve', 'adopt-button'].forEach(id => byId(id).click())")
        for done in (*range(64, count, 64), count):
            stage.until(lambda done=done: browser.value("rack.machines.length") >= done, lambda: serve.said()[-2000:])
        print(f"the page has adopted them in {time.monotonic() - began:.0f} s")
        assert machines[-1].role()["os"]["install"]["destroy"] == adoption.USED["hash"]


def main():
    if sys.argv[1:2] == ["--inside"]:
        stage.enter(pathlib.Path(sys.argv[2]))
        count = int(sys.argv[3]) if sys.argv[3:] else 1000
        resource.setrlimit(resource.RLIMIT_NOFILE, (4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        crowd(count)
        return deliver(count)
    tally.require(os.geteuid() == 0, "DHCP and TFTP need root")
    with tempfile.TemporaryDirectory(prefix="serve-") as programs:
        stage.install(pathlib.Path(programs), stage.TOP / "build/promenade")
        is_good, said = namespace.run_again("--inside", programs, *sys.argv[1:])
    print(said, end="")
    tally.finish([is_good])


if __name__ == "__main__":
    sys.exit(main())
