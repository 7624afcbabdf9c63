# SPDX-License-Identifier: MIT
"""Turns the manual pages into a C header, so that they and the program cannot drift.

usage: help.py promenade.8 promenade-role.5

    HELP_TOPICS     {topic, lines} of --help: the summary, each command and "all" from promenade(8), "role" from promenade-role(5)
    HELP_REMEDIES   {code, what to do} of each code in promenade(8), ERROR CODES

Knows the few macros and escapes that the pages use; any other in those sections is an error."""
import re
import sys
import textwrap

GENERAL = ("SYNOPSIS", "COMMANDS", "OPTIONS", "EXIT STATUS", "KERNEL COMMAND LINE")
ROLE = ("DESCRIPTION", "KEYS", "EXAMPLES")
FONTS = {"B", "I", "BR", "RB", "IR", "RI", "BI", "IB"}
ESCAPES = {r"\-": "-", r"\&": "", r"\(dq": '"', r"\(en": "-", r"\(bu": "-"}
WIDTH, INDENT, BODY = 79, 2, 14


def plain(text):
    text = re.sub(r"\\f.", "", text)
    for escape, character in ESCAPES.items():
        text = text.replace(escape, character)
    if "\\" in text:
        sys.exit(f"help.py: unknown escape in '{text}'")
    return text


def words_of(rest):
    return [quoted or word for quoted, word in re.findall(r'"([^"]*)"|(\S+)', rest)]


class Page:
    """The text so far, and the paragraph that is being read."""

    def __init__(self):
        self.lines, self.text, self.tag, self.body = [], "", None, INDENT

    def flush(self):
        """Ends the paragraph; one with a tag hangs behind it where there is room."""
        first = " " * self.body
        if self.tag is not None:
            first = " " * INDENT + self.tag
            if len(first) >= self.body:
                self.lines.append(first)
                first = ""
            first = first.ljust(self.body)
        self.lines += textwrap.wrap(self.text, WIDTH, initial_indent=first, break_on_hyphens=False,
                                    subsequent_indent=" " * self.body, break_long_words=False)
        self.text, self.tag = "", None

    def heading(self, text, indent):
        self.flush()
        self.lines += ["", " " * indent + text]
        self.body = INDENT

    def macro(self, name, rest):
        if name in FONTS:  # two fonts alternate without a space
            self.text += " " + plain(("" if len(name) == 2 else " ").join(words_of(rest)))
        elif name == "SS":
            self.heading(plain(rest), 1)
        elif name == "IP":
            self.flush()
            self.body, self.tag = 4, plain(words_of(rest)[0])
        elif name == "PP":
            self.flush()
            self.lines.append("")
            self.body = INDENT
        elif name == "br":
            self.flush()
        else:
            sys.exit(f"help.py: macro .{name} is not known")


def render(lines, sections):
    page, inside, verbatim, tag_next = Page(), False, False, False
    for line in lines:
        if line.startswith(".SH "):
            page.flush()
            inside = line[4:].strip('"') in sections
            if inside:
                page.heading(line[4:].strip('"'), 0)
        elif not inside or line.startswith('.\\"') or line in (".RS 4", ".RE"):
            continue
        elif line in (".nf", ".fi"):
            page.flush()
            verbatim = line == ".nf"
        elif verbatim:
            page.lines.append("    " + plain(line))
        elif line == ".TP":
            page.flush()
            tag_next = True
        else:
            name, _, rest = line[1:].partition(" ") if line.startswith(".") else ("R", "", line)
            if name == "R":
                page.text += " " + plain(rest)
            else:
                page.macro(name, rest)
            page.text = page.text.strip()
            if tag_next:
                page.tag, page.text, page.body, tag_next = page.text, "", BODY, False
    page.flush()
    return "\n".join(page.lines).strip("\n").split("\n")


def section(text, name):
    return re.search(rf"^\.SH {name}\n(.*?)^\.SH", text, re.M | re.S)[1]


def errors(text):
    """Each code with its meaning and its remedy."""
    for entry in section(text, "ERROR CODES").split(".TP\n")[1:]:
        found = re.fullmatch(r"\.B (E_\w+)\n([^.\n].*)\n([^.\n].*)\n", entry)
        if not found:
            sys.exit(f"help.py: an error code needs one line for its meaning and one for its remedy: {entry}")
        yield found[1], plain(found[2]), plain(found[3])


def rendered(source):
    return render([".SH X", *source.splitlines()], ("X",))[1:]


def option_for(command, entry):
    """If the lines of an option begin with "For COMMAND:", keeps only the text for this command."""
    own = re.search(rf"^For {command}: (.*?)(?=^\.br|\Z)", entry.replace("\\-", "-"), re.M | re.S)
    return entry.partition("\n")[0] + "\n" + own[1] if own else entry


def command_entries(text):
    """Each command's name and synopsis lines, and the .TP entries of its description and its options."""
    paragraphs, options = ({plain(entry.split()[1]): entry for entry in section(text, name).split(".TP\n")[1:]}
                           for name in ("COMMANDS", "OPTIONS"))
    for synopsis in map(rendered, section(text, "SYNOPSIS").split(".br\n")):
        name, taken = synopsis[0].split()[1], re.findall(r"--[a-z-]+", " ".join(synopsis))
        yield name, synopsis, paragraphs[name], [option_for(name, options[option]) for option in taken]


def commands(text):
    """Each command with its synopsis, its paragraph and the options that it takes."""
    for name, synopsis, paragraph, options in command_entries(text):
        yield name, ["Usage:", *synopsis, "", *rendered(".TP\n" + paragraph), *["", "Options:"] * bool(options),
                     *(line for option in options for line in rendered(".TP\n" + option))]


def quoted(text):
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def define(name, rows):
    print(f"#define {name} \\")
    print(", \\\n".join("\t" + row for row in rows))


def main():
    pages = []
    for path in sys.argv[1:3]:
        with open(path, encoding="utf-8") as page:
            pages.append(page.read())
    print("/* Made by agent/man/help.py from the manual pages. */")
    general = pages[0].splitlines()
    topics = {"": [line[4:] for line in render(general, ("SUMMARY",))[1:]], "all": render(general, GENERAL),
              "role": render(pages[1].splitlines(), ROLE), **dict(commands(pages[0]))}
    define("HELP_TOPICS", (f"{{{quoted(name)}, (const char *const[]){{{', '.join(map(quoted, lines))}, NULL}}}}"
                           for name, lines in topics.items()))
    define("HELP_REMEDIES", (f"{{{quoted(code)}, {quoted(text)}}}" for code, _, text in errors(pages[0])))


if __name__ == "__main__":
    main()
