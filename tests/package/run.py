#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The package, a release and the unified kernel image, of what `make test` has built. Installs nothing and boots
nothing: boots.py does. usage: run.py [NAME...]   Last line: N passed, N failed, N skipped."""
import filecmp
import itertools
import os
import pty
import re
import select
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from testrig import commands, tally, x509

TOP = Path(__file__).resolve().parents[2]
sys.path.append(str(TOP / "initramfs"))
import newc  # noqa: E402

SCRATCH = tempfile.TemporaryDirectory(prefix="package-test-")
WORK = Path(SCRATCH.name)
RELEASE, ROOT = WORK / "build/release", WORK / "root"
VERSION = re.search(r"\((.+?)\)", (TOP / "agent/package/changelog").read_text())[1]
DEB = f"promenade_{VERSION}_amd64.deb"
# Without a version nothing is fetched.
DOCUMENT = """serve: {link: lo, cmdline: quiet, dhcp: {range: 127.0.0.2-127.0.0.9}}
machines: [{name: one, match: {mac: "52:54:00:00:00:01"}}]
"""


run = commands.output


def make_build(folder):
    (folder / "musl").mkdir(parents=True)
    for name in ("promenade", "vmlinuz", "initramfs.cpio.zst", "kernel", "musl/sources"):
        (folder / name).symlink_to(TOP / "build" / name)
    return folder


def package(build, *words, top=TOP, variables=None, **more):
    return run(sys.executable, "-B", top / "agent/package/package.py", "--build", build, *words,
               env={**os.environ, "SOURCE_DATE_EPOCH": "1800000000", **(variables or {})}, **more)


def setUpModule():
    WORK.chmod(0o755)
    (WORK / "linux").mkdir()
    (WORK / "linux/linux_1.dsc").write_text("in the place of 150 MB\n")
    x509.new_key(WORK / "release.key")
    package(make_build(WORK / "build"), "release", "--key", WORK / "release.key", "--kernel-source", WORK / "linux")
    run("dpkg-deb", "-x", RELEASE / DEB, ROOT)


def write_site(program, name, document=DOCUMENT):
    (WORK / f"{name}.yaml").write_text(document)
    return run(program, "serve", "--write", WORK / f"{name}.yaml")


class Install(unittest.TestCase):
    def test_an_installed_tree_serves_from_any_prefix(self):
        package(WORK / "build", "install", "--prefix", WORK / "staged/opt")
        (WORK / "staged/opt").rename(WORK / "opt")
        write_site(WORK / "opt/bin/promenade", "prefixed")
        self.assertTrue(list((WORK / "prefixed").rglob("vmlinuz*")))

    def test_only_an_upgrade_restarts_the_units(self):
        script = """mount -t tmpfs none /run; mkdir -p /run/systemd/system
            getent() { :; }; systemctl() { echo "$@"; }; . "$0" """
        for before, expected in (("", ""), ("0.1.0", "try-restart promenade-serve-*.service\n")):
            self.assertEqual(run("unshare", "-rm", "sh", "-ec", script, TOP / "agent/package/postinst", "configure", before), expected)


class Release(unittest.TestCase):
    def test_the_command_of_the_notes_verifies_it(self):
        notes = (RELEASE / "NOTES.md").read_text()
        command = re.search(r"^    (openssl dgst .*)", notes, re.M)[1]
        copy = shutil.copytree(RELEASE, WORK / "copy", copy_function=os.link)
        run("openssl", "pkey", "-in", WORK / "release.key", "-pubout", "-out", copy / "release.pem")
        self.assertEqual(run("sh", "-c", command, cwd=copy).count(": OK"), len(os.listdir(RELEASE)) - 2)
        for path in RELEASE.glob("promenade*"):
            self.assertIn(f"`{path.name}`", notes)
        sums = (copy / "SHA256SUMS").read_text()
        (copy / "SHA256SUMS").unlink()
        (copy / "SHA256SUMS").write_text(sums.partition("\n")[2])
        run("sh", "-c", command, cwd=copy, status=1)

    def test_each_commit_has_a_higher_version(self):
        """Also within one second, and in a shallow clone. The first two are what the package and the agent of commit
        fe7e4aa said."""
        tree, versions = WORK / "history", ["0.1.0", "0.1.0+fe7e4aac0360"]
        (tree / "agent/package").mkdir(parents=True)
        script = shutil.copy(TOP / "agent/package/version.sh", tree / "agent/package")
        shutil.copy(TOP / "agent/package/.gitattributes", tree / "agent/package")
        run("git", "init", tree)
        for release, second in (*[("0.1.0", 0)] * 4, ("0.1.0", 1), ("0.1.0", 86400), ("0.10.0", 86400)):
            (tree / "agent/package/changelog").write_text(f"promenade ({release}) unstable; urgency=medium\n")
            run("git", "add", ".", cwd=tree)
            run("git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", "commit", "--allow-empty", "-m", "next",
                cwd=tree, env={**os.environ, "GIT_COMMITTER_DATE": f"{1800000000 + second} +0100"})
            versions.append(run(script).strip())
        for earlier, later in itertools.pairwise(versions):
            run("dpkg", "--compare-versions", earlier, "lt", later)
        self.assertEqual(run("sort", "-V", input="\n".join(reversed(versions))).split(), versions)
        run("git", "branch", "early", "HEAD~1", cwd=tree)
        run("git", "clone", "--depth=1", "--branch=early", f"file://{tree}", WORK / "shallow")
        self.assertEqual(run(WORK / "shallow/agent/package/version.sh").strip(), versions[-2])
        run("sh", "-ec", "git archive --prefix=archive/ early | tar -x -C ..", cwd=tree)
        self.assertEqual(run(WORK / "archive/agent/package/version.sh").strip(), versions[-2])
        self.assertEqual(f"promenade {run('dpkg-deb', '--field', RELEASE / DEB, 'Version')}", run(TOP / "build/promenade", "--version"))

    def test_make_release_records_the_corpus_only_with_root(self):
        """The real recipes, with a stub for each command that they run."""
        tree = WORK / "recipe"
        stubs = {"bin/id": "echo $USER_ID", "bin/sudo": '[ "$HAS_SUDO" ] || exit 1; [ "$1" = true ] || shift; exec "$@"',
                 "bin/python": 'echo "python $*"; [ "$2" != tests/compat/run.py ] || exit "$RECORDER"',
                 "agent/deps/need.sh": 'echo "need $*"', "tests/cluster/kube/build.sh": ":"}
        for path, script in stubs.items():
            (tree / path).parent.mkdir(parents=True, exist_ok=True)
            (tree / path).write_text(f"#!/bin/sh\n{script}\n")
            (tree / path).chmod(0o755)
        (tree / "Makefile").write_text(
            "BUILD = build\nPYTHON = python\nVERSION = 1.2+git3\nQ = @\nDEPS_DRY = :\nJOBS_MAKE = :\n"
            f".PHONY: agent initramfs always\ninclude {TOP}/agent/package/package.mk\n")
        for user, has_sudo, recorder, status in ((1000, "", 1, 0), (1000, "yes", 0, 0), (1000, "yes", 1, 2), (0, "", 0, 0),
                                                 (0, "", 1, 2)):
            with self.subTest(user=user, has_sudo=has_sudo, recorder=recorder):
                said = run("make", "release", cwd=tree, status=status, env={
                    "PATH": f"{tree}/bin:{os.environ['PATH']}", "USER_ID": str(user), "HAS_SUDO": has_sudo,
                    "RECORDER": str(recorder)})
                is_recorded = user == 0 or bool(has_sudo)
                self.assertIn("package.py --build build release", said)
                for text in ("need test cluster", "--record 1.2\n"):
                    self.assertEqual(text in said, is_recorded, said)
                self.assertEqual("Run 'make release-corpus'" in said, not is_recorded, said)

    def test_serve_runs_from_the_package_and_from_the_archive(self):
        run("tar", "-C", WORK, "-xf", RELEASE / f"promenade-{VERSION}-amd64.tar.gz")
        folder = WORK / f"promenade-{VERSION}"
        for name, program, scripts in (("deb", ROOT / "usr/bin/promenade", ROOT / "usr/lib/promenade"),
                                       ("tar", folder / "promenade", folder)):
            self.assertRegex(run(program, "--version"), rf"^promenade {re.escape(VERSION)}\b")
            write_site(program, name)
            self.assertTrue(filecmp.cmp(WORK / name / "serve/www/vmlinuz", TOP / "build/vmlinuz", shallow=False))
            for script in ("os_image.py", "uki.py"):
                run(scripts / script, "--help")
            self.assertFalse((scripts / "__pycache__").exists())

    def test_the_source_archive_gives_the_same_package_elsewhere(self):
        top = WORK / f"promenade-{VERSION}-source"
        run("tar", "-C", WORK, "-xf", RELEASE / f"{top.name}.tar.gz", "--exclude=tests/*/*")
        for name, file, digest in re.findall(r"^([a-z]\S*) \S+ (\S+) (\S+)", (top / "agent/deps/pins").read_text(), re.M):
            self.assertIn(digest, run("sha256sum", *top.glob(f"libraries/fetched/{name}/*/{file}")))
        package(make_build(top / "out"), "deb", "--kernel-source", WORK / "linux", top=top,
                variables={"TZ": "Asia/Kathmandu", "LC_ALL": "C"}, umask=0o077)
        self.assertTrue((top / "out/linux_1.dsc").exists(), "the kernel's source is not beside the package")
        self.assertTrue(filecmp.cmp(top / "out" / DEB, RELEASE / DEB, shallow=False), "other bytes")

    def test_owners_modes_and_licences(self):
        listed = {tuple(line.split()[:2]) for line in run("dpkg-deb", "-c", RELEASE / DEB).splitlines()}
        self.assertEqual(listed, {(mode, "root/root") for mode in ("drwxr-xr-x", "-rwxr-xr-x", "-rw-r--r--", "lrwxrwxrwx")})
        self.assertRegex(run("dpkg-deb", "-f", RELEASE / DEB, "Built-Using"), r"kmod \(= .*, linux \(= \d")
        text = (ROOT / "usr/share/doc/promenade/copyright").read_text()
        for words in ("== musl ==", "== kmod ==", "== util-linux ==", "== Debian's linux-image", "bnx2x", "qed/",
                      "GNU LESSER GENERAL PUBLIC LICENSE"):
            self.assertTrue(words in text, words)
        self.assertEqual(len(list(ROOT.glob("usr/share/man/man?/promenade*.gz"))), len(list(TOP.glob("agent/man/*.[1-8]"))))

    def test_a_policy_or_another_kernel_is_not_given_away(self):
        build = make_build(WORK / "own")
        (build / "initramfs.cpio.zst").unlink()
        (build / "initramfs.cpio").write_bytes(newc.archive([newc.regular("promenade/policy/client.pem", 0o600, b"key")], 0))
        run("zstd", build / "initramfs.cpio")
        self.assertIn("leave POLICY= out", package(build, "deb", status=1))
        (build / "vmlinuz").unlink()
        (build / "vmlinuz").write_text("another")
        self.assertIn("leave KERNEL= out", package(build, "deb", status=1))


class Completion(unittest.TestCase):
    """A person types a line and a tab into the real shell, whose promenade says its words."""
    LINES = {"ser": "serve", "first": "first-boot", "serve --wr": "serve --write", "status --j": "status --json",
             "serve --j": "serve --j", "serve --write only": "serve --write only.yaml", "help r": "help role",
             "render --cluster on": "render --cluster only.yaml", "--v": "--version"}

    def check(self, shell, setup):
        folder = WORK / shell[0]
        folder.mkdir()
        (folder / "only.yaml").touch()
        ours, theirs = pty.openpty()
        with subprocess.Popen(["setsid", "--ctty", *shell], stdin=theirs, stdout=theirs, stderr=theirs, cwd=folder,
                              env={"PATH": os.environ["PATH"], "TERM": "xterm", "HOME": WORK}) as process:
            self.addCleanup(os.close, ours)
            os.close(theirs)
            try:
                self.type(ours, f'{setup}; promenade() {{ echo "<$*>"; }}; PS1=pro"mpt:"')
                for typed, meant in self.LINES.items():
                    self.assertIn(f"<{meant}>", self.type(ours, f"promenade {typed}\t"))
            finally:
                process.kill()

    def type(self, terminal, line):
        os.write(terminal, line.encode() + b"\n")
        said = b""
        while not re.search(rb"\n[^\n]*prompt:" if "PS1" in line else rb"(?s)<.*>.*prompt:", said):
            self.assertTrue(select.select([terminal], [], [], 120)[0], said)
            said += os.read(terminal, 4096)
        return said.decode(errors="replace")

    def test_bash(self):
        self.check(["bash", "--norc"], f". {ROOT}/usr/share/bash-completion/completions/promenade")

    def test_zsh(self):
        self.check(["zsh", "-f"], f"fpath+=({ROOT}/usr/share/zsh/vendor-completions); autoload compinit; compinit -u -D")

    def test_each_command_of_the_manual(self):
        commands = set(re.findall(r"^ +promenade ([a-z-]+)", run(ROOT / "usr/bin/promenade", "--help", "all"), re.M)) - {"init"}
        text = (ROOT / "usr/share/bash-completion/completions/promenade").read_text()
        self.assertGreater(len(commands), 9)
        self.assertLessEqual(commands, set(re.findall(r"([a-z-]+)\) words=", text)))


class Image(unittest.TestCase):
    SCRIPT, PROGRAM = ROOT / "usr/lib/promenade/uki.py", ROOT / "usr/bin/promenade"

    def section(self, image, name):
        run("objcopy", "-O", "binary", "--only-section", name, image, WORK / "section")
        return (WORK / "section").read_bytes()

    def test_of_a_site_signed_offered_and_found_stale(self):
        site, image = WORK / "site", WORK / "site/serve/www/promenade.efi"
        self.assertIn("'promenade serve' has made", run(self.SCRIPT, "--site", site, status=1))
        write_site(self.PROGRAM, "site")
        self.assertNotIn("promenade.efi", (site / "serve/dnsmasq.conf").read_text())
        page = (TOP / "agent/doc/how-to/secure-boot.md").read_text()
        run("sh", "-c", re.search(r"^ +(openssl req .*)", page, re.M)[1], cwd=WORK)
        run(self.SCRIPT, "--site", site, "--cmdline", "more", "--key", WORK / "db.key", "--cert", WORK / "db.pem")
        self.assertNotIn("warning", run("sbverify", "--cert", WORK / "db.pem", image))
        self.assertRegex(self.section(image, ".cmdline"), rb"promenade.role=https://127.0.0.1:8443/.* quiet more$")
        self.assertNotIn("promenade.efi has", write_site(self.PROGRAM, "site"))
        self.assertIn("http://127.0.0.1:8480/promenade.efi", (site / "serve/dnsmasq.conf").read_text())
        self.assertIn("promenade.efi has", write_site(self.PROGRAM, "site", DOCUMENT.replace("quiet", "debug")))
        run(self.SCRIPT, "--site", site)
        (site / "policy/policy.conf").write_text("os-cmdline word\n")
        self.assertIn("promenade.efi has", write_site(self.PROGRAM, "site", DOCUMENT.replace("quiet", "debug")))

    def test_of_a_policy(self):
        write_site(self.PROGRAM, "own-servers")
        words = ("--policy", WORK / "own-servers/policy", "--cmdline", "promenade.role=https://a/{uuid}.yaml", "--out")
        for name in ("a.efi", "b.efi"):
            run(self.SCRIPT, *words, WORK / name)
        self.assertTrue(filecmp.cmp(WORK / "a.efi", WORK / "b.efi", shallow=False), "other bytes")
        stock, initrd = (TOP / "build/initramfs.cpio.zst").read_bytes(), self.section(WORK / "a.efi", ".initrd")
        self.assertTrue(initrd.startswith(stock))
        self.assertIn("promenade/policy/ca/serve.pem", [one.path for one in newc.read(initrd[len(stock) + -len(stock) % 4:])])
        shutil.copy(WORK / "release.key", WORK / "own-servers/policy/ca/key.pem")
        self.assertIn("holds a private key", run(self.SCRIPT, *words, WORK / "c.efi", status=1))


def main():
    with SCRATCH:
        tally.unittests(sys.modules[__name__], words=sys.argv[1:])
    tally.finish()


if __name__ == "__main__":
    main()
