"""A request that its sender has given up is not carried out when the network returns."""

import asyncio

import pytest

from sundog import peer_requests
from sundog.daemon.operations import user_rights
from virtual.availability.partitions import run_room


def test_right_is_not_granted_after_the_command_has_reported_its_failure(tmp_path, monkeypatch):
    """The grant could otherwise arrive after the request that revokes it."""
    changed_on = []
    write = peer_requests.write_with_ids

    async def change_rights(call, user, names, remove):
        changed_on.append(call.daemon.name)
        return {"rights": None, "error": ""}, True

    async def scene(room):
        async def cut_and_write(stream, message):
            if message.get("op") == "allow":
                room.cluster.partition(["n1"], ["n2"])
            await write(stream, message)

        monkeypatch.setattr(peer_requests, "write_with_ids", cut_and_write)
        ran = await room.cluster["n1"].sundog("allow", "ann", "g2")
        assert changed_on == ["n1"], ran
        room.cluster.heal()
        await asyncio.sleep(3)
        assert changed_on == ["n1"]

    monkeypatch.setattr(user_rights, "_change_local_rights", change_rights)
    monkeypatch.setattr(user_rights, "_PEER_TIMEOUT_S", 1.0)
    run_room(tmp_path, 2, scene)


@pytest.mark.parametrize("is_forwarded", [False, True], ids=["direct", "forwarded"])
def test_right_is_not_granted_after_its_sender_was_killed(tmp_path, monkeypatch, is_forwarded):
    changed_on = []
    write = peer_requests.write_with_ids
    last_sender = "n2" if is_forwarded else "n1"

    async def change_rights(call, user, names, remove):
        changed_on.append(call.daemon.name)
        return {"rights": None, "error": ""}, True

    async def scene(room):
        cluster = room.cluster
        sent = []

        async def cut_and_write(stream, message):
            is_last_hop = message.get("op") == "allow" and peer_requests.FORWARD_KEY not in message
            if is_last_hop:
                cluster.partition([last_sender], ["n3"])
                sent.append(message)
            await write(stream, message)

        async def ask_n3(request, within_s):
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
        assert changed_on == ["n1"]

    monkeypatch.setattr(user_rights, "_change_local_rights", change_rights)
    run_room(tmp_path, 3, scene)
