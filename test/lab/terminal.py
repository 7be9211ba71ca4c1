"""Runs commands on a terminal of a lab host, for the tests that follow a page of the manual."""

import os
import pty
import re
import select
import subprocess
import time
from typing import NamedTuple

from sunlab.lab import Lab

WITHIN_S = 30.0
#: The last output of a command that keeps running while the next host takes its turn.
WAITS = "Ctrl-C cancels."
CODE = re.compile(r"^ +((?:[a-z]{3,8} ){5}[a-z]{3,8})$", re.MULTILINE)


class Step(NamedTuple):
    host: str
    command: str
    shown: str


class Terminal:
    """One command on a terminal of a host. Each prompt is answered with the text that follows it in `step.shown`."""

    def __init__(self, lab: Lab, step: Step, code: str) -> None:
        self.step = step
        self.code = code
        self.text = ""
        self.answered = 0
        self.end, inner = pty.openpty()
        self.process: subprocess.Popen[bytes] = lab.popen(
            step.host, ["/bin/sh", "-c", step.command], stdin=inner, stdout=inner, stderr=inner
        )
        os.close(inner)

    def run(self, within_s: float = WITHIN_S) -> "Terminal":
        """Run the command until it ends, or until it waits for another host."""
        until = time.monotonic() + within_s
        while WAITS not in self.text[self.answered :]:
            assert time.monotonic() < until, self.text
            if select.select([self.end], [], [], 0.2)[0]:
                try:
                    self.text += os.read(self.end, 65536).decode()
                except OSError:  # EIO: no process has the terminal open any more
                    break
            self.answer()
        else:
            self.answered = len(self.text)
            return self
        self.process.wait(WITHIN_S)
        os.close(self.end)
        return self

    def answer(self) -> None:
        question = self.text[self.answered :].replace("\r", "").rpartition("\n")[2]
        if question.endswith(": "):
            line = next((one for one in self.step.shown.splitlines() if one.startswith(question)), None)
            assert line is not None, f"the page does not answer {question!r}"
            typed = self.code if question == "Code: " else line[len(question) :]
            self.answered = len(self.text)
            os.write(self.end, typed.encode() + b"\n")
