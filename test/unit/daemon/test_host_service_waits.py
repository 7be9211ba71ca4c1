"""A group waits for the services of its host, but not while another node could run it."""

import asyncio

import pytest

from sundog.daemon.groups._start_step import HOST_SERVICE_WAIT_S
from sundog.units import SERVICE_DISABLED, SERVICE_FAILED
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES
from virtual.two_sites import run_on_sites

SERVICE = "svc:/network/iscsi/initiator:default"
PAIR = SHAPES["two nodes and a witness"]


def boot_slowly(cluster, *nodes):
    for node in nodes:
        cluster[node].smf.hold_host_service("web", "data", SERVICE)
    cluster.boot()


def has_failed(cluster):
    return any("GROUP-FAILED" in one.codes() or one.resets for one in cluster.machines)


@pytest.mark.parametrize("first", [pytest.param("n1", marks=pytest.mark.full), "n2"])
def test_group_starts_on_the_first_host_that_finishes_its_boot(tmp_path, first):
    async def scene(cluster):
        boot_slowly(cluster, "n1", "n2")
        await asyncio.sleep(3 * HOST_SERVICE_WAIT_S)
        assert cluster.is_online("db")
        assert cluster.entry("n1").epoch == 1
        assert not cluster["n1"].resource("web", "ip").runs
        awaited = [{"code": "host-service-pending", "resource": "data", "service": SERVICE, "blocker": SERVICE}]
        for machine in cluster.machines:
            assert (await machine.status())["groups"]["web"]["waits_for_services"] == awaited
            assert (await machine.sundog("explain", "web", "--json")).json()["waits_for_services"] == awaited
            assert SERVICE in (await machine.sundog("status")).out
            assert SERVICE in (await machine.sundog("explain", "web")).out.partition("NODE")[0]
        cluster[first].smf.start_host_services()
        await cluster.until(lambda: cluster.is_online("web", first), 6)
        assert not has_failed(cluster)
        assert cluster["n1"].codes().count("HOST-SERVICE-AWAITED") == 1

    run_cluster(tmp_path, PAIR, scene, boots=False)


@pytest.mark.full
def test_short_wait_keeps_the_group_on_its_preferred_node(tmp_path):
    async def scene(cluster):
        boot_slowly(cluster, "n1")
        await cluster.until(lambda: "HOST-SERVICE-AWAITED" in cluster["n1"].codes())
        await asyncio.sleep(HOST_SERVICE_WAIT_S / 2)
        cluster["n1"].smf.start_host_services()
        await cluster.until(lambda: cluster.is_online("web", "n1"), 5)

    run_cluster(tmp_path, PAIR, scene, boots=False)


@pytest.mark.full
def test_partners_leave_a_host_whose_service_never_comes(tmp_path):
    async def scene(cluster):
        boot_slowly(cluster, "n1")
        await cluster.until(lambda: cluster.is_online("web", "n2") and cluster.is_online("db", "n2"), 50)
        cause = cluster.entry("n2").cause
        assert (cause.code, cause.node) == ("cannot-start", "n1")
        assert SERVICE in cause.detail
        assert not has_failed(cluster)

    source = PAIR.replace("[n2, n1]\n    failback: automatic", "[n1, n2]\n    together: [web]")
    run_cluster(tmp_path, source, scene, boots=False)


def test_booting_standby_gets_a_group_only_if_the_owner_fails(tmp_path):
    async def scene(cluster):
        boot_slowly(cluster, "n2")
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await asyncio.sleep(2)
        refused = await cluster["n1"].sundog("group", "move", "web", "--json")
        assert refused.status and SERVICE in refused.out
        assert cluster.entry("n1").epoch == 1
        cluster["n1"].power_off()
        await cluster.until(lambda: "HOST-SERVICE-AWAITED" in cluster["n2"].codes(), 30)
        await asyncio.sleep(2 * HOST_SERVICE_WAIT_S)
        cluster["n2"].smf.start_host_services()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 5)
        assert not has_failed(cluster)

    run_cluster(tmp_path, PAIR, scene, boots=False)


@pytest.mark.full
def test_failback_waits_for_the_end_of_the_boot(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("db", "n2"))
        cluster["n2"].power_off()
        await cluster.until(lambda: cluster.is_online("db", "n1"))
        epoch = cluster.entry("n1", "db").epoch
        cluster["n2"].smf.hold_host_service("db", "server", SERVICE)
        cluster["n2"].boot()
        await asyncio.sleep(90)
        assert cluster.entry("n1", "db").epoch == epoch
        cluster["n2"].smf.start_host_services()
        await cluster.until(lambda: cluster.is_online("db", "n2"), 90)

    run_cluster(tmp_path, PAIR, scene)


@pytest.mark.full
def test_wait_survives_a_restart_of_the_coordinator_and_ends_on_request(tmp_path):
    async def scene(cluster):
        boot_slowly(cluster, "n1", "n2")
        await cluster.until(lambda: "HOST-SERVICE-AWAITED" in cluster["n1"].codes())
        cluster["n1"].kill()
        await asyncio.sleep(15)
        assert (await cluster["n2"].status())["groups"]["web"]["waits_for_services"]
        assert not cluster["n1"].resource("web", "ip").runs
        assert (await cluster["n2"].sundog("group", "offline", "web")).status == 0
        cluster["n1"].smf.start_host_services()
        await asyncio.sleep(5)
        assert "web" not in cluster["n1"].active_groups()
        assert not has_failed(cluster)

    run_cluster(tmp_path, PAIR, scene, boots=False)


def test_service_that_restarts_during_the_start_delays_it(tmp_path):
    async def scene(cluster):
        n1 = cluster["n1"]
        n1.resource("web", "data").during_start = lambda: n1.smf.hold_host_service("web", "app", SERVICE)
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 50)
        assert "HOST-SERVICE-AWAITED" in n1.codes()
        assert not has_failed(cluster)

    run_cluster(tmp_path, PAIR, scene, boots=False)


@pytest.mark.full
def test_running_group_stays_until_a_resource_cannot_restart(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        cluster["n1"].smf.hold_host_service("web", "app", SERVICE)
        await asyncio.sleep(2 * HOST_SERVICE_WAIT_S)
        assert len(cluster["n1"].resource("web", "app").runs) == 1
        cluster["n1"].smf.end_processes("web", "app")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)

    run_cluster(tmp_path, PAIR, scene)


@pytest.mark.parametrize("code", [SERVICE_DISABLED, SERVICE_FAILED])
def test_service_that_will_not_start_is_not_awaited_and_explains_the_failure(tmp_path, code):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.smf.hold_host_service("web", "data", SERVICE, code)
        cluster["n1"].resource("web", "data").start_error = "no such pool"
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("web", "n2"), HOST_SERVICE_WAIT_S)
        assert SERVICE in cluster.entry("n2").failures[0].reason

    run_cluster(tmp_path, PAIR, scene, boots=False)


@pytest.mark.full
@pytest.mark.parametrize("standby_delay_s", [0, 90])
def test_replicated_group_leaves_a_stalled_source_without_loss(tmp_path, standby_delay_s):
    async def scene(cluster):
        for node in ("n1", "n2"):
            cluster[node].power_off()
            cluster[node].smf.hold_host_service("db", "app", SERVICE)
            cluster[node].boot()
        await cluster.until(lambda: "HOST-SERVICE-AWAITED" in cluster["n1"].codes(), 60)
        await asyncio.sleep(standby_delay_s)
        cluster["n2"].smf.start_host_services()
        await cluster.until(lambda: cluster.owner("db") == "n2", 40)
        assert cluster.entry("n2", "db").replica.base  # the snapshot of a final round

    run_on_sites(tmp_path, scene)


@pytest.mark.full
@pytest.mark.parametrize(("nodes", "owner"), [("n1", "n1"), ("n1, n2", "n2")])
def test_group_can_be_applied_while_a_host_boots(tmp_path, nodes, owner):
    async def scene(cluster):
        await cluster.until(cluster.is_online)
        cluster["n1"].smf.hold_host_service("new", "data", SERVICE)
        asyncio.get_running_loop().call_later(60, cluster["n1"].smf.start_host_services)
        path = tmp_path / "new.yaml"
        path.write_text(
            cluster.source + f"  new:\n    nodes: [{nodes}]\n    resources: {{data: {{type: zpool, pool: new}}}}\n"
        )
        applied = await cluster["n1"].sundog("apply", "--yes", path)
        assert applied.status == 0, applied
        await cluster.until(lambda: cluster.is_online("new", owner), 70)
        assert not has_failed(cluster)

    run_cluster(tmp_path, PAIR, scene)
