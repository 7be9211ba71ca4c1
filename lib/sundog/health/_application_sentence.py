"""Words the states of a group's applications. alertd uses this module too, so it loads nothing of the core."""

from collections.abc import Mapping

from sundog.health.problem import join_names
from sundog.messages import join, msg

DOWN = "down"


def describe_applications(states: Mapping[str, str]) -> str:
    """Return the sentence about a group that serves in part, or "" if no application of it serves, or none is down."""
    serving = [name for name, state in states.items() if state == "serving"]
    down = [name for name, state in states.items() if state == DOWN]
    if not serving or not down:
        return ""
    parts = (msg("down: {names}", names=join_names(down)), msg("still serving: {names}", names=join_names(serving)))
    return join("; ", parts)
