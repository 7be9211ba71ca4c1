"""Waits for the result of a request, unless the caller is a script that the request itself has to wait for."""

import os
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from sundog import runtime
from sundog.clusterpro.commands.command_line import SUCCEEDED, write_lines
from sundog.clusterpro.commands.states import ClusterStates, Status, is_active
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.procedures.group_outcome import GroupGoal
from sundog.procedures.group_wait import list_partial_starts, require_success

DEFAULT_TIMEOUT_S = 1800.0
_QUIET_S = 1.0
#: The time within which this node learns of a request that the leader has accepted.
_PROPAGATION_S = 5.0


def calling_group() -> str:
    """Return the group whose script runs this command, or ""."""
    return os.environ.get("SUNDOG_GROUP", "")


def wait_until(
    control: Control,
    groups: Iterable[str],
    timeout_s: float,
    is_done: Callable[[ClusterStates], bool],
    starts: Sequence[GroupGoal] = (),
) -> None:
    """Wait for a change of these groups, and report it. Raises SundogError; `is_done` may raise it too.

    As in the command `sundog`, each of `starts` fails if its group then lacks an application.
    """
    names = list(groups)
    deadline = runtime.current().monotonic() + timeout_s
    with control.open(op="watch") as changes:
        status = control.status()
        while not is_done(ClusterStates(status)):
            if _waits_for_caller(status, names):
                write_lines(
                    [f"The request is accepted, and continues when this script of {calling_group()} has ended."]
                )
                return
            if runtime.current().monotonic() >= deadline:
                raise SundogError(
                    msg("no result within {timeout_s:g} s; the operation continues", timeout_s=timeout_s),
                    msg("see 'sundog status'"),
                )
            change = changes.next(_QUIET_S)
            status = change["status"] if change and "status" in change else control.status()
    for goal, failure in list_partial_starts(_SilentWaiter(control), starts):
        require_success(goal, failure)
    write_lines([SUCCEEDED])


class _SilentWaiter(NamedTuple):
    control: Control

    def warn(self, text: str) -> None:
        """Scripts read the output of these commands, so it has nothing but the result."""


def _waits_for_caller(status: Status, groups: list[str]) -> bool:
    chain = list(groups)
    for name in chain:
        chain += [other for other in status["groups"].get(name, {}).get("waits_for_groups", ()) if other not in chain]
    return calling_group() in chain


class GroupOutcomes:
    """Recognises the failures of a request. Create it from the status before the request."""

    def __init__(self, before: Status) -> None:
        self._before = before["groups"]
        self._settled_at = runtime.current().monotonic() + _PROPAGATION_S

    def list_starts(self, names: Iterable[str]) -> list[GroupGoal]:
        return [GroupGoal("online", name, "", self._before[name]) for name in names]

    def has_stopped(self, states: ClusterStates, name: str) -> bool:
        """Return whether the group has left the node on which it was. Raises SundogError if it cannot."""
        group = states.status["groups"].get(name)
        if group is None or not is_active(group) or group["epoch"] != self._before[name]["epoch"]:
            return True
        if group["state"] == "stop-failed" or group["cause"]["code"] == "stop-aborted" and self._is_new(name, group):
            raise _failure(name, msg("group {group} did not stop", group=name), group)
        return False

    def has_started(self, states: ClusterStates, name: str, node: str = "") -> bool:
        """Return whether the group has started, on `node` if that is given. Raises SundogError if it has failed."""
        group = states.status["groups"].get(name)
        if group is None:
            raise SundogError(msg("group {group} has been removed", group=name))
        if not self.has_stopped(states, name):
            return False
        if group["state"] == "online" and node not in ("", group["owner"]):
            raise _failure(
                name, msg("group {group} has started on {node} instead", group=name, node=group["owner"]), group
            )
        is_stuck = group["wanted"] != "online" or group["cause"]["code"] in ("no-node", "suspended")
        if group["state"] == "stop-failed" or not is_active(group) and is_stuck and self._is_new(name, group):
            raise _failure(name, msg("group {group} did not start", group=name), group)
        return bool(group["state"] == "online")

    def _is_new(self, name: str, group: Status) -> bool:
        """Return whether the group's cause follows from this request, and not from an earlier one."""
        has_changed = any(group[key] != self._before[name][key] for key in ("cause", "epoch"))
        return has_changed or runtime.current().monotonic() >= self._settled_at


def _failure(name: str, problem: str, group: Status) -> SundogError:
    return SundogError(
        join(": ", (problem, group["why"])),
        msg("see 'sundog explain {group}'", group=name),
    )
