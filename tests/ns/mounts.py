# SPDX-License-Identifier: MIT
"""Boots of an OS that mounts more than its root: what the steps wrote must be there when it has. Part of
boot.py. The judge is systemd's own generator; what it and the tree's units start is mounted in their order."""
import glob
import os
import re
import shutil
import subprocess

from testrig.commands import run

GENERATOR = "/usr/lib/systemd/system-generators/systemd-fstab-generator"
ROOT = "LABEL=root / ext4 defaults 0 1\n"
# Files that the role asks for, in places that are mounts or not.
PATHS = ["/opt/site/tool.conf", "/var/lib/kubelet/site.conf", "/srv/www/a/index", "/usr/local/etc/site.conf"]
FILES = "\n".join(f'    - {{path: {path}, content: "of the role"}}' for path in PATHS)
ALL = PATHS + ["/usr/local/bin/tool", "/opt/cni/bin/bridge", "/etc/motd"]

# Name: the data disk's file system, the folders (btrfs: subvolumes) on it, and files of the OS.
LAYOUTS = {
    "binds and an automount": ("ext4", "kubelet opt www", {
        "etc/fstab": ROOT + "/data/opt/ /opt none noauto,bind 0 0\n"
                     "/data/kubelet /var/lib/kubelet none bind,x-systemd.requires-mounts-for=/data 0 0\n"
                     "LABEL=data /data/ ext4 defaults,nofail 0 2\n/data/www /srv/www none rbind,noauto,x-systemd.automount 0 0\n"
                     "/dev/mapper/vg0-home /home ext4 defaults 0 2\nnas:/tank /tank nfs4 _netdev 0 0\n"
                     "tmpfs /tmp tmpfs size=50% 0 0\nLABEL=gone /backup ext4 nofail 0 2\n",
        "etc/systemd/system/docker.service.d/disk.conf": "[Unit]\nRequiresMountsFor=/opt/site /run\n"}),
    "units": ("ext4", "var/lib opt/site", {
        "etc/fstab": ROOT + "LABEL=gone /opt ext4 defaults 0 2\nLABEL=gone /srv ext4 defaults 0 2\n",
        "etc/systemd/system/srv.mount": None,
        "etc/systemd/system/opt.mount": "[Unit]\nDescription=x\n[Mount]\nWhat=/mnt/disk/opt\nWhere=/opt\nOptions=bind\n",
        "etc/systemd/system/mnt-disk.mount": "[Mount]\nWhat=/dev/disk/by-label/gone\nWhere=/mnt/disk\nType=ext4\n",
        "etc/systemd/system/mnt-disk.mount.d/label.conf": "[Mount]\nWhat=LABEL=data\n",
        "usr/lib/systemd/system/var-lib.mount": "[Mount]\nWhat=/mnt/disk/var/lib\nWhere=/var/lib\nType=none\nOptions=bind\n",
        "usr/lib/systemd/system/var-lib.automount": "[Automount]\nWhere=/var/lib\n",
        "etc/systemd/system/multi-user.target.wants/var-lib.automount": "/usr/lib/systemd/system/var-lib.automount",
        "usr/lib/systemd/system/usr-local.mount": "[Mount]\nWhat=/dev/disk/by-label/data\nWhere=/usr/local\n"}),
    "subvolumes": ("btrfs", "@opt @var @local", {
        "etc/fstab": "LABEL=root / ext4 ro 0 1\nLABEL=data /usr/local btrfs ro,subvol=@local 0 0\nLABEL=data /var btrfs subvol=/@var,compress=zstd 0 0\n"
                     "LABEL=data /opt btrfs noauto,x-systemd.automount,ro,subvol=@opt 0 0\n"}),
    "subvolumes of the root's disk": ("root", "@var @opt", {
        "etc/fstab": "LABEL=root / btrfs defaults 0 0\nLABEL=root /opt btrfs subvol=@opt,noatime 0 0\n"
                     "LABEL=root /var btrfs subvol=@var 0 0\n/var/srv /srv none bind 0 0\n"}),
    # Lines of installers, hardening guides, cloud images and hypervisors: no step writes beneath any of them.
    "what does not matter": ("ext4", "containers rancher", {
        "etc/fstab": ROOT + "".join(line + "\n" for line in (
            "/dev/mapper/vg-home /home xfs defaults 0 0", "/dev/mapper/vg-var_log /var/log xfs nodev,nosuid,noexec 0 0",
            "/dev/mapper/vg-audit /var/log/audit xfs nodev 0 0", "/dev/disk/by-id/dm-uuid-LVM-x /var/tmp ext4 defaults 0 1",
            "tmpfs /dev/shm tmpfs nodev,nosuid,noexec 0 0", "proc /proc proc defaults,hidepid=2 0 0",
            "tmpfs /var/cache/apt tmpfs size=1G 0 0", "/dev/cdrom /media/cdrom0 udf,iso9660 user,noauto 0 0",
            "/dev/disk/cloud/azure_resource-part1 /mnt auto defaults,nofail,x-systemd.after=cloud-init.service,_netdev 0 2",
            "nas:/export/home /home/net nfs4 noauto,x-systemd.automount,x-systemd.idle-timeout=60 0 0",
            "localhost:/vol0 /srv/gluster glusterfs defaults,_netdev 0 0", "tank/data /tank zfs defaults 0 0",
            "/mnt/disk* /mnt/storage fuse.mergerfs defaults,allow_other 0 0", "UUID=4711-0815 /boot/efi vfat umask=0077 0 1",
            "UUID=0b7a /iscsi ext4 _netdev 0 0", "/var/lib/images/x.img /var/lib/images/x ext4 loop 0 0",
            "LABEL=data /data ext4 noatime 0 2", "/data/containers /var/lib/containers none bind,nofail 0 0",
            "/data/rancher /var/lib/rancher none bind 0 0", "/home /srv/nfs4/home none bind 0 0")),
        "etc/systemd/system/snap-core20-2318.mount": "[Mount]\nWhat=/var/lib/snapd/snaps/core20_2318.snap\n"
                                                     "Where=/snap/core20/2318\nType=squashfs\nOptions=nodev,ro\n",
        "etc/systemd/system/multi-user.target.wants/snap-core20-2318.mount":
            "/etc/systemd/system/snap-core20-2318.mount"}),
    "a directory of a disk": ("ext4", "site", {
        "etc/fstab": ROOT + "LABEL=data /opt ext4 defaults,X-mount.subdir=site 0 2\n"}),
    "an /etc of its own": ("ext4", "", {"etc/fstab": ROOT + "LABEL=data /etc ext4 defaults 0 2\n"}),
}


def settings_of(path):
    with open(path, encoding="utf-8") as file:
        lines = file.read().replace("%%", "%").splitlines()
    return dict(line.split("=", 1) for line in lines if line.startswith(("What=", "Where=", "Type=", "Options=")))


class OsMounts:
    """How the installed OS mounts its file systems below root."""

    def __init__(self, root, data, generated):
        self.root, self.done = root, set()
        self.disks = {"data": data, "root": run("findmnt", "-no", "SOURCE", root).split("[")[0].strip()}
        os.mkdir(generated)
        subprocess.run([GENERATOR, generated, generated, generated], check=False, capture_output=True,
                       env={"SYSTEMD_FSTAB": root + "/etc/fstab"})
        self.units, started = {}, set()
        for folder in (root + "/usr/lib/systemd/system", generated, root + "/etc/systemd/system"):
            for path in glob.glob(folder + "/*.mount"):
                name = os.path.basename(path)
                self.units[name] = {} if os.path.islink(path) else settings_of(path)
            started |= {os.path.basename(path).replace(".automount", ".mount")
                        for kind in ("wants", "requires") for path in glob.glob(f"{folder}/*.{kind}/*mount")}
        for path in glob.glob(root + "/etc/systemd/system/*.mount.d/*.conf"):
            self.units[os.path.basename(os.path.dirname(path))[:-2]].update(settings_of(path))
        for name in sorted(started):
            self.mount(name)
        for path in glob.glob(root + "/etc/systemd/system/*.service.d/*.conf"):
            with open(path, encoding="utf-8") as file:
                for path in re.findall("(?m)^RequiresMountsFor=(.*)", file.read()):
                    for place in path.split():
                        self.need(place)

    def need(self, path):
        for name, unit in self.units.items():
            if unit and unit["Where"] != "/" and (path + "/").startswith(unit["Where"] + "/"):
                self.mount(name)

    def mount(self, name):
        unit = self.units.get(name)
        if not unit or name in self.done or unit["Where"] == "/":
            return
        self.done.add(name)
        what, where, options = unit["What"], unit["Where"], unit.get("Options", "defaults")
        self.need(os.path.dirname(where))
        if "bind" in options:
            self.need(what)
            what = self.root + what
            os.makedirs(what, exist_ok=True)
        elif unit.get("Type") == "tmpfs":
            options += ",mode=0755"
        elif re.search("(by-label/|LABEL=)(data|root)$", what):
            what = self.disks[what[-4:]]
        else:
            return  # no disk has it, or it is the network's
        os.makedirs(self.root + where, exist_ok=True)
        # libmount 2.38 does not find its own temporary mount in a namespace such as this one.
        options, _, directory = options.partition(",X-mount.subdir=")
        run("mount", "-t", unit.get("Type", "auto"), "-o", options, what, self.root + where)
        if directory:
            run("mount", "--bind", f"{self.root}{where}/{directory}", self.root + where)


class Mounts:
    def make_layout(self, layout):
        """A machine with that second disk, and the function that shows what its OS sees."""
        kind, folders, files = layout
        self.machine = self.new_machine(*["btrfs"] if kind == "root" else [])
        with self.machine.mounted() as root:
            for path, text in files.items():
                full = os.path.join(root, path)
                os.makedirs(os.path.dirname(full), exist_ok=True)
                if text is None or text.startswith("/"):
                    os.symlink(text or "/dev/null", full)
                else:
                    with open(full, "w", encoding="ascii") as out:
                        out.write(text)

        def fill(place):
            for folder in folders.split():
                if "@" in folder:
                    run("btrfs", "subvolume", "create", os.path.join(place, folder))
                else:
                    os.makedirs(os.path.join(place, folder))
            if not folders:
                run("cp", "-a", self.machine.path("tree/etc") + "/.", place)
        if kind == "root":
            with self.machine.mounted() as root:
                fill(root)
            kind, fill = "ext4", None
        self.addCleanup(self.machine.add_disk(self.make_data(kind, fill)))

    def seen_by_os(self):
        """Path -> text of the files that the OS sees when all is mounted."""
        found = {}
        loop = "/dev/loop" + open(self.machine.path("other-disk"), encoding="ascii").read()
        with self.machine.mounted() as root:
            try:
                OsMounts(root, loop, self.machine.path("generated"))
                for path in ALL:
                    if os.path.exists(root + path):
                        with open(root + path, encoding="utf-8", errors="replace") as file:
                            found[path] = file.read()
            finally:
                run("umount", "--recursive", root)
                run("mount", "-t", "tmpfs", "none", root)  # which the context unmounts
        shutil.rmtree(self.machine.path("generated"))
        return found

    def test_os_mounts_hide_nothing(self):
        self.servers.role(files=FILES)
        for name, layout in LAYOUTS.items():
            with self.subTest(layout=name):
                self.make_layout(layout)
                for turn in ("first", "second"):
                    boot = self.boot().finish(30)
                    self.assertIsNotNone(boot.verdict, boot.console[-4000:] + boot.output)
                    seen = self.seen_by_os()
                    self.assertEqual([path for path in ALL if path not in seen], [], boot.console)
                    self.assertLessEqual(boot.console.count("step=root state=warn"), 1, boot.console)
                self.assertNotRegex(boot.console, r"step=(?!root|pivot|boot)\w+ state=change")
                left = {line.split()[4]: line.split()[5] for line in boot.verdict["mount"] if "/dev/nvme" in line}
                self.assertEqual([*left], ["/etc"] if "etc" in name else [])
                self.assertTrue(all(options.startswith("rw") for options in left.values()), left)

    def test_a_step_beneath_a_missing_mount(self):
        """It is on a volume that nothing activates here; a machine that was prepared before gets to its OS."""
        lost = ROOT + "/dev/vg0/opt /opt ext4 defaults 0 2\n"
        self.machine = self.new_machine(extra={"etc/fstab": lost})
        boot = self.refuse(r"what happened: cni: '/opt/cni/bin' would be lost: .* mounts '/dev/vg0/opt' over '/opt' "
                           r"\(fstab line 2\).*\(promenade apply\)")
        boot.cut()
        self.assertNotIn("opt/cni/bin/bridge", self.machine.tree())
        if self.machine.kind != "loop":  # where time can be made to pass faster
            self.machine = self.new_machine()
            self.prepare()
            self.disk_file("etc/fstab", lost)
            self.check_entered(self.boot(speed=60).finish(), "would be lost")
