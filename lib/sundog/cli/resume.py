"""`sundog resume`: ends the maintenance that `sundog suspend` began."""

import click

from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.maintenance import run_request


@click.command(epilog=EXITS)
@json_option
@pass_session
def command(session: Session) -> None:
    """Take the cluster out of maintenance mode.

    This undoes 'sundog suspend'. Recovery of groups that are down or unhealthy starts immediately.

    Every node first checks for resources that were started by hand. If Sundog can take over such a resource, its group
    starts on that node. Otherwise the group stays offline until you stop the resource.

    Groups that were suspended individually stay suspended, and drained nodes stay drained.

    \b
    Example:
      sundog resume
    """
    run_request(session, "resume")
