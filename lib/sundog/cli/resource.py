"""`sundog resource`: lists resources, and restarts or suspends one while the rest of its group keeps running."""

from typing import Sequence

import click

from sundog.cli.group import wait_options
from sundog.cli.parts import completion, recovery_suspension, resource_table
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.group_patterns import match_groups
from sundog.control.operation_table import MAX_RESTART_WAIT_S
from sundog.messages import msg
from sundog.procedures import resource_restart


@click.group(epilog=EXITS)
def command() -> None:
    """List resources, restart one, or suspend its recovery.

    A resource starts, stops and moves with its group. For those operations, and to clear failures (cleanup), see
    'sundog group --help'.

    \b
    Examples:
      sundog resource list
      sundog resource restart shop.db
      sundog resource suspend shop.db --for 1h --reason "index rebuild"
      sundog resource resume shop.db --json
    """


@command.command("list", epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=completion.complete_groups)
@json_option
@pass_session
def list_resources(session: Session, groups: Sequence[str]) -> None:
    """List the resources with their states and health checks.

    GROUP is a name or a shell pattern. The default is all groups. The states come from the node that runs each group,
    and are unknown if that node does not respond.

    \b
    Examples:
      sundog resource list
      sundog resource list shop 'web*'
      sundog resource list --json | jq '.resources[] | select(.health == "bad")'
    """
    answer = resource_table.fetch_resources(
        session, match_groups(groups, session.control.status()["groups"]) if groups else ()
    )
    session.print_result(resource_table.format_table(answer), answer)


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=completion.complete_resources)
@wait_options
def restart(session: Session, resource: str, wait: bool, timeout: float) -> None:
    """Restart RESOURCE and its dependents on their current node.

    RESOURCE is a name, or GROUP.NAME. The rest of the group keeps running, and the restart does not count against
    recovery.restarts. If the restart fails, the group is recovered as after any other failure.

    The command is refused if the group is not online, or if a resource that would stop is suspended or in use.

    \b
    Examples:
      sundog resource restart shop.db
      sundog resource restart db --timeout 10m --json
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
    with resource_table.explain_older_coordinator(f"sundog group restart {group}"):
        text = resource_restart.carry_out(session, group, name, timeout, wait)
    session.print_result(text, {"ok": True, **session.facts})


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
@json_option
@pass_session
def resume(session: Session, resource: str) -> None:
    """End the maintenance of RESOURCE.

    If the resource is unhealthy, recovery starts immediately.

    \b
    Example:
      sundog resource resume shop.db
    """
    recovery_suspension.send_request(session, "resume", "resource", resource)
