"""A request that its sender has given up is not carried out when the network returns."""

import asyncio

import pytest

from sundog import peer_requests
from sundog.core.ledger import formats
from sundog.daemon.operations import user_rights
from virtual.availability.partitions import run_room


@pytest.fixture
def before_recorded_rights(monkeypatch):
    """Until format 9, the node that is asked sends `allow` to each other node."""
    monkeypatch.setattr(formats, "SHOWN", {**formats.SHOWN, "/format": str(formats.EIGHTH)})
    monkeypatch.setattr(formats, "NEWEST", formats.EIGHTH)


def add_account(room):
    for machine in room.cluster.machines:
        machine.smf.accounts.held["ann"] = []


def list_granting_hosts(room):
    return [machine.name for machine in room.cluster.machines if machine.smf.accounts.held["ann"]]


@pytest.mark.usefixtures("before_recorded_rights")
def test_right_is_not_granted_after_the_command_has_reported_its_failure(tmp_path, monkeypatch):
    """The grant could otherwise arrive after the request that revokes it."""
    write = peer_requests.write_with_ids

    async def scene(room):
        add_account(room)

        async def cut_and_write(stream, message):
            if message.get("op") == "allow":
                room.cluster.partition(["n1"], ["n2"])
            await write(stream, message)

        monkeypatch.setattr(peer_requests, "write_with_ids", cut_and_write)
        ran = await room.cluster["n1"].sundog("allow", "ann", "g2")
        assert list_granting_hosts(room) == ["n1"], ran
        room.cluster.heal()
        await asyncio.sleep(3)
        assert list_granting_hosts(room) == ["n1"]

    monkeypatch.setattr(user_rights, "PEER_TIMEOUT_S", 1.0)
    run_room(tmp_path, 2, scene)


@pytest.mark.usefixtures("before_recorded_rights")
@pytest.mark.parametrize("is_forwarded", [False, True], ids=["direct", "forwarded"])
def test_right_is_not_granted_after_its_sender_was_killed(tmp_path, monkeypatch, is_forwarded):
    write = peer_requests.write_with_ids
    last_sender = "n2" if is_forwarded else "n1"

    async def scene(room):
        add_account(room)
        cluster = room.cluster
        sent = []

        async def cut_and_write(stream, message):
            is_last_hop = message.get("op") == "allow" and peer_requests.FORWARD_KEY not in message
            if is_last_hop:
                cluster.partition([last_sender], ["n3"])
                sent.append(message)
            await write(stream, message)

        async def ask_n3(request, nodes, within_s):
            return {"n3": await peers.ask("n3", request, within_s)}

        peers = cluster["n1"].run.daemon.peers
        if is_forwarded:
            cluster.partition(["n1"], ["n3"])
            await cluster.until(lambda: peers.list_forwarders("n3"), 30)
        monkeypatch.setattr(peer_requests, "write_with_ids", cut_and_write)
        monkeypatch.setattr(peers, "ask_all", ask_n3)
        command = asyncio.create_task(cluster["n1"].sundog("allow", "ann", "g2"))
        await cluster.until(lambda: sent)
        cluster["n1"].kill()
        assert (await command).status != 0
        await asyncio.sleep(0.5)
        cluster.heal()
        await asyncio.sleep(3)
        assert list_granting_hosts(room) == ["n1"]

    run_room(tmp_path, 3, scene)


async def abandon_grant(room, monkeypatch, sender, is_killed):
    """Cut the sender off just before it asks for the record, and wait until its command has failed."""
    add_account(room)
    assert (await sender.sundog("group", "offline", f"g{sender.name[1:]}")).status == 0  # so that it is not reset
    rights = sender.run.daemon.cluster_rights
    record = rights.record
    sent = []

    async def cut_and_record(request):
        room.cluster.isolate(sender.name)
        sent.append(request)
        await record(request)

    monkeypatch.setattr(rights, "record", cut_and_record)
    command = asyncio.create_task(sender.sundog("allow", "ann", "g2"))
    await room.cluster.until(lambda: sent)
    if is_killed:
        sender.kill()
    assert (await command).status != 0
    await asyncio.sleep(0.5)


async def heal_and_expect_no_grant(room, sender):
    room.cluster.heal()
    await asyncio.sleep(40)
    assert sender.is_member and not sender.punishments
    assert not any(record.is_granted for record in sender.run.node.ledger.rights)
    assert list_granting_hosts(room) == []


@pytest.mark.slow
@pytest.mark.parametrize(("is_leader", "is_killed"), [(False, False), (False, True), (True, False)])
def test_right_is_not_recorded_after_its_sender_has_given_up(tmp_path, monkeypatch, is_leader, is_killed):
    async def scene(room):
        sender = room.cluster[room.leader if is_leader else room.members[0]]
        await abandon_grant(room, monkeypatch, sender, is_killed)
        await heal_and_expect_no_grant(room, sender)

    run_room(tmp_path, 3, scene)


@pytest.mark.slow
def test_grant_that_a_killed_leader_has_proposed_does_not_overtake_its_revocation(tmp_path, monkeypatch):
    """A stored proposal may have been chosen, so the next leader that finds it must complete it."""

    async def scene(room):
        sender, other = room.cluster[room.leader], room.cluster[room.members[0]]
        await abandon_grant(room, monkeypatch, sender, is_killed=True)
        await room.cluster.until(lambda: other.run.node.leader in room.members, 60)
        assert (await other.sundog("allow", "ann", "g2", "--remove")).status == 0
        await heal_and_expect_no_grant(room, sender)

    run_room(tmp_path, 3, scene)
