"""The context of every subcommand: the connection to the coordinator, text or JSON output, and exit statuses."""

import json
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import click

from sundog.cli.parts import dialogue
from sundog.cli.parts.progress import Progress
from sundog.control.client import CONTROL, Control
from sundog.language import ENGLISH, current_language
from sundog.messages import msg
from sundog.procedures.session import FAILED as FAILED
from sundog.procedures.session import Failed as Failed
from sundog.procedures.session import ProcedureSession
from sundog.procedures.session import TimedOut as TimedOut

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus

BAD = 2
NO_DAEMON = 3
EXITS = """\b
Exit status: 0 success; 1 failed or refused; 2 wrong usage or configuration;
3 the coordinator on this host does not answer; 4 timed out while waiting."""


class Session(ProcedureSession):
    """The state of one invocation of the command."""

    def __init__(self, path: str = CONTROL, json: bool = False) -> None:
        self.path = path
        self.json = json
        self.facts = {}
        self._progress = Progress()

    @property
    def control(self) -> Control:
        return Control(self.path, waits=self._show_waiting, message_ids=True)

    def fetch_status_to_print(self, brief: bool) -> "ClusterStatus":
        """Return the status, with message IDs only if they are needed: they are costly in a large reply."""
        is_translated = not self.json and current_language() != ENGLISH
        return Control(self.path, waits=self._show_waiting, message_ids=is_translated).status(brief=brief)

    def _show_waiting(self) -> None:
        self.step(msg("waiting for the coordinator"))

    def step(self, text: str) -> None:
        """Show the current step on the progress line, at a terminal."""
        self._progress.step(text)

    def close(self) -> None:
        """Erase the progress line."""
        self._progress.close()

    def report(self, text: str) -> None:
        if not self.json:
            self.print_result(text, None)

    def warn(self, text: str) -> None:
        if not self.json:
            self.close()
            dialogue.echo(text, err=True)

    def timeout_extension_s(self, groups: "Iterable[GroupStatus]") -> float:
        from sundog.cli.parts.durations import timeout_extension_s

        return timeout_extension_s(groups)

    def print_result(self, text: str, answer: Any) -> None:
        """Print `text` or, with --json, `answer`."""
        self.close()
        if "changed" in self.facts and answer is not None:
            answer = {**answer, "changed": self.facts["changed"]}
        if self.json:
            click.echo(as_json(answer))
        else:
            dialogue.echo(text)


def as_json(answer: Any) -> str:
    return json.dumps(answer)


def pass_session(command: Callable[..., Any]) -> Callable[..., Any]:
    """Call `command` with the Session before its own arguments."""
    return click.make_pass_decorator(Session, ensure=True)(command)


def json_option[Handler: Callable[..., Any]](command: Handler) -> Handler:
    """Add the option --json. It is stored in the session, so that errors are printed as JSON too."""

    def remember(context: click.Context, _: click.Parameter, value: bool) -> bool:
        context.ensure_object(Session).json = value
        return value

    return click.option(
        "--json", is_flag=True, expose_value=False, is_eager=True, callback=remember, help="Print JSON instead of text."
    )(command)


@contextmanager
def until_interrupted() -> Iterator[None]:
    """Treat Ctrl-C as the normal end of a command that runs indefinitely."""
    try:
        yield
    except KeyboardInterrupt:
        return
