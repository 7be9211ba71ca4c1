"""Computes the result of an `any` or `all` monitor from the results of its members. Pure."""

from typing import Mapping

from sundog.config.model import Monitor
from sundog.kinds import MONITORS
from sundog.messages import join, msg

MemberResult = tuple[str, str]  # state and summary


def combine_results(monitor: Monitor, members: Mapping[str, MemberResult]) -> MemberResult:
    """Return the combined result. It is bad only if too few members would be good even with all unknown ones good."""
    needed = MONITORS.module(monitor.type).needed(monitor.params)
    bad = [
        msg("{name}: {summary}", name=name, summary=summary)
        for name, (state, summary) in members.items()
        if state == "bad"
    ]
    if len(members) - len(bad) < needed:
        return "bad", join("; ", bad)
    good = sum(state == "good" for state, _ in members.values())
    return "good" if good >= needed else "unknown", msg("{good} of {count} are good", good=good, count=len(members))
