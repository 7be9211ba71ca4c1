"""A command that times out never counts as a check that has passed, even if it has printed part of its output."""

import os
from unittest.mock import Mock

import pytest

from sundog.config.fields import Cidr, Fmri
from sundog.resource import exec as exec_type
from sundog.resource import filesystem, floating_ip, service, zone, zpool
from sundog.resource.parts import network_profile_check
from sundog.resource.parts._pool import mount_conflicts
from sundog.resource.parts.iscsi import views
from sundog.solaris import smf
from sundog.solaris.net import address_conflicts, ipadm
from sundog.solaris.storage import comstar, fuser
from sundog.support.host import system_checks
from sundog.system.run import CommandFailed
from sunlab.commands import fuser as lab_fuser
from unit import scripted

TIMEOUT = (-9, "\n", "")
ADDRESS = floating_ip.Params(Cidr("10.0.0.9/24"), interface="net0")
CHECKS = {
    "IPMP groups": lambda host: ipadm.ipmp_members(host.run),
    "terminals": lambda host: fuser.select_interactive(host.run, [312]),
    "logical units": lambda host: comstar.logical_units_of_pool(host.run, "tank"),
    "views": lambda host: views.list_views(host, "600144F0"),
    "properties": lambda host: smf.read_property_of_instances(host.run, "sundog/zone", "svc:/a"),
    "restarts": lambda host: smf.read_restarter_properties(host.run, ["svc:/a"]),
    "mount points": lambda host: mount_conflicts.find_mount_conflicts(host.run, "tank", ["/tank"]),
    "network profile": network_profile_check.profile_problems,
    "synchronous votes": system_checks.check_votes_sync,
}


@pytest.mark.parametrize("check", CHECKS)
def test_timeout_is_an_error(check, monkeypatch):
    monkeypatch.setattr(comstar, "STMFADM", "/bin/sh")
    monkeypatch.setattr(system_checks, "_votes_dataset", lambda host: "rpool/var")
    host, _ = scripted.host(
        **dict.fromkeys(("ipmpstat", "sh", "ps", "stmfadm", "svcs", "svcprop", "zpool", "zfs"), TIMEOUT)
    )
    with pytest.raises(CommandFailed):
        CHECKS[check](host)


def test_unread_dependencies_are_a_doubt():
    host, _ = scripted.host(svcs=TIMEOUT)
    [problem] = service.find_dependency_problems(host, service.Params(Fmri("svc:/site/db:default")))
    assert problem.code == "not-checked" and problem.is_doubtful


def test_zone_whose_services_are_unread_has_a_warning():
    host, _ = scripted.host(zoneadm=(0, "1:web1:running:/tank/web1:u:sparse:shared\n", ""), svcs=TIMEOUT)
    assert "could not be checked" in zone.probe(host, zone.Params("web1", "web1.cfg")).warning


@pytest.mark.parametrize("before", ["", "/tank: \n"])
def test_fuser_that_gives_up_before_the_last_path_is_an_error(before):
    host, _ = scripted.host(fuser=(1, "", f"{before}fuser: could not allocate buffer\n"))
    with pytest.raises(CommandFailed):
        fuser.find_processes(host.run, ["/tank", "/tank/home"])


def test_fuser_may_fail_for_a_path_that_is_no_longer_mounted():
    host, _ = scripted.host(fuser=(1, " 312", "/tank: c(ann)\n/tank/home: fuser: Invalid argument\n"))
    assert [user.pid for user in fuser.find_processes(host.run, ["/tank", "/tank/home"])] == [312]


def test_mount_table_proves_an_import_at_boot():
    host, _ = scripted.host(zpool=TIMEOUT, mount=(0, "tank/home - /home zfs - no rw\n", ""))
    assert zpool.recover_after_boot(host, zpool.Params("tank"))
    assert not zpool.recover_after_boot(host, zpool.Params("tan"))


@pytest.mark.parametrize("mount", [(0, "", ""), TIMEOUT])
@pytest.mark.parametrize("failure", [TIMEOUT, (1, "", "internal error: out of memory\n")])
def test_pool_in_the_cache_file_counts_as_imported_at_boot_while_zfs_is_silent(failure, mount, tmp_path, monkeypatch):
    cache = tmp_path / "zpool.cache"
    cache.write_bytes(b"\0\0\0\x04tank\0\0\0\x13")  # the name of a pair in XDR, and its type
    monkeypatch.setattr(zpool, "BOOT_CACHE", str(cache), raising=False)
    host, _ = scripted.host(zpool=failure, mount=mount)
    assert zpool.recover_after_boot(host, zpool.Params("tank"))
    assert not zpool.recover_after_boot(host, zpool.Params("tan"))
    monkeypatch.setattr(zpool, "BOOT_CACHE", str(tmp_path))  # it cannot be read
    assert zpool.recover_after_boot(host, zpool.Params("tan"))


def test_restarted_coordinator_remembers_a_pool_that_it_has_removed_from_the_cache_file():
    """An export that hangs has unmounted the pool, and makes `zpool list` hang too."""
    host, _ = scripted.host(zpool_list=(0, "tank\tONLINE\t7\n", ""), zpool_set=(0, "", ""))
    assert zpool.recover_after_boot(host, zpool.Params("tank"))
    host, _ = scripted.host(zpool=TIMEOUT, mount=(0, "", ""))
    assert zpool.recover_after_boot(host, zpool.Params("tank"))
    assert not zpool.recover_after_boot(host, zpool.Params("tan"))


@pytest.mark.parametrize(
    "pair",
    [b"name\0\0\0\0rpool\0\0\0", b"name\0\0\0\x09\0\0\0\x01\0\0\0\x05rpool\0\0\0"],
    ids=["native", "XDR"],
)
def test_end_of_another_name_in_the_cache_file_is_no_pool(pair, tmp_path, monkeypatch):
    (tmp_path / "zpool.cache").write_bytes(pair)
    monkeypatch.setattr(zpool, "BOOT_CACHE", str(tmp_path / "zpool.cache"))
    host, _ = scripted.host(zpool=TIMEOUT, mount=(0, "", ""))
    assert zpool.recover_after_boot(host, zpool.Params("rpool"))
    assert not zpool.recover_after_boot(host, zpool.Params("pool"))


@pytest.mark.parametrize("at_boot", ["yes", "iscsi"])
def test_disk_in_vfstab_counts_as_mounted_at_boot_while_the_mounts_are_unread(at_boot, tmp_path, monkeypatch):
    (tmp_path / "vfstab").write_text(f"/dev/dsk/c0t1d0s0 - /u ufs 2 {at_boot} -\n")
    monkeypatch.setattr(filesystem, "VFSTAB", str(tmp_path / "vfstab"))
    host, _ = scripted.host(mount=TIMEOUT)
    assert filesystem.recover_after_boot(host, Mock(device="/dev/dsk/c0t1d0s0"))
    assert not filesystem.recover_after_boot(host, Mock(device="/dev/dsk/c0t2d0s0"))


def test_unread_pool_usage_is_a_warning():
    host, _ = scripted.host(zfs=TIMEOUT)
    state = zpool.check_working_pool(host, zpool.Params("tank"), "ONLINE", False)
    assert state.condition is zpool.Condition.ONLINE and "could not be checked" in state.warning


def test_unsent_duplicate_probe_is_a_warning_and_is_not_cached(tmp_path, monkeypatch):
    monkeypatch.setattr(address_conflicts, "CACHE_DIRECTORY", str(tmp_path))
    monkeypatch.setattr(address_conflicts, "open_datalink", Mock(side_effect=OSError))
    host, _ = scripted.host(ipmpstat=TIMEOUT)
    assert "could not be checked" in floating_ip.duplicate_warning(host, Mock(interface="ipmp0"), ADDRESS)
    assert not os.listdir(tmp_path)


def test_address_starts_although_the_ipmp_groups_are_unread(monkeypatch, capfd):
    monkeypatch.setattr(floating_ip, "wait_until_usable", Mock())
    host, script = scripted.host(ipmpstat=TIMEOUT, ipadm=(0, "", ""))
    floating_ip.start(host, ADDRESS, None)
    assert "create-addr" in script.asked[-1] and "could not be checked" in "".join(capfd.readouterr())


def test_pid_file_of_unknown_age_is_kept_and_logged(tmp_path, capfd):
    path = tmp_path / "pid"
    path.write_text(str(os.getpid()))
    host, _ = scripted.host(ps=TIMEOUT)
    params = exec_type.Params(start="true", pidfile=str(path))
    exec_type._remove_reused_pidfile(host, params, "svc:/system/sundog/resource/exec:web,app")
    assert path.exists() and "could not be checked" in "".join(capfd.readouterr())


def test_user_without_a_name_hides_no_other_user():
    host, _ = scripted.host(fuser=(1, " 7 8 9", "/a: fuser: Invalid argument\n/b: tomc(ann) [nfssrv]\n/c: o\n"))
    users = fuser.find_processes(host.run, ["/a", "/b", "/c"])
    assert [user[:3] for user in users] == [(7, "", "/b"), (8, "ann", "/b"), (9, "", "/c")]


def test_ambiguous_entries_are_read_again_for_each_mount_point():
    first, second = "/b: co(ann)\n", "/c: c(bob)\n"
    host, _ = scripted.host(fuser=[(0, " 7 8 9", f"/a: \n{first}{second}"), (0, " 7 8", first), (0, " 9", second)])
    users = fuser.find_processes(host.run, ["/a", "/b", "/c"])
    assert [user[:3] for user in users] == [(7, "", "/b"), (8, "", "/b"), (9, "bob", "/c")]


def test_lab_prints_nothing_for_a_user_without_a_name(monkeypatch, capsys):
    monkeypatch.setattr(lab_fuser, "os", Mock(listdir=lambda path: ["7"]))
    monkeypatch.setattr(lab_fuser, "pwd", Mock(getpwuid=Mock(side_effect=KeyError)))
    monkeypatch.setattr(lab_fuser.registry, "index", dict)
    monkeypatch.setattr(lab_fuser, "read_mount_points", lambda: ["/a"])
    monkeypatch.setattr(lab_fuser, "mounts_used_by", lambda *_: {"/a": {"c"}})
    lab_fuser.main(["-cu", "/a"])
    assert capsys.readouterr().err == "/a: c\n"
