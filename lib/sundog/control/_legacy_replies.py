"""Adds the current fields to the replies of an earlier coordinator, which had that data only as text.

Every client passes its replies through here, so that commands and the console read only the current fields. No field
is changed or removed, and the texts of released versions never change. Health is not derived: it stays unknown.
A public function that may get a status from elsewhere, such as a saved one, reads it with `cause_of` and `scope_of`.

The parser of the texts is imported only for such a reply, so that a command starts without the core.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, cast

if TYPE_CHECKING:
    from sundog.control.replies.common import StateCause
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import MaintenanceEntry, MaintenanceScope
    from sundog.errors import SundogError
    from sundog.json_types import Answer

#: The operations whose replies may lack a field. Other replies use the same keys for other things.
UPGRADED_OPERATIONS = ("status", "watch", "quorum", "monitors")


def add_missing_fields(answer: Answer) -> Answer:
    """Add the missing fields to a reply in place, and return the reply."""
    status = answer.get("status", {})
    for group in status.get("groups", {}).values():
        group["cause"] = cause_of(group)
        if "health" not in status:
            _mark_unverified((group.get("monitors") or {}).values())
    for entry in status.get("maintenance", ()):
        entry["scope"] = scope_of(entry)
    for voter in answer.get("quorum", {}).get("holders", {}).values():
        if "answers" not in voter and "state" in voter:
            voter["answers"] = voter["state"].startswith(("answers", "votes in place", "stands by:"))
    if isinstance(answer.get("monitors"), list):
        _mark_unverified(answer["monitors"])
    return answer


def cause_of(group: GroupStatus) -> StateCause:
    """Return the cause of a group in the status: its `code`, and those of its fields that are set."""
    cause = group.get("cause")
    if cause:
        return cause
    from sundog.core.cause import legacy

    online_on = group.get("owner") or "" if group["state"] == "online" else ""
    return cast("StateCause", legacy.causes_of(group.get("why") or "", online_on)[0].as_json())


def _mark_unverified(monitors: Iterable[Answer]) -> None:
    for monitor in monitors:
        if monitor.get("warning") and "unverified" not in monitor:
            from sundog.core.cause import legacy

            if legacy.is_unverified(monitor):
                monitor["unverified"] = True


def scope_of(entry: MaintenanceEntry) -> MaintenanceScope:
    """Return the object of a maintenance entry."""
    if "scope" in entry:
        return entry["scope"]
    kind, _, name = entry["what"].partition(" ")
    scope: MaintenanceScope = {"node": "", "group": "", "name": ""}
    if "factor" in entry:
        scope["group"] = entry["group"]
    elif kind == "node":
        scope["node"] = name
    elif kind == "group":
        scope["group"] = name
    elif kind == "monitor":
        scope["name"] = name
    elif not name:
        scope["group"], _, scope["name"] = kind.partition(".")
    return scope


def code_of(refused: SundogError) -> str:
    """Return the code of a refusal. The error itself keeps its general code, which `--json` has always shown."""
    from sundog.core.cause import legacy

    return legacy.refusal_code(refused.code, refused.what)
