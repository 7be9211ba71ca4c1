"""Data that a lost owner may still write fails over only when that owner is known to be off."""

import asyncio

import pytest

from sundog.daemon import host_traits
from sundog.system.run import CommandNotRun
from virtual import shapes
from virtual.cluster import run_cluster
from virtual.two_sites import SiteCluster

pytestmark = pytest.mark.slow

PING = "quorum: {arbiter: ping, targets: [192.0.2.254]}\n"
POOL = "{type: zpool, pool: tank}"
UFS = "{type: filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /data}"
LONG_S = 30.0


def build_source(quorum=shapes.DISK, data=POOL, has_fencing=False):
    """Both groups prefer n1, and only web has storage."""
    source = shapes.build_source(2, quorum, has_fencing).replace("[n2, n1]", "[n1, n2]")
    return source.replace("    failback: automatic\n", "").replace(POOL, data)


def run_on_guests(tmp_path, source, scene, are_guests=True):
    async def play(cluster):
        for machine in cluster.machines:
            machine.is_guest = are_guests
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db", "n1"))
        await scene(cluster)

    run_cluster(tmp_path, source, play, boots=False)


async def list_problem_codes(machine):
    return [problem["code"] for problem in (await machine.status())["problems"]]


async def expect_wait_for_operator(cluster):
    await cluster.until(lambda: cluster["n2"].runs("db"))
    await asyncio.sleep(LONG_S)
    assert not cluster["n2"].runs("web")
    assert cluster.entry("n2").cause.code == "waits-for-fence"


async def confirm(cluster, group="web"):
    cluster["n1"].power_off()
    await asyncio.sleep(10)
    result = await cluster["n2"].sundog("fence", "confirm", "n1", "--yes")
    assert result.status == 0, result
    await cluster.until(lambda: cluster.is_online(group, "n2"))


def test_pool_of_a_paused_guest_waits_for_the_operator_and_its_other_group_does_not(tmp_path):
    async def scene(cluster):
        forecast = (await cluster["n2"].sundog("simulate", "--fail", "n1", "--json")).json()
        assert forecast["homeless"] == ["web"]
        cluster["n1"].pause()
        await expect_wait_for_operator(cluster)
        for command in (["status"], ["health"], ["explain", "web"]):
            assert "sundog fence confirm n1" in (await cluster["n2"].sundog(*command)).out, command
        await confirm(cluster)

    run_on_guests(tmp_path, build_source(), scene)


def test_new_boot_of_the_guest_ends_the_wait(tmp_path):
    async def scene(cluster):
        cluster["n1"].power_off()
        await expect_wait_for_operator(cluster)
        cluster["n1"].boot()
        await cluster.until(cluster.is_online)

    run_on_guests(tmp_path, build_source(), scene)


def test_survivor_that_has_rebooted_since_still_knows_the_guest(tmp_path):
    async def scene(cluster):
        cluster["n1"].pause()
        cluster["n2"].power_off()
        cluster["n2"].boot()
        await expect_wait_for_operator(cluster)

    run_on_guests(tmp_path, build_source(), scene)


def test_host_that_cannot_be_identified_counts_as_a_guest_until_it_answers(tmp_path, monkeypatch):
    def fail(run):
        raise CommandNotRun("out of processes")

    async def scene(cluster):
        assert "vm-unfenced" in await list_problem_codes(cluster["n2"])
        monkeypatch.undo()
        await asyncio.sleep(12)
        assert not await list_problem_codes(cluster["n2"])

    monkeypatch.setattr(host_traits, "detect_virtual_machine", fail)
    run_on_guests(tmp_path, build_source(), scene, are_guests=False)


@pytest.mark.parametrize(
    "source, are_guests",
    [
        pytest.param(build_source(), False, id="physical"),
        pytest.param(build_source(data=UFS), False, id="UFS on illumos"),
        pytest.param(build_source() + "unfenced_vms: accept\n", True, id="accepted"),
        pytest.param(build_source(has_fencing=True), True, id="fence device"),
        pytest.param(build_source(PING, has_fencing=True), False, id="ping targets and fence device"),
    ],
)
def test_other_clusters_are_ok_and_fail_over_unattended(tmp_path, source, are_guests):
    async def scene(cluster):
        await asyncio.sleep(12)
        assert not await list_problem_codes(cluster["n2"])
        cluster["n1"].power_off()
        await asyncio.sleep(3 * cluster.config.timing.timeout_s)
        await asyncio.sleep(cluster.config.fence["n1"][0].delay_s if cluster.config.fence else 0)
        assert cluster["n2"].runs("web")

    run_on_guests(tmp_path, source, scene, are_guests)


def test_planned_move_and_shutdown_of_guests_need_no_confirmation(tmp_path):
    async def scene(cluster):
        assert (await cluster["n1"].sundog("group", "move", "web")).status == 0
        cluster["n2"].shut_down()
        await cluster.until(lambda: cluster["n1"].runs("web"))

    run_on_guests(tmp_path, build_source(), scene)


def test_forced_quorum_confirms_that_the_guest_is_off(tmp_path):
    async def scene(cluster):
        assert "no-tie-breaker" in await list_problem_codes(cluster["n2"])
        cluster["n1"].power_off()
        await asyncio.sleep(LONG_S)
        result = await cluster["n2"].sundog("quorum", "force", "--yes")
        assert result.status == 0, result
        await cluster.until(lambda: cluster["n2"].runs("web"))

    run_on_guests(tmp_path, build_source(quorum=""), scene)


def test_ufs_of_a_solaris_host_waits_for_the_operator(tmp_path, monkeypatch):
    async def scene(cluster):
        assert "ufs-unfenced" in await list_problem_codes(cluster["n2"])
        cluster["n1"].power_off()
        await expect_wait_for_operator(cluster)
        await confirm(cluster)

    monkeypatch.setattr(host_traits, "is_solaris_host", lambda: True)
    run_on_guests(tmp_path, build_source(data=UFS) + "unfenced_vms: accept\n", scene, are_guests=False)


@pytest.mark.parametrize("data", [POOL, UFS])
def test_stored_configuration_with_ping_targets_starts_no_second_copy_in_a_split(tmp_path, data):
    source = build_source(PING, data).replace("      ip: {type: floating-ip, address: 192.0.2.100/24}\n", "")

    async def play(cluster):
        await cluster.until(lambda: cluster.is_online("db", "n1"))
        await asyncio.sleep(12)
        assert "ping-unfenced" in await list_problem_codes(cluster["n2"])
        cluster.partition(["n1"], ["n2"])
        await asyncio.sleep(LONG_S)
        assert cluster["n1"].runs("db") and not cluster["n2"].runs("db")
        await confirm(cluster, "db")

    run_cluster(
        tmp_path,
        source.replace("[data, ip]", "[data]").partition("  db:\n")[0].replace("  web:", "  db:"),
        play,
        kind=SiteCluster,
    )


@pytest.mark.parametrize("data", [POOL, UFS])
def test_former_owner_that_boots_into_a_split_starts_no_second_copy(tmp_path, data):
    source = build_source(PING, data).replace("      ip: {type: floating-ip, address: 192.0.2.100/24}\n", "")

    async def play(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await asyncio.sleep(12)
        cluster.partition(["n1"], ["n2"])
        await confirm(cluster)
        cluster["n1"].boot()
        await asyncio.sleep(LONG_S)
        assert cluster["n2"].runs("web") and not cluster["n1"].runs("web")
        cluster.heal()
        await asyncio.sleep(LONG_S)
        assert cluster.is_online("web")

    run_cluster(tmp_path, source.replace("[data, ip]", "[data]").partition("  db:\n")[0], play)
