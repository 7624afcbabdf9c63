#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The build itself: what a person reads when a pin is gone, what the cache of libraries is keyed by,
several makes on one cache, the gates behind the link, and the same bytes from another folder. With
--libraries instead: all libraries once more in an empty cache of another name give the same bytes,
which takes minutes. Needs no network: sources come from the cache that `make` has filled. Last line:
N passed, N failed, N skipped."""
import filecmp
import hashlib
import io
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest
import unittest.mock

from testrig import tally, wait, web

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
DEPS = os.path.join(TOP, "agent/deps")
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "promenade/deps")

# In place of agent/deps/apt.sh: an archive that is a folder, with one suite.
APT = """#!/bin/sh
[ "$2" = trixie ] || exit 1
store=$(dirname "$0")/store
case $1 in
source) mkdir -p "$4"; [ -d "$store/${3#*=}" ] && cp "$store/${3#*=}"/* "$4" && exit; echo "E: cannot find it"; exit 1 ;;
run) cat "$store/showsrc" ;;
esac
"""
PATCH = "--- a/word\n+++ b/word\n@@ -1 +1 @@\n-{}\n+{}\n"


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as out:
        out.write(text)
    return path


def run(*words, **more):
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=False,
                          stderr=subprocess.STDOUT, text=True, **more)
    return done.returncode, done.stdout


def ask(makefile, text, *words):
    """What a makefile's variables in text are with these words."""
    status, said = run("make", "-s", "-f", makefile, "--eval", f"show:; @echo {text}", "show", *words,
                       cwd=os.path.dirname(makefile))
    assert status == 0, said
    return said.split()


class Case(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="build-test-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def path(self, *names):
        return os.path.join(self.folder, *names)


class Pins(Case):
    """source.sh and pins-refresh.sh on an archive of one package, `demo`."""

    def setUp(self):
        super().setUp()
        for name in ("source.sh", "snapshot.py", "pins-refresh.sh"):
            shutil.copy(os.path.join(DEPS, name), self.path(name))
        os.chmod(write(self.path("apt.sh"), APT), 0o755)
        self.snapshot = self.enterContext(web.Server(directory=self.path("snapshot"))).base
        self.enterContext(unittest.mock.patch.dict(os.environ, APT_CONFIG=self.path("apt.conf"), DEBIAN_SNAPSHOT=""))
        self.configure_apt(f"{self.snapshot}/archive/debian/@SNAPSHOTID@/")
        self.index = ""
        pins = self.publish("1.0-1")
        write(self.path("pins"), "# SUITE forky\n\n# Why it is here.\n# SUITE trixie\n" + pins)

    def configure_apt(self, uri):
        write(self.path("apt.conf"), f'Dir::Etc::Parts "/dev/null"; Acquire::Snapshots::URI::Origin::Debian "{uri}";\n')

    def publish(self, version, served=True, patch=PATCH.format("upstream", "debian")):
        """Puts a version on top of the index; returns its pin lines."""
        pins, sums = "", ""
        for name, files in (("demo_1.0.orig.tar.gz", {"demo-1.0/word": "upstream\n"}),
                            (f"demo_{version}.debian.tar.gz", {
                                "debian/patches/series": "one.patch # why\n", "debian/patches/one.patch": patch,
                                "debian/changelog": version})):
            data = io.BytesIO()
            with tarfile.open(fileobj=data, mode="w:gz", format=tarfile.GNU_FORMAT) as tar:
                for path, text in files.items():
                    member = tarfile.TarInfo(path)
                    member.size = len(text)
                    tar.addfile(member, io.BytesIO(text.encode()))
            data = re.sub(rb"\A(.{4}).{4}", rb"\g<1>0000", data.getvalue(), flags=re.S)  # gzip's time
            digest = hashlib.sha256(data).hexdigest()
            pins += f"demo {version} {name} {digest} MIT\n"
            sums += f" {digest} {len(data)} {name}\n"
            if served:
                os.makedirs(self.path("store", version), exist_ok=True)
                with open(self.path("store", version, name), "wb") as out:
                    out.write(data)
        self.index = f"Package: demo\nVersion: {version}\nChecksums-Sha256:\n{sums}\n" + self.index
        write(self.path("store/showsrc"), self.index)
        return pins

    def source(self, verb, *more):
        return run(self.path("source.sh"), verb, self.path("pins"), "demo", self.path("got"), *more)

    def test_debians_patches_come_before_ours(self):
        self.assertEqual(self.source("fetch"), (0, ""))
        ours = write(self.path("ours.patch"), PATCH.format("debian", "ours"))
        self.assertEqual(self.source("extract", self.path("tree"), ours), (0, ""))
        with open(self.path("tree/word"), encoding="ascii") as word:
            self.assertEqual(word.read(), "ours\n")
        self.assertEqual(os.stat(self.path("tree/word")).st_mtime, 0)

    def test_a_patch_that_does_not_apply_is_named(self):
        self.source("fetch")
        status, said = self.source("extract", self.path("tree"),
                                   write(self.path("ours.patch"), PATCH.format("other", "ours")))
        self.assertEqual(status, 1)
        self.assertIn("deps: demo: patch 'ours.patch' does not apply", said)
        self.assertFalse(os.path.exists(self.path("tree")))

    def test_a_patch_ends_with_the_version_that_has_the_fix(self):
        self.source("fetch")
        for fixed, word in (("1.0.1", "ours"), ("1.0", "debian"), ("0.10", "debian")):
            ours = write(self.path("ours.patch"), f"Fixed-In: {fixed}\n" + PATCH.format("debian", "ours"))
            self.assertEqual(self.source("extract", self.path("tree"), ours), (0, ""))
            with open(self.path("tree/word"), encoding="ascii") as file:
                self.assertEqual(file.read(), word + "\n", fixed)

    def retire(self):
        """Moves the pinned version from the archive to the snapshot service. Returns the files there."""
        listing = {}
        os.makedirs(self.path("snapshot/file"))
        for name in os.listdir(self.path("store/1.0-1")):
            with open(self.path("store/1.0-1", name), "rb") as file:
                key = hashlib.sha1(file.read()).hexdigest()
            os.rename(file.name, self.path("snapshot/file", key))
            listing[key] = [{"name": name}]
        write(self.path("snapshot/mr/package/demo/1.0-1/srcfiles"), json.dumps({"fileinfo": listing}))
        shutil.rmtree(self.path("store"))
        self.index = ""
        self.publish("1.0-2")
        return [self.path("snapshot/file", key) for key in listing]

    def test_a_replaced_pin_comes_from_the_snapshot_service(self):
        self.retire()
        self.assertEqual(self.source("fetch"), (0, ""))
        self.assertEqual(self.source("extract", self.path("tree")), (0, ""))

    def test_the_snapshot_service_can_be_named_where_apt_has_none(self):
        self.retire()
        self.configure_apt("no")
        status, said = self.source("fetch")
        self.assertEqual(status, 1)
        self.assertIn("set DEBIAN_SNAPSHOT", said)
        os.environ["DEBIAN_SNAPSHOT"] = self.snapshot + "/"
        self.assertEqual(self.source("fetch"), (0, ""))

    def test_other_bytes_from_the_snapshot_service_are_refused(self):
        write(self.retire()[0], "other bytes")
        status, said = self.source("fetch")
        self.assertEqual(status, 1)
        self.assertIn("refusing bytes that are not the pinned ones", said)

    def test_a_replaced_pin_names_the_command(self):
        shutil.rmtree(self.path("store"))
        self.index = ""
        self.publish("1.0-2")
        status, said = self.source("fetch")
        self.assertEqual(status, 1)
        self.assertIn("deps: demo 1.0-1 is no longer in the archive of 'trixie', which has replaced it. "
                      "Refresh the pins: make pins-refresh\n", said)

    def test_a_listed_version_that_is_not_served(self):
        shutil.rmtree(self.path("store/1.0-1"))
        status, said = self.source("fetch")
        self.assertEqual(status, 1)
        self.assertIn("cannot find it", said)
        self.assertIn("is in the archive of 'trixie' but could not be fetched", said)

    def test_without_a_network_no_pin_is_blamed(self):
        shutil.rmtree(self.path("store"))
        status, said = self.source("fetch")
        self.assertEqual(status, 1)
        self.assertIn("no index of 'trixie' can be read", said)
        self.assertNotIn("pins-refresh", said)

    def test_other_bytes_are_refused_and_removed(self):
        write(self.path("store/1.0-1/demo_1.0.orig.tar.gz"), "other bytes")
        status, said = self.source("fetch")
        self.assertEqual(status, 1)
        self.assertIn("demo_1.0.orig.tar.gz' is not what is pinned", said)
        self.assertIn("refusing bytes that are not the pinned ones", said)
        self.assertFalse(os.path.exists(self.path("got/demo_1.0.orig.tar.gz")))

    def test_refresh_takes_the_newest_that_is_served(self):
        pins = self.publish("1.0-10")
        self.publish("1.0-11", served=False)
        status, said = run(self.path("pins-refresh.sh"), self.path("pins"))
        self.assertEqual(status, 0, said)
        self.assertIn("demo 1.0-11 is in the index but the mirror does not serve it", said)
        with open(self.path("pins"), encoding="utf-8") as file:
            self.assertEqual(file.read(), "# SUITE forky\n\n# Why it is here.\n# SUITE trixie\n" + pins)
        self.assertEqual(self.source("fetch"), (0, ""))
        self.assertIn("nothing newer", run(self.path("pins-refresh.sh"), self.path("pins"))[1])


class Keys(Case):
    """What is in the cache is found by all that made it, and by nothing else."""

    def keys(self, deps, cache="cache", variant="musl", compiler="gcc"):
        """{library: key}"""
        said = ask(os.path.join(deps, "build.mk"),
                   "$(foreach l,$(LIBRARIES),$(l)=$(notdir $(BUILT_$(l)))) all=$(notdir $(SYSROOT))",
                   f"VARIANT={variant}", f"DEPS_DIR={deps}", f"CACHE={self.path(cache)}",
                   f"CC={compiler}", f"OUT={self.path('out')}")
        return dict(word.split("=") for word in said)

    def changed(self, before, after):
        return {name for name in before if before[name] != after[name]}

    def test_each_key_knows_what_went_in(self):
        deps = self.path("deps")
        shutil.copytree(DEPS, deps)
        first = self.keys(deps)
        self.assertTrue(all(re.fullmatch("[0-9a-f]{16}", key) for key in first.values()), first)
        self.assertEqual(self.keys(DEPS, cache="another/place"), first, "the place does not count")
        everything = set(first)
        self.assertEqual(self.changed(first, self.keys(deps, variant="host")), everything)
        other = write(self.path("other-gcc"), "#!/bin/sh\necho gcc version 99 >&2\n")
        os.chmod(other, 0o755)
        self.assertEqual(self.changed(first, self.keys(deps, compiler=other)), everything)
        for file, old, new, names in (
                ("build.mk", "CFLAGS_musl := -Os", "CFLAGS_musl := -O3", everything),
                ("build.mk", "-DHAVE_HIDDEN", "-DHAVE_OTHER", {"zlib", "libarchive", "kmod", "all"}),
                ("build.mk", "--disable-dict", "--enable-dict", {"curl", "all"}),
                ("pins", "\nlibyaml 0.2.5-2 ", "\nlibyaml 0.2.5-3 ", {"libyaml", "all"}),
                ("mbedtls/mbedtls_config.h", "#define MBEDTLS_ECDSA_C", "", {"mbedtls", "curl", "all"}),
                ("kmod/no-shell-commands.patch", "no shell here", "none here", {"kmod", "all"})):
            with self.subTest(change=new):
                with open(os.path.join(deps, file), encoding="utf-8") as source:
                    text = source.read()
                self.assertIn(old, text)
                write(os.path.join(deps, file), text.replace(old, new))
                self.assertEqual(self.changed(first, self.keys(deps)), names)
                write(os.path.join(deps, file), text)


class Cache(Case):
    """Several makes on one cache, with the smallest library that has a few sources."""
    SOURCES = 7

    def setUp(self):
        super().setUp()
        here = self.path("cache/fetched")
        os.makedirs(here)
        shutil.copytree(os.path.join(CACHE, "fetched/bzip2"), os.path.join(here, "bzip2"))
        os.chmod(write(self.path("cc"), '#!/bin/sh\ncase " $* " in *" -c "*) echo "$*" >>"$0.log"\n'
                                        '[ ! -e "$0.slow" ] || sleep 1 ;; esac\nexec gcc "$@"\n'), 0o755)
        write(self.path("cc.log"), "")

    def make(self, tree):
        """A make of the one library in a tree of its own."""
        makefile = os.path.join(DEPS, "build.mk")
        words = ["VARIANT=host", f"DEPS_DIR={DEPS}", f"CACHE={self.path('cache')}", f"CC={self.path('cc')}",
                 f"OUT={self.path(tree)}"]
        goal = ask(makefile, "$(BUILT_bzip2)/.stamp", *words)
        return subprocess.Popen(["make", "-s", "-f", makefile, *goal, *words], stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, text=True, stderr=subprocess.STDOUT,
                                start_new_session=True)

    def compiled(self):
        with open(self.path("cc.log"), encoding="utf-8") as log:
            return len(log.readlines())

    def check_built(self, process):
        said = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, 0, said)
        found = [os.path.join(root, name) for root, _, names in os.walk(self.path("cache"))
                 for name in names if name == "libbz2.a"]
        self.assertEqual(len(found), 1, found)
        self.assertEqual(len(run("ar", "t", found[0])[1].split()), self.SOURCES)

    def test_many_makes_build_it_once(self):
        for process in [self.make(tree) for tree in ("a", "a", "b", "b")]:
            self.check_built(process)
        self.assertEqual(self.compiled(), self.SOURCES)

    def test_a_killed_make_leaves_nothing_half_built(self):
        write(self.path("cc.slow"), "")
        process = self.make("a")
        wait.within(60, lambda: self.compiled() >= 2, pause=0.01)
        os.killpg(process.pid, signal.SIGKILL)
        process.communicate()
        self.assertIn(self.compiled(), range(2, self.SOURCES))
        os.remove(self.path("cc.slow"))
        self.check_built(self.make("a"))


class Gates(Case):
    """agent/gates.sh refuses what would die, or be a hole, as /init."""

    @classmethod
    def setUpClass(cls):
        # The agent's own, but for what asks for a function of it.
        words = ask(os.path.join(TOP, "Makefile"), "$(LDFLAGS_musl)")
        cls.static = [word for word in words if "getaddrinfo" not in word]

    def gate(self, text, *words):
        out = self.path("program")
        status, said = run("musl-gcc", "-o", out, *words, write(self.path("a.c"), text))
        self.assertEqual(status, 0, said)
        return run(os.path.join(TOP, "agent/gates.sh"), out)

    def test_a_static_program_passes(self):
        text = '#include <stdio.h>\nint main(void) { return printf("%p", (void *)main) < 0; }'
        status, said = self.gate(text, "-fPIE", *self.static)
        self.assertEqual(status, 0, said)
        self.assertRegex(said, r"^agent: \d+ bytes, static, no interpreter")
        self.assertGreater(len({run(self.path("program")) for _ in range(4)}), 1, "the same address each time")

    def test_what_is_refused(self):
        big = "const char big[5 << 20] = {1}; int main(int n, char **v) { (void)v; return big[n]; }"
        shell = "#include <stdlib.h>\nint main(void) { return system(\"true\"); }"
        for text, words, reason in (("int main(void) { return 0; }", (), "has an interpreter"),
                                    ("int main(void) { return 0; }", ("-static",), "the same address"),
                                    ("int main(void) { return 0; }", (*self.static, "-Wl,-z,norelro"), "writable"),
                                    ("int a; int *f(void) { return &a; } int main(void) { return !f(); }",
                                     (*self.static, "-fno-pie", "-mcmodel=large", "-Wl,-z,notext"), "its code"),
                                    (big, self.static, "more than the 4194304 allowed"),
                                    (shell, self.static, "links system")):
            with self.subTest(reason=reason):
                status, said = self.gate(text, *words)
                self.assertEqual(status, 1, said)
                self.assertIn(reason, said)


class Agent(Case):
    def test_each_start_has_its_address_and_no_pointer_to_overwrite(self):
        built = os.path.join(TOP, "build/promenade")
        relro = re.search(r"GNU_RELRO +\S+ (\S+) \S+ \S+ (\S+)", run("readelf", "-lW", built)[1])
        begin, end = int(relro[1], 16) & -4096, int(relro[1], 16) + int(relro[2], 16) & -4096
        starts = set()
        for _ in range(2):
            with subprocess.Popen([built, "validate", "-"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) as program:
                wait.until("it waits for the role",
                           lambda: open(f"/proc/{program.pid}/stat", encoding="ascii").read().split()[2] == "S")
                with open(f"/proc/{program.pid}/maps", encoding="ascii") as maps:
                    parts = [re.match(r"(\w+)-(\w+) (\S+)", line) for line in maps if line.endswith(built + "\n")]
            first = int(parts[0][1], 16)
            starts.add(first)
            flags = {part[3] for part in parts
                     if int(part[1], 16) < first + end and int(part[2], 16) > first + begin}
            self.assertEqual(flags, {"r--p"}, parts)
        self.assertEqual(len(starts), 2, "the same address each time")

    def test_another_folder_gives_the_same_bytes(self):
        built = os.path.join(TOP, "build/promenade")
        status, said = run("make", "agent", cwd=TOP)  # a commit since then is another version
        self.assertEqual(status, 0, said)
        words = ask(os.path.join(TOP, "Makefile"), "VERSION=$(VERSION) SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH)")
        tree = self.path("a-tree-of-another-name")
        listed = run("git", "-c", f"safe.directory={TOP}", "ls-files", "-co", "--exclude-standard", "Makefile",
                     "agent", "initramfs", "ipxe", cwd=TOP)[1].splitlines()
        for name in listed:
            if os.path.exists(os.path.join(TOP, name)):
                os.makedirs(os.path.join(tree, os.path.dirname(name)), exist_ok=True)
                shutil.copyfile(os.path.join(TOP, name), os.path.join(tree, name))
                shutil.copymode(os.path.join(TOP, name), os.path.join(tree, name))
        status, said = run("make", "-j2", "agent", "BUILD=out", *words, cwd=tree,
                           env={**os.environ, "TZ": "Asia/Kathmandu", "LC_ALL": "C"})
        self.assertEqual(status, 0, said)
        self.assertTrue(filecmp.cmp(built, os.path.join(tree, "out/promenade"), shallow=False), "other bytes")


class Libraries(Case):
    def test_an_empty_cache_gives_the_same_bytes(self):
        cache = self.path("another/cache")
        status, said = run("make", "build/musl/deps.stamp", cwd=TOP)
        self.assertEqual(status, 0, said)
        shutil.copytree(os.path.join(CACHE, "fetched"), os.path.join(cache, "fetched"))
        status, said = run("make", "-j2", "-f", os.path.join(DEPS, "build.mk"), "all", "VARIANT=musl", f"DEPS_DIR={DEPS}",
                           f"CACHE={cache}", "CC=musl-gcc", f"OUT={self.path('out')}")
        self.assertEqual(status, 0, said[-4000:])
        new, old = self.path("out/sysroot"), os.path.join(TOP, "build/musl/sysroot")
        self.assertEqual(os.path.basename(os.path.realpath(new)), os.path.basename(os.path.realpath(old)), "keys")
        files = [os.path.relpath(os.path.join(root, name), old) for folder in ("lib", "include")
                 for root, _, names in os.walk(os.path.join(old, folder)) for name in names]
        self.assertGreater(len(files), 100)
        self.assertEqual(filecmp.cmpfiles(old, new, files, shallow=False)[1:], ([], []), "differ, missing")


def main():
    tally.unittests(*([Libraries] if "--libraries" in sys.argv else [Pins, Keys, Cache, Gates, Agent]))
    tally.finish()


if __name__ == "__main__":
    main()
