"""Adds today's fields to the answers of a coordinator of an earlier version, which had them only as text.

The texts of released versions never change. No health is derived here: such a cluster's health is unknown.
"""

from sundog.core.cause.legacy import causes_of
from sundog.json_types import Answer


def complete(answer: Answer) -> Answer:
    """Fill in the missing fields of a status or of the voters, in place, and return the answer."""
    status = answer.get("status", {})
    for group in status.get("groups", {}).values():
        if "cause" not in group:
            online_on = group["owner"] if group["state"] == "online" else ""
            group["cause"] = causes_of(group["why"], online_on)[0].as_json()
    for row in status.get("maintenance", ()):
        if "scope" not in row:
            row["scope"] = _scope(row)
    for voter in answer.get("quorum", {}).get("holders", {}).values():
        if "answers" not in voter:
            voter["answers"] = voter["state"].startswith(("answers", "votes in place", "stands by:"))
    return answer


def _scope(row: Answer) -> dict[str, str]:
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
    """For `sundog_group_ill` as it was: every node has the ledger's word, and only the owner has the results."""
    results = (*group.get("watch", {}).values(), *group.get("monitors", {}).values())
    has_failed = any(one["state"] == "bad" and one.get("acts", True) for one in results)
    return group["state"] == "online" and (bool(group.get("ill")) or has_failed)
