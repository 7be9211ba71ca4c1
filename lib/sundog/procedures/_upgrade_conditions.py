"""The conditions on which `sundog upgrade` and `sundog upgrade --os` begin, and go on to the next node. Pure."""

from __future__ import annotations

from typing import TYPE_CHECKING, Optional

from sundog.core.cause import codes
from sundog.core.cause.state_words import describe_group_state
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus


def find_upgrade_blockers(status: ClusterStatus, before: Optional[ClusterStatus] = None) -> list[str]:
    """Return the reasons why no further node may be upgraded.

    Patching moves groups, so each must serve. An upgrade of the package moves none, and may be the repair for a group
    that is down. It passes the status `before` the last node's turn, and then no group may be worse than it was.
    """
    blockers = [] if status["leader"] else [msg("there is no leader")]
    for name, node in status["nodes"].items():
        links = node.get("links", {}).values()
        if node["state"] != "up" or node.get("detached") or (links and "up" not in links):
            blockers.append(msg("{name} is not up", name=name))
    for name, group in status["groups"].items():
        if before is None:
            is_ready = bool(group["serving"]) or (group["state"] == "offline" and group["wanted"] != "online")
        else:
            is_settled = group["state"] in ("online", "offline")
            is_ready = is_settled and _rank_service(group) >= _rank_service(before["groups"].get(name))
        if not is_ready:
            service = group.get("service")
            state, why = (service["label"], service["reason"]) if service else (group["state"], group["why"])
            blockers.append(
                msg("group {name} is {state} ({why})", name=name, state=describe_group_state(state), why=why)
            )
    # A daemon keeps a driver that it has loaded only until the upgrade restarts it.
    for problem in status.get("problems", ()):
        if (problem["code"], problem["subject"]["name"]) == ("check-warning", "optional-parts"):
            blockers.append(problem["message"])
    if before is not None and "patch" in status and status["patch"]["state"] == "running":
        blockers.append(msg("the cluster is being patched"))
    return blockers


def _rank_service(group: Optional[GroupStatus]) -> int:
    """Return 0 if the group is down, 2 if it serves, and 1 if it runs without a verdict."""
    if group is None or group["state"] != "online":
        return 0
    if "service" in group:
        return (False, None, True).index(group["serving"])
    return int(group["cause"]["code"] != codes.UNHEALTHY)
