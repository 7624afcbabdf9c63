#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What is given to others, booted by OVMF until the machine has accepted its role: the package on a clean Debian, the
unified kernel image, and Debian's signed boot loaders. Needs root, and `make deb`.

usage: boots.py [-v] [NAME...]     NAME: a key of CASES; -v shows the console. The files stay in build/package-boots."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from testrig import commands, dnsmasq, namespace, tally, upstream, wait

TOP = Path(__file__).resolve().parents[2]
sys.path.append(str(TOP / "qemu"))
import accel  # noqa: E402
import artifacts  # noqa: E402
import machine  # noqa: E402

BUILD = TOP / "build"
HOST, ROUTER, FIXED = "10.77.0.1", "10.77.0.254", "10.77.0.11"
PROMISE = f"""version: 1.34.2
machines:
  - name: cp-01
    match: {{mac: "{machine.DEFAULT_MAC}"}}
  - name: worker-01
    match: {{mac: "52:54:00:70:72:02"}}
"""
DOCUMENT = """version: 1.34.2
serve: {{cmdline: console=ttyS0 no_timer_check, {serve}}}
archives: []
defaults: {{cni: {{plugins: []}}, node: {{kubelet: {{binary: /usr/bin/kubelet}}}}}}
machines:
  - {{name: cp-01, role: control-plane, advertiseAddress: {fixed}, match: {{{match}}}}}
"""
BY_MAC, BY_UUID = f'mac: "{machine.DEFAULT_MAC}"', f"uuid: {machine.DEFAULT_UUID}"
NO_PXE = [word for version in "46" for word in ("-fw_cfg", f"name=opt/org.tianocore/IPv{version}PXESupport,string=n")]
SIGNED = {"shimx64.efi": "usr/lib/shim/shimx64.efi.signed",
          "grubx64.efi": "usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed"}


run = commands.output


class Lab:
    """A bridge with this host and a tap on it. All processes end with the PID namespace."""

    def __init__(self, name):
        self.logs = BUILD / "package-boots" / name
        shutil.rmtree(self.logs, ignore_errors=True)
        self.logs.mkdir(parents=True)
        run("mount", "-t", "tmpfs", "-o", "mode=755", "lab", "/srv")
        run("mount", "--bind", "/dev/null", "/etc/resolv.conf")
        self.site = Path("/srv/lab")
        for words in ("link add br0 up type bridge", f"address add {HOST}/24 dev br0",
                      "tuntap add m0 mode tap", "link set m0 master br0 up"):
            run("ip", *words.split())

    def start(self, name, until, *words, **more):
        log = self.logs / f"{name}.log"
        with open(log, "wb") as out:
            process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=out, stderr=out, **more)
        wait.until(lambda: f"'{until}' in:\n{commands.tail(log)}", lambda: until in log.read_text(errors="replace"), 1800, process=process)
        return process

    def start_site_dhcp(self):
        """Another host of the bridge gives the addresses, and knows nothing of booting."""
        other = namespace.Host()
        other.plug("other", "br0", f"{ROUTER}/24")
        self.start("dhcp", "IP range", *other.inside(*dnsmasq.command(
            "--no-ping", "--dhcp-range=10.77.0.100,10.77.0.199", "--dhcp-option=option:dns-server,10.77.0.171,10.77.0.172")))

    def write(self, serve="", match=BY_MAC):
        Path("/srv/lab.yaml").write_text(DOCUMENT.format(serve=serve, fixed=FIXED, match=match))
        run(BUILD / "promenade", "serve", "--write", "/srv/lab.yaml")

    def serve(self):
        self.start("serve", "serving:", BUILD / "promenade", "serve", "/srv/lab.yaml")

    def boot(self, **more):
        """Returns the console. The promise's document cannot have no_timer_check, which qemu/rig.py explains."""
        for _ in range(3):
            spec = machine.Spec(str(self.logs), firmware="uefi", taps=("m0",), cpus=1, memory_mib=1024,
                                accel=os.environ["LAB_ACCEL"], **more)
            with machine.Machine(spec) as vm:
                outcome = vm.run(600, "step=role state=accepted|No bootable option|Shell>|Minimal BASH-like",
                                 (lambda _, line, __: print(line, flush=True)) if "-v" in sys.argv else None)
            if "timer doesn't work" not in outcome.detail:
                break
        assert "state=accepted" in outcome.detail, f"{outcome.kind} {outcome.detail}: see {self.logs}"
        return (self.logs / "console.log").read_text(errors="replace")

    def requests(self):
        """[(from, uri)] of those that were served"""
        lines = map(json.loads, (self.site / "serve/machines.jsonl").read_text().splitlines())
        return [(line["from"], line["uri"]) for line in lines if line.get("status") == 200 and line["method"] == "GET"]


def promise(lab, tree):
    """Debian's nginx runs on port 80, as it does where a service manager has installed it."""
    root = Path("/srv/root")
    for name in ("root", "upper", "work"):
        Path("/srv", name).mkdir()
    run("mount", "-t", "overlay", "-o", f"lowerdir={tree},upperdir=/srv/upper,workdir=/srv/work", "clean", root)
    for name in ("dev", "proc", "sys"):
        run("mount", "--rbind", f"/{name}", root / name)
    (root / "etc/resolv.conf").write_text("")
    deb = max(BUILD.glob("promenade_*.deb"), key=os.path.getmtime)
    shutil.copy(deb, root / "root")
    # The tree becomes the root of a mount namespace: below a bare chroot nobody can make mounts private.
    shell = (*namespace.new("mount"), "sh", "-c", f'cd {root} && mount --move . / && exec chroot . "$@"', "sh",
             "env", "-i", "-C", "/root", "PATH=/usr/sbin:/usr/bin", "DEBIAN_FRONTEND=noninteractive", "sh", "-c")
    commands = (f"apt install -y ./{deb.name}", "promenade serve lab.yaml")
    lab.site = root / "root/lab"
    lab.start_site_dhcp()
    times = [time.monotonic()]
    (lab.logs / "apt.log").write_text(run(*shell, commands[0]))
    run(*shell, "/etc/init.d/nginx start >/dev/null 2>&1")
    times.append(time.monotonic())
    upstream.start("/srv", root)
    before = set(os.listdir(root / "root"))
    (root / "root/lab.yaml").write_text(PROMISE)
    files = set(os.listdir(root / "root")) - before
    server = lab.start("serve", "serving:", *shell, f"exec {commands[1]}")
    times.append(time.monotonic())
    lab.boot()
    times.append(time.monotonic())
    said = (lab.logs / "serve.log").read_text()
    assert "apt install" not in said, f"the package does not bring all that serve asks for:\n{said}"
    server.terminate()
    assert server.wait() == 0
    run(*shell, "apt install -y --no-install-recommends --reinstall ./promenade_*.deb && dpkg --verify promenade && "
        "/usr/lib/promenade/os_image.py --help && /usr/lib/promenade/uki.py --help && apt purge -y promenade")
    assert not list(root.glob("usr/*/promenade")) and (lab.site / "pki").exists(), "what a purge leaves"
    install, start, boot = (round(after - before) for before, after in zip(times, times[1:]))
    return (f"{len(commands)} commands, {len(files)} hand-made file of {len(PROMISE.splitlines())} lines, "
            f"{install + start + boot} s: apt {install}, serve {start}, from power to the role {boot}")


def make_image(lab, *words):
    run("make", "uki", f"SITE={lab.site}", *words, cwd=TOP)
    return lab.site / "serve/www/promenade.efi"


def check_image_alone(lab):
    fetched = {uri for _, uri in lab.requests() if not uri.startswith(("/roles/", "/sealed/"))}
    assert fetched == {"/promenade.efi"}, fetched
    assert "sent /" not in (lab.site / "serve/dnsmasq.log").read_text(), "TFTP was used"


def http(lab, _):
    lab.write("dhcp: {range: 10.77.0.100-10.77.0.199}")
    make_image(lab)
    lab.serve()
    lab.boot(extra=NO_PXE)
    check_image_alone(lab)


def http_signed(lab, _):
    """Beside the site's DHCP server, with a firmware that has the site's key alone."""
    lab.start_site_dhcp()
    lab.write()
    run("openssl", "pkey", "-in", "/usr/share/ovmf/PkKek-1-snakeoil.key", "-passin", "pass:snakeoil", "-out", "/srv/key")
    make_image(lab, "KEY=/srv/key", "CERT=/usr/share/ovmf/PkKek-1-snakeoil.pem")
    lab.serve()
    assert "Secure boot enabled" in lab.boot(secure_boot="snakeoil", extra=NO_PXE)
    check_image_alone(lab)


def usb(lab, _):
    """Made of the stock parts and a policy, as for servers of one's own, with the stub of Debian 13."""
    lab.start_site_dhcp()
    lab.write()
    run(TOP / "initramfs/uki.py", "--stock", BUILD, "--policy", lab.site / "policy", "--out", "/srv/BOOTX64.EFI",
        "--cmdline", (lab.site / "serve/www/cmdline").read_text(), "--stub", os.environ["LAB_PARTS"])
    run("sh", "-c", "truncate -s 64M stick && mformat -i stick :: && mmd -i stick ::EFI ::EFI/BOOT && "
        "mcopy -i stick BOOTX64.EFI ::EFI/BOOT", cwd="/srv")
    lab.serve()
    lab.boot(extra=["-drive", "if=none,id=stick,format=raw,file=/srv/stick", "-device", "qemu-xhci",
                    "-device", "usb-storage,drive=stick,bootindex=0"])
    assert all(uri.startswith(("/roles/", "/sealed/")) for _, uri in lab.requests()), lab.requests()


def shim(lab, loaders):
    """Beside the site's DHCP server, which would give the control plane another address."""
    lab.start_site_dhcp()
    (lab.site / "loaders").mkdir(parents=True)
    for name, path in SIGNED.items():
        shutil.copy(Path(loaders, path), lab.site / "loaders" / name)
    lab.write("secureBoot: true", BY_UUID)
    lab.serve()
    console = lab.boot(secure_boot="ms")
    for text in ("Secure boot enabled", f"BOOTIF=01-{machine.DEFAULT_MAC}",
                 f"ip={FIXED}::{ROUTER}:255.255.255.0:::none:10.77.0.171 "):
        assert text in console, f"no '{text}' on the console"
    assert {address for address, uri in lab.requests() if uri.startswith("/roles/")} == {FIXED}, lab.requests()


def clean_tree(suite):
    return subprocess.check_output([TOP / "tests/package/tree.sh", suite], text=True).strip()


def signed_loaders(scratch):
    run("cp", "-a", *(f"{artifacts.package_tree(name)}/." for name in SIGNED_LOADERS), scratch)
    return scratch


SIGNED_LOADERS = ("shim-signed", "grub-efi-amd64-signed")
# Name -> the test, and what returns the path of its parts.
CASES = {
    "promise": (promise, lambda _: clean_tree("trixie")),
    "promise12": (promise, lambda _: clean_tree("bookworm")),
    "http": (http, str),
    "http-signed": (http_signed, str),
    "usb": (usb, lambda _: artifacts.package_tree("systemd-boot-efi") + "/usr/lib/systemd/boot/efi/linuxx64.efi.stub"),
    "shim": (shim, signed_loaders),
}


def main():
    names = [word for word in sys.argv[1:] if word != "-v"] or list(CASES)
    if "LAB_PARTS" in os.environ:
        print(f"{names[0]}: {CASES[names[0]][0](Lab(names[0]), os.environ['LAB_PARTS']) or 'the role is accepted'}")
        return
    tally.require(os.geteuid() == 0, "namespaces and mounts need root", len(names))
    kind = accel.choose(str(BUILD / "vmlinuz"), artifacts.cache_dir())
    for name in names:
        with tempfile.TemporaryDirectory(prefix="package-") as scratch:
            is_good, said = namespace.run_again(name, *{"-v"}.intersection(sys.argv), LAB_PARTS=CASES[name][1](scratch),
                                                LAB_ACCEL=kind)
        print(said, end="", flush=True)
        tally.add(name, not is_good and "see above")
    tally.finish()


if __name__ == "__main__":
    main()
