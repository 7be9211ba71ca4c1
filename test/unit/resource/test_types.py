"""Start, stop, probe and preflight of the basic types, on hosts with scripted commands."""

import json
import struct
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest

from sundog.config.fields import Cidr, FileName, Fmri, PoolName, ZoneName
from sundog.errors import ConfigProblem
from sundog.kinds import Condition, Permit
from sundog.resource import floating_ip, service, zone, zpool
from sundog.resource.parts._zone import host_config, zone_file
from sundog.resource.parts._zone.zone_attach import ZoneNotInstalled
from sundog.solaris.storage import label_reader
from sundog.solaris.storage.zpool import PoolBusy, PoolInUse, PoolSuspended
from sundog.system.run import CommandFailed
from unit.scripted import Script, host

PERMIT = Permit(4, False, "first start")
FORCED = Permit(5, True, "n1 was fenced")
POOL = zpool.Params(PoolName("tank"))
HERE = (0, "tank\tONLINE\n", "")
AWAY = (1, "", "cannot open 'tank': no such pool\n")
NOTHING = (0, "", "")


def test_pool_import_is_forced_only_if_the_permit_allows_it() -> None:
    refused = (1, "", "cannot import 'tank': pool was previously in use from another system.\n")
    here, script = host(zpool_list=AWAY, zpool_import=refused)
    with pytest.raises(PoolInUse):
        zpool.start(here, POOL, PERMIT)
    assert script.asked[-1] == "zpool import -o cachefile=none tank"
    here, script = host(zpool_list=AWAY, zpool_import=NOTHING, zfs_list=NOTHING)
    zpool.start(here, POOL, FORCED)
    assert "zpool import -o cachefile=none -f tank" in script.asked


def test_imported_pool_is_not_imported_again_but_fully_mounted() -> None:
    systems = (
        "tank\tyes\ton\toff\t/tank\ntank/a\tno\ton\toff\t/tank/a\ntank/z\tno\ton\ton\t/z\ntank/b\tno\tnoauto\toff\t/b\n"
    )
    here, script = host(
        zpool_list=HERE,
        zpool_status=NOTHING,
        zpool_set=NOTHING,
        zfs_list=(0, systems, ""),
        zfs_mount=NOTHING,
        mount=NOTHING,
    )
    zpool.start(here, POOL, PERMIT)
    assert [line for line in script.asked if "mount" in line.split()[1]] == ["zfs mount tank/a"]
    assert not any(line.startswith("zpool import") for line in script.asked)


def test_manually_imported_pool_is_removed_from_the_cache_file() -> None:
    here, script = host(zpool_list=HERE, zpool_status=NOTHING, zpool_set=NOTHING, zfs_list=NOTHING)
    zpool.start(here, POOL, PERMIT)
    assert "zpool set cachefile=none tank" in script.asked
    script.asked.clear()
    assert zpool.recover_after_boot(here, POOL) and "zpool set cachefile=none tank" in script.asked
    script.answers["zpool set"] = (1, "", "cannot set property for 'tank': permission denied\n")
    assert zpool.recover_after_boot(here, POOL)
    assert not zpool.recover_after_boot(host(zpool_list=AWAY)[0], POOL)


def test_a_suspended_pool_is_neither_started_nor_exported() -> None:
    here, script = host(zpool_list=(0, "tank\tSUSPENDED\n", ""), zpool_status=NOTHING)
    for call in (lambda: zpool.start(here, POOL, PERMIT), lambda: zpool.stop(here, POOL)):
        with pytest.raises(PoolSuspended):
            call()
    assert zpool.probe(here, POOL).condition is Condition.FAILED
    assert {line.split()[1] for line in script.asked} == {"list", "status"}


def test_busy_pool_is_retried_and_then_reports_blocking_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zpool, "BUSY_RETRY_DELAYS_S", (0.0, 0.0))
    busy = (1, "", "cannot unmount '/tank': Device busy\n")
    here, script = host(zpool_list=HERE, zpool_status=NOTHING, zpool_export=[busy, NOTHING])
    zpool.stop(here, POOL)
    assert script.asked.count("zpool export tank") == 2
    here, script = host(
        zpool_list=HERE,
        zpool_status=NOTHING,
        zpool_export=busy,
        fuser=(0, " 4711 4712", "/tank: c(ann)o(root)\n"),
        ps=(0, " 4711 -sh\n", ""),
        ctstat=NOTHING,
        svcprop=NOTHING,
        mount=(0, "tank - /tank zfs - no rw\n", ""),
        zoneadm=NOTHING,
    )
    with pytest.raises(PoolBusy, match=r"in use \(process 4711 \(sh\) of ann sits in /tank, process 4712 of"):
        zpool.stop(here, POOL)


def test_pool_that_is_not_imported_is_stopped_and_offline() -> None:
    here, script = host(zpool_list=AWAY)
    zpool.stop(here, POOL)
    assert zpool.probe(here, POOL).condition is Condition.OFFLINE


def test_pool_preflight_finds_missing_prerequisites() -> None:
    none = (0, "", "no pools available to import\n")
    here, _ = host(zpool_list=AWAY, zpool_import=none, hostid=(0, "00000000\n", ""))
    assert len(zpool.preflight(here, POOL)) == 2
    here, _ = host(zpool_list=AWAY, zpool_import=(0, "  pool: tank\n state: ONLINE\n", ""), hostid=(0, "0abc\n", ""))
    assert zpool.preflight(here, POOL) == []
    here, _ = host(zpool_list=HERE, hostid=(0, "0abc\n", ""))
    assert "imported here although" in str(zpool.preflight(here, POOL)[0])


def test_pool_imported_on_its_owner_passes_preflight() -> None:
    """A standby lists the pool like this while multihost is on (openzfs/zfs, print_import_config)."""
    listed = (
        "   pool: tank\n     id: 12868391378107479450\n  state: UNAVAIL\n"
        " status: The pool is currently imported by another system.\n"
        " action: The pool must be exported from n1 (hostid=c137b00b)\n\tbefore it can be safely imported.\n"
        "   see: http://illumos.org/msg/ZFS-8000-EY\n config:\n\n\ttank      UNAVAIL  currently in use\n"
        "\t  c0t1d0  ONLINE\n"
    )
    here, _ = host(zpool_list=AWAY, zpool_import=(0, listed, ""), hostid=(0, "0abc\n", ""))
    assert zpool.preflight(here, POOL) == []
    here, _ = host(zpool_list=AWAY, zpool_import=(0, "  pool: tank\n state: UNAVAIL\n", ""), hostid=(0, "0abc\n", ""))
    assert "would be UNAVAIL" in str(zpool.preflight(here, POOL)[0])


@pytest.mark.parametrize("row, reason", [("", "not all"), ("\t  c0t2d0  UNAVAIL  cannot open\n", "c0t2d0")])
def test_standby_without_a_disk_does_not_blame_the_owner(row: str, reason: str) -> None:
    listed = (
        "  pool: tank\n state: UNAVAIL\n status: The pool was last accessed by another system.\n config:\n\n"
        f"\ttank      UNAVAIL  missing device\n\t  c0t1d0  ONLINE\n{row}"
    )
    here, _ = host(zpool_list=AWAY, zpool_import=(0, listed, ""), hostid=(0, "0abc\n", ""))
    [problem] = zpool.preflight(here, POOL)
    assert reason in problem.what and "another system" not in problem.what


@pytest.mark.parametrize(
    ("changes", "reader_status", "passes"),
    [
        ({}, 0, True),
        ({"tree": [9, [[1, [], 0], [2, [], 0]], 0]}, 0, True),
        ({}, -9, False),
        ({"is_multihost": 0}, 0, False),
        ({"pool_guid": 8}, 0, False),
        ({"pool_vdevs": [0, 1]}, 0, False),
        ({"tree": [9, [[1, [], 0], [2, [], 0], [3, [], 0]], 1]}, 0, False),
    ],
    ids=["multihost", "half a mirror", "hung disk", "no multihost", "other pool", "missing vdev", "third of a raidz"],
)
def test_only_complete_multihost_labels_replace_a_listing_that_times_out(changes, reader_status, passes) -> None:
    label = {"pool": "tank", "pool_guid": 7, "guid": 1, "txg": 5, "vdev": 0, "tree": [1, [], 0]}
    output = json.dumps({**label, "pool_vdevs": [0], "is_multihost": 1, **changes}) + "\n"
    here, script = host(zpool_list=AWAY, zpool_import=(-9, "", ""), hostid=(0, "0abc\n", ""))
    script.answers[Path(sys.executable).name] = (reader_status, output, "")
    with nullcontext() if passes else pytest.raises(CommandFailed):
        assert zpool.preflight(here, POOL, {"pool tank": "7"}) == []
    script.answers["zpool import"] = (1, "", "internal error\n")
    with pytest.raises(CommandFailed):
        zpool.preflight(here, POOL)


@pytest.mark.parametrize("order", "<>")
@pytest.mark.parametrize(("delays", "expected"), [((0, 10**9), True), ((10**9, 0), False)])
def test_the_newest_uberblock_says_whether_multihost_is_on(order, delays, expected) -> None:
    label = bytearray(label_reader.LABEL_SIZE)
    for txg, delay in enumerate(delays, 1):
        struct.pack_into(f"{order}5Q136x2Q", label, (128 + txg) * 1024, 0xBAB10C, 5000, txg, 0, 0, 0xA11CEA11, delay)
    assert label_reader.is_multihost(bytes(label)) == expected


# ---- addresses

IP = floating_ip.Params(Cidr("10.0.0.100/24"))
OWN = "net1/v4:static:ok:192.168.7.1/24\nnet0/v4:static:ok:10.0.0.1/24\n"
NAME = "net0/" + floating_ip.address_label(IP.address.address)


def address_row(state: str) -> str:
    return f"{NAME}:static:{state}:10.0.0.100/24\n"


def test_an_address_goes_to_the_interface_of_its_network_and_is_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(floating_ip, "POLL_INTERVALS_S", (0.0,))
    here, script = host(ipadm_show_addr=NOTHING)
    script.answers = {
        "ipadm show-addr": [(0, OWN, ""), (0, address_row("tentative"), ""), (0, address_row("ok"), "")],
        "ipadm create-addr": NOTHING,
    }
    floating_ip.start(here, IP, PERMIT)
    assert f"ipadm create-addr -t -T static -a 10.0.0.100/24 {NAME}" in script.asked
    assert script.asked[-1].startswith("ipadm show-addr")


def test_duplicate_address_is_deleted_and_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(floating_ip, "DUPLICATE_GRACE_S", 0.0)
    here, script = host()
    script.answers = {
        "ipadm show-addr": [(0, OWN, ""), (0, address_row("duplicate"), "")],
        "ipadm create-addr": NOTHING,
        "ipadm delete-addr": NOTHING,
        "arp": (0, "10.0.0.100 (10.0.0.100) at 2:8:20:a:b:c\n", ""),
    }
    with pytest.raises(floating_ip.AddressInUse, match="2:8:20:a:b:c"):
        floating_ip.start(here, IP, PERMIT)
    assert f"ipadm delete-addr {NAME}" in script.asked


def test_an_address_that_is_up_is_left_as_it_is() -> None:
    here, script = host()
    script.answers = {"ipadm show-addr": (0, OWN + address_row("ok"), "")}
    floating_ip.start(here, IP, PERMIT)
    assert floating_ip.probe(here, IP).condition is Condition.ONLINE
    assert all(line.startswith(("ipadm show-addr", "ipmpstat")) for line in script.asked)


def test_address_configured_outside_the_cluster_is_refused_and_not_deleted() -> None:
    here, script = host()
    script.answers = {"ipadm show-addr": (0, OWN + "net0/web:static:ok:10.0.0.100/24\n", "")}
    with pytest.raises(ConfigProblem, match="outside the cluster, as net0/web"):
        floating_ip.start(here, IP, PERMIT)
    floating_ip.stop(here, IP)
    assert not any("delete" in line for line in script.asked)


def test_without_an_interface_in_its_network_an_address_cannot_start() -> None:
    here, script = host()
    script.answers = {"ipadm show-addr": (0, "net1/v4:static:ok:192.168.7.1/24\nnet0/d:dhcp:tentative:?\n", "")}
    with pytest.raises(ConfigProblem, match="no interface"):
        floating_ip.start(here, IP, PERMIT)
    assert len(floating_ip.preflight(here, IP)) == 1


@pytest.mark.parametrize(("state", "problems"), [("ok", 0), ("down", 0), ("failed", 1), ("disabled", 1)])
def test_interface_that_is_down_passes_preflight_and_a_failed_one_does_not(state: str, problems: int) -> None:
    here, script = host()
    named = floating_ip.Params(Cidr("10.0.0.100/24"), floating_ip.InterfaceName("net1"))
    script.answers = {"ipadm show-addr": (0, OWN, ""), "ipadm show-if": (0, f"net0:ok\nnet1:{state}\n", "")}
    assert len(floating_ip.preflight(here, named)) == problems


def test_missing_interface_is_created_if_the_host_requires_it() -> None:
    here, script = host()
    made = floating_ip.Params(Cidr("10.0.0.100/24"), floating_ip.InterfaceName("net0"))
    script.answers = {
        "ipadm show-addr": [(0, "", ""), (0, address_row("ok"), "")],
        "ipadm create-ip": NOTHING,
        "ipadm create-addr": [(1, "", "ipadm: Interface does not exist\n"), NOTHING],
    }
    floating_ip.start(here, made, PERMIT)
    assert script.asked[2:5] == [
        f"ipadm create-addr -t -T static -a 10.0.0.100/24 {NAME}",
        "ipadm create-ip -t net0",
        f"ipadm create-addr -t -T static -a 10.0.0.100/24 {NAME}",
    ]


@pytest.mark.parametrize("cidr", ["10.0.0.100/24", "fd00::100/64", "ffff:ffff:ffff:ffff:ffff:ffff:ffff:fffe/64"])
def test_address_object_name_is_valid_for_ipadm(cidr: str) -> None:
    name = floating_ip.address_label(Cidr(cidr).address)
    assert name.isalnum() and name[0].isalpha() and len(name) <= 31


# ---- zones

ZONE = zone.Params(ZoneName("web1"), FileName("zones/web1.cfg"))


def zone_listing(state: str, path: object = "/shop/web1") -> "tuple[int, str, str]":
    return (0, f"0:global:running:/::ipkg:shared\n-:web1:{state}:{path}:u:sparse:shared\n", "")


NO_ZFS = (1, "", "cannot open '/shop/web1': not a ZFS filesystem\n")


def changes(script: Script) -> list[str]:
    return [line for line in script.asked if not line.startswith(("zoneadm list", "zfs list"))]


@pytest.fixture
def carried(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(host_config, "CARRIED", str(tmp_path / "files"))
    monkeypatch.setattr(host_config, "CONFIG_COPIES_DIR", str(tmp_path / "zones"))
    file = tmp_path / "files/zones/web1.cfg"
    file.parent.mkdir(parents=True)
    file.write_text("create -b\nset zonepath=/shop/web1\nset autoboot=false\n")
    return file


def test_zone_is_configured_attached_and_booted_and_reconfigured_only_on_change(carried: Path) -> None:
    here, script = host(zonecfg=NOTHING, zfs=NO_ZFS)
    script.answers.update({"zoneadm -z": NOTHING, "zoneadm list": [(0, "", ""), zone_listing("configured")]})
    zone.start(here, ZONE, PERMIT)
    assert changes(script) == [f"zonecfg -z web1 -f {carried}", "zoneadm -z web1 attach", "zoneadm -z web1 boot"]
    script.asked.clear()
    zone.start(here, ZONE, PERMIT)
    assert changes(script) == ["zoneadm -z web1 attach", "zoneadm -z web1 boot"]
    carried.write_text("create -b\nset zonepath=/shop/web1\nset autoboot=false\nset limitpriv=default\n")
    script.asked.clear()
    zone.start(here, ZONE, PERMIT)
    assert changes(script)[:2] == ["zonecfg -z web1 delete -F", f"zonecfg -z web1 -f {carried}"]


def test_carriage_returns_are_removed_from_the_zone_file(carried: Path) -> None:
    carried.write_bytes(b"create -b\r\nset zonepath=/shop/web1\r\n")
    here, script = host(zonecfg=NOTHING, zfs=NO_ZFS)
    script.answers.update({"zoneadm -z": NOTHING, "zoneadm list": [(0, "", ""), zone_listing("configured")]})
    zone.start(here, ZONE, PERMIT)
    read = Path(changes(script)[0].partition(" -f ")[2])
    assert read.read_bytes() == b"create -b\nset zonepath=/shop/web1\n"


def test_zone_left_by_a_crash_passes_preflight_and_is_attached_before_it_boots(carried: Path) -> None:
    here, script = host(zonecfg=(0, "autoboot: false\n", ""), zfs=NO_ZFS)
    script.answers.update({"zoneadm -z": NOTHING, "zoneadm list": zone_listing("unavailable")})
    assert zone.preflight(here, ZONE) == []
    script.asked.clear()
    zone.start(here, ZONE, PERMIT)
    assert changes(script) == ["zoneadm -z web1 attach", "zoneadm -z web1 boot"]
    script.asked.clear()
    zone.stop(here, ZONE)
    assert changes(script) == []


def test_partial_zone_configuration_is_deleted(carried: Path) -> None:
    here, script = host()
    script.answers = {
        "zoneadm list": [(0, "", ""), zone_listing("configured")],
        "zonecfg -z web1 -f": (1, "", "On line 3 of web1.cfg: Invalid property\n"),
        "zonecfg -z web1 delete": NOTHING,
    }
    with pytest.raises(CommandFailed, match="line 3"):
        zone.start(here, ZONE, PERMIT)
    assert script.asked[-1] == "zonecfg -z web1 delete -F"
    assert not Path(host_config.CONFIG_COPIES_DIR, "web1").exists()


@pytest.mark.parametrize(
    "text",
    [
        "create -b\nset autoboot = true\n",
        "set zonepath=/p; set autoboot=true",
        "create -b\r\nset\tautoboot=true\r\n",
        'set bootargs="-m verbose; x"; set autoboot="true"',
        "# the end of it;\nadd net; set physical=a; end; set autoboot=true",
    ],
)
def test_zone_with_autoboot_is_refused(carried: Path, text: str) -> None:
    carried.write_text(text)
    here, script = host(zoneadm_list=(0, "", ""), dladm=(0, "a\n", ""), ipadm=(0, "lo0:ok\n", ""))
    with pytest.raises(ConfigProblem, match="autoboot=true"):
        zone.start(here, ZONE, PERMIT)
    assert "autoboot=true" in str(zone.preflight(here, ZONE)[0])


def test_a_comment_in_a_zones_file_sets_nothing() -> None:
    assert zone_file.global_properties("# once: set brand=lx; set autoboot=true\nset brand=sparse\n") == {
        "brand": "sparse"
    }


def test_zone_without_files_reports_the_missing_path_and_suggests_needs_before_install(
    carried: Path, tmp_path: Path
) -> None:
    here, script = host()
    refused = (1, "", "zone 'web1': not a valid detached zone\n")
    script.answers = {
        "zoneadm list": [(0, "", ""), zone_listing("configured", tmp_path / "pool/web1")],
        "zonecfg": NOTHING,
        "zoneadm -z web1 attach": refused,
        "zfs": NO_ZFS,
    }
    with pytest.raises(ZoneNotInstalled) as raised:
        zone.start(here, ZONE, PERMIT)
    assert raised.value.what == f"zone web1 has no files at {tmp_path}/pool/web1: {tmp_path}/pool does not exist"
    assert raised.value.remedy.index("needs") < raised.value.remedy.index("zoneadm -z web1 install")


def test_a_zone_whose_packages_lag_behind_is_updated_while_it_is_attached(carried: Path, tmp_path: Path) -> None:
    (tmp_path / "z/root").mkdir(parents=True)
    here, script = host()
    script.answers = {
        "zoneadm list": [(0, "", ""), (0, f"-:web1:configured:{tmp_path}/z:u:ipkg:shared\n", "")],
        "zonecfg": NOTHING,
        "zoneadm -z": NOTHING,
        "zfs": NO_ZFS,
        "zoneadm -z web1 attach": [(1, "", "zone's packages are out of sync; use attach -u\n"), NOTHING],
    }
    zone.start(here, ZONE, PERMIT)
    assert changes(script)[-2:] == ["zoneadm -z web1 attach -u", "zoneadm -z web1 boot"]


def test_a_zone_is_halted_when_it_does_not_shut_down_and_then_detached(tmp_path: Path) -> None:
    (tmp_path / "root").mkdir()
    here, script = host()
    script.answers = {
        "zoneadm list": zone_listing("running", tmp_path),
        "zoneadm -z": NOTHING,
        "zoneadm -z web1 shutdown": (1, "", "zoneadm: zone 'web1': timed out\n"),
        "zfs list": NO_ZFS,
    }
    zone.stop(here, ZONE)
    assert changes(script)[1:] == [f"zoneadm -z web1 {word}" for word in ("shutdown", "halt", "detach")]


@pytest.mark.parametrize(("dataset", "last"), [("ROOT/zbe/etc", "mark -F configured"), ("data/a/b", "detach")])
def test_a_zone_with_datasets_below_its_root_is_not_detached(tmp_path: Path, dataset: str, last: str) -> None:
    (tmp_path / "root").mkdir()
    names = f"shop/web1\nshop/web1/ROOT\nshop/web1/ROOT/zbe\nshop/web1/{dataset}\n"
    here, script = host(zoneadm_list=zone_listing("running", tmp_path), zoneadm=NOTHING, zfs_list=(0, names, ""))
    zone.stop(here, ZONE)
    assert changes(script)[-1] == f"zoneadm -z web1 {last}"


@pytest.mark.parametrize(
    ("state", "condition"),
    [
        ("running", Condition.ONLINE),
        ("installed", Condition.OFFLINE),
        ("configured", Condition.OFFLINE),
        ("incomplete", Condition.FAILED),
        ("unavailable", Condition.OFFLINE),
        ("shutting_down", Condition.UNKNOWN),
    ],
)
def test_the_state_of_a_zone_is_that_of_zoneadm(state: str, condition: Condition) -> None:
    assert zone.probe(host(zoneadm_list=zone_listing(state), svcs=NOTHING)[0], ZONE).condition is condition


# ---- services

HTTP = "svc:/network/http:apache24"
SERVICE = service.Params(Fmri(HTTP))


def svcs(state: str, after: str = "-") -> "tuple[int, str, str]":
    return (0, f"{state} {after} {HTTP}\n", "")


def test_service_is_enabled_temporarily_and_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(service, "POLL_INTERVALS_S", (0.0,))
    here, script = host(
        svcs=[svcs("disabled"), svcs("offline*", "online"), svcs("online")],
        svcadm=NOTHING,
        svcprop=NOTHING,
        ctstat=NOTHING,
    )
    service.start(here, SERVICE, PERMIT)
    assert script.asked[1] == f"svcadm enable -t {HTTP}"
    script.answers["svcs"] = [svcs("online"), svcs("online*", "disabled"), svcs("disabled")]
    script.asked.clear()
    service.stop(here, SERVICE)
    assert f"svcadm disable -t {HTTP}" in script.asked


def test_a_service_in_maintenance_is_a_failure() -> None:
    here, _ = host(svcs=[svcs("disabled"), svcs("maintenance")], svcadm=NOTHING)
    with pytest.raises(service.ServiceFailed, match=f"svcs -x {HTTP}"):
        service.start(here, SERVICE, PERMIT)


def test_start_clears_the_failed_stop_of_a_transient_service() -> None:
    states = [svcs("maintenance"), svcs("disabled"), svcs("online")]
    here, script = host(svcs=states, svcprop=[(0, "transient\n", ""), (0, "false\n", "")], svcadm=NOTHING)
    service.start(here, SERVICE, PERMIT)
    assert [line.split()[1] for line in script.asked if "svcadm" in line] == ["disable", "enable"]


def test_starting_service_is_killed_as_often_as_smf_repeats_its_start() -> None:
    here, script = host(svcs=[*[svcs("offline*", "online")] * 3, svcs("maintenance")], svcadm=NOTHING, ctstat=NOTHING)
    service.kill_processes(here, SERVICE)
    assert f"svcadm disable -t {HTTP}" not in script.asked, "it would hide that no stop method has run"
    assert sum("ctstat" in line for line in script.asked) >= 3 and not script.answers["svcs"][1:]


def test_preflight_refuses_a_persistently_enabled_service() -> None:
    here, script = host(svcs=svcs("online"), svcprop=(0, "true\n", ""))
    assert "svcadm disable" in str(service.preflight(here, SERVICE)[0])
    script.answers["svcprop"] = (0, "false\n", "")
    assert service.preflight(here, SERVICE) == []


def test_busy_pool_is_reported_even_if_blocking_processes_cannot_be_listed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zpool, "BUSY_RETRY_DELAYS_S", ())
    here, _ = host(
        zpool_list=HERE,
        zpool_status=NOTHING,
        zpool_export=(1, "", "cannot export 'tank': pool is busy\n"),
        mount=(1, "", "mount: Cannot open mnttab\n"),
    )
    with pytest.raises(PoolBusy, match="cannot list the blocking processes"):
        zpool.stop(here, POOL)
