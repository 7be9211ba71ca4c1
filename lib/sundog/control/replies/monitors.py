"""Replies about monitors."""

from typing import Annotated, NotRequired, TypedDict

from sundog.control.replies.common import MonitorStatus, Reply, UnavailableStatus


class MonitorRow(MonitorStatus):
    """A monitor in the list of all monitors."""

    group: Annotated[str, "The group; empty for a host monitor."]
    monitor: Annotated[str, "The monitor."]
    node: Annotated[str | None, "The node that runs it; null if none does."]
    frozen: Annotated[bool, "True if it is in maintenance."]
    within_s: Annotated[float, "Its timeout in seconds."]
    took_s: Annotated[float | None, "The duration of its last check."]
    slowest_s: Annotated[float | None, "The duration of the day's slowest check."]


class MonitorsReply(Reply):
    """Lists monitors."""

    monitors: Annotated[list[MonitorRow], "The monitors."]
    unreached: NotRequired[Annotated[dict[str, str], "The error for each node that did not reply. Absent with `here`."]]


class ResultPoint(TypedDict):
    """The check results of one node in one time step."""

    time: Annotated[int, "The start of the step, in seconds since 1970."]
    node: Annotated[str, "The node."]
    count: Annotated[int, "The number of checks."]
    took_s: Annotated[float, "The duration of the slowest check."]
    state: Annotated[str, "The worst result: `good`, `unknown` or `bad`."]
    unavailable: NotRequired[Annotated[bool, "True if a check found that clients could not work."]]


class MonitorAnswersReply(Reply):
    """The stored results of a monitor."""

    within_s: Annotated[float, "The monitor's timeout in seconds."]
    step_s: Annotated[int, "The length of a time step in seconds."]
    points: Annotated[list[ResultPoint], "The results by time."]
    unreached: Annotated[dict[str, str], "The error for each node that did not reply."]


class ReplayedFailure(TypedDict):
    """A failure that stored results would have caused."""

    time: Annotated[float, "Its time, in seconds since 1970."]
    node: Annotated[str, "The node."]
    why: Annotated[str, "The reason."]
    action: Annotated[str, "The recovery action that would have followed, or `undecided`."]


class ReplayOutcome(TypedDict):
    """The failures under one setting."""

    within_s: Annotated[float, "The timeout in seconds."]
    tries: Annotated[int, "The number of failed checks that confirm a failure."]
    failures: Annotated[list[ReplayedFailure], "The failures by time."]


class MonitorReplayReply(Reply):
    """A replay of a monitor's stored results."""

    answers: Annotated[int, "The number of results."]
    first: Annotated[float | None, "The time of the oldest result, in seconds since 1970."]
    slowest_s: Annotated[float, "The duration of the slowest good check."]
    present: NotRequired[Annotated[ReplayOutcome, "The outcome with the configured settings. Absent with `here`."]]
    proposed: NotRequired[Annotated[ReplayOutcome, "The outcome with the requested settings. Absent with `here`."]]
    unreached: NotRequired[Annotated[dict[str, str], "The error for each node that did not reply. Absent with `here`."]]
    failures: NotRequired[
        Annotated[
            list[list[tuple[float, str, bool, str]]],
            "Only with `here`: for both settings, this node's failures as time, reason, whether it is certain, "
            "and node.",
        ]
    ]


class MonitorTestReply(Reply):
    """The result of running a monitor once."""

    node: NotRequired[Annotated[str, "The node that ran it. Absent with `standby`."]]
    state: Annotated[str, "`good`, `bad` or `unknown`."]
    said: Annotated[str, "The output of the check."]
    warning: Annotated[str, "A warning; may be empty."]
    unavailable: NotRequired[Annotated[UnavailableStatus, "Present if the check finds that clients cannot work."]]
    took_s: Annotated[float, "The duration in seconds."]
