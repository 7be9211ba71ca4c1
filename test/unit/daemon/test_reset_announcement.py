"""A reset is announced only if failfast has acknowledged a final deadline, and is carried out in any case."""

import asyncio
import tempfile
import threading
from contextlib import closing
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.core.messages.effects import AnnounceReset, Send
from sundog.core.messages.frames import Resetting
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.reset_announcement import announce_and_reset
from sundog.failfast.server import FailfastState, listen
from unit.components import ignore


@pytest.mark.parametrize("failfast", ["working", "refusing", "stalled"])
def test_the_announcement_follows_the_acknowledgement(failfast: str) -> None:
    within_s = 0.01 if failfast == "stalled" else 60.0
    effect = AnnounceReset(within_s, (Send("n2", Resetting(within_s)),))
    sent = []

    async def scene(run: str) -> None:
        loop = asyncio.get_running_loop()
        state = FailfastState(f"{run}/deadline")

        def answer() -> None:
            request, sender = server.recvfrom(100)
            server.sendto(state.handle_request(request) if failfast == "working" else b"bad " + request, sender)

        with (
            closing(listen(f"{run}/failfast")) as server,
            closing(
                DeadlineKeeper(
                    loop,
                    f"{run}/coordinator",
                    f"{run}/failfast",
                    1,
                    lambda *_: None,
                    expire=ignore,
                    on_other_reply=ignore,
                )
            ) as keeper,
        ):
            server.settimeout(60)
            if failfast != "stalled":
                threading.Thread(target=answer, daemon=True).start()
            daemon: Any = SimpleNamespace(
                deadline=keeper,
                node=SimpleNamespace(build_reset_announcement=lambda: effect),
                heartbeat_links=SimpleNamespace(send=lambda to, body: sent.append((to, state.final.at is not None))),
            )
            announce_and_reset(daemon)
            assert keeper.at is not None and keeper.at <= loop.time()

    with tempfile.TemporaryDirectory() as folder:  # short enough for the name of a socket
        asyncio.run(scene(folder))
    assert sent == ([("n2", True)] if failfast == "working" else [])
