# SPDX-License-Identifier: MIT
"""Boots with secrets in all that the agent gets, which are looked for afterwards in all that others may read."""
import base64
import os
import time

from testrig import netboot, web, x509
from testrig.commands import run


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def leaks(places, secrets):
    """The lines of places that have one of the secrets, or its base64."""
    forms = {form for secret in secrets.values() for form in (
        secret, base64.b64encode(secret.encode()).decode().rstrip("="))}
    return [f"{name}: {line.strip()[:300]}" for name, text in places.items() for line in text.splitlines()
            if any(form in line for form in forms)]


def pin_of(certificate):
    """The words of a role that pin a cluster's CA."""
    return f'caCertHashes: ["{x509.pin(certificate)}"]'


class Mirror(web.Files):
    """Over plain HTTP; server.seen has the headers of each request."""

    def do_GET(self):
        self.server.seen.append(set(map(str.lower, self.headers)))
        super().do_GET()


class Planted:
    """Tests for a class with rig's servers, new_machine() and check_prepared()."""

    def make_certificate(self, subject):
        """Key and certificate by the rig's CA, in one text."""
        made = self.servers.ca.issue(self.machine.path("planted"), "", subject=subject)
        return read(made.pem), read(made.key).splitlines()[1]

    def start_planted(self, secrets, *words):
        """A boot with the policy's client certificate, and role URLs with a password and with a token."""
        pem, secrets["client key"] = self.make_certificate("/CN=client")
        with open(self.machine.path("client.pem"), "w", encoding="ascii") as out:
            out.write(pem)
        secrets.update(user="SECRET-OF-USER", role="SECRET-OF-ROLE")
        urls = (f"https://u:{secrets['user']}@{netboot.SERVER}:{netboot.PORT}/role.yaml",
                f"{self.servers.base}/role.yaml?token={secrets['role']}")
        more = {} if self.machine.kind == "loop" else {"FAULT_DISKS": "/disks", "FAULT_EXE": "/out/agent"}
        self.machine.running = netboot.Boot(
            self.machine, [*(f"promenade.role={url}" for url in urls), "promenade.rolewait=3", *words], more)
        return self.machine.running

    def watch(self, boot, until=None):
        """Waits for the boot's end or for a text on its console; what everybody could see of its processes."""
        seen, end = [], time.monotonic() + 150
        while not boot.ended() and time.monotonic() < end and not (until and until in boot.console):
            seen.append(netboot.seen_of_processes())
        return "\n".join(seen)

    def places(self, boot, processes):
        """All that others may read, but for the disk."""
        capture = self.machine.path("capture")
        if self.machine.kind == "folder":
            run(netboot.AGENTS["folder"].removesuffix("-boot"), "facts", "--root", self.machine.path("disk"), "--out",
                    capture, env={**os.environ, "ASAN_OPTIONS": "detect_leaks=0"})
            self.assertEqual(os.stat(capture).st_mode & 0o777, 0o600)
        return {"processes": processes, "console": boot.console + boot.output, "kernel log": read(self.machine.path("kmsg")),
                "events": read(self.servers.folder + "/events.log"),
                "errors of the web server": read(self.servers.folder + "/error.log"),
                "capture": read(capture) if os.path.exists(capture) else ""}

    def test_planted_secrets_stay_where_they_belong(self):
        secrets = {name: f"SECRET-OF-{name.upper()}" for name in (
            "report", "phone", "artifact", "fstab", "proxy", "daemon", "registry")}
        allowed = {
            "etc/fstab": netboot.TREE["etc/fstab"] + f"//nas/a /mnt cifs password={secrets['fstab']} 0 0\n",
            "etc/docker/daemon.json": f'{{"http-proxy": "http://u:{secrets["daemon"]}@proxy"}}\n',
            "etc/systemd/system/docker.service.d/proxy.conf":
                f"[Service]\nEnvironment=HTTPS_PROXY=http://u:{secrets['proxy']}@proxy\n",
            "root/.docker/config.json": f'{{"auths": {{"registry": {{"auth": "{secrets["registry"]}"}}}}}}\n'}
        base = self.servers.base
        self.servers.role(
            artifacts=f'  - {{url: "{base}/tool?sig={secrets["artifact"]}", path: /opt/tool, '
                      f'sha256: "{self.servers.digest("tool")}"}}\n'
                      f'report: {{url: "{base}/kept-events?token={secrets["report"]}", '
                      f'phoneHome: "{base}/kept-events?token={secrets["phone"]}"}}')
        # The child that unpacks lives for milliseconds, so the samples of one boot may miss it.
        for _ in range(6):
            self.machine = self.new_machine(extra={
                **allowed, "var/lib/promenade/journal": "old\n", "etc/promenade/role.yaml": "old\n"})
            boot = self.start_planted(secrets)
            processes = self.watch(boot)
            self.check_prepared(boot.finish())
            if "promenade-unpack" in processes:
                break
        places = self.places(boot, processes)
        self.assertIn("promenade/state", places["events"])
        self.assertIn("promenade-unpack", places["processes"])
        texts = self.machine.texts()
        for path in ("etc/promenade/role.yaml", "var/lib/promenade/journal"):
            self.assertEqual(texts[path][0], 0o600, path)
        for path in [path for path in texts if path.startswith("etc/promenade/written/")]:
            self.assertEqual(texts.pop(path)[0], 0o600, path)
        for path in allowed:  # the original is beside it, for the same readers
            mode, _ = texts.pop("{0}/.{2}.promenade-saved".format(*path.rpartition("/")), texts[path])
            self.assertEqual(mode, texts[path][0], path)
        kept = {path: texts.pop(path)[1] for path in ["etc/promenade/role.yaml", *allowed]}
        self.assertEqual(leaks({**places, **{path: text for path, (_, text) in texts.items()}}, secrets), [])
        self.assertGreaterEqual(len(leaks(kept, secrets)), len(kept), "the search finds nothing at all")
        for line in boot.verdict["run-file"]:  # what the installed OS gets
            self.assertRegex(line, "^(700 |600 |644 |755 search$)")

    def test_a_mirror_does_not_learn_who_asks(self):
        with web.Server(Mirror, netboot.SERVER, 8080, self.servers.files) as mirror:
            mirror.seen = []
            self.servers.role(artifacts=f'  - {{url: "http://{netboot.SERVER}:8080/tool", path: /opt/tool, '
                                        f'sha256: "{self.servers.digest("tool")}"}}')
            self.check_prepared(self.boot().finish())
        self.assertTrue(mirror.seen)
        self.assertLessEqual(set().union(*mirror.seen), {"host", "user-agent", "accept", "accept-encoding", "range"})

    def keys_of_a_cluster(self):
        """The credential of a control plane, its CA's key, and what the role says of that cluster."""
        document, lab = self.machine.path("cluster.yaml"), self.machine.path("lab")
        with open(document, "w", encoding="ascii") as out:
            out.write("apiVersion: promenade/v1\nkind: Cluster\nversion: '1.35.4'\n"
                      f"endpoint: {self.servers.base}\ncredentials: {{url: '{self.servers.base}'}}\n"
                      "defaults: {os: {root: {label: root}}, node: {engine: {name: docker}}}\nmachines:\n"
                      "  - {name: node-0, role: control-plane, bootstrap: true, match: {serial: a}}\n"
                      "  - {name: node-1, role: control-plane, match: {serial: b}}\n")
        run(netboot.AGENTS["loop"], "render", "--cluster", document, "--out", lab)
        return (read(lab + "/credentials/node-1.json"), read(lab + "/pki/ca.key").splitlines()[1],
                f"{pin_of(lab + '/pki/ca.crt')}, role: control-plane, version: '1.35.4'")

    def test_planted_secrets_of_a_cluster(self):
        """The API server is one that quotes each request in its refusal."""
        ca = self.servers.folder + "/ca/ca.pem"
        pem, key = self.make_certificate("/O=system:nodes/CN=system:node:node-1")
        for what, text, secret, words in (
                ("token", "abcdef.secretoftoken123", "secretoftoken123", pin_of(ca)),
                ("credential", pem + read(ca), key, pin_of(ca)),
                ("credential", *self.keys_of_a_cluster())):
            with self.subTest(what=what, words=words):
                self.machine = self.new_machine()
                with open(self.machine.path("smbios"), "wb") as out:
                    out.write(b"\x0b\x05\0\0\1io.systemd.credential.binary:promenade." + what.encode() + b"=" +
                              base64.b64encode(text.encode()) + b"\0\0")
                self.servers.role(artifacts=f'report: {{url: "{self.servers.base}/kept-events"}}\n'
                                  f'cluster: {{action: join, endpoint: "{self.servers.base}", '
                                  f'timeouts: {{api: 1, certificate: 1}}, {words}}}')
                secrets = {what: secret}
                boot = self.start_planted(secrets)
                processes = self.watch(boot, "state=held")
                boot.cut()
                places = self.places(boot, processes)
                self.assertRegex(boot.console, "state=held .*what happened: cluster: ")
                texts = {path: text for path, (_, text) in self.machine.texts().items()}
                texts.pop("etc/promenade/role.yaml", "")
                self.assertEqual(leaks({**places, **texts}, secrets), [])
