"""The history by which the cluster orders copies: their timelines, and a mark of the source's last start.

A source that is started again stays on its timeline, and may never take another round. Only the mark then shows that
it may have been in use after another host took over from it.
"""

from __future__ import annotations

from typing import NamedTuple

from sundog.replication.model import BranchPoint, PoolView, Round, SetProperties
from sundog.replication.planning.copies import describe_copy
from sundog.replication.planning.names import is_round_snapshot
from sundog.replication.planning.record import HEAD_PROPERTY, read_record, store_properties

START_PROPERTY = f"{HEAD_PROPERTY}.start"


class StartMark(NamedTuple):
    timeline: int = 0
    txg: int = 0  # of the timeline's latest round before the start; 0 if it had none
    time: int = 0  # seconds since 1970; only displayed


def list_timelines(view: PoolView, latest: Round | None) -> list[BranchPoint]:
    """Return the copy's last round on each of its timelines, newest first. A source's own may have txg 0."""
    record = read_record(view)
    start = record.round if record is not None and record.is_source else None
    tip = start if latest is None or (start is not None and start.timeline != latest.timeline) else latest
    return [] if tip is None else [BranchPoint(tip.guid, tip.timeline, tip.txg), *reversed(tip.history)]


def is_rewound(view: PoolView, sent: BranchPoint) -> bool:
    """Return whether a source is behind a round that it has sent, as after `zpool import -F` or a restore of its disks.

    The anchor cannot show that, because it has gone back together with the data.
    """
    if any(each.guid == sent.guid for dataset in view.live.datasets for each in dataset.snapshots):
        return False
    summary = describe_copy(view)
    if not summary.is_source:
        return False
    tip = list_timelines(view, summary.round)[0]
    return tip.timeline == sent.timeline and tip.txg < sent.txg


def is_behind(view: PoolView, timeline: int, txg: int) -> bool:
    """Like `is_rewound`, for a round whose GUID is unknown. A promotion may have moved its snapshot off the root."""
    snapshots = (each for dataset in view.live.datasets for each in dataset.snapshots)
    guid = next((each.guid for each in snapshots if each.createtxg == txg and is_round_snapshot(each)), 0)
    return is_rewound(view, BranchPoint(guid, timeline, txg))


def has_reached(view: PoolView, timeline: int, txg: int) -> bool:
    """Return whether the copy has this round or a later one. A copy without any timeline is left to the takeover."""
    summary = describe_copy(view)
    ends = list_timelines(view, summary.round)
    if not ends or not summary.exists:
        return True
    if ends[0].timeline != timeline:
        return any(end.timeline == timeline for end in ends)
    # A promotion may have moved a source's rounds off its root. A standby's snapshots have the txgs of its own pool.
    snapshots = (each for dataset in view.live.datasets for each in dataset.snapshots if summary.is_source)
    return ends[0].txg >= txg or any(each.createtxg >= txg and is_round_snapshot(each) for each in snapshots)


def read_start_mark(view: PoolView, timeline: int) -> StartMark:
    """Return the last start on this timeline, or zeros if none is recorded."""
    parts = store_properties(view).get(START_PROPERTY, "").split(",")
    is_valid = len(parts) == len(StartMark._fields) and all(part.isdecimal() for part in parts)
    return StartMark(*map(int, parts)) if is_valid and int(parts[0]) == timeline else StartMark()


def write_start_mark(before: PoolView, token: int, time: int) -> SetProperties:
    """Return the step that follows a takeover with this `token`. A full pool must not fail the start."""
    summary = describe_copy(before)
    tip = list_timelines(before, summary.round)[0] if summary.is_source else BranchPoint(0, token, 0)
    return SetProperties(before.store.root, {START_PROPERTY: f"{tip.timeline},{tip.txg},{time}"}, is_optional=True)
