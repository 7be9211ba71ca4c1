"""Side effects of a zone's brand on its host (package servers, VNICs, the zonepath's parent), and Solaris's checks.

Solaris has no `svcs -z`, so the services of a zone are checked differently there.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from conformance.zone import silent_publisher
from lab.groups.methods_site import Site
from lab.two_hosts import plan
from sunlab.lab import Lab
from sunlab.smf.client import DOOR

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240), pytest.mark.xdist_group("lab-zone-hosts")]

FILE = "/var/tmp/app.cfg"
METHOD_ARGS = f"group=g resource=zone zone=app config={FILE}"
#: Evaluates and prints an expression, with the product's own modules.
EVALUATE = f"""
import sys
sys.path.insert(0, "/usr/lib/sundog/lib")
from sundog.resource import zone
from sundog.solaris.host import Host
host, p = Host(), zone.Params("app", "{FILE}")
print(eval(sys.argv[1]))
"""


@pytest.fixture(scope="module")
def built() -> Iterator[Site]:
    """Yield a site where n1 runs illumos and n2 runs Solaris."""
    hosts = plan("zh")
    hosts["nodes"]["n2"]["platform"] = "solaris11.4"
    hosts["files"] = {"/opt/permits.py": str(Path(__file__).parents[1] / "permits.py")}
    with Lab.up(hosts) as lab:
        site = Site(lab)
        for node in lab.spec.nodes:
            lab.wait_booted(node, 60)
            site.permits(node)
        yield site


@pytest.fixture
def site(built: Site) -> Iterator[Site]:
    yield built
    for node in ("n1", "n2"):
        built.sh(
            node,
            "zoneadm -z app halt; zonecfg -z app delete -F; zpool destroy -f tank; dladm delete-vnic app0; "
            "rm -rf /var/sundog/zones /tank /zones /var/tmp/app.attach_log.*",
        )


def install(site: Site, node: str, text: str, pool_options: str = "") -> None:
    """Install the zone as the manual describes."""
    site.lab.exec(node, ["sh", "-c", f"cat > {FILE}"], input=text)
    site.sh(
        node,
        f"zpool create -f -o cachefile=none {pool_options} tank c0t{node[1]}d0s0 && "
        f"{{ test ! -d /zones/app || chmod 700 /zones/app; }} && "
        f"{{ cat {FILE}; echo; }} | zonecfg -z app -f - && "
        "zoneadm -z app install && zoneadm -z app detach && zonecfg -z app delete -F",
    )


def start(site: Site, node: str) -> None:
    assert site.method(node, f"zone start {METHOD_ARGS}") == 0, site.sh(node, "tail -1 /var/tmp/asked")


def evaluate(site: Site, node: str, expression: str) -> str:
    return site.lab.exec(node, ["/usr/bin/python3", "-I", "-c", EVALUATE, expression], timeout=90).stdout.strip()


def test_start_contacts_an_unresponsive_package_server_only_once(site: Site) -> None:
    install(site, "n1", "create -t sparse\nset zonepath=/tank/app\n")
    with silent_publisher(lambda line: site.sh("n1", line)) as requests:
        start(site, "n1")
        site.until(lambda: site.sh("n1", f"cat {requests}") == "request")


def test_the_last_line_of_a_zones_file_counts_without_a_newline(site: Site) -> None:
    install(site, "n1", "create -b\nset zonepath=/tank/app\nset ip-type=exclusive")
    start(site, "n1")
    assert site.sh("n1", "zoneadm -z app list -p").split(":")[6] == "excl"


def test_a_host_that_crashed_with_a_zone_deletes_the_vnic_that_the_brand_made(site: Site) -> None:
    install(
        site,
        "n1",
        "create -t sparse\nset zonepath=/tank/app\nadd net; set physical=app0; set global-nic=net0\n"
        "set mac-addr=2:8:20:1:2:3; set allowed-address=10.0.0.78/24; end\n",
    )
    start(site, "n1")
    evaluate(site, "n1", "zone.clean_up_standby(host, p), zone.recover_after_boot(host, p)")
    assert "app0" in site.sh("n1", "dladm show-link")
    site.crash("n1")
    site.sh("n1", "svcadm enable -s system/zones")
    assert "2:8:20:1:2:3" in site.sh("n1", "dladm show-vnic app0")
    assert "dladm delete-vnic app0" in evaluate(site, "n1", "zone.preflight(host, p)")
    evaluate(site, "n1", "zone.recover_after_boot(host, p)")
    assert "app0" not in site.sh("n1", "dladm show-link; cat /etc/ipadm/ipadm.conf")
    assert evaluate(site, "n1", "zone.preflight(host, p)") == "[]"


def test_a_zone_at_the_top_of_its_pool_is_refused_with_the_reason(site: Site) -> None:
    install(site, "n1", "create -t sparse\nset zonepath=/zones/app\n", "-m /zones/app")
    assert "/zones, the parent of its zonepath, is not" in evaluate(site, "n1", "zone.preflight(host, p)")
    assert site.method("n1", f"zone start {METHOD_ARGS}") == 1
    assert "/zones, the parent of its zonepath, is not" in site.sh("n1", "tail -1 /var/tmp/asked")


def test_the_services_of_a_zone_are_checked_on_solaris(site: Site) -> None:
    install(site, "n2", "create -b\nset zonepath=/tank/app\n")
    start(site, "n2")
    site.until(lambda: site.sh("n2", "zlogin app svcs -Ho state multi-user-server || true") == "online", 60)
    assert evaluate(site, "n2", "zone.run_secondary_check(host, p).condition.name") == "ONLINE"
    assert evaluate(site, "n2", "zone.probe(host, p).condition.name") == "ONLINE"
    site.sh("n2", "zlogin app svcadm milestone single-user")
    site.until(lambda: evaluate(site, "n2", "bool(zone.probe(host, p).unavailable)") == "True", 60)
    site.sh("n2", "zoneadm -z app halt")
    assert evaluate(site, "n2", "zone.run_secondary_check(host, p).condition.name") == "FAILED"


def test_a_shutdown_that_the_zone_has_lost_is_requested_again(site: Site) -> None:
    install(site, "n1", "create -b\nset zonepath=/tank/app\n")
    start(site, "n1")
    site.until(lambda: site.sh("n1", "zlogin app svcs -Ho state multi-user-server || true") == "online", 60)
    # As just after a boot, the zone's SMF does not listen when the first request arrives.
    site.sh("n1", f"zlogin app mv {DOOR} {DOOR}.hidden")
    late_start = f"until pgrep -f 'app shut[d]own'; do sleep 0.1; done; sleep 3; zlogin app mv {DOOR}.hidden {DOOR}"
    with site.lab.popen("n1", ["timeout", "60", "sh", "-c", late_start]):
        is_down = evaluate(site, "n1", "zone.shut_down(host, 'app', zone.Brand(stop_timeout_s=60))")
    assert is_down == "True"


def test_zone_restarts_if_its_attach_fails_only_in_pkg_for_lack_of_space(site: Site) -> None:
    """On a full pool of illumos, `zfs set` still works from reserved space, while a write to a file fails."""
    install(site, "n1", "create -t sparse\nset zonepath=/tank/app\n")
    start(site, "n1")
    assert site.method("n1", f"zone stop {METHOD_ARGS}") == 0
    site.sh("n1", "test -c /dev/full && ln -sf /dev/full /tank/app/root/var/pkg/lock")
    start(site, "n1")
    assert "No space left" in site.sh("n1", "cat /var/tmp/app.attach_log.*")
    properties = site.sh("n1", "zfs list -H -o mountpoint,canmount,zoned tank/app/ROOT/zbe")
    assert properties.split() == ["legacy", "noauto", "on"]


def test_zone_starts_after_a_crash_in_the_middle_of_its_attach(site: Site) -> None:
    install(site, "n1", "create -t sparse\nset zonepath=/tank/app\n")
    # The brand's script sets canmount before it makes the mount point legacy.
    for name in ("tank/app/ROOT/zbe/svc", "tank/app/ROOT/zbe/fm"):
        site.sh("n1", f"zfs set canmount=noauto {name} && zfs inherit mountpoint {name}")
    site.sh("n1", "zfs set canmount=noauto tank/app/ROOT/zbe && zpool export tank")
    site.sh("n1", "zpool import -o cachefile=none tank && test ! -e /tank/app/root/etc")
    start(site, "n1")


def test_detached_sparse_zone_starts_after_a_refused_attach(site: Site) -> None:
    mount = "add fs; set dir=/mnt; set special=/tank/shared; set type=lofs; end"
    install(site, "n1", "create -t sparse\nset zonepath=/tank/app\n")
    site.sh("n1", f"echo '{mount}' >> {FILE}")
    assert site.method("n1", f"zone start {METHOD_ARGS}") != 0
    assert site.sh("n1", "zfs get -H -s local zoned,mountpoint tank/app/ROOT/zbe/svc tank/app/ROOT/zbe/fm") == ""
    site.sh("n1", "mkdir /tank/shared")
    start(site, "n1")


def test_sparse_zone_starts_although_an_earlier_release_has_confined_the_datasets_of_its_brand(site: Site) -> None:
    install(site, "n1", "create -t sparse\nset zonepath=/tank/app\n")
    site.sh("n1", "zfs set zoned=on tank/app/ROOT/zbe/svc tank/app/ROOT/zbe/fm")
    start(site, "n1")
    assert site.sh("n1", "zfs list -H -r -o mountpoint,zoned tank/app/ROOT/zbe").split() == ["legacy", "on"] * 3
