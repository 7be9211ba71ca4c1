"""`sundog status`: the whole cluster at a glance, once or at every change."""

import sys
from typing import Any, Mapping, Sequence

import click

from sundog.cli.parts import names, resources
from sundog.cli.parts.patterns import matching
from sundog.cli.parts.session import EXITS, NO_DAEMON, Failed, Session, json_option, pass_session, until_interrupted
from sundog.control.client import Control, NoDaemon
from sundog.errors import SundogError
from sundog.solaris.log import harmless
from sundog.support import elsewhere
from sundog.terminal import show
from sundog.terminal.overview import overview

CLEAR = "\x1b[H\x1b[2J"
#: The leader's word on standbys is left out when it takes longer.
STANDBYS_S = 2.0


@click.command(epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=names.groups)
@click.option("--watch", "-w", is_flag=True, help="Show it again at every change, until control-C.")
@click.option("--all", "every", is_flag=True, help="A line for each group and problem, however many there are.")
@click.option(
    "--from", "node", default="", metavar="NODE", shell_complete=names.nodes, help="Show what that host knows; as root."
)
@click.option("--local", is_flag=True, help="Ask no other host.")
@json_option
@pass_session
def command(session: Session, groups: Sequence[str], watch: bool, every: bool, node: str, local: bool) -> int:
    """Show the health, what is wrong, what is under way, and what runs where.

    GROUP is a name or a shell pattern. It leaves out the other groups, and adds a table of the resources
    unless --watch, --from, --local or --json is given.

    The leader has a '*'. A group that is off was taken offline by an operator.

    If this host's coordinator is down or out of the cluster, root is shown what another host knows. The exit status is
    still 3 if it is down. --json and --watch keep to this host.

    \b
    Examples:
      sundog status
      sundog status web
      sundog status --watch
      sundog status --json | jq .groups.web.owner
    """
    if node:
        if watch or local:
            raise click.UsageError("--from does not go with --watch or --local")
        status = narrowed(elsewhere.status(node), groups)
        session.say(overview(status, {}, show.page(), every, remote=True), status)
        return 0
    if not watch:
        return once(session, groups, every, local or session.json)
    before = CLEAR if sys.stdout.isatty() and not session.json else ""
    with until_interrupted():
        for whole in session.control.changes():
            status = narrowed(whole, groups)
            text = seen(session, status, every)
            click.echo(before, nl=False)
            session.say(text + "\n", status)
    return 0


def narrowed(status: Mapping[str, Any], words: Sequence[str]) -> Mapping[str, Any]:
    """The status with only the groups that the words name; all of it without words. Raises Failed.

    Each node gets the names of all its `groups`, so that a busy node does not look empty.
    """
    if not words:
        return status
    groups = {name: status["groups"][name] for name in matching(words, status["groups"])}
    failures = [one for one in status.get("layout_failures", ()) if not one["group"] or one["group"] in groups]
    held = show.groups_by_owner(status)
    nodes = {name: {**node, "groups": held.get(name, [])} for name, node in status["nodes"].items()}
    problems = [one for one in status.get("problems", ()) if not one["group"] or one["group"] in groups]
    return {
        **status,
        "groups": groups,
        "nodes": nodes,
        **({"problems": problems} if "problems" in status else {}),
        **({"layout_failures": failures} if "layout_failures" in status else {}),
    }


def once(session: Session, groups: Sequence[str], every: bool, local: bool) -> int:
    try:
        status = session.control.status()
    except NoDaemon as error:
        if local or not from_another(session, groups, str(error), every):
            raise
        return NO_DAEMON
    why = f"{status['node']} is out of the cluster; 'sundog status --local' shows what it knows"
    if local or elsewhere.is_inside(status) or not from_another(session, groups, why, every):
        shown = narrowed(status, groups)
        text = seen(session, shown, every)
        if groups and not local:
            text += resource_table(session, list(shown["groups"]))
        session.say(text, shown)
    return 0


def resource_table(session: Session, groups: Sequence[str]) -> str:
    """Empty with a coordinator of an earlier version."""
    try:
        return "\n\n" + resources.table(resources.listed(session, groups))
    except Failed:
        return ""


def from_another(session: Session, groups: Sequence[str], why: str, every: bool) -> bool:
    """Show the status of a host that is in the cluster; False if none answers."""
    status = elsewhere.better_status(session.path)
    if status is not None:
        session.close()
        click.echo(harmless(f"sundog: {why}"), err=True)
        session.say(overview(narrowed(status, groups), {}, show.page(), every, remote=True), status)
    return status is not None


def seen(session: Session, status: Mapping[str, Any], every: bool) -> str:
    """As text; "" where JSON is wanted."""
    if session.json:
        return ""
    alone: Mapping[str, str] = {}
    if status.get("leader") and "problems" not in status:
        try:
            alone = Control(session.path, STANDBYS_S).standbys()
        except SundogError:  # a coordinator of an earlier version, or one that has just lost its leader
            pass
    alone = {name: why for name, why in alone.items() if name in status["groups"]}
    return overview(status, alone, show.page(), every)
