"""zoneadm: listing, the life cycle of a zone, boot arguments and errors (zoneadm(8))."""

import re

from conformance.rows import both, illumos, row, solaris
from conformance.target import Target
from conformance.zone import Zone

# ---- list


@both
@row("ZONEADM-LIST-01", "zoneadm(8), list")
def test_list_prints_only_the_names_of_running_zones_by_default(host: Target, zone: Zone) -> None:
    assert zone.name not in host.do("zoneadm list").split()
    assert zone.name in host.do("zoneadm list -i").split()
    assert host.do("zoneadm list").split()[0] == "global"
    assert "global" not in host.do("zoneadm list -cn").split()


@both
@row("ZONEADM-LIST-02", "zoneadm.c, zone_print")
def test_verbose_list_has_a_header_and_columns(host: Target, zone: Zone) -> None:
    lines = host.do("zoneadm list -cv").splitlines()
    assert lines[0].split() == ["ID", "NAME", "STATUS", "PATH", "BRAND", "IP"]
    assert next(line for line in lines if zone.name in line).split()[:4] == ["-", zone.name, "installed", zone.path]
    assert host.fails("zoneadm list -pv") == "zoneadm: list -p and -v are mutually exclusive.\n"


@illumos
@row("ZONEADM-LIST-03", "zoneadm.c, -p")
def test_parsable_list_has_seven_fields_on_illumos(host: Target, zone: Zone) -> None:
    fields = host.do("zoneadm list -cp").splitlines()[0].split(":")
    assert fields[:4] == ["0", "global", "running", "/"] and fields[4] == "" and fields[6] == "shared"
    assert len(zone.adm("list -p").rstrip("\n").split(":")) == 7


@solaris
@row("ZONEADM-LIST-04", "recorded output of 11.x")
def test_parsable_list_has_nine_fields_and_an_empty_one_on_solaris(host: Target, zone: Zone) -> None:
    assert host.do("zoneadm list -cp").splitlines()[0] == "0:global:running:/::solaris:shared:-:none:"
    assert len(zone.adm("list -p").rstrip("\n").split(":")) == 10


@both
@row("ZONEADM-LIST-05", "zoneadm(8), -p")
def test_colon_in_the_zonepath_is_escaped(host: Target, zone_name: str) -> None:
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/a:b'")
    assert f":{zone_name}:configured:{host.zones}/a\\:b:" in host.do("zoneadm list -cp")


@both
@row("ZONEADM-LIST-06", "zoneadm.c, uuid and zoneid")
def test_a_zone_has_no_id_unless_it_runs_and_no_uuid_before_it_is_installed(
    host: Target, zone: Zone, zone_name: str
) -> None:
    assert zone.field(0) == "-" and re.fullmatch(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", zone.field(4))
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/{zone_name}'")
    assert host.do(f"zoneadm -z {zone_name} list -p").split(":")[4] == ""
    zone.adm("boot")
    assert zone.field(0).isdigit()


@illumos
@row("ZONEADM-LIST-07", "zoneadm.c, zone_print: widths")
def test_the_columns_have_their_widths(host: Target, zone: Zone) -> None:
    lines = host.do("zoneadm list -cv").splitlines()
    assert lines[0].rstrip() == f"{'ID':>4} {'NAME':<16} {'STATUS':<10} {'PATH':<30} {'BRAND':<8} IP"
    mine = next(line for line in lines if f" {zone.name} " in line)
    assert mine.rstrip() == (
        f"{'-':>4} {zone.name:<16} {'installed':<10} {zone.path:<30} {zone.field(5):<8} {zone.field(6)}"
    )


@both
@row("ZONEADM-LIST-08", "zoneadm.c, ip-type")
def test_list_shows_an_exclusive_ip_zone_as_exclusive(host: Target, zone_name: str) -> None:
    for kind, shown in (("exclusive", "excl"), ("shared", "shared")):
        host.do(f"zonecfg -z {zone_name} 'create -F -b; set zonepath={host.zones}/{zone_name}; set ip-type={kind}'")
        assert host.do(f"zoneadm -z {zone_name} list -p").rstrip("\n").split(":")[6] == shown


@both
@row("ZONEADM-LIST-09", "zoneadm(8), -u")
def test_a_zone_is_found_by_its_uuid(host: Target, zone: Zone) -> None:
    assert host.do(f"zoneadm -u {zone.field(4)} list") == f"{zone.name}\n"


@both
@row("ZONEADM-LIST-10", "zoneadm.c, list of one zone")
def test_one_zone_is_listed_in_any_state_and_takes_no_i_or_c(host: Target, zone: Zone) -> None:
    assert zone.adm("list") == f"{zone.name}\n"
    zone.fails("list -c", 2)
    assert "list -p and -v are mutually exclusive." in zone.fails("list -pv")


@both
@row("ZONEADM-GHOST-01", "zoneadm.c, zone_get_state")
def test_unknown_zone_is_reported(host: Target) -> None:
    assert "No such zone configured" in host.fails("zoneadm -z conf-ghost boot")


@row("ZONEADM-USAGE-01", "zoneadm(8), exit status")
def test_usage_error_exits_with_2(host: Target, zone: Zone) -> None:
    host.fails("zoneadm", 2)
    zone.fails("frobnicate", 2)
    host.fails("zoneadm list -x", 2)


# ---- life cycle


@both
@row("ZONEADM-LIFE-01", "zoneadm(8), states")
def test_installed_ready_running_and_back(host: Target, zone: Zone) -> None:
    zone.adm("ready")
    assert zone.state() == "ready"
    zone.adm("boot")
    assert zone.state() == "running"
    zone.adm("halt")
    assert zone.state() == "installed"


@solaris
@row("ZONEADMD-STAYS-01", "Oracle Support document 2927057.1")
def test_a_zone_has_a_zoneadmd_until_it_is_only_configured(host: Target, zone: Zone) -> None:
    # The lab's daemon is a fork of zoneadm, and has that command's name.
    has_daemon = f"pgrep -f '[z]oneadmd -z {zone.name}$' || test -S /var/run/zones/{zone.name}.zoneadmd_door"
    zone.adm("boot")
    zone.adm("halt")
    assert zone.state() == "installed"
    host.do(has_daemon)
    zone.adm("detach")
    host.until(f"! {{ {has_daemon}; }}")
    zone.adm("attach")
    host.until(has_daemon)


@both
@row("ZONEADM-SAME-01", "zoneadmd.c, already halted, booted, ready")
def test_transition_to_the_current_state_is_reported_but_succeeds(host: Target, zone: Zone) -> None:
    def said(command: str) -> str:
        found = host.run(f"zoneadm -z {zone.name} {command}")
        assert found.status == 0
        return found.out + found.err

    assert "zone is already halted" in said("halt")
    zone.adm("ready")
    assert "zone is already ready" in said("ready")
    zone.adm("boot")
    assert "zone is already booted" in said("boot")


@both
@row("ZONEADM-ERROR-01", "zoneadm.c, sanity_check")
def test_a_configured_zone_must_be_installed_before_it_boots(host: Target, zone_name: str) -> None:
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/{zone_name}'")
    assert "must be installed before boot." in host.fails(f"zoneadm -z {zone_name} boot")
    assert "is already in state 'configured'." in host.fails(f"zoneadm -z {zone_name} uninstall -F")


@both
@row("ZONEADM-ERROR-02", "zoneadm.c, sanity_check")
def test_an_installed_zone_is_not_installed_or_attached_again(host: Target, zone: Zone) -> None:
    assert "is already installed." in zone.fails("install")
    assert "is already installed." in zone.fails("attach")


@both
@row("ZONEADM-ERROR-03", "zoneadm.c, sanity_check")
def test_running_zone_is_not_detached_uninstalled_moved_or_marked(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    for command in ("detach", "uninstall -F", f"move {zone.path}2", "mark incomplete"):
        verb = command.split()[0]
        assert f"{verb} operation is invalid for running zones." in zone.fails(command), command


@both
@row("ZONEADM-ERROR-04", "zoneadm.c, shutdown and reboot")
def test_zone_that_is_not_running_is_neither_shut_down_nor_rebooted(host: Target, zone: Zone) -> None:
    assert "not running" in zone.fails("shutdown")
    assert "not running" in zone.fails("reboot")


@both
@row("ZONEADM-ERROR-05", "zoneadm.c, uninstall without a terminal")
def test_uninstall_without_a_terminal_needs_f(host: Target, zone: Zone) -> None:
    zone.fails("uninstall")
    assert zone.state() == "installed"


@both
@row("ZONEADM-MARK-01", "zoneadm(8), mark incomplete")
def test_an_incomplete_zone_must_be_uninstalled(host: Target, zone: Zone) -> None:
    zone.adm("mark incomplete")
    assert zone.state() == "incomplete"
    assert "zone is incomplete; uninstall required." in zone.fails("install")
    zone.adm("uninstall -F")
    assert zone.state() == "configured"
    zone.adm("install")


@both
@row("ZONEADM-BOOT-01", "zoneadm(8), boot")
def test_services_come_up_after_boot_has_returned(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/multi-user-server`" = online ]')
    assert host.do(f"zlogin {zone.name} svcprop -p restarter/state milestone/multi-user-server:default") == "online\n"


@both
@row("ZONEADM-SHUTDOWN-01", "zoneadm(8), shutdown")
def test_shutdown_stops_the_services_and_r_boots_again(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    before = zone.field(0)
    zone.wait_for_smf()
    zone.adm("shutdown -r")
    assert zone.state() == "running" and zone.field(0) != before
    zone.wait_for_smf()
    zone.adm("shutdown")
    assert zone.state() == "installed"


@both
@row("ZONEADM-REBOOT-01", "zoneadm(8), reboot")
def test_zone_runs_again_after_a_reboot(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    zone.adm("reboot")
    assert zone.state() == "running"


@illumos
@row("ZONEADM-READY-01", "zoneadmd.c, Z_READY of a running zone")
def test_ready_takes_a_running_zone_back_to_ready(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    zone.adm("ready")
    assert zone.state() == "ready"


@both
@row("ZONEADM-READY-02", "zoneadm(8), boot of a ready zone")
def test_ready_zone_keeps_its_id_when_it_boots(host: Target, zone: Zone) -> None:
    zone.adm("ready")
    before = zone.field(0)
    assert before.isdigit()
    zone.adm("boot")
    assert (zone.state(), zone.field(0)) == ("running", before)


@illumos
@row("ZONEADM-READY-03", "zoneadmd.c, server")
def test_a_ready_zone_is_neither_shut_down_nor_rebooted(host: Target, zone: Zone) -> None:
    zone.adm("ready")
    assert f"zone '{zone.name}': shutdown operation is invalid for zones in state 'ready'" in zone.fails("shutdown")
    assert f"zone '{zone.name}': reboot operation is invalid for zones in state 'ready'" in zone.fails("reboot")


@both
@row("ZONEADM-GLOBAL-01", "zoneadm.c, sanity_check")
def test_operations_on_the_global_zone_are_refused(host: Target) -> None:
    for command in ("boot", "halt", "reboot", "detach"):
        assert f"{command} operation is invalid for the global zone." in host.fails(f"zoneadm -z global {command}")


@both
@row("ZONEADM-ERROR-06", "zoneadm.c, who is at fault")
def test_errors_name_the_zone(host: Target, zone: Zone) -> None:
    assert zone.fails("reboot") == f"zoneadm: zone '{zone.name}': not running\n"


@illumos
@row("ZONEADM-HALT-01", "zoneadmd.c, a zone that is not installed")
def test_configured_zone_cannot_be_halted(host: Target, zone_name: str) -> None:
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/{zone_name}'")
    assert "configured" in host.fails(f"zoneadm -z {zone_name} halt")


@both
@row("ZONEADM-HALT-02", "zoneadm(8), halt")
def test_halt_kills_everything_in_the_zone(host: Target, zone: Zone) -> None:
    zone.adm("boot")
    host.do(f"zlogin {zone.name} '/usr/bin/sleep 4711 >/dev/null 2>&1 &'")
    zone.adm("halt")
    host.fails("ps -ef -o args | grep '^[^ ]*sleep 4711'")


@both
@row("ZONEADM-VERIFY-01", "zoneadm(8), verify")
def test_verify_reports_problems_that_would_prevent_a_boot(host: Target, zone: Zone) -> None:
    assert zone.adm("verify") == ""
    host.do(f"chmod 755 {zone.path}")
    said = zone.fails("verify")
    host.do(f"chmod 700 {zone.path}")
    assert "must not be group readable" in said


@both
@row("ZONEADM-MARK-02", "zoneadm(8), mark")
def test_mark_accepts_only_some_states(host: Target, zone: Zone) -> None:
    zone.fails("mark", 2)
    zone.fails("mark running", 2)


@illumos
@row("ZONEADM-MARK-03", "zoneadm.c, mark_func: -F, for what a host that has crashed still shows as installed")
def test_a_zone_is_configured_or_installed_by_force(host: Target, zone: Zone) -> None:
    zone.fails("mark configured", 2)
    zone.adm("mark -F configured")
    assert zone.state() == "configured"
    zone.adm("mark -F installed")
    assert zone.state() == "installed"


@both
@row("ZONEADM-CLONE-01", "zoneadm(8), clone")
def test_a_zone_is_cloned_and_the_clone_boots(host: Target, zone: Zone, zone_name: str) -> None:
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/{zone_name}'")
    try:
        host.do(f"zoneadm -z {zone_name} clone {zone.name}")
        assert host.do(f"zoneadm -z {zone_name} list -p").split(":")[2] == "installed"
        host.do(f"zoneadm -z {zone_name} boot")
        assert host.do(f"zlogin {zone_name} zonename") == f"{zone_name}\n"
    finally:
        host.do(f"zoneadm -z {zone_name} halt; zoneadm -z {zone_name} uninstall -F")


@both
@row("ZONEADM-CLONE-02", "zoneadm.c, clone_func")
def test_clone_needs_an_existing_halted_source(host: Target, zone: Zone, zone_name: str) -> None:
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/{zone_name}'")
    assert "No such zone configured" in host.fails(f"zoneadm -z {zone_name} clone conf-ghost")
    zone.adm("boot")
    assert "clone operation is invalid for running zones." in host.fails(f"zoneadm -z {zone_name} clone {zone.name}")
    host.fails(f"zoneadm -z {zone_name} clone", 2)


@illumos
@row("ZONEADM-MOVE-02", "zoneadm.c, move_func and zone_mounts_cb")
def test_a_zone_with_a_mount_below_its_zonepath_is_not_moved(host: Target, zone: Zone) -> None:
    point = f"{zone.path}/conf-mount"
    host.do(f"mkdir {point} && mount -F tmpfs swap {point}")
    try:
        assert f"mounted on subdirectories of {zone.path}." in zone.fails(f"move {zone.path}-moved")
        assert zone.field(3) == zone.path
    finally:
        host.run(f"umount {point}; rmdir {point} {zone.path}-moved")


@both
@row("ZONEADM-MOVE-01", "zoneadm(8), move")
def test_a_zone_is_moved_and_back(host: Target, zone: Zone) -> None:
    zone.adm(f"move {zone.path}-moved")
    assert zone.field(3) == f"{zone.path}-moved"
    assert f"zonepath: {zone.path}-moved\n" in host.do(f"zonecfg -z {zone.name} info zonepath")
    zone.adm(f"move {zone.path}")
    zone.adm("boot")
    assert zone.state() == "running"


# ---- boot arguments


@both
@row("ZONEADM-BOOTARGS-01", "zoneadm(8), boot -- -s")
def test_s_boots_to_single_user(host: Target, zone: Zone) -> None:
    zone.adm("boot -- -s")
    host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/single-user`" = online ]')
    assert host.do(f"zlogin {zone.name} svcs -Ho state milestone/multi-user").strip() == "disabled"


@illumos
@row("ZONEADM-BOOTARGS-06", "startd.c, read_startd_config; graph.c, set_initial_milestone")
def test_boot_milestone_is_recorded_without_its_scheme(host: Target, zone: Zone) -> None:
    zone.adm("boot -- -s")
    query = f"svcprop -z {zone.name} -c -p options_ovr/milestone svc:/system/svc/restarter:default"
    host.until(f'[ "`{query}`" = milestone/single-user:default ]')


@both
@row("ZONEADM-BOOTARGS-02", "zoneadm(8), boot -- -m milestone=")
def test_m_selects_the_milestone_for_one_boot(host: Target, zone: Zone) -> None:
    zone.adm("boot -- -m verbose,milestone=none")
    host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/multi-user`" = disabled ]')
    zone.adm("reboot")
    host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/multi-user-server`" = online ]')


@both
@row("ZONEADM-BOOTARGS-03", "zonecfg(8), bootargs")
def test_configured_boot_arguments_apply_when_none_are_given(host: Target, zone: Zone) -> None:
    host.do(f"zonecfg -z {zone.name} 'set bootargs=\"-m milestone=single-user\"'")
    try:
        zone.adm("boot")
        host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/multi-user`" = disabled ]')
        zone.adm("halt")
        zone.adm("boot -- -v")
        host.until(f'[ "`zlogin {zone.name} svcs -Ho state milestone/multi-user-server`" = online ]')
    finally:
        host.do(f"zonecfg -z {zone.name} clear bootargs")


@illumos
@row("ZONEADM-BOOTARGS-04", "zoneadmd.c, filter_bootargs")
def test_unknown_boot_arguments_are_warned_of_and_the_zone_boots(host: Target, zone: Zone) -> None:
    said = host.run(f"zoneadm -z {zone.name} boot -- kernel/unix one two")
    assert said.status == 0 and "WARNING: Unused or invalid boot arguments `one two'." in said.out + said.err
    assert zone.state() == "running"


@illumos
@row("ZONEADM-BOOTARGS-05", "zoneadmd.c, -i")
def test_missing_init_fails_the_boot(host: Target, zone: Zone) -> None:
    assert "could not stat" in zone.fails("boot -- -i /sbin/conf-ghost")
    assert zone.state() == "installed"


@illumos
@row("ZONEADM-MOUNT-01", "zoneadm.c, mount and unmount")
def test_mounted_zone_refuses_other_operations(host: Target, zone: Zone) -> None:
    assert "must be mounted before unmount." in zone.fails("unmount")
    zone.adm("mount")
    try:
        assert zone.state() == "mounted"
        host.do(f"test -d {zone.path}/lu/a/etc")
        assert "boot operation is invalid for zones in state 'mounted'" in zone.fails("boot")
        assert "detach operation is invalid for mounted zones." in zone.fails("detach")
    finally:
        zone.adm("unmount")
    assert zone.state() == "installed"


@both
@row("ZONEADM-UNINSTALL-01", "zoneadm(8), uninstall -F")
def test_uninstall_removes_the_files(host: Target, zone_name: str) -> None:
    host.do(f"zonecfg -z {zone_name} 'create -b; set zonepath={host.zones}/{zone_name}'")
    host.do(f"zoneadm -z {zone_name} install; test -d {host.zones}/{zone_name}/root/etc")
    host.do(f"zoneadm -z {zone_name} uninstall -F")
    host.fails(f"test -d {host.zones}/{zone_name}/root")
    assert host.do(f"zoneadm -z {zone_name} list -p").split(":")[2] == "configured"
