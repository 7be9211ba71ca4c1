"""The prefix length of a floating address changes while the address is up."""

from dataclasses import replace

import pytest

from sundog.config.diff import resources_to_stop
from sundog.config.fields import Cidr
from sundog.resource import floating_ip
from unit import scripted
from unit.daemon.config_changes.test_node_checks import cluster
from virtual.shapes import DISK, build_nodes

SOURCE = """
groups:
  web:
    nodes: [n1, n2]
    resources:
      vip: {type: floating-ip, address: KEYS}
      app: {type: exec, start: /opt/app, needs: [vip]}
"""


def configure(keys):
    return cluster(build_nodes(2, DISK) + SOURCE.replace("KEYS", keys))


@pytest.mark.parametrize(
    "keys, restarts",
    [
        ("192.0.2.100/32", False),
        ("192.0.2.100/31", True),
        ("192.0.2.101/32", True),
        ("192.0.2.100/32, interface: net1", True),
        ("192.0.2.100/32, watch: off", True),
    ],
)
def test_only_the_prefix_length_changes_without_a_restart(keys, restarts):
    stops = resources_to_stop(configure("192.0.2.100/24"), configure(keys), "web")
    assert stops == (["vip", "app"] if restarts else [])


def test_address_of_a_zone_changes_without_a_restart_too():
    old = configure("192.0.2.100/24").groups["web"].find_resource("vip")
    old = replace(old, params=old.params._replace(zone="web1"))
    assert old.changes_prefix(replace(old, params=old.params._replace(address=Cidr("192.0.2.100/32"))))


@pytest.mark.parametrize("zone", [None, "web1"])
def test_address_follows_each_change_once(monkeypatch, zone):
    monkeypatch.setattr(floating_ip, "_followed_prefixes", {})
    name = f"net0/{floating_ip.address_label('192.0.2.100')}"
    host, script = scripted.host(
        **{"ipadm show-addr": (0, f"{name}:static:ok:192.0.2.100/24\n", ""), "ipadm set-addrprop": (0, "", "")},
    )
    for prefix in (24, 24, 32, 32):
        floating_ip.maintain_resource(host, floating_ip.Params(Cidr(f"192.0.2.100/{prefix}"), zone=zone))
    assert script.asked[2:] == [f"ipadm set-addrprop -t -p prefixlen=32 {name}"]
