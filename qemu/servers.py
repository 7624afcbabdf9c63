# SPDX-License-Identifier: MIT
"""The servers a machine meets: nginx with a CA made on the spot, and a receiver of events.

Two nginx, because they are two servers in life as well. The boot server has kernel, initramfs and
iPXE scripts over plain HTTP, all that iPXE of any age can fetch. The provisioning server has roles
and events over HTTPS; artifacts over both. The second one can be switched off.
All listen on loopback, which is 10.0.2.2 for a guest on QEMU's user network.
"""
import json
import os
import random
import socket
import threading

from machine import HOST_ADDRESS
from testrig import nginx, web, x509

NGINX = """
	log_format line escape=json '{{"time":$msec,"method":"$request_method","uri":"$request_uri",'
		'"status":$status,"bytes":$body_bytes_sent,"range":"$http_range",'
		'"agent":"$http_user_agent","tls":"$ssl_protocol","serial":"$http_x_system_serial_number"}}';
	access_log {run}/access.log line;
	sendfile on;
	server_tokens off;
"""

PLAIN = """
	server {{
		listen 127.0.0.1:{port};
		root {root};
	}}
"""

PROVISIONING = """
	server {{
		listen 127.0.0.1:{port} ssl;
		ssl_certificate {run}/server.crt;
		ssl_certificate_key {run}/server.key;
		ssl_protocols TLSv1.2 TLSv1.3;
		root {root};
		location /events {{
			proxy_pass http://127.0.0.1:{events};
			proxy_read_timeout 10s;
		}}
	}}
"""

def _is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def choose_ports(folder, names):
    """name -> TCP port of loopback that nobody listens on now. The same ones as last time where
    they are free: they are in the roles, and a role that has changed is work for the agent."""
    path = os.path.join(folder, "ports.json")
    try:
        with open(path, encoding="utf-8") as file:
            ports = json.load(file)
        if set(ports) == set(names) and all(_is_free(port) for port in ports.values()):
            return ports
    except (OSError, ValueError):
        pass
    # Below what the kernel gives to clients: a port must stay free while its server is switched off.
    free = (port for port in random.sample(range(20000, 32768), 1000) if _is_free(port))
    ports = dict(zip(names, free))
    os.makedirs(folder, exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        json.dump(ports, file)
    return ports


SERVER_NAMES = (f"IP:{HOST_ADDRESS}", "IP:127.0.0.1", "DNS:provision.test")


def make_authority(folder):
    """A CA (ca.crt, ca.key: ECDSA P-256) in folder; kept when it is there and good for a week."""
    os.makedirs(folder, exist_ok=True)
    ca = x509.Certificate(os.path.join(folder, "ca"))
    if not os.path.exists(ca.crt) or x509.days_left(ca.text()) <= 7:
        x509.create(ca.stem, subject="/CN=Promenade rig CA")
    return ca.crt


def make_certificate(folder, out_dir, names=SERVER_NAMES):
    """A server certificate of the CA in folder: out_dir/server.crt and server.key."""
    return x509.Certificate(os.path.join(folder, "ca")).issue(
        os.path.join(os.path.abspath(out_dir), "server"), ",".join(names), subject="/CN=provision.test",
        extensions="extendedKeyUsage=serverAuth")


class _Events(web.Handler):
    """Takes cloud-init webhook events: one JSON object a POST."""
    protocol_version = "HTTP/1.1"

    def do_POST(self):  # noqa: N802 (the name is http.server's)
        """Records the body; a body that is no JSON is answered with 400 and recorded as such."""
        body = self.read_body()
        try:
            event = json.loads(body)
            status = 200
        except ValueError:
            event, status = {"malformed": body.decode(errors="replace")}, 400
        self.server.record(event)
        self.reply(status)


class _EventServer(web.Server):
    def __init__(self, path):
        super().__init__(_Events)
        self._path = path
        self._lock = threading.Lock()
        self.events = []

    def record(self, event):
        """Appends to the list and to the file."""
        with self._lock, open(self._path, "a", encoding="utf-8") as file:
            self.events.append(event)
            file.write(json.dumps(event) + "\n")


class Servers:
    """Boot server, provisioning server and event receiver over one folder each.

    boot_root holds boot/, provision_root holds roles/ and artifacts/. Use as a context manager.
    """

    def __init__(self, run_dir, authority_dir, boot_root, provision_root):
        self.run_dir = os.path.abspath(run_dir)
        os.makedirs(self.run_dir, exist_ok=True)
        self._roots = {"boot": os.path.abspath(boot_root),
                       "provision": os.path.abspath(provision_root)}
        make_authority(authority_dir)
        make_certificate(authority_dir, self.run_dir)
        self.ports = choose_ports(authority_dir, ("boot", "provision", "plain"))
        self._processes = {}
        self._receiver = _EventServer(os.path.join(self.run_dir, "events.jsonl"))

    @property
    def boot_url(self):
        """URL of the boot server's root as the guest sees it, without a slash at the end."""
        return f"http://{HOST_ADDRESS}:{self.ports['boot']}"

    @property
    def url(self):
        """URL of the provisioning server as the guest sees it."""
        return f"https://{HOST_ADDRESS}:{self.ports['provision']}"

    @property
    def plain_url(self):
        """The same folder over plain HTTP: what a mirror is."""
        return f"http://{HOST_ADDRESS}:{self.ports['plain']}"

    @property
    def events(self):
        """All events received so far, in order."""
        return list(self._receiver.events)

    def requests(self):
        """All requests answered so far, as dictionaries in order."""
        try:
            with open(os.path.join(self.run_dir, "access.log"), encoding="utf-8") as file:
                return [json.loads(line) for line in file]
        except FileNotFoundError:
            return []

    def start(self, name):
        """Starts "boot" or "provision" and waits until it listens."""
        if name == "boot":
            servers = PLAIN.format(port=self.ports["boot"], root=self._roots["boot"])
        else:
            servers = PROVISIONING.format(port=self.ports["provision"], run=self.run_dir, root=self._roots["provision"],
                                          events=self._receiver.port)
            servers += PLAIN.format(port=self.ports["plain"], root=self._roots["provision"])
        self._processes[name] = nginx.start(f"{self.run_dir}/nginx-{name}", NGINX.format(run=self.run_dir) + servers)

    def stop(self, name):
        """Stops one of them; nothing answers on its ports then."""
        process = self._processes.pop(name, None)
        if process and process.poll() is None:
            process.terminate()
            process.wait(10)

    def __enter__(self):
        self.start("boot")
        self.start("provision")
        return self

    def __exit__(self, *_):
        for name in list(self._processes):
            self.stop(name)
        self._receiver.close()
