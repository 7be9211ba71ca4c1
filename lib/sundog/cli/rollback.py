"""`sundog rollback`: put an earlier configuration in force again."""

from datetime import datetime
from functools import partial
from typing import Optional

import click

from sundog.cli.parts import changes
from sundog.cli.parts.comment import comment_option
from sundog.cli.parts.session import EXITS, Failed, Session, json_option, pass_session
from sundog.terminal import show

_CHANGE_COLUMNS = 32


@click.command(epilog=EXITS)
@click.argument("version", type=click.IntRange(1), required=False)
@click.option("--list", "listed", is_flag=True, help="List the kept versions, with author and comment.")
@click.option("-n", "--dry-run", is_flag=True, help="Only say what it would do.")
@changes.confirming
@changes.checking
@comment_option
@json_option
@pass_session
def command(
    session: Session, version: Optional[int], listed: bool, dry_run: bool, yes: bool, check: bool, comment: str
) -> int:
    """Go back to the previous configuration, or to VERSION.

    It is checked and applied like any other, and gets a new version number. So a second rollback undoes the first.

    \b
    Examples:
      sundog rollback --comment "the new address is in use"
      sundog rollback --list
      sundog rollback 7 --dry-run
    """
    kept = session.control.ask(op="versions", previous=version is None and not listed)
    base = kept["version"]
    if listed:
        # At a terminal a change of many groups would push author and comment out of sight.
        shown = partial(show.shortened, room=_CHANGE_COLUMNS) if show.page().width else str
        rows = [
            (
                f"{one['version']}{' (in force)' * (one['version'] == base)}",
                f"{datetime.fromtimestamp(one['time']):%Y-%m-%d %H:%M:%S}",
                shown(one["change"] or "-"),
                one.get("author") or "-",
                one.get("comment") or "-",
            )
            for one in kept["versions"]
        ]
        session.say(show.table(("VERSION", "SAVED", "CHANGE", "AUTHOR", "COMMENT"), rows), kept)
        return 0
    if version is None and base < 2:
        raise Failed("there is no earlier configuration: the first one is in force")
    words = {"version": version or kept.get("previous", base - 1), "base_version": base}
    change = changes.foretold(session, **words, check=check)
    if dry_run:
        session.record_change(False)
        return changes.show_only(session, change, unified=True)
    stop = changes.agreed(session, change, f"configuration {words['version']}", yes)
    changes.report(session, changes.carry_out(session, op="rollback", **words, stop=stop, comment=comment))
    if not session.json and not change["same"]:
        session.say(
            f"it is a copy of configuration {words['version']}; another 'sundog rollback' returns to {base}", None
        )
    return 0
