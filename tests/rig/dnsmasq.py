# SPDX-License-Identifier: MIT
"""The real dnsmasq, as a site's DHCP server or router."""


def command(*options, link=None, leases=None, dns=False, drops_root=False):
    """The arguments of a dnsmasq that reads no file of the host, stays in the foreground and logs to standard error.
    Its log says "started" once it listens. It cannot drop root in a user namespace."""
    return ["dnsmasq", *(["--keep-in-foreground", "--pid-file="] if drops_root else ["--no-daemon"]),
            "--conf-file=/dev/null", "--log-facility=-", "--no-resolv", "--no-hosts",
            f"--dhcp-leasefile={leases}" if leases else "--leasefile-ro", *([] if dns else ["--port=0"]),
            *([f"--interface={link}", "--bind-interfaces"] if link else []), *options]
