"""`sundog suspend`: everything runs on, and nothing is done about it."""

import click

from sundog.cli.parts.maintenance import ask, suspending
from sundog.cli.parts.session import EXITS, Session


@click.command(epilog=EXITS)
@suspending
def command(session: Session, reason: str, for_s: int, fail_over: bool) -> None:
    """Leave all groups as they are for a while.

    They run on, none is moved, restarted or started; monitors look and tell. If a host dies meanwhile its groups stay
    down until 'sundog resume', which the journal says as an error; --fail-over has them start elsewhere. Coordinators
    may be restarted, upgraded and reconfigured, and without --fail-over disabled, while the groups run on.
    One group alone: 'sundog group suspend'.

    \b
    Examples:
      sundog suspend --for 4h --reason "new switches"
      sundog suspend --for 30m --reason upgrade --fail-over
    """
    ask(session, "suspend", reason=reason, for_s=for_s, fail_over=fail_over)
