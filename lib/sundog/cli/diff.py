"""`sundog diff`: what applying a file would do to the running cluster."""

import click

from sundog.cli.parts import changes, names
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), callback=names.exported_file)
@click.option("-u", "--unified", is_flag=True, help="Also show the lines that differ.")
@changes.checking
@json_option
@pass_session
def command(session: Session, file: str, unified: bool, check: bool) -> int:
    """Say what 'sundog apply FILE' would stop, restart, move or start.

    Nothing is changed. The times are those of each group's last starts and stops. The exit status is 1 if the cluster
    would refuse FILE.

    \b
    Examples:
      sundog diff new/cluster.yaml -u
      sundog diff new/cluster.yaml --json | jq .interrupts
    """
    cluster, base = changes.from_file(session, file)
    change = changes.foretold(session, **changes.texts(cluster), base_version=base, check=check)
    return changes.show_only(session, change, unified)
