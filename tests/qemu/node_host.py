#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The node OS as a host for Kubernetes, in whole boots without a cluster. Needs root. usage: node_host.py fresh|released"""
import contextlib
import hashlib
import json
import os
import re
import sys

import slot_images
import storage_servers
from slots import WORK, Lab, laptop
from storage_servers import EXPORT, TARGET
from testrig import TOP, tally, wait
from testrig.commands import run

sys.path.append(str(TOP / "initramfs"))
import newc  # noqa: E402

RELEASE = "77ea51b0"
PARAMETERS = 'hugepages=8 iommu=pt memmap=4K$0x9000000 note="a b"'
# What Longhorn, Rook, Cilium and KubeVirt document as requirements of a host, and the tools for a broken node.
PROGRAMS = ("bash curl findmnt grep awk blkid lsblk iscsiadm mount.nfs4 cryptsetup dmsetup lvm nvme mkfs.ext4 mkfs.xfs fstrim modprobe "
            "udevadm iptables keepalived ethtool lspci smartctl")
MODULES = "nfsv4 rbd ceph nbd vfio_pci uio_pci_generic kvm vhost_net tun vxlan geneve wireguard cls_bpf sch_ingress sch_fq xt_TPROXY xt_socket ip_set"
OPTIONS = "BPF_SYSCALL BPF_JIT CGROUP_BPF DEBUG_INFO_BTF NET_CLS_ACT PERF_EVENTS SCHEDSTATS FIB_RULES NFS_V4_1 NFS_V4_2 HUGETLBFS"
LISTENERS = "ss -Htulnp | grep -v 'systemd-\\|sshd' || :"
# The node is its own NVMe target.
NVME = """modprobe nvmet_tcp; mountpoint -q /sys/kernel/config || mount -t configfs none /sys/kernel/config; cd /sys/kernel/config/nvmet
mkdir -p subsystems/s/namespaces/1 ports/1; echo 1 >subsystems/s/attr_allow_any_host
echo -n /var/guest >subsystems/s/namespaces/1/device_path; echo 1 >subsystems/s/namespaces/1/enable
echo ipv4 >ports/1/addr_adrfam; echo tcp >ports/1/addr_trtype; echo 127.0.0.1 >ports/1/addr_traddr; echo 4420 >ports/1/addr_trsvcid
ln -s $PWD/subsystems/s ports/1/subsystems; nvme connect -t tcp -a 127.0.0.1 -n s"""
# How an updated machine may differ from one that was installed with the same image.
DIFFERENCES = {
    r"etc/(machine-id|ssh/ssh_host_.*|iscsi/initiatorname.iscsi|nvme/host(id|nqn))|var/lib/(dbus/machine-id|systemd/random-seed)": "each installation has its own identity",
    r"etc/fstab|boot/grub/grub.cfg|etc/udev/(promenade-.*|rules.d/90-promenade-var.rules)": "so have its file systems",
    r"(etc|var/lib)/promenade/.*|etc/systemd/system/(.*/)?promenade-settle.service|boot/promenade-kexec": "the agent's records of its boots",
    r"var/(log|cache|tmp|backups)/.*|var/lib/(wtmpdb|systemd/(timers|timesync|network|linger|pstore|coredump|ephemeral-trees))(/.*)?|(etc|var)/.updated|etc/ld.so.cache":
        "logs, caches and time stamps",
    r"var/lib/(apt/extended_states|ucf/.*|pam/.*|initramfs-tools/.*|shells.state|systemd/catalog/database|systemd/deb-systemd-helper-enabled/.*)":
        "an update adds files to /var, but replaces none",
    r"var/data": "the test's data",
}


class HostLab(Lab):
    def power_off(self, console):
        console.vm.qmp("system_powerdown")
        wait.until("the machine powers off", lambda: console.has_ended, 300, pause=1)
        console.says("Power down", 1)


class Fresh(HostLab):
    """Its first cases share one boot."""

    def __init__(self):
        super().__init__("fresh", "trialSeconds: 150\n      disk: {serial: disk-a}", os_keys=f"cmdline: '{PARAMETERS}'")
        self.servers, self.console = storage_servers.Servers(WORK / "servers"), None

    def ssh(self, script):
        return self.host.ssh(f"set -e; {script}")

    def case_the_first_boot_has_the_parameters(self):
        self.console = self.boot("ad").__enter__()
        self.console.says("kexec into .* on trial", 900, "state=held|state=failed")
        self.terminal.says("works with its new kernel parameters", 900)
        assert "warning: one:" not in self.terminal.text
        self.check_parameters()
        assert self.ssh("systemctl is-system-running --wait || systemctl --failed") == "running\n"

    def check_parameters(self):
        self.shows("cat /proc/cmdline /proc/sys/vm/nr_hugepages; touch /written && echo writable", r'memmap=4K\$0x9000000 "?note="?a b"\n8\nwritable')

    def case_requirements_of_workloads(self):
        self.ssh(f"for name in {PROGRAMS}; do command -v $name; done; modprobe -n -a {MODULES}; ls /dev/net/tun /dev/vhost-net /dev/nvme-fabrics")
        self.ssh(f"for name in {OPTIONS}; do grep ^CONFIG_$name=y /boot/config-*; done; ls -d /sys/module/dm_crypt /sys/module/iscsi_tcp")
        assert self.ssh("findmnt -no PROPAGATION /; cat /proc/sys/fs/inotify/max_user_instances; systemctl is-active iscsid.socket") == "shared\n8192\nactive\n"
        assert self.ssh(LISTENERS) == ""
        self.ssh("ls -d /usr/lib/firmware/i915 /usr/lib/firmware/amdgpu; head -c 2M /boot/initrd.img-* | grep -ac AuthenticAMD.bin")

    def case_routes_of_the_pod_network_stay(self):
        said = self.ssh(f"ip route add 10.244.1.0/24 via {laptop.ROUTER}; ip rule add fwmark 0x200 lookup 2004; systemctl restart systemd-networkd; "
                        "/usr/lib/systemd/systemd-networkd-wait-online --any; sleep 3; ip route; ip rule")
        assert "10.244.1.0/24" in said and "lookup 2004" in said, said

    def case_nfs(self):
        for version in ("4", "3"):
            self.ssh(f"mount -t nfs -o vers={version} {laptop.HOST}:{EXPORT} /mnt; echo data >/mnt/v{version}; umount /mnt")
            assert self.servers.read_nfs(f"v{version}") == "data\n"
            assert ("rpcbind" in self.ssh(LISTENERS)) == (version == "3")

    def case_lvm_is_activated_only_on_local_disks(self):
        everything = """--config 'devices/global_filter=["a|.*|"]'"""
        self.ssh(f"truncate -s 64M /var/guest; disk=$(losetup -f --show /var/guest); vgcreate {everything} guest $disk; "
                 f"lvcreate {everything} -an -Zn -l 2 guest; losetup -d $disk; vgcreate own /dev/vdb; lvcreate -an -Zn -l 2 own")
        self.ssh(f"iscsiadm -m discovery -t st -p {laptop.HOST}; iscsiadm -m node -T {TARGET} --login; "
                 "timeout 120 sh -c 'until ls /dev/disk/by-path/*-lun-2; do sleep 1; done'; "
                 "dd if=/var/guest of=$(ls /dev/disk/by-path/*-lun-2) bs=1M count=4 conv=fsync")
        self.ssh(NVME)
        # With --settle, the trigger would wait for ever for NVMe's hidden path device.
        self.ssh("losetup -f /var/guest; sleep 3; udevadm settle; rm -f /run/lvm/*_online/*; udevadm trigger --action=add --subsystem-match=block; udevadm settle")
        assert self.ssh("lsblk -dno FSTYPE | grep -c LVM2_member") == "4\n"
        self.shows("dmsetup ls", "own-lvol0")
        assert "guest" not in self.ssh("dmsetup ls; vgs")
        self.ssh("nvme disconnect-all")

    def case_an_md_array_in_a_volume_starts_only_if_it_is_the_hosts(self):
        for creator, conf in (("guest", "/dev/null"), ("$(cat /etc/hostname)", "/dev/null"), ("earlier", "/etc/mdadm/mdadm.conf")):
            said = self.ssh(f"file=$(mktemp -p /var); truncate -s 16M $file; disk=$(losetup -f --show $file); "
                            f"mdadm --create -q -R -f -l 1 -n 1 --homehost={creator} /dev/md9 $disk; udevadm settle; "
                            f"mdadm --detail --brief /dev/md9 >>{conf}; mdadm --stop /dev/md9; "
                            "udevadm trigger --action=add --settle $disk; udevadm info $disk; cat /proc/mdstat")
            assert "linux_raid_member" in said and ("raid1 loop" in said) == (creator != "guest"), said

    def case_the_power_button_unmounts_volumes(self):
        volume = "/var/lib/kubelet/plugins/iscsi"
        self.ssh(f"disk=$(ls /dev/disk/by-path/*-lun-1); mkfs.ext4 -q $disk; mkdir -p {volume}; mount $disk {volume}; echo data >{volume}/file")
        self.power_off(self.console)
        self.console.__exit__()
        assert self.servers.read_iscsi("file") == "data\n" and "needs_recovery" not in run("dumpe2fs", "-h", self.servers.root / "lun1")

    def case_a_parameter_that_prevents_the_boot_is_rolled_back(self):
        self.terminal.text = ""
        self.host.edit("^    cmdline: .*", "    cmdline: init=/bin/false")
        self.terminal.says("its roles are served", 600)
        with self.boot("a") as console:
            console.says("kexec into .* on trial", 900, "state=failed")
            wait.until("the machine restarts", lambda: console.has_ended, 600, pause=1)
        with self.boot("a") as console:
            self.terminal.says("rolled back the kernel parameters", 900)
            self.check_parameters()
            self.ssh("sync")

    def case_a_boot_from_the_disk_has_the_parameters(self):
        self.host.stop_serving()
        with self.boot("a", netboot=False):
            self.check_parameters()
            assert "BOOT_IMAGE" in self.ssh("cat /proc/cmdline")


@contextlib.contextmanager
def mounted(disk, slot):
    partitions, top = json.loads(run("sfdisk", "--json", WORK / disk))["partitiontable"]["partitions"], WORK / "mounted"
    top.mkdir(exist_ok=True)
    for number, path in ((slot, top), (5, top / "var")):
        run("mount", "-o", f"loop,offset={partitions[number - 1]['start'] * 512},sizelimit={partitions[number - 1]['size'] * 512}", WORK / disk, path)
    try:
        yield top
    finally:
        run("umount", "-R", top)


def describe_files(disk, slot):
    def describe(path):
        status = path.lstat()
        content = os.readlink(path) if path.is_symlink() else hashlib.sha256(path.read_bytes()).digest() if path.is_file() else None
        return status.st_mode, status.st_uid, status.st_gid, content
    with mounted(disk, slot) as top:
        return {str(path.relative_to(top)): describe(path) for path in top.rglob("*")}


class Released(HostLab):
    """A machine that a release has installed, with that release's image. The disk r is from a retired machine of that time."""

    def __init__(self):
        image, agent = (run(TOP / f"tests/compat/{script}.sh", RELEASE).strip() for script in ("node_os", "agent"))
        super().__init__("released", "trialSeconds: 90", source=image)
        stock = (TOP / "build/initramfs.cpio.zst").read_bytes()
        with open(agent, "rb") as file:
            (self.host.home / "old.img").write_bytes(stock + bytes(-len(stock) % 4) + newc.archive([newc.regular("init", 0o755, file.read())], 0))
        self.identity = None

    def change(self, old, new):
        self.terminal.text = ""
        self.host.edit(old, new)
        self.terminal.says("its roles are served", 600)

    def read_identity(self):
        return self.host.ssh("cat /etc/machine-id /var/data; findmnt -no UUID /var")

    def case_the_release_installs(self):
        self.change("^serve:$", "serve:\n  initramfs: old.img")
        with self.boot("b") as console:
            console.says("state=switch", 900, "state=held")
            self.shows("echo data >/var/data; echo by hand >/etc/motd; sync; grep -c 70726f6d /etc/fstab", "^1\n")
            self.identity = self.read_identity()
        self.change("^  initramfs: .*\n", "")
        run("cp", "--sparse=always", WORK / "b", WORK / "a")
        run("sfdisk", "-q", "--disk-id", WORK / "a", "0a0a0a0a-0001-8003-b007-0a0a0a0a0a0a")
        with (WORK / "a").open("r+b") as retired:
            head = retired.read(1 << 20)
            retired.seek(head.index(b"\nid=") + 4)
            retired.write(b"0" * 16)
        root = json.loads(run("sfdisk", "--json", WORK / "a"))["partitiontable"]["partitions"][2]
        run("debugfs", "-w", "-R", "ssv uuid random", f"{WORK / 'a'}?offset={root['start'] * 512}")

    def check_own_var(self):
        self.shows("lsblk -dno SERIAL /dev/$(lsblk -no PKNAME $(findmnt -no SOURCE /var)); ls /dev/disk/by-installation | wc -l", "^disk-b\n2\n")
        assert self.read_identity() == self.identity

    def case_a_failed_update_rolls_back_beside_a_retired_disk(self):
        slot_images.serve(self.host, self.terminal, "panics", slot_images.PANICS)
        with self.boot("ab") as console:
            console.says("kexec into .* on trial", 900, "state=failed")
            wait.until("the machine restarts", lambda: console.has_ended, 600, pause=1)
        with self.boot("ab", netboot=False, first="b"):
            self.shows("cat /usr/lib/variant; promenade status; sync", "^first(.|\n)*rolled back")
            self.check_own_var()

    def case_the_update_names_what_it_removes(self):
        slot_images.serve(self.host, self.terminal, "second")
        with self.boot("ab") as console:
            console.says("the OS update removes the edits in /etc/motd\"", 900, "state=failed")
            self.terminal.says("works with its new OS", 900)
            self.check_own_var()
            self.shows("cat /etc/iscsi/initiatorname.iscsi; systemctl start rpc-statd && echo started", "^InitiatorName=iqn.*\nstarted")
            self.shows("journalctl -u promenade-boot-loaders -ocat | grep -c replaced", "^4\n")
            self.page_shows("osDate", r"\d{10}")
            self.power_off(console)

    def case_an_installation_gives_the_same_machine(self):
        (self.host.home / ".ssh/known_hosts").unlink()
        run("truncate", "-s", "13G", WORK / "c")
        with self.boot("c") as console:
            console.says("state=switch", 900, "state=held")
            self.shows("systemctl is-system-running --wait; systemctl start rpc-statd && echo started", "started")
            self.power_off(console)
        updated, installed = describe_files("b", 4), describe_files("c", 3)
        different = {path for path in updated | installed if updated.get(path) != installed.get(path)}
        unexplained = sorted(path for path in different if not any(re.fullmatch(pattern, path) for pattern in DIFFERENCES))
        missing = sorted(path for path in installed.keys() - updated.keys() if not re.match("var/(log|tmp|cache/apparmor)/|etc/promenade", path))
        assert not unexplained and not missing and len(installed) > 10000, (unexplained, missing)


def main():
    lab = {"fresh": Fresh, "released": Released}[sys.argv[1]]()
    tally.call_in_order(lab, [case for case in vars(type(lab)) if case.startswith("case_")])
    tally.finish()


if __name__ == "__main__":
    main()
