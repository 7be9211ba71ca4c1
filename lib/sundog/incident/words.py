"""What an operator is told of an incident: the answer first, then the cause, and what to do. Pure."""

from datetime import datetime
from typing import Any, Callable, Iterator, Mapping, Optional

from sundog import fmris
from sundog.codes import CODES
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.incident import facts
from sundog.incident.model import (
    BLOCKED,
    DOWN,
    ILL,
    NOWHERE,
    OFF,
    SERVES,
    STARTING,
    STOPPING,
    WAITS,
    Entry,
    Fared,
    Incident,
    Lost,
)
from sundog.incident.times import seconds

#: What an alert can be asked for.
MOVED, AWAY, WELL, HOST_LOST, NO_HOST, WARNING = KINDS = ("moved", "down", "well", "host-lost", "no-host", "warning")
_NAMED = 4
_LINES = 40
_HOW = {
    STARTING: "starts on {node}",
    STOPPING: "stops on {node}",
    DOWN: "is down",
    NOWHERE: "is down: no host can run it",
    WAITS: "is down until {node} is known to be off",
    BLOCKED: "does not stop on {node}",
    ILL: "is ill on {node}",
    OFF: "is off, as was asked",
}
#: The group has left a node, or is leaving it, because it has failed there.
_FAILURES = (codes.FAILED, codes.FAILOVER, codes.FINAL_STOP, codes.FINAL_RESET)
_WORST_FIRST = (NOWHERE, DOWN, WAITS, BLOCKED, ILL, STARTING, STOPPING, SERVES, OFF)


def kinds(incident: Incident, followed: bool = False) -> frozenset[str]:
    """What it is now, for those who want to hear of some only. `followed`: something has been told of it before."""
    if incident.finding:
        return frozenset({WARNING if incident.finding.warning else WELL if incident.ended else AWAY})
    found = {MOVED if one.was and one.node != one.was else WELL for one in incident.groups if one.state == SERVES}
    if incident.leaderless or any(one.state not in (SERVES, OFF) for one in incident.groups):
        found.add(AWAY)
    if any(one.state == NOWHERE for one in incident.groups):
        found.add(NO_HOST)
    if any(not one.back for one in incident.nodes):
        found.add(HOST_LOST)
    elif incident.nodes or followed and AWAY not in found:
        found.add(WELL)
    return frozenset(found)


def news(incident: Incident) -> tuple[Any, ...]:
    """What tells one state of an incident from the next, without its times."""
    if incident.finding:
        return (bool(incident.ended),)
    # Whether a group that is away is being stopped, started or placed is no news by itself.
    return (
        sorted(
            (
                one.group,
                one.state if one.state in (SERVES, OFF, NOWHERE, WAITS, BLOCKED, ILL) else DOWN,
                one.node if one.state == SERVES else "",
            )
            for one in incident.groups
        ),
        sorted((one.node, bool(one.back)) for one in incident.nodes),
        incident.leaderless,
    )


def severity(incident: Incident) -> str:
    found = kinds(incident)
    return "error" if AWAY in found else "warning" if found & {MOVED, HOST_LOST, WARNING} else "notice"


def headline(incident: Incident) -> str:
    """One line: what has failed, then the groups that are worst off, then the nodes."""
    if incident.finding:
        node, group, name, warning = incident.finding
        how = "warns" if warning else "is good again, after" if incident.ended else "is bad"
        return f"{name}{' of ' if group else ''}{group} on {node} {how}: {incident.cause}"
    if incident.by and not incident.groups:
        return f"{incident.by} has no quorum" if incident.leaderless else f"{incident.by} had no quorum"
    parts = [f"{incident.leaderless} hears no leader"] if incident.leaderless else _first_failure(incident)
    for state in () if incident.leaderless else _WORST_FIRST:
        alike: dict[str, list[str]] = {}
        for one in incident.groups:
            if one.state == state:
                alike.setdefault(_fared(one), []).append(one.group)
        parts += [f"{_listed(names)} {said if len(names) == 1 else _plural(said)}" for said, names in alike.items()]
    nodes: dict[str, list[str]] = {}
    for lost in sorted(incident.nodes, key=lambda one: bool(one.back)):
        nodes.setdefault(_node_state(lost, incident.asked), []).append(lost.node)
    parts += [f"{_listed(names)} {'is' if len(names) == 1 else 'are'} {state}" for state, names in nodes.items()]
    return "; ".join(parts)


def _first_failure(incident: Incident) -> list[str]:
    """Name the first monitor or resource that has failed, else a group that has left its node for a failure."""
    places = {one.group: one.node for one in incident.groups}
    for entry in incident.entries:
        failure = _failure(entry)
        group = entry.get("group")
        if failure is None:
            continue
        if failure.monitor or failure.resource:
            part = f"monitor {failure.monitor}" if failure.monitor else f"resource {failure.resource}"
            return [f"{part} of {group} failed on {failure.node}"]
        if places.get(str(group)) != failure.node:
            return [f"{group} failed on {failure.node}"]
    return []


def _failure(entry: Entry) -> Optional[Cause]:
    """Return the failure of a group that an entry reports, with the node where it happened."""
    if entry["code"] in ("RESOURCE-ILL", "RESTARTING"):
        return facts.finding(entry).recoded(codes.UNHEALTHY, str(entry["node"]))
    if not entry.get("group") or entry["code"] in facts.CHECKS:
        return None
    cause = facts.cause(entry)
    return cause if cause.code in (*_FAILURES, codes.UNHEALTHY) else None


def _node_state(lost: Lost, planned: bool) -> str:
    if lost.back:
        return "removed" if lost.removed else "back"
    return "shut down" if planned else "lost"


def text(incident: Incident) -> str:
    """The whole of it, but for the headline."""
    return told(as_json(incident), str)


def told(plain: Mapping[str, Any], worded: Callable[[str], str]) -> str:
    """The same of what `as_json` gives. `worded` translates, and gets each phrase alone, as a catalogue has them."""
    lines = (
        [worded(f"{plain['leaderless']} hears no leader: what ran there has stopped. Before that:")]
        if plain["leaderless"]
        else []
    )
    lines += [
        f"{worded(f'{one.group} {_fared(one)}')}, {worded(_away(one))}"
        + (f": {worded(one.why)}" if one.why and one.state != SERVES else "")
        for one in (Fared(**group) for group in plain["groups"])
    ]
    lines += [worded(_absence(Lost(**one), plain["asked"])) for one in plain["nodes"]]
    lines += ["", f"{worded('Cause')}: {worded(plain['cause'])}"]
    lines += [f"{worded('To do')}: {worded(one)}" for one in plain["todo"]]
    entries = [f"{clock(str(one['time']))}  {one['code']:<16}  {one['text']}" for one in plain["entries"][-_LINES:]]
    return "\n".join([*lines, "", *entries]).lstrip()


def _absence(lost: Lost, planned: bool) -> str:
    gone = f"{lost.node} was {'shut down' if planned else 'lost'} at {clock(lost.since)}"
    if lost.removed:
        return f"{gone}; {lost.node} is removed"
    return f"{gone}, and is back since {clock(lost.back)}" if lost.back else gone


def todo(incident: Incident) -> list[str]:
    """What is left to be done, each once."""
    return list(dict.fromkeys(_todo(incident)))


def _todo(incident: Incident) -> Iterator[str]:
    if incident.finding and (incident.finding.warning or not incident.ended):
        name = incident.finding.name.rpartition(" ")[2]
        yield _remedy(str(incident.entries[0]["code"])).replace("test NAME", f"test {name}")
    if incident.leaderless:
        yield _remedy("NO-LEADER")
    failures = [
        (str(entry["group"]), failure)
        for entry in incident.entries
        if not incident.finding and (failure := _failure(entry))
    ]
    unhealthy = {group: failure for group, failure in failures if failure.code == codes.UNHEALTHY}
    for one in incident.groups:
        if one.state == NOWHERE:
            yield f"'sundog explain {one.group}' has the reason of each host"
        elif one.state == WAITS:
            yield f"see that {one.node} is off, then say so: 'sundog fence confirm {one.node}'"
        elif one.state not in (SERVES, OFF, STARTING, STOPPING):
            yield from _ailing(one, unhealthy.get(one.group) if one.state == ILL else None)
    if any(not one.back for one in incident.nodes) and not incident.asked:
        yield _remedy("NODE-DOWN")
    yield from (_look(group, failure) for group, failure in failures if failure.code in _FAILURES)


def _ailing(one: Fared, failure: Optional[Cause]) -> Iterator[str]:
    """Of a group that does not serve. A code's own remedy knows no FMRI, and no monitor."""
    if failure is None or not failure.resource or one.code == "GROUP-ILL":
        yield _remedy(one.code).replace("GROUP", one.group)
    if failure is not None:
        yield _look(one.group, failure)


def _look(group: str, failure: Cause) -> str:
    """Where more is to be learned of a failure. What a monitor has found is in no log of SMF."""
    if failure.monitor:
        return (
            f"ask the monitor again: 'sundog monitor test {group}.{failure.monitor} --node {failure.node}'; "
            f"see its earlier answers: 'sundog monitor answers {group}.{failure.monitor}'"
        )
    instances = fmris.of_resource("*", group, failure.resource or "*", fmris.EITHER)
    return f"on {failure.node}, read the log that this names: 'svcs -L \"{instances}\"'"


def _remedy(code: str) -> str:
    return CODES[code].remedy.replace("`", "'") if code in CODES and CODES[code].remedy else "see 'sundog status'"


def as_json(incident: Incident) -> dict[str, Any]:
    """What --json and a webhook tell."""
    return {
        "id": incident.id,
        "began": incident.began,
        "ended": incident.ended or None,
        "changed": incident.changed,
        "asked": incident.asked,
        "headline": headline(incident),
        "severity": severity(incident),
        "kinds": sorted(kinds(incident)),
        "cause": incident.cause,
        "leaderless": incident.leaderless,
        "groups": [one._asdict() for one in incident.groups],
        "nodes": [{**one._asdict(), "back": one.back or None} for one in incident.nodes],
        "todo": todo(incident),
        "finding": incident.finding._asdict() if incident.finding else None,
        "lasted_s": None if incident.late else incident.lasted_s,
        "entries": [{name: value for name, value in one.items() if name != "seen_as"} for one in incident.entries],
    }


def clock(instant: str) -> str:
    """As this host's clock shows it."""
    return f"{datetime.fromtimestamp(seconds(instant)):%Y-%m-%d %H:%M:%S}"


def _fared(one: Fared) -> str:
    if one.state != SERVES:
        return _HOW[one.state].format(node=one.node)
    return f"{'runs' if one.node != one.was else 'serves again'} on {one.node}"


def _away(one: Fared) -> str:
    if one.state == OFF:
        return f"since {clock(one.since)}"
    if one.away_s is None:
        return f"seen at {clock(one.since)}, when this host was back"
    if one.state == SERVES:
        return f"since {clock(one.since)}, was away {length(one.away_s)}"
    return f"away for {length(one.away_s)}"


def lasted(incident: Incident) -> str:
    """From its beginning until every group served again. The loss of a node without groups has no such time."""
    if incident.late or (incident.ended and incident.nodes and not incident.groups):
        return "-"
    return length(incident.lasted_s or 0.0) if incident.ended else "goes on"


def length(away_s: float) -> str:
    whole = int(away_s)
    if whole < 120:
        return f"{away_s:.1f} s" if away_s < 10 else f"{whole} s"
    return f"{whole // 60} min" if whole < 7200 else f"{whole // 3600} h {whole % 3600 // 60} min"


def _listed(names: list[str]) -> str:
    more = len(names) - _NAMED
    return ", ".join(names) if more <= 1 else f"{', '.join(names[:_NAMED])} and {more} more"


def _plural(said: str) -> str:
    verb, _, rest = said.partition(" ")
    return {"is": "are", "does": "do"}.get(verb, verb[:-1]) + " " + rest.replace("run it", "run them")
