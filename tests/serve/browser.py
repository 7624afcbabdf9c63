# SPDX-License-Identifier: MIT
"""Headless Chromium, by its DevTools protocol on two pipes: each message is JSON that ends in a NUL."""
import base64
import fcntl
import itertools
import json
import os
import select
import subprocess

from stage import HOST, LAB, PATIENCE_S, WORK, until

KEYS = {"Enter": 13, "Escape": 27, "ArrowRight": 39}


class Browser:
    """Shows the rack's page, and fails on each error that a page logs."""

    def __init__(self, host=HOST, lab=LAB, work=WORK):
        self.host, self.lab = host, lab
        theirs_in, self.out = os.pipe()
        ours_in, theirs_out = os.pipe()
        ends = [fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 10) for fd in (theirs_in, theirs_out)]

        def connect():
            for number, fd in enumerate(ends, 3):
                os.dup2(fd, number)
        self.process = subprocess.Popen(
            ["chromium-headless-shell", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--ignore-certificate-errors",
             "--hide-scrollbars", "--remote-debugging-pipe", f"--user-data-dir={work}/browser"],
            preexec_fn=connect, close_fds=False, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        for fd in (theirs_in, theirs_out, *ends):
            os.close(fd)
        self.fd, self.rest, self.numbers, self.session, self.errors = ours_in, b"", itertools.count(1), {}, []
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)
        self.call("Runtime.enable")

    def __enter__(self):
        password = (self.lab / "page-password").read_text().strip()
        self.size(1280, 900)
        # On a busy host the first load has once left the page blank.
        until(lambda: self.opens(f"https://operator:{password}@{self.host}:8443/rack/"), lambda: "the page does not load")
        return self

    def opens(self, url):
        self.call("Page.navigate", url=url)
        until(lambda: self.value("location.href != 'about:blank' && document.readyState == 'complete'"))
        return self.value("typeof refresh == 'function' && document.styleSheets[0]?.cssRules.length > 0")

    def __exit__(self, error, *_):
        self.process.kill()
        assert error or not self.errors, self.errors

    def call(self, method, **params):
        number = next(self.numbers)
        os.write(self.out, json.dumps({"id": number, "method": method, "params": params, **self.session}).encode() + b"\0")
        while True:
            while b"\0" not in self.rest:
                assert select.select([self.fd], [], [], PATIENCE_S)[0], f"Chromium does not answer {method}"
                more = os.read(self.fd, 1 << 20)
                assert more, "Chromium has ended"
                self.rest += more
            text, _, self.rest = self.rest.partition(b"\0")
            message = json.loads(text)
            if message.get("method") == "Runtime.exceptionThrown":
                self.errors.append(message["params"])
            if message.get("id") == number:
                assert "error" not in message or method == "Runtime.evaluate", message  # a page may be replaced
                return message.get("result", {"result": {}})

    def value(self, script):
        return self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)["result"].get("value")

    def text(self, selector="body"):
        """What a person sees."""
        return self.value(f"document.querySelector({json.dumps(selector)})?.innerText") or ""

    def shows(self, words, selector="body"):
        until(lambda: words in self.text(selector), lambda: f"'{words}' in:\n{self.text(selector)[:3000]}\n{self.errors}")

    def press(self, key):
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=KEYS[key],
                      text="\r" if key == "Enter" else "")

    def size(self, width, height, scheme="light"):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 500)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def picture(self):
        return base64.b64decode(self.call("Page.captureScreenshot")["data"])
