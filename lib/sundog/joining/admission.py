"""Decides whether a host can join the cluster.

The joining host describes itself, and the inviting host runs these pure checks.
"""

import ipaddress
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sundog._cautions import after_drain
from sundog.config.fields import Address, BadValue, Name, Network
from sundog.config.model import Cluster, LanLink, WitnessHolder
from sundog.config.new_node import NewNode, sites_in_subnet
from sundog.config.sections.heartbeat_links import is_in_subnets
from sundog.durations import format_duration
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.records import dataclass

#: The cluster does not depend on wall clocks, but an operator who compares two journals does.
MAX_CLOCK_SKEW_S = 30.0


class NotAdmitted(SundogError):
    """The host cannot become a node of this cluster as it is."""


@dataclass(frozen=True)
class JoiningHost:
    """A host that wants to join, as it describes itself."""

    name: str
    addresses: tuple[str, ...]  # without prefix
    hostid: str
    clock: float  # seconds since 1970, at the time of sending
    controller: str = ""  # the address of its BMC
    site: str = ""
    votes: int | None = None
    subnet: str = ""  # of the address from which it has connected
    inviter_address: str = ""  # to which it has connected

    def plain(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "addresses": list(self.addresses),
            "hostid": self.hostid,
            "clock": self.clock,
            "controller": self.controller,
            "site": self.site,
            "votes": self.votes,
            "subnet": self.subnet,
            "inviter_address": self.inviter_address,
        }


def parse_joining_host(plain: Any) -> JoiningHost:
    """Parse the description that a joining host has sent. Raises NotAdmitted if it is malformed."""
    try:
        addresses = tuple(Address.parse(address).identity for address in plain["addresses"][:64])
        controller = Address.parse(plain["controller"]) if plain.get("controller") else ""
        hostid = f"{int(plain['hostid'], 16):08x}"
        return JoiningHost(
            str(Name.parse(plain["name"])),
            addresses,
            hostid,
            float(plain["clock"]),
            str(controller),
            str(Name.parse(plain["site"])) if plain.get("site") else "",
            {None: None, 0: 0, 1: 1}[plain.get("votes")],
            str(Network.parse(plain["subnet"])) if plain.get("subnet") else "",
            str(Address.parse(plain["inviter_address"])) if plain.get("inviter_address") else "",
        )
    except BadValue as error:
        raise NotAdmitted(error.what, error.remedy) from None
    except (TypeError, ValueError, KeyError, AttributeError, OverflowError):
        raise NotAdmitted(
            msg("the host did not send its name, addresses, hostid and time"),
            msg("install the same version of Sundog on both hosts"),
        ) from None


@dataclass(frozen=True)
class KnownNodes:
    """The existing nodes that are up, and the hostids of the nodes."""

    up: Collection[str]
    hostids: Mapping[str, str]

    def with_joiner(self, joiner: JoiningHost) -> "KnownNodes":
        """Return a copy that includes a host that is joining."""
        return KnownNodes({*self.up, joiner.name}, {**self.hostids, joiner.name: joiner.hostid})


def check_clock(joiner: JoiningHost, now: float) -> None:
    """Raise NotAdmitted if the joining host's clock differs too much from `now`."""
    ahead = joiner.clock - now
    if not abs(ahead) <= MAX_CLOCK_SKEW_S:
        if ahead > 0:
            problem = msg("the clock of {joiner} is {duration} ahead of this cluster's")
        else:
            problem = msg("the clock of {joiner} is {duration} behind this cluster's")
        raise NotAdmitted(
            problem.format(joiner=joiner.name, duration=_format_duration(abs(ahead))),
            msg("synchronise both hosts with NTP: svcadm enable network/chrony, or network/ntp if the host has that"),
        )


def choose_addresses(joiner: JoiningHost, cluster: Cluster, known_nodes: KnownNodes) -> tuple[str, ...]:
    """Return the addresses that the joining host gets as a node, one in each network. Raises NotAdmitted.

    Returns () if cluster.yaml already lists this host as a node, so that it only needs the files.
    """
    existing = next((name for name in cluster.nodes if name.casefold() == joiner.name.casefold()), None)
    is_rejoining = existing == joiner.name and existing not in known_nodes.up and not missing_addresses(joiner, cluster)
    if existing is not None and not is_rejoining:
        raise NotAdmitted(
            msg(
                "there is a node {node} in cluster {cluster}, at {addresses}",
                node=existing,
                cluster=cluster.name,
                addresses=", ".join(cluster.nodes[existing].addresses),
            ),
            msg("give this host a unique name; to replace that node, use 'sundog node replace'"),
        )
    _check_hostid(joiner, known_nodes)
    return () if is_rejoining else _choose_new_addresses(joiner, cluster)


def plan_node(joiner: JoiningHost, cluster: Cluster, known_nodes: KnownNodes, home_site: str) -> NewNode | None:
    """Return the node to add, or None if cluster.yaml already lists the host. Raises NotAdmitted."""
    addresses = choose_addresses(joiner, cluster, known_nodes)
    if not addresses:
        listed = cluster.nodes[joiner.name]
        if joiner.site not in ("", listed.site) or joiner.votes not in (None, listed.votes):
            raise NotAdmitted(
                msg("the configuration lists {joiner} with another site or other votes", joiner=joiner.name),
                msg("leave out --site and --votes, or apply the change first"),
            )
        return None
    link = _link_to_extend(joiner, cluster)
    return NewNode(joiner.name, addresses, joiner.site, joiner.votes, home_site, joiner.subnet if link else "", link)


def _link_to_extend(joiner: JoiningHost, cluster: Cluster) -> str:
    """Return the link to which a host with a site has connected from a new subnet, or ""."""
    if not (joiner.site and joiner.subnet and joiner.inviter_address):
        return ""
    known = [ipaddress.ip_network(subnet) for subnets in cluster.subnets.values() for subnet in subnets]
    if any(subnet.overlaps(ipaddress.ip_network(joiner.subnet)) for subnet in known):
        return ""
    lans = (link for link in cluster.links.values() if isinstance(link, LanLink))
    return next((link.name for link in lans if is_in_subnets(joiner.inviter_address, link.networks)), "")


def _usable_addresses(joiner: JoiningHost, cluster: Cluster) -> Sequence[str]:
    """Leave out a routed host's addresses in another site's subnets: two private networks may be numbered alike."""
    if not (joiner.subnet and joiner.inviter_address) or is_in_subnets(joiner.inviter_address, [joiner.subnet]):
        return joiner.addresses
    sites = {address: sites_in_subnet(cluster, address) for address in joiner.addresses}
    own = {site for address in sites if is_in_subnets(address, [joiner.subnet]) for site in sites[address]}
    if joiner.site:
        own.add(joiner.site)
    return [address for address, near in sites.items() if not own or not near or near & own]


def missing_addresses(joiner: JoiningHost, cluster: Cluster) -> Sequence[str]:
    """Return the addresses that are configured for the node of this name, but missing on the joining host."""
    return sorted(_normalize_addresses(cluster.nodes[joiner.name].addresses) - set(joiner.addresses))


def _format_duration(seconds: float) -> str:
    """The other host may have sent a time that is not finite."""
    if seconds >= 2 * 86400:
        return msg("{days:.0f} days", days=seconds / 86400)
    return format_duration(seconds, rounding="{:.0f}".format)


def _check_hostid(joiner: JoiningHost, known_nodes: KnownNodes) -> None:
    duplicate = next(
        (name for name, hostid in known_nodes.hostids.items() if hostid == joiner.hostid and name != joiner.name), ""
    )
    if duplicate:
        raise NotAdmitted(
            msg(
                "{joiner} has the hostid of {node}, {hostid}: ZFS could not tell them apart",
                joiner=joiner.name,
                node=duplicate,
                hostid=joiner.hostid,
            ),
            after_drain(msg("one host may be a clone of the other; give one of them another hostid")),
        )


def _choose_new_addresses(joiner: JoiningHost, cluster: Cluster) -> tuple[str, ...]:
    chosen = []
    networks = dict(cluster.subnets)
    extended = _link_to_extend(joiner, cluster)
    if extended:
        networks[extended] += (joiner.subnet,)
    links = [subnet for name, subnets in networks.items() if name in cluster.links for subnet in subnets]
    usable = _usable_addresses(joiner, cluster)
    for subnets in networks.values():
        match = next((address for address in usable if is_in_subnets(address, subnets)), None)
        if match is not None:
            chosen.append(match)
    if links and not any(
        ipaddress.ip_address(address) in ipaddress.ip_network(network) for address in chosen for network in links
    ):
        raise NotAdmitted(
            msg(
                "{joiner} ({addresses}) is not in any heartbeat network of the cluster: {links}",
                joiner=joiner.name,
                addresses=", ".join(joiner.addresses) or msg("no address"),
                links=", ".join(links),
            ),
            msg("give it an address there: ipadm create-addr; a host at another site joins with --site"),
        )
    for address in chosen:
        owner = _address_owner(address, cluster)
        if owner:
            raise NotAdmitted(
                msg(
                    "address {address} of {joiner} is taken: it is {owner}",
                    address=address,
                    joiner=joiner.name,
                    owner=owner,
                ),
                msg("give this host an address of its own: ipadm create-addr"),
            )
    return tuple(chosen)


def _address_owner(address: str, cluster: Cluster) -> str | None:
    """Describe what the cluster uses an address for, or return None if it is unused."""
    for node in cluster.nodes.values():
        if address in _normalize_addresses(node.addresses):
            return msg("that of node {node}", node=node.name)
    for group in cluster.groups.values():
        if f"address {address}" in group.holds:
            return msg("the floating address of group {group}", group=group.name)
    for device in cluster.holders.values():
        if isinstance(device, WitnessHolder) and address in _normalize_addresses([device.address]):
            return msg("that of witness {device}", device=device.name)
    for node_name, levels in cluster.fence.items():
        if address in _normalize_addresses([getattr(level.params, "address", "") for level in levels]):
            return msg("that of the controller of node {node}", node=node_name)
    return None


def _normalize_addresses(addresses: Sequence[str]) -> set[str]:
    """Return the addresses in the canonical form of the ipaddress module."""
    return {str(ipaddress.ip_address(address)) for address in addresses if address}
