"""The availability figures survive the accidents of years: wrong clocks, lost files, absent nodes and downgrades."""

import asyncio
import json
import os
from unittest.mock import Mock

import pytest

from sundog.daemon._history import history_store
from sundog.daemon._history.history_store import TOTALS_BUCKET
from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.incident.availability import DAY_S
from sundog.incident.checkpoint import RECENT, SEALED
from sundog.incident.downtime_statistics import read_outages
from sundog.incident.timestamps import format_timestamp
from unit.incident.history_cluster import fetch
from unit.incident.test_long_history import LIMIT, open_store, read_downtimes, read_figures, rotate
from unit.incident.test_long_history import past as past

pytestmark = pytest.mark.slow

DECADE_S = 3650 * DAY_S
#: After this many later outages, a record is in no checkpoint, in the recent one, and in the sealed one.
at_each_age = pytest.mark.parametrize("later", [1, 60, LIMIT])


def misdate(records, error_s):
    return [{**record, "time": format_timestamp(record["at"] + error_s)} for record in records]


def synchronise(one, two):
    for store, other in ((one, two), (two, one)):
        store.digests()
        other.digests()
        if other.totals_digest not in ("", store.totals_digest):
            store.merge_totals(other.page([TOTALS_BUCKET], 0)[0])
        fetch(store, other)
        if store.is_checkpoint_due:
            store.renew_checkpoint()


def write_as_earlier_release(folder, records):
    (folder / "history").write_text("".join(json.dumps(record) + "\n" for record in records))


@at_each_age
def test_an_outage_across_midnight_is_divided_between_the_days(tmp_path, past, later):
    records = past.start("db")
    past.now += 2 * DAY_S - past.now % DAY_S - 4
    open_store(tmp_path, records + past.switch_over("db", 10) + past.flap("web", later))
    assert [day["planned_s"] for day in read_figures(tmp_path)["days"]] == [4, 6]


@at_each_age
def test_an_outage_under_a_clock_years_ahead_counts_for_one_period(tmp_path, past, later):
    open_store(tmp_path, past.start("db"), misdate(past.switch_over("db", 10), DECADE_S), past.flap("web", later))
    (day,) = read_figures(tmp_path)["days"]
    assert day["planned_s"] == 10 and day["day"] <= format_timestamp(past.now)
    past.now += 31 * DAY_S
    assert read_figures(tmp_path)["percent"] == 100
    assert read_outages(str(tmp_path))["outages"] == {"1d": {}, "30d": {}}


@at_each_age
def test_a_group_that_was_created_under_a_clock_years_ahead_has_a_figure(tmp_path, past, later):
    store = open_store(tmp_path, misdate(past.start("db"), DECADE_S), past.flap("web", later))
    past.now += 31 * DAY_S
    store.add(past.switch_over("db", 10))
    assert read_figures(tmp_path)["percent"] == pytest.approx(100 - 100 * 10 / (30 * DAY_S))


@pytest.mark.parametrize("wrong_time", [5.0, 4e9])
def test_a_rotation_under_a_wrong_clock_erases_no_totals(tmp_path, past, wrong_time):
    store = open_store(tmp_path, rotate(past))
    error_s = wrong_time - past.now
    records = misdate(past.flap("web", LIMIT), error_s)
    past.now += error_s
    store.add(records)
    assert 0 <= read_figures(tmp_path)["percent_at_most"] <= 100
    past.now -= error_s
    assert read_figures(tmp_path)["planned_s"] == 10


def test_a_group_is_not_down_between_its_removal_and_its_return(tmp_path, past):
    records = past.start("db") + past.report("SERVICE-DOWN", "db")
    past.now += 7
    open_store(tmp_path, records + past.remove("db"), past.flap("web", LIMIT), past.start("db"))
    assert read_downtimes(tmp_path) == (0, LIMIT) and read_figures(tmp_path)["unplanned_s"] == 7


@pytest.mark.parametrize("damage", [os.unlink, lambda path: os.truncate(path, 0)], ids=["removed", "emptied"])
@pytest.mark.parametrize("names", [(SEALED,), (SEALED, RECENT), (SEALED, RECENT, "history")], ids=len)
def test_files_that_a_running_node_loses_come_back(tmp_path, past, damage, names):
    records = rotate(past)
    one, two = open_store(tmp_path / "n1", records), open_store(tmp_path / "n2", records)
    for name in names:
        damage(tmp_path / "n2" / name)
    synchronise(one, two)
    assert read_downtimes(tmp_path / "n2") == (10, LIMIT)
    assert (tmp_path / "n2" / SEALED).read_bytes() == (tmp_path / "n1" / SEALED).read_bytes()


@pytest.mark.parametrize("extra", [2, 12, 25])
def test_a_node_without_totals_does_not_erase_an_open_outage_on_the_others(tmp_path, past, extra):
    records = past.start("db") + past.report("SERVICE-DOWN", "db") + past.flap("web", LIMIT + 5)
    one = open_store(tmp_path / "n1", records)
    (tmp_path / "n2").mkdir()
    write_as_earlier_release(tmp_path / "n2", records[-LIMIT - extra :])
    synchronise(one, open_store(tmp_path / "n2"))
    for node in ("n1", "n2"):
        assert read_figures(tmp_path / node)["unplanned_s"] == (LIMIT + 5) * 360
        assert read_figures(tmp_path / node, "web")["unplanned_s"] == LIMIT + 5


@pytest.mark.parametrize("was_downgraded", [False, True])
def test_a_node_that_has_missed_the_end_of_an_outage_does_not_prolong_it(tmp_path, past, was_downgraded):
    before = past.start("db") + past.report("SERVICE-DOWN", "db") + past.flap("web", LIMIT, 2)
    after = past.report("SERVICE-UP", "db") + past.flap("web", LIMIT, DAY_S / 2)
    after += past.flap("db", 1) + past.flap("web", LIMIT // 2 - 2)
    one = open_store(tmp_path / "n1", before, after)
    open_store(tmp_path / "n2", before)
    if was_downgraded:
        write_as_earlier_release(tmp_path / "n2", after[-LIMIT:])
    synchronise(one, open_store(tmp_path / "n2"))
    assert [read_figures(tmp_path / node, days=400)["unplanned_s"] for node in ("n1", "n2")] == [2 * LIMIT + 2] * 2


def test_a_short_downgrade_loses_nothing(tmp_path, past):
    records = rotate(past)
    open_store(tmp_path, records)
    write_as_earlier_release(tmp_path, (records + past.flap("web", 5))[-LIMIT:])
    open_store(tmp_path)
    assert read_downtimes(tmp_path) == (10, LIMIT + 5)


def test_totals_that_change_between_two_pages_are_fetched_again(tmp_path, past, monkeypatch):
    monkeypatch.setattr(history_store, "PAGE_BYTES", 100)
    one, two = open_store(tmp_path / "n1", rotate(past)), open_store(tmp_path / "n2")
    more_records = past.flap("web", 20)

    async def ask(_node, request, _timeout_s):
        if request["start"]:
            one.add(more_records)
        lines, more = one.page(request["buckets"], request["start"])
        return {"records": lines, "more": more, "totals": one.totals_digest}

    async def fetch_totals():
        sync = HistorySync(asyncio.get_running_loop(), two, Mock(), Mock(ask=ask), Mock(), Mock(), Mock(), Mock())
        await sync._fetch_totals("n1", one.totals_digest)

    asyncio.run(fetch_totals())
    assert two.totals_digest == one.totals_digest
