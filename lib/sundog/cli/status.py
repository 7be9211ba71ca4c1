"""`sundog status`: shows an overview of the cluster, once or at every change."""

from __future__ import annotations

import sys
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, cast

import click

from sundog.cli.parts import _zone_list, completion, dialogue, resource_table
from sundog.cli.parts._selection import Selection, select_names
from sundog.cli.parts.command_context import (
    EXITS,
    NO_DAEMON,
    Session,
    json_option,
    pass_session,
    until_interrupted,
)
from sundog.cli.parts.group_patterns import match_groups
from sundog.control.client import NoDaemon
from sundog.messages import msg
from sundog.procedures import _zone_names
from sundog.support import direct_peer_queries
from sundog.terminal import formatting
from sundog.terminal._resource_states import label_application
from sundog.terminal.status_overview import render_overview

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus

_APPLICATION_COLUMNS = ("APPLICATION", "STATE", "NODE", "SINCE", "AVAILABILITY", "WHY")
CLEAR = "\x1b[H\x1b[2J"


@click.command(epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP|ZONE]...", shell_complete=completion.complete_groups_and_zones)
@click.option("--watch", "-w", is_flag=True, help="Refresh the display at every change, until Ctrl-C.")
@click.option("--all", "every", is_flag=True, help="List every group, zone and problem, however many there are.")
@click.option(
    "--from",
    "node",
    default="",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="Show the status as that node sees it. Requires root.",
)
@click.option("--local", is_flag=True, help="Do not ask other nodes.")
@json_option
@pass_session
def command(session: Session, groups: Sequence[str], watch: bool, every: bool, node: str, local: bool) -> int:
    """Show the cluster's health, nodes, groups and zones.

    With GROUP, a name or a shell pattern, only the matching groups are shown. Their resources are listed too, except
    with --watch, --from, --local or --json. ZONE selects its group, without the other zones.

    A table lists the lag of each replicated group's standbys. The leader is marked with '*'. The group state 'off'
    means that an operator took the group offline.

    If this node's coordinator is down or outside the cluster, root sees the status from another node. The exit status
    is still 3 if the coordinator is down. --json and --watch use only this node.

    \b
    Examples:
      sundog status
      sundog status web
      sundog status wiki
      sundog status --watch
      sundog status --json | jq .groups.web.owner
    """
    if node:
        if watch or local:
            raise click.UsageError(msg("--from cannot be combined with --watch or --local"))
        whole = cast("ClusterStatus", direct_peer_queries.fetch_status(node))
        selection = select_names(session, whole, groups, is_local=False)
        session.print_result(_format_remote(whole, selection, every), filter_status(whole, selection.groups))
        return 0
    if not watch:
        return show_once(session, groups, every, local or session.json)
    before = CLEAR if sys.stdout.isatty() and not session.json else ""
    with until_interrupted():
        for whole in session.control.changes():
            selection = select_names(session, whole, groups)
            status = filter_status(whole, selection.groups)
            text = format_status(session, _hide_parts(status, selection.hidden), every)
            click.echo(before, nl=False)
            session.print_result(text + "\n", status)
    return 0


def filter_status(status: ClusterStatus, patterns: Sequence[str]) -> ClusterStatus:
    """Return the status with only the groups that match the patterns, or unchanged if there are none. Raises Failed.

    Each node gets the names of all its `groups`, so that a busy node does not appear empty.
    """
    if not patterns:
        return status
    groups = {name: status["groups"][name] for name in match_groups(patterns, status["groups"])}
    shown: ClusterStatus = {**status, "groups": groups, "nodes": {}}
    by_owner = formatting.groups_by_owner(status)
    for name, node in status["nodes"].items():
        shown["nodes"][name] = cast("formatting.ShownNode", {**node, "groups": by_owner.get(name, [])})
    wanted = {None, "", *groups}
    if "problems" in status:
        shown["problems"] = [entry for entry in status["problems"] if entry["group"] in wanted]
    if "layout_failures" in status:
        shown["layout_failures"] = [entry for entry in status["layout_failures"] if entry["group"] in wanted]
    return shown


def show_once(session: Session, groups: Sequence[str], every: bool, local: bool) -> int:
    try:
        status = session.fetch_status_to_print(brief=not groups and not session.json)
    except NoDaemon as error:
        if local or not show_from_peer(session, groups, str(error), every):
            raise
        return NO_DAEMON
    reason = msg("{node} is out of the cluster; 'sundog status --local' shows its own view", node=status["node"])
    if local or direct_peer_queries.is_in_cluster(status) or not show_from_peer(session, groups, reason, every):
        selection = select_names(session, status, groups)
        answer = filter_status(status, selection.groups)
        shown = _hide_parts(answer, selection.hidden)
        if groups and not local:
            text = _format_details(session, shown, selection, every)
        else:
            text = format_status(session, shown, every)
        session.print_result(text, answer)
    return 0


def _hide_parts(status: ClusterStatus, hidden: frozenset[str]) -> ClusterStatus:
    """Return the status without the zones, applications and problems of the parts with these GROUP.NAMEs."""
    if not hidden:
        return status
    shown: ClusterStatus = {**status, "groups": {}}
    for name, group in status["groups"].items():
        kept = {
            key: {part: value for part, value in group[key].items() if f"{name}.{part}" not in hidden}
            for key in ("zones", "applications", "stopped_resources")
            if key in group
        }
        shown["groups"][name] = cast("GroupStatus", {**group, **kept})
    if "problems" in status:
        shown["problems"] = [
            problem
            for problem in status["problems"]
            if hidden.isdisjoint((f"{problem['group']}.{problem.get('resource')}", problem["subject"]["name"]))
        ]
    return shown


def _format_details(session: Session, status: ClusterStatus, selection: Selection, every: bool) -> str:
    """Return the overview with the tables of the selection. These take the place of the overview's table of zones."""
    text = format_status(session, status, every, lists_zones=False)
    if selection.zones:
        text += "\n\n" + _zone_list.format_table(_zone_list.fetch_rows(session, status, selection.zones))
    if len(selection.groups) > len({zone.group for zone in selection.zones}) or not selection.hidden:
        text += format_application_section(status)
    return text + format_resource_section(session, selection.groups, selection.hidden)


def _format_remote(status: ClusterStatus, selection: Selection, every: bool) -> str:
    shown = _hide_parts(filter_status(status, selection.groups), selection.hidden)
    return render_overview(shown, formatting.terminal_size(), every, remote=True)


def format_application_section(status: ClusterStatus) -> str:
    """Return the table of applications, or "" if no group has several."""
    from sundog.cli.parts.availability_table import format_availability  # the plain status must start quickly

    rows = [
        (
            f"{name}.{application}",
            label_application(group, application),
            service["node"] or "-",
            formatting.format_clock_time(service["since"]),
            format_availability(service["availability"]) if service["availability"] else "-",
            service["reason"] or "-",
        )
        for name, group in status["groups"].items()
        for application, service in group.get("applications", {}).items()
    ]
    return "\n\n" + formatting.table(_APPLICATION_COLUMNS, rows) if rows else ""


def format_resource_section(session: Session, groups: Sequence[str], hidden: Collection[str] = ()) -> str:
    return "\n\n" + resource_table.format_table(resource_table.fetch_resources(session, groups, hidden))


def show_from_peer(session: Session, groups: Sequence[str], reason: str, every: bool) -> bool:
    """Print the status from a node that is in the cluster. Return False if no such node responds."""
    status = cast("ClusterStatus | None", direct_peer_queries.fetch_member_status(session.path))
    if status is not None:
        session.close()
        dialogue.echo("sundog: " + reason, err=True)
        session.print_result(
            _format_remote(status, select_names(session, status, groups, is_local=False), every), status
        )
    return status is not None


def format_status(session: Session, status: ClusterStatus, every: bool, lists_zones: bool = True) -> str:
    """Return the status as text, or "" with --json."""
    if session.json:
        return ""
    zones = {zone.label for zone in _zone_names.list_zones(status)} if lists_zones else set()
    return render_overview(status, formatting.terminal_size(), every, zones=zones)
