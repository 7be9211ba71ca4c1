"""Finds the groups that a request for one group would also stop, move or hold back."""

from typing import Any, Mapping

STOPS = "stops"
MOVES = "moves"
HOLDS_BACK = "holds back"
#: The rules through which each effect spreads.
_RULES = {STOPS: ("before",), MOVES: ("together",), HOLDS_BACK: ("before", "together")}


def classify_request(fields: Mapping[str, Any]) -> str:
    """Return the request's effect on other groups, or "" if it has none."""
    request = fields["request"]
    if request in ("offline", "restart", "stop"):
        return STOPS
    if request == "move" or request == "online" and fields["node"]:
        return MOVES
    return HOLDS_BACK if request == "suspend" else ""


def list_affected(group: str, effect: str, groups: Mapping[str, Any]) -> list[str]:
    """Return the group, if it exists, and all groups to which the effect spreads."""
    rules = _RULES[effect]
    affected = [group] if group in groups else []
    for name in affected:
        tied = (*groups[name].pool_users, groups[name].pool_group if "together" in rules else "")
        affected += [other for other in tied if other and other not in affected]
        for rule in rules:
            affected += [other for other in getattr(groups[name].rules, rule) if other not in affected]
    return affected
