"""Reads, creates and removes the views through which a target's initiators see a logical unit."""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from sundog.resource.parts.iscsi.settings import Params
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar
from sundog.solaris.storage.comstar import STMFADM, run_change
from sundog.system.run import CommandFailed

#: The name of the host group or target group in a view that has none.
ALL = "All"
_PARALLEL_COMMANDS = 4
_NO_VIEWS = ("no views found", "not found")


class ViewEntry(NamedTuple):
    """The host group, target group and LUN of a view, as list-view prints them. Solaris may print the LUN `Auto`."""

    hosts: str
    targets: str
    number: str

    def overlaps(self, other: "ViewEntry") -> bool:
        """Return whether an initiator would have both views at one LUN, if one target had both."""
        return self.number == other.number and (self.hosts == other.hosts or ALL in (self.hosts, other.hosts))


def list_views(host: Host, unit: str) -> dict[str, ViewEntry]:
    """Return the unit's views by entry number. Raises CommandFailed."""
    result = host.run([STMFADM, "list-view", "-l", unit], timeout_s=comstar.QUERY_TIMEOUT_S)
    if not result.ok and not any(message in result.err for message in _NO_VIEWS):
        raise CommandFailed(result)
    output = result.out
    entries = re.findall(r"View Entry: *(\d+)\s+Host group *: (.*)\s+Target group *: (.*)\s+LUN *: (.*)", output, re.I)
    return {entry: ViewEntry(*view) for entry, *view in entries}


def list_views_of_units(host: Host, units: Sequence[str]) -> dict[str, dict[str, ViewEntry]]:
    """Like `list_views`, by GUID. Raises CommandFailed."""
    return map_units(lambda unit: list_views(host, unit), units)


def map_units[Result](action: Callable[[str], Result], units: Sequence[str]) -> dict[str, Result]:
    """Read or change the views of several units at once, and return the result for each.

    The kernel changes views under a mutex, and libstmf stores those of each unit in its own property groups (store.c).
    """
    if len(units) < 2 * _PARALLEL_COMMANDS:
        return {unit: action(unit) for unit in units}
    from concurrent.futures import ThreadPoolExecutor

    with ThreadPoolExecutor(_PARALLEL_COMMANDS) as workers:
        return dict(zip(units, workers.map(action, units)))


def configured_host_groups(params: Params) -> tuple[str, ...]:
    """Return the host groups that may see the volumes. Without `host_groups`, each initiator has one of its name."""
    if params.host_groups is not None:
        return tuple(dict.fromkeys(params.host_groups))
    return (ALL,) if params.initiators is None else tuple(dict.fromkeys(params.initiators))


def wanted_views(params: Params, number: int, hosts: Sequence[str] | None = None) -> set[ViewEntry]:
    """Return the views of a volume. `hosts` restricts them to some host groups, and never adds to the configuration."""
    groups = configured_host_groups(params)
    if hosts is not None:
        groups = tuple(group for group in hosts if group in groups or groups == (ALL,))
    return {ViewEntry(group, params.target, str(number)) for group in groups}


def add_view(host: Host, unit: str, view: ViewEntry) -> None:
    hosts = () if view.hosts == ALL else ("-h", view.hosts)
    run_change(host.run, STMFADM, "add-view", "-n", view.number, "-t", view.targets, *hosts, unit)


def remove_view(host: Host, unit: str, entry: str) -> None:
    run_change(host.run, STMFADM, "remove-view", "-l", unit, entry)
