"""Several suspensions of one subject, so that the `resume` of a job does not end the suspension of an operator.

Both may be root, and a `resume` names no suspension. A request therefore describes the process that has sent it, and
ends the suspension whose caller is most like that process. The caller grants no rights.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from sundog.core.ledger.maintenance import MaintenanceRecord, Suspension
from sundog.messages import join
from sundog.text import read_user

#: Which suspensions a `resume` ends: that of its caller, all, or those with the reason that it gives.
OWN = "own"
ALL = "all"
REASON = "reason"
#: The limit on the suspensions of one subject, including those that have ended.
MAX_SUSPENSIONS = 8


class _Caller(NamedTuple):
    """The words of a `caller`. The coordinator adds the node to those of cli/parts/maintenance.py."""

    node: str = ""
    kind: str = ""
    session: str = ""
    parent: str = ""
    pid: str = ""


def list_active(record: MaintenanceRecord | None) -> list[Suspension]:
    """Return the suspensions that a record stands for, or its drain. The strictest comes first."""
    return [suspension for suspension in _list_all(record) if not suspension.has_ended]


def describe_active(record: MaintenanceRecord) -> str:
    """Return the reason and the author of each suspension."""
    return join(", ", (suspension.describe() for suspension in list_active(record)))


def add_suspension(old: MaintenanceRecord | None, new: MaintenanceRecord) -> MaintenanceRecord:
    """Return the record with the new suspension, which replaces an earlier one of the same caller."""
    added = _as_suspension(new)
    others = [suspension for suspension in _list_all(old) if not _is_renewal(suspension, added)]
    # If there is no room, users lose one of their own, so that nobody can push out the suspension of another.
    others.sort(
        key=lambda suspension: (
            not suspension.has_ended,
            not _is_by_author(suspension, new),
            _rank_strictness(suspension),
        ),
        reverse=True,
    )
    return _combine([added, *others[: MAX_SUSPENSIONS - 1]])


def end_suspensions(
    record: MaintenanceRecord, which: str, request: MaintenanceRecord | None, may_overrule: bool = True
) -> MaintenanceRecord | None:
    """End the suspensions that a `resume` asks for. Return the record of the rest, or None if there is none."""
    if request is None:
        return None
    allowed = [suspension for suspension in _list_all(record) if may_overrule or _is_by_author(suspension, request)]
    if which == ALL or not allowed:
        return _end(record, allowed)
    if which == REASON:
        return _end(record, [suspension for suspension in allowed if suspension.reason == request.reason])
    return _end(record, [max(allowed, key=lambda suspension: _rank_likeness(suspension, _as_suspension(request)))])


def expire_suspensions(record: MaintenanceRecord, until: int) -> MaintenanceRecord | None:
    """End the suspensions that last until this time. Return the record of the rest, or None if there is none."""
    return _end(record, [suspension for suspension in _list_all(record) if suspension.until == until])


def _end(record: MaintenanceRecord, ended: Sequence[Suspension]) -> MaintenanceRecord | None:
    """An ended suspension stays in the record, so that a late or repeated `resume` of its caller ends no other."""
    suspensions = [
        replace(suspension, has_ended=True) if suspension in ended else suspension for suspension in _list_all(record)
    ]
    return None if all(suspension.has_ended for suspension in suspensions) else _combine(suspensions)


def _combine(suspensions: Sequence[Suspension]) -> MaintenanceRecord:
    first, *others = sorted(suspensions, key=_rank_strictness, reverse=True)
    return MaintenanceRecord(
        first.reason, first.by, first.since, first.until, first.fails_over, first.caller, tuple(others)
    )


def _rank_strictness(suspension: Suspension) -> tuple[int, ...]:
    return not suspension.has_ended, not suspension.fails_over, not suspension.until, suspension.until, suspension.since


def _rank_likeness(suspension: Suspension, request: Suspension) -> tuple[int, ...]:
    """Rank a suspension as the one that a `resume` means.

    The account comes first, because a group's administrator may end only that user's own suspension. Among equals, the
    suspension that would expire first ends, which leaves the longest protection.
    """
    theirs = _parse_caller(suspension)
    ours = _parse_caller(request)
    is_same_session = (theirs.node, theirs.session) == (ours.node, ours.session)
    return (
        _read_account(suspension) == _read_account(request),
        # A shell may replace itself with its last command, whose parent is then the shell that has started the job.
        is_same_session and theirs.parent == ours.pid,
        is_same_session and theirs.parent == ours.parent,
        theirs.kind == ours.kind,
        not suspension.has_ended,
        suspension.by == request.by,
        is_same_session,
        theirs.node == ours.node,
        bool(suspension.until),
        -suspension.until,
    )


def _is_by_author(suspension: Suspension, request: MaintenanceRecord) -> bool:
    return read_user(suspension.by) == read_user(request.by)


def _is_renewal(old: Suspension, new: Suspension) -> bool:
    """Return whether the same user has suspended again: from the same shell, or for the same reason."""
    before = _parse_caller(old)
    now = _parse_caller(new)
    is_same_shell = before._replace(kind="", pid="") == now._replace(kind="", pid="")
    is_same_work = old.reason == new.reason and before.kind in ("", now.kind)
    return old.by == new.by and (is_same_shell or is_same_work)


def _parse_caller(suspension: Suspension) -> _Caller:
    return _Caller(*suspension.caller.split()[: len(_Caller._fields)])


def _read_account(suspension: Suspension) -> str:
    """Return the effective user of an author such as "ann as root" or "ann from 10.0.0.7 (console)"."""
    return suspension.by.partition(" from ")[0].rpartition(" as ")[2]


def _list_all(record: MaintenanceRecord | None) -> list[Suspension]:
    return [] if record is None else [_as_suspension(record), *record.others]


def _as_suspension(record: MaintenanceRecord) -> Suspension:
    return Suspension(record.reason, record.by, record.since, record.until, record.fails_over, record.caller)
