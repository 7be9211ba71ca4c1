"""Asks the leader to move or stop the groups of a node whose coordinator shuts down.

If the host shuts down, all groups stop. If only the coordinator is disabled, nothing is forced: a group with blocking
processes stays online, and the coordinator keeps running, reports what it waits for, and retries. Suspended groups keep
running without a coordinator (detach_leaving_groups_running.py).
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Protocol

from sundog import polling
from sundog._cautions import forcing_a_stop
from sundog.config import start_stop_timeouts
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger import state_change_causes
from sundog.core.ledger.ledger import ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.messages.requests import HandOverGroup
from sundog.daemon.handover.detach_leaving_groups_running import DetachContext, can_exit_detached, detach
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.errors import NotPermitted
from sundog.messages import join, msg
from sundog.system import host_speed

_REPLY_TIMEOUT_S = 5.0
_LEDGER_LAG_S = 3.0  # after this time, a request that the leader has accepted is in this node's ledger
_FIRST_RETRY_S = 5.0
_MAX_RETRY_S = 60.0
_POLL_S = 1.0
_LEDGER_SYNC_HEARTBEATS = 4


class HandoverContext(DetachContext, Protocol):
    failfast_settings: FailfastSettings
    shutdown_wait_reason: str


async def run_unless_reenabled(
    daemon: HandoverContext, end: Coroutine[Any, Any, None], disabled: Callable[[], Awaitable[bool]]
) -> None:
    """Run the shutdown `end`. Cancel it if the coordinator is enabled again while it waits for blocking processes."""
    task = asyncio.ensure_future(end)
    try:
        while not (await asyncio.wait({task}, timeout=host_speed.scale(_POLL_S)))[0]:
            if daemon.shutdown_wait_reason and not await disabled() and daemon.shutdown_wait_reason:
                daemon.log(
                    "END-CALLED-OFF",
                    "notice",
                    msg(
                        "the coordinator was enabled again: its groups keep running, and a new coordinator "
                        "starts for them"
                    ),
                )
                return
        task.result()
    finally:
        task.cancel()


async def hand_over_groups(daemon: HandoverContext) -> None:
    """Hand over groups until the ledger assigns none to this boot, or no leader accepts requests.

    The daemon itself stops any group that is left.
    """
    pause_s = _FIRST_RETRY_S
    last_logged = ""
    while not can_exit_detached(daemon):
        is_forced = daemon.group_runner.shutting_down.is_set()
        groups = sorted(daemon.node.ledger.groups_assigned_to(daemon.name, daemon.boot.boot_id))
        if not groups or not all(await asyncio.gather(*(_hand_over_group(daemon, group) for group in groups))):
            break
        await detach(daemon)
        if can_exit_detached(daemon):
            break
        held = daemon.node.ledger.groups_assigned_to(daemon.name, daemon.boot.boot_id)
        blocked = [
            msg(
                "{name}: {reason}",
                name=name,
                reason=_suspension_reason(daemon, name) or _describe_unproven(daemon, name) or entry.reason,
            )
            for name, entry in sorted(held.items())
            if name in groups
        ]
        if blocked and (is_forced or daemon.is_shutting_down):
            break  # a further request can achieve no more, and a host that shuts down must not wait
        if blocked and not daemon.group_runner.shutting_down.is_set():
            daemon.shutdown_wait_reason = msg(
                "its coordinator is disabled, and exits when these groups can stop: {blocked}",
                blocked=join("; ", blocked),
            )
            if daemon.shutdown_wait_reason != last_logged:
                last_logged = daemon.shutdown_wait_reason
                daemon.log(
                    "END-WAITS",
                    "warning",
                    forcing_a_stop(
                        msg(
                            "{reason}; to force a group to stop, run 'sundog group offline {groups} --force'",
                            reason=last_logged,
                            groups=groups[0],
                        )
                    ),
                )
            # Waiting for blocking processes is not a hang, so extend the shutdown deadline.
            daemon.failfast_settings.set_shutdown_deadline(
                daemon.loop.time() + pause_s + start_stop_timeouts.shutdown_s(daemon.cluster)
            )
            await _wait_for_retry(daemon, pause_s)
            pause_s = min(2 * pause_s, _MAX_RETRY_S)
    daemon.shutdown_wait_reason = ""


def _describe_unproven(daemon: HandoverContext, group: str) -> str:
    """Return why a stop would interrupt the group's applications in vain, or "". A host's shutdown does not wait."""
    states = daemon.group_runner.states(group)
    down = [name for name in _entry(daemon, group).unproven if states.get(name) != "online"]
    is_awaited = down and not daemon.group_runner.shutting_down.is_set()
    return msg("the stop of {resource} is unproven", resource=down[0]) if is_awaited else ""


async def await_current_ledger(daemon: HandoverContext) -> None:
    """Wait for the leader's answer to a new heartbeat, which brings this node's ledger up to date.

    An operator may have suspended the groups on another node a moment ago. They must then keep running.
    """
    node = daemon.node
    beat_s = daemon.cluster.timing.beat_s
    began_at = daemon.loop.time()
    async for _ in polling.attempts_async(_LEDGER_SYNC_HEARTBEATS * beat_s, beat_s / 10):
        if node.leased_from >= began_at:
            return
        matters = daemon.group_runner.active() and not daemon.group_runner.shutting_down.is_set()
        if not matters or node.leader in (None, daemon.name):
            return


async def _wait_for_retry(daemon: HandoverContext, pause_s: float) -> None:
    """Wait for `pause_s`, or until the host begins to shut down."""
    host_shutdown = asyncio.ensure_future(daemon.group_runner.shutting_down.wait())
    await asyncio.wait({host_shutdown}, timeout=pause_s)
    host_shutdown.cancel()


async def _hand_over_group(daemon: HandoverContext, group: str) -> bool:
    """Request the group's move or stop, and wait until that has finished or was aborted.

    Return False if no leader accepts the request.
    """
    before = _entry(daemon, group)
    if _suspension_reason(daemon, group) or _describe_unproven(daemon, group):
        return True
    if before.state in (STARTING, ONLINE):
        try:
            await _request_handover(daemon, group)
        except (TimeoutError, NotPermitted) as error:
            if _entry(daemon, group) != before:
                return True  # something else has changed the group in the meantime, so the caller checks again
            if not daemon.is_shutting_down:
                daemon.log(
                    "NOT-HANDED-OVER",
                    "notice",
                    msg(
                        "group {group} is stopped without a switchover: {error}",
                        group=group,
                        error=error if isinstance(error, NotPermitted) else msg("the leader does not reply"),
                    ),
                    group,
                )
            return False
    current_at = daemon.loop.time() + _LEDGER_LAG_S
    while True:
        entry = _entry(daemon, group)
        if entry.epoch != before.epoch or not entry.is_assigned_to(daemon.name, daemon.boot.boot_id):
            return True
        if _is_blocked(daemon, entry):
            return not daemon.group_runner.shutting_down.is_set()
        is_aborted = entry != before and entry.cause.code == codes.STOP_ABORTED
        if entry.state != STOPPING and (is_aborted or daemon.loop.time() >= current_at):
            return True
        if daemon.node.leader is None and daemon.loop.time() >= current_at:
            return False
        await asyncio.sleep(daemon.cluster.timing.beat_s / 4)


def _is_blocked(daemon: HandoverContext, entry: GroupEntry) -> bool:
    """Return whether the group's stop has failed, or waits for one that has, as that of a shared pool does."""
    awaited = entry.waits_for if entry.state == STOPPING else ()
    return entry.state == STOP_FAILED or any(_is_blocked(daemon, _entry(daemon, name)) for name in awaited)


async def _request_handover(daemon: HandoverContext, group: str) -> None:
    """Request a graceful handover, or a forced one if the host shuts down. Raises NotPermitted or TimeoutError."""
    request = HandOverGroup(group, force=daemon.group_runner.shutting_down.is_set())
    await asyncio.wait_for(daemon.request(request), _REPLY_TIMEOUT_S)


def _suspension_reason(daemon: HandoverContext, group: str) -> str:
    """Return the suspension that keeps a group running here, or "". It does not count if the host shuts down."""
    suspension = find_suspension(daemon.node.ledger.maintenance, group)
    if suspension is None or daemon.is_shutting_down or daemon.group_runner.shutting_down.is_set():
        return ""
    return state_change_causes.render_unplaced(Cause(codes.SUSPENDED, detail=str(suspension)))


def _entry(daemon: HandoverContext, group: str) -> GroupEntry:
    return daemon.node.ledger.groups.get(group, GroupEntry())
