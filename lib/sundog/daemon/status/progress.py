"""Describes the progress of a group that is starting, stopping or restarting on this node, for `sundog status`."""

import time
from collections.abc import Mapping, Sequence

from sundog import runtime
from sundog.control.replies.groups import GroupProgress
from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, STARTING, GroupEntry
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine import ACTIVATING, DEACTIVATING, RESTARTING, RETURNING
from sundog.health.evidence import NodeReport
from sundog.messages import join, msg
from sundog.units import HostServiceProblem

_PHASE_LABELS: Mapping[str, str] = {
    ACTIVATING: msg("starting"),
    DEACTIVATING: msg("stopping"),
    RESTARTING: msg("restarting"),
    RETURNING: msg("starting again"),
}


def describe_progress(
    execution: GroupRunner, group: str, owner_report: NodeReport | None = None, entry: GroupEntry = NEW_ENTRY
) -> GroupProgress:
    """Return the group's current operation on this node and what it waits for.

    Of an operation on another node, only the awaited services of its host are known, from `owner_report`.
    """
    snapshot = execution.snapshots.latest.get(group)
    if snapshot is None or snapshot.awaited_phase not in _PHASE_LABELS:
        awaited = owner_report.awaited_services.get(group, ()) if owner_report is not None else ()
        return _describe_waits([], awaited) if awaited else {}
    # What is new to the cluster may be running already.
    may_adopt_all = entry.cause.code == codes.FIRST_START or any(stray.adoptable for stray in entry.strays)
    adoptable = snapshot.names.values() if may_adopt_all and entry.state == STARTING else snapshot.adding
    waits = [execution.describe_progress(group, adoptable)]
    for name, processes in execution.lingering(group).items():
        killed_at = execution.find_kill_time(group, name)
        if killed_at is not None:
            clock = time.localtime(runtime.current().time() + killed_at - execution.loop.time())
            waits.append(
                msg(
                    "{processes} of {name} still running, to be killed at {time}",
                    processes=processes,
                    name=name,
                    time=time.strftime("%H:%M:%S", clock),
                )
            )
    return {"doing": _PHASE_LABELS[snapshot.awaited_phase], **_describe_waits(waits, snapshot.awaited_services)}


def _describe_waits(steps: list[str], awaited: Sequence[HostServiceProblem]) -> GroupProgress:
    texts = {problem.service: problem.describe() for problem in reversed(awaited)}
    progress: GroupProgress = {"waits_for": join("; ", filter(None, [*steps, *texts.values()]))}
    if awaited:
        progress["waits_for_services"] = [
            {"code": problem.code, "resource": problem.resource, "service": problem.service, "blocker": problem.blocker}
            for problem in awaited
        ]
    return progress
