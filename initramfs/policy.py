# SPDX-License-Identifier: MIT
"""The operator's policy folder: only what the agent reads of it (agent/host/policy.h), in the form in
which it reads it. A mistake found here costs a minute; in the image it holds every machine."""

import ipaddress
import os
import re
import stat
import subprocess

import contents
import newc

CLIENT = "client.pem"
CONF = "policy.conf"
# Folder of NAME.pem files -> what they hold.
PEM_OF = {"ca": "CERTIFICATE", "keys": "PUBLIC KEY"}
SWITCHES = ("require-signature", "unsigned-http", "unsigned-injected")
# Word -> what stands behind it, once or more.
LISTS = {
    "role-server": "host names or addresses, without https://, port and path",
    "os-cmdline": "names of words, without '=' and value",
}
WORDS = (*SWITCHES, *LISTS)
READ = f"ca/NAME.pem, keys/NAME.pem, {CLIENT} and {CONF}"
SECRET = re.compile(rb"-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----")


# What a file holds instead of PEM certificates -> the command that makes them of it.
OTHER = (
    (b"\x30\x82", "DER", "openssl x509 -inform der -in {0} -out {0}"),
    (b"-----BEGIN PKCS7-----", "PKCS#7", "openssl pkcs7 -print_certs -in {0} -out {0}"),
    (b"-----BEGIN TRUSTED CERTIFICATE-----", "OpenSSL's own form", "openssl x509 -in {0} -out {0}"),
    (b"-\0-\0-\0", "UTF-16", "iconv -f UTF-16 -t ASCII {0} >NEW.pem"),
)


def remedy(path, data):
    for sign, name, command in OTHER:
        if sign in data[:4096]:
            return f"; it is {name}: {command.format(path)}"
    return ""


def has_pem(data, kind):
    return f"-----BEGIN {kind}-----".encode() in data


def is_host(text):
    if re.fullmatch(r"[A-Za-z0-9._-]+", text):
        return True
    try:
        return bool(ipaddress.IPv6Address(text.strip("[]")))
    except ValueError:
        return False


def lines_of(data):
    """Number and words of each line that says something."""
    lines = enumerate(data.decode(errors="replace").splitlines(), 1)
    return [(number, line.split()) for number, line in lines if line.strip() and line.split()[0][0] != "#"]


def check_conf(path, data):
    for number, (word, *values) in lines_of(data):
        if word in SWITCHES:
            wanted, good = "yes or no", values in (["yes"], ["no"])
        elif word in LISTS:
            good = values and all(is_host(value) if word == "role-server" else "=" not in value for value in values)
            wanted = LISTS[word]
        else:
            wanted, good = f"one of {', '.join(WORDS)}", False
        if not good:
            line = " ".join([word, *values])
            raise contents.Error(f"policy '{path}' line {number}: '{line}': must be {wanted}")


def check_file(path, inside, data, judge=None):
    """Refuses what the agent would refuse, or not see. judge: the agent, where it runs here."""
    folder, name = os.path.split(inside)
    if SECRET.search(data) and inside != CLIENT:
        # Whoever can boot can read the image: it would give all of them what the key protects.
        raise contents.Error(
            f"policy '{path}' holds a private key, and the initramfs is public to its "
            f"network: keep only certificates and public keys in POLICY "
            f"(a client's key for mTLS is {CLIENT})"
        )
    if folder in PEM_OF and name.endswith(".pem"):
        if not has_pem(data, PEM_OF[folder]):
            raise contents.Error(f"policy '{path}' has no '-----BEGIN {PEM_OF[folder]}-----': PEM is needed{remedy(path, data)}")
        if folder == "ca" and judge:
            done = subprocess.run([judge, "validate", path], capture_output=True, text=True, check=False)
            if done.returncode:
                raise contents.Error(f"policy '{path}' is no CA for the agent: {done.stderr.strip()}")
    elif inside == CLIENT:
        if not (SECRET.search(data) and has_pem(data, "CERTIFICATE")):
            raise contents.Error(f"policy '{path}' must hold a certificate and its private key, in PEM")
    elif inside == CONF:
        check_conf(path, data)
    else:
        raise contents.Error(f"policy '{path}': the agent reads {READ}; rename or remove it")


def check_keys(top, files):
    """Refuses a policy that asks for signatures and has no key to check them by."""
    conf = [words for _, words in lines_of(files.get(CONF, b""))]
    if ["require-signature", "yes"] in conf and not any(name.startswith("keys/") for name in files):
        raise contents.Error(
            f"policy '{top}/{CONF}' has 'require-signature yes', but there is no key to check roles by: put the "
            f"public key into '{top}/keys', as NAME.pem"
        )


def entries(below, top, judge=None):
    """Archive entries of the folder top (none: an empty policy) beneath the path below."""
    packed = [newc.directory(below, 0o755)]
    files_inside = {}
    for root, folders, files in os.walk(top or os.devnull):
        folders[:] = sorted(name for name in folders if not name.startswith("."))
        for name in folders + sorted(name for name in files if not name.startswith(".")):
            path = os.path.join(root, name)
            inside = os.path.relpath(path, top)
            mode = os.stat(path).st_mode
            if stat.S_ISDIR(mode):
                packed.append(newc.directory(f"{below}/{inside}", 0o755))
                continue
            if not stat.S_ISREG(mode):
                raise contents.Error(f"policy '{path}' is neither a file nor a directory; remove it")
            with open(path, "rb") as file:
                data = file.read()
            check_file(path, inside, data, judge)
            mode = 0o600 if inside == CLIENT else 0o644
            packed.append(newc.regular(f"{below}/{inside}", mode, data))
            files_inside[inside] = data
    check_keys(top, files_inside)
    return packed


def doubt(entries_of_image):
    """What a person should know of an image's policy before a machine boots it, or None."""
    files = {entry.path.partition("/policy/")[2]: entry.data for entry in entries_of_image}
    folders = {os.path.dirname(path) for path in files if path.endswith(".pem")}
    if not folders & set(PEM_OF):
        return (
            "this image trusts no server and no signature by itself. 'promenade serve' and 'make uki' add a policy; "
            "for servers of your own put ca/NAME.pem or keys/NAME.pem into a folder and give POLICY=DIR"
        )
    conf = [words for _, words in lines_of(files.get(CONF, b""))]
    if "ca" in folders and ["require-signature", "yes"] not in conf and "role-server" not in [w[0] for w in conf]:
        return (
            "every host with a certificate by the CAs of POLICY may decide what these machines become: "
            f"name your server in {CONF} there, by a line 'role-server HOST'"
        )
    return None
