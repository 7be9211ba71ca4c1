"""Replies about single nodes: their drain, their silence, their addresses and their usage."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply


class DrainedGroup(TypedDict):
    """A group in a drain."""

    group: Annotated[str, "The group."]
    step: Annotated[str, "`blocked`, `moving`, `waiting` for its turn, or `done`: online on another node."]
    to: Annotated[str | None, "Its new node; null until one is chosen."]
    code: Annotated[str, "If it is blocked: `in-use`, `suspended`, `no-node`, `stop-failed` or `not-running`."]
    reason: Annotated[str, "If it is blocked: the reason, for people."]


class SwitchOffHazard(TypedDict):
    """A reason against switching a node off."""

    code: Annotated[
        str,
        "`not-drained`, `groups-left`, `stray`, `replica-source`, `vote-needed`, `other-drains`, `voters-changing` or "
        "`cut-off`.",
    ]
    message: Annotated[str, "The reason, for people."]
    remedy: Annotated[str, "The next step, for people."]


class DrainStatusReply(Reply):
    """The progress of a drain."""

    groups: Annotated[list[DrainedGroup], "The groups that are on the node or have left it, the blocked ones first."]
    safe_to_switch_off: Annotated[bool, "True if there is no hazard."]
    hazards: Annotated[list[SwitchOffHazard], "The reasons against cutting the node's power now."]


class SilentNode(TypedDict):
    """A member whose heartbeats are missing, or an evicted node that still has groups."""

    node: Annotated[str, "The node."]
    silent_s: Annotated[float | None, "Seconds since it was last heard; null if unknown."]
    expires_in_s: Annotated[
        float | None, "Seconds until its lease has expired for certain; 0 if it has, and null without a leader."
    ]
    groups: Annotated[
        dict[str, str],
        "The outlook for each of its groups: `failover` at that expiry, `fencing` (only after the node is fenced), "
        "`suspended`, `no-standby`, `needs-consent` (a replica would lose data), `detached`, `stopping` (it is not "
        "wanted online), `election` or `no-quorum`.",
    ]


class SilentNodesReply(Reply):
    """The nodes that have fallen silent."""

    silent: Annotated[list[SilentNode], "The nodes."]
    digest: Annotated[str, "Changes with the list, but not with the passing of time."]


class NodeAddressesReply(Reply):
    """The configured addresses of the nodes."""

    addresses: Annotated[dict[str, list[str]], "The addresses by node."]


class NodeUsage(TypedDict):
    """The load, memory and disk space of a host, and its operating system."""

    cpus: Annotated[int, "The processors that are online."]
    load: Annotated[list[float], "The load averages over 1, 5 and 15 minutes."]
    memory_bytes: Annotated[int | None, "The physical memory; null if unknown."]
    memory_available_bytes: Annotated[int | None, "The memory that is free, or that the ZFS cache can release."]
    disk_bytes: Annotated[int, "The size of the root file system, as `df` shows it."]
    disk_available_bytes: Annotated[int, "Its free space; on ZFS, that of the root pool."]
    os_release: NotRequired[Annotated[str, "`uname -v`; on Linux the distribution and the kernel. Empty if unknown."]]


class NodeUsageReply(Reply):
    """The usage of the hosts."""

    usage: Annotated[dict[str, NodeUsage], "By node. A node is absent if it is down or slow."]
