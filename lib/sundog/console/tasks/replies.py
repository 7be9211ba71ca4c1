"""The replies of the routes for tasks."""

from typing import Annotated, TypedDict

from sundog.control.replies.common import ErrorReply, Reply
from sundog.json_types import Plain


class TaskPlan(TypedDict):
    """The plan that the command prints, for people."""

    heads: Annotated[list[str], "The heads of the table of groups."]
    rows: Annotated[list[list[str]], "Its rows."]
    notes: Annotated[list[str], "Further facts."]
    risks: Annotated[list[str], "The risks."]
    lost_nodes: Annotated[list[str], "A confirmation states that these nodes cannot run."]


class TaskStep(TypedDict):
    """One line of a task's log."""

    time: Annotated[float, "The time when it began, in seconds since 1970."]
    kind: Annotated[str, "`step`, `result` or `warning`."]
    text: Annotated[str, "One line for people."]


class TaskSummary(TypedDict):
    """A task, without its plan and its log."""

    id: Annotated[str, "Names the task and its one plan."]
    procedure: Annotated[str, "The procedure."]
    fields: Annotated[Plain, "The other fields of the request, with their defaults."]
    user: Annotated[str, "The user who created it."]
    state: Annotated[str, "`planning`, `planned`, `expired`, `running`, `done` or `failed`."]
    started: Annotated[float | None, "The time of the confirmation, in seconds since 1970; null before it."]
    text: Annotated[str, "The result, once it is done."]
    failure: Annotated[ErrorReply | None, "The error, if it has failed or expired."]


class TaskDetails(TaskSummary):
    """A task."""

    plan: Annotated[TaskPlan | None, "Null until it is made. It never changes."]
    steps: Annotated[list[TaskStep], "The last 1000 steps of the planning or, after the confirmation, of the run."]


class TaskReply(Reply):
    """The present state of a task."""

    task: Annotated[TaskDetails, "The task."]


class TasksReply(Reply):
    """The confirmed tasks that the user may see."""

    tasks: Annotated[list[TaskSummary], "The latest first."]
