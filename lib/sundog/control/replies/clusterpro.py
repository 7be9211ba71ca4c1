"""Replies for CLUSTERPRO's commands."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply
from sundog.control.replies.status import ClusterStatus


class ClusterproObject(TypedDict):
    """A server, heartbeat, group, resource or monitor, as CLUSTERPRO names it."""

    name: Annotated[str, "The former name, or else Sundog's."]
    type: Annotated[str, "The former type, or else Sundog's; empty for a server or a group."]
    comment: Annotated[str, "The comment."]
    targets: Annotated[list[str], "The names of Sundog's objects; GROUP.NAME for resources and monitors."]
    settings: Annotated[dict[str, str], "Settings for people, by label. They include no commands."]
    node: NotRequired[Annotated[str, "Only for a server: the node."]]
    addresses: NotRequired[Annotated[list[str], "Only for a server: its addresses."]]
    group: NotRequired[Annotated[str, "The group; absent or empty if the object belongs to none."]]
    nodes: NotRequired[Annotated[list[str], "Only for a group: its nodes."]]
    resource: NotRequired[Annotated[str, "Only for a resource: its name in the group."]]
    needs: NotRequired[Annotated[list[str], "Only for a resource: the resources that it depends on."]]


class ClusterproNamesReply(Reply):
    """The objects of the cluster."""

    cluster: Annotated[str, "The cluster's former name, or else Sundog's."]
    node: Annotated[str, "The replying node."]
    servers: Annotated[list[ClusterproObject], "The servers, in order of priority."]
    heartbeats: Annotated[list[ClusterproObject], "The heartbeat links, and the ping tie-breaker."]
    groups: Annotated[list[ClusterproObject], "The groups."]
    resources: Annotated[list[ClusterproObject], "The resources."]
    monitors: Annotated[list[ClusterproObject], "The monitors."]
    remote_clusters: Annotated[dict[str, list[str]], "The addresses of each remote cluster."]


class NodeStatusesReply(Reply):
    """The status as each of several nodes knows it."""

    statuses: Annotated[dict[str, ClusterStatus], "The status by node."]
    unreached: Annotated[dict[str, str], "The error for each node that did not reply."]
