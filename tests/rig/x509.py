# SPDX-License-Identifier: MIT
"""Keys and certificates, created by the openssl command so that they are independent of the agent's own code."""
import base64
import hashlib
import pathlib
import ssl
import tempfile
import time

from .commands import run

DAY = 86400
# Backdated, because a machine with a dead clock battery starts at the agent's build time.
LONG = (-3000 * DAY, 3650 * DAY)
CA = "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,digitalSignature\n"
# `openssl ca` is the only command of OpenSSL 3.0 that takes both dates.
CONFIG = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
default_md = sha256
rand_serial = yes
policy = any
[any]
organizationName = optional
commonName = supplied
"""


def openssl(*words, text=None, cwd=None):
    return run("openssl", *words, input=text, cwd=cwd)


def new_key(path=None):
    """Returns a P-256 private key as PEM, and writes it to the file if there is one."""
    pem = openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout")
    if path:
        pathlib.Path(path).write_text(pem)
        pathlib.Path(path).chmod(0o600)
    return pem


def new_signer(key, public):
    """Writes the two files of a key pair that signs roles."""
    pathlib.Path(public).write_text(openssl("pkey", "-pubout", text=new_key(key)))


def sign_file(key, path):
    openssl("dgst", "-sha256", "-sign", key, "-out", f"{path}.sig", path)


def der_of(pem):
    return base64.b64decode("".join(pem.splitlines()[1:-1]))


def new_public_point():
    """A P-256 public key in hex, as the agent sends it when it asks for a sealed credential."""
    return der_of(openssl("pkey", "-pubout", text=new_key()))[-65:].hex()


def pin(certificate):
    """The hash of a CA's public key, as kubeadm and caCertHashes write it."""
    return "sha256:" + hashlib.sha256(der_of(openssl("x509", "-in", certificate, "-noout", "-pubkey"))).hexdigest()


def days_left(pem):
    end = openssl("x509", "-noout", "-enddate", text=pem).strip().removeprefix("notAfter=")
    return round((ssl.cert_time_to_seconds(end) - time.time()) / DAY)


def certify(key, subject, issuer, valid=LONG, extensions=""):
    """Returns a certificate for a private key, both as PEM. `issuer` is a Certificate, or None for a self-signed one.
    `valid` is the start and the end in seconds from now. `extensions` are lines of x509v3_config(5)."""
    start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in valid)
    signer = ["-cert", issuer.crt, "-keyfile", issuer.key] if issuer else ["-selfsign", "-keyfile", "key"]
    with tempfile.TemporaryDirectory() as work:
        files = {"config": CONFIG, "index": "", "key": key, "extensions": f"subjectKeyIdentifier=hash\n{extensions}\n"}
        for name, text in files.items():
            pathlib.Path(work, name).write_text(text)
        openssl("req", "-new", "-key", "key", "-subj", subject, "-out", "request", cwd=work)
        return openssl("ca", "-batch", "-notext", "-preserveDN", "-config", "config", *signer, "-startdate", start,
                       "-enddate", end, "-extfile", "extensions", "-in", "request", cwd=work)


class Certificate:
    """The files STEM.crt and STEM.key. One that the rig has created also has both in STEM.pem."""

    def __init__(self, stem):
        self.stem = pathlib.Path(stem).absolute()
        self.crt, self.key, self.pem = (f"{self.stem}.{suffix}" for suffix in ("crt", "key", "pem"))

    def issue(self, stem, names="IP:127.0.0.1", **how):
        """Creates a certificate that this CA has signed. A relative stem is in the CA's directory."""
        return create(self.stem.parent / stem, self, names, **how)

    def text(self):
        return pathlib.Path(self.crt).read_text()


def create(stem, issuer=None, names="", subject=None, valid=LONG, extensions=""):
    """Creates a key and a certificate. Without an issuer it is a root CA, which can also serve `names` itself."""
    made = Certificate(stem)
    key = new_key(made.key)
    extensions = ("" if issuer else CA) + (f"subjectAltName={names}\n" if names else "") + extensions
    certificate = certify(key, subject or f"/CN={made.stem.name}", issuer, valid, extensions)
    pathlib.Path(made.crt).write_text(certificate)
    pathlib.Path(made.pem).write_text(certificate + key)
    return made


def server_context(pem, client_ca=None, minimum=ssl.TLSVersion.TLSv1_2, maximum=ssl.TLSVersion.TLSv1_3):
    """`pem` has the certificate and the key. With a client CA, the server requires a client certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    context.minimum_version, context.maximum_version = minimum, maximum
    if client_ca:
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(client_ca)
    return context
