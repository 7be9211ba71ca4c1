"""Extracts the data of a journal or history entry. The text is parsed only for older entries, which have no fields."""

from collections.abc import Mapping
from typing import Any

from sundog.core.cause import codes, legacy, sentences
from sundog.core.cause.codes import Cause
from sundog.messages import msg

Entry = Mapping[str, Any]

#: The codes that alerts send as warnings, each with the source of the warning. "" means the entry's own resource or
#: monitor.
WARNING_SOURCES = {
    "RESOURCE-WARNING": "",
    "STANDBY-UNFIT": msg("standby"),
    "PREFLIGHT-FAILED": msg("preflight"),
    "RESOURCE-NOT-ADDED": "apply",
    "EVENT-FAILED": msg("cluster link"),
    "STARTED-AGAIN": "",
    "STRAY-ACTIVE": msg("standby"),
}
#: The evidence for outages, which is only in the history: a group has failed, begins to stop, has started but
#: fails a check, or serves again.
SERVICE_DOWN = "SERVICE-DOWN"
SERVICE_STOPS = "SERVICE-STOPS"
SERVICE_WAITS = "SERVICE-WAITS"
SERVICE_UP = "SERVICE-UP"
LAST_HEARD = "LAST-HEARD"
#: Also only in the history: a node misses the votes for a leader; hears a node that the leader has declared down; or
#: starts a group on its replica.
QUORUM_LOST = "QUORUM-LOST"
STILL_HEARD = "STILL-HEARD"
LAST_ROUND = "LAST-ROUND"
SITE_TAKEOVER = "SITE-TAKEOVER"
#: The codes of the owner's health checks. A local restart of a resource changes nothing in the ledger.
HEALTH_CHECK_CODES = ("RESOURCE-ILL", "RESTARTING", "RESOURCE-WELL", SERVICE_DOWN)


def entry_cause(entry: Entry) -> Cause:
    """Return why a group or node has changed its state."""
    given = entry.get("fields", {}).get("cause")
    if isinstance(given, dict):
        return codes.from_json(given)
    return legacy.cause_of_entry(str(entry["code"]), str(entry["text"]))


def entry_check_result(entry: Entry) -> Cause:
    """Return the resource and monitor that an owner's entry is about, and the check result."""
    if isinstance(entry.get("fields", {}).get("cause"), dict):
        return entry_cause(entry)
    return legacy.finding_of_entry(str(entry["code"]), str(entry["text"]))


def check_result_fields(detail: str, resource: str = "", monitor: str = "") -> dict[str, Any]:
    """Return the `fields` of a journal entry that records this check result. `entry_check_result` reads them back."""
    found = Cause(codes.RESOURCE_FAILED, resource=resource, monitor=monitor, detail=detail).as_json()
    return {"cause": found, **{name: found[name] for name in ("resource", "monitor") if name in found}}


def entry_reason(entry: Entry) -> str:
    """Return the reason in an entry about a group, as text for people."""
    if entry["code"] in HEALTH_CHECK_CODES:
        return sentences.render_check_result(entry_check_result(entry))
    fields = entry.get("fields", {})
    if "cause" not in fields:
        return legacy.reason_of_entry(str(entry["text"]))
    further = fields["further_causes"] if isinstance(fields.get("further_causes"), list) else []
    return sentences.render_reason(
        (entry_cause(entry), *(codes.from_json(cause) for cause in further if isinstance(cause, dict)))
    )


def names_in(entry: Entry, field: str) -> list[str]:
    names = entry.get("fields", {}).get(field)
    return list(map(str, names)) if isinstance(names, list) else []


def clock_id(entry: Entry) -> str:
    """Return the ID of the cluster clock that stamped a record, or "" for a record of the first release."""
    return str(entry["clock"][0]) if "clock" in entry else ""


def silent_s(entry: Entry) -> float:
    """Return the seconds from the node's last heartbeat, or from the last good health check, until the entry."""
    if "silent_s" in entry:
        return float(entry["silent_s"])
    return legacy.silence_of_entry(str(entry["text"])) if entry["code"] == "NODE-DOWN" else 0.0
