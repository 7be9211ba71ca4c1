"""Users cannot reach the sockets of failfast and the coordinator, also while one of them runs an earlier release."""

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


def bind_like_earlier_release(path):
    earlier = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    earlier.bind(path)
    earlier.settimeout(20)
    return closing(earlier)


def is_hidden(path):
    return stat.S_IMODE(os.stat(os.path.dirname(os.path.realpath(path))).st_mode) == 0o700


def test_callers_get_a_standard_socket_by_default(run):
    with listen(f"{run}/failfast") as public, sockets.bind_privately(f"{run}/other")[0] as private:
        assert isinstance(public, socket.socket) and isinstance(private, socket.socket)


def test_a_new_coordinator_hides_an_earlier_failfast_and_has_its_deadline_acknowledged(run):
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

    with bind_like_earlier_release(f"{run}/failfast") as failfast, bind_like_earlier_release(f"{run}/coordinator"):
        for _ in range(2):  # the coordinator is restarted once more before failfast is
            asyncio.run(scene(failfast))


def test_a_new_failfast_hides_an_earlier_coordinator_and_answers_it(run):
    with (
        bind_like_earlier_release(f"{run}/failfast"),
        bind_like_earlier_release(f"{run}/coordinator") as coordinator,
        closing(listen(f"{run}/failfast")) as failfast,
    ):
        coordinator.sendto(b"arm 1 10", f"{run}/failfast")
        failfast.sendto(b"ok 1", failfast.recvfrom(100)[1])
        assert coordinator.recv(100) == b"ok 1"
        assert is_hidden(f"{run}/failfast") and is_hidden(f"{run}/coordinator")


@pytest.mark.parametrize("before", ["replace", "symlink"])
def test_a_failfast_that_starts_while_the_coordinator_hides_the_earlier_one_is_reached(run, monkeypatch, before):
    started = []
    call = getattr(os, before)

    def interrupted(*paths):
        monkeypatch.setattr(os, before, call)
        started.append(listen(f"{run}/failfast"))
        call(*paths)

    with bind_like_earlier_release(f"{run}/failfast") as earlier:
        monkeypatch.setattr(os, before, interrupted)
        sockets.hide_legacy_socket(f"{run}/failfast")
        with closing(started[0]) as failfast:
            earlier.sendto(b"state 1", f"{run}/failfast")
            assert failfast.recv(100) == b"state 1"
