"""Lets threads that ask the host the same question share one answer.

A caller never gets the result of a query that has already begun: it joins the next one, which begins when the running
one has ended. An answer is therefore never older than its question, and nothing is kept that could become stale. A
caller that is alone does not wait. The slower the host, the more callers share each query.
"""

import threading
from collections.abc import Callable, Hashable, Sequence
from typing import Any, TypeVar

from sundog.errors import SundogError
from sundog.system import host_speed
from sundog.system.run import CommandResult, Run

#: A query that hangs delays the next one for this long.
MAX_DELAY_S = 2.0
#: If a command for the subjects of several callers takes longer, each caller asks about its own.
MAX_MERGED_S = 8.0

Answer = TypeVar("Answer")


class _Batch:
    """One run of a query, for the subjects of all callers that have joined it."""

    def __init__(self) -> None:
        self.subjects: set[str] = set()
        self.finished = threading.Event()
        self.answer: Any = None
        self.error: BaseException | None = None


class SharedQueries:
    """A `Run` for commands that change nothing."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self._lock = threading.Lock()
        self._waiting: dict[Hashable, _Batch] = {}
        self._running: dict[Hashable, _Batch] = {}

    def __call__(self, argv: Sequence[str], **options: Any) -> CommandResult:
        key = (tuple(argv), *((name, value) for name, value in options.items() if value is not None))
        return self.ask(key, lambda _: self._run(argv, **options))

    def ask(self, key: Hashable, query: Callable[[list[str]], Answer], subjects: Sequence[str] = ()) -> Answer:
        """Return the answer of the next query with this key, which may cover the subjects of other callers too."""
        with self._lock:
            is_first = key not in self._waiting
            batch = self._waiting.setdefault(key, _Batch())
            batch.subjects.update(subjects)
            previous = self._running.get(key)
        if is_first:
            if previous is not None:
                previous.finished.wait(host_speed.scale(MAX_DELAY_S))
            self._run_batch(key, batch, query)
        batch.finished.wait()
        if isinstance(batch.error, SundogError) and batch.subjects != set(subjects):
            return query(list(subjects))  # the cause may be another caller's subject, such as a file system that hangs
        if batch.error is not None:
            raise batch.error
        answer: Answer = batch.answer
        return answer

    def _run_batch(self, key: Hashable, batch: _Batch, query: Callable[[list[str]], object]) -> None:
        with self._lock:
            self._running[key] = self._waiting.pop(key)
        try:
            batch.answer = query(sorted(batch.subjects))
        except BaseException as error:  # noqa: BLE001  # every caller raises it
            batch.error = error
        with self._lock:
            if self._running.get(key) is batch:
                del self._running[key]
        batch.finished.set()


def ask_together[Answer](run: Run, query: Callable[[Run, Sequence[str]], Answer], subjects: Sequence[str]) -> Answer:
    """Return `query(run, subjects)`. If `run` is shared, the answer may cover the subjects of other callers too."""
    if not isinstance(run, SharedQueries):
        return query(run, subjects)

    def run_briefly(argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        return run(argv, timeout_s=min(timeout_s, host_speed.scale(MAX_MERGED_S)))

    return run.ask(query, lambda merged: query(run if set(merged) == set(subjects) else run_briefly, merged), subjects)
