"""State left by an interrupted method, a killed command or a failed disk is detected, and blocks nothing."""

import signal
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import Cidr, Command, PoolName
from sundog.config.model import Group, Resource
from sundog.daemon.groups.host_operations import LocalHostOperations
from sundog.kinds import Permit
from sundog.resource import exec as exec_type
from sundog.resource import floating_ip, zpool
from sundog.service_managers.smf import SmfServiceManager
from sundog.solaris.host import Host
from sundog.solaris.storage.zpool import PoolSuspended
from sundog.system.run import CommandFailed, CommandResult
from unit import scripted

PERMIT = Permit(4, False, "first start")
POOL = zpool.Params(PoolName("tank"))
APP = "svc:/system/sundog/resource/exec:web,app"


@pytest.fixture
def method(tmp_path: Path) -> "Iterator[subprocess.Popen[bytes]]":
    """A start method that reads the labels of slow disks, and then "imports" the pool by creating a file."""
    with subprocess.Popen(["/bin/sh", "-c", f"read labels; : > {tmp_path}/imported"], stdin=subprocess.PIPE) as process:
        yield process
        process.kill()


def test_direct_stop_kills_a_start_method_that_could_still_import_the_pool(
    method: "subprocess.Popen[bytes]", tmp_path: Path
) -> None:
    """svc.startd has restarted and forgotten the method, so the instance is disabled at once."""

    def run(argv: Sequence[str], **_: Any) -> CommandResult:
        if argv[0].endswith("ctstat"):
            text = scripted.contract(71, "svc:/system/sundog/resource/zpool:web,data", *scripted.alive(method.pid))
            return CommandResult(tuple(argv), 0, text, "", False, 0.0)
        assert argv[1] == "list" and not (tmp_path / "imported").exists()
        return CommandResult(tuple(argv), 1, "", "cannot open 'tank': no such pool\n", False, 0.0)

    host = LocalHostOperations()
    host.host = Host(run)
    host.stop_directly(Group("web", ("n1",), (Resource("data", "zpool", (), POOL),)), "data")
    assert scripted.alive(method.pid) == []


@pytest.mark.parametrize("left", [False, True])
def test_failed_stop_command_is_ignored_only_if_its_server_has_died(
    left: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """pg_ctl fails like this. SMF runs it after a crash, and three failures would reset the host."""
    monkeypatch.setattr(exec_type, "SHELL", "/bin/sh")
    monkeypatch.setenv("SMF_FMRI", APP)
    params = exec_type.Params(start=Command("/bin/true"), stop=Command("/bin/sh -c 'exit 1'"))
    with subprocess.Popen(["sleep", "100"]) as server:
        here, _ = scripted.host(ctstat=(0, scripted.contract(71, APP, *[server.pid] * left), ""))
        if left:
            with pytest.raises(exec_type.CommandRefused):
                exec_type.stop(here, params)
        else:
            exec_type.stop(here, params)
        assert scripted.alive(server.pid)
        server.kill()


def test_stopped_server_gets_sigcont_when_it_is_disabled() -> None:
    """Otherwise SMF's SIGTERM would stay pending until the stop method times out."""
    with subprocess.Popen(["sleep", "100"]) as server:
        server.send_signal(signal.SIGSTOP)
        host, _ = scripted.host(ctstat=(0, scripted.contract(71, APP, server.pid), ""), svcadm=(0, "", ""))
        manager = SmfServiceManager(host.run)
        manager.stop([manager.unit_of(APP)])
        server.terminate()
        assert server.wait(5) == -signal.SIGTERM


@pytest.mark.parametrize("code", ["HC", "JQ"])
def test_pool_suspended_only_according_to_zpool_status_is_not_exported(code: str) -> None:
    """On illumos `zpool list` shows the devices' state. An export would hang, and block all other zpool commands."""
    status = f"  pool: tank\n state: UNAVAIL\n   see: http://illumos.org/msg/ZFS-8000-{code}\n"
    here, script = scripted.host(zpool_list=(0, "tank\tONLINE\n", ""), zpool_status=(0, status, ""))
    with pytest.raises(PoolSuspended):
        zpool.stop(here, POOL)
    assert zpool.probe(here, POOL).condition.value != "online"
    assert not any("export" in line for line in script.asked)


class FakeIpadm:
    """Tracks ipmgmtd's objects and the kernel's addresses. The first create-addr is killed between the two steps."""

    def __init__(self) -> None:
        self.objects: dict[str, str | None] = {"net0/v4": "10.0.0.1/24"}
        self.dies = True

    def __call__(self, argv: Sequence[str], **_: Any) -> CommandResult:
        verb = argv[1]
        name = argv[-1]
        out = ""
        err = ""
        if argv[0].endswith("ipmpstat"):
            return CommandResult(tuple(argv), 1, "", "no IPMP", False, 0.0)
        if verb == "show-addr":
            out = "".join(
                f"{one}:static:ok:{cidr}\n"
                for one, cidr in self.objects.items()
                if cidr and name in ("addrobj,type,state,addr", one)
            )
        elif verb == "delete-addr":
            del self.objects[name]
        elif name in self.objects:
            err = "ipadm: Could not create address: Address object already exists\n"
        else:
            self.objects[name] = None if self.dies else argv[argv.index("-a") + 1]
            killed = self.dies
            self.dies = False
            return CommandResult(tuple(argv), -9 if killed else 0, "", "", killed, 30.0)
        return CommandResult(tuple(argv), 1 if err else 0, out, err, False, 0.0)


def test_an_address_starts_again_after_ipadm_was_killed() -> None:
    host = Host(FakeIpadm())
    address = floating_ip.Params(Cidr("10.0.0.100/24"))
    with pytest.raises(CommandFailed):
        floating_ip.start(host, address, PERMIT)
    floating_ip.start(host, address, PERMIT)
    assert floating_ip.probe(host, address).condition.value == "online"
