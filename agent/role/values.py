# SPDX-License-Identifier: MIT
"""What the rows of agent/role/keys.py are made of: kinds of values, and at the end kinds of rows.

Each text is checked twice: by value_NAME() of role_value.h in the agent, and by a pattern of
JSON Schema in editors. tests/golden/role.py shows both the same documents."""
import dataclasses
import pathlib
import runpy

UINT_MAX = 2**32 - 1


@dataclasses.dataclass(frozen=True)
class Value:
    """What a key holds, and how each generated file says it."""
    type: str  # enum field_type of role_fields.h
    member: str  # declaration in the struct; %s is the member's name
    words: str  # the kind in the manual: "a DNS name"
    schema: dict
    field: str = ""  # further members of struct field
    name: str = ""  # of a text: its name in $defs of the schemas
    help: str = ""  # what "Kinds of values" in the manual says of it
    choices: dict = dataclasses.field(default_factory=dict)  # word: constant in C
    enum: str = ""
    unset: str = ""  # constant of that enum for a key that is left out
    struct: str = ""  # of a map: the struct that its keys are in, "" for that of the map around it
    present: bool = False  # of a map: its struct begins with `bool present`
    not_empty: bool = False  # of a map: at least one key
    alone: bool = False  # of a list of maps: one may stand without the list
    names: dict = None  # of maps by name: the schema of a name
    like: str = ""  # of maps: the path of others, whose keys these have
    is_required: bool = False
    absent: object = None  # the default; None: there is none, or the text of the key says which

    def required(self):
        return dataclasses.replace(self, is_required=True)

    def default(self, value):
        return dataclasses.replace(self, absent=value)


# Parts of patterns: RFC 1123 names, addresses, ports.
_PART = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?"
_NAME = rf"{_PART}(?:\.{_PART})*"
_OCTET = "(?:25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])"
_IPV4 = rf"(?:{_OCTET}\.){{3}}{_OCTET}"
_HOST_PART = "[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?"
# A name whose last part is a number would be taken for an IPv4 address.
_HOST_NAME = rf"(?!(?:[^:/?\[\]]*\.)?[0-9]+(?:[:/?]|$)){_HOST_PART}(?:\.{_HOST_PART})*"
_HOST = rf"(?:{_IPV4}|{_HOST_NAME}|\[[0-9A-Fa-f:.]+\])"
_PORT = "(?:[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])"
_BEHIND_HOST = rf"(?::{_PORT})?(?:[/?](?:[A-Za-z0-9._~!$&'()*+,;=:@/?-]|%[0-9A-Fa-f]{{2}})*)?"
_LABEL_NAME = "[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?"
_LABEL_KEY = rf"(?:(?=[^/]{{1,253}}/){_NAME}/)?{_LABEL_NAME}"
_DRIVER = "(?:tg3|bnx2|bnx2x|bnxt_en|bnge|b44)"
_DOTTED = r"[0-9]{1,5}(?:\.[0-9]{1,5}){0,4}"
_NO_CONTROL = r"^[^\u0000-\u001f\u007f-\u009f]*$"


def _text(name, words, pattern=None, *, help="", field="", **schema):
    """A text that value_NAME() checks; schema has further rules for editors."""
    rules = {"type": "string", **({"pattern": pattern} if pattern else {}), **schema}
    return Value("FIELD_TEXT", "char *%s", words, rules, f".check = value_{name}{field}", name, help)


_ADDRESSES = [{"format": "ipv4"}, {"format": "ipv6"}]
_HIDDEN = ", .hidden = true"  # it may hold a password: messages do not repeat it
_OTHER_SYNTAX = ", .scope = ROLE_SLIP_LINE"  # $( or ${ may be for who reads it
_LOWER = ", .lower = true"  # letters become lower-case

# Names and addresses
HOST_NAME = _text("host_name", "a host name of at most 63 bytes: a-z, 0-9, hyphens, and dots between parts",
                  rf"^(?=.{{1,63}}$){_NAME}$")
DNS_NAME = _text("dns_name", "a DNS name in lower case", rf"^(?=.{{1,253}}$){_NAME}$")
ADDRESS = _text("address", "an IPv4 or IPv6 address", anyOf=_ADDRESSES)
IPV4 = _text("ipv4", "an IPv4 address", rf"^{_IPV4}$")
IPV4_RANGE = _text("ipv4_range", "two IPv4 addresses with a hyphen between them", rf"^{_IPV4}-{_IPV4}$")
ADDRESS_OR_NAME = _text("address_or_name", "an address or a host name",
                        anyOf=[*_ADDRESSES, {"pattern": rf"^(?=.{{1,253}}$){_HOST_NAME}$"}])
CIDR = _text("cidr", "a subnet with its prefix length",
             rf"^(?:{_IPV4}/(?:3[0-2]|[12]?[0-9])|"
             r"(?=[^/]*:)[0-9A-Fa-f:.]+/(?:12[0-8]|1[01][0-9]|[1-9]?[0-9]))$")
_SUBNET = CIDR.schema["pattern"][1:-1]
CIDRS = _text("cidrs", "a subnet, or an IPv4 and an IPv6 subnet with a comma between them or as a list",
              f"^{_SUBNET}(?:, *{_SUBNET})?$", type=["string", "array"], items=CIDR.schema, minItems=1, maxItems=2)
CERTIFICATE_NAME = _text("certificate_name", "an address or a host name, which may be a wildcard",
                         anyOf=[*_ADDRESSES, {"pattern": rf"^(?:\*\.)?{_HOST_NAME}$"}])
REGISTRY = _text("registry", "*HOST* or *HOST*`:`*PORT*", rf"^{_HOST}(?::{_PORT})?$", maxLength=255)
_MAC = r"H{2}([:. -])(?:H{2}\1){4}H{2}|H{4}([:. -])H{4}\2H{4}|H{6}[:. -]?H{6}".replace("H", "[0-9A-Fa-f]")
MAC = _text("mac", "a MAC address, with colons, hyphens, dots or no separator", f"^ *(?:{_MAC}) *$", field=_LOWER)
URL = _text("url", "a *url*", rf"^https?://{_HOST}{_BEHIND_HOST}$", maxLength=2048, field=_HIDDEN,
            help="`http://` or `https://`, and a host, at most 2048 bytes; no user name, no password, no "
            "fragment; bytes that are not ASCII are written as %XX.")
URLS = Value("FIELD_TEXT", "char *%s", "*urls*", {"anyOf": [
    URL.schema, {"type": "array", "minItems": 1, "maxItems": 8, "items": URL.schema}]}, URL.field + ", .max = 8", "urls",
             "A *url*, or a list of at most 8, of servers that have the same file: a machine tries the next URL if one "
             "fails. The *sha256* verifies the file, so plain HTTP, redirects, and HTTPS with a certificate by "
             "any CA will do; anyone on the network can read the URL, which must hold no secret.")
URL_HTTPS = _text("url_https", "a *url* with https",
                  rf"^https://{_HOST}{_BEHIND_HOST}$", maxLength=2048, field=_HIDDEN)
BMC_URL = _text("bmc_url", "`https://`*HOST* or `ipmi://`*HOST*, with an optional port",
                rf"^(?:https|ipmi)://{_HOST}(?::{_PORT})?(?:/|/redfish/[!-~]*)?$", maxLength=200, field=_HIDDEN)
ENDPOINT = _text("endpoint", "`https://`*HOST*`:`*PORT* of an API server", rf"^https://{_HOST}:{_PORT}$")
SYSLOG = _text("syslog", "`udp://`*HOST*`:`*PORT* or `tcp://`*HOST*`:`*PORT*",
               rf"^(?:udp|tcp)://{_HOST}:{_PORT}$")

LINK_NAME = _text("link_name", "the name of a link", "^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$")
LINK_ADDRESS = _text("link_address", "an address with its prefix length", CIDR.schema["pattern"],
                     type=["string", "object"], maxProperties=1, field=", .takes_options = true")
LINK_MAC = _text("link_mac", "a MAC address", f"^(?:{_MAC}|(?:[0-9A-Fa-f]{{2}}:){{19}}[0-9A-Fa-f]{{2}})$",
                 field=_LOWER)
DESTINATION = _text("destination", "`default`, a subnet or an address", anyOf=[
    *_ADDRESSES, {"pattern": CIDR.schema["pattern"]}, {"const": "default"}])

# What identifies something
UUID = _text("uuid", "a UUID", "^[0-9A-Fa-f]{8}(?:-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}$", field=_LOWER)
CA_HASH = _text("ca_hash", "`sha256:` and 64 hex digits", "^sha256:[0-9A-Fa-f]{64}$", field=_LOWER)
FS_ID = _text("fs_id", "hex digits and hyphens, as `blkid` prints them", "^[0-9A-Fa-f-]{1,36}$")
DISK_ID = _text("disk_id", "1 to 79 printable ASCII characters without a space", "^[!-~]{1,79}$")
LV = _text("lv", "*VG*`/`*LV*, at most 79 bytes", "^[!-.0-~]+/[!-.0-~]+$", maxLength=79)
DISK_HASH = _text("disk_hash", "16 hex digits in quotes", "^[0-9A-Fa-f]{16}$", field=_LOWER)
SSH_KEY = _text("ssh_key", "a line of `authorized_keys`", "^(?=.* AAAA)" + _NO_CONTROL[1:], maxLength=4095, field=_HIDDEN + _OTHER_SYNTAX)
BY_PATH = _text("by_path", "a name in /dev/disk/by-path", "^[A-Za-z0-9._:+@,-]{1,127}$")

# Of the operating system
VERSION = _text("version", 'a kernel version in quotes, like "4.8", "6.8-rc3", "6.8.0-45" or ">= 6.12.1"',
                r"^(?:>= )?[0-9]{1,5}\.[0-9]{1,5}(?:\.[0-9]{1,5})?"
                r"(?:(?!-rc(?![0-9]{1,5}(?![0-9])))[-+][0-9A-Za-z._+~-]{1,64})?$")
DRIVER = _text("driver", "a driver of Broadcom NICs (tg3, bnx2, bnx2x, bnxt_en, bnge, b44)", f"^{_DRIVER}$")
FIRMWARE_RULE = _text("firmware_rule", 'a minimum version like ">= 218.0"', f"^>= {_DOTTED}$")
DENIED_FIRMWARE = _text("denied_firmware", 'a driver and a version, like "bnxt_en 214.0.194.0" or "bnxt_en 214.0.*"',
                        rf"^{_DRIVER} {_DOTTED}(?:\.\*)?$")
PATH = _text("path", "a *path*",
             r"^(?!/(?:proc|sys|dev|run|var/run)(?:/|$))"
             r"(?:/(?!\.{1,2}(?:/|$))[^/\u0000-\u001f\u007f-\u009f]{1,255})+$", maxLength=1023,
             help="An absolute path in the installed OS, at most 1023 bytes, without //, `.`, `..` and a / at the "
             "end; not in /proc, /sys, /dev, /run or /var/run.")
WORD_PATH = _text("word_path", "a *path* without spaces, quotes, backslashes, `$` and `%`",
                  PATH.schema["pattern"].replace("[^/", r"""[^/ "'\\$%"""), maxLength=1023)
UNIT = _text("unit", "a name that ends in .service, .socket, .timer, .path, .mount, .automount, .swap, "
             ".target or .slice",
             r"^(?![.@])[A-Za-z0-9:_.\\@-]+\.(?:service|socket|timer|path|mount|automount|swap|target|slice)$",
             maxLength=255)
SYSCTL_KEY = _text("sysctl_key", "a sysctl like `net.ipv4.ip_forward`", "^[A-Za-z0-9_-]+(?:[./][A-Za-z0-9_-]+)+$",
                   maxLength=255)
MODULE = _text("module", "the name of a kernel module", "^[A-Za-z0-9_-]{1,55}$")
CMDLINE = _text("cmdline", "1 to 2047 printable ASCII characters", "^[ -~]{1,2047}$", field=_OTHER_SYNTAX)
BOOT_WORDS = _text("boot_words", "1 to 1023 letters, digits, spaces and `_-.,:=/@%+[]`",
                   r"^[A-Za-z0-9 _.,:=/@%+\[\]-]{1,1023}$")

# Of Kubernetes and the engines
ARCHITECTURES = runpy.run_path(str(pathlib.Path(__file__).resolve().parents[2] / "initramfs/architectures.py"))["TABLE"]
_ARCHITECTURE_NAMES = "|".join(sorted({name for row in ARCHITECTURES for name in (row.go, row.machine, row.name)}))
ARCHITECTURE = _text("architecture", " or ".join(f"`{row.go}`" for row in ARCHITECTURES),
                     "^(" + "".join(f"[{one}{one.upper()}]" if one.isalpha() else one for one in _ARCHITECTURE_NAMES) + ")$")
WORD = _text("word", "a name of a-z, 0-9 and hyphens", "^[a-z0-9][a-z0-9-]{0,62}$")
IMAGE = _text("image", "the reference of a container image", "^[A-Za-z0-9][A-Za-z0-9._:/@-]{0,254}$")
FLAG = _text("flag", "a flag without its dashes", "^[a-z][a-z0-9-]{0,62}$")
LABEL_KEY = _text("label_key", "a label", f"^{_LABEL_KEY}$", anyOf=[
    {"enum": ["kubernetes.io/hostname", "kubernetes.io/os", "kubernetes.io/arch", "topology.kubernetes.io/zone",
              "topology.kubernetes.io/region", "beta.kubernetes.io/os", "beta.kubernetes.io/arch",
              "beta.kubernetes.io/instance-type", "failure-domain.beta.kubernetes.io/zone",
              "failure-domain.beta.kubernetes.io/region"]},
    {"pattern": r"^(?:[^/]*\.)?(?:kubelet|node)\.kubernetes\.io/"},
    {"not": {"pattern": r"^(?:[^/]*\.)?(?:kubernetes|k8s)\.io/"}}])
_VARIABLE = r"\{(?:uuid|serial|hostname|asset|arch|instance-id|region|zone|(?:v1|ds)\.[A-Za-z0-9_.-]+)\}"
NAME_TEMPLATE = _text("name_template", HOST_NAME.words, anyOf=[
    {"pattern": HOST_NAME.schema["pattern"]}, {"pattern": f"^(?:[a-z0-9.-]*{_VARIABLE})+[a-z0-9.-]*$"}])
LABEL_VALUE = _text("label_template", "its value", f"^(?:{_LABEL_NAME}|(?:[A-Za-z0-9_.-]*{_VARIABLE})+[A-Za-z0-9_.-]*)?$")
TAINT = _text("taint", "*KEY*`=`*VALUE*`:`*EFFECT* or *KEY*`:`*EFFECT*",
              f"^{_LABEL_KEY}(?:=(?:{_LABEL_NAME})?)?:(?:NoSchedule|PreferNoSchedule|NoExecute)$")
KUBE_VERSION = _text("kube_version", 'a version of Kubernetes like "1.37.2" or "v1.37.2"',
                     r"^v?1\.[2-9][0-9]\.(?:0|[1-9][0-9]{0,2})$")
CNI_NAME = _text("cni_name", "a file name that ends in .conflist, .conf or .json",
                 r"^[A-Za-z0-9][A-Za-z0-9._-]*\.(?:conf|conflist|json)$", maxLength=255)

# Other texts
TEXT = _text("text", "a string of 1 to 255 bytes", _NO_CONTROL, minLength=1, maxLength=255)
SERIAL_NUMBER = dataclasses.replace(TEXT, name="", schema={**TEXT.schema, "type": ["string", "number"]})
LINE = _text("line", "its value", _NO_CONTROL, maxLength=4095, field=_OTHER_SYNTAX)
ARGUMENT = _text("argument", "a string, a number, `true` or `false`", _NO_CONTROL, maxLength=4095,
                 type=["string", "number", "boolean"], field=_OTHER_SYNTAX)
ARGUMENTS = Value("FIELD_PAIRS", "struct role_map %s", "a map of at most 128 flags without their dashes, or a list of `name` and `value`", {
    "type": ["object", "array"], "maxProperties": 128, "maxItems": 128, "propertyNames": FLAG.schema, "additionalProperties": ARGUMENT.schema,
    "items": {"type": "object", "required": ["name", "value"], "additionalProperties": False,
              "properties": {"name": FLAG.schema, "value": ARGUMENT.schema}}},
                  f".check_key = value_flag, {ARGUMENT.field}, .max = 128, .takes_list = true")
ANY_MAP = Value("FIELD_JSON", "char *%s", "a map", {"type": "object"}, ".lines = true")
CONTENT = _text("content", "a *content*", r"^[^\u0000-\u0008\u000b-\u001f\u007f-\u009f]*$",
                field=_HIDDEN + ", .lines = true, .scope = ROLE_SLIP_FILE",
                help="Text that may have several lines, usually as a block after `|`. Private keys are "
                "refused: a role is no place for secrets.",
                **{"not": {"type": "string", "pattern": "-----BEGIN [A-Za-z0-9 ]*PRIVATE KEY-----"}})
SHA256 = dataclasses.replace(
    _text("sha256", "a *sha256*", "^[0-9A-Fa-f]{64}$", field=_LOWER,
          help="64 hex digits, as `sha256sum` prints them. What is fetched is used only if it has this "
          "digest, so that any mirror will do."),
    type="FIELD_SHA256", member="char %s[65]")
MODE = dataclasses.replace(
    _text("mode", "a *mode*", "^0[0-7]{3}$",
          help='Four octal digits in quotes, like "0644". No setuid, setgid or sticky bit.'),
    type="FIELD_MODE", member="unsigned int %s", field="", absent="0644")
TIME = Value("FIELD_TIME", "int64_t %s", "a time like `2027-01-31T12:00:00Z` or `2027-01-31T13:00:00+01:00`", {
    "type": "string",
    "pattern": "^(?:19[7-9][0-9]|[2-9][0-9]{3})-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12][0-9]|3[01])"
    "[Tt ](?:[01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](?:[.,][0-9]+)? ?(?:[Zz]|[+-](?:[01][0-9]|2[0-3])(?::?[0-5][0-9])?)$"})
SETTING = _text("setting", "a word or a number", r"^[A-Za-z0-9*?~/.,:+_\[\]!-]{1,255}$", type=["string", "integer", "boolean"],
                field=", .takes_int = true, .takes_bool = true")
_DURATION = {"type": ["string", "integer"], "minimum": 0, "field": ", .takes_int = true"}
LINK_MS = _text("link_ms", "milliseconds, or a number with `ms` or `s`", r"^[0-9]{1,9}(m?s)?$", **_DURATION)
LINK_SECONDS = _text("link_seconds", "seconds, also with `s`", r"^[0-9]{1,9}s?$", **_DURATION)
BOOL = Value("FIELD_BOOL", "bool %s", "`true` or `false`", {"type": "boolean"}, absent=False)
SWITCH = Value("FIELD_BOOL", "", BOOL.words, {
    "enum": [True, False, "yes", "no", "on", "off", "true", "false"]})


def number(least, most):
    words = f"a number from {least} to {most}" if least != most else f"`{least}`"
    schema = {"type": "integer", "minimum": least, "maximum": most} if least != most else {"const": least}
    wide = most > UINT_MAX
    return Value("FIELD_NUMBER", "uint64_t %s" if wide else "unsigned int %s", words, schema,
                 f".min = {least}, .max = {most}" + (", .wide = true" if wide else ""))


def netplan_number(least, most):
    """netplan takes it in quotes as well."""
    value = number(least, most)
    return dataclasses.replace(value, schema={"anyOf": [value.schema, {"type": "string", "pattern": "^[0-9]+$"}]})


SECONDS = dataclasses.replace(number(1, 86400), words="seconds, from 1 to 86400")


def _listed(words):
    return " or ".join([", ".join(words[:-1]), words[-1]] if len(words) > 1 else words)


def constant(word):
    return Value("FIELD_CONSTANT", "", f"`{word}`", {"const": word}, choices={word: "0"}, is_required=True)


def one_of(words, also=()):
    """One of the words, which no struct keeps; also: other forms that YAML or netplan has for them."""
    words = words.split()
    return Value("FIELD_CONSTANT", "", _listed([f"`{word}`" for word in words]), {"enum": [*words, *also]},
                 choices={word: "0" for word in [*words, *also] if isinstance(word, str)})


def choice(enum, prefix, words, absent=""):
    """One of the words. In C it is enum ENUM with constants PREFIX_WORD, and with PREFIX_ABSENT where leaving
    the key out is not the same as giving the default."""
    constants = {word: f"{prefix}_{word.upper().replace('-', '_')}" for word in words.split()}
    return Value("FIELD_CHOICE", f"enum {enum} %s", _listed([f"`{word}`" for word in constants]),
                 {"enum": list(constants)}, choices=constants, enum=enum,
                 unset=f"{prefix}_{absent}" if absent else "")


def flag(yes, no):
    """One of two words; in C a bool."""
    return Value("FIELD_CHOICE", "bool %s", f"`{yes}` or `{no}`", {"enum": [yes, no]}, ".flag = true",
                 choices={yes: "true", no: "false"})


def list_of(value, most):
    return Value("FIELD_TEXTS", "struct strlist %s", f"a list of at most {most} entries, each {value.words}",
                 {"type": "array", "maxItems": most, "items": reference(value)}, f"{value.field}, .max = {most}")


def map_of(key, value, most, also=""):
    """Names to texts; also: the words "integer" and "boolean" allow such values without quotes."""
    entry = {**value.schema, "type": ["string", *also.split()]} if also else reference(value)
    takes = {"integer": ", .takes_int = true", "boolean": ", .takes_bool = true"}
    return Value("FIELD_PAIRS", "struct role_map %s", f"a map of at most {most} entries: {key.words} to {value.words}",
                 {"type": "object", "maxProperties": most, "propertyNames": reference(key),
                  "additionalProperties": entry},
                 f".check_key = value_{key.name}, {value.field}, .max = {most}" +
                 "".join(takes[word] for word in also.split()))


def map_with(struct="", present=False, not_empty=False, like=""):
    """A map with keys of its own, whose rows follow."""
    return Value("FIELD_SECTION", f"struct {struct} %s" if struct else "", "a map", {"type": "object"},
                 struct=struct, present=present, not_empty=not_empty, like=like)


def switch_with(struct, like=""):
    """A map for which `true` is the same as `{}`, and `false` the same as leaving it out."""
    return dataclasses.replace(map_with(struct, present=True, like=like), words="`true`, `false` or a map",
                               schema={"type": ["object", "boolean"]}, field=".takes_bool = true")


def maps(struct, most, alone=False, like=""):
    """A list of such maps; in the struct T *items, size_t item_count. alone: one may stand without the list."""
    return Value("FIELD_ITEMS", f"struct {struct} *%s", f"{'a map, or ' * alone}a list of at most {most} maps",
                 {"type": "array", "maxItems": most}, f".max = {most}{', .alone = true' * alone}", struct=struct,
                 alone=alone, like=like)


def named(key, most, like="", struct=""):
    """A map of names to such maps; without a struct nothing of it is kept."""
    return Value("FIELD_ITEMS", struct and f"struct {struct} *%s", f"a map of at most {most} entries: {key.words} to a map",
                 {"type": "object", "maxProperties": most}, f".check_key = value_{key.name}, .max = {most}",
                 names=reference(key), like=like, struct=struct)


def reference(value):
    return {"$ref": f"#/$defs/{value.name}"} if value.name else value.schema


@dataclasses.dataclass(frozen=True)
class Key:
    """A key of a document."""
    path: str
    value: Value
    member: str  # of the struct
    text: str
    since: int = 0  # the first role schema that has it; 0 for the keys of schema 2


@dataclasses.dataclass(frozen=True)
class LikeRole:
    """A key of a cluster document that is the same as the one at role_path of a role."""
    path: str
    member: str
    role_path: str
    text: str = ""  # "": that of the role
    required: bool = False
    partial: bool = False  # nothing in it is required: it may come from elsewhere
    listed: bool = True  # False: the text of the map around it tells of it


@dataclasses.dataclass(frozen=True)
class Member:
    """A member, in the struct of the map at path, that is not a single key."""
    path: str
    declaration: str
    text: str
