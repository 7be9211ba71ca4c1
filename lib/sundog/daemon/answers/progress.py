"""How far a group is that starts, stops or is restarted on this host, as `sundog status` tells it."""

import time
from typing import Mapping

from sundog.control.replies.groups import GroupProgress
from sundog.daemon.groups.execute import Execution
from sundog.daemon.groups.track import ACTIVATING, DEACTIVATING, RESTARTING, RETURNING

_WORDS: Mapping[str, str] = {
    ACTIVATING: "starting",
    DEACTIVATING: "stopping",
    RESTARTING: "restarting",
    RETURNING: "starting again",
}


def under_way(execution: Execution, group: str) -> GroupProgress:
    """What is done with it, and what that waits for; nothing where nothing is under way here."""
    track = execution.tracks.get(group)
    if track is None or track.phase not in _WORDS:
        return {}
    waits = [track.waits_for()]
    for name, processes in execution.lingering(group).items():
        killed_at = track.killed_at(name)
        if killed_at is not None:
            clock = time.localtime(time.time() + killed_at - execution.loop.time())
            waits.append(f"{processes} of {name} not ended yet: killed at {time.strftime('%H:%M:%S', clock)}")
    return {"doing": _WORDS[track.phase], "waits_for": "; ".join(filter(None, waits))}
