#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade serve` from outside, with the real nginx, dnsmasq, skopeo, registry and Chromium. Each case has a network, mounts
and processes of its own, which end with it. Needs root.

usage: run.py [PART OF A NAME]...   PROMENADE=FILE names another program than the build with ASan."""
import adoption
import architecture
import artifacts
import background
import bootstrap
import charts
import cloud
import configuration
import downloads
import every_key
import expiry
import flags
import folder
import following
import large
import machines
import page
import policy_files
import process
import pruning
import releases
import runner
import safekeeping
import terminal
import wrong_site

CASES = {f"{module.__name__}.{name.removeprefix('case_')}": function
         for module in (adoption, architecture, artifacts, background, bootstrap, charts, cloud, configuration, downloads, every_key,
                        expiry, flags, folder, following, large, machines, page, policy_files, process, pruning, releases, safekeeping,
                        terminal, wrong_site)
         for name, function in vars(module).items() if name.startswith("case_")}


if __name__ == "__main__":
    runner.main(CASES)
