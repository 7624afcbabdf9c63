#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade rig` as an ordinary user, with the real `serve` and QEMU, but with no kernel to boot. whole.py boots. Needs root.

usage: run.py [PART OF A NAME]..."""
import base64
import contextlib
import json
import os
import random
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import urllib.request
from pathlib import Path

import yaml
from testrig import TOP, commands, namespace, os_tree, upstream, web
from testrig.commands import run

sys.path += [str(TOP / "tests/serve"), str(TOP / "qemu")]
import runner  # noqa: E402
import stage  # noqa: E402
from stage import has, processes, sh, tree, until  # noqa: E402
from vms import cluster, cluster_file, like, state  # noqa: E402

# The rig has a /run of its own, so these are elsewhere.
PROGRAMS, HOME = Path("/var/lib/programs"), Path("/var/lib/home/a, user")
RIGS, CACHE = HOME / ".promenade/rigs", HOME / ".cache/promenade/rig"
INTERNET, UID = "192.0.2.80", 1000
GUEST_NUMBERS = iter(range(200, 250))  # above the rig's DHCP range
ENV = {"HOME": str(HOME), "PATH": "/usr/bin:/bin", "PROMENADE_ACCEL": "tcg", "https_proxy": "http://localhost:3128",
       "ASAN_OPTIONS": "detect_leaks=0"}


class Proxy(web.Handler):
    def do_CONNECT(self):
        host, port = self.path.split(":")
        with socket.create_connection((host, int(port))) as server:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            ends = {server: self.connection, self.connection: server}
            while data := (source := select.select(list(ends), [], [])[0][0]).recv(65536):
                ends[source].sendall(data)
        self.close_connection = True


def set_up():
    """The download hosts are behind a proxy on this host's loopback."""
    shutil.copytree("/run/bin", PROGRAMS)
    shutil.copytree(TOP / "qemu/vms", PROGRAMS / "qemu/vms")
    for name in ("rig_command", "accel", "machine", "ntp"):
        shutil.copy(TOP / f"qemu/{name}.py", PROGRAMS / "qemu")
    HOME.mkdir(parents=True)
    sh(f"chmod -R a+rX /var/lib; chown {UID} '{HOME}'; chmod 700 '{HOME}'; ip address add {INTERNET}/32 dev lo")
    web.Server(Proxy, "127.0.0.1", 3128)
    return upstream.start(stage.WORK)


def as_user(**more):
    return {"user": UID, "group": UID, "extra_groups": [], "cwd": HOME, "env": ENV, **more}


def rig(*words, status=0, **more):
    return commands.output(PROGRAMS / "promenade", "rig", *words, status=status, timeout=stage.PATIENCE_S, **as_user(**more))


def listed(name="default"):
    return json.loads(rig("list", "--json", "--name", name))[0]


def switches(name="default"):
    return {vm["name"]: (vm["power"], vm["cable"]) for vm in listed(name)["vms"]}


def await_vms(name="default"):
    until(lambda: all(power == "on" for power, _ in switches(name).values()), lambda: commands.tail(RIGS / name / "logs/serve.log"))


def up(*words, name="default"):
    said = rig("up", "--no-wait", "--memory", "2048", "--name", name, *words)
    await_vms(name)
    return said


def supervisor_of(name="default"):
    return state.Rig(name, RIGS / name).supervisor_pid()


def qemu_lines():
    lines = []
    for pid in (pid for pid, name in processes().items() if name.startswith("qemu")):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            lines.append(Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " "))
    return lines


def vm_reaches(address, port, name="default"):
    """A namespace on the rig's bridge stands in for a VM."""
    guest, inside = namespace.Host(), ("nsenter", f"--net=/proc/{supervisor_of(name)}/ns/net")
    number = next(GUEST_NUMBERS)
    run(*inside, "ip", "link", "add", f"guest{number}", "up", "master", "br0", "type", "veth", "peer", "name", "eth0", "netns", guest.pid)
    guest.run("sh", "-ec", f"ip address add {state.SUBNET}.{number}/24 dev eth0; ip link set eth0 up; ip route add default via {state.SERVER}")
    with guest.entered(), socket.socket() as client:
        client.settimeout(4)
        return client.connect_ex((address, port)) == 0


def assert_nothing_is_left():
    assert not set(processes().values()) & {"unshare", "nginx", "dnsmasq", "promenade", "serve-keeper"} and not qemu_lines(), processes()
    assert all(path.is_relative_to(HOME / ".cache") for path in HOME.rglob("*")), list(HOME.rglob("*"))
    assert sorted(name for _, name in socket.if_nameindex() if name.startswith(("br", "cp", "worker", "uplink"))) == []


def case_a_rig_is_an_ordinary_site():
    server = set_up()
    has(up("--workers", "1", "--disks", "20,3", "--boot-order", "disk"), "KVM cannot be used", "status page is https://127.0.0.1")
    assert switches() == {"cp-1": ("on", "on"), "worker-1": ("on", "on")}
    has(rig("list"), r"default +cp-1 +control-plane +198\.19\.251\.11 +on +on")
    has(next(line for line in qemu_lines() if "worker-1" in line), "-m 2048", "serial=OS,bootindex=0", "serial=DATA1")
    has(run("qemu-img", "info", "-U", RIGS / "default/vms/cp-1/disk1.qcow2"), "virtual size: 3 GiB")
    assert {line.split()[4].rpartition(":")[0] for line in run("ss", "-Hltun").splitlines() if "LISTEN" in line or ":67 " in line} <= {"127.0.0.1", "127.0.0.2"}
    config = yaml.safe_load(Path(listed()["kubeconfig"]).read_text())
    assert config["clusters"][0]["cluster"]["server"].startswith("https://127.0.0.1:") and config["current-context"] == "rig-default"

    path = RIGS / "default/lab.yaml"
    path.write_text(path.read_text().replace('name: default', '# Ours.\nname: edited'))
    has(rig("add", "--no-wait"), "Added worker-2")
    until(lambda: (RIGS / "default/lab/roles/worker-2.yaml").exists())
    assert "# Ours." in path.read_text() and switches()["worker-2"] == ("on", "on")
    login = base64.b64encode(f"operator:{(RIGS / 'default/lab/page-password').read_text().strip()}".encode()).decode()
    request = urllib.request.Request(listed()["page"] + "rack.json", headers={"Authorization": f"Basic {login}"})
    until(lambda: len(json.load(urllib.request.urlopen(request, context=ssl._create_unverified_context()))["machines"]) == 3)

    rig("power", "off", "worker-1")
    rig("cable", "off", "worker-2")
    rig("power", "off", "worker-2")
    rig("power", "on", "worker-2")
    assert switches() == {"cp-1": ("on", "on"), "worker-1": ("off", "on"), "worker-2": ("on", "off")}
    assert not any("worker-1" in line for line in qemu_lines())
    until(lambda: "SeaBIOS" in rig("console", "cp-1"))
    has(rig("up", "--timeout", "1", status=3), "timed out after 1 s: cp-1 is not Ready", f"logs are in {RIGS}/default/logs")
    rig("down")
    assert_nothing_is_left()
    asked = len(server.asked)
    up()
    assert len(server.asked) == asked and list(CACHE.glob("kubelet-*")), "the downloads are cached"


def case_machines_are_renamed_and_removed():
    set_up()
    up("--workers", "2")
    path = RIGS / "default/lab.yaml"
    lines = [line for line in path.read_text().splitlines() if "worker-1" not in line]
    path.write_bytes("\r\n".join([*lines, ""]).replace("name: worker-2", "name: worker-3").encode())
    has(rig("add", "--no-wait"), "Added worker-4")
    assert path.read_bytes().count(b"\r\n") == path.read_bytes().count(b"\n") == len(lines) + 1
    until(lambda: [vm["name"] for vm in listed()["vms"] if vm["state"] == "unlisted"] == ["worker-1"], listed)
    assert "worker-1 is not Ready" not in rig("up", "--timeout", "1", status=3)
    shutil.rmtree(RIGS.parent, ignore_errors=True)
    until(lambda: not qemu_lines(), "the VMs end with their directory")


def case_rigs_run_side_by_side():
    set_up()
    with socket.create_server((INTERNET, 80)), socket.create_server(("127.0.0.1", 81)):
        up(name="one")
        up("--no-internet", name="two")
        assert vm_reaches(INTERNET, 80, "one") and not vm_reaches(state.HOST, 81, "one"), "not the host's loopback"
        assert vm_reaches(state.SERVER, 8480, "two") and not vm_reaches(INTERNET, 80, "two")
    (RIGS / "one/link").symlink_to(RIGS / "two")
    rig("down", "--name", "one")
    assert [one["name"] for one in json.loads(rig("list", "--json"))] == ["two"] and switches("two") == {"cp-1": ("on", "on")}


def case_kills_at_any_time():
    """The supervisor's death is what a crash or a reboot of the host leaves."""
    set_up()
    for seconds in (0.15, 0.3, 0.5, 0.8, 1.5):
        with subprocess.Popen([PROGRAMS / "promenade", "rig", "up"], stdout=subprocess.DEVNULL, **as_user()) as process:
            threading.Event().wait(seconds)
            process.kill()
        if seconds in (0.3, 0.8):
            rig("down")
            assert_nothing_is_left()
    rig("up", "--no-wait")
    await_vms()
    authority = (RIGS / "default/lab/pki/ca.crt").read_text()
    for _ in range(2):
        os.kill(supervisor_of(), signal.SIGKILL)
        until(lambda: not qemu_lines() and "nginx" not in processes().values())
        assert not listed()["running"]
        has(rig("power", "on", "cp-1", status=1), "is not running: start it with 'promenade rig up'")
        rig("up", "--no-wait")
        await_vms()
    assert (RIGS / "default/lab/pki/ca.crt").read_text() == authority
    os.kill(supervisor_of(), signal.SIGKILL)
    (RIGS / "default/rig.json").write_text("")
    has(rig("up", status=1), "is damaged")
    rig("down")
    has(rig("down"), "There is no rig")
    until(lambda: "unshare" not in processes().values())
    assert_nothing_is_left()


def case_bad_input_and_failures():
    server = set_up()
    for words, pattern in (([], "COMMAND"), (["up", "--workers", "-1"], "--workers"), (["up", "--memory", "4G"], "not a number"),
                           (["up", "--disks", "8"], "from 16"), (["up", "--name", "../x"], "a-z, 0-9"), (["up", "--name", ""], "a-z, 0-9"),
                           (["up", "--firmware", "efi"], "secure-boot"), (["up", "--version", "latest"], "version"),
                           (["power", "cut", "cp-1"], "'on', 'off'|on, off")):
        has(rig(*words, status=2), pattern)
    has(rig("up", "--like", "none.yaml", status=None), "none.yaml.*No such file")
    has(rig("add", status=1), "there is no rig named 'default'")
    has(rig("up", "--help"), "--control-planes")
    os_tree.write(RIGS, {"mine/notes": "not a rig"})
    sh(f"chown -R {UID} '{HOME}'")
    for command in ("up", "down"):
        has(rig(command, "--name", "mine", status=1), "is not a rig's directory")
    (RIGS / "mine/notes").unlink()
    rig("down", "--name", "mine")
    assert_nothing_is_left()
    server.absent = "kubelet"
    has(rig("up", status=1), "the boot server has ended: Kubernetes has no release", "logs are in")
    has(rig("up", "--workers", "2", status=2), "exists with another --workers")
    has(rig("up", "--cache", "elsewhere", status=2), "exists with another --cache")
    server.absent = "^$"
    rig("up", "--no-wait", "--cache", CACHE.relative_to(HOME))
    await_vms()
    has(rig("console", "cp-2", status=2), "no VM named 'cp-2', only cp-1")
    with open(RIGS / "default/lab.yaml", "a") as file:
        file.write("regstries: []\n")
    until(lambda: "lab.yaml' is refused: " in rig("up", "--timeout", "1", status=None))
    has(rig("add", status=2), "regstries")
    assert list(switches()) == ["cp-1"]


def case_a_host_without_user_namespaces():
    set_up()
    os_tree.write(PROGRAMS, {"closed/unshare": "#!/bin/sh\necho 'unshare: write failed /proc/self/uid_map: Operation not permitted' >&2; exit 1\n"})
    (PROGRAMS / "closed/unshare").chmod(0o755)
    has(rig("up", status=1, env={**ENV, "PATH": f"{PROGRAMS}/closed:/usr/bin:/bin"}), "run this with sudo")
    with open("/etc/passwd", "a") as users:
        users.write(f"someone:x:{UID}:{UID}::{HOME}:/bin/sh\n")
    sudo = {"user": 0, "group": 0, "env": {**ENV, "HOME": "/root", "SUDO_USER": "someone"}}
    rig("up", "--no-wait", **sudo)
    await_vms()
    assert "client-key-data" in run("cat", listed()["kubeconfig"], **as_user())
    has(rig("down", status=1), "run 'sudo promenade rig down'")
    rig("down", **sudo)
    assert_nothing_is_left()
    assert not Path("/var/lib/containers").exists(), "skopeo's cache"


REAL = f"""# The rack.
name: rack
version: 1.34.2
endpoint: https://10.1.0.5:6443
virtualAddress: {{address: 10.1.0.5}}
backup: {{url: "https://{INTERNET}/backups/"}}
update: {{onChange: true, fleetLock: "https://{INTERNET}/lock"}}
registries: [{{host: mirror.example, username: me, passwordFile: secret/password}}]
serve: {{nodeOS: true, address: 10.9.0.1, httpPort: 8080}}
manifests: [{{file: manifests}}]
defaults:
  report: {{syslog: "udp://{INTERNET}:514"}}
  ntp: [{INTERNET}]
  os: {{install: {{disk: {{kind: nvme}}, mirror: true}}}}
  node: {{sysctl: &tuning {{vm.swappiness: 10}}, files: [{{path: /etc/motd, content: "no", mode: "0644"}}]}}
groups:
  storage: {{role: worker, os: {{disks: [{{disk: {{kind: hdd}}, filesystem: raw}}]}}, node: {{kubelet: {{labels: {{rack: "1.10"}}}}}}}}
machines:
  - {{name: cp-01, role: control-plane, advertiseAddress: 10.1.0.11, match: {{serial: A}}, bmc: {{url: "https://{INTERNET}"}}}}
  - {{name: big-01, groups: [storage], match: {{serial: B}}, bmc: {{url: "ipmi://{INTERNET}"}}, node: {{modulesLoad: [nbd]}}}}
"""


def case_a_rehearsal_touches_nothing_real():
    server, site = set_up(), Path("/var/lib/site")
    os_tree.write(site, {"lab.yaml": REAL, "secret/password": "throwaway\n", "bmc.secrets": "* admin throwaway\n",
                         "shared/a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"})
    (site / "manifests").mkdir()
    (site / "manifests/a.yaml").symlink_to("../shared/a.yaml")
    stage.promenade("serve", "--write", site / "lab.yaml")
    before, asked = tree(site), len(server.asked)
    with socket.create_server((INTERNET, 443)) as https, socket.socket(type=socket.SOCK_DGRAM) as ipmi:
        ipmi.bind((INTERNET, 623))
        said = up("--like", site / "lab.yaml")
        has(said, *(rf"\n  {key}\n" for key in ("backup", "virtualAddress", "update.fleetLock", "defaults.report", r"machines\[\].bmc",
                                                "defaults.os.install.mirror", "groups.storage.os.disks", "serve.httpPort")))
        (RIGS / "default/files/1/manifests/a.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}")
        until(lambda: "its roles are served" in (RIGS / "default/logs/serve.log").read_text())
        assert not vm_reaches(INTERNET, 443) and not select.select([https, ipmi], [], [], 0)[0]
    roles = {name: (RIGS / f"default/lab/roles/{name}.yaml").read_text() for name in ("cp-1", "worker-1")}
    assert INTERNET not in "".join(roles.values()) and "10.1.0." not in "".join(roles.values())
    real, copy = yaml.safe_load((site / "lab/roles/big-01.yaml").read_text()), yaml.safe_load(roles["worker-1"])
    assert all(copy["node"][key] == real["node"][key] for key in ("sysctl", "files", "modulesLoad")), copy
    assert (copy["node"]["kubelet"]["labels"], copy["cluster"]["version"]) == ({"rack": "1.10"}, "1.34.2")
    assert copy["cluster"]["caCertHashes"] != real["cluster"]["caCertHashes"] and len(server.asked) == asked
    rig("down")
    assert tree(site) == before and not list(CACHE.glob("kubelet*"))


def case_a_rehearsal_takes_other_spellings():
    os_tree.write(stage.WORK, {"a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}", "real.yaml": """version:\t"1.34.2"
networking: {podCIDR: [10.200.0.0/16, "fd00:1::/56"], serviceCIDR: "10.201.0.0/16,fd00:2::/112"}
backup: {url: https://backup.example/x?a=b}
serve: {nodeOS: true, image: null}
manifests+: [{file: a.yaml}]
groups: {tuned: {node: {sysctl: {vm.swappiness: 1}}}}
machines:
  - {name: a, role: control-plane, groups: null, match: {serial: A}}
  - {name: b, role: null, groups+: [tuned], os: {install: null, root: {label: own}}, match: {serial: B}}
"""})
    stage.promenade("validate", "real.yaml")
    os_tree.write(stage.WORK, {"real/served.json": json.dumps({"shared": {"audit": False, "encryption": True, "addons": {"follow": False}}})})
    rehearsal, copy = like.Rehearsal(stage.WORK / "real.yaml"), state.Rig("copy", stage.WORK / "copy")
    rehearsal.copy_to(copy)
    config = state.Config({"internet": False, "version": None, "firmware": "bios"}, "kvm", "",
                          [state.Vm(role, 1, "") for role in rehearsal.groups_by_role], rehearsal.groups_by_role)
    copy.cluster_file.write_text(cluster_file.format_file(rehearsal.document, "copy", config))
    stage.promenade("validate", copy.cluster_file)
    found = yaml.safe_load(copy.cluster_file.read_text())
    assert (found["audit"], found["addons"], "encryption" in found) == (False, {"follow": False}, False), "the defaults of an older site"
    assert found["networking"] == {"podCIDR": "10.200.0.0/16", "serviceCIDR": "10.201.0.0/16"} and found["machines"][1]["groups"][0] == "tuned", found


def case_a_rehearsal_of_cloud_workers_with_their_own_kubelet():
    os_tree.write(stage.WORK, {"real.yaml": json.dumps({
        "version": "1.34.2", "addons": {"cilium": {"values": {"k8sServiceHost": "10.1.0.5"}}},
        "defaults": {"node": {"kubelet": {"binary": "/usr/bin/kubelet"}}}, "groups": {"vms": {"instances": {}}}, "machines": [{"name": "a"}]})})
    rehearsal = like.Rehearsal(stage.WORK / "real.yaml")
    assert rehearsal.groups_by_role["worker"] == ["vms"]
    assert {"defaults.node.kubelet.binary", "addons.cilium.values.k8sServiceHost"} <= set(rehearsal.left_out), rehearsal.left_out


def case_a_node_that_was_ready_before_its_power_cut():
    """whole.py has a real API server."""
    ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": "1970-01-01T00:01:00Z"}
    cluster.get = lambda *_: {"items": [{"metadata": {"name": "a"}, "status": {"conditions": [ready]}}, {"metadata": {"name": "b"}, "status": {}}]}
    assert [bool(cluster.find_stale_node(None, "", started)) for started in ({"a": 59}, {"a": 60.5}, {"b": 0})] == [False, True, True]


def case_a_machine_is_added_to_any_layout():
    generator, config = random.Random(62), state.Config({}, "tcg", "")
    items = ("- {name: NAME}", "- {name: NAME,\n   a: b}  # a comment", "- name: NAME\n  text: |+\n    - kept\n", "-\n  name: NAME", "- &NAME {name: NAME}")
    for _ in range(300):
        indent = " " * generator.choice((0, 2, 4))
        machines = "".join(indent + generator.choice(items).replace("NAME", f"m{number}").replace("\n", f"\n{indent}") + "\n"
                           for number in range(generator.randint(1, 3)))
        text = generator.choice(("", "---\n", "# é\n")) + f"machines:\n{machines}" + generator.choice(("", "# the end\n", "name: x", "a:\n- b\n"))
        before, after = yaml.safe_load(text), yaml.safe_load(cluster_file.append_machine(text, state.Vm("worker", 1, ""), config, "lab.yaml"))
        added = [one for one in after["machines"] if one["name"] == "worker-1"]
        assert len(added) == 1 and {**after, "machines": [one for one in after["machines"] if one not in added]} == before, text


if __name__ == "__main__":
    runner.main({name.removeprefix("case_"): function for name, function in list(globals().items()) if name.startswith("case_")})
