"""Formats the lines of `sundog status` about votes, sites and standbys."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from sundog.health.problem import join_names
from sundog.messages import join, msg
from sundog.terminal.replicas import format_lag

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus, StandbyGroup

_MAX_STANDBY_LINES = 4


def vote_lines(status: ClusterStatus) -> list[str]:
    if "votes" not in status or status["mode"] == "single":
        return []
    votes = status["votes"]
    line = msg(
        "votes: {present} of {total} present, {needed} needed",
        present=votes["present"],
        total=votes["total"],
        needed=votes["needed"],
    )
    if votes["missing"]:
        line += "; " + msg("missing: {voters}", voters=join_names(votes["missing"]))
    if "set_aside" in votes:
        line += "; " + msg("set aside: {voters}", voters=join_names(votes["set_aside"]))
    return [line]


def site_lines(status: ClusterStatus) -> list[str]:
    sites: dict[str, list[str]] = {}
    for name, node in status["nodes"].items():
        if "site" in node:
            sites.setdefault(node["site"], []).append(
                name if node.get("votes", 1) else msg("{node} (no vote)", node=name)
            )
    return [msg("site {site}: {nodes}", site=site, nodes=join(", ", nodes)) for site, nodes in sites.items()]


def standby_lines(status: ClusterStatus, every: bool) -> list[str]:
    """Return a line for each standby that is up. In a large cluster, only `every` shows them."""
    lines = []
    problems = status.get("problems", ())
    lacking = {(item["node"], item["subject"]["name"]) for item in problems if item["code"] == "standby-not-ready"}
    for name, node in status["nodes"].items():
        if node["state"] != "up" or "standby_for" not in node or not node["standby_for"]["count"]:
            continue
        role = node["standby_for"]
        groups = join(", ", (_describe_group(row, (name, row["group"]) in lacking) for row in role["groups"]))
        if role["count"] > len(role["groups"]):
            groups = msg("{names} and {count} more", names=groups, count=role["count"] - len(role["groups"]))
        lines.append(msg("standby {node}: for {groups}", node=name, groups=groups))
    return lines if every or len(lines) <= _MAX_STANDBY_LINES else []


def unused_node_lines(status: ClusterStatus) -> list[str]:
    """Return a line for each node on which no group may run."""
    has_zones = {name: "zones" in group for name, group in status["groups"].items()}
    return [describe_unused_node(name, has_zones) for name, node in status["nodes"].items() if node.get("unused")]


def describe_unused_node(node: str, has_zones: Mapping[str, bool]) -> str:
    """Name the command that makes the node a standby. `has_zones` has each group of the cluster."""
    if all(has_zones.values()):
        command = "sundog zone add"
    else:
        command = "sundog group add " + ("GROUP" if len(has_zones) > 1 else next(iter(has_zones)))
    text = msg("no group may run on {node}; to use it, run '{command}'")
    return text.format(node=node, command=f"{command} --standby {node}")


def _describe_group(row: StandbyGroup, lacks_something: bool) -> str:
    notes: list[str] = [msg("on request")] if row["manual"] else []
    if not row["ready"]:
        notes.append(msg("not ready"))
    elif lacks_something:
        notes.append(msg("only in part"))
    if "lag_s" in row:
        notes.append(msg("lag unknown") if row["lag_s"] is None else msg("{lag} behind", lag=format_lag(row["lag_s"])))
    return row["group"] + " (" + join(", ", notes) + ")" if notes else row["group"]
