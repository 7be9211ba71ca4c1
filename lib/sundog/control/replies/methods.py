"""Replies to SMF methods and to monitord."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply


class ReplicaTerms(TypedDict):
    """The terms on which a replicated dataset is taken over."""

    dataset: Annotated[str, "The dataset."]
    base: Annotated[int, "The GUID of a round that the copy should have; 0 if none is known."]
    basis: Annotated[str, "Why this node may start: `source`, `final`, `in-step` or `accepted`."]
    was_source: Annotated[bool, "True if this node was the source before this start."]
    is_original: Annotated[bool, "True if the dataset may never have been replicated."]
    received: Annotated[list[list[int]], "Pairs of a timeline and the highest txg that a standby has received on it."]
    restore: NotRequired[Annotated[list[int], "The GUID of the kept dataset to serve, and its new timeline; or empty."]]
    position: Annotated[list[int], "A timeline and a txg that this copy has had; empty if none is known."]


class PermitReply(Reply):
    """A permit to start a resource or a group."""

    epoch: Annotated[int, "The number of the group's current assignment."]
    force: Annotated[bool, "True if the last owner cannot write any more, so that a pool may be imported by force."]
    why: Annotated[str, "The reason for the start."]
    known: Annotated[
        dict[str, str], "The recorded identity of each exclusive resource, such as the GUID of `pool tank`."
    ]
    replica: NotRequired[Annotated[ReplicaTerms, "Only for a group with a replicated dataset."]]
    may_finish_later: NotRequired[Annotated[bool, "The start may leave a DNS update to the health checks."]]
    identify: NotRequired[Annotated[bool, "No health check reports the resource's identities, so the start does."]]
    shared_replicas: NotRequired[Annotated[list[str], "The replicated datasets on a shared pool that the group uses."]]
    variables: NotRequired[
        Annotated[dict[str, str], "The environment variables of the start command, if the resource has one."]
    ]


class StopVariablesReply(Reply):
    """What a stop command finds in its environment."""

    variables: Annotated[dict[str, str], "The variables; empty for a resource that this node does not know."]


class DependentsReply(Reply):
    """The resources that must stop before some storage does."""

    running: Annotated[list[str], "Those that still run. The coordinator stops them, and the stop method asks again."]


class OutcomeReply(Reply):
    """Confirms the result of a method."""

    again: NotRequired[Annotated[bool, "False if the failed method must not be retried."]]


class CheckSpec(TypedDict):
    """The settings of one health check."""

    type: Annotated[str, "The resource type or monitor type."]
    params: Annotated[dict[str, str], "The parameters; for a resource, those of its SMF instance."]
    every_s: Annotated[float, "The interval in seconds."]
    retry_every_s: NotRequired[Annotated[float, "The time from a bad result to the next check, in seconds."]]
    on_timeout: NotRequired[Annotated[str, "With `retry_every_s`: the response to a timeout."]]
    within_s: Annotated[float, "The timeout in seconds."]
    needs: Annotated[list[str], "The resources that it depends on."]
    variables: NotRequired[Annotated[dict[str, str], "The environment variables of an operator's command."]]


class CheckSurroundings(TypedDict):
    """What the health check of a database or web server knows about its group."""

    has_standbys: Annotated[bool, "The group has more than one node."]
    storage: Annotated[list[str], "The group's pools, datasets and mount points."]
    foreign_storage: Annotated[list[str], "Those of the other groups."]
    addresses: Annotated[list[str], "The group's floating addresses in the server's zone."]
    is_only_server: Annotated[bool, "No other resource of the group could serve clients."]
    follows_script: Annotated[bool, "The server needs an `exec`, `ocf` or `service` resource."]
    has_foreign_scripts: Annotated[bool, "Another group has such a resource."]


class ResourceCheckSpec(CheckSpec):
    """The health check of a resource."""

    unit: Annotated[str, "The name of its SMF instance or systemd unit."]
    tries: NotRequired[Annotated[int, "With `retry_every_s`: the number of failed checks that confirm a failure."]]
    surroundings: NotRequired[Annotated[CheckSurroundings, "Only for a database or web server."]]
    suspended: NotRequired[Annotated[bool, "Only for a DNS name: true if its check must send no update."]]


class NamedServer(TypedDict):
    """Where the processes of a monitor's server are, provided that its host name leads into `networks`."""

    networks: Annotated[list[str], "The group's addresses, and the loopback networks in the resource's zone."]
    resource_zone: NotRequired[Annotated[str, "The zone that has the processes of the monitor's resource."]]
    resource_instance: NotRequired[Annotated[str, "Without a zone: the SMF instance that has those processes."]]


class MonitorCheckSpec(CheckSpec):
    """The health check of a monitor."""

    tries: Annotated[int, "The number of failed checks that confirm a failure."]
    start_wait_s: Annotated[float, "The time that the service has to come up, in seconds."]
    resource_zone: NotRequired[Annotated[str, "The zone that has the processes of the monitor's resource."]]
    resource_instance: NotRequired[Annotated[str, "Without a zone: the SMF instance that has those processes."]]
    service_zone: NotRequired[Annotated[str, "The zone whose failed services a bad result names."]]
    named_server: NotRequired[Annotated[NamedServer, "Replaces those two if the monitor uses a host name."]]
    zone: NotRequired[Annotated[str, "The zone in which the check runs."]]
    question: NotRequired[Annotated[str, "A key for these settings, which `found` sends back."]]


class GroupCheckSpecs(TypedDict):
    """The health checks of one group."""

    epoch: Annotated[int, "The number of the group's current assignment."]
    run: Annotated[int, "Grows each time that the group comes online here, and when SMF restarts one of its resources."]
    awaited: NotRequired[Annotated[list[str], "The checks that run at once, to verify a start or end an outage."]]
    first_run: NotRequired[Annotated[int, "After a restart by SMF: the value of `run` before it."]]
    again: NotRequired[
        Annotated[dict[str, int], "After a restart by SMF: the `run` of each resource or monitor concerned."]
    ]
    resources: Annotated[dict[str, ResourceCheckSpec], "The checks by resource."]
    monitors: NotRequired[
        Annotated[dict[str, MonitorCheckSpec], "The checks by monitor; absent if the group has none."]
    ]


class NodeCheckSpecs(TypedDict):
    """The health checks that monitord must run."""

    node: Annotated[str, "This node."]
    groups: Annotated[
        dict[str, GroupCheckSpecs], "The groups that are online here. Host monitors are under the empty name."
    ]
    verified: NotRequired[Annotated[list[str], "The keys of the monitors that have had a good result."]]


class WatchedReply(Reply):
    """The health checks of this node."""

    watched: Annotated[NodeCheckSpecs, "The checks."]
