"""`sundog explain`: why a group is where it is, and what speaks against every other node."""

import click

from sundog.cli.parts import names
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.terminal import show


@click.command(epilog=EXITS)
@click.argument("group", shell_complete=names.groups)
@json_option
@pass_session
def command(session: Session, group: str) -> None:
    """Say why GROUP is where it is, node by node, as the cluster's leader sees it.

    \b
    Examples:
      sundog explain web
      sundog explain web --json | jq '.candidates[]'
    """
    explained = session.control.explain(group)
    owner = f" on {explained['owner']}" if explained.get("owner") and explained["state"] != "offline" else ""
    why = f": {show.reason(explained)}" if explained["why"] else ""
    first = f"{explained['group']} is {explained['state']}{owner}{why}"
    busy = explained.get("doing") or explained.get("waits_for_groups")
    moving = show.under_way(explained["group"], explained) if busy else ""
    first += "".join(f"\n{line}" for line in (moving, explained.get("waits")) if line)
    first += "".join(
        f"\n{show.printable(one['text'])}" for one in explained.get("strays") or () if one["text"] not in first
    )
    first += "".join(f"\n{line}" for line in show.stale_pools(group, explained))
    rows = [(candidate["node"], candidate["verdict"]) for candidate in explained["candidates"]]
    if explained["seen_by"] is None:
        first += "\nNo leader is known; this is what this node has of the ledger:"
    session.say(f"{first}\n\n{show.table(('NODE', 'VERDICT'), rows)}", explained)
