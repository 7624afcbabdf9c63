# SPDX-License-Identifier: MIT
"""`promenade user-data`, and the form of what the generator writes."""
import email
import os
import pathlib
import random
import re
import subprocess

import rig
from test_user_data import ROLE, URLS, Folder, generate

MANUAL = "".join(pathlib.Path(rig.TOP, page).read_text() for page in ("agent/doc/how-to/cloud-vms.md", "cloud-init/README.md"))
LAB = re.sub("(?m)^   ", "", re.search("(?s)```yaml\n(.*?) *```", MANUAL)[1]).replace("serve:\n", "serve:\n  address: 127.0.0.1\n")


class ClusterFile(Folder):
    def user_data(self, text, *words):
        return subprocess.run([rig.AGENT, "user-data", self.write("lab.yaml", text), *words], capture_output=True, text=True, check=False)

    def test_it_is_small_stable_text_and_only_workers_have_a_token(self):
        text = LAB.partition("groups:")[0] + re.findall("(?s)```yaml\n(.*?)```", MANUAL)[1]
        workers, first = (self.user_data(text, name).stdout for name in ("workers", "cp-01"))
        token = pathlib.Path(self.path("lab/enrollment/tokens/workers"))
        self.assertEqual(token.stat().st_mode & 0o777, 0o600)
        self.assertEqual((token.read_text() in workers, "$own/token" in first), (True, False))
        self.assertLess(len(workers), 8192)
        self.assertNotRegex(workers, r"[$%]\{|[^\n -~]")
        self.assertEqual(self.user_data(text, "workers", "--renew", "--with", "missing").returncode, 2)
        self.assertEqual(self.user_data(text, "workers").stdout, workers)

    def test_mistakes_leave_no_output_and_no_site(self):
        def flag(text):
            return LAB + f"    node: {{kubelet: {{extraArgs: {{{text}}}}}}}\n"

        for text, name, said in (
                (LAB, "wrokers", "the file has workers, cp-01"),
                (LAB.replace("instances: {}", "role: worker"), "workers", "give it 'instances: {}'"),
                (LAB.replace("cloud: true", "serial: A1"), "cp-01", "netboots"),
                (LAB.replace("cloud: true", "cloud: false"), "cp-01", "leave 'cloud' out"),
                (LAB.replace("cloud: true", "cloud: true, serial: A1"), "cp-01", "without other keys"),
                (LAB.replace("instances: {}", 'instances: {name: "w-{zone}"}'), "workers", "differs between instances"),
                (LAB.replace("instances: {}", 'instances: {name: "{instance_id}"}'), "workers", "known variables"),
                (LAB.replace("workers:", "cp-01:"), "cp-01", "name of a machine"),
                (LAB + "    role: control-plane\n", "workers", "always workers"),
                (LAB + "    os: {pivot: kexec}\n", "workers", "keeps the OS of its image"),
                (LAB + "exposeCAKeys: true\n", "cp-01", "needs a sealed credential"),
                (LAB.replace("serve:\n", "serve:\n  nodeOS: true\n"), "cp-01", "serve.netboot is false"),
                (flag('provider-id: "aws:///{az}"'), "workers", "unknown variable"),
                (flag('provider-id: "aws:///${zone}/x"'), "workers", "unknown variable"),
                (flag('provider-id: "x://{{v1.instance_id}}"'), "workers", "unknown variable"),
                (flag("provider-id: aws:///a/i-1"), "workers", "all instances would have this ID"),
                (flag("node-ip: 10.0.0.5"), "workers", "write their subnet"),
                (LAB.replace("instances: {}", "instances: {name: {hostname}}"), "workers", "a variable needs quotes"),
                (flag("node-ip: eth1"), "workers", "neither an address nor a subnet"),
                (flag("node-ip: 10.0.0.0/8").replace("groups:", "  - {name: m, groups: [workers], match: {serial: A1}}\ngroups:"), "workers",
                 "machine 'm': '10.0.0.0/8': only cloud VMs")):
            with self.subTest(said):
                done = self.user_data(text, name)
                self.assertIn(said, done.stderr)
                self.assertEqual((done.returncode, done.stdout, os.path.exists(self.path("lab"))), (2, "", False))

    def test_flags_that_break_the_node_are_warned_of(self):
        kubelet = '{labels: {a: b}, extraArgs: {hostname-override: "{hostname}", cloud-provider: aws, node-labels: c=d}}'
        self.assertRegex(self.user_data(f"{LAB}    node: {{kubelet: {kubelet}}}\n", "workers").stderr,
                         "(?s)no built-in cloud providers.*never becomes Ready.*registers its Node again")

    def test_the_generator_checks_its_files(self):
        for words, status, said in (({"ROLE": self.write("lab.yaml", LAB)}, 2, "promenade render"),
                                    ({"WITH": self.write("bad.yaml", "#cloud-config\na: [\n")}, 2, "not valid YAML"),
                                    ({"WITH": self.path("own.sh"), "OUT": self.path("own.sh")}, 2, "would be overwritten"),
                                    ({"BEFORE": self.path("own.yaml")}, 2, "#!/bin/sh"),
                                    ({"ROLE": "https://[x/"}, 2, "not a URL"),
                                    ({"ROLE": self.write("old.yaml", ROLE + 'cluster: {action: none, version: "1.25.0"}\n')}, 0, "warning: ")):
            with self.subTest(said):
                found = generate(**{**URLS, "OUT": self.path("out"), **words})
                self.assertEqual((found[0], said in found[1]), (status, True), found[1])

    def test_any_script_arrives_intact(self):
        choose = random.Random(39)
        pieces = ("${a}", "%{b}", "{{c}}", "\n", " ", "\t", "PROMENADE", "--", "\u00e9", "From ", "'", "\\", "x")
        texts = ["#!/bin/sh\n" + "".join(choose.choices(pieces, k=choose.randrange(12))) for _ in range(60)]
        for number, text in enumerate(texts):
            os.mkdir(self.path(str(number)))
            pathlib.Path(self.path(f"{number}/own.sh")).write_text(text, choose.choice(("utf-8", "utf-8-sig", "utf-16")), newline=choose.choice(("\n", "\r\n")))
        data, _ = self.made(**URLS, LIMIT=0, WITH=" ".join(self.path(f"{number}/own.sh") for number in range(len(texts))))
        self.assertNotRegex(data, rb"[$%]\{|[^\n -~]")
        parts = {part.get_filename(): part.get_payload(decode=True).decode() for part in email.message_from_bytes(data).get_payload()[1:]}
        self.assertEqual(list(parts.values()), texts)
