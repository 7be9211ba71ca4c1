"""The VNICs that OmniOS's brands create for a `net` with `global-nic` (omniosorg/pkg5, src/brand/shared/vnic.ksh).

They are created before the zone is ready and deleted after it has halted. They are persistent, so a host that crashes
while the zone runs still has them after its next boot.
"""

from __future__ import annotations

from sunlab.net import routes
from sunlab.spawn import run
from sunlab.zones import config
from sunlab.zones.config import ZoneConfig, ZoneResource

DLADM = "/usr/sbin/dladm"


def on_demand_nets(zone_config: ZoneConfig) -> list[ZoneResource]:
    return [net for net in zone_config.resources_of_kind("net") if net.get("global-nic") and not net.get("address")]


def lower_link(net: ZoneResource) -> str:
    """Return the link under the VNIC. For `auto`, this is the interface of the route to the allowed address.

    Raises OSError.
    """
    if net.get("global-nic") != "auto":
        return net.get("global-nic")
    if not net.get("allowed-address"):
        raise OSError("ERROR: Cannot use 'auto' global NIC without allowed-address.")
    route = routes.find_route(net.get("allowed-address").partition("/")[0])
    if route is None:
        raise OSError(f"ERROR: Could not determine global-nic for {net.get('physical')}")
    return route.interface


def create(zone: str, zone_config: ZoneConfig) -> None:
    """Create the VNICs that do not exist yet.

    A random MAC address is saved in the zone's configuration. Raises OSError.
    """
    for net in on_demand_nets(zone_config):
        name = net.get("physical")
        over = lower_link(net)
        if run([DLADM, "show-vnic", name])[0] == 0:
            continue
        mac = ["-m", net.get("mac-addr")] if net.get("mac-addr") else []
        vlan = ["-v", net.get("vlan-id")] if net.get("vlan-id") not in ("", "0") else []
        status, output = run([DLADM, "create-vnic", "-l", over, *mac, *vlan, name])
        if status:
            raise OSError(f"{output}ERROR: Could not create VNIC {name}/{over}")
        if not mac:
            net.pairs["mac-addr"] = run([DLADM, "show-vnic", "-p", "-o", "macaddress", name])[1].strip()
            config.save(zone, zone_config)


def delete(zone_config: ZoneConfig) -> None:
    """Delete the VNICs. Errors are ignored, so that they do not fail the halt."""
    for net in on_demand_nets(zone_config):
        run([DLADM, "delete-vnic", net.get("physical")])
