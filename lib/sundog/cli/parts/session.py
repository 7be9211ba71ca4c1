"""What every subcommand has: the way to the daemon, the form of the answer, and what the exit statuses mean."""

from contextlib import contextmanager
from typing import Any, Callable, ClassVar, Iterator, TypeVar

import click

from sundog.cli.parts.progress import Progress
from sundog.control.client import CONTROL, Control
from sundog.errors import SundogError
from sundog.language import local
from sundog.terminal.show import fit

FAILED = 1
BAD = 2
NO_DAEMON = 3
TIMED_OUT = 4
EXITS = """\b
Exit status: 0 done; 1 failed or refused; 2 wrong usage or configuration;
3 the coordinator on this host does not answer; 4 timed out while waiting."""

Handler = TypeVar("Handler", bound=Callable[..., Any])


class Failed(SundogError):
    """The command did not do what it was asked for."""

    exit: ClassVar[int] = FAILED


class TimedOut(Failed):
    code = "timeout"
    exit = TIMED_OUT


class Session:
    """One run of the command."""

    def __init__(self, path: str = CONTROL, json: bool = False) -> None:
        self.path = path
        self.json = json
        self.facts: dict[str, Any] = {}  # what --json tells of an error besides its text
        self._progress = Progress()

    @property
    def control(self) -> Control:
        return Control(self.path, waits=self._waits)

    def ask(self, within_s: float, **request: Any) -> dict[str, Any]:
        """An operation that may take longer than most."""
        control = self.control
        control.answer_s = within_s
        return control.ask(**request)

    def _waits(self) -> None:
        self.step("the coordinator works on it")

    def step(self, text: str) -> None:
        """What the command waits for now; shown at a terminal."""
        self._progress.step(text)

    def close(self) -> None:
        """What was said of the present step is taken away."""
        self._progress.close()

    def record_change(self, changed: bool = True) -> None:
        """Give the JSON from here on, also that of an error, the field `changed`. Once true, it stays true."""
        self.facts["changed"] = changed or self.facts.get("changed", False)

    def say(self, text: str, answer: Any) -> None:
        """Print `text`, or `answer` where --json was given."""
        self.close()
        if "changed" in self.facts and answer is not None:
            answer = {**answer, "changed": self.facts["changed"]}
        # The lines after the first are tables, which translate themselves, or quote a file.
        first, end, rest = text.partition("\n")
        click.echo(as_json(answer) if self.json else fit(local(first) + end + rest))


def as_json(answer: Any) -> str:
    import json

    return json.dumps(answer)


def pass_session(command: Callable[..., Any]) -> Callable[..., Any]:
    """Call `command` with the Session before its own arguments."""
    return click.make_pass_decorator(Session, ensure=True)(command)


def json_option(command: Handler) -> Handler:
    """--json, remembered in the session, so that errors are JSON as well."""

    def remember(context: click.Context, _: click.Parameter, value: bool) -> bool:
        context.ensure_object(Session).json = value
        return value

    return click.option(
        "--json", is_flag=True, expose_value=False, is_eager=True, callback=remember, help="Print JSON instead of text."
    )(command)


@contextmanager
def until_interrupted() -> Iterator[None]:
    """What goes on for ever ends well when the operator types control-C."""
    try:
        yield
    except KeyboardInterrupt:
        return
