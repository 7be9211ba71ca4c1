"""Keeps an unexpected exception in the health model or the incident history from ending the coordinator.

All nodes work on the same evidence, so such a defect would end all coordinators at once. No group depends on these
parts. The traceback goes to the service's log, and the node has a problem until the exception stops recurring.
"""

import contextlib
import traceback
from collections.abc import Callable, Iterator
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.health.problem import Problem
from sundog.messages import msg

HEALTH = "health"
HISTORY = "history"
#: A problem lasts this long after the last exception: longer than the pause before its part is tried again.
_PROBLEM_LIFETIME_S = {HEALTH: 15.0, HISTORY: 90.0}
_LOG_INTERVAL_S = 60.0
_REQUEST_ERRORS = {
    HEALTH: msg("internal error in the health report of {node}: {exception}"),
    HISTORY: msg("internal error in the history report of {node}: {exception}"),
}


class InternalError(SundogError):
    """A defect in Sundog has aborted a request. The coordinator keeps running."""

    code = "internal-error"


class RecordedException(NamedTuple):
    at: float
    exception: str  # the name of its class; its text may change each time, or hold a secret


class InternalErrors:
    def __init__(self, node: str, clock: Callable[[], float], log: Callable[[str], None]) -> None:
        self._node = node
        self._clock = clock
        self._log = log
        self._latest: dict[str, RecordedException] = {}
        self._logged_at: dict[str, float] = {}

    @contextlib.contextmanager
    def suppress(self, part: str) -> Iterator[None]:
        """Record any exception in the block, and continue after the block."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 (logged, and reported as a problem)
            self._record(part, error)

    @contextlib.contextmanager
    def convert(self, part: str) -> Iterator[None]:
        """Record an unexpected exception of the block, and raise InternalError in its place."""
        try:
            yield
        except SundogError:
            raise
        except Exception as error:
            self._record(part, error)
            raise InternalError(
                _REQUEST_ERRORS[part].format(node=self._node, exception=type(error).__name__),
                self._remedy(),
            ) from error

    def _record(self, part: str, error: Exception) -> None:
        now = self._clock()
        self._latest[part] = RecordedException(now, type(error).__name__)
        if now >= self._logged_at.get(part, float("-inf")) + _LOG_INTERVAL_S:
            self._logged_at[part] = now
            self._log(f"internal error ({part}); the coordinator goes on\n{traceback.format_exc()}")

    def problems(self) -> list[Problem]:
        """Return a problem for each part that has recently raised an exception."""
        node = self._node
        now = self._clock()
        recent = {
            part: recorded.exception
            for part, recorded in self._latest.items()
            if now - recorded.at < _PROBLEM_LIFETIME_S[part]
        }
        problems = []
        if HEALTH in recent:
            problems.append(
                Problem(
                    "health-failed",
                    "sundogd",
                    node,
                    msg(
                        "{node} cannot assess or exchange the cluster's health: internal error {exception}",
                        node=node,
                        exception=recent[HEALTH],
                    ),
                    self._remedy(),
                )
            )
        if HISTORY in recent:
            problems.append(
                Problem(
                    "history-failed",
                    "sundogd",
                    node,
                    msg(
                        "{node} cannot keep its incident history up to date: internal error {exception}",
                        node=node,
                        exception=recent[HISTORY],
                    ),
                    self._remedy(),
                )
            )
        return problems

    def _remedy(self) -> str:
        return msg(
            "this is a defect of Sundog: please report it, with the coordinator's log on {node}", node=self._node
        )
