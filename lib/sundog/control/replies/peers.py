"""Replies that coordinators send to each other."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply
from sundog.control.replies.groups import StaleDevices
from sundog.json_types import Plain


class SecretOfferReply(Reply):
    """The reply to an offer of secrets."""

    wanted: Annotated[list[str], "The secrets that this node needs."]
    states: Annotated[
        dict[str, tuple[tuple[int, str, str, str], str]],
        "For each secret here: its version (timestamp, salt, digest, author) and its state.",
    ]


class DelegatedFenceReply(Reply):
    """The result of fencing a node for a leader at another site."""

    fenced: Annotated[bool, "True if a device has confirmed it."]
    barred: Annotated[bool, "True if only the node's disk access is blocked."]
    text: Annotated[str, "The replies of the devices."]


class SurvivorReply(Reply):
    """This node's report to the node that forces quorum."""

    survivor: Annotated[str, "The encoded report, in Base64."]
    forcing: NotRequired[Annotated[bool, "True while this node handles a request to force quorum itself."]]


class HistoryRecordsReply(Reply):
    """One page of this node's cluster history."""

    records: Annotated[list[str], "The records, each as a line of JSON."]
    more: Annotated[bool, "True if another page follows."]
    digests: NotRequired[Annotated[dict[str, str], "The digest of each bucket, if the two histories differ."]]
    totals: NotRequired[Annotated[str, "The digest of the daily totals, which are in the bucket `totals`."]]
    clock: Annotated[tuple[str, float], "The ID and the reading of the cluster clock."]
    time_of_day: Annotated[float, "The leader's wall clock, in seconds since 1970."]


class AlertdReport(TypedDict):
    """The state of one node's alertd."""

    state: Annotated[str, "`ok`, `starting`, `failing`, `silent` or `unused`."]
    age_s: Annotated[float | None, "The age of its last report; null without one."]
    channels: Annotated[dict[str, Plain], "Its queue for each alert, as alertd reported it."]
    deliveries: Annotated[dict[str, Plain], "Its deliveries by alert and message, as alertd reported them."]


class AlertReceiptsReply(Reply):
    """The alerts that nodes have sent."""

    reports: Annotated[dict[str, AlertdReport], "The state of alertd, by node."]


class EventStepReply(Reply):
    """The result of one step in handling an event of a linked cluster."""

    record: NotRequired[
        Annotated[
            tuple[str, str, str, str, float, str, str] | None,
            "For `find`: link, event, ID, group, time, state and text; null if unknown.",
        ]
    ]
    result: NotRequired[
        Annotated[
            tuple[str, str, bool], "For `carry-out`: the state, the text, and whether it had been carried out before."
        ]
    ]


class TaggedStaleDevices(StaleDevices):
    """The stale devices of a pool, with their identities."""

    tags: Annotated[list[str], "The values that the ledger records when the loss is accepted."]


class StaleDevicesReply(Reply):
    """The stale devices that this node sees, for `accept-loss`."""

    stale: Annotated[list[TaggedStaleDevices], "The devices by pool."]
    usable: Annotated[bool, "True if this node sees devices of every pool."]
    missing_logs: NotRequired[Annotated[dict[str, list[str]], "By pool, the devices of the logs that this node lacks."]]


class HealthExchangeReply(Reply):
    """The reply to another node's health report."""

    message: Annotated[str, "This node's report, as JSON."]


class CheckStraysReply(Reply):
    """The result of a search for resources that are active here without a permit."""

    strays: Annotated[list[str], "The groups that have such resources."]
    complete: Annotated[bool, "False if the search did not finish in time."]
    failed: Annotated[list[str], "GROUP.RESOURCE for each probe that failed."]
    copies: Annotated[list[str], "GROUP.RESOURCE for each resource that must not start on another node."]
    holds: NotRequired[
        Annotated[
            dict[str, list[str]],
            "By group: what those resources hold in this node's configuration, as in `vip address 10.0.0.9`.",
        ]
    ]


class CheckActivityReply(Reply):
    """Whether a resource is active here, with or without a permit."""

    active: Annotated[bool | None, "Null if the check gave no result."]


class NeighbourContact(TypedDict):
    """The answers of a router, node or tie-breaker."""

    last_s: Annotated[float, "Seconds since the last answer, or since the wait for the first began."]
    first_s: Annotated[float, "Seconds since the first answer after the previous silence."]
    is_router: Annotated[bool, "True for a router."]
    silent_after_s: Annotated[float, "The neighbour counts as silent after this many seconds."]
    changes_s: Annotated[list[float], "Seconds since the record began, and since each recent gap began and ended."]


class NetworkContactsReply(Reply):
    """The neighbours from which a node expects answers."""

    contacts: Annotated[dict[str, dict[str, NeighbourContact]], "By subnet and address, or by datalink."]
    routes: Annotated[
        dict[str, dict[str, NeighbourContact]],
        "By subnet and address: the host's own routers that answer. The times also cover their routes.",
    ]


class ProbeFactsReply(Reply):
    """The owner's knowledge of a probe command, for a standby."""

    facts: Annotated[list[str], "The facts that the nodes have collected about the probe."]
    online: Annotated[bool, "True if the probe was run here, and found the resource online."]


class VerifiedMonitorsReply(Reply):
    """The monitors that have had a good result."""

    keys: Annotated[list[str], "Their keys."]
