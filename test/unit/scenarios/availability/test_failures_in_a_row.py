"""Half of an even number of voters may fail one after another, and the cluster starts by itself after an outage."""

import asyncio

import pytest

from virtual.availability.matrix import with_tiers
from virtual.availability.partitions import DISK_NAME, LASTING_S, check_no_healthy_host_is_reset, row, run_room

_APART_S = 60.0


async def fail_in_a_row(room, first):
    """Fail these voters, and then other nodes until half of the votes are gone. All groups must be served."""
    order = dict.fromkeys((*first, *reversed(room.members)))
    failing = list(order)[: (len(room.names) + room.has_disk) // 2]
    for name in failing:
        if name == DISK_NAME:
            room.cluster.device(DISK_NAME).is_hung = True
        else:
            room.cluster[name].power_off()
        await asyncio.sleep(_APART_S)
    await asyncio.sleep(LASTING_S)
    assert all(room.has_kept_its_group(name) for name in room.names if name not in failing)
    assert all(room.cluster.is_online(group) for group in room.cluster.config.groups)


async def members_fail(room):
    await fail_in_a_row(room, [])


async def leader_fails_first(room):
    await fail_in_a_row(room, [room.leader])


async def leader_fails_second(room):
    await fail_in_a_row(room, [room.members[0], room.leader])


async def disk_fails_first(room):
    await fail_in_a_row(room, [DISK_NAME, room.leader])


async def disk_fails_second(room):
    await fail_in_a_row(room, [room.leader, DISK_NAME])


async def node_returns_and_two_others_fail(room):
    returning = room.cluster[room.members[-1]]
    returning.power_off()
    await asyncio.sleep(_APART_S)
    returning.power_on()
    await room.cluster.until(room.is_whole, _APART_S)
    for name in (room.leader, room.members[0]):
        room.cluster[name].power_off()
        await asyncio.sleep(_APART_S)
    assert all(room.cluster.is_online(group) for group in room.cluster.config.groups)


def on_even_votes(trouble, nodes=(4, 8), nodes_beside_disk=(3, 5)):
    return [
        *row(trouble, nodes, disks=[False], spares_all=True),
        *row(trouble, nodes_beside_disk, disks=[True], spares_all=True),
    ]


CASES = [
    *on_even_votes(members_fail),
    *on_even_votes(leader_fails_first),
    *on_even_votes(leader_fails_second, [4], [3]),
    *on_even_votes(disk_fails_first, []),
    *on_even_votes(disk_fails_second, [], [3]),
    *on_even_votes(node_returns_and_two_others_fail, [4], [3]),
    # An odd number of votes survives as many failures in a row as at once.
    *row(leader_fails_first, [3, 5], disks=[False], spares_all=True),
    *row(leader_fails_first, [4, 8], disks=[True], spares_all=True),
]


@pytest.mark.parametrize("case", with_tiers(CASES, "leader_fails_first-4", "disk_fails_first-3-disk"))
def test_no_surviving_host_is_reset(tmp_path, case):
    check_no_healthy_host_is_reset(tmp_path, case)


@pytest.mark.full
def test_the_node_that_died_first_helps_to_start_the_cluster_after_an_outage(tmp_path):
    async def scene(room):
        for name in ("n4", "n3"):
            room.cluster[name].power_off()
            await asyncio.sleep(_APART_S)
        for name in ("n1", "n2"):
            room.cluster[name].power_off()
        for name in ("n2", "n3", "n4"):
            room.cluster[name].power_on()
        await asyncio.sleep(3 * _APART_S)
        assert all(room.cluster.is_online(group) for group in room.cluster.config.groups)

    run_room(tmp_path, 4, scene)


@pytest.mark.full
def test_the_commands_show_a_vote_that_is_set_aside(tmp_path):
    async def scene(room):
        node = room.cluster["n1"]
        forecast = (await node.ask(op="simulate", fail="n3,disk1"))["simulate"]
        assert not forecast["quorum"]["holds"]
        assert forecast["notes"] == ["quorum would hold if disk1 or n3 failed two timeouts earlier"]
        room.cluster.device(DISK_NAME).is_hung = True
        await asyncio.sleep(_APART_S)
        assert (await node.ask(op="simulate", fail="n3,disk1"))["simulate"]["quorum"]["holds"]
        quorum = (await node.ask(op="quorum"))["quorum"]
        disk = quorum["holders"][DISK_NAME]
        assert (quorum["majority"], quorum["waits"]) == ([2], "")
        assert (disk["set_aside"], disk["votes"], disk["answers"], disk["wanted"]) == (True, False, False, True)
        assert "set aside until it answers" in (await node.sundog("quorum", "status")).out
        assert (await node.status())["votes"]["set_aside"] == [DISK_NAME]
        assert "votes: 3 of 3 present, 2 needed; set aside: disk1\n" in (await node.sundog("status")).out
        problems = {problem["code"]: problem for problem in (await node.status())["problems"]}
        assert problems["vote-lost"]["subject"]["name"] == DISK_NAME
        assert "may stop every group" not in problems["vote-lost"]["remedy"]
        room.repair()
        await asyncio.sleep(_APART_S)
        status = await node.status()
        assert (status["votes"]["present"], status["problems"]) == (4, [])
        assert "set_aside" not in status["votes"]

    run_room(tmp_path, 3, scene, has_disk=True)
