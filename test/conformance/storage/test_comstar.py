"""COMSTAR: logical units on volumes, views and iSCSI targets (stmfadm(8), itadm(8))."""

from collections.abc import Iterator

import pytest

from conformance import features
from conformance.rows import row
from conformance.target import LabTarget, Target

POOL = "confunits"
VOLUME = f"{POOL}/volume"
DEVICE = f"/dev/zvol/rdsk/{VOLUME}"
IQN = "iqn.2026-01.com.example:conf"
SECRET = "/var/tmp/conf-secret"
IMPORT = f"zpool import -f -o cachefile=none {POOL}"


def set_services(host: Target, verb: str, *services: str) -> None:
    """Enable or disable services until the next boot.

    Poll for the state, because `svcadm -s` takes seconds to notice it.
    """
    state = "online" if verb == "enable" else "disabled"
    for service in services or ("stmf", "iscsi/target"):
        host.do(f"svcadm {verb} -t {service}")
        host.until(f'[ "$(svcs -Ho state {service})" = {state} ]')


@pytest.fixture
def unit(host: Target) -> Iterator[str]:
    """Yield the GUID of a logical unit on a new volume."""
    features.require(host, features.COMSTAR, features.ISCSI_TARGET)
    if host.spare_disk is None:
        pytest.skip("no disk here may be overwritten (set CONF_DISK to one)")
    if not isinstance(host, LabTarget) and host.run("stmfadm list-lu; stmfadm list-target").out:
        pytest.skip("the case disables COMSTAR, which this host uses")
    host.do(f"zpool create -f -o cachefile=none {POOL} {host.spare_disk} && zfs create -V 8m {VOLUME}")
    set_services(host, "enable")
    guid = host.do(f"stmfadm create-lu {DEVICE}").split()[-1]
    yield guid
    set_services(host, "enable")
    host.run(
        f"itadm delete-target -f {IQN}; stmfadm delete-lu {guid}; stmfadm delete-tg conf; "
        f"stmfadm delete-tg conf2; itadm delete-initiator {IQN}; rm -f {SECRET}; {IMPORT}; zpool destroy -f {POOL}"
    )
    set_services(host, "disable")


@row("STMF-LU-01", "stmf_sbd/sbd.c, sbd_import_lu, sbd_open_zfs_meta")
def test_guid_moves_with_the_volume_but_views_do_not(host: Target, unit: str) -> None:
    other = host.second()
    if other is None:
        pytest.skip("there is no second host with the same disks")
    host.do(f"stmfadm add-view {unit} && stmfadm delete-lu -k {unit} && zpool export {POOL}")
    assert host.fails(f"stmfadm import-lu {DEVICE}") == "stmfadm: meta file error\n"
    try:
        assert other.do(f"{IMPORT} && stmfadm import-lu {DEVICE}") == f"Logical unit imported: {unit}\n"
        assert other.fails(f"stmfadm import-lu {DEVICE}") == f"stmfadm: filename {DEVICE}: in use\n"
        assert other.fails(f"stmfadm list-view -l {unit}") == f"stmfadm: {unit.lower()}: no views found\n"
    finally:
        other.run(f"stmfadm delete-lu {unit}; zpool export {POOL}")


@row("STMF-LU-02", "stmfsvc.c, svcStop; stmf_sbd/sbd.c, sbd_delete_lu")
def test_unit_keeps_its_pool_busy_even_while_stmf_is_disabled(host: Target, unit: str) -> None:
    set_services(host, "disable", "stmf")
    assert "    Operational Status: Offline\n" in host.do("stmfadm list-lu -v")
    assert host.fails(f"zfs destroy {VOLUME}") == f"cannot destroy '{VOLUME}': dataset is busy\n"
    assert host.fails(f"zpool export -f {POOL}") == f"cannot export '{POOL}': pool is busy\n"
    host.do(f"stmfadm delete-lu {unit} && zpool export {POOL}")
    assert host.fails(f"stmfadm delete-lu {unit}") == f"stmfadm: {unit.lower()}: not found\n"


@row("STMF-BOOT-01", "libstmf/common/stmf.c, addGuidToDiskStore; stmf_sbd/sbd.c, sbd_lp_cb")
def test_targets_and_views_survive_a_reboot_and_units_are_registered_again(host: Target, unit: str) -> None:
    features.require(host, features.POWER_CONTROL)
    assert isinstance(host, LabTarget)
    host.do(f"itadm create-target -n {IQN} && stmfadm add-view -n 3 {unit}")
    host.lab.kill(host.node)
    host.lab.boot(host.node)
    host.lab.wait_booted(host.node, 60)
    assert "    Operational Status: unregistered\n" in host.do(f"stmfadm list-lu -v {unit}")
    host.do(IMPORT)
    set_services(host, "enable")
    assert "    Operational Status: Online\n" in host.do(f"stmfadm list-lu -v {unit}")
    assert host.do(f"stmfadm list-view -l {unit}").endswith("    LUN          : 3\n")
    assert host.do("itadm list-target").split()[-3:] == [IQN, "online", "0"]


@row("STMF-VIEW-01", "stmf/lun_map.c, stmf_add_view_entry")
def test_overlapping_views_cannot_share_a_unit_or_a_lun(host: Target, unit: str) -> None:
    assert host.fails(f"stmfadm add-view -t conf {unit}") == "stmfadm: invalid target group\n"
    host.do(f"stmfadm create-tg conf && stmfadm add-view -n 0 -t conf {unit}")
    assert host.fails(f"stmfadm add-view -n 1 {unit}") == "stmfadm: view entry exists\n"
    assert host.fails(f"stmfadm add-view -n 0 -t conf {'6' * 32}") == "stmfadm: LUN already in use\n"


@row("STMF-VIEW-02", "libstmf/common/store.c, iPsAddViewEntry, psRemoveViewEntry; svcprop.c, process_ent")
def test_each_view_is_a_property_group_of_the_service(host: Target, unit: str) -> None:
    host.do(f"stmfadm create-tg conf && stmfadm add-view -n 266 -t conf {unit}")
    group = f"view_entry-0-{unit}"
    listing = host.run(f"svcprop -p view_entry-1-{unit} -p {group} -p view_entry-2-{unit} svc:/system/stmf").out
    assert sorted(listing.splitlines()) == [
        f"{group}/all_hosts boolean true",
        f"{group}/all_targets boolean false",
        f'{group}/host_group ustring ""',
        f"{group}/lu_nbr opaque 010a000000000000",
        f"{group}/target_group ustring conf",
    ]
    host.do(f"stmfadm delete-lu {unit}")
    assert "Couldn't find property group" in host.fails(f"svcprop -p {group} svc:/system/stmf")


@row("STMF-VIEW-03", "stmfadm.c, listViewFunc, removeViewFunc")
def test_missing_view_entry_is_an_error(host: Target, unit: str) -> None:
    host.do(f"stmfadm add-view {unit}")
    assert host.fails(f"stmfadm list-view -l {unit} 5") == f"stmfadm: {unit.lower()}, 5: not found\n"
    assert host.fails(f"stmfadm remove-view -l {unit} 5") == f"stmfadm: {unit.lower()}: 5: not found\n"


@row("STMF-GROUP-01", "stmf/lun_map.c, stmf_add_group_member")
def test_target_joins_only_one_group_and_only_while_offline(host: Target, unit: str) -> None:
    host.do(f"itadm create-target -n {IQN} && stmfadm create-tg conf && stmfadm create-tg conf2")
    assert host.fails(f"stmfadm add-tg-member -g conf {IQN}") == "stmfadm: STMF target must be offline\n"
    host.do(f"stmfadm offline-target {IQN} && stmfadm add-tg-member -g conf {IQN}")
    assert host.fails(f"stmfadm add-tg-member -g conf2 {IQN}") == f"stmfadm: {IQN}: already exists\n"


@row("ITADM-NAME-01", "libiscsit.c, validate_iscsi_name; cmd/itadm/itadm.c, create_target")
def test_target_name_requires_a_valid_year_and_month(host: Target, unit: str) -> None:
    for name in ("iqn.conf.example", "iqn.2026-13.com.example:conf"):
        assert host.fails(f"itadm create-target -n {name}", 14).startswith(f"Invalid iSCSI name {name}\n")
    assert "iqn." not in host.do("itadm list-target")


@row("ITADM-TARGET-01", "cmd/itadm/itadm.c, main, create_target, delete_target")
def test_itadm_requires_its_service_and_exits_with_the_errno(host: Target, unit: str) -> None:
    assert host.do(f"itadm create-target -n {IQN}") == f"Target {IQN} successfully created\n"
    assert host.fails(f"itadm create-target -n {IQN}", 17) == (
        f"iSCSI target {IQN} already configured\nitadm create-target failed with error 17\n"
    )
    assert "online or busy" in host.fails(f"itadm delete-target {IQN}", 16)
    set_services(host, "disable", "iscsi/target")
    assert "service must be online" in host.fails(f"itadm delete-target -f {IQN}")


@row("STMF-LU-03", "stmfadm.c, createLuFunc, addViewFunc, deleteLuFunc; sbdadm.c, list_lus")
def test_commands_of_proxmox_and_the_deletion_of_several_units(host: Target, unit: str) -> None:
    guid = "600144f" + "1" * 25
    host.do(f"zfs create -s -V 8m {VOLUME}2 && stmfadm create-tg conf && stmfadm add-view -t conf {unit}")
    try:
        created = host.do(f"stmfadm create-lu -p wcd=false -p guid={guid} {DEVICE}2")
        assert created == f"Logical unit created: {guid.upper()}\n"
        host.do(f"stmfadm add-view --target-group conf {guid}")
        assert host.do(f"stmfadm list-view -l {guid}").split()[-1] == "1"
        assert "    View Entry Count  : 1\n" in host.do(f"stmfadm list-lu -v {guid.upper()}")
        assert f"\n{guid}  {8 << 20:<19}  {DEVICE}2\n" in host.do("sbdadm list-lu")
        assert host.fails(f"stmfadm delete-lu {'6' * 32} {unit} {guid}") == f"stmfadm: {'6' * 32}: not found\n"
        assert host.do("stmfadm list-lu") == ""
    finally:
        host.run(f"stmfadm delete-lu {guid}")


@row("STMF-LU-04", "stmf_sbd/sbd.c, sbd_modify_lu, sbd_import_lu")
def test_unit_grows_only_with_modify_lu_and_keeps_that_size(host: Target, unit: str) -> None:
    import_again = f"stmfadm delete-lu {unit} && stmfadm import-lu {DEVICE} && stmfadm list-lu -v"
    assert f": {8 << 20}\n" in host.do(f"zfs set volsize=16m {VOLUME} && {import_again}")
    assert f": {16 << 20}\n" in host.do(f"stmfadm modify-lu -s 16M {unit} && {import_again}")


@row("STMF-LU-05", "stmf_sbd/sbd.c, sbd_create_register_lu")
def test_new_unit_on_a_volume_has_its_write_cache_disabled(host: Target, unit: str) -> None:
    assert "    Writeback Cache   : Disabled\n" in host.do(f"stmfadm list-lu -v {unit}")


@row("ZFS-VOLUME-01", "zfs(8), list, get and User Properties")
def test_volumes_are_listed_with_the_source_of_their_properties(host: Target, unit: str) -> None:
    host.do(f"zfs set conf:lun=1 {POOL} && zfs create -s -V 8m -o conf:lun=2 {VOLUME}2")
    assert host.do(f"zfs list -H -r -t volume -o name {POOL}") == f"{VOLUME}\n{VOLUME}2\n"
    assert host.do(f"zfs get -H -o name,property,value,source conf:lun,sync {VOLUME}").splitlines() == [
        f"{VOLUME}\tconf:lun\t1\tinherited from {POOL}",
        f"{VOLUME}\tsync\tstandard\tdefault",
    ]
    host.do(f"zfs set sync=always {VOLUME} {VOLUME}2")
    listing = host.do(f"zfs get -H -o name,property,value,source conf:lun,sync {VOLUME} {VOLUME}2")
    assert listing.count("\tsync\talways\tlocal\n") == 2 and "2\tconf:lun\t2\tlocal\n" in listing


@row("ITADM-CHAP-01", "cmd/itadm/itadm.c, itadm_get_password, modify_initiator, list_target")
def test_secret_belongs_to_the_initiator_and_the_method_to_the_target(host: Target, unit: str) -> None:
    create = f"itadm create-initiator -u ann -S {SECRET} {IQN}"
    assert host.fails(create, 9) == f"Invalid secret file {SECRET}\n"
    assert host.fails(f"echo eleven-char > {SECRET}; {create}", 22) == "Secret must be between 12 and 255 characters\n"
    host.do(f"echo twelve-chars > {SECRET}; {create}")
    assert host.fails(create, 22).startswith(f"Initiator {IQN} already exists\n")
    host.do(f"itadm modify-initiator -u bob -S {SECRET} {IQN}")
    assert host.do(f"itadm list-initiator {IQN}").split()[-3:] == [IQN, "bob", "set"]
    host.do(f"itadm create-target -a chap -n {IQN}")
    assert host.do(f"itadm list-target -v {IQN}").splitlines()[2:] == [
        "\talias:              \t-",
        "\tauth:               \tchap ",
        "\ttargetchapuser:     \t-",
        "\ttargetchapsecret:   \tunset",
        "\ttpg-tags:           \tdefault",
    ]
    host.do(f"itadm modify-target -a default {IQN}")
    assert "\tnone (defaults)\n" in host.do(f"itadm list-target -v {IQN}")
