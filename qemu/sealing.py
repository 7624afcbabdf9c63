# SPDX-License-Identifier: MIT
"""A cluster's credentials on the provisioning server, as an operator puts them there: `promenade render` makes them,
`promenade seal` seals them to the machines that ask, and a person types the code that a control plane's console shows."""
import os
import pathlib
import shutil
import subprocess

from machine import CODE

AGENT = pathlib.Path(__file__).resolve().parent.parent / "build/promenade"


class Sealing:
    """Runs until end()."""

    def __init__(self, site, folder, document, machines):
        """Renders the document into folder and serves the roles; machines: name -> system UUID."""
        shutil.rmtree(folder, ignore_errors=True)
        folder.parent.mkdir(parents=True, exist_ok=True)
        source = folder.with_suffix(".yaml")
        source.write_text(document)
        done = subprocess.run([AGENT, "render", "--cluster", source, "--out", folder], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        if done.returncode:
            raise SystemExit(f"promenade render: {done.stdout}")
        served = pathlib.Path(site.provision_root)
        for name in ("roles", "credentials"):
            shutil.rmtree(served / name, ignore_errors=True)
        (served / "roles").mkdir()
        for name, uuid in machines.items():
            shutil.copy(folder / "roles" / f"{name}.yaml", served / "roles" / f"{uuid}.yaml")
        log = os.path.join(site.servers.run_dir, "access.log")
        self.process = subprocess.Popen([AGENT, "seal", "--follow", log, "--from", folder, "--out", served / "credentials"],
                                        stdin=subprocess.PIPE, text=True)

    def hear(self, line):
        """Types the code that a line of the control plane's console shows."""
        code = CODE.search(line)
        if code:
            self.process.stdin.write(code.group(1) + "\n")
            self.process.stdin.flush()

    def end(self):
        """Nobody is released any more."""
        self.process.terminate()
        self.process.wait()
