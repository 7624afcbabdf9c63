#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A VM that is off, has a used disk and boots only from it becomes a Ready control plane, with nothing typed. Its BMC is on the
second serial port, which the firmware does not announce. sushy-tools has no console, so ipmi_sim provides that for Redfish too."""
import argparse
import re
import socket
import sys
import threading

import quickstart
from quickstart import laptop, machine
from testrig import TOP, bmc, tally, wait

ADDRESS = "127.0.9.1"


def connect_serial_port(board):
    listener = socket.create_server(("127.0.0.1", 0))

    def forward():
        while True:
            with listener.accept()[0] as port:
                while data := port.recv(4096):
                    board.write(data)
    threading.Thread(target=forward, daemon=True).start()
    return ["-serial", f"tcp:127.0.0.1:{listener.getsockname()[1]}"]


def follow(options, inputs, work):
    logs, board = laptop.reset(TOP / f"build/qemu/bmc-{options.protocol}"), bmc.Board(machine.DEFAULT_UUID)
    laptop.start_network(logs)
    bmc.start_ipmi(work, board, ADDRESS)
    sushy = bmc.Sushy(work, board.uuid, ADDRESS) if options.protocol == "redfish" else None
    hardware = {**quickstart.used_server(inputs, work), "extra": [*connect_serial_port(board), "-boot", "order=c,strict=on"]}

    def boot():
        if sushy:
            board.device = sushy.state()[1]
            sushy.use_device()
            board.boot()
        return laptop.Server(logs, print, sets_boot_order=board.history[-1] == "Pxe", **hardware)

    host = laptop.Laptop(inputs["tree"], work, print)
    host.type("sudo apt install -y --no-install-recommends ipmitool")
    quickstart.set_up(options, inputs, host, work)
    host.run("sh -c 'umask 077; cat >bmc.secrets'", input=f"* {bmc.USER} {bmc.PASSWORD}\n")
    host.edit("^endpoint: .*\nresolveEndpoint: true", "")
    keys = f'url: "https://{ADDRESS}"' if sushy else f'url: "ipmi://{ADDRESS}", firmware: bios'
    host.edit(r"^machines: \[\]", f"machines: [{{name: node-01, bmc: {{{keys}, eraseOnce: true}}}}]")
    terminal = host.serve(quickstart.SET_UP[-1])
    wait.until("the machine is powered on", lambda: sushy.state()[0] if sushy else board.is_on, 900, pause=1)
    with boot():
        terminal.says("approves ERASING.*ext4", 900)
        terminal.says("sealed to the key that its console shows", 900)
        terminal.says("The cluster is up")
        tally.add("the node is Ready", not re.search("node-01 +Ready +control-plane", host.type(quickstart.GET_NODES)) and "it is not")
        tally.add("the approval is used up", "destroy" in (host.home / "lab/roles/node-01.yaml").read_text() and "the role still has it")
    if not sushy:
        board.boot()
    with boot() as console:
        tally.call("the next boot comes from the network too", console.says, "step=pivot state=switch", 900)
        tally.add("nothing else was switched or installed", (board.history != ["Pxe"] * 2 or "step=install state=begin" in console.text) and str(board.history))


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("protocol", choices=("ipmi", "redfish"))
    sys.exit(quickstart.main(parser, follow))
