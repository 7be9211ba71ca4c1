"""`sundog resume`: the end of `sundog suspend`."""

import click

from sundog.cli.parts.maintenance import ask
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session


@click.command(epilog=EXITS)
@json_option
@pass_session
def command(session: Session) -> None:
    """End 'sundog suspend' now: what is down or ill is seen to at once.

    Every node first checks for resources that were started by hand. Their group is adopted on that node, or waits
    until they are stopped.

    Groups that were suspended by themselves, and nodes that are drained, stay so.

    \b
    Example:
      sundog resume
    """
    ask(session, "resume")
