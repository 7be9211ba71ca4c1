"""`sundog zone`: lists, operates, adds and removes zones by the names that zoneadm shows."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import click

from sundog.cli.group import wait_options
from sundog.cli.parts import _zone_list, completion, maintenance, risk_options
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.cli.parts.comment_option import comment_option
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.procedures import _zone_names

_zone_argument = click.argument("zone", shell_complete=completion.complete_zones)
_yes_option = click.option("-y", "--yes", is_flag=True, help="Do not ask for confirmation.")


@click.group(epilog=EXITS)
def command() -> None:
    """Protect, list, stop, start or restart zones.

    ZONE is the name that 'zoneadm list' shows. The commands work on any node. A zone moves with the other zones of its
    pool, through 'sundog group move'. To delegate a zone, run 'sundog allow USER ZONE'.

    \b
    Examples:
      sundog zone add --pool tank
      sundog zone list --json
      sundog zone stop wiki --reason "restoring from backup"
      sundog zone start wiki
    """


@command.command("list", epilog=EXITS)
@click.argument("zones", nargs=-1, metavar="[ZONE]...", shell_complete=completion.complete_zones)
@json_option
@pass_session
def list_zones(session: Session, zones: Sequence[str]) -> None:
    """List the protected zones with their states and nodes.

    ZONE is a name or a shell pattern. The default is all zones that you may see. AVAILABILITY covers the last 30 days.

    \b
    Examples:
      sundog zone list
      sundog zone list 'www*'
      sundog zone list --json | jq -r '.zones[] | select(.state != "online") | .zone'
    """
    status = session.control.status()
    known = _zone_names.list_zones(status)
    rows = _zone_list.fetch_rows(session, status, _zone_names.match_zones(zones, known) if zones else known)
    text = msg("there is no protected zone that you may see; to protect one, run 'sundog zone add'")
    if rows and not session.json:
        text = _zone_list.format_table(rows)
    session.print_result(text, {"ok": True, "zones": rows})


@command.command(epilog=EXITS)
@_zone_argument
@click.option(
    "--reason",
    metavar="TEXT",
    callback=maintenance.parse_reason,
    help="The reason, which 'sundog zone list' shows until the start.",
)
@click.option("-n", "--dry-run", is_flag=True, help="Only show what would stop.")
@click.option("-y", "--yes", is_flag=True, help="Stop what depends on the zone too, without asking.")
@wait_options
def stop(session: Session, zone: str, **options: Any) -> None:
    """Shut ZONE down, and keep it off.

    The zone stays off through moves, failovers and reboots, until 'sundog zone start'. The other zones keep running.

    \b
    Examples:
      sundog zone stop wiki --reason "restoring from backup"
      sundog zone stop wiki --dry-run
    """
    _run_for_resource(session, "stop", zone, options)


@command.command(epilog=EXITS)
@_zone_argument
@click.option("-n", "--dry-run", is_flag=True, help="Only show what would start.")
@wait_options
def start(session: Session, zone: str, **options: Any) -> None:
    """Boot ZONE after 'sundog zone stop'.

    To boot a failed zone before Sundog's next retry, use 'sundog zone restart'.

    \b
    Example:
      sundog zone start wiki
    """
    _run_for_resource(session, "start", zone, options)


@command.command(epilog=EXITS)
@_zone_argument
@click.option("--update", is_flag=True, help="Download the zone's updates, and install them during the restart.")
@outage_option
@wait_options
def restart(session: Session, zone: str, **options: Any) -> None:
    """Shut ZONE down, and boot it again on the same node.

    The other zones keep running. Run --update as root on the zone's node; a zone without updates is not restarted.

    \b
    Examples:
      sundog zone restart wiki
      sundog zone restart wiki --update
    """
    _run_for_resource(session, "restart", zone, options)


def _run_for_resource(session: Session, verb: str, name: str, options: dict[str, Any]) -> None:
    """Run `sundog resource VERB` for the zone's resource."""
    from sundog.cli import resource  # imported late: the list must start quickly

    status = session.control.status()
    zone = _zone_names.require_zone(name, _zone_names.list_zones(status))
    session.facts["zone"] = zone.name
    if verb == "restart" and zone.resource in status["groups"][zone.group].get("stopped_resources", {}):
        remedy = msg("to boot it, run 'sundog zone start {zone}'", zone=zone.name)
        raise Failed(msg("zone {zone} is off on request", zone=zone.name), remedy, code=NotPermitted.code)
    click.get_current_context().invoke(resource.command.commands[verb], resource=zone.label, **options)


@command.command(epilog=EXITS)
@click.argument("zones", nargs=-1, metavar="[ZONE]...", shell_complete=completion.complete_addable_zones)
@click.option("--pool", "pools", multiple=True, metavar="POOL", help="All running zones of a pool; may be repeated.")
@click.option(
    "--standby",
    "standbys",
    multiple=True,
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="A standby; may be repeated. Default for a new group: all other nodes that may see the pools.",
)
@click.option(
    "--from",
    "source",
    default="",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="The node that has the change with zonecfg. Default: the zone's node.",
)
@click.option("--discard", is_flag=True, help="Drop the change with zonecfg instead of adopting it.")
@click.option("-n", "--dry-run", is_flag=True, help="Only show the change and the readiness of the standbys.")
@risk_options.unfenced_vms_option
@risk_options.lost_half_option
@_yes_option
@comment_option
@json_option
@pass_session
def add(
    session: Session,
    zones: Sequence[str],
    pools: Sequence[str],
    standbys: Sequence[str],
    source: str,
    discard: bool,
    dry_run: bool,
    yes: bool,
    comment: str,
    unfenced_vms: str | None,
    lost_half: str | None,
) -> None:
    """Protect running zones, or adopt changes made with zonecfg.

    A zone joins the group that has its pool. If there is none, the command makes a group with the name of the pool.
    Zones that you name together share a group. No zone is stopped. The command shows the change and asks; a script must
    pass --yes. You need the right 'configure'.

    For a mirrored pool, or on virtual machines without fence devices, the command also asks whether a failover may take
    the risk. --yes does not answer that: without --lost-half or --unfenced-vms, the cluster waits, and is degraded.

    After you have changed a protected zone with zonecfg or zadm, name it again. All nodes then get the change.

    --standby lets a further node run the zones and their neighbours. Without ZONE and --pool, it applies to all
    protected zones.

    \b
    Examples:
      sundog zone add wiki
      sundog zone add --pool tank --dry-run
      sundog zone add wiki --from n2 --discard
      sundog zone add --standby n3
    """
    if not (zones or pools or standbys):
        raise click.UsageError(msg("name a ZONE, its pool with --pool, or a further node with --standby"))
    if (source or discard) and (pools or standbys):
        raise click.UsageError(msg("--from and --discard cannot be used with --pool or --standby"))
    from sundog.cli.local import _standby_addition, zone_protection  # imported late: the wizard is slow to import

    session.record_change(False)
    if zones or pools:
        first = zones[0] if zones else ""
        request = zone_protection.ZoneRequest(
            "",
            first,
            standbys,
            zones[1:],
            pools,
            source,
            discard,
            finds_group=True,
            choices={"unfenced_vms": unfenced_vms or "", "lost_half": lost_half or ""},
        )
        zone_protection.protect_zone(session, request, dry_run, yes, comment)
        return
    groups = list(dict.fromkeys(zone.group for zone in _zone_names.list_zones(session.control.status())))
    if not groups:
        raise Failed(msg("no zone is protected yet"), msg("name a ZONE, or its pool with --pool"))
    _standby_addition.add_only_standbys(session, groups, standbys, dry_run, yes, comment)


@command.command(epilog=EXITS)
@click.argument("zones", nargs=-1, required=True, metavar="ZONE...", shell_complete=completion.complete_zones)
@click.option("--keep-running", is_flag=True, help="Do not stop the zones, and give them back to their host.")
@click.option("-n", "--dry-run", is_flag=True, help="Only show what would be removed.")
@_yes_option
@comment_option
@json_option
@pass_session
def remove(session: Session, zones: Sequence[str], keep_running: bool, dry_run: bool, yes: bool, comment: str) -> None:
    """Shut zones down, and remove them from the cluster.

    The other zones keep running, and the standbys forget the removed ones. No data is deleted; the command prints how
    to do that. A zone that another zone needs can be removed only together with that one.

    A pool leaves with its last zone, but stays imported, and its host imports it at boot from then on.

    The command asks before it changes anything. A script must pass --yes. You need the right 'configure'.

    \b
    Examples:
      sundog zone remove wiki --dry-run
      sundog zone remove wiki
    """
    from sundog.cli.local import _group_removal  # imported late: the configuration's parser is slow to import

    session.record_change(False)
    known = _zone_names.list_zones(session.control.status())
    named = [_zone_names.require_zone(name, known) for name in zones]
    groups = list(dict.fromkeys(zone.group for zone in named))
    if len(groups) > 1:
        raise Failed(
            msg("these zones are in several groups: {groups}", groups=", ".join(groups)),
            msg("remove the zones of one group at a time"),
        )
    removal = _group_removal.Removal(groups[0], list(dict.fromkeys(zone.name for zone in named)), keep_running)
    _group_removal.remove_group(session, removal, dry_run, yes, comment)
