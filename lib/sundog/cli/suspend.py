"""`sundog suspend`: puts the whole cluster into maintenance mode."""

import click

from sundog.cli.parts.command_context import EXITS, Session
from sundog.cli.parts.maintenance import run_request, suspend_options


@click.command(epilog=EXITS)
@suspend_options
def command(session: Session, reason: str, for_s: int, fail_over: bool) -> None:
    """Put the cluster into maintenance mode for a limited time.

    All groups keep running, but Sundog does not move, restart or start any of them. Health checks still run, and report
    their results. If a node fails, its groups stay down until 'sundog resume', and the journal logs an error. With
    --fail-over they fail over as usual.

    During maintenance you can restart, upgrade and reconfigure the coordinators, and the groups keep running. You can
    also disable the coordinators, unless you passed --fail-over.

    To suspend a single group, use 'sundog group suspend'. To empty a node, use 'sundog node drain'.

    \b
    Examples:
      sundog suspend --for 4h --reason "new switches"
      sundog suspend --for 30m --reason upgrade --fail-over
    """
    run_request(session, "suspend", reason=reason, for_s=for_s, fail_over=fail_over)
