"""Adds the current fields to replies from coordinators of earlier versions, which had that data only as text.

The texts of released versions never change. Health is not derived here: the health of such a cluster is unknown.
"""

from sundog.core.cause.legacy import causes_of
from sundog.json_types import Answer


def add_missing_fields(answer: Answer) -> Answer:
    """Add the missing fields to a `status` or `quorum` reply in place, and return the reply."""
    status = answer.get("status", {})
    for group in status.get("groups", {}).values():
        if "cause" not in group:
            online_on = group["owner"] if group["state"] == "online" else ""
            group["cause"] = causes_of(group["why"], online_on)[0].as_json()
    for row in status.get("maintenance", ()):
        if "scope" not in row:
            row["scope"] = _parse_scope(row)
    for voter in answer.get("quorum", {}).get("holders", {}).values():
        if "answers" not in voter:
            voter["answers"] = voter["state"].startswith(("answers", "votes in place", "stands by:"))
    return answer


def _parse_scope(row: Answer) -> dict[str, str]:
    kind, _, name = row["what"].partition(" ")
    scope = {"node": "", "group": "", "name": ""}
    if "factor" in row:
        scope["group"] = row["group"]
    elif kind in ("node", "group"):
        scope[kind] = name
    elif kind == "monitor":
        scope["name"] = name
    elif not name:
        scope["group"], _, scope["name"] = kind.partition(".")
    return scope


def is_unhealthy(group: Answer) -> bool:
    """Return whether a group of an earlier version is unhealthy, for `sundog_group_ill`.

    Every node knows the failure that the ledger records, but only the owner has the check results.
    """
    results = (*group.get("watch", {}).values(), *group.get("monitors", {}).values())
    has_failed = any(result["state"] == "bad" and result.get("acts", True) for result in results)
    return group["state"] == "online" and (bool(group.get("ill")) or has_failed)
