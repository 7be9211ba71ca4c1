"""A fault that lasts is one incident, and its retries do not fill the history."""

import math
from asyncio import sleep
from collections import Counter

import pytest

from sundog.incident.correlate import build_incidents
from sundog.incident.history_files import read_history
from virtual.retry_scenes import CRASHES, NO_START, play

pytestmark = pytest.mark.slow
full = pytest.mark.full


@full
@pytest.mark.parametrize(
    "size, fault, seconds", [(1, NO_START, 7200), (1, CRASHES, 900), (2, NO_START, 900), (2, CRASHES, 900)]
)
@pytest.mark.timeout(900)
def test_lasting_fault_is_one_incident_with_few_records(tmp_path, size, fault, seconds):
    async def scene(shop):
        machine = shop.cluster["n1"]

        def count_records():
            journals = [entry for one in shop.cluster.machines for entry in one.entries]
            return Counter(entry["code"] for entry in (*read_history(machine.paths.var), *journals))

        shop.break_on(fault)
        await sleep(400)
        records = count_records()
        await sleep(seconds - 400)
        added = count_records() - records
        # The owner records the downtime whenever it has grown by a tenth.
        assert added.pop("SERVICE-RECORD", 0) <= 1 + math.log(seconds / 400, 1.1)
        assert sum(added.values()) < 10
        assert any(entry["code"] == "RETRYING" for entry in machine.entries)
        shop.faults.clear()
        await shop.expect_service()
        await sleep(15)
        (incident,) = build_incidents(read_history(machine.paths.var), machine.clock.wall())
        outcome = incident.groups[0]
        assert incident.ended and outcome.min_s - 60 < seconds < outcome.max_s + 60
        if (size, fault) == (2, CRASHES):  # the history leaves out moves after which it served (docs/known-problems.md)
            assert outcome.at_least and outcome.max_s < seconds + 90
        else:
            assert abs(outcome.away_s - seconds) < 60
        assert "group-unhealthy" not in (await machine.sundog("health", "--json")).out

    play(tmp_path, size, scene)
