"""`group remove --zone` takes along exactly what belongs to the zone."""

import pytest

from sundog.cli.local._group_removal import select_resources, without_resources
from sundog.cli.parts.command_context import Failed
from sundog.config.load import parse
from sundog.resource import parameters
from unit.two_nodes import TWO

GROUPS = """groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank}
      own: {type: zpool, pool: own}
      a: {type: zone, zone: a, config: a.cfg, needs: [data]}
      b: {type: zone, zone: b, config: b.cfg, needs: [data, own]}
      ip: {type: floating-ip, address: 10.0.0.102/24, zone: b, needs: [b]}
    monitors:
      page-a: {type: tcp, port: 80, zone: a}
      page-b: {type: tcp, port: 80, host: 10.0.0.102}
      gateway: {type: ping, targets: [10.0.0.254]}
"""
FILES = {f"{zone}.cfg": f"create -b\nset zonepath=/tank/{zone}\nset ip-type=shared\n" for zone in "ab"}


def remove(zones, more=""):
    old = parse(TWO + GROUPS + more, name="c.yaml", types=parameters(), files=FILES)
    return without_resources(old, old.groups["web"], select_resources(old.groups["web"], zones))


def test_zone_takes_its_address_its_monitor_and_the_pool_that_only_it_needs():
    new = remove(["b"])
    assert [one.name for one in new.groups["web"].resources] == ["data", "a"]
    assert [one.name for one in new.groups["web"].monitors] == ["page-a", "gateway"]
    assert list(new.files) == ["a.cfg"]


@pytest.mark.parametrize("zones", [[], ["a", "b"]])
def test_the_last_zones_take_the_group_along(zones):
    assert remove(zones).groups == {}


@pytest.mark.parametrize(
    ("zones", "more", "said"),
    [
        (["c"], "", "has no zone c"),
        (["b"], "      vague: {type: command, run: /opt/check}\n", "monitor vague"),
        ([], "  app: {nodes: [n1], after: [web], resources: {run: {type: exec, start: /opt/app}}}\n", "web"),
    ],
)
def test_removal_is_refused_with_its_reason(zones, more, said):
    with pytest.raises(Failed, match=said):
        remove(zones, more)


def test_a_zone_that_another_needs_leaves_only_if_both_are_named():
    old = parse(TWO + GROUPS.replace("[data, own]", "[a, own]"), name="c.yaml", types=parameters(), files=FILES)
    with pytest.raises(Failed, match="need a zone that is removed: b"):
        select_resources(old.groups["web"], ["a"])
    assert select_resources(old.groups["web"], ["a", "b"]) == ["data", "own", "a", "b", "ip"]
