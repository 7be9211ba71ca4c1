"""Replies about alerts, and about the events of linked clusters."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import ChangedReply, Reply


class AlertRow(TypedDict):
    """One configured alert, with its queue on all nodes."""

    alert: Annotated[str, "The alert."]
    type: Annotated[str, "The alert type."]
    when: Annotated[list[str], "The kinds of event that it reports."]
    groups: Annotated[list[str], "The groups that it is limited to."]
    waiting: Annotated[int, "The number of undelivered messages."]
    held: Annotated[int, "How many of them are held back by a rate limit, or until a group serves."]
    awaits: NotRequired[Annotated[list[str], "The groups that must serve before a recovery is sent."]]
    trouble: Annotated[str, "The last delivery error; empty if there is none."]
    ping_s: Annotated[float | None, "The interval of its sign of life; null without one."]
    keys: Annotated[list[str], "The IDs of the undelivered messages."]


class AlertsReply(Reply):
    """Lists alerts."""

    alerts: Annotated[list[AlertRow], "The alerts."]
    senders: Annotated[
        dict[str, str], "The state of each node's alertd: `ok`, `starting`, `failing`, `silent`, `unused` or `unknown`."
    ]
    missing: Annotated[dict[str, str], "The error for each node that did not reply."]


class AlertTestRow(TypedDict):
    """The result of one test alert."""

    alert: Annotated[str, "The alert."]
    type: Annotated[str, "The alert type."]
    ok: Annotated[bool, "False if the test failed, or if no node has a working alertd."]
    error: Annotated[str, "The reason for a failure; empty otherwise."]
    hint: Annotated[str, "Where to look for the test message; may be empty."]


class AlertTestReply(Reply):
    """The results of test alerts."""

    alerts: Annotated[list[AlertTestRow], "A row for each alert."]
    warnings: Annotated[list[str], "Problems with the delivery of real alerts."]


class EventRow(TypedDict):
    """An event that was sent to or received from a linked cluster."""

    direction: Annotated[str, "`to` or `from`."]
    link: Annotated[str, "The linked cluster."]
    event: Annotated[str, "The name of the event."]
    id: Annotated[str, "Its ID."]
    group: Annotated[str, "The group for which it was carried out; empty at the sender."]
    time: Annotated[float, "Its time, in seconds since 1970."]
    state: Annotated[str, "Its state, such as `waiting`, `done` or `failed`."]
    text: Annotated[str, "The result, for people."]


class EventsReply(Reply):
    """Lists the events of linked clusters."""

    events: Annotated[list[EventRow], "The events, the oldest first."]


class EventSendReply(ChangedReply):
    """Confirms that an event is queued."""

    id: Annotated[str, "The ID of the event."]
