#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Cluster files as people write them: the merge, anchors, CSV inventories, spellings and limits."""
import csv
import io
import json
import pathlib
import random
import re
import shutil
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


def read_sheet(text, status=0):
    """Returns each machine's match, and the messages about cells."""
    roles, said = render("inventory: m.csv\ngroups: {g: {}, h: {}}", text.encode(), status)
    return {name: role["match"] for name, role in roles.items()}, re.findall(r"m\.csv, (line .*)", said)


def case_damaged_cells_are_named():
    lost = ("1.23457e+17", "1,23457e+17", "1e+17", "1.23457E17", "1.2 x 10^17", "#REF!", "#NV", "#DIV/0!", "#N/D", "#####", "#\u00a1VALOR!",
            "#\u0417\u041d\u0410\u0427!", "#N/A", "Err:502", "Fehler:522", "=B7", "NULL", "(null)", "\\N", "NaN", "<NA>", "nil", "undefined", "$null")
    doubtful = ("123,456,789", "123.456.789", "123 456 789", "123\u00a0456", "123'456'789", "12,34,56,789", "1234567.0", "1.234,00", "0",
                "123457000000", "123456789012345000", "3/12/2024", 'CZ1"', "'CZ1'")
    macs = [f"52:54:00:00:00:{i:02x}" for i in range(len(lost + doubtful))]
    matches, said = read_sheet("Name;Serial;MAC\n" + "".join(f"m{i};{cell};{macs[i]}\n" for i, cell in enumerate(lost + doubtful)))
    assert [line.partition(": '")[0] for line in said] == [f"line {i + 2}: column 2 ('Serial')" for i in range(len(macs))], said
    assert [(matches[f"m{i}"]["mac"], "serial" in matches[f"m{i}"]) for i in range(len(macs))] == [(mac, i >= len(lost)) for i, mac in enumerate(macs)]
    matches, said = read_sheet("name;mac;uuid;sn\nnull;#BEZUG!;NULL;A1\nb;525400000000;;\nc;;;NULL\n")
    assert matches == {"null": {"serial": "A1"}, "b": {"mac": "52:54:00:00:00:00"}, "c": {"serial": "NULL"}}, matches
    assert [re.findall(r"\d", line)[:2] for line in said] == [["2", "1"], ["2", "2"], ["2", "3"], ["3", "2"], ["4", "4"]], said
    for rows, place in (("a;;NULL\nb;;NULL", "line 3: column 3"), ("a;#REF!;", "line 2: column 2"), ("a;5,254E+11;A1", "line 2: column 2")):
        assert any(line.startswith(place) for line in read_sheet("name;mac;sn\n" + rows, 2)[1]), rows


def case_totals_and_repeated_headers_are_named():
    said = read_sheet("Name,SN\na,4711\nName,SN\nb,4712\nTotal,9423\n")[1]
    assert [line.partition(" is read")[0] for line in said] == ["line 3: column 1 ('Name'): 'name'", "line 5: column 1 ('Name'): 'total'"], said


def case_real_serials_get_no_message():
    serials = ("12E4567", "1E10", "7E-12345", "5NULL12", "NAN1234", "JX7E2K2", "#12345", "123456789012345678", "000000000000", "1234.5678.9012",
               "0000-0012-3456-7890", "VMware-42 1a 5e", "..CN7475159G0123.", "SN:512", "10.2", "'123.456", "'NULL")
    matches, said = read_sheet("name;serial\n" + "".join(f"m{i};{serial}\n" for i, serial in enumerate(serials)))
    assert not said and [matches[f"m{i}"]["serial"] for i in range(len(serials))] == [serial.lstrip("'") for serial in serials], (said, matches)


def case_quotes_that_hide_rows_are_named():
    for text, words in (('name,sn,notes\na,A1,"old\nb,A2,\nc,A3,"new\nd,A4,\n', r"line 2: column 3 \('notes'\): .* lines 2 to 4 .* no role: b, c;"),
                        ('name,sn,notes\ra,A1,"old\rb,A2,19"\r', "line 2: column 3 .* no role: b;"),
                        ('name,sn,"notes\na,A1,19"\nb,A2,\n', "line 1: column 3 .* no role: a;"),
                        ('notes,name,sn\n"old,a,A1\n"new,b,A2\n', "line 2: column 1 .* no role: a;"),
                        ('name,sn,notes,groups,size\na,A1,"old,g,19"\n', "line 2: column 3 .* misplaced")):
        assert re.match(words, "\n".join(read_sheet(text)[1])), (text, read_sheet(text))
    assert read_sheet('name,notes,sn\na,"two\nlines",A1\nb,"x,A2\n', 2)[1] == ["line 4: column 2 ('notes'): a quote is not closed"]
    assert "line 1: column 1: a quote is not closed" in read_sheet('"Rack 7\nname,sn\na,A1\n', 2)[1]
    assert not read_sheet('name,sn,notes,groups,role\na,A1,"new:\nfan, disk, cable","g, h",\nb,A2,19" rack,,\nc,A3,"old" PSU,,\n')[1]


def case_stray_quotes_never_change_a_machine_silently():
    dice = random.Random(60)
    for _ in range(150):
        order, separator = dice.sample(range(4), 4), dice.choice(",;\t")
        rows = [["name", "serial", "notes", "rack"], *([f"m{i}", f"CZ{i}", dice.choice(("", "old PSU")), "r7"] for i in range(4))]
        for _ in range(dice.choice((1, 2, 2, 2, 3))):
            row, column = dice.choice(rows[1:]), dice.choice((0, 1, 2, 2, 2, 3, 3, 3))
            row[column] = dice.choice(('"{}', '"{}', '{}"')).format(row[column])
        text = "".join(separator.join(row[i] for i in order) + "\n" for row in rows)
        matches, said = read_sheet(text, None)
        assert said or matches == {f"m{i}": {"serial": f"CZ{i}"} for i in range(4)}, (text, matches)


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


def case_validate_knows_the_node_os():
    with tempfile.TemporaryDirectory() as scratch:
        pathlib.Path(scratch, "node-os.raw.zst").write_text("an image")
        check_node_os_warnings(shutil.copy(AGENT, scratch))


def check_node_os_warnings(agent):
    def said(keys, serve="nodeOS: true"):
        return commands.output(agent, "validate", "-", input=f"serve: {{{serve}}}\ndefaults: {{{keys}}}\n{ONE}")

    def mount(kind):
        return f'node: {{units: [{{name: mnt.mount, content: "[Mount]\\nWhat=a\\nType={kind}\\n"}}]}}'

    xfs = "os: {disks: [{mount: /srv, filesystem: xfs}]}"
    assert "Wi-Fi: wifis" in said("network: {wifis: {wlan0: {dhcp4: true}}}")
    assert "--out FILE cifs-utils" in said(mount("cifs"))
    assert "--out FILE cifs-utils davfs2'" in said(
        'node: {files: [{path: /etc/systemd/system/a.mount, content: "What = //nas/a\\n"}, {path: /etc/fstab, content: "a /b davfs rw\\n"}]}')
    assert "no ZFS" in said(mount(" zfs"))
    assert "no netplan for wakeonlan" in said("network: {ethernets: {eno1: {dhcp4: true, wakeonlan: true}}}")
    assert "wakeonlan" not in said("network: {ethernets: {eno1: {dhcp4: true, wakeonlan: false}}}")
    for version, sources, warns in (("1.22.17", "", True), ("1.23.17", "", False), ("1.22.17", "containerd: 'https://a.example/containerd-1.7.27.tar.gz'", False)):
        text = f"version: '{version}'\nserve: {{nodeOS: true, sources: {{{sources}}}}}\n{ONE}"
        assert ("containerd 2 cannot run" in commands.output(agent, "validate", "-", input=text)) == warns, text
    assert "which os.pivot keeps running" in said("os: {cmdline: iommu=pt, pivot: switch-root}")
    for keys in (mount("nfs4"), xfs, "os: {cmdline: iommu=pt}", "os: {cmdline: installed, pivot: switch-root}"):
        assert not re.search("lacks packages|does not reach", said(keys))
    with tempfile.TemporaryDirectory() as scratch:
        pathlib.Path(scratch, "os.raw.zst").write_text("an image")
        for packages, is_lacking in (("apt 1\nxfsprogs-doc 1\n", True), ("apt 1\nxfsprogs 1\n", False)):
            pathlib.Path(scratch, "os.raw.zst.packages").write_text(packages)
            assert (f"--out {scratch}/os.raw.zst xfsprogs" in said(xfs, f"image: {scratch}/os.raw.zst")) == is_lacking
        assert "os.raw.zst cloud-init" in said("os: {install: {userData: '#cloud-config'}}", f"image: {scratch}/os.raw.zst")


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
