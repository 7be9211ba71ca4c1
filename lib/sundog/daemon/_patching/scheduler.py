"""Begins this node's turn in a patch run. On the leader, it also ends a run whose node stays away."""

import asyncio
import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from sundog import polling, runtime
from sundog.core.cause.truncation import truncate_reason
from sundog.core.ledger import _patch_run
from sundog.core.ledger._patch_run import PatchRun, find_running
from sundog.core.member.join import is_member
from sundog.core.messages.requests import RecordPatchRun
from sundog.daemon._patching.turn import Interrupted, Turn, TurnContext
from sundog.daemon.status._patch_progress import describe_remedy, summarise
from sundog.daemon.tasks import in_thread
from sundog.durations import format_downtime
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.host import Host

_RETRY_S = 1.0
_POLL_S = 0.05


class PatchScheduler:
    """`control` is the path of this node's control socket, and `get_host` returns the host for its commands."""

    def __init__(self, daemon: TurnContext, control: str, get_host: Callable[[], Host]) -> None:
        self._daemon = daemon
        self._control = control
        self.get_host = get_host
        self._is_busy = False
        self._absent_since = math.inf

    def check_run(self, now: float) -> None:
        daemon = self._daemon
        ledger = daemon.node.ledger
        run = find_running(ledger.patch)
        is_absent = run is not None and (run.node not in daemon.members() or run.node in ledger.detached)
        self._absent_since = min(self._absent_since, now) if is_absent else math.inf
        if run is None or self._is_busy or daemon.is_shutting_down or daemon.node.leader is None:
            return
        if run.node == daemon.name and is_member(daemon.name, daemon.boot.boot_id, ledger):
            self._is_busy = True
            daemon.start_task(self._take_turn(run))
        elif daemon.node.leader == daemon.name and now >= self._absent_since + run.within_s:
            self._is_busy = True
            daemon.start_task(self._give_up(run))

    async def record(self, run: PatchRun) -> PatchRun:
        """Store the next revision of the run, and return it. Raises NotPermitted."""
        daemon = self._daemon
        before = daemon.node.ledger.patch
        run = replace(
            run,
            revision=run.revision + 1,
            changed_at=int(runtime.current().time()),
            problem=truncate_reason(run.problem),
            remedy=truncate_reason(run.remedy),
        )
        await daemon.request(RecordPatchRun(run))
        # The leader's reply may arrive before its ledger, from which the status is built.
        await polling.wait_until_async(
            lambda: daemon.node.ledger.patch != before, daemon.cluster.timing.timeout_s, _POLL_S
        )
        if run.state == _patch_run.FAILED:
            text = msg("{text}: {problem}; {remedy}")
            remedy = describe_remedy(daemon.node.ledger, run)
            text = text.format(text=summarise(run), problem=run.problem, remedy=remedy)
            daemon.log("PATCH-FAILED", "error", text, node=run.node)
        elif run.state == _patch_run.DONE:
            daemon.log("PATCH-DONE", "notice", summarise(run))
        elif before is None or summarise(before) != summarise(run):
            daemon.log("PATCH-STEP", "notice", summarise(run), node=run.node)
        return run

    async def _take_turn(self, run: PatchRun) -> None:
        turn = Turn(self._daemon, self._control, self.get_host(), run, self._record_from_thread)
        with suppress(Interrupted, SundogError):
            await in_thread(self._daemon.loop, turn.take)
        await asyncio.sleep(_RETRY_S)
        self._is_busy = False

    def _record_from_thread(self, run: PatchRun) -> PatchRun:
        future = asyncio.run_coroutine_threadsafe(self.record(run), self._daemon.loop)
        polling.wait_until(future.done, math.inf, _POLL_S)
        if future.cancelled():
            raise Interrupted
        try:
            return future.result()
        except SundogError:
            raise Interrupted from None

    async def _give_up(self, run: PatchRun) -> None:
        problem = msg("{node} has been down for {duration}", node=run.node, duration=format_downtime(run.within_s))
        with suppress(SundogError):
            await self.record(replace(run, state=_patch_run.FAILED, problem=problem, remedy=msg("see its console")))
        await asyncio.sleep(_RETRY_S)
        self._is_busy = False
