"""Delegated datasets: what a zone sees and changes, and how the host prints what the zone has set."""

import shlex
from collections.abc import Iterator

import pytest

from conformance.rows import both, illumos, row
from conformance.storage.test_zfs import disk as disk
from conformance.target import Target
from conformance.test_libraries import LIBC, python
from conformance.zone import Zone

POOL = "confdelegated"
DATASET = f"{POOL}/given"
ODD = "/a\nb\tc"


@pytest.fixture
def configured(host: Target, zone: Zone, disk: str) -> Iterator[Zone]:
    host.do(f"zpool create -f -o cachefile=none {POOL} {disk}; zfs create {DATASET}; zfs create {POOL}/other")
    host.do(f"zonecfg -z {zone.name} 'add dataset; set name={DATASET}; end'")
    yield zone
    zone.rest()
    host.do(f"zonecfg -z {zone.name} remove dataset name={DATASET}; zpool destroy -f {POOL}")


@pytest.fixture
def running(configured: Zone) -> Zone:
    configured.adm("boot")
    return configured


def in_zone(zone: Zone, *arguments: str) -> str:
    return f"zlogin -S {zone.name} {shlex.quote(shlex.join(['/usr/sbin/zfs', *arguments]))}"


@both
@row("ZONES-DATASET-01", "zoneadmd/vplat.c, validate_datasets; zfs(8), zoned")
def test_a_boot_sets_zoned_and_a_halt_leaves_it(host: Target, running: Zone) -> None:
    running.adm("halt")
    assert host.do(f"zfs list -H -o zoned,mounted {DATASET}") == "on\tno\n"


@illumos
@row("ZONES-DATASET-02", "os/zone.c, zone_dataset_visible; zfs_ioctl.c, zfs_dozonecheck and zfs_secpolicy_setprop")
def test_a_zone_sees_its_datasets_and_their_parents_and_changes_only_its_own(host: Target, running: Zone) -> None:
    host.do(in_zone(running, "create", f"{DATASET}/child"))
    listed = host.do(in_zone(running, "list", "-H", "-r", "-o", "name", POOL))
    assert listed.split() == [POOL, DATASET, f"{DATASET}/child"]
    assert "does not exist" in host.fails(in_zone(running, "list", f"{POOL}/other"))
    for setting, name in (("my:note=1", POOL), ("zoned=off", DATASET), ("quota=1G", DATASET)):
        assert "permission denied" in host.fails(in_zone(running, "set", setting, name))
    host.do(in_zone(running, "set", "quota=1G", f"{DATASET}/child"))


@illumos
@row("ZONES-DATASET-03", "zfs_namecheck.c, mountpoint_namecheck; zfs_main.c, print_dataset and zfs_do_get")
def test_the_host_prints_the_values_of_a_zone_as_they_are_and_as_often_as_asked(host: Target, running: Zone) -> None:
    host.do(in_zone(running, "set", f"mountpoint={ODD}", DATASET))
    assert host.do(f"zfs list -H -o mountpoint,name,mountpoint {DATASET}") == f"{ODD}\t{DATASET}\t{ODD}\n"
    printed = host.do(f"zfs get -H -o value,name,property,source,value mountpoint,my:unset {DATASET}")
    assert printed == f"{ODD}\t{DATASET}\tmountpoint\tlocal\t{ODD}\n-\t{DATASET}\tmy:unset\t-\t-\n"
    host.fails(in_zone(running, "snapshot", f"{DATASET}@a\nb"))


@illumos
@row("ZONES-DATASET-04", "fs.d/mount.c, print_mnttab; mntvnops.c, mntfs_optprint; libc, getmntent.c")
def test_only_getextmntent_keeps_the_fields_of_a_mount_of_a_zone_apart(host: Target, running: Zone) -> None:
    running.wait_for_smf()
    host.do(in_zone(running, "set", f"mountpoint={ODD}", DATASET))
    place = f"{running.path}/root{ODD}"
    host.until(f"mount -p | grep '^{DATASET} '")
    assert f"{DATASET} - {place} zfs - no " in host.do("mount -p")
    program = f"""{LIBC}libc.fopen.restype = ctypes.c_void_p
table, entry = ctypes.c_void_p(libc.fopen(b'/etc/mnttab', b'r')), (ctypes.c_char_p * 6)()
while libc.getextmntent(table, entry, ctypes.c_size_t(48)) == 0:
    if entry[0] == b'{DATASET}':
        print(entry[1], b'zone={running.name}' in entry[3].split(b','))"""
    assert python(host, program) == f"{place.encode()!r} True"


@illumos
@row("ZONES-DATASET-05", "zoneadm/zfs.c, verify_datasets")
def test_a_delegated_dataset_must_not_inherit_a_mount_point_that_is_set(host: Target, configured: Zone) -> None:
    host.do(f"zfs set mountpoint=/{POOL}-moved {POOL}")
    assert "mountpoint cannot be inherited" in configured.fails("verify")
