"""Has the service manager set up the units of a configuration, and holds back the groups that lack theirs.

Units that the service manager refuses are retried with a growing delay.
"""

import asyncio
from collections.abc import Callable, Iterable, Mapping

from sundog import platforms
from sundog.config.model import Cluster
from sundog.daemon.config.retries import MAX_RETRY_S, RolloutRetrier
from sundog.daemon.groups.execution import GroupRunner, LogFunction
from sundog.messages import msg
from sundog.platforms.service_manager import UnitSetupFailed
from sundog.text import shorten_message

MAX_REASON = 300  # characters of a cause that go into a heartbeat
_POLL_S = 0.2


class UnitSetup:
    """`run_blocking` starts a job in a thread. `on_errors_changed` is called when `layout_errors` changes."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        run_blocking: Callable[[Callable[[], None]], "asyncio.Future[None]"],
        cluster: Callable[[], Cluster],
        execution: GroupRunner,
        retrier: RolloutRetrier,
        log: LogFunction,
        on_errors_changed: Callable[[], None],
    ) -> None:
        self._loop = loop
        self._run_blocking = run_blocking
        self._cluster = cluster
        self._group_runner = execution
        self._retrier = retrier
        self._log = log
        self._on_errors_changed = on_errors_changed
        #: Group -> why its instances could not be set up. Such a group does not start on this node.
        self.layout_errors: Mapping[str, str] = {}
        self.pending_groups: tuple[str, ...] = ()  # groups whose instances are missing or out of date
        self.attempts = 0  # completed attempts of `catch_up`
        self._last_write: asyncio.Future[None] | None = None  # the latest job, which may still be running

    def hold_groups(self, others: Iterable[str] = ()) -> None:
        """Delay the starts of the pending groups and of `others`, and release all other groups."""
        self._group_runner.hold(tuple(dict.fromkeys([*self.pending_groups, *others])))

    async def catch_up(self, lay_out: Callable[[], None], max_start_delay_s: float) -> None:
        """Repeat `lay_out` until all units are set up. Starts that wait longer than the delay are refused."""
        until = self._loop.time() + max_start_delay_s
        pause_s = self._retrier.delay_s

        def on_error(error: str) -> None:
            if self._loop.time() >= until:
                self._group_runner.refuse_held(
                    msg(
                        "its {units_noun} cannot be created on this node: {error}",
                        units_noun=platforms.current().units_noun,
                        error=error,
                    )
                )

        while True:
            if self.layout_errors:
                await self._wait_for_retry(pause_s)
                pause_s = min(2 * pause_s, MAX_RETRY_S)
            refused = await self._retrier.retry_until_done(
                msg("the configuration of this node"), lambda: self.run_layout(lay_out), on_error
            )
            if self.layout_errors and not refused:
                self._log(
                    "CONFIGURED",
                    "notice",
                    msg(
                        "the {units_noun} of {groups} are set up now",
                        units_noun=platforms.current().units_noun,
                        groups=", ".join(self.layout_errors),
                    ),
                )
            self.record_layout_errors(refused)
            self.attempts += 1
            if not refused:
                return

    async def _wait_for_retry(self, seconds: float) -> None:
        """Wait before the next attempt. A start that the leader orders before it learns of the failure is refused."""
        until = self._loop.time() + seconds
        while self._loop.time() < until and not self._retrier.is_retry_requested:
            self._group_runner.refuse_held(shorten_message(make_setup_error(self.layout_errors).what, MAX_REASON))
            await asyncio.sleep(min(self._retrier.delay_s, _POLL_S))
        self._retrier.is_retry_requested = False

    async def run_layout(self, call: Callable[[], None]) -> Mapping[str, str]:
        """Run a job that sets up units, and return the layout errors by group. Raises SundogError, OSError."""
        try:
            await self._run_exclusive(call)
        except UnitSetupFailed as error:
            return error.causes
        return {}

    def record_layout_errors(self, refused: Mapping[str, str]) -> None:
        before = self.layout_errors
        self.layout_errors = refused
        self.pending_groups = tuple(name for name in refused if name in self._cluster().groups)
        self.hold_groups()
        if refused != before:
            if refused:
                self._log("CONFIG-NOT-TAKEN", "error", make_setup_error(refused).what)
            self._on_errors_changed()

    async def _run_exclusive(self, call: Callable[[], None]) -> None:
        """Run a blocking job in a thread, after the previous job has ended.

        A job continues even if its order is cancelled, and an older configuration must not be written last.
        """
        if self._last_write is not None:
            await asyncio.wait([self._last_write])
        job = self._last_write = self._run_blocking(call)
        # After a cancellation nothing else retrieves the job's exception, and the event loop would report that as an
        # error.
        job.add_done_callback(lambda future: future.cancelled() or future.exception())
        await asyncio.wait([job])
        job.result()


def make_setup_error(causes: Mapping[str, str]) -> UnitSetupFailed:
    return UnitSetupFailed.for_groups(platforms.current().units_noun, causes)
