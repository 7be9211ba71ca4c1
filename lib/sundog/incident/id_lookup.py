"""Finds an incident by an ID that one node gave it, perhaps in a mail, before the nodes merged their histories."""

import re
from collections.abc import Sequence

from sundog.incident.model import Entry, Incident

#: An ID has the ledger version, the node if the first entry was local to that node, and a counter if the ID was in use.
_ID = re.compile(r"(?P<version>[0-9]{1,20})(?:-(?P<node>[^+]+))?(?:\+(?P<repeat>[0-9]{1,9}))?")
#: Entries with these codes end an incident, and never give one its ID.
_ENDINGS = ("JOINED", "NODE-REMOVED", "LEADER-BACK", "RESOURCE-WELL", "ADOPTED")


def find_incident(incidents: Sequence[Incident], wanted: str) -> Incident | None:
    """Return the incident with this ID, or else the incident that contains the entry from which the ID was made."""
    exact = next((incident for incident in incidents if incident.id == wanted), None)
    parts = _ID.fullmatch(wanted)
    if exact is not None or parts is None:
        return exact
    version = int(parts["version"])
    node = parts["node"] or ""
    named = [
        incident
        for incident in incidents
        if not incident.finding and any(_is_source_of_id(entry, version, node) for entry in incident.entries)
    ]
    # The loss of quorum was named after a version that belongs to the incident before it.
    named.sort(key=lambda incident: not any(entry["code"] == "NO-LEADER" for entry in incident.entries))
    if parts["repeat"]:
        others = [incident for incident in named if incident.id != wanted.partition("+")[0]]
        return others[min(max(int(parts["repeat"]), 1), len(others)) - 1] if others else next(iter(named), None)
    return next(iter(named), None)


def _is_source_of_id(entry: Entry, version: int, node: str) -> bool:
    if entry["code"] in _ENDINGS:
        return False
    if entry["code"] in ("NO-LEADER", "QUORUM-LOST") and node == f"{entry['node']}-quorum":
        return bool(entry.get("ledger") == version)
    if node:
        return bool(entry.get("own")) and entry["node"] == node and entry.get("ledger") == version
    if entry.get("own") and entry["code"] != "NO-LEADER":
        return False
    return version == entry.get("ledger") or version in entry.get("seen_as", ())
