"""The context of every subcommand: the connection to the coordinator, text or JSON output, and exit statuses."""

from contextlib import contextmanager
from typing import Any, Callable, ClassVar, Iterator, TypeVar

import click

from sundog.cli.parts import dialogue
from sundog.cli.parts.progress import Progress
from sundog.control.client import CONTROL, Control, typed_by_operation
from sundog.errors import SundogError
from sundog.messages import msg

FAILED = 1
BAD = 2
NO_DAEMON = 3
TIMED_OUT = 4
EXITS = """\b
Exit status: 0 success; 1 failed or refused; 2 wrong usage or configuration;
3 the coordinator on this host does not answer; 4 timed out while waiting."""

Handler = TypeVar("Handler", bound=Callable[..., Any])


class Failed(SundogError):
    """The command failed, or its request was refused."""

    exit: ClassVar[int] = FAILED


class TimedOut(Failed):
    code = "timeout"
    exit = TIMED_OUT


class Session:
    """The state of one invocation of the command."""

    def __init__(self, path: str = CONTROL, json: bool = False) -> None:
        self.path = path
        self.json = json
        self.facts: dict[str, Any] = {}  # extra fields for the JSON of an error
        self._progress = Progress()

    @property
    def control(self) -> Control:
        return Control(self.path, waits=self._show_waiting, message_ids=True)

    @typed_by_operation
    def ask(self, within_s: float, **request: Any) -> Any:
        """Send an operation that may take longer than the usual timeout, and return the reply."""
        control = self.control
        control.answer_s = within_s
        return control.ask(**request)

    def _show_waiting(self) -> None:
        self.step(msg("waiting for the coordinator"))

    def step(self, text: str) -> None:
        """Show the current step on the progress line, at a terminal."""
        self._progress.step(text)

    def close(self) -> None:
        """Erase the progress line."""
        self._progress.close()

    def record_change(self, changed: bool = True) -> None:
        """Add the field `changed` to all later JSON output, including errors. Once true, it stays true."""
        self.facts["changed"] = changed or self.facts.get("changed", False)

    def print_result(self, text: str, answer: Any, is_localised: bool = False) -> None:
        """Print `text` or, with --json, `answer`. `is_localised` is accepted for earlier callers, and ignored."""
        self.close()
        if "changed" in self.facts and answer is not None:
            answer = {**answer, "changed": self.facts["changed"]}
        if self.json:
            click.echo(as_json(answer))
        else:
            dialogue.echo(text)


def as_json(answer: Any) -> str:
    import json

    return json.dumps(answer)


def pass_session(command: Callable[..., Any]) -> Callable[..., Any]:
    """Call `command` with the Session before its own arguments."""
    return click.make_pass_decorator(Session, ensure=True)(command)


def json_option(command: Handler) -> Handler:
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
