"""The check that lets a host be reset while a stop is unproven finds only storage that the host cannot reach."""

import socket

import pytest

from sundog.config.model import Group, Resource
from sundog.daemon.groups._stop.stop_blockers import find_lost_storage
from sundog.method_args import build_params
from sundog.resource import filesystem, nas
from sundog.solaris.host import Host
from sundog.system.run import CommandNotRun, CommandResult

DISK = build_params(filesystem.Params, {"device": "/dev/dsk/c1t0d0s0", "mountpoint": "/shop"})


def check(host, type_name, params):
    return find_lost_storage(host, Group("web", ("n1",), (Resource("data", type_name, (), params),)))


@pytest.mark.parametrize("status", [0, 1])
def test_disk_is_lost_if_its_read_fails(status):
    host = Host(lambda argv, **options: CommandResult(tuple(argv), status, "", "", False, 0.0))
    assert bool(check(host, "filesystem", DISK)) == bool(status)


def test_check_that_cannot_run_finds_no_fault():
    def run(argv, **options):
        raise CommandNotRun("no memory")

    assert not check(Host(run), "filesystem", DISK)


@pytest.mark.slow
@pytest.mark.parametrize("is_listening", [True, False])
def test_server_is_lost_if_it_accepts_no_connection(monkeypatch, is_listening):
    monkeypatch.setattr(nas, "LOST_SERVER_S", 30.0 if is_listening else 2.0)
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if is_listening:
            server.listen()
        keys = {"source": "127.0.0.1:/shop", "mountpoint": "/shop", "options": f"port={server.getsockname()[1]}"}
        assert bool(check(Host(), "nas", build_params(nas.Params, keys))) != is_listening
