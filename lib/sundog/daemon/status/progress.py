"""Describes the progress of a group that is starting, stopping or restarting on this node, for `sundog status`."""

import time
from typing import Mapping

from sundog import runtime
from sundog.control.replies.groups import GroupProgress
from sundog.daemon.groups.execution import GroupExecutor
from sundog.daemon.groups.state_machine import ACTIVATING, DEACTIVATING, RESTARTING, RETURNING
from sundog.messages import join, msg

_PHASE_LABELS: Mapping[str, str] = {
    ACTIVATING: msg("starting"),
    DEACTIVATING: msg("stopping"),
    RESTARTING: msg("restarting"),
    RETURNING: msg("starting again"),
}


def describe_progress(execution: GroupExecutor, group: str) -> GroupProgress:
    """Return the group's current operation and what it waits for, or {} if none is in progress on this node."""
    track = execution.tracks.get(group)
    if track is None or track.phase not in _PHASE_LABELS:
        return {}
    waits = [track.describe_progress()]
    for name, processes in execution.lingering(group).items():
        killed_at = track.killed_at(name)
        if killed_at is not None:
            clock = time.localtime(runtime.current().time() + killed_at - execution.loop.time())
            waits.append(
                msg(
                    "{processes} of {name} still running, to be killed at {time}",
                    processes=processes,
                    name=name,
                    time=time.strftime("%H:%M:%S", clock),
                )
            )
    return {"doing": _PHASE_LABELS[track.phase], "waits_for": join("; ", filter(None, waits))}
