# SPDX-License-Identifier: MIT
"""The operator's side of a test: an HTTPS server for what machines fetch and report."""
import pathlib
import re

from . import web, x509
from .commands import run


def own_mac(agent):
    """A MAC address by which a role matches the machine that runs the tests."""
    return re.search("mac=(.*)", run(agent, "facts"))[1]


class Answers(web.Handler):
    def do_POST(self):
        self.server.posted.append(self.read_body())
        self.do_GET()

    def do_GET(self):
        self.server.asked.append(self.path)
        status, body = self.server.answers.get(self.path, lambda: (404, "nothing"))()
        self.reply(status, body.read_bytes() if isinstance(body, pathlib.Path) else
                   body if isinstance(body, bytes) else body.encode())


class Provision:
    """Its self-signed certificate, valid for `days` from now, is https.crt in the folder. `answers` maps a path to a
    function that returns (status, body). `asked` lists the paths of all requests, and `posted` their bodies."""

    def __init__(self, folder, address="127.0.0.1", days=2):
        certificate = x509.create(folder / "https", names=f"IP:{address}", valid=(0, days * x509.DAY))
        self.server = web.Server(Answers, address, pem=certificate.pem)
        self.answers, self.asked, self.posted = {}, [], []
        vars(self.server).update(answers=self.answers, asked=self.asked, posted=self.posted)

    def url(self, path):
        return self.server.base + path

    def serve(self, path, *bodies):
        """Answers with each body in turn, and then keeps the last one. A body is text, bytes, the Path of a file, or
        a status. Returns the URL."""
        queue = list(bodies)

        def answer():
            body = queue.pop(0) if len(queue) > 1 else queue[0]
            return (body, "") if isinstance(body, int) else (200, body)
        self.answers[path] = answer
        return self.url(path)

    def close(self):
        self.server.close()
