"""VNICs over a host's datalink, including VNICs in the network namespace of another process, as in a zone."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.groups.methods_site import Site
from lab.two_hosts import answers, plan, until
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("lab-network")]

CREATE_IN_NAMESPACE = """
import sys
sys.path.insert(0, "/usr/lib/sunlab/lib")
from sunlab.net import vnic
print(vnic.create("net0", "net0", pid=int(sys.argv[1])).hex(":"))
"""
ZONE_INSTANCE = """select system/sundog/resource/zone
add g,zone
select g,zone
addpg sundog application
setprop sundog/config = astring: /var/tmp/app.cfg
refresh
"""
ZONE = """create -b
set zonepath=/tank/app
set ip-type=exclusive
add net; set physical=app0; set allowed-address=10.0.0.78/24; end
"""


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    hosts = plan("vn")
    hosts["nodes"]["n2"]["platform"] = "solaris11.4"
    hosts["files"] = {"/opt/permits.py": str(Path(__file__).parents[1] / "permits.py")}
    with Lab.up(hosts) as built:
        for node in built.spec.nodes:
            built.wait_booted(node, 60)
        yield built


def test_vnic_in_another_namespace_has_its_own_mac_and_reaches_the_network(lab: Lab) -> None:
    with lab.popen("n1", ["/usr/bin/unshare", "-n", "sh", "-c", "echo $$; exec sleep 1000"], stdout=-1) as zone:
        assert zone.stdout is not None
        pid = zone.stdout.readline().decode().strip()
        mac = lab.exec("n1", ["/usr/bin/python3", "-IS", "-c", CREATE_IN_NAMESPACE, pid]).stdout.strip()
        assert mac.startswith("02:08:20:")
        inside = ["nsenter", "-t", pid, "-n", "ip"]
        assert mac in lab.exec("n1", [*inside, "link", "show", "net0"]).stdout
        lab.exec("n1", [*inside, "address", "add", "10.0.0.77/24", "dev", "net0"])
        lab.exec("n1", [*inside, "link", "set", "net0", "up"])
        assert answers(lab, "client", "10.0.0.77")
        zone.kill()
    assert "10.0.0.77" not in lab.exec("n1", ["ipadm", "show-addr"]).stdout


@pytest.mark.timeout(240)
def test_vnic_is_healthy_while_its_zone_uses_it_and_the_address_is_announced(lab: Lab) -> None:
    site = Site(lab)
    nic = "group=g resource=nic vnic=app0 over=net0"
    zone = "group=g resource=zone zone=app config=/var/tmp/app.cfg"
    for node, disk, listed in (("n1", "c0t1d0s0", ["app0"]), ("n2", "c0t2d0s0", ["app0", "app/app0"])):
        site.permits(node)
        lab.exec(node, ["sh", "-c", "cat > /var/tmp/app.cfg"], input=ZONE)
        site.sh(node, f"zpool create -o cachefile=none tank {disk} && zonecfg -z app -f /var/tmp/app.cfg")
        site.run_on(node, ["/usr/sbin/svccfg", "-f", "-"], input=ZONE_INSTANCE)
        assert site.method(node, f"vnic start {nic}") == 0
        site.sh(node, "zoneadm -z app install && zoneadm -z app detach")
        # The client never refreshes this ARP entry by itself, so only an announcement corrects it.
        site.sh("client", "ip neigh replace 10.0.0.78 lladdr 2:8:20:0:0:1 nud stale dev net0")
        for words in (f"zone start {zone}", f"vnic probe {nic}", f"vnic start {nic}"):
            assert site.method(node, words) == 0, site.sh(node, "tail -1 /var/tmp/asked")
        until(lambda: "02:08:20:00:00:01" not in site.sh("client", "ip neigh show 10.0.0.78"), "the announcement")
        until(lambda: answers(lab, "client", "10.0.0.78"), "the zone's address")
        assert [name for name in site.sh(node, "dladm show-link -p -o link").split() if "app" in name] == listed
        assert site.method(node, f"vnic stop {nic}") == 1
        assert "app0 is in use" in site.sh(node, "tail -1 /var/tmp/asked")
        assert site.method(node, f"zone stop {zone}") == site.method(node, f"vnic stop {nic}") == 0
        assert site.method(node, f"vnic probe {nic}") == 1
