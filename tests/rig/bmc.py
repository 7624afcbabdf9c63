# SPDX-License-Identifier: MIT
"""A machine's power, boot device and serial port, behind a BMC: OpenIPMI's ipmi_sim, sushy-tools, Dropbear, or a Redfish
service with the faults that real ones are reported to have."""
import base64
import contextlib
import json
import pathlib
import socket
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


class Board:
    """Boots from its disk unless another device is selected for one boot. `history` has each boot's device, and each power-off."""

    def __init__(self, system_uuid, quirk="", is_on=False, **system):
        self.uuid, self.quirk, self.is_on, self.system = system_uuid, quirk, is_on, system
        self.device, self.mode, self.history, self.requests, self.readers = "None", "UEFI", [], [], []

    def boot(self):
        self.history.append("Hdd" if self.device == "None" else self.device)
        self.is_on, self.device = True, "None"

    def power_off(self, how):
        self.history.append(how)
        self.is_on = False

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
    protocol_version = "HTTP/1.1"

    def resources(self, board):
        boot = {TARGET: board.device, ENABLED: "Disabled" if board.device == "None" else "Once", MODE: board.mode}
        system = {"Boot": boot, "UUID": board.uuid.upper(), "PowerState": "On" if board.is_on else "Off", "Oem": {"counter": 2**70},
                  "Actions": {"#ComputerSystem.Reset": {"target": f"{SYSTEM}/Go"}}, "@Redfish.Settings": {"SettingsObject": link(f"{SYSTEM}/Next")},
                  **board.system}
        members = {"gpu-board": [f"{SYSTEMS}/GPUs", SYSTEM], "two-systems": [SYSTEM, f"{SYSTEMS}/Host.2"], "foreign-link": ["@127.0.0.1:1/redfish/"]}
        page = {"Members": [link(path) for path in members.get(board.quirk, [SYSTEM])]}
        before = {"Members@odata.nextLink": f"{SYSTEMS}?page=2"}
        return {"/redfish/v1/": {"Systems": link(SYSTEMS)}, SYSTEMS: before if "pages" in board.quirk else page,
                f"{SYSTEMS}?page=2": before if board.quirk == "endless-pages" else page, f"{SYSTEMS}/GPUs": {"Boot": None},
                SYSTEM: system, f"{SYSTEMS}/Host.2": {**system, "UUID": board.uuid[:-4] + "beef"}, f"{SYSTEM}/Next": {"Boot": boot}}

    def select(self, board, boot):
        tag = self.headers["If-Match"]
        if tag != {"etag": 'W/"a"', "etag-strong": '"a"', "etag-any": "*", "etag-none": None}.get(board.quirk, tag):
            return 412 if tag else 428, "PreconditionFailed"
        if self.path.endswith("Next") != (board.quirk == "settings-object") or (MODE in boot and board.quirk == "mode-refused"):
            return 400, "PropertyNotWritable"
        if boot[ENABLED] != "Once":
            return 400, "PropertyValueNotInList"
        if board.quirk == "in-post" and board.is_on:
            return 400, "UnableToModifyDuringSystemPOST"
        if board.quirk == "error-in-200":
            return 200, "InternalError"
        board.device, board.mode = boot[TARGET], boot.get(MODE, "Legacy" if board.quirk == "mode-needed" else board.mode)
        return 200, {}

    def reset(self, board, how):
        if board.quirk.startswith("busy-") and board.requests.count("POST") < 3:
            return int(board.quirk[5:]), "InvalidOperationForSystemState"
        if how == "On":
            board.boot()
        else:
            board.power_off({"ForceOff": "cut", "GracefulShutdown": "shutdown"}[how])
        return 202, link("/redfish/v1/Tasks/1")

    def decide(self, board, body):
        login = self.headers["Authorization"]
        refusals = {"expired": (403, "PasswordChangeRequired"), "expired-dell": (401, "SWC1908"), "echo": (500, f"\x1b[2J{PASSWORD}"), "redirect": (307, "")}
        if login or self.path != "/redfish/v1/":
            board.requests.append(self.command if login == BASIC else "refused")
            if login != BASIC or board.quirk in refusals:
                return refusals.get(board.quirk, (401, "NoValidSession"))
        if board.quirk == "stalls" and "POST" in board.requests[-2:-1] + board.requests[-4:-3] and self.command == "GET":
            return 503, "ServiceTemporarilyUnavailable"
        if self.command == "GET":
            return (200, found) if (found := self.resources(board).get(self.path)) else (404, "ResourceMissingAtURI")
        return self.select(board, body["Boot"]) if self.command == "PATCH" else self.reset(board, body["ResetType"])

    def do_GET(self):
        board = self.server.boards[self.headers["Host"].partition(":")[0]]
        time.sleep({"slow": 1, "hangs": 600}.get(board.quirk, 0))
        status, body = self.decide(board, json.loads(self.read_body() or "{}"))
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
