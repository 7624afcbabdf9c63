# SPDX-License-Identifier: MIT
"""A machine's power, boot device and serial port, behind a BMC: OpenIPMI's ipmi_sim, sushy-tools, Dropbear, or a Redfish
service with the faults that real ones are reported to have."""
import base64
import contextlib
import dataclasses
import json
import os
import pathlib
import socket
import socketserver
import ssl
import threading
import time
import urllib.request
import uuid

from . import TOP, commands, wait, web, x509

USER, PASSWORD = "admin", "pa_ss:#w$rd-0815"
BASIC = "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
SYSTEMS = "/redfish/v1/Systems"
SYSTEM = f"{SYSTEMS}/Host.1"
TARGET, ENABLED, MODE = (f"BootSourceOverride{end}" for end in ("Target", "Enabled", "Mode"))
# With "lost" and "late-error" the request takes effect. With "ignored" a change is confirmed, and takes none.
FAULTS = ("refused", "forbidden", "busy", "error", "unauthorized", "dropped", "lost", "late-error", "ignored")
RESET_TYPES = {"button-only": ["On", "ForceOff", "PushPowerButton"], "lacks-on": ["GracefulShutdown", "ForceOff"],
               "force-on": ["ForceOn", "GracefulShutdown"]}


@dataclasses.dataclass
class Fault:
    """Strikes the request with the number `at`, and all later ones if it lasts."""
    kind: str
    at: int
    lasts: bool = False
    has_struck: bool = False
    follows_login: bool = False


class Board:
    """Boots from its disk unless another device is selected for one boot. `history` has each boot's device, and each power-off."""

    def __init__(self, system_uuid, quirk="", is_on=False, **system):
        self.uuid, self.quirk, self.is_on, self.system = system_uuid, quirk, is_on, system
        self.device, self.mode, self.history, self.requests, self.readers = "None", "UEFI", [], [], []
        self.fault, self.request_count, self.has_login, self.guid = None, 0, False, None
        self.macs = None  # without a list of interfaces
        self.shutdown_reads, self.reads_left, self.refusal_gate, self.switched_off = 0, None, None, 0

    def take_request(self):
        """The kind of this request's fault, or ""."""
        fault, number = self.fault, self.request_count
        self.request_count += 1
        if not fault or number < fault.at or (number > fault.at and not fault.lasts):
            return ""
        if number == fault.at:
            fault.has_struck, fault.follows_login = True, self.has_login
        return fault.kind

    def read_power(self):
        """A shutdown takes `shutdown_reads` readings."""
        if self.reads_left is not None:
            self.reads_left -= 1
            if self.reads_left <= 0:
                self.finish_shutdown()
        return self.is_on

    def finish_shutdown(self):
        if self.reads_left is not None:
            self.power_off("shutdown")

    def switch(self, how):
        """`how` is "on", "shutdown" or "cut". Returns whether the BMC accepts that now."""
        if self.is_on == (how == "on") or (how == "on" and self.quirk == "refuses-on"):
            return False
        if how == "on":
            self.boot()
        elif how == "cut" or not self.shutdown_reads:
            self.power_off(how)
        elif self.reads_left is None and self.quirk != "ignores-shutdown":
            self.reads_left = self.shutdown_reads
        return True

    def select(self, device):
        """Returns whether the BMC accepts the selection."""
        if (self.quirk == "selects-only-when-on" and not self.is_on) or (self.quirk == "one-selection" and self.device != "None"):
            return False
        if self.quirk != "forgets":
            self.device = device
        return True

    def boot(self):
        self.history.append("Hdd" if self.device == "None" else self.device)
        self.is_on, self.device = True, "None"

    def power_off(self, how):
        self.history.append(how)
        self.is_on, self.reads_left, self.switched_off = False, None, time.monotonic()
        if self.quirk in ("shutdown-clears", "selects-only-when-on"):
            self.device = "None"

    def open_serial_port(self):
        listener = socket.create_server(("127.0.0.1", 0))

        def accept():
            while True:
                self.readers.append(listener.accept()[0])
        threading.Thread(target=accept, daemon=True).start()
        return listener.getsockname()[1]

    def write(self, data):
        for reader in self.readers:
            with contextlib.suppress(OSError):
                reader.send(data, socket.MSG_DONTWAIT)


def link(path):
    return {"@odata.id": path}


class Redfish(web.Handler):
    """The server's `boards` are by host."""
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def resources(self, board):
        is_on = board.read_power()
        boot = {TARGET: board.device, ENABLED: "Disabled" if board.device == "None" else "Once", MODE: board.mode}
        reset = {"target": f"{SYSTEM}/Go", **({"ResetType@Redfish.AllowableValues": RESET_TYPES[board.quirk]} if board.quirk in RESET_TYPES else {})}
        system = {"Boot": boot, "UUID": board.uuid.upper(), "PowerState": "On" if is_on else "Off", "Oem": {"counter": 2**70},
                  "Actions": {"#ComputerSystem.Reset": reset}, "@Redfish.Settings": {"SettingsObject": link(f"{SYSTEM}/Next")},
                  **board.system}
        if board.quirk == "lists-by-state":
            reset["ResetType@Redfish.AllowableValues"] = ["GracefulShutdown"] if is_on else ["On"]
        if board.quirk == "hides-actions" and not is_on:
            del system["Actions"]
        members = {"gpu-board": [f"{SYSTEMS}/GPUs", SYSTEM], "two-systems": [SYSTEM, f"{SYSTEMS}/Host.2"], "foreign-link": ["@127.0.0.1:1/redfish/"]}
        page = {"Members": [link(path) for path in members.get(board.quirk, [SYSTEM])]}
        before = {"Members@odata.nextLink": f"{SYSTEMS}?page=2"}
        interfaces = {f"{SYSTEM}/NICs/{number}": {"PermanentMACAddress": None, "MACAddress": mac} for number, mac in enumerate(board.macs or ())}
        if board.macs is not None:
            system["EthernetInterfaces"] = link(f"{SYSTEM}/NICs")
            interfaces[f"{SYSTEM}/NICs?page=2"] = {"Members": [link(path) for path in interfaces]}
            interfaces[f"{SYSTEM}/NICs"] = {"Members": [link(f"{SYSTEM}/NICs/gone")], "Members@odata.nextLink": f"{SYSTEM}/NICs?page=2"}
        return {**interfaces, "/redfish/v1/": {"Systems": link(SYSTEMS)}, SYSTEMS: before if "pages" in board.quirk else page,
                f"{SYSTEMS}?page=2": before if board.quirk == "endless-pages" else page, f"{SYSTEMS}/GPUs": {"Boot": None},
                SYSTEM: system, f"{SYSTEMS}/Host.2": {**system, "UUID": board.uuid[:-4] + "beef"}, f"{SYSTEM}/Next": {"Boot": boot}}

    def select(self, board, boot):
        tag = self.headers["If-Match"]
        if tag != {"etag": 'W/"a"', "etag-strong": '"a"', "etag-any": "*", "etag-none": None}.get(board.quirk, tag):
            return 412 if tag else 428, "PreconditionFailed"
        if board.quirk == "settings-only" and not self.path.endswith("Next"):
            return 400, "OperationSupportedInFutureStateURI"
        if self.path.endswith("Next") != (board.quirk == "settings-object") or (MODE in boot and board.quirk == "mode-refused"):
            return 400, "PropertyNotWritable"
        if boot[ENABLED] != "Once":
            return 400, "PropertyValueNotInList"
        if board.quirk == "in-post" and board.is_on:
            return 400, "UnableToModifyDuringSystemPOST"
        if board.quirk == "error-in-200":
            return 200, "InternalError"
        if not board.select(boot[TARGET]):
            return 400, "GeneralError"
        board.mode = boot.get(MODE, "Legacy" if board.quirk == "mode-needed" else board.mode)
        return 200, {}

    def reset(self, board, how):
        if board.quirk.startswith("busy-") and board.requests.count("POST") < 3:
            return int(board.quirk[5:]), "InvalidOperationForSystemState"
        if board.quirk == "forbids-on-at-first" and how == "On" and board.requests.count("POST") < 8:
            return 403, "GeneralError"
        if how not in RESET_TYPES.get(board.quirk, [how]):
            return 400, "ActionParameterValueNotInList"
        if not board.switch({"On": "on", "ForceOn": "on", "ForceOff": "cut", "GracefulShutdown": "shutdown"}[how]):
            return 409, "InvalidOperationForSystemState"
        return 202, link("/redfish/v1/Tasks/1")

    def decide(self, board, body, fault):
        login = "wrong" if fault == "unauthorized" and self.headers["Authorization"] else self.headers["Authorization"]
        if status := {"refused": 400, "forbidden": 403, "busy": 503, "error": 500, "dropped": 500}.get(fault):
            return status, "GeneralError"
        if board.quirk == "logins-pause" and time.monotonic() < board.switched_off + 4:
            login = "wrong"
        if fault == "ignored" and self.command != "GET":
            return 200, {}
        refusals = {"expired": (403, "PasswordChangeRequired"), "expired-dell": (401, "SWC1908"), "echo": (500, f"\x1b[2J{PASSWORD}"), "redirect": (307, "")}
        if login or self.path != "/redfish/v1/":
            board.requests.append(self.command if login == BASIC else "refused")
            if login != BASIC or board.quirk in refusals:
                return refusals.get(board.quirk, (401, "NoValidSession"))
            board.has_login |= self.path != "/redfish/v1/" and fault not in ("lost", "late-error")
        if board.quirk == "stalls" and "POST" in board.requests[-2:-1] + board.requests[-4:-3] and self.command == "GET":
            return 503, "ServiceTemporarilyUnavailable"
        if board.quirk.startswith("nics-") and "/NICs" in self.path:
            return int(board.quirk[5:]), "GeneralError"
        if self.command == "GET":
            return (200, found) if (found := self.resources(board).get(self.path)) else (404, "ResourceMissingAtURI")
        return self.select(board, body["Boot"]) if self.command == "PATCH" else self.reset(board, body["ResetType"])

    def do_GET(self):
        board = self.server.boards[self.headers["Host"].partition(":")[0]]
        time.sleep({"slow": 1, "hangs": 600}.get(board.quirk, 0))
        fault = board.take_request()
        status, body = self.decide(board, json.loads(self.read_body() or "{}"), fault)
        if status == 401 and board.refusal_gate:
            board.refusal_gate.wait()
        if fault in ("dropped", "lost"):
            self.close_connection = True
            return
        if fault == "late-error":
            status, body = 500, "InternalError"
        if isinstance(body, str):
            info = {"MessageId": f"Base.1.0.{body}"}
            body = {"error": {"@Message.ExtendedInfo": info if status == 403 else [info]}}
        self.reply(status, b"<html>" if board.quirk == "html" else json.dumps(body).encode() + b" " * (2 << 20 if board.quirk == "huge" else 0))

    do_PATCH = do_POST = do_GET

    def end_headers(self):
        self.send_header("ETag", 'W/"a"')
        self.send_header("Location", "https://127.0.0.1:1/redfish/v1/")
        super().end_headers()


def start_redfish(work, boards, port=443):
    """Its certificate is for no name."""
    server = web.Server(Redfish, "0.0.0.0", port, pem=x509.create(work / f"redfish-{port}").pem)
    server.boards = boards
    return server


class Chassis(web.Handler):
    """ipmi_sim's chassis_control."""

    def do_POST(self):
        board, (verb, what, *value) = self.server.board, self.read_body().decode().split()
        if (verb, what) == ("set", "boot"):
            board.device = value[0].capitalize()
        elif verb == "set" and (what, value) == ("power", ["1"]):
            board.boot()
        elif verb == "set":
            board.power_off("cut" if what == "power" else what)
        self.reply(200, b"" if verb == "set" else f"{what}:{int(board.is_on) if what == 'power' else board.device.lower()}\n".encode())


def start_ipmi(work, board, address):
    directory, chassis = work / f"ipmi-{address}", web.Server(Chassis)
    chassis.board = board
    directory.mkdir()
    (directory / "chassis").write_text(f'#!/bin/sh\nexec curl --silent --noproxy "*" --data "$*" {chassis.base}\n')
    (directory / "chassis").chmod(0o755)
    (directory / "lan.conf").write_text("\n".join([
        'name "bmc"', "set_working_mc 0x20", "startlan 1", f"addr {address} 623", "priv_limit admin", "allowed_auths_admin md5",
        f"guid {uuid.UUID(board.uuid).bytes_le.hex()}", "endlan", f'chassis_control "{directory}/chassis"',
        f'sol "tcp:127.0.0.1:{board.open_serial_port()}" 115200 nortscts', f'user 2 true "{USER}" "{PASSWORD}" admin 10 md5', ""]))
    (directory / "start").write_text("mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 1 1 0 0x9f 0 0\nmc_enable 0x20\n")
    commands.start("ipmi_sim", "-n", "-c", directory / "lan.conf", "-f", directory / "start", "-s", directory, log=directory / "log", restore_signals=False)
    wait.until("ipmi_sim listens", lambda: commands.run("ss", "-Hlun", f"src {address}:623"), 60)


class Ipmitool(socketserver.StreamRequestHandler):
    """Takes ipmitool's password and arguments, and answers with its output. ipmi_sim cannot fail a chosen request."""

    def execute(self, board, request):
        """The bytes of the answer, or a completion code."""
        match request:
            case [0, 1]:
                return [board.read_power(), 0, 0]
            case [6, 0x37]:
                return board.guid or uuid.UUID(board.uuid).bytes_le
            case [0, 9, 5, *_]:
                return [1, 5, 0x80, 4, 0, 0, 0] if board.device == "Pxe" else [1, 5, 0, 0, 0, 0, 0]
            case [0, 8, 5, _, 4, *_]:
                return [] if board.select("Pxe") else 0xcc
            case [0, 8, 3, _]:
                return []
            case [0, 2, how]:
                return [] if board.switch({0: "cut", 1: "on", 5: "shutdown"}[how]) else 0xd5
        return 0xc1

    def output(self, password, words):
        board = self.server.boards[words[words.index("-H") + 1]]
        if "raw" not in words:
            return ""
        fault, request = board.take_request(), [int(word, 0) for word in words[words.index("raw") + 1:]]
        is_refused = fault == "unauthorized" or password != PASSWORD
        board.requests.append("refused" if is_refused else request)
        if is_refused:
            return "> RAKP 2 HMAC is invalid\nError: Unable to establish IPMI v2 / RMCP+ session"
        answer = {"refused": 0xcc, "forbidden": 0xd4, "busy": 0xc0, "error": 0xff, "dropped": 0xff}.get(fault)
        if not answer:
            answer = [] if fault == "ignored" and request[1] in (2, 8) else self.execute(board, request)
        if fault in ("dropped", "lost"):
            return "Error: Unable to establish IPMI v2 / RMCP+ session"
        if fault == "late-error" or isinstance(answer, int):
            return f"Unable to send RAW command (channel=0x0 netfn=0x0 lun=0x0 cmd=0x1 rsp={0xff if fault == 'late-error' else answer:#x}): failed"
        board.has_login = True
        return f"RAW RSP ({len(answer)} bytes)\n {bytes(answer).hex(' ')}"

    def handle(self):
        password, *words = self.rfile.readline().decode().split()
        self.wfile.write(self.output(password, words).encode())


def install_fake_ipmitool(work, boards):
    server = web.Server(Ipmitool)
    server.boards = boards
    (work / "ipmitool").write_text(f'#!/bin/bash\nexec 3<>/dev/tcp/127.0.0.1/{server.port}\necho "$IPMI_PASSWORD $*" >&3\n'
                                   'read -r -d "" output <&3\necho "$output"\n')
    (work / "ipmitool").chmod(0o755)
    os.environ["PATH"] = f"{work}:{os.environ['PATH']}"


def start_ssh(work, board, address, command, password=PASSWORD):
    """Its shell knows one command, which opens the console. The user exists only in Dropbear's mount namespace."""
    directory = work / f"ssh-{address}"
    directory.mkdir()
    (directory / "passwd").write_text(f"{USER}:{x509.openssl('passwd', '-6', '-stdin', text=password).strip()}:0:0::/:/bin/sh\n")
    (directory / "shell").write_text(f'printf "bmc> "; read -r line; [ "$line" = "{command}" ] && exec cat </dev/tcp/127.0.0.1/{board.open_serial_port()}\n')
    commands.run("dropbearkey", "-t", "ed25519", "-f", directory / "key")
    commands.start("unshare", "--mount", "sh", "-c", f"mount --bind {directory}/passwd /etc/passwd && exec dropbear -FE -P {directory}/pid "
                   f"-r {directory}/key -p {address}:22 -c 'bash {directory}/shell'", log=directory / "log")
    wait.until("Dropbear listens", lambda: web.listens(address, 22), 60)
    return directory / "log"


class Sushy:
    """sushy-emulator with its fake driver, which only keeps the state."""

    def __init__(self, work, system_uuid, address):
        programs = pathlib.Path(commands.run(TOP / "tests/lint/tools.sh", TOP / "tests/bmc").strip())
        certificate = x509.create(work / "sushy", names=f"IP:{address}")
        digest = commands.run(programs / "python3", "-c", "import bcrypt; print(bcrypt.hashpw(input().encode(), bcrypt.gensalt(4)).decode())", input=PASSWORD)
        (work / "sushy.users").write_text(f"{USER}:{digest}")
        settings = {"AUTH_FILE": f"{work}/sushy.users", "STATE_DIR": f"{work}/sushy.state", "SSL_CERT": str(certificate.crt), "SSL_KEY": str(certificate.key),
                    "FAKE_SYSTEMS": [{"uuid": system_uuid, "name": "one", "power_state": "Off", "nics": []}]}
        (work / "sushy.conf").write_text("".join(f"SUSHY_EMULATOR_{key} = {value!r}\n" for key, value in settings.items()))
        commands.start(programs / "sushy-emulator", "--fake", "--config", work / "sushy.conf", "-i", address, "-p", 443, log=work / "sushy.log")
        wait.until("sushy-emulator listens", lambda: web.listens(address, 443), 90)
        self.url, trust = f"https://{address}{SYSTEMS}/{system_uuid}", ssl.create_default_context(cafile=certificate.crt)
        trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))

    def request(self, method="GET", body=None):
        headers = {"Authorization": BASIC, "Content-Type": "application/json"}
        with self.opener.open(urllib.request.Request(self.url, body and json.dumps(body).encode(), headers, method=method)) as answer:
            return json.loads(answer.read() or "{}")

    def state(self):
        system = self.request()
        return system["PowerState"] == "On", system["Boot"][TARGET]

    def use_device(self):
        """The emulator keeps a selection permanently."""
        self.request("PATCH", {"Boot": {TARGET: "Hdd"}})
