# SPDX-License-Identifier: MIT
"""Boots in which the user, the image and Promenade all have cloud-init data."""
import email.mime.multipart
import email.mime.text
import pathlib
import unittest

import test_boots
from test_boots import ROLE
from testrig import commands, os_tree

# Like Debian's containerd: it has a conffile, and starts its service.
PACKAGE = {"DEBIAN/control": "Package: containerd\nVersion: 1.7.24\nArchitecture: all\nMaintainer: none\nDescription: a stand-in\n",
           "DEBIAN/conffiles": "/etc/containerd/config.toml\n", "etc/containerd/config.toml": "version = 2\n",
           "DEBIAN/postinst": "#!/bin/sh\nsystemctl daemon-reload && systemctl enable --now containerd\n",
           "usr/lib/systemd/system/containerd.service": "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"}
INSTALL = "#!/bin/sh\nset -e\ndpkg -i /containerd.deb\nsystemctl is-active containerd\ntest ! -e /etc/promenade/role.yaml\n"

APPENDED = """users: [{name: alice}]
write_files:
- path: /reset
  content: |
    #!/bin/sh
    touch /ran
runcmd: [touch /theirs]
"""


class OwnData(unittest.TestCase):
    machine, give = test_boots.Boots.machine, test_boots.Boots.give
    check_prepared, check_refused = test_boots.Boots.check_prepared, test_boots.Boots.check_refused

    def stock(self, **scripts):
        """A machine without containerd, and with that package on its disk."""
        machine = self.machine()
        commands.run("systemctl", "--root", machine.root, "disable", "containerd")
        pathlib.Path(machine.root, "etc/systemd/system/containerd.service").unlink()
        os_tree.write(machine.path("package"), PACKAGE)
        commands.run("dpkg-deb", "--build", machine.path("package"), machine.path("root/containerd.deb"))
        os_tree.write(machine.folder, scripts)
        self.give(machine, **{name: machine.path(name) for name in scripts})
        return machine

    def wrap(self, machine, kind, *others):
        """As Terraform's cloudinit_config, pasted from Windows."""
        path = pathlib.Path(machine.path("files/seed/user-data"))
        parts = [email.mime.text.MIMEText(path.read_text().rstrip(), kind), *(email.mime.text.MIMEText(text, "cloud-config") for text in others)]
        path.write_bytes(email.mime.multipart.MIMEMultipart(_subparts=parts).as_bytes().replace(b"\n", b"\r\n"))

    def test_a_later_bootcmd_and_per_boot_modules_undo_nothing(self):
        machine = self.machine()
        self.wrap(machine, "plain", "#cloud-config\nbootcmd: [touch /run/theirs, hostname theirs]\nmanage_etc_hosts: true\npreserve_hostname: false\n")
        template = "etc/cloud/templates/hosts.debian.tmpl"
        machine.write(template, machine.read(template) + machine.read("etc/hosts"))
        for _ in range(2):
            machine.boot()
            self.check_prepared(machine, machine.wait())
            self.assertEqual(machine.call("sh", "-c", "ls /run/theirs; hostname; grep -c worker-07 /etc/hosts"), "/run/theirs\nworker-07\n1")
            machine.kill()

    def append(self, machine, text):
        with open(machine.path("files/seed/user-data"), "a", encoding="ascii") as file:
            file.write(text)

    def check_appended(self, machine):
        self.assertEqual(machine.read("reset"), "#!/bin/sh\ntouch /ran\n")
        self.assertEqual(machine.call("sh", "-c", "id -un alice; ls /theirs /ran 2>/dev/null"), "alice\n/theirs")

    def test_appended_keys_apply_to_their_instance(self):
        machine = self.machine()
        self.append(machine, APPENDED)
        machine.serve("seed/vendor-data", "#cloud-config\nruncmd: [date]\n")
        machine.boot()
        self.assertRegex(machine.wait(), "^status: done\n(?!.*degraded)")
        self.check_appended(machine)
        self.assertEqual(machine.read("etc/motd"), "prepared\n")
        machine.call("rm", "/theirs")
        machine.kill()
        self.give(machine, seed={"INSTANCE": "i-2"})
        self.append(machine, " touch /ran\ntouch /ran\n")
        machine.boot()
        self.assertRegex(machine.wait(), "(?s)status: error.*appended text is not cloud-config")
        self.assertEqual(machine.call("sh", "-c", "ls /theirs /ran 2>/dev/null; systemctl is-active promenade"), "active")

    def test_keys_after_mime_parts_apply_or_are_reported(self):
        machine = self.machine()
        os_tree.write(machine.folder, {"own.yaml": "#cloud-config\nbootcmd: [date]\n"})
        self.give(machine, WITH=machine.path("own.yaml"), LIMIT=8000)
        self.append(machine, "x-first-key: 1\n" + APPENDED + "bootcmd: [uptime]\n")
        machine.boot()
        self.assertRegex(machine.wait(), "(?s)status: error.*another part has its key")
        self.check_appended(machine)

    def test_declared_as_cloud_config(self):
        machine = self.machine()
        self.append(machine, APPENDED)
        self.wrap(machine, "cloud-config", "#cloud-config\nmerge_how: list(append)+dict(no_replace,recurse_list)\nbootcmd: [touch /later]\n")
        machine.boot()
        self.check_prepared(machine, machine.wait())
        self.assertEqual(machine.call("sh", "-c", "ls /later /reset /theirs /ran 2>/dev/null"), "/later\n/reset\n/theirs")

    def test_the_bootcmd_of_the_image_runs_and_a_missing_runtime_fails(self):
        machine = self.stock()
        machine.write("etc/cloud/cloud.cfg.d/90_image.cfg", "bootcmd: [touch /run/image]\n")
        machine.boot()
        self.check_refused(machine, machine.wait(), "the image has no containerd")
        self.assertEqual(machine.call("ls", "/run/image"), "/run/image")

    def test_late_script_installs_the_runtime(self):
        machine = self.stock(WITH=INSTALL)
        machine.boot()
        status = machine.wait()
        machine.until(lambda: not machine.call("systemctl", "list-jobs", "--no-legend"), "jobs are left")
        self.check_prepared(machine, status)
        self.assertIn("SystemdCgroup = true", machine.read("etc/containerd/config.toml"))

    def test_no_script_installs_the_runtime(self):
        machine = self.stock(WITH="#cloud-config\nruncmd: [date]\n")
        machine.boot()
        self.assertRegex(machine.wait(), "(?s)status: error.*the node has not joined")
        self.assertIn("the image has no containerd", machine.call("promenade", "status"))

    def test_before_join_scripts_run_once_and_must_succeed(self):
        machine = self.stock(BEFORE=INSTALL + "systemctl start kubelet\nsystemctl is-active kubelet >>/ran || :\n",
                             WITH="#cloud-config\nwrite_files: [{path: /etc/cloud/before-join.d/disk, permissions: '0755', content: \"#!/bin/sh\\nls /disk\"}]\n")
        machine.serve("role.yaml", ROLE + "  kubelet: {binary: /bin/true}\n")
        machine.boot()
        self.check_refused(machine, machine.wait(), "the before-join script 'disk' failed")
        self.assertIn("/disk", machine.read("var/log/before-join/disk.log"))
        machine.write("disk", "")
        machine.call("systemctl", "restart", "promenade")
        machine.until(lambda: machine.is_active("containerd") == "active", "nobody starts the runtime")
        self.assertEqual((machine.read("ran"), machine.read("etc/motd")), ("inactive\n", "prepared\n"))

    def test_runcmd_replaces_the_configuration_and_breaks_the_runtime(self):
        machine = self.machine()
        machine.write("etc/systemd/system/containerd.service.d/check.conf", "[Service]\nExecStartPre=/usr/bin/test ! -e /broken\n")
        self.wrap(machine, "cloud-boothook", "#cloud-config\nruncmd: ['echo version = 2 >/etc/containerd/config.toml', touch /broken]\n")
        machine.boot()
        self.assertRegex(machine.wait(), "(?s)status: error.*the runtime does not start")
        self.assertIn("SystemdCgroup = true", machine.read("etc/containerd/config.toml"))

    def test_containerd_without_its_unit(self):
        machine = self.stock(BEFORE="#!/bin/sh\ncp /bin/true /usr/local/bin/containerd\n")
        machine.boot()
        self.check_refused(machine, machine.wait(), "containerd is installed without containerd.service")

    def test_the_advice_for_a_noexec_mount(self):
        machine = self.machine()
        os_tree.write(machine.root, {"var/lib/cloud": None})
        commands.run("mount", "-t", "tmpfs", "-o", "noexec", "none", machine.path("root/var/lib/cloud"))
        self.addCleanup(commands.run, "umount", "-l", machine.path("root/var/lib/cloud"))
        commands.run("sed", "-i", "1c#cloud-config", machine.path("files/seed/user-data"))
        machine.boot()
        self.check_prepared(machine, machine.wait())

    def test_user_data_that_was_cut_off(self):
        machine = self.machine()
        with open(machine.path("files/seed/user-data"), "r+b") as file:
            file.truncate(4096)
        machine.boot()
        self.assertRegex(machine.wait(), "(?s)status: error.*the user-data is cut off")
