#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What makes the node OS one machine's own, and what an update keeps, in whole boots on loop devices. Needs root."""
import os
import pathlib
import re
import sys
import time

import slots
import small_os
from run import WORK, Site
from slots import SETTLE
from testrig import netboot, tally
from testrig.commands import run

ISCSI, NQN, STATUS = "etc/iscsi/initiatorname.iscsi", "etc/nvme/hostnqn", "usr/lib/sysimage/dpkg/status"
BAKED = "InitiatorName=iqn.1993-08.org.debian:01:5d1c0a7be214\n"


def packages(*names):
    return {STATUS: "".join(f"Package: {name}\nStatus: install ok installed\nVersion: 1\n\n" for name in names)}


class Host(slots.Node):
    def ids(self, disk):
        return {word for number in (2, 3, 5) for word in run("blkid", "-p", "-sUUID", "-sPART_ENTRY_UUID", "-ovalue", f"{disk.loop}p{number}").split()}

    def test_an_update_generates_new_names_and_keeps_the_old_ones(self):
        self.ask(small_os.make("one", files={NQN: "nqn.of.the.image\n"}))
        self.boot("running one")
        nqn = self.read(3, NQN)
        self.assertRegex(nqn, "^nqn.2014-08.org.nvmexpress:uuid:")
        self.put(5, {"boot.sh": SETTLE})
        self.ask(small_os.make("two", files={ISCSI: BAKED, NQN: "nqn.of.the.image\n"}))
        self.boot("works with its new OS")
        name = self.read(4, ISCSI)
        self.assertRegex(name, "^InitiatorName=iqn.2016-04.com.open-iscsi:")
        self.assertEqual(self.read(4, NQN), nqn)
        for text, expected in ((BAKED, BAKED), ("# emptied\n", name)):
            self.put(4, {ISCSI: text})
            self.boot("running two")
            self.assertEqual(self.read(4, ISCSI), expected)

    def test_an_update_names_its_losses_and_keeps_what_fstab_needs(self):
        self.ask(small_os.make("one", files={**packages("a", "forgotten"), "etc/lvm/lvm.conf": "one = 1", "etc/issue": ""}))
        self.boot("running one")
        kept = {"etc/crypttab": "data UUID=1 /etc/keys/data.key\n", "etc/keys/data.key": "key", "etc/smb secret": "password", "etc/hosts": self.read(3, "etc/hosts") + "10.0.0.9 nas\n",
                "etc/fstab": self.read(3, "etc/fstab") + "//nas/a /mnt cifs noauto,credentials=/etc/smb\\040secret 0 0\n"}
        time.sleep(1)  # the image's times have whole seconds
        self.put(3, {**kept, **packages("a", "forgotten", "by-apt"), "etc/issue": "edited", "etc/sysctl.d/own.conf": "",
                     "etc/.secret": "", "etc/lvm/lvmlocal.conf": "local {\n\t# system_id = x\n}\n"})
        self.ask(small_os.make("two", files={**packages("a"), "etc/crypttab": "", "etc/lvm/lvm.conf": "two", "etc/lvm/lvmlocal.conf": "filter"}))
        self.boot('removes the packages forgotten, by-apt; and the edits in /etc/.secret, /etc/issue, /etc/lvm/lvmlocal.conf, /etc/sysctl.d/own.conf".*running two')
        self.assertEqual(self.read(4, "etc/lvm/lvmlocal.conf"), "filter")
        self.assertEqual({name: self.read(4, name) for name in (*kept, "etc/lvm/lvm.conf")}, {**kept, "etc/lvm/lvm.conf": "two"})

    def test_a_host_with_volume_groups_gets_no_filter_that_could_hide_them(self):
        kept = {"etc/lvm/lvmlocal.conf": "# no settings\n", "etc/lvm/backup/data": "data {}\n"}
        self.ask(small_os.make("one", files={"etc/lvm/lvmlocal.conf": kept["etc/lvm/lvmlocal.conf"]}))
        self.boot("running one")
        time.sleep(1)
        self.put(3, {"etc/lvm/backup/data": kept["etc/lvm/backup/data"]})
        self.ask(small_os.make("two", files={"etc/lvm/lvmlocal.conf": "filter"}))
        self.boot("running two")
        self.assertEqual({name: self.read(4, name) for name in kept}, kept)

    def test_an_installation_beside_a_retired_disk_has_its_own_ids(self):
        self.install()
        retired, ids = self.disk, self.ids(self.disk)
        self.disk = self.new_disk(360, name="own")
        self.use(retired)
        pathlib.Path(self.machine.path("dmi"), "product_uuid").write_text("4c4c4544-0042-3510-8052-b4c04f4a3177\n")
        self.install()
        own = self.ids(self.disk)
        self.assertEqual((len(own), own & ids), (5, set()))
        self.assertLessEqual(set(re.findall(r"UUID=(\S+)", self.read(3, "etc/fstab") + self.read(3, "boot/grub/grub.cfg"))), own)
        for number in (3, 5):
            run("e2fsck", "-fn", f"{self.disk.loop}p{number}")

    def test_the_var_of_an_earlier_release_keeps_its_uuid(self):
        """Both disks are made to look as 77ea51b0 left them."""
        old = f"UUID={small_os.node_disk.VAR_UUID} /mnt/old ext4 noauto 0 0\n"

        def install_as_released():
            self.install()
            run("tune2fs", "-U", small_os.node_disk.VAR_UUID, f"{self.disk.loop}p5")
            self.put(3, {"etc/fstab": f"UUID={small_os.node_disk.VAR_UUID} /var ext4 defaults 0 2\n{old}"})
        install_as_released()
        retired, self.disk = self.disk, self.new_disk(360, name="own")
        self.use()
        install_as_released()
        with retired.mounted(3) as top:
            (top / "etc/promenade/role.yaml").unlink()
        run("sfdisk", "-q", "--no-reread", "--disk-id", retired.loop, "0a0a0a0a-0001-8003-b007-0a0a0a0a0a0a")
        self.use(retired)
        ids, written = self.ids(self.disk), retired.sectors_written()
        for _ in range(2):
            self.assertNotIn("not mounted", self.boot("running one"))
        self.assertEqual(self.read(3, "etc/fstab"), f"/dev/disk/by-installation/{self.state()['id']}-var /var ext4 defaults 0 2\n{old}")
        self.assertEqual((self.ids(self.disk), retired.sectors_written()), (ids, written))
        self.assertIn("by-installation/%c-var", self.read(3, "etc/udev/rules.d/90-promenade-var.rules"))

    def test_parameters_whose_trial_cannot_start_are_rolled_back(self):
        """The small image has no kernel."""
        self.install(SETTLE + "; cat /proc/cmdline")
        self.role(slots.image_of("one"), "disk: {serial: S-vda}", "node: {installAgent: true}", root="cmdline: systemd.unit=bad,")
        console = self.boot("keeps its kernel parameters.*running one.*rolled back the kernel parameters")
        self.assertNotIn("systemd.unit=bad", console)
        self.assertIsNone(self.read(3, "etc/default/grub.d/promenade.cfg"))
        self.ask("one")
        self.assertNotIn("rolled back", self.boot("running one"))

    def test_parameters_are_rolled_back_with_their_image(self):
        self.install(SETTLE + "; cat /proc/cmdline")
        self.role(slots.image_of("two"), "disk: {serial: S-vda}", "node: {installAgent: true}", root="cmdline: systemd.unit=bad,")
        for _ in range(2):
            self.assertNotIn("systemd.unit=bad", self.boot("keeps its OS.*running one"))

    def test_a_role_with_its_own_fstab_keeps_the_uuid_that_it_names(self):
        line = f"UUID={small_os.node_disk.VAR_UUID} /var ext4 defaults 0 2"
        self.role(slots.image_of("one"), "disk: {serial: S-vda}", f"node: {{files: [{{path: /etc/fstab, content: '{line}'}}]}}")
        self.assertNotIn("not mounted", self.boot("running one"))
        self.assertIn(small_os.node_disk.VAR_UUID, self.ids(self.disk))


def main():
    tally.require(os.geteuid() == 0, "loop devices need root")
    netboot.enter("loop")
    WORK.mkdir()
    Site.servers = netboot.Servers(str(WORK))
    Site.servers.start()
    tally.unittests(Host, words=sys.argv[1:])
    tally.finish()


if __name__ == "__main__":
    main()
