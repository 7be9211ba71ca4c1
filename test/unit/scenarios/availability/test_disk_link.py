"""No host of three to eight is reset while it reaches a majority through the quorum disk."""

import asyncio
import contextlib

import pytest

from virtual.availability.matrix import with_tiers
from virtual.availability.partitions import (
    DISK_NAME,
    LASTING_S,
    build_source,
    check_no_healthy_host_is_reset,
    row,
    run_room,
)
from virtual.cabling import BOTH, Cabling
from virtual.cluster import run_cluster
from virtual.shapes import DISK, build_nodes
from virtual.two_sites import SiteCluster

REBOOT_S = 30.0
MOVE_S = 45.0


@contextlib.contextmanager
def switches_down(room):
    with contextlib.ExitStack() as cables:
        for name in room.names:
            cables.enter_context(room.cabling.pull_cables(name, BOTH))
        room.keep_only(())
        yield
        room.cluster.heal()


def have_kept_their_groups(room):
    return all(room.has_kept_its_group(name) for name in room.names)


async def switches_reboot(room):
    with switches_down(room):
        await asyncio.sleep(REBOOT_S)
    await asyncio.sleep(REBOOT_S)
    assert have_kept_their_groups(room)


async def racks_lose_each_other(room):
    half = len(room.names) // 2
    room.cluster.partition(room.names[:half], room.names[half:])
    await asyncio.sleep(LASTING_S)
    assert have_kept_their_groups(room)


async def no_frame_reaches_the_leader(room):
    room.cut(room.members, [room.leader])
    await asyncio.sleep(LASTING_S)
    assert have_kept_their_groups(room)


async def disk_pauses_while_the_switches_reboot(room):
    with switches_down(room):
        await asyncio.sleep(12)
        room.cluster.device(DISK_NAME).is_hung = True
        await asyncio.sleep(20)
        room.cluster.device(DISK_NAME).repair()
        await asyncio.sleep(REBOOT_S)
    assert not any(machine.resets for machine in room.cluster.machines)


async def coordinator_of_the_leader_restarts_while_the_switches_reboot(room):
    with switches_down(room):
        await asyncio.sleep(12)
        room.cluster[room.leader].kill()
        await asyncio.sleep(2 * REBOOT_S)


async def leader_dies_while_the_switches_reboot(room):
    with switches_down(room):
        await asyncio.sleep(12)
        room.cluster[room.leader].power_off()
        await asyncio.sleep(2 * REBOOT_S)


async def unplug(room, name):
    """The group leaves the node that no client reaches, and the others stay where they are."""
    group = f"g{name[1:]}"
    with room.cabling.drop_traffic(name, BOTH):
        await room.cluster.until(lambda: room.cluster.owner(group) not in ("", name), MOVE_S)
        await asyncio.sleep(REBOOT_S)
        assert all(room.has_kept_its_group(other) for other in room.names if other != name)


async def member_is_unplugged(room):
    await unplug(room, room.members[0])


async def leader_is_unplugged(room):
    await unplug(room, room.leader)


CASES = [
    *row(switches_reboot, disks=[True]),
    *row(racks_lose_each_other, disks=[True]),
    *row(no_frame_reaches_the_leader, (3, 8), [True]),
    *row(disk_pauses_while_the_switches_reboot, (3, 5), [True]),
    *row(coordinator_of_the_leader_restarts_while_the_switches_reboot, (3, 5), [True]),
    *row(leader_dies_while_the_switches_reboot, (3, 5), [True]),
    *row(member_is_unplugged, (3, 5), [True]),
    *row(leader_is_unplugged, (3, 5), [True]),
]


@pytest.mark.parametrize("case", with_tiers(CASES, "switches_reboot-3-disk", "leader_is_unplugged-3-disk"))
def test_no_healthy_host_is_reset(tmp_path, case):
    check_no_healthy_host_is_reset(tmp_path, case)


@pytest.mark.full
def test_disk_without_a_vote_carries_the_frames_and_may_fail_with_a_node(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: all(map(cluster.is_online, cluster.config.groups)), 60)
        await asyncio.sleep(15)
        for machine in cluster.machines:
            cluster.isolate(machine.name)
        await asyncio.sleep(LASTING_S)
        cluster.heal()
        await asyncio.sleep(15)
        cluster.device(DISK_NAME).error = "I/O error"
        cluster["n3"].power_off()
        await cluster.until(lambda: cluster.is_online("g3", "n1"), LASTING_S)
        assert not any(machine.punishments for machine in cluster.machines)

    link = f"links:\n  {DISK_NAME}: {{type: disk, device: /dev/rdsk/c0t5d0s6}}\n"
    run_cluster(tmp_path, build_source(3).replace("links:\n", link), scene)


@pytest.mark.full
def test_every_node_names_the_member_that_has_only_the_disk_and_refuses_a_change(tmp_path):
    async def scene(room):
        other, isolated = room.members
        room.cluster.isolate(isolated)
        for wait_s in 15, 35:  # the last reports have expired in the end
            await asyncio.sleep(wait_s)
            for name, subjects in (room.leader, [isolated]), (other, [isolated]), (isolated, [room.leader, other]):
                status = await room.cluster[name].status()
                problems = status["problems"]
                assert [problem["node"] for problem in problems if problem["code"] == "all-links-lost"] == subjects
                assert [problem["code"] for problem in problems if not problem["caused_by"]] == ["all-links-lost"]
                assert status["votes"]["missing"] == []
        rows = (await room.cluster[other].sundog("link", "list", "--lost", "--json")).json()["links"]
        assert {row["state"] for row in rows} == {"lost"}
        changed = tmp_path / "changed.yaml"
        changed.write_text(room.cluster.source + "# changed\n")
        ran = await room.cluster[other].sundog("apply", str(changed))
        assert ran.status and f"reaches {isolated} only through a quorum device" in ran.err

        ran = await room.cluster[other].sundog("group", "move", "g2", "--node", isolated, "--dry-run")
        assert ran.status and "only through a quorum device" in ran.out and "would wait" not in ran.out

        assert (await room.cluster[other].sundog("group", "move", "g2", "--node", isolated)).status
        assert have_kept_their_groups(room)

        began_at = room.cluster.scheduler.now
        assert (await room.cluster[isolated].sundog("group", "move", "g1", "--node", other)).status == 0
        assert room.cluster.scheduler.now < began_at + 5, "the command has waited for a node that it cannot reach"

    run_room(tmp_path, 3, scene, has_disk=True)


@contextlib.contextmanager
def leader_without_any_network(room):
    room.cluster[room.leader].reaches_fence_devices = False
    with room.cabling.pull_cables(room.leader, BOTH):
        yield


@pytest.mark.full
@pytest.mark.parametrize("role", ("leader", "member"))
def test_isolated_node_says_why_it_is_reset_and_does_not_advise_forcing_quorum(tmp_path, role):
    async def scene(room):
        machine = room.cluster[room.leader if role == "leader" else room.members[0]]
        others = ", ".join(name for name in room.names if name != machine.name)
        with room.cabling.pull_cables(machine.name, BOTH):
            machine.resource(f"g{machine.name[1:]}", "app").stop_s = 300
            await room.cluster.until(lambda: machine.resets, 42)
            (text,) = (entry["text"] for entry in machine.entries if entry["code"] == "NODE-OUTSIDE")
            assert f"{machine.name} is isolated" in text
            await asyncio.sleep(2 * REBOOT_S)
            for words in ("status",), ("quorum", "status"):
                out = (await machine.sundog(*words)).out
                assert f"no heartbeat link to {others}, which continue without it" in " ".join(out.split())
                assert "quorum force" not in out and "election" not in out

    run_room(tmp_path, 3, scene, has_disk=True)


@pytest.mark.full
def test_unplugged_leader_makes_way_and_does_not_delay_a_failover(tmp_path):
    async def scene(room):
        cluster = room.cluster
        with leader_without_any_network(room):
            await asyncio.sleep(2 * LASTING_S)
            successor = cluster[room.members[0]].run.node.leader
            assert successor in room.members
            cluster[successor].power_off()
            await cluster.until(lambda: cluster.owner(f"g{successor[1:]}"), 15)
        assert not any(cluster[name].resets for name in room.members)

    run_room(tmp_path, 4, scene, has_disk=True, has_fencing=True)


@pytest.mark.full
def test_unplugged_leader_makes_way_for_one_that_can_fence_a_dead_node(tmp_path):
    async def scene(room):
        dead = room.members[0]
        with leader_without_any_network(room):
            await asyncio.sleep(REBOOT_S)
            room.cluster[dead].power_off()
            await room.cluster.until(lambda: room.cluster.owner(f"g{dead[1:]}"), 2 * LASTING_S)
        assert not any(room.cluster[name].resets for name in room.members)

    run_room(tmp_path, 4, scene, has_disk=True, has_fencing=True)


class MonitoredReplicas(SiteCluster):
    has_monitord = True


@pytest.mark.full
def test_replicated_group_leaves_an_unplugged_owner_if_a_minute_may_be_lost(tmp_path):
    groups = """groups:
  db:
    nodes: [n1, n2, n3]
    resources:
      app: {type: zfs-replica, dataset: tank/db, max_loss: 60s}
      ip: {type: floating-ip, address: 192.0.2.100/24}
"""

    async def scene(cluster):
        cabling = Cabling(cluster)
        cluster["n1"].reboot_s = REBOOT_S
        cluster.boot()
        await cluster.until(lambda: cluster.is_online("db", "n1") and cluster.is_in_step(), 120)
        await asyncio.sleep(20)
        cluster.isolate("n1")  # the model of the rounds ignores the cables
        with cabling.drop_traffic("n1", BOTH):
            await cluster.until(lambda: cluster.owner("db") not in ("", "n1"), MOVE_S)
        assert not cluster["n2"].resets and not cluster["n3"].resets

    run_cluster(tmp_path, build_nodes(3, DISK, timeout_s=10) + groups, scene, boots=False, kind=MonitoredReplicas)


@pytest.mark.full
def test_commands_do_without_the_member_that_has_only_the_disk(tmp_path):
    async def scene(room):
        cluster = room.cluster
        assert room.leader == "n1"
        cluster.isolate("n3")
        await asyncio.sleep(20)
        for name in "n1", "n3":
            voter = (await cluster[name].ask(op="quorum"))["quorum"]["holders"]["n3"]
            assert voter["set_aside"] and "only through a quorum device" in voter["state"]

        began_at = cluster.scheduler.now
        for words in ("group", "move", "g1", "--node", "n2"), ("node", "drain", "n1", "--reason", "test"):
            ran = await cluster["n3"].sundog(*words, "--dry-run")
            assert ran.status and "blocked" not in ran.out and "cannot tell" in ran.err and "on n1" in ran.err
        assert cluster.scheduler.now < began_at + 8

        assert (await cluster["n1"].sundog("group", "move", "g1", "--node", "n2", "--dry-run")).status == 0
        drain = ("node", "drain", "n2", "--reason", "test")
        ran = await cluster["n2"].sundog(*drain, "--dry-run")
        assert ran.status == 0 and "from n2 to n1" in ran.out
        assert (await cluster["n2"].sundog(*drain)).status == 0
        await cluster.until(lambda: cluster.is_online("g2", "n1"), 5)
        assert (await cluster["n1"].ask(op="simulate", fail=""))["simulate"]["unconfirmed"] == ["g3"]

        cluster.device(DISK_NAME).is_hung = True
        await cluster.until(lambda: cluster.is_online("g3", "n1"), 2 * LASTING_S)
        assert not cluster["n1"].resets and not cluster["n2"].resets

    run_room(tmp_path, 3, scene, has_disk=True)


@pytest.mark.full
def test_forecast_promises_no_service_while_the_switches_are_off(tmp_path):
    async def scene(room):
        assert "every group can run" in (await room.cluster["n1"].sundog("simulate")).out
        with switches_down(room):
            await asyncio.sleep(12)
            for name in room.leader, room.members[0]:
                ran = await room.cluster[name].sundog("simulate")
                assert "every group can run" not in ran.out and "clients may not reach g1, g2, g3" in ran.out

    run_room(tmp_path, 3, scene, has_disk=True)


@pytest.mark.full
def test_leader_that_clients_still_reach_makes_way_for_the_nodes_that_have_links(tmp_path):
    async def scene(room):
        room.cluster.partition([room.leader], room.members)
        await asyncio.sleep(LASTING_S)
        assert room.cluster[room.members[0]].run.node.leader in room.members
        assert have_kept_their_groups(room)
        await asyncio.sleep(LASTING_S / 2)
        room.cluster.device(DISK_NAME).is_hung = True
        await asyncio.sleep(2 * LASTING_S)
        assert all(map(room.has_kept_its_group, room.members))

    run_room(tmp_path, 3, scene, has_disk=True)


@pytest.mark.full
def test_two_nodes_survive_the_disk_once_the_unplugged_leader_has_made_way(tmp_path):
    async def scene(room):
        with leader_without_any_network(room):
            await asyncio.sleep(3 * LASTING_S)
            room.cluster.device(DISK_NAME).is_hung = True
            await asyncio.sleep(2 * LASTING_S)
            assert all(map(room.has_kept_its_group, room.members))

    run_room(tmp_path, 3, scene, has_disk=True)
