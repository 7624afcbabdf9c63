# SPDX-License-Identifier: MIT
"""A rig: virtual machines that netboot from their own `promenade serve`, in private namespaces."""


class RigError(Exception):
    """A failure that is reported without a traceback. status is the exit status."""

    def __init__(self, text: str, status: int = 1) -> None:
        super().__init__(text)
        self.status = status
