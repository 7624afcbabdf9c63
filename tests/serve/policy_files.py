# SPDX-License-Identifier: MIT
"""`serve`, `validate` and the image builders agree about a policy directory."""
import contextlib
import gzip
import hashlib
import ssl
import sys
import textwrap

from artifacts import role_of
from folder import read_policy
from stage import AGENT, DOCUMENT, HOST, LAB, TOP, Serve, has, pair, promenade, sh, write
from testrig import commands, x509

POLICY = LAB / "policy"
PACK = f"import policy; policy.entries('policy', '{POLICY}', '{AGENT}')"


@contextlib.contextmanager
def added(name, content):
    path = POLICY / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    yield
    path.unlink()


def verdicts(status, of_serve=None):
    return [promenade("serve", "--write", DOCUMENT, status=status if of_serve is None else of_serve), promenade("validate", POLICY, status=status),
            commands.output(sys.executable, "-B", "-c", PACK, cwd=TOP / "initramfs", status=status)]


def case_any_encoding_is_accepted():
    write(*pair())
    ca = x509.create("corp").text()
    conf = "# für das Labor\nrole-server prov.example [::1]  # was old.example\nunsigned-http no\t# why\n"
    for pem, text in ((ssl.PEM_cert_to_DER_cert(ca), conf), (ca.encode("utf-16"), ("\ufeff" + conf).encode("utf-16-be")),
                      (ca.replace("\n", "\r\n").encode("utf-8-sig"), conf.replace("\n", "\r\n").encode("utf-8-sig"))):
        with added("ca/corp.pem", pem), added("policy.conf", text), added(".DS_Store", b"\0"):
            verdicts(0)
            assert read_policy() == {"ca/site.pem": f"{ca}\n{(POLICY / 'ca/serve.pem').read_text()}\n",
                                     "policy.conf": f"role-server prov.example [::1]\nunsigned-http no\nrole-server {HOST}\n"}


def case_every_ca_of_a_file_counts():
    write(*pair())
    one, two = (x509.create(name).text() for name in ("one", "two"))
    for content in (x509.der_of(one) + x509.der_of(two), one + textwrap.indent(two, "  ") + textwrap.indent(one, "# "),
                    *(one.encode(encoding) + two.encode(encoding) for encoding in ("utf-16", "utf-8-sig"))):
        with added("ca/corp.pem", content):
            promenade("serve", "--write", DOCUMENT)
            packed = read_policy()["ca/site.pem"]
            assert packed.startswith(one + two) and packed.count("BEGIN") == 3, packed


def case_all_refuse_the_same():
    write(*pair())
    verdicts(0)
    before, ca = read_policy(), x509.create("corp").text()
    for name, content, reason in (
            ("ca/key.pem", (ca + x509.new_key()).encode("utf-16"), "holds a private key"),
            ("client.pem", ca, "a certificate and its private key"),
            ("client.pem", ca + x509.new_key(), "a certificate and its private key"),
            ("ca/half.pem", f"{ca}#{ca}", "intact BEGIN"),
            ("ca/mixed.pem", ca.encode("utf-16") + ca.encode(), "mixes encodings"),
            ("policy.conf", "role-server a.examplerequire-signature yes", "one setting per line"),
            ("policy.conf", "role-server a -- was b", "must be host names"), ("policy.conf", "os-cmdline a ; b", "must be names"),
            ("policy.conf", "# why\nunsigned-htpp yes\n", "line 2: unknown word"),
            ("policy.conf", "require-signature", "must be yes or no"), ("policy.conf", "unsigned-http no yes", "must be yes or no"),
            ("policy.conf", "require-signature yes", "there is no key"), ("policy.conf", "\0require-signature yes", "NUL"),
            ("policy.conf", "role-server", "must be host names"), ("policy.conf", "role-server # none", "must be host names"),
            ("policy.conf", "role-server a https://b/", "must be host names"), ("policy.conf", "role-server b:8443", "must be host names"),
            ("policy.conf", "os-cmdline systemd.unit=x", "must be names of kernel parameters")):
        with added(name, content):
            for said in verdicts(1):
                has(said, f"policy '{POLICY}': .*{name}", reason)
    for name in ("policy.conf~", "README.md", "ca/._corp.pem"):
        with added(name, "unsigned-http yes\n"):
            has(promenade("serve", "--write", DOCUMENT), f"warning: .*'{name}' would be ignored")
    (POLICY / "policy.conf").symlink_to("missing")
    for said in verdicts(1):
        has(said, "policy.conf")
    assert read_policy() == before


def case_stray_files_stop_only_a_new_site():
    write(*pair())
    ca = x509.create("corp").text()
    with added("ca/corp.crt", ca):
        for _ in range(2):
            has(promenade("serve", "--write", DOCUMENT, status=1), "'ca/corp.crt' would be ignored")
    verdicts(0)
    before = read_policy()
    strays = (("ca/corp.crt", ca, "would be ignored"), ("corp.pem", ca, "would be ignored"), ("ca/cut.pem", b"\x30\x82", ""),
              ("ca/empty.pem", "", ""), ("ca/p7.pem", "-----BEGIN PKCS7-----\n", "openssl pkcs7 -print_certs"), ("keys/ca.pem", ca, ""),
              ("ca/both.pem", x509.der_of(ca) + x509.der_of(x509.new_key()), ""), ("ca/key.pem", x509.new_key(), "holds a private key"),
              ("client.pem", "", "a certificate and its private key"))
    for name, content, reason in strays:
        with added(name, content):
            for said in verdicts(1, of_serve=0):
                has(said, f"policy '{POLICY}': .*{name}", reason)
            assert read_policy() == before
    sh("cd lab/policy; rmdir keys; touch keys; mkdir old ca/dir.pem; ln -s missing ca/link.pem; mkfifo pipe ca/pipe.pem")
    with Serve() as serve:
        has(serve.said(), *(f"warning: .*skipped: .*{name}" for name in ("keys/", "'old'", "dir.pem", "link.pem", "'pipe'", "pipe.pem")))
        serve.takes(pair()[0])
    assert read_policy() == before


def case_roles_pin_the_netboot_image():
    """The initramfs has the policy, so an edit of the policy changes its digest."""
    def pins():
        promenade("serve", "--write", DOCUMENT)
        netboot = role_of("w1")["cluster"]["netboot"]
        served = [hashlib.sha256((LAB / "serve/www" / name).read_bytes()).hexdigest() for name in ("vmlinuz", "initramfs.cpio.zst")]
        assert [netboot[part]["sha256"] for part in ("kernel", "initramfs")] == served
        assert netboot["cmdline"] == (LAB / "serve/www/cmdline").read_text() and "promenade.unverified" not in netboot["cmdline"]
        return served

    first, worker = pair()
    worker.entry["match"] = {"mac": "02:00:00:00:AB:CD"}
    write(first, worker, update={"onChange": True})
    before = pins()
    assert "promenade.unverified" in (LAB / "serve/www/boot.ipxe").read_text()
    with added("ca/corp.pem", x509.create("corp").text()):
        assert pins() != before
    (LAB / "serve/www/host/02-00-00-00-ab-cd.ipxe").write_text("#!ipxe\n")
    promenade("serve", "--write", DOCUMENT)
    assert ["netboot" in role_of(one.entry["name"])["cluster"] for one in (first, worker)] == [True, False]
    write(first, worker, serve={"cmdline": "promenade.unverified"})
    has(promenade("serve", "--write", DOCUMENT, status=2), "serve.cmdline cannot have promenade.unverified")


def case_the_image_of_an_earlier_release_gets_no_pins():
    """Its agent would refuse those keys at every boot."""
    def pins(agent):
        (LAB.parent / "own.cpio.gz").write_bytes(gzip.compress(agent))
        write(*pair(), update={"onChange": True}, serve={"initramfs": "own.cpio.gz"})
        said = promenade("serve", "--write", DOCUMENT)
        return role_of("w1")["cluster"].keys() & {"netboot", "policy"}, "an earlier release" in said

    current = (TOP / "build/init").read_bytes()
    assert pins(current) == ({"netboot", "policy"}, False)
    assert pins(current.replace(b"promenade.unverified", b"")) == (set(), True)
