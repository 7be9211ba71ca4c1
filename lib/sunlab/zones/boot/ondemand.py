"""The VNICs that OmniOS's brands make for a `net` with `global-nic` (omniosorg/pkg5, src/brand/shared/vnic.ksh).

They are made before the zone is ready and deleted after it has halted. They are persistent, so a host that crashes
with the zone has them again after its boot.
"""

from __future__ import annotations

from sunlab.net import routes
from sunlab.spawn import run
from sunlab.zones import config
from sunlab.zones.config import Resource, ZoneConfig

DLADM = "/usr/sbin/dladm"


def nets(own: ZoneConfig) -> list[Resource]:
    return [net for net in own.all_of("net") if net.get("global-nic") and not net.get("address")]


def lower_link(net: Resource) -> str:
    """`auto` is the interface of the route to the allowed address. Raises OSError."""
    if net.get("global-nic") != "auto":
        return net.get("global-nic")
    if not net.get("allowed-address"):
        raise OSError("ERROR: Cannot use 'auto' global NIC without allowed-address.")
    route = routes.toward(net.get("allowed-address").partition("/")[0])
    if route is None:
        raise OSError(f"ERROR: Could not determine global-nic for {net.get('physical')}")
    return route.interface


def create(zone: str, own: ZoneConfig) -> None:
    """A VNIC that exists is used as it is. A random MAC address is saved in the configuration. Raises OSError."""
    for net in nets(own):
        name = net.get("physical")
        over = lower_link(net)
        if run([DLADM, "show-vnic", name])[0] == 0:
            continue
        mac = ["-m", net.get("mac-addr")] if net.get("mac-addr") else []
        vlan = ["-v", net.get("vlan-id")] if net.get("vlan-id") not in ("", "0") else []
        status, said = run([DLADM, "create-vnic", "-l", over, *mac, *vlan, name])
        if status:
            raise OSError(f"{said}ERROR: Could not create VNIC {name}/{over}")
        if not mac:
            net.pairs["mac-addr"] = run([DLADM, "show-vnic", "-p", "-o", "macaddress", name])[1].strip()
            config.save(zone, own)


def delete(own: ZoneConfig) -> None:
    """One that cannot be deleted fails no halt."""
    for net in nets(own):
        run([DLADM, "delete-vnic", net.get("physical")])
