#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The agent and udev's path_id read the same sysfs tree, and must give each disk the same name. Needs root."""
import os
import pathlib
import re

from testrig import TOP, namespace, tally
from testrig.commands import run

SYS = pathlib.Path("/sys")
PCI = "pci0000:3a 0000:3a:00.0@pci 0000:3b:00.0@pci"
GUID = "f8b3781a-1e82-4818-a1c3-63d806ec15bb"


def lun(address):
    return f"target{address.rpartition(':')[0]}@scsi {address}@scsi block sda@block"


def sas(number, phys=1):
    return (f"port-{number} +sas_port,num_phys={phys} end_device-{number} "
            f"+sas_device,phy_identifier=7,sas_address=0x5000c500a1b2c3d5 {lun('4:0:2:0')}")


def expander(number, address):
    return f"port-{number} +sas_port,num_phys=4 expander-{number} +sas_device,sas_address={address}"


def fibre_channel(number):
    return (f"{PCI} host4@scsi rport-4:0-2 target4:0:1@scsi +fc_transport,port_name=0x50060160c7e00f7a "
            f"4:0:1:{number}@scsi block sda@block")


# A word is the next device on the way to the disk: NAME[@SUBSYSTEM][,ATTRIBUTE=VALUE]... +CLASS adds a class device.
CASES = {
    "virtio": f"{PCI} virtio2@virtio block vda@block",
    "virtio-scsi": f"{PCI} virtio2@virtio host4@scsi {lun('4:0:3:1')}",
    "virtio-mmio": "platform a003e00.virtio_mmio@platform virtio2@virtio block vda@block",
    "raid": f"{PCI} host4@scsi {lun('4:2:0:0')}",
    "second-host": f"{PCI} host3@scsi .. host4@scsi {lun('4:0:1:0')}",
    "sata": f"{PCI} ata5 +ata_port,port_no=2 host4@scsi {lun('4:0:0:0')}",
    "port-multiplier": f"{PCI} ata5 +ata_port,port_no=2 host4@scsi {lun('4:3:0:0')}",
    "sas": f"{PCI} host4@scsi {sas('4:0')}",
    "sas-wide": f"{PCI} host4@scsi {sas('4:0', 4)}",
    "sas-expander": f"{PCI} host4@scsi {expander('4:0', '0x500056b3aa')} {sas('4:0:2')}",
    "sas-cascade": f"{PCI} host4@scsi {expander('4:0', '0x500056b3aa')} {expander('4:1', '0x500056b3bb')} {sas('4:1:2')}",
    "fibre-channel": fibre_channel(3),
    "fibre-channel-high-lun": fibre_channel(0x24001),
    "iscsi": "platform host4@scsi session2 +iscsi_session,targetname=iqn.2001-04.example:a connection2:0 "
             f"+iscsi_connection,persistent_address=192.0.2.5,persistent_port=3260 .. {lun('4:0:0:1')}",
    "usb": f"{PCI} usb2@usb 2-1@usb 2-1.4@usb 2-1.4:1.0@usb host4@scsi {lun('4:0:0:0')}",
    "hyper-v": f"LNXSYSTM:00@acpi LNXSYBUS:00@acpi VMBUS:01@acpi {GUID}@vmbus,device_id={{{GUID}}} host4@scsi {lun('4:0:0:2')}",
    "nvme": f"{PCI} nvme nvme3@nvme nvme3n1@block,nsid=2",
    "nvme-vmd": f"{PCI} pci10000:e0 10000:e0:06.0@pci 10000:e1:00.0@pci nvme nvme3@nvme nvme3n1@block,nsid=1",
    "nvme-on-platform": f"platform soc@platform fd500000.pcie@platform {PCI} nvme nvme3@nvme nvme3n1@block,nsid=1",
    "nvme-subsystem": f"{PCI} nvme nvme3@nvme /sys/devices/virtual nvme-subsystem nvme-subsys3@nvme-subsystem nvme3n1@block,nsid=1",
    "emmc": "platform 80860F14:00@platform mmc_host mmc0@mmc_host mmc0:0001@mmc block mmcblk0@block",
}


def link(path, target):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.symlink_to(os.path.relpath(target, path.parent))


def add_device(path, subsystem, attributes):
    path.mkdir(parents=True, exist_ok=True)
    devtype = {"scsi": {"h": "scsi_host", "t": "scsi_target"}.get(path.name[0], "scsi_device"), "block": "disk",
               "usb": "usb_interface" if ":" in path.name else "usb_device"}.get(subsystem)
    if subsystem or re.search(r"\d", path.name):
        (path / "uevent").write_text(f"DEVTYPE={devtype}\n" if devtype else "")
    for name, value in (attribute.split("=") for attribute in attributes):
        (path / name).write_text(value + "\n")
    if subsystem:
        link(SYS / "class" / subsystem / path.name, path)
        link(path / "subsystem", SYS / "class" / subsystem)


def compare(words):
    run("mount", "-t", "tmpfs", "none", SYS)
    path = SYS / "devices"
    for head, *attributes in (word.split(",") for word in words.split()):
        name, _, subsystem = head.partition("@")
        if name == "..":
            path = path.parent
        elif name.startswith("+"):
            add_device(path / name[1:] / path.name, name[1:], attributes)
        else:
            path /= name
            add_device(path, subsystem, attributes)
    (path / "size").write_text("2048\n")
    link(path / "device", path.parent)
    link(SYS / "block" / path.name, path)
    wanted = re.search("^ID_PATH=(.+)", run("env", "SYSTEMD_DEVICE_VERIFY_SYSFS=0", "udevadm", "test-builtin", "path_id", path), re.M)[1]
    found = re.findall("by_path=(.*)", run(f"{TOP}/build/host/promenade", "facts"))
    assert found == [wanted], f"udev: {wanted}, agent: {found}"


def main():
    tally.require(os.geteuid() == 0, "replacing /sys needs root")
    namespace.enter("mount")
    # The agent must not open this host's disks, which may have the same names.
    run("sh", "-ec", "mount -t tmpfs none /dev; mknod /dev/null c 1 3")
    for name, words in CASES.items():
        tally.call(name, compare, words)
    tally.finish()


if __name__ == "__main__":
    main()
