# SPDX-License-Identifier: MIT
"""A real container registry that requires TLS and a password."""
import json

from . import commands, wait, web, x509
from .commands import run

USER, PASSWORD = "robot$lab", 'p@ss: "word" #1'


class Registry:
    def __init__(self, folder, address):
        self.host, self.log = f"{address}:5443", folder / "registry.log"
        ca = x509.create(folder / "registry-ca")
        own = ca.issue("registry", f"IP:{address}")
        hashed = run("perl", "-e", "print crypt($ARGV[0], '$2a$04$' . '.' x 22)", PASSWORD)
        (folder / "htpasswd").write_text(f"{USER}:{hashed}\n")
        (folder / "registry.password").write_text(PASSWORD + "\r\n")
        (folder / "registry.json").write_text(json.dumps({
            "version": "0.1", "storage": {"filesystem": {"rootdirectory": f"{folder}/registry-data"}},
            "http": {"addr": self.host, "tls": {"certificate": own.crt, "key": own.key}},
            "auth": {"htpasswd": {"realm": "test", "path": f"{folder}/htpasswd"}}}))
        self.process = commands.start("docker-registry", "serve", folder / "registry.json", log=self.log)
        self.entry = {"host": self.host, "caFile": ca.crt, "username": USER, "passwordFile": f"{folder}/registry.password"}
        wait.until("the registry listens", lambda: web.listens(address, 5443))

    def push(self, archive, name):
        run("skopeo", "copy", "--dest-tls-verify=false", f"--dest-creds={USER}:{PASSWORD}", f"oci-archive:{archive}", f"docker://{self.host}/{name}")
