"""Replies about the switchover and takeover of a site."""

from typing import Annotated, TypedDict

from sundog.control.replies.common import Reply


class SiteLoss(TypedDict):
    """The writes that a takeover may lose."""

    dataset: Annotated[str, "The replicated dataset."]
    last_round: Annotated[str | None, "The last round that is kept, in UTC by the source's clock; null if unknown."]
    at_most_s: Annotated[float | None, "The seconds from that round until now; null if unknown."]


class SiteGroupPlan(TypedDict):
    """The planned action for one group."""

    group: Annotated[str, "The group."]
    action: Annotated[
        str, "`move`, `start`, `runs` (at the site, or on its way), `offline`, `stays` (elsewhere) or `blocked`."
    ]
    source: Annotated[str | None, "The present or last owner; null if there is none."]
    target: Annotated[str | None, "Its node at the site; null if it gets none."]
    reason: Annotated[str, "Why it stays or is blocked, or a warning; for people."]
    replicated: Annotated[bool, "True if the group has a replica."]
    loss: Annotated[SiteLoss | None, "Null if no replicated write is lost."]


class SitePlan(TypedDict):
    """The effects of a switchover or takeover."""

    site: Annotated[str, "The site to which the groups go."]
    lost_nodes: Annotated[list[str], "In a takeover: the nodes that do not answer."]
    needs_force: Annotated[bool, "True if quorum must be forced first."]
    needs_wan: Annotated[bool, "True if the site will have no quorum without the WAN."]
    moves_votes: Annotated[bool, "True if `move_votes` was given, and the site has no quorum of its own yet."]
    groups: Annotated[list[SiteGroupPlan], "All groups, in the order of their starts."]


class SitePlanReply(Reply):
    """A plan for a site."""

    plan: Annotated[SitePlan, "The plan."]


class SiteSwitchoverReply(Reply):
    """The leader has begun the moves."""

    refused: Annotated[list[str], "The groups that it has refused, because the cluster has changed since the check."]


class AbandonedGroup(TypedDict):
    """A group that has run at the site since its takeover."""

    group: Annotated[str, "The group."]
    node: Annotated[str, "Its present or last owner."]
    stops: Annotated[bool, "True if it is still active."]
    dataset: Annotated[str | None, "The replicated dataset whose new writes become kept data; null if none do."]
    dns_resources: Annotated[list[str], "Its `hostname` resources, whose names still point at this site."]


class AbandonPlan(TypedDict):
    """The effects of abandoning a takeover."""

    site: Annotated[str, "The site that has taken over."]
    takeover: Annotated[str, "The ID of the takeover."]
    decided: Annotated[bool, "True if the takeover is abandoned on this node."]
    pending_nodes: Annotated[list[str], "The nodes that are not known to have abandoned it."]
    groups: Annotated[list[AbandonedGroup], "Empty once it is decided."]
    wait_s: Annotated[float, "The time to allow for its last frames to expire, before the sites reconnect."]


class SiteAbandonReply(Reply):
    """The state before the request."""

    plan: Annotated[AbandonPlan, "The plan."]


class SiteReportReply(Reply):
    """The readiness of one node to start each group."""

    not_ready: Annotated[dict[str, str], "The groups that it cannot start, each with the reason."]
    copies: Annotated[dict[str, str], "The encoded report on each copy, by group."]
    source_clocks: Annotated[dict[str, float], "For a takeover, by group: the earliest time on the source's clock."]
