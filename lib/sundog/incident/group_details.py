"""Adds to incidents what else the history knows of each group: its error output, lost writes and double runs. Pure."""

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident._takeovers import merge_takeovers
from sundog.incident.double_runs import DoubleRunEvidence, find_double_runs
from sundog.incident.model import OFF, SERVES, Entry, Incident, NodeFinding
from sundog.incident.timestamps import parse_timestamp
from sundog.messages import msg

#: An incident keeps this many excerpts of each group's logs. The first ones are the closest to the cause.
MAX_EXCERPTS = 4
#: The owner may see a failure this long before the leader records it.
_MAX_DISTANCE_S = 10.0
_EXCERPT_TEXTS = ("node", "resource", "method", "logged", "result", "file")


def add_group_details(incidents: Sequence[Incident], history: Sequence[Entry]) -> list[Incident]:
    """Return the incidents with these details, and with a further incident for each double run without a takeover."""
    result = [_with_configuration_changes(_with_reasons_for_waiting(original)) for original in incidents]
    rounds = {
        _identify_start(entry): time
        for entry in reversed(history)
        if entry["code"] == entry_fields.LAST_ROUND
        and isinstance(time := entry.get("fields", {}).get("last_round"), str)
    }
    for index, incident in enumerate(incidents):
        for entry in incident.entries:
            loss = entry.get("fields", {}).get("lost_writes")
            if isinstance(loss, dict):
                max_s = loss["max_s"] if type(loss.get("max_s")) in (int, float) else None
                found = {"node": entry["node"], "max_s": max_s}
                if isinstance(loss.get("pools"), list):
                    found["pools"] = [str(pool) for pool in loss["pools"]]
                elif _identify_start(entry) in rounds:
                    found["last_round"] = rounds[_identify_start(entry)]
                _append(result, index, entry["group"], "lost_writes", found)
    periods = _GroupPeriods(incidents)
    shown: dict[tuple[int | None, str], set[tuple[str, ...]]] = {}
    for group, at, excerpt in _iter_excerpts(history):
        nearest = periods.find_incident(group, at)
        keys = shown.setdefault((nearest, group), set())
        key = excerpt["node"], excerpt["method"], excerpt["file"]
        if key not in keys and len(keys) < MAX_EXCERPTS:
            keys.add(key)
            _append(result, nearest, group, "output", excerpt)
    double_runs = find_double_runs(history)
    for run, _, entries in double_runs:
        starts = [entry for entry in entries if entry["code"] == "GROUP-ONLINE"]
        time = max(starts, key=lambda entry: entry.get("generation", 0))["time"] if starts else run.since
        _append(
            result, periods.find_incident(run.group, parse_timestamp(time)), run.group, "double_runs", run._asdict()
        )
    result = merge_takeovers(result, history, double_runs)
    takeovers = filter(None, (detailed.takeover for detailed in result))
    told = [run for takeover in takeovers for run in takeover.double_runs]
    for evidence in (double_run for double_run in double_runs if double_run.run not in told):
        earlier = (index for index, detailed in enumerate(result, 1) if detailed.began <= evidence.run.until)
        result.insert(max(earlier, default=0), _build_incident(evidence))
    return result


def _identify_start(entry: Entry) -> tuple[Any, ...]:
    return entry["group"], entry["node"], entry.get("generation"), entry.get("epoch")


def _with_reasons_for_waiting(incident: Incident) -> Incident:
    """If a failed check started no recovery, add the reason to the cause. It may be work on a required group."""
    responses = {
        entry["group"]: entry
        for entry in reversed(incident.entries)
        if entry["code"] not in (entry_fields.SERVICE_DOWN, "RESOURCE-ILL")
    }
    causes = {
        name: entry_fields.entry_reason(response)
        for name, response in responses.items()
        if response["code"] == "GROUP-ILL"
    }
    if not causes:
        return incident
    return incident._replace(
        cause=causes.get(incident.entries[0]["group"], incident.cause),
        groups=tuple(outcome._replace(cause=causes.get(outcome.group, outcome.cause)) for outcome in incident.groups),
    )


def _with_configuration_changes(incident: Incident) -> Incident:
    """Name the change with which a group's failure began. A later change may be its repair."""
    if incident.asked or incident.nodes or not incident.groups:
        return incident
    first = {entry["group"]: entry for entry in reversed(incident.entries)}
    return incident._replace(
        cause=_name_change(incident.entries[0], incident.cause),
        groups=tuple(
            outcome._replace(cause=_name_change(first.get(outcome.group), outcome.cause)) for outcome in incident.groups
        ),
    )


def _name_change(entry: Entry | None, why: str) -> str:
    if entry is None or not why:
        return why
    version = entry.get("fields", {}).get("config_version")
    if isinstance(version, int):
        return msg("after the change to configuration {version}: {why}", version=version, why=why)
    cause = entry_fields.entry_cause(entry)
    if cause.code == codes.RESTART_REQUESTED and cause.node:
        return msg("after a change of the configuration: {why}", why=why)
    return why


def _append(incidents: list[Incident], index: int | None, group: str, field: str, item: Mapping[str, Any]) -> None:
    """Add an item to a field of a group's outcome, unless it is there already."""
    if index is None:
        return
    outcomes = list(incidents[index].groups)
    for place, outcome in enumerate(outcomes):
        if outcome.group == group and item not in getattr(outcome, field):
            changes: dict[str, Any] = {field: (*getattr(outcome, field), item)}
            outcomes[place] = outcome._replace(**changes)
    incidents[index] = incidents[index]._replace(groups=tuple(outcomes))


def _iter_excerpts(history: Sequence[Entry]) -> Iterator[tuple[str, float, dict[str, Any]]]:
    """Yield each valid excerpt of a log, with its group and the time of the failure."""
    for entry in history:
        fields = entry.get("fields", {})
        if entry["code"] == "METHOD-OUTPUT" and isinstance(fields.get("lines"), list):
            texts = {name: str(fields.get(name, "")) for name in _EXCERPT_TEXTS}
            failed_at = parse_timestamp(str(fields.get("failed", entry["time"])))
            yield entry["group"], failed_at, {**texts, "lines": list(map(str, fields["lines"]))}


class _GroupPeriods:
    """The periods during which each group was part of an incident."""

    def __init__(self, incidents: Sequence[Incident]) -> None:
        self._periods: dict[str, list[tuple[float, float, int]]] = {}
        for index, incident in enumerate(incidents):
            first = {entry["group"]: entry["time"] for entry in reversed(incident.entries)}
            for outcome in incident.groups:
                begin = parse_timestamp(first.get(outcome.group, incident.began))
                end = parse_timestamp(outcome.since) if outcome.state in (SERVES, OFF) else float("inf")
                self._periods.setdefault(outcome.group, []).append((begin, end, index))
        for periods in self._periods.values():
            periods.sort()

    def find_incident(self, group: str, at: float) -> int | None:
        """Return the index of the group's incident at this time, or of one that is very close to it."""
        periods = self._periods.get(group, [])
        after = bisect_right(periods, (at, float("inf"), 0))
        distances = [(max(begin - at, at - end), index) for begin, end, index in periods[max(after - 1, 0) : after + 1]]
        return min(distances)[1] if distances and min(distances)[0] <= _MAX_DISTANCE_S else None


def _build_incident(evidence: DoubleRunEvidence) -> Incident:
    run, version, entries = evidence
    is_reported = entries[0]["code"] == "DOUBLE-OWNER"
    return Incident(
        id=f"{version}-{run.group}-twice",
        began=run.since,
        ended=run.until,
        changed=max(run.until, entries[-1]["time"]),
        asked=False,
        cause=entries[0]["text"]
        if is_reported
        else msg("quorum was forced, but the other nodes continued on their own"),
        groups=(),
        nodes=(),
        leaderless="",
        late=False,
        own=False,
        entries=entries,
        finding=NodeFinding("", run.group, msg("split brain"), False),
        lasted_s=round(max(parse_timestamp(run.until) - parse_timestamp(run.since), 0.0), 3),
        double_run=run,
    )
