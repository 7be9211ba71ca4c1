"""`sundog quorum`: who votes, and changing that while groups run."""

import time
from typing import Any, Callable, Optional

import click

from sundog.cli.parts import forcing
from sundog.cli.parts.comment import comment_option
from sundog.cli.parts.session import EXITS, Session, TimedOut, json_option, pass_session
from sundog.terminal import show

_LOOK_S = 0.2
_WITHIN_S = 30.0

Edit = Callable[[str], str]


@click.group(epilog=EXITS)
def command() -> None:
    """See and change who votes: nodes, shared partitions and witnesses.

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
    """Show the vote holders, when each answered last, the majority, and a change that is under way.

    A life is the random id that a vote file, a partition's label or a witness's folder got when it was made. One that
    ends in '+' replaced one that was lost.

    \b
    Examples:
      sundog quorum status
      sundog quorum status --json | jq '.holders[].state'
    """
    answer = session.control.quorum()
    session.say(overview(answer), answer)


def overview(answer: dict[str, Any]) -> str:
    rows = [
        (
            name,
            one["kind"],
            one["life"] or one["seen_life"] or "-",
            "-" if one["answered_s"] is None else f"{one['answered_s']:.1f} s ago",
            one["state"],
        )
        for name, one in answer["holders"].items()
    ]
    lines = [show.table(("HOLDER", "KIND", "LIFE", "ANSWERED", "STATE"), rows), ""]
    voting = sum(one["votes"] for one in answer["holders"].values())
    majority = " and ".join(map(str, answer["majority"])) or "-"
    lines.append(f"{voting} votes, {majority} are a majority; leader: {answer['leader'] or 'none'}")
    if answer["changing"]:
        lines.append("a change is under way: majorities of the old set and of the new one must agree")
    if answer["waits"]:
        lines.append(answer["waits"] if answer["leader"] is None else f"a change waits: {answer['waits']}")
    if answer["leader"] is None and answer["majority"]:
        lines.append("if the missing votes are lost, 'sundog quorum force --dry-run' shows how to go on without them")
    forced = answer.get("forced")
    if forced and forced["absent"]:
        lines.append(
            f"quorum was forced by {forced['by']} at {forced['time']}; not back since: {', '.join(forced['absent'])}"
        )
    if answer["this_node"]["distrust"]:
        lines.append(f"this node does not vote: {answer['this_node']['distrust']}")
    return "\n".join(lines)


@command.command(epilog=EXITS)
@click.argument("name")
@click.option(
    "--disk",
    "disks",
    metavar="[NODE=]DEVICE",
    multiple=True,
    help="A raw partition that all nodes share; once for each node where they have other paths to it.",
)
@click.option("--witness", metavar="ADDRESS[:PORT]", help="A host where sundogd --witness runs; IPv6 in brackets.")
@comment_option
@json_option
@pass_session
def add(session: Session, name: str, disks: tuple[str, ...], witness: Optional[str], comment: str) -> None:
    """Let a shared partition, or a witness, vote under NAME.

    Writes it into quorum.holders of the configuration in force, keeping every comment, applies that, and waits until
    it votes. A blank partition is labelled by itself; one that holds anything else is refused.

    \b
    Examples:
      sundog quorum add disk1 --disk /dev/rdsk/c0t5d0s6
      sundog quorum add disk1 --disk n1=/dev/rdsk/c1t5d0s6 --disk n2=/dev/rdsk/c3t5d0s6
      sundog quorum add w1 --witness 10.9.0.9
    """
    from sundog.config.edit import with_holder

    if bool(disks) == (witness is not None):
        raise click.UsageError("name what is to vote: --disk DEVICE or --witness ADDRESS")
    spec = disk_spec(disks) if witness is None else witness_spec(witness)
    change(session, lambda text: with_holder(text, name, spec), (name,), (), comment)


def disk_spec(disks: tuple[str, ...]) -> str:
    """A DEVICE, or a NODE=DEVICE for each node, as the value of a holder."""
    if len(disks) == 1 and disks[0].startswith("/"):
        return f"{{type: disk, device: {disks[0]}}}"
    pairs = [one.partition("=") for one in disks]
    if any(not node or node.startswith("/") or not device for node, _, device in pairs):
        raise click.UsageError("--disk DEVICE for all nodes, or --disk NODE=DEVICE for each of them")
    return f"{{type: disk, devices: {{{', '.join(f'{node}: {device}' for node, _, device in pairs)}}}}}"


def witness_spec(where: str) -> str:
    """ADDRESS, ADDRESS:PORT or [IPV6]:PORT as the value of a holder."""
    address = where
    port = ""
    if where.startswith("[") or where.count(":") == 1:
        address, _, port = (
            where.strip("[").replace("]", "").rpartition(":")
            if not where.endswith("]")
            else (where.strip("[]"), "", "")
        )
    return f"{{type: witness, address: '{address}'" + (f", port: {port}}}" if port else "}")


@command.command(epilog=EXITS)
@click.argument("name")
@comment_option
@json_option
@pass_session
def remove(session: Session, name: str, comment: str) -> None:
    """Take the vote of the holder NAME, a shared partition or a witness.

    It is refused when the votes that are left and answer would be no majority. A node's vote is taken with 'votes: 0'
    in the configuration and `sundog apply`. To replace a holder, add the new one under another name first.

    \b
    Example:
      sundog quorum remove disk1
    """
    from sundog.config.edit import without_holder

    change(session, lambda text: without_holder(text, name), (), (name,), comment)


def change(session: Session, edit: Edit, coming: tuple[str, ...], going: tuple[str, ...], comment: str) -> None:
    """Edit the configuration in force, apply it, and wait until the ledger has these holders."""
    from sundog.cli.here.configuration import brought, in_force, must_be_usable, of_holders
    from sundog.config.limits import must_suit_coordinator

    old = in_force(session)
    new = of_holders(edit(old.source), {*old.holders, *coming} - {*going})
    for name in coming:
        must_be_usable(new, new.holders[name])
    must_suit_coordinator(new.source, new.files, session.control.quorum)
    session.control.apply(new.source, dict(new.files), comment)
    session.record_change(new.source != old.source)
    until = time.monotonic() + _WITHIN_S
    while True:
        answer = session.control.quorum()
        names = {name for name, one in answer["holders"].items() if one["votes"]}
        if set(coming) <= names and not set(going) & names and not answer["changing"]:
            break
        if time.monotonic() > until:
            why = answer["waits"] or "no reason told"
            raise TimedOut(
                f"applied, but the ledger's voters have not changed yet: {why}",
                "sundog quorum status tells when they have",
            )
        session.step(answer["waits"] or "the voters change")
        time.sleep(_LOOK_S)
    warnings = brought(old, new)
    session.say(
        "\n".join((f"the vote holders are {', '.join(sorted(names))}", *warnings)),
        {"ok": True, "voters": sorted(names), "warnings": warnings},
    )


@command.command("force", epilog=EXITS)
@click.option("--yes", is_flag=True, help="Do not ask: the lost nodes are off, and I have made sure of it.")
@click.option("--dry-run", is_flag=True, help="Show what would be done and the risk, and change nothing.")
@json_option
@pass_session
def force_quorum(session: Session, yes: bool, dry_run: bool) -> None:
    """Go on without the lost nodes and votes, when no majority is left.

    Run it once, on any surviving node. All nodes that answer go on from the newest ledger that one of them has, and
    start the groups of the lost nodes: without fencing, and with forced imports of their pools. A lost node or vote
    disk that returns joins by itself, and gets its vote back.

    Switch the lost nodes off first. If they still run, cut off, groups run twice and their pools can be destroyed. The
    command is refused while the cluster has quorum, or a lost node is heard on a link or a disk.

    \b
    Examples:
      sundog quorum force --dry-run
      sundog quorum force
      sundog quorum force --yes --json
    """
    session.record_change(False)
    plan = forcing.ask(session, dry_run or not yes)
    if dry_run:
        session.say(
            f"{forcing.described(plan)}\n\ndry run: nothing was changed",
            {"ok": True, "dry_run": True, **plan, "risks": forcing.risks(plan)},
        )
        return
    if not yes:
        forcing.confirm(session, plan)
        plan = forcing.ask(session, False, plan["lost_nodes"])
    leader = forcing.wait_for_leader(session, plan)
    done = f"quorum is forced: the cluster goes on with {', '.join(plan['survivors'])}; leader: {leader}"
    session.say(
        f"{forcing.described(plan)}\n\n{done}" if yes else done,
        {"ok": True, "dry_run": False, **plan, "risks": forcing.risks(plan), "leader": leader},
    )


@command.command("init-disk", epilog=EXITS)
@click.argument("device")
@click.option(
    "--force",
    default="",
    metavar="WHAT",
    help="Give up what it holds, by the name that the refusal tells: zfs, ufs, hsfs, efi, vtoc, pcfs, fdisk, "
    "sundog (this cluster's votes), sundog:CLUSTER (another's) or unknown.",
)
@json_option
@pass_session
def init_disk(session: Session, device: str, force: str) -> None:
    """Label the raw partition DEVICE for the cluster of this host's configuration; all votes on it are empty then.

    It looks for what the partition holds and refuses to write over it, unless you name it. Votes that another cluster,
    or this one with another key, writes to now are not given up: disable its coordinators first.

    \b
    Examples:
      sundog quorum init-disk /dev/rdsk/c0t5d0s6
      sundog quorum init-disk /dev/rdsk/c0t5d0s6 --force ufs
      sundog quorum init-disk /dev/rdsk/c0t5d0s6 --force sundog:shop
    """
    from sundog.cli.here.configuration import on_disk
    from sundog.link.key import load_key
    from sundog.link.partition.initdisk import initialise

    cluster = on_disk()
    nodes: list[str] = sorted(cluster.nodes)
    life = initialise(device, cluster.name, tuple(nodes), load_key(cluster.key_file), force)
    session.record_change()
    session.say(
        f"{device} is labelled for cluster {cluster.name}, life {life}",
        {"ok": True, "device": device, "cluster": cluster.name, "life": life},
    )
