"""The figures outlast the records, and a long history costs its readers no more than a short one."""

import asyncio
import errno
import json
import os
import shutil
import tracemalloc
from pathlib import Path

import pytest

from sundog.alertd import incident_reader
from sundog.alertd.incident_reader import IncidentReader
from sundog.alertd.incident_tracker import FLAP_QUIET_S, FLAPS
from sundog.cli.parts.availability_table import render_availability
from sundog.daemon._history import history_checkpoints
from sundog.daemon._history.history_store import TOTALS_BUCKET, HistoryStore
from sundog.incident import entry_parser, history_merge, queries
from sundog.incident.availability import DAY_S, read_availability
from sundog.incident.checkpoint import RECENT, SEALED
from sundog.incident.downtime_statistics import read_outages
from unit.alert.alertd_cluster import BEGAN, Site
from unit.components import make_history_store
from unit.control.test_history import wait_until_settled
from unit.incident.history_cluster import fetch
from unit.incident.long_history import LongHistory
from virtual.three_nodes import run_on_three_nodes

LIMIT = 200


@pytest.fixture
def past(monkeypatch):
    history = LongHistory(BEGAN)
    monkeypatch.setattr(history_merge, "MAX_RECORDS", LIMIT)
    monkeypatch.setattr(history_checkpoints, "_LOOKAHEAD_RECORDS", 10)
    monkeypatch.setattr("time.time", lambda: history.now)
    return history


def open_store(folder, *batches):
    folder.mkdir(exist_ok=True)
    store = make_history_store(str(folder), "shop")
    store.load()
    for records in batches:
        store.add(records)
        store.renew_checkpoint()
    return store


def rotate(past):
    return past.start("db") + past.switch_over("db", 10) + past.flap("web", LIMIT)


def read_figures(folder, group="db", days=30):
    return read_availability(str(folder), [group], days)["groups"][group]


def read_downtimes(folder):
    return read_figures(folder)["planned_s"], read_figures(folder, "web")["unplanned_s"]


def test_a_flapping_group_does_not_erase_the_downtime_of_another(tmp_path, past):
    open_store(tmp_path, past.start("idle"), rotate(past))
    assert read_figures(tmp_path)["percent"] == pytest.approx(100 - 100 * 10 / (past.now - BEGAN))
    assert read_figures(tmp_path, "idle")["percent"] == 100
    assert read_downtimes(tmp_path) == (10, LIMIT)
    assert read_outages(str(tmp_path))["outages"]["1d"]["db"]["planned_s"] == 10


def test_a_group_is_as_old_as_a_history_that_an_earlier_release_has_rotated(tmp_path, past):
    open_store(tmp_path, past.flap("web", 20), past.switch_over("db", 10))
    assert read_figures(tmp_path)["since"] == BEGAN + 1


def test_the_totals_last_thirteen_months_and_do_not_grow_beyond(tmp_path, past):
    store = open_store(tmp_path, past.flap("web", 520, DAY_S))
    size = (tmp_path / SEALED).stat().st_size
    store.add(past.flap("web", 100, DAY_S))
    assert [read_figures(tmp_path, "web", days)["unplanned_s"] for days in (1, 30, 397)] == [1, 30, 397]
    assert (tmp_path / SEALED).stat().st_size <= size


def test_an_outage_outlasts_its_records(tmp_path, past):
    store = open_store(tmp_path, past.start("db"), past.report("SERVICE-DOWN", "db"), past.flap("web", LIMIT))
    assert read_figures(tmp_path)["unplanned_s"] == LIMIT * 360
    incidents, _ = IncidentReader(str(tmp_path)).read(past.now, ())
    assert [one.groups[0].group for one in incidents if one.is_open] == ["db"]
    store.add(past.report("SERVICE-UP", "db") + past.flap("web", LIMIT))
    assert read_figures(tmp_path)["unplanned_s"] == LIMIT * 360 + 1


@pytest.mark.parametrize("restarts", [False, True])
def test_late_records_count_once(tmp_path, past, restarts):
    early, late, rest = rotate(past), past.flap("db", 3), past.flap("web", 20)
    store = open_store(tmp_path, early, rest)
    store.merge(map(json.dumps, early + late))
    assert read_figures(tmp_path)["unplanned_s"] == 3 and store.is_checkpoint_due
    (open_store(tmp_path) if restarts else store).renew_checkpoint()
    assert read_figures(tmp_path)["unplanned_s"] == 3 and read_downtimes(tmp_path) == (10, LIMIT + 20)


@pytest.mark.parametrize("known", [0, 3, 250])
def test_a_node_that_has_missed_a_rotation_gets_the_totals(tmp_path, past, known):
    records = rotate(past) + past.flap("web", 100)
    one, two = open_store(tmp_path / "n1", records), open_store(tmp_path / "n2", records[:known])
    for store, other in ((one, two), (two, one)):
        store.merge_totals(other.page([TOTALS_BUCKET], 0)[0])
        fetch(store, other)
        store.renew_checkpoint()
    assert (one.totals_digest, one.digests()) == (two.totals_digest, two.digests())
    assert read_downtimes(tmp_path / "n1") == read_downtimes(tmp_path / "n2") == (10, LIMIT + 100)


@pytest.mark.slow
def test_coordinators_pass_the_totals_on(tmp_path, monkeypatch):
    monkeypatch.setattr(history_merge, "MAX_RECORDS", LIMIT)

    async def scene(cluster):
        await wait_until_settled(cluster)
        machine = next(one for one in cluster.machines if one.name != one.run.node.leader)
        past = LongHistory(machine.clock.wall() - 100 * DAY_S, cluster=machine.run.daemon.cluster.name)
        machine.power_off()
        with open(Path(machine.paths.var, "history"), "a") as file:
            file.writelines(json.dumps(one) + "\n" for one in past.flap("web", LIMIT))
        machine.boot()
        await asyncio.sleep(8)
        for one in cluster.machines:
            (web,) = (await one.ask(op="availability", days=400))["groups"]
            (month,) = (await one.ask(op="availability"))["groups"]
            assert web["unplanned_s"] - month["unplanned_s"] == pytest.approx(LIMIT)
            assert (await one.ask(op="outages"))["percent_at_most"]["web"] == pytest.approx(month["percent_at_most"])

    run_on_three_nodes(tmp_path, scene)


def test_a_power_cut_during_any_write_loses_nothing_older(tmp_path, past, monkeypatch):
    store = open_store(tmp_path / "n1", rotate(past))
    copies = []
    replace = os.replace

    def copy_and_replace(*paths):
        copies.append((shutil.copytree(tmp_path / "n1", tmp_path / str(len(copies))), count))
        replace(*paths)

    with monkeypatch.context() as patch:
        patch.setattr(os, "replace", copy_and_replace)
        for count in range(LIMIT, LIMIT + 30):  # noqa: B007 (the function above reads it)
            store.add(past.flap("web", 1))
    assert len(copies) > 4
    for folder, stored in copies:
        with open(folder / "history", "a") as file:
            file.write('{"time":"20')
        os.truncate(folder / RECENT, 100)
        open_store(folder, past.flap("web", 1))
        assert read_downtimes(folder) in [(10, stored + 1), (10, stored + 2)]


def test_a_full_disk_only_postpones_the_totals(tmp_path, past, monkeypatch):
    def refuse(*_):
        raise OSError(errno.ENOSPC, "full")

    store = open_store(tmp_path)
    with monkeypatch.context() as patch:
        patch.setattr(os, "replace", refuse)
        store.add(rotate(past))
    store.add(past.flap("web", 1))
    assert read_downtimes(tmp_path) == (10, LIMIT + 1)


def test_readers_and_writers_parse_no_more_records_in_a_longer_history(tmp_path, past, monkeypatch):
    def count_parsed(outages):
        folder = tmp_path / str(outages)
        store = open_store(folder, past.start("db"), past.flap("web", outages))
        parsed = []
        parse = entry_parser.parse_stored_entry
        with monkeypatch.context() as patch:
            patch.setattr(entry_parser, "parse_stored_entry", lambda line: parsed.append(1) or parse(line))
            store.add(past.switch_over("db", 10))
            assert read_outages(str(folder))["outages"]["30d"]["web"]["unplanned_s"] == outages
            assert IncidentReader(str(folder)).read(past.now, ())[0][-1].asked
            store.renew_checkpoint()
        return len(parsed)

    monkeypatch.setattr(history_merge, "MAX_RECORDS", 10_000)
    assert count_parsed(600) == count_parsed(60) < 150


def test_the_store_keeps_no_record_in_memory(tmp_path, past):
    open_store(tmp_path, [{**record, "text": "x" * 4000} for record in rotate(past)])
    tracemalloc.start()
    try:
        store = open_store(tmp_path)
        assert tracemalloc.get_traced_memory()[0] < 1000 * LIMIT and store.digests()
    finally:
        tracemalloc.stop()


def test_alerts_and_commands_give_an_incident_the_same_id_after_rotation(tmp_path, past):
    open_store(tmp_path, rotate(past))
    incidents, _ = IncidentReader(str(tmp_path)).read(past.now, ())
    assert incidents[-1].id == queries.incidents(str(tmp_path), 1)["incidents"][0]["id"] == f"5-n1+{LIMIT - 1}"


@pytest.mark.parametrize("restarts", [False, True])
def test_the_alert_of_a_flapping_group_stays_open_when_the_checkpoint_passes_it(tmp_path, past, monkeypatch, restarts):
    monkeypatch.setattr(history_checkpoints, "MIN_RECORDS", 0)
    if not restarts:
        monkeypatch.delattr(incident_reader, "read_history")
    site = Site(tmp_path, monkeypatch)
    store = open_store(site["n2"].folder, past.start("db"))
    for count in range(30):
        records = past.flap("db", 1)
        site.happens(*records)
        store.add(records)
        site.until(past.now - BEGAN, step=40)
        store.renew_checkpoint()
        if restarts and count == 25:
            site.until(site.now + 1)
            site["n2"].restart()
    assert [message.level for _, message in site.sent] == ["ok"] * FLAPS + ["critical"]
    site.until(site.now + FLAP_QUIET_S + 50, step=50)
    assert all({message.key: message.resolved for _, message in site.sent}.values())
    assert "25 more times" in site.subjects()[-1]


def test_a_crash_that_no_check_has_dated_gives_a_bound(tmp_path, past):
    open_store(tmp_path, past.start("db"), past.report("SERVICE-DOWN", "db", unseen=1), past.report("SERVICE-UP", "db"))
    past.now = BEGAN + 8000
    row = {"group": "db", "standbys": None, **read_figures(tmp_path)}
    assert row["percent"] is None and "at most 99.987 %" in render_availability([row])


@pytest.mark.parametrize("rotates", [False, True])
def test_a_checkpoint_hides_no_entry_that_is_still_on_its_way_to_the_store(tmp_path, past, rotates):
    chronicle = tmp_path / "chronicle"
    chronicle.write_text("".join(json.dumps(one) + "\n" for one in past.start("db")))
    store = open_store(tmp_path, past.flap("web", 60))
    (failure,) = past.report("SERVICE-DOWN", "db")
    with chronicle.open("a") as file:
        file.write(json.dumps(failure) + "\n")
    if rotates:
        chronicle.rename(f"{chronicle}.1")
        chronicle.touch()
    store.renew_checkpoint()
    incidents, _ = IncidentReader(str(tmp_path)).read(past.now, ())
    assert [one.groups[0].group for one in incidents if one.is_open] == ["db"]
    store.add([failure, *past.report("SERVICE-UP", "db")])
    assert read_downtimes(tmp_path) == (0, 60) and read_figures(tmp_path)["unplanned_s"] == 1


def test_the_totals_of_an_abandoned_takeover_hide_no_later_incident(tmp_path, past):
    open_store(tmp_path, [{**record, "generation": 1} for record in rotate(past)])
    store = HistoryStore(str(tmp_path), "shop", lambda generation: generation == 1)
    store.load()
    store.add(past.start("db") + past.report("SERVICE-DOWN", "db"))
    incidents, _ = IncidentReader(str(tmp_path)).read(past.now, ())
    assert [one.groups[0].group for one in incidents if one.is_open] == ["db"]
    assert read_downtimes(tmp_path) == (0, 0)
