"""Queries resources from the coordinator, and formats them as a table."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from sundog.cli.parts.command_context import Session
from sundog.messages import join, msg
from sundog.terminal import formatting
from sundog.terminal._resource_states import FAILED, label_row
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import ResourceRow, ResourcesReply, ServiceStatus

COLUMNS = ("RESOURCE", "TYPE", "STATE", "NODE", "HEALTH")


def fetch_resources(session: Session, groups: Sequence[str], hidden: Collection[str] = ()) -> ResourcesReply:
    """Return the resources of these groups, or of all groups if none is named. `hidden` has those to leave out."""
    answer = session.control.ask(op="resources", group=groups[0] if len(groups) == 1 else "")
    wanted = set(groups)
    rows = [row for row in answer["resources"] if not wanted or row["group"] in wanted]
    return {**answer, "resources": [row for row in rows if f"{row['group']}.{row['resource']}" not in hidden]}


def format_table(answer: ResourcesReply) -> str:
    rows = [
        (f"{row['group']}.{row['resource']}", row["type"], label_row(row), row["node"] or "-", format_health(row))
        for row in answer["resources"]
    ]
    unreached = [
        formatting.printable(msg("no answer from {node}: {reason}", node=node, reason=reason))
        for node, reason in answer["unreached"].items()
    ]
    return join("\n", [formatting.table(COLUMNS, rows) if rows else msg("no resources are configured"), *unreached])


def _is_overruled(row: ResourceRow, service: ServiceStatus) -> bool:
    """Return whether the group's service says more than the resource's own check, which knows of no monitor."""
    return service["state"] == "unknown" or (service["resource"] == row["resource"] and row["health"] != "bad")


def format_health(row: ResourceRow) -> str:
    result = join(": ", filter(None, (word(row["health"] or ""), row["said"])))
    service = row.get("service")
    if service is not None and _is_overruled(row, service):
        result = formatting.describe_service_cause(service)
        if label_row(row) != FAILED:
            result = word(service["label"]) + ": " + result
    if "stopped" in row and (service is None or service["resource"] != row["resource"]):
        result = formatting.describe_stop(row["stopped"], row["resource"])
    return join("; ", filter(None, (result, word("suspended") if row["suspended"] else ""))) or "-"
