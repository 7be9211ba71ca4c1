"""`sundog init`: begin a cluster on its first host."""

import sys
from typing import Optional, Sequence

import click

from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.config.fields import BadValue, Name, RawPartition
from sundog.config.problems import RISK
from sundog.control.client import START
from sundog.errors import SundogError
from sundog.joining import here
from sundog.joining.beginning import begin
from sundog.joining.draft import Draft
from sundog.joining.places import Places
from sundog.solaris.globalzone import require_global_zone
from sundog.solaris.run import run

PLACES = Places()
AGAIN = "svcadm clear sundog/coordinator"


def at_a_terminal() -> bool:
    return sys.stdin is not None and sys.stdin.isatty()


def starts() -> str:
    """What starts the cluster on this host."""
    return AGAIN if here.gave_up(run) else START


def a_name(context: click.Context, option: click.Parameter, value: Optional[str]) -> Optional[str]:
    return value if value is None else named(value)


def a_partition(context: click.Context, option: click.Parameter, value: Optional[str]) -> Optional[str]:
    return value if value is None else partition(value)


def named(value: str) -> str:
    try:
        return str(Name.parse(value.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error)) from error


@click.command(epilog=EXITS)
@click.option("--name", callback=a_name, metavar="NAME", help="The cluster's name.")
@click.option(
    "--link",
    "links",
    multiple=True,
    metavar="NETWORK",
    help="A network for heartbeats, such as 10.0.0.0/24; for each of them. Else all that this host is in.",
)
@click.option(
    "--vote-disk",
    callback=a_partition,
    metavar="DEVICE",
    help="A blank raw partition that all hosts will reach, as a vote.",
)
@json_option
@pass_session
def command(session: Session, name: Optional[str], links: tuple[str, ...], vote_disk: Optional[str]) -> None:
    """Begin a cluster on this host: make its key and a commented /etc/sundog/cluster.yaml.

    It looks for the addresses of this host, its networks, disks that could vote and its own management controller. What
    no option says is asked at a terminal. Nothing is written over, and nothing is started.

    \b
    Examples:
      sundog init
      sundog init --name shop --link 10.0.0.0/24 --link 192.168.7.0/24 --json
    """
    require_global_zone()
    PLACES.must_be_free(session.control)
    asks = not session.json and at_a_terminal()
    if name is None and not asks:
        raise click.UsageError("the cluster needs a name: --name NAME")
    node = here.own_name()
    found = here.seats(run)
    if not found:
        raise SundogError(
            "this host has no address by which others could reach it",
            "give it one: ipadm create-addr; 'ipadm show-addr' lists those that there are",
        )
    cluster = name or click.prompt("Name of the cluster", value_proc=named)
    seats = chosen(found, links, asks)
    controller = here.controller(run)  # first: on illumos no command starts while a thread waits for a disk
    candidates = here.vote_candidates()
    disk = ask_for_disk(candidates) if vote_disk is None and asks and candidates else (vote_disk or "-").strip("-")
    draft = Draft(cluster, node, seats, PLACES.key, disk, tuple(candidates), controller)
    reading, new_key = begin(draft, PLACES)
    session.record_change()
    addresses = [seat.address for seat in seats]
    session.say(
        "\n".join(
            (
                f"{PLACES.key}: {'made' if new_key else 'was there, and is the key of this cluster'}",
                f"{PLACES.file}: cluster {cluster}, node {node} at {', '.join(addresses)}",
                *(str(problem) for problem in reading.problems if problem.severity == RISK),
                f"next: '{starts()}' starts it here,\n      'sundog invite' takes another host in",
            )
        ),
        {
            "ok": True,
            "cluster": cluster,
            "node": node,
            "addresses": addresses,
            "file": PLACES.file,
            "key": PLACES.key,
            "new_key": new_key,
            "vote_disk": disk or None,
            "vote_candidates": candidates,
            "controller": draft.controller or None,
            "problems": [problem.plain() for problem in reading.problems],
        },
    )


def chosen(found: Sequence[here.Seat], links: Sequence[str], asks: bool) -> tuple[here.Seat, ...]:
    """Those whose networks carry heartbeats."""
    unknown = [link for link in links if link not in [seat.network for seat in found]]
    if unknown:
        raise click.BadParameter(
            f"this host has no address in {unknown[0]}; it is in {', '.join(seat.network for seat in found)}",
            param_hint="'--link'",
        )
    if links or not asks or len(found) == 1:
        return tuple(seat for seat in found if not links or seat.network in links)
    click.echo("Hosts hear each other over these networks:")
    taken = tuple(
        seat for seat in found if click.confirm(f"  {seat.network} ({seat.interface}, {seat.address})", default=True)
    )
    if not taken:
        raise SundogError("a cluster needs a network for its heartbeats", "begin again, and choose one")
    return taken


def ask_for_disk(candidates: list[str]) -> str:
    """Two hosts need a third vote; a partition that is blank here may be one."""
    click.echo(f"Two hosts need a third vote. Blank partitions here: {', '.join(candidates)}")
    answer = click.prompt("One that all hosts will reach, or '-' for none", default="-", value_proc=partition)
    return "" if answer == "-" else str(answer)


def partition(value: str) -> str:
    if value.strip() == "-":
        return "-"
    try:
        return str(RawPartition.parse(value.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error)) from error
