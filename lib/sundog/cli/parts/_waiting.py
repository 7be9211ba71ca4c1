"""The conditions that scripts test or wait for. Each returns what is still missing, or "" if it is met."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import click

from sundog import polling, runtime
from sundog.cli.parts.command_context import Failed, Session, TimedOut
from sundog.cli.parts.durations import parse_seconds
from sundog.control.client import NoDaemon
from sundog.control.maintenance_scope import is_about
from sundog.messages import msg
from sundog.procedures.group_wait import require_group
from sundog.terminal.formatting import describe_service_cause
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus, NodeStatus

_POLL_S = 0.5
_MIN_REPLY_TIMEOUT_S = 2.0

timeout_option = click.option(
    "--timeout", default="5m", metavar="DURATION", callback=parse_seconds, show_default=True, help="How long to wait."
)


def wait_for_status(session: Session, timeout_s: float, find_missing: Callable[[ClusterStatus], str]) -> ClusterStatus:
    """Return the first status in which nothing is missing. The coordinator may be down meanwhile. Raises TimedOut."""
    deadline = runtime.current().monotonic() + timeout_s
    for _ in polling.attempts(timeout_s, _POLL_S):
        try:
            status = session.ask(max(polling.time_left(deadline), _MIN_REPLY_TIMEOUT_S), op="status")["status"]
            missing = find_missing(status)
        except NoDaemon as error:
            missing = error.what
        if not missing:
            return status
        session.step(missing)
    raise TimedOut(msg("timed out: {reason}", reason=missing), msg("see 'sundog status'"))


def find_missing_membership(status: ClusterStatus) -> str:
    """Only a member of a cluster with quorum has a current view. A single host and Pacemaker have no leases."""
    needs_lease = status["mode"] == "cluster" and "manager" not in status
    if not status["leader"] or (needs_lease and not status["lease_s"]):
        return msg("{node} is not a member of a cluster with quorum", node=status["node"])
    return ""


def find_missing_node(status: ClusterStatus, node: str) -> str:
    """Raises Failed if there is no such node."""
    if missing := find_missing_membership(status):
        return missing
    entry = _require_node(status, node)
    if entry["state"] != "up":
        return msg("{node} is {state}", node=node, state=word(entry["state"]))
    # Any frame makes a node count as up, even before it has joined.
    if "manager" in status:
        return ""
    age_s = status["reports"][node]["age_s"] if node in status["reports"] else None
    if age_s is None or age_s > entry["since_s"]:
        return msg("there is no current health report from {node}", node=node)
    return ""


def describe_suspension(status: ClusterStatus, group: str) -> str:
    """Neither the cluster, nor the group, nor one of its resources or monitors may be in maintenance."""
    for entry in status.get("maintenance") or ():
        if is_about(entry) or is_about(entry, group=group, name=entry["scope"]["name"]):
            return msg(
                "{what} is in maintenance: {comment} ({user})",
                what=entry["what"],
                comment=entry["reason"],
                user=entry["by"],
            )
    return ""


def find_missing_service(status: ClusterStatus, group: str, node: str = "", is_critical_enough: bool = False) -> str:
    """The group, or else its critical resources, must serve, and on `node` if that is given.

    Raises Failed if there is no such group or node.
    """
    if missing := find_missing_membership(status):
        return missing
    entry = require_group(status, group)
    if node:
        _require_node(status, node)
    if node and entry["owner"] not in (None, node):
        return msg("{group} is on {node}", group=group, node=entry["owner"])
    service = entry.get("service")
    if is_critical_enough and entry["state"] == "online" and "critical_service" in entry:
        service = entry["critical_service"]
        if service["state"] == "serving":
            return ""
    elif entry.get("serving") is True and entry["owner"]:
        return ""
    state, why = (service["label"], describe_service_cause(service)) if service else (entry["state"], entry["why"])
    return msg("{group} is {state}: {why}", group=group, state=word(state), why=why)


def _require_node(status: ClusterStatus, node: str) -> NodeStatus:
    if node not in status["nodes"]:
        raise Failed(
            msg("there is no node {node}", node=node), msg("the nodes are {nodes}", nodes=", ".join(status["nodes"]))
        )
    return status["nodes"][node]
