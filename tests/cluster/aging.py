# SPDX-License-Identifier: MIT
"""Reads and re-signs the certificates on a control plane's disk, with openssl."""
import base64
import datetime
import pathlib
import re
import ssl
import tempfile
import time

from worker import openssl

DAY = 86400
SIGNERS = {"pki/apiserver": "ca", "pki/apiserver-kubelet-client": "ca", "pki/front-proxy-client": "front-proxy-ca",
           "pki/etcd/server": "etcd/ca", "pki/etcd/peer": "etcd/ca", "pki/etcd/healthcheck-client": "etcd/ca",
           "pki/apiserver-etcd-client": "etcd/ca", "admin.conf": "ca", "controller-manager.conf": "ca",
           "scheduler.conf": "ca"}
AUTHORITY = """[ca]
default_ca = d
[d]
database = index
new_certs_dir = .
default_md = sha256
policy = p
rand_serial = yes
[p]
organizationName = optional
commonName = supplied
"""


class Certificates:
    """name is a key of SIGNERS, or a CA such as "pki/ca"."""

    def __init__(self, root):
        self.top = pathlib.Path(root, "etc/kubernetes")

    def embedded(self, name, field):
        return re.search(rf"client-{field}-data: (\S+)", (self.top / name).read_text())[1]

    def pem(self, name):
        if name.endswith(".conf"):
            return base64.b64decode(self.embedded(name, "certificate")).decode()
        return (self.top / f"{name}.crt").read_text()

    def key(self, name):
        if name.endswith(".conf"):
            return base64.b64decode(self.embedded(name, "key")).decode()
        return (self.top / f"{name}.key").read_text()

    def all(self):
        return {name: self.pem(name) for name in SIGNERS}

    def show(self, name, *what):
        return openssl("x509", "-noout", *what, text=self.pem(name))

    def names(self, name):
        return set(re.findall(r"(?:DNS|IP Address):([^,\s]+)", self.show(name, "-ext", "subjectAltName")))

    def subject(self, name):
        return self.show(name, "-subject", "-nameopt", "compat").strip().removeprefix("subject=")

    def days_left(self, name):
        return round((ssl.cert_time_to_seconds(self.show(name, "-enddate").strip().partition("=")[2]) - time.time()) / DAY)

    def server(self, name):
        return re.search(r"server: (\S+)", (self.top / name).read_text())[1]

    def sign(self, name, seconds, more_names=(), subject=None):
        """Replaces a certificate by one for the same key that expires so many seconds from now."""
        names = [("IP:" if re.fullmatch(r"[0-9.]+|.*:.*", one) else "DNS:") + one for one in {*self.names(name), *more_names}]
        signer = self.top / "pki" / SIGNERS.get(name, "ca")
        start, end = (datetime.datetime.fromtimestamp(time.time() + offset, datetime.timezone.utc).strftime("%Y%m%d%H%M%SZ")
                      for offset in (-1800, seconds))
        with tempfile.TemporaryDirectory() as temporary:
            work = pathlib.Path(temporary)
            for path, text in {"index": "", "conf": AUTHORITY, "key": self.key(name),
                               "ext": "extendedKeyUsage=serverAuth,clientAuth\n"
                                      + (f"subjectAltName={','.join(names)}\n" if names else "")}.items():
                (work / path).write_text(text)
            openssl("req", "-new", "-key", "key", "-subj", subject or self.subject(name), "-out", "csr", cwd=work)
            pem = openssl("ca", "-batch", "-notext", "-preserveDN", "-config", "conf", "-cert", f"{signer}.crt",
                          "-keyfile", f"{signer}.key", "-startdate", start, "-enddate", end, "-extfile", "ext",
                          "-in", "csr", cwd=work)
        if name.endswith(".conf"):
            text = (self.top / name).read_text()
            (self.top / name).write_text(text.replace(self.embedded(name, "certificate"), base64.b64encode(pem.encode()).decode()))
        else:
            (self.top / f"{name}.crt").write_text(pem)

    def sign_all(self, seconds):
        for name in SIGNERS:
            self.sign(name, seconds)
