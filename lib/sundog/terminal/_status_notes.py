"""Describes the warnings in a status that every coordinator reports outside its list of problems."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from sundog.control.maintenance_scope import is_about
from sundog.messages import msg
from sundog.terminal import formatting
from sundog.terminal.formatting import printable

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ApplyReply
    from sundog.control.replies.status import ClusterStatus

MAX_NAMES = 6


def smf_setup_failure_lines(answer: ClusterStatus | ApplyReply) -> list[str]:
    """Describe the SMF setup failures in a status or an apply reply.

    Groups with the same node and cause share a line.
    """
    groups: dict[tuple[str, str], list[str]] = {}
    for failure in answer.get("layout_failures") or ():
        groups.setdefault((failure["node"], failure["cause"]), []).extend(
            [failure["group"]] if failure["group"] else []
        )
    return [
        msg(
            "{node} cannot set up the services of {names}: {cause}",
            node=node,
            names=abbreviate_names(names),
            cause=printable(cause),
        )
        if names
        else msg("{node} cannot apply the configuration: {cause}", node=node, cause=printable(cause))
        for (node, cause), names in groups.items()
    ]


def unverified_monitor_lines(status: ClusterStatus) -> list[str]:
    """Return a warning for each unverified monitor of this node's groups. Only the owner has the check results."""
    records = status.get("maintenance") or ()
    lines = (
        formatting.unverified_monitor_warning(name, monitor, status["node"], entry)
        for name, group in status["groups"].items()
        for monitor, entry in (group.get("monitors") or {}).items()
        if not any(is_about(record, group=name, name=monitor) for record in records)
    )
    return [line for line in lines if line]


def untrusted_probe_lines(status: ClusterStatus) -> list[str]:
    return [
        msg(
            "{name}: {resource}: its probe succeeds even where it is stopped, so a second copy would go unnoticed",
            name=name,
            resource=resource,
        )
        for name, group in status["groups"].items()
        for resource in group.get("untrusted_probes") or ()
    ]


def dropped_frame_lines(status: ClusterStatus) -> list[str]:
    counts = (status.get("counters") or {}).get("dropped") or {}
    reasons = (
        ("key", msg("{count} frames dropped with a wrong key (another cluster on this network, or another key file)")),
        ("garbage", msg("{count} frames dropped that were malformed")),
    )
    return [reason.format(count=counts[kind]) for kind, reason in reasons if counts.get(kind)]


def abbreviate_names(names: Sequence[str]) -> str:
    if len(names) <= MAX_NAMES:
        return ", ".join(names)
    return msg("{names} and {count} more", names=", ".join(names[: MAX_NAMES - 1]), count=len(names) - MAX_NAMES + 1)
