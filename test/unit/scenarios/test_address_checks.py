"""The check that `sundog group add` gives an address disturbs no zone, and delays no recovery of its zone."""

from asyncio import sleep

import pytest

from sundog.config.yaml_editor import with_value
from sundog.monitord.health_state import BAD, ProbeResult
from unit.console.builder.test_several_zones import plan, site
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

pytestmark = pytest.mark.full


def write_cluster(zones, group_recovery):
    """Return the wizard's group for zones that answer only on a port. Commands stand in for the zones."""
    inventory = site(*zones)
    for zone in inventory["nodes"]["n2"]["zones"]:
        zone["address_checks"] = dict.fromkeys(zone["address_checks"], "tcp:80")
    group = {**plan(inventory, zone_more=",".join(zones[1:]))["group"], "nodes": ["n1", "n2"], **group_recovery}
    names = [name for name, keys in group["resources"].items() if keys.pop("config", None)]
    for name in names:
        group["resources"][name].update(type="exec", start=f"/bin/{group['resources'][name].pop('zone')}")
    return with_value(SHAPES["three nodes"], ["groups"], {"web": group}), names


@pytest.mark.parametrize("group_recovery", [{}, {"recovery": {"final": "stop-group"}}], ids=["default", "final"])
@pytest.mark.parametrize("zones", [["web1"], ["web1", "wiki"]], ids=["alone", "neighbours"])
def test_a_silent_address_is_reported_and_a_later_crash_is_still_recovered(tmp_path, zones, group_recovery):
    source, names = write_cluster(zones, group_recovery)

    async def scene(cluster):
        owner = cluster["n1"]
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        await sleep(40)
        owner.check_results[f"web.{names[0]}-tcp"] = ProbeResult(BAD, "connection refused")
        await sleep(150)
        assert "connection refused" in (await owner.sundog("health")).out
        assert [len(owner.resource("web", name).runs) for name in names] == [1] * len(names)

        owner.resource("web", names[0]).is_active = False
        await sleep(60)
        assert cluster.is_online("web", "n1") and owner.resource("web", names[0]).is_active
        assert [len(owner.resource("web", name).runs) for name in names[1:]] == [1] * len(names[1:])

    run_cluster(tmp_path, source, scene)
