"""What an entry of a chronicle or journal says, as data. The text is only consulted for entries without fields."""

from typing import Any, Mapping

from sundog.core.cause import codes, legacy, sentences
from sundog.core.cause.codes import Cause

Entry = Mapping[str, Any]

#: Codes that alerts send as warnings, and who warns; "": the resource or monitor that the entry is about.
WARNINGS = {
    "RESOURCE-WARNING": "",
    "STANDBY-UNFIT": "standby",
    "PREFLIGHT-FAILED": "preflight",
    "RESOURCE-NOT-ADDED": "apply",
    "EVENT-FAILED": "cluster link",
    "STARTED-AGAIN": "",
    "STRAY-ACTIVE": "standby",
    "STRAY-EXPIRED": "standby",
}
#: The owner's health checks. A resource that is restarted where it runs changes nothing in the ledger.
CHECKS = ("RESOURCE-ILL", "RESTARTING", "RESOURCE-WELL")


def cause(entry: Entry) -> Cause:
    """Return why a group or node has changed its state."""
    given = entry.get("fields", {}).get("cause")
    if isinstance(given, dict):
        return codes.from_json(given)
    return legacy.cause_of_entry(str(entry["code"]), str(entry["text"]))


def finding(entry: Entry) -> Cause:
    """Return the resource and monitor that an owner's entry is about, and what was found."""
    if isinstance(entry.get("fields", {}).get("cause"), dict):
        return cause(entry)
    return legacy.finding_of_entry(str(entry["code"]), str(entry["text"]))


def finding_fields(detail: str, resource: str = "", monitor: str = "") -> dict[str, Any]:
    """Return the `fields` of a journal entry from which `finding` reads this."""
    found = Cause(codes.RESOURCE_FAILED, resource=resource, monitor=monitor, detail=detail).as_json()
    return {"cause": found, **{name: found[name] for name in ("resource", "monitor") if name in found}}


def reason(entry: Entry) -> str:
    """Return the reason of an entry about a group, for people."""
    if entry["code"] in CHECKS:
        return sentences.check_result(finding(entry))
    fields = entry.get("fields", {})
    if "cause" not in fields:
        return legacy.reason_of_entry(str(entry["text"]))
    further = fields["further_causes"] if isinstance(fields.get("further_causes"), list) else []
    return sentences.reason((cause(entry), *(codes.from_json(one) for one in further if isinstance(one, dict))))


def silent_s(entry: Entry) -> float:
    """Return how long before the entry the node was last heard, or the health check was last good."""
    if "silent_s" in entry:
        return float(entry["silent_s"])
    return legacy.silence_of_entry(str(entry["text"])) if entry["code"] == "NODE-DOWN" else 0.0
