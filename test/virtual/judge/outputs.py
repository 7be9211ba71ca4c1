"""Reads every downtime that one node publishes. Sentences are parsed here, because operators read them."""

import math
import re
from typing import NamedTuple

from sundog.alertd.messages import incident_message
from sundog.console.metrics import ScrapeCollector
from sundog.incident.correlate import build_incidents
from sundog.incident.history_files import read_history
from sundog.incident.timestamps import parse_timestamp
from virtual.judge.applications import NEEDS
from virtual.scheduler import EPOCH

_DOWNTIME = re.compile(r"downtime (at least )?(?=\d)(?:(\d+) min)? ?(?:([\d.]+) s)?")
_TENTHS_S = 0.051


class Figure(NamedTuple):
    """The downtime of a group between two true times. Its rounding has changed it by `rounding_s` at most."""

    group: str
    seconds: float | None
    is_lower_bound: bool = False
    began_at: float = 0.0
    ended_at: float = 0.0
    rounding_s: float = 0.002
    min_s: float = 0.0
    max_s: float = 0.0

    def with_bounds(self, fields):
        max_s = math.inf if fields["max_s"] is None else fields["max_s"]
        return self._replace(min_s=fields["min_s"] or 0.0, max_s=max_s)

    def is_repeated_by(self, other):
        return abs(self.ended_at - other.ended_at) < min(self.seconds, other.seconds) / 2 + 0.01

    def __str__(self):
        bounds = f"{self.min_s} to {self.max_s}"
        return f"{'at least ' * self.is_lower_bound}{self.seconds} s ({bounds}) until {self.ended_at:.2f}"


class NodeOutputs(NamedTuple):
    node: str
    figures: dict  # by the name of the output
    open_incidents: list
    unserved_groups: list


async def read_outputs(machine):
    status = await machine.status()
    incidents = (await machine.ask(op="incidents", lines=1000, planned=True))["incidents"]
    timelines = [await machine.ask(op="timeline", group=group, moves=100) for group in NEEDS]
    figures = {
        "record": [read_outage(one["group"], outage) for one in timelines for outage in one["outages"]],
        "unproven": [_read_unproven(one["group"], period) for one in timelines for period in one["unproven"]],
        "incidents": [_read_outcome(one, outcome) for one in incidents for outcome in one["groups"]],
        "alerts": machine.coordinator.call(lambda: list(_read_alerts(machine))),
        "journal": await _read_journal(machine),
        "timeline": [figure for one in timelines for figure in _read_moves(one)],
        "availability": [
            Figure(one["group"], one["planned_s"] + one["unplanned_s"], bool(one["unmeasured"]))
            for one in (await machine.ask(op="availability"))["groups"]
        ],
        "metrics": _read_metrics(status, (await machine.ask(op="outages"))["outages"]),
    }
    return NodeOutputs(
        machine.name,
        figures,
        [one["headline"] for one in incidents if not one["ended"]],
        [name for name, group in status["groups"].items() if not group["serving"]],
    )


def _to_true_time(timestamp):
    return parse_timestamp(timestamp) - EPOCH


def _parse_downtime(group, sentence):
    at_least, minutes, seconds = _DOWNTIME.search(sentence).groups("")
    total_s = 60 * int(minutes or 0) + float(seconds or 0)
    return Figure(group, total_s, bool(at_least), rounding_s=_TENTHS_S if "." in seconds else 1.0)


def _read_outcome(incident, outcome):
    ended_at = _to_true_time(outcome["since"])
    began_at = min(_to_true_time(incident["began"]), ended_at - (outcome["away_s"] or 0.0))
    figure = Figure(outcome["group"], outcome["away_s"], outcome["at_least"], began_at, ended_at, _TENTHS_S)
    return figure.with_bounds(outcome) if outcome["outages"] else figure


def _read_unproven(group, period):
    ended_at = _to_true_time(period["ended"])
    return Figure(group, 0.0, False, ended_at - period["max_s"], ended_at, max_s=period["max_s"])


def _read_alerts(machine):
    """Yield the figures in the messages that alertd builds from this node's history."""
    for incident in build_incidents(read_history(machine.paths.var), machine.clock.wall(), warnings=True):
        for one in incident.groups:
            if one.state == "off":  # only the data of the message has its downtime
                yield Figure(one.group, one.away_s or 0.0, one.at_least, rounding_s=_TENTHS_S)
        for line in incident_message("shop", incident, 0).text.splitlines():
            group = line.partition(" ")[0]
            if group in NEEDS and _DOWNTIME.search(line):
                yield _parse_downtime(group, line)


async def _read_journal(machine):
    figures = []
    for entry in (await machine.ask(op="journal", lines=1000, codes="GROUP-BACK"))["entries"]:
        figure = _parse_downtime(entry["group"], entry["text"])
        began_at, ended_at = (_to_true_time(entry["fields"][key]) for key in ("began", "ended"))
        figures.append(
            figure._replace(began_at=began_at, ended_at=ended_at, rounding_s=0.1).with_bounds(entry["fields"])
        )
    return figures


def read_outage(group, outage):
    span = _to_true_time(outage["began"]), _to_true_time(outage["ended"]) if outage["ended"] else math.inf
    return Figure(group, outage["away_s"], outage["at_least"], *span).with_bounds(outage)


def _read_moves(timeline):
    for move in timeline["moves"]:
        began_at = move["begin"] - EPOCH
        ended_at = began_at + max(phase["at_s"] + phase["took_s"] for phase in move["phases"])
        if move["away_s"] is not None:
            yield Figure(timeline["group"], move["away_s"], move["at_least"], began_at, ended_at)


def _read_metrics(status, outages):
    families = ScrapeCollector({"shop": {"status": status, "outages": outages}}).collect()
    samples = [one for family in families for one in family.samples if one.labels.get("window") == "1d"]
    bounded = {one.labels["group"] for one in samples if one.name == "sundog_group_away_is_lower_bound" and one.value}
    return [
        Figure(one.labels["group"], one.value, one.labels["group"] in bounded, rounding_s=_TENTHS_S)
        for one in samples
        if one.name == "sundog_group_away_seconds"
    ]
