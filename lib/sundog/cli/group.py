"""`sundog group`: adds, removes, lists, starts, stops, switches over and suspends groups, and clears their failures."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import click

from sundog.cli.parts import _waiting, completion, maintenance, risk_options, silent_site_option
from sundog.cli.parts._group_requests import report_all, run_for_patterns, run_request, start_with_loss
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts.command_context import EXITS, FAILED, Failed, Session, json_option, pass_session
from sundog.cli.parts.comment_option import comment_option
from sundog.cli.parts.completion import complete_group_zones, complete_unprotected_zones
from sundog.cli.parts.durations import parse_seconds
from sundog.cli.parts.group_patterns import is_pattern, match_groups
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Refused
from sundog.messages import msg
from sundog.procedures.group_outcome import GoalOutcome
from sundog.procedures.group_wait import require_group
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus


@click.group(epilog=EXITS)
def command() -> None:
    """Start, stop, switch over or suspend failover groups.

    To keep a group off a node (a ban in Pacemaker), remove the node from the group's 'nodes' list in cluster.yaml.

    \b
    Examples:
      sundog group list
      sundog group move web --node n2
      sundog group offline web --json
      sundog group clear web
    """


def wait_options(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options of commands that wait for their result: --wait, --timeout and --json."""
    for option in (
        click.option(
            "--timeout",
            default="5m",
            metavar="DURATION",
            callback=parse_seconds,
            show_default=True,
            help="How long to wait. Without this option, the resources' own timeouts are added to the default.",
        ),
        click.option(
            "--wait/--no-wait",
            default=True,
            show_default=True,
            help="Wait until the operation has succeeded or failed.",
        ),
    ):
        handler = option(handler)
    return json_option(pass_session(handler))


def group_arguments(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Add the GROUP arguments, which are names or patterns, and the option --dry-run."""
    handler = click.option(
        "-n",
        "--dry-run",
        is_flag=True,
        help="Only show the planned stops and starts, their past duration, and any blocking processes.",
    )(handler)
    return click.argument(
        "groups", nargs=-1, required=True, metavar="GROUP...", shell_complete=completion.complete_groups
    )(handler)


def force_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Add the option --force, and its older spelling --anyway, to a command that stops groups."""
    return click.option(
        "--force",
        "--anyway",
        "anyway",
        is_flag=True,
        help="Stop a group even if it is in use. If the stop then fails, its node may be reset.",
    )(handler)


@command.command(epilog=EXITS)
@click.argument("name")
@click.option(
    "--zone",
    multiple=True,
    metavar="ZONE",
    shell_complete=complete_unprotected_zones,
    help="A zone that runs on any node; may be repeated.",
)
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
    help="The node that has the change with zonecfg. Default: the group's owner.",
)
@click.option("--discard", is_flag=True, help="Drop the change with zonecfg instead of adopting it.")
@click.option("-n", "--dry-run", is_flag=True, help="Only show the group and the readiness of its standbys.")
@risk_options.unfenced_vms_option
@risk_options.lost_half_option
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@comment_option
@json_option
@pass_session
def add(
    session: Session,
    name: str,
    zone: Sequence[str],
    standbys: Sequence[str],
    dry_run: bool,
    yes: bool,
    comment: str,
    pools: Sequence[str] = (),
    source: str = "",
    discard: bool = False,
    unfenced_vms: str | None = None,
    lost_half: str | None = None,
) -> None:
    """Protect running zones, or give a group a further standby.

    The command finds the zones' pools and addresses, shows the group NAME and the readiness of its standbys, and asks
    before it applies the group. If NAME exists, the zones join it. A script must pass --yes. You need the right
    'configure'. No zone is stopped. 'sundog zone add' does the same, and finds the group itself.

    If NAME exists, --standby adds a node to it. That needs neither --zone nor --pool, and works for any group.

    Zones that share a group are marked as not critical, so that the failure of one does not move the others. A zone
    that is not running is neither added nor booted.

    After you have changed a protected zone with zonecfg or zadm, name it with --zone again. The command shows the
    change, and gives it to all nodes without a restart.

    The exit status is 1 if a zone cannot move, or if no standby is ready.

    \b
    Examples:
      sundog group add web --zone web1 --dry-run
      sundog group add web --zone web1 --zone wiki
      sundog group add hosting --pool tank
      sundog group add hosting --standby n3
      sundog group add web --zone web1 --from n2 --discard
    """
    zones = [zone] if isinstance(zone, str) else zone  # a program may pass one name
    if not (zones or pools or standbys):
        raise click.UsageError(msg("name the zones with --zone, or their pool with --pool"))
    if (source or discard) and (pools or standbys):
        raise click.UsageError(msg("--from and --discard go only with --zone"))
    from sundog.cli.local import _standby_addition, zone_protection  # imported late: the wizard is slow to import

    session.record_change(False)
    if not zones and not pools:
        session.facts["group"] = name
        _standby_addition.add_only_standbys(session, [name], standbys, dry_run, yes, comment)
        return
    request = zone_protection.ZoneRequest(
        name,
        zones[0] if zones else "",
        standbys,
        zones[1:],
        pools,
        source,
        discard,
        choices={"unfenced_vms": unfenced_vms or "", "lost_half": lost_half or ""},
    )
    zone_protection.protect_zone(session, request, dry_run, yes, comment)


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=completion.complete_groups)
@click.option(
    "--zone",
    "zones",
    multiple=True,
    metavar="ZONE",
    shell_complete=complete_group_zones,
    help="Remove only this zone; may be repeated.",
)
@click.option("--keep-running", is_flag=True, help="Stop nothing, and give the zones and pools back to their host.")
@click.option("-n", "--dry-run", is_flag=True, help="Only show what would be removed.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@comment_option
@json_option
@pass_session
def remove(
    session: Session, name: str, zones: Sequence[str], keep_running: bool, dry_run: bool, yes: bool, comment: str
) -> None:
    """Remove a group, or some of its zones, from the cluster.

    The removed resources are stopped, unless you pass --keep-running. With that option, their host imports the pools
    and boots the zones by itself from then on, and the standbys forget the zones. The command lists whatever you must
    still do by hand. No data is deleted.

    A zone takes along its addresses, applications and monitors, and any pool that nothing else needs. That pool stays
    imported, and goes back to its host. If a zone keeps running while its pool stays in the group, the zone blocks a
    switchover, and no host boots it after a failover.

    The command asks before it changes anything. A script must pass --yes. You need the right 'configure'.

    \b
    Examples:
      sundog group remove web --keep-running --dry-run
      sundog group remove web --keep-running
      sundog group remove web --zone wiki
    """
    from sundog.cli.local import _group_removal  # imported late: the configuration's parser is slow to import

    session.record_change(False)
    _group_removal.remove_group(session, _group_removal.Removal(name, zones, keep_running), dry_run, yes, comment)


@command.command("list", epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=completion.complete_groups)
@json_option
@pass_session
def list_groups(session: Session, groups: Sequence[str]) -> None:
    """List the groups with their states and nodes.

    GROUP is a name or a shell pattern. The default is all groups.

    \b
    Examples:
      sundog group list
      sundog group list 'web*'
      sundog group list --json | jq -r 'to_entries[] | select(.value.state != "online") | .key'
    """
    status = session.control.status()
    known = status["groups"]
    shown = {name: known[name] for name in match_groups(groups, known)} if groups else known
    rows = formatting.group_rows({**status, "groups": shown})
    is_unread = formatting.is_only_remembered(status)
    without_rows = (
        msg("no groups are known: {waits}", waits=status["waits"]) if is_unread else msg("no groups are configured")
    )
    session.print_result(formatting.table(formatting.GROUP_COLUMNS, rows) if rows else without_rows, shown)


@command.command("wait", epilog=EXITS)
@click.argument("group", shell_complete=completion.complete_groups)
@click.option(
    "--node", default="", metavar="NODE", shell_complete=completion.complete_nodes, help="It must serve on this node."
)
@_waiting.timeout_option
@json_option
@pass_session
def wait_for_group(session: Session, group: str, node: str, timeout: float) -> None:
    """Wait until GROUP runs, and all its health checks pass.

    The command also waits for the coordinator of this host, and for quorum. It starts nothing.

    \b
    Examples:
      sundog group wait db --timeout 10m
      sundog group wait db --node n2
    """
    status = _waiting.wait_for_status(session, timeout, lambda now: _waiting.find_missing_service(now, group, node))
    owner = status["groups"][group]["owner"]
    session.print_result(
        msg("{group} serves on {node}", group=group, node=owner), {"ok": True, "group": group, "owner": owner}
    )


@command.command(
    "serves-here",
    epilog="""\b
Exit status: 0 the group serves on this host; 1 it does not, or that is unknown;
2 wrong usage; 3 the coordinator on this host does not answer.""",
)
@click.argument("group", shell_complete=completion.complete_groups)
@click.option("-q", "--quiet", is_flag=True, help="Print nothing, unless the group is on this host and does not serve.")
@click.option("--unless-suspended", is_flag=True, help="Also fail while the group, or a part of it, is in maintenance.")
@json_option
@pass_session
def serves_here(session: Session, group: str, quiet: bool, unless_suspended: bool) -> int:
    """Tell by the exit status whether GROUP serves on this host.

    The status is 0 only if this node owns the group, is a member of a cluster with quorum, and the group's critical
    resources run and pass their health checks. A resource with 'critical: false', such as one of several zones on a
    pool, does not count, nor does a monitor that only reports. Use it for a job that is in the crontab of every node.

    \b
    Example:
      sundog group serves-here -q db && zpool scrub dbpool
    """
    status = session.control.status()
    node = status["node"]
    owner = require_group(status, group)["owner"]
    missing = _waiting.find_missing_service(status, group, node, is_critical_enough=True)
    if unless_suspended:
        missing = missing or _waiting.describe_suspension(status, group)
    if session.json or not quiet or (missing and owner == node):
        session.print_result(
            missing or msg("{group} serves on {node}", group=group, node=node),
            {"ok": True, "group": group, "serves_here": not missing, "reason": missing},
        )
    return FAILED if missing else 0


@command.command(epilog=EXITS)
@group_arguments
@click.option(
    "--node",
    default="",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="Start the group on this node, instead of the node that the cluster would choose.",
)
@click.option(
    "--accept-loss",
    is_flag=True,
    help="Start one group on a stale mirror half or an outdated replica, or without a dead log. Newer data is lost.",
)
@click.option(
    "--despite-silent-site",
    is_flag=True,
    help="Start a group that waits for a silent site. If that site has taken it over, it then runs twice.",
)
@click.option(
    "--yes", is_flag=True, expose_value=False, help="Has no effect: --accept-loss is itself the confirmation."
)
@outage_option
@wait_options
def online(
    session: Session,
    groups: Sequence[str],
    dry_run: bool,
    node: str,
    accept_loss: bool,
    wait: bool,
    timeout: float,
    despite_silent_site: bool = False,
) -> None:
    """Bring each GROUP online.

    GROUP is a name or a shell pattern.

    If only an outdated (stale) half of a mirrored pool is available, the group does not start. --accept-loss starts it
    once on that half, and detaches the missing half. Add --dry-run to see the stale devices and their age first.
    The same applies if a half has vanished together with the owner, unless the pool has 'lost_half: accept'.

    A pool whose log device is missing does not start either. --accept-loss gives up the writes in that log.

    Likewise, a replicated group does not start on a standby that is further behind than its max_loss. --accept-loss
    starts it on the newest copy, or on that of --node. With --dry-run, it only states how much would be lost at most.
    If that group is online but unhealthy, it fails over. An owner whose pool is suspended is reset for that. If its
    dataset was rolled back after a stop, --accept-loss with --node chooses the data.

    \b
    Examples:
      sundog group online web --node n2
      sundog group online db 'web*'
      sundog group online db --accept-loss --dry-run
    """
    if accept_loss and (len(groups) > 1 or is_pattern(groups[0])):
        raise click.UsageError(msg("--accept-loss takes the name of one group"))
    if despite_silent_site:
        is_any_waiting = silent_site_option.end_waits(session, groups, "" if accept_loss else node, dry_run)
        if is_any_waiting and dry_run:
            return
    if accept_loss and start_with_loss(session, groups[0], node, dry_run, timeout if wait else None):
        return
    run_for_patterns(session, "online", groups, dry_run, node, timeout if wait else None)


@command.command(epilog=EXITS)
@group_arguments
@force_option
@wait_options
def offline(session: Session, groups: Sequence[str], dry_run: bool, wait: bool, timeout: float, anyway: bool) -> None:
    """Take each GROUP offline, and keep it offline.

    The group runs on no node until 'sundog group online'. A group that is in use, for example by a shell in its pool,
    stays online, and the command lists the blocking processes. Use --force to stop it regardless.

    \b
    Examples:
      sundog group offline web --timeout 10m
      sundog group offline web --force
      sundog group offline 'test-*' reports
    """
    run_for_patterns(session, "offline", groups, dry_run, "", timeout if wait else None, anyway)


@command.command(epilog=EXITS)
@group_arguments
@click.option(
    "--node",
    default="",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="The target node. Default: the next best node.",
)
@force_option
@outage_option
@wait_options
def move(
    session: Session, groups: Sequence[str], dry_run: bool, node: str, wait: bool, timeout: float, anyway: bool
) -> None:
    """Switch each GROUP over to another node.

    A switchover stops the group, verifies that it has stopped, and then starts it on the target node. A group that is
    in use, for example by a shell in its pool, stays where it is, and the command lists the blocking processes. Use
    --force to move it regardless.

    The command first checks both nodes. It refuses if an application that serves now would not start on the target,
    and names the repair. Either --accept-outage or --force overrides that.

    Unlike 'pcs resource ban', the command leaves no location constraint behind.

    \b
    Examples:
      sundog group move web --node n2
      sundog group move web --node n2 --force
      sundog group move db 'web*' --dry-run
    """
    run_for_patterns(session, "move", groups, dry_run, node, timeout if wait else None, anyway)


@command.command(epilog=EXITS)
@click.argument("groups", nargs=-1, required=True, metavar="GROUP...", shell_complete=completion.complete_groups)
@click.option(
    "--node",
    default="",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="Clear only the failures on this node.",
)
@json_option
@pass_session
def clear(session: Session, groups: Sequence[str], node: str) -> None:
    """Clear the failures (fail counts) of each GROUP.

    This is like 'pcs resource cleanup'. The group may then run again on the nodes where it failed. GROUP is a name or a
    shell pattern.

    Repair the cause first. A group that still fails may move again, and a stop that fails again may reset a host.

    \b
    Examples:
      sundog group clear web --node n1
      sundog group clear '*'
    """
    if node:
        require_node(session.control.status(), node)
    if len(groups) > 1 or is_pattern(groups[0]):
        clear_all(session, groups, node)
        return
    group = groups[0]
    before = session.control.status()["groups"].get(group) if session.json else None
    text = session.control.request("clear", group, node)
    session.record_change(before is not None and has_failures(before, node))
    session.print_result(
        text or msg("{group}: failures cleared", group=group), {"ok": True, "group": group, "text": text}
    )


def require_node(status: ClusterStatus, node: str) -> None:
    """Raise Failed unless `node` is a member, or is a removed node that a failure still names."""
    failed_on = {failure["node"] for group in status["groups"].values() for failure in group.get("failures") or ()}
    if node not in status["nodes"] and node not in failed_on:
        raise Failed(
            msg("there is no node {node}", node=node), msg("the nodes are {nodes}", nodes=", ".join(status["nodes"]))
        )


def clear_all(session: Session, patterns: Sequence[str], node: str) -> None:
    """Clear the failures of several groups.

    Nothing is cleared unless every pattern matches a group. A refusal for one group does not affect the others.
    """
    status = session.control.status()
    outcomes: dict[str, GoalOutcome] = {}
    for name in match_groups(patterns, status["groups"], status["nodes"]):
        try:
            outcomes[name] = GoalOutcome(True, session.control.request("clear", name, node))
        except Refused as refused:
            outcomes[name] = GoalOutcome(False, refused.what, refused.remedy, refused.code)
        session.record_change(outcomes[name].ok and has_failures(status["groups"][name], node))
    report_all(session, "clear", outcomes)


def has_failures(group: GroupStatus, node: str) -> bool:
    """Return whether there is anything to clear. A failed stop is retried whichever node is named."""
    if not node and "host_loss" in group:
        return True
    return group["state"] == "stop-failed" or any(
        node in ("", failure["node"]) for failure in group.get("failures") or ()
    )


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=completion.complete_groups)
@json_option
@pass_session
def accept(session: Session, group: str) -> None:
    """Accept replaced pools at the next start of GROUP.

    Sundog records the GUID of each pool at its first start, and refuses another pool with the same name. Run this
    command after you have replaced a pool on purpose. After 'sundog restore', it also accepts a pool with a missing
    device.

    \b
    Example:
      sundog group accept web
    """
    answer = session.control.ask(op="request", request="accept", group=group, node="", by=current_user_label())
    text = answer.get("text", "")
    session.record_change(answer.get("changed", True))
    session.print_result(
        text or msg("{group}: resource identities cleared", group=group), {"ok": True, "group": group, "text": text}
    )


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=completion.complete_groups)
@outage_option
@wait_options
def restart(session: Session, group: str, wait: bool, timeout: float) -> None:
    """Restart GROUP, on the same node if possible.

    Groups that are ordered after GROUP restart too. If GROUP would be unable to start again, for example because it is
    suspended, the command leaves it running.

    \b
    Example:
      sundog group restart web
    """
    run_request(session, "restart", group, "", timeout if wait else None)


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=completion.complete_groups)
@maintenance.suspend_options
def suspend(session: Session, group: str, reason: str, for_s: int, fail_over: bool) -> None:
    """Put GROUP into maintenance for a limited time.

    The group keeps running, but Sundog does not move, restart or start it. If its node fails, the group stays down
    until 'sundog group resume', unless you pass --fail-over.

    \b
    Example:
      sundog group suspend web --for 2h --reason "database upgrade"
    """
    maintenance.run_request(session, "suspend", group=group, reason=reason, for_s=for_s, fail_over=fail_over)


@command.command(epilog=EXITS)
@click.argument("group", shell_complete=completion.complete_groups)
@maintenance.resume_options
def resume(session: Session, group: str, ends_all: bool = False, reason: str = "") -> None:
    """End the maintenance of GROUP.

    This undoes 'sundog group suspend'. To end the maintenance of the whole cluster, use 'sundog resume'.

    \b
    Example:
      sundog group resume web
    """
    maintenance.run_request(session, "resume", group=group, **maintenance.select_suspensions(ends_all, reason))
