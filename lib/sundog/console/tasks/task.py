"""The life of one task: its plan is made, confirmed once, and carried out."""

import asyncio
import re
import secrets
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from itertools import takewhile
from typing import Any, TypeVar, cast

from sundog.console.login.sessions import Session
from sundog.console.service_remedies import log_command
from sundog.console.tasks.offers import OFFERS, Proposal
from sundog.console.tasks.replies import TaskDetails, TaskStep, TaskSummary
from sundog.console.tasks.session import Forwarder, TaskSession
from sundog.control.replies.common import ErrorReply
from sundog.errors import NoThread, SundogError
from sundog.json_types import Plain
from sundog.messages import msg

PLANNING = "planning"
PLANNED = "planned"
EXPIRED = "expired"
RUNNING = "running"
DONE = "done"
FAILED = "failed"
#: A plan states the age of each copy, and the nodes that are lost now.
PLAN_LIFETIME_S = 600.0
_MAX_STEPS = 1000
_FIGURE = re.compile(r"(?<= )[0-9.]+(?= )")

T = TypeVar("T")


class ConsoleTask:
    """Only the event loop reads or changes a task. The procedure's thread reports to it."""

    def __init__(self, cluster: str, procedure: str, fields: Plain, creator: Session) -> None:
        self.id = secrets.token_hex(8)
        self.cluster = cluster
        self.procedure = procedure
        self.fields = fields
        self.creator = creator
        self.group = str(fields.get("group", ""))  # empty if it concerns the whole cluster
        self.state = PLANNING
        self.started: float | None = None
        self.text = ""
        self.failure: SundogError | None = None
        self._proposal: Proposal | None = None
        self._steps: deque[TaskStep] = deque(maxlen=_MAX_STEPS)

    @property
    def is_busy(self) -> bool:
        return self.state in (PLANNING, RUNNING)

    def is_created_by(self, session: Session) -> bool:
        return (self.creator.user, self.creator.person) == (session.user, session.person)

    def make_plan(self, forward: Forwarder) -> None:
        session = TaskSession(forward, self._add_step)
        self._run_in_thread(
            lambda: OFFERS[self.procedure].propose(session, **self.fields), self._store_proposal, self._fail
        )

    def carry_out(self, forward: Forwarder, on_end: Callable[[], object]) -> None:
        proposal = self._proposal
        assert proposal is not None and self.state == PLANNED
        self.state = RUNNING
        self.started = time.time()
        self._steps.clear()
        session = TaskSession(forward, self._add_step)

        def succeed(text: str) -> None:
            self._succeed(text)
            on_end()

        def fail(error: SundogError) -> None:
            self._fail(error)
            on_end()

        self._run_in_thread(lambda: proposal.carry_out(session), succeed, fail)

    def expire(self) -> None:
        """Withdraw the plan, unless it has been confirmed."""
        if self.state == PLANNED:
            self.state = EXPIRED
            self.failure = SundogError(
                msg("this plan is out of date, and was not carried out"), msg("make a new plan"), code="plan-expired"
            )

    def summarise(self) -> TaskSummary:
        return {
            "id": self.id,
            "procedure": self.procedure,
            "fields": self.fields,
            "user": self.creator.name,
            "state": self.state,
            "started": self.started,
            "text": self.text,
            "failure": cast(ErrorReply, self.failure.answer()) if self.failure else None,
        }

    def describe(self) -> TaskDetails:
        return {**self.summarise(), "plan": self._proposal.plan if self._proposal else None, "steps": list(self._steps)}

    def _store_proposal(self, proposal: Proposal) -> None:
        self._proposal = proposal
        self.failure = proposal.refusal
        self.state = FAILED if proposal.refusal else PLANNED
        asyncio.get_running_loop().call_later(PLAN_LIFETIME_S, self.expire)

    def _succeed(self, text: str) -> None:
        self.state = DONE
        self.text = text

    def _fail(self, error: SundogError) -> None:
        self.state = FAILED
        self.failure = error

    def _add_step(self, kind: str, text: str) -> None:
        """Append a line, unless it repeats a step since the last result. The last line keeps its figures fresh."""
        if kind == "step":
            for earlier in takewhile(lambda line: line["kind"] == "step", reversed(self._steps)):
                if _FIGURE.sub("", earlier["text"]) == _FIGURE.sub("", text):
                    if earlier is self._steps[-1]:
                        earlier["text"] = text
                    return
        self._steps.append({"time": time.time(), "kind": kind, "text": text})

    def _run_in_thread(
        self, work: Callable[[], T], on_result: Callable[[T], None], on_error: Callable[[SundogError], None]
    ) -> None:
        """A pool's thread would keep the console from exiting until the procedure ends."""
        loop = asyncio.get_running_loop()

        def deliver(callback: Callable[[Any], None], value: Any) -> None:
            with suppress(RuntimeError):  # the loop has closed
                loop.call_soon_threadsafe(callback, value)

        def run() -> None:
            try:
                deliver(on_result, work())
            except SundogError as error:
                deliver(on_error, error)
            except Exception:  # noqa: BLE001 (the task must not stay `running` for ever)
                traceback.print_exc()
                remedy = msg("see '{command}'", command=log_command("console"))
                deliver(on_error, SundogError(msg("internal error in the console"), remedy))

        try:
            threading.Thread(target=run, name=f"task {self.id}", daemon=True).start()
        except RuntimeError as error:
            on_error(NoThread(error))
