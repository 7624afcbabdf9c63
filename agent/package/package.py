#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Packs what `make initramfs` has built: the Debian package, or a whole release. packages.md is the manual.

The same files give the same bytes: times come from SOURCE_DATE_EPOCH, owners are root, modes are set here, and the
order is by name. Needs no privilege."""

import argparse
import gzip
import hashlib
import io
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
sys.path.append(str(TOP / "initramfs"))
import newc  # noqa: E402
from architectures import HOST, TARGET as ARCH, emulator  # noqa: E402

TIME = int(os.environ.get("SOURCE_DATE_EPOCH", "0"))
DOC = "usr/share/doc/promenade"
BUILDER = "usr/bin/promenade-node-os"
# Files of the tree -> their folder. The pages keep their places, so that the links between them work.
COPIED = {
    **{f"initramfs/{name}.py": "usr/lib/promenade" for name in ("os_image", "image_files", "image_frames", "uki", "policy", "contents", "newc", "architectures")},
    **dict.fromkeys(("initramfs/node-os/*.py", "initramfs/node-os/configure.sh", "initramfs/node-os/packages", "agent/deps/apt.sh"),
                    "usr/lib/promenade/node-os"),
    "initramfs/node-os/files/*": "usr/lib/promenade/node-os/files",
    **{f"cloud-init/{name}": "usr/lib/promenade/cloud-init"
       for name in ("user_data.py", "parts.py", "bootcmd.sh", "get-agent", "gate.conf", "promenade.service")},
    **{f"qemu/{name}.py": "usr/lib/promenade/qemu" for name in ("rig_command", "accel", "machine", "ntp")},
    "qemu/vms/*.py": "usr/lib/promenade/qemu/vms",
    "ipxe/*": "usr/share/promenade/ipxe",
    "agent/*.schema.json": "usr/share/promenade",
    "README.md": DOC,
    "agent/package/NOTES.md": DOC,
    "agent/doc/*.md": f"{DOC}/agent/doc",
    "agent/doc/how-to/*.md": f"{DOC}/agent/doc/how-to",
    "tests/README.md": f"{DOC}/tests",
    "agent/doc/*.png": f"{DOC}/agent/doc",
    "agent/doc/*.svg": f"{DOC}/agent/doc",
    "cloud-init/README.md": f"{DOC}/cloud-init",
}


class Error(Exception):
    """What is wrong, and what to do."""


def run(*command, **more):
    done = subprocess.run(command, stdout=subprocess.PIPE, check=False, **more)
    if done.returncode:
        raise Error(f"{Path(command[0]).name} has failed (see above)")
    return done.stdout


def text_of(path):
    return Path(path).read_text(encoding="utf-8")


def fill(text, **values):
    return re.sub(r"@(\w+)@", lambda hole: str(values.get(hole[1], hole[0])), text)


def squeeze(data):
    return gzip.compress(data, 9, mtime=0)


class Parts:
    """What was built, and whose work is in it."""

    def __init__(self, build):
        self.build = build
        changelog = text_of(HERE / "changelog")
        self.version = re.match(r"promenade \((.+?)\)", changelog)[1]
        self.build_version = run(*emulator(build / "promenade"), build.absolute() / "promenade", "--version").decode().split()[1]
        self.maintainer = re.search(r"^ -- (.*>)", changelog, re.M)[1]
        self.libraries = sorted(map(Path, text_of(build / "musl/sources").splitlines()))
        about = build / "kernel/about"
        # The firmware packages are of one source, and most often have the same text.
        paths = sorted([*about.glob("linux-image-*.copyright"), *about.glob("firmware-*.copyright"), *about.glob("*-microcode.copyright")])
        self.borrowed = {path.read_bytes(): path for path in paths}.values()
        # A signed kernel is of a source package that holds nothing but the signatures.
        control = text_of(next(about.glob("linux-image-*.control")))
        signed = re.search(r"^Built-Using: linux \(= (.+?)\)", control, re.M)
        self.kernel_version = (signed or re.search(r"^Version: (.+)", control, re.M))[1]

    def check_stock(self):
        """The licences and sources are those of Debian's kernel, and a site's trust is nothing to give away."""
        if (self.build / "vmlinuz").read_bytes() != (self.build / "kernel/vmlinuz").read_bytes():
            raise Error("a package has Debian's kernel: leave KERNEL= out, and name your own as serve.kernel")
        with open(self.build / "initramfs.cpio.zst", "rb") as archive:
            entries = newc.read(run("zstd", "-dcq", "--long=27", stdin=archive))
        if any(entry.data and entry.path.startswith("promenade/policy/") for entry in entries):
            raise Error("a package trusts nobody: leave POLICY= out; 'promenade serve' adds the site's policy")

    def copyright(self):
        sections = {"Promenade": TOP / "LICENSE", "musl": "/usr/share/doc/musl/copyright"}
        sections.update({folder.parent.name: folder / "debian/copyright" for folder in self.libraries})
        sections.update({f"Debian's {path.stem}": path for path in self.borrowed})
        sections.update({name: f"/usr/share/common-licenses/{name}" for name in ("Apache-2.0", "GPL-2", "LGPL-2.1")})
        head = fill(text_of(HERE / "copyright"), version=self.version, kernel=f"linux {self.kernel_version}")
        return head + "".join(f"======== {name} ========\n\n{text_of(path)}\n" for name, path in sections.items())

    def files(self):
        """{path in the package: (mode, bytes)}. A link has the mode None."""
        files = {"usr/bin/promenade": (0o755, (self.build / "promenade").read_bytes())}
        files[BUILDER] = (None, "../lib/promenade/node-os/build.py")
        for pattern, folder in COPIED.items():
            files.update({f"{folder}/{path.name}": read_file(path) for path in TOP.glob(pattern)})
        plain = {f"usr/lib/promenade/{name}": (self.build / name).read_bytes() for name in netboot_files(self.build)}
        for page in TOP.glob("agent/man/*.[1-8]"):
            plain[f"usr/share/man/man{page.suffix[1:]}/{page.name}.gz"] = squeeze(page.read_bytes())
        plain[f"{DOC}/changelog.gz"] = squeeze((HERE / "changelog").read_bytes())
        plain[f"{DOC}/copyright"] = self.copyright().encode()
        plain["usr/share/bash-completion/completions/promenade"] = completion("bash")
        plain["usr/share/zsh/vendor-completions/_promenade"] = completion("zsh")
        return {**files, **{path: (0o644, data) for path, data in plain.items()}}


def netboot_files(build):
    """Only x86-64 has microcode."""
    return ["vmlinuz", "initramfs.cpio.zst", *(path.name for path in build.glob("microcode.cpio"))]


def read_file(path):
    return 0o755 if path.stat().st_mode & 0o100 else 0o644, path.read_bytes()


def completion(shell):
    """From the program's own table of commands. The line with @command@ is there once for each."""
    table = re.search(r"struct command commands\[\] = \{(.*?)\n\};", text_of(TOP / "agent/command/main.c"), re.S)[1]
    commands = {name: " ".join([*re.findall(r'"(--[\w-]+)"', options), "--help"])
                for name, options in re.findall(r'\{"([\w-]+)",[^{]*\{(.*?)\}', table, re.S)}
    return re.sub(r".*@command@.*\n",
                  lambda line: "".join(fill(line[0], command=name, options=words) for name, words in commands.items()),
                  fill(text_of(HERE / f"completion.{shell}"), commands=" ".join(commands))).encode()


def node_os_files(parts):
    image, doc = (parts.build / "node-os.raw.zst").resolve(), f"{DOC}-node-os"
    return {"usr/lib/promenade/node-os.raw.zst": (0o644, image.read_bytes()),
            f"{doc}/packages": (0o644, Path(f"{image}.packages").read_bytes()),
            f"{doc}/copyright": read_file(HERE / "node-os.copyright"),
            f"{doc}/changelog.gz": (0o644, squeeze((HERE / "changelog").read_bytes()))}


def foreign_files(parts, is_release=False):
    """What a boot server of another architecture needs for machines of this one. A release has only what its sources cover."""
    top, doc = f"usr/lib/promenade/{ARCH.go}", f"{DOC}-{ARCH.debian}"
    files = {f"{top}/{name}": (0o644, (parts.build / name).read_bytes()) for name in ("promenade", *netboot_files(parts.build))}
    if is_release:
        return {**files, f"{doc}/copyright": (0o644, parts.copyright().encode())}
    files.update({f"{top}/loaders/{path.name}": (0o644, path.read_bytes()) for path in (parts.build / "loaders").glob("*.efi*")})
    if (parts.build / "node-os.raw.zst").exists():
        files.update({f"{top if path.endswith('.zst') else doc}/{Path(path).name}": file for path, file in node_os_files(parts).items()})
    licences = (text_of(HERE / "node-os.copyright"), parts.copyright(), text_of(parts.build / "loaders/copyright"))
    return {**files, f"{doc}/copyright": (0o644, "\n".join(licences).encode())}


def write_tree(root, files):
    """A binary that is running cannot be overwritten, but it can be replaced."""
    os.umask(0o022)
    for name, (mode, data) in files.items():
        path, fresh = root / name, root / f"{name}.new"
        path.parent.mkdir(parents=True, exist_ok=True)
        fresh.unlink(missing_ok=True)
        if mode is None:
            fresh.symlink_to(data)
        else:
            fresh.write_bytes(data)
            fresh.chmod(mode)
        fresh.replace(path)


def write_deb(parts, files, out, control="control"):
    pins = re.findall(r"^([a-z]\S*) (\S+) ", text_of(TOP / "agent/deps/pins"), re.M)
    sources = sorted({*pins, ("linux", parts.kernel_version)})
    control = fill(text_of(HERE / control), arch=ARCH.debian, version=parts.build_version, maintainer=parts.maintainer,
                   size=sum(len(data) // 1024 + 1 for _, data in files.values()),
                   sources=", ".join(f"{name} (= {version})" for name, version in sources))
    sums = "".join(f"{hashlib.new('md5', data).hexdigest()}  {path}\n" for path, (mode, data) in sorted(files.items()) if mode)
    files = {**files, "DEBIAN/control": (0o644, control.encode()), "DEBIAN/md5sums": (0o644, sums.encode()),
             "DEBIAN/postinst": (0o755, (HERE / "postinst").read_bytes())}
    name = control.split()[1]
    deb = out / f"{name}_{parts.version}_{re.search('^Architecture: (.+)', control, re.M)[1]}.deb"
    with tempfile.TemporaryDirectory(prefix="deb-") as scratch:
        root = Path(scratch)
        root.chmod(0o755)
        write_tree(root, files)
        for path in (root, *root.rglob("*")):
            os.utime(path, (TIME, TIME), follow_symlinks=False)
        # Nearly all of it is compressed already: xz would take a minute for 2 %.
        run("dpkg-deb", "--root-owner-group", *(("-Zgzip", "-z6") if name == "promenade" else ("-Znone",)), "--build", root, deb,
            env={**os.environ, "SOURCE_DATE_EPOCH": str(TIME)})
    return deb


def write_node_os_deb(parts, _files, _options):
    print(write_deb(parts, node_os_files(parts), parts.build, "node-os.control"))


def write_foreign_deb(parts, _files, _options):
    print(write_deb(parts, foreign_files(parts), parts.build, "control.foreign"))


def install(parts, files, options):
    if (parts.build / "node-os.raw.zst").exists():
        files = {**files, **node_os_files(parts)}
    else:
        print("warning: the node OS is not built, and is left out: run 'make node-os' first", file=sys.stderr)
    if ARCH != HOST:
        files = foreign_files(parts)
    files["usr/lib/sysusers.d/promenade.conf"] = (0o644, b'u _promenade - "Promenade boot server"\n')
    write_tree(options.prefix, {path.removeprefix("usr/"): file for path, file in files.items()})
    print(f"Installed in {options.prefix}. On that host, run 'systemd-sysusers' as root to create the user _promenade.")


def write_tar(path, top, files):
    with open(path, "wb") as out, gzip.GzipFile("", "wb", 6, out, mtime=0) as squeezed, \
            tarfile.open(fileobj=squeezed, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for name, (mode, data) in sorted(files.items()):
            member = tarfile.TarInfo(f"{top}/{name}")
            member.mtime, member.uname, member.gname = TIME, "root", "root"
            if mode is None:
                member.type, member.linkname = tarfile.SYMTYPE, data
                tar.addfile(member)
            else:
                member.mode, member.size = mode, len(data)
                tar.addfile(member, io.BytesIO(data))


def side_by_side(files):
    """The program finds kernel and initramfs in its own folder."""
    return {re.sub(r"^usr/(bin/|lib/promenade/|share/promenade/|share/)", "", path.replace(DOC, "doc")): file
            for path, file in {**files, BUILDER: (None, "node-os/build.py")}.items()}


def source_files(parts):
    """The tree, and the libraries' archives as the cache of agent/deps has them. A link has the mode None."""
    names = run("git", "-c", f"safe.directory={TOP}", "ls-files", "-z", cwd=TOP).decode().split("\0")[:-1]
    files = {name: (None, os.readlink(TOP / name)) if (TOP / name).is_symlink() else read_file(TOP / name)
             for name in names if os.path.lexists(TOP / name)}
    for folder in parts.libraries:
        inside = Path("fetched", folder.parent.name, folder.name)
        for path in (folder.parents[2] / inside).glob("*.tar.*"):
            files[f"libraries/{inside}/{path.name}"] = (0o644, path.read_bytes())
    return files


def fetch_kernel_source(parts, given):
    """Kept in the cache, because Debian's mirrors drop it with the next kernel."""
    folder = given or parts.build / "kernel/source"
    if not given and not folder.exists():
        part = folder.with_suffix(".part")
        try:
            run(TOP / "agent/deps/apt.sh", "source", "trixie", f"linux={parts.kernel_version}", part)
        except Error as error:
            raise Error(f"no source of linux {parts.kernel_version}, which must go with the package: if Debian has "
                        "replaced that kernel, run 'make kernel-update'") from error
        part.rename(folder)
    return sorted(folder.iterdir())


def write_deb_with_source(parts, files, options):
    """The package is of use to its maker without the source, so that a failed download is only a warning."""
    print(write_deb(parts, files, parts.build))
    try:
        for path in fetch_kernel_source(parts, options.kernel_source):
            print(shutil.copyfile(path, parts.build / path.name))
    except Error as error:
        print(f"warning: do not pass the package on: {error}", file=sys.stderr)


def write_release(parts, files, options):
    if options.key and b"prime256v1" not in run("openssl", "pkey", "-in", options.key, "-noout", "-text_pub"):
        raise Error(f"'{options.key}' is no ECDSA P-256 key: make one by "
                    "'openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out FILE'")
    kernel_source = fetch_kernel_source(parts, options.kernel_source)
    out, name = parts.build / "release", f"promenade-{parts.version}"
    shutil.rmtree(out, ignore_errors=True)
    out.mkdir()
    write_deb(parts, files, out)
    if "PROMENADE_ARCH" in os.environ:
        write_deb(parts, foreign_files(parts, is_release=True), out, "control.foreign")
    write_tar(out / f"{name}-{ARCH.debian}.tar.gz", name, side_by_side(files))
    write_tar(out / f"{name}-source.tar.gz", f"{name}-source", source_files(parts))
    for path in (HERE / "NOTES.md", *kernel_source):
        shutil.copyfile(path, out / path.name)
    sums = run("sha256sum", "--", *sorted(os.listdir(out)), cwd=out)
    (out / "SHA256SUMS").write_bytes(sums)
    print(f"{out}:", *sorted(os.listdir(out)), sep="\n  ")
    if not options.key:
        print("warning: SHA256SUMS is not signed: give KEY=FILE", file=sys.stderr)
        return
    run("openssl", "dgst", "-sha256", "-sign", options.key, "-out", out / "SHA256SUMS.sig", out / "SHA256SUMS")
    print(f"  SHA256SUMS.sig\nWith the public key, of 'openssl pkey -in {options.key} -pubout', others verify it by\n"
          "  openssl dgst -sha256 -verify release.pem -signature SHA256SUMS.sig SHA256SUMS && "
          "sha256sum -c --ignore-missing SHA256SUMS")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    actions = {"deb": write_deb_with_source, "node-os": write_node_os_deb, "foreign": write_foreign_deb, "release": write_release, "install": install}
    parser.add_argument("what", choices=actions)
    parser.add_argument("--prefix", type=Path, default="/usr/local", metavar="DIR", help="for install")
    parser.add_argument("--build", type=Path, required=True, metavar="DIR", help="has the parts, and gets the result")
    parser.add_argument("--key", metavar="FILE", help="signs SHA256SUMS")
    parser.add_argument("--kernel-source", type=Path, metavar="DIR", help="has that source package; default: apt fetches it")
    options = parser.parse_args()
    try:
        parts = Parts(options.build)
        parts.check_stock()
        actions[options.what](parts, parts.files(), options)
    except (Error, OSError) as error:
        sys.exit(f"package: {error}")


if __name__ == "__main__":
    main()
