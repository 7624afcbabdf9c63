# SPDX-License-Identifier: MIT
"""Waiting for a rig's cluster."""
import contextlib
import re
import time
from pathlib import Path
from typing import Any

from vms import RigError, downloads
from vms.state import Rig

KVM_SECONDS = 900
EMULATION_FACTOR = 8
POLL_SECONDS, DNS_SECONDS, REPEAT_SECONDS = 1, 5, 15
# Of the boot server's lines, those about its own work. The VMs' states come from its page.
SHOWN = re.compile(r"fetching |converting |  \d+ of \d+ files|warning: |error: |add-ons: ")
NOT_SHOWN = re.compile(r"no DHCP server|nobody can be asked|nobody can log in|run as nobody|machines that need ")


def cache_downloads(rig: Rig) -> None:
    """A rehearsal's files may come from private mirrors."""
    config = rig.load()
    if not config.settings["like"]:
        downloads.share(rig.site / "artifacts", Path(config.cache))


class Progress:
    def __init__(self, rig: Rig) -> None:
        self.rig, self.began, self.log = rig, time.monotonic(), rig.logs / "serve.log"
        self.offset = self.log.stat().st_size if self.log.exists() else 0
        self.shown: dict[str, tuple[str, str, float]] = {}

    def say(self, text: str) -> None:
        seconds = int(time.monotonic() - self.began)
        print(f"{seconds // 60:3}:{seconds % 60:02}  {text}", flush=True)

    def show(self, subject: str, state: str, text: str) -> None:
        """A new state is shown at once, and new details now and then."""
        last_state, last_text, when = self.shown.get(subject, ("", "", 0.0))
        if state != last_state or (text != last_text and (not last_text or time.monotonic() > when + REPEAT_SECONDS)):
            self.shown[subject] = state, text, time.monotonic()
            self.say(f"{subject}: {state}{': ' if text else ''}{text}")

    def show_serve(self) -> None:
        with contextlib.suppress(FileNotFoundError), open(self.log, "rb") as log:
            log.seek(self.offset)
            for line in (line for line in log if line.endswith(b"\n")):
                self.offset += len(line)
                text = line.decode(errors="replace").rstrip()
                if SHOWN.match(text) and not NOT_SHOWN.search(text):
                    self.say(text.strip())

    def find_lack(self, vms: list[dict[str, Any]]) -> str:
        """A VM that the user has switched off, unplugged or removed from the cluster file is not waited for."""
        for vm in vms:
            if vm["state"] == "held" and vm["code"].startswith("E_"):
                raise RigError(f"{vm['name']} cannot go on: {vm['text']}")
            # The boot server also calls a Node held that is merely slow, as on an emulated CPU.
            self.show(vm["name"], vm["state"].replace("held", "waiting"), vm["text"] if vm["state"] != "ready" else "")
        late = [vm for vm in vms if vm["state"] not in ("ready", "off", "unlisted") and vm["cable"] == "on"]
        if late:
            return "; ".join(f"{vm['name']} is not Ready ({vm['text'] or vm['state']})" for vm in late)
        if fault := str(self.rig.ask("probe")):
            self.show("cluster", "waiting", fault)
            time.sleep(DNS_SECONDS)
        return fault

    def wait(self, timeout: int | None) -> None:
        """Returns when the Nodes are Ready and DNS answers."""
        rig = self.rig
        limit = timeout or KVM_SECONDS * (1 if rig.load().accel == "kvm" else EMULATION_FACTOR)
        try:
            while True:
                status = rig.ask("status")
                self.show_serve()
                cache_downloads(rig)
                if status["faults"]:
                    raise RigError(status["faults"][0])
                if not (lack := self.find_lack(status["vms"])):
                    return
                if time.monotonic() > self.began + limit:
                    raise RigError(f"timed out after {limit} s: {lack}", 3)
                time.sleep(POLL_SECONDS)
        except RigError as error:
            if not rig.exists():
                raise RigError(f"the rig '{rig.name}' has been removed") from error
            raise RigError(f"{error}\nThe logs are in {rig.logs}. '{rig.command('up')}' goes on, and '{rig.command('down')}' removes the rig.",
                           error.status) from error
