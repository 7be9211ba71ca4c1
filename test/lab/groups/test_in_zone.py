"""`exec` and `service` resources with the key `zone`.

zlogin, the query of a zone's services and the detection of a halt differ between the platforms, so a start, a stop, a
reboot and a halt run on both. Each other test runs on one.
"""

import pytest

from lab.groups.zone_site import ROOT, zone_site

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("lab-in-zone")]
FMRI = "svc:/site/shop:default"
MANIFEST = """<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<service_bundle type='manifest' name='shop'><service name='site/shop' type='service' version='1'>
<create_default_instance enabled='true'/>
<exec_method type='method' name='start' exec='/usr/bin/sleep 7000 &amp;' timeout_seconds='60'/>
<exec_method type='method' name='stop' exec=':kill' timeout_seconds='60'/>
</service></service_bundle>
"""
#: A server with a helper in a session of its own.
DAEMON = """setsid sleep 7001 &
/usr/bin/sleep 7002 &
echo $! > /opt/app/daemon.pid
echo "$(id -un) $PWD $SUNDOG_RESOURCE $(uname -n)"
"""
RESOURCES = {
    "shop": f"type: service, fmri: '{FMRI}', needs: [ip]",
    "daemon": "type: exec, start: /bin/sh /opt/daemon, pidfile: /opt/app/daemon.pid, user: app",
    "job": "type: exec, start: /usr/bin/sleep 7003, background: true, probe: '/usr/bin/test ! -e /tmp/bad', "
    "stop: '/usr/bin/rm -f /tmp/bad; kill $SUNDOG_PID && echo stopped'",
    "once": "type: exec, oneshot: true, start: /usr/bin/touch /tmp/once, stop: /usr/bin/rm /tmp/once",
}
LINES = [f"{name}: {{{keys}, zone: web1}}" for name, keys in RESOURCES.items()]
SERVERS = (7000, 7001, 7002, 7003)


@pytest.fixture(scope="module", params=["illumos", "solaris11.4"])
def site(request):
    with zone_site("iz", request.param) as built:
        built.run(f"mkdir -p {ROOT}/opt/app; chown 501 {ROOT}/opt/app")
        built.run(f"echo app:x:501:501::/opt/app:/bin/sh >> {ROOT}/etc/passwd")
        built.put(f"{ROOT}/opt/daemon", DAEMON)
        built.put(f"{ROOT}/opt/shop.xml", MANIFEST)
        built.until("the zone imports", lambda: built.run("zlogin web1 svccfg import /opt/shop.xml; echo ok", False))
        built.configure(*LINES)
        wait_until_replaced(built, {})
        yield built


def list_servers(site):
    """Map the argument of each server's sleep to its pids."""
    rows = [line.split() for line in site.run("ps -e -o pid= -o args=").splitlines()]
    return {number: [row[0] for row in rows if row[2:] == [str(number)]] for number in SERVERS}


def wait_until_replaced(site, before, *numbers):
    """Wait until each server runs exactly once, and those in `numbers` have a new process."""

    def is_replaced():
        now = list_servers(site)
        return all(len(pids) == 1 for pids in now.values()) and all(now[one] != before[one] for one in numbers)

    site.until(f"{numbers} are restarted", is_replaced, 150)
    site.until("all instances are online", lambda: set(site.run("svcs -Ho state '*:web*'").split()) == {"online"})


def test_command_runs_in_the_zone_as_its_user_with_its_variables(site):
    assert "app /opt/app daemon web1" in site.run("zlogin web1 cat /var/svc/log/sundog-web.daemon.log")


def test_restart_ends_everything_that_the_start_began(site):
    before = list_servers(site)
    site.run("sundog resource restart web.daemon")
    wait_until_replaced(site, before, 7001, 7002)
    assert list_servers(site)[7003] == before[7003]


@pytest.mark.only_on("illumos")
def test_stop_ends_everything_without_the_help_of_a_later_start(site):
    site.configure(*(line for line in LINES if not line.startswith("daemon:")))
    remaining = list_servers(site)
    site.configure(*LINES)
    wait_until_replaced(site, {})
    assert [number for number in SERVERS if remaining[number]] == [7000, 7003]


@pytest.mark.only_on("solaris11.4")
def test_dead_main_process_and_failed_probe_are_recovered(site):
    def has_probe_passed():
        checks = site.status("n1")["groups"]["web"]["watch"]
        return "job" in checks and checks["job"]["state"] == "good"

    # Until its probe has passed once, the resource counts as still starting.
    site.until("the probe passes", has_probe_passed)
    before = list_servers(site)
    site.run(f"kill -9 {before[7002][0]}; zlogin web1 touch /tmp/bad")
    wait_until_replaced(site, before, 7001, 7002, 7003)
    assert "stopped" in site.run("zlogin web1 cat /var/svc/log/sundog-web.job.log")


def test_service_that_the_zone_starts_by_itself_is_reported_with_a_remedy_that_works(site):
    remedy = f"zlogin web1 svcadm disable {FMRI}"
    site.until("the warning is shown", lambda: remedy in site.run("sundog health --json", check=False))
    before = list_servers(site)
    site.run(remedy)
    wait_until_replaced(site, before, 7000)
    site.until("the warning is gone", lambda: remedy not in site.run("sundog health --json", check=False))


def test_everything_starts_again_after_a_reboot_of_the_zone(site):
    before = list_servers(site)
    site.run("zoneadm -z web1 reboot")
    wait_until_replaced(site, before, *SERVERS)
    site.until("the one-shot has run again", lambda: site.run("zlogin web1 ls /tmp/once", check=False))


def test_group_stops_after_its_zone_has_halted(site):
    site.run("zoneadm -z web1 halt; sundog group offline web")
    assert "STOP-FAILED" not in site.run("sundog log")
    site.run("sundog group online web")
    wait_until_replaced(site, {})


@pytest.mark.only_on("illumos")
def test_command_that_calls_zlogin_itself_runs_once_after_a_restart(site):
    site.configure(*LINES, "old: {type: exec, start: '/usr/sbin/zlogin web1 exec sleep 7777 &', needs: [zone]}")
    listing = "pgrep -f '^sleep 7777'"
    first = site.until("it runs", lambda: site.run(listing, check=False))
    site.run("sundog resource restart web.old")
    assert first not in site.run(listing, check=False).split()
