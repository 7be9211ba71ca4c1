"""Zones and the rest of the host: zlogin, SMF, and the view from inside a zone (zlogin(1), svcs(1))."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from conformance.rows import both, illumos, row, solaris
from conformance.target import Target, duration, method
from conformance.zone import Zone

# ---- zlogin and names


@both
@row("ZLOGIN-01", "zlogin(1), exit status")
def test_zlogin_exits_with_the_status_of_the_command(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    assert host.do(f"zlogin {zone.name} zonename") == f"{zone.name}\n"
    host.fails(f"zlogin {zone.name} 'exit 7'", 7)
    assert host.do(f"zlogin -S {zone.name} 'echo $LOGNAME$HOME; exit 0'").endswith("/\n")


@row("ZLOGIN-02", "zlogin(1)")
def test_zlogin_refuses_a_zone_that_is_not_running(host: Target, zone: Zone) -> None:
    assert "login allowed only to running zones" in host.fails(f"zlogin {zone.name} true")


@both
@row("ZONENAME-01", "zonename(1)")
def test_the_global_zone_knows_its_name(host: Target) -> None:
    assert host.do("/sbin/zonename") == "global\n"


@row("ZONES-HOSTID-01", "zonecfg(8), hostid")
def test_a_zone_may_have_a_host_id_of_its_own(host: Target, zone: Zone) -> None:
    host.do(f"zonecfg -z {zone.name} set hostid=1845715f")
    zone.adm("boot")
    assert host.do(f"zlogin {zone.name} hostid") == "1845715f\n"
    zone.adm("halt")
    host.do(f"zonecfg -z {zone.name} clear hostid")
    zone.adm("boot")
    assert host.do(f"zlogin {zone.name} hostid") == host.do("hostid")


# ---- SMF and zones


@illumos
@row("ZONES-SMF-01", "svcadm(8), -z")
def test_services_of_a_zone_are_managed_from_the_global_zone(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/multi-user-server`" = online ]')
    host.do(f"svcadm -z {zone.name} disable -t milestone/multi-user-server")
    host.until(f'[ "`svcs -z {zone.name} -Ho state milestone/multi-user-server`" = disabled ]')
    assert host.do(f"svcprop -z {zone.name} -p restarter/state milestone/multi-user-server:default") == "disabled\n"


@solaris
@row("ZONES-SMF-09", "Solaris 11.4 svcs(1), svcprop(1), svcadm(8) and svccfg(8): no option names a zone")
def test_the_commands_of_smf_have_no_zone_options_on_solaris(host: Target) -> None:
    for command in (
        "svcs -Z",
        "svcs -z global",
        "svcs -z conf-ghost",
        "svcprop -z global",
        "svcadm -z global refresh",
        "svccfg -z global list",
    ):
        host.fails(f"{command} milestone/network", 2)


@illumos
@row("ZONES-SMF-10", "cmd/svc/profile/generic_open.xml and generic_limited_net.xml")
def test_the_zones_service_is_enabled_on_a_new_host(host: Target) -> None:
    assert host.do("svcprop -p general/enabled svc:/system/zones:default") == "true\n"


@illumos
@row("ZONES-SMF-02", "svcs(1), -Z")
def test_z_capital_lists_running_zones_beside_the_global_one(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    host.until(f"zlogin {zone.name} svcs -H milestone/multi-user")
    out = host.do("svcs -HZo zone,fmri milestone/multi-user")
    assert sorted((line.split() for line in out.splitlines()), reverse=True) == [
        ["global", "svc:/milestone/multi-user:default"],
        [zone.name, "svc:/milestone/multi-user:default"],
    ]


@illumos
@row("ZONES-SMF-03", "illumos svc:/system/zones")
def test_illumos_has_one_service_for_all_zones(host: Target, zone: Zone) -> None:
    host.do("svcs -H svc:/system/zones:default")
    host.fails(f"svcs -H svc:/system/zones/zone:{zone.name}")


@solaris
@row("ZONES-SMF-04", "Solaris 11.4, Zone SMF Instance Service States")
def test_solaris_has_an_instance_for_each_zone_that_boots_it(host: Target, zone: Zone) -> None:
    instance = f"svc:/system/zones/zone:{zone.name}"
    host.until(f'[ "`svcs -Ho state {instance}`" = disabled ]')
    host.do(f"svcadm enable {instance}")
    host.until(f'[ "`svcs -Ho state {instance}`" = online ]')
    assert zone.state() == "running"
    host.do(f"svcadm disable {instance}")
    host.until(f'[ "`svcs -Ho state {instance}`" = disabled ]')
    assert zone.state() == "installed"


@solaris
@row("ZONES-SMF-05", "Solaris 11.4, Administering the Zones Delegated Restarter")
def test_the_restarter_of_zones_is_named(host: Target, zone: Zone) -> None:
    instance = f"svc:/system/zones/zone:{zone.name}"
    assert instance in host.do("svcs -HR svc:/system/zones:default -o fmri").split()
    assert "svc:/system/zones:default" in host.do(f"svcs -l {instance} | grep restarter")


@solaris
@row("ZONES-SMF-06", "Solaris 11.4, How the Zones Delegated Restarter Works")
def test_detach_deletes_the_instance_and_attach_creates_it(host: Target, zone: Zone) -> None:
    instance = f"svc:/system/zones/zone:{zone.name}"
    zone.adm("detach")
    host.fails(f"svcs -H {instance}")
    zone.adm("attach")
    host.until(f'[ "`svcs -Ho state {instance}`" = disabled ]')


@solaris
@row("ZONES-SMF-07", "Solaris 11.4, Zone SMF Instance Service States: maintenance")
def test_a_disable_does_not_leave_maintenance_and_a_clear_does(host: Target, zone: Zone) -> None:
    instance = f"svc:/system/zones/zone:{zone.name}"
    host.do(f"svcadm mark maintenance {instance}")
    host.until(f'[ "`svcs -Ho state {instance}`" = maintenance ]')
    host.do(f"svcadm enable {instance}; svcadm disable {instance}; svcadm refresh {instance}")
    assert host.do(f"svcs -Ho state {instance}").strip() == "maintenance"
    host.do(f"svcadm clear {instance}")
    host.until(f'[ "`svcs -Ho state {instance}`" = disabled ]')


@solaris
@row("ZONES-SMF-08", "Solaris 11.4, About the Zone SMF Instance Service State")
def test_instance_follows_the_zones_goals(host: Target, zone: Zone) -> None:
    instance = f"svc:/system/zones/zone:{zone.name}"
    host.do(f"svcadm enable {instance}")
    host.until(f'[ "`svcs -Ho state {instance}`" = online ]')
    assert host.do(f"zlogin {zone.name} svcs -Ho state milestone/goals").strip() == "online"
    host.do(f"zlogin {zone.name} svcadm mark maintenance milestone/goals")
    host.until(f'[ "`svcs -Ho state {instance}`" = maintenance ]')
    host.do(f"zlogin {zone.name} svcadm clear milestone/goals")
    host.until(f'[ "`svcs -Ho state {instance}`" = online ]')
    host.do(f"svcadm disable {instance}")
    host.until(f'[ "`svcs -Ho state {instance}`" = disabled ]')


@solaris
@row("ZONES-UNAVAILABLE-01", "Solaris 11.4 zoneadm(8), mark unavailable; About the unavailable State")
def test_an_unavailable_zone_neither_boots_nor_moves_until_it_is_attached(host: Target, zone: Zone) -> None:
    zone.adm("mark unavailable")
    assert zone.state() == "unavailable" and zone.field(4) != ""
    for command in ("boot", "ready", "verify", f"move {zone.path}2"):
        zone.fails(command)
    assert zone.name not in host.do("zoneadm list").split()
    zone.adm("attach")
    assert zone.state() == "installed"


@illumos
@row("ZONES-UNAVAILABLE-02", "zoneadm.c, mark")
def test_illumos_has_no_unavailable_state(host: Target, zone: Zone) -> None:
    zone.fails("mark unavailable", 2)


# ---- in the zone


@both
@row("ZLOGIN-03", "zlogin(1), standard streams")
def test_zlogin_passes_its_standard_streams_to_the_command(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    said = host.run(f"zlogin {zone.name} 'cat; echo wrong >&2'", "through\n")
    assert (said.out, said.err) == ("through\n", "wrong\n")


@both
@row("ZLOGIN-04", "zlogin.c, zones that are not there")
def test_zlogin_rejects_unknown_zones(host: Target) -> None:
    assert "zone 'conf-ghost' unknown" in host.fails("zlogin conf-ghost true")
    host.fails("zlogin global true")
    host.fails("zlogin", 2)


@both
@row("ZONES-INSIDE-01", "zoneadm.c, in a non-global zone")
def test_zone_sees_only_itself_and_cannot_manage_zones(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    assert host.do(f"zlogin {zone.name} '/usr/sbin/zoneadm list'") == f"{zone.name}\n"
    fields = host.do(f"zlogin {zone.name} '/usr/sbin/zoneadm list -p'").split(":")
    assert fields[1:4] == [zone.name, "running", "/"]
    host.fails(f"zlogin {zone.name} '/usr/sbin/zoneadm -z {zone.name} boot'")


@both
@row("ZONES-INSIDE-02", "reboot(8), halt(8) in a zone")
def test_zone_can_halt_itself(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/multi-user-server`" = online ]')
    host.run(f"zlogin {zone.name} /usr/sbin/halt")
    host.until(f"zoneadm -z {zone.name} list -p | grep :installed:")


@illumos
@row("ZONES-AUTOBOOT-01", "illumos svc:/system/zones, method svc-zones")
def test_zones_service_boots_autoboot_zones_and_shuts_all_zones_down(
    lone: Target, host: Target, zones_dataset: None
) -> None:
    name = "conf-auto"
    lone.do(
        f"mkdir -p {lone.zones}; chmod 700 {lone.zones}; "
        f"zonecfg -z {name} 'create -b; set zonepath={lone.zones}/{name}; set autoboot=true'"
    )
    try:
        lone.do(f"zoneadm -z {name} install; svcadm disable -s svc:/system/zones; svcadm enable svc:/system/zones")
        lone.until(f"zoneadm -z {name} list -p | grep :running:")
        Zone(lone, name).wait_for_smf()
        lone.do("svcadm disable svc:/system/zones")
        lone.until('[ "`svcs -Ho state svc:/system/zones`" = disabled ]')
        assert lone.do(f"zoneadm -z {name} list -p").split(":")[2] == "installed"
    finally:
        lone.run(f"zoneadm -z {name} halt")
        lone.do(f"zoneadm -z {name} uninstall -F; zonecfg -z {name} delete -F; svcadm enable -s svc:/system/zones")


@illumos
@row("ZLOGIN-CONTRACT-01", "zlogin.c, init_template; process.c, contract_process_create")
def test_zlogin_starts_a_contract_of_the_global_zone_with_the_callers_service(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    start = f"/usr/sbin/zlogin -S {zone.name} '/usr/bin/tail -f /etc/passwd >/dev/null 2>&1 &'"
    fmri = host.load("enters", method("start", start) + method("stop", ":true") + duration("transient"))
    host.until(f"pgrep -z {zone.name} -x tail")
    pid = host.do(f"pgrep -z {zone.name} -x tail").strip()
    contracts = re.split(r"\n(?=\d)", host.do("ctstat -v -t process"))
    own = next(text for text in contracts if re.search(rf"member processes:.*\b{pid}\b", text))
    number, zone_id = own.split()[:2]
    assert zone_id == "0" and fmri in own
    assert host.do(f"zlogin -S {zone.name} pgrep -c {number}").split()


@illumos
@row("PGREP-ZONES-01", "pgrep.c, parse_zones; psexp.c, psexp_compile; libzonecfg.c, zone_get_id")
def test_pgrep_takes_a_list_of_zones_that_need_not_run(host: Target, zone: Zone) -> None:
    assert host.do(f"pgrep -z {zone.name}; echo $?").split() == ["1"]
    assert host.do("pgrep -z global,nosuchzone 2>/dev/null; echo $?").split() == ["2"]
    zone.adm("boot")
    host.do(f"zlogin -S {zone.name} '/usr/bin/tail -f /etc/passwd </dev/null >/dev/null 2>&1 &'")
    host.until(f"pgrep -z {zone.name} -x tail")
    pid = host.do(f"pgrep -z {zone.name} -x tail").strip()
    assert {"1", pid} <= set(host.do(f"pgrep -z global,{zone.name}").split())
    assert pid in host.do("pgrep -f 'tail -f /etc/(group|passwd)$'").split()


@illumos
@row("ZONES-MOUNTS-01", "vplat.c, mount_one")
def test_only_mounts_that_are_made_inside_a_zone_have_its_name(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    lines = {line.split()[2]: line for line in host.do("mount -p").splitlines()}
    assert "zone=" not in lines[f"{zone.path}/root/dev"]
    assert f"zone={zone.name}" in lines[f"{zone.path}/root/proc"]


@contextmanager
def sitting_in(host: Target, directory: str) -> Iterator[str]:
    """Run a process of the global zone in this directory, and yield its pid."""
    pid = host.do(f"cd {directory} || exit; sleep 600 </dev/null >/dev/null 2>&1 & echo $!").strip()
    try:
        yield pid
    finally:
        host.do(f"kill {pid}")
        host.until(f"! kill -0 {pid}")


@illumos
@row("ZONES-MOUNTS-02", "vplat.c, unmount_filesystems; lo_unmount, tmp_unmount, sdev_unmount; utssys.c, dofusers")
@pytest.mark.parametrize("directory", ["mnt", "tmp", "dev"])
def test_a_halt_leaves_the_zone_down_while_the_host_uses_a_mount_of_it(
    host: Target, zone: Zone, directory: str
) -> None:
    place = f"{zone.path}/root/{directory}"
    host.do(f"zonecfg -z {zone.name} 'add fs; set dir=/mnt; set special=/var/tmp; set type=lofs; end'")
    try:
        zone.adm("boot")
        zone.wait_for_smf()
        host.until(f"mount -p | grep ' {place} '")
        with sitting_in(host, place) as pid:
            assert pid in host.do(f"fuser -c {place} 2>/dev/null").split()
            assert pid in host.do(f"cd {place} && fuser -c . 2>/dev/null").split()
            assert pid not in host.do(f"fuser -c {zone.path}/root {zone.path}/root/proc 2>/dev/null; true").split()
            said = zone.fails("halt")
            assert f"unable to unmount '{place}'" in said and "unable to destroy zone" in said
            assert zone.state() == "down"
            assert re.findall(f" ({zone.path}/root/[a-z]+) ", host.do("mount -p")) == [place]
            assert "unable to unmount" in zone.fails("halt")
        assert zone.state() == "down"
        zone.adm("halt")
        assert zone.state() == "installed"
    finally:
        zone.rest()
        host.do(f"zonecfg -z {zone.name} 'remove fs dir=/mnt'")


@illumos
@row("ZONES-MOUNTS-04", "lofs_subr.c, makelonode; utssys.c, uts_fusers; prvnops.c, pr_lookup_pathdir")
def test_only_its_path_shows_the_user_of_a_further_file_system_in_a_loopback_mount(host: Target, zone: Zone) -> None:
    special = f"/var/tmp/{zone.name}-special"
    place = f"{zone.path}/root/mnt"
    host.do(f"mkdir -p {special}/child && mount -F tmpfs swap {special}/child")
    host.do(f"zonecfg -z {zone.name} 'add fs; set dir=/mnt; set special={special}; set type=lofs; end'")
    try:
        zone.adm("boot")
        zone.wait_for_smf()
        host.until(f"mount -p | grep ' {place} '")
        host.do(f"mkdir -p {place}/child")
        with sitting_in(host, f"{place}/child") as pid:
            assert pid not in host.do(f"fuser -c {place} {place}/child {special}/child 2>/dev/null; true").split()
            assert f"{place}/child" in host.do(f"ls -l /proc/{pid}/path/cwd 2>/dev/null || ls -l /proc/{pid}/cwd")
            assert f"unable to unmount '{place}'" in zone.fails("halt")
        zone.adm("halt")
    finally:
        zone.rest()
        host.do(f"zonecfg -z {zone.name} 'remove fs dir=/mnt'")
        host.do(f"umount {special}/child && rmdir {special}/child {special}")


@illumos
@row("ZONES-MOUNTS-03", "tmp_vfsops.c, tmp_unmount")
def test_a_tmpfs_is_not_unmounted_by_force(host: Target, zone: Zone) -> None:
    place = f"{zone.path}/root/mnt"
    host.do(f"mount -F tmpfs swap {place}")
    try:
        with sitting_in(host, place):
            assert f"cannot unmount {place}" in host.fails(f"umount -f {place}")
    finally:
        host.do(f"umount {place}")
