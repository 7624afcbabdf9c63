# SPDX-License-Identifier: MIT
"""Both sets on Debian's real kernel: sizes, closure, what must not be in it, the artifact."""

import contextlib
import os
import shutil
import stat
import subprocess
import sys
import tarfile
import tempfile
import unittest

import kernel_modules
import test_builder

INITRAMFS = os.path.dirname(kernel_modules.__file__)
PLACE = {}


def use(kernel, build):
    PLACE.update(kernel=os.path.abspath(kernel), build=os.path.abspath(build))


def agent():
    """The agent where it was built, else a program of the largest size that it may have."""
    path = os.path.join(PLACE["build"], "init")
    if os.path.exists(path):
        return path
    stand_in = os.path.join(PLACE["build"], "agent-stand-in")
    with open(sys.executable, "rb") as program, open(stand_in, "wb") as out:
        out.write(os.path.realpath(sys.executable).encode())
        out.write(program.read()[: 5 << 19])
    return stand_in


def words(set_name, out, init=None):
    kernel = PLACE["kernel"]
    release = os.path.join(INITRAMFS, "initrd-release")
    return [
        *("--set", set_name, "--kernel", f"{kernel}/vmlinuz", "--modules", f"{kernel}/lib/modules"),
        *("--firmware", f"{kernel}/lib/firmware", "--file", f"agent={init or agent()}"),
        *("--file", f"initrd-release={release}", "--file", f"busybox={kernel}/busybox"),
        *("--out", out),
    ]


CARDS = {
    "v000014E4d00001639sv00001028sd00000235bc02sc00": "bnx2",
    # HPE Smart Array P440ar and P408i-a, Dell PERC H965i, Adaptec 8405.
    "v0000103Cd00003239sv0000103Csd000021C0bc01sc04": "hpsa",
    "v00009005d0000028Fsv0000103Csd00000600bc01sc07": "smartpqi",
    "v00001000d000000A5sv00001028sd00002114bc01sc04": "mpi3mr",
    "v00009005d0000028Dsv00009005sd00000557bc01sc04": "aacraid",
}


# Driver: PCI numbers of one card of each chip family that a server of the last ten years boots over or from.
FAMILIES = {
    "tg3": "14e4:1657 14e4:165f",  # BCM5719, 5720
    "bnx2": "14e4:1639",  # BCM5709
    "bnx2x": "14e4:168e 14e4:168a 14e4:16a1",  # BCM57810, 57800, 57840
    "bnxt_en": "14e4:16c9 14e4:16d7 14e4:1750 14e4:1760",  # BCM57302, 57414, 57508, 57608
    "igb": "8086:1521 8086:1533 8086:10c9",  # I350, I210, 82576
    "igc": "8086:15f2 8086:125b 8086:125c",  # I225-LM, I226-LM, I226-V
    "e1000e": "8086:10d3 8086:153a 8086:1a1c",  # 82574L, I217-LM, I219-LM of 600 series
    "ixgbe": "8086:10fb 8086:1528 8086:1563 8086:15c8",  # 82599, X540, X550, X553
    "i40e": "8086:1572 8086:158b 8086:37d2",  # X710, XXV710, X722
    "ice": "8086:1592 8086:1593 8086:159b 8086:1891",  # E810-C, E810-XXV, E823
    "mlx4_core": "15b3:1003 15b3:1007",  # ConnectX-3, ConnectX-3 Pro
    "mlx5_core": "15b3:1013 15b3:1015 15b3:1017 15b3:101d 15b3:1021 15b3:a2d6",  # ConnectX-4 to 7, BlueField-2
    "qede": "1077:1634 1077:1644 1077:1654 1077:1656 1077:8070",  # QL45000, QL41000
    "be2net": "19a2:0710 10df:e220 10df:0720",  # BE3, Lancer, Skyhawk
    "enic": "1137:0043",  # VIC
    "ionic": "1dd8:1002",  # DSC
    "atlantic": "1d6a:07b1 1d6a:94c0",  # AQC107, AQC113
    "amd_xgbe": "1022:1458",  # EPYC 3000
    "r8169": "10ec:8168 10ec:8125",
    "vmxnet3": "15ad:07b0",
    "mpt3sas": "1000:0097 1000:00ac 1000:00e6",  # SAS3008, SAS3416, SAS3816
    "megaraid_sas": "1000:005d 1000:0014 1000:10e2",  # SAS3108, 3516, 3916
    "mpi3mr": "1000:00a5",
    "smartpqi": "9005:028f",
    "hpsa": "103c:3239",
    "aacraid": "9005:028d",
    "vmd": "8086:201d 8086:28c0 8086:467f",
}
# What the driver asks for when it brings up a link.
FIRMWARE = {
    "qed": "qed/qed_init_values_zipped-8.59.1.0.bin",
    "bnx2x": "bnx2x/bnx2x-e2-7.13.21.0.fw",
    "bnx2": "bnx2/bnx2-mips-09-6.2.1b.fw",
}


class SetTest:
    """The same questions of each set."""

    set_name = ""
    expected = ()

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory(prefix="initramfs-test-")
        cls.out = os.path.join(cls.folder.name, "initramfs.cpio.zst")
        # The builder compresses again only if its entries differ from those of the archive that it finds.
        with contextlib.suppress(FileNotFoundError):
            shutil.copy2(os.path.join(PLACE["build"], "initramfs.cpio.zst"), cls.out)
        cls.result = test_builder.build(words(cls.set_name, cls.out))
        if cls.result.returncode == 0:
            cls.entries = test_builder.unpack(cls.out)
            cls.base = os.path.join(cls.folder.name, "root")
            cls.release = extract(cls.entries, cls.base)

    @classmethod
    def tearDownClass(cls):
        cls.folder.cleanup()

    def setUp(self):
        self.assertEqual(self.result.returncode, 0, self.result.stderr)

    def test_dependencies_are_all_packed(self):
        tree = kernel_modules.Tree(
            os.path.join(self.base, "lib/modules", self.release), self.folder.name
        )
        self.assertGreater(len(tree.paths), 40)
        for name, needs in tree.depends.items():
            self.assertTrue(os.path.exists(os.path.join(tree.folder, tree.paths[name])), name)
            for need in needs:
                self.assertIn(need, tree.paths, f"{name} depends on {need}")
        full = kernel_modules.Tree(
            os.path.join(PLACE["kernel"], "lib/modules", self.release), self.folder.name
        )
        for name in tree.paths:
            self.assertEqual(sorted(tree.depends[name]), sorted(full.depends[name]), name)

    def test_modprobe_resolves_every_wanted_module(self):
        for name in self.expected:
            command = ["modprobe", "-d", self.base, "-S", self.release, "--show-depends", name]
            environment = {**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
            shown = subprocess.run(command, env=environment, capture_output=True, check=False)
            self.assertEqual(shown.returncode, 0, f"{name}: {shown.stderr.decode()}")

    def test_modalias_finds_its_driver(self):
        for alias, driver in CARDS.items():
            command = ["modprobe", "-d", self.base, "-S", self.release, "-R", f"pci:{alias}i00"]
            environment = {**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
            shown = subprocess.run(command, env=environment, capture_output=True, check=False)
            self.assertEqual(set(shown.stdout.decode().split()), {driver}, shown.stderr.decode())

    def test_modules_are_signed_as_shipped(self):
        """Secure Boot's lockdown loads only modules that are byte for byte the distribution's."""
        for path, entry in self.entries.items():
            if ".ko" in path:
                raw = kernel_modules.unpacked(path, entry.data)
                self.assertTrue(raw.endswith(b"~Module signature appended~\n"), path)

    def test_firmware_is_complete(self):
        blobs = {path for path in self.entries if path.startswith("lib/firmware/")}
        for blob in ("bnx2/bnx2-mips-09-6.2.1b.fw", "bnx2x/bnx2x-e2-7.13.21.0.fw", "tigon/tg3.bin"):
            self.assertIn(f"lib/firmware/{blob}", blobs)

    def test_no_program_but_init(self):
        for path, entry in self.entries.items():
            if stat.S_ISREG(entry.mode) and entry.mode & 0o111:
                self.assertEqual(path, "init")
            if stat.S_ISLNK(entry.mode):
                self.assertRegex(path, "^lib/firmware/")
                self.assertIn(entry.data.decode()[1:], self.entries)
        names = {os.path.basename(path) for path in self.entries}
        self.assertFalse(names & {"busybox", "sh", "bash", "dash", "udevd", "systemd-udevd", "bin"})
        top = {path.split("/")[0] for path in self.entries}
        self.assertEqual(top, set("dev etc init lib proc promenade run sys sysroot tmp".split()))


def extract(entries, base):
    """Files below lib/ into base; returns the kernel release."""
    for path, entry in entries.items():
        if path.startswith("lib/") and stat.S_ISREG(entry.mode):
            os.makedirs(os.path.join(base, os.path.dirname(path)), exist_ok=True)
            with open(os.path.join(base, path), "wb") as file:
                file.write(entry.data)
    return os.listdir(os.path.join(base, "lib/modules"))[0]


BROADCOM = (
    "tg3 bnx2 bnx2x bnxt_en virtio_net virtio_blk virtio_scsi nvme ahci megaraid_sas mpt3sas "
    "smartpqi hpsa mpi3mr aacraid "
    "ext4 xfs vfat nls_cp437 overlay bonding 8021q"
).split()


class BroadcomTest(SetTest, unittest.TestCase):
    set_name = "broadcom"
    expected = BROADCOM


class FullTest(SetTest, unittest.TestCase):
    set_name = "full"
    expected = (
        *BROADCOM,
        *"e1000e igb ixgbe i40e ice mlx5_core btrfs".split(),
        *"igc mlx4_en qede ionic atlantic amd-xgbe be2net enic r8169 mptsas isci arcmsr 3w-sas 3w-9xxx e1000 vmxnet3".split(),
        *"vmw_pvscsi mptspi hv_netvsc hv_storvsc xen-netfront xen-blkfront".split(),
    )

    def test_each_chip_family_has_its_driver(self):
        """By the image's own modules.alias, with all that the driver depends on and its firmware."""
        tree = kernel_modules.Tree(
            os.path.join(self.base, "lib/modules", self.release), self.folder.name
        )
        for driver, cards in FAMILIES.items():
            for card in cards.split():
                self.assertIn(driver, tree.match(card)[0], card)
        for name in tree.closure(FAMILIES):
            raw = tree.read(name)[2]
            self.assertEqual(raw[:4], b"\x7fELF", name)
            blob = FIRMWARE.get(name)
            if blob:
                self.assertIn(blob, kernel_modules.firmware_of(raw))
                self.assertIn(f"lib/firmware/{blob}", self.entries)

    def test_size_with_everything(self):
        self.assertLessEqual(os.path.getsize(self.out), 32 << 20)

    def test_every_network_and_storage_card(self):
        full, packed = (kernel_modules.Tree(os.path.join(base, "lib/modules", self.release), self.folder.name)
                        for base in (PLACE["kernel"], self.base))
        with open(os.path.join(full.index, "modules.alias"), encoding="ascii") as lines:
            drivers = {line.split()[2] for line in lines if line.startswith("alias pci:")}
        kinds = tuple(f"kernel/drivers/{kind}/" for kind in ("net/ethernet", "scsi", "ata", "nvme", "block", "mmc", "message"))
        self.assertEqual({name for name in drivers if full.paths[name].startswith(kinds)} - set(packed.paths), set())
        for blob in ("ql2500_fw.bin", "intel/ice/ddp/ice.pkg", "bnx2x/bnx2x-e1h-7.13.21.0.fw", "phanfw.bin"):
            self.assertIn(f"lib/firmware/{blob}.xz", self.entries.keys())
        deferred = self.entries["etc/deferred-modules/san"].data.decode().split()
        for name in drivers & set(packed.paths):
            if {"scsi_transport_fc", "scsi_transport_iscsi"} & set(packed.depends[name]):
                self.assertIn(name, deferred)


class ArtifactTest(unittest.TestCase):
    def test_artifact_is_one_release_with_index(self):
        packer = os.path.join(INITRAMFS, "modules_artifact.py")
        kernel = PLACE["kernel"]
        with tempfile.TemporaryDirectory(prefix="initramfs-test-") as folder:
            out = os.path.join(folder, "modules.tar.zst")
            command = [sys.executable, "-B", packer, "--kernel", f"{kernel}/vmlinuz"]
            command += ["--modules", f"{kernel}/lib/modules", out]
            made = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertEqual(made.returncode, 0, made.stderr)
            check = subprocess.run(
                ["sha256sum", "-c", "modules.tar.zst.sha256"], cwd=folder, check=False
            )
            self.assertEqual(check.returncode, 0)
            with subprocess.Popen(["zstd", "-dcq", out], stdout=subprocess.PIPE) as plain:
                with tarfile.open(fileobj=plain.stdout, mode="r|") as tar:
                    members = {m.name: m for m in tar}
        release = kernel_modules.release_of_kernel(f"{kernel}/vmlinuz")
        self.assertEqual({name.split("/")[0] for name in members}, {release})
        self.assertIn(f"{release}/modules.dep.bin", members)
        self.assertTrue([n for n in members if n.startswith(f"{release}/kernel/net/bridge/")])
        for member in members.values():
            self.assertTrue(member.isreg() or member.isdir(), member.name)
            self.assertEqual((member.uid, member.gid, member.uname), (0, 0, ""))
