# SPDX-License-Identifier: MIT
"""The generator and the seed builder: what they write, what they refuse, whether cloud-init agrees."""
import email
import gzip
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import rig
from testrig import commands, namespace

GENERATOR = os.path.join(rig.TOP, "cloud-init/user_data.py")
URLS = {"ROLE": "https://prov.example/{instance-id}.yaml", "AGENT": "https://prov.example/promenade"}
ROLE = "apiVersion: promenade/v1\nkind: Role\nname: worker-07\n"
PARTS = {"own.yaml": "#cloud-config\nbootcmd: [[touch, /run/theirs]]\n", "own.sh": "#!/bin/sh\ntouch /run/script\n"}


def generate(**words):
    """Exit status and output."""
    done = subprocess.run([sys.executable, GENERATOR, *[f"{name}={value}" for name, value in words.items()]],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=60, check=False, cwd=rig.TOP)
    return done.returncode, done.stdout


class Folder(unittest.TestCase):
    """One for each test, with a good role in it."""

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="cloud.")
        self.addCleanup(shutil.rmtree, self.folder)
        for name, text in {"role.yaml": ROLE, **PARTS}.items():
            self.write(name, text)

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.path(name), "w", encoding="utf-8") as out:
            out.write(text)
        return self.path(name)

    def made(self, **words):
        """The user-data of good words, and the line that was printed."""
        status, said = generate(OUT=self.path("out"), **words)
        self.assertEqual(status, 0, said)
        with open(self.path("out"), "rb") as file:
            return file.read(), said


class UserData(Folder):
    """What any user can run."""

    def test_the_example_is_what_the_generator_makes(self):
        with open(os.path.join(rig.TOP, "cloud-init/example/user-data"), "rb") as file:
            example = file.read()
        data, _ = self.made(ROLE="cloud-init/example/role.yaml", AGENT=URLS["AGENT"], SHA256="0" * 64)
        self.assertEqual(data.decode(), example.decode(), "make it anew: see cloud-init/README.md")

    def test_mistakes_are_refused_in_one_place(self):
        bad = self.write("bad.yaml", ROLE + "nmae: x\n")
        key = self.write("key.pem", "-----BEGIN CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----\n")
        huge = self.write("huge.yaml", ROLE + "".join(
            f"# {hashlib.sha256(bytes([i])).hexdigest() * 4}\n" for i in range(200)))
        for words, said in [
                ({"ROLE": ""}, "ROLE=role.yaml or ROLE=https"),
                ({"ROLE": "http://prov.example/r"}, "not a URL of https"),
                ({"ROLE": "https://user:word@prov.example/r"}, "no user name"),
                ({"ROLE": "http://user:word@prov.example/r"}, "not a URL"),
                ({"ROLE": "https://prov.example/{instance}"}, "no 'instance' is known"),
                ({"ROLE": bad}, "unknown key 'nmae'"),
                ({"ROLE": huge, "LIMIT": "2000"}, "gzipped"),
                ({"AGENT": ""}, "where the agent comes from"),
                ({"AGENT": "build/promenade"}, "not a URL"),
                ({"AGENT": "inline"}, "the provider's limit is 16384"),
                ({"SHA256": "12"}, "64 hex digits"),
                ({"CA": key}, "nothing else"),
                ({"WITH": self.write("notes", "buy milk\n")}, "its first line"),
                ({"LIMIT": "16K"}, "a number of bytes"),
                ({"ROEL": "x"}, "Writes user-data")]:
            with self.subTest(**words):
                status, text = generate(**{**URLS, "OUT": self.path("none"), **words})
                self.assertNotEqual(status, 0)
                self.assertIn(said, text)
                self.assertNotIn("Traceback", text)
                self.assertNotIn("word@", text, "a password shows")
                self.assertFalse(os.path.exists(self.path("none")))

    def test_the_variables_are_those_of_the_agent(self):
        with open(os.path.join(rig.TOP, "agent/model/template.c"), encoding="utf-8") as source:
            known = set(re.findall(r'\{"([\w-]+)", values->', source.read()))
        status, said = generate(ROLE="https://prov.example/{}", AGENT="none", OUT=self.path("none"))
        self.assertNotEqual(status, 0)
        self.assertEqual(set(said.strip().split(" machine, but ")[1].split(", ")), known)

    def test_what_is_too_big_for_ec2_is_gzipped(self):
        script = self.write("own.sh", "#!/bin/sh\n" + "# a long explanation\n" * 1000)
        data, said = self.made(**URLS, WITH=script)
        self.assertLessEqual(len(data), 16384)
        self.assertIn("gzipped", said)
        part = email.message_from_string(data.decode("ascii")).get_payload(1)
        self.assertIn(b"# a long explanation", gzip.decompress(part.get_payload(decode=True)))
        self.assertIn(b"# a long explanation", self.made(**URLS, WITH=script, LIMIT=0)[0])

    def test_the_seed_is_a_folder_and_the_same_disk(self):
        data, _ = self.made(ROLE=self.path("role.yaml"), AGENT="inline", LIMIT=0)
        said = commands.output(os.path.join(rig.TOP, "cloud-init/seed.sh"), f"OUT={self.path('seed')}",
                       f"USER_DATA={self.path('out')}", "HOST=node-7", "INSTANCE=i-7")
        self.assertIn("instance i-7, host name node-7", said)
        names = ["meta-data", "network-config", "user-data", "vendor-data"]
        self.assertEqual(sorted(os.listdir(self.path("seed"))), names)
        os.mkdir(self.path("disk"))
        commands.output("mcopy", "-i", self.path("seed.img"), *[f"::{name}" for name in names], self.path("disk"))
        for folder in ("seed", "disk"):
            with open(os.path.join(self.path(folder), "user-data"), "rb") as file:
                self.assertEqual(file.read(), data)
        self.assertIn("CIDATA", commands.output("mlabel", "-s", "-i", self.path("seed.img"), "::"))


class Schema(Folder):
    """`cloud-init schema` of the real package; it reads cloud-config alone: other kinds are in test_boots.py."""

    def test_cloud_init_accepts_what_is_generated(self):
        site = rig.site()
        cert = site.ca.crt
        role = self.path("role.yaml")
        self.write("role2.yaml", ROLE + "# caf\u00e9, a tab\t and a BOM \ufeff, no end of line")
        variants = [URLS, {**URLS, "ROLE": role}, {**URLS, "ROLE": self.path("role2.yaml")},
                    {**URLS, "ROLE": role, "AGENT": "none"}, {"ROLE": role, "AGENT": "inline", "LIMIT": 0},
                    {**URLS, "CA": cert, "REPORT": "https://x.example/it's", "PHONE_HOME": "https://x.example/$"}]
        files = []
        for number, words in enumerate(variants):
            last = list(email.message_from_bytes(self.made(**words)[0]).walk())[-1].get_payload()
            files.append(self.write(f"data-{number}", last.replace("#cloud-boothook", "#cloud-config")))
        inside = ["sh", "-c", 'cd "$1"; shift; mount -t proc proc proc; mount -t tmpfs tmpfs tmp; cp "$@" tmp; '
                  "exec chroot . sh -c 'for f in /tmp/data-*; do cloud-init schema -c $f; done'", "sh", site.tree]
        said = commands.output(*namespace.new("mount", "pid"), *inside, *files)
        self.assertEqual(said.count("Valid "), len(variants), said)
