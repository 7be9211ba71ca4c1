"""Folds the cluster history into the outages of each group. Pure. Nothing else computes a downtime.

docs/reference/alerts.md defines downtime. _metered_outages.py reads the records of format 6, and _earlier_outages.py
all others. Instants (`at`) are on the scale of `timestamps.Stopwatch`.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import Any

from sundog.incident import entry_fields
from sundog.incident._application_outages import ApplicationOutages
from sundog.incident._application_records import split_subject
from sundog.incident._earlier_outages import EarlierOutages
from sundog.incident._group_outages import REPORTED_AFTER_S as REPORTED_AFTER_S
from sundog.incident._group_outages import OpenOutage, Step
from sundog.incident._group_outages import Outage as Outage
from sundog.incident._metered_outages import MeteredOutages
from sundog.incident._service_records import SERVES, Evidence, ServiceRecord
from sundog.incident.double_runs import find_double_runs
from sundog.incident.entry_fields import Entry
from sundog.incident.history_files import History
from sundog.incident.history_merge import find_superseded
from sundog.incident.owner_losses import OwnerLosses
from sundog.incident.quorum_losses import FOUND_WITHIN_S, find_quorum_losses
from sundog.incident.timestamps import Stopwatch, parse_timestamp


def find_outages(history: Sequence[Entry], now: float, with_applications: bool = False) -> list[Outage]:
    """Return the outages of all groups, the oldest first. `now` is in seconds since 1970.

    In the outage of an application, `group` is the result of `name_subject`.
    """
    stopwatch = Stopwatch()
    losses = OwnerLosses()
    groups: dict[str, EarlierOutages | MeteredOutages] = {}
    steps = list(_read_steps(history, stopwatch))
    quorum_losses = find_quorum_losses(steps)
    applications = ApplicationOutages(losses, groups, quorum_losses)
    records: dict[str, list[Step]] = {}
    for step in (candidate for candidate in steps if "meter" in candidate.entry):
        records.setdefault(step.entry["group"], []).append(step)
    for step in steps:
        entry = step.entry
        losses.add_entry(step.at, entry)
        of_all = list(groups) if entry["code"] in ("ADOPTED", "NODE-LEAVES") else []
        for name in [entry["group"]] if entry.get("group") else of_all:
            group = groups.get(name) or EarlierOutages(name, losses, groups)
            if entry.get("metered") and isinstance(group, EarlierOutages) and group.open is None:
                later = (record for record in records.get(name, ()) if record.position >= step.position)
                group = MeteredOutages(group, later, quorum_losses)
            groups[name] = group
            doubt_s = stopwatch.doubts_s.get(entry_fields.clock_id(entry), 0.0)
            group.advance(step, doubt_s)
            if with_applications:
                applications.advance(name, step, doubt_s)
    now_at = stopwatch.now(now, history.now if isinstance(history, History) else None)
    found = [outage for group in groups.values() for outage in group.outages(now_at, len(history))]
    found += applications.outages(now_at, len(history))
    counted = {outage.group for outage in found if not outage.ended}
    for loss in quorum_losses[-1:]:  # only a node without quorum reports these so far
        for name, (owner, report) in loss.find_stopped_groups(now_at).items():
            group = groups.get(name) or EarlierOutages(name, losses, groups)
            if not (group.is_shut_down or group.changed > report.position):
                known_s = round(max(now_at - (report.began_at if report.entry["node"] == owner else report.at), 0.0), 3)
                presumed = OpenOutage(Step(*report), owner).describe(name, report.began_at, known_s, True, len(history))
                presumed = presumed._replace(is_planned=False, is_presumed=True, min_s=known_s)
                subjects = (name, *applications.list_subjects(name))
                found += [presumed._replace(group=subject) for subject in subjects if subject not in counted]
    _withdraw_proofs(found, history)
    groups.clear()  # each group refers to all, which would keep the history until the next garbage collection
    return sorted(found, key=lambda outage: outage.first)


def _withdraw_proofs(outages: list[Outage], history: Sequence[Entry]) -> None:
    """Remove the lower bound of each outage that has ended in a double run, because its owner was not lost."""
    for run, _, _ in find_double_runs(history):
        latest = {
            outage.group: index
            for index, outage in enumerate(outages)
            if split_subject(outage.group)[0] == run.group and outage.began <= run.since
        }
        for index in latest.values():
            outage = outages[index]
            is_older = outage.ended and parse_timestamp(outage.ended) < parse_timestamp(run.since) - FOUND_WITHIN_S
            if outage.min_s is not None and outage.source in run.nodes and not is_older:
                outages[index] = outage._replace(downtime_s=0.0, is_lower_bound=True, min_s=0.0)


def list_unproven_times(history: Sequence[Entry], group: str) -> Iterator[dict[str, Any]]:
    """Yield the times in which no check showed that the group served, although it had no outage."""
    for entry in (candidate for candidate in history if candidate.get("group") == group and "meter" in candidate):
        record = ServiceRecord(*entry["meter"])
        if record.state == SERVES and sum(record.added_s) == record.added_s[Evidence.UNSEEN] > 0:
            yield {"ended": entry["time"], "max_s": sum(record.added_s)}


class OutageIndex:
    """Finds the outage to which a record of the history belongs."""

    def __init__(self, outages: Sequence[Outage]) -> None:
        self._outages = sorted(outages, key=lambda outage: (outage.group, outage.last))
        self._ends = [(outage.group, outage.last) for outage in self._outages]

    def find(self, group: str, position: int) -> Outage | None:
        index = bisect_left(self._ends, (group, position))
        candidates = self._outages[index : index + 1]
        return next((outage for outage in candidates if outage.group == group and outage.first <= position), None)


def _read_steps(history: Sequence[Entry], stopwatch: Stopwatch) -> Iterator[Step]:
    """Yield the records with their instants, but not what the other side did after a forced quorum."""
    superseded = find_superseded(history)
    decision: Step | None = None
    for position, entry in enumerate(history):
        if position in superseded:
            continue
        step = Step(position, stopwatch.read(entry), entry)
        if not entry.get("own"):
            decision = step
        elif decision and "ledger_s" in entry and entry_fields.clock_id(entry) != entry_fields.clock_id(decision.entry):
            step = step._replace(at=decision.at + entry["ledger_s"])  # its writer has yet to get the leader's clock
        yield step
