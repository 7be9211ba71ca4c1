"""Identifies the failures in an incident by codes and fields, to tell a new failure from a repeated one. Pure."""

from collections.abc import Iterable, Iterator

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident.failure_origins import CHECK, METHOD, find_origin
from sundog.incident.model import Entry

#: The steps of one recovery. They repeat the failure that began it.
_RECOVERY_STEPS = (codes.RESOURCE_FAILED, codes.UNHEALTHY, codes.FAILOVER)
#: The recovery cannot continue.
_OBSTACLES = (*codes.UNPLACED, codes.WAITS_FOR_FENCE)
_RECOVERY_CODES = ("RESOURCE-WELL", "GROUP-WELL", "GROUP-ONLINE", entry_fields.SERVICE_UP)


def identify_failures(entries: Iterable[Entry]) -> frozenset[str]:
    """Return a key for each different failure. Retries add none, on whichever node they run."""
    return frozenset(key for entry in entries for key in _identify(entry))


def _identify(entry: Entry) -> Iterator[str]:
    group = entry.get("group")
    if entry["code"] == "NODE-DOWN":
        yield f"@{entry['node']}"
    if "lost_writes" in entry.get("fields", {}):
        yield f"{group}/lost-writes/{entry.get('ledger')}"
    if not group or entry["code"] in _RECOVERY_CODES:
        return
    origin = find_origin(entry, 0.0)
    cause = origin.cause
    if origin.kind in (CHECK, METHOD) or cause.code in _OBSTACLES:
        code = CHECK if cause.code in _RECOVERY_STEPS else origin.finding or cause.code
        yield f"{group}/{code}/{cause.resource}/{cause.monitor}"
