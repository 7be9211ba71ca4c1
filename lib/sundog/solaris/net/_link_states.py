"""Reads the state of datalinks with dladm(8)."""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.solaris.host import Host
from sundog.solaris.net.dladm import COMMAND_TIMEOUT_S, DLADM
from sundog.solaris.parsable_output import split_fields
from sundog.system._answers import require_rows
from sundog.system.run import CommandFailed


class Datalink(NamedTuple):
    kind: str
    state: str
    over: str


def list_links(host: Host) -> dict[str, Datalink]:
    """Return all datalinks of the host by name. Raises CommandFailed."""
    result = host.run([DLADM, "show-link", "-p", "-o", "link,class,state,over"], timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    rows = [split_fields(line) for line in result.out.splitlines()]
    return require_rows(result, {row[0]: Datalink(*row[1:4]) for row in rows if len(row) == 4})


def is_down(datalinks: Mapping[str, Datalink], name: str) -> bool:
    """Return whether a datalink, or the one below it, is down.

    A VNIC may stay up without a cable while another client shares its link (mac_client_link_state in mac_client.c).
    """
    link = datalinks.get(name)
    if link is None:
        return False
    return link.state == "down" or (link.kind in ("vnic", "vlan") and is_down(datalinks, link.over))
