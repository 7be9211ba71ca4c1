"""`sundog link`: shows the state of the heartbeat links."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.messages import msg
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.quorum import LinkMatrix

COLUMNS = ("TO", "FROM", "LINK", "STATE", "FOR")


@click.group(epilog=EXITS)
def command() -> None:
    """Show the state of the heartbeat links.

    \b
    Examples:
      sundog link list --lost
      sundog link list --json
    """


@command.command("list", epilog=EXITS)
@click.option("--lost", is_flag=True, help="Show only the links that are not up.")
@json_option
@pass_session
def list_links(session: Session, lost: bool) -> None:
    """List the state of each heartbeat link between the nodes.

    Each row shows whether node TO receives heartbeats from node FROM on one link, as reported to the leader. A disk
    heartbeat, which every cluster member writes to a shared partition, is listed as disk:NAME.

    \b
    States:
      up       heartbeats arrive
      lost     none arrive, but the node is heard in another way
      never    none have arrived since the coordinator started
      down     the node is not heard at all
      unknown  the receiving node is itself unreachable

    \b
    Examples:
      sundog link list
      sundog link list --lost
      sundog link list --json | jq '.links[] | select(.state != "up")'
    """
    answer = session.control.links()
    if lost:
        answer["links"] = [link for link in answer["links"] if link["state"] != "up"]
    session.print_result(format_links(answer), answer)


def format_links(answer: LinkMatrix) -> str:
    rows = [
        (
            link["to"],
            link["from"],
            link["link"],
            link["state"],
            "-" if link["for_s"] is None else formatting.format_age(link["for_s"]),
        )
        for link in answer["links"]
    ]
    text = formatting.table(COLUMNS, rows) if rows else msg("no link is lost")
    return (
        text
        if answer["leader"]
        else text
        + "\n"
        + msg("there is no leader, so only the heartbeats that {node} receives are shown", node=answer["node"])
    )
