"""Records are dropped, repeated and reordered. The client's downtime stays within the bounds of every outage."""

import asyncio
import random
from collections import Counter

import pytest

from sundog.incident.history_files import read_history
from sundog.incident.history_merge import merge_records
from sundog.incident.outage_record import find_outages
from unit.incident import test_client_judge as scripts
from unit.incident.test_checkpoint_cuts import find_differences
from virtual.judge.applications import NEEDS
from virtual.judge.downtime import GroupComparison
from virtual.judge.outputs import read_outage

pytestmark = pytest.mark.slow
ROUNDS = 500


async def restart(sequence):
    await scripts.run_command(sequence, "resource restart web.app")


async def cut_the_owners_power(sequence):
    sequence.cluster[sequence.client.hosts["web"]].reset()


async def kill_the_owners_coordinator_in_an_outage(sequence):
    trouble = asyncio.ensure_future(scripts.break_through_a_restart(sequence))
    await asyncio.sleep(6)
    sequence.cluster[sequence.client.hosts["web"]].kill()
    await trouble


STORIES = {
    "restarts and moves": [restart, restart, scripts.move, scripts.break_through_a_restart, scripts.move],
    "lost owners": [restart, cut_the_owners_power, restart, scripts.cut_all_power],
    "lost daemons": [scripts.fail_without_monitord, kill_the_owners_coordinator_in_an_outage, scripts.move],
}


@pytest.fixture(scope="module", params=STORIES)
def run(request, tmp_path_factory):
    async def script(sequence):
        for step in STORIES[request.param]:
            await step(sequence)
            await sequence.cluster.until(lambda: sequence.client.outages, 20)
            await asyncio.sleep(1)
            await sequence.cluster.until(lambda: not sequence.client.current, 120)
            await asyncio.sleep(14)

    return scripts.judge(tmp_path_factory.mktemp("run"), script)


def read_records(run):
    return [{key: one[key] for key in one if key != "seen_as"} for one in read_history(run.cluster["n1"].paths.var)]


def list_false_figures(run, records):
    outages = [one for one in find_outages(merge_records(records), 0.0) if one.ended]
    for group in NEEDS:
        comparison = GroupComparison(run.client, run.faults, group, Counter())
        figures = [read_outage(group, one.to_plain()) for one in outages if one.group == group]
        yield from comparison.list_false_figures(figures)


def test_order_and_repetition_change_nothing(run):
    records = read_records(run)
    expected = find_outages(merge_records(records), 0.0)
    assert len(expected) >= 3
    generator = random.Random(1)
    for _ in range(10):
        mixed = records + generator.choices(records, k=len(records))
        generator.shuffle(mixed)
        assert find_outages(merge_records(mixed), 0.0) == expected


def test_no_single_record_is_needed_for_true_figures(run):
    records = read_records(run)
    for position, record in enumerate(records):
        assert not list(list_false_figures(run, records[:position] + records[position + 1 :])), record


def test_no_figure_becomes_false(run):
    records = read_records(run)
    for seed in range(ROUNDS):
        generator = random.Random(seed)
        share = generator.choice((0.1, 0.3, 0.6, 1.0))
        # Every node writes the changes of the ledger, so they are lost less often than an owner's records.
        kept = [one for one in records if generator.random() > share * (1.0 if one.get("own") else 0.2)]
        kept += generator.choices(kept, k=10)
        generator.shuffle(kept)
        assert not list(list_false_figures(run, kept)), f"seed {seed}"


def test_a_checkpoint_changes_no_figure(run):
    with open(f"{run.cluster['n1'].paths.var}/history", "rb") as file:
        assert list(find_differences(file.read().splitlines(), cuts=40)) == []
