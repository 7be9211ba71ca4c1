"""A forwarder passes a request on as it came, once, and without holding up its own heartbeats."""

import asyncio
import json
from collections import Counter
from types import SimpleNamespace

import pytest

from sundog import message_codec, peer_requests
from sundog.daemon.rpc.peer_relay import PeerRelay
from sundog.messages import Message, msg
from unit.control.test_kept_connections import KEY, Peer


def run_with_forwarder(tmp_path, scene, receiver=None):
    """Run the scene with a function that sends a request to n2, and with n3, which n2 reaches."""

    async def main():
        async with Peer(tmp_path / "n2") as forwarder, receiver or Peer(tmp_path / "n3") as final:
            client = peer_requests.PeerClient.without_heartbeats(
                lambda: SimpleNamespace(nodes=("n1", "n2", "n3")), "n2", KEY, message_ids=False
            )
            client._list_ports = lambda node: dict([final.address])
            forwarder.relay = PeerRelay(forwarder.path, client)
            await scene(lambda request: peer_requests.exchange("n2", [forwarder.address], KEY, request, 60), final)
            assert forwarder.received == []

    asyncio.run(main())


def test_request_arrives_with_its_user_and_goes_no_further(tmp_path):
    request = {"op": "status", "by": "operator"}

    async def scene(send, final):
        assert (await send({**request, "forward": "n3 60"}))["ok"]
        assert [json.loads(line) for line in final.received] == [{**request, message_codec.KEY: []}]

    run_with_forwarder(tmp_path, scene)


def test_operation_for_local_clients_is_not_forwarded(tmp_path):
    async def scene(send, final):
        assert not (await send({"op": "log", "forward": "n3 60"}))["ok"]
        assert final.streams == []

    run_with_forwarder(tmp_path, scene)


def test_malformed_receiver_gets_nothing_and_the_next_request_is_served(tmp_path):
    async def scene(send, final):
        for value in ("", "n3", "n3 soon", "n3 60 n1", None, ["n3", 60]):
            with pytest.raises(peer_requests.Unreachable):
                await send({"op": "status", "forward": value})
        for value in ("n9 60", "n3 nan", "n3 -1"):
            assert "forward" in await send({"op": "status", "forward": value})
        assert (await send({"op": "status", "forward": "n3 inf"}))["count"] == 1

    run_with_forwarder(tmp_path, scene)


def test_long_reply_keeps_its_message_ids_and_lets_other_tasks_run(tmp_path, monkeypatch):
    texts = [msg("{node} votes", node=f"n{number}") for number in range(1000)]
    line = json.dumps(message_codec.attach({"ok": True, "entries": texts})).encode() + b"\n"
    describe = message_codec.describe
    described = Counter()  # by turn of the event loop
    turn = 0

    class Journal(Peer):
        async def reply(self, reader, writer):
            await reader.readline()
            writer.write(line)
            writer.close()

    def count(text, depth=0):
        described[turn] += isinstance(text, Message)
        return describe(text, depth)

    async def scene(send, final):
        nonlocal turn
        asking = asyncio.ensure_future(send({"op": "status", "forward": "n3 60"}))
        while not asking.done():
            turn += 1
            await asyncio.sleep(0)
        assert [text.template for text in asking.result()["entries"]] == ["{node} votes"] * len(texts)
        assert max(described.values()) < len(texts) / 2

    monkeypatch.setattr(message_codec, "describe", count)
    run_with_forwarder(tmp_path, scene, Journal(tmp_path / "n3"))
