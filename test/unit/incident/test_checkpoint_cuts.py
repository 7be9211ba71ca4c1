"""A checkpoint and the records after it say the same as the whole history, wherever the cut is.

Coordinators wrote the files in test/data/histories in virtual time. The IDs of the messages have been removed.
"""

import json
import math
from pathlib import Path

import pytest

from sundog.incident import history_merge
from sundog.incident.checkpoint import Checkpoint, decode_checkpoint, encode_checkpoint
from sundog.incident.checkpoint_advance import advance_checkpoint
from sundog.incident.correlate import build_incidents
from sundog.incident.downtime_totals import add_outages, sum_spans
from sundog.incident.history_files import read_local_history
from sundog.incident.history_merge import record_mark
from sundog.incident.outage_record import find_outages
from sundog.incident.recent_history import RecentHistory, parse_records
from sundog.incident.timestamps import parse_timestamp

DATA = Path(__file__).parents[2] / "data"
#: A coordinator knows at least this much of what follows a cut.
LOOKAHEAD_S = 120


def sum_outages(totals, outages):
    ended = add_outages(totals, [one for one in outages if one.ended], math.inf)
    lasting = [(one.group, one.began, one.is_planned) for one in outages if not one.ended]
    return {group: sum_spans(spans)[2:] for group, spans in ended.items()}, lasting


def describe(incidents, read_end=parse_timestamp):
    return {
        one.id: (
            one.began,
            read_end(one.ended),
            one.nodes,
            [(group.group, group.state, group.away_s) for group in one.groups],
        )
        for one in incidents
        if not one.asked
    }


def read_roughly(time):
    """Two nodes record a reset, a message's delay apart. Either record may end an incident."""
    return pytest.approx(parse_timestamp(time), rel=0, abs=0.005)


def find_differences(lines, cuts=8):
    """Move a checkpoint through the lines of a history file, and yield each difference."""
    pairs = [(record, line) for line in lines for record in parse_records([line])]
    pairs.sort(key=lambda pair: history_merge.record_position(pair[0]))
    whole = history_merge.merge_all_records(record for record, _ in pairs)
    sums, lasting = sum_outages({}, find_outages(whole, 0))
    totals = {group: pytest.approx(figures, abs=0.005) for group, figures in sums.items()}, lasting
    incidents = build_incidents(whole, 0, True)
    checkpoint = Checkpoint()
    marks = sorted({record_mark(record) for record in whole})[:-1]
    for cut in marks[:: len(marks) // cuts + 1]:
        later = [record for record, _ in pairs if record_mark(record) > cut]
        times = [parse_timestamp(record["time"]) for record in later]
        seen = max(record_mark(record) for record, at in zip(later, times) if abs(at - times[0]) <= LOOKAHEAD_S)
        batch = [line for record, line in pairs if checkpoint.cut < record_mark(record) <= seen]
        checkpoint = decode_checkpoint(encode_checkpoint(advance_checkpoint(checkpoint, batch, cut, lambda _: False)))
        recent = RecentHistory(
            checkpoint, history_merge.merge_all_records([*parse_records(checkpoint.records), *later])
        )
        if (found := sum_outages(checkpoint.totals, recent.find_outages(0))) != totals:
            yield f"with a checkpoint at {cut}, the outages are {found} instead of {totals}"
        found = describe(filter(recent.is_complete, build_incidents(recent.records, 0, True, recent.continue_ids())))
        expected = describe((one for one in incidents if one.is_open or recent.is_complete(one)), read_roughly)
        for name in found.keys() | expected.keys():
            if found.get(name) != expected.get(name):
                yield f"with a checkpoint at {cut}, incident {name} is {found.get(name)}, not {expected.get(name)}"


@pytest.mark.parametrize("name", ["aborted-stop", "cluster-stop", "failed-starts", "shutdowns"])
def test_a_cut_changes_no_outage_and_no_incident(name):
    assert list(find_differences((DATA / "histories" / name).read_bytes().splitlines(), cuts=25)) == []


@pytest.mark.parametrize("node", ["n1", "n2", "n3"])
def test_nor_in_the_records_of_the_second_release(node):
    local = read_local_history(str(DATA / "chronicles/f176ad1" / node), [])
    lines = [json.dumps(record).encode() for record in history_merge.records_from_local_history(local)]
    assert lines and list(find_differences(lines, cuts=25)) == []
