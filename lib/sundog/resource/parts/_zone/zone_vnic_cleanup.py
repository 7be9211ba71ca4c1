"""Cleans up the VNICs that OmniOS creates for a zone's `net` with `global-nic` (omniosorg/pkg5, shared/vnic.ksh).

These VNICs are persistent and only a halt deletes them, so a host that crashed with the zone has them again after its
boot. Frames for the MAC address of a local VNIC never reach the wire. While the VNIC exists, this host and its other
zones cannot reach the zone on its new owner.
"""

from collections.abc import Iterator, Sequence

from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._zone import zone_file
from sundog.solaris.host import Host
from sundog.solaris.net import dladm
from sundog.solaris.zone import zones
from sundog.system.log import log


def find_vnics(host: Host, zone: str, texts: Sequence[str]) -> list[str]:
    """Return the existing VNICs that the zone files or the host's own zone configuration name. Raises CommandFailed."""
    if "global-nic" in zones.read_config_xml(zone):
        texts = [*texts, zones.export_config(host.run, zone)]
    names = {name for text in texts for name in zone_file.on_demand_vnics(text)}
    return sorted(names & dladm.list_vnics(host.run)) if names else []


def delete_vnics(host: Host, zone: str, texts: Sequence[str]) -> None:
    """Delete the VNICs of a zone that is not up here. A failure is only logged, and the preflight reports it."""
    try:
        names = find_vnics(host, zone, texts)
    except SundogError as error:
        log(f"sundog: cannot list the VNICs of zone {zone}: {error}")
        return
    for name in names:
        try:
            dladm.delete_vnic(host.run, name)
            log(f"sundog: deleted VNIC {name}, which zone {zone} had left on this host")
        except SundogError as error:
            log(f"sundog: cannot delete VNIC {name} of zone {zone}: {error}")


def leftover_problems(host: Host, zone: str, texts: Sequence[str], freed: Sequence[str] = ()) -> Iterator[Problem]:
    """Yield a problem for each VNIC that is left of a zone that is not up here. Raises CommandFailed.

    `freed` has the VNICs that will be gone before the zone starts.
    """
    for name in (vnic for vnic in find_vnics(host, zone, texts) if vnic not in freed):
        yield CodedProblem(
            "network-unusable",
            msg(
                "VNIC {name} of zone {zone} is on this host although the zone does not run here, and can keep "
                "this host from reaching the zone",
                name=name,
                zone=zone,
            ),
            f"dladm delete-vnic {name}",
        )
