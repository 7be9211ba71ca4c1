"""The groups of a node whose coordinator ends go to other nodes, or stop, with the cluster's knowledge.

Where the host goes down everything stops. Where the coordinator alone is disabled nothing is forced: a group that
somebody uses stays online, and the coordinator with it, which says what it waits for and tries again. Suspended groups
run on without it (detached.py).
"""

import asyncio
from typing import Any, Awaitable, Callable, Coroutine

from sundog.config import time_limits
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger import whys
from sundog.core.ledger.ledger import ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry
from sundog.core.ledger.requests import HandOverGroup
from sundog.core.ledger.upkeep import suspended
from sundog.daemon.coordinator import Coordinator
from sundog.daemon.leaving.detached import detach, runs_on
from sundog.errors import NotPermitted

_ANSWER_WITHIN_S = 5.0
_KNOWN_AFTER_S = 3.0  # what the leader has accepted is in this node's ledger
_FIRST_PAUSE_S = 5.0
_LONGEST_PAUSE_S = 60.0
_ASK_AGAIN_S = 1.0
_CURRENT_WITHIN_BEATS = 4


async def unless_called_off(
    daemon: Coordinator, end: Coroutine[Any, Any, None], disabled: Callable[[], Awaitable[bool]]
) -> None:
    """Carry out the end, or give it up: the coordinator is enabled again while it waits for who uses a group."""
    ending = asyncio.ensure_future(end)
    try:
        while not (await asyncio.wait({ending}, timeout=_ASK_AGAIN_S))[0]:
            if daemon.pending and not await disabled() and daemon.pending:
                daemon.tell(
                    "END-CALLED-OFF",
                    "notice",
                    "the coordinator is enabled again: what runs here goes on, and SMF starts a new coordinator for it",
                )
                return
        ending.result()
    finally:
        ending.cancel()


async def hand_over(daemon: Coordinator) -> None:
    """Until the ledger has nothing of this boot, or nobody takes requests: what is left is for the daemon to stop."""
    pause_s = _FIRST_PAUSE_S
    said = ""
    while not runs_on(daemon):
        groups = sorted(daemon.node.ledger.held(daemon.name, daemon.boot.boot_id))
        if not groups or not all(await asyncio.gather(*(_let_go(daemon, group) for group in groups))):
            break
        await detach(daemon)
        if runs_on(daemon):
            break
        held = daemon.node.ledger.held(daemon.name, daemon.boot.boot_id)
        used = [
            f"{name}: {_suspended(daemon, name) or entry.why}" for name, entry in sorted(held.items()) if name in groups
        ]
        if used and daemon.leaving:
            break  # nothing of it runs here, and failfast is not asked any more
        if used:
            daemon.pending = f"its coordinator is disabled, and ends when these can stop: {'; '.join(used)}"
            if daemon.pending != said:
                said = daemon.pending
                daemon.tell(
                    "END-WAITS",
                    "warning",
                    f"{said}; to stop a group all the same: sundog group offline {groups[0]} --force",
                )
            # Nothing hangs: who uses a group has all the time.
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
    """Shorter where the host goes down meanwhile."""
    with_host = asyncio.ensure_future(daemon.execution.goes_down.wait())
    await asyncio.wait({with_host}, timeout=pause_s)
    with_host.cancel()


async def _let_go(daemon: Coordinator, group: str) -> bool:
    """Ask for its move or stop, and wait until that is over, or was given up; False: nobody takes the request."""
    before = _entry(daemon, group)
    if _suspended(daemon, group):
        return True
    if before.state in (STARTING, ONLINE):
        try:
            await _ask(daemon, group)
        except (NotPermitted, asyncio.TimeoutError) as error:
            if _entry(daemon, group) != before:
                return True  # something else has moved it meanwhile: look again
            if not daemon.leaving:
                daemon.tell(
                    "NOT-HANDED-OVER", "notice", f"group {group} only stops: {error or 'no leader answers'}", group
                )
            return False
    known_at = daemon.loop.time() + _KNOWN_AFTER_S
    while True:
        entry = _entry(daemon, group)
        if not entry.is_with(daemon.name, daemon.boot.boot_id):
            return True
        if entry.state == STOP_FAILED:
            return not daemon.execution.goes_down.is_set()
        kept = entry != before and entry.cause.code == codes.STOP_ABORTED
        if entry.state != STOPPING and (kept or daemon.loop.time() >= known_at):
            return True
        if daemon.node.leader is None and daemon.loop.time() >= known_at:
            return False
        await asyncio.sleep(daemon.cluster.timing.beat_s / 4)


async def _ask(daemon: Coordinator, group: str) -> None:
    """Raises NotPermitted or TimeoutError."""
    if not daemon.execution.goes_down.is_set():
        try:
            await asyncio.wait_for(daemon.request(HandOverGroup(group)), _ANSWER_WITHIN_S)
            return
        except NotPermitted as refused:
            if refused.code != codes.UNKNOWN_REQUEST:
                raise  # else the leader is of an earlier version
    await asyncio.wait_for(daemon.request(HandOverGroup(group, force=True)), _ANSWER_WITHIN_S)


def _suspended(daemon: Coordinator, group: str) -> str:
    """Why a group runs on here, and its coordinator with it, unless the host goes down."""
    one = suspended(daemon.node.ledger.upkeep, group)
    if one is None or daemon.leaving or daemon.execution.goes_down.is_set():
        return ""
    return whys.objection(Cause(codes.SUSPENDED, detail=str(one)))


def _entry(daemon: Coordinator, group: str) -> GroupEntry:
    return daemon.node.ledger.groups.get(group, GroupEntry())
