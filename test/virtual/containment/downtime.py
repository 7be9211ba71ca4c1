"""Compares the recorded downtime of each application with the interruptions that its own client saw."""

import math

from sundog.incident._application_records import name_subject
from sundog.incident.history_files import read_history
from sundog.incident.outage_record import find_outages
from sundog.incident.timestamps import parse_timestamp
from virtual.containment.estate import POLL_S
from virtual.scheduler import EPOCH

#: The client's polling, and one command of the service manager.
_PRECISION_S = POLL_S + 0.15
#: A check that gives no answer has its result within this time.
_CHECK_S = 1.0


async def find_violations(machines, interruptions, since=0.0):
    """Return a line for each violation. `interruptions` has the client's list for each GROUP.APPLICATION."""
    violations = []
    for machine in machines:
        rows = (await machine.ask(op="availability"))["groups"]
        outages = find_outages(read_history(machine.paths.var), machine.clock.wall(), with_applications=True)
        for row in rows:
            for name, application in machine.cluster.config.groups[row["group"]].applications.items():
                own = [outage for outage in outages if outage.group == name_subject(row["group"], name)]
                seen = interruptions[f"{row['group']}.{name}"]
                recent = [outage for outage in own if not outage.ended or _to_true_time(outage.ended) > since]
                kind = _judge(recent, seen, machine.scheduler.now, application.interval_s + _CHECK_S)
                if kind := kind or _judge_total(row["applications"][name], own):
                    recorded = ", ".join(map(_describe, recent))
                    client = ", ".join(map(str, seen))
                    violations.append(
                        f"{kind}: {row['group']}.{name} on {machine.name}: record [{recorded}], client [{client}]"
                    )
    return violations


def _to_true_time(timestamp):
    return parse_timestamp(timestamp) - EPOCH


def _describe(outage):
    bounds = f"{outage.min_s} to {outage.max_s}"
    return f"{'at least ' * outage.is_lower_bound}{outage.downtime_s} s ({bounds}) at {_to_true_time(outage.began):.0f}"


def _judge(outages, seen, now, resolution_s):
    """The client's downtime lies within the bounds. An exact figure is wrong by at most a check at each end."""
    if outages and not seen:
        return "invented"
    client_s = sum(item.measure_s(now) for item in seen)
    precision_s = len(seen) * _PRECISION_S
    # A check cannot see that an application answered between two of its failures.
    gaps_s = (late.began_at - early.ended_at for early, late in zip(seen, seen[1:]))
    brief_s = sum(gap_s for gap_s in gaps_s if gap_s <= resolution_s)
    if sum(outage.min_s for outage in outages) > client_s + brief_s + precision_s:
        return "lower bound too high"
    if sum(math.inf if outage.max_s is None else outage.max_s for outage in outages) < client_s - precision_s:
        return "upper bound too low"
    error_s = abs(sum(outage.downtime_s for outage in outages) - client_s)
    if not any(outage.is_lower_bound for outage in outages) and error_s > 2 * len(seen) * resolution_s:
        return "inexact"
    return ""


def _judge_total(figures, outages):
    total_s = figures["planned_s"] + figures["unplanned_s"]
    return (
        "" if math.isclose(total_s, sum(item.downtime_s for item in outages), abs_tol=_PRECISION_S) else "disagreement"
    )
