"""How long a group's monitors took to get their first good answer after its start, for its timeline."""

from typing import Any, Callable, Optional

from sundog.config.model import Group


class FirstAnswers:
    """`tell` writes the journal's line, whose `steps` are as in groups/durations.py."""

    def __init__(self, node: str, clock: Callable[[], float], tell: Callable[..., Any]) -> None:
        self._node = node
        self._clock = clock
        self._tell = tell
        self._awaited: dict[str, tuple[float, dict[str, Optional[float]]]] = {}

    def online(self, group: Group) -> None:
        """A member of `any` may never answer, so its combination counts."""
        members = {name for one in group.monitors for name in one.members}
        self._awaited[group.name] = self._clock(), {one.name: None for one in group.monitors if one.name not in members}

    def good(self, group: str, monitor: str) -> None:
        online_at, answered = self._awaited.get(group, (0.0, {}))
        if monitor not in answered or answered[monitor] is not None:
            return
        now = answered[monitor] = self._clock()
        steps = {
            f"monitor {name}": [round(now - online_at, 3), round(now - at, 3)]
            for name, at in answered.items()
            if at is not None
        }
        if len(steps) == len(answered):
            self._tell(
                "GROUP-ANSWERS", "notice", f"group {group} answers on {self._node}", group, more={"steps": steps}
            )
