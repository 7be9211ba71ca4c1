"""A command of a lab host at a terminal, at which a test types."""

import os
import pty
import re
import select
import time

from sunlab.lab import Lab


class Terminal:
    """A command in a node with a terminal of its own."""

    def __init__(self, lab: Lab, *argv: str) -> None:
        self.master, slave = pty.openpty()
        self.command = lab.popen("n1", argv, stdin=slave, stdout=slave, stderr=slave, start_new_session=True)
        os.close(slave)
        self.said = ""

    def until(self, pattern: str) -> str:
        """Read on until it has said this; what it said since the last time."""
        deadline = time.monotonic() + 20
        while not re.search(pattern, self.said):
            assert time.monotonic() < deadline, f"waited in vain for {pattern}: {self.said!r}"
            if select.select([self.master], [], [], 0.1)[0]:
                try:
                    self.said += os.read(self.master, 4096).decode()
                except OSError:
                    assert re.search(pattern, self.said), self.said
        said = self.said
        self.said = ""
        return said

    def type(self, text: str) -> None:
        os.write(self.master, text.encode())

    def end(self) -> int:
        try:
            return self.command.wait(10)
        finally:
            self.command.kill()
            self.command.wait()
            os.close(self.master)
