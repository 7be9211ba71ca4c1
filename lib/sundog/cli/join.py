"""`sundog join`: make this host a node of the cluster that another host is in."""

from typing import Optional, TextIO

import click

from sundog.cli.init import at_a_terminal, starts
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.joining import here
from sundog.joining.code import BadCode, read
from sundog.joining.entering import Offer, enter
from sundog.joining.guest import Guest
from sundog.joining.knock import knock
from sundog.joining.line import PORT
from sundog.joining.places import Places
from sundog.solaris.globalzone import require_global_zone
from sundog.solaris.host import Host
from sundog.solaris.log import harmless
from sundog.solaris.run import run

PLACES = Places()


@click.command(epilog=EXITS)
@click.argument("host")
@click.option(
    "--port",
    default=PORT,
    show_default=True,
    type=click.IntRange(1, 65535),
    help="The TCP port that 'sundog invite' waits on.",
)
@click.option(
    "--code-file",
    type=click.File(errors="replace"),
    metavar="FILE",
    help="Read the code from FILE, or from standard input if that is '-'. Else it is asked for.",
)
@click.option("--yes", is_flag=True, help="Join whatever cluster it is, without a question.")
@json_option
@pass_session
def command(session: Session, host: str, port: int, code_file: Optional[TextIO], yes: bool) -> None:
    """Join the cluster of HOST, on which 'sundog invite' or 'sundog node replace' shows a code.

    Both hosts prove to each other that they have the code. Then the cluster's key and configuration come here,
    with this host added. Nothing is written before you have agreed, and nothing is started.

    \b
    Examples:
      sundog join 10.0.0.1
      sundog join n1 --code-file - --yes --json
    """
    require_global_zone()
    asks = at_a_terminal() and not session.json
    if not asks and (code_file is None or not yes):
        raise click.UsageError("nobody can be asked here: give --code-file FILE and --yes")
    PLACES.must_be_free(session.control)
    guest = Guest(here.own_name(), here.addresses(run), Host().hostid(), 0.0, here.controller(run))
    code = read(code_file.read(4096)) if code_file is not None else asked()

    def agrees(offer: Offer) -> bool:
        return yes or click.confirm(
            f"Cluster {offer.cluster} has {', '.join(offer.nodes)}. Join it as {offer.node}, "
            f"at {', '.join(offer.addresses)}?"
        )

    line = knock(host.strip(), port, code)
    try:
        cluster = enter(line, guest, PLACES, agrees, lambda text: click.echo(text, err=session.json))
    finally:
        line.close()
    session.record_change()
    from sundog.support.host.lacks import objections

    lacks = objections(cluster)
    addresses = list(cluster.nodes[guest.name].addresses)
    session.say(
        "\n".join(
            (
                f"this host is {guest.name} of cluster {cluster.name}, at {', '.join(addresses)}",
                *(f"it lacks yet: {text}" for text in lacks),
                f"next: {starts()}",
            )
        ),
        {"ok": True, "cluster": cluster.name, "node": guest.name, "addresses": addresses, "host": lacks},
    )


def asked() -> str:
    """What is typed is looked at before it goes anywhere."""
    while True:
        try:
            return read(click.prompt("Code"))
        except BadCode as error:
            click.echo(harmless(str(error)))
