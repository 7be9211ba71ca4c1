"""Finds an incident by an id that a node has given it, perhaps in a mail, before the nodes had merged their views."""

import re
from typing import Optional, Sequence

from sundog.incident.model import Entry, Incident

#: The ledger version; the node, if the first entry was its own; a number, if the version had given an id before.
_ID = re.compile(r"(?P<version>[0-9]{1,20})(?:-(?P<node>[^+]+))?(?:\+(?P<repeat>[0-9]{1,9}))?")
#: Entries that come at the end of an incident, and never name one.
_ENDINGS = ("JOINED", "NODE-REMOVED", "LEADER-BACK", "RESOURCE-WELL", "ADOPTED")


def find(incidents: Sequence[Incident], wanted: str) -> Optional[Incident]:
    """Return the incident with this id, else the one that has the entry after which the id was made."""
    exact = next((one for one in incidents if one.id == wanted), None)
    parts = _ID.fullmatch(wanted)
    if exact is not None or parts is None:
        return exact
    version = int(parts["version"])
    node = parts["node"] or ""
    named = [one for one in incidents if not one.finding and any(_names(entry, version, node) for entry in one.entries)]
    # The loss of quorum was named after a version that belongs to the incident before it.
    named.sort(key=lambda one: not any(entry["code"] == "NO-LEADER" for entry in one.entries))
    if parts["repeat"]:
        others = [one for one in named if one.id != wanted.partition("+")[0]]
        return others[min(max(int(parts["repeat"]), 1), len(others)) - 1] if others else next(iter(named), None)
    return next(iter(named), None)


def _names(entry: Entry, version: int, node: str) -> bool:
    if entry["code"] in _ENDINGS:
        return False
    if node:
        return bool(entry.get("own")) and entry["node"] == node and entry.get("ledger") == version
    if entry.get("own") and entry["code"] != "NO-LEADER":
        return False
    return version == entry.get("ledger") or version in entry.get("seen_as", ())
