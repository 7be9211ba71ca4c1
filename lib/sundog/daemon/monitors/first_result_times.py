"""Measures the time from a group's start to the first good result of each monitor, for the timeline."""

from collections.abc import Callable
from typing import Any

from sundog.config.model import Group
from sundog.messages import msg


class FirstResultTimer:
    """`log` writes the journal entry, whose `steps` have the format of daemon/groups/durations.py."""

    def __init__(self, node: str, clock: Callable[[], float], log: Callable[..., Any]) -> None:
        self._node = node
        self._clock = clock
        self._log = log
        self._awaited: dict[str, tuple[float, dict[str, float | None]]] = {}

    def record_online(self, group: Group) -> None:
        """Begin timing a group. A member of an `any` monitor may never be good, so only the combined
        monitor is timed.
        """
        members = {name for monitor in group.monitors for name in monitor.members}
        self._awaited[group.name] = (
            self._clock(),
            {monitor.name: None for monitor in group.monitors if monitor.name not in members},
        )

    def record_good(self, group: str, monitor: str) -> None:
        online_at, good_at = self._awaited.get(group, (0.0, {}))
        if monitor not in good_at or good_at[monitor] is not None:
            return
        now = good_at[monitor] = self._clock()
        steps = {
            f"monitor {name}": [round(now - online_at, 3), round(now - at, 3)]
            for name, at in good_at.items()
            if at is not None
        }
        if len(steps) == len(good_at):
            self._log(
                "GROUP-ANSWERS",
                "notice",
                msg("group {group} answers on {node}", group=group, node=self._node),
                group,
                more={"steps": steps},
            )
