#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Speed and size as ratios of one run, in a table (BUILD/bench.txt and the terminal). No test: it
fails only when something cannot be measured.

usage: run.py [--build DIR] [--runs N] [--pairs N] [size|check|role|ports|download|memory|image|boot|cluster|upgrade|os|bmc|answers|site|mirrors|box|change]..."""
import argparse
import os
import pickle
import platform
import shutil
import statistics
import subprocess
import sys
import time

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
for folder in ("qemu", "initramfs"):
    sys.path.append(os.path.join(TOP, folder))

import bmc_survey  # noqa: E402
import boot  # noqa: E402
import checks  # noqa: E402
import contents  # noqa: E402
import download  # noqa: E402
import image_write  # noqa: E402
import kubernetes  # noqa: E402
import mkinitramfs  # noqa: E402
import newc  # noqa: E402
import os_slots  # noqa: E402
import rig  # noqa: E402
import rows  # noqa: E402
import switch_ports  # noqa: E402
import upgrade  # noqa: E402

AGENT_LIMIT = 4096 * 1024  # agent/gates.sh
ROLE_LIMIT_S = 0.2
UPGRADE_PAIRS = 3  # each takes minutes
PARTS = ("size", "check", "role", "ports", "download", "memory", "image", "boot", "cluster", "upgrade", "os", "bmc", "answers", "site", "mirrors", "box", "change")
# These run in namespaces of their own.
PROGRAMS = {"answers": ["large_site.py", "answers"], "site": ["large_site.py", "site"], "mirrors": ["large_site.py", "mirrors"], "box": ["box.py"],
            "change": ["change.py"]}
ON_THE_RIG = {"download", "memory", "boot"}
NOTES = """
Ratios are medians of pairs measured in turns, with their least and greatest.
CNI: the agent's code opens its staging directory, fetches, hashes and unpacks in one pass, and puts
  the whole file system on the disk (syncfs) before it is done; curl and tar check nothing and do not wait
  for the disk, but in the row that says so.
Memory: VmHWM of the process plus that of its child that unpacks, written to a real disk.
Image: over HTTP onto a loop device with direct I/O, flushed at the end. dd reads the plain image from memory and
  verifies nothing. The agent leaves zeros out, because this disk makes them itself. The boot is in namespaces.
Cluster: against the same API server, programs of one build, nothing is pulled. Join: promenade with a
  token that it fetches over HTTPS, to kubelet.conf and the Node; kubeadm with the token at hand, then
  kubelet from its start to kubelet.conf. Bootstrap: promenade from the role until every object has
  been read back, without the second in which its servers end; kubeadm to the last of its objects, without
  the time of kubelet and of containers. Most of both is kube-apiserver's own start.
Upgrade: of the only control plane, with real systemd, containerd and kubelet in namespaces, and all images at hand.
  The API is away while a GET that needs etcd gets no answer in 1 s. promenade: systemd shuts down, the role is applied,
  systemd starts, `promenade settle` ends. A real machine adds its firmware, netboot and kernel to both figures; kubeadm
  needs no reboot. kubeadm: `upgrade apply` without its preflight, then the new kubelet.
  UPGRADE=minor measures from the minor and the etcd before the newest.
Blank disk to Ready, 5000 machines, mirrors and saved changes: see agent/doc/figures.md.
OS update: a VM without a cluster, from power-on through the netboot until sshd answers, one pair. The drain and kubelet's
  start are the same as for a reboot, and are left out. The other two rows are from namespaces; memory is sampled every 10 ms.
Boot: from the kernel's "Run /init as init process" to the first line of the new root's init, by the
  guest's kernel log, on one prepared Debian disk that no boot changes. Without KVM the guest's clock counts
  its instructions (icount, one CPU at a time): emulated time would be the emulator's and the host's load.
  promenade: modules of every device, DHCP, role over verified HTTPS, all checks and steps of that role
    (each finds its work done), events over HTTPS to the webhook, root and /var, links down, switch_root.
  SET=small: the same agent with fewer drivers. The row from the kernel's start includes unpacking the image.
  busybox: six modules and their needs by insmod, udhcpc, the role by wget over plain HTTP, root by
    findfs and /var, read-only, switch_root.
  Debian: its initrd as update-initramfs made it, root=LABEL=root; no network, no /var."""


def _limits(set_name):
    """Bytes of the set's limit, and whether firmware is left out of it."""
    sections = contents.parse(os.path.join(TOP, "initramfs", "contents"))
    items = [item for item in contents.select(sections, set_name) if item.verb == "limit"]
    tightest = [item for item in sections[set_name] if item.verb == "limit"] or items
    return (contents.size_bytes(tightest[0].words[0], tightest[0].where),
            "without-firmware" in tightest[0].words)


def _without_firmware(path):
    """Size of the archive without what is below /lib/firmware, compressed alike."""
    plain = subprocess.run(["zstd", "-dcq", "--long=27", path], check=True,
                           stdout=subprocess.PIPE).stdout
    kept = [entry for entry in newc.read(plain) if not entry.path.startswith("lib/firmware")]
    return len(mkinitramfs.compress(newc.archive(kept, 0)))


def size_rows(build):
    """The agent and the sets against their limits."""
    result = [rows.size("agent", os.path.getsize(os.path.join(build, "init")), AGENT_LIMIT)]
    for name, path in (("broadcom", os.path.join(build, "bench", "broadcom.cpio.zst")),
                       ("small", os.path.join(build, "bench", "small.cpio.zst")),
                       ("full", os.path.join(build, "initramfs.cpio.zst"))):
        limit, without = _limits(name)
        if without:
            result.append(rows.size(f"initramfs, set {name}, without firmware",
                                    _without_firmware(path), limit))
        else:
            result.append(rows.size(f"initramfs, set {name}", os.path.getsize(path), limit))
    return result


def role_row(build):
    """On a plain network: DHCP by dnsmasq, the role by nginx over HTTPS."""
    what = "power-on to accepted role, in namespaces"
    if os.geteuid():
        return rows.Row(what, "needs root")
    done = subprocess.run([os.path.join(TOP, "tests", "bench", "to_role.py"), os.path.join(build, "promenade")],
                          check=True, stdout=subprocess.PIPE)
    taken = [float(word) for word in done.stdout.split()]
    ratio = statistics.median(taken) / ROLE_LIMIT_S
    return rows.Row(what, rows.median_text(taken, "s"), f"{ROLE_LIMIT_S} s", f"{ratio:.2f}x", "1x", ratio <= 1)


def download_rows(site, options, parts):
    """What nginx serves, through the release's objects."""
    scratch = os.path.join(site.top, "download")
    os.makedirs(scratch, exist_ok=True)
    shutil.copy(os.path.join(site.authority, "ca.crt"), os.path.join(scratch, "ca.pem"))
    one = download.Downloads(site.servers,
                             os.path.join(options.build, "musl", "bench", "artifact_tool"), scratch)
    result = []
    if "download" in parts:
        result += [one.cni("HTTPS", options.pairs), one.cni("HTTP", options.pairs),
                   one.cni("HTTPS", options.pairs, alike=True),
                   one.cni_in_memory("HTTPS", options.pairs),
                   one.cni_in_memory("HTTP", options.pairs)]
    if "memory" in parts:
        result += [one.memory_of_file(), one.memory_of_archive()]
    return result


def boot_rows(site, options, say):
    """Four initramfs on one disk, and where the agent's time goes."""
    if site.accel == "tcg" and "PROMENADE_ACCEL" not in os.environ:
        site.accel = "icount"  # the host's load is in no figure then
    boots = boot.Boots(site, os.path.join(options.build, "musl", "bench", "newroot_init"),
                       os.path.join(options.build, "bench", "small.cpio.zst"), say)
    say(f"bench: first boot, which prepares the disk: {boots.prepare():.0f} ms")
    result = boots.measure(options.runs)
    return result, boots.profile_rows()


def options_of(arguments):
    """The command line."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=" ".join(PARTS))
    parser.add_argument("--build", default="build")
    parser.add_argument("--runs", type=int, default=3, help="boots of each initramfs")
    parser.add_argument("--pairs", type=int, default=5, help="downloads of each kind")
    options = parser.parse_args(arguments)
    unknown = set(options.parts) - set(PARTS)
    if unknown:
        parser.error(f"no part '{unknown.pop()}'; one of: {' '.join(PARTS)}")
    return options


def main(arguments=None):
    """Measures, prints, writes."""
    options = options_of(arguments)
    parts = options.parts or PARTS
    build = os.path.abspath(options.build)
    started = time.monotonic()
    result, profile = [], []
    if "size" in parts:
        result += size_rows(build)
    if "check" in parts:
        result += checks.check_rows(os.path.join(build, "promenade"),
                                    os.path.join(build, "bench", "check"))
    if "image" in parts and os.geteuid() != 0:
        print("bench: the rows of an OS image are left out: loop devices need root")
    elif "image" in parts:
        packed = os.path.join(build, "bench", "debian.raw.zst")
        rig.artifacts.os_image(rig.guest_disk("cloud=trixie", "image=yes"), packed)
        result += image_write.image_rows(build, packed, options.pairs)
    if "os" in parts and os.geteuid() != 0:
        print("bench: the rows of an OS update are left out: they need root")
    elif "os" in parts:
        result += os_slots.update_rows(options.pairs)
    for part, (program, *words) in PROGRAMS.items():
        if part in parts and os.geteuid() != 0:
            print(f"bench: the rows of '{part}' are left out: they need root")
        elif part in parts:
            result += pickle.loads(subprocess.check_output([os.path.join(TOP, "tests", "bench", program), *words, str(options.pairs)]))
    if "role" in parts:
        result.append(role_row(build))
    if "ports" in parts:
        result += switch_ports.port_rows(build)
    if "bmc" in parts:
        result += bmc_survey.measure(os.path.join(build, "promenade"))
    if "cluster" in parts:
        result += kubernetes.cluster_rows(options.pairs, print)
    if "upgrade" in parts:
        result += upgrade.upgrade_rows(min(options.pairs, UPGRADE_PAIRS))
    if set(parts) & ON_THE_RIG:
        with rig.Rig(os.path.join(build, "bench", "rig"),
                     os.path.join(build, "initramfs.cpio.zst")) as site:
            result += download_rows(site, options, parts)
            if "boot" in parts:
                found, profile = boot_rows(site, options, print)
                result += found
    text = rows.table(result) + "\n" + NOTES + "\n"
    if profile:
        text += "Where the agent's last boot spent its time:\n" + "\n".join(profile) + "\n"
    load = os.getloadavg()
    text += (f"{os.cpu_count()} CPUs of {platform.machine()}, load {load[0]:.1f} at the end, "
             f"{time.monotonic() - started:.0f} s\n")
    with open(os.path.join(build, "bench.txt"), "w", encoding="utf-8") as file:
        file.write(text)
    print(text, end="")
    return 0


if __name__ == "__main__":
    sys.exit(main())
