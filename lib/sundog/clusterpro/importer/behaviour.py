"""Describes a monitor's response to a failed check in terms that fit both products, and formats the comparison."""

from collections.abc import Callable
from itertools import zip_longest
from typing import Any, NamedTuple
from unicodedata import east_asian_width

from sundog.messages import msg

#: The shortest `start_wait`, which stands for none.
MIN_START_WAIT_S = 1
_ROWS = {
    "interval_s": msg("check interval"),
    "start_wait_s": msg("wait after a start"),
    "tolerates_errors_s": msg("errors are tolerated for"),
    "tolerates_hang_s": msg("a hang is tolerated for"),
    "actions": msg("actions that follow"),
}
_NOT_IMPORTED = msg("it is not imported")
_ACTIONS = {
    "script": msg("run the recovery script"),
    "restart-resource": msg("restart of resource {target}"),
    "restart-group": msg("restart of group {target}"),
    "failover": msg("failover of the group"),
    "stop-resource": msg("stop of the resource"),
    "stop-group": msg("stop of the group"),
    "stop-service": msg("stop of the cluster service"),
    "shut-down": msg("shutdown of the host"),
    "reboot": msg("orderly reboot of the host"),
    "reset-host": msg("reset of the host"),
}


class RecoveryStage(NamedTuple):
    """One action, which is tried up to `times` times. With `script_before`, the recovery script precedes each try."""

    action: str
    times: int = 1
    target: str = ""
    script_before: bool = False


class MonitorBehaviour(NamedTuple):
    """A tolerance lasts from the start of the first failing check until the first action. None means for ever.

    A monitor that runs no check at intervals has None in the fields that do not apply.
    """

    interval_s: int | None = None
    start_wait_s: int | None = None
    tolerates_errors_s: int | None = None
    tolerates_hang_s: int | None = None
    actions: tuple[RecoveryStage, ...] = ()

    def plain(self) -> dict[str, Any]:
        return {**self._asdict(), "actions": [stage._asdict() for stage in self.actions]}


class MonitorComparison(NamedTuple):
    """A monitor of clp.conf, and its copy at the key `target`. One that was not imported has neither behaviour."""

    name: str
    type: str
    path: str
    line: int
    target: str = ""
    clusterpro: MonitorBehaviour | None = None
    sundog: MonitorBehaviour | None = None

    @property
    def differences(self) -> list[str]:
        """The fields in which the behaviours differ."""
        if self.clusterpro is None or self.sundog is None:
            return list(_ROWS)
        before, after = (
            side._replace(start_wait_s=side.start_wait_s or MIN_START_WAIT_S) for side in (self.clusterpro, self.sundog)
        )
        return [field for field in _ROWS if getattr(before, field) != getattr(after, field)]

    def plain(self) -> dict[str, Any]:
        return {
            **self._asdict(),
            "clusterpro": self.clusterpro.plain() if self.clusterpro else None,
            "sundog": self.sundog.plain() if self.sundog else None,
            "differences": self.differences,
        }

    def format(self, translate: Callable[[str], str]) -> list[str]:
        title = f"  {self.name} ({self.type})"
        if self.clusterpro is None or self.sundog is None:
            return [f"{title}: {translate(_NOT_IMPORTED)}  TODO"]
        rows = [("", "CLUSTERPRO", "Sundog", "")]
        for field in _ROWS:
            before, after = (_format_cell(side, field, translate) for side in (self.clusterpro, self.sundog))
            marks = [
                "TODO" if field in self.differences and old != new else "" for old, new in zip_longest(before, after)
            ]
            if before or after:
                rows += zip_longest([translate(_ROWS[field])], before, after, marks, fillvalue="")
        widths = [max(map(_count_columns, column)) + 3 for column in zip(*rows)]
        lines = ["".join(pad(cell, width) for cell, width in zip(row, widths)) for row in rows]
        return [f"{title}  ->  {self.target}", *(f"    {line}".rstrip() for line in lines)]


def _format_cell(behaviour: MonitorBehaviour, field: str, translate: Callable[[str], str]) -> list[str]:
    if field == "actions":
        return [_format_stage(stage, translate) for stage in behaviour.actions] or [translate(msg("only a report"))]
    seconds = getattr(behaviour, field)
    if seconds is not None:
        return [translate(msg("{seconds} s", seconds=seconds))]
    return [translate(msg("any length of time"))] if behaviour.interval_s is not None else []


def _format_stage(stage: RecoveryStage, translate: Callable[[str], str]) -> str:
    text = msg("{count} x {action}", count=stage.times, action=_ACTIONS[stage.action].format(target=stage.target))
    return translate(msg("{action} (after the script)", action=text) if stage.script_before else text)


def pad(text: str, width: int) -> str:
    """Fill a cell to `width` columns of a terminal."""
    return text + " " * (width - _count_columns(text))


def _count_columns(text: str) -> int:
    return len(text) + sum(east_asian_width(character) in "WF" for character in text)
