"""Replies about one zone."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply


class CounterSample(TypedDict):
    """The kernel's counters of a zone. The processors in use are the growth of `cpu_s` divided by that of `clock_s`."""

    zone_id: Annotated[int, "The zone's ID. The counters begin again when it or the node changes."]
    clock_s: Annotated[float, "The time of the measurement, by the host's monotonic clock."]
    cpu_s: Annotated[float, "The processor time that the zone has used since its boot."]
    cpu_cap: Annotated[float | None, "The cap, in processors; null without one."]
    memory_bytes: Annotated[int | None, "The resident memory; null if the kernel does not count it."]
    memory_cap_bytes: Annotated[int | None, "The cap on that; null without one."]


class SpaceSample(TypedDict):
    """The space of the zonepath's dataset, with its snapshots and the datasets below it."""

    used_bytes: Annotated[int, "The property `used`."]
    available_bytes: Annotated[int, "The property `available`."]
    quota_bytes: Annotated[int | None, "The property `quota`; null without one."]


class ZoneUsageReply(Reply):
    """What a zone uses now."""

    node: Annotated[str | None, "The owner; null unless the group is online."]
    time: Annotated[float, "The time of the reply, in seconds since 1970."]
    errors: Annotated[list[str], "A sentence for each measurement that has failed."]
    counters: NotRequired[Annotated[CounterSample, "Absent if the zone is not up, or the kernel has no counters."]]
    space: NotRequired[Annotated[SpaceSample, "Absent unless the zonepath has a dataset of its own."]]


class ZoneAdministrator(TypedDict):
    """A user in /etc/user_attr who may operate the zone, but not the whole cluster."""

    user: Annotated[str, "The user."]
    is_delegated: Annotated[bool, "True if the right names this zone; false for a wildcard or the right to its group."]


class ZoneAdministratorsReply(Reply):
    """Lists the administrators of a zone."""

    hosts: Annotated[dict[str, list[ZoneAdministrator]], "The administrators on each node that is up."]
    missing: Annotated[dict[str, str], "The error for each of those nodes that did not reply."]


class ZoneIncident(TypedDict):
    """The part that one zone had in an incident."""

    id: Annotated[str, "The incident's ID."]
    began: Annotated[str, "The start of the zone's outage, in UTC."]
    open: Annotated[bool, "True while that lasts."]
    asked: Annotated[bool, "True for planned work that succeeded."]
    was: Annotated[str, "The zone's node before; may be empty."]
    node: Annotated[str, "Its node afterwards; may be empty."]
    away_s: Annotated[float | None, "Its downtime; null if unknown."]
    at_least: Annotated[bool, "True if the downtime is a lower bound."]
    cause: Annotated[str, "The cause, for people."]


class ZoneIncidentsReply(Reply):
    """Lists the incidents of a zone."""

    incidents: Annotated[list[ZoneIncident], "The incidents, the oldest first."]
