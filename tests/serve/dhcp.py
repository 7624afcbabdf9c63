#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The DHCP of `promenade serve`, what `--ask` says of good and of broken networks, and the blocks of
agent/doc/how-to/own-servers.md: real servers, each host a network namespace. Needs root.

    dhcp.py PROGRAM [CASE...]"""
import json
import os
import re
import shutil
import sys

from testrig import dnsmasq, manual, netboot
from testrig.wait import until

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
sys.path[:0] = [os.path.join(TOP, "tests", folder) for folder in ("net", "cluster")]
import lab  # noqa: E402
from cases import case, expect, need, run_all  # noqa: E402

PROGRAM = os.path.abspath(sys.argv[1])
MAC = "52:54:00:00:00:01"
FILES = {("bios",): "10.0.0.1:undionly.kpxe", ("uefi",): "10.0.0.1:snponly.efi", ("uefi9",): "10.0.0.1:snponly.efi",
         ("http",): "http://10.0.0.1:8480/snponly.efi",
         **{(kind, "ipxe"): "http://10.0.0.1:8480/boot.ipxe" for kind in ("bios", "uefi", "uefi9")}}


class Network(lab.Lab):
    """Switches are bridges in the namespace outside."""

    def __init__(self):
        super().__init__()
        self.hosts = []

    def __enter__(self):
        super().__enter__()
        os.chmod(self.folder, 0o755)
        return self

    def __exit__(self, *_):
        super().__exit__()
        for host in self.hosts:
            lab.run("ip", "netns", "del", host)

    def plug(self, host, link, switch, address):
        port = f"p{next(lab.NUMBERS)}"
        lab.run("ip", "-n", self.outside, "link", "add", switch, "up", "type", "bridge", check=False)
        lab.run("ip", "-n", self.outside, "link", "add", port, "master", switch, "up", "type", "veth", "peer", link,
                "netns", host)
        lab.run("ip", "-n", host, "link", "set", link, "up")
        if address:
            lab.run("ip", "-n", host, "address", "add", address + "/24", "dev", link)
        until("a link", lambda: "state UP" in lab.run("ip", "-n", host, "link", "show", link)
              and "forwarding" in lab.run("bridge", "-n", self.outside, "link", "show", "dev", port))

    def host(self, address=None, switch="near", router=None):
        host = f"{self.inside}{len(self.hosts)}"
        lab.run("ip", "netns", "add", host)
        self.hosts.append(host)
        lab.run("ip", "-n", host, "link", "set", "lo", "up")
        # Without that, what a server of another subnet sends is dropped where the tests' host has the filter on.
        inside(host, "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.default.rp_filter=0")
        self.plug(host, "eth0", switch, address)
        if router:
            lab.run("ip", "-n", host, "route", "add", "default", "via", router)
        return host

    def server(self, host, *lines):
        """A dnsmasq with these lines of configuration."""
        process = self.start(host, dnsmasq.command(*("--" + line for line in lines), drops_root=True), "dnsmasq")
        process.await_text("started")
        return process

    def site_server(self, *lines, address="10.0.0.2"):
        return self.server(self.host(address), "dhcp-range=10.0.0.50,10.0.0.99", "no-ping", *lines)

    def document(self, name="lab", machines=(), top=(), **serve):
        path = f"{self.folder}/{name}.yaml"
        for file in ("stock", f"{name}/loaders/undionly.kpxe", f"{name}/loaders/snponly.efi"):
            self.write(file, "x" * 2000)
        return self.write(path, json.dumps({
            "serve": {"kernel": "stock", "initramfs": "stock", **serve}, **dict(top),
            "machines": [{"name": "one", "match": {"mac": "52:54:00:00:00:99"}}, *machines]}))

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as out:
            out.write(text)
        return path

    def serve(self, host, until="serving", **more):
        process = self.start(host, [PROGRAM, "serve", self.document(**more)], "serve")
        process.await_text(until)
        return process

    def ask(self, host, status, *patterns, document=()):
        """Each problem and each warning must be among the patterns."""
        process = self.start(host, [PROGRAM, "serve", "--ask", *document], "ask")
        got, text = process.await_end(120), process.text() + process.log()
        need(got == status, f"exit status {got}: {text}")
        expect(text, *patterns)
        for line in re.findall(r"^(?:problem|warning): .*", text, re.M):
            need(any(re.search(pattern, line) for pattern in patterns), f"said {line}, of {text}")
        return text

    def boots(self, host, **more):
        text = self.ask(host, 0, **more)
        need(text.count("it is there") == 5, text)

    def gets_files(self, switch="near"):
        host = self.host(switch=switch)
        for words, file in FILES.items():
            got = firmware(host, MAC, *words)
            need(got["file"] == file, f"{words}: {got}")
        return got

    def block(self, title):
        """The first one of a section of the page."""
        return manual.blocks("how-to/own-servers.md", title)[0].replace("/srv/", self.folder + "/")

    def written(self):
        """A host with the folder, which nginx serves."""
        host = self.host("10.0.0.1")
        inside(host, PROGRAM, "serve", "--write", self.document())
        self.start(host, ["nginx", "-e", "stderr", "-c", self.folder + "/lab/serve/nginx.conf"], "nginx")
        until("nginx", lambda: os.path.exists(self.folder + "/lab/serve/nginx.pid"))
        return host

    def unconfined(self, name):
        """AppArmor knows a program by its path, and lets it read no configuration here."""
        return shutil.copy("/usr/sbin/" + name, self.folder)


def inside(host, *words):
    return lab.run("ip", "netns", "exec", host, *words)


def firmware(host, *words):
    return json.loads(inside(host, sys.executable, os.path.join(HERE, "firmware.py"), "eth0", *words))


@case
def arm64_machines():
    for dhcp in ({}, {"range": "10.0.0.50-10.0.0.99"}):
        with Network() as net:
            if not dhcp:
                net.site_server()
            net.write("lab/loaders/ipxe-arm64.efi", "x")
            net.serve(net.host("10.0.0.1"), dhcp=dhcp)
            host = net.host()
            got = [firmware(host, MAC, *words.split())["file"] for words in ("uefi-arm64", "http-arm64", "uefi-arm64 ipxe")]
            need(got == ["10.0.0.1:ipxe-arm64.efi", "http://10.0.0.1:8480/ipxe-arm64.efi", "http://10.0.0.1:8480/boot.ipxe"], str(got))


@case
def proxy_beside_a_server():
    with Network() as net:
        net.site_server()
        own = net.host("10.0.0.1")
        process = net.serve(own, link="eth0", address="10.0.0.1")
        need(net.gets_files()["routers"] == ["10.0.0.2"], "the site's server gives the lease")
        net.boots(own)
        net.boots(net.host("10.0.0.3"), document=[net.folder + "/lab.yaml"])
        need(not re.search("warning.*(DHCP|eth0|addresses)", process.text()), process.text())


@case
def loaders():
    """VirtualBox's ROM calls itself iPXE, but cannot load a kernel."""
    for keys, removed in (({"ipxeDrivers": True}, "none"), ({"dhcp": {"range": "10.0.0.50-10.0.0.99"}}, "snponly.efi")):
        with Network() as net:
            if "dhcp" not in keys:
                net.site_server()
            document = net.document(**keys)
            net.write("lab/loaders/ipxe.efi", "the site's own")
            lab.run("rm", "-f", f"{net.folder}/lab/loaders/{removed}")
            net.start(net.host("10.0.0.1"), [PROGRAM, "serve", document], "serve").await_text("serving")
            host = net.host()
            files = [firmware(host, MAC, *words)["file"] for words in (["uefi"], ["bios", "virtualbox"])]
            need(files == ["10.0.0.1:ipxe.efi", "10.0.0.1:undionly.kpxe"], files)


def relay(net, *servers):
    """The site's server has addresses for the far subnet, too."""
    router = net.host("10.0.0.254")
    net.plug(router, "eth1", "far", "10.0.1.254")
    inside(router, "sysctl", "-qw", "net.ipv4.ip_forward=1")
    net.server(router, *(f"dhcp-relay=10.0.1.254,{server}" for server in servers))
    net.server(net.host("10.0.0.2", router="10.0.0.254"), "dhcp-range=10.0.1.50,10.0.1.99,255.255.255.0", "no-ping",
               "dhcp-option=option:router,10.0.1.254")
    net.serve(net.host("10.0.0.1", router="10.0.0.254"), dhcp={"relayed": ["10.0.2.0/24", "10.0.1.0/24"]})
    return net.host("10.0.1.3", "far", "10.0.1.254")


@case
def relay_to_both():
    with Network() as net:
        net.boots(relay(net, "10.0.0.1", "10.0.0.2"))
        need(net.gets_files("far")["address"].startswith("10.0.1."), "an address of the far subnet")


@case
def relay_to_the_boot_server_alone():
    with Network() as net:
        net.ask(relay(net, "10.0.0.1"), 1, "nobody gives addresses.*relay to both")


@case
def relay_to_the_site_alone():
    with Network() as net:
        net.ask(relay(net, "10.0.0.2"), 1, "an address, but no boot file.*serve.dhcp.relayed")


@case
def two_boot_servers():
    with Network() as net:
        net.site_server()
        net.serve(net.host("10.0.0.1"))
        second = net.serve(net.host("10.0.0.4"), name="second")
        net.ask(net.host("10.0.0.3"), 0, r"several boot servers \(10.0.0.[14], 10.0.0.[14]\)",
                "BIOS +10.0.0.4 names undionly.kpxe at 10.0.0.4: it is there")
        second.await_text("warning: another boot server is offered on eth0 (10.0.0.1)")


@case
def own_range():
    """On the second address of a link."""
    with Network() as net:
        own = net.host("192.168.1.7")
        inside(own, "ip", "address", "add", "10.0.0.1/24", "dev", "eth0")
        process = net.serve(own, dhcp={"range": "10.0.0.100-10.0.0.199"})
        got = net.gets_files()
        need(got["routers"] == ["10.0.0.1"] and not got["dns"] and re.fullmatch(r"10.0.0.1\d\d", got["address"]), got)
        net.boots(own, document=[net.folder + "/lab.yaml"])
        need(not re.search("warning.*(DHCP|eth0|addresses)", process.text()), process.text())


@case
def own_range_leaves_out_what_is_taken():
    """Router, name server and the API's address are off, as they are to a dnsmasq that has too much to do for its pings."""
    with Network() as net:
        planes = [{"name": f"cp{last}", "role": "control-plane", "match": match, "advertiseAddress": f"10.0.0.{last}"}
                  for last, match in ((4, {"mac": MAC}), (5, {"serial": "S5"}))]
        net.serve(net.host("10.0.0.1"), machines=planes, top={"endpoint": "https://10.0.0.6:6443"},
                  dhcp={"range": "10.0.0.1-10.0.0.7", "router": "10.0.0.2", "dns": ["10.0.0.2", "10.0.0.3"]})
        host = net.host()
        need(firmware(host, MAC, "bios", "plain")["address"] == "10.0.0.4", "the reserved address")
        # By its hash this MAC would get the first address.
        got = firmware(host, "00:00:00:00:00:07", "bios", "plain")
        need((got["address"], got["routers"], got["dns"]) == ("10.0.0.7", ["10.0.0.2"], ["10.0.0.2", "10.0.0.3"]), got)


@case
def own_range_beside_a_server_is_refused():
    """That server is of another subnet, and drops what comes from this one."""
    with Network() as net:
        site = net.host("192.168.1.1")
        inside(site, "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=1")
        net.server(site, "dhcp-range=192.168.1.50,192.168.1.99", "no-ping")
        own = net.host("10.0.0.1")
        process = net.serve(own, "192.168.1.1 gives addresses on eth0 already", dhcp={"range": "10.0.0.100-10.0.0.199"})
        need(process.await_end() == 1 and not os.path.exists(net.folder + "/lab/serve/dnsmasq.log"), "it has started")
        net.start(own, ["sh", "-ec", 'mount -t tmpfs none /etc; exec "$0" serve --install "$1"', PROGRAM,
                        net.folder + "/lab.yaml"], "install").await_text("gives addresses on eth0 already")
        process = net.serve(own)
        process.await_text("which is not in the subnet of eth0")
        net.document(dhcp={"range": "10.0.0.100-10.0.0.199"})
        process.await_text("192.168.1.1 gives addresses on eth0 already")


@case
def no_server():
    with Network() as net:
        net.serve(net.host("10.0.0.1"), "have this host give them: serve.dhcp.range")


@case
def nobody_answers():
    with Network() as net:
        net.ask(net.host("10.0.0.3"), 1, "nobody answers on eth0")


@case
def two_servers_give_addresses():
    with Network() as net:
        net.site_server()
        net.site_server(address="10.0.0.4")
        net.ask(net.host("10.0.0.3"), 1, r"several servers give addresses \(10.0.0.[24], 10.0.0.[24]\)", "no boot file")


@case
def ipxe_is_sent_to_itself():
    with Network() as net:
        net.write("tftp/undionly.kpxe", "x")
        net.site_server("enable-tftp", f"tftp-root={net.folder}/tftp", "dhcp-match=set:uefi,93,7",
                        "dhcp-boot=tag:!uefi,undionly.kpxe", "dhcp-boot=tag:uefi,grubx64.efi")
        net.ask(net.host("10.0.0.3"), 1, "iPXE is sent to itself", "UEFI .*grubx64.efi.* not found",
                "TFTP server does not give the file", "BIOS and UEFI machines would not")


@case
def wrong_servers_and_urls():
    with Network() as net:
        net.site_server("dhcp-match=set:bios,93,0", "dhcp-userclass=set:ipxe,iPXE",
                        "dhcp-boot=tag:bios,tag:!ipxe,undionly.kpxe", "dhcp-boot=http://10.0.0.2/boot.ipxe")
        net.ask(net.host("10.0.0.3"), 1, "next-server must be the host with the TFTP server", "firmware gets a URL",
                "without option 60", "web server does not give")


@case
def nobody_at_port_4011():
    with Network() as net:
        net.site_server("dhcp-option-force=60,PXEClient")
        net.ask(net.host("10.0.0.3"), 1, "take option 60 .PXEClient. out")


def start_isc(net, host, top, inner):
    text = f"{top}\nsubnet 10.0.0.0 netmask 255.255.255.0 {{\nrange 10.0.0.50 10.0.0.99;\n{inner}}}\n"
    net.start(host, [net.unconfined("dhcpd"), "-4", "-d", "--no-pid", "-cf", net.write("dhcpd.conf", text),
                     "-lf", net.write("leases", ""), "eth0"], "dhcpd").await_text("Server starting service")


@case
def no_next_server():
    with Network() as net:
        start_isc(net, net.host("10.0.0.2"), "", 'filename "pxelinux.0";')
        net.ask(net.host("10.0.0.3"), 1, "Set its next-server")


@case
def page_isc():
    with Network() as net:
        host = net.written()
        inside(host, "sh", "-ec", net.block("TFTP"))
        start_isc(net, host, *net.block("ISC DHCP").split("\n", 1))
        net.boots(host)
        net.gets_files()


@case
def page_kea():
    with Network() as net:
        inside(net.written(), "sh", "-ec", net.block("TFTP"))
        host = net.host("10.0.0.2")
        settings = net.write("kea.conf", json.dumps({"Dhcp4": {
            "interfaces-config": {"interfaces": ["eth0"]}, "lease-database": {"type": "memfile", "persist": False},
            "subnet4": [{"id": 1, "subnet": "10.0.0.0/24", "pools": [{"pool": "10.0.0.50 - 10.0.0.99"}]}],
            **json.loads("{" + net.block("Kea") + "}")}}))
        net.start(host, ["env", "KEA_PIDFILE_DIR=" + net.folder, "KEA_LOCKFILE_DIR=none", net.unconfined("kea-dhcp4"),
                         "-c", settings], "kea").await_text("DHCP4_STARTED")
        net.boots(host)
        net.gets_files()


@case
def page_dnsmasq():
    with Network() as net:
        net.server(net.written(), "dhcp-range=10.0.0.50,10.0.0.99", "no-ping", *net.block("dnsmasq").split())
        net.boots(net.host("10.0.0.3"))
        net.gets_files()


@case
def page_nginx_with_two_sites():
    """Debian's own nginx.conf. Both documents are served, and each has its own events."""
    with Network() as net:
        host = net.host("10.0.0.1")
        net.site_server()
        for folder in ("/etc/nginx/conf.d", "/etc/nginx/sites-enabled", "/var/log/nginx", "/var/lib/nginx"):
            lab.run("mount", "-t", "tmpfs", "none", folder)
        net.start(host, ["nginx", "-g", "daemon off;"], "nginx")
        until("nginx", lambda: os.path.exists("/run/nginx.pid") and os.path.getsize("/run/nginx.pid"))
        for name, port in (("lab", 8443), ("second", 9443)):
            inside(host, PROGRAM, "serve", "--write", net.document(name, httpPort=port + 37, httpsPort=port))
            inside(host, "sh", "-ec", re.sub(r"\blab\b", name, net.block("nginx")))
        for name, port in (("second", 9443), ("lab", 8443)):
            curl = ["curl", "-fsSk", "--noproxy", "*", "--retry", "30", "--retry-delay", "1", "--retry-connrefused"]
            expect(inside(host, *curl, f"https://10.0.0.1:{port}/roles/mac/52-54-00-00-00-99.yaml"), "one")
            inside(host, *curl, "--data", "event of " + name, f"https://10.0.0.1:{port}/events")
            until("an event", lambda name=name: "event of " + name in
                  lab.run("cat", f"{net.folder}/{name}/serve/machines.jsonl"))
        # The daemon keeps its output open.
        inside(host, "sh", "-ec", "exec >/dev/null 2>&1\n" + net.block("Proxy DHCP"))
        net.boots(host)


if __name__ == "__main__":
    netboot.enter("loop")
    os.umask(0o022)
    # The cases wait most of the time.
    run_all(sys.argv[2:], threads=10)
