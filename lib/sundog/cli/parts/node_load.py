"""Formats the load of a node, for `sundog balance` and `sundog simulate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sundog.config.sections.placement import format_amount
from sundog.messages import join, msg_plural

if TYPE_CHECKING:
    from sundog.control.replies.forecasts import NodeLoad


def format_load(node: NodeLoad) -> str:
    """Return a text such as "2 groups, memory 24G/64G"."""
    count = len(node["groups"])
    used = node["used"]
    capacity = node["capacity"]
    units = [
        f"{unit} {format_amount(used.get(unit, 0))}" + (f"/{format_amount(capacity[unit])}" if unit in capacity else "")
        for unit in {**capacity, **used}
    ]
    return join(", ", [msg_plural("{count} group", "{count} groups", count), *units])
