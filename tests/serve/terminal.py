# SPDX-License-Identifier: MIT
"""What a person sees: the command on a pseudo-terminal, and a terminal that knows the sequences of console_codes(4)
that are needed. Any other one fails the case."""
import codecs
import fcntl
import os
import re
import signal
import struct
import subprocess
import termios
import unicodedata

from stage import AGENT, DOCUMENT, Machine, pair, processes, until, write

TOKEN = re.compile(r"\x1b\[(\d*)([ABKLM])|\x1b([78D])|([^\x1b])", re.S)
UNFINISHED = re.compile(r"\x1b(\[\d*)?\Z")


class Terminal:
    def __init__(self, rows, columns, command=(AGENT, "serve", DOCUMENT)):
        self.height, self.width = rows, columns
        self.rows, self.gone, self.y, self.x, self.saved = [[] for _ in range(rows)], [], 0, 0, (0, 0)
        self.decoder, self.rest = codecs.getincrementaldecoder("utf-8")(), ""
        self.fd, inner = os.openpty()
        fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))
        os.set_blocking(self.fd, False)
        self.process = subprocess.Popen(command, stdin=inner, stdout=inner, stderr=inner, start_new_session=True,
                                        env={**os.environ, "TERM": "linux"}, preexec_fn=self.own)

    @staticmethod
    def own():
        fcntl.ioctl(0, termios.TIOCSCTTY, 0)
        signal.signal(signal.SIGINT, signal.SIG_DFL)

    def down(self):
        if self.y < self.height - 1:
            self.y += 1
        else:
            self.gone.append(self.rows.pop(0))
            self.rows.append([])

    def put(self, character):
        assert character.isprintable(), f"the control character {character!r}"
        cells = [character, ""] if unicodedata.east_asian_width(character) == "W" else [character]
        if self.x + len(cells) > self.width:
            self.down()
            self.x = 0
        row = self.rows[self.y]
        row += [" "] * (self.x - len(row))
        row[self.x:self.x + len(cells)] = cells
        self.x += len(cells)

    def control(self, letter, count):
        blank = [[] for _ in range(count)]
        assert letter != "A" or count <= self.y, "up to a row that has left the screen"
        if letter in "AB":
            self.y = min(self.y + (count if letter == "B" else -count), self.height - 1)
        elif letter == "K":
            del self.rows[self.y][self.x:]
        else:
            below = self.rows[self.y:]
            self.rows[self.y:] = (blank + below if letter == "L" else below[count:] + blank)[:len(below)]
            self.x = 0

    def feed(self, text):
        at = 0
        while at < len(text) and not UNFINISHED.match(text, at):
            token = TOKEN.match(text, at)
            assert token, f"the sequence {text[at:at + 8]!r}"
            at, word = token.end(), token[0]
            if token[2]:
                self.control(token[2], int(token[1] or 1))
            elif word == "\x1b7":
                self.saved = self.y, self.x
            elif word == "\x1b8":
                self.y, self.x = self.saved
            elif word in ("\n", "\x1bD"):
                self.down()
            elif word == "\r":
                self.x = 0
            else:
                self.put(word)
        self.rest = text[at:]

    def text(self, with_gone=False):
        """The rows down to the cursor, which is shown as '_'."""
        try:
            while True:
                self.feed(self.rest + self.decoder.decode(os.read(self.fd, 65536)))
        except BlockingIOError:
            pass
        rows = ["".join(row) for row in self.rows[:self.y]] + ["".join(self.rows[self.y][:self.x]) + "_"]
        return "\n".join(["".join(row) for row in self.gone if with_gone] + rows)

    def shows(self, pattern):
        until(lambda: re.search(pattern, self.text()), lambda: f"/{pattern}/ in:\n{self.text()}")

    def type(self, text):
        os.write(self.fd, text.encode())

    def interrupt(self):
        self.type("\x03")
        until(lambda: self.text() and self.process.poll() is not None)
        assert self.process.returncode == 0, self.text()
        until(lambda: not processes())


def case_typing_while_it_draws():
    first, worker = pair()
    write(first, worker)
    screen = Terminal(24, 100)
    screen.shows(r"to stop\n0 of 2 machines are Ready\ncp +never seen\nw1 +never seen\n_$")
    first.secret(".json")
    screen.shows(r"\ncp +10.9.0.11 +asks for the cluster's keys: type the code that its console shows\nw1 .*\n_$")
    screen.type(first.code()[:4])
    worker.role()
    screen.shows(rf"received its role\n{first.code()[:4]}_$")
    worker.secret(".pem")
    Machine("stranger", 99).role()
    screen.shows(rf"w1: sealed to the key .*\n0 of 2 .*\ncp .*\nw1 .*\n\?1 .*is not in the cluster file.*\n{first.code()[:4]}_$")
    screen.type(first.code()[4:] + "\n")
    screen.shows(r"cp: sealed to the key .*\n0 of 2 .*\ncp .*\nw1 .*\n\?1 .*\n_$")
    screen.interrupt()


def case_words_of_a_machine():
    first, worker = pair()
    write(first, worker)
    screen = Terminal(12, 41)
    screen.shows("never seen\n_$")
    worker.tells("root", "\x1b[2J\x1b]0;title\x07\x9b2J\r\n\x08 " + "\u65e5\u672c" * 20 + "!", "FAIL")
    screen.shows(r"!\n+0 of 2 .*\ncp .*\nw1 .* HELD: .*\n_$")
    worker.tells("root", "x" + "\u00e4" * 60)
    screen.shows(r"!\n+0 of 2 .*\ncp .*\nw1 .* root: x\u00e4+\n_$")
    assert screen.text(with_gone=True).count("0 of 2") == 1, screen.text(with_gone=True)
    screen.interrupt()


def case_more_machines_than_rows():
    """Those that need a person come first, and nothing of the list scrolls away."""
    machines = [Machine(f"m{i}", i) for i in range(10, 210)]
    write(*machines, version=None, archives=None)
    for rows, columns in ((24, 80), (5, 30)):
        screen = Terminal(rows, columns)
        screen.shows(r"of 200 machines are prepared\n(m\d+ .*\n)+_$")
        machines[150].tells("install", "writes the disk")
        machines[190].tells("root", "no disk", "FAIL")
        machines[0].tells("prepare", "done", "SUCCESS")
        screen.shows(rf"1 of 200 .*\nm200 +10.9.0.200 +HELD: n.*\nm160 +10.9.0.160 +install.*\n(m\d+ .*\n){{{rows - 5}}}_$")
        assert screen.text(with_gone=True).count(" of 200") == 1, screen.text(with_gone=True)
        screen.interrupt()


def case_back_from_the_background():
    """What is typed meanwhile is the shell's."""
    first, worker = pair()
    write(first, worker)
    screen = Terminal(40, 100, ["sh", "-mc", f"{AGENT} serve {DOCUMENT} & until [ -e go ]; do sleep 0.1; done; read line; fg"])
    screen.shows("never seen\n_$")
    screen.type("for the shell\n")
    for text in ("one", "two", "three"):
        worker.tells("root", text)
        screen.shows(f"root: {text}")
    DOCUMENT.with_name("go").touch()
    screen.type("1234 5678\n")
    until(lambda: "REFUSED the code 1234 5678" in screen.text(with_gone=True), screen.text)
    screen.interrupt()
