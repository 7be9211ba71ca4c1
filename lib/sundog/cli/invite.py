"""`sundog invite`: show the code by which one more host joins the cluster, and let it in."""

import time

import click

from sundog.cli.here.configuration import brought
from sundog.cli.parts.session import EXITS, Session, TimedOut, json_option, pass_session
from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.joining import code, here
from sundog.joining.door import Door, PortInUse
from sundog.joining.guest import Guest
from sundog.joining.home import Home
from sundog.joining.line import PORT
from sundog.joining.places import Places
from sundog.joining.reception import Reception, load_key_text
from sundog.link.tcp.certificate import certificate
from sundog.solaris.host import Host
from sundog.solaris.log import harmless

PLACES = Places()
LASTS_S = 600.0
_LOOK_S = 0.2
_TOLD_WITHIN_S = 2.0


@click.command(epilog=EXITS)
@click.option("--port", default=PORT, show_default=True, type=click.IntRange(1, 65535), help="The TCP port to wait on.")
@click.option(
    "--hosts",
    default=1,
    show_default=True,
    type=click.IntRange(1, 32),
    help="How many hosts join by this code, all together.",
)
@json_option
@pass_session
def command(session: Session, port: int, hosts: int) -> None:
    """Take one more host into the cluster: show a code, and wait until 'sundog join' was given it there.

    The code counts for ten minutes and for one host, or so many; control-C ends it before. Key and configuration go to
    who has the code, encrypted. A firewall in between must let the port through, while this waits.

    With --json the code comes in a first object, and who has joined in a second.

    \b
    Examples:
      sundog invite
      sundog invite --hosts 2
    """
    home = Home(session.control, PLACES, Host())
    cluster = home.cluster()
    guests = receive(session, home, cluster, port, hosts)
    new = home.cluster()
    joined = {guest.name: list(new.nodes[guest.name].addresses) for guest in guests}
    warnings = brought(cluster, new)
    session.say(
        "\n".join(
            (
                *(
                    f"{name} has joined cluster {cluster.name}, at {', '.join(addresses)}"
                    for name, addresses in sorted(joined.items())
                ),
                *warnings,
            )
        ),
        {"ok": True, "joined": joined, "warnings": warnings},
    )


def receive(
    session: Session, home: Home, cluster: Cluster, port: int, hosts: int, again: str = "sundog invite"
) -> list[Guest]:
    """Show a code, and return the hosts that have joined by it. `again`: the command that shows another one."""
    own = here.own_name()
    if cluster.single:
        raise SundogError("this host is in single mode, and takes no other host", "docs/single.md tells more")
    if own not in cluster.nodes:
        raise SundogError(
            f"this host is called {own}, the cluster has the nodes {', '.join(cluster.nodes)}",
            "invite from one of them",
        )
    load_key_text(cluster.key_file)

    def tell(text: str) -> None:
        click.echo(harmless(text), err=session.json)

    reception = Reception(home, tell, hosts)
    words = code.make()
    door = Door(words, certificate(), reception.welcome, tell)
    try:
        listening = door.open(cluster.nodes[own].addresses, port)
    except PortInUse:
        if port != PORT:
            raise
        port += 1  # the console has the same usual port
        listening = door.open(cluster.nodes[own].addresses, port)
    try:
        at = [address for address, _ in listening]
        typed = f"sundog join {at[0]}" + (f" --port {port}" if port != PORT else "")
        session.record_change(False)
        session.say(
            f"On {who(hosts)} to join cluster {cluster.name}, type within {LASTS_S / 60:.0f} minutes:\n\n"
            f"    {typed}\n\nand there, when it asks for the code:\n\n    {words}\n\n"
            f"Waiting on TCP port {port} of {', '.join(at)}; control-C ends it.",
            {"ok": True, "code": words, "addresses": at, "port": listening[0][1], "seconds": LASTS_S},
        )
        wait(reception, LASTS_S)
    finally:
        door.close()
    session.record_change(bool(reception.joined))
    if not reception.over.is_set():
        raise TimedOut(
            f"{who(hosts)} to join {'has' if hosts == 1 else 'have'} not, and the code counts no more",
            f"'{again}' shows another one",
        )
    return reception.joined


def who(hosts: int) -> str:
    return "the host that is" if hosts == 1 else f"the {hosts} hosts that are"


def wait(reception: Reception, lasts_s: float) -> None:
    """Until somebody has joined; who is about to at the end is not cut off."""
    until = time.monotonic() + lasts_s
    while not reception.over.wait(_LOOK_S) and (time.monotonic() < until or reception.busy):
        continue
    reception.give_up(_TOLD_WITHIN_S)
