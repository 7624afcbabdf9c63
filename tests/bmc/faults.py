# SPDX-License-Identifier: MIT
"""Fails each request of each BMC command in turn. The commands run on groups, with one machine for each request and fault."""
import itertools
import json
import re
import uuid

from stage import PATIENCE_S, TOP, WORK, pair, sh, write
from testrig import bmc, commands

PROGRAM = TOP / "build/host/fault/bmc_control"
NUMBERS = itertools.count(1)
# Each machine of a group has its own process. With more of them, a busy host would add timeouts to the intended faults.
GROUP_SIZE = 24
# The command, whether the machine is running before it, and the machine's history after a success.
COMMANDS = [("status", True, []), ("trust", True, []), ("retry", True, []), ("on", True, []), ("on", False, ["Hdd"]),
            ("off", True, ["shutdown"]), ("off --force", True, ["cut"]),
            ("netboot", False, ["Pxe"]), ("netboot", True, ["shutdown", "Pxe"]), ("netboot --force", True, ["cut", "Pxe"])]


class Lab:
    def __init__(self, scheme):
        self.scheme, self.boards = scheme, {}
        (bmc.start_redfish if scheme == "https" else bmc.install_fake_ipmitool)(WORK, self.boards)
        (WORK / "bmc.secrets").touch(0o600)
        (WORK / "bmc.secrets").write_text(f"* {bmc.USER} {bmc.PASSWORD}\n")

    def add(self, is_on=True, fault=None, entry=(), **more):
        number = next(NUMBERS)
        host = f"127.9.{number >> 8}.{number & 255}"
        board = self.boards[host] = bmc.Board(str(uuid.UUID(int=0x7a11c0de_5eed_4b1d_9a77 << 48 | number)), is_on=is_on, **more)
        board.name, board.fault, board.shutdown_reads = f"m{number}", fault, 2
        board.entry = {"name": board.name, "groups": ["all"], "bmc": {"url": f"{self.scheme}://{host}"}, **dict(entry)}
        return board

    def run(self, command, *boards, site=None):
        """Each board gets its line of the output as `said`."""
        path = WORK / f"{site or boards[0].name}.yaml"
        write(pair()[0], *boards, path=path, groups={"all": {}})
        action, *options = command.split()
        said = commands.output(PROGRAM, path, action, "all", *options, status=None, timeout=10 * PATIENCE_S)
        for board in boards:
            line = re.search(f"(?m)^{board.name} +((on|off) .*|BMC-[A-Z-]+: .+)", said)
            assert line, f"{command}, {board.fault}: no result for {board.name} in:\n{said}"
            board.said, board.has_failed = line[1], line[1].startswith("BMC-")
            board.finish_shutdown()
            board.story = f"{command}, {board.fault}: {board.history}, on: {board.is_on}, {board.said}"

    def sweep(self, command, is_on, history, kinds, lasts=False, **more):
        self.run(command, sound := self.add(is_on, **more))
        assert sound.history == history and not sound.has_failed, sound.story
        boards = [self.add(is_on, bmc.Fault(kind, at, lasts), **more) for kind in kinds for at in range(sound.request_count)]
        for start in range(0, len(boards), GROUP_SIZE):
            self.run(command, *boards[start:start + GROUP_SIZE])
        for board in boards:
            assert board.fault.has_struck and (board.has_failed or board.history == history or board.fault.kind == "ignored"), board.story
            assert "cut" not in board.history or "--force" in command, board.story
        return boards


def fail_one_request(scheme):
    lab = Lab(scheme)
    for command, is_on, history in COMMANDS:
        # The other commands share these requests with `netboot`.
        kinds = bmc.FAULTS if command == "netboot" and is_on else ("refused", "error", "unauthorized", "lost")
        for board in lab.sweep(command, is_on, history, kinds):
            assert board.is_on or not is_on or command.startswith("off"), board.story
            assert not board.has_failed or board.fault.kind != "unauthorized" or not board.fault.follows_login, board.story


def fail_all_later_requests(scheme):
    lab = Lab(scheme)
    for board in lab.sweep("netboot", True, ["shutdown", "Pxe"], ("refused", "error", "unauthorized", "dropped"), lasts=True):
        assert board.is_on or f"needs 'promenade bmc FILE on {board.name}'" in board.said, board.story
        assert board.requests.count("refused") <= 1 + board.fault.follows_login, board.story


def check_quirks(scheme):
    """A BMC that cannot do a step of `netboot`."""
    lab = Lab(scheme)
    expected = {"forgets": ([], "was not shut down: .*has not accepted"),
                "selects-only-when-on": (["shutdown", "Hdd"], "powered on again"),
                "ignores-shutdown": ([], "may still shut down"),
                "refuses-on": (["shutdown"], "was shut down, and needs 'promenade bmc FILE on m")}
    if scheme == "https":
        expected |= {"settings-only": ([], "was not shut down"), "button-only": ([], "was not shut down"), "lacks-on": ([], "neither On"),
                     "force-on": (["shutdown", "Pxe"], "^on"), "one-selection": (["shutdown", "Pxe"], "^on"),
                     "hides-actions": (["shutdown", "Pxe"], "^on"), "forbids-on-at-first": (["shutdown", "Pxe"], "^on")}
    expected["shutdown-clears"] = (["shutdown", "Pxe"], "^on")
    boards = [lab.add(quirk=quirk) for quirk in expected]
    lab.run("netboot", *boards)
    for board in boards:
        history, text = expected[board.quirk]
        assert board.history == history and re.search(text, board.said), f"{board.quirk}: {board.story}"


def check_other_machine(scheme):
    """No fault lets a command pass without the comparison."""
    lab = Lab(scheme)
    boards = [lab.add(fault=bmc.Fault(kind, at), entry={"match": {"uuid": str(uuid.UUID(int=0x1234abcd << 96 | next(NUMBERS)))}})
              for kind in bmc.FAULTS for at in range(5 if scheme == "https" else 2)]
    lab.run("netboot --force", *boards)
    for board in boards:
        assert board.has_failed and not board.history and board.device == "None", board.story


def check_changed_password(scheme):
    lab = Lab(scheme)
    lab.run("status", board := lab.add())
    # A record of an earlier release has no accepted logins.
    (record,) = (WORK / board.name / "bmc").glob("127.*.json")
    record.write_text(json.dumps({key: value for key, value in json.loads(record.read_text()).items() if key != "accepted"}))
    lab.run("status", board)
    for _ in range(3):
        board.fault = bmc.Fault("unauthorized", board.request_count)
        lab.run("status", board)
        assert board.fault.has_struck and not board.has_failed, board.story
    board.fault, board.requests = bmc.Fault("unauthorized", board.request_count, lasts=True), []
    for command, refusals in (("status", 2), ("netboot", 2), ("trust", 2), ("retry", 3), ("status", 3)):
        lab.run(command, board)
        assert board.requests == ["refused"] * refusals and "BMC-LOGIN" in board.said, f"{board.requests}, {board.story}"


def case_reset_types_that_depend_on_the_state():
    lab = Lab("https")
    board = lab.add(quirk="lists-by-state")
    for command in ("netboot", "off", "netboot", "netboot"):
        lab.run(command, board)
        assert board.history or "run 'off' first" in board.said, board.story
    assert board.history == ["shutdown", "Pxe"] * 2, board.story


def case_the_boot_server_does_not_shut_itself_down():
    lab = Lab("https")
    own, other = lab.add(), lab.add()
    sh(f"mount -t tmpfs none /sys/class; mkdir -p /sys/class/dmi/id; echo {own.uuid} >/sys/class/dmi/id/product_uuid")
    lab.run("netboot", own, other)
    assert not own.history and "belongs to this host" in own.said and other.history == ["shutdown", "Pxe"], (own.story, other.story)


def add_by_mac(lab, macs, **more):
    """A machine that has never booted. "OWN" stands for its own address."""
    board = lab.add(**more)
    own = "b0:7b:25:" + (0xabc000 + int(board.name[1:])).to_bytes(3, "big").hex(":")
    board.macs, board.entry["match"] = macs and [mac.replace("OWN", own.upper().replace(":", "-")) for mac in macs], {"mac": own}
    return board


def case_a_machine_that_is_known_only_by_its_mac():
    lab, unknown = Lab("https"), "b0:7b:25:00:00:01"
    listed, unused = add_by_mac(lab, [unknown, "OWN"]), add_by_mac(lab, ["00:00:00:00:00:00", "Not Available"])
    unlisted, off = add_by_mac(lab, None, EthernetInterfaces=bmc.link("/redfish/v1/Missing")), add_by_mac(lab, [unknown], is_on=False)
    doubtful, neighbor = add_by_mac(lab, [unknown]), add_by_mac(lab, [off.entry["match"]["mac"]], is_on=False)
    lab.run("netboot", listed, unused, unlisted, off, doubtful, neighbor)
    assert all(board.history[-1:] == ["Pxe"] for board in (listed, unused, unlisted, off)), [board.story for board in lab.boards.values()]
    assert not doubtful.history and f"lists the MAC address {unknown}, and not" in doubtful.said, doubtful.story
    assert not neighbor.history and f"lists the MAC address of {off.name}" in neighbor.said, neighbor.story
    for command in ("trust", "netboot"):
        lab.run(command, doubtful, site=listed.name)
    assert doubtful.history == ["shutdown", "Pxe"], doubtful.story
    boards = [add_by_mac(lab, [unknown], fault=bmc.Fault(kind, at)) for kind in bmc.FAULTS for at in range(4, 8)]
    lab.run("off", *boards)
    assert all(board.fault.has_struck and board.has_failed and not board.history for board in boards), [board.story for board in boards]


def case_a_list_of_interfaces_that_cannot_be_read():
    """It prevents a shutdown until `trust`, and nothing else."""
    lab = Lab("https")
    boards = [add_by_mac(lab, ["OWN"], is_on=False, quirk=f"nics-{status}") for status in (400, 403, 500)]
    for command, history in (("on", []), ("off", []), ("off", []), ("trust", []), ("off", ["shutdown"])):
        lab.run(command, *boards)
        for board in boards:
            assert board.history == ["Hdd", *history] and board.has_failed == (command == "off" and not history), board.story


def case_guid_byte_orders():
    lab = Lab("ipmi")
    orders = (lambda own: own.bytes_le, lambda own: own.bytes, lambda own: own.bytes[::-1], lambda own: own.bytes_le[::-1])
    boards = [lab.add() for _ in orders]
    for board, order in zip(boards, orders, strict=True):
        board.guid, board.entry["match"] = order(uuid.UUID(board.uuid)), {"uuid": board.uuid}
    lab.run("off", *boards)
    assert all(board.history == ["shutdown"] for board in boards), [board.story for board in boards]


def case_a_console_survives_a_stray_refusal():
    lab = Lab("ipmi")
    lab.run("status", board := lab.add())
    words = (PROGRAM, WORK / f"{board.name}.yaml", "console", board.name)
    commands.run(*words)
    for lasts, status, refusals in ((False, 0, 1), (True, 1, 2)):
        # The survey has two requests.
        board.fault, board.requests = bmc.Fault("unauthorized", board.request_count + 2, lasts), []
        commands.run(*words, status=status)
        assert board.requests.count("refused") == refusals, board.requests
    board.fault = None
    assert "BMC-LOGIN" in commands.run(*words, status=1)


CASES = {f"{check.__name__}_{name}": lambda check=check, scheme=scheme: check(scheme)
         for check in (fail_one_request, fail_all_later_requests, check_quirks, check_other_machine, check_changed_password)
         for name, scheme in (("redfish", "https"), ("ipmi", "ipmi"))}
CASES |= {name[5:]: case for name, case in globals().items() if name.startswith("case_")}
