#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Cluster files as people write them: the merge, anchors, CSV inventories, spellings and limits."""
import csv
import io
import json
import pathlib
import random
import re
import tempfile

import yaml
from testrig import TOP, commands, tally

AGENT = TOP / "build/host/promenade"
MAC = "b0:7b:25:d4:e6:1a"
ONE = "machines: [{name: a, match: {serial: A}}]\n"


def render(text, sheet=b"", status=0):
    """Returns the roles by name, and the output."""
    with tempfile.TemporaryDirectory() as scratch:
        top = pathlib.Path(scratch)
        (top / "lab.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())
        (top / "m.csv").write_bytes(sheet)
        said = commands.output(AGENT, "render", "--cluster", top / "lab.yaml", "--out", top / "out", status=status)
        return {path.stem: yaml.safe_load(path.read_text()) for path in top.glob("out/roles/*")}, said


def validate(text, pattern, status=2):
    said = commands.output(AGENT, "validate", "-", input=text, status=status)
    assert re.search(pattern, said), said


def case_merge():
    roles, said = render("""
defaults: {ntp: [d], os: {root: {label: x}}, node: {swap: keep, sysctl: {a.b: 1, c.d: 1}}}
groups:
  one: {ntp+: [g1], node: {sysctl: {a.b: 2}}}
  two: {ntp+: [g2], node: {sysctl: {a.b: 3}}}
machines:
- {name: a, match: {serial: A}, groups: [two, one], ntp+: [m], node: {swap: null, sysctl: {c.d: ~}}}
- {name: b, match: {serial: B}, ntp: [m], os: {root: {uuid: ab}}}
- {name: c, match: {serial: C}, groups: [two], ntp: null, ntp+: [m]}
""")
    assert [roles[name]["ntp"] for name in "abc"] == [["d", "g2", "g1", "m"], ["m"], ["m"]], roles
    assert roles["a"]["node"] == {"sysctl": {"a.b": 2}} and roles["b"]["os"] == {"root": {"uuid": "ab"}}, roles
    assert re.findall(r"'(\S+)' of (\w) .* replaces", said) == [("ntp", "b")], said


def case_overrides():
    roles, said = render("""
defaults: {ntp: [d], node: {files: [{path: /a, content: x}, {path: /b, content: x}]}}
machines: [{name: a, match: {serial: A}, ntpp: null, node: {files+: [{path: /a, content: z}]}}]
""")
    assert [file["content"] for file in roles["a"]["node"]["files"]] == ["x", "z"] and "did you mean 'ntp'" in said, said
    for removal in ("{install: null}", "null"):
        text = f"defaults: {{os: {{install: {{}}}}}}\nmachines: [{{name: a, match: {{serial: A}}, os: {removal}}}]\n"
        validate(text + "serve: {nodeOS: true}", "would still get")
        validate(text + "serve: {nodeOS: false}", "is good", 0)


def case_anchors_mean_what_they_mean_elsewhere():
    text = """
x-a: &a {ntp: [a], node: {swap: keep}}
x-b: &b {<<: *a, ntp: &servers [b, c], checks: {cpu: {min: 2}}}
machines:
- &first {name: a, <<: [*a, *b], match: {serial: A}}
- {<<: *first, name: b, match: {serial: B}, ntp: *servers}
"""
    assert render(text)[0] == render(json.dumps(yaml.safe_load(text)))[0]


def case_spellings():
    for mac in ("B0-7B-25-D4-E6-1A", "b07b.25d4.e61a", "B07B25D4E61A", "b07b25-d4e61a", "b07b-25d4-e61a"):
        match = render(f"machines: [{{name: a, match: {{mac: {mac}, serial: ' 7 7 '}}}}]\n---\n")[0]["a"]["match"]
        assert (match["mac"].lower(), match["serial"]) == (MAC, "7 7")
    assert render("machines: [{name: a, match: {mac: 001122334455, serial: 0070}}]")[0]["a"]["match"] == {"mac": "00:11:22:33:44:55", "serial": "0070"}
    files = [{"path": "/a", "content": "\U0001f600 <&> \\ud83d \"x\"\n"}]
    data = {"$schema": "x", "endpoint": None, "defaults": {"node": {"files": files}}, **yaml.safe_load(ONE)}
    for text in (json.dumps(data, indent="\t"), json.dumps(data, separators=",:"), json.dumps(data, ensure_ascii=False).encode("utf-16")):
        assert render(text)[0]["a"]["node"]["files"] == files
    validate("version: v1.37.2\nendpoint: https://a:6443/\nserve: {httpPort: 80.0}\n" + ONE, "/v1.37.2/bin", 0)


def case_any_spreadsheet_gives_the_same_machines():
    dice = random.Random(38)
    for _ in range(40):
        order = dice.sample(range(5), 5)
        rows = [[dice.choice((str.upper, str.title, str))(word) for word in ("host name", "mac_address", "serial number", "groups", "notes")],
                ["A ", dice.choice((MAC, "B07B25D4E61A")), dice.choice(("", "N/A", "-")), "G, h", 'caf\xe9; "new",\nline'], [""] * 5, ["b", "", dice.choice(("007", '="007"')), "", ""]]
        out = io.StringIO()
        writer = csv.writer(out, delimiter=dice.choice(",;\t|"), lineterminator=dice.choice(("\n", "\r\n")), quoting=dice.randrange(2))
        writer.writerows(dice.choice(([], [["Rack 7, row B"], []])) + [[row[i] for i in order] for row in rows] + [[]])
        roles, said = render("inventory: m.csv\ngroups: {g: {ntp: [g]}, h: {}}", out.getvalue().encode(dice.choice(("utf-8-sig", "utf-16", "cp1252"))))
        found = {name: (role["match"], role.get("ntp")) for name, role in roles.items()}
        assert found == {"a": ({"mac": MAC}, ["g"]), "b": ({"serial": "007"}, None)} and "not used: notes" in said.lower(), (out.getvalue(), found)


def case_mistakes_in_an_inventory():
    for sheet, words in ((b"PK\3\4\0", "as CSV"), (b"a,b", "is a header"), (b"name,mac,MAC address", "two columns"),
                         (b"name,mac\n\na,12", "m.csv, line 3: 'mac'"), (b"name,serial\na,1.2E+11", "rounded"), (b'name,sn\na,"1', "not closed"),
                         (b"name,sn,destroy\na,1,x", "16 hex"), (b"name,sn\na,1,2", "more cells"), (b"name,sn\na,", "at least one"), (b"name,sn,group\na,1,x", "no group 'x'")):
        said = render("inventory: m.csv", sheet, 2)[1]
        assert words in said, said


def case_limits():
    def machines(count):
        return "machines:\n" + "".join(
            f"- {{name: n{i}, match: {{serial: S{i}}}, network: {{ethernets: {{a: {{}}, b: {{}}}}, bonds: {{bond0: {{interfaces: [a, b], "
            f"addresses: [10.1.{i // 200}.{i % 200 + 1}/16], parameters: {{mode: 802.3ad}}}}}}}}}}\n" for i in range(count))
    validate(machines(5000), "5000 machine", 0)
    validate(machines(5001), "more than 5000 machines", 1)
    validate("x-0: &a0 x\n" + "".join(f"x-{i + 1}: &a{i + 1} [{f'*a{i}, ' * 9}]\n" for i in range(9)) + ONE, "each alias expanded", 1)


def case_validate_finds_what_would_fail_later():
    for text, words in (("serve: {dhcp: {range: 10.0.0.9-10.0.0.1}}", "lower one first"), ("serve: {dhcp: {router: 10.0.0.1}}", "go with 'range'"),
                        ("serve: {httpPort: 8443}", "must differ"), ("sshKeys: []", "'defaults.os.install'"), ("cni: cilium", "known here"),
                        ("serve: {nodeOS: true}\ndefaults: {os: {install: {userData: '#cloud-config'}}}", "no cloud-init"),
                        ("defaults: {disk: /dev/sda}", "'defaults.os.install'"),
                        ("defaults: {node: {kubelet: {binary: /k, extraArgs: {v: a b}}}}", "white space")):
        validate(f"{text}\n{ONE}", words)
    validate("machine: []", "did you mean 'machines'")
    validate("{apiVersion: promenade/v1, kind: Role, name: a}", "role 'a' is good", 0)


def case_damaged_ssh_keys():
    with tempfile.TemporaryDirectory() as scratch:
        for kind in ("ed25519", "ecdsa", "rsa"):
            commands.run("ssh-keygen", "-q", "-N", "", "-C", "", "-t", kind, "-f", f"{scratch}/{kind}")
            key = pathlib.Path(scratch, f"{kind}.pub").read_text().strip()
            install = {"image": {"url": "http://a/b", "sha256": "a" * 64}, "sshKeys": [f'from="a b" {key} me\n', key[:-4], f"{key[:60]} {key[60:]}"]}
            validate(f"defaults: {json.dumps({'os': {'install': install}})}\n{ONE}", r"\Awarning: entry 2 .*\nwarning: entry 3 ", 0)


def case_help_fits_on_a_screen():
    summary, everything = (commands.run(AGENT, "--help", *topic) for topic in ((), ("all",)))
    assert summary.count("\n") < 24 and max(map(len, summary.splitlines())) < 80
    for name in re.findall(r"^  promenade (?!init)([a-z-]+)", everything, re.M):
        assert name in summary and commands.run(AGENT, name, "--help").startswith(f"Usage:\n  promenade {name}"), name


if __name__ == "__main__":
    for title, function in list(globals().items()):
        if title.startswith("case_"):
            tally.call(title.removeprefix("case_"), function)
    tally.finish()
