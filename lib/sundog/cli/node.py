"""`sundog node`: the hosts of the cluster."""

from typing import Any, Callable, Optional

import click

from sundog.cli.group import goes_on, waiting
from sundog.cli.parts import maintenance, names, previews
from sundog.cli.parts.comment import comment_option
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.control.asker import asker
from sundog.control.client import END, START
from sundog.terminal import show

_REPLACES_WITHIN_S = 60.0


@click.group(epilog=EXITS)
def command() -> None:
    """Show the nodes of the cluster, add, remove or replace one, or empty one for maintenance.

    \b
    Examples:
      sundog node list --json
      sundog node drain n1 --reason patching
      sundog node add n3 --address 10.0.0.3 --address 192.168.7.3
      sundog node remove n3
      sundog node replace n2
    """


@command.command("list", epilog=EXITS)
@json_option
@pass_session
def list_nodes(session: Session) -> None:
    """List the nodes: state, since when, links, groups. The leader has a '*'.

    \b
    Examples:
      sundog node list
      sundog node list --json | jq -r 'to_entries[] | select(.value.state != "up") | .key'
    """
    status = session.control.status()
    session.say(show.table(show.NODE_HEAD, show.node_rows(status)), status["nodes"])


@command.command(epilog=EXITS)
@click.argument("name")
@click.option(
    "--address",
    "addresses",
    metavar="ADDRESS",
    multiple=True,
    required=True,
    help="Of the host on one of the cluster's networks; once for each.",
)
@comment_option
@json_option
@pass_session
def add(session: Session, name: str, addresses: tuple[str, ...], comment: str) -> None:
    """Add the host NAME to the cluster while all groups run.

    Writes it into the configuration in force, keeping every comment, and applies that. 'sundog invite' does the same
    and carries key and configuration to the host, too.

    \b
    Example:
      sundog node add n3 --address 10.0.0.3 --address 192.168.7.3
    """
    from sundog.cli.apply import put_in_force
    from sundog.cli.here.configuration import brought, in_force, of_nodes
    from sundog.config.edit import CannotEdit, with_node
    from sundog.config.install import DIRECTORY

    base = session.control.status()["config_version"]
    old = in_force(session)
    if name in old.nodes:
        raise CannotEdit(f"{name} is a node of the cluster already", "sundog node list")
    quoted = ", ".join(f'"{one}"' if ":" in one else one for one in addresses)
    new = of_nodes(with_node(old.source, name, f"{{addresses: [{quoted}]}}"), {*old.nodes, name})
    text, version = put_in_force(session, new, comment, base)
    session.record_change()
    warnings = brought(old, new)
    told = "\n".join((text, *warnings))
    session.say(
        f"{told}\nleft to do: put {DIRECTORY} and the key {new.key_file} of this host on {name}, and there "
        f"'{START}'; name {name} among the nodes of the groups that it may run",
        {"ok": True, "text": text, "version": version, "warnings": warnings},
    )


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=names.nodes)
@comment_option
@json_option
@pass_session
def remove(session: Session, name: str, comment: str) -> None:
    """Take the host NAME out of the cluster while all groups run.

    Its groups move to other nodes and its vote is taken first; then it leaves the configuration in force, which keeps
    every comment. The coordinator finishes that even after control-C.

    The command is refused, and the node keeps its vote, if a group cannot move or waits for the node to be fenced.

    \b
    Example:
      sundog node remove n3
    """
    from sundog.cli.apply import put_in_force
    from sundog.cli.here.configuration import in_force, of_nodes, removal_warnings
    from sundog.config.edit import without_node

    base = session.control.status()["config_version"]
    old = in_force(session)
    new = of_nodes(without_node(old.source, name), {*old.nodes} - {name})
    text, version = put_in_force(session, new, comment, base)
    session.record_change()
    warnings = removal_warnings(old, new)
    told = "\n".join((text, *warnings))
    session.say(
        f"{told}\nleft to do: on {name}, '{END}'; if it is off now, once it is on again",
        {"ok": True, "text": text, "version": version, "warnings": warnings},
    )


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=names.nodes)
@click.option("--port", type=click.IntRange(1, 65535), help="The TCP port to wait on, as for 'sundog invite'.")
@click.option(
    "--invite/--no-invite",
    "invites",
    default=True,
    show_default=True,
    help="Show a code, and wait for 'sundog join'. Without it, copy /etc/sundog to the host yourself.",
)
@click.option("-n", "--dry-run", is_flag=True, help="Only say whether the node can be replaced.")
@comment_option
@json_option
@pass_session
def replace(session: Session, name: str, port: Optional[int], invites: bool, dry_run: bool, comment: str) -> None:
    """Let a reinstalled host, or new hardware, take the place of the node NAME.

    The host needs the node's name and addresses; its hostid may differ. The command shows a code, and waits ten minutes
    for 'sundog join' on the host, which then gets the key, the configuration and its files.

    The node keeps its fence devices and its place in groups. Its old vote is revoked, and it gets a new one when its
    coordinator starts. The command is refused while the node is up, or while a group waits for it to be fenced.

    With --json the code comes in a first object, and the result in a second.

    \b
    Examples:
      sundog node replace n2 --comment "new system disk"
      sundog node replace n2 --no-invite
    """

    def ask(check: bool) -> dict[str, Any]:
        return session.ask(_REPLACES_WITHIN_S, op="node-replace", node=name, dry_run=check, by=asker(), comment=comment)

    session.record_change(False)
    answer = ask(check=dry_run or invites)
    if dry_run:
        session.say(answer["text"], {**answer, "node": name})
        return
    if invites:
        version = invite_replacement(session, name, port, lambda: int(ask(check=False)["version"]))
        left = f"on {name}, '{START}'"
    else:
        version = answer["version"]
        left = f"put /etc/sundog and the key of this host on {name}, and there '{START}'"
    session.record_change()
    text = f"node {name} is replaced, by configuration {version}"
    session.say(f"{text}\nleft to do: {left}", {"ok": True, "node": name, "text": text, "version": version})


def invite_replacement(session: Session, name: str, port: Optional[int], revoke: Callable[[], int]) -> Optional[int]:
    """Wait until the host has joined. Return the configuration version of the replacement."""
    from sundog.cli import invite
    from sundog.joining.line import PORT
    from sundog.joining.replacing import ReplacingHome
    from sundog.solaris.host import Host

    home = ReplacingHome(session.control, invite.PLACES, Host(), name, revoke)
    try:
        invite.receive(session, home, home.cluster(), port or PORT, 1, f"sundog node replace {name}")
    finally:
        session.record_change(home.version is not None)
    return home.version


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=names.nodes)
@click.option(
    "--reason",
    metavar="TEXT",
    callback=maintenance.said,
    help="Why; shown in every status until it is over. Required, except with --dry-run.",
)
@click.option(
    "--for",
    "for_s",
    default="",
    metavar="DURATION",
    callback=maintenance.lasting,
    help="When it ends by itself; without it, with 'sundog node resume'.",
)
@click.option("-n", "--dry-run", is_flag=True, help="Only say which group would go where, and which would stay.")
@waiting
def drain(session: Session, name: str, reason: str, for_s: int, dry_run: bool, wait: bool, timeout: float) -> None:
    """Empty the host NAME, and keep it empty over reboots until 'sundog node resume'.

    Its groups move in an orderly way, one after the other, the largest last. What no other host takes, or somebody
    uses, goes on there, and the command says so.

    \b
    Examples:
      sundog node drain n1 --dry-run
      sundog node drain n1 --reason patching
      sundog node drain n1 --reason patching --for 4h --no-wait
    """
    if dry_run:
        session.record_change(False)
        previews.show_drain(session, name)
        return
    if not reason:
        raise click.UsageError("Missing option '--reason'.")
    with goes_on(f"the drain of {name}"):
        maintenance.drain(session, name, reason, for_s, timeout if wait else None)


@command.command(epilog=EXITS)
@click.argument("name", shell_complete=names.nodes)
@json_option
@pass_session
def resume(session: Session, name: str) -> None:
    """Let the host NAME take groups again. Those with 'failback: automatic' go home to it.

    \b
    Example:
      sundog node resume n1
    """
    maintenance.ask(session, "resume", node=name)
