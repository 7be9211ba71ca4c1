"""Replies about the patching of the operating system."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply


class PatchedNode(TypedDict):
    """A node in a patch run."""

    node: Annotated[str, "The node."]
    step: Annotated[str, "`waiting`, `done`, or the step of the run."]
    boot_environment: Annotated[str, "Its boot environment before the run."]


class PatchStatus(TypedDict):
    """A run of `sundog upgrade --os`."""

    state: Annotated[str, "`running`, `done` or `failed`."]
    by: Annotated[str, "The operator."]
    since: Annotated[int, "The start, in seconds since 1970."]
    changed_at: Annotated[int, "The last change, in seconds since 1970."]
    node: Annotated[str, "The node whose turn it is, or was."]
    step: Annotated[str, "`check`, `drain`, `update`, `reboot` or `verify`; after the last node, `resources`."]
    node_lost: NotRequired[Annotated[bool, "True while that node is down outside its reboot, so that the step waits."]]
    text: Annotated[str, "The step or the result, for people."]
    problem: Annotated[str, "The reason why the step waits or has failed; otherwise empty."]
    remedy: Annotated[str, "After a failure: the next steps, with the way back."]
    nodes: Annotated[list[PatchedNode], "The nodes that had updates, in order."]
    updated_resources: Annotated[int, "The number of resources, such as zones, that were restarted for an update."]


class PatchSwitchover(TypedDict):
    """An expected switchover in a patch run."""

    group: Annotated[str, "The group."]
    source: Annotated[str, "The node that it leaves."]
    target: Annotated[str, "Its next node."]
    is_failback: Annotated[bool, "True if it follows the run, and false if it is part of the drain of `source`."]
    away_s: Annotated[float | None, "The expected downtime in seconds."]
    outage: NotRequired[Annotated[str, "The serving applications that would not start on the target, and why."]]
    zone_faults: NotRequired[Annotated[str, "The non-critical zones that would start on no node, and why."]]


class PatchRestart(TypedDict):
    """A resource that restarts at the end of a patch run, if it has updates."""

    resource: Annotated[str, "The resource, as GROUP.NAME."]
    away_s: Annotated[float | None, "The expected downtime in seconds, without the time of the update."]


class UnreadyNode(TypedDict):
    """A finding at which a patch run will stop after the node's reboot, unless the update repairs it."""

    node: Annotated[str, "The node."]
    group: Annotated[str, "The group that it is not ready for."]
    reason: Annotated[str, "The finding, for people."]
    remedy: Annotated[str, "The repair."]


class PatchPlanReply(Reply):
    """The plan of a patch run."""

    nodes: Annotated[list[str], "The nodes to patch, in order."]
    up_to_date: Annotated[list[str], "The nodes that have no updates."]
    switchovers: Annotated[list[PatchSwitchover], "The switchovers, in order."]
    restarts: Annotated[list[PatchRestart], "The possible restarts."]
    unready: NotRequired[Annotated[list[UnreadyNode], "The nodes to patch that are not ready for a group."]]
    started: Annotated[bool, "True if a run has begun."]


class PatchCheckReply(Reply):
    """The state of one host's packages."""

    has_updates: Annotated[bool, "True if pkg would update anything."]
    boot_environment: Annotated[str, "The boot environment that runs now."]
