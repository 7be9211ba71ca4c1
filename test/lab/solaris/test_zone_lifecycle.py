"""The life cycle of zones in the lab, with real processes on a real pool that two hosts share.

Behaviour that the commands of a single host can show is tested in test/conformance/zones.
"""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.shared_pool import CONFIGURE, SERVICE, Hosts, build

WRITE = """
import os
file = os.open("/root/file", os.O_CREAT | os.O_WRONLY, 0o640)
os.fchown(file, 123, 456)
os.write(file, b"kept")
os.fsync(file)
"""
#: Prepares a zone that was not detached for an attach.
TAKE = "mount -F zfs shop/web1/ROOT/zbe /shop/web1/root && rm -r /shop/web1/root/var/pkg/linked"
pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("lab-zones")]


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with build(tmp_path_factory.mktemp("zones"), "zn") as lab:
        hosts = Hosts(lab)
        hosts.sh("n1", "zpool create -o cachefile=none shop /dev/dsk/c0t1d0s0")
        for node in ("n1", "n2"):
            hosts.sh(node, f"zonecfg -z web1 '{CONFIGURE}'")
        hosts.sh("n1", "zoneadm -z web1 install")
        site = Path("/shop/web1/root/var/svc/manifest/site/page.xml")
        lab.exec("n1", ["tee", str(site)], input=SERVICE)
        yield hosts


@pytest.fixture
def hosts(built: Hosts) -> Hosts:
    """The zone is installed and halted on n1, and only configured on n2."""
    for node in ("n1", "n2"):
        if node not in built.lab.init_pids():
            built.lab.boot(node)
        built.lab.wait_booted(node)
    if built.sh("n2", "zpool list -H -o name").startswith("shop"):
        if built.state("n2") == "running":
            built.sh("n2", "zoneadm -z web1 halt")
        if built.state("n2") == "installed":
            built.sh("n2", "zoneadm -z web1 detach")
            built.sh("n1", "zoneadm -z web1 mark -F configured")
        built.sh("n2", "zpool export shop")
    if not built.sh("n1", "zpool list -H -o name").startswith("shop"):
        # A boot without the pool writes a log in its place.
        built.sh("n1", "svcadm enable -s system/zones && rm -rf /shop/web1 && zpool import -f -o cachefile=none shop")
    state = built.state("n1")
    if state == "running":
        built.sh("n1", "zoneadm -z web1 halt")
    if state == "configured":
        built.sh("n1", "zoneadm -z web1 attach")
    return built


def test_zone_on_a_shared_pool_boots_on_the_other_host_with_its_data_after_a_power_cut(hosts: Hosts) -> None:
    hosts.boot_zone("n1")
    hosts.lab.exec("n1", ["tee", "/shop/web1/root/opt/write.py"], input=WRITE)
    hosts.sh("n1", "zlogin web1 '/usr/bin/python3 -IS /opt/write.py'")
    hosts.lab.kill("n1")
    hosts.sh("n2", "zpool import -f -o cachefile=none shop")
    assert hosts.state("n2") == "configured"
    assert hosts.fails("n2", "zoneadm -z web1 attach") == ""
    assert hosts.sh("n2", "cat /var/tmp/web1.attach_log.*") == (
        "ERROR: Failed to locate any dataset mounted at /shop/web1/root.  Attach requires a mounted dataset."
    )
    hosts.sh("n2", f"{TAKE} && zoneadm -z web1 attach")
    hosts.boot_zone("n2")
    assert hosts.sh("n2", "zlogin web1 'cat /root/file'") == "kept"
    assert hosts.sh("n2", "zlogin web1 'stat -c %u:%g:%a /root/file'") == "123:456:640"
    assert hosts.sh("n2", "zlogin web1 'zonename; uname -n'").split() == ["web1", "web1"]
    # The host that lost its power comes back with the zone halted.
    hosts.lab.boot("n1")
    hosts.lab.wait_booted("n1")
    assert hosts.state("n1") == "installed"
    assert hosts.sh("n1", "svcadm enable -s system/zones; ls /shop/web1") == "log"
    assert hosts.fails("n1", "zlogin web1 true") == (
        "zlogin: login allowed only to running zones (web1 is 'installed')."
    )


def test_a_zone_that_another_host_has_attached_since_does_not_boot_on_its_first_one(hosts: Hosts) -> None:
    hosts.sh("n1", "zpool export shop")
    hosts.sh("n2", f"zpool import -o cachefile=none shop && {TAKE} && zoneadm -z web1 attach && zpool export shop")
    hosts.sh("n1", "zpool import -o cachefile=none shop")
    assert "no active dataset" in hosts.fails("n1", "zoneadm -z web1 boot")
    hosts.sh("n1", f"{TAKE} && zoneadm -z web1 mark -F configured && zoneadm -z web1 attach")
    hosts.sh("n2", "zoneadm -z web1 mark -F configured")
    hosts.boot_zone("n1")


def test_the_pool_can_be_exported_right_after_the_zone_was_halted(hosts: Hosts) -> None:
    for _ in range(3):
        hosts.sh("n1", "zoneadm -z web1 boot")
        hosts.sh("n1", "zoneadm -z web1 halt && zpool export shop && zpool import -o cachefile=none shop")


def test_halting_kills_what_runs_in_the_zone_and_leaves_no_trace_of_it_or_its_address(hosts: Hosts) -> None:
    hosts.boot_zone("n1")
    assert "10.79.0.77/24" in hosts.sh("n1", "ipadm show-addr")
    inside = hosts.lab.popen("n1", ["zlogin", "web1", "echo up; /usr/bin/sleep 10000"], stdout=subprocess.PIPE)
    assert inside.stdout is not None
    assert inside.stdout.readline() == b"up\n"
    hosts.sh("n1", "zoneadm -z web1 halt")
    assert inside.wait(10) == 0  # WEXITSTATUS of a command that was killed (zlogin.c)
    inside.stdout.close()
    assert hosts.state("n1") == "installed"
    assert hosts.left_of_zone("n1") == []
    assert "10.79.0.77/24" not in hosts.sh("n1", "ipadm show-addr")
    assert hosts.lab.exec("n1", ["pgrep", "-x", "sleep"], check=False).stdout == ""


def test_zone_has_its_own_process_tree_no_host_disks_and_read_only_programs(
    hosts: Hosts,
) -> None:
    hosts.boot_zone("n1")
    assert hosts.sh("n1", "zlogin web1 'ps -p 1 -o args='").endswith("web1")
    assert "zfs-fuse" not in hosts.sh("n1", "zlogin web1 'ps -e'")
    assert not hosts.sh("n1", "zlogin web1 'ls /dev'").count("dsk")
    assert "Read-only" in hosts.fails("n1", "zlogin web1 'touch /usr/bin/x'")


def test_shutdown_runs_the_stop_methods_of_the_zones_services_and_halt_does_not_and_they_run_again(
    hosts: Hosts,
) -> None:
    def page_is_up() -> None:
        hosts.until(lambda: hosts.service("n1", "site/page") == "online", "the zone's service")

    hosts.sh("n1", "zoneadm -z web1 boot && rm -f /shop/web1/root/root/stopped")
    page_is_up()
    hosts.sh("n1", "zoneadm -z web1 shutdown")
    assert hosts.state("n1") == "installed"
    hosts.sh("n1", "rm /shop/web1/root/root/stopped && zoneadm -z web1 boot")
    page_is_up()
    hosts.sh("n1", "zoneadm -z web1 shutdown -r && rm /shop/web1/root/root/stopped")
    page_is_up()
    hosts.sh("n1", "zoneadm -z web1 halt")
    assert "stopped" not in hosts.sh("n1", "ls /shop/web1/root/root")


def test_a_zone_that_reboots_itself_comes_back_under_a_new_id_and_one_that_halts_itself_boots_again(
    hosts: Hosts,
) -> None:
    hosts.boot_zone("n1")
    before = hosts.sh("n1", "zoneadm list -p").splitlines()[1].split(":")[0]
    hosts.lab.exec("n1", ["zlogin", "web1", "reboot"], check=False)
    hosts.until(
        lambda: hosts.sh("n1", "zoneadm list -cp").splitlines()[1].split(":")[0] not in (before, "-"),
        "the zone's second boot",
    )
    hosts.until(lambda: hosts.service("n1", "multi-user-server") == "online", "the zone's milestone")
    hosts.lab.exec("n1", ["zlogin", "web1", "halt"], check=False)
    hosts.until(lambda: not hosts.left_of_zone("n1") and hosts.state("n1") == "installed", "the zone's end")
    hosts.boot_zone("n1")


def test_zoneadmd_is_outside_the_callers_contract_and_halt_works_without_it(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web1 boot")
    daemon = hosts.sh("n1", "cat /var/run/zones/web1").split()[2]
    assert hosts.sh("n1", f"cat /proc/{daemon}/cgroup").endswith("/zoneadmd")
    hosts.sh("n1", f"kill -9 {daemon}")
    hosts.sh("n1", "zoneadm -z web1 halt")
    assert (hosts.state("n1"), hosts.left_of_zone("n1")) == ("installed", [])


REFUSED = [
    ("zoneadm -z web1 boot", "zoneadm: zone 'web1': must be installed before boot."),
    ("zoneadm -z web1 uninstall -F", "zoneadm: zone 'web1': is already in state 'configured'."),
    (
        "zoneadm -z web1 attach",
        "zoneadm: /shop/web1: No such file or directory\n"
        "could not verify zonepath /shop/web1 because of the above errors.",
    ),
    (
        "zoneadm -z web1 attach -F",
        "zoneadm: /shop/web1: No such file or directory\n"
        "could not verify zonepath /shop/web1 because of the above errors.",
    ),
    ("zoneadm -z web1 detach", "zoneadm: zone 'web1': must be installed before detach."),
    ("zoneadm -z web1 ready", "zoneadm: zone 'web1': must be installed before ready."),
    ("zoneadm -z web1 reboot", "zoneadm: zone 'web1': not running"),
    (
        "zoneadm -z web1 halt",
        "zone 'web1': cannot manage a zone which is in state 'configured'\n"
        "zoneadm: zone 'web1': could not start zoneadmd",
    ),
    ("zoneadm -z global halt", "zoneadm: zone 'global': halt operation is invalid for the global zone."),
    ("zoneadm -z web1 shutdown", "zoneadm: zone 'web1': not running"),
    ("zoneadm -z web1 move /a", "zoneadm: zone 'web1': must be installed before move."),
    ("zoneadm -z web1 mount", "zoneadm: zone 'web1': must be installed before mount."),
    ("zoneadm -z web1 unmount", "zoneadm: zone 'web1': must be mounted before unmount."),
    ("zoneadm -z -F boot", "zoneadm: -F: No such zone configured"),
    ("zoneadm list -pv", "zoneadm: list -p and -v are mutually exclusive."),
    ("zonecfg -z new 'set autoboot=true'", "new: No such zone configured"),
    (
        "zonecfg -z new 'create; set brand=solaris-kz'",
        "sunlab: brand solaris-kz: not modelled in this lab\n"
        "zonepath cannot be empty.\nZone new failed to verify\n"
        "new: Required resource missing\nConfiguration not saved.",
    ),
    ("zlogin web1 true", "zlogin: cannot login to a zone which is 'configured'"),
    ("zlogin nozone true", "zlogin: zone 'nozone' unknown"),
    ("zlogin global true", "zlogin: 'zlogin' not applicable to the global zone"),
]


def test_commands_on_a_configured_zone_fail_with_solaris_messages(hosts: Hosts) -> None:
    assert [(line, hosts.fails("n2", line)) for line, _ in REFUSED] == REFUSED


def test_running_zone_refuses_changes_and_repeated_boot_or_halt_is_no_error(hosts: Hosts) -> None:
    assert hosts.lab.exec("n1", ["zoneadm", "-z", "web1", "halt"]).stderr == "zone 'web1': zone is already halted\n"
    hosts.sh("n1", "zoneadm -z web1 boot")
    assert hosts.lab.exec("n1", ["zoneadm", "-z", "web1", "boot"]).stderr == "zone 'web1': zone is already booted\n"
    for verb in ("attach", "detach", "uninstall -F", "mark incomplete", "install"):
        assert hosts.fails("n1", f"zoneadm -z web1 {verb}") == (
            f"zoneadm: zone 'web1': {verb.split()[0]} operation is invalid for running zones."
        )


def test_detaching_leaves_the_configuration_with_the_zone(hosts: Hosts) -> None:
    hosts.sh("n1", "zoneadm -z web1 detach")
    assert hosts.state("n1") == "configured"
    assert 'zonepath="/shop/web1"' in hosts.sh("n1", "cat /shop/web1/SUNWdetached.xml")
    hosts.sh("n1", "zoneadm -z web1 attach -u")
    assert not hosts.sh("n1", "ls /shop/web1").count("SUNWdetached")
