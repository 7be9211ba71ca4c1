"""A group with a zone starts with its address, and stops in order, also when its host shuts down.

The tests run on both platforms, except that of the VNIC, in which no zone runs.
"""

import pytest

from lab.groups.zone_site import ROOT, zone_site

pytestmark = [pytest.mark.lab, pytest.mark.timeout(280), pytest.mark.xdist_group("lab-zone-group")]
INSTANCE = "svc:/system/sundog/resource/zone:web,zone"
#: Its stop succeeds only if the zone stays up for a while.
SLOW_STOP = (
    "app: {type: exec, oneshot: true, start: /usr/bin/true, needs: [zone], "
    "stop: '/usr/bin/sleep 6; zlogin web1 svcs -Ho state multi-user > /var/tmp/seen; sync'}"
)


@pytest.fixture(scope="module", params=["illumos", "solaris11.4"])
def built(request):
    with zone_site("zg", request.param) as site:
        yield site


@pytest.fixture
def site(built):
    built.until("the coordinator responds", lambda: built.status("n1"))
    built.run("sundog group online web")
    built.wait_online()
    return built


def test_mounts_and_logins_of_the_zone_do_not_block_the_stop(site):
    site.run("zlogin web1 '/usr/bin/sleep 9999 </dev/null >/dev/null 2>&1 &'")
    assert f"/tank/www - {ROOT}/www lofs" in site.run("mount -p")
    assert site.run("pgrep -z web1 -x sleep") in site.run(f"fuser -c /tank /tank/web1 {ROOT}", check=False).split()
    site.run("sundog group offline web")
    assert "web0" not in site.run("dladm show-link; cat /etc/ipadm/ipadm.conf")


def test_zone_outlives_its_dependents_at_the_shutdown_of_an_upgraded_host(site):
    site.configure(SLOW_STOP)
    # An earlier release has written the instance without the dependency, and recorded another fingerprint.
    site.run(f"svccfg -s {INSTANCE} delpg host-services; svcadm refresh {INSTANCE}")
    site.until("the dependency is gone", lambda: "system/zones" not in site.run(f"svcs -d {INSTANCE}"))
    site.run("rm /var/run/sundog/layout_fingerprint; kill -9 " + site.pid("n1"))
    site.until("the dependency is written", lambda: "system/zones" in site.run(f"svcs -d {INSTANCE}"))
    site.wait_online()
    site.run("init 5")
    site.until("the host is off", lambda: not site.lab.init_pids().get("n1"))
    site.boot()
    assert site.run("cat /var/tmp/seen") == "online"
    site.wait_online()
    site.configure()


@pytest.mark.only_on("illumos")
def test_crashed_host_deletes_the_vnic_that_its_zone_had_borrowed(site):
    site.run("sundog group offline web")
    site.run("dladm create-vnic -l net0 web0; sync")
    site.lab.kill("n1")
    site.boot()
    site.until("the coordinator responds", lambda: site.status("n1"))
    site.until("the VNIC is gone", lambda: "web0" not in site.run("dladm show-link; cat /etc/ipadm/ipadm.conf"))


def test_zone_gets_its_address_on_a_link_that_it_lacked_at_its_first_boot(site):
    site.run(f"rm -f {ROOT}/etc/ipadm/ipadm.conf; sundog group offline web; sundog group online web")
    assert "10.62.0.100" in site.run("zlogin web1 ipadm show-addr")
