"""`sundog resource`: lists resources, and operates one while the rest of its group keeps running."""

import contextlib
import os
import sys
from collections.abc import Sequence
from functools import partial

import click

from sundog._interfaces.resource_type import ResourceType, load_type
from sundog.cli.group import wait_options
from sundog.cli.parts import _stop_confirmation, completion, dialogue, maintenance, recovery_suspension, resource_table
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts._selection import Selection, select_names
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.control.client import Refused
from sundog.control.operation_table import MAX_RESTART_WAIT_S
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.procedures import _resource_switch, _zone_names, resource_restart
from sundog.procedures.group_wait import require_group


@click.group(epilog=EXITS)
def command() -> None:
    """List, stop, start, restart or suspend resources.

    A zone's name works in place of its resource's; 'sundog zone' is simpler. A resource moves with its group.
    For that, and to clear failures (cleanup), see 'sundog group --help'.

    \b
    Examples:
      sundog resource list
      sundog resource stop hosting.mail --reason "restoring from backup"
      sundog resource start hosting.mail
      sundog resource restart shop.db
      sundog resource suspend shop.db --for 1h --reason "index rebuild"
      sundog resource resume shop.db --json
    """


@command.command("list", epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP|ZONE]...", shell_complete=completion.complete_groups_and_zones)
@json_option
@pass_session
def list_resources(session: Session, groups: Sequence[str]) -> None:
    """List the resources with their states and health checks.

    GROUP is a name or a shell pattern. The default is all groups. ZONE selects the resources that the zone needs. The
    states come from the node that runs each group, and are unknown if that node does not respond.

    \b
    Examples:
      sundog resource list
      sundog resource list shop 'web*'
      sundog resource list --json | jq '.resources[] | select(.health == "bad")'
    """
    selection = select_names(session, session.control.status(), groups) if groups else Selection()
    answer = resource_table.fetch_resources(session, selection.groups, selection.hidden)
    session.print_result(resource_table.format_table(answer), answer)


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=completion.complete_resources)
@click.option(
    "--reason",
    metavar="TEXT",
    callback=maintenance.parse_reason,
    help="The reason, which 'sundog status' shows until the start.",
)
@click.option("-n", "--dry-run", is_flag=True, help="Only show what would stop.")
@click.option("-y", "--yes", is_flag=True, help="Stop the dependents too without asking.")
@wait_options
def stop(session: Session, resource: str, reason: str, dry_run: bool, yes: bool, wait: bool, timeout: float) -> None:
    """Stop RESOURCE and its dependents, and keep them stopped.

    RESOURCE is a name, or GROUP.NAME. It stays stopped through moves, failovers and reboots, until 'sundog resource
    start'. The rest of the group keeps running, and counts as healthy. A pool or replica stops only with its group.

    \b
    Examples:
      sundog resource stop hosting.mail --reason "restoring from backup"
      sundog resource stop shop.db --dry-run
      sundog resource stop shop.db --yes --json
    """
    _switch(session, "stop", resource, dry_run, yes, wait, timeout, reason)


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=completion.complete_resources)
@click.option("-n", "--dry-run", is_flag=True, help="Only show what would start.")
@wait_options
def start(session: Session, resource: str, dry_run: bool, wait: bool, timeout: float) -> None:
    """Start RESOURCE, and the dependents that stopped with it.

    RESOURCE is a name, or GROUP.NAME. If the start fails, the group is recovered as after any other failure.

    \b
    Examples:
      sundog resource start hosting.mail
      sundog resource start shop.db --no-wait --json
    """
    _switch(session, "start", resource, dry_run, True, wait, timeout)


def _switch(
    session: Session,
    request: str,
    resource: str,
    dry_run: bool,
    yes: bool,
    wait: bool,
    timeout: float,
    reason: str = "",
) -> None:
    group, name = recovery_suspension.resolve_active_name(session, "resource", resource)
    plan = _resource_switch.prepare(session, request, group, name)
    label = _zone_names.describe_resource(require_group(session.control.status(), group), group, name)
    text = join("\n", _resource_switch.describe_plan(plan, request, group, name, label))
    session.record_change(False)
    if not dry_run:
        if not yes and _resource_switch.list_dependents(plan, name):
            _confirm(session, text)
        text = _resource_switch.carry_out(session, request, group, name, timeout, wait, reason)
    session.print_result(text, {"ok": True, **session.facts})


def _confirm(session: Session, plan: str) -> None:
    """Show the plan. Raises Failed unless the operator agrees."""
    session.warn(plan)
    if session.json or not sys.stdin.isatty():
        raise Failed(msg("nothing was stopped, because other resources would stop too"), msg("add --yes to confirm"))
    if not dialogue.confirm(msg("Stop them all?"), err=True):
        raise Failed(msg("nothing was changed"))


@command.command("confirm-stop", epilog=EXITS)
@click.argument("resource", shell_complete=completion.complete_resources)
@click.option(
    "--node",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="Confirm the stop that this node owes.",
)
@click.option("-y", "--yes", is_flag=True, help="Do not ask for confirmation.")
@json_option
@pass_session
def confirm_stop(session: Session, resource: str, node: str | None, yes: bool) -> None:
    """Confirm the unproven stop of RESOURCE.

    RESOURCE is a name, or GROUP.NAME. Its own stop has failed, and Sundog cannot see what its start has set up. First
    check on the group's owner that its mounts, addresses and services are gone. The group may then start elsewhere.

    The command is refused while Sundog sees the resource active.

    While the resource is retried, each start may set up again what you have removed. The command then suspends it for
    an hour, and asks you to check again.

    For the problem stop-owed, check the node that owes the stop instead, and name it with --node.

    \b
    Examples:
      sundog resource confirm-stop shop.app
      sundog resource confirm-stop shop.job --node n1
      sundog resource confirm-stop shop.app --yes --json
    """
    group, _, name = resource.partition(".")
    if not name:
        group, name = recovery_suspension.resolve_active_name(session, "resource", resource)
    node = node or _stop_confirmation.find_owing_node(session, f"{group}.{name}")
    if not node and "." in resource:  # only a resource whose stop is owed may have been removed
        group, name = recovery_suspension.resolve_active_name(session, "resource", resource)
    if node:
        text = _stop_confirmation.confirm_owed_stop(session, group, name, node, yes)
    else:
        text = _stop_confirmation.confirm_stop(session, group, name, yes)
    session.print_result(text, {"ok": True, **session.facts})


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=completion.complete_resources)
@click.option("--update", is_flag=True, help="Download a zone's updates, and install them during the restart.")
@outage_option
@wait_options
def restart(session: Session, resource: str, wait: bool, timeout: float, update: bool = False) -> None:
    """Restart RESOURCE and its dependents on their current node.

    RESOURCE is a name, or GROUP.NAME. The rest of the group keeps running, and the restart does not count against
    recovery.restarts. If the restart fails, the group is recovered as after any other failure.

    The command is refused if the group is not online, or if a resource that would stop is suspended or in use.

    Run --update as root on the zone's node. The zone is not restarted if it has no updates.

    \b
    Examples:
      sundog resource restart shop.db
      sundog resource restart db --timeout 10m --json
      sundog resource restart shop.zone --update
    """
    if timeout > MAX_RESTART_WAIT_S:
        raise click.BadParameter(
            msg(
                "at most {hours}h; for a longer restart use --no-wait and 'sundog status --watch'",
                hours=MAX_RESTART_WAIT_S // 3600,
            ),
            param_hint="'--timeout'",
        )
    group, name = recovery_suspension.resolve_active_name(session, "resource", resource)
    if update:
        text = _restart_with_update(session, group, name, timeout, wait)
    else:
        text = resource_restart.carry_out(session, group, name, timeout, wait)
    session.print_result(text, {"ok": True, **session.facts})


def _restart_with_update(session: Session, group: str, name: str, timeout: float, wait: bool) -> str:
    from sundog.cli.local import config_file
    from sundog.resource.parts._zone.zone_update import UPDATE_TIMEOUT_S
    from sundog.solaris.host import Host

    label = f"{group}.{name}"
    if not wait or os.geteuid() != 0:
        raise click.UsageError(msg("--update needs root, and cannot be combined with --no-wait"))
    config = config_file.load_active(session).groups[group].find_resource(name)
    if config is None or not load_type(config.type).defines(ResourceType.prepare_update):
        raise click.UsageError(msg("--update applies only to a zone"))
    session.step(msg("downloading the updates of {resource}", resource=label))
    if not load_type(config.type).prepare_update(Host(), config.params):
        session.record_change(False)
        return msg("{resource} has no updates that its host can install", resource=label)
    finish = partial(load_type(config.type).finish_update, Host(), config.params)
    try:
        text = resource_restart.carry_out(session, group, name, timeout + UPDATE_TIMEOUT_S)
    except Refused:
        with contextlib.suppress(SundogError):
            finish()
        raise
    finish()
    return msg("{text}; its packages are updated", text=text)


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=completion.complete_resources)
@recovery_suspension.suspension_options
def suspend(session: Session, resource: str, reason: str, for_s: int) -> None:
    """Put RESOURCE into maintenance for a limited time.

    RESOURCE is a name, or GROUP.NAME. Its health check keeps running, but a failure causes no restart and no failover.
    The group still fails over if its node fails.

    \b
    Example:
      sundog resource suspend shop.db --for 1h --reason "index rebuild"
    """
    recovery_suspension.send_request(session, "suspend", "resource", resource, reason=reason, for_s=for_s)


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=completion.complete_resources)
@maintenance.resume_options
def resume(session: Session, resource: str, ends_all: bool = False, reason: str = "") -> None:
    """End the maintenance of RESOURCE.

    If the resource is unhealthy, recovery starts immediately.

    \b
    Example:
      sundog resource resume shop.db
    """
    recovery_suspension.send_request(
        session, "resume", "resource", resource, **maintenance.select_suspensions(ends_all, reason)
    )
