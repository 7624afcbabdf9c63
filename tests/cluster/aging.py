# SPDX-License-Identifier: MIT
"""Reads and re-signs the certificates on a control plane's disk, with openssl."""
import base64
import pathlib
import re

from testrig import x509
from testrig.x509 import openssl

SIGNERS = {"pki/apiserver": "ca", "pki/apiserver-kubelet-client": "ca", "pki/front-proxy-client": "front-proxy-ca",
           "pki/etcd/server": "etcd/ca", "pki/etcd/peer": "etcd/ca", "pki/etcd/healthcheck-client": "etcd/ca",
           "pki/apiserver-etcd-client": "etcd/ca", "admin.conf": "ca", "controller-manager.conf": "ca",
           "scheduler.conf": "ca"}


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
        return x509.days_left(self.pem(name))

    def server(self, name):
        return re.search(r"server: (\S+)", (self.top / name).read_text())[1]

    def sign(self, name, seconds, more_names=(), subject=None):
        """Replaces a certificate by one for the same key that expires so many seconds from now."""
        names = [("IP:" if re.fullmatch(r"[0-9.]+|.*:.*", one) else "DNS:") + one for one in {*self.names(name), *more_names}]
        signer = x509.Certificate(self.top / "pki" / SIGNERS.get(name, "ca"))
        pem = x509.certify(self.key(name), subject or self.subject(name), signer, (-1800, seconds),
                           "extendedKeyUsage=serverAuth,clientAuth\n" + (f"subjectAltName={','.join(names)}" if names else ""))
        if name.endswith(".conf"):
            text = (self.top / name).read_text()
            (self.top / name).write_text(text.replace(self.embedded(name, "certificate"), base64.b64encode(pem.encode()).decode()))
        else:
            (self.top / f"{name}.crt").write_text(pem)

    def sign_all(self, seconds):
        for name in SIGNERS:
            self.sign(name, seconds)
