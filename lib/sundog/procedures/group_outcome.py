"""Decides whether a request for a group has succeeded, failed or is still in progress.

The functions are pure: they compare the group's status before the request with its current status.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from sundog.messages import join, msg
from sundog.procedures import group_causes
from sundog.terminal.formatting import describe_service_cause, has_service_state, is_unconfirmed

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupExplanation, GroupStatus
    from sundog.control.replies.status import ClusterStatus

    class OwnedGroup(GroupStatus):
        owner_lost: bool


#: Only the Pacemaker agent reports this as a cause. It is also the error code of a start that lacks a resource.
PARTLY_ACTIVE = "partly-active"


class GroupGoal(NamedTuple):
    """A request for a group. `before` is the group's entry in the status before the request."""

    request: str  # online | offline | move | restart
    group: str
    node: str  # empty: wherever the cluster places it
    before: GroupStatus


class GoalOutcome(NamedTuple):
    """The outcome of a request for a group."""

    ok: bool
    text: str
    remedy: str = ""
    code: str = ""  # the error code
    ended_at: float = 0.0  # after a wait: when the group reached this state, or the time ran out (time.monotonic)

    @property
    def is_late(self) -> bool:
        return self.code == "timeout"


def is_restarting(entry: GroupStatus) -> bool:
    return entry["cause"]["code"] == group_causes.RESTART_REQUESTED


def is_in_use(entry: GroupStatus) -> bool:
    """Return whether the group's graceful stop was aborted because of blocking processes."""
    return entry["cause"]["code"] == group_causes.STOP_ABORTED


def is_partly_active(entry: GroupStatus) -> bool:
    """Return whether Pacemaker runs some resources of the group, and will not start the others."""
    return entry["cause"]["code"] == PARTLY_ACTIVE


def with_owner(status: ClusterStatus, entry: GroupStatus) -> OwnedGroup:
    """Return a group of the status with `owner_lost`: whether its owner is down, or this node cannot know."""
    owner = status["nodes"].get(entry.get("owner") or "")
    # On a detached node, a group keeps running without a coordinator.
    is_down = owner is not None and owner.get("state", "up") != "up" and not owner.get("detached")
    return {**entry, "owner_lost": is_down or not status.get("leader", True)}


def has_lost_owner(entry: GroupStatus) -> bool:
    """Return whether the group's owner is down or unknown.

    The ledger lists the group as online until the dead owner is fenced, or until its lease has expired.
    """
    return entry["state"] != "offline" and (
        entry["cause"]["code"] == group_causes.WAITS_FOR_FENCE or bool(entry.get("owner_lost"))
    )


def is_online(entry: GroupStatus) -> bool:
    return entry["state"] == "online" and not has_lost_owner(entry) and not is_unconfirmed(entry)


def find_outcome(goal: GroupGoal, now: GroupStatus | None) -> GoalOutcome | None:
    """Return the outcome of the request, or None while it is in progress."""
    if now is None:
        return GoalOutcome(False, msg("group {group} is not in the configuration any more", group=goal.group))
    if is_reached(goal, now):
        if now["state"] == "online":
            return GoalOutcome(True, _describe_started(goal.group, now))
        return GoalOutcome(True, msg("{group} is offline", group=goal.group))
    if has_lost_owner(now):
        return fencing_failure(goal, now) if goal.request == "online" else None
    if significant_fields(now) == significant_fields(goal.before):
        return None
    if now["state"] == "stop-failed":
        return GoalOutcome(
            False,
            msg("{group} could not be stopped on {owner}: {why}", group=goal.group, owner=now["owner"], why=now["why"]),
            code=group_causes.STOP_FAILED,
        )
    if goal.request != "offline" and now["wanted"] == "offline" and not is_restarting(now):
        return GoalOutcome(False, msg("{group} was taken offline meanwhile: {why}", group=goal.group, why=now["why"]))
    if goal.request == "offline" and now["wanted"] == "online" and goal.before["wanted"] == "offline":
        return GoalOutcome(
            False, msg("{group} was requested online meanwhile: {why}", group=goal.group, why=now["why"])
        )
    if goal.request != "offline" and is_partly_active(now):
        return GoalOutcome(
            False,
            msg("{group} runs only in part on {owner}: {why}", group=goal.group, owner=now["owner"], why=now["why"]),
            code=PARTLY_ACTIVE,
        )
    if now["state"] == "online" and now["epoch"] > goal.before["epoch"]:
        return GoalOutcome(
            False,
            msg("{group} came online on {owner} instead: {why}", group=goal.group, owner=now["owner"], why=now["why"]),
        )
    has_new_reason = (now["why"], now.get("since")) != (goal.before["why"], goal.before.get("since"))
    return aborted_stop(goal, now) if has_new_reason else None


def _describe_started(group: str, now: GroupStatus) -> str:
    """Describe a group whose resources have started. Its health checks do not decide the outcome."""
    text = msg("{group} is online on {node}", group=group, node=now["owner"])
    if not has_service_state(now, "failed"):
        return text
    return msg("{text}, but unhealthy: {reason}", text=text, reason=describe_service_cause(now["service"]))


def find_partial_start(goal: GroupGoal, now: GroupStatus | None) -> GoalOutcome | None:
    """Return a failure if a resource has not started, else None.

    A resource that was already down in the running group does not fail a move or restart.
    """
    if now is None or now["state"] != "online" or not has_service_state(now, "failed"):
        return None
    known = _list_stopped(goal.before) if goal.before["state"] == "online" else set()
    if _list_stopped(now) <= known:
        return None
    why = describe_service_cause(now["service"])
    return GoalOutcome(
        False,
        msg("{group} runs only in part on {owner}: {why}", group=goal.group, owner=now["owner"], why=why),
        msg("see 'sundog explain {group}' and 'sundog log'", group=goal.group),
        PARTLY_ACTIVE,
    )


def _list_starting(group: GroupStatus) -> set[str]:
    """Return the resources of the applications that are still starting. A group goes online without a slow one."""
    applications = group.get("applications", {}).values()
    failed = {
        name for application in applications if application["state"] == "failed" for name in application["resources"]
    }
    return {
        name
        for application in applications
        if application["state"] == "interrupted"
        for name in application["resources"]
    } - failed


def _list_stopped(group: GroupStatus) -> set[str]:
    stopped = {name for name, state in group["resources"].items() if state != "online"}
    stopped.difference_update(group.get("stopped_resources", ()), _list_starting(group))
    # The ledger has the failure before the owner's report reaches other nodes.
    failed = group["cause"].get("resource") if group["ill"] else None
    return stopped | {failed} if failed else stopped


def fencing_failure(goal: GroupGoal, now: GroupStatus) -> GoalOutcome | None:
    """Return a failure if the group's owner is down and could not be fenced, else None.

    Such a group cannot start anywhere while the fence devices keep failing.
    """
    cause = now["cause"]
    if cause["code"] != group_causes.WAITS_FOR_FENCE or not cause.get("detail"):
        return None
    node = cause.get("node") or now["owner"]
    return GoalOutcome(
        False,
        msg(
            "{group} is not serving: its owner {node} is down and could not be fenced: {detail}",
            group=goal.group,
            node=node,
            detail=cause["detail"],
        ),
        msg(
            "it starts elsewhere when fencing succeeds; if {node} is verified to be off, run 'sundog fence "
            "confirm {node}'",
            node=node,
        ),
        group_causes.WAITS_FOR_FENCE,
    )


def significant_fields(entry: GroupStatus) -> tuple[Any, ...]:
    """Return the fields that a request can change. Ages and the check results of resources are ignored."""
    return tuple(entry.get(key) for key in ("state", "owner", "epoch", "wanted", "why", "since"))


def has_progressed(before: GroupStatus | None, now: GroupStatus | None) -> bool:
    """Return whether the group or its replica has changed. In a busy cluster, every status has new ages."""
    if before is None or now is None:
        return before is not now
    has_changed = significant_fields(before) != significant_fields(now)
    return has_changed or _summarise_replica(before) != _summarise_replica(now)


def _summarise_replica(entry: GroupStatus) -> tuple[Any, ...]:
    replica = entry.get("replica")
    if not replica:
        return ()
    return replica["source"], replica["in_step"], {node: copy["state"] for node, copy in replica["copies"].items()}


def advise_after_aborted_stop(command: str) -> str:
    """`command` forces the stop, which does not help if the cause is on the target."""
    return msg(
        "try again when that cause is gone; to force the stop, which ends blocking processes and may reset the host, "
        "run: {command}",
        command=command,
    )


def aborted_stop(goal: GroupGoal, now: GroupStatus | None) -> GoalOutcome | None:
    """Return a failure if the group's stop was aborted, else None.

    The group may have had downtime: after a stop that fails halfway, the owner starts the stopped resources again.
    """
    if now is None or now["state"] != "online" or now["epoch"] != goal.before["epoch"] or not is_in_use(now):
        return None
    # A request to bring the group online on another node is a move.
    verb = "offline" if goal.request in ("offline", "restart") else "move"
    node = f" --node {goal.node}" if goal.node else ""
    command = f"sundog group {verb} {goal.group}{node} --force"
    remedy = advise_after_aborted_stop(command)
    if goal.request == "restart":
        remedy = msg(
            "try again when that cause is gone; to stop the group even if it cannot start again, run: {command}",
            command=f"{command} && sundog group online {goal.group} --node {now['owner']}",
        )
    if now["cause"].get("node"):
        remedy = msg("see 'sundog replica list', and repeat the command when the replica has caught up")
    return GoalOutcome(
        False,
        msg(
            "the stop of {group} was aborted, and it remains on {owner}: {detail}",
            group=goal.group,
            owner=now["owner"],
            detail=now["cause"].get("detail", ""),
        ),
        remedy,
        group_causes.STOP_ABORTED,
    )


def is_reached(goal: GroupGoal, now: GroupStatus) -> bool:
    if goal.request == "offline":
        return bool(now["state"] == "offline" and now["wanted"] in ("offline", "stopped"))
    if not is_online(now) or now["wanted"] != "online" or is_partly_active(now):
        return False
    if goal.request == "restart":
        return bool(now["epoch"] > goal.before["epoch"])
    if goal.node:
        return bool(now["owner"] == goal.node)
    return goal.request == "online" or bool(now["owner"] != goal.before["owner"])


def awaits_replica_reports(entry: GroupStatus | None) -> bool:
    """Return whether the group's source is about to be chosen, when all reports on its copies have arrived."""
    replica = entry.get("replica") if entry else None
    if not replica or replica["source"]:
        return False
    copies = replica["copies"].values()
    if any(copy["cause"] for copy in copies):
        return False
    states = [copy["state"] for copy in copies if copy["state"] != "none"]
    return "unknown" in states or states == ["foreign"]


def placement_failure(explanation: GroupExplanation) -> GoalOutcome | None:
    """Return a failure, with the reason for each node, if no node can run an offline group. Otherwise return None."""
    candidates = explanation["candidates"]
    if explanation["state"] != "offline" or any(candidate["verdict"] in ("chosen", "fits") for candidate in candidates):
        return None
    reasons = join(
        "; ",
        (msg("{node} ({verdict})", node=candidate["node"], verdict=candidate["verdict"]) for candidate in candidates),
    )
    return GoalOutcome(
        False,
        msg("{group} stays offline, no node can run it: {reasons}", group=explanation["group"], reasons=reasons),
        msg(
            "it starts automatically as soon as one can, unless you run 'sundog group offline {group}'; see "
            "'sundog explain {group}' and 'sundog log'",
            group=explanation["group"],
        ),
        group_causes.NO_NODE,
    )
