# SPDX-License-Identifier: MIT
"""An HTTP or HTTPS server in a thread, for answers that nginx cannot give or that a test computes."""
import functools
import http.server
import socket
import socketserver
import sys
import threading

from .x509 import server_context


def listens(address, port):
    with socket.socket() as probe:
        return probe.connect_ex((address, port)) == 0


class Handler(http.server.BaseHTTPRequestHandler):
    def read_body(self):
        return self.rfile.read(int(self.headers.get("Content-Length") or 0))

    def reply(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Files(Handler, http.server.SimpleHTTPRequestHandler):
    """Serves the server's directory."""


class Server(socketserver.ThreadingTCPServer):
    """Serves from its creation until close(). `pem` is the file with its certificate and key."""
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64

    def __init__(self, handler=Files, address="127.0.0.1", port=0, directory=None, pem=None):
        super().__init__((address, port), functools.partial(handler, directory=directory) if directory else handler)
        self.context, self.connections = pem and server_context(pem), 0
        self.port = self.server_address[1]
        self.base = f"{'https' if pem else 'http'}://{address}:{self.port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def get_request(self):
        """The handshake is left to the connection's own thread, so that a silent client blocks nobody else."""
        connection, peer = super().get_request()
        self.connections += 1
        if self.context:
            connection = self.context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
        return connection, peer

    def handle_error(self, request, client_address):
        """Clients may hang up, or reject the certificate."""
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)

    def close(self):
        self.shutdown()
        self.server_close()

    def __exit__(self, *_):
        self.close()
