"""`sundog node`: lists, adds, removes, replaces, drains and resumes nodes."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import click

from sundog.cli.group import wait_options
from sundog.cli.parts import _waiting, completion, maintenance
from sundog.cli.parts import dry_run as dry_run_module
from sundog.cli.parts._option_conflicts import refuse_beside, refuse_without
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.comment_option import comment_option
from sundog.cli.parts.site_options import home_site_option, site_option, votes_option
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import START_COMMAND, STOP_COMMAND
from sundog.messages import join, msg
from sundog.procedures.session import continues_after_interrupt
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word
from sundog.text import format_bytes

if TYPE_CHECKING:
    from sundog.control.replies.configuration import NodeReplaceReply
    from sundog.control.replies.nodes import NodeUsage

_REPLACE_TIMEOUT_S = 60.0


@click.group(epilog=EXITS)
def command() -> None:
    """List, add, remove or replace nodes; drain one for maintenance.

    'drain' and 'resume' correspond to Pacemaker's standby and unstandby.

    \b
    Examples:
      sundog node list --json
      sundog node drain n1 --reason patching
      sundog node add n3 --address 10.0.0.3 --address 192.168.7.3
      sundog node remove n3
      sundog node replace n2
    """


@command.command("list", epilog=EXITS)
@click.option("--usage", is_flag=True, help="Show each node's load, available memory and free disk space.")
@json_option
@pass_session
def list_nodes(session: Session, usage: bool = False) -> None:
    """List the nodes with their states, links and groups.

    The leader is marked with '*'.

    \b
    Examples:
      sundog node list
      sundog node list --usage
      sundog node list --json | jq -r 'to_entries[] | select(.value.state != "up") | .key'
    """
    status = session.control.status()
    rows = formatting.node_rows(status)
    if not usage:
        session.print_result(formatting.table(formatting.NODE_COLUMNS, rows), status["nodes"])
        return
    measured = session.control.ask(op="node-usage")["usage"]
    rows = [(*row[:2], *_format_usage(measured.get(name))) for name, row in zip(status["nodes"], rows)]
    session.print_result(
        formatting.table(("NODE", "STATE", "CPUS", "LOAD", "FREE MEMORY", "FREE ON /"), rows),
        {name: {**node, "usage": measured.get(name)} for name, node in status["nodes"].items()},
    )


def _format_usage(usage: NodeUsage | None) -> tuple[str, ...]:
    if usage is None:
        return ("-",) * 4
    return (
        str(usage["cpus"]),
        " ".join(f"{average:.2f}" for average in usage["load"]),
        _format_share(usage["memory_available_bytes"], usage["memory_bytes"]),
        _format_share(usage["disk_available_bytes"], usage["disk_bytes"]),
    )


def _format_share(part: int | None, whole: int | None) -> str:
    if part is None or whole is None:
        return "-"
    return msg("{part} of {whole}", part=format_bytes(part), whole=format_bytes(whole))


@command.command(epilog=EXITS)
@click.argument("name")
@click.option(
    "--address",
    "addresses",
    metavar="ADDRESS",
    multiple=True,
    required=True,
    help="An address of the host on a cluster network. Repeat it for each network.",
)
@site_option
@home_site_option
@votes_option
@click.option(
    "--link", default="", metavar="LINK", help="The link that gets the new subnet of an --address ADDRESS/PREFIX."
)
@comment_option
@json_option
@pass_session
def add(
    session: Session,
    name: str,
    addresses: tuple[str, ...],
    site: str,
    home_site: str,
    votes: int | None,
    link: str,
    comment: str,
) -> None:
    """Add the host NAME to the cluster, while groups keep running.

    The command adds the node to the active configuration, preserving comments, and applies it. You must then copy the
    cluster key and configuration to the host. 'sundog invite' does all of this in one step.

    \b
    Examples:
      sundog node add n3 --address 10.0.0.3 --address 192.168.7.3
      sundog node add n4 --address 172.16.1.4/24 --site west --link lan1
    """
    from sundog.cli.apply import apply_configuration
    from sundog.cli.local.config_file import load_active, new_warnings, parse_with_nodes
    from sundog.cli.parts._new_nodes import advise_on_new_nodes
    from sundog.config.install import DIRECTORY
    from sundog.config.membership_edits import CannotEdit
    from sundog.config.new_node import NewNode, resolve_prefixes, with_new_node
    from sundog.resource._callers.platform_limits import require_cluster_mode

    if not any("/" in address for address in addresses):
        refuse_without("--address ADDRESS/PREFIX", "link")
    require_cluster_mode()
    base = session.control.status()["config_version"]
    old = load_active(session)
    if name in old.nodes:
        raise CannotEdit(msg("{name} is already a node of the cluster", name=name), "sundog node list")
    node = resolve_prefixes(old, NewNode(name, addresses, site, votes, home_site, link=link))
    new = parse_with_nodes(old, with_new_node(old, node), {*old.nodes, name})
    text, version = apply_configuration(session, new, comment, base)
    session.record_change()
    warnings = new_warnings(old, new)
    report = join("\n", (text, *warnings))
    session.print_result(
        report
        + "\n"
        + msg(
            "next: copy {directory} and the key {key_file} from this node to {name}, and run '{command}' there",
            directory=DIRECTORY,
            key_file=new.key_file,
            name=name,
            command=START_COMMAND,
        )
        + join("", ("\n" + advice for advice in advise_on_new_nodes(new, [name]))),
        {"ok": True, "text": text, "version": version, "warnings": warnings},
    )


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=completion.complete_nodes)
@comment_option
@json_option
@pass_session
def remove(session: Session, name: str, comment: str) -> None:
    """Remove the node NAME from the cluster.

    First the node's groups switch over to other nodes, and its vote is removed. Then the node is deleted from the
    active configuration, preserving comments. The coordinator finishes the removal even if you press Ctrl-C.

    The command is refused, and the node keeps its vote, if a group cannot move or is waiting for the node to be fenced.

    \b
    Example:
      sundog node remove n3
    """
    from sundog.cli.apply import apply_configuration
    from sundog.cli.local.config_file import load_active, new_warnings, parse_with_nodes
    from sundog.config.membership_edits import without_node
    from sundog.resource._callers.platform_limits import require_cluster_mode

    require_cluster_mode()
    base = session.control.status()["config_version"]
    old = load_active(session)
    new = parse_with_nodes(old, without_node(old.source, name), {*old.nodes} - {name})
    text, version = apply_configuration(session, new, comment, base)
    session.record_change()
    warnings = new_warnings(old, new)
    report = join("\n", (text, *warnings))
    session.print_result(
        report
        + "\n"
        + msg(
            "next: on {name}, run '{command}'; if it is powered off, do so after it boots",
            name=name,
            command=STOP_COMMAND,
        ),
        {"ok": True, "text": text, "version": version, "warnings": warnings},
    )


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=completion.complete_nodes)
@click.option("--port", type=click.IntRange(1, 65535), help="The TCP port to listen on, as for 'sundog invite'.")
@click.option(
    "--invite/--no-invite",
    "invites",
    default=True,
    show_default=True,
    help="Show a code, and wait for 'sundog join'. With --no-invite, copy /etc/sundog to the host yourself.",
)
@click.option("-n", "--dry-run", is_flag=True, help="Only check whether the node can be replaced.")
@comment_option
@json_option
@pass_session
def replace(session: Session, name: str, port: int | None, invites: bool, dry_run: bool, comment: str) -> None:
    """Replace the node NAME with a reinstalled or new host.

    The host must have the node's name and addresses; its hostid may differ. The command shows a code, and waits up to
    ten minutes for 'sundog join' on the host. The host then receives the cluster key, the configuration and its files.

    The node keeps its fence devices and its place in groups. Its old vote is revoked, and it gets a new one when its
    coordinator starts. The command is refused while the node is up, or while a group is waiting for it to be fenced.

    With --json, a first object contains the code, and a second one the result.

    \b
    Examples:
      sundog node replace n2 --comment "new system disk"
      sundog node replace n2 --no-invite
    """
    from sundog.resource._callers.platform_limits import require_cluster_mode

    if not invites:
        refuse_beside("--no-invite", "port")
    require_cluster_mode()

    def ask(check: bool) -> NodeReplaceReply:
        return session.ask(
            _REPLACE_TIMEOUT_S, op="node-replace", node=name, dry_run=check, by=current_user_label(), comment=comment
        )

    session.record_change(False)
    answer = ask(check=dry_run or invites)
    if dry_run:
        session.print_result(answer["text"], {**answer, "node": name})
        return
    if invites:
        version = invite_replacement(session, name, port, lambda: int(ask(check=False)["version"]))
        next_step = msg("on {name}, run '{command}'", name=name, command=START_COMMAND)
    else:
        version = answer["version"]
        next_step = msg(
            "copy /etc/sundog and the cluster key from this node to {name}, and run '{command}' there",
            name=name,
            command=START_COMMAND,
        )
    session.record_change()
    text = msg("node {name} is replaced, by configuration {version}", name=name, version=version)
    session.print_result(
        text + "\n" + msg("next: {text}", text=next_step),
        {"ok": True, "node": name, "text": text, "version": version},
    )


def invite_replacement(session: Session, name: str, port: int | None, revoke: Callable[[], int]) -> int | None:
    """Wait until the host has joined. Return the configuration version of the replacement."""
    from sundog.cli import invite
    from sundog.joining.json_connection import PORT
    from sundog.joining.node_replacement import ReplacingCluster
    from sundog.solaris.host import Host

    home = ReplacingCluster(session.control, invite.PLACES, Host(), name, revoke)
    try:
        invite.accept_joiners(session, home, home.cluster(), port or PORT, 1, f"sundog node replace {name}")
    finally:
        session.record_change(home.version is not None)
    return home.version


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=completion.complete_nodes)
@click.option(
    "--reason",
    metavar="TEXT",
    callback=maintenance.parse_reason,
    help="The reason, which 'sundog status' shows until the drain ends. Required, except with --dry-run.",
)
@click.option(
    "--for",
    "for_s",
    default="",
    metavar="DURATION",
    callback=maintenance.parse_duration_option,
    help="End the drain automatically after this time. Default: at 'sundog node resume'.",
)
@click.option("-n", "--dry-run", is_flag=True, help="Only show where each group would go, and which groups would stay.")
@outage_option
@wait_options
def drain(session: Session, name: str, reason: str, for_s: int, dry_run: bool, wait: bool, timeout: float) -> None:
    """Switch all groups away from the node NAME, for maintenance.

    The node runs no groups until 'sundog node resume', even after a reboot. Pacemaker calls this standby.

    The groups switch over one at a time. The group with the most resources moves last. A group stays on the node if it
    is in use, or if no other node can run it. The command reports such groups. It changes nothing if a move would
    cost an application that serves now, and names the repair.

    At the end, the command says whether the node is safe to switch off. It is not if quorum needs its vote, or if no
    other node has the newest data of a replica. Repeat the command to check again.

    \b
    Examples:
      sundog node drain n1 --dry-run
      sundog node drain n1 --reason patching
      sundog node drain n1 --reason patching --for 4h --no-wait
    """
    if dry_run:
        session.record_change(False)
        dry_run_module.show_drain(session, name)
        return
    if not reason:
        raise click.UsageError(msg("Missing option '--reason'."))
    with continues_after_interrupt(msg("the drain of {name}", name=name)):
        maintenance.drain(session, name, reason, for_s, timeout if wait else None)


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=completion.complete_nodes)
@json_option
@pass_session
def resume(session: Session, name: str) -> None:
    """End the drain of the node NAME, so that it can run groups.

    Groups that prefer this node and have 'failback: automatic' move back to it.

    \b
    Example:
      sundog node resume n1
    """
    maintenance.run_request(session, "resume", node=name)


@command.command("wait", epilog=EXITS)
@click.argument("name", shell_complete=completion.complete_nodes)
@_waiting.timeout_option
@json_option
@pass_session
def wait_for_node(session: Session, name: str, timeout: float) -> None:
    """Wait until the node NAME is up, in a cluster with quorum.

    The command also waits for the coordinator of this host. A drained node counts as up.

    \b
    Example:
      sundog node wait n1 --timeout 20m && sundog node resume n1
    """
    _waiting.wait_for_status(session, timeout, lambda status: _waiting.find_missing_node(status, name))
    session.print_result(msg("{node} is {state}", node=name, state=word("up")), {"ok": True, "node": name})


@command.command("separate-var", epilog=EXITS)
@click.option("-n", "--dry-run", is_flag=True, help="Only show whether this host needs the file system.")
@json_option
@pass_session
def separate_var(session: Session, dry_run: bool) -> None:
    """Give /var/sundog of this host its own file system.

    Otherwise each new boot environment gets a copy of the node's votes, which is outdated when the host boots it. The
    command creates the dataset 'sundog' in the root pool, copies the files, and adds a line to /etc/vfstab. It restarts
    a running coordinator, and the groups keep running. If the command is interrupted, repeat it.

    \b
    Example:
      sundog node separate-var
    """
    from sundog.cli.parts import _state_file_system as state
    from sundog.solaris.storage._state_file_system import VAR

    session.record_change(False)
    dataset = state.choose_dataset()
    if not dataset:
        text = msg("{directory} is not part of a boot environment", directory=VAR)
    elif dry_run:
        text = msg("{directory} would move to {dataset}", directory=VAR, dataset=dataset)
    else:
        state.create_file_system(session, dataset)
        text = state.describe_result(dataset)
    session.print_result(text, {"ok": True, "needed": bool(dataset), "dataset": dataset or None})
