"""The interface between a procedure and the program that runs it, and the errors of a procedure."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import (
    TYPE_CHECKING,
    Any,
    ClassVar,
    Protocol,
)

from sundog.control.client import Control, typed_by_operation
from sundog.errors import SundogError
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus

#: Exit statuses of the command.
FAILED = 1
TIMED_OUT = 4


class Failed(SundogError):
    """The command failed, or its request was refused."""

    exit: ClassVar[int] = FAILED


class TimedOut(Failed):
    code = "timeout"
    exit = TIMED_OUT


class StepDisplay(Protocol):
    def step(self, text: str) -> None:
        """Show the step in progress. A wait repeats its step, with the present figures."""


class ProcedureSession(ABC):
    """One run of a procedure, on behalf of one user."""

    #: Fields for the JSON of the result, or of an error.
    facts: dict[str, Any]
    #: The user lets planned work go on although a serving application would not start again.
    accepts_outage = False

    @property
    def consent(self) -> dict[str, bool]:
        """The field that passes `accepts_outage` on to an operation."""
        return {"accept_outage": True} if self.accepts_outage else {}

    @property
    @abstractmethod
    def control(self) -> Control:
        """A new client of the coordinator, whose timeout the caller may change."""

    @typed_by_operation
    def ask(self, within_s: float, **request: Any) -> Any:
        """Send an operation that may take longer than the usual timeout, and return the reply."""
        control = self.control
        control.answer_s = within_s
        return control.ask(**request)

    @typed_by_operation
    def ask_as_step(self, within_s: float, step: str, **request: Any) -> Any:
        """Like `ask`, and show `step` until the reply arrives."""
        self.step(step)
        control = self.control
        control.answer_s = within_s
        control.waits = lambda: self.step(step)
        return control.ask(**request)

    def record_change(self, changed: bool = True) -> None:
        """Add the field `changed` to all later JSON output, including errors. Once true, it stays true."""
        self.facts["changed"] = changed or self.facts.get("changed", False)

    @abstractmethod
    def step(self, text: str) -> None:
        """Show the step in progress, as a `StepDisplay`."""

    @abstractmethod
    def close(self) -> None:
        """End the step in progress."""

    @abstractmethod
    def report(self, text: str) -> None:
        """Show the result of a step."""

    @abstractmethod
    def warn(self, text: str) -> None:
        """Show a remark that does not affect the result."""

    def timeout_extension_s(self, groups: Iterable[GroupStatus]) -> float:
        """Return the seconds to add to the timeout of a wait for these groups."""
        return longest_limit_s(groups)


def longest_limit_s(groups: Iterable[GroupStatus]) -> float:
    """Return the longest total of resource timeouts among these groups."""
    return max((float(group.get("limits_s", 0.0)) for group in groups), default=0.0)


@contextmanager
def continues_after_interrupt(operation: str) -> Iterator[None]:
    """Turn Ctrl-C into Failed, with the notice that the operation continues in the cluster."""
    try:
        yield
    except KeyboardInterrupt:
        raise Failed(
            msg("{operation} continues in the background", operation=operation),
            msg("follow it with 'sundog status --watch'"),
        ) from None
