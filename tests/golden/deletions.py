#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""No message advises deleting the only copy of anything.

    deletions.py

Finds the strings in the agent's C sources that tell the reader to delete, empty or overwrite something. Each must be
listed here: in FOLLOWED with a test that follows the advice, or in HARMLESS with the reason.
An entry that matches no string fails too. The last line counts the strings."""
import ast
import pathlib
import re
import sys

from testrig import tally

TOP = pathlib.Path(__file__).resolve().parents[2]
# A comment, a character, or adjacent strings with the macros between them.
TOKEN = re.compile(
    r"""/\*.*?\*/|'(?:\\.|[^'\\])*'|("(?:\\.|[^"\\])*"(?:[\s\\A-Z_0-9]*(?:PRI\w+\s*)?"(?:\\.|[^"\\])*")*)""", re.DOTALL)
DELETES = re.compile(
    r"(?:^|[:;,.] |\(|%s|\b(?:or|and|then|so|first|just|please|must|should|can) )"
    r"(?:delete|remove|empty|wipe|erase|destroy|clear|discard|purge"
    r"|reinstall|recreate|overwrite|truncate|reformat)(?= )"
    r"|\b(?:rm -|wipefs|mkfs|lvremove|vgremove|blkdiscard|shred |kubeadm reset"
    r"|kubectl delete|etcd remove |member remove)"
    r"|set os\.install\.destroy|raise os\.install\.generation|with 'leave|force: true", re.IGNORECASE)

# A part of the message: the test that provokes it, follows it, and checks what is left. The test must quote that part.
# A module is in tests/cluster; a path in tests stands for a whole suite.
FOLLOWED = {
    "and reboot to join again": "test_identity.test_3_lost_data",
    "To remove the control plane, boot it once with 'leave": "test_identity.test_4_becomes_a_worker_by_leaving",
    "seems damaged: if etcd does not start": "test_etcd.test_0_damaged_database",
    "To move it while the other control planes have a quorum": "test_etcd.test_0_another_address",
    "add 'force: true' there if the CA has been replaced": "test_leave.test_3_one_of_three_makes_a_second_cluster",
    "'promenade etcd remove NAME' on another control plane": "test_advice.test_1_damaged_log",
    "if that machine is gone, run 'promenade etcd remove ": "test_advice.test_2_stuck_learner",
    "To rename one of several control planes": "test_advice.test_3_new_name",
    "first start or remove those that are down": "test_advice.test_4_one_is_down",
    "etcd needs this member's vote; while the machine runs": "test_advice.test_5_leave_needs_the_vote",
    "if that machine is gone, back up its Node and run": "test_advice.test_0_node_of_a_worker",
    "if that instance is gone, back up its Node": "cluster/cloud.py",
    "its Node stays, so back it up": "test_advice.test_0_node_of_a_worker",
    "then back up and delete its Node": "test_advice.test_4_one_is_down",
    "delete Kubernetes objects that you no longer need": "test_advice.test_6_full_database",
    "to destroy all that is on it": "install/run.py",
    "are not blank, nor is any other": "install/run.py",
    "has shared storage on": "install/run.py",
    "was made from the same image": "install/run.py",
    "does not hold control plane": "install/run.py",
    "raise os.install.generation": "qemu/install_disks.py",
    "it has a snapshot, which would be lost": "qemu/storage.py",
    "may each have been written without the other": "qemu/storage.py",
}
# The reason: parts of messages.
HARMLESS = {
    "it says what the agent does, or warns, and is no advice": (
        "^remove '%s", "^remove %s", "^remove etcd member",
        "remove what a stopped run left", "remove the stamp of", "remove the stale etcd member",
        "remove what an earlier membership left", "wipe the etcd data of a broken bootstrap",
        "take this machine out of its cluster, and delete", "may destroy the cluster", "remove no member and no data",
        "'etcd' needs one of", "a second, empty one", "the OS has no mkfs."),
    "the command only lists the disks, and asks for a confirmation": ("type: erase ", "erase all|NAME"),
    "it is an edit of the operator's own input, and the message quotes what is removed": (
        "remove pci=nomsi", "keeps running: remove %s", "remove node.installAgent", "or remove that key", "remove it from the role",
        "^remove one", "an invisible character; delete it", "of a web page; delete this line",
        "more follows; delete that", "this one closes; delete it", "delete this []",
        "remove that flag from etcd's static pod", "remove serve.ipxeDrivers", "Docker uses the last value of a key",
        "remove the quote", "close the quote, or remove it", "looks like a total or a heading", "^correct or remove it",
        "so remove or replace it"),
    "only firmware can do it, and the message asks for a backup first": ("delete the array in the firmware setup",),
    "it takes a race or dozens of members to provoke, and names only the command that test_advice.py follows": (
        "'promenade etcd remove NAME' if that machine is gone", "'promenade etcd remove NAME' for th",
        "'promenade etcd remove NAME' for its member"),
    "the object holds no data": (
        "a FIFO, a socket or a device", "mounts an empty %s over", "remove its line by 'kubectl -n kube-system edit"),
    "it only skips a comparison; a recovery keeps the data that it replaces": ("if you have changed the network by hand",),
    "the file that is accepted brings its own digest": ("remove its line there to accept it",),
    "wipefs saves the signature that it erases, and erases nothing else": ("`wipefs -a --backup -f -t",),
}
# What the search itself must find, and must let pass.
UNSAFE = ("etcd cannot start: empty /var/lib/etcd", "Delete '%s' and reboot", "run `rm -r %s`",
          "back up what you need, then run `wipefs -a`")
SAFE = ("the list is empty", "move '%s' to a backup directory")


def strings():
    for path in sorted((TOP / "agent").rglob("*.[ch]")):
        source = path.read_text()
        for match in TOKEN.finditer(source):
            text = re.sub(r'"[\s\\]*"', "", match[1] or "")[1:-1]
            if " " in text and not text.startswith("#!"):
                yield f"{path.relative_to(TOP)}:{source.count(chr(10), 0, match.start()) + 1}", text


def source_of(test):
    if "/" in test:
        return (TOP / "tests" / test).read_text()
    module, name = test.split(".")
    text = (TOP / f"tests/cluster/{module}.py").read_text()
    return "".join(ast.get_source_segment(text, node) for node in ast.walk(ast.parse(text))
                   if isinstance(node, ast.FunctionDef) and node.name == name)


def main():
    known = {*FOLLOWED, *(part for parts in HARMLESS.values() for part in parts)}
    problems = [f"the search misjudges '{text}'" for text in UNSAFE + SAFE if bool(DELETES.search(text)) != (text in UNSAFE)]
    used, passed = set(), 0
    for place, text in strings():
        parts = {part for part in known if part in "^" + text}
        if DELETES.search(text) and not parts:
            problems.append(f"{place}: advise a move instead, or list the message in {sys.argv[0]}: {text}")
        elif DELETES.search(text):
            passed += 1
            used |= parts
    problems += [f"no message with a deletion has '{part}'" for part in sorted(known - used)]
    problems += [f"{test} does not quote '{part}'" for part, test in FOLLOWED.items() if part not in source_of(test)]
    tally.count(passed)
    for problem in problems:
        tally.add("messages", problem)
    tally.finish()


if __name__ == "__main__":
    main()
