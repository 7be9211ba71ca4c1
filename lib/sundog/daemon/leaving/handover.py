"""Asks the leader to move or stop the groups of a node whose coordinator shuts down.

If the host shuts down, all groups stop. If only the coordinator is disabled, nothing is forced: a group with blocking
processes stays online, and the coordinator keeps running, reports what it waits for, and retries. Suspended groups keep
running without a coordinator (detached.py).
"""

import asyncio
from typing import Any, Awaitable, Callable, Coroutine

from sundog.config import time_limits
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger import whys
from sundog.core.ledger.ledger import ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry
from sundog.core.ledger.requests import HandOverGroup
from sundog.core.ledger.upkeep import find_suspension
from sundog.daemon.coordinator import Coordinator
from sundog.daemon.leaving.detached import detach, runs_on
from sundog.errors import NotPermitted

_ANSWER_WITHIN_S = 5.0
_KNOWN_AFTER_S = 3.0  # after this time, a request that the leader has accepted is in this node's ledger
_FIRST_PAUSE_S = 5.0
_LONGEST_PAUSE_S = 60.0
_ASK_AGAIN_S = 1.0
_CURRENT_WITHIN_BEATS = 4


async def unless_called_off(
    daemon: Coordinator, end: Coroutine[Any, Any, None], disabled: Callable[[], Awaitable[bool]]
) -> None:
    """Run the shutdown `end`. Cancel it if the coordinator is enabled again while it waits for blocking processes."""
    task = asyncio.ensure_future(end)
    try:
        while not (await asyncio.wait({task}, timeout=_ASK_AGAIN_S))[0]:
            if daemon.pending and not await disabled() and daemon.pending:
                daemon.tell(
                    "END-CALLED-OFF",
                    "notice",
                    "the coordinator was enabled again: its groups keep running, and SMF starts a new coordinator "
                    "for them",
                )
                return
        task.result()
    finally:
        task.cancel()


async def hand_over(daemon: Coordinator) -> None:
    """Hand over groups until the ledger assigns none to this boot, or no leader accepts requests.

    The daemon itself stops any group that is left.
    """
    pause_s = _FIRST_PAUSE_S
    last_logged = ""
    while not runs_on(daemon):
        groups = sorted(daemon.node.ledger.groups_assigned_to(daemon.name, daemon.boot.boot_id))
        if not groups or not all(await asyncio.gather(*(_let_go(daemon, group) for group in groups))):
            break
        await detach(daemon)
        if runs_on(daemon):
            break
        held = daemon.node.ledger.groups_assigned_to(daemon.name, daemon.boot.boot_id)
        blocked = [
            f"{name}: {_suspended(daemon, name) or entry.reason}"
            for name, entry in sorted(held.items())
            if name in groups
        ]
        if blocked and daemon.leaving:
            break  # none of them runs here, and failfast is no longer contacted
        if blocked:
            daemon.pending = f"its coordinator is disabled, and exits when these groups can stop: {'; '.join(blocked)}"
            if daemon.pending != last_logged:
                last_logged = daemon.pending
                daemon.tell(
                    "END-WAITS",
                    "warning",
                    f"{last_logged}; to force a group to stop, run 'sundog group offline {groups[0]} --force'",
                )
            # Waiting for blocking processes is not a hang, so extend the shutdown deadline.
            daemon.orders.stop_by(daemon.loop.time() + pause_s + time_limits.shutdown_s(daemon.cluster))
            await _pause(daemon, pause_s)
            pause_s = min(2 * pause_s, _LONGEST_PAUSE_S)
    daemon.pending = ""


async def await_current_ledger(daemon: Coordinator) -> None:
    """Wait for the leader's answer to a new heartbeat, which brings this node's ledger up to date.

    An operator may have suspended the groups on another node a moment ago. They must then keep running.
    """
    node = daemon.node
    beat_s = daemon.cluster.timing.beat_s
    began_at = daemon.loop.time()
    while node.leased_from < began_at and daemon.loop.time() < began_at + _CURRENT_WITHIN_BEATS * beat_s:
        matters = daemon.execution.active() and not daemon.execution.goes_down.is_set()
        if not matters or node.leader in (None, daemon.name):
            return
        await asyncio.sleep(beat_s / 10)


async def _pause(daemon: Coordinator, pause_s: float) -> None:
    """Wait for `pause_s`, or until the host begins to shut down."""
    host_shutdown = asyncio.ensure_future(daemon.execution.goes_down.wait())
    await asyncio.wait({host_shutdown}, timeout=pause_s)
    host_shutdown.cancel()


async def _let_go(daemon: Coordinator, group: str) -> bool:
    """Request the group's move or stop, and wait until that has finished or was aborted.

    Return False if no leader accepts the request.
    """
    before = _entry(daemon, group)
    if _suspended(daemon, group):
        return True
    if before.state in (STARTING, ONLINE):
        try:
            await _ask(daemon, group)
        except (NotPermitted, asyncio.TimeoutError) as error:
            if _entry(daemon, group) != before:
                return True  # something else has changed the group in the meantime, so the caller checks again
            if not daemon.leaving:
                daemon.tell(
                    "NOT-HANDED-OVER",
                    "notice",
                    f"group {group} is stopped without a switchover: {error or 'the leader does not reply'}",
                    group,
                )
            return False
    current_at = daemon.loop.time() + _KNOWN_AFTER_S
    while True:
        entry = _entry(daemon, group)
        if not entry.is_assigned_to(daemon.name, daemon.boot.boot_id):
            return True
        if entry.state == STOP_FAILED:
            return not daemon.execution.goes_down.is_set()
        is_aborted = entry != before and entry.cause.code == codes.STOP_ABORTED
        if entry.state != STOPPING and (is_aborted or daemon.loop.time() >= current_at):
            return True
        if daemon.node.leader is None and daemon.loop.time() >= current_at:
            return False
        await asyncio.sleep(daemon.cluster.timing.beat_s / 4)


async def _ask(daemon: Coordinator, group: str) -> None:
    """Request a graceful handover, or a forced one if the host shuts down. Raises NotPermitted or TimeoutError."""
    if not daemon.execution.goes_down.is_set():
        try:
            await asyncio.wait_for(daemon.request(HandOverGroup(group)), _ANSWER_WITHIN_S)
            return
        except NotPermitted as refused:
            if refused.code != codes.UNKNOWN_REQUEST:
                raise  # otherwise the leader has an earlier version, which only knows the forced handover
    await asyncio.wait_for(daemon.request(HandOverGroup(group, force=True)), _ANSWER_WITHIN_S)


def _suspended(daemon: Coordinator, group: str) -> str:
    """Return the suspension that keeps a group running here, or "". It does not count if the host shuts down."""
    suspension = find_suspension(daemon.node.ledger.maintenance, group)
    if suspension is None or daemon.leaving or daemon.execution.goes_down.is_set():
        return ""
    return whys.render_unplaced(Cause(codes.SUSPENDED, detail=str(suspension)))


def _entry(daemon: Coordinator, group: str) -> GroupEntry:
    return daemon.node.ledger.groups.get(group, GroupEntry())
