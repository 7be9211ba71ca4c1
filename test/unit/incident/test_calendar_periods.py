"""`sundog incident availability --period` gives the figures of a calendar month or year."""

import asyncio
import json
from pathlib import Path

import pytest

from sundog.cli.parts.calendar_periods import parse_period
from sundog.errors import ConfigProblem
from sundog.incident import history_merge
from sundog.incident.availability import DAY_S
from unit.incident.long_history import LongHistory
from virtual import shapes
from virtual.cluster import run_cluster


@pytest.mark.parametrize(("text", "days"), [("2028-02", 29), ("2026-12", 31), ("2026", 365)])
def test_a_period_has_the_days_of_the_calendar(text, days):
    period = parse_period(text)
    assert period.ends_at - period.begins_at == days * DAY_S


@pytest.mark.parametrize("text", ["", "2026-13", "2026-1", "2026-03-01", "0000", "9999", "March"])
def test_other_periods_are_refused(text):
    with pytest.raises(ConfigProblem):
        parse_period(text)


@pytest.mark.slow
def test_a_period_counts_only_its_own_downtime_after_rotation(tmp_path, monkeypatch):
    monkeypatch.setattr(history_merge, "MAX_RECORDS", 200)
    april = parse_period("2025-04")

    async def scene(cluster):
        async def report(*words):
            return await cluster["n1"].sundog("incident", "availability", "--period", *words)

        await cluster.until(lambda: cluster.is_online("web", "n1"))
        past = LongHistory(april.begins_at - 11)
        records = past.report("SERVICE-DOWN", "web")
        past.now += 29
        records += past.report("SERVICE-UP", "web") + past.flap("web", 200, DAY_S)
        records += past.report("SERVICE-DOWN", "web", unseen=1) + past.report("SERVICE-UP", "web")
        cluster["n2"].power_off()
        with open(Path(cluster["n2"].paths.var, "history"), "a") as file:
            file.writelines(json.dumps(one) + "\n" for one in records)
        cluster["n2"].boot()
        await asyncio.sleep(10)

        reply = (await report("2025-04", "--json")).json()
        (web,) = reply["groups"]
        assert (web["since"], reply["until"], web["unplanned_s"]) == (april.begins_at, april.ends_at, 20 + 30)
        assert web["percent"] == pytest.approx(100 - 100 * 50 / (30 * DAY_S), abs=1e-9)
        year = (await report("2025")).out
        assert "2025-03-31" in year and "at most" in year and "3 min 51 s" in year
        for words in (["2020"], ["2030"], ["2025", "--days", "3"]):
            assert (await report(*words)).status == 2

    run_cluster(tmp_path, shapes.SHAPES["two nodes and a witness"], scene)
