# SPDX-License-Identifier: MIT
"""Combines Promenade's script with the user's own cloud-init data, as text that Terraform and web consoles leave intact."""
import base64
import gzip
import hashlib
import json
import re
import textwrap
from typing import NamedTuple

# First lines that cloud-init knows, and what it calls them (cloudinit/handlers/__init__.py).
KINDS = {"#cloud-config-archive": "cloud-config-archive", "#cloud-config-jsonp": "cloud-config-jsonp",
         "#cloud-config": "cloud-config", "#cloud-boothook": "cloud-boothook", "#!": "x-shellscript",
         "#include-once": "x-include-once-url", "#include": "x-include-url", "## template: jinja": "jinja2",
         "#part-handler": "part-handler"}
# The lists of all parts are joined. Of two single values, the first is kept.
MERGE = "list(append)+dict(no_replace,recurse_list)+str()"
# A boothook takes no part in the merging of cloud-config. The same text is also a valid cloud-config, because Terraform
# modules commonly declare a part as text/cloud-config whatever it holds, and cloud-init would drop a plain script there.
BOOTHOOK = """#cloud-boothook
#!/usr/bin/env -S sh -c 'sed "1,/^- |/d;/^#PROMENADE/q;s/^ //" "$0" | sh -s "$0"'
# Promenade makes this VM a Kubernetes node. You can append cloud-config keys.
bootcmd:
- |
"""
# This line ends the script, for sed and for YAML. bootcmd.sh hands the rest to cloud-init. An `exit` would also skip the
# bootcmd of later parts, because cloud-init joins them into one script.
LAST_LINE = "#PROMENADE\n"


class Part(NamedTuple):
    name: str
    kind: str
    text: str


def kind_of(text: str) -> str:
    """Returns "" for text that cloud-init would ignore."""
    return next((kind for first, kind in KINDS.items() if text.lower().startswith(first)), "")


def boothook(script: str) -> Part:
    return Part("promenade", "cloud-boothook", BOOTHOOK + textwrap.indent(script, " ") + LAST_LINE)


def is_plain(text: str) -> bool:
    """True for printable ASCII lines without trailing spaces, in which templatefile() and Jinja find nothing to expand."""
    return text.endswith("\n") and not re.search(r"[^\n -~]| \n|[$%{]\{|\{[%#]", text)


def pack(data: bytes) -> str:
    packed = bytearray(gzip.compress(data, 9, mtime=0))
    packed[9] = 255  # the OS field, which differs between Python versions
    return base64.encodebytes(packed).decode()


def multipart(sections: list[str]) -> str:
    boundary = hashlib.sha256("".join(sections).encode()).hexdigest()[:24]
    return (f'Content-Type: multipart/mixed; boundary="{boundary}"\nMIME-Version: 1.0\n'
            + "".join(f"\n--{boundary}\n{section}" for section in sections) + f"\n--{boundary}--\n")


def join(parts: list[Part]) -> str:
    if len(parts) == 1:
        return parts[0].text
    return multipart([
        f'Content-Type: text/{part.kind}; charset="utf-8"\nContent-Disposition: attachment; filename="{part.name}"\n'
        + (f"X-Merge-Type: {MERGE}\n" if part.kind in ("cloud-config", "jinja2") else "")
        + ("\n" + part.text if is_plain(part.text) else
           "Content-Transfer-Encoding: base64\n\n" + base64.encodebytes(part.text.encode()).decode()) for part in parts])


def join_compressed(parts: list[Part]) -> str:
    """cloud-init drops the merge header of a compressed part, so the parts go into an archive, whose entries keep theirs.
    It expands neither includes nor other archives in there."""
    def section(text: str) -> str:
        return "Content-Type: application/gzip\nContent-Transfer-Encoding: base64\n\n" + pack(text.encode())

    return multipart([section(part.text if re.search("include|archive", part.kind) else "#cloud-config-archive\n" + json.dumps(
        [{"type": f"text/{part.kind}", "filename": part.name, "content": part.text, "X-Merge-Type": MERGE}], ensure_ascii=False))
        for part in parts])
