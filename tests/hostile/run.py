#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Every archive of archives.py in every compression through the confined child. Refused ones must be
refused with the entry's name and leave nothing but plain files and directories in staging and nothing
at all outside; honest ones must come out byte for byte as GNU tar unpacks them.

usage: run.py [UNPACK_ONE]   (default: the host build's, with sanitizers)"""
import concurrent.futures
import itertools
import os
import queue
import random
import re
import shutil
import stat
import subprocess
import sys
import tempfile
import zlib

import archives
from testrig import namespace, tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TOOL = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else os.path.join(
    TOP, "build/host/hostile/unpack_one")
RELEASE = os.path.join(TOP, "build/musl/hostile/unpack_one")
COMPRESSIONS = {"tar": None, "gz": ["gzip", "-nc"], "bz2": ["bzip2", "-c"], "xz": ["xz", "-c"],
            "zst": ["zstd", "-qc"]}
OUTSIDE = ["/etc/evil", "/tmp/evil", "/evil"]
# Peak of the child while a release build unpacks with the packers' usual settings, KiB.
MEMORY_MAX = 24 * 1024


def squeeze(data, command):
    if command is None:
        return data
    return subprocess.run(command, input=data, stdout=subprocess.PIPE, check=True).stdout


def run_tool(kind, data, work, prefix=()):
    """Result line, peak memory in KiB, staging directory."""
    archive, staging = os.path.join(work, "archive"), os.path.join(work, "staging")
    with open(archive, "wb") as out:
        out.write(data)
    os.chmod(archive, 0o644)
    shutil.rmtree(staging, ignore_errors=True)
    os.mkdir(staging, 0o700)
    done = subprocess.run([*prefix, TOOL, kind, archive, staging], timeout=120, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False)
    lines = done.stdout.decode(errors="replace").splitlines() or ["(nothing)"]
    peak = int(lines[1]) if len(lines) > 1 and lines[1].isdigit() else 0
    return lines[0] if len(lines) <= 2 else " / ".join(lines), peak, staging


def nasty(staging):
    """What must never be made, or None."""
    for root, directories, files in os.walk(staging):
        for name in directories + files:
            path = os.path.join(root, name)
            info = os.lstat(path)
            if stat.S_ISLNK(info.st_mode):
                if not (os.path.realpath(path) + "/").startswith(os.path.realpath(staging) + "/"):
                    return f"made '{path}', which leads to '{os.path.realpath(path)}'"
                continue
            if not (stat.S_ISREG(info.st_mode) or stat.S_ISDIR(info.st_mode)):
                return f"made '{path}' of mode {info.st_mode:o}"
            if info.st_mode & 0o7002:
                return f"made '{path}' with mode {info.st_mode:o}"
            if info.st_size > 512 << 20:
                return f"made '{path}' of {info.st_size} bytes"
    return None


def refused(line, staging, work, pattern):
    found = re.match(r"(E_ARCHIVE|E_TOO_BIG) (.*)", line)
    if not found or not re.search(pattern, found.group(2)):
        return f"said '{line}', expected E_ARCHIVE or E_TOO_BIG with /{pattern}/"
    if set(os.listdir(work)) != {"archive", "staging"} or any(map(os.path.lexists, OUTSIDE)):
        return "something was made outside"
    return nasty(staging)


def tree_of(top, folders=True):
    found = {}
    for root, directories, files in os.walk(top):
        for name in directories + files:
            path = os.path.join(root, name)
            shown = os.path.relpath(path, top)
            if os.path.islink(path):
                found[shown] = "-> " + os.readlink(path)
            elif name in files:
                with open(path, "rb") as data:
                    found[shown] = data.read()
            elif folders:
                found[shown + "/"] = None
    return found


def modes_differ(staging, reference):
    for root, directories, files in os.walk(staging):
        for name in directories + files:
            path = os.path.join(root, name)
            want = os.lstat(os.path.join(reference, os.path.relpath(path, staging))).st_mode
            want = want & 0o775 | (0o700 if name in directories else 0o400)
            if not os.path.islink(path) and os.lstat(path).st_mode & 0o7777 != want:
                return f"'{path}' is not {want:o}"
    return None


def taken(line, staging, data, work):
    if not line.startswith("ok "):
        return f"said '{line}'"
    reference = os.path.join(work, "reference")
    shutil.rmtree(reference, ignore_errors=True)
    os.mkdir(reference)
    subprocess.run(["tar", "-xf", "-", "-C", reference, "--no-same-owner"], input=data, check=False,
                   stderr=subprocess.DEVNULL)
    want, have = tree_of(reference), tree_of(staging)
    problem = None
    if want != have:
        problem = f"differs from GNU tar: {sorted(set(want) ^ set(have))[:5] or 'contents'}"
    problem = problem or nasty(staging) or modes_differ(staging, reference)
    shutil.rmtree(reference)
    return problem


def case_refused(work, name, kind, data, pattern):
    line, _, staging = run_tool(kind, data, work)
    tally.add(name, refused(line, staging, work, pattern))


def case_made(work, name, kind, data, want, left_out):
    line, _, staging = run_tool(kind, data, work)
    have = tree_of(staging, folders=False)
    problem = nasty(staging)
    if not line.startswith("ok ") or line.split()[4] != str(left_out):
        problem = f"said '{line}', expected {left_out} left out"
    elif have != want:
        problem = f"made {have}"
    tally.add(name, problem)


def case_taken(work, name, kind, data, plain):
    line, _, staging = run_tool(kind, data, work)
    tally.add(name, taken(line, staging, plain, work))


def table_cases():
    for name, (kind, data, pattern) in archives.REFUSED.items():
        for compression, command in COMPRESSIONS.items():
            yield case_refused, f"{name}.{compression}", kind, squeeze(data, command), pattern
    for name, (kind, data, want, left_out) in archives.MADE.items():
        yield case_made, name, kind, data, want, left_out
    for name, (kind, data) in archives.TAKEN.items():
        for compression, command in COMPRESSIONS.items():
            yield case_taken, f"{name}.{compression}", kind, squeeze(data, command), data


def packing_cases():
    """What the compression itself can hide."""
    good = archives.pack(archives.GOOD)
    noise = archives.pack(archives.member("noise", os.urandom(300000)))
    half = len(noise) // 2
    for compression, command in list(COMPRESSIONS.items())[1:]:
        packed = squeeze(noise, command)
        other = COMPRESSIONS["xz" if compression != "xz" else "gz"]
        cases = [
            ("cut", packed[:len(packed) // 2], "does not unpack|damaged"),
            ("cut-end", packed[:-3], "does not unpack|damaged"),
            ("magic-only", packed[:6], "does not unpack|no tar|damaged|to nothing"),
            ("packed-twice", squeeze(packed, command), "packed twice|no tar"),
            ("packed-otherwise", squeeze(packed, other), "no tar"),
            ("flipped", packed[:9000] + bytes([packed[9000] ^ 255]) + packed[9001:], "does not unpack|damaged|no tar"),
        ]
        # As gzip and bzip2, but not xz and zstd.
        for name, more in ("zeros", bytes(5001)), ("junk", b"junk"), ("tar", good):
            if compression in ("gz", "bz2"):
                yield case_taken, f"trailing-{name}.{compression}", "tree", packed + more, noise
            else:
                cases.append((f"trailing-{name}", packed + more, "does not unpack"))
        for name, data, pattern in cases:
            yield case_refused, f"{name}.{compression}", "tree", data, pattern
        if compression == "zst":
            yield case_taken, "pzstd", "tree", squeeze(noise, ["pzstd", "-qc"]), noise
            for low in (0, 15):  # RFC 8878 3.1.2
                skipped = bytes([0x50 + low, 0x2a, 0x4d, 0x18, 3, 0, 0, 0]) + b"any"
                yield case_taken, f"skippable frame {low}", "tree", skipped + packed, noise
        yield (case_taken, f"two members.{compression}", "tree",
               squeeze(noise[:half], command) + squeeze(noise[half:], command), noise)


def case_advice(work, name, kind, archive):
    """After a refusal the operator does what it says."""
    line, _, _ = run_tool(kind, archive, work)
    folder = os.path.join(work, "folder")
    options = ["-z"] if archive.startswith(b"\x1f\x8b") else []
    os.mkdir(folder)
    subprocess.run(["tar", "-C", folder, "-xf", "-", *options], input=archive, check=False, stderr=subprocess.DEVNULL)
    for path in os.listdir(folder):
        os.rename(os.path.join(folder, path), os.path.join(folder, path.replace("\n", "_")))
    data = squeeze(b"", ["tar", "-C", folder, "-cf", "-", "."])
    shutil.rmtree(folder)
    second, _, _ = run_tool(kind, data, work)
    tally.add(name, None if line.startswith("E_") and second.startswith("ok ") else f"said '{line}', then '{second}'")


def advice_cases():
    pack, member = archives.pack, archives.member
    for name, data in {
            "..": pack(archives.GOOD, member("../evil")), "control": pack(member("a\nb")),
            "file through link": archives.REFUSED["file-through-link"][1],
            "bomb": squeeze(pack(member("zeros", bytes(64 << 20))), COMPRESSIONS["gz"])}.items():
        yield case_advice, f"advice for {name}", "tree", data


def make_tree(top):
    """What release archives have: names of all kinds, links within, private and shared files, holes."""
    for name, mode in {"bin/cni": 0o755, "etc/tls/key.pem": 0o600, "caf\u00e9/\u96ea.txt": 0o644, "su": 0o4755,
                       "d" * 120 + "/" + "n" * 120: 0o640, "a b": 0o444}.items():
        path = os.path.join(top, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="ascii") as out:
            out.write(f"{mode:o}")
        os.chmod(path, mode)
    os.chmod(os.path.join(top, "etc/tls"), 0o700)
    os.symlink("cni", os.path.join(top, "bin/bridge"))
    os.symlink("../../bin/cni", os.path.join(top, "etc/tls/up"))
    os.link(os.path.join(top, "bin/cni"), os.path.join(top, "bin/second"))
    with open(os.path.join(top, "hole"), "wb") as out:
        out.write(b"x" * 5000)
        out.seek(3 << 20)
        out.write(b"y")
        out.truncate(4 << 20)


def tool_cases(top):
    """By the programs that people pack with, as far as they are here."""
    make_tree(top)
    tar = ["tar", "-C", top, "-cf", "-"]
    git = ["git", "-C", top, "-c", "user.name=x", "-c", "user.email=x"]
    commands = {f"tar {' '.join(words)}": [*tar, *words] for words in (
        ["--format=gnu", "."], ["--format=oldgnu", "."], ["--format=pax", "."], ["--format=pax", "-S", "."],
        ["--format=gnu", "-S", "."], ["--xattrs", "--acls", "--selinux", "."], ["--owner=root", "bin", "etc"],
        ["--transform=s,^,cni-plugins-1.5/,", "bin"], ["--hard-dereference", "-b1", "bin"], ["-h", "."])}
    commands["git archive"] = [*git, "archive", "--prefix=repository-1.0/", "HEAD"]
    if shutil.which("bsdtar"):
        commands["bsdtar"] = ["bsdtar", "-C", top, "-cf", "-", "."]
        commands["bsdtar ustar"] = ["bsdtar", "-C", top, "--format=ustar", "-cf", "-", "bin", "etc"]
    if shutil.which("busybox"):
        commands["busybox tar"] = ["busybox", "tar", "-C", top, "-cf", "-", "."]
    for words in ["init", "-q"], ["add", "."], ["commit", "-qm", "x"]:
        subprocess.run([*git, *words], check=True)
    os.rename(os.path.join(top, ".git"), top + ".git")
    git[1:3] = ["--git-dir", top + ".git"]
    commands["git archive"] = [*git, "archive", "--prefix=repository-1.0/", "HEAD"]
    for name, command in commands.items():
        data = squeeze(b"", command)
        yield case_taken, name, "tree", squeeze(data, COMPRESSIONS["gz"]), data


def mixture(size):
    """Bytes in which every distance and length of deflate's matches comes, and codes of all lengths."""
    rng, out = random.Random(5), bytearray(b"seed")
    while len(out) < size:
        distance = min(len(out), rng.choice((rng.randint(1, 40), int(2 ** rng.uniform(0, 15)))))
        for _ in range(rng.randint(3, 258)):
            out.append(out[-distance])
        out += bytes(int(rng.expovariate(0.05)) & 255 for _ in range(rng.randint(1, 60)))
    return bytes(out)


def deflate_cases():
    """Every kind of block, in pieces that end anywhere."""
    plain = archives.pack(archives.member("mixture", mixture(1 << 20)))
    for name, level, memory, strategy in (
            ("fast", 1, 8, zlib.Z_DEFAULT_STRATEGY), ("best", 9, 9, zlib.Z_DEFAULT_STRATEGY),
            ("short blocks", 6, 1, zlib.Z_DEFAULT_STRATEGY), ("fixed codes", 9, 8, zlib.Z_FIXED),
            ("no matches", 6, 8, zlib.Z_HUFFMAN_ONLY), ("distance 1", 6, 8, zlib.Z_RLE),
            ("stored", 0, 8, zlib.Z_DEFAULT_STRATEGY)):
        packer = zlib.compressobj(level, zlib.DEFLATED, 31, memory, strategy)
        packed = packer.compress(plain) + packer.flush()
        yield case_taken, f"deflate, {name}", "tree", packed, plain


def bomb_cases():
    zeros = archives.pack(archives.member("zeros", bytes(64 << 20)))
    for compression, command in list(COMPRESSIONS.items())[1:]:
        yield case_refused, f"bomb.{compression}", "tree", squeeze(zeros, command), "times its size"
    # zstd itself gives a small input a small window: the frame header is made to ask for 1 GiB
    # (no single segment, exponent 30; RFC 8878 3.1.1.1.2)
    plain = archives.pack(archives.GOOD)
    frame = squeeze(plain, ["zstd", "-qc", "--no-check"])
    for exponent, taken_too in ((27, True), (28, False), (30, False)):
        asks = bytes([*frame[:4], 0, (exponent - 10) << 3]) + strip_frame(frame)
        name = f"window of {1 << (exponent - 20)} MiB"
        if taken_too:  # what --ultra -22 and --long=27 make
            yield case_taken, name, "tree", asks, plain
        else:
            yield case_refused, name, "tree", asks, "needs more than 192 MiB of memory"
    yield case_taken, "xz -9", "tree", squeeze(plain, ["xz", "-9e"]), plain


def strip_frame(frame):
    """The blocks of a zstd frame: what follows its header."""
    descriptor = frame[4]
    single = descriptor >> 5 & 1
    size = [single, 2, 4, 8][descriptor >> 6]
    return frame[5 + (0 if single else 1) + size + [0, 1, 2, 4][descriptor & 3]:]


def run_cases(works, top):
    """Two at a time, each with a folder of its own."""
    def one(case):
        work = works.get()
        try:
            case[0](work, *case[1:])
        finally:
            works.put(work)

    with concurrent.futures.ThreadPoolExecutor(works.qsize()) as pool:
        for _ in pool.map(one, itertools.chain(table_cases(), tool_cases(top), advice_cases(), packing_cases(),
                                                 deflate_cases(), bomb_cases())):
            pass


def run_memory(work):
    """The release's child: the packers' own defaults and their strong settings stay far below what is
    promised, and what asks for more than the limit is refused in words. (A sanitizer's allocator takes
    memory of its own, and ends a program that asks for too much.)"""
    global TOOL
    host, TOOL = TOOL, RELEASE if os.path.exists(RELEASE) else TOOL
    if b"__asan" in open(TOOL, "rb").read():
        tally.skip("memory", f"no {RELEASE}")
        return
    data = archives.pack(*[archives.member(f"n{i}", os.urandom(1 << 20) + b"a" * (1 << 20))
                           for i in range(24)])
    for command in (["gzip", "-c"], ["bzip2", "-9c"], ["xz", "-6c"], ["zstd", "-qc"], ["zstd", "-19qc"]):
        line, peak, staging = run_tool("tree", squeeze(data, command), work)
        tally.add("memory " + " ".join(command), taken(line, staging, data, work) or (
            f"the child took {peak} KiB" if peak > MEMORY_MAX else None))
    case_refused(work, "xz of 512 MiB", "tree", squeeze(archives.pack(archives.GOOD), [
        "xz", "--lzma2=preset=0,dict=512MiB"]), "needs more than 192 MiB of memory")
    TOOL = host


def run_users(work):
    """Root is not needed: a user of his own, and root of a user namespace."""
    name, good = "users", archives.TAKEN["tree"][1]
    if os.geteuid() != 0:
        tally.skip(name, "not root")
        return
    try:
        subprocess.run([*namespace.new("user"), "true"], check=True, stderr=subprocess.DEVNULL)
    except (OSError, subprocess.CalledProcessError):
        tally.skip(name, "no user namespaces here")
        return
    line, _, staging = run_tool("tree", good, work, prefix=namespace.new("user", "net"))
    tally.add("root of a user namespace", taken(line, staging, good, work))
    os.chmod(work, 0o755)
    global TOOL
    copy, TOOL = TOOL, os.path.join(work, "unpack_one")
    shutil.copy(copy, TOOL)
    staging = os.path.join(work, "staging")
    line, _, _ = run_tool("tree", good, work, prefix=[
        "sh", "-c", 'chown 65534 "$3"; exec setpriv --reuid=65534 --regid=65534 --clear-groups "$0" "$@"'])
    os.unlink(TOOL)
    TOOL = copy
    tally.add("user nobody", None if line.startswith("ok 2 2 ") else f"said '{line}'")


def main():
    works = queue.Queue()
    with tempfile.TemporaryDirectory() as top:
        for number in range(2):
            os.mkdir(os.path.join(top, str(number)))
            works.put(os.path.join(top, str(number)))
        run_cases(works, os.path.join(top, "tree"))
        os.chmod(top, 0o755)
        run_memory(works.queue[0])
        run_users(works.queue[0])
    tally.finish()


if __name__ == "__main__":
    main()
