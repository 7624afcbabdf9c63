#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade serve` during slow work and with 5,000 simulated machines, and a rack that downloads through mirrors. Needs root.

usage: large_site.py answers|site|mirrors PAIRS   Writes the pickled rows to standard output."""
import concurrent.futures
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import pickle
import random
import shutil
import ssl
import sys
import tempfile
import time

import rows
from testrig import TOP, commands, namespace, upstream, wait
from testrig.commands import run

sys.path.append(str(TOP / "tests/serve"))
import large  # noqa: E402
import page  # noqa: E402
import stage  # noqa: E402
from stage import LAB, WORK, Machine, Serve, until  # noqa: E402

MACHINES, IDLE_S = 5000, 60
SETTINGS = {**large.EVERYTHING, "networking": {"podCIDR": "10.128.0.0/11"}, "addons": {"follow": False}, "update": {"onChange": True}}
POLL_S = 30 * 60  # the default of update.everyMinutes
# The links are slow enough that two cores can hash what all machines receive.
RACK, FILE_MIB, LINK = 24, 8, "50mbit"


def timed(work):
    began = time.monotonic()
    work()
    return time.monotonic() - began


def usage(serve):
    """CPU seconds and bytes written to disks by `serve` and all its descendants, which include nginx and dnsmasq."""
    seconds, written, pids = 0, 0, [serve.process.pid]
    for pid in pids:
        proc = pathlib.Path(f"/proc/{pid}")
        pids += (proc / f"task/{pid}/children").read_text().split()
        seconds += sum(map(int, (proc / "stat").read_text().rpartition(")")[2].split()[11:15])) / os.sysconf("SC_CLK_TCK")
        written += int((proc / "io").read_text().split("write_bytes:")[1].split()[0])
    return seconds, written


def peak_mib(serve):
    return int(pathlib.Path(f"/proc/{serve.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def await_page(text):
    wait.until(text, lambda: large.VIEW.exists() and text.encode() in large.VIEW.read_bytes(), 120, pause=0.1)


def append(history):
    with large.LOG.open("a") as log:
        log.write("".join(json.dumps(line) + "\n" for line in history.lines))


def boots_of(machines):
    history = page.History()
    for number, machine in enumerate(machines):
        history.boot(machine, number, "ready")
    return history


def create_site(count):
    shutil.rmtree(LAB, ignore_errors=True)
    machines = large.rack_of(count)
    for number, machine in enumerate(machines[200:]):
        machine.address = f"10.8.{number // 250}.{number % 250 + 1}"
    stage.write(*machines, **SETTINGS)
    seconds = timed(lambda: stage.promenade("serve", "--write", stage.DOCUMENT))
    append(boots_of(machines))
    return machines, seconds


def fold():
    """CPU seconds for the log of one boot of each machine, and for the page."""
    for path in (large.VIEW, large.CHECKPOINT):
        path.unlink(missing_ok=True)
    log = large.LOG.read_bytes()
    large.LOG.write_bytes(b"")
    with Serve() as serve:
        await_page("machines")
        before = usage(serve)[0]
        large.LOG.write_bytes(log)
        await_page('"unseen": 0')
        return usage(serve)[0] - before


def page_ages(machines, api):
    """From an event to the page's data, while ten machines boot each second."""
    def boot_others():
        for first in range(1000, 1300, 10):
            append(boots_of(machines[first:first + 10]))
            time.sleep(1)

    def report(number):
        if number % 2:
            machines[number].tells("update", f"event {number}.")
            await_page(f"event {number}.")
        else:
            api.report("MODIFIED", machines[number].name, False)
            await_page(f'"{machines[number].name}", "state": "held"')

    ages = []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        booting = pool.submit(boot_others)
        while not booting.done():
            ages.append(timed(lambda: report(len(ages) + 1)))
    return ages


def restart(machine):
    """Until the page is there and a new worker has its credential."""
    large.VIEW.unlink()
    with Serve():
        await_page("machines")
        until(lambda: machine.secret(".pem"))


def limited(what, value, limit, unit):
    return rows.Row(f"{MACHINES} machines: {what}", f"{value:.3g} {unit}", aim=f"{limit} {unit}", met=value <= limit)


def type_help(serve):
    time.sleep(0.05)
    serve.type("help")
    serve.says("Ctrl-C: stop")


def send_code(operator, request):
    """A wrong code, from the page's button until the page's data has the answer."""
    assert operator.request("/rack/release", b"-", headers={**page.password(), "X-Promenade-Code": "0000 0000", "X-Promenade-Request": request})[0] == 204
    until(lambda: json.loads(operator.request("/rack/rack.json", headers=page.password())[1]).get("answer", {}).get("request") == request)


def measure_answers(pairs):
    """An idle `serve` takes turns with one that fetches a new version, whose kubelet does not arrive, and hashes a large OS image."""
    server, machines, operator = upstream.start(WORK), large.rack_of(10 * pairs + 1), Machine("operator", 200)
    workers, found = iter(machines[1:]), {True: [], False: []}
    server.hold(r"v1\.34\.3.*kubelet")
    run("truncate", "--size=200G", WORK / "os.raw")
    stage.write(*machines, **large.EVERYTHING)
    with Serve() as serve:
        for is_busy in (True, False) * pairs:
            if is_busy:
                stage.write(*machines, **{**large.EVERYTHING, "serve": {"image": "os.raw"}}, version="1.34.3")
                serve.says("takes effect when")
            else:
                serve.takes(*machines, **large.EVERYTHING)
            times = [[timed(lambda worker=worker: until(lambda: worker.secret(".pem"))), timed(lambda: type_help(serve)),
                      timed(lambda worker=worker: send_code(operator, worker.name))] for worker in itertools.islice(workers, 5)]
            found[is_busy].append(list(map(max, zip(*times, strict=True))))
    result = []
    for index, what in enumerate(("a worker's credential", "a typed line", "a code on the page")):
        busy, idle = ([one[index] for one in found[is_busy]] for is_busy in (True, False))
        row = rows.paired(f"longest answer to {what} during downloads, against idle", busy, idle, "s")
        result.append(dataclasses.replace(row, aim="1 s", met=max(busy) <= 1))
    return result


def ask_as_idle(machine):
    """An agent sends both requests over one connection."""
    trust = ssl.create_default_context(cafile=LAB / "policy/ca/serve.pem")
    trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
    server = http.client.HTTPSConnection(machine.host, 8443, source_address=(machine.address, 0), context=trust)
    for path in (f"/roles/mac/{machine.mac.replace(':', '-')}.yaml", "/history"):
        server.request("GET", path, headers={"X-Promenade-Running": "idle"})
        answer = server.getresponse()
        assert answer.status == 200 and answer.read(), path
    server.close()


def poll(machines):
    """For IDLE_S seconds, the requests that MACHINES idle machines make."""
    began = time.monotonic()
    for number in range(IDLE_S * MACHINES // POLL_S):
        ask_as_idle(machines[number % len(machines)])
        time.sleep(max(0, began + (number + 1) * POLL_S / MACHINES - time.monotonic()))


def measure_site(pairs):
    server = upstream.start(WORK)
    create_site(MACHINES // 10)
    small = [fold() for _ in range(pairs)]
    machines, first_s = create_site(MACHINES)
    result = [rows.paired(f"{MACHINES} machines: CPU time of the fold, against a tenth", [fold() for _ in small], small, "s", 10)]
    api = page.serve_nodes({one.name: True for one in machines})
    with Serve() as serve:
        await_page(f'"ready": {MACHINES}')
        serve.says("no DHCP server answers")  # the probe at the start writes to the log
        for machine in machines[:200]:  # with relatime, the first read of a file in a day writes its access time
            ask_as_idle(machine)
        time.sleep(5)
        os.sync()
        before = usage(serve)
        poll(machines[:200])
        cpu_s, written = (now - then for now, then in zip(usage(serve), before, strict=True))
        age_s = max(page_ages(machines, api))
        edit_s = timed(lambda: serve.takes(*machines[:-1], Machine("added", 9999), **SETTINGS))
        await_page('"added"')
        server.hold("kubelet")
        stage.write(*machines, **SETTINGS, version="1.34.3")
        typed_s = max(timed(lambda: type_help(serve)) for _ in range(50))
        assert "takes effect when" in serve.said()
        serve.takes(*machines, **SETTINGS)
        result += [limited("longest answer to a typed line when a download begins", typed_s, 1, "s"), limited("idle CPU, with the machines' polls", 100 * cpu_s / IDLE_S, 3, "%"), limited("idle disk writes", written / IDLE_S, 0, "B/s"),
                   limited("longest delay of the page's data", age_s, 5, "s"), limited("peak memory", peak_mib(serve), 200, "MiB"),
                   rows.paired(f"{MACHINES} machines: replacing one, against creating the site", [edit_s], [first_s], "s")]
    boots = large.LOG.read_bytes()
    with large.LOG.open("ab") as log:
        log.writelines([boots] * 30)
    gib, long_s = large.LOG.stat().st_size / 2**30, timed(lambda: restart(machines[101]))
    large.LOG.write_text("")
    return [*result, rows.paired(f"{MACHINES} machines: restart with {gib:.1f} GiB of unread log, against none", [long_s], [timed(lambda: restart(machines[102]))], "s")]


def download(client, machines):
    """All machines fetch their role's OS image at once, with the release's code."""
    def fetch(source):
        with tempfile.TemporaryDirectory(dir="/run") as root:
            urls = source["url"] if isinstance(source["url"], str) else " ".join(source["url"])
            client.run(TOP / "build/musl/bench/artifact_tool", LAB / "policy/ca/serve.pem", root, "file", urls, source["sha256"], "/image")

    sources = [large.role_of(one)["os"]["install"]["image"] for one in machines]
    with concurrent.futures.ThreadPoolExecutor(len(machines)) as pool:
        return timed(lambda: list(pool.map(fetch, sources)))


def measure_mirrors(pairs):
    limit = f"root tbf rate {LINK} burst 128k latency 200ms"
    stage.sh(f"""ip route del local 10.9.0.0/24 dev lo; ip link add br0 up type bridge; ip link set br0 arp off
        ip link set switch master br0; tc qdisc add dev boot {limit}""")
    pathlib.Path("/run/bin/node-os.raw.zst").write_bytes(random.Random(1).randbytes(FILE_MIB << 20))
    client, hosts, machines, found = namespace.Host(), {f"10.9.0.{number}": namespace.Host() for number in (2, 3, 4)}, large.rack_of(RACK + 1), []
    client.plug("rack", "br0", "10.9.0.9/24")
    for address, host in hosts.items():
        host.plug(f"mirror{address[-1]}", "br0", f"{address}/24")
        host.run("sh", "-ec", f"tc qdisc add dev eth0 {limit}")
    own = {"nodeOS": True, "runtime": False, "link": "boot"}
    stage.write(*machines, serve=own)
    with Serve() as serve:
        for _ in range(pairs):
            alone_s, caches = download(client, machines[1:]), []
            for address, host in hosts.items():
                shutil.rmtree(WORK / f"mirror-{address}", ignore_errors=True)
                with host.entered():
                    caches.append(large.start_mirror(address))
            serve.takes(*machines, serve={**own, "mirrors": [f"http://{address}:8480" for address in hosts]})
            found.append((alone_s, download(client, machines[1:]), download(client, machines[1:])))
            serve.takes(*machines, serve=own)
            for cache in caches:
                commands.kill(cache)
    alone, cold, warm = zip(*found, strict=True)
    return [rows.paired(f"{RACK} machines from three mirrors, against the boot server alone", warm, alone, "s", 0.36),
            rows.paired("the same with empty caches", cold, alone, "s")]


def main():
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as programs, tempfile.TemporaryDirectory(dir="/var/tmp") as disk:
        stage.PATIENCE_S = 900
        stage.install(pathlib.Path(programs), TOP / "build/promenade")
        stage.enter(programs)
        os.chmod(disk, 0o755)
        run("mount", "--bind", disk, WORK)
        os.chdir(WORK)
        sys.stdout.buffer.write(pickle.dumps({"answers": measure_answers, "site": measure_site, "mirrors": measure_mirrors}[sys.argv[1]](int(sys.argv[2]))))


if __name__ == "__main__":
    main()
