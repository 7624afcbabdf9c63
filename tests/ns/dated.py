# SPDX-License-Identifier: MIT
"""The rig's HTTPS server as of another day: its Date header and its certificate are from then."""
import email.utils
import time

from testrig import netboot, web
from testrig.x509 import DAY


class Handler(web.Files):
    days = 0
    given = []  # roles, each of them once

    def do_GET(self):
        if self.path in self.given:
            self.send_error(410)
            return
        if "role.yaml" in self.path:
            self.given.append(self.path)
        super().do_GET()

    def date_time_string(self, timestamp=None):
        return email.utils.formatdate(time.time() + self.days * DAY, usegmt=True)


class Server:
    """In nginx's place, which must be stopped; its clock is so many days off."""

    def __init__(self, servers, days, begins, ends):
        handler = type("Dated", (Handler,), {"days": days, "given": []})
        pem = servers.ca.issue("dated", f"IP:{netboot.SERVER}", valid=(begins * DAY, ends * DAY),
                               extensions="extendedKeyUsage=serverAuth").pem
        self.server = web.Server(handler, netboot.SERVER, netboot.PORT, servers.files, pem)

    def stop(self):
        self.server.close()
