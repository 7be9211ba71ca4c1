"""The health check of each type on scripted hosts: its result, its recovery action and its warnings."""

import ctypes
import socket
import struct
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import Cidr, Command, FileName, Fmri, PoolName, ZoneName
from sundog.kinds import RESET, RESTART, Condition, Permit
from sundog.resource import exec as exec_
from sundog.resource import floating_ip, service, zone, zpool
from sundog.resource.parts._pool import pool_mount_check
from sundog.resource.parts._zone import host_config
from sundog.solaris.net import address_conflicts
from sundog.solaris.storage import pool_disk_cache
from unit.scripted import contract, host

NOTHING = (0, "", "")
ONLINE = Condition.ONLINE
OFFLINE = Condition.OFFLINE
FAILED = Condition.FAILED
UNKNOWN = Condition.UNKNOWN

# ---- pools

POOL = zpool.Params(PoolName("tank"))
SUSPENDED = (
    "  pool: tank\n state: ONLINE\nstatus: One or more devices are faulted in response to IO failures.\n"
    "   see: http://illumos.org/msg/ZFS-8000-HC\nconfig:\n"
)


@pytest.mark.parametrize(
    ("row", "status", "condition", "cure", "warning"),
    [
        ("ONLINE", "all pools are healthy\n", ONLINE, RESTART, ""),
        ("DEGRADED", "  pool: tank\n state: DEGRADED\n", ONLINE, RESTART, "pool tank is DEGRADED"),
        ("ONLINE", SUSPENDED, FAILED, RESET, ""),
        ("ONLINE", SUSPENDED.replace("tank", "other"), ONLINE, RESTART, ""),
        ("UNAVAIL", "  pool: tank\n state: UNAVAIL\n", FAILED, RESET, ""),
    ],
)
def test_pool_state_follows_zfs(row: str, status: str, condition: Condition, cure: str, warning: str) -> None:
    here, script = host(
        zpool_list=(0, f"other\tONLINE\t2\ntank\t{row}\t1\n", ""), zpool_status=(0, status, ""), zfs_get=NOTHING
    )
    pool_mount_check.save_expected("tank", pool_mount_check.ExpectedMounts([], []))
    state = zpool.probe(here, POOL)
    assert (state.condition, state.cure) == (condition, cure)
    assert state.warning.startswith(warning) and bool(state.warning) is bool(warning)
    # While one pool hangs, zfs would hang too.
    assert any(line.startswith("zfs") for line in script.asked) is ("ZFS-8000" not in status and condition is ONLINE)


@pytest.mark.parametrize(
    ("used", "available", "said"),
    [(89, 11, ""), (900, 100, "is more than 90 % full"), (97, 3, "is more than 95 % full"), (62445568, 0, "is full")],
)
def test_pool_warns_before_it_is_full(used: int, available: int, said: str) -> None:
    pool_mount_check.save_expected("tank", pool_mount_check.ExpectedMounts([], []))
    here, _ = host(
        zpool_list=(0, "tank\tONLINE\t1\n", ""),
        zpool_status=NOTHING,
        zfs_get=(0, f"tank\tused\t{used}\ntank\tavailable\t{available}\n", ""),
        zfs_list=(0, "0\t59.5M\n", ""),
    )
    assert said in zpool.probe(here, POOL).warning
    assert bool(said) is bool(zpool.probe(here, POOL).warning)
    assert (zpool.probe(here, POOL).code == "pool-filling") is bool(said)
    assert bool(zpool.probe(here, POOL).unavailable) is (available == 0)


@pytest.mark.parametrize(
    ("rows", "is_unavailable"),
    [
        pytest.param("0B\t96K\n40G\t60G\n", False, id="reserved volume"),
        pytest.param("0\t31K\n0\t99G\n1G\t31K\n", True, id="emergency reserve"),
        pytest.param("0\t31K\n", True, id="only snapshots"),
    ],
)
def test_full_pool_is_available_while_its_data_has_reserved_space(rows: str, is_unavailable: bool) -> None:
    here, _ = host(zfs_get=(0, "tank\tused\t100\ntank\tavailable\t0\n", ""), zfs_list=(0, rows, ""))
    state = zpool.check_working_pool(here, POOL, "ONLINE", False)
    assert "is full" in state.warning and bool(state.unavailable) is is_unavailable


def test_manually_exported_pool_is_offline() -> None:
    assert zpool.probe(host(zpool_list=(0, "no pools available\n", ""))[0], POOL).condition is OFFLINE


STATUS = """  pool: tank
 state: DEGRADED
config:

\tNAME          STATE     READ WRITE CKSUM
\ttank          DEGRADED     0     0     0
\t  mirror-0    DEGRADED     0     0     0
\t    c0t1d0    ONLINE       0     0     0
\t    c0t2d0s0  ONLINE       0     0     0
\t    c0t3d0    UNAVAIL      0     0     0  cannot open
\tlogs
\t  c0t4d0      ONLINE       0     0     0
\tcache
\t  c0t5d0      UNAVAIL      0     0     0  cannot open
\tspares
\t  c0t6d0      AVAIL

errors: No known data errors
"""


def test_fallback_check_reads_the_disks_that_currently_hold_the_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pool_disk_cache, "CACHE_DIRECTORY", str(tmp_path))
    here, script = host(
        dd=NOTHING,
        zpool_status=(0, STATUS, ""),
        zpool_list=(0, "tank\tDEGRADED\t7\n", ""),
        zfs_list=NOTHING,
        zpool_import=NOTHING,
    )
    assert zpool.run_secondary_check(here, POOL).condition is UNKNOWN
    zpool.read_identities(here, POOL)
    assert zpool.run_secondary_check(here, POOL).condition is ONLINE
    assert [line for line in script.asked if line.startswith("dd")] == [
        f"dd if=/dev/rdsk/{disk}s0 of=/dev/null bs=8k count=1" for disk in ("c0t1d0", "c0t2d0")
    ]
    script.answers["dd"] = (-9, "", "")
    state = zpool.run_secondary_check(here, POOL)
    assert (state.condition, state.cure) == (FAILED, RESET)
    # The disks of an earlier import may have been replaced since, so they are no reason to reset a host.
    script.answers["zpool list"] = (0, "no pools available\n", "")
    zpool.start(here, POOL, Permit(4, False, "first start"))
    assert zpool.run_secondary_check(here, POOL).condition is UNKNOWN


# ---- addresses

IP = floating_ip.Params(Cidr("10.0.0.100/24"))
NAME = "net0/" + floating_ip.address_label("10.0.0.100")


@pytest.mark.parametrize(
    ("state", "condition", "cure"),
    [
        ("ok", ONLINE, RESTART),
        ("tentative", UNKNOWN, RESTART),
        ("inaccessible", ONLINE, RESTART),
        ("duplicate", FAILED, RESTART),
        ("down", FAILED, RESTART),
    ],
)
def test_address_state_follows_ipadm(
    state: str, condition: Condition, cure: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(address_conflicts, "probe_with_cache", lambda *_: "")
    here, _ = host(
        ipadm=(0, f"{NAME}:static:{state}:10.0.0.100/24\n", ""),
        arp=(0, "10.0.0.100 (10.0.0.100) at 2:8:20:a:b:c\n", ""),
    )
    found = floating_ip.probe(here, IP)
    assert (found.condition, found.cure) == (condition, cure)
    assert floating_ip.probe(host(ipadm=NOTHING)[0], IP).condition is OFFLINE


def test_duplicate_address_is_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(address_conflicts, "probe_with_cache", lambda *_: "0:1:2:3:4:5")
    here, _ = host(ipadm=(0, f"{NAME}:static:ok:10.0.0.100/24\n", ""))
    state = floating_ip.probe(here, IP)
    assert (state.condition, state.warning) == (
        ONLINE,
        "duplicate address: another machine, 0:1:2:3:4:5, also uses 10.0.0.100",
    )


def test_hosts_own_address_may_be_named_sdlan() -> None:
    here, _ = host(ipadm=(0, "net0/sdlan:static:ok:10.0.0.1/24\n", ""))
    assert floating_ip.find_interface(IP, floating_ip.ipadm.list_addresses(here.run)) == "net0"


@pytest.mark.parametrize(("wanted", "own"), [("10.0.0.100/32", "10.0.0.1/24"), ("fd00::100/128", "fd00\\:\\:1/64")])
def test_host_route_address_goes_on_the_interface_whose_network_contains_it(wanted: str, own: str) -> None:
    here, _ = host(ipadm=(0, f"net1/v4:static:ok:192.168.7.1/24\nnet2/x:static:ok:?\nnet0/v4:static:ok:{own}\n", ""))
    given = floating_ip.Params(Cidr(wanted))
    assert floating_ip.find_interface(given, floating_ip.ipadm.list_addresses(here.run)) == "net0"


MINE = bytes(range(6))
OTHER = b"\0\1\2\3\4\5"[::-1]


class FakeNetwork:
    """A network that replies to any query with `answers`."""

    def __init__(self, *answers: tuple[bytes, bytes]) -> None:
        self.answers, self.mac, self.sent = list(answers), MINE, []  # type: ignore[var-annotated]

    def __call__(self, interface: str, kind: int) -> "FakeNetwork":
        return self

    def send(self, to: bytes, message: bytes) -> None:
        self.sent.append((to, message))

    def receive(self, within_s: float) -> tuple[bytes, bytes] | None:
        return self.answers.pop(0) if self.answers else None

    def close(self) -> None:
        pass


def reply(mac: bytes, address: str) -> tuple[bytes, bytes]:
    return mac, struct.pack("!HHBBH", 1, 0x800, 6, 4, 2) + mac + socket.inet_aton(address) + MINE + bytes(4)


def test_only_another_machines_claim_to_the_address_counts() -> None:
    line = FakeNetwork(reply(OTHER, "10.0.0.7"), reply(MINE, "10.0.0.100"), reply(OTHER, "10.0.0.100"))
    assert address_conflicts.probe_datalink("net0", "10.0.0.100", line, most=1) == ["5:4:3:2:1:0"]
    to, asked = line.sent[0]
    # A request without a source address is a probe (RFC 5227), which changes no ARP table.
    assert to == b"\xff" * 6 and asked[8:18] == MINE + bytes(4) and asked[24:] == socket.inet_aton("10.0.0.100")
    assert address_conflicts.probe_datalink("net0", "10.0.0.100", FakeNetwork()) == []


def test_ipv6_address_is_queried_by_neighbour_solicitation() -> None:
    raw = socket.inet_pton(socket.AF_INET6, "fd00::1:2345")
    claim = bytes(6) + bytes([58]) + bytes(33) + bytes([136]) + bytes(7) + raw
    line = FakeNetwork((OTHER, claim))
    assert address_conflicts.probe_datalink("net0", "fd00::1:2345", line, most=1) == ["5:4:3:2:1:0"]
    to, asked = line.sent[0]
    assert to == b"\x33\x33\xff\x01\x23\x45" and len(asked) == 64 and asked[48:] == raw
    whole = asked[8:40] + struct.pack("!II", 24, 58) + asked[40:]
    total = sum(struct.unpack(f"!{len(whole) // 2}H", whole))
    assert (total & 0xFFFF) + (total >> 16) == 0xFFFF


@pytest.mark.parametrize(("address", "source"), [("10.0.0.100", "10.0.0.1"), ("fd00::1:2345", "fd00::1")])
def test_standby_queries_from_its_own_address(address: str, source: str) -> None:
    """A probe without a source aborts the start on a host that is adding the address (ip_arp.c, NCE_F_UNVERIFIED)."""
    line = FakeNetwork()
    assert address_conflicts.probe_datalink("net0", address, line, source=source) == []
    _, asked = line.sent[0]
    if ":" not in address:
        assert asked[8:18] == MINE + socket.inet_aton(source) and asked[24:] == socket.inet_aton(address)
        return
    assert asked[8:24] == socket.inet_pton(socket.AF_INET6, source) and asked[64:] == b"\1\1" + MINE
    whole = asked[8:40] + struct.pack("!II", 32, 58) + asked[40:]
    total = sum(struct.unpack(f"!{len(whole) // 2}H", whole))
    assert (total & 0xFFFF) + (total >> 16) == 0xFFFF


def test_duplicate_query_is_rate_limited_and_pauses_longer_after_a_reply(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[str] = []
    clock = [1e9]
    monkeypatch.setattr(address_conflicts.time, "time", lambda: clock[0])

    def ask(interface: str, address: str) -> str:
        asked.append(address)
        return "0:1:2:3:4:5" if len(asked) > 1 else ""

    def look(after_s: float) -> str:
        clock[0] += after_s
        found = address_conflicts.probe_with_cache("net0", "10.0.0.100", ask)
        path = Path(address_conflicts.CACHE_DIRECTORY, "10.0.0.100")
        if len(asked) > known[0]:
            import os

            os.utime(path, (clock[0], clock[0]))
            known[0] = len(asked)
        return found

    known = [0]
    assert [look(0), look(10), look(11), look(30), look(200)] == ["", "", *["0:1:2:3:4:5"] * 3]
    assert len(asked) == 2
    look(100)
    assert len(asked) == 3


class FakeLibdlpi:
    """libdlpi as its manual describes it. It delivers one reply, and then times out."""

    def __init__(self) -> None:
        self.calls: list[str] = []
        self.left = [reply(OTHER, "10.0.0.100")]

    def __getattr__(self, name: str) -> Any:
        def call(*given: Any) -> int:
            self.calls.append(name)
            if name == "dlpi_get_physaddr":
                given[2][:6] = MINE
                ctypes.cast(given[3], ctypes.POINTER(ctypes.c_size_t))[0] = 6
            if name == "dlpi_recv":
                if not self.left:
                    return 10006
                mac, message = self.left.pop()
                given[1][:6] = mac
                given[3][: len(message)] = message
                for place, size in ((given[2], 6), (given[4], len(message))):
                    ctypes.cast(place, ctypes.POINTER(ctypes.c_size_t))[0] = size
            return 10000

        return call


def test_query_uses_libdlpi_on_solaris() -> None:
    library = FakeLibdlpi()
    assert address_conflicts.probe_datalink(
        "net0", "10.0.0.100", lambda name, kind: address_conflicts.Dlpi(name, kind, library), 1
    ) == ["5:4:3:2:1:0"]
    assert library.calls == ["dlpi_open", "dlpi_bind", "dlpi_get_physaddr", "dlpi_send", "dlpi_recv", "dlpi_close"]


# ---- zones

ZONE = zone.Params(ZoneName("web1"), FileName("web1.cfg"))


def zone_listing(state: str, brand: str = "sparse") -> "tuple[int, str, str]":
    return (0, f"0:global:running:/::ipkg:shared\n3:web1:{state}:/shop/web1:u:{brand}:shared\n", "")


def test_zone_taken_below_multi_user_is_unhealthy() -> None:
    here, script = host(
        zoneadm=zone_listing("running"),
        svcs=(0, "global online\nweb1 disabled\n", ""),
        svcprop=(0, "svc:/milestone/single-user:default\n", ""),
    )
    state = zone.probe(here, ZONE)
    assert state.condition is ONLINE and state.unavailable is not None
    script.answers["svcprop"] = (0, "milestone/single-user:default\n", "")  # after `reboot -- -s`
    assert zone.probe(here, ZONE) == state
    script.answers["svcprop"] = (0, "none\n", "")  # a shutdown that does not end
    assert zone.probe(here, ZONE).condition is FAILED
    # A zone whose configuration sets a lower milestone is healthy.
    script.answers["svcprop"] = (1, "", "svcprop: Couldn't find property `options_ovr/milestone'\n")
    assert zone.probe(here, ZONE).condition is ONLINE
    script.answers["svcs"] = (-9, "", "")
    assert zone.probe(here, ZONE).condition is ONLINE
    assert zone.probe(host(zoneadm=zone_listing("running", "lx"))[0], ZONE).condition is ONLINE


def test_rebooting_zone_is_unknown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Z_REBOOT in zoneadmd.c halts the zone, which is then only installed, and makes it ready again."""
    monkeypatch.setattr(zone.zones, "DOORS", str(tmp_path))
    door = tmp_path / "web1.zoneadmd_door"
    halted = zone.probe(host(zoneadm=zone_listing("installed"))[0], ZONE)
    assert halted.condition is OFFLINE and "not running" in halted.detail
    with socket.socket(socket.AF_UNIX) as daemon:  # only Solaris has doors
        daemon.bind(str(door))
        assert zone.probe(host(zoneadm=zone_listing("installed"))[0], ZONE).condition is UNKNOWN
        assert zone.probe(host(zoneadm=zone_listing("configured"))[0], ZONE).condition is OFFLINE
    door.unlink()
    door.touch()  # fdetach(3C) leaves the file
    assert zone.probe(host(zoneadm=zone_listing("installed"))[0], ZONE).condition is OFFLINE


def test_fallback_check_queries_the_zones_smf(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(host_config, "CARRIED", str(tmp_path))
    here, script = host(svcs=(0, "online\n", ""))
    assert zone.run_secondary_check(here, ZONE).condition is ONLINE
    script.answers["svcs"] = (1, "", "svcs: Could not bind to repository server for zone web1\n")
    assert zone.run_secondary_check(here, ZONE).condition is FAILED
    (tmp_path / "web1.cfg").write_text("create -b\nset brand=bhyve\n")
    script.answers["zoneadm"] = zone_listing("running", "bhyve")
    assert zone.run_secondary_check(here, ZONE).condition is UNKNOWN


# ---- services and commands

HTTP = "svc:/network/http:apache24"
DB = "svc:/application/db:default"
SERVICE = service.Params(Fmri(HTTP))
NAMED = (0, f"svc:/system/sundog/resource/service:a,db/:properties/sundog/fmri astring {DB}\n", "")


@pytest.mark.parametrize(
    ("state", "after", "condition"),
    [
        ("online", "-", ONLINE),
        ("degraded", "-", ONLINE),
        ("maintenance", "-", FAILED),
        ("disabled", "-", OFFLINE),
        ("offline", "-", UNKNOWN),
        ("offline*", "online", UNKNOWN),
    ],
)
def test_service_state_follows_smf(state: str, after: str, condition: Condition) -> None:
    here, script = host(svcprop=NAMED, svcs=(0, f"online - {DB}\n{state} {after} {HTTP}\n", ""), ctstat=NOTHING)
    found = service.probe(here, SERVICE)
    assert (found.condition, bool(found.warning)) == (condition, state == "degraded")
    # One query serves all services of the host's groups.
    assert script.asked[1] == f"svcs -H -o state,nstate,fmri {DB} {HTTP}"


def test_service_whose_processes_are_all_stopped_is_unhealthy() -> None:
    here, script = host(
        svcprop=NAMED,
        svcs=(0, f"online - {HTTP}\n", ""),
        ps=(0, " 41 T\n 42 T\n 43 S\n", ""),
        ctstat=(0, contract(7, HTTP, 41, 42) + contract(8, DB, 43), ""),
    )
    assert service.probe(here, SERVICE).condition is UNKNOWN
    assert "41 42" in service.run_secondary_check(here, SERVICE).detail
    assert service.run_secondary_check(here, SERVICE).condition is FAILED
    script.answers["ps"] = (0, " 41 T\n 42 S\n", "")
    assert service.probe(here, SERVICE).condition is ONLINE


def test_exec_without_probe_command_is_checked_by_its_processes() -> None:
    app = exec_.Params(Command("/shop/bin/run &"))
    fmri = "svc:/system/sundog/resource/exec:web,app"
    here, script = host(ctstat=(0, contract(7, fmri, 41), ""), ps=(0, " 41 S\n", ""))
    assert exec_.probe(here, app).condition is UNKNOWN
    here.fmri = fmri
    assert exec_.probe(here, app).condition is ONLINE
    script.answers["ps"] = (0, " 41 T\n", "")
    assert exec_.probe(here, app).condition is UNKNOWN
    assert exec_.run_secondary_check(here, app).condition is FAILED


def test_probe_command_is_skipped_while_the_server_is_stopped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    app = exec_.Params(Command("/shop/bin/run &"), probe=Command(f"echo >> {tmp_path}/asked"))
    here, script = host(
        ctstat=(0, contract(7, "svc:/system/sundog/resource/exec:web,app", 41), ""), ps=(0, " 41 T\n", "")
    )
    here.fmri = "svc:/system/sundog/resource/exec:web,app"
    assert exec_.probe(here, app) == exec_.check_processes(here, app)
    assert "41" in exec_.probe(here, app).detail
    assert not (tmp_path / "asked").exists()
    for answer in ((0, " 41 S\n", ""), (1, "", "ps: no memory\n")):
        script.answers["ps"] = answer
        assert exec_.probe(here, app).condition is ONLINE
    assert (tmp_path / "asked").read_text() == "\n\n"


def test_stop_command_can_have_its_own_timeout() -> None:
    app = exec_.Params(
        Command("/a"), Command("/b"), timeout=exec_.CommandTimeout("5s"), stop_timeout=exec_.CommandTimeout("5m")
    )
    assert [exec_.command_timeout_s(what, app) for what in ("start", "stop", "probe")] == [5, 300, 5]
    assert exec_.command_timeout_s("stop", app._replace(stop_timeout=None)) == 5
