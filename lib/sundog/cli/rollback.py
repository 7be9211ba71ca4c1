"""`sundog rollback`: activates an earlier configuration again."""

from datetime import datetime
from functools import partial

import click

from sundog.cli.parts import config_change
from sundog.cli.parts._option_conflicts import refuse_beside
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.cli.parts.comment_option import comment_option
from sundog.language.authors import describe_author
from sundog.messages import msg
from sundog.terminal import formatting

_CHANGE_COLUMNS = 32


@click.command(epilog=EXITS)
@click.argument("version", type=click.IntRange(1), required=False)
@click.option("--list", "listed", is_flag=True, help="List the stored versions, with author and comment.")
@click.option("-n", "--dry-run", is_flag=True, help="Only show what would change.")
@config_change.yes_option
@config_change.check_option
@outage_option
@comment_option
@json_option
@pass_session
def command(
    session: Session, version: int | None, listed: bool, dry_run: bool, yes: bool, check: bool, comment: str
) -> int:
    """Return to the previous configuration, or to VERSION.

    The earlier configuration is checked and applied like any other, and gets a new version number. A second rollback
    therefore undoes the first.

    A zone or pool that was already running when a change added it keeps running, outside the cluster.

    \b
    Examples:
      sundog rollback --comment "the new address is in use"
      sundog rollback --list
      sundog rollback 7 --dry-run
    """
    if listed:
        refuse_beside("--list", "version", "comment")
    history = session.control.ask(op="versions", previous=version is None and not listed)
    base = history["version"]
    if listed:
        # At a terminal, a change of many groups would push the author and comment off the screen.
        shown = partial(formatting.truncate, room=_CHANGE_COLUMNS) if formatting.terminal_size().width else str
        rows = [
            (
                msg("{version} (active)", version=base) if entry["version"] == base else str(entry["version"]),
                f"{datetime.fromtimestamp(entry['time']):%Y-%m-%d %H:%M:%S}",
                shown(entry["change"] or "-"),
                describe_author(entry.get("author") or "-"),
                entry.get("comment") or "-",
            )
            for entry in history["versions"]
        ]
        session.print_result(formatting.table(("VERSION", "SAVED", "CHANGE", "AUTHOR", "COMMENT"), rows), history)
        return 0
    if version is None and base < 2:
        raise Failed(msg("there is no earlier configuration: the first one is active"))
    params = {"version": version or history.get("previous", base - 1), "base_version": base}
    change = config_change.request_preview(session, **params, check=check)
    if dry_run:
        session.record_change(False)
        return config_change.print_preview(session, change, unified=True)
    stop = config_change.confirm_change(session, change, msg("configuration {version}", version=params["version"]), yes)
    config_change.report_result(
        session, config_change.submit_change(session, op="rollback", **params, stop=stop, comment=comment)
    )
    if not session.json and not change["same"]:
        session.print_result(
            msg(
                "it is a copy of configuration {version}; another 'sundog rollback' returns to {base}",
                version=params["version"],
                base=base,
            ),
            None,
        )
    return 0
