"""Gives diagnostics their connection to the coordinator, and a place to report progress."""

from typing import Protocol

from sundog.control.client import Control


class DiagnosticClient(Protocol):
    """The command's `Session` is one implementation. `path` is the control socket."""

    path: str

    @property
    def control(self) -> Control: ...

    def step(self, text: str) -> None:
        """Show the current step."""

    def close(self) -> None:
        """Remove the line that shows the step."""


class SilentClient:
    """A client without a terminal: it shows no progress."""

    def __init__(self, path: str) -> None:
        self.path = path

    @property
    def control(self) -> Control:
        return Control(self.path, message_ids=True)

    def step(self, text: str) -> None:
        pass

    def close(self) -> None:
        pass
