"""A command that times out never counts as a check that has passed, even if it has printed part of its output."""

import pytest

from sundog.config.fields import Fmri
from sundog.resource import iscsi_target, service, zone
from sundog.resource.parts import mount_conflicts, network_profile_check
from sundog.solaris import smf
from sundog.solaris.storage import comstar, fuser
from sundog.support.host import system_checks
from sundog.system.run import CommandFailed
from unit import scripted

TIMEOUT = (-9, "\n", "")
CHECKS = {
    "terminals": lambda host: fuser.select_interactive(host.run, [312]),
    "logical units": lambda host: comstar.logical_units_of_pool(host.run, "tank"),
    "views": lambda host: iscsi_target.list_views(host, "600144F0"),
    "old views": lambda host: iscsi_target.create_views(host, None, "600144F0", 0),
    "properties": lambda host: smf.read_property_of_instances(host.run, "sundog/zone", "svc:/a"),
    "restarts": lambda host: smf.read_restarter_properties(host.run, ["svc:/a"]),
    "mount points": lambda host: mount_conflicts.find_mount_conflicts(host.run, "tank", ["/tank"]),
    "network profile": network_profile_check.profile_problems,
    "synchronous votes": system_checks.check_votes_sync,
}


@pytest.mark.parametrize("check", CHECKS)
def test_timeout_is_an_error(check, monkeypatch):
    monkeypatch.setattr(comstar, "STMFADM", "/bin/sh")
    monkeypatch.setattr(network_profile_check, "NETADM", "/bin/sh")
    monkeypatch.setattr(system_checks, "_votes_dataset", lambda host: "rpool/var")
    host, _ = scripted.host(**dict.fromkeys(("sh", "ps", "stmfadm", "svcprop", "zpool", "zfs"), TIMEOUT))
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
