#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""fetch/fetch and fetch/artifact/artifact against servers that misbehave by script, and against nginx that is
killed in the middle. Each case is a function; a case says what the server does, what the tool must
print, and what must be seen on the wire and on the disk.

usage: run.py [FETCH_TOOL]   (default: the host build's, with sanitizers)"""
import base64
import gzip
import hashlib
import io
import json
import os
import random
import re
import select
import shutil
import signal
import socket
import ssl
import stat
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
import unittest
import warnings

import server
from server import Server, chunked, endless, file_of, fixed, raw
from testrig import commands, namespace, nginx, tally, wait, web, x509

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TOOL = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else os.path.join(
    TOP, "build/host/http/fetch_tool")
AGENT = os.path.join(TOP, "build/host/promenade")
# Back-off is short. What ends a wait for a server that still lives is long, because a busy machine makes
# it look dead; the cases that are about such an end say IMPATIENT.
QUICK = ["http=1", "stall_s=60", "small_ms=60000", "connect_ms=60000", "retry_ms=20", "retry_cap_ms=300",
         "retries=4"]
IMPATIENT = ["stall_s=2", "small_ms=2000"]
CASES = []


class Failed(Exception):
    pass


def case(function):
    CASES.append(function)
    return function


def need(condition, what):
    if not condition:
        raise Failed(what)


def tool(*words, env=None, prefix=()):
    done = subprocess.run([*prefix, TOOL, *QUICK, *words], stdout=subprocess.PIPE, stdin=subprocess.DEVNULL,
                          stderr=subprocess.STDOUT, timeout=90, check=False, env=env)
    text = done.stdout.decode(errors="replace")
    need(done.returncode == 0, f"exit status {done.returncode}: {text}")
    need("Sanitizer" not in text and "runtime error" not in text, text)
    return text


def expect(text, *patterns):
    for pattern in patterns:
        need(re.search(pattern, text), f"said {text!r}, expected /{pattern}/")


def sha(data):
    return hashlib.sha256(data).hexdigest()


class Site(server.Certificates):
    def https(self, which="ok"):
        return Server(self.contexts[which])


SITE = None


def small(url, *options, **more):
    return tool("ca=" + SITE.ca_file, *options, "small", url, **more)


def script(route, https=False):
    """A server with one route, and its URL."""
    where = SITE.https() if https else Server()
    where.routes["/x"] = route
    return where, where.url("/x")


# Small answers.

@case
def small_whole():
    where, url = script(fixed(200, b"role"), https=True)
    expect(small(url), r"^ok status=200 retry=0 len=4 host=\S+ $")
    headers = where.seen[0].headers
    need(headers.get("user-agent") == "promenade/test", headers)
    need(headers.get("x-system-serial-number") == "the-serial", headers)
    need(headers.get("accept") == "application/yaml", headers)
    need("accept-encoding" not in headers and "cookie" not in headers, headers)


@case
def small_empty():
    _, url = script(fixed(200))
    expect(small(url), r"^ok status=200 retry=0 len=0 host=\S+ $")
    _, url = script(fixed(204, length=""))
    expect(small(url), r"^ok status=204 retry=0 len=0 host=\S+ $")


@case
def small_chunked():
    _, url = script(chunked(b"a" * 1000, b"b" * 10))
    expect(small(url), r"^ok status=200 retry=0 len=1010 host=\S+ $")


@case
def small_statuses():
    for status in (404, 408, 412, 425, 429, 500, 502, 503, 599):
        _, url = script(fixed(status, b"words"))
        expect(small(url), rf"^E_NOT_YET status={status} .*HTTP status {status}")
    for status in (400, 401, 403, 405, 409, 410, 451):
        _, url = script(fixed(status, b"words"))
        expect(small(url), rf"^E_HTTP status={status} .*HTTP status {status}")


@case
def small_retry_after():
    _, url = script(fixed(503, Retry_After="17"))
    expect(small(url), r"retry=17 ")
    _, url = script(fixed(503, Date="Sun, 22 Nov 2026 10:00:00 GMT",
                          Retry_After="Sun, 22 Nov 2026 10:02:00 GMT"))
    expect(small(url), r"retry=120 ")
    _, url = script(fixed(503, Retry_After="Sun, 22 Nov 2026 10:02:00 GMT",
                          Date="Sun, 22 Nov 2026 10:01:30 GMT"))
    expect(small(url), r"retry=30 ")
    for value in ("99999999", "-5", "soon", "18446744073709551617"):
        _, url = script(fixed(503, Retry_After=value))
        expect(small(url), r"retry=(0|3600) ")


@case
def small_too_big():
    for route in (fixed(200, b"x" * 2000), chunked(*[b"x" * 500] * 4),
                  endless(b"x" * 1000, start=b"HTTP/1.1 200 OK\r\n\r\n"),
                  fixed(200, b"x" * 2000, length=10 ** 15)):
        _, url = script(route)
        expect(small(url, "limit=1000"), r"^E_TOO_BIG .*larger than the 1000 bytes")


@case
def small_cut():
    for route in (server.close, raw(b"HTTP/1.1 200 O"), raw(b"HTTP/1.1 200 OK\r\nContent-Le"),
                  fixed(200, b"half", length=8), chunked(b"half", end=False)):
        _, url = script(route)
        expect(small(url), r"^E_NET ")
    expect(small("http://127.0.0.1:1/x"), r"^E_NET .*no connection")
    expect(small("http://no-such-host.invalid/x"), r"^E_NET .*(not found by DNS|no name server answers)")


@case
def small_short_length():
    _, url = script(fixed(200, b"whole", length=3))
    expect(small(url), r"^ok status=200 retry=0 len=3 host=\S+ $")


@case
def small_not_http():
    for data in (b"SSH-2.0-OpenSSH\r\n", b"\0\1\2" * 100, b"<html>hello</html>\n"):
        _, url = script(raw(data))
        expect(small(url), r"^E_(HTTP|NET) ")


@case
def small_heads():
    ok = b"HTTP/1.1 200 OK\r\n"
    for route in (endless(b"X-More: " + b"y" * 100 + b"\r\n", start=ok),
                  endless(b"y" * 1000, start=ok + b"X: "),
                  endless(b"HTTP/1.1 100 Continue\r\n\r\n")):
        _, url = script(route)
        expect(small(url), r"^E_(HTTP|NET|TOO_BIG) ")


@case
def small_slow():
    """Servers that never come to an end: the client does."""
    ok = b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n"
    for route in (server.silent, endless(b"X: y\r\n", 0.3, ok), endless(b"z", 0.3, ok + b"\r\n"),
                  endless(b"H", 0.3)):
        _, url = script(route)
        expect(small(url, *IMPATIENT), r"^E_(TIMEOUT|HTTP) ")


@case
def small_redirects():
    https, plain = SITE.https(), Server()
    https.routes["/role"] = fixed(200, b"role")
    https.routes["/same"] = fixed(302, Location="/role")
    https.routes["/relative"] = fixed(307, Location="role")
    https.routes["/other"] = fixed(301, Location=https.url("/role", "localhost"))
    https.routes["/there"] = fixed(302, Location=https.url("/back", "localhost"))
    https.routes["/back"] = fixed(302, Location=https.url("/role"))
    https.routes["/down"] = fixed(302, Location=plain.url("/role"))
    https.routes["/loop"] = fixed(302, Location="/loop")
    https.routes["/none"] = fixed(302)
    https.routes["/file"] = fixed(302, Location="file:///etc/passwd")
    https.routes["/ftp"] = fixed(302, Location="ftp://127.0.0.1/x")
    https.routes["/user"] = fixed(302, Location=https.url("/role").replace("://", "://u:secret@"))
    plain.routes["/up"] = fixed(302, Location=https.url("/role"))
    plain.routes["/flat"] = fixed(302, Location=plain.url("/role"))
    plain.routes["/role"] = fixed(200, b"plain")
    for path in ("/same", "/relative"):
        expect(small(https.url(path)), r"^ok status=200 .*len=4 host=127.0.0.1 ")
        need("x-system-serial-number" in https.seen[-1].headers, "the header was lost")
    for path in ("/other", "/there"):
        expect(small(https.url(path)), r"^ok status=200 .*len=4")
        need("x-system-serial-number" not in https.seen[-1].headers, "the header was given away")
    expect(small(https.url("/other")), r"^ok .* host=localhost ")  # whose role it is
    expect(small(plain.url("/up")), r"^ok status=200 .*len=4")
    need("x-system-serial-number" not in https.seen[-1].headers, "the header was given away")
    for path in ("/down", "/file", "/ftp"):
        expect(small(https.url(path)), r"^E_HTTP .*only https:// is followed")
    expect(small(plain.url("/flat")), r"^E_HTTP .*only https:// is followed")
    expect(small(https.url("/loop")), r"^E_HTTP .*more than 5 redirects")
    need(https.count("/loop") == 6, f"{https.count('/loop')} requests")
    expect(small(https.url("/none")), r"^E_HTTP .*without a place to go")
    text = small(https.url("/user"))
    expect(text, r"^E_USAGE ")
    need("secret" not in text, text)
    need(plain.count("/role") == 0, "plain HTTP was followed")


@case
def small_tls_causes():
    for which, cause in (("expired", r"has expired, by this machine's clock \(20\d\d-.*renew it"),
                         ("future", r"is not valid yet, by this machine's clock .*promenade.ntp"),
                         ("name", r"is for another name.*it has 'somewhere.else'"), ("unknown", r"is by no CA of the policy")):
        where = SITE.https(which)
        where.routes["/x"] = fixed(200, b"role")
        expect(small(where.url("/x")), rf"^E_TLS status=0 .*{cause}")
        need(not where.seen, "a request was sent")
    where, url = script(fixed(200, b"role"), https=True)
    expect(tool("small", url), r"^E_TLS .*no CA is known here")
    plain = Server()
    plain.serve = lambda conn: conn.sendall(b"HTTP/1.1 400 Bad\r\nContent-Length: 0\r\n\r\n")
    expect(small(plain.url("/x").replace("http:", "https:")), r"^E_TLS .*does not speak TLS")
    silent = Server()
    silent.serve = lambda conn: conn.close()
    expect(small(silent.url("/x").replace("http:", "https:")), r"^E_NET ")


@case
def small_tls_versions():
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        where = Server(x509.server_context(SITE.ok_file, minimum=version, maximum=version))
        where.routes["/x"] = fixed(200, b"role")
        expect(small(where.url("/x")), r"^ok ")
    context = x509.server_context(SITE.ok_file)
    context.set_ciphers("ALL:@SECLEVEL=0")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # that nobody should use it is the point
        context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
    where = Server(context)
    where.routes["/x"] = fixed(200, b"role")
    expect(small(where.url("/x")), r"^E_TLS .*neither TLS 1.2 nor 1.3")
    context = x509.server_context(SITE.ok_file, maximum=ssl.TLSVersion.TLSv1_2)
    context.set_ciphers("ECDHE-ECDSA-AES128-SHA")
    expect(small(Server(context).url("/x")), r"^E_TLS .*no cipher, curve or kind of key in common")


@case
def small_certificates_that_are_of_no_use():
    for name, names, more, said in (
            ("usage", "", "extendedKeyUsage=clientAuth", "serverAuth"),
            ("critical", "", "1.3.6.1.4.1.311.21.10=critical,DER:3000", "critical extension"),
            ("policy", "", "certificatePolicies=critical,1.3.6.1.4.1.311.21.8", "critical extension"),
            ("large", "".join(f",DNS:host-{n}.racks.dc1.example" for n in range(700)), "", "too large")):
        both = SITE.ca.issue("useless-" + name, "IP:127.0.0.1" + names, extensions=more).pem
        expect(small(Server(x509.server_context(both)).url("/x")), "^E_TLS .*" + said)


@case
def small_ca_with_an_ed25519_key():
    stem = f"{SITE.ok_file}.ed25519"
    subprocess.run(["sh", "-ec", """openssl req -x509 -newkey ed25519 -nodes -subj /CN=ca -keyout $0.key -out $0.crt
        openssl req -x509 -key $1 -CA $0.crt -CAkey $0.key -subj /CN=server -out $0; openssl pkey -in $1 >>$0""",
                    stem, SITE.ok_file], check=True, capture_output=True)
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        expect(small(Server(x509.server_context(stem, maximum=version)).url("/x")), "^E_TLS .*unsupported algorithm, such as Ed25519")


def chained(leaf, *authorities):
    """A server that sends these CAs after its own certificate."""
    with open(leaf.pem, "a", encoding="ascii") as chain:
        chain.writelines(one.text() for one in authorities)
    return Server(x509.server_context(leaf.pem))


@case
def small_chains():
    """A server that does not send its intermediate CA; and a CA for some names alone (RFC 5280 4.2.1.10)."""
    dept = SITE.ca.issue("dept", "", extensions=x509.CA + "nameConstraints=critical,permitted;IP:127.0.0.0/"
                         "255.255.255.0,permitted;DNS:dept.example,excluded;DNS:no.dept.example")
    for name, names, sent, said in (
            ("address", "", True, r"^ok "),
            ("within", ",DNS:a.Dept.example,DNS:dept.example", True, r"^ok "),
            ("outside", ",DNS:notdept.example", True, r"^E_TLS .*its CA may not vouch for \(nameConstraints\)"),
            ("excluded", ",DNS:a.no.dept.example", True, r"^E_TLS .*nameConstraints"),
            ("wildcard", ",DNS:*.dept.example", True, r"^E_TLS .*nameConstraints"),  # the excluded host too
            ("network", ",IP:127.0.1.1", True, r"^E_TLS .*nameConstraints"),
            ("alone", "", False, r"^E_TLS .*by no CA .*its own certificate alone, issued by '.*dept'.*add it to the")):
        where = chained(dept.issue("dept-" + name, "IP:127.0.0.1" + names), *[dept] * sent)
        where.routes["/x"] = fixed(200, b"role")
        expect(small(where.url("/x")), said)


@case
def small_slow_answer():
    """A server that has proved who it is gets its time, though another network could be tried."""
    def slow(request):
        time.sleep(4)
        request.reply(200, b"role")
    _, url = script(slow, https=True)
    expect(small(url, "impatient=1"), r"^ok ")
    _, url = script(slow)
    expect(small(url, "impatient=1"), r"^E_TIMEOUT .*no answer in [2-4] s")


@case
def small_chain_in_wrong_order():
    """Each CA belongs behind what it has issued; mbedTLS does not look back."""
    upper = SITE.ca.issue("upper", "", extensions=x509.CA)
    lower = upper.issue("lower", "", extensions=x509.CA)
    where = chained(lower.issue("disordered"), upper, lower)
    where.routes["/x"] = fixed(200, b"role")
    expect(small(where.url("/x")), r"^E_TLS .*issued by '.*upper'; that CA stands before it: put each CA behind")


def relay(conn, seen):
    """One CONNECT of a proxy that wants a login."""
    head = conn.recv(4096)
    seen.append(head)
    if base64.b64encode(b"me:s3cret") not in head:
        conn.sendall(b"HTTP/1.1 407 No\r\nProxy-Authenticate: Basic realm=x\r\nContent-Length: 0\r\n\r\n")
        return
    port = int(head.split()[1].rsplit(b":")[1])
    with socket.create_connection(("127.0.0.1", port)) as there:
        conn.sendall(b"HTTP/1.1 200 OK\r\nRetry-After: 17\r\n\r\n")
        while True:
            for end in select.select([conn, there], [], [])[0]:
                data = end.recv(65536)
                if not data:
                    return
                (there if end is conn else conn).sendall(data)


@case
def small_by_proxy():
    """Its own answer is not taken for the server's, and its login is in no message."""
    where, url = script(fixed(200, b"role"), https=True)
    proxy, seen = Server(), []
    proxy.serve = lambda conn: relay(conn, seen)
    address = f"127.0.0.1:{proxy.port}"
    expect(small(url, "proxy=http://me:s3cret@" + address), r"^ok status=200 retry=0 len=4")
    need(seen[0].startswith(b"CONNECT ") and b"the-serial" not in seen[0], seen)
    expect(small(url, "proxy=http://me:s3cret@" + address, "no_proxy=example.com,127.0.0.0/8"), r"^ok ")
    need(len(seen) == 1 and len(where.seen) == 2, "the proxy was asked")
    for wrong, said in ((address, "^E_HTTP .*the proxy refuses.*407.*password"),
                        ("ftp://me:s3cret@" + address, "no address of a proxy"),
                        ("http://me:s3cret@" + address + ":x", "no address of a proxy"),
                        ("http://me:s3cret@127.0.0.1:1", "no connection to the proxy")):
        text = small(url, "proxy=" + wrong)
        expect(text, said)
        need("s3cret" not in text, text)
    for status, said in ((b"503", "^E_NET .*the proxy does not reach it"), (b"403", "^E_HTTP .*allow CONNECT")):
        proxy.serve = lambda conn, status=status: conn.recv(4096) and conn.sendall(b"HTTP/1.1 %s No\r\n\r\n" % status)
        expect(small(url, "proxy=" + address), said)


@case
def small_path_that_drops_large_packets():
    """A connection that comes and stays silent: the next one allows small packets alone."""
    where, url = script(fixed(200, b"role"), https=True)
    sizes, serve = [], where.serve

    def first_silent(conn):
        sizes.append(conn.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG))
        if len(sizes) > 1:
            serve(conn)
        else:
            conn.recv(1)
            time.sleep(30)
    where.serve = first_silent
    expect(small(url, "connect_ms=1000", "log=1"), r"Does a link on the way drop large packets", r"\nok ")
    need(sizes[0] > 1024 >= sizes[1], sizes)


@case
def small_path_that_passes_the_head_alone():
    """The head of the answer fits into a small packet, and the body does not."""
    where, url = script(fixed(200, b"role"))
    where.serve = lambda conn: (conn.recv(4096), conn.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 9000\r\n\r\n"),
                                time.sleep(30))
    expect(small(url, "small_ms=1500", "log=1"), r"Does a link on the way drop large packets")


@case
def small_tls_version_that_lies():
    # CVE-2026-115490: a ServerHello of TLS 1.2's form that says 1.3 would lead to keys made of zeros.
    hello = b"\x03\x04" + bytes(32) + b"\0" + b"\x13\x03" + b"\0"
    answers = []

    def serve(conn):
        conn.recv(65536)
        conn.sendall(b"\x16\x03\x03\0\x2a\x02\0\0\x26" + hello)
        conn.settimeout(3)
        answers.append(conn.recv(7))
        conn.close()
    liar = Server()
    liar.serve = serve
    expect(small(liar.url("/x").replace("http:", "https:"), *IMPATIENT), r"^E_(TLS|NET) ")
    need(answers and answers[0][:1] + answers[0][5:] == b"\x15\x02\x46", f"no alert: {answers}")


@case
def small_certificate_that_is_no_ca():
    # CVE-2026-49300: basicConstraints of a number alone made a CA of whoever has a certificate by the site's.
    half = SITE.ca.issue("half", "DNS:half", extensions="2.5.29.19=DER:3003020101")
    where = chained(half.issue("forged"), half)
    where.routes["/x"] = fixed(200, b"role")
    expect(small(where.url("/x")), r"^E_TLS ")
    need(not where.seen, "a request was sent")


@case
def small_client_certificate():
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        where = Server(x509.server_context(SITE.ok_file, SITE.ca_file, version, version))
        where.routes["/x"] = fixed(200, b"role")
        expect(small(where.url("/x"), "client=" + SITE.client_file), r"^ok ")
        expect(small(where.url("/x")), r"^E_(TLS|NET) .*client certificate")


class Witness(web.Server):
    """An HTTPS server that keeps connections and asks for a client certificate, but needs none. seen
    holds for each request the path, whether the machine showed itself by header and by certificate,
    and the client's port."""

    def __init__(self, version=ssl.TLSVersion.TLSv1_3):
        super().__init__(Witness.Handler)
        self.context = x509.server_context(SITE.ok_file, SITE.ca_file, version, version)
        self.context.verify_mode = ssl.CERT_OPTIONAL
        self.seen, self.places = [], {}

    def url(self, path):
        return f"https://127.0.0.1:{self.port}{path}"

    class Handler(web.Handler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            self.server.seen.append((self.path, "x-system-serial-number" in self.headers,
                                     bool(self.connection.getpeercert()), self.client_address[1]))
            place = self.server.places.get(self.path)
            self.send_response(302 if place else 200)
            if place:
                self.send_header("Location", place)
            self.send_header("Content-Length", "0")
            self.end_headers()

        do_HEAD = do_GET


@case
def small_identity():
    """Headers and certificate go only with requests that need them, whichever connection is open."""
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        where = Witness(version)
        paths = ["/role", "/stranger", "/credential", "/stranger2", "/stranger3", "/role2"]
        said = tool("ca=" + SITE.ca_file, "client=" + SITE.client_file, "small", *map(where.url, paths))
        need(said.count("ok status=200") == len(paths), said)
        for path, header, certificate, _ in where.seen:
            need(header == certificate == ("stranger" not in path), where.seen)
        need(len({port for *_, port in where.seen}) == 2, f"connections were not kept: {where.seen}")


@case
def small_identity_redirected():
    """Another origin learns nothing, nor does the first one when it is asked on behalf of another."""
    first, second = Witness(), Witness()
    first.places = {"/away": second.url("/there"), "/round": second.url("/back"), "/near": "/here"}
    second.places = {"/back": first.url("/again")}
    small(first.url("/away"), "client=" + SITE.client_file)
    small(first.url("/round"), "client=" + SITE.client_file)
    small(first.url("/near"), "client=" + SITE.client_file)
    for path, header, certificate, _ in first.seen + second.seen:
        need(header == certificate == (path in ("/away", "/round", "/near", "/here")), (path, header))
    need(len(first.seen) == 5 and len(second.seen) == 2, (first.seen, second.seen))


@case
def artifact_from_a_mirror():
    """A mirror learns nothing about who asks. A server of roles knows the machine anyway, and may want its
    certificate for whatever it serves."""
    mirror, home = Witness(), Witness()
    home.places = {"/moved": mirror.url("/moved")}
    for where, path in ((mirror, "/tool"), (home, "/tool"), (home, "/moved")):
        tool("ca=" + SITE.ca_file, "client=" + SITE.client_file, "role=" + home.url("/{uuid}.yaml?token=x"),
             "root=" + Target().root, "space=1", "artifact", "file", where.url(path), sha(b""), "/opt/tool", "0644")
    need(len(home.seen) >= 2 and len(mirror.seen) >= 2, (home.seen, mirror.seen))
    need(all(header and certificate for _, header, certificate, _ in home.seen), home.seen)
    need(not any(header or certificate for _, header, certificate, _ in mirror.seen), mirror.seen)


@case
def small_stranger_over_http():
    """Plain HTTP tells nobody more than the request for a role must, not even at the role's own server."""
    where, url = script(fixed(200, b"x"))
    where.routes["/stranger"] = fixed(200, b"x")
    small(where.url("/stranger"), "role=" + url)
    need("x-system-serial-number" not in where.seen[0].headers, where.seen[0].headers)


@case
def small_wanted_certificate():
    """nginx answers 400 where it misses a certificate. The advice is one that helps."""
    where, url = script(fixed(400), https=True)
    where.routes["/stranger"] = fixed(400)
    expect(small(url), r"^E_HTTP .*client certificate\? The policy of the image has none")
    expect(small(where.url("/stranger")), r"^E_HTTP .*client certificate\? Only servers of promenade.role=")


@case
def small_redirect_tells_nothing():
    """Nothing that one server got or gave goes to the next: no Referer, no cookie, no login."""
    first, second = SITE.https(), SITE.https()
    first.routes["/x?token=SECRET"] = fixed(302, Location=second.url("/x"), Set_Cookie="a=SECRET; Path=/",
                                            Alt_Svc=f'http/1.1="127.0.0.1:{second.port}"')
    second.routes["/x"] = fixed(401, WWW_Authenticate='Basic realm="all"')
    text = small(first.url("/x?token=SECRET"), "authorization=Basic SECRET", "client=" + SITE.client_file)
    expect(text, r"^E_HTTP status=401 ")
    need("SECRET" not in text, text)
    need(first.seen[0].headers["authorization"] == "Basic SECRET", first.seen[0].headers)
    need(len(second.seen) == 1, "it was asked again")
    need(set(second.seen[0].headers) == {"host", "user-agent", "accept"}, second.seen[0].headers)


@case
def small_echoed_request():
    """Pages, reason phrases and redirects that quote the request bring no secret into a message."""
    where = SITE.https()
    secret = "token=SECRET"

    def echo(status, place=""):
        return lambda request: request.send(
            f"HTTP/1.1 {status} {request.headers['authorization']}\r\nContent-Length: 99\r\n{place}"
            f"WWW-Authenticate: {request.headers['authorization']}\r\n\r\n"
            f"{request.path} {request.headers}".ljust(99)[:99].encode())

    for status in (400, 401, 403, 404, 407, 418, 500, 503):
        where.routes["/x?" + secret] = echo(status)
        text = small(where.url("/x?" + secret), "authorization=Bearer SECRET")
        expect(text, rf"status={status} ")
        need("SECRET" not in text, text)
    for place in (f"http://127.0.0.1/x?{secret}", f"https://u:SECRET@127.0.0.1/?{secret}", f"ftp://u:SECRET@h/#{secret}",
                  f"https://127.0.0.1:1/x?{secret}", f"//u:SECRET@127.0.0.1:1/x#{secret}"):
        where.routes["/x?" + secret] = echo(302, f"Location: {place}\r\n")
        text = small(where.url("/x?" + secret), "authorization=Bearer SECRET")
        expect(text, r"^E_")
        need("SECRET" not in text, text)


@case
def small_refused_urls():
    where, url = script(fixed(200, b"role"))
    expect(small(url, "http=0"), r"^E_TRUST .*plain HTTP is not allowed")
    need(not where.seen, "a request was sent")
    for bad in ("ftp://127.0.0.1/x", "file:///etc/passwd", "127.0.0.1/x", "http://", "",
                "http://u:secret@127.0.0.1/x", "gopher://127.0.0.1/x", "http://a b/"):
        text = small(bad or "nothing")
        expect(text, r"^E_(USAGE|TRUST|NET) ")
        need("secret" not in text, text)


@case
def small_environment():
    where, url = script(fixed(200, b"role"))
    home = tempfile.mkdtemp(dir=SITE.folder)
    with open(os.path.join(home, ".netrc"), "w", encoding="ascii") as netrc:
        netrc.write("machine 127.0.0.1 login u password secret\n")
    proxy, keys = Server(), os.path.join(home, "keys")
    env = {name: f"http://u:secret@127.0.0.1:{proxy.port}/" for name in (
        "http_proxy", "https_proxy", "all_proxy", "HTTPS_PROXY", "ALL_PROXY")}
    env.update(HOME=home, NETRC=home + "/.netrc", SSL_CERT_FILE="/nonexistent", CURL_CA_BUNDLE="/nonexistent",
               SSLKEYLOGFILE=keys)
    expect(small(url, env=env), r"^ok ")
    where.routes["/x"] = fixed(401, WWW_Authenticate='Basic realm="all"')
    expect(small(url, env=env), r"^E_HTTP status=401 ")
    need(len(where.seen) == 2 and not any("authorization" in seen.headers for seen in where.seen), "netrc was read")
    _, url = script(fixed(200, b"role"), https=True)
    expect(small(url, env=env), r"^ok ")
    need(not proxy.seen, "a proxy was asked")
    need(not os.path.exists(keys), "the keys of TLS were written to a file")


@case
def small_post():
    where, url = script([fixed(200, b"thanks"), fixed(302, Location="/y")], https=True)
    body = os.path.join(SITE.folder, "event")
    with open(body, "wb") as out:
        out.write(b'{"name": "promenade/cni"}')
    expect(small(url, "post=" + body), r"^ok status=200 ")
    request = where.seen[0]
    need(request.method == "POST" and request.body == b'{"name": "promenade/cni"}', request.body)
    need(request.headers["content-type"] == "application/json", request.headers)
    need("expect" not in request.headers, request.headers)
    expect(small(url, "post=" + body), r"^E_HTTP .*a body is not sent on")


@case
def small_secret_url():
    _, url = script(fixed(404))
    text = small(url + "?token=secret#part")
    need("secret" not in text, text)


def panicked(name):
    """A machine whose pstore has a panic in two parts, one of which cannot be read."""
    folder = os.path.join(SITE.folder, name, "sys/fs/pstore")
    os.makedirs(os.path.join(folder, "dmesg-erst-3"))
    for number, text in ((1, "Panic#1 Part1\n<0>[    9.1] Kernel panic - not syncing: why\n"),
                         (2, "Panic#1 Part2\n<6>[    0.1] Command line: token=secret\n")):
        with open(f"{folder}/dmesg-erst-{number}", "w", encoding="ascii") as record:
            record.write(text)
    return folder


@case
def panic_is_cleared_when_the_server_has_it():
    folder = panicked("taken")
    where, url = script(fixed(200), https=True)
    tool("ca=" + SITE.ca_file, "run=" + folder[:-len("/sys/fs/pstore")], "panic", url)
    event = json.loads(where.seen[0].body)
    need(event["name"] == "promenade/panic" and event["result"] == "WARN", event)
    need(event["description"] == "Kernel panic - not syncing: why", event)
    text = base64.b64decode(event["files"][0]["content"]).decode()
    need(text.index("Part2") < text.index("Part1") and "secret" not in text, text)
    need(os.listdir(folder) == ["dmesg-erst-3"], os.listdir(folder))


@case
def panic_stays_until_a_server_takes_it():
    folder = panicked("kept")
    machine = "run=" + folder[:-len("/sys/fs/pstore")]
    for route in (fixed(403), fixed(500), fixed(302, Location="/y")):
        where, url = script(route, https=True)
        tool("ca=" + SITE.ca_file, machine, "panic", url)
        need(where.seen and len(os.listdir(folder)) == 3, os.listdir(folder))
    where, url = script(fixed(200))
    tool(machine, "panic", url)
    need(not where.seen and len(os.listdir(folder)) == 3, "it went over plain HTTP")


# Streams.

def stream(*pairs, options=()):
    text = tool("ca=" + SITE.ca_file, *options, "stream", *pairs)
    need("progress" not in text, text)
    return text


def out_file():
    handle, path = tempfile.mkstemp(dir=SITE.folder)
    os.close(handle)
    return path


def same(path, data):
    with open(path, "rb") as have:
        need(have.read() == data, "the bytes differ")


DATA = random.Random(1).randbytes(300000)


def stream_one(routes, data=DATA, options=("limit=1000000",)):
    """Streams /x once; the tool's text and the server."""
    where, url = script(routes)
    path = out_file()
    text = stream(url, path, options=options)
    if text.startswith("ok"):
        same(path, data)
    return text, where


@case
def stream_plain():
    for route in (file_of(DATA), file_of(DATA, etag=None), file_of(DATA, length=False),
                  chunked(DATA[:100000], DATA[100000:])):
        text, where = stream_one(route)
        expect(text, r"ok received=300000")
        need(len(where.seen) == 1, "more than one request")
    expect(stream_one(file_of(b""), b"")[0], r"ok received=0")


@case
def stream_resumed():
    text, where = stream_one([file_of(DATA, cut=100000), file_of(DATA, cut=50000), file_of(DATA)])
    expect(text, r"ok received=300000")
    need([r.headers.get("range") for r in where.seen] == [None, "bytes=100000-", "bytes=150000-"],
         [r.headers for r in where.seen])


@case
def stream_other_etags():
    """The servers behind one name give the same bytes different ETags; caches change them."""
    for etag, modified in (('"v2"', None), ('W/"weak"', "Sun, 22 Nov 2026 10:00:00 GMT"), (None, None)):
        text, where = stream_one([file_of(DATA, cut=1000), file_of(DATA, etag=etag, modified=modified)])
        expect(text, r"ok received=300000")
        need(where.seen[1].headers["range"] == "bytes=1000-", where.seen[1].headers)
        need("if-range" not in where.seen[1].headers, "the part was made to depend on the ETag")


@case
def stream_no_ranges():
    text, where = stream_one([file_of(DATA, cut=100000, ranges=False), file_of(DATA, ranges=False)])
    expect(text, r"ok received=300000")
    need(len(where.seen) == 2, "requests")


@case
def stream_wrong_range():
    text, where = stream_one([file_of(DATA, cut=100000), file_of(DATA, wrong_start=10), file_of(DATA)])
    expect(text, r"ok received=300000")
    need("range" not in where.seen[2].headers, "asked for a part again")
    text, where = stream_one([file_of(DATA, cut=100000), file_of(DATA, total=400000), file_of(DATA)])
    expect(text, r"ok received=300000")
    need("range" not in where.seen[2].headers, "asked for a part again")


@case
def stream_unasked_part():
    text, _ = stream_one([raw(b"HTTP/1.1 206 P\r\nContent-Range: bytes 5-9/10\r\nContent-Length: 5"
                              b"\r\n\r\n56789"), file_of(DATA)])
    expect(text, r"ok received=300000")


@case
def stream_not_satisfiable():
    for status in (416, 400, 403, 501):
        text, where = stream_one([file_of(DATA, cut=100000), fixed(status), file_of(DATA)])
        expect(text, r"ok received=300000")
        need("range" not in where.seen[2].headers, "asked for a part again")


@case
def stream_other_length():
    for other in (DATA + b"more", DATA[:500]):
        text, _ = stream_one([file_of(DATA, cut=1000), file_of(other, ranges=False)], other)
        expect(text, rf"ok received={len(other)}")


@case
def stream_lie():
    text, where = stream_one(fixed(200, DATA[:1000], length=300000))
    expect(text, r"^E_NET .*after 4 attempts")
    need(len(where.seen) <= 5, f"{len(where.seen)} requests")


@case
def stream_server_errors():
    text, where = stream_one([fixed(503, Retry_After="1"), fixed(500), file_of(DATA)])
    expect(text, r"ok received=300000")
    for status, requests in ((404, 1), (403, 1), (401, 1), (410, 1), (412, 1), (503, 4), (429, 4)):
        text, where = stream_one(fixed(status))
        expect(text, rf"^E_(NOT_YET|HTTP) .*{status}")
        need(len(where.seen) == requests, f"{status}: {len(where.seen)} requests")
    expect(stream_one(fixed(204, length=""))[0], r"^E_HTTP .*no body")


@case
def stream_stall():
    text, where = stream_one([file_of(DATA, cut=100000, stall=True), file_of(DATA)],
                             options=["limit=1000000", *IMPATIENT])
    expect(text, r"ok received=300000")
    need(where.seen[0].left, "the stall was not seen: the server went first")


@case
def stream_redirect():
    mirror = SITE.https()
    mirror.routes["/y"] = [file_of(DATA, cut=1000), file_of(DATA)]
    text, where = stream_one(fixed(302, Location=mirror.url("/y", "localhost")))
    expect(text, r"ok received=300000")
    need(mirror.seen[1].headers.get("range") == "bytes=1000-", "Range was lost")
    need("x-system-serial-number" not in mirror.seen[1].headers, "the header was given away")


@case
def stream_too_big():
    for route in (file_of(DATA), file_of(DATA, length=False), endless(b"x" * 1000, start=b"HTTP/1.1 200 "
                                                                         b"OK\r\n\r\n")):
        text, where = stream_one(route, options=["limit=1000"])
        expect(text, r"^E_TOO_BIG ")
        need(len(where.seen) == 1, "tried again")


@case
def stream_parallel():
    """Nobody is answered before two ask at once; after that a fifth would have its time to come."""
    where, lock, together = Server(), threading.Lock(), threading.Event()
    running, most = [0], [0]

    def count(change):
        with lock:
            running[0] += change
            most[0] = max(most[0], running[0])
            if running[0] > 1:
                together.set()

    def serve(request):
        count(1)
        together.wait(60)
        time.sleep(0.1)
        count(-1)  # before the answer: its reader may come back sooner than this thread
        request.reply(200, DATA)

    pairs = []
    for number in range(9):
        where.routes[f"/{number}"] = serve if number != 5 else fixed(403)
        pairs += [where.url(f"/{number}"), out_file()]
    text = stream(*pairs, options=["limit=1000000"])
    expect(text, r"^E_HTTP .*403")
    need(text.count("ok received=300000") == 8, text)
    need(2 <= most[0] <= 4, f"{most[0]} at once")


# Artifacts.

def tar_of(files, compression="gz", **more):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:" + compression, **more) as tar:
        for name, data in files.items():
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(data), 0o644 if name.endswith("LICENSE") else 0o755
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


class Target:
    """An installed OS's root, and artifacts put into it."""

    def __init__(self, prefix=()):
        self.root = tempfile.mkdtemp(dir=SITE.folder)
        self.prefix = prefix

    def path(self, name):
        return os.path.join(self.root, name.lstrip("/"))

    def put(self, name, data=b"old"):
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "wb") as out:
            out.write(data)

    def read(self, name):
        with open(self.path(name), "rb") as data:
            return data.read()

    def run(self, *words, options=()):
        return tool("ca=" + SITE.ca_file, "root=" + self.root, *options, "artifact", *words,
                    prefix=self.prefix)

    def leftovers(self):
        return [os.path.join(top, name) for top, directories, files in os.walk(self.root)
                for name in directories + files if "promenade-new" in name or name.startswith(".")]

    def clean(self):
        need(not self.leftovers(), f"left over: {self.leftovers()}")

    def state(self):
        """Everything that a write would change."""
        found = {}
        for top, directories, files in os.walk(self.root):
            for name in directories + files:
                info = os.lstat(os.path.join(top, name))
                found[os.path.join(top, name)] = (info.st_ino, info.st_mode, info.st_mtime_ns,
                                                  info.st_ctime_ns, info.st_size)
        return found


PLUGINS = {"bridge": b"bridge 1", "loopback": os.urandom(100000), "LICENSE": b"words"}


@case
def artifact_file():
    where, url = script(file_of(DATA))
    target = Target()
    words = ("file", url, sha(DATA), "/usr/local/bin/kubelet", "0755")
    expect(target.run(*words, options=["check=1"]), r"check fetch 'http://.*/x' into '/usr/local/bin/kub")
    need(not os.listdir(target.root), "the check wrote")
    expect(target.run(*words), r"^ok \ncheck done")
    need(target.read("/usr/local/bin/kubelet") == DATA, "bytes")
    need(stat.S_IMODE(os.stat(target.path("/usr/local/bin/kubelet")).st_mode) == 0o755, "mode")
    target.clean()
    before = target.state()
    expect(target.run(*words), r"^ok \ncheck done")
    need(target.state() == before, "the second run wrote")
    need(len(where.seen) == 1, "fetched twice")


@case
def artifact_file_replaced():
    target = Target()
    target.put("/opt/tool", b"old")
    new = b"new" * 1000
    where, url = script(file_of(new))
    expect(target.run("file", url, sha(new), "/opt/tool", "0644"), r"^ok ")
    need(target.read("/opt/tool") == new, "bytes")
    target.put("/opt/elsewhere", b"keep")
    os.unlink(target.path("/opt/tool"))
    os.symlink("elsewhere", target.path("/opt/tool"))
    expect(target.run("file", url, sha(new), "/opt/tool", "0644"), r"^ok ")
    need(target.read("/opt/elsewhere") == b"keep", "a link was written through")
    need(not os.path.islink(target.path("/opt/tool")), "the link stayed")
    expect(target.run("file", url, sha(new), "/opt/tool", "0600"), r"^ok \ncheck done")
    need(len(where.seen) == 2, "fetched for a mode")
    need(stat.S_IMODE(os.stat(target.path("/opt/tool")).st_mode) == 0o600, "mode")
    with open(target.path("/opt/tool"), "ab") as out:
        out.write(b"tampered")
    expect(target.run("file", url, sha(new), "/opt/tool", "0600", options=["check=1"]), r"check fetch")
    os.makedirs(target.path("/opt/dir"))
    expect(target.run("file", url, sha(new), "/opt/dir", "0600"), r"^EISDIR .*is a directory")


@case
def artifact_file_there():
    """A file that an image brought along is hashed once, not fetched."""
    where, url = script(file_of(DATA))
    target = Target()
    target.put("/usr/bin/kubelet", DATA)
    os.chmod(target.path("/usr/bin/kubelet"), 0o755)
    words = ("file", url, sha(DATA), "/usr/bin/kubelet", "0755")
    expect(target.run(*words, options=["check=1"]), r"check done")
    need(len(target.state()) == 3, "the check wrote")
    expect(target.run(*words), r"^ok \ncheck done")
    need(not where.seen, "fetched")


@case
def artifact_plain():
    """An archive of images is kept as containerd 1.x reads it; what is damaged is cut off there."""
    once = subprocess.run(["gzip", "-c"], input=DATA, stdout=subprocess.PIPE, check=True).stdout
    packed = [(DATA, DATA), (once, DATA), (once[:12], b"")]
    for program, data, wanted in (("bzip2", DATA, DATA), ("xz", DATA, DATA), ("zstd", DATA, DATA), ("zstd", once, b"")):
        packed.append((subprocess.run([program, "-c"], input=data, stdout=subprocess.PIPE, check=True).stdout, wanted))
    for data, wanted in packed:
        where, url = script(file_of(data))
        target = Target()
        text = target.run("plain", url, sha(data), "/var/images.tar", "0644", options=["log=1"])
        expect(text, r"ok \ncheck done" if wanted else r"warn.*x': (is packed twice|unpacks to nothing|does not unpack)")
        expect(target.run("plain", url, sha(data), "/var/images.tar", "0644"), r"^ok \ncheck done")
        need(target.read("/var/images.tar") == wanted, data[:4])
        need(len(where.seen) == 1, "fetched twice")
        target.clean()


@case
def artifact_wrong_digest():
    where, url = script(file_of(DATA))
    target = Target()
    target.put("/opt/tool", b"old")
    text = target.run("file", url, sha(b"other"), "/opt/tool", "0755")
    expect(text, r"^E_DIGEST .*has SHA-256 " + sha(DATA) + ", the role says " + sha(b"other"))
    need(target.read("/opt/tool") == b"old", "published")
    need(len(where.seen) == 1, "fetched again")
    target.clean()
    target.put("/opt/cni/bin/bridge", b"old")
    archive = tar_of(PLUGINS)
    _, url = script(file_of(archive))
    text = target.run("plugins", url, sha(b"other"), "/opt/cni/bin", "0755")
    expect(text, r"^E_DIGEST ")
    need(os.listdir(target.path("/opt/cni/bin")) == ["bridge"], "published")
    target.clean()


@case
def artifact_damaged():
    """Bytes that are not the role's are not blamed for what is in them."""
    archive = tar_of(PLUGINS)
    for data in (archive[:500], b"<html>error</html>", archive[:200] + b"\0" * 50 + archive[250:],
                 tar_of({"../evil": b"x"})):
        _, url = script(file_of(data))
        target = Target()
        expect(target.run("plugins", url, sha(archive), "/opt/cni/bin", "0"), r"^E_DIGEST ")
        target.clean()
        need(not os.path.exists(target.path("/opt/cni/bin")), "published")


@case
def artifact_refused():
    for name, pattern in (("../evil", r"'\.\./evil': its name has '\.\.'"), ("bridge/x", "is a folder here")):
        data = tar_of({"bridge": b"b", name: b"x"})
        where, url = script(file_of(data))
        target = Target()
        target.put("/opt/cni/bin/old", b"old")
        for _ in range(2):
            expect(target.run("plugins", url, sha(data), "/opt/cni/bin", "0"),
                   rf"^E_ARCHIVE unpack 'http://.*': entry .*{pattern}")
            need(os.listdir(target.path("/opt/cni/bin")) == ["old"], "published")
        need(ranges(where) == [None], "fetched again to be refused again")


@case
def artifact_plugins():
    first, second = tar_of(PLUGINS), tar_of({"bridge": b"bridge 2", "vlan": b"v"}, "xz")
    where = Server()
    where.routes.update({"/1": file_of(first), "/2": file_of(second)})
    target = Target()
    target.put("/opt/cni/bin/calico", b"an operator's")
    target.put("/opt/cni/bin/bridge", b"bridge 0")
    target.put("/opt/cni/bin/conf/x/y", b"deep")
    os.symlink("/usr/bin/other", target.path("/opt/cni/bin/link"))
    inode = os.stat(target.path("/opt/cni/bin/calico")).st_ino
    words = ("plugins", where.url("/1"), sha(first), "/opt/cni/bin", "0")
    expect(target.run(*words), r"^ok \ncheck done")
    need(sorted(os.listdir(target.path("/opt/cni/bin"))) == ["bridge", "calico", "conf", "link", "loopback"], "contents")
    need(target.read("/opt/cni/bin/bridge") == b"bridge 1", "ours")
    need(os.stat(target.path("/opt/cni/bin/calico")).st_ino == inode, "theirs")
    need(target.read("/opt/cni/bin/conf/x/y") == b"deep", "theirs, deep")
    target.clean()
    before = target.state()
    expect(target.run(*words), r"^ok \ncheck done")
    need(target.state() == before and len(where.seen) == 1, "the second run did something")
    expect(target.run("plugins", where.url("/2"), sha(second), "/opt/cni/bin", "0"), r"^ok \ncheck done")
    need(sorted(os.listdir(target.path("/opt/cni/bin"))) == ["bridge", "calico", "conf", "link", "loopback", "vlan"],
         "a network may use those of the first archive")
    need(stat.S_IMODE(os.stat(target.path("/opt/cni/bin")).st_mode) == 0o755, "mode")
    target.clean()


@case
def artifact_plugins_layouts():
    """Where the projects' archives have their plugins."""
    for name, files in {
            "plugins 1.8": {"./LICENSE": b"l", "./bridge": b"p"},
            "multus": {"multus-cni_4.2.3_linux_amd64/LICENSE": b"", "multus-cni_4.2.3_linux_amd64/bridge": b"p"},
            "flannel": {"bridge-amd64": b"p"},
            "k3s's data": {"bin/bridge": b"p", "etc/x": b"", "bin/aux/iptables": b""},
            "containerd with CNI": {"etc/crictl.yaml": b"", "opt/cni/bin/bridge": b"p", "usr/local/bin/ctr": b""},
            "nerdctl-full": {"bin/ctr": b"", "libexec/cni/bridge": b"p", "share/doc/README.md": b""},
            "calico": {"release-v3.31.0/bin/cni/amd64/bridge": b"p", "release-v3.31.0/bin/cni/arm64/bridge": b"q",
                       "release-v3.31.0/images/x.tar": b""}}.items():
        data = tar_of(files)
        _, url = script(file_of(data))
        target = Target()
        expect(target.run("plugins", url, sha(data), "/opt/cni/bin", "0"), r"^ok \ncheck done")
        need(target.read("/opt/cni/bin/bridge") == b"p", name)
        need(name in ("k3s's data",) or os.listdir(target.path("/opt/cni/bin")) == ["bridge"], f"{name}: more")
        target.clean()


@case
def artifact_plugins_several():
    """flannel's beside those of the CNI project; then in the other order, and one of another version."""
    upstream, flannel, newer = (tar_of(dict.fromkeys(names, b"p")) for names in (
        ("bridge", "vlan", "LICENSE"), ("flannel-amd64",), ("bridge", "loopback", "LICENSE")))
    where = Server()
    where.routes.update({"/1": file_of(upstream), "/2": file_of(flannel), "/3": file_of(newer)})
    target = Target()

    def run(*paths):
        words = []
        for part, (path, data) in enumerate(paths):
            words += ["plugins", where.url(path), sha(data), "/opt/cni/bin", str(part)]
        expect(target.run(*words), r"^ok \ncheck done\ncheck done")
        return sorted(os.listdir(target.path("/opt/cni/bin")))
    for _ in range(2):
        need(run(("/1", upstream), ("/2", flannel)) == ["bridge", "flannel", "vlan"], "not all")
    target.put("/opt/cni/bin/bridge", b"a network's own")
    need(run(("/1", upstream), ("/2", flannel)) and len(where.seen) == 2, "fetched again")
    for _ in range(2):
        need(run(("/2", flannel), ("/3", newer)) == ["bridge", "flannel", "loopback", "vlan"],
             "after the change")
    need(len(where.seen) == 4, "fetched again")
    where.routes["/1"] = fixed(503)
    os.unlink(target.path("/opt/cni/bin/vlan"))
    words = [word for part, (path, data) in enumerate((("/3", newer), ("/1", upstream))) for word in
             ("plugins", where.url(path), sha(data), "/opt/cni/bin", str(part))]
    expect(target.run(*words), r"^E_NOT_YET ")
    need(sorted(os.listdir(target.path("/opt/cni/bin"))) == ["bridge", "flannel", "loopback"],
         "plugins went although their new archive did not come")


@case
def artifact_modules_links():
    """Debian's and Fedora's trees have links to headers, which are not in them."""
    release, top = "6.12.1-test", tempfile.mkdtemp(dir=SITE.folder)
    folder = f"{top}/lib/modules/{release}"
    os.makedirs(folder + "/kernel/net")
    for name in "modules.dep", "kernel/net/bridge.ko":
        with open(f"{folder}/{name}", "w", encoding="ascii") as out:
            out.write(name)
    os.symlink(f"/usr/src/linux-headers-{release}", folder + "/build")
    os.symlink("build", folder + "/source")
    os.symlink("../../../usr/src", folder + "/up")
    data = subprocess.run(["tar", "-cJ", "-C", top, "lib"], stdout=subprocess.PIPE, check=True).stdout
    _, url = script(file_of(data))
    target = Target()
    expect(target.run("modules", url, sha(data), f"/lib/modules/{release}", release, options=["log=1"]),
           r"^ok \ncheck done")
    need(sorted(os.listdir(target.path(f"/lib/modules/{release}"))) == ["kernel", "modules.dep", "source"], "contents")
    target.clean()


@case
def artifact_left_out():
    """The operator follows the advice, and has the file."""
    folder = tempfile.mkdtemp(dir=SITE.folder)
    for path, text in ("/lib/cni", b"the program"), ("/pack/loopback", b"p"):
        os.makedirs(os.path.dirname(folder + path))
        with open(folder + path, "wb") as out:
            out.write(text)
        os.chmod(folder + path, 0o755)
    os.symlink("../lib/cni", folder + "/pack/bridge")
    for options in "-cz", "-chz":
        data = subprocess.run(["tar", options, "-C", folder + "/pack", "."], stdout=subprocess.PIPE, check=True).stdout
        _, url = script(file_of(data))
        target = Target()
        text = target.run("plugins", url, sha(data), "/opt/cni/bin", "0", options=["log=1"])
        if options == "-cz":
            expect(text, r"'bridge' and 0 other\(s\) are left out: .*'tar -h'")
            need(os.listdir(target.path("/opt/cni/bin")) == ["loopback"], "a link that leads out")
    need(target.read("/opt/cni/bin/bridge") == b"the program", "the advice did not help")


@case
def artifact_linked_directory():
    """Debian's containerd looks in /usr/lib/cni; sites link one to the other, some absolutely."""
    data = tar_of(PLUGINS)
    for link in ("../../usr/lib/cni", "/usr/lib/cni"):
        _, url = script(file_of(data))
        target = Target()
        target.put("/usr/lib/cni/theirs", b"t")
        os.makedirs(target.path("/opt/cni"))
        os.symlink(link, target.path("/opt/cni/bin"))
        expect(target.run("plugins", url, sha(data), "/opt/cni/bin", "0"), r"^ok \ncheck done")
        need(os.readlink(target.path("/opt/cni/bin")) == link, "the link went")
        need(target.read("/usr/lib/cni/bridge") == b"bridge 1", "not where the link leads")
        need(target.read("/usr/lib/cni/theirs") == b"t", "theirs went")
        target.clean()


@case
def artifact_hostile_links():
    """Links in the installed OS lead nowhere else."""
    outside = tempfile.mkdtemp(dir=SITE.folder)
    data = tar_of(PLUGINS)
    for link in (outside, "../../../../../../../.." + outside):
        _, url = script(file_of(data))
        target = Target()
        os.symlink(link, target.path("/opt"))
        expect(target.run("plugins", url, sha(data), "/opt/cni/bin", "0"), r"^(ENOENT|ENOTDIR|E\w+|ok) ")
        need(not os.listdir(outside), "made something outside")


@case
def artifact_tree():
    one, two = tar_of({"a/b": b"1", "top": b"t"}), tar_of({"a/c": b"2"}, "bz2")
    where = Server()
    where.routes.update({"/1": file_of(one), "/2": file_of(two)})
    target = Target()
    expect(target.run("tree", where.url("/1"), sha(one), "/opt/tree", "0"), r"^ok \ncheck done")
    need(target.read("/opt/tree/a/b") == b"1", "bytes")
    expect(target.run("tree", where.url("/2"), sha(two), "/opt/tree", "0"), r"^ok \ncheck done")
    need(os.listdir(target.path("/opt/tree/a")) == ["c"], "the old tree stayed")
    os.unlink(target.path("/opt/tree/a/c"))
    expect(target.run("tree", where.url("/2"), sha(two), "/opt/tree", "0", options=["check=1"]),
           "check unpack")
    target.put("/usr/local/theirs")
    expect(target.run("tree", where.url("/2"), sha(two), "/usr/local", "0"),
           r"^EEXIST .*was not unpacked by this agent \(it holds 'theirs'\)")
    need(target.read("/usr/local/theirs") == b"old", "replaced what is not ours")
    os.makedirs(target.path("/opt/empty"))
    expect(target.run("tree", where.url("/2"), sha(two), "/opt/empty", "0"), r"^ok \ncheck done")
    target.put("/opt/file")
    expect(target.run("tree", where.url("/2"), sha(two), "/opt/file", "0"), r"^ENOTDIR ")
    target.clean()


@case
def artifact_modules():
    release = "6.12.1-test"
    files = {"modules.dep": b"a: b\n", "kernel/net/bridge.ko": b"ko" * 1000}
    for prefix in ("", release + "/", f"lib/modules/{release}/", f"./usr/lib/modules/{release}/"):
        data = tar_of({prefix + name: content for name, content in files.items()}, "xz")
        _, url = script(file_of(data))
        target = Target()
        os.makedirs(target.path("/usr/lib"))
        os.symlink("usr/lib", target.path("/lib"))
        target.put(f"/usr/lib/modules/{release}/half-installed")
        words = ("modules", url, sha(data), f"/lib/modules/{release}", release)
        expect(target.run(*words), r"^ok \ncheck done")
        need(target.read(f"/usr/lib/modules/{release}/kernel/net/bridge.ko") == b"ko" * 1000, "bytes")
        need(os.listdir(target.path("/usr/lib/modules")) == [release], "others")
        target.clean()
        before = target.state()
        expect(target.run(*words), r"^ok \ncheck done")
        need(target.state() == before, "the second run wrote")
    data = tar_of({"5.0-other/modules.dep": b""})
    _, url = script(file_of(data))
    target = Target()
    expect(target.run("modules", url, sha(data), f"/lib/modules/{release}", release),
           rf"^E_ARCHIVE unpack .*holds no modules.dep of kernel {release} \(at its top is '5.0-other'\)")


@case
def artifact_many():
    """Several at once, of all kinds; one that fails does not keep the others."""
    where, target, words = Server(), Target(), []
    for number in range(8):
        data = tar_of({"p": b"%d" % number}) if number % 2 else b"%d" % number * 1000
        where.routes[f"/{number}"] = file_of(data) if number != 4 else fixed(404)
        words += ["tree" if number % 2 else "file", where.url(f"/{number}"), sha(data), f"/a/{number}",
                  "0644"]
    text = target.run(*words)
    expect(text, r"^E_NOT_YET .*/4': HTTP status 404")
    need(text.count("check done") == 7, text)
    where.routes["/4"] = file_of(b"4" * 1000)
    expect(target.run(*words), r"^ok ")
    need(len(where.seen) == 9, f"{len(where.seen)} requests")
    target.clean()


@case
def artifact_changes_midway():
    """The server gets the right file while the wrong one is being fetched."""
    old, new = os.urandom(len(DATA)), DATA
    where, url = script([file_of(old, cut=100000, etag='"old"'), file_of(new, etag='"new"')])
    target = Target()
    expect(target.run("file", url, sha(new), "/opt/tool", "0755"), r"^ok \ncheck done")
    need(target.read("/opt/tool") == new, "bytes")
    need([r.headers.get("range") for r in where.seen] == [None, "bytes=100000-", None], "requests")
    data = tar_of({"p": DATA})
    where, url = script([file_of(os.urandom(len(data) + 5), cut=1000, etag='"old"'), file_of(data)])
    expect(target.run("plugins", url, sha(data), "/opt/cni/bin", "0"), r"^ok \ncheck done")
    target.clean()


@case
def artifact_cut_archive():
    files = {f"p{n}": os.urandom(50000) for n in range(10)}
    for compression in ("gz", "bz2", "xz"):
        data = tar_of(files, compression)
        where, url = script([file_of(data, cut=n * 30000 + 777) for n in range(1, 5)] + [file_of(data)])
        target = Target()
        expect(target.run("plugins", url, sha(data), "/opt/cni/bin", "0"), r"^ok \ncheck done")
        for name, content in files.items():
            need(target.read("/opt/cni/bin/" + name) == content, "bytes")
        need(sum(int(r.headers.get("range", "bytes=0-")[6:-1]) > 0 for r in where.seen) == 4, "resumed")
        target.clean()


@case
def artifact_no_space():
    if os.geteuid() != 0:
        raise unittest.SkipTest("not root: no file system of its own to fill")
    big, packed = os.urandom(3 << 20), tar_of({"big": os.urandom(3 << 20)}, "xz")
    mount = 'mount -t tmpfs -o size=1m none "$ROOT" && exec "$0" "$@"'
    for kind, data, length in (("file", big, True), ("plugins", packed, True), ("file", big, False),
                               ("plugins", packed, False)):
        _, url = script(file_of(data, length=length))
        root = tempfile.mkdtemp(dir=SITE.folder)
        done = subprocess.run([*namespace.new("mount"), "sh", "-c", mount, TOOL, *QUICK, "root=" + root, "artifact",
                               kind, url, sha(data), "/d/x", "0755"], env={**os.environ, "ROOT": root},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
        text = done.stdout.decode()
        expect(text, r"^ENOSPC .*needs (more than )?4 MiB, [01] MiB are free" if length
               else r"^ENOSPC .*No space left")


def crowded(size, *words, prepare="true", only="check=0"):
    """What the tool says on a root of that size with a /var of its own, both filled by prepare."""
    root = tempfile.mkdtemp(dir=SITE.folder)
    mount = (f'mount -t tmpfs -o size={size} none "$ROOT" && mkdir "$ROOT/var" && '
             f'mount -t tmpfs -o size={size} none "$ROOT/var" && cd "$ROOT" && {prepare} && exec "$0" "$@"')
    done = subprocess.run([*namespace.new("mount"), "sh", "-c", mount, TOOL, *QUICK, "root=" + root, "space=1",
                           only, "artifact", *words], env={**os.environ, "ROOT": root}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=60, check=False)
    return done.stdout.decode()


@case
def artifact_no_space_in_all():
    """Each fits, all of them do not: said before the first byte is fetched."""
    if os.geteuid() != 0:
        raise unittest.SkipTest("not root: no file system of its own to fill")
    where = Server()
    half = {name: os.urandom(3 << 20) for name in "abc"}
    for name, data in half.items():
        where.routes["/" + name] = file_of(data)

    def words(*places):
        return [word for name, place in zip(half, places) for word in
                ("file", where.url("/" + name), sha(half[name]), place, "0644")]

    def methods():
        seen = [request.method for request in where.seen]
        where.seen.clear()
        return seen

    expect(crowded("5m", *words("/opt/a", "/var/lib/b", "/var/lib/c")),
           r"^ENOSPC the file system of '/var' has [45] MiB free, and 2 download.* at least 7 MiB there: "
           r"2 MiB are missing; make room, ")
    need(methods() == ["HEAD"] * 3, "something was fetched")
    expect(crowded("5m", *words("/opt/a", "/opt/b")), r"^ENOSPC the file system of '/' has")
    need(methods() == ["HEAD"] * 2, "something was fetched")
    expect(crowded("5m", *words("/opt/a", "/var/lib/b")), r"^ok \ncheck done\ncheck done")
    methods()
    # An archive lies beside its tree. What an earlier run has fetched is there already.
    archive, zeros = tar_of({"big": half["a"]}), bytes(3 << 20)
    where.routes.update({"/t": file_of(archive), "/z": file_of(zeros)})
    expect(crowded("5m", "tree", where.url("/t"), sha(archive), "/opt/t", "0"), r"^ENOSPC .* at least 7 MiB there")
    need(methods() == ["HEAD"], "something was fetched")
    fetched = f"mkdir -p opt/.z.promenade-new && head -c 2621440 /dev/zero >opt/.z.promenade-new/{sha(zeros)}"
    expect(crowded("4m", "file", where.url("/z"), sha(zeros), "/opt/z", "0644", prepare=fetched), r"^ok \ncheck done")
    methods()
    # What is replaced is given back, and a server that does not say a size holds up nothing.
    old = "mkdir opt && head -c 3145728 /dev/zero >opt/a"
    expect(crowded("8m", *words("/opt/a", "/opt/b"), prepare=old, only="check=1"), r"^check fetch")
    methods()
    where.routes["/a"] = lambda r: r.reply(405) if r.method == "HEAD" else file_of(half["a"])(r)
    expect(crowded("5m", *words("/opt/a")), r"^ok \ncheck done")
    where.routes["/a"] = server.close
    methods()
    expect(crowded("5m", *words("/opt/a", "/opt/b")), r"^E_NET ")
    need(methods().count("HEAD") == 1, "a dead server was asked for every size")


@case
def artifact_part_of_an_earlier_role():
    """It fills the disk, and goes before the new role is refused for that."""
    if os.geteuid() != 0:
        raise unittest.SkipTest("not root: no file system of its own to fill")
    data, root = os.urandom(3 << 20), tempfile.mkdtemp(dir=SITE.folder)
    _, url = script(file_of(data))
    with open(root + ".yaml", "w", encoding="ascii") as out:
        out.write("apiVersion: promenade/v1\nkind: Role\nname: n\nnode: {installAgent: false, pinAddress: false}\n"
                  f'artifacts: [{{url: "{url}", sha256: "{sha(data)}", path: /opt/new}}]\n')
    prepare = ('mount -t tmpfs none /run && mount -t tmpfs -o size=5m none "$0" && cd "$0" && '
               'mkdir -p etc/promenade opt/.old.promenade-new && echo ID=debian >etc/os-release && '
               f'echo "artifacts {sha(b"old")} /opt/old" >etc/promenade/made && '
               f'head -c 3145728 /dev/zero >opt/.old.promenade-new/{sha(b"old")} && cd / && '
               '"$1" apply --root "$0" "$0.yaml" && ls -A "$0/opt"')
    done = subprocess.run([*namespace.new("mount"), "sh", "-c", prepare, root, AGENT], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=60, check=False)
    expect(done.stdout.decode(), r"\nnew\n$")


@case
def artifact_crowded():
    """Another agent's file of the staging name, and a stale one of a killed run."""
    target = Target()
    target.put("/opt/.tool.promenade-new", b"half")
    target.put("/opt/cni/.bin.promenade-new/half", b"half")
    plugins = tar_of(PLUGINS)
    where = Server()
    where.routes.update({"/f": file_of(DATA), "/p": file_of(plugins)})
    words = ["file", where.url("/f"), sha(DATA), "/opt/tool", "0755", "plugins", where.url("/p"),
             sha(plugins), "/opt/cni/bin", "0"]
    expect(target.run(*words), r"^ok \ncheck done\ncheck done")
    target.clean()
    target.put("/opt/.tool.promenade-new", b"half")
    expect(target.run(*words, options=["check=1"]), r"remove what a stopped run left beside '/opt/tool'")
    expect(target.run(*words), r"^ok \ncheck done\ncheck done")
    target.clean()


def visible(target, name, old, new):
    """What a reader sees: the old or the new, never a part."""
    path = target.path(name)
    if not os.path.exists(path):
        return old is None
    if os.path.isdir(path):
        have = {entry: target.read(f"{name}/{entry}") for entry in os.listdir(path)}
    else:
        have = target.read(name)
    return have in (old, new)


@case
def artifact_killed():
    """kill -9 at many moments; nothing half-written is ever visible and the next run converges."""
    data = os.urandom(2 << 20)
    new = {f"p{n}": os.urandom(200000) for n in range(10)}
    archive, old = tar_of(new), {"p0": b"old", "p1": b"old"}
    rng = random.Random(7)
    killed = 0
    for number in range(30):
        where, target = Server(), Target()
        for route, content in (("/f", data), ("/p", archive)):
            where.routes[route] = slowly(content)
        target.put("/opt/f", b"old")
        for name, content in old.items():
            target.put("/opt/cni/bin/" + name, content)
        words = ["file", where.url("/f"), sha(data), "/opt/f", "0755", "plugins", where.url("/p"),
                 sha(archive), "/opt/cni/bin", "0"]
        process = subprocess.Popen([TOOL, *QUICK, "root=" + target.root, "artifact", *words],
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            process.wait(rng.uniform(0.05, 0.8) if number else 0.4)
        except subprocess.TimeoutExpired:
            process.send_signal(signal.SIGKILL)
            process.wait()
            killed += 1
        need(visible(target, "/opt/f", b"old", data), "a half-written file is visible")
        # Plugins are replaced one by one.
        need(all(visible(target, f"/opt/cni/bin/{name}", old.get(name), new[name]) for name in new),
             "a half-written plugin is visible")
        for route, content in (("/f", data), ("/p", archive)):
            where.routes[route] = file_of(content)
        expect(target.run(*words), r"^ok \ncheck done\ncheck done")
        need(visible(target, "/opt/f", None, data) and visible(target, "/opt/cni/bin", None, new), "bytes")
        target.clean()
        shutil.rmtree(target.root)
    need(killed > 5, f"only {killed} were killed in time")


def slowly(data):
    """A file over about half a second."""
    def serve(request):
        request.send(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(data))
        for at in range(0, len(data), 65536):
            request.send(data[at:at + 65536])
            time.sleep(0.5 * 65536 / len(data))
    return serve


def ranges(where):
    return [request.headers.get("range") for request in where.seen]


@case
def artifact_next_run_goes_on():
    """What a run fetched before its server went is not fetched again, nor what it fetched of an archive."""
    archive = tar_of({"p": os.urandom(200000)})
    for kind, data in (("file", DATA), ("plugins", archive), ("tree", archive)):
        where, url = script([file_of(data, cut=100000), *[fixed(503)] * 4, file_of(data)])
        target = Target()
        words = (kind, url, sha(data), "/opt/x", "0644")
        expect(target.run(*words), r"^E_NOT_YET after 4 attempts: .*503")
        need(target.leftovers(), "what was fetched is gone")
        expect(target.run(*words), r"^ok \ncheck done")
        need(ranges(where)[-1] == "bytes=100000-", ranges(where))
        target.clean()


@case
def artifact_was_complete():
    """A run was killed between the last byte and the publication. The server is asked only if those bytes are wrong, and says in
    one of two ways that no more come."""
    empty = (b"HTTP/1.1 206 Partial Content\r\nContent-Length: 0\r\n"
             b"Content-Range: bytes 300000-299999/300000\r\n\r\n")
    for route, part in ((fixed(500), DATA), (file_of(DATA), DATA[::-1]), (fixed(416), DATA[::-1]), (raw(empty), DATA[::-1])):
        where, url = script([route, file_of(DATA)])
        target = Target()
        target.put("/opt/.x.promenade-new/" + sha(DATA), part)
        expect(target.run("file", url, sha(DATA), "/opt/x", "0644"), r"^ok \ncheck done")
        need(ranges(where) == ([] if part == DATA else ["bytes=300000-", None]), ranges(where))
        target.clean()


@case
def artifact_of_another_digest():
    """The role changed meanwhile: nobody goes on with what the old one named."""
    where, url = script(file_of(DATA))
    target = Target()
    target.put("/opt/.x.promenade-new/" + sha(b"old"), b"ol")
    expect(target.run("file", url, sha(DATA), "/opt/x", "0644"), r"^ok \ncheck done")
    need(ranges(where) == [None], ranges(where))
    target.clean()


@case
def artifact_damaged_part():
    """A power cut has left zeros in the part, or a cache sends other bytes than its Content-Range says."""
    target, zeros = Target(), bytes(100000)
    where, url = script(file_of(DATA))
    target.put("/opt/.x.promenade-new/" + sha(DATA), zeros)
    expect(target.run("file", url, sha(DATA), "/opt/x", "0644"), r"^ok \ncheck done")
    need(ranges(where) == ["bytes=100000-", None], ranges(where))
    liar = raw(b"HTTP/1.1 206 P\r\nContent-Range: bytes 100000-299999/300000\r\nContent-Length: 200000\r\n\r\n" +
               DATA[:200000])
    where, url = script([file_of(DATA, cut=100000), liar, file_of(DATA)])
    expect(target.run("file", url, sha(DATA), "/opt/y", "0644"), r"^ok \ncheck done")
    need(ranges(where) == [None, "bytes=100000-", None], ranges(where))
    target.clean()


@case
def artifact_in_small_parts():
    """A cache sends slices, whatever was asked for, and does not always know the size of the whole."""
    for total in (len(DATA), "*"):
        def slices(request, total=total):
            start = int(request.headers.get("range", "bytes=0-")[6:-1])
            part = DATA[start:start + 40000]
            if part:
                request.reply(206, part, Content_Range=f"bytes {start}-{start + len(part) - 1}/{total}")
            else:
                request.reply(416, Content_Range=f"bytes */{len(DATA)}")
        where, url = script(slices)
        target, begun = Target(), time.monotonic()
        expect(target.run("file", url, sha(DATA), "/opt/x", "0644", options=["retry_ms=20000"]), r"^ok \ncheck done")
        need(time.monotonic() - begun < 20, "there were pauses between the parts")
        need(len(where.seen) <= 9, ranges(where))


@case
def artifact_encoded():
    """A cache that may choose the encoding sends what it has."""
    def choose(request):
        plain = request.headers.get("accept-encoding") == "identity"
        request.reply(200, DATA if plain else gzip.compress(DATA), **({} if plain else {"Content_Encoding": "gzip"}))
    _, url = script(choose)
    expect(Target().run("file", url, sha(DATA), "/opt/x", "0644"), r"^ok \ncheck done")


@case
def artifact_mirrors():
    """In the order of the role, each with its own fault; the last one has the file."""
    faults = [fixed(404), fixed(403), fixed(503), server.close, file_of(DATA[::-1]), file_of(DATA, cut=100000),
              file_of(DATA)]
    sites = [script(fault) for fault in faults]
    target = Target()
    expect(target.run("file", " ".join(url for _, url in sites), sha(DATA), "/opt/x", "0644",
                      options=["retry_ms=20000", "retry_cap_ms=20000"]), r"^ok \ncheck done")
    need([len(where.seen) for where, _ in sites] == [1] * 7, [ranges(where) for where, _ in sites])
    need(ranges(sites[-1][0]) == ["bytes=100000-"], ranges(sites[-1][0]))
    dead = "https://127.0.0.1:1/x"
    _, url = script(file_of(DATA))
    expect(target.run("file", f"{dead} {url}", sha(DATA), "/opt/y", "0644"), r"^ok \ncheck done")
    _, other = script(fixed(404))
    expect(target.run("file", f"{dead} {other}", sha(DATA), "/opt/z", "0644"), r"^E_NET after 4 attempts: .*127.0.0.1:1")
    target.clean()


@case
def artifact_mirror_rests():
    """The first one is asked again after its pause, if the second one fails too."""
    first, url = script([fixed(503), file_of(DATA)])
    second, other = script([file_of(DATA, cut=1000), fixed(500)])
    expect(Target().run("file", f"{url} {other}", sha(DATA), "/opt/x", "0644"), r"^ok \ncheck done")
    need(ranges(first) == [None, "bytes=1000-"] and len(second.seen) <= 4, (ranges(first), ranges(second)))


@case
def artifact_silent_mirrors():
    """The silent mirrors do not take turns before the third is asked. The first is also tried with small packets."""
    sites = [script(route) for route in (server.silent, server.silent, file_of(DATA))]
    expect(Target().run("file", " ".join(url for _, url in sites), sha(DATA), "/opt/x", "0644", options=["stall_s=1"]), r"^ok \ncheck done")
    need([len(where.seen) for where, _ in sites] == [2, 1, 1], [ranges(where) for where, _ in sites])


@case
def artifact_from_anybody():
    """The digest decides: certificates by other CAs, expired, of other names, and any redirect will do."""
    plain, strange = Server(), SITE.https("unknown")
    plain.routes["/file"] = strange.routes["/file"] = file_of(DATA)
    plain.routes["/up"] = fixed(302, Location=strange.url("/file"))
    plain.routes["/flat"] = fixed(301, Location="/file")
    strange.routes["/down"] = fixed(307, Location=plain.url("/file"))
    for url in (plain.url("/up"), plain.url("/flat"), strange.url("/down"), strange.url("/file")):
        for authority in ("ca=" + SITE.ca_file, "http=1"):
            text = tool(authority, "root=" + Target().root, "space=1", "artifact", "file", url, sha(DATA), "/x", "0644")
            expect(text, r"^ok \ncheck done")
    for which in ("expired", "future", "name"):
        where = SITE.https(which)
        where.routes["/x"] = file_of(DATA)
        expect(Target().run("file", where.url("/x"), sha(DATA), "/x", "0644"), r"^ok \ncheck done")
    strange.routes["/user"] = fixed(302, Location=plain.url("/file").replace("://", "://u:secret@"))
    text = Target().run("file", strange.url("/user"), sha(DATA), "/x", "0644")
    need("secret" not in text and text.startswith("E_USAGE"), text)


@case
def artifact_tells_strangers_nothing():
    """Whoever stands in for the server of roles gets a request that anybody could have sent."""
    impostor, seen = SITE.https("unknown"), {"host", "user-agent", "accept", "accept-encoding"}
    impostor.routes["/x"] = [file_of(DATA, cut=1000), file_of(DATA)]
    text = Target().run("file", impostor.url("/x"), sha(DATA), "/x", "0644",
                        options=["client=" + SITE.client_file, "role=" + impostor.url("/role")])
    expect(text, r"^ok \ncheck done")
    for request in impostor.seen:
        need(set(request.headers) - {"range"} == seen, request.headers)
    home, other = SITE.https(), SITE.https()
    home.routes["/x"] = fixed(302, Location=other.url("/x"))
    other.routes["/x"] = file_of(DATA)
    Target().run("file", home.url("/x"), sha(DATA), "/x", "0644", options=["role=" + home.url("/role")])
    need("x-system-serial-number" in home.seen[0].headers, home.seen[0].headers)
    need(set(other.seen[0].headers) == seen, other.seen[0].headers)


@case
def artifact_trickles():
    """A server that sends a little for ever does not hold the machine."""
    where, url = script(endless(b"z" * 200, 0.2, b"HTTP/1.1 200 OK\r\nContent-Length: 100000000\r\n\r\n"))
    expect(Target().run("file", url, sha(DATA), "/x", "0644", options=["stall_s=1", "retries=3"]),
           r"^E_TIMEOUT after 3 attempts")
    need(len(where.seen) == 3, ranges(where))


@case
def nginx_restarted():
    """A real server that goes away in the middle and comes back."""
    if not shutil.which("nginx"):
        raise unittest.SkipTest("no nginx here")
    folder = tempfile.mkdtemp(dir=SITE.folder)
    data = os.urandom(6 << 20)
    with open(os.path.join(folder, "big"), "wb") as out:
        out.write(data)
    held = socket.socket()  # bound and not listening: the port stays nginx's while that is away
    held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    held.bind(("127.0.0.1", 0))
    port = held.getsockname()[1]

    def start(rate):
        return nginx.start(folder, f"server {{ listen 127.0.0.1:{port} ssl; ssl_certificate {SITE.ok_file};"
                                   f" ssl_certificate_key {SITE.ok_file}; root {folder}; limit_rate {rate}; }}")

    process = start("200k")  # half a minute for the whole
    target = Target()
    with open(os.path.join(folder, "said"), "w+b") as said:
        run = subprocess.Popen([TOOL, *QUICK, "retries=200", "ca=" + SITE.ca_file, "root=" + target.root,
                                "artifact", "file", f"https://127.0.0.1:{port}/big", sha(data), "/big",
                                "0644"], stdout=said, stderr=subprocess.STDOUT)
        staging = target.path("/.big.promenade-new/" + sha(data))
        wait.within(60, lambda: os.path.exists(staging) and os.path.getsize(staging) > 100000, run)
        commands.kill(process)
        time.sleep(0.5)  # some tries meet nobody
        process = start("0")
        run.wait(60)
        said.seek(0)
        expect(said.read().decode(), r"^ok \ncheck done")
    # The line comes after the last byte has gone.
    statuses = wait.within(20, lambda: re.findall(r'" (\d+) ', commands.tail(f"{folder}/access.log")))
    commands.kill(process)
    need(statuses == ["206"], f"not resumed: {statuses}")
    need(target.read("/big") == data, "bytes")


def main():
    global SITE
    with tempfile.TemporaryDirectory() as folder:
        os.makedirs(os.path.join(folder, "site"))
        SITE = Site(os.path.join(folder, "site"))
        tally.call_all(CASES, sys.argv[2:])
    tally.finish()


if __name__ == "__main__":
    main()
