# SPDX-License-Identifier: MIT
"""What is written, and who can read it."""
import os
import re
import shutil
import subprocess
import time

import yaml

from stage import (DOCUMENT, HOST, INITRAMFS, KERNEL, LAB, NOBODY, WORK, Machine, Serve, has, open_home, pair, promenade, save, sh, tree,
                   until, write)
from testrig import upstream, x509


def read_policy():
    """{path: text} of the archive behind the initramfs, as cpio unpacks it."""
    image, folder = (LAB / "serve/www/initramfs.cpio.zst").read_bytes(), WORK / "unpacked"
    assert image.startswith(INITRAMFS + b"\0\0\0" + b"070701"), image[:40]
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    subprocess.run(["cpio", "--quiet", "-id"], input=image[16:], cwd=folder, check=True)
    return {str(path.relative_to(folder / "promenade/policy")): path.read_text() for path in folder.rglob("*") if path.is_file()}


def case_microcode_goes_first():
    """The kernel finds it nowhere else."""
    sh("cp -a /run/bin /run/copy; echo 070701 microcode. >/run/copy/microcode.cpio; mount --bind /run/copy /run/bin")
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    assert (LAB / "serve/www/initramfs.cpio.zst").read_bytes().startswith(b"070701 microcode.\n" + INITRAMFS)


def case_smallest_document():
    first, worker = Machine("cp", 11), Machine("w1", 21, "serial")
    save(f"version: '1.34.2'\nmachines:\n- {{name: cp, match: {{mac: '{first.mac}'}}}}\n- {{name: w1, match: {{serial: CZ21}}}}\n")
    promenade("validate", DOCUMENT)
    assert not LAB.exists()
    has(promenade("serve", DOCUMENT, status=3), "how-to/offline.md")
    upstream.start(WORK)
    with Serve() as serve:
        has(serve.said(), "the cluster is made by cp", f"link boot, address {HOST}")
        warnings = [line for line in serve.said().splitlines() if line.startswith("warning") and "do not boot" not in line]
        assert len(warnings) <= 3 and not any(word in "".join(warnings) for word in ("DHCP", "policy", "ip=", "time=")), warnings
        assert first.request("/vmlinuz", port=8480) == (200, KERNEL)
        has(first.request("/boot.ipxe", port=8480)[1].decode(), f"set base http://{HOST}:8480\n")
        has(sh(f"curl -s tftp://{HOST}/autoexec.ipxe"), "^#!ipxe")
        cluster = first.awaits_role()["cluster"]
        assert (cluster["action"], cluster["endpoint"]) == ("bootstrap", "https://10.9.0.11:6443"), cluster
        assert worker.awaits_role()["cluster"]["credential"] == {"url": f"https://{HOST}:8443/sealed/w1.pem"}
        has(promenade("validate", "--ca", LAB / "policy/ca/serve.pem", f"https://{HOST}:8443/roles/serial/CZ21.yaml"), "'w1' is good")


def case_twice_is_once():
    sh("openssl ecparam -name prime256v1 -genkey -noout -out key")
    write(*pair())
    for words in ([], ["--key", "key"]):
        promenade("serve", "--write", *words, DOCUMENT)
        before, second = tree(), int(time.time())
        until(lambda second=second: int(time.time()) > second)  # a signed role's serial counts seconds
        promenade("serve", "--write", *words, DOCUMENT)
        assert tree() == before, set(tree().items()) - set(before.items())
    serial = yaml.safe_load((LAB / "roles/w1.yaml").read_text())["serial"]
    write(pair()[0], Machine("w1", 21, ntp=["10.9.0.2"]))
    promenade("serve", "--write", "--key", "key", DOCUMENT)
    assert [yaml.safe_load((LAB / f"roles/{name}.yaml").read_text())["serial"] > serial for name in ("cp", "w1")] == [False, True]
    role = LAB / "serve/https/roles/mac/52-54-00-ab-00-15.yaml"
    (WORK / "public").write_text(read_policy()["keys/site-0.pem"])
    sh(f"openssl dgst -sha256 -verify public -signature {role}.sig {role}")


def case_nothing_secret_is_served():
    open_home()
    first, worker = pair()
    write(first, worker)
    os.umask(0)
    with Serve() as serve:
        first.is_released(serve)
        until(lambda: worker.secret(".pem"))
        files = [path for path in LAB.rglob("*") if path.is_file()]
        marks = [b"PRIVATE KEY-----", b"client-key-data", b'"ca.key"', first.key.encode()]
        secrets = [path for path in files if any(mark in path.read_bytes() for mark in marks)
                   and path.name not in ("ipxe.efi", "snponly.efi", "undionly.kpxe") and "review" not in path.parts]
        assert len(secrets) >= 11, secrets
        assert sh("; ".join(f"[ ! -r {path} ] || echo {path}" for path in secrets), **NOBODY) == ""
        assert sh(f"find {LAB} -perm /022 ! -type l") == ""
        (LAB / "artifacts").mkdir(exist_ok=True)
        for name in ("pki/ca.key", "serve/tls/ca.pem", "admin.conf", "credentials/cp.json", "serve/machines.jsonl", "roles/cp.yaml"):
            for way in ("/", "/../../", "/artifacts/../", "/artifacts../", "/artifacts/%2e%2e/", "/roles/../../../", "/sealed/..%2f..%2f..%2f"):
                for port in (8480, 8443):
                    assert worker.request(way + name, port=port)[0] in (400, 403, 404), (way, name, port)
            for way in ("", "../../", "%2e%2e/%2e%2e/", f"{LAB}/"):
                assert sh(f"curl -s --path-as-is tftp://{HOST}/{way}{name} || :") == "", (way, name)
        assert [worker.request("/", port=port)[0] for port in (8480, 8443)] == [403, 301]
        for path in ("/sealed/", "/roles/", "/artifacts/", "/events"):
            assert {worker.request(path, port=port)[0] for port in (8480, 8443)} <= {403, 404}, path


def case_policy():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    own = (LAB / "policy/ca/serve.pem").read_text()
    assert {name: text.strip() for name, text in read_policy().items()} == {
        "ca/site.pem": own.strip(), "policy.conf": f"role-server {HOST}"}
    (LAB / "policy/ca/site.pem").write_text(x509.create("site").text())
    (LAB / "policy/policy.conf").write_text("os-cmdline quiet")
    promenade("serve", "--write", DOCUMENT)
    policy = read_policy()
    assert policy["ca/site.pem"].count("BEGIN CERT") == 2 and policy["policy.conf"].split("\n")[:2] == ["os-cmdline quiet", f"role-server {HOST}"]
    for name, text, words, status in (("ca/key.pem", x509.new_key(), "is skipped: .* holds a private key", 0),
                                      ("ca/key.pem", own + x509.new_key(), "holds a private key", 1),
                                      ("policy.conf", "require-signature yes\n", "by --key", 1),
                                      ("policy.conf", "unsigned yes\n", "policy.conf line 1: unknown word", 1)):
        (LAB / "policy" / name).write_text(text)
        has(promenade("serve", "--write", DOCUMENT, status=status), words)
        (LAB / "policy" / name).unlink()
        assert read_policy() == policy


def case_another_address_and_another_ca():
    first, worker = pair()
    write(first, worker)
    sh("ip address add 10.9.0.2/24 dev boot")
    with Serve() as serve:
        ca, keys = read_policy()["ca/site.pem"], tree(LAB / "pki")
        serve.takes(first, worker, serve={"address": "10.9.0.2"})
        worker.host = "10.9.0.2"
        until(lambda: "10.9.0.2:8443" in sh("ss -ltn"))
        assert worker.role()["report"]["url"] == "https://10.9.0.2:8443/events"
        assert read_policy() == {"ca/site.pem": ca, "policy.conf": "\nrole-server 10.9.0.2\n"}
    shutil.rmtree(LAB / "serve/tls")
    with Serve():
        assert worker.role() and ca not in read_policy()["ca/site.pem"] and tree(LAB / "pki") == keys


def case_roles_are_where_machines_ask():
    serials = ["VMware-56 4d 2a", "a/b", "..CN7475.", "100%?#&+", ";|*", "'\"\\"]
    odd = [Machine(f"s{i}", 30 + i, "serial", serial) for i, serial in enumerate(serials)]
    by_uuid, by_mac = Machine("u", 21, "uuid"), Machine("m", 22)
    by_uuid.entry["match"]["uuid"], by_mac.entry["match"]["mac"] = by_uuid.uuid.upper(), by_mac.mac.upper()
    write(by_uuid, by_mac, *odd, version=None, archives=None)
    with Serve() as serve:
        for machine in (by_uuid, by_mac, *odd):
            assert machine.role()["name"] == machine.name
            serve.says(rf"(?m)^{machine.name} +{machine.address} +received its role")
        for serial in ("../../www/x", "/x", "a//b", "a/./b"):
            write(Machine("bad", 40, "serial", serial), version=None, archives=None)
            serve.says("error: .*no file can be named after its serial")
        serve.takes(Machine("u", 21, "serial"), version=None, archives=None)
        assert [path.name for path in (LAB / "serve/https/roles").rglob("*")] == ["serial", "CZ21.yaml"]
        serve.takes(version=None, archives=None)
        assert by_uuid.role() is None
        serve.says(f'is not in the cluster file: match: {{mac: "{by_uuid.mac}"}}, serial CZ21')


def case_write_without_root():
    open_home()
    write(*pair())
    os.chown(WORK, 65534, 65534)
    has(promenade("serve", DOCUMENT, status=2, **NOBODY), "need root")
    has(promenade("serve", "--write", DOCUMENT, **NOBODY), "promenade serve --watch")
    sh(f"dnsmasq --test -C {LAB}/serve/dnsmasq.conf; nginx -q -t -e stderr -c {LAB}/serve/nginx.conf", **NOBODY)
    write(Machine("cp", 11))
    has(promenade("serve", "--write", DOCUMENT, **NOBODY), "credentials and roles, the cluster its add-ons, and the page its data, while this runs")


def case_folders_that_the_servers_cannot_take():
    """One like /root, one with blanks, and a link into the first."""
    sh("mkdir -m 700 closed; mkdir 'my lab' open closed/far; ln -s ../closed/far open/lab")
    for name in ("closed", "my lab", "open"):
        first, worker = pair()
        worker.lab = WORK / name / "lab"
        write(first, worker, path=WORK / name / "lab.yaml")
        with Serve(path=WORK / name / "lab.yaml"):
            assert worker.role() and until(lambda worker=worker: worker.secret(".pem"))
            has(sh(f"curl -s tftp://{HOST}/autoexec.ipxe"), "^#!ipxe")
        assert "promenade-serve" not in sh("cat /proc/mounts")
    assert sh("stat -c %a closed") == "700\n"
    has(promenade("serve", "--write", "my lab/lab.yaml", status=2), "move the cluster file")
    has(promenade("serve", "--write", "closed/lab.yaml"), "warning: .* may not enter")


def case_folder_of_another_user():
    """In a place like /tmp he could have put his own CAs there, and could change what dnsmasq runs as root."""
    write(*pair())
    for script in ("mkdir lab; chown 65534 lab", "chown 0 lab; chmod 777 lab"):
        sh(script)
        has(promenade("serve", "--write", DOCUMENT, status=1), "another user")
        assert not os.listdir(LAB)
    sh("chmod 755 lab; chown 65534 lab lab.yaml")
    promenade("serve", "--write", DOCUMENT)


def case_folder_that_was_closed():
    """As `promenade render` makes it. What a person has put there relies on that."""
    open_home()
    first, worker = pair()
    write(first, worker)
    sh("mkdir -m 700 lab; mkdir lab/credentials; echo secret | tee lab/key.pem lab/credentials/cp.certificateKey open\n"
       "ln -s ../open lab/link")
    with Serve():
        assert until(lambda: worker.secret(".pem"))
        assert sh("cat lab/key.pem lab/credentials/cp.certificateKey open || :", **NOBODY) == "secret\n"


def case_folder_from_a_backup():
    """It was copied under a strict umask."""
    first, worker = pair()
    write(first, worker)
    assert "serve nothing" not in promenade("serve", "--write", DOCUMENT)
    sh("mv lab old; umask 077; cp -r old lab")
    advice = re.search("can serve nothing: in '(.*)' run '(.*)'", promenade("serve", "--write", DOCUMENT))
    sh(advice[2], cwd=advice[1])
    with Serve() as serve:
        assert "serve nothing" not in serve.said()
        assert worker.role() and until(lambda: worker.secret(".pem"))
        has(sh(f"curl -s tftp://{HOST}/autoexec.ipxe"), "^#!ipxe")


def case_a_user_cannot_stop_the_sealing():
    """Whoever can open the folder can take the lock that is on it."""
    open_home()
    first, worker = pair()
    write(first, worker)
    LAB.mkdir()
    with Serve():
        assert sh("flock -n lab echo held || :", **NOBODY) == ""
        has(promenade("validate", DOCUMENT, **NOBODY), "is good")


def case_grub_of_debian_12():
    """The lines are those of the packages."""
    (LAB / "loaders").mkdir(parents=True)
    for version, more, warns in (("2.06-13+deb12u2", {}, True), ("2.12-9+deb13u4", {}, False),
                                 ("2.06-13+deb12u2", {"dhcp": {"range": "10.9.0.100-10.9.0.199"}}, False)):
        (LAB / "loaders/grubx64.efi").write_text(f"MZ\0grub.debian,5,Debian,grub2,{version},https://tracker.debian.org/pkg/grub2\n")
        write(*pair(), serve={"secureBoot": True, **more})
        assert ("GRUB of Debian 12" in promenade("serve", "--write", DOCUMENT)) == warns, (version, more)
