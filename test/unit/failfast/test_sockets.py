"""Users cannot reach the sockets of failfast and the coordinator."""

import asyncio
import os
import socket
import stat
import tempfile
from contextlib import closing

import pytest

from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.failfast import sockets
from sundog.failfast.server import listen
from unit.components import ignore


@pytest.fixture
def run():
    with tempfile.TemporaryDirectory() as folder:  # short enough for the name of a socket
        os.chmod(folder, 0o755)
        yield folder


def is_hidden(path):
    return stat.S_IMODE(os.stat(os.path.dirname(os.path.realpath(path))).st_mode) == 0o700


def test_callers_get_a_standard_socket_by_default(run):
    with listen(f"{run}/failfast") as public, sockets.bind_privately(f"{run}/other")[0] as private:
        assert isinstance(public, socket.socket) and isinstance(private, socket.socket)


def test_deadline_is_acknowledged_between_hidden_sockets(run):
    async def scene(failfast):
        keeper = DeadlineKeeper(
            asyncio.get_running_loop(),
            f"{run}/coordinator",
            f"{run}/failfast",
            1,
            lambda *_: None,
            expire=ignore,
            on_other_reply=ignore,
        )
        with closing(keeper):
            keeper.set(10.0)
            asked, sender = failfast.recvfrom(100)
            failfast.sendto(b"ok " + asked.split()[1], sender)
            assert await keeper.wait_for_acknowledgement(20)
            assert is_hidden(sender) and is_hidden(f"{run}/failfast") and not os.path.lexists(f"{run}/coordinator")

    with closing(listen(f"{run}/failfast")) as failfast:
        failfast.settimeout(20)
        asyncio.run(scene(failfast))
