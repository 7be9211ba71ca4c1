"""Reads the views of many logical units at once, from the copy that libstmf keeps in the SMF repository.

stmfadm takes a command for each unit, which is too slow for every health check. The repository's layout (libstmf,
store.c) is no stable interface, so it may only confirm that a unit has the expected views. Whatever is missing or has
another layout is left out, and the caller asks stmfadm.
"""

import re
from collections.abc import Mapping, Sequence

from sundog.resource.parts.iscsi.views import ALL, ViewEntry
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar

_SERVICE = "svc:/system/stmf"
_SETTINGS = "stmf_data"
_PROPERTIES = {"all_hosts", "host_group", "all_targets", "target_group", "lu_nbr"}
_GROUPS_PER_COMMAND = 500


def read_views(host: Host, counts: Mapping[str, int]) -> dict[str, set[ViewEntry]]:
    """Return the stored views by GUID. `counts` has the number of views that the kernel has for each unit."""
    names = {guid: [f"view_entry-{entry}-{guid}" for entry in range(count)] for guid, count in counts.items()}
    groups = _read_groups(host, [name for own in names.values() for name in own])
    if groups.get(_SETTINGS, {}).get("persist_method", "smf") != "smf":
        return {}  # the copy no longer follows the kernel
    found = {guid: {_parse_view(groups.get(name, {})) for name in own} for guid, own in names.items()}
    return {guid: set(filter(None, entries)) for guid, entries in found.items() if None not in entries}


def _read_groups(host: Host, names: Sequence[str]) -> dict[str, dict[str, str]]:
    """Return the properties of the groups that exist. They are named, because another group has the CHAP secrets."""
    groups: dict[str, dict[str, str]] = {}
    for first in range(0, len(names), _GROUPS_PER_COMMAND):
        options = [word for name in (_SETTINGS, *names[first : first + _GROUPS_PER_COMMAND]) for word in ("-p", name)]
        result = host.run([smf.SVCPROP, *options, _SERVICE], timeout_s=comstar.QUERY_TIMEOUT_S)
        if result.timed_out:
            return {}
        for group, prop, value in re.findall(r"(?m)^(\S+)/(\S+) \S+ (.*)$", result.out):
            groups.setdefault(group, {})[prop] = smf.unquote_value(value)
    return groups


def _parse_view(properties: Mapping[str, str]) -> ViewEntry | None:
    if properties.keys() != _PROPERTIES or not re.fullmatch("[0-9a-f]{16}", properties["lu_nbr"]):
        return None
    return ViewEntry(
        ALL if properties["all_hosts"] == "true" else properties["host_group"],
        ALL if properties["all_targets"] == "true" else properties["target_group"],
        str(int(properties["lu_nbr"][:4], 16)),
    )
