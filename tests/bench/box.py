#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""From a blank disk to a Ready control plane with CoreDNS, and to a Ready worker: by Promenade, and by dd and kubeadm. Needs root.

usage: box.py PAIRS   Writes the pickled rows to standard output, the stages to build/box-to-ready.svg, and logs to build/bench/box."""
import pathlib
import pickle
import statistics
import sys
import tempfile

import box_picture
import rows
from testrig import TOP, namespace

sys.path.append(str(TOP / "tests/cluster"))
import box_cluster  # noqa: E402
import boxes  # noqa: E402

AIM = 0.5
MACHINES = {"control plane": "cp", "worker": "worker-1"}


def measure_pair(site):
    with box_cluster.blank_boxes(site, *MACHINES.values()) as ours:
        box_cluster.by_promenade(site, ours)
        network = box_cluster.read_pod_network(ours[0])
    site.keep_logs(TOP / "build/bench/box/promenade")
    with box_cluster.blank_boxes(site, *MACHINES.values()) as theirs:
        box_cluster.by_kubeadm(site, theirs, network)
    print("bench: box,", *(f"{total(box):.1f} s" for box in (*ours, *theirs)), file=sys.stderr)
    return ours, theirs


def total(box):
    return max(box.stages.values())


def durations(runs):
    """The median seconds of each stage."""
    def length(box, stage):
        return box.stages[stage] - max((end for end in box.stages.values() if end < box.stages[stage]), default=0)
    return {stage: statistics.median(length(box, stage) for box in runs) for stage in runs[0].stages}


def measure(site, count):
    pairs, result, bars = [measure_pair(site) for _ in range(count)], [], {}
    for index, what in enumerate(MACHINES):
        ours, theirs = ([pair[side][index] for pair in pairs] for side in (0, 1))
        own, usual = durations(ours), durations(theirs)
        bars.update({f"{what}: Promenade": own, f"{what}: dd and kubeadm": usual})
        result += [rows.paired(f"blank disk to a Ready {what}", list(map(total, ours)), list(map(total, theirs)), "s", AIM),
                   *(rows.Row(f"  {stage}", f"{seconds:.1f} s", f"{usual[stage]:.1f} s" if stage in usual else "") for stage, seconds in own.items()),
                   rows.Row("  firmware boots, which take no time here", str(ours[0].firmware_boots), str(theirs[0].firmware_boots))]
    (TOP / "build/box-to-ready.svg").write_text(box_picture.draw(bars))
    return result


def main():
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory(prefix="box-", dir="/var/tmp") as work:
        site = boxes.Site(pathlib.Path(work))
        try:
            sys.stdout.buffer.write(pickle.dumps(measure(site, int(sys.argv[1]))))
        finally:
            site.stop()
            site.keep_logs(TOP / "build/bench/box/last")


if __name__ == "__main__":
    main()
