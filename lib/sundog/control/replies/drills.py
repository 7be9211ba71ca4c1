"""Replies about drills."""

from typing import Annotated, TypedDict

from sundog.control.replies.common import Reply


class DrillStepInfo(TypedDict):
    """One step of a drill."""

    step: Annotated[str, "The code of the step."]
    resource: Annotated[str, "The resource or monitor; empty if the step concerns the whole group."]
    outcome: Annotated[str, "`passed`, `failed`, `skipped` (not tried), or `running`."]
    seconds: Annotated[float, "The duration; 0 while the step is running."]
    text: Annotated[str, "The details, for people."]


class DrillReply(Reply):
    """The progress or the result of a drill."""

    id: Annotated[str, "Identifies the drill in `drill-progress`."]
    group: Annotated[str, "The group."]
    node: Annotated[str, "The standby."]
    outcome: Annotated[str, "`running`, `passed`, `failed` or `aborted`."]
    text: Annotated[str, "The reason for the outcome, for people."]
    seconds: Annotated[float, "The duration so far."]
    steps: Annotated[list[DrillStepInfo], "The finished steps, in order."]
    current: Annotated[DrillStepInfo | None, "The step that is running; null if none."]


class DrillResultInfo(TypedDict):
    """A drill that has passed or failed."""

    outcome: Annotated[str, "`passed` or `failed`."]
    ended: Annotated[int, "The end, in seconds since the epoch by the standby's clock."]
    seconds: Annotated[float, "The duration."]
    skipped: Annotated[int, "The number of steps that were not tried."]
    text: Annotated[str, "The reason for a failure, for people."]


class NodeDrillInfo(TypedDict):
    """The drills of a group on one node."""

    running: Annotated[bool, "True if a drill is running."]
    last: Annotated[DrillResultInfo | None, "The last drill that was not aborted; null if none."]
