"""How resources are watched, and what is done about one that is ill: the keys `watch` and `recovery`.

What a resource's own `recovery` leaves out is its group's, and then the cluster's.
"""

from dataclasses import replace
from typing import Mapping

from sundog.config.fields import AbsPath, Duration, Word
from sundog.config.model import Steps, Watch
from sundog.config.problems import WARNING
from sundog.config.shape import OFF, Integer, Key, OnOff, Record, Report, Scalar, Section, Shape, Switch

MOST_RESTARTS = 100
MOST_MOVES = 31


class Every(Duration):
    """From the beginning of one look to the next."""

    kind = "a time between two looks"
    example = "10s; from 1s to 1h"
    least_s = 1
    most_s = 3600


class Within(Duration):
    """How long a look may take."""

    kind = "a time for one look"
    example = "30s; from 1s to 10m"
    least_s = 1
    most_s = 600


class Final(Word):
    allowed = ("nothing", "stop-group", "reset-host")


class Script(AbsPath):
    """It is run as it stands, by no shell."""

    kind = "the path of a program"
    example = "/opt/ha/tell"

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or ("it is run without arguments" if len(text.split()) > 1 else "")


STEPS: Mapping[str, Key] = {
    "restarts": Key(Integer(0, MOST_RESTARTS)),
    "restart_window": Key(Scalar(Duration)),
    "moves": Key(Integer(0, MOST_MOVES)),
    "final": Key(Scalar(Final)),
    "script": Key(Scalar(Script)),
}
RECOVERY = Section(STEPS)
WATCH: Shape = Switch(
    Section(
        {"every": Key(Scalar(Every)), "within": Key(Scalar(Within)), "standby": Key(OnOff())},
        {"interval": "every", "period": "every", "timeout": "within"},
    )
)


def check(top: Record, report: Report) -> None:
    """Can each step be reached at all?"""
    cluster = steps(top.record("recovery"), Steps())
    contradictions(top.record("recovery"), "recovery", cluster, Watch(), report)
    for name, group in top.record("groups").records():
        of_group = steps(group.record("recovery"), cluster)
        alone = len(group.value("nodes", ())) == 1
        nowhere(group.record("recovery"), f"groups.{name}.recovery", alone, report)
        contradictions(group.record("recovery"), f"groups.{name}.recovery", of_group, Watch(), report)
        for resource, params in group.record("resources").records():
            where = f"groups.{name}.resources.{resource}"
            looks = watch(params)
            own = params.record("recovery")
            nowhere(own, f"{where}.recovery", alone, report)
            contradictions(own if own.names else params, f"{where}.recovery", steps(own, of_group), looks, report)


def nowhere(record: Record, where: str, alone: bool, report: Report) -> None:
    """Is a group to move that has one node?"""
    if alone and record.value("moves", 0):
        report.say(
            record["moves"].mark,
            f"{where}: the group has one node, so it never moves",
            "name more nodes for it, or leave out moves",
            WARNING,
        )


def contradictions(record: Record, where: str, wanted: Steps, looks: Watch, report: Report) -> None:
    """Is the window long enough for that many restarts to be found necessary? Said where it was written."""
    if not {"restarts", "restart_window", "watch"} & record.names.keys():
        return
    least_s = wanted.restarts * looks.every_s
    if looks.on and wanted.restarts and wanted.restart_window_s < least_s:
        report.say(
            record.mark,
            f"{where}: restarts: {wanted.restarts} within {wanted.restart_window_s:g} s is never "
            f"reached by looks {looks.every_s:g} s apart, so it would be restarted for ever",
            f"make restart_window longer than {least_s:g}s",
            WARNING,
        )


def steps(record: Record, above: Steps) -> Steps:
    """The steps that a `recovery` gives; what it leaves out is as in `above`."""
    window = record.value("restart_window")
    return replace(
        above,
        restarts=record.value("restarts", above.restarts),
        moves=record.value("moves", above.moves),
        restart_window_s=above.restart_window_s if window is None else window.seconds,
        final=str(record.value("final", above.final)),
        script=str(record.value("script", above.script)),
    )


def watch(resource: Record) -> Watch:
    said = resource.value("watch")
    if said == OFF:
        return Watch(on=False)
    given = resource.record("watch")
    every = given.value("every")
    within = given.value("within")
    return Watch(
        True,
        Watch.every_s if every is None else every.seconds,
        Watch.within_s if within is None else within.seconds,
        given.value("standby") != OFF,
    )
