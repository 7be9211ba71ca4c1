"""A loss of quorum is one incident, and its downtime counts while it lasts."""

from asyncio import sleep

import pytest

from sundog.incident import queries
from unit.incident.test_outages import expect_outage, now, run
from virtual.shapes import DISK, WITNESS, build_source
from virtual.two_sites import run_on_sites

pytestmark = pytest.mark.slow


async def list_incidents(machine, **words):
    return (await machine.ask(op="incidents", **words))["incidents"]


async def read_downtime_s(machine, group):
    reply = await machine.ask(op="availability")
    return next(row["unplanned_s"] for row in reply["groups"] if row["group"] == group)


def states_of(incident):
    return {one["group"]: one["state"] for one in incident["groups"]}


@pytest.mark.parametrize(
    "quorum, device, fault",
    [(WITNESS, "w1", {"error": "no route"}), pytest.param(DISK, "disk1", {"is_hung": True}, marks=pytest.mark.full)],
    ids=["dead witness", "hung disk"],
)
def test_loss_of_the_peer_and_then_of_the_device(tmp_path, quorum, device, fault):
    async def scene(cluster):
        owner = cluster["n1"]
        cluster["n2"].power_off()
        await sleep(15)
        vars(cluster.device(device)).update(fault)
        lost_at = now()
        await sleep(35)
        assert await read_downtime_s(owner, "web") == 0  # the long lease lasts
        await cluster.until(lambda: owner.resets, 60)
        reset_at = now()
        await sleep(25)
        assert await read_downtime_s(owner, "web") == pytest.approx(now() - reset_at - owner.reboot_s, abs=1.5)
        _, ongoing = await list_incidents(owner)
        assert states_of(ongoing) == {"db": "down", "web": "down"} and not ongoing["ended"]
        cluster.device(device).repair()
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        served_at = now()
        await expect_outage(cluster, served_at - reset_at, 1.5)
        of_peer, incident = await list_incidents(owner)
        assert (of_peer["open"], incident["open"], incident["id"]) == (True, False, ongoing["id"])
        assert set(incident["missing_votes"]) == {"n2", device} and device in incident["cause"]
        assert {one["cause"] for one in incident["groups"]} == {incident["cause"]}
        assert incident["lasted_s"] == pytest.approx(served_at - lost_at, abs=2)

    run(tmp_path, scene, build_source(2, quorum))


@pytest.mark.parametrize("away_s", [6, pytest.param(60, marks=pytest.mark.full)])
def test_loss_of_two_nodes_of_three_even_if_quorum_returns_while_the_third_boots(tmp_path, away_s):
    async def scene(cluster):
        lost_at = now()
        cluster["n1"].power_off()
        cluster["n2"].power_off()
        await sleep(away_s)
        cluster["n2"].boot()
        await cluster.until(lambda: cluster.is_online("web", "n2"))
        seen_s = now() - lost_at
        await sleep(5)
        (incident,) = await list_incidents(cluster["n2"])
        assert incident["missing_votes"] == ["n1", "n2"]
        assert states_of(incident) == {"db": "serves", "web": "serves"}
        assert incident["lasted_s"] == pytest.approx(seen_s, abs=1.5)

    run(tmp_path, scene)


@pytest.mark.full
def test_split_into_single_nodes_is_one_incident_that_each_earlier_id_finds(tmp_path):
    async def scene(cluster):
        cluster.isolate("n1")
        cluster.isolate("n2")
        await sleep(50)
        names = {one["id"] for machine in cluster.machines for one in await list_incidents(machine)}
        cluster.heal()
        await sleep(20)
        (incident,) = await list_incidents(cluster["n3"])
        assert len(names) == 3 and states_of(incident) == {"db": "serves", "web": "serves"}
        for name in names:
            assert await list_incidents(cluster["n3"], id=name) == [incident]

    run(tmp_path, scene)


def test_node_that_was_only_cut_off_counts_no_downtime(tmp_path):
    async def scene(cluster):
        remote = cluster["n3"]
        cluster.cut_wan()
        await sleep(10)
        (incident,) = await list_incidents(remote)
        assert incident["headline"].split("; ") == [
            "site east does not answer",
            "n3 has no quorum without n1, n2, w1",
            "the state of db, web is unknown (last on n1)",
        ]
        assert {(one["state"], one["away_s"]) for one in incident["groups"]} == {("unknown", None)}
        assert await read_downtime_s(remote, "db") == 0
        assert "sundog site takeover west" in incident["todo"][-1]
        (visible,) = queries.incidents(remote.paths.var, 9, visible=["db"])["incidents"]
        assert "web" not in str(visible)
        cluster.heal()
        await sleep(5)
        assert await read_downtime_s(remote, "db") == 0
        assert not any(one["groups"] or one["open"] for one in await list_incidents(remote))

    run_on_sites(tmp_path, scene)


def test_downtime_after_a_power_failure_counts_from_the_boot_of_the_owner(tmp_path):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.power_off()
        await sleep(20)
        booted_at = now()
        cluster["n3"].boot()
        await sleep(15)
        cluster["n1"].boot()
        cluster["n2"].boot()
        await cluster.until(lambda: cluster.is_online("db"))
        seen_s = now() - booted_at
        await sleep(5)
        assert seen_s - 1 < await read_downtime_s(cluster["n2"], "db") <= seen_s
        (incident,) = await list_incidents(cluster["n2"])
        assert not incident["missing_votes"]

    run(tmp_path, scene)
