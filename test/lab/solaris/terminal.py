"""Runs a command of a lab host on a pseudo-terminal, so that a test can interact with it."""

import os
import pty
import re
import select
import time

from sunlab.lab import Lab


class Terminal:
    """A command on node n1 with its own terminal."""

    def __init__(self, lab: Lab, *argv: str) -> None:
        self.master, slave = pty.openpty()
        self.command = lab.popen("n1", argv, stdin=slave, stdout=slave, stderr=slave, start_new_session=True)
        os.close(slave)
        self.said = ""

    def until(self, pattern: str) -> str:
        """Read until the output matches `pattern`. Return the output since the previous call."""
        deadline = time.monotonic() + 20
        while not re.search(pattern, self.said):
            assert time.monotonic() < deadline, f"timed out waiting for {pattern}: {self.said!r}"
            if select.select([self.master], [], [], 0.1)[0]:
                try:
                    self.said += os.read(self.master, 4096).decode()
                except OSError:
                    assert re.search(pattern, self.said), self.said
        output = self.said
        self.said = ""
        return output

    def type(self, text: str) -> None:
        os.write(self.master, text.encode())

    def end(self) -> int:
        try:
            return self.command.wait(10)
        finally:
            self.command.kill()
            self.command.wait()
            os.close(self.master)
