"""`sundog resource`: maintenance of one resource while the rest of its group stays protected."""
import click

from sundog.cli.parts import freezing, names
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session


@click.group(epilog=EXITS)
def command() -> None:
    """Suspend the recovery of one resource, and resume it.

    \b
    Examples:
      sundog resource suspend shop.db --for 1h --reason "index rebuild"
      sundog resource resume shop.db --json
    """


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=names.resources)
@freezing.options
def suspend(session: Session, resource: str, reason: str, for_s: int) -> None:
    """Do nothing about a failure of RESOURCE for a while.

    RESOURCE is a name, or GROUP.NAME. It is still watched, but neither restarted nor a reason to move its group.
    The group still fails over if its host dies.

    \b
    Example:
      sundog resource suspend shop.db --for 1h --reason "index rebuild"
    """
    freezing.ask(session, "suspend", "resource", resource, reason=reason, for_s=for_s)


@command.command(epilog=EXITS)
@click.argument("resource", shell_complete=names.resources)
@json_option
@pass_session
def resume(session: Session, resource: str) -> None:
    """End the suspension of RESOURCE now. If it is ill, recovery begins at once.

    \b
    Example:
      sundog resource resume shop.db
    """
    freezing.ask(session, "resume", "resource", resource)
