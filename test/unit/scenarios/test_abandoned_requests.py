"""A request that its sender has given up is not carried out when the network returns."""

import asyncio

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
