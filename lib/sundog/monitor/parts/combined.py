"""The verdict of an `any` or `all` monitor, from those of its members. Pure."""

from typing import Mapping

from sundog.config.model import Monitor
from sundog.kinds import MONITORS

Verdict = tuple[str, str]  # state, and what was said


def combined(monitor: Monitor, members: Mapping[str, Verdict]) -> Verdict:
    """Bad only if too few are good even when every member that could not tell counts as good."""
    needed = MONITORS.module(monitor.type).needed(monitor.params)
    bad = [f"{name}: {said}" for name, (state, said) in members.items() if state == "bad"]
    if len(members) - len(bad) < needed:
        return "bad", "; ".join(bad)
    good = sum(state == "good" for state, _ in members.values())
    return "good" if good >= needed else "unknown", f"{good} of {len(members)} are good"
