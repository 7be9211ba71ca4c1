"""Formats the load of a node, for `sundog balance` and `sundog simulate`."""

from typing import Any, Mapping

from sundog.config.sections.placement import format_amount
from sundog.messages import join, msg_plural


def format_load(node: Mapping[str, Any]) -> str:
    """Return a text such as "2 groups, memory 24G/64G"."""
    count = len(node["groups"])
    used = node["used"]
    capacity = node["capacity"]
    units = [
        f"{unit} {format_amount(used.get(unit, 0))}" + (f"/{format_amount(capacity[unit])}" if unit in capacity else "")
        for unit in {**capacity, **used}
    ]
    return join(", ", [msg_plural("{count} group", "{count} groups", count), *units])
