# SPDX-License-Identifier: MIT
"""How long `promenade serve` takes from its start until it serves a role for each machine that only a BMC names."""
import json
import pathlib
import tempfile
import time

import rows
from testrig import bmc, commands, wait


def survey(agent, count):
    """Each BMC takes a second for each answer. A tenth as many never answer, and come first."""
    with tempfile.TemporaryDirectory() as folder:
        work = pathlib.Path(folder)
        boards = {f"127.9.{i >> 8}.{i & 255}": bmc.Board(f"4c4c4544-0042-3510-8052-{i:012x}", "slow" if i >= count // 10 else "hangs")
                  for i in range(count + count // 10)}
        server = bmc.start_redfish(work, boards, 0)
        (work / "bmc.secrets").write_text(f"* {bmc.USER} {bmc.PASSWORD}\n")
        (work / "bmc.secrets").chmod(0o600)
        (work / "lab.yaml").write_text(json.dumps({"serve": {"address": "127.0.0.1"}, "machines": [
            {"name": f"n{i}", "bmc": {"url": f"https://{host}:{server.port}"}} for i, host in enumerate(boards)]}))
        began, process = time.monotonic(), commands.start(agent, "serve", "--watch", work / "lab.yaml", log=work / "log")
        wait.until(lambda: commands.tail(work / "log"), lambda: len(list(work.glob("lab/serve/https/roles/uuid/4c4c*.yaml"))) == count, 300, pause=0.2)
        seconds = time.monotonic() - began
        commands.kill(process)
        server.close()
        return seconds


def measure(agent):
    return [rows.paired("survey of 500 BMCs: of one", [survey(agent, 500)], [survey(agent, 1)], "s", digits=1)]
