"""Holds back recovery for groups whose health a coordinator verifies after it has applied a configuration.

If such a group fails, the likely cause is the change, and the remedy is a rollback. So the group is neither restarted
nor moved, and stays offline after a failed start. Normal recovery resumes when the coordinator ends the probation, when
that coordinator is gone, or when a later configuration is applied.
"""

from dataclasses import replace

from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.messages.requests import BeginProbation, EndProbation
from sundog.core.placement import pending_restart_marks
from sundog.messages import msg

#: The reason why an unhealthy group does not fail over.
REASON = msg("a change of the configuration is being verified")


def make_mark(node: str, base_version: int) -> str:
    """Return the value of `GroupEntry.probation` for the change that `node` makes to the configuration of
    that version.
    """
    return f"{node}/{base_version}"


def begin_or_end(request: BeginProbation | EndProbation, ledger: Ledger) -> Ledger:
    """Return the ledger after the request, or the same ledger if nothing changes."""
    entries = {name: ledger.groups[name] for name in request.groups if name in ledger.groups}
    if isinstance(request, EndProbation):
        changed = {name: _end_probation(entry) for name, entry in entries.items() if entry.probation == request.mark}
    elif request.mark == make_mark(_node_of_mark(request.mark), ledger.config_version):
        changed = {name: replace(entry, probation=request.mark) for name, entry in entries.items()}
    else:
        changed = {}
    return ledger.with_groups(changed) if changed else ledger


def update_probations(before: Ledger, ledger: Ledger) -> Ledger:
    """Keep a group that has just failed from starting elsewhere, and end probations that their coordinator has
    abandoned.
    """
    changed = {}
    for name, entry in ledger.groups.items():
        if not entry.probation:
            continue
        if not _is_attended(entry.probation, before, ledger):
            changed[name] = _end_probation(entry)
        elif entry.wanted == ONLINE and failure_keys(entry) - failure_keys(before.groups.get(name, NEW_ENTRY)):
            changed[name] = replace(entry, wanted=OFFLINE, restarter=_node_of_mark(entry.probation))
    return ledger.with_groups(changed) if changed else ledger


def failure_keys(entry: GroupEntry) -> set[tuple[str, int]]:
    """Return the group's recorded failures as (node, count) pairs."""
    return {(failure.node, failure.count) for failure in entry.failures}


def _is_attended(probation: str, before: Ledger, ledger: Ledger) -> bool:
    """Return whether the same run of that coordinator is still a member, and its change is still the latest."""
    node = _node_of_mark(probation)
    member = ledger.members.get(node)
    return (
        member is not None
        and member.joined
        and member == before.members.get(node)
        and probation in (make_mark(node, ledger.config_version), make_mark(node, ledger.config_version - 1))
    )


def _end_probation(entry: GroupEntry) -> GroupEntry:
    """End the probation. If it kept the group offline, the leader now starts the group."""
    waits = entry.restarter == _node_of_mark(entry.probation)
    return replace(entry, probation="", restarter=pending_restart_marks.LEADER if waits else entry.restarter)


def _node_of_mark(probation: str) -> str:
    return probation.partition("/")[0]
