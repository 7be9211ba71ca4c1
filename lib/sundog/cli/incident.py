"""`sundog incident`: lists and shows incidents, with their causes and the downtime of each group."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, cast

import click

from sundog.cli.parts import calendar_periods, completion
from sundog.cli.parts.availability_table import render_availability
from sundog.cli.parts.cause_codes import require_supported
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.group_patterns import is_pattern, match_groups
from sundog.control.client import Control, NoDaemon, Refused
from sundog.control.operation_table import UNSUPPORTED
from sundog.errors import ConfigProblem, SundogError
from sundog.incident import queries, render
from sundog.incident.downtime_totals import KEPT_DAYS, PERIOD_DAYS
from sundog.incident.history_files import DIRECTORY
from sundog.language.translation import translate
from sundog.messages import msg
from sundog.procedures import _zone_names
from sundog.support.fetch_journal_entries import report_skipped
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.availability import GroupAvailability
    from sundog.control.replies.history import IncidentGroup, IncidentReport, IncidentsReply

#: If the coordinator has not updated the history files within this time, they are read as they are.
_FETCH_S = 6.0
#: A zone's incidents are searched among this many of its group's.
_MAX_SEARCHED = 1000
COLUMNS = ("ID", "BEGAN", "LASTED", "WHAT", "CAUSE")
directory_option = click.option(
    "--directory",
    default=DIRECTORY,
    show_default=True,
    metavar="PATH",
    help="The directory with the files 'history' and 'chronicle', of this node or copied from another.",
)


@click.group(epilog=EXITS)
def command() -> None:
    """Show past failures and failovers, with cause and downtime.

    An incident is one failure together with its consequences, such as a lost node and the failover of its groups. Every
    node has the same incidents. Root can read them even while this node's coordinator is down.

    \b
    Examples:
      sundog incident list --json
      sundog incident show
    """


@command.command("list", epilog=EXITS)
@click.argument("name", required=False, metavar="[GROUP|ZONE]", shell_complete=completion.complete_groups_and_zones)
@click.option(
    "-n",
    "--lines",
    type=click.IntRange(1),
    default=20,
    show_default=True,
    help="Number of most recent incidents to show.",
)
@click.option("--planned", is_flag=True, help="Also list planned work: switchovers, drains and orderly shutdowns.")
@directory_option
@json_option
@pass_session
def list_incidents(session: Session, lines: int, planned: bool, directory: str, name: str | None = None) -> None:
    """List the most recent incidents, oldest first.

    GROUP or ZONE selects the incidents that have affected it.

    \b
    Examples:
      sundog incident list -n 5
      sundog incident list wiki
      sundog incident list --planned
      sundog incident list --json | jq '.incidents[] | select(.open) | .headline'
    """
    found = _zone_names.look_up(session, name) if name else None
    if found:
        answer = _load_zone_incidents(session, directory, lines, found, planned)
    else:
        answer = _load_incidents(session, directory, lines, planned=planned, group=name or "")
    if name and not found and not answer["incidents"] and directory == DIRECTORY:
        with suppress(NoDaemon), _zone_names.suggesting_zones(session, [name]):
            match_groups([name], session.control.status()["groups"])  # reports a mistyped name
    incidents = answer["incidents"]
    rows = [
        (
            incident["id"],
            formatting.format_clock_time(incident["began"]),
            incident["lasted"],
            _describe_with_downtime(incident["headline"], incident["groups"]),
            translate(incident["cause"]),
        )
        for incident in incidents
    ]
    session.print_result(formatting.table(COLUMNS, rows) if rows else msg("no incidents are recorded"), answer)


def _describe_with_downtime(headline: str, groups: Sequence[IncidentGroup]) -> str:
    known = [group["away_s"] for group in groups if group["away_s"]]
    if not known:
        return headline
    age = render.format_duration(max(known))
    downtime = (
        msg("downtime at least {age}", age=age)
        if any(group.get("at_least") for group in groups)
        else msg("downtime {age}", age=age)
    )
    return headline + "; " + downtime


@command.command("show", epilog=EXITS)
@click.argument("incident", required=False, shell_complete=completion.complete_zones)
@directory_option
@json_option
@pass_session
def show_incident(session: Session, incident: str, directory: str) -> None:
    """Show the details of INCIDENT, or of the latest incident.

    INCIDENT is an ID from 'sundog incident list'. A zone's name stands for its latest incident.

    \b
    Examples:
      sundog incident show
      sundog incident show 417 --json
    """
    try:
        answer = _load_incidents(session, directory, 1, incident or "")
    except (ConfigProblem, Refused):
        found = _zone_names.look_up(session, incident) if incident else None
        if found is None:
            raise
        answer = _load_zone_incidents(session, directory, 1, found)
    if not answer["incidents"]:
        raise ConfigProblem(msg("no incidents are recorded"), msg("see 'sundog log' for the journal"))
    details = answer["incidents"][0]
    session.print_result(
        translate(
            details["headline"] + "\n\n" + render.render_report(details, translate, formatting.translate_entry)
        ).rstrip(),
        {"ok": True, "incident": details, "skipped": answer["skipped"], "incomplete_since": answer["incomplete_since"]},
    )


@command.command("availability", epilog=EXITS)
@click.argument("groups", metavar="[GROUP|ZONE]...", nargs=-1, shell_complete=completion.complete_groups_and_zones)
@click.option("--days", type=click.IntRange(1, KEPT_DAYS), metavar="N", help="Show this many days instead of 30.")
@click.option("--period", metavar="YYYY[-MM]", help="Show this calendar year or month, in UTC.")
@json_option
@pass_session
def show_availability(
    session: Session, groups: tuple[str, ...], days: int | None = None, period: str | None = None
) -> None:
    """Show each group's downtime and failovers over 30 days.

    STANDBYS counts the other nodes that could take the group over now. The time during which a group is offline on
    request is not downtime. A group with several zones or other applications has a further line for each, named
    GROUP.APPLICATION. ZONE selects its group, without the lines of the other zones.

    \b
    Examples:
      sundog incident availability
      sundog incident availability web --json
      sundog incident availability --period 2026-03
    """
    calendar_period = None if period is None else calendar_periods.parse_period(period)
    if calendar_period:
        if days:
            raise ConfigProblem(msg("--days and --period cannot be combined"))
        days = KEPT_DAYS
    answer = session.control.ask(op="availability", **({"days": days} if days else {}))
    configured = {row["group"] for row in answer["groups"]}
    if removed := [name for name in groups if name not in configured and not is_pattern(name)]:
        answer = session.control.ask(op="availability", days=days or PERIOD_DAYS, removed=removed)
    rows = _select_rows(session, answer["groups"], groups) if groups else answer["groups"]
    report_skipped(answer["skipped"])
    if calendar_period and rows:
        parts = (calendar_periods.restrict_to_period(row, answer["until"], calendar_period) for row in rows)
        rows = [part for part in parts if part]
        for row in rows:
            if row["group"] in removed:
                row["percent"] = None  # it may have been removed within the period
        answer["until"] = min(answer["until"], calendar_period.ends_at)
        if not rows:
            raise ConfigProblem(
                msg("there are no figures for {period}", period=calendar_period.name),
                msg("'sundog incident availability --days {days}' shows since when they are kept", days=KEPT_DAYS),
            )
    session.print_result(
        render_availability(rows, is_utc=bool(period)) if rows else msg("no groups are configured"),
        {**answer, "groups": rows},
    )


def _select_rows(session: Session, rows: Sequence[GroupAvailability], names: Sequence[str]) -> list[GroupAvailability]:
    """Return the rows of the named groups and zones. Raises Failed if a name means nothing."""
    known = [row["group"] for row in rows]
    candidates = [name for name in names if name not in known and not is_pattern(name)]
    zones = {name: found.zone for name in candidates if (found := _zone_names.look_up(session, name))}
    with _zone_names.suggesting_zones(session, candidates):
        whole = match_groups([name for name in names if name not in zones], known, ())
    selected = []
    for row in rows:
        resources = [zone.resource for zone in zones.values() if zone.group == row["group"]]
        if row["group"] not in whole and "applications" in row:
            row["applications"] = {
                name: application for name, application in row["applications"].items() if name in resources
            }
        if row["group"] in whole or resources:
            selected.append(row)
    return selected


def _load_zone_incidents(
    session: Session, directory: str, lines: int, found: _zone_names.ZoneInStatus, planned: bool = False
) -> IncidentsReply:
    """Return the incidents of the zone's group, except those that have affected only its neighbours."""
    zone = found.zone
    foreign = found.list_foreign_parts()

    def has_affected_zone(incident: IncidentReport) -> bool:
        affected = [
            application["application"]
            for application in incident.get("applications", ())
            if application["group"] == zone.group
        ]
        if affected:
            return zone.resource in affected
        return incident["finding"] is None or incident["finding"]["name"] not in foreign

    answer = _load_incidents(session, directory, _MAX_SEARCHED, planned=planned, group=zone.group)
    answer["incidents"] = list(filter(has_affected_zone, answer["incidents"]))[-lines:]
    return answer


def _fetch_history(session: Session) -> Sequence[Mapping[str, Any]]:
    """Let the coordinator complete its history, if it can, and return the problems in its status.

    Raises Refused if the cluster keeps no history.
    """
    control = Control(session.path, _FETCH_S, message_ids=True)
    try:
        control.ask(op="history-fetch")
        return control.status().get("problems", [])
    except SundogError as error:
        if error.code == UNSUPPORTED:
            require_supported(session.control.status(), "incidents")
        return []


def _load_incidents(
    session: Session, directory: str, lines: int, wanted: str = "", planned: bool = False, group: str = ""
) -> IncidentsReply:
    """Return the incidents. The coordinator reads the files on behalf of a user who is not root."""
    if directory == DIRECTORY and os.geteuid() != 0:
        answer = session.control.ask(
            op="incidents", lines=lines, id=wanted, planned=planned, **({"group": group} if group else {})
        )
    else:
        problems = _fetch_history(session) if directory == DIRECTORY else []
        found = queries.incidents(directory, lines, wanted, group, planned=planned, problems=problems)
        answer = cast("IncidentsReply", found)
    report_skipped(answer.get("skipped", []))
    return {
        "ok": True,
        "incidents": answer["incidents"],
        "skipped": answer.get("skipped", []),
        "incomplete_since": answer.get("incomplete_since"),
    }
