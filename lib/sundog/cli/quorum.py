"""`sundog quorum`: shows the voters, adds and removes quorum devices, and forces quorum."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import click

from sundog import polling
from sundog.cli.parts.command_context import EXITS, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.comment_option import comment_option
from sundog.cli.parts.forced_quorum import confirm, format_plan
from sundog.cli.parts.site_options import parse_site
from sundog.durations import format_latency
from sundog.messages import join, msg
from sundog.procedures import forced_quorum
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.quorum import QuorumStatus

_POLL_S = 0.2
_CHANGE_TIMEOUT_S = 30.0

Edit = Callable[[str], str]


@click.group(epilog=EXITS)
def command() -> None:
    """Show the quorum, change quorum devices, or force quorum.

    The voters are the nodes and the quorum devices: quorum disks and witnesses.

    \b
    Examples:
      sundog quorum status --json
      sundog quorum add disk1 --disk /dev/rdsk/c0t5d0s6
      sundog quorum add w1 --witness 10.9.0.9
      sundog quorum remove disk1
      sundog quorum force --dry-run
    """


@command.command(epilog=EXITS)
@json_option
@pass_session
def status(session: Session) -> None:
    """Show the voters, and how many votes quorum needs.

    The table lists each voter (HOLDER), and when it last answered. A change of voters that is in progress is shown
    below it.

    LIFE is a random ID of the voter's storage (the store ID). It changes when that storage is lost or initialised
    again. A '+' marks an ID that has replaced a lost one.

    \b
    Examples:
      sundog quorum status
      sundog quorum status --json | jq '.holders[].state'
    """
    answer = session.control.quorum()
    session.print_result(format_quorum(answer), answer)


def format_quorum(answer: QuorumStatus) -> str:
    rows = [
        (
            name,
            word(voter["kind"]),
            voter["life"] or voter["seen_life"] or "-",
            "-" if voter["answered_s"] is None else msg("{answered_s:.1f} s ago", answered_s=voter["answered_s"]),
            voter["state"],
        )
        for name, voter in answer["holders"].items()
    ]
    lines = [formatting.table(("HOLDER", "KIND", "LIFE", "ANSWERED", "STATE"), rows), ""]
    voting = sum(voter["votes"] for voter in answer["holders"].values())
    majority = join(msg(" and "), map(str, answer["majority"])) or "-"
    lines.append(
        msg(
            "{voting} votes, {majority} needed for quorum; leader: {leader}",
            voting=voting,
            majority=majority,
            leader=answer["leader"] or msg("none"),
        )
    )
    for name, voter in answer["holders"].items():
        if error := voter.get("error"):
            lines.append(msg("{name}: {text}", name=name, text=error))
        if exchange_s := voter.get("exchange_s"):
            duration = format_latency(max(exchange_s, 0.001))
            lines.append(msg("an exchange with {name} takes {duration} on this node", name=name, duration=duration))
    if answer["changing"]:
        lines.append(msg("the voters are changing: a majority of both the old and the new voters must agree"))
    if answer["waits"]:
        lines.append(
            answer["waits"] if answer["leader"] is None else msg("a change waits: {waits}", waits=answer["waits"])
        )
    if answer.get("electing"):
        lines.append(msg("enough voters answer, and an election is in progress; if this lasts, see 'sundog link list'"))
    elif answer["leader"] is None and answer["majority"]:
        lines.append(
            msg(
                "if the voters were changed while this node was down, copy the newest cluster.yaml to it, and "
                "restart its coordinator"
            )
        )
        lines += [msg("next: {text}", text=step) for step in answer.get("todo") or [msg("see 'sundog status'")]]
    if site := answer.get("vote_site"):
        lines.append(
            msg(
                "site {site} has the votes until its groups fail back; the configured votes apply again then", site=site
            )
        )
    forced = answer.get("forced")
    if forced and forced["absent"]:
        lines.append(
            msg(
                "quorum was forced by {user} at {time}; not back since: {absent}",
                user=forced["by"],
                time=forced["time"],
                absent=", ".join(forced["absent"]),
            )
        )
    if answer["this_node"]["distrust"]:
        lines.append(msg("this node does not vote: {distrust}", distrust=answer["this_node"]["distrust"]))
    return join("\n", lines)


@command.command(epilog=EXITS)
@click.argument("name")
@click.option(
    "--disk",
    "disks",
    metavar="[NODE=]DEVICE",
    multiple=True,
    help="A raw partition that all nodes share. If the nodes have different paths to it, repeat the option for "
    "each node.",
)
@click.option(
    "--witness",
    metavar="ADDRESS[:PORT]",
    help="The host that runs 'sundogd --witness'. Put an IPv6 address in brackets.",
)
@click.option("--site", callback=parse_site, metavar="SITE", help="The site of the quorum device.")
@comment_option
@json_option
@pass_session
def add(session: Session, name: str, disks: tuple[str, ...], witness: str | None, site: str, comment: str) -> None:
    """Add a quorum disk or a witness as the quorum device NAME.

    The command adds the device to quorum.holders in the active configuration, preserving comments, applies it, and
    waits until the device votes. A blank partition is labelled automatically. A partition that contains other data is
    refused.

    \b
    Examples:
      sundog quorum add disk1 --disk /dev/rdsk/c0t5d0s6
      sundog quorum add disk1 --disk n1=/dev/rdsk/c1t5d0s6 --disk n2=/dev/rdsk/c3t5d0s6
      sundog quorum add w1 --witness 10.9.0.9
    """
    from sundog.config.membership_edits import with_quorum_device

    if bool(disks) == (witness is not None):
        raise click.UsageError(msg("name the quorum device: --disk DEVICE or --witness ADDRESS"))
    spec = disk_spec(disks) if witness is None else witness_spec(witness)
    if site:
        spec = f"{spec[:-1]}, site: '{site}'}}"
    change_quorum_devices(session, lambda text: with_quorum_device(text, name, spec), (name,), (), comment)


def disk_spec(disks: tuple[str, ...]) -> str:
    """Return the YAML value of a quorum disk, given as one DEVICE or as NODE=DEVICE for each node."""
    if len(disks) == 1 and disks[0].startswith("/"):
        return f"{{type: disk, device: {disks[0]}}}"
    pairs = [disk.partition("=") for disk in disks]
    if any(not node or node.startswith("/") or not device for node, _, device in pairs):
        raise click.UsageError(msg("--disk DEVICE for all nodes, or --disk NODE=DEVICE for each of them"))
    devices = ", ".join(f"{node}: {device}" for node, _, device in pairs)
    return f"{{type: disk, devices: {{{devices}}}}}"


def witness_spec(endpoint: str) -> str:
    """Return the YAML value of a witness, given as ADDRESS, ADDRESS:PORT or [IPV6]:PORT."""
    address = endpoint
    port = ""
    if endpoint.startswith("[") or endpoint.count(":") == 1:
        address, _, port = (
            endpoint.strip("[").replace("]", "").rpartition(":")
            if not endpoint.endswith("]")
            else (endpoint.strip("[]"), "", "")
        )
    return f"{{type: witness, address: '{address}'" + (f", port: {port}}}" if port else "}")


@command.command(epilog=EXITS)
@click.argument("name")
@comment_option
@json_option
@pass_session
def remove(session: Session, name: str, comment: str) -> None:
    """Remove the quorum device NAME.

    The command is refused if the remaining reachable voters would have no quorum. To replace a quorum device, first add
    the new one under another name. To remove a node's vote, set 'votes: 0' in the configuration and run 'sundog apply'.

    \b
    Example:
      sundog quorum remove disk1
    """
    from sundog.config.membership_edits import without_quorum_device

    change_quorum_devices(session, lambda text: without_quorum_device(text, name), (), (name,), comment)


def change_quorum_devices(
    session: Session, edit: Edit, added: tuple[str, ...], removed: tuple[str, ...], comment: str
) -> None:
    """Edit and apply the active configuration, and wait until the voters in the ledger have changed accordingly."""
    from sundog.cli.local.config_file import load_active, new_warnings, parse_with_quorum_devices, require_usable_disk
    from sundog.config.fault_tolerance import missed_removal_warnings

    old = load_active(session)
    new = parse_with_quorum_devices(old, edit(old.source), {*old.holders, *added} - {*removed})
    for name in added:
        require_usable_disk(new, new.holders[name])
    session.control.apply(new.source, dict(new.files), comment)
    session.record_change(new.source != old.source)
    for _ in polling.attempts(_CHANGE_TIMEOUT_S, _POLL_S):
        answer = session.control.quorum()
        names = {name for name, voter in answer["holders"].items() if voter["votes"]}
        kept = names | {name for name, voter in answer["holders"].items() if voter.get("set_aside")}
        awaited = set() if answer.get("vote_site") else set(added)  # an added vote may have to wait for the failback
        if awaited <= kept and not set(removed) & kept and not answer["changing"]:
            break
        session.step(answer["waits"] or msg("the voters are changing"))
    else:
        reason = answer["waits"] or msg("no reason given")
        raise TimedOut(
            msg("applied, but the ledger's voters have not changed yet: {reason}", reason=reason),
            msg("'sundog quorum status' shows when they have"),
        )
    warnings = new_warnings(old, new)
    for name, voter in answer["holders"].items():
        if not voter.get("answers", True):
            warnings += missed_removal_warnings(old, new, name)
    session.print_result(
        join("\n", (msg("the voters are {names}", names=", ".join(sorted(names))), *warnings)),
        {"ok": True, "voters": sorted(names), "warnings": warnings},
    )


@command.command("force", epilog=EXITS)
@click.option(
    "--yes", is_flag=True, help="Do not ask for confirmation. You have verified that the lost nodes are powered off."
)
@click.option("--dry-run", is_flag=True, help="Show what would be done and the risk, and change nothing.")
@json_option
@pass_session
def force_quorum(session: Session, yes: bool, dry_run: bool) -> None:
    """Force quorum after a majority of the votes is lost.

    Run this once, on any surviving node. The reachable nodes continue with the newest copy of the cluster state that
    they can find. They start the groups of the lost nodes without fencing, and import their pools by force. A lost node
    or quorum disk that returns rejoins automatically, and gets its vote back, at the latest with the failback.

    Power the lost nodes off first. If they are only cut off and still running, the result is a split brain: groups run
    twice, and their pools can be destroyed. The command is refused while the cluster has quorum, or while a lost node
    still sends heartbeats on a link or a disk.

    The command names the lost nodes that could form a quorum by themselves. Keep them off until they can reach a
    survivor.

    \b
    Examples:
      sundog quorum force --dry-run
      sundog quorum force
      sundog quorum force --yes --json
    """
    session.record_change(False)
    if dry_run:
        plan = forced_quorum.request_plan(session, dry_run=True)
        session.print_result(
            format_plan(plan) + "\n\n" + msg("dry run: nothing was changed"),
            {"ok": True, "dry_run": True, **plan, "risks": forced_quorum.describe_risks(plan)},
        )
        return
    lost = None
    if not yes:
        plan = forced_quorum.request_plan(session, dry_run=True)
        confirm(session, plan)
        lost = plan["lost_nodes"]
    plan, leader = forced_quorum.carry_out(session, lost)
    done = forced_quorum.describe_result(plan, leader)
    session.print_result(
        format_plan(plan) + "\n\n" + done if yes else done,
        {"ok": True, "dry_run": False, **plan, "risks": forced_quorum.describe_risks(plan), "leader": leader},
    )


@command.command("init-disk", epilog=EXITS)
@click.argument("device")
@click.option(
    "--force",
    default="",
    metavar="WHAT",
    help="Overwrite the existing contents, named as in the refusal: zfs, ufs, hsfs, efi, vtoc, pcfs, fdisk, sundog "
    "(this cluster's votes), sundog:CLUSTER (another cluster's) or unknown.",
)
@json_option
@pass_session
def init_disk(session: Session, device: str, force: str) -> None:
    """Initialise the raw partition DEVICE as a quorum disk.

    The partition is labelled for the cluster in this node's configuration, and all votes stored on it are erased.

    If the partition is not blank, the command refuses and names what it found. Pass that name to --force to overwrite
    it. Even --force is refused while the disk is in use by another cluster, or by nodes that have another cluster key.
    Disable the coordinators of those nodes first.

    \b
    Examples:
      sundog quorum init-disk /dev/rdsk/c0t5d0s6
      sundog quorum init-disk /dev/rdsk/c0t5d0s6 --force ufs
      sundog quorum init-disk /dev/rdsk/c0t5d0s6 --force sundog:shop
    """
    from sundog.cli.local.config_file import load_from_disk
    from sundog.net.key_files import load_key
    from sundog.quorum.disk.init_disk import initialise

    cluster = load_from_disk()
    nodes: list[str] = sorted(cluster.nodes)
    store_id = initialise(device, cluster.name, tuple(nodes), load_key(cluster.key_file), force)
    session.record_change()
    session.print_result(
        msg(
            "{device} is labelled for cluster {cluster}, store ID {store_id}",
            device=device,
            cluster=cluster.name,
            store_id=store_id,
        ),
        {"ok": True, "device": device, "cluster": cluster.name, "life": store_id},
    )
