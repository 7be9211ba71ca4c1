"""Computes the result of an `any` or `all` monitor from the results of its members. Pure."""

from collections.abc import Mapping

from sundog._interfaces.monitor_type import load_monitor_type
from sundog.config.model import Monitor
from sundog.messages import join, msg
from sundog.unavailability import Unavailability

MemberResult = tuple[str, str]  # state and summary


def combine_results(monitor: Monitor, members: Mapping[str, MemberResult]) -> MemberResult:
    """Return the combined result. It is bad only if too few members would be good even with all unknown ones good."""
    needed = load_monitor_type(monitor.type).count_needed_members(monitor.params)
    bad = [
        msg("{name}: {summary}", name=name, summary=summary)
        for name, (state, summary) in members.items()
        if state == "bad"
    ]
    if len(members) - len(bad) < needed:
        return "bad", join("; ", bad)
    good = sum(state == "good" for state, _ in members.values())
    return "good" if good >= needed else "unknown", msg("{good} of {count} are good", good=good, count=len(members))


def combine_unavailability(
    monitor: Monitor, members: Mapping[str, MemberResult], findings: Mapping[str, Unavailability]
) -> Unavailability | None:
    """Return why clients cannot work, if the combination would be bad with each unavailable member counted as bad."""
    state, text = combine_results(
        monitor, {**members, **{name: ("bad", finding.detail) for name, finding in findings.items()}}
    )
    if state != "bad" or combine_results(monitor, members)[0] == "bad":
        return None
    return Unavailability(next(iter(findings.values())).code, text)
