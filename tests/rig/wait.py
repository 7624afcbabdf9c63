# SPDX-License-Identifier: MIT
"""Polls for a condition. Limits are generous, because they only matter when a test fails."""
import time


def within(limit, look, process=None, pause=None):
    """Returns the first true result of look(), or its last result after `limit` seconds or when `process` has exited.
    Without a fixed pause, polling slows down as the wait gets longer."""
    began = time.monotonic()
    while True:
        waited = time.monotonic() - began
        is_over = waited > limit or (process is not None and process.poll() is not None)
        if (found := look()) or is_over:
            return found
        time.sleep(pause or min(0.01 + waited / 20, 0.2))


def until(what, look, limit=120, **how):
    """Like within(), but fails unless the result is true. `what` describes the condition, or is a function that does."""
    began = time.monotonic()
    found = within(limit, look, **how)
    if not found:
        raise AssertionError(f"not seen after {time.monotonic() - began:.0f} s: {what() if callable(what) else what}")
    return found
