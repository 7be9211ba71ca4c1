"""Finds the periods in which a group ran on two nodes at once. Pure.

Two nodes with a ping tie-breaker see this themselves when they meet again, and record DOUBLE-OWNER. After a forced
quorum no node sees it, but the merged history has the records of both generations of the ledger. A run in the earlier
generation counts only up to its last evidence, because the ledger of a dead site says for ever that its groups run.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from sundog.incident.model import DoubleRun, Entry
from sundog.incident.timestamps import parse_timestamp

_STARTS = ("ASSIGNED", "TAKEOVER", "GROUP-ONLINE")
_STILL_ACTIVE = ("GROUP-ONLINE", "STOPPING", "MOVE", "STAYS", "GROUP-ILL", "GROUP-WELL", "BLOCKED")
_NO_LONGER_ACTIVE = ("OFFLINE", "SUSPENDED-DOWN", "ASSIGNED", "TAKEOVER")


class DoubleRunEvidence(NamedTuple):
    """A double run with its records. `version` is the same on all nodes, and identifies it within its group."""

    run: DoubleRun
    version: int
    entries: tuple[Entry, ...]


@dataclass
class _GroupRun:
    """The records of a group's start on one node, of the last evidence that it ran there, and of its end."""

    start: Entry
    last: Entry
    end: Entry | None = None


def seconds_between(earlier: Entry, later: Entry) -> float:
    """Return the time between two records, by the cluster's monotonic clock if they have the same one."""
    if "clock" in earlier and "clock" in later and earlier["clock"][0] == later["clock"][0]:
        return float(later["clock"][1] - earlier["clock"][1])
    return parse_timestamp(later["time"]) - parse_timestamp(earlier["time"])


def find_double_runs(history: Sequence[Entry]) -> list[DoubleRunEvidence]:
    return [*_find_reported(history), *_find_across_generations(history)]


def _find_reported(history: Sequence[Entry]) -> Iterator[DoubleRunEvidence]:
    """Reports with the same beginning are about the same double run. If that is unknown, the first report dates it."""
    found: dict[tuple[str, str], DoubleRunEvidence] = {}
    for report in sorted(
        (entry for entry in history if entry["code"] == "DOUBLE-OWNER"), key=lambda entry: entry["time"]
    ):
        group = report["group"]
        fields = report.get("fields", {})
        # The second copy cannot have started before the nodes lost each other.
        beginnings = (
            entry["time"]
            for entry in history
            if entry["time"] <= report["time"]
            and (entry["code"] == "NODE-DOWN" or (entry["group"] == group and entry["code"] in _STARTS))
        )
        beginning = str(fields.get("since") or max(beginnings, default=report["time"]))
        is_dated = "since" in fields or _follows_separation(history, beginning)
        nodes = fields["nodes"] if isinstance(fields.get("nodes"), list) else [report["node"]]
        run = DoubleRun(group, sorted(map(str, nodes)), beginning if is_dated else report["time"], report["time"])
        first = found.get((group, beginning), DoubleRunEvidence(run, report.get("ledger", 0), (report,)))
        found[group, beginning] = first._replace(run=run._replace(since=first.run.since))
    yield from found.values()


def _follows_separation(history: Sequence[Entry], time: str) -> bool:
    """Return whether the nodes were apart at that time. An ordinary start says nothing about a later double run."""
    changes = (entry for entry in history if entry["code"] in ("NODE-DOWN", "JOINED") and entry["time"] <= time)
    latest = max(changes, key=lambda entry: entry["time"], default=None)
    return latest is not None and latest["code"] == "NODE-DOWN"


def _find_across_generations(history: Sequence[Entry]) -> Iterator[DoubleRunEvidence]:
    if len({_generation(entry) for entry in history}) < 2:
        return
    for group, runs in collect_runs(history).items():
        for generation in sorted({_generation(run.start) for run in runs})[1:]:
            forced = [run for run in runs if _generation(run.start) == generation]
            superseded = [
                run
                for run in runs
                if _generation(run.start) < generation and seconds_between(forced[0].start, run.last) > 0
            ]
            pairs = [(old, new) for old in superseded for new in forced if _is_overlapping(old, new)]
            if pairs:
                yield _describe_overlap(group, pairs, history)


def collect_runs(history: Sequence[Entry]) -> dict[str, list[_GroupRun]]:
    """Return the runs of each group, in all generations."""
    runs: dict[str, list[_GroupRun]] = {}
    unfinished: dict[tuple[int, str], _GroupRun] = {}
    for entry in history:
        code = entry["code"]
        key = _generation(entry), entry["group"]
        if code in ("SELF-FENCING", "LAST-WORDS", "JOINED"):
            for name in [name for name, run in unfinished.items() if run.start["node"] == entry["node"]]:
                if code != "JOINED":  # A node resets itself only while its groups are active.
                    unfinished[name].last = entry
                if code == "SELF-FENCING" or name[0] < key[0]:
                    unfinished.pop(name).end = entry
        elif entry.get("own") or entry.get("late") or not entry["group"]:
            continue
        elif key in unfinished and code in _STILL_ACTIVE and unfinished[key].start["node"] == entry["node"]:
            unfinished[key].last = entry
        elif code in (*_NO_LONGER_ACTIVE, "GROUP-ONLINE"):
            if key in unfinished:
                unfinished.pop(key).end = entry
            if code == "GROUP-ONLINE":
                unfinished[key] = _GroupRun(entry, entry)
                runs.setdefault(entry["group"], []).append(unfinished[key])
    return runs


def _is_overlapping(old: _GroupRun, new: _GroupRun) -> bool:
    return (
        old.start["node"] != new.start["node"]
        and seconds_between(new.start, old.last) > 0
        and (new.end is None or seconds_between(old.start, new.end) > 0)
    )


def _describe_overlap(
    group: str, pairs: list[tuple[_GroupRun, _GroupRun]], history: Sequence[Entry]
) -> DoubleRunEvidence:
    old, new = pairs[0]
    starts = sorted((old.start, new.start), key=lambda entry: entry["time"])
    until = max(min(first.last["time"], (other.end or first.last)["time"]) for first, other in pairs)
    nodes = sorted({run.start["node"] for pair in pairs for run in pair})
    # The cluster learns of the double run when the node returns, so an alert counts its age from then.
    returns = [
        entry
        for entry in history
        if (entry["code"], entry["node"], _generation(entry)) == ("JOINED", old.start["node"], _generation(new.start))
    ]
    run = DoubleRun(group, nodes, starts[1]["time"], max(until, starts[1]["time"]))
    return DoubleRunEvidence(run, new.start.get("ledger", 0), (*starts, *returns[:1]))


def _generation(entry: Entry) -> int:
    return int(entry.get("generation", 0))
