#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Writes user-data that makes a stock cloud image a Kubernetes node: `make user-data ROLE=... AGENT=...`

  ROLE=FILE | https://...     the role document; in a URL {instance-id}, {region}, {hostname}, {uuid}... are filled in
  AGENT=https://... | inline | none   where the agent comes from; none: it is in the image (install.sh)
  SHA256=HEX                  of the agent at that URL; default: of build/promenade
  AGENT_ARM64=, SHA256_ARM64= the same for arm64 instances; default digest: of build/arm64/promenade
  CA=FILE                     CAs that vouch for the servers of role and artifacts, beside the image's own
  REPORT=URL                  cloud-init's own events go there (the agent's: role, report.url)
  PHONE_HOME=URL              told when the boot has come to its end
  WITH="FILE..."              the operator's own user-data: cloud-config, scripts, anything that cloud-init knows
  BEFORE="FILE..."            scripts that must succeed before the node joins
  TOKEN=FILE                  the enrollment token, from `promenade user-data`
  OUT=FILE                    default: build/user-data; -: standard output
  LIMIT=BYTES                 default: 16384, EC2's; 0: none (an own NoCloud server)

Prints one line about what was written. What is mistaken is refused here, not on the machine."""
import codecs
import hashlib
import os
import re
import ssl
import subprocess
import sys
from urllib.parse import urlsplit

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [f"{HERE}/../initramfs", f"{HERE}/.."]  # in the source tree, and in the package
import architectures  # noqa: E402
import parts  # noqa: E402

OTHERS = {row.go.upper(): row for row in architectures.TABLE if row != architectures.HOST}
BINARY = os.path.join(os.environ.get("BUILD", os.path.join(os.path.dirname(HERE), "build")), "promenade")
DEFAULTS = {"ROLE": "", "AGENT": "", "SHA256": "", "CA": "", "REPORT": "", "PHONE_HOME": "", "WITH": "",
            "BEFORE": "", "TOKEN": "", "OUT": "build/user-data", "LIMIT": "16384",
            **{f"{word}_{name}": "" for name in OTHERS for word in ("AGENT", "SHA256")}}
END = "PROMENADE"  # of each file in the script
GATED = ("containerd", "crio", "cri-docker", "docker", "kubelet")
# Of a role's URL: agent/model/template.c.
VARIABLES = {"uuid", "serial", "mac", "mac-hexhyp", "hostname", "asset", "arch", "instance-id", "region", "zone"}
FILE_MAX = 64 << 20
# A longer file is compressed, so that at least half of EC2's 16 KiB is left to the user.
PLAIN_MAX = 1500


class Mistake(Exception):
    """One line for the operator."""


def read(path, what):
    try:
        with open(path, "rb") as file:
            data = file.read(FILE_MAX + 1)
    except OSError as error:
        raise Mistake(f"{what}={path}: {error.strerror}") from error
    if len(data) > FILE_MAX:
        raise Mistake(f"{what}={path}: the file is larger than {FILE_MAX >> 20} MiB")
    return data


def read_text(path, what):
    """With Unix line ends and without a byte order mark, however it was saved."""
    data = read(path, what)
    try:
        return re.sub("\r\n?", "\n", data.decode("utf-16" if data[:2] in (codecs.BOM_LE, codecs.BOM_BE) else "utf-8-sig"))
    except UnicodeError as error:
        raise Mistake(f"{what}={path}: this is not text in UTF-8 or UTF-16") from error


def warn(text):
    print(f"user-data: warning: {text}", file=sys.stderr)


def source(name):
    """A file of this folder without its comments, docstrings, empty lines and indentation by tabs."""
    text = re.sub(r'(?s)""".*?"""', '""', read_text(os.path.join(HERE, name), "file"))
    return re.sub(r"(?m)^\n|^\t+", "", re.sub(r"(?m)(^| +)# (?!FILES).*", "", text))


def check_url(url, what, schemes=("https",)):
    """A URL that may stand in user-data, where every process of the machine may read it."""
    try:
        split = urlsplit(url)
        is_url = split.scheme in schemes and split.hostname and split.port != 0 and url.startswith(split.scheme)
    except ValueError:
        is_url = False
    if not is_url:
        raise Mistake(f"{what}: not a URL of {' or '.join(schemes)}")
    if "@" in split.netloc or "#" in url or not re.fullmatch(r"[!-~]+", url):
        raise Mistake(f"{what}: the URL must have no user name, fragment, space or accent")
    if re.search("[{}]", url if what.startswith("AGENT") else split.netloc):
        raise Mistake(f"{what}: variables are filled in only in the path and query of ROLE")
    return url


def put(path, text, mode):
    """A line of the script that has the text in place when it has run."""
    if parts.is_plain(text) and len(text) <= PLAIN_MAX and END not in text:
        return f"put {path} {mode} cat <<'{END}'\n{text}{END}\n"
    return put_packed(path, text.encode(), mode)


def put_packed(path, data, mode):
    return f"put {path} {mode} unpack <<'{END}'\n{parts.pack(data)}{END}\n"


def validate(role, text):
    done = subprocess.run([BINARY, "validate", "-"], input=text.encode(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=60, check=False)
    said = re.sub("(?m)^-(?=:)|(?<=^promenade: ')-(?=')", lambda _: role, done.stdout.decode(errors="replace").rstrip())
    if re.search(r"(?m)^(machines|inventory):", text) or ": the document of " in said:
        raise Mistake(f"ROLE={role} is a cluster file: run `promenade user-data {role} NAME`, or name a role from `promenade render`")
    if done.returncode or "every machine will refuse" in said:
        raise Mistake(f"ROLE={role}: refused by `promenade validate`:\n{said}")
    for warning in re.findall("warning: (.*)", said):
        warn(f"{role}: {warning}")
    if "that needs os.root" not in said:
        warn(f"{role}: 'os' has no effect on a cloud VM, which keeps the OS of its image")


def role_files(given):
    role = given["ROLE"]
    if not role:
        raise Mistake("say which role: ROLE=role.yaml or ROLE=https://...")
    if re.match(r"\w+://", role):
        unknown = set(re.findall(r"{([^}]*)}", role.lower())) - VARIABLES
        if unknown:
            raise Mistake(f"ROLE: no '{unknown.pop()}' is known of a machine, but {', '.join(sorted(VARIABLES))}")
        if re.search("[{}]", re.sub(r"{[^{}]*}", "", role)):
            raise Mistake("ROLE: the URL has an unmatched brace")
        return put("$own/role.url", check_url(role, "ROLE") + "\n", "0600"), f"role from {shown(role)}"
    text = read_text(role, "ROLE")
    validate(role, text)
    for name, row in OTHERS.items():
        has_agent = given[f"AGENT_{name}"] or given["SHA256"] or given["AGENT"] == "none"
        if not has_agent and re.search(rf"(?mi)^arch: *\W?({row.go}|{row.machine}|{row.name})", text):
            raise Mistake(f"ROLE={role} is for {row.name}: add AGENT_{name}=URL, or the SHA256= of that architecture's agent")
    return put("$own/role.yaml", text, "0600"), f"role {role} inline"


def agent_digest(given, key, binary):
    sha256 = given[key].lower() or hashlib.sha256(read(binary, "agent")).hexdigest()
    if not re.fullmatch("[0-9a-f]{64}", sha256):
        raise Mistake(f"{key}= needs 64 hex digits, as sha256sum prints them")
    return sha256


def other_agents(given):
    """The further lines of agent.url, by architecture."""
    lines = {}
    for name, row in OTHERS.items():
        if given[f"AGENT_{name}"] or given[f"SHA256_{name}"]:
            if "://" not in given["AGENT"] or given[f"AGENT_{name}"] in ("", given["AGENT"]):
                raise Mistake(f"AGENT= and AGENT_{name}= need two different URLs; for {row.name} alone, use AGENT= and SHA256=")
            url = check_url(given[f"AGENT_{name}"], f"AGENT_{name}", ("https", "http"))
            sha256 = agent_digest(given, f"SHA256_{name}", os.path.join(os.path.dirname(BINARY), row.go, "promenade"))
            lines[row.name] = f"{sha256} {url} {row.machine}\n"
    return lines


def agent_files(given):
    """Agent, unit and gates; what the summary says of them."""
    agent, others = given["AGENT"], other_agents(given)
    if agent == "none":
        if given["SHA256"]:
            warn("SHA256= has no effect with AGENT=none")
        return "", "the image's own agent"
    if not agent:
        raise Mistake("say where the agent comes from: AGENT=https://.../promenade, inline or none")
    sha256 = agent_digest(given, "SHA256", BINARY)
    if agent == "inline":
        text, words = inline(sha256), "agent inline"
    else:
        check_url(agent, "AGENT", ("https", "http"))
        text = put("$own/agent.url", f"{sha256} {agent}\n" + "".join(others.values()), "0600") + put("$own/get-agent", source(
            "get-agent"), "0700")
        words = f"agent from {shown(agent)}, SHA-256 {sha256[:12]}..." + "".join(f", and one for {name}" for name in others)
    gate = put("$units/$name.service.d/10-promenade.conf", source("gate.conf"), "0644")
    return (text + f"for name in {' '.join(GATED)}; do\n{gate}done\n"
            + put("$units/promenade.service", source("promenade.service"), "0644")
            + "enable\n"), words


def inline(sha256):
    data = read(BINARY, "agent")
    if hashlib.sha256(data).hexdigest() != sha256:
        raise Mistake("SHA256= is not that of build/promenade, which AGENT=inline takes")
    return put_packed("/usr/local/sbin/promenade", data, "0755")


def shown(url):
    return url.partition("?")[0]


def ca_files(given):
    if not given["CA"]:
        return ""
    text = re.sub(r"\0|\r", "", read(given["CA"], "CA").decode("latin-1"))
    pem = "".join(block + "\n" for block in re.findall("-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----", text))
    if not pem or "PRIVATE KEY" in text:
        raise Mistake(f"CA={given['CA']}: certificates in PEM, and nothing else, are wanted")
    try:
        ssl.create_default_context(cadata=pem)
    except (ssl.SSLError, TypeError) as error:
        raise Mistake(f"CA={given['CA']}: a certificate in this file is damaged") from error
    return put("$own/ca.pem", pem, "0644")


def file_name(path):
    return re.sub("[^A-Za-z0-9_.-]", "_", os.path.basename(path))


def before_files(paths):
    """The numbers keep the order of the command line."""
    script = ""
    for number, (what, path) in enumerate(paths, 1):
        text = read_text(path, what).lstrip()
        if not text.startswith("#!"):
            raise Mistake(f"{what}={path}: a script must begin with a line such as #!/bin/sh")
        script += put(f"$own/before-join/{number:02}-{file_name(path)}", text, "0700")
    return script


def own_parts(given, before):
    """Promenade's parts, and words about them."""
    role, role_words = role_files(given)
    agent, agent_words = agent_files(given)
    token = put("$own/token", read_text(given["TOKEN"], "TOKEN").strip() + "\n", "0600") if given["TOKEN"] else ""
    # What an earlier user-data of this instance had and this one has not, would be taken for its own.
    files = role + ca_files(given) + token + before_files(before) + agent
    stale = [name for name in ("role.yaml", "role.url", "ca.pem", "token", "get-agent") if f"put $own/{name} " not in files]
    script = source("bootcmd.sh").replace("# FILES\n", f"rm -rf $own/before-join\n{files}(cd $own && rm -f {' '.join(stale)})\n")
    text = ""
    if given["REPORT"]:
        url = check_url(given["REPORT"], "REPORT", ("https", "http"))
        text += f"reporting:\n  promenade:\n    type: webhook\n    endpoint: '{quoted(url)}'\n"
    if given["PHONE_HOME"]:
        url = check_url(given["PHONE_HOME"], "PHONE_HOME", ("https", "http"))
        text += f"phone_home:\n  url: '{quoted(url)}'\n  tries: 10\n"
    config = [parts.Part("promenade.yaml", "cloud-config", "#cloud-config\n" + text)] if text else []
    return [parts.boothook(script), *config], f"{agent_words}; {role_words}"


def quoted(text):
    """Inside single quotes of YAML."""
    return text.replace("'", "''")


def check_yaml(text, where):
    """cloud-init skips a part that it cannot parse, and boots without it."""
    try:
        import yaml  # pylint: disable=import-outside-toplevel
    except ImportError:
        warn(f"{where}: its syntax is not checked, because python3-yaml is not installed")
        return
    try:
        if not isinstance(yaml.compose(text), (yaml.MappingNode, type(None))):
            raise Mistake(f"{where}: a cloud-config must be a map of keys")
    except (yaml.YAMLError, RecursionError) as error:
        mark = getattr(error, "problem_mark", None)
        raise Mistake(f"{where}: not valid YAML" + (f": line {mark.line + 1}: {error.problem}" if mark else "")) from error


def part_of(what, path, earlier):
    """cloud-init stores a script under its name, so each part needs a different one."""
    text, name = read_text(path, what).lstrip(), file_name(path)
    kind = parts.kind_of(text)
    if parts.BOOTHOOK in text:
        raise Mistake(f"{what}={path}: this is Promenade's own user-data; name only your files")
    if not kind:
        raise Mistake(f"{what}={path}: its first line must be a header such as #cloud-config or #!/bin/sh; of a MIME file, name each part")
    if kind == "cloud-config":
        check_yaml(text, f"{what}={path}")
    while name in ("runcmd", "vendor", *(part.name for part in earlier)):
        name += "_"
    return parts.Part(name, kind, text)


def within(limit, everything):
    """The text, with its parts compressed if it would not fit otherwise; and words about the size."""
    text = parts.join(everything)
    if not limit or len(text) <= limit:
        return text, f"{len(text)} bytes"
    small = parts.join_compressed(everything)
    if len(small) > limit:
        raise Mistake(f"{len(text)} bytes, or {len(small)} with gzipped parts, and the provider's limit is {limit}: fetch large "
                      "files by URL, or raise the limit (--limit or LIMIT=) if your provider allows more")
    return small, f"{len(small)} bytes: its parts are gzipped, since {len(text)} are more than {limit}"


def write(path, text, inputs):
    if path == "-":
        sys.stdout.write(text)
        sys.stdout.flush()
        return
    if os.path.isfile(path) and any(os.path.exists(one) and os.path.samefile(one, path) for one in inputs):
        raise Mistake(f"{path} is an input, and would be overwritten: name another output file")
    os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
    with open(path, "w", encoding="ascii") as out:
        out.write(text)


def main():
    given, files = dict(DEFAULTS), {"--with": [], "--before": []}  # `promenade user-data` passes one option for each file
    for word in sys.argv[1:]:
        name, equals, value = word.partition("=")
        if name in files:
            files[name].append((name, value))
        elif not equals or name not in DEFAULTS:
            sys.exit(__doc__)
        given[name] = value
    theirs, before = (files[f"--{name.lower()}"] + [(name, path) for path in given[name].split()] for name in ("WITH", "BEFORE"))
    try:
        if not given["LIMIT"].isdecimal():
            raise Mistake("the limit must be a number of bytes")
        everything, words = own_parts(given, before)
        for what, path in theirs:
            everything.append(part_of(what, path, everything))
        text, size = within(int(given["LIMIT"]), everything)
        write(given["OUT"], text, [given["ROLE"], given["CA"], *(path for _, path in theirs + before)])
    except (Mistake, OSError) as mistake:
        print(f"user-data: {mistake}", file=sys.stderr)
        sys.exit(2)
    if given["OUT"] == "-":
        print(f"user-data: {size}; {words}", file=sys.stderr)
    else:
        print(f"{given['OUT']}: {size}; {words}")


if __name__ == "__main__":
    main()
