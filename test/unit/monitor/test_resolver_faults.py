"""Checks by host name while the resolver changes its answer, gives an unusable one, or loses a request."""

import errno
import socket
import threading
from types import SimpleNamespace

import pytest

from sundog.kinds import Condition
from sundog.monitor.parts import name_lookup
from unit.monitor.test_host_names import assert_resolver_is_blamed, check


@pytest.fixture
def answers(monkeypatch):
    """Yield the list of the resolver's next answers. Each has addresses, or is None if the lookup never returns."""
    queued = []
    released = threading.Event()
    real = socket.getaddrinfo

    def getaddrinfo(_, port, **options):
        addresses = queued.pop(0)
        if addresses is None:
            released.wait()
        if not addresses:
            raise socket.gaierror(socket.EAI_AGAIN, "temporary failure")
        return [real(address, port, **options)[0] for address in addresses]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    yield queued
    released.set()
    for thread in list_lookups():
        thread.join()


@pytest.fixture
def connect():
    """Yield a function that checks a server at 127.0.0.1 by name."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield lambda: check("tcp", listener.getsockname()[1], keys={"expect": ""})[0]


def list_lookups():
    return [thread for thread in threading.enumerate() if isinstance(thread, name_lookup._NameLookup)]


def test_neither_an_address_nor_a_failure_is_remembered(answers, connect):
    answers += [["127.0.0.2"], [], ["127.0.0.1"]]
    assert [connect().condition for _ in range(3)] == [Condition.FAILED, Condition.UNKNOWN, Condition.ONLINE]


def test_lost_lookups_neither_end_the_checks_nor_pile_up(answers, connect, monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: now)
    monkeypatch.setattr(name_lookup, "time", clock)
    answers += [None, None, None, ["127.0.0.1"]]
    with monkeypatch.context() as impatient:
        impatient.setattr(name_lookup, "LOOKUP_FRACTION", 0.0001)
        for now, threads in ((0, 1), (59, 1), (60, 2), (179, 2), (180, 3), (419, 3)):
            assert_resolver_is_blamed(connect())
            assert len(list_lookups()) == threads, now
    now = 420
    assert connect().condition is Condition.ONLINE


def test_ipv6_address_is_skipped_on_a_kernel_without_ipv6(answers, connect, monkeypatch):
    class Ipv4Socket(socket.socket):
        def __init__(self, family=socket.AF_INET, *arguments, **options):
            if family == socket.AF_INET6:
                raise OSError(errno.EAFNOSUPPORT, "Address family not supported by protocol")
            super().__init__(family, *arguments, **options)

    monkeypatch.setattr(socket, "socket", Ipv4Socket)
    answers += [["::1", "127.0.0.1"], ["::1"]]
    assert [connect().condition for _ in range(2)] == [Condition.ONLINE, Condition.UNKNOWN]
