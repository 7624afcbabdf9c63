# SPDX-License-Identifier: MIT
"""One site to boot machines in: boot server, provisioning server, guest disks, roles.

Everything of a run is below one folder (build/qemu by default): the servers' files and logs, a
folder a boot with console.log, facts and events.
"""
import dataclasses
import os
import shutil
import subprocess
import sys
import time

import accel
import artifacts
import machine
import servers
from testrig import x509

HERE = os.path.dirname(os.path.abspath(__file__))
REPOSITORY = os.path.dirname(HERE)
sys.path.append(os.path.join(REPOSITORY, "initramfs"))
import kernel_modules  # noqa: E402 (the builder of the initramfs knows kernels and archives)
import newc  # noqa: E402

IPXE = os.path.join(REPOSITORY, "ipxe")
# What the machine is told by iPXE beside the role's URL. The installed OS reads it as well: it
# stays quiet, and TCG need not pay for the mitigations of a CPU that is not there.
# With address space randomization, QEMU 7 translates the C library again for each process: norandmaps.
# On a busy host an emulated timer is late, and the kernel panics for want of ten ticks ("IO-APIC +
# timer doesn't work!"): no_timer_check, as it has by itself under KVM.
# Devices of an emulated, busy machine may take longer than the 90 s that systemd gives them.
ARGUMENTS = ("console=ttyS0 quiet no_timer_check mitigations=off norandmaps systemd.show_status=0 "
             "systemd.default_device_timeout_sec=600")

# What the rig's boots tell the installed OS.
OS_CMDLINE = """os-cmdline rig.stay norandmaps systemd.show_status systemd.default_device_timeout_sec
os-cmdline systemd.journald.forward_to_console systemd.journald.max_level_console
"""
POLICY = f"""role-server {machine.HOST_ADDRESS}
require-signature no
unsigned-http no
unsigned-injected no
{OS_CMDLINE}"""


@dataclasses.dataclass
class Images:
    """What is netbooted."""
    kernel: str
    release: str
    initramfs: str


def find_images(initramfs=None):
    """The initramfs and the kernel beside it, as make initramfs leaves them; else Debian's."""
    path = initramfs or os.path.join(REPOSITORY, "build", "initramfs.cpio.zst")
    if not os.path.exists(path):
        raise SystemExit(f"no initramfs at {path}: run 'make initramfs'")
    kernel = os.path.join(os.path.dirname(path), "vmlinuz")
    if not os.path.exists(kernel):
        kernel = os.path.join(artifacts.kernel_folder(), "vmlinuz")
    return Images(kernel, kernel_modules.release_of_kernel(kernel), path)


def guest_disk(*variant):
    """Folder of the guest made by guest/build.sh for words such as network=ifupdown."""
    output = subprocess.run([os.path.join(HERE, "guest", "build.sh"), *variant], check=True,
                            stdout=subprocess.PIPE, text=True).stdout
    return output.strip().splitlines()[-1]


def _write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def supplement(files):
    """A second archive, to be appended to the initramfs: path below /promenade -> bytes."""
    entries = [newc.directory("promenade", 0o700)]
    entries += [newc.regular(path, 0o644, data) for path, data in files.items()]
    return newc.archive(entries, 0)


# A boot sector that says its words: mov si, text; print with int 10h until NUL; halt.
LOCAL_DISK_WORDS = "LOCAL DISK BOOTED"
LOCAL_DISK_CODE = bytes.fromhex("31c08ed8be157cac08c07406b40ecd10ebf5f4ebfd")


class Site:
    """Machines, their disks and their artifacts. A kind of site adds the servers, plain_url and serve_role(). Use it
    as a context manager: the servers run inside it."""

    def __init__(self, top, initramfs, say, artifact_root, tftp_root):
        """The roots are below top."""
        self.top = os.path.abspath(top or os.path.join(REPOSITORY, "build", "qemu"))
        self.say = say
        self.images = find_images(initramfs)
        self.artifact_root, self.tftp_root = os.path.join(self.top, artifact_root), os.path.join(self.top, tftp_root)
        os.makedirs(self.top, exist_ok=True)
        self.accel = accel.choose(self.images.kernel, self.top, say)
        self.cni_plugins = {}

    def _make_artifacts(self):
        artifacts.cni_archive(self.artifact("cni-plugins.tgz"))
        artifacts.tool(self.artifact("etcdctl"))
        self.cni_plugins = artifacts.cni_versions()

    def artifact(self, name):
        """Path of an artifact."""
        return os.path.join(self.artifact_root, name)

    def os_lines(self, modules, pivot):
        """The part of the role's os: that differs from boot to boot."""
        lines = [f"pivot: {pivot}"]
        if pivot == "installed":
            lines = ["pivot: kexec", "cmdline: installed"]
        if pivot == "kexec":
            # The installed kernel's own words; without ro systemd would not check the root.
            # Not quiet: what stops a second kernel early is seen nowhere else.
            words = ARGUMENTS.replace("quiet ", "")
            lines.append(f'cmdline: "root=LABEL=root ro rig.kexec {words}"')
        if modules:
            artifacts.module_archive(self.artifact("modules.tar.zst"))
            lines.append(f'modules: {{url: "{self.plain_url}/artifacts/modules.tar.zst", '
                         f'sha256: "{artifacts.sha256(self.artifact("modules.tar.zst"))}"}}')
        return "\n".join("  " + line for line in lines)

    def fill(self, template, **words):
        """The keys of a machine in a template of this folder; words: what else it has to be filled in."""
        with open(os.path.join(HERE, template), encoding="utf-8") as file:
            text = file.read()
        for word, value in {
                "UUID": machine.DEFAULT_UUID, "PLAIN": self.plain_url, "ROOT": "label: root", **words,
                "TOOL_SHA256": artifacts.sha256(self.artifact("etcdctl")),
                "CNI_SHA256": artifacts.sha256(self.artifact("cni-plugins.tgz"))}.items():
            text = text.replace(f"@{word}@", value)
        return text

    def fresh_disk(self, name, *variant):
        """A disk of its own over the guest of that variant; replaces one of the same name."""
        path = os.path.join(self.top, "disks", f"{name}.qcow2")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        folder = guest_disk(*variant)
        machine.make_overlay(os.path.join(folder, "disk.raw"), path)
        if "root=md" in variant:
            machine.make_overlay(os.path.join(folder, "mirror.raw"), path + ".mirror")
        return path

    def blank_disk(self, name, gib):
        """A disk as it comes out of its box; replaces one of the same name."""
        path = os.path.join(self.top, "disks", f"{name}.raw")
        _write(path, "")
        os.truncate(path, gib << 30)
        return path

    @staticmethod
    def local_disk(path):
        """A disk that boots by itself under BIOS and says LOCAL_DISK_WORDS, as a qcow2 at path."""
        os.makedirs(os.path.dirname(path), exist_ok=True)
        text = LOCAL_DISK_WORDS.encode() + b"\r\n\0"
        with open(path + ".raw", "wb") as file:
            file.write((LOCAL_DISK_CODE + text).ljust(510, b"\0") + b"\x55\xaa")
            file.truncate(1 << 20)
        machine.make_overlay(path + ".raw", path)

    def boot(self, name, disk, firmware="bios", limit=600, on_line=None, until=None, **fields):
        """Boots a machine by network and watches it to its end. Returns the Outcome."""
        run_dir = os.path.join(self.top, name)
        shutil.rmtree(run_dir, ignore_errors=True)
        spec = machine.Spec(run_dir=run_dir, disk=disk, firmware=firmware, accel=self.accel,
                            tftp=self.tftp_root, **fields)
        with machine.Machine(spec) as vm:
            outcome = vm.run(limit, until=until, on_line=on_line)
        with open(os.path.join(run_dir, "facts"), "w", encoding="utf-8") as file:
            file.write("\n".join(outcome.facts) + "\n")
        return outcome


class Rig(Site):
    """A site with servers of the rig's own, for roles that are made by hand, and for faulty ones."""

    def __init__(self, top=None, initramfs=None, say=print):
        super().__init__(top, initramfs, say, "site/provision/artifacts", "site/tftp")
        self.boot_root = os.path.join(self.top, "site", "boot")
        self.provision_root = os.path.join(self.top, "site", "provision")
        self.authority = os.path.join(self.top, "ca")
        shutil.rmtree(os.path.join(self.top, "site"), ignore_errors=True)
        shutil.rmtree(os.path.join(self.top, "servers"), ignore_errors=True)
        for folder in (self.boot_root, self.provision_root, self.tftp_root):
            os.makedirs(folder)
        self.servers = servers.Servers(os.path.join(self.top, "servers"), self.authority,
                                       self.boot_root, self.provision_root)
        self.plain_url = self.servers.plain_url

    def __enter__(self):
        self.servers.__enter__()
        self._make_boot_root()
        self.set_arguments("")
        self._make_artifacts()
        return self

    def __exit__(self, *details):
        self.servers.__exit__(*details)

    def _make_boot_root(self):
        folder = os.path.join(self.boot_root, "boot")
        os.makedirs(os.path.join(folder, "host"))
        artifacts.link(self.images.kernel, os.path.join(folder, "vmlinuz"))
        for name in ("boot.ipxe", "local.ipxe"):
            shutil.copy(os.path.join(IPXE, name), folder)
        self.set_policy({"policy.conf": POLICY.encode()})
        self.use_script("host-default.ipxe")

    def set_policy(self, files, with_authority=True):
        """Serves the initramfs with this policy (name below /promenade/policy -> bytes) appended,
        and with the site's CA."""
        below = {f"promenade/policy/{name}": data for name, data in files.items()}
        if with_authority:
            with open(os.path.join(self.authority, "ca.crt"), "rb") as file:
                below["promenade/policy/ca/rig.pem"] = file.read()
        with open(self.images.initramfs, "rb") as file:
            data = file.read()
        path = os.path.join(self.boot_root, "boot", "initramfs.cpio.zst")
        with open(path + ".tmp", "wb") as file:
            # An uncompressed archive begins at a multiple of four
            # (Documentation/driver-api/early-userspace/buffer-format.rst).
            file.write(data + b"\0" * (-len(data) % 4) + supplement(below))
        os.rename(path + ".tmp", path)

    def set_arguments(self, arguments, url=None):
        """Writes what DHCP's boot file leads to: the site's variables, then ipxe/boot.ipxe over HTTP. arguments: more
        words for the kernel; url: another server for the role than the one over HTTPS."""
        _write(os.path.join(self.tftp_root, "boot.ipxe"), "\n".join([
            "#!ipxe",
            f"set base {self.servers.boot_url}/boot",
            f"set role {url or self.servers.url}/roles/{{uuid}}.yaml",
            f"set args {ARGUMENTS} {arguments}".rstrip(),
            "chain --autofree --replace ${base}/boot.ipxe",
        ]) + "\n")
        shutil.copy(os.path.join(IPXE, "autoexec.ipxe"), self.tftp_root)
        artifacts.link(artifacts.ipxe_efi(), os.path.join(self.tftp_root, "snponly.efi"))

    def use_script(self, name):
        """The script of ipxe/ that every machine gets: host-default.ipxe or inject.ipxe."""
        shutil.copy(os.path.join(IPXE, name),
                    os.path.join(self.boot_root, "boot", "host", "default.ipxe"))

    def remove_script(self):
        """Now the boot server knows no machine."""
        os.remove(os.path.join(self.boot_root, "boot", "host", "default.ipxe"))

    def inject_role(self, uuid=machine.DEFAULT_UUID):
        """Hands the machine's role to the boot server, which gives it to iPXE as a file, and makes
        a policy that allows that."""
        folder = os.path.join(self.boot_root, "boot", "roles")
        os.makedirs(folder, exist_ok=True)
        shutil.move(os.path.join(self.provision_root, "roles", f"{uuid}.yaml"), folder)
        self.set_policy({"policy.conf": POLICY.replace("unsigned-injected no",
                                                       "unsigned-injected yes").encode()})
        self.use_script("inject.ipxe")

    def sign_role(self, uuid=machine.DEFAULT_UUID, tampered=False):
        """Gives the role an end, puts a detached signature beside it, and makes a policy that has
        the key and asks for a signature. tampered: the role is altered afterwards."""
        role = os.path.join(self.provision_root, "roles", f"{uuid}.yaml")
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 86400))
        with open(role, encoding="utf-8") as file:
            text = file.read()
        _write(role, text.replace("serial: 1\n", f"serial: 1\nnotAfter: {end}\n"))
        key = os.path.join(self.authority, "role.key")
        if not os.path.exists(key + ".pub"):
            x509.new_signer(key, key + ".pub")
        x509.sign_file(key, role)
        if tampered:
            with open(role, "a", encoding="utf-8") as file:
                file.write("# altered\n")
        with open(key + ".pub", "rb") as file:
            public = file.read()
        self.set_policy({"policy.conf": POLICY.replace("require-signature no",
                                                       "require-signature yes").encode(),
                         "keys/rig.pem": public})

    def serve_role(self, modules=False, pivot="switch-root", **words):
        """Serves the machine's role, not signed. modules: the kernel's module tree comes with it."""
        keys = self.fill("role.yaml.in", URL=self.servers.url, OS=self.os_lines(modules, pivot), **words)
        _write(os.path.join(self.provision_root, "roles", f"{machine.DEFAULT_UUID}.yaml"),
               f'apiVersion: promenade/v1\nkind: Role\nserial: 1\n{keys}report: {{url: "{self.servers.url}/events"}}\n')

    def events(self):
        """What the machines have reported."""
        return self.servers.events

    def serve_image(self, *variant):
        """Serves the guest of that variant as an image. Returns the value of os.install.image."""
        path = self.artifact("debian.raw.zst")
        artifacts.os_image(guest_disk(*variant, "image=yes"), path)
        return f'{{url: "{self.servers.plain_url}/artifacts/debian.raw.zst", sha256: "{artifacts.sha256(path)}"}}'
