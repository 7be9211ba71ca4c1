"""Builds the rows of `sundog zone list` from the status, with the columns and words of the console's list."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, TypedDict

from sundog.cli.parts.command_context import Session
from sundog.control.client import Refused
from sundog.control.maintenance_scope import is_about
from sundog.messages import join, msg
from sundog.procedures._zone_names import ProtectedZone
from sundog.terminal import formatting
from sundog.terminal._resource_states import FAILED, label_application
from sundog.terminal.vocabulary import word
from sundog.text import format_bytes

if TYPE_CHECKING:
    from sundog.control.replies.availability import PeriodFigures
    from sundog.control.replies.groups import StoppedResource
    from sundog.control.replies.status import ClusterStatus

COLUMNS = ("ZONE", "STATE", "NODE", "GROUP", "BRAND", "ADDRESSES", "MEMORY", "AVAILABILITY", "WHY")


class ZoneRow(TypedDict):
    """One zone. The keys are the fields of the JSON output."""

    zone: str
    state: str
    node: str | None
    group: str
    resource: str
    brand: str
    addresses: list[str]
    memory_bytes: int | None
    availability: PeriodFigures | None
    reason: str
    stopped: StoppedResource | None
    suspended: bool
    edited_on: list[str]


def fetch_rows(session: Session, status: ClusterStatus, zones: Sequence[ProtectedZone]) -> list[ZoneRow]:
    """Return the rows by name. The status lacks the availability of a group's only zone, and may withhold another's."""
    rows = build_rows(status, sorted(zones))
    lacking = [row for row in rows if row["availability"] is None]
    with suppress(Refused):
        groups = session.control.ask(op="availability")["groups"] if lacking else []
        by_group = {figures["group"]: figures for figures in groups}
        for row in lacking:
            figures = by_group.get(row["group"])
            if figures is not None and "applications" in status["groups"][row["group"]]:
                row["availability"] = figures.get("applications", {}).get(row["resource"])
            else:
                row["availability"] = figures
    return rows


def build_rows(status: ClusterStatus, zones: Sequence[ProtectedZone]) -> list[ZoneRow]:
    problems = status.get("problems", ())
    failures = {(problem["group"], problem.get("resource")): problem["message"] for problem in problems}
    edits = [problem for problem in problems if problem["code"] == "zone-edited"]
    rows: list[ZoneRow] = []
    for zone in zones:
        group = status["groups"][zone.group]
        facts = group["zones"][zone.resource]
        application = group.get("applications", {}).get(zone.resource)
        service = application or group["service"]
        rows.append(
            {
                "zone": zone.name,
                "state": label_application(group, zone.resource),
                "node": None if group["state"] == "offline" else group["owner"],
                "group": zone.group,
                "resource": zone.resource,
                "brand": facts["brand"],
                "addresses": facts["addresses"],
                "memory_bytes": facts["memory_bytes"],
                "availability": application["availability"] if application else None,
                "reason": failures.get((zone.group, zone.resource), service["reason"]),
                "stopped": group.get("stopped_resources", {}).get(zone.resource),
                "suspended": any(
                    is_about(entry, group=zone.group, name=zone.resource) for entry in status.get("maintenance", ())
                ),
                "edited_on": [edit["node"] or "" for edit in edits if edit["subject"]["name"] == zone.label],
            }
        )
    return rows


def format_table(rows: Sequence[ZoneRow]) -> str:
    from sundog.cli.parts.availability_table import format_availability  # the plain status must start quickly

    cells = [
        (
            row["zone"],
            row["state"],
            row["node"] or "-",
            row["group"],
            row["brand"] or "-",
            ",".join(row["addresses"]) or "-",
            "-" if row["memory_bytes"] is None else format_bytes(row["memory_bytes"]),
            format_availability(row["availability"]) if row["availability"] else "-",
            explain_state(row) or "-",
        )
        for row in rows
    ]
    return formatting.table(COLUMNS, cells)


def explain_state(row: ZoneRow) -> str:
    stop = row["stopped"]
    notes = [
        row["reason"] if stop is None or row["state"] == FAILED else "",
        formatting.describe_stop(stop, row["resource"]) if stop else "",
        word("suspended") if row["suspended"] else "",
        *(msg("changed with zonecfg on {node} only", node=node) for node in row["edited_on"]),
    ]
    return join("; ", filter(None, notes)) if any(notes) else ""
