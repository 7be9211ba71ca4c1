"""The wait of 0.5.0 for a group, which ends before the first health checks."""

from sundog.control.client import ReplyStream
from sundog.procedures.group_outcome import GroupGoal
from sundog.procedures.group_wait import require_success, wait_for
from sundog.procedures.session import ProcedureSession


def await_success(session: ProcedureSession, goal: GroupGoal, lines: ReplyStream, deadline: float) -> str:
    """Like `wait_for`, but return the text of a success. Raises Failed, TimedOut."""
    return require_success(goal, wait_for(session, goal, lines, deadline)).text
