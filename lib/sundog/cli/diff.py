"""`sundog diff`: previews the effect of a configuration file on the running cluster."""

import click

from sundog.cli.parts import completion, config_change
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.config_change import next_boot_option


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), callback=completion.resolve_config_path)
@click.option("-u", "--unified", is_flag=True, help="Also show the lines that differ.")
@next_boot_option
@config_change.check_option
@outage_option
@json_option
@pass_session
def command(session: Session, file: str, unified: bool, check: bool, next_boot: bool = False) -> int:
    """Show what 'sundog apply FILE' would change.

    The command lists the groups that would stop, restart, move or start. It changes nothing. Times are estimated from
    each group's recent starts and stops. The exit status is 1 if the cluster would refuse FILE.

    \b
    Examples:
      sundog diff new/cluster.yaml -u
      sundog diff new/cluster.yaml --json | jq .interrupts
    """
    cluster, base = config_change.load_file(session, file)
    options = {"next_boot": True} if next_boot else {}
    change = config_change.request_preview(
        session, **config_change.source_texts(cluster), base_version=base, check=check, **options
    )
    return config_change.print_preview(session, change, unified)
