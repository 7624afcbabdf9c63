#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A machine boots by the commands and files of agent/doc/how-to/own-servers.md, with the real
servers. Needs root, loop devices, and the programs that tests/cluster/kube/build.sh builds."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
import urllib.request

from testrig import manual, netboot, tally, wait, web, x509
from testrig.commands import run

UUID, SERIAL, MAC = "4c4c4544-0042-3510-8052-b4c04f4a3132", "CZ3101", "52:54:00:12:34:56"
BUILD = os.path.join(netboot.TOP, "tests/cluster/kube/build.sh")
WRITTEN = ["/etc/ssl", "/var/lib", "/var/www"]  # by the commands of the pages
PAGE = "how-to/own-servers.md"


class Site(netboot.Servers):
    """The host of the manual: both names are its own, and DNS knows them."""

    def make_certificates(self):
        step = manual.blocks(PAGE, "Without `serve`")[0]
        run("sh", "-ec", step)
        for source, name in (("/etc/ssl/private/prov.key", "server.key"), ("/etc/ssl/prov.pem", "server.crt")):
            shutil.copy(source, os.path.join(self.folder, name))
        os.mkdir(os.path.join(self.folder, "ca"))
        shutil.copy("/etc/ssl/prov.pem", os.path.join(self.folder, "ca"))

    def dnsmasq(self):
        return super().dnsmasq(f"--host-record=prov.example,boot.example,{netboot.SERVER}",
                               f"--dhcp-host={MAC},192.0.2.57", dns=True)


class Pages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        programs = subprocess.run([BUILD, "servers"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
        os.environ["PATH"] = programs + ":" + os.environ["PATH"]
        cls.folder = tempfile.mkdtemp(prefix="servers.")
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        for path in WRITTEN:
            os.makedirs(path, exist_ok=True)
            run("mount", "-t", "tmpfs", "none", path)
        os.makedirs("/etc/ssl/private")
        os.makedirs("/var/lib/matchbox")
        with open("/etc/ssl/openssl.cnf", "w", encoding="ascii") as out:
            out.write("[req]\ndistinguished_name = name\n[name]\n")
        cls.site = Site(cls.folder)
        cls.site.start("dnsmasq")
        cls.addClassCleanup(cls.site.stop)

    def setUp(self):
        self.machine = netboot.Machine(self.site, "loop")
        self.addCleanup(self.machine.done)
        os.mkdir(self.machine.path("dmi"))
        for name, text in (("dmi/product_uuid", UUID), ("dmi/product_serial", SERIAL),
                           ("policy.conf", "role-server prov.example")):
            with open(self.machine.path(name), "w", encoding="ascii") as out:
                out.write(text + "\n")

    def start(self, *words):
        """Runs a page's commands, or a server, until the end of the test."""
        process = subprocess.Popen(words, start_new_session=True, cwd=self.folder, stdout=subprocess.DEVNULL)
        self.addCleanup(lambda: os.killpg(process.pid, 9) or process.wait())

    def get(self, path, port):
        """What iPXE gets, which takes HTTP alone. Servers take a moment to listen."""
        wait.until(f"a server on port {port}", lambda: web.listens(netboot.SERVER, port), 10)
        with urllib.request.urlopen(f"http://{netboot.SERVER}:{port}/{path}", timeout=5) as answer:
            return answer.read().decode()

    def boots(self, *words):
        boot = netboot.Boot(self.machine, words, {}).finish()
        self.assertTrue(boot.verdict, boot.console)
        self.assertIn("'worker-07' from https://prov.example", boot.console)
        return boot

    def know_a_key(self):
        """An image that knows a key asks for the role's signature."""
        os.mkdir(self.machine.path("keys"))
        x509.new_signer(self.folder + "/role.key", self.machine.path("keys/a.pem"))

    def boots_by_matchbox(self, *options):
        steps = manual.blocks(PAGE, "Roles from Matchbox")[0]
        self.start("sh", "-ec", steps.replace("matchbox -address", " ".join(["matchbox", *options, "-address"])) + "wait\n")
        script = self.get("boot.ipxe", 8080)
        for name, value in (("uuid", UUID), ("mac:hexhyp", MAC.replace(":", "-"))):
            script = script.replace("${" + name + "}", value)
        script = self.get(re.sub(r"\$\{.*?\}", "", script.split()[2]), 8080)
        self.assertIn("initrd /assets/initramfs.cpio.zst", script)
        kernel = re.search(r"^kernel /assets/vmlinuz (.*)", script, re.M).group(1)
        return self.boots(*kernel.replace("${mac:hexhyp}", MAC.replace(":", "-")).split())

    def test_matchbox(self):
        self.boots_by_matchbox()

    def test_matchbox_that_signs_by_openpgp(self):
        gpg = ["gpg", "--homedir", self.folder, "--batch", "--passphrase", "", "--pinentry-mode", "loopback"]
        self.addCleanup(netboot.run, "gpgconf", "--homedir", self.folder, "--kill", "gpg-agent")
        run(*gpg, "--quick-generate-key", "Matchbox", "rsa2048")
        run(*gpg, "--output", self.folder + "/ring", "--export-secret-keys")
        self.know_a_key()
        boot = self.boots_by_matchbox("-key-ring-path", self.folder + "/ring")
        self.assertRegex(boot.console, "/generic.sig.* the role counts as unsigned")

    def test_matchbox_before_the_folder_of_serve(self):
        steps = manual.blocks(PAGE, "Matchbox")[0]
        self.addCleanup(shutil.rmtree, "/var/lib/matchbox/groups")
        self.start("sh", "-ec", steps + "matchbox -address 0.0.0.0:8081\n")
        self.assertRegex(self.get("ipxe?mac=" + MAC.replace(":", "-"), 8081),
                         r"^#!ipxe\nkernel http://10.0.0.1:8480/boot.ipxe\nboot\n$")

    def test_tinkerbell(self):
        parameters, hardware = manual.blocks(PAGE, "Roles from Tinkerbell")
        with open(self.machine.path("hardware.yaml"), "w", encoding="utf-8") as out:
            out.write(hardware)
        self.start("tinkerbell", self.machine.path("hardware.yaml"), "/etc/ssl/prov.pem", "/etc/ssl/private/prov.key",
                   *parameters.split())
        script = self.get(f"ipxe/script/{MAC}/auto.ipxe", 7080)
        self.assertIn("set download-url http://boot.example/promenade\n", script)
        self.boots(*re.search(r"^kernel \S+ (.*?) && ", script.replace("\\\n", ""), re.M).group(1).split())

    def test_nocloud(self):
        text = manual.read(PAGE, "Roles from NoCloud")
        run("sh", "-ec", manual.blocks(PAGE, "Roles from NoCloud")[0])
        shutil.copytree("/var/www/html/seed", self.site.files + "/seed")
        self.site.start("nginx")
        # This server has a page for whatever is asked.
        with open(self.site.files + "/seed/CZ3101/role.yaml.sig", "w", encoding="ascii") as out:
            out.write("<html>Welcome</html>")
        self.know_a_key()
        url = re.search(r"`(promenade\.role=\S+)`", text).group(1)
        self.boots(url.replace("prov.example", f"prov.example:{netboot.PORT}"))


if __name__ == "__main__":
    netboot.enter("loop")
    tally.unittests(Pages)
    tally.finish()
