"""Divides the outage of a group with several applications into parts, each of which has its own incident. Pure.

The group's outage lasts until all its applications serve. One that stays down would thus hide every later failure or
move. A part has the outages of the applications that went down for one reason: the failure of one resource, or one
move of the group. An outage with a single part is left as it is.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from typing import Any

from sundog.incident import entry_fields, outage_record
from sundog.incident._application_records import APPLICATION_RECORD, MeterRecord, list_meter_records, split_subject
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, Entry
from sundog.incident.failure_origins import CHECK, METHOD, find_origin
from sundog.incident.model import DOWN, OFF, SERVES
from sundog.incident.outage_record import Outage
from sundog.messages import msg

_RUNNING_CODES = ("GROUP-ONLINE", "GROUP-ILL", "GROUP-WELL", "STAYS")
_RECOVERY_CODES = ("RESOURCE-ILL", "RESTARTING", "RESOURCE-WELL")


def find_all_outages(history: Sequence[Entry], now: float) -> list[Outage]:
    """Return the outages of groups and applications."""
    return outage_record.find_outages(history, now, with_applications=True)


class Part:
    """The outages of the applications that went down together. `first` and `last` are positions in the history."""

    outage: Outage  # stands for the group's outage in this part's incident

    def __init__(self, first: int) -> None:
        self.first = self.last = first
        self.has_move = False
        self.outages: list[Outage] = []
        self.causes: dict[str, str] = {}  # the first failure of each application that has one

    def add(self, outage: Outage) -> None:
        self.outages.append(outage)
        self.last = max(self.last, outage.last)


class OutageParts:
    """`steps` has, by position, what the incidents of a divided outage read in place of the group's record."""

    def __init__(self, history: Sequence[Entry], outages: Sequence[Outage]) -> None:
        self.of_groups = [outage for outage in outages if not split_subject(outage.group)[1]]
        self.steps: dict[int, list[tuple[Part, Entry]]] = {}
        self._parts: dict[Outage, Part] = {}
        self._divided: dict[Outage, list[Part]] = {}
        places: dict[str, list[int]] = {}
        for position, entry in enumerate(history):
            places.setdefault(entry.get("group", ""), []).append(position)
        for whole, of_applications in match_outages(outages).items():
            own = places.get(whole.group, [])
            first = min(outage.first for outage in (whole, *of_applications))
            last = max(outage.last for outage in (whole, *of_applications))
            positions = own[bisect_left(own, first) : bisect_right(own, last)]
            self._divide(history, whole, _Divider(history, positions, of_applications))

    def _divide(self, history: Sequence[Entry], whole: Outage, divider: "_Divider") -> None:
        parts = [part for part in divider.parts if part.outages]
        if len(parts) < 2:
            self._parts.update(zip([whole], parts))
            return
        # Resources outside all applications may begin or prolong the group's outage.
        parts[0].first = min(parts[0].first, whole.first)
        latest = max(parts, key=lambda part: part.last)
        latest.last = max(latest.last, whole.last)
        for part in parts:
            longest = max(part.outages, key=lambda outage: outage.downtime_s)
            part.outage = longest._replace(group=whole.group, first=part.first, last=part.last)
            self._parts[part.outage] = part
        self._divided[whole] = parts
        for position, steps in divider.steps.items():
            if position < parts[1].first:  # the first incident keeps the entries that it had before the division
                steps = [(parts[0], history[position])]
            self.steps[position] = [step for step in steps if step[0].outages and position <= step[0].last]
        for part in (part for part in parts if part.last < len(history)):
            closing = _describe_end(whole.group, history[part.last], part)
            others = [step for step in self.steps.get(part.last, ()) if step[0] is not part or not closing.get("own")]
            self.steps[part.last] = others if (part, closing) in others else [*others, (part, closing)]

    def list_moves(self) -> Iterator[Outage]:
        """Yield the outages of the groups. Of a divided one, yield only the parts in which the group moved."""
        for outage in self.of_groups:
            parts = self._divided.get(outage)
            yield from [outage] if parts is None else (part.outage for part in parts if part.has_move)

    def describe_applications(self, outages: Sequence[Outage]) -> Iterator[dict[str, Any]]:
        """Yield an `IncidentApplication` (control/replies/history.py) for each application in these outages."""
        parts = [self._parts[outage] for outage in outages if outage in self._parts]
        causes = {name: cause for part in reversed(parts) for name, cause in part.causes.items()}
        with_group = any(part.has_move for part in parts)
        by_subject: dict[str, list[Outage]] = {}
        for outage in (outage for part in parts for outage in part.outages):
            by_subject.setdefault(outage.group, []).append(outage)
        for subject, own in by_subject.items():
            group, application = split_subject(subject)
            end_state = SERVES if own[-1].target else OFF
            yield {
                "group": group,
                "application": application,
                "state": end_state if own[-1].ended else DOWN,
                "began": own[0].began,
                "ended": own[-1].ended or None,
                "away_s": round(sum(outage.downtime_s for outage in own), 1),
                "at_least": any(outage.is_lower_bound for outage in own),
                "cause": causes.get(application, ""),
                "with_group": with_group,
            }


def match_outages(outages: Sequence[Outage]) -> dict[Outage, list[Outage]]:
    """Return the outages of applications, by the first outage of their group that each overlaps."""
    of_groups: dict[str, list[Outage]] = {}
    for outage in outages:
        of_groups.setdefault(outage.group, []).append(outage)
    ends = {subject: [outage.last for outage in own] for subject, own in of_groups.items()}
    matches: dict[Outage, list[Outage]] = {}
    for outage in outages:
        group, application = split_subject(outage.group)
        index = bisect_left(ends.get(group, ()), outage.first)
        if application and index < len(ends.get(group, ())) and of_groups[group][index].first <= outage.last:
            matches.setdefault(of_groups[group][index], []).append(outage)
    return matches


class _Divider:
    """Reads the records of one outage of a group, and assigns them and the applications' outages to parts."""

    def __init__(self, history: Sequence[Entry], positions: Sequence[int], outages: Sequence[Outage]) -> None:
        self.parts: list[Part] = []
        self.steps: dict[int, list[tuple[Part, Entry]]] = {}
        self._of_applications: dict[str, Part] = {}
        self._of_resources: dict[str, Part] = {}  # those that have failed
        self._move: Part | None = None  # until the group runs again
        self._recovering: Part | None = None  # the last to have a resource restarted
        beginning: dict[int, dict[str, Outage]] = {}
        for outage in outages:
            beginning.setdefault(outage.first, {})[split_subject(outage.group)[1]] = outage
        for position in positions:
            entry = history[position]
            self.steps[position] = []
            if entry["code"] == APPLICATION_RECORD:
                self._read_meters(position, entry, beginning.get(position, {}))
            elif not entry.get("own"):
                self._read_change(position, entry, beginning.get(position, {}))
            elif entry["code"] in _RECOVERY_CODES:
                part = self._find_failed_part(position, entry_fields.entry_check_result(entry).resource)
                self._recovering = part if entry["code"] == "RESTARTING" else self._recovering
                self.steps[position] += [(part, entry)] if part else []

    def _open(self, position: int) -> Part:
        if not self.parts or self.parts[-1].first != position:
            self.parts.append(Part(position))
        return self.parts[-1]

    def _find_failed_part(self, position: int, resource: str) -> Part | None:
        """Return the open part to which a record about this resource belongs."""
        known = self._of_resources.get(resource) or self._of_applications.get(resource)
        candidates = [known] if known else reversed(self.parts)
        return next((part for part in candidates if part.causes and part.last >= position), None)

    def _read_change(self, position: int, entry: Entry, beginning: dict[str, Outage]) -> None:
        origin = find_origin(entry, 0.0)
        failed = self._find_failed_part(position, origin.cause.resource) if origin.kind in (CHECK, METHOD) else None
        if entry["code"] in _RUNNING_CODES and not beginning:
            part = failed if entry["code"] == "GROUP-ILL" else self._move
            self._move = None
        else:
            part = self._move = self._move or failed or self._open(position)
            part.has_move = True
            for application, outage in beginning.items():
                self._add(part, application, outage)
        self.steps[position] += [(part, entry)] if part else []

    def _add(self, part: Part, application: str, outage: Outage) -> None:
        part.add(outage)
        self._of_applications[application] = part

    def _read_meters(self, position: int, entry: Entry, beginning: dict[str, Outage]) -> None:
        findings: dict[Part, Entry] = {}
        for record in list_meter_records(entry):
            is_finding = record.code in (SERVICE_DOWN, SERVICE_STOPS)
            if record.code != SERVICE_UP and record.application in beginning:
                outage = beginning.pop(record.application)
                self._add(self._choose_part(position, record), record.application, outage)
            part = self._of_applications.get(record.application)
            if part is None or not is_finding:
                continue
            finding = _describe_finding(entry, record)
            if record.code == SERVICE_DOWN and not record.fields.get("follows_restart"):
                self._of_resources[entry_fields.entry_check_result(finding).resource] = part
                part.causes.setdefault(record.application, entry_fields.entry_reason(finding))
            findings.setdefault(part, finding)
        for application, outage in beginning.items():  # their first records are missing
            part = self._move or self._of_applications.get(application) or next(reversed(self.parts), None)
            self._add(part or self._open(position), application, outage)
        self.steps[position] = list(findings.items())

    def _choose_part(self, position: int, record: MeterRecord) -> Part:
        """Return the part for an outage that begins with this record."""
        part = self._move
        if record.code == SERVICE_DOWN:
            resource = entry_fields.entry_check_result({"fields": record.fields}).resource
            part = self._recovering if record.fields.get("follows_restart") else self._of_resources.get(resource)
            part = part if part and part.last >= position else None
        elif record.code != SERVICE_STOPS:  # its last start has not restored the service
            return self._of_applications.get(record.application) or part or self._open(position)
        return part or self._open(position)


def _derive_entry(source: Entry, **keys: Any) -> Entry:
    return {**{key: value for key, value in source.items() if key not in ("meters", "applications")}, **keys}


def _describe_finding(source: Entry, record: MeterRecord) -> Entry:
    """Return the entry that the owner of a group with only this application would have written."""
    entry = _derive_entry(source, code=record.code, fields=record.fields, silent_s=record.silent_s + record.age_s)
    text = msg(
        "{application} of group {group} does not serve on {node}: {reason}",
        application=record.application,
        group=source["group"],
        node=source["node"],
        reason=entry_fields.entry_reason(entry),
    )
    return {**entry, "text": text}


def _describe_end(group: str, source: Entry, part: Part) -> Entry:
    if not source.get("own"):
        return source
    if source["code"] == "NODE-LEAVES":
        return _derive_entry(source, code="OFFLINE", group=group, planned=1)
    text = msg("the outage of these applications of group {group} has ended", group=group)
    return _derive_entry(source, code=SERVICE_UP, text=text, fields={"cause": {"code": "recovered"}})
