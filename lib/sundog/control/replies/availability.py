"""Replies about the availability of groups."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import Reply


class GroupStandbys(TypedDict):
    """The nodes of a group other than its owner, as the leader sees them."""

    ready: Annotated[list[str], "The nodes that could take the group over now."]
    not_ready: Annotated[dict[str, str], "The reason for each other node."]


class StandbyReadinessReply(Reply):
    """The leader's view of all standbys."""

    standbys: Annotated[dict[str, GroupStandbys], "The standbys by group."]


class DowntimeFigures(TypedDict):
    """The outages of one group in some period."""

    failovers: Annotated[int, "The number of failovers."]
    planned_s: Annotated[float, "Planned downtime in seconds."]
    unplanned_s: Annotated[float, "Unplanned downtime in seconds."]
    unmeasured: Annotated[int, "The number of outages whose downtime is only a lower bound."]


class DailyDowntime(DowntimeFigures):
    """The outages of one group on one day."""

    day: Annotated[str, "The date in UTC, such as `2026-03-01`."]


class PeriodFigures(DowntimeFigures):
    """The availability of a group or an application."""

    since: Annotated[float, "The start of the period, in seconds since 1970: `days` ago, or its first record."]
    percent: Annotated[float | None, "The share of the period without downtime; null if only a bound is known."]
    percent_at_most: NotRequired[Annotated[float, "The same as `percent`, or its upper bound if that is null."]]


class ApplicationFigures(PeriodFigures):
    """The availability of one application."""

    days: Annotated[list[DailyDowntime], "The days that had an outage."]


class GroupAvailability(ApplicationFigures):
    """The availability of one group."""

    group: Annotated[str, "The group."]
    applications: NotRequired[
        Annotated[dict[str, ApplicationFigures], "Its independent applications by name; absent unless it has several."]
    ]
    standbys: Annotated[GroupStandbys | None, "Null if no leader of this version has replied."]


class AvailabilityReply(Reply):
    """The availability of the groups over a period."""

    until: Annotated[float, "The end of the period, in seconds since 1970."]
    groups: Annotated[list[GroupAvailability], "The groups."]
    skipped: Annotated[list[str], "A message for a gap in the history, and one for each damaged file."]
    incomplete_since: NotRequired[Annotated[str | None, "The time after which records are missing, in UTC, or null."]]
