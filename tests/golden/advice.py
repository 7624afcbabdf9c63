#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Roles with one mistake each, as tired people type them, and somebody who does what `validate` says.

    advice.py PROMENADE [WORD...]

MISTAKES has for each what is typed in place of what is right. The first line that `promenade validate` says
must be about the place that is marked with ^ (the mark is not part of the role; without one it is the place
where right and wrong begin to differ), and FOLLOW does there what the message says, word by word. The role must
then be accepted. WORD chooses cases by their name. The last line counts cases."""
import re
import subprocess
import sys

from testrig import tally

SHA256 = "0123456789abcdef" * 4
ROLE = f"""apiVersion: promenade/v1
kind: Role
name: worker-07
serial: 7
checks:
  kernel:
    newerThan: "4.8"
os:
  fsck: true
  root:
    label: root
node:
  swap: disabled
  files:
    - path: /etc/motd
      content: "Hello."
artifacts:
  - url: https://prov.example/kubelet
    sha256: "{SHA256}"
    path: /usr/local/bin/kubelet
    mode: "0755"
ntp: [10.0.0.1, 10.0.0.2]
"""
# name: (what is right, what is typed)
MISTAKES = {
    # templates
    "jinja": ("worker-07", "^{{ inventory_hostname }}"),
    "jinja in quotes": ("worker-07", '"^{{ inventory_hostname }}"'),
    "jinja within a word": ("worker-07", "worker-^{{ number }}"),
    "jinja before a word": ("worker-07", "^{{ rack }}-07"),
    "jinja of a number": ("serial: 7", "serial: ^{{ serial }}"),
    "jinja in a URL": ("prov.example", "^{{ server }}"),
    "jinja in a list": ("10.0.0.1", "^{{ ntp }}"),
    "jinja of the last value": ("10.0.0.2", "'^{{ ntp }}'"),
    "jinja in a file": ('"Hello."', '"^{{ motd }}"'),
    "jinja as a key": ("node:\n", "^{{ section }}:\n"),
    "jinja comment": ("  swap: disabled\n", "^{# swap #}\n  swap: disabled\n"),
    "jinja statement": ("  swap: disabled\n", "^{% if swap %}\n  swap: disabled\n"),
    "helm": ("label: root", "label: ^{{ .Values.label | quote }}"),
    "helm include": ("  - url:", "  ^{{- include \"artifacts\" . }}\n  - url:"),
    "shell": ("worker-07", "^${HOSTNAME}"),
    "shell, of a label": ("label: root", "label: ^${ROOT_LABEL}"),
    "shell, of a number": ("serial: 7", "serial: ^${SERIAL}"),
    "shell, of a bool": ("true", "^${FSCK}"),
    "shell, of a choice": ("disabled", "^${SWAP}"),
    "shell, of a digest": (SHA256, "^${SHA256}"),
    "shell, of a mode": ('"0755"', "^${MODE}"),
    "shell, within brackets": ("10.0.0.1", "^${NTP}"),
    "shell, a part of a path": ("/usr/local/bin", "^${PREFIX}"),
    "shell, a key": ("  swap: disabled", "  ^${KEY}: disabled"),
    "envsubst": ("label: root", "label: ^$ROOT_LABEL"),
    "command": ("worker-07", "^$(hostname -s)"),
    "command in a URL": ("/kubelet\n", "/^$(uname -m)\n"),
    "erb": ("worker-07", "^<%= @hostname %>"),
    "erb within brackets": ("10.0.0.2", "^<%= ntp %>"),
    "erb statement": ("  swap: disabled\n", "^<% if swap %>\n  swap: disabled\n"),
    "terraform statement": ("  swap: disabled\n", "^%{ if swap }\n  swap: disabled\n"),
    # colons
    "no space behind a colon": ("name: w", "name:^w"),
    "no space behind the first colon": ("apiVersion: p", "apiVersion:^p"),
    "no space behind the only colon": ("label: root", "label:^root"),
    "no space in a map": ("swap: disabled", "swap:^disabled"),
    "no space in an entry": ("- url: https", "- url:^https"),
    "no colon": ("name: w", "name^ w"),
    "no colon in a map": ("swap: disabled", "swap^ disabled"),
    "no colon behind the only key": ("label: root", "label^ root"),
    "no colon before a list": ("files:\n", "files^\n"),
    "no colon before a map": ("os:\n", "os^\n"),
    "no colon before a brace": ("root:\n    label: root", "root^ {label: root}"),
    "no space before a brace": ("root:\n    label: root", "root:^{label: root}"),
    "no space behind a dash": ("- url", "-^url"),
    "equals sign": ("name: worker", "name ^= worker"),
    "equals sign without spaces": ("swap: disabled", "swap^=disabled"),
    "colon in a text": ('"Hello."', "^Note: be kind."),
    # quotes
    "quote not closed": ('"4.8"', '^"4.8'),
    "single quote not closed": ('"4.8"', "^'4.8"),
    "quote of the last value not closed": ('"0755"', '^"0755'),
    "quote of an entry not closed": ('"Hello."', '^"Hello.'),
    "quotes in quotes": ('"Hello."', '"Say ^"hello"."'),
    "apostrophe in single quotes": ('"Hello."', "'It^'s me.'"),
    "typographic quotes": ('"4.8"', "^\u201c4.8\u201d"),
    "typographic quotes of a label": ("label: root", "label: ^\u201croot\u201d"),
    "low quotes": ("label: root", "label: ^\u201eroot\u201c"),
    "typographic single quotes": ("worker-07", "^\u2018worker-07\u2019"),
    "backslash in double quotes": ('"Hello."', '"C:^\\path"'),
    "at sign": ('"Hello."', "^@here"),
    # white space
    "non-breaking space in the indentation": ("  swap", "^\u00a0 swap"),
    "non-breaking spaces in the indentation": ("  label", "^\u00a0\u00a0label"),
    "non-breaking space behind a colon": ("swap: d", "swap:^\u00a0d"),
    "non-breaking space behind a dash": ("- path", "-^\u00a0path"),
    "non-breaking space behind a value": ("root\n", "root^\u00a0\n"),
    "non-breaking space behind a name": ("worker-07", "worker-07^\u00a0"),
    "narrow space": ("swap: d", "swap:^\u202fd"),
    "zero-width space": ("worker-07", "worker^\u200b-07"),
    "byte order mark of a second file": ("os:\n", "^\ufeffos:\n"),
    "tab": ("  swap", "^\tswap"),
    "tab in a list": ("      content", "    ^\tcontent"),
    "tab before a list": ("    - path", "^\t- path"),
    "space in a URL": ("https://prov.example/kubelet", "^https://prov.example/kube let"),
    # indentation
    "a key too deep": ("  files:", "   ^files:"),
    "a key too deep in an entry": ("    path: /usr", "      ^path: /usr"),
    "a key too deep behind a text": ("    path: /usr", "     ^path: /usr"),
    "a map not indented": ("  root:\n    label", "^root:\n  label"),
    "the only map not indented": ("os:\n  fsck: true\n  root:\n    label", "os:\n^root:\n  label"),
    "a key as the manual names it": ("os:\n  fsck", "^node.swap: disabled\nos:\n  fsck"),
    # brackets
    "bracket not closed": ("[10.0.0.1, 10.0.0.2]", "^[10.0.0.1, 10.0.0.2"),
    "brace not closed": ("\n    label: root", " ^{label: root"),
    # values
    "mode without quotes": ('"0755"', "0755"),
    "mode without quotes and zero": ('"0755"', "^755"),
    "mode without zero": ('"0755"', '^"755"'),
    "mode that YAML 1.1 has read": ('"0755"', "^493"),
    "mode of Python": ('"0755"', "^0o755"),
    "yes": ("true", "^yes"),
    "True": ("true", "^True"),
    "true in quotes": ("true", '"true"'),
    "swap: false": ("disabled", "^false"),
    "swap: off": ("disabled", "^off"),
    "leading zeros": ("serial: 7", "serial: ^007"),
    "number in quotes": ("serial: 7", 'serial: ^"7"'),
    "version as a number": ('"4.8"', "4.8"),
    "name that is a number": ("worker-07", "^1207"),
    "line of sha256sum": (f'"{SHA256}"', f"^{SHA256}  kubelet"),
    "line of sha256sum in quotes": (f'"{SHA256}"', f'^"{SHA256} *kubelet"'),
    "digest of an image": (f'"{SHA256}"', "^sha256:" + SHA256),
    "a text for a list": ("[10.0.0.1, 10.0.0.2]", "10.0.0.1"),
    "an entry without its dash": ("    - path: /etc/motd\n      c", "      ^path: /etc/motd\n      c"),
    # keys
    "a required key misspelt": ("name:", "^Name:"),
    "one of several keys misspelt": ("label:", "^lable:"),
    "a key of an entry misspelt": ("sha256:", "^sha265:"),
    "entries below an empty list": ("artifacts:\n", "artifacts: ^[]\n"),
    "entries below an empty list, not indented": ("[10.0.0.1, 10.0.0.2]", "^[]\n- 10.0.0.1"),
    # the whole document
    "conflict of a merge": ("os:\n", "^<<<<<<< HEAD\nos:\n"),
    "end of a conflict": ("os:\n", "^>>>>>>> other\nos:\n"),
    "fence of Markdown": ("apiVersion", "^```yaml\napiVersion"),
    "no colon before a template": ("content:", "content^"),
    "lines of a text not indented": ('"Hello."', "|\n^Hello."),
    "two documents": ("os:\n", "^---\nos:\n"),
    "key given twice": ("node:\n", "^name: worker-07\nnode:\n"),
    "two maps of one key": ("artifacts:\n", "^os: {root: {label: root}}\nartifacts:\n"),
    "a cluster document": ("kind: Role", "kind: ^Cluster"),
}
# What is fine as it is.
GOOD = {
    "shell in a sysctl": ("  swap", "  sysctl: {kernel.core_pattern: '|/bin/sh -c \"cat > /x.$(date +%s)\" ${0} %P'}\n  swap"),
    "shell on a kernel command line": ("  fsck", "  cmdline: root=LABEL=a systemd.run=\"touch /$(date)\" $x ${y}\n  fsck"),
    "template in a flag": ("  swap", "  kubelet: {binary: /a, extraArgs: {v: 'a{{b}}%{c}'}}\n  swap"),
    "specifiers in a unit": ("  swap", "  units: [{name: a.service, content: '[Service]\n\n      Environment=A=%H${B}'}]\n  swap"),
    "percent sign in a URL": ("/kubelet\n", "/%7Bkubelet%7D?a=$b\n"),
    "byte order mark": ("apiVersion", "\ufeffapiVersion"),
    "CRLF": ("\n", "\r\n"),
    "a script": ('"Hello."', "|\n        #!/bin/sh\n        echo ${HOME} $(date) {{ x }} \u201cx\u201d\u00a0!"),
    "a line of a script": ('"Hello."', '"echo ${HOME} $(date)"'),
    "typographic apostrophe": ('"Hello."', "Don\u2019t panic"),
    "text of two lines": ('"Hello."', '"Hello\n        there"'),
}


def token(text, at):
    """The value that begins there: in quotes, or to the end of the line."""
    return re.match(r"""(?:"[^"]*"|'[^']*'|[^\n]*)""", text[at:]).group()


def put(new):
    """Follows an advice by new(token, match) in the place of the token."""
    return lambda text, at, match: text[:at] + new(token(text, at), match) + text[at + len(token(text, at)):]


def in_other_quotes(text, at, _match):
    line = text.rfind("\n", 0, at) + 1
    end = text.index("\n", at)
    key, value = text[line:end].split(": ", 1)
    quote = {'"': "'", "'": '"'}[value[0]]
    return f"{text[:line]}{key}: {quote}{value[1:-1]}{quote}{text[end:]}"


def without_line(text, at, _match):
    return text[:text.rfind("\n", 0, at) + 1] + text[text.index("\n", at) + 1:]


# What a message asks for: how to do it. None: who does it knows what is right there, as in ROLE.
FOLLOW = {
    "a template that was not filled in; write the value in its place": None,
    "a template that was not filled in; write the text in its place, or put this one below a '|' if .*": None,
    "a tab; indent with spaces": None,
    "put a text that holds .* in single quotes": None,
    "indent both alike": None,
    "it belongs in '.*'": None,
    "write each part of it as a key of its own, indented below the one before": None,
    "indent this line like the text above": put(lambda old, _: 8 * " " + old),
    "did you mean '(.*)'": put(lambda old, match: match[1] + old[old.index(":"):]),
    "delete this line": without_line,
    r"delete this \[\]": put(lambda *_: ""),
    "write it in quotes: (\".*\")$": put(lambda _, match: match[1]),
    "in quotes; write (\".*\")$": put(lambda _, match: match[1]),
    "type a plain one in its place": put(lambda old, _: " " + old[1:]),
    "an invisible character; delete it": put(lambda old, _: old[1:]),
    "type the plain ones": put(lambda old, _: f'"{old[1:-1]}"'),
    "a space is missing here": put(lambda old, _: " " + old),
    "a ':' is missing here": put(lambda old, _: ":" + old),
    "type ': ' in the place of '='": put(lambda old, _: ": " + old[1:]),
    "put this text in quotes": put(lambda old, _: f'"{old}"'),
    "the quote that opens here is not closed": lambda text, at, _:
        text.replace(text[at:text.index("\n", at)], text[at:text.index("\n", at)] + text[at], 1),
    "the bracket that opens here is not closed": put(lambda old, _: old + {"[": "]", "{": "}"}[old[0]]),
    "put the text into the other kind of quotes": in_other_quotes,
    "write %20 for one": put(lambda old, _: old.replace(" ", "%20")),
    "must be lowercase true or false, without quotes": put(lambda *_: "true"),
    "without quotes and leading zeros": put(lambda old, _: old.lstrip("0")),
    "must be a decimal number .*, without quotes": put(lambda old, _: old.strip('"')),
    "one of: (\\w+)": put(lambda _, match: match[1]),
    "must be a SHA-256: the 64 hex digits alone": put(lambda old, _: re.search(r"[0-9a-f]{64}", old)[0]),
    "must be a list, with '- ' before each entry, not text": put(lambda old, _: "\n  - " + old),
    "must be a list, with '- ' before each entry, not a map": None,
    "put a value that begins with @, % or ` in quotes": put(lambda old, _: f'"{old}"'),
    "is given twice": without_line,
    "a second document begins": without_line,
    "render --cluster": None,
}


def validate(promenade, text):
    """(line, column, message) of the first mistake; None: the role is good."""
    done = subprocess.run([promenade, "validate", "-"], input=text.encode(), capture_output=True, check=False)
    if done.returncode == 0:
        return None
    first = (done.stderr or done.stdout).decode().split("\n")[0]
    found = re.match(r"-:(\d+):(\d+): (.*)", first)
    return (int(found[1]), int(found[2]), found[3]) if found else (0, 0, first)


def try_mistake(promenade, right, wrong):
    """What is wrong with the answer, or None."""
    before = ROLE.index(right)
    marked = ROLE[:before] + wrong + ROLE[before + len(right):]
    at = marked.find("^")
    if at < 0:
        at = next(i for i, char in enumerate(marked) if char != ROLE[i])
    text = marked.replace("^", "", 1)
    answer = validate(promenade, text)
    if not answer:
        return "is accepted"
    line, column = text.count("\n", 0, at) + 1, at - text.rfind("\n", 0, at)
    if answer[:2] != (line, column):
        return f"is at {line}:{column}, not {answer}"
    for advice, follow in FOLLOW.items():
        match = re.search(advice, answer[2])
        if match:
            text = follow(text, at, match) if follow else ROLE
            again = validate(promenade, text)
            if again and again[2] == answer[2]:  # the next of several characters
                again = validate(promenade, follow(text, at + 1, match))
            return f"whoever follows {answer} gets {again}" if again else None
    return f"nobody can follow {answer}"


def main():
    promenade, words = sys.argv[1], sys.argv[2:]
    for name, (right, wrong) in {**MISTAKES, **GOOD}.items():
        if words and not any(word in name for word in words):
            continue
        if name in GOOD:
            problem = validate(promenade, ROLE.replace(right, wrong))
        else:
            problem = try_mistake(promenade, right, wrong)
        tally.add(name, problem)
    tally.finish()


if __name__ == "__main__":
    main()
