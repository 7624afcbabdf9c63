# SPDX-License-Identifier: MIT
"""Turns the list of contents into archive entries: modules with their index, firmware, policy.

The result names, per entry, where it came from, so that the report can group by it."""

import concurrent.futures
import fnmatch
import lzma
import os
import shutil
import sys
import tempfile

import contents
import kernel_modules
import newc
import policy

MODULES = "lib/modules"
FIRMWARE = "lib/firmware"
# What libkmod reads, and the texts of the same for people; modules.symbols is for depmod only.
INDEX = (
    "modules.alias",
    "modules.alias.bin",
    "modules.builtin",
    "modules.builtin.alias.bin",
    "modules.builtin.bin",
    "modules.dep",
    "modules.dep.bin",
    "modules.softdep",
)


class Sources:
    """What the operator hands in: files by name, the kernel's tree, firmware and policy folders."""

    def __init__(self, files, tree, firmware, policy, judge=None):
        self.files = files
        self.tree = tree
        self.firmware = firmware
        self.policy = policy
        self.judge = judge


class Packed:
    """An archive entry and its kind: "agent", "module", "firmware", "index", "policy", "file"."""

    def __init__(self, kind, entry, raw_size=None):
        self.kind = kind
        self.entry = entry
        self.raw_size = len(entry.data) if raw_size is None else raw_size


def wanted_modules(items, tree):
    """Names that the module lines ask for. All that are missing are named in one Error."""
    wanted, missing = [], []
    for item in items:
        if item.verb not in ("module", "module?", "added"):
            continue
        for pattern in item.words:
            names, builtin = tree.match(pattern)
            wanted.extend(names)
            if not names and not builtin and item.verb != "module?":
                what, lacks = ("card", "no driver for it") if ":" in pattern else ("module", "no such module")
                missing.append(f"{item.where}: {what} '{pattern}': kernel {tree.release} has {lacks}")
    if missing:
        hint = f"looked for files and for what is built in, in '{tree.folder}'; "
        if all(line.startswith("ADD: ") for line in missing):
            hint += "'lspci -nn' prints a card's numbers; KERNEL= and MODULES= take another kernel"
        else:
            hint += "pack a kernel that has it, or write the line with 'module?' if machines can do without"
        raise contents.Error("\n".join(missing + [hint]))
    return wanted


def stored_form(tree, name, sizes):
    """(path, bytes, unpacked bytes) as the archive holds the module. Unpacked, the archive's own
    compression sees all small modules together; large ones stay as shipped, in xz where they
    come without compression. sizes: see _sizes()."""
    path, shipped, raw = tree.read(name)
    plain = path.split(".ko", 1)[0] + ".ko"
    if len(raw) < sizes(name):
        return plain, raw, raw
    if path == plain:
        return f"{path}.xz", kernel_modules.packed_xz(raw), raw
    return path, shipped, raw


def find_firmware(blob, folders):
    """Bytes of a blob from the first folder that has it, None where none has."""
    for folder in folders:
        for below in ("", "lib/firmware", "usr/lib/firmware"):
            path = os.path.join(folder, below, blob)
            if os.path.isfile(path):
                with open(path, "rb") as data:
                    return data.read()
    return None


def firmware_entries(asked, left_out, folders, added=()):
    """asked: {blob: module that names it}. Drivers name more files than a card of theirs loads: of
    the modules that were added for one machine none is insisted on."""
    packed, missing = [], []
    for blob in sorted(asked):
        if any(fnmatch.fnmatchcase(blob, pattern) for pattern in left_out):
            continue
        data = find_firmware(blob, folders)
        if data is not None:
            packed.append(Packed("firmware", newc.regular(f"{FIRMWARE}/{blob}", 0o644, data)))
            continue
        text = f"firmware '{blob}', which module '{asked[blob]}' names, is in none of: "
        text += ", ".join(folders)
        if asked[blob] in added:
            print(f"warning: {text}; if the card needs it, unpack the Debian package that has it "
                  "(firmware-...) and give its usr/lib/firmware as FIRMWARE_DIR", file=sys.stderr)
        else:
            missing.append(text)
    if missing:
        hint = "give FIRMWARE_DIR=DIR with it, or list it under 'without-firmware' in the contents"
        raise contents.Error("\n".join(missing + [hint]))
    return packed


def module_entries(tree, names, sizes):
    """Entries of the modules, and {blob: module} of the firmware that they name. sizes: see
    _sizes()."""
    packed, asked, names = [], {}, sorted(names)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        forms = list(pool.map(lambda name: stored_form(tree, name, sizes), names))
    for name, (path, data, raw) in zip(names, forms):
        entry = newc.regular(f"{MODULES}/{tree.release}/{path}", 0o644, data)
        packed.append(Packed("module", entry, len(raw)))
        for blob in kernel_modules.firmware_of(raw):
            asked.setdefault(blob, name)
    return packed, asked


def index_entries(tree, modules):
    """depmod's view of the packed modules alone: an alias of a module that is not there would make
    the agent look for it."""
    with tempfile.TemporaryDirectory(prefix="initramfs-") as base:
        root = os.path.join(base, MODULES, tree.release)
        for packed in modules:
            path = os.path.join(base, packed.entry.path)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "wb") as module:
                module.write(packed.entry.data)
        os.makedirs(root, exist_ok=True)
        for name in ("modules.order", "modules.builtin", "modules.builtin.modinfo"):
            if os.path.exists(os.path.join(tree.folder, name)):
                shutil.copyfile(os.path.join(tree.folder, name), os.path.join(root, name))
        kernel_modules.run_depmod(base, tree.release)
        entries = []
        for name in INDEX:
            if not os.path.exists(os.path.join(root, name)):
                continue
            with open(os.path.join(root, name), "rb") as index:
                entry = newc.regular(f"{MODULES}/{tree.release}/{name}", 0o644, index.read())
            entries.append(Packed("index", entry))
    return entries


def file_entry(item, sources, set_name):
    """A `file` line's entry; the initrd-release names what was packed."""
    path, mode, source = item.words
    if not sources.files.get(source):
        raise contents.Error(
            f"{item.where}: '{source}' was not given to the builder (--file {source}=PATH)"
        )
    with open(sources.files[source], "rb") as file:
        data = file.read()
    if source == "initrd-release":
        data = data.replace(b"@SET@", set_name.encode()).replace(
            b"@KERNEL@", sources.tree.release.encode()
        )
    kind = "agent" if source == "agent" else "file"
    return Packed(kind, newc.regular(path, int(mode, 8), data))


def plain_entries(items, sources, set_name):
    """Entries of the lines that are neither modules nor rules."""
    packed = []
    for item in items:
        words = item.words
        if item.verb == "dir":
            packed.append(Packed("file", newc.directory(words[0], int(words[1], 8))))
        elif item.verb == "node":
            device = newc.char_device(words[0], int(words[1], 8), int(words[3]), int(words[4]))
            packed.append(Packed("file", device))
        elif item.verb == "link":
            packed.append(Packed("file", newc.symlink(words[0], words[1])))
        elif item.verb == "file":
            packed.append(file_entry(item, sources, set_name))
        elif item.verb == "policy":
            packed.extend(Packed("policy", e) for e in policy.entries(words[0], sources.policy, sources.judge))
    return packed


def _words(items, verb):
    return [word for item in items if item.verb == verb for word in item.words]


def _sizes(items, rare=()):
    """A function of a module's name: from which size on it stays compressed for itself."""
    never = float("inf")
    least = min((contents.size_bytes(i.words[0], i.where) for i in items if i.verb == "keep-compressed"), default=never)
    plain = _words(items, "never-compressed")
    return lambda name: never if name in plain else 0 if name in rare else least


def _left_out(items):
    return _words(items, "without-firmware")


def _matching(tree, patterns):
    return {name for pattern in patterns for name in tree.match(pattern)[0]}


def rare_modules(items, tree):
    """Names that the `drivers` lines ask for, with their dependencies."""
    return tree.closure(_matching(tree, _words(items, "drivers")) - set(_words(items, "except")))


def deferred_entries(items, tree, rare):
    """For each group, the list that the agent reads."""
    groups = {}
    for group, *patterns in (item.words for item in items if item.verb == "defer"):
        groups.setdefault(group, set()).update(_matching(tree, patterns) & rare)
    return [Packed("index", newc.regular(f"etc/deferred-modules/{group}", 0o644, "".join(f"{name}\n" for name in sorted(names)).encode()))
            for group, names in groups.items()]


def rare_firmware(items, asked, packed, folders):
    """Entries of the blobs that are not packed yet, in xz. Several names often have the same contents."""
    def matches(blob, verb):
        return any(fnmatch.fnmatchcase(blob, pattern) for pattern in _words(items, verb))

    entries, first, paths = [], {}, {one.entry.path for one in packed}
    for blob in sorted(asked):
        path = f"{FIRMWARE}/{blob}"
        if path in paths or (matches(blob, "without-firmware") and not matches(blob, "with-firmware")):
            continue
        data = find_firmware(blob, folders)
        if data in first:
            entries.append(Packed("firmware", newc.symlink(f"{path}.xz", f"/{first[data]}.xz")))
        elif data:
            first[data] = path
            entries.append(Packed("firmware", newc.regular(f"{path}.xz", 0o644, lzma.compress(data, check=lzma.CHECK_CRC32, preset=2)), len(data)))
    return entries


def tell_added(items, tree, added):
    """Says of each word of ADD which modules serve it, and whether the set has them anyway."""
    for word in [word for item in items if item.verb == "added" for word in item.words]:
        names, _ = tree.match(word)
        state = "added" if added.intersection(names) else "in every image of this set"
        print(f"ADD={word}: {', '.join(names) or 'built into the kernel'}, {state}")


def build(sections, set_name, sources):
    """[Packed] of the main archive."""
    items = contents.select(sections, set_name)
    names = sources.tree.closure(wanted_modules(items, sources.tree))
    listed = [item for item in items if item.verb != "added"]
    added = names - sources.tree.closure(wanted_modules(listed, sources.tree))
    tell_added(items, sources.tree, added)
    rare = rare_modules(items, sources.tree) - names
    modules, asked = module_entries(sources.tree, names, _sizes(items))
    more, asked_rarely = module_entries(sources.tree, rare, _sizes(items, rare))
    firmware = firmware_entries(asked, _left_out(items), sources.firmware, added)
    return (
        plain_entries(items, sources, set_name)
        + modules
        + more
        + index_entries(sources.tree, modules + more)
        + deferred_entries(items, sources.tree, rare)
        + firmware
        + rare_firmware(items, asked | asked_rarely, firmware, sources.firmware)
    )


def build_rescue(sections, set_name, sources, applets):
    """[Packed] of the archive that is appended to the set's: the shell, its links, its modules, and
    an index over the modules of both, which replaces the first archive's."""
    items = contents.select(sections, set_name)
    extra = contents.select(sections, "rescue")
    tree = sources.tree
    base = tree.closure(wanted_modules(items, tree))
    rare = rare_modules(items, tree) - base
    keyboard = tree.closure(wanted_modules(extra, tree))
    more = keyboard - base - rare
    sizes = _sizes(items, rare)
    both, _ = module_entries(tree, base | rare | more, sizes)
    added, asked = module_entries(tree, more, sizes)
    links = [
        Packed("file", newc.symlink(f"bin/{name}", "busybox"))
        for name in applets
        if name != "busybox"
    ]
    return (
        plain_entries(extra, sources, set_name)
        + links
        + added
        + index_entries(tree, both)
        + deferred_entries(items, tree, rare - keyboard)
        + firmware_entries(asked, _left_out(items + extra), sources.firmware)
    )
