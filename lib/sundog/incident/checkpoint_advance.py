"""Moves a checkpoint to a later cut. Pure."""

import math
from collections.abc import Callable, Iterable

from sundog.incident import history_merge
from sundog.incident._outage_parts import find_all_outages
from sundog.incident.carried_records import select_carried
from sundog.incident.checkpoint import Checkpoint
from sundog.incident.correlate import CORRELATION_WINDOW_S, build_incidents
from sundog.incident.downtime_totals import add_outages, compact_spans, find_first_seen
from sundog.incident.history_files import History, parse_bare_record
from sundog.incident.history_merge import Mark, record_mark
from sundog.incident.recent_history import RecentHistory
from sundog.incident.timestamps import parse_timestamp

_MAX_YOUNG_INCIDENTS = 100


def advance_checkpoint(
    checkpoint: Checkpoint, lines: Iterable[bytes], cut: Mark, is_young: Callable[[str], bool]
) -> Checkpoint:
    """`lines` has the records from the old cut to somewhat beyond the new one, because those may revise an outage.

    An incident stays complete while it is open, a new failure may join it, or `is_young` accepts its last time.
    """
    history = History()
    history += history_merge.merge_all_records(
        {**record, "line": line} for line in (*checkpoint.records, *lines) if (record := parse_bare_record(line))
    )
    recent = RecentHistory(checkpoint, history)
    end = sum(record_mark(record) <= cut for record in history)
    outages = find_all_outages(history, 0.0)
    ended = [outage for outage in outages if outage.ended and outage.last < end and not recent.is_counted(outage)]
    totals = add_outages(checkpoint.totals, ended, math.inf)
    totals.update({group: compact_spans(totals[group]) for group in {outage.group for outage in ended}})

    ids = recent.continue_ids()
    incidents = filter(recent.is_complete, build_incidents(history, 0.0, True, ids))
    begun = [incident for incident in incidents if min(map(record_mark, incident.entries)) <= cut]
    live = [incident for incident in begun if incident.is_open or max(map(record_mark, incident.entries)) > cut]
    live += [young for young in begun if not young.asked and is_young(young.changed)][-_MAX_YOUNG_INCIDENTS:]
    cut_at = parse_timestamp(history[end - 1]["time"]) if end else 0.0
    live += [
        incident
        for incident in begun
        if not incident.asked and abs(cut_at - parse_timestamp(incident.changed)) <= CORRELATION_WINDOW_S
    ]
    live_ids = {incident.id for incident in live}
    return Checkpoint(
        cut=cut,
        first_seen=find_first_seen(checkpoint.first_seen, history[:end]),
        gap_at=recent.find_last_gap(),
        cut_at=cut_at,
        set_back_at=recent.find_clock_correction(end),
        live=sorted(live_ids),
        id_counts=ids.count_names(cut),
        given_ids={record: name for record, name in ids.list_given().items() if name in live_ids},
        totals=totals,
        records=[record["line"] for record in select_carried(history, end, outages, live)] if history else [],
    )
