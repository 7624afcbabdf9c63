# SPDX-License-Identifier: MIT
"""The demo's site: the folder that `promenade serve --write` makes of build/qemu/demo.yaml, with nginx on its
nginx.conf. QEMU's user network takes the place of dnsmasq, so that nothing needs root."""
import json
import os
import pathlib
import shutil
import subprocess
import textwrap

import artifacts
import machine
import rig
import servers
from testrig import nginx

AGENT = os.path.join(rig.REPOSITORY, "build", "promenade")
DOCUMENT = """# Without 'version' the machine is prepared, and joins no cluster.
serve:
  address: {address}  # this host's loopback, as QEMU's machines see it
  listen: 127.0.0.1
{settings}machines:
  -
{keys}"""


def os_image(*variant):
    """The guest of that variant as a file for serve.image."""
    return os.path.join(rig.guest_disk(*variant, "image=yes"), "disk.raw")


def prepare_folder(folder):
    """What an operator may put into the folder: words for the policy, and Debian 13's iPXE on any host."""
    (folder / "policy").mkdir(parents=True, exist_ok=True)
    (folder / "policy/policy.conf").write_text(rig.OS_CMDLINE)
    for name, path in (("snponly.efi", efi := artifacts.ipxe_efi()),
                       ("undionly.kpxe", os.path.join(os.path.dirname(efi), "undionly.kpxe"))):
        artifacts.link(os.path.realpath(path), folder / "loaders" / name)


class Served(rig.Site):
    """The folder stays from run to run, as an operator's does."""

    def __init__(self, top=None, initramfs=None, say=print):
        super().__init__(top, initramfs, say, "demo/artifacts", "demo/serve/tftp")
        self.folder = pathlib.Path(self.top, "demo")
        self.ports = servers.choose_ports(self.folder, ("httpPort", "httpsPort"))
        self.plain_url = f"http://{machine.HOST_ADDRESS}:{self.ports['httpPort']}"
        self.arguments, self.nginx = "", None

    def __enter__(self):
        prepare_folder(self.folder)
        self._make_artifacts()
        (self.folder / "serve/machines.jsonl").unlink(missing_ok=True)
        self.set_netboot(True)
        return self

    def __exit__(self, *_):
        self._stop()

    def _stop(self):
        if self.nginx:
            self.nginx.terminate()
            self.nginx.wait(60)

    def set_arguments(self, arguments):
        """More words for the kernel, from the next write() on."""
        self.arguments = arguments

    def set_netboot(self, is_on):
        """Off, the machine has a script of its own that starts its disk (troubleshooting.md)."""
        script = self.folder / f"serve/www/host/{machine.DEFAULT_MAC.replace(':', '-')}.ipxe"
        if is_on:
            script.unlink(missing_ok=True)
        else:
            shutil.copy(self.folder / "serve/www/local.ipxe", script)

    def write(self, keys, **more):
        """Serves a document with one machine that has these keys; more: further keys of its section serve."""
        settings = {**self.ports, "cmdline": f"{rig.ARGUMENTS} {self.arguments}".rstrip(), **more,
                    "kernel": os.path.abspath(self.images.kernel), "initramfs": os.path.abspath(self.images.initramfs)}
        document = self.folder.with_suffix(".yaml")
        document.write_text(DOCUMENT.format(
            address=machine.HOST_ADDRESS, keys=textwrap.indent(keys, "    "),
            settings="".join(f"  {key}: {json.dumps(value)}\n" for key, value in settings.items())))
        print(f"promenade serve --write {os.path.relpath(document)}", flush=True)
        if subprocess.run([AGENT, "serve", "--write", document], stdin=subprocess.DEVNULL, check=False).returncode:
            raise SystemExit(1)
        self.nginx = self.nginx or nginx.run(self.folder / "serve")

    def serve_role(self, modules=False, pivot="switch-root", **words):
        """As that of the rig. All artifacts come over plain HTTP here."""
        self.write(self.fill("role.yaml.in", URL=self.plain_url, OS=self.os_lines(modules, pivot), **words))

    def stop_roles(self):
        """Nothing answers on the port for roles and events any more: that server is the last one in its file."""
        self._stop()
        site = self.folder / "serve/nginx-site.conf"
        site.write_text(site.read_text().rpartition("\nserver {")[0])
        self.nginx = nginx.run(self.folder / "serve")

    def events(self):
        """What the machines have reported."""
        with open(self.folder / "serve/machines.jsonl", encoding="utf-8") as log:
            return [json.loads(request["event"]) for request in map(json.loads, log) if request["event"]]
