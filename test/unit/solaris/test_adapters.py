"""The adapters parse the command output of illumos, Solaris 11.4 and zfs-fuse."""

import pytest

from sundog.errors import SundogError
from sundog.solaris import smf
from sundog.solaris.net import ipadm
from sundog.solaris.parsable_output import split_fields
from sundog.solaris.storage import mnttab, zfs, zpool
from sundog.solaris.zone import zones
from sundog.system.run import CommandFailed
from unit.scripted import Answer, Script, host

A = "svc:/system/sundog/group:a"
B = "svc:/system/sundog/group:b"


def test_backslashes_keep_separators_inside_a_field() -> None:
    assert split_fields(r"net0/v6:static:ok:fd00\:\:1/64") == ["net0/v6", "static", "ok", "fd00::1/64"]
    assert split_fields(r"a\\b::") == [r"a\b", "", ""]


def test_states_show_whether_a_method_is_running() -> None:
    run = Script({"svcs": (0, f"online         -             {A}\noffline*       online        {B}\n", "")})
    seen = smf.read_states(run, "svc:/system/sundog/group:*")
    assert seen == {A: smf.InstanceState("online", "-"), B: smf.InstanceState("offline", "online")}
    assert [one.moving for one in seen.values()] == [False, True]


def test_a_pattern_without_instances_is_no_error_and_other_errors_are() -> None:
    missing = "svcs: Pattern 'svc:/system/sundog/group:*' doesn't match any instances\n"
    assert smf.read_states(Script({"svcs": (1, "", missing)}), "x") == {}
    with pytest.raises(CommandFailed):
        smf.read_states(Script({"svcs": (1, "", missing + "svcs: Could not bind to repository server\n")}), "x")


def test_instances_are_enabled_only_temporarily() -> None:
    run = Script({"svcadm": (0, "", "")})
    smf.enable(run, [A, B])
    smf.disable(run, [A])
    smf.disable(run, [A], lasting=True)
    smf.enable(run, [])
    assert run.asked == [f"svcadm enable -t {A} {B}", f"svcadm disable -t {A}", f"svcadm disable {A}"]


NOT_SET = (1, "", f"svcprop: Couldn't find property 'general_ovr/enabled' for instance '{A}'.\n")


@pytest.mark.parametrize(
    ("for_now", "for_ever", "wanted"),
    [
        (NOT_SET, (0, "true\n", ""), True),
        (NOT_SET, (0, "false\n", ""), False),
        ((0, "true\n", ""), (0, "false\n", ""), True),
        ((0, "false\n", ""), (0, "true\n", ""), False),
        ((1, "", f"svcprop: Pattern '{A}' doesn't match any entities\n"), NOT_SET, False),
    ],
)
def test_temporary_enabled_setting_overrides_the_permanent_one(for_now: Answer, for_ever: Answer, wanted: bool) -> None:
    run = Script({"svcprop -c -p general_ovr/enabled": for_now, "svcprop -c -p general/enabled": for_ever})
    assert smf.is_enabled(run, A) is wanted


def test_unresponsive_repository_is_an_error_not_a_disabled_state() -> None:
    with pytest.raises(CommandFailed):
        smf.is_enabled(Script({"svcprop": (1, "", "svcprop: Could not bind to repository server\n")}), A)


@pytest.mark.parametrize(
    ("said", "error"),
    [
        (
            "cannot import 'tank': pool was previously in use from another system.\n"
            "Last accessed by n1 (hostid=1845715f) at Mon Nov 23 11:54:42 2026\n"
            "The pool can be imported, use 'zpool import -f' to import the pool.\n",
            zpool.PoolInUse,
        ),
        (
            "cannot import 'tank': pool may be in use from other system, it was last accessed by n1 (hostid: "
            "0x1845715f) on "
            "Mon Nov 23 11:54:42 2026\nuse '-f' to import anyway\n",
            zpool.PoolInUse,
        ),
        (
            "cannot import 'tank': pool is imported on n1 (hostid: 0x1845715f)\n"
            "Export the pool on the other system, then run 'zpool import'.\n",
            zpool.PoolInUse,
        ),
        ("cannot import 'tank': no such pool available\n", zpool.PoolNotFound),
        ("cannot import 'tank': one or more devices is currently unavailable\n", CommandFailed),
    ],
)
def test_refused_import_becomes_a_specific_error(said: str, error: type[SundogError]) -> None:
    with pytest.raises(error) as told:
        zpool.import_pool(Script({"zpool import": (1, "", said)}), "tank", force=False, timeout_s=1)
    assert told.value.remedy


def test_a_pool_that_is_imported_already_is_success() -> None:
    said = (
        "cannot import 'tank': a pool with that name is already created/imported,\n"
        "and no additional pools with that name were found\n"
    )
    zpool.import_pool(Script({"zpool import": (1, "", said)}), "tank", force=False, timeout_s=1)


@pytest.mark.parametrize(
    "text",
    [
        "   pool: tank\n     id: 123\n  state: ONLINE\n status: The pool was last accessed by another system.\n "
        "action: x\n"
        "   see: http://illumos.org/msg/ZFS-8000-EY\n config:\n\n\ttank ONLINE\n\n   pool: two\n     id: 4\n"
        "  state: UNAVAIL\n",
        "  pool: tank\n    id: 123\n state: ONLINE\nstatus: The pool was last accessed by another system.\naction: x\n"
        "config:\n\n\ttank ONLINE\n\n  pool: two\n    id: 4\n state: UNAVAIL\n",
    ],
)
def test_the_listing_of_importable_pools_is_read_at_any_indentation(text: str) -> None:
    assert zpool.parse_pools(text) == [
        zpool.ImportablePool("ONLINE", "The pool was last accessed by another system.", name="tank", guid="123"),
        zpool.ImportablePool("UNAVAIL", "", name="two", guid="4"),
    ]


def test_the_disks_of_an_importable_pool_are_read() -> None:
    text = (
        "  pool: tank\n    id: 123\n state: ONLINE\nconfig:\n\n\ttank                       ONLINE\n"
        "\t  mirror-0                 ONLINE\n\t    c0t600144F0A1d0        ONLINE\n"
        "\t    /dev/dsk/c1t2d0s0      UNAVAIL  cannot open\n\t    123456789              OFFLINE\n"
        "\tlogs\n\t  c3d1                     ONLINE\n"
    )
    assert zpool.parse_pools(text)[0].disks == ("c0t600144F0A1d0", "c1t2d0s0", "c3d1")
    assert zpool.parse_pools(text)[0].other_devices == ("123456789",)


def test_creation_time_distinguishes_a_file_system_from_its_clones() -> None:
    run = Script(
        {
            "zfs list -H -o name /var/sundog": (0, "rpool/ROOT/be1/var\n", ""),
            "zfs get -H -p -o value creation rpool/ROOT/be1/var": (0, "1700000000\n", ""),
        }
    )
    assert zfs.creation_time(run, "/var/sundog") == "1700000000"
    assert (
        zfs.creation_time(Script({"zfs list": (1, "", "cannot open '/var/sundog': not a ZFS filesystem\n")}), "/x")
        == ""
    )
    silent = Script({"zfs list": (1, "", "internal error: failed to initialize ZFS library\n")})
    with pytest.raises(CommandFailed, match="failed to initialize"):
        zfs.creation_time(silent, "/x")


def test_zones_are_read_with_as_many_fields_as_a_host_prints() -> None:
    run = Script(
        {
            "zoneadm": (
                0,
                "0:global:running:/::solaris:shared:-:none:\n"
                "-:web1:configured:/shop\\:web/web1:UUID:solaris:excl:R:solaris:\n"
                "3:web2:running:/z/web2::sparse:shared\n",
                "",
            )
        }
    )
    assert zones.list_zones(run) == {
        "web1": zones.Zone("configured", "/shop:web/web1", "solaris", "excl"),
        "web2": zones.Zone("running", "/z/web2", "sparse", "shared"),
    }


def test_interface_is_created_with_the_subcommand_that_the_host_has() -> None:
    run = Script(
        {"ipadm create-ip": (2, "", "ipadm: unrecognized subcommand: 'create-ip'\n"), "ipadm create-if": (0, "", "")}
    )
    ipadm.create_interface(run, "net1")
    assert run.asked[-1] == "ipadm create-if -t net1"


def test_the_address_of_an_object_is_without_prefix_and_zone() -> None:
    assert ipadm.AddressObject("net0/a", "addrconf", "ok", "fe80::1%net0/10").address == "fe80::1"
    assert ipadm.AddressObject("net0/a", "static", "ok", "10.0.0.1->10.0.0.2").address == "10.0.0.1"


def test_a_service_that_an_operator_has_disabled_is_not_enabled_again() -> None:
    here, script = host(svcadm=(0, "", ""), svccfg=(0, "", ""))
    script.answers.update(
        {"svcprop -c -p sundog/begun": (0, "false\n", ""), "svcprop -c -p general_ovr/enabled": NOT_SET}
    )
    smf.enable_once(here.run, "svc:/site/x:default")
    assert script.asked[2] == "svcadm enable svc:/site/x:default"
    here, script = host(svcprop=(0, "true\n", ""))
    smf.enable_once(here.run, "svc:/site/x:default")
    assert len(script.asked) == 1


def test_file_system_names_may_contain_spaces() -> None:
    here, _ = host(
        mount=(
            0,
            "tank/my files - /tank/my files zfs - no rw,devices\n"
            "/tank/my files - /export/my files lofs - no zone=web,ro\nswap - /tmp tmpfs - no -\n",
            "",
        )
    )
    assert mnttab.list_mounts(here.run) == [
        mnttab.Mount("tank/my files", "/tank/my files", "zfs"),
        mnttab.Mount("/tank/my files", "/export/my files", "lofs", True, is_read_only=True),
        mnttab.Mount("swap", "/tmp", "tmpfs"),
    ]


def test_a_silent_failure_of_zpool_import_means_that_there_is_no_pool() -> None:
    assert zpool.list_importable(Script({"zpool import": (1, "", "")})) == []


@pytest.mark.parametrize("answer", [(1, "", "cannot discover pools: permission denied\n"), (-9, "", "")])
def test_other_failures_of_zpool_import_are_errors(answer: Answer) -> None:
    with pytest.raises(CommandFailed):
        zpool.list_importable(Script({"zpool import": answer}))


@pytest.mark.parametrize("for_now", ["true", "false"])
def test_a_temporary_setting_is_not_made_permanent(for_now: str) -> None:
    run = Script(
        {"svcprop -c -p sundog/begun": (0, "false\n", ""), "svcprop -c -p general_ovr/enabled": (0, for_now, "")}
    )
    smf.enable_once(run, A)
    assert all(command.startswith("svcprop") for command in run.asked)
