"""Zone migration: zoneadm detach and attach (zoneadm(8), brands(7))."""

from conformance.rows import both, illumos, row
from conformance.target import Target
from conformance.zone import Zone


@both
@row("ZONEADM-DETACH-01", "zoneadm(8), detach and attach")
def test_a_detached_zone_is_configured_and_attached_again(host: Target, zone: Zone) -> None:
    zone.adm("detach")
    assert zone.state() == "configured"
    zone.adm("attach")
    assert zone.state() == "installed"


@illumos
@row("ZONEADM-DETACH-02", "zoneadm.c, SUNWdetached.xml")
def test_detach_writes_a_manifest_to_the_zonepath(host: Target, zone: Zone) -> None:
    zone.adm("detach")
    host.do(f"test -f {zone.path}/SUNWdetached.xml")
    zone.adm("attach")
    host.fails(f"test -f {zone.path}/SUNWdetached.xml")


@row("ZONEADM-DETACH-03", "zoneadm(8), detach -n, attach -n")
def test_a_dry_run_changes_nothing(host: Target, zone: Zone) -> None:
    text = zone.adm("detach -n")
    assert zone.state() == "installed" and "<?xml" in text
    host.put(f"/var/tmp/{zone.name}", text)
    zone.adm(f"attach -n /var/tmp/{zone.name}")
    host.do(f"rm /var/tmp/{zone.name}")


@both
@row("ZONEADM-ATTACH-01", "zoneadm(8), attach -F")
def test_forced_attach_skips_the_checks(host: Target, zone: Zone) -> None:
    zone.adm("detach")
    zone.adm("attach -F")
    assert zone.state() == "installed"
    if host.platform == "illumos":
        # The brand's script has not run, so a sparse zone is unusable until the fixture attaches it properly.
        zone.adm("mark -F configured")


@both
@row("ZONEADM-ATTACH-02", "brands(7), attach -u")
def test_attach_accepts_the_brands_update_option(host: Target, zone: Zone) -> None:
    zone.adm("detach")
    zone.adm("attach -u")
    assert zone.state() == "installed"


@both
@row("ZONEADM-DETACH-04", "zoneadm.c, detach_func; omniosorg/pkg5, ipkg/detach")
def test_a_zone_is_not_detached_while_something_is_mounted_below_it(host: Target, zone: Zone) -> None:
    place = f"{zone.path}/root/mnt"
    host.do(f"mount -F tmpfs swap {place}")
    try:
        said = zone.fails("detach")
    finally:
        host.do(f"umount {place}")
    if host.platform == "illumos":
        assert f"cannot unmount '{zone.path}/root': Device busy" in said
    else:
        assert "mounted on subdirectories of" in said and place in said
    assert zone.state() == "installed"


@both
@row("ZONEADM-DETACH-05", "zoneadm.c, detach of what is not installed")
def test_a_configured_zone_is_not_detached_again(host: Target, zone: Zone) -> None:
    zone.adm("detach")
    assert "must be installed before detach." in zone.fails("detach")


@illumos
@row("ZONEADM-ATTACH-03", "zoneadm.c, attach_func")
def test_force_and_dry_run_are_mutually_exclusive(host: Target, zone: Zone) -> None:
    zone.adm("detach")
    assert "-F and -n flags are mutually exclusive" in zone.fails("attach -F -n /dev/null")
    zone.adm("attach")


@illumos
@row("ZONEADM-ATTACH-04", "zoneadm.c, attach -U")
def test_capital_u_attaches_an_incomplete_zone(host: Target, zone: Zone) -> None:
    zone.adm("mark incomplete")
    assert "zone is incomplete; uninstall required." in zone.fails("attach")
    zone.adm("attach -U")
    assert zone.state() == "installed"


@illumos
@row("ZONEADM-DETACH-06", "omniosorg/pkg5, ipkg/detach: its options")
def test_illumos_has_no_forced_detach(host: Target, zone: Zone) -> None:
    assert host.run(f"zoneadm -z {zone.name} detach -F").status != 0 and zone.state() == "installed"


@both
@row("ZONEADM-ATTACH-05", "zoneadm(8), attach")
def test_a_zone_without_files_is_not_attached(host: Target, zone_name: str) -> None:
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/{zone_name}'")
    host.fails(f"zoneadm -z {zone_name} attach")
    assert host.do(f"zoneadm -z {zone_name} list -p").split(":")[2] == "configured"


@both
@row("ZONEADM-ATTACH-06", "libzonecfg, uuid")
def test_a_zone_that_was_detached_has_no_uuid_until_it_is_attached(host: Target, zone: Zone) -> None:
    zone.adm("detach")
    assert (zone.field(0), zone.field(4)) == ("-", "")
    zone.adm("attach")
    assert zone.field(4) != ""
