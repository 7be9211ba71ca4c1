"""Who wants to join, and whether it can: pure. A host says its own; the host that invites judges it."""

import ipaddress
from dataclasses import dataclass
from typing import Any, Collection, Mapping, Optional, Sequence

from sundog.config.fields import Address, BadValue, Name
from sundog.config.model import Cluster, LanLink, WitnessHolder
from sundog.errors import SundogError

#: Clocks decide nothing in a cluster, but who reads two journals side by side goes by them.
APART_S = 30.0
NO_HOSTID = "00000000"


class NotAdmitted(SundogError):
    """The host cannot become a node of this cluster as it is."""


@dataclass(frozen=True)
class Guest:
    name: str
    addresses: tuple[str, ...]  # without prefix
    hostid: str
    clock: float  # seconds since 1970, when it was said
    controller: str = ""  # the address of its BMC

    def plain(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "addresses": list(self.addresses),
            "hostid": self.hostid,
            "clock": self.clock,
            "controller": self.controller,
        }


def guest_of(plain: Any) -> Guest:
    """What came over the line. Raises NotAdmitted when it is not of this form."""
    try:
        addresses = tuple(Address.parse(one).identity for one in plain["addresses"][:64])
        controller = Address.parse(plain["controller"]) if plain.get("controller") else ""
        hostid = f"{int(plain['hostid'], 16):08x}"
        return Guest(str(Name.parse(plain["name"])), addresses, hostid, float(plain["clock"]), str(controller))
    except BadValue as error:
        raise NotAdmitted(error.what, error.remedy) from None
    except (TypeError, ValueError, KeyError, AttributeError, OverflowError):
        raise NotAdmitted(
            "the host does not say its name, addresses, hostid and time",
            "install the same version of Sundog on both hosts",
        ) from None


@dataclass(frozen=True)
class Living:
    """What is known of the nodes that there are: who is up, and the hostids."""

    up: Collection[str]
    hostids: Mapping[str, str]

    def beside(self, guest: Guest) -> "Living":
        """With a guest that is joining."""
        return Living({*self.up, guest.name}, {**self.hostids, guest.name: guest.hostid})


def must_agree(guest: Guest, now: float) -> None:
    """Raises NotAdmitted where the clocks differ."""
    ahead = guest.clock - now
    if not abs(ahead) <= APART_S:
        raise NotAdmitted(
            f"the clock of {guest.name} is {_long(abs(ahead))} {'ahead of' if ahead > 0 else 'behind'} this cluster's",
            "have both hosts set theirs by NTP: svcadm enable network/ntp",
        )


def seats(guest: Guest, cluster: Cluster, living: Living) -> tuple[str, ...]:
    """The addresses that the guest has as a node, one in each network; () when it is the node that it is called.

    Such a host stands in cluster.yaml, and only lacks the files. Raises NotAdmitted.
    """
    same = next((name for name in cluster.nodes if name.casefold() == guest.name.casefold()), None)
    known = same == guest.name and same not in living.up and not lacking_addresses(guest, cluster)
    if same is not None and not known:
        raise NotAdmitted(
            f"there is a node {same} in cluster {cluster.name}, at {', '.join(cluster.nodes[same].addresses)}",
            "give this host a name of its own; to take that node's place, use 'sundog node replace'",
        )
    _hostid(guest, living)
    return () if known else _places(guest, cluster)


def lacking_addresses(guest: Guest, cluster: Cluster) -> Sequence[str]:
    """Return the addresses of the node of the guest's name that the guest does not have."""
    return sorted(_same(cluster.nodes[guest.name].addresses) - set(guest.addresses))


def _long(seconds: float) -> str:
    for unit, length in (("days", 86400), ("h", 3600), ("min", 60)):
        if seconds >= 2 * length:
            return f"{seconds / length:.0f} {unit}"
    return f"{seconds:.0f} s"


def _hostid(guest: Guest, living: Living) -> None:
    twin = next((name for name, hostid in living.hostids.items() if hostid == guest.hostid and name != guest.name), "")
    if twin:
        raise NotAdmitted(
            f"{guest.name} has the hostid of {twin}, {guest.hostid}: ZFS could not tell them apart",
            "is one a copy of the other? give one of them another hostid",
        )


def _places(guest: Guest, cluster: Cluster) -> tuple[str, ...]:
    found = []
    links = [link.network for link in cluster.links.values() if isinstance(link, LanLink)]
    for network in map(ipaddress.ip_network, (*links, *cluster.networks.values())):
        own = next((one for one in guest.addresses if ipaddress.ip_address(one) in network), None)
        if own is not None:
            found.append(own)
    if links and not any(
        ipaddress.ip_address(one) in ipaddress.ip_network(network) for one in found for network in links
    ):
        raise NotAdmitted(
            f"{guest.name} ({', '.join(guest.addresses) or 'no address'}) is in no network that the "
            f"cluster has a link on: {', '.join(links)}",
            "give it an address there: ipadm create-addr",
        )
    for one in found:
        owner = _owner(one, cluster)
        if owner:
            raise NotAdmitted(
                f"address {one} of {guest.name} is taken: it is {owner}",
                "give this host an address of its own: ipadm create-addr",
            )
    return tuple(found)


def _owner(address: str, cluster: Cluster) -> Optional[str]:
    """What the cluster has the address for."""
    for node in cluster.nodes.values():
        if address in _same(node.addresses):
            return f"that of node {node.name}"
    for group in cluster.groups.values():
        if f"address {address}" in group.holds:
            return f"the floating address of group {group.name}"
    for holder in cluster.holders.values():
        if isinstance(holder, WitnessHolder) and address in _same([holder.address]):
            return f"that of witness {holder.name}"
    for node_name, levels in cluster.fence.items():
        if address in _same([getattr(level.params, "address", "") for level in levels]):
            return f"that of the controller of node {node_name}"
    return None


def _same(addresses: Sequence[str]) -> set[str]:
    """As ipaddress writes them."""
    return {str(ipaddress.ip_address(one)) for one in addresses if one}
