"""The shutdown of the only node that can run a group ends, whatever failures the group has had there."""

import pytest

from sundog.core.placement import constraints
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow


def boot_on_last_resort(folder):
    """Return a site whose group has failed on n1, and runs there again because the other nodes are drained or off."""
    site = VirtualSite(folder, ("n1", "n2", "n3"), more="protection: {shutdown: 40s}", timeout_s=6).boot()
    site.sh("n1", "sundog node drain n3 --reason repair")
    site["n1"].check_results["tcp.server"] = lambda: ProbeResult(BAD, "no reply")
    site.until("the group has failed over", lambda: site.owner("n1") == "n2", 600)
    site["n1"].check_results.clear()
    site["n2"].disable()
    site.until("the group has returned", lambda: site.owner("n1") == "n1" and not site["n2"].is_running, 90)
    site.sh("n1", "sundog node drain n2 --reason repair")
    site.start("n2")
    site.until("n2 has a lease", lambda: site.status("n2").get("lease_s"))
    site.remember()
    return site


@pytest.mark.parametrize("is_host", [True, False], ids=["host", "coordinator"])
@scenario
def test_group_is_not_assigned_again_to_the_node_that_shuts_down(tmp_path, is_host):
    site = boot_on_last_resort(tmp_path)
    (site["n1"].shut_down if is_host else site["n1"].disable)()
    site.until("the coordinator has ended", lambda: not site["n1"].is_running, 30)
    assert not site.said("GROUP-STARTING") and not site["n1"].resets


@scenario
def test_host_shuts_down_although_the_leader_keeps_assigning_its_group(tmp_path, monkeypatch):
    site = boot_on_last_resort(tmp_path)
    monkeypatch.setattr(constraints, "absence_objection", lambda node, nodes: nodes.down.get(node), raising=False)
    site["n1"].shut_down()
    site.until("n1 is off", lambda: not site["n1"].is_on, 60)
    assert site.said("GROUP-STARTING") and not site["n1"].resets
