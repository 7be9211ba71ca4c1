"""The coordinator's operations on the host. Host errors become reasons to report, and never crash the daemon."""

import errno
import os
import signal
import subprocess
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import Cidr, PoolName
from sundog.config.model import Cluster, FenceLevel, Group, NodeSpec, Resource
from sundog.config.sections.scsi_fencing import Scsi
from sundog.daemon.groups import host_operations
from sundog.daemon.groups.host_operations import LocalHostOperations
from sundog.errors import SundogError
from sundog.platforms import processes
from sundog.resource import exec as exec_type
from sundog.resource import floating_ip, zone, zpool
from sundog.resource._callers.preflight import GroupCheck
from sundog.resource.parts._zone import host_config
from sundog.solaris.host import Host
from sundog.system.run import CommandFailed, CommandNotRun, CommandResult
from unit import scripted
from unit.readiness_checks import find_groups_without_network, find_unready_groups

APP = "svc:/system/sundog/resource/exec:web,server"


def host_with(resource: Resource) -> "tuple[LocalHostOperations, Cluster]":
    group = Group("web", ("n1",), (resource,))
    return LocalHostOperations(), Cluster("shop", "", {"n1": NodeSpec("n1", ())}, {}, {"web": group})


def test_direct_stop_that_cannot_create_a_process_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    def full(*_: Any, **__: Any) -> int:
        raise OSError(errno.EAGAIN, os.strerror(errno.EAGAIN))

    host, cluster = host_with(Resource("server", "exec", (), exec_type.Params(start="true", stop="true")))
    host.host = scripted.host(ctstat=(0, "", ""))[0]
    monkeypatch.setattr(os, "posix_spawn", full)
    with pytest.raises(SundogError, match="server cannot be stopped: Resource temporarily unavailable"):
        host.stop_directly(cluster.groups["web"], "server")


def test_preflight_with_a_read_error_makes_the_node_not_ready(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(host_config, "CARRIED", str(tmp_path))
    (tmp_path / "z.cfg").mkdir()
    host, cluster = host_with(Resource("z", "zone", (), zone.Params(zone="z", config="z.cfg")))
    assert find_unready_groups(host, cluster, "n1", ()) == {"web": f"z: {tmp_path}/z.cfg: Is a directory"}


@pytest.fixture
def servers() -> Iterator[Sequence[int]]:
    """Two long-running processes."""
    begun = [subprocess.Popen(["sleep", "100"]) for _ in range(2)]
    yield [one.pid for one in begun]
    for one in begun:
        one.kill()
        one.wait()


@pytest.mark.parametrize("stop", [None, "/bin/true", "/nowhere/stop"])
def test_processes_that_smf_gave_up_on_are_killed_whatever_the_stop_command_does(
    servers: Sequence[int], stop: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After `svcadm mark -I maintenance` or a failed start, SMF watches no contract of the instance."""

    def ctstat(argv: Sequence[str], **_: Any) -> CommandResult:
        assert argv[0] == "/usr/bin/ctstat"
        mine, other = (scripted.alive(pid) for pid in servers)
        return CommandResult(
            tuple(argv), 0, scripted.contract(71, APP, *mine) + scripted.contract(72, APP + "2", *other), "", False, 0.0
        )

    monkeypatch.setattr(exec_type, "SHELL", "/bin/sh")
    host, cluster = host_with(Resource("server", "exec", (), exec_type.Params(start="true", stop=stop)))
    host.host = Host(ctstat)
    try:
        host.stop_directly(cluster.groups["web"], "server")
    except exec_type.CommandAbsent:
        assert stop == "/nowhere/stop"
    assert scripted.alive(*servers) == [servers[1]]


def test_command_that_does_not_exit_has_not_stopped(servers: Sequence[int], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "KILL_TIMEOUT_S", 0.0)
    monkeypatch.setattr(os, "kill", lambda pid, number: None)  # the process hangs in the kernel
    host, cluster = host_with(Resource("server", "exec", (), exec_type.Params(start="true")))
    host.host = scripted.host(ctstat=(0, scripted.contract(71, APP, servers[0]), ""))[0]
    with pytest.raises(SundogError, match=f"process {servers[0]} does not exit"):
        host.stop_directly(cluster.groups["web"], "server")


def test_only_groups_with_an_imported_pool_count_as_started_at_boot() -> None:
    groups = {
        name: Group(
            name,
            ("n1",),
            (
                Resource("data", "zpool", (), zpool.Params(PoolName(name))),
                Resource("server", "exec", ("data",), exec_type.Params(start="true")),
            ),
        )
        for name in ("web", "db")
    }
    host = LocalHostOperations()
    host.host, script = scripted.host(zpool_set=(0, "", ""))
    script.answers["zpool list"] = (0, "web\tONLINE\t1\n", "")
    cluster = Cluster("shop", "", {"n1": NodeSpec("n1", ())}, {}, groups)
    assert host.came_up(cluster) == ("web",)


@pytest.mark.parametrize(
    "fails", [CommandFailed(CommandResult(("zpool",), -9, "", "", True, 60.0)), CommandNotRun("no memory")]
)
def test_hung_pool_hides_no_other_pool_and_is_checked_in_parallel(
    fails: SundogError, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Another node would import those pools by force, because it takes this host's boot as proof that they
    are unused.
    """
    others = threading.Barrier(2)

    def came_up(host: Host, params: zpool.Params) -> bool:
        if params.pool != "web":
            others.wait(10)
            raise fails
        return True

    monkeypatch.setattr(zpool, "recover_after_boot", came_up)
    groups = {
        name: Group(name, ("n1",), (Resource("data", "zpool", (), zpool.Params(PoolName(name))),))
        for name in ("db", "files", "web")
    }
    assert LocalHostOperations().came_up(Cluster("shop", "", {"n1": NodeSpec("n1", ())}, {}, groups)) == ("web",)


def test_cancelled_preflight_kills_its_command_and_starts_no_other(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the preflight would keep running beside that of the next daemon."""
    began = threading.Event()
    ended = []

    def preflight(host: Host, params: Any, known: Any) -> list[Any]:
        began.set()
        ended.append(host.run(["/bin/sh", "-c", "echo $$; exec sleep 60"], timeout_s=60))
        return []

    monkeypatch.setattr(exec_type, "preflight", preflight)
    host, cluster = host_with(Resource("one", "exec", (), exec_type.Params(start="true")))
    cluster.groups["db"] = replace(cluster.groups["web"], name="db")
    with ThreadPoolExecutor(1) as pool:
        found = pool.submit(find_unready_groups, host, cluster, "n1", ())
        began.wait(10)
        host.cancel_checks()
        assert list(found.result(10)) == ["db"]
    assert len(ended) == 1 and ended[0].rc == -signal.SIGKILL


def test_failed_pool_listing_is_no_proof_that_the_disks_are_fenced(monkeypatch) -> None:
    monkeypatch.setattr(
        "sundog.resource.parts._pool.pool_labels.can_replace_listing", lambda *_: True
    )  # as with multihost
    host, cluster = host_with(Resource("data", "zpool", (), zpool.Params(PoolName("tank"))))
    host._check_host, _ = scripted.host(
        zpool_list=(1, "", "no such pool\n"), zpool_import=(-9, "", ""), hostid=(0, "0abc\n", "")
    )
    assert find_unready_groups(host, cluster, "n1", ()) == {}
    fenced = replace(cluster, fence={"n1": (FenceLevel("scsi", Scsi(("/dev/rdsk/c0t1d0s2",), "shop")),)})
    assert "cannot determine the disks of pool tank" in find_unready_groups(host, fenced, "n1", ())["web"]
    address = Resource("ip", "floating-ip", (), floating_ip.Params(Cidr("10.0.0.9/24")))  # has no interface
    checks = [GroupCheck(Group("db", ("n1",), (address,)))]
    assert not list(host_operations._find_unfenced_disks(host._check_host, fenced, "n1", checks))


def test_missing_datalink_is_reported_without_reading_the_disks() -> None:
    address = Resource("ip", "floating-ip", (), floating_ip.Params(Cidr("10.0.0.9/24"), "net1"))
    host, cluster = host_with(address)
    pool = Resource("data", "zpool", (), zpool.Params(PoolName("tank")))
    cluster.groups["web"] = replace(cluster.groups["web"], resources=(pool, address))
    cluster.groups["db"] = replace(cluster.groups["web"], name="db")
    cluster.groups["else"] = replace(cluster.groups["web"], name="else", nodes=("n2",))
    script = scripted.Script(
        {
            "ipadm show-addr": (0, "net1/v4:static:inaccessible:10.0.0.1/24\n", ""),
            "ipadm show-if": (0, "net1:failed\n", ""),
        }
    )
    host._check_host = Host(script)
    assert find_groups_without_network(host, cluster, "n1", ("db",)) == {
        "web": "ip: interface net1 is failed, so 10.0.0.9/24 cannot be used; dladm show-link net1"
    }
    assert not any(line.startswith("zpool") for line in script.asked)
    script.answers["ipadm show-if"] = (0, "net1:ok\n", "")
    assert find_groups_without_network(host, cluster, "n1", ()) == {}
