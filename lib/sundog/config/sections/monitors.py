"""Monitors of a group, and of the host itself. What each type has besides is in sundog/monitor/."""

from dataclasses import replace
from typing import Any, Mapping, Sequence

from sundog.config.fields import Command, Duration, Fmri, Name, ZoneName, quoted
from sundog.config.model import Monitor, Resource, Steps, Watch
from sundog.config.problems import WARNING
from sundog.config.sections import recovery, single
from sundog.config.shape import Integer, Key, Record, Report, Scalar, nearest
from sundog.kinds import MONITORS

MOST_TRIES = 20


class StartWait(Duration):
    """How long after a start bad answers are to be expected."""

    kind = "a time to start in"
    example = "30s; up to 1h"
    most_s = 3600


#: What every monitor has.
KEYS: Mapping[str, Key] = {
    "resource": Key(Scalar(Name)),
    "every": Key(Scalar(recovery.Every)),
    "within": Key(Scalar(recovery.Within)),
    "tries": Key(Integer(1, MOST_TRIES)),
    "start_wait": Key(Scalar(StartWait)),
    "zone": Key(Scalar(ZoneName)),
    "recovery": Key(recovery.RECOVERY),
}


def check(top: Record, report: Report) -> None:
    """Does each concern a resource of its group, by a name of its own?"""
    _check_types(top.record("monitors"), report)
    _check_own(top, report)
    for name, group in top.record("groups").records():
        _check_types(group.record("monitors"), report)
        resources = group.record("resources").names
        for monitor, mark in group.record("monitors").names.items():
            if monitor in resources:
                report.say(
                    mark,
                    f"monitor {monitor} of group {name} is called as one of its resources",
                    f"give it another name: {monitor}-answers",
                )
        for monitor, params in group.record("monitors").records():
            meant = params.value("resource")
            if meant is not None and meant not in resources:
                near = nearest(meant, resources)
                report.say(
                    params["resource"].mark,
                    f"monitor {monitor} is for resource {quoted(meant)}, which group {name} has not",
                    (f"did you mean '{near}'? " if near else "") + f"it has {', '.join(resources)}",
                )


def _check_types(monitors: Record, report: Report) -> None:
    for name, given in monitors.records():
        kind = MONITORS.module(str(given.value("type")))
        # A mistake that was reported has left a key, or an item of a list, out.
        wrong = (
            ""
            if report.failed or not hasattr(kind, "objection")
            else kind.objection(_params(given), given.value("zone", ""))
        )
        if wrong:
            report.say(given.mark, f"monitor {name}: {wrong}", f"write it like {kind.EXAMPLE}")
        if "of" in given:
            _check_members(name, given, monitors, report)


def _check_members(name: str, given: Record, monitors: Record, report: Report) -> None:
    members = [one.value for one in given.value("of")]
    if len(set(members)) < max(2, len(members)):
        report.say(given["of"].mark, f"monitor {name} needs two or more different monitors", "name each once")
    for member, mark, _ in given.value("of"):
        if member not in monitors.names:
            report.say(
                mark,
                f"monitor {name} combines {quoted(member)}, which is not beside it",
                f"there are {', '.join(one for one in monitors.names if one != name) or 'none'}",
            )
        elif "of" in monitors.record(member):
            report.say(mark, f"monitor {name} combines {member}, which is a combination itself", "name its members")
        elif "recovery" in monitors.record(member):
            report.say(
                mark, f"the recovery of {member} is not used: it is a member of {name}", f"give it to {name}", WARNING
            )
    for key in sorted(given.keys() & {"every", "within", "tries", "start_wait", "zone"}):
        report.say(
            given[key].key, f"monitor {name} asks nothing itself, so it has no '{key}'", "give it to the members"
        )


def _check_own(top: Record, report: Report) -> None:
    for name, given in top.record("monitors").records():
        steps = given.record("recovery")
        if "resource" in given or steps.value("moves") or steps.value("final") == "stop-group":
            report.say(
                given.mark,
                f"monitor {name} is the host's own, and acts on no resource or group",
                "write it under groups.NAME.monitors",
            )
        if steps.value("final") == "reset-host" and not single.is_on(top):
            report.say(
                steps["final"].mark,
                f"monitor {name} runs on every host, and could reset all of them at once",
                "write it under groups.NAME.monitors",
            )


def build(given: Record, resources: Sequence[Resource] = ()) -> tuple[Monitor, ...]:
    """Without resources they are the host's own."""
    built = {name: _monitor(name, params, resources) for name, params in given.records()}
    return tuple(
        _combination(one, given.record(name), [built[member] for member in one.members], resources)
        if one.members
        else one
        for name, one in built.items()
    )


def _combination(monitor: Monitor, given: Record, members: Sequence[Monitor], resources: Sequence[Resource]) -> Monitor:
    """It has its first member's resource, and needs as long as its slowest member to judge a restart."""
    slowest = max(members, key=lambda one: one.start_wait_s + one.tries * (one.watch.every_s + one.watch.within_s))
    return replace(
        _monitor(monitor.name, given, resources, members[0].resource),
        watch=slowest.watch,
        tries=slowest.tries,
        start_wait_s=slowest.start_wait_s,
    )


def _params(given: Record) -> Any:
    return MONITORS.module(str(given.value("type"))).Params(
        **{
            key: tuple(one.value for one in found.value) if isinstance(found.value, tuple) else found.value
            for key, found in given.items()
            if key != "type" and key not in KEYS
        }
    )


def _monitor(name: str, given: Record, resources: Sequence[Resource], usual: str = "") -> Monitor:
    kind = MONITORS.module(str(given.value("type")))
    zone = str(given.value("zone", ""))

    def seconds(key: str, default_s: float) -> float:
        return float(given.value(key).seconds if key in given else getattr(kind, f"{key.upper()}_S", default_s))

    concerns = ""
    above = Steps()
    if resources:
        resource = next((one for one in resources if one.name == given.value("resource", usual)), None) or next(
            (one for one in resources if f"zone {zone}" in one.holds), serving(resources)
        )
        concerns = resource.name
        above = replace(resource.steps, restarts=getattr(kind, "RESTARTS", resource.steps.restarts))
    return Monitor(
        name,
        str(given.value("type")),
        _params(given),
        concerns,
        Watch(True, seconds("every", Monitor.watch.every_s), seconds("within", Monitor.watch.within_s)),
        given.value("tries", Monitor.tries),
        seconds("start_wait", Monitor.start_wait_s),
        zone,
        recovery.steps(given.record("recovery"), above),
        getattr(kind, "COMPARED", False),
    )


def serving(resources: Sequence[Resource]) -> Resource:
    """The last of a group that runs programs: a command, a service, a zone. Else the last."""
    run = [
        one
        for one in resources
        if any(isinstance(word, (Command, Fmri)) or getattr(word, "exclusive", "") == "zone" for word in one.words)
    ]
    return (run or list(resources))[-1]
