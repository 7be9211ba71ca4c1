"""`sundog resume`: ends the maintenance that `sundog suspend` began."""

import click

from sundog.cli.parts.command_context import EXITS, Session
from sundog.cli.parts.maintenance import resume_options, run_request, select_suspensions


@click.command(epilog=EXITS)
@resume_options
def command(session: Session, ends_all: bool = False, reason: str = "") -> None:
    """Take the cluster out of maintenance mode.

    This undoes 'sundog suspend'. Recovery of groups that are down or unhealthy starts immediately.

    Every node first checks for resources that were started by hand. If Sundog can take over such a resource, its group
    starts on that node. Otherwise the group stays offline until you stop the resource.

    Groups that were suspended individually stay suspended, and drained nodes stay drained.

    \b
    Example:
      sundog resume
    """
    run_request(session, "resume", **select_suspensions(ends_all, reason))
