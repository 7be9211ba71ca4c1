"""Replies about voters, heartbeat links and fencing."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import ChangedReply, FenceDeviceStatus, Reply


class VoterStatus(TypedDict):
    """A node or quorum device that votes, or is configured to."""

    kind: Annotated[str, "`node`, `ping`, `disk`, `witness`, `zookeeper` or `unknown`."]
    site: Annotated[str, "Its site; empty if it has none."]
    life: Annotated[str, "The store ID in the ledger."]
    seen_life: Annotated[str, "The store ID that the voter last reported; empty if unknown."]
    votes: Annotated[bool, "True if the ledger lists it as a voter."]
    set_aside: NotRequired[
        Annotated[bool, "True if it has no vote only because it is silent, or has no heartbeat link."]
    ]
    wanted: Annotated[bool, "True if it should vote, by the configuration or by `vote_site`."]
    answered_s: Annotated[float | None, "Seconds since it last replied to the leader; null if unknown."]
    answers: Annotated[bool, "True if its vote counts now."]
    state: Annotated[str, "Its state, for people."]
    error: NotRequired[Annotated[str, "Why the last exchange with a quorum device has failed; empty if none has."]]
    exchange_s: NotRequired[
        Annotated[float | None, "The median time of the replying node's exchanges with a disk; null if unknown."]
    ]


class ForcedQuorumStatus(TypedDict):
    """The last forced quorum."""

    time: Annotated[str, "Its time, in UTC."]
    by: Annotated[str, "The operator."]
    survivors: Annotated[list[str], "The nodes that took part."]
    absent: Annotated[list[str], "The lost nodes that have not joined since."]


class OwnVote(TypedDict):
    """The vote of the replying node."""

    life: Annotated[str, "Its store ID."]
    votes: Annotated[bool, "True if it takes part in votes."]
    distrust: Annotated[str, "The reason why its store is not trusted; empty otherwise."]


class QuorumStatus(TypedDict):
    """The voters, and which of them reply to the leader."""

    leader: Annotated[str | None, "The leader; null if none replied."]
    version: Annotated[int, "The version of the ledger."]
    config_digest: Annotated[str, "The digest of the active configuration."]
    config_version: NotRequired[Annotated[int, "The version of the active configuration."]]
    local_digest: NotRequired[Annotated[str, "The digest of the configuration that this node runs."]]
    format: Annotated[int, "The format of the ledger."]
    majority: Annotated[list[int], "The votes needed; two numbers while the voters change."]
    changing: Annotated[bool, "True while the voters change."]
    electing: NotRequired[Annotated[bool, "True if there is no leader although enough voters answer."]]
    waits: Annotated[str, "The reason why an election or a change of voters waits; empty otherwise."]
    todo: NotRequired[Annotated[list[str], "Without quorum: the next steps, as in the status."]]
    holders: Annotated[dict[str, VoterStatus], "The voters by name."]
    forced: Annotated[ForcedQuorumStatus | None, "The last forced quorum, or null."]
    vote_site: Annotated[str | None, "The site that has the votes until the failback; null if they are as configured."]
    this_node: Annotated[OwnVote, "The vote of the replying node."]


class QuorumReply(Reply):
    """The state of the quorum."""

    quorum: Annotated[QuorumStatus, "The state."]


class ForcedGroup(TypedDict):
    """The effect of a forced quorum on one group."""

    owner: Annotated[str | None, "The owner before; null if the group was offline."]
    outcome: Annotated[
        str,
        "`runs`, `starts`, `manual`, `offline`, `suspended`, `no-node`, `needs-request` if only manual standbys "
        "survive, `needs-consent` for a replicated group, or `waits` if a required group stays down.",
    ]


class SecondQuorum(TypedDict):
    """The voters that could form a quorum without the survivors of a forced quorum."""

    nodes: Annotated[list[str], "The lost nodes among them."]
    devices: Annotated[list[str], "The quorum devices that those nodes may reach; `arbiter` is the ping tie-breaker."]
    cause: Annotated[
        str,
        "`majority` if they have most of the configured votes, `set-aside` if a vote is set aside, `moved-votes` if "
        "the votes were handed over or moved to them, `possibly-set-aside` if they have half of the votes, or "
        "`unknown-votes` if a survivor has lost its vote file or an earlier forced quorum has left them out.",
    ]


class ForcePlan(TypedDict):
    """The effects of a forced quorum, as in `sundog quorum force --json`."""

    survivors: Annotated[list[str], "The nodes that take part."]
    lost_nodes: Annotated[list[str], "The nodes that are given up."]
    lost_holders: Annotated[list[str], "The quorum devices that do not reply."]
    voters: Annotated[list[str], "The voters afterwards."]
    ledger: Annotated[int, "The version of the newest ledger among the survivors."]
    ledger_of: Annotated[str, "The node that has this ledger."]
    config_version: Annotated[int, "The configuration version afterwards."]
    config_replaced: Annotated[bool, "True if the configuration differs from the one in that ledger."]
    detached: Annotated[list[str], "Lost nodes that ran their groups without a coordinator."]
    redundant_pools: Annotated[list[str], "Pools with redundancy, which may have stale devices."]
    wait_s: Annotated[float, "Seconds before the groups of lost nodes start."]
    groups: Annotated[dict[str, ForcedGroup], "The effect on each group."]
    lost_sites_wait: NotRequired[Annotated[bool, "True if only whole sites are lost, which wait after a reboot."]]
    second_quorum: NotRequired[
        Annotated[SecondQuorum | None, "The lost voters that could form a quorum by themselves; null if none can."]
    ]


class QuorumForceReply(ChangedReply):
    """The result of forcing quorum. It has either `force` or `wait_s`."""

    force: NotRequired[Annotated[ForcePlan, "The effects."]]
    wait_s: NotRequired[
        Annotated[
            float,
            "The nodes still listen for the lost ones, or another node is forcing quorum; repeat the request after "
            "these seconds.",
        ]
    ]


_LinkDirectionEnds = TypedDict(
    "_LinkDirectionEnds", {"from": Annotated[str, "The sending node."], "to": Annotated[str, "The receiving node."]}
)


class LinkDirection(_LinkDirectionEnds):
    """One direction of a heartbeat link between two nodes."""

    link: Annotated[str, "The link."]
    state: Annotated[str, "`up`, `lost`, `down`, `never` or `unknown`."]
    for_s: Annotated[float | None, "Seconds of silence; null if the link is up or this is unknown."]


class LinkMatrix(TypedDict):
    """All heartbeat links."""

    leader: Annotated[str | None, "The leader; null if none replied, so that only this node's side is known."]
    node: Annotated[str, "The replying node."]
    links: Annotated[list[LinkDirection], "Each link in each direction."]


class LinksReply(Reply):
    """The state of the heartbeat links."""

    links: Annotated[LinkMatrix, "The links."]


class FenceTestReply(Reply):
    """The result of a test of fence devices."""

    fence: Annotated[dict[str, list[FenceDeviceStatus]], "The devices of each node, in order."]
