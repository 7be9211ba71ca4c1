"""Chooses the one word for the state of a zone or another resource. Replies keep their codes.

console/static/base/zones.js has the same rules, and the tests of both share one table of cases.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus, ResourceRow, ServiceStatus, StoppedResource

FAILED = "failed"
#: The labels of a failed service that is neither starting nor stopping.
_SETTLED_FAILURES = ("unhealthy", "offline", "down")


def label_instance(reported: str, stop: StoppedResource | None = None) -> str:
    """Return the word for a state of SMF, whose `maintenance` means planned work everywhere else in Sundog."""
    if reported == "maintenance":
        return FAILED
    if stop is None or reported in ("unproven", "unknown"):
        return reported
    return "stopping" if reported.startswith("online") and not stop["halted"] else "off"


def label_application(group: GroupStatus, resource: str) -> str:
    """Return the word for a zone or another application, by the name of its main resource.

    It has `failed` if it does not run, or if its own check fails. It is `unhealthy` if something else keeps it from
    serving.
    """
    if "service" not in group or group["service"]["state"] == "unknown":
        return "unknown"
    reported = (group.get("resources") or {}).get(resource, "unknown")
    if stop := group.get("stopped_resources", {}).get(resource):
        return label_instance("disabled" if reported == "unknown" else reported, stop)
    service: ServiceStatus = group.get("applications", {}).get(resource) or group["service"]
    if service["state"] != FAILED or service["label"] not in _SETTLED_FAILURES:
        return service["label"]
    is_own_failure = service["resource"] == resource and not service.get("only_reports")
    return FAILED if reported != "online" or is_own_failure else "unhealthy"


def label_row(row: ResourceRow) -> str:
    """Return the word for a row of the list of resources, which lacks the states of the applications."""
    label = label_instance(row["state"], row.get("stopped"))
    service = row.get("service")
    if "zone" not in row.get("settings", ()) or "stopped" in row or service is None:
        return label
    if service["state"] != FAILED or service["label"] not in _SETTLED_FAILURES:
        return label
    is_down = service["resource"] == row["resource"] or service.get("applications", {}).get(row["resource"]) == "down"
    return FAILED if row["health"] == "bad" or is_down and label != "online" else label
