"""The health check of each type on scripted hosts: its result, its recovery action and its warnings."""

import ctypes
import socket
import struct
from pathlib import Path
from typing import Any, Optional

import pytest

from sundog.config.fields import Cidr, Command, FileName, Fmri, PoolName, ZoneName
from sundog.kinds import MOVE, RESET, RESTART, Condition, Permit
from sundog.resource import exec as exec_
from sundog.resource import floating_ip, service, zone, zpool
from sundog.resource.parts import poolmounts
from sundog.solaris.net import neighbours
from sundog.solaris.storage import pooldisks
from unit.scripted import contract, host

NOTHING = (0, "", "")
GOOD = Condition.ONLINE
OFF = Condition.OFFLINE
ILL = Condition.FAILED
UNSURE = Condition.UNKNOWN

# ---- pools

POOL = zpool.Params(PoolName("tank"))
SUSPENDED = (
    "  pool: tank\n state: ONLINE\nstatus: One or more devices are faulted in response to IO failures.\n"
    "   see: http://illumos.org/msg/ZFS-8000-HC\nconfig:\n"
)


@pytest.mark.parametrize(
    ("row", "status", "condition", "cure", "warning"),
    [
        ("ONLINE", "all pools are healthy\n", GOOD, RESTART, ""),
        ("DEGRADED", "  pool: tank\n state: DEGRADED\n", GOOD, RESTART, "pool tank is DEGRADED"),
        ("ONLINE", SUSPENDED, ILL, RESET, ""),
        ("ONLINE", SUSPENDED.replace("tank", "other"), GOOD, RESTART, ""),
        ("UNAVAIL", "  pool: tank\n state: UNAVAIL\n", ILL, RESET, ""),
    ],
)
def test_a_pool_is_as_zfs_says(row: str, status: str, condition: Condition, cure: str, warning: str) -> None:
    here, script = host(
        zpool_list=(0, f"other\tONLINE\t2\ntank\t{row}\t1\n", ""), zpool_status=(0, status, ""), zfs_get=NOTHING
    )
    poolmounts.save_expected("tank", poolmounts.ExpectedMounts([], []))
    state = zpool.probe(here, POOL)
    assert (state.condition, state.cure) == (condition, cure)
    assert state.warning.startswith(warning) and bool(state.warning) is bool(warning)
    # While one pool hangs, zfs would hang too.
    assert any(line.startswith("zfs") for line in script.asked) is ("ZFS-8000" not in status and condition is GOOD)


@pytest.mark.parametrize(
    ("used", "available", "said"),
    [(89, 11, ""), (900, 100, "is more than 90 % full"), (97, 3, "is more than 95 % full"), (62445568, 0, "is full")],
)
def test_a_pool_that_fills_up_is_told_of_before_it_is_full(used: int, available: int, said: str) -> None:
    poolmounts.save_expected("tank", poolmounts.ExpectedMounts([], []))
    here, _ = host(
        zpool_list=(0, "tank\tONLINE\t1\n", ""),
        zpool_status=NOTHING,
        zfs_get=(0, f"tank\tused\t{used}\ntank\tavailable\t{available}\n", ""),
    )
    assert said in zpool.probe(here, POOL).warning
    assert bool(said) is bool(zpool.probe(here, POOL).warning)


def test_a_pool_that_somebody_has_exported_is_offline() -> None:
    assert zpool.probe(host(zpool_list=(0, "no pools available\n", ""))[0], POOL).condition is OFF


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


def test_where_zfs_does_not_answer_the_disks_are_read_that_hold_the_data_now(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pooldisks, "CACHE_DIRECTORY", str(tmp_path))
    here, script = host(
        dd=NOTHING,
        zpool_status=(0, STATUS, ""),
        zpool_list=(0, "tank\tDEGRADED\t7\n", ""),
        zfs_list=NOTHING,
        zpool_import=NOTHING,
    )
    assert zpool.second_look(here, POOL).condition is UNSURE
    zpool.known(here, POOL)
    assert zpool.second_look(here, POOL).condition is GOOD
    assert [line for line in script.asked if line.startswith("dd")] == [
        f"dd if=/dev/rdsk/{disk}s0 of=/dev/null bs=8k count=1" for disk in ("c0t1d0", "c0t2d0")
    ]
    script.answers["dd"] = (-9, "", "")
    state = zpool.second_look(here, POOL)
    assert (state.condition, state.cure) == (ILL, RESET)
    # The disks of an earlier import may have been replaced since, so they are no reason to reset a host.
    script.answers["zpool list"] = (0, "no pools available\n", "")
    zpool.start(here, POOL, Permit(4, False, "first start"))
    assert zpool.second_look(here, POOL).condition is UNSURE


# ---- addresses

IP = floating_ip.Params(Cidr("10.0.0.100/24"))
NAME = "net0/" + floating_ip.address_label("10.0.0.100")


@pytest.mark.parametrize(
    ("state", "condition", "cure"),
    [
        ("ok", GOOD, RESTART),
        ("tentative", UNSURE, RESTART),
        ("inaccessible", ILL, MOVE),
        ("duplicate", ILL, RESTART),
        ("down", ILL, RESTART),
    ],
)
def test_an_address_is_as_ipadm_says(
    state: str, condition: Condition, cure: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(neighbours, "probe_with_cache", lambda *_: "")
    here, _ = host(
        ipadm=(0, f"{NAME}:static:{state}:10.0.0.100/24\n", ""),
        arp=(0, "10.0.0.100 (10.0.0.100) at 2:8:20:a:b:c\n", ""),
    )
    found = floating_ip.probe(here, IP)
    assert (found.condition, found.cure) == (condition, cure)
    assert floating_ip.probe(host(ipadm=NOTHING)[0], IP).condition is OFF


def test_another_machine_that_answers_for_an_address_is_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(neighbours, "probe_with_cache", lambda *_: "0:1:2:3:4:5")
    here, _ = host(ipadm=(0, f"{NAME}:static:ok:10.0.0.100/24\n", ""))
    state = floating_ip.probe(here, IP)
    assert (state.condition, state.warning) == (
        GOOD,
        "duplicate address: another machine, 0:1:2:3:4:5, also uses 10.0.0.100",
    )


def test_an_address_of_the_hosts_own_may_be_called_sdlan() -> None:
    here, _ = host(ipadm=(0, "net0/sdlan:static:ok:10.0.0.1/24\n", ""))
    assert floating_ip.find_interface(IP, floating_ip.ipadm.list_addresses(here.run)) == "net0"


@pytest.mark.parametrize(("wanted", "own"), [("10.0.0.100/32", "10.0.0.1/24"), ("fd00::100/128", "fd00\\:\\:1/64")])
def test_an_address_without_a_network_goes_where_the_host_has_one_for_it(wanted: str, own: str) -> None:
    here, _ = host(ipadm=(0, f"net1/v4:static:ok:192.168.7.1/24\nnet2/x:static:ok:?\nnet0/v4:static:ok:{own}\n", ""))
    given = floating_ip.Params(Cidr(wanted))
    assert floating_ip.find_interface(given, floating_ip.ipadm.list_addresses(here.run)) == "net0"


MINE = bytes(range(6))
OTHER = b"\0\1\2\3\4\5"[::-1]


class Line:
    """A network that replies to any query with `answers`."""

    def __init__(self, *answers: tuple[bytes, bytes]) -> None:
        self.answers, self.mac, self.sent = list(answers), MINE, []  # type: ignore[var-annotated]

    def __call__(self, interface: str, kind: int) -> "Line":
        return self

    def send(self, to: bytes, message: bytes) -> None:
        self.sent.append((to, message))

    def receive(self, within_s: float) -> Optional[tuple[bytes, bytes]]:
        return self.answers.pop(0) if self.answers else None

    def close(self) -> None:
        pass


def reply(mac: bytes, address: str) -> tuple[bytes, bytes]:
    return mac, struct.pack("!HHBBH", 1, 0x800, 6, 4, 2) + mac + socket.inet_aton(address) + MINE + bytes(4)


def test_only_another_machines_claim_to_the_address_counts() -> None:
    line = Line(reply(OTHER, "10.0.0.7"), reply(MINE, "10.0.0.100"), reply(OTHER, "10.0.0.100"))
    assert neighbours.probe_datalink("net0", "10.0.0.100", line, most=1) == ["5:4:3:2:1:0"]
    to, asked = line.sent[0]
    # A request without a source address is a probe (RFC 5227), which changes no ARP table.
    assert to == b"\xff" * 6 and asked[8:18] == MINE + bytes(4) and asked[24:] == socket.inet_aton("10.0.0.100")
    assert neighbours.probe_datalink("net0", "10.0.0.100", Line()) == []


def test_an_ipv6_address_is_asked_for_by_its_own_question() -> None:
    raw = socket.inet_pton(socket.AF_INET6, "fd00::1:2345")
    claim = bytes(6) + bytes([58]) + bytes(33) + bytes([136]) + bytes(7) + raw
    line = Line((OTHER, claim))
    assert neighbours.probe_datalink("net0", "fd00::1:2345", line, most=1) == ["5:4:3:2:1:0"]
    to, asked = line.sent[0]
    assert to == b"\x33\x33\xff\x01\x23\x45" and len(asked) == 64 and asked[48:] == raw
    whole = asked[8:40] + struct.pack("!II", 24, 58) + asked[40:]
    total = sum(struct.unpack(f"!{len(whole) // 2}H", whole))
    assert (total & 0xFFFF) + (total >> 16) == 0xFFFF


@pytest.mark.parametrize(("address", "source"), [("10.0.0.100", "10.0.0.1"), ("fd00::1:2345", "fd00::1")])
def test_who_has_not_got_the_address_asks_in_its_own_name(address: str, source: str) -> None:
    """A probe without a source aborts the start on a host that is adding the address (ip_arp.c, NCE_F_UNVERIFIED)."""
    line = Line()
    assert neighbours.probe_datalink("net0", address, line, source=source) == []
    _, asked = line.sent[0]
    if ":" not in address:
        assert asked[8:18] == MINE + socket.inet_aton(source) and asked[24:] == socket.inet_aton(address)
        return
    assert asked[8:24] == socket.inet_pton(socket.AF_INET6, source) and asked[64:] == b"\1\1" + MINE
    whole = asked[8:40] + struct.pack("!II", 32, 58) + asked[40:]
    total = sum(struct.unpack(f"!{len(whole) // 2}H", whole))
    assert (total & 0xFFFF) + (total >> 16) == 0xFFFF


def test_the_question_is_not_put_at_each_look_and_long_not_after_an_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[str] = []
    clock = [1e9]
    monkeypatch.setattr(neighbours.time, "time", lambda: clock[0])

    def ask(interface: str, address: str) -> str:
        asked.append(address)
        return "0:1:2:3:4:5" if len(asked) > 1 else ""

    def look(after_s: float) -> str:
        clock[0] += after_s
        found = neighbours.probe_with_cache("net0", "10.0.0.100", ask)
        path = Path(neighbours.CACHE_DIRECTORY, "10.0.0.100")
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


class Library:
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


def test_solaris_is_asked_by_libdlpi() -> None:
    library = Library()
    assert neighbours.probe_datalink(
        "net0", "10.0.0.100", lambda name, kind: neighbours.Dlpi(name, kind, library), 1
    ) == ["5:4:3:2:1:0"]
    assert library.calls == ["dlpi_open", "dlpi_bind", "dlpi_get_physaddr", "dlpi_send", "dlpi_recv", "dlpi_close"]


# ---- zones

ZONE = zone.Params(ZoneName("web1"), FileName("web1.cfg"))


def zones(state: str, brand: str = "sparse") -> "tuple[int, str, str]":
    return (0, f"0:global:running:/::ipkg:shared\n3:web1:{state}:/shop/web1:u:{brand}:shared\n", "")


def test_a_zone_whose_services_somebody_has_stopped_is_ill() -> None:
    here, script = host(
        zoneadm=zones("running"),
        svcs=(0, "global online\nweb1 disabled\n", ""),
        svcprop=(0, "svc:/milestone/single-user:default\n", ""),
    )
    assert zone.probe(here, ZONE).condition is ILL
    # A zone whose configuration sets a lower milestone is healthy.
    script.answers["svcprop"] = (1, "", "svcprop: Couldn't find property `options_ovr/milestone'\n")
    assert zone.probe(here, ZONE).condition is GOOD
    script.answers["svcs"] = (-9, "", "")
    assert zone.probe(here, ZONE).condition is GOOD
    assert zone.probe(host(zoneadm=zones("running", "lx"))[0], ZONE).condition is GOOD


def test_a_zone_between_its_end_and_its_next_start_is_left_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Z_REBOOT in zoneadmd.c halts the zone, which is then only installed, and makes it ready again."""
    monkeypatch.setattr(zone.zones, "DOORS", str(tmp_path))
    door = tmp_path / "web1.zoneadmd_door"
    assert zone.probe(host(zoneadm=zones("installed"))[0], ZONE).condition is OFF
    with socket.socket(socket.AF_UNIX) as daemon:  # only Solaris has doors
        daemon.bind(str(door))
        assert zone.probe(host(zoneadm=zones("installed"))[0], ZONE).condition is UNSURE
        assert zone.probe(host(zoneadm=zones("configured"))[0], ZONE).condition is OFF
    door.unlink()
    door.touch()  # fdetach(3C) leaves the file
    assert zone.probe(host(zoneadm=zones("installed"))[0], ZONE).condition is OFF


def test_a_zone_that_zoneadm_does_not_tell_of_is_asked_itself(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zone, "CARRIED", str(tmp_path))
    here, script = host(svcs=(0, "online\n", ""))
    assert zone.second_look(here, ZONE).condition is GOOD
    script.answers["svcs"] = (1, "", "svcs: Could not bind to repository server for zone web1\n")
    assert zone.second_look(here, ZONE).condition is ILL
    (tmp_path / "web1.cfg").write_text("create -b\nset brand=bhyve\n")
    assert zone.second_look(here, ZONE).condition is UNSURE


# ---- services and commands

HTTP = "svc:/network/http:apache24"
DB = "svc:/application/db:default"
SERVICE = service.Params(Fmri(HTTP))
NAMED = (0, f"svc:/system/sundog/resource/service:a,db/:properties/sundog/fmri astring {DB}\n", "")


@pytest.mark.parametrize(
    ("state", "after", "condition"),
    [
        ("online", "-", GOOD),
        ("degraded", "-", GOOD),
        ("maintenance", "-", ILL),
        ("disabled", "-", OFF),
        ("offline", "-", UNSURE),
        ("offline*", "online", UNSURE),
    ],
)
def test_a_service_is_as_smf_says(state: str, after: str, condition: Condition) -> None:
    here, script = host(svcprop=NAMED, svcs=(0, f"online - {DB}\n{state} {after} {HTTP}\n", ""), ctstat=NOTHING)
    found = service.probe(here, SERVICE)
    assert (found.condition, bool(found.warning)) == (condition, state == "degraded")
    # One query serves all services of the host's groups.
    assert script.asked[1] == f"svcs -H -o state,nstate,fmri {DB} {HTTP}"


def test_a_service_whose_processes_are_all_stopped_hangs() -> None:
    here, script = host(
        svcprop=NAMED,
        svcs=(0, f"online - {HTTP}\n", ""),
        ps=(0, " 41 T\n 42 T\n 43 S\n", ""),
        ctstat=(0, contract(7, HTTP, 41, 42) + contract(8, DB, 43), ""),
    )
    assert service.probe(here, SERVICE).condition is UNSURE
    assert "41 42" in service.second_look(here, SERVICE).detail
    assert service.second_look(here, SERVICE).condition is ILL
    script.answers["ps"] = (0, " 41 T\n 42 S\n", "")
    assert service.probe(here, SERVICE).condition is GOOD


def test_commands_without_a_probe_are_watched_by_their_processes() -> None:
    app = exec_.Params(Command("/shop/bin/run &"))
    fmri = "svc:/system/sundog/resource/exec:web,app"
    here, script = host(ctstat=(0, contract(7, fmri, 41), ""), ps=(0, " 41 S\n", ""))
    assert exec_.probe(here, app).condition is UNSURE
    here.fmri = fmri
    assert exec_.probe(here, app).condition is GOOD
    script.answers["ps"] = (0, " 41 T\n", "")
    assert exec_.probe(here, app).condition is UNSURE
    assert exec_.second_look(here, app).condition is ILL


def test_a_server_that_is_stopped_is_not_asked_by_its_probe_command(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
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
        assert exec_.probe(here, app).condition is GOOD
    assert (tmp_path / "asked").read_text() == "\n\n"


def test_a_stop_command_may_have_a_time_of_its_own() -> None:
    app = exec_.Params(
        Command("/a"), Command("/b"), timeout=exec_.CommandTimeout("5s"), stop_timeout=exec_.CommandTimeout("5m")
    )
    assert [exec_.command_timeout_s(what, app) for what in ("start", "stop", "probe")] == [5, 300, 5]
    assert exec_.command_timeout_s("stop", app._replace(stop_timeout=None)) == 5
