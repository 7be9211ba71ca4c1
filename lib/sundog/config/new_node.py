"""Adds a node to the text of a configuration, with the site, the vote and the subnet that it needs."""

from ipaddress import ip_address, ip_interface, ip_network
from typing import NamedTuple

from sundog.config.fields import Address, Cidr
from sundog.config.membership_edits import with_node
from sundog.config.model import Cluster, DiskHolder, LanLink
from sundog.config.sections.heartbeat_links import is_in_subnets
from sundog.config.yaml_editor import CannotEdit, Change, with_values
from sundog.messages import msg

DEFAULT_HOME_SITE = "main"


class NewNode(NamedTuple):
    name: str
    addresses: tuple[str, ...]
    site: str = ""  # if empty, that of the other nodes in its subnets
    votes: int | None = None
    home_site: str = ""  # for the present nodes, if they have no site yet
    subnet: str = ""  # a routed subnet to add to `link`
    link: str = ""


def sites_in_subnet(cluster: Cluster, address: str) -> set[str]:
    """Return the sites of the nodes that share a subnet with this address."""
    subnets = [subnet for listed in cluster.subnets.values() for subnet in listed if is_in_subnets(address, [subnet])]
    return {node.site for node in cluster.nodes.values() if any(is_in_subnets(own, subnets) for own in node.addresses)}


def resolve_prefixes(cluster: Cluster, node: NewNode) -> NewNode:
    """Remove the prefixes from the node's addresses. One in a new subnet extends a link. Raises CannotEdit."""
    known = [subnet for subnets in cluster.subnets.values() for subnet in subnets]
    for text in node.addresses:
        address, has_prefix, _ = text.partition("/")
        if has_prefix and not Cidr.objection(text):
            node = node._replace(addresses=tuple(address if own == text else own for own in node.addresses))
            if not node.subnet and not is_in_subnets(address, known):
                link = _choose_routed_link(cluster, address, node.link)
                node = node._replace(subnet=str(ip_interface(text).network), link=link)
    return node


def _choose_routed_link(cluster: Cluster, address: str, wanted: str) -> str:
    """Return the link that gets the new subnet of `address`: `wanted`, or the only likely one. Raises CannotEdit."""
    lans = [
        link
        for link in cluster.links.values()
        if isinstance(link, LanLink) and ip_network(link.network).version == ip_address(address).version
    ]
    if wanted:
        likely = [link for link in lans if link.name == wanted]
    else:
        likely = [link for link in lans if link.routed] or lans
    if len(likely) != 1:
        raise CannotEdit(
            msg("it is not clear which link is routed to {address}", address=address),
            msg("name a LAN link of that IP version with --link"),
        )
    return likely[0].name


def with_new_node(cluster: Cluster, node: NewNode, remark: str = "") -> str:
    """Return the cluster's text with the node. The caller validates the result. Raises CannotEdit."""
    site = node.site or _infer_site(cluster, node)
    sites = {name: spec.site or node.home_site or DEFAULT_HOME_SITE for name, spec in cluster.nodes.items()}
    changes: list[Change] = []
    if site:
        changes += [(("nodes", name, "site"), sites[name]) for name in cluster.nodes if not cluster.sites]
        changes += _keep_disks_at_their_site(cluster, set(sites.values()), site)
    if node.subnet:
        changes.append((("links", node.link, "network"), [*cluster.subnets[node.link], node.subnet]))
    quoted = ", ".join(f'"{address}"' if ":" in address else address for address in node.addresses)
    text = with_node(cluster.source, node.name, f"{{addresses: [{quoted}]}}", remark)
    if site:
        changes.append((("nodes", node.name, "site"), site))
    # A vote at a standby site would make the main site's quorum depend on the WAN.
    voting_sites = {sites[name] for name, spec in cluster.nodes.items() if spec.votes}
    is_standby_site = site and site not in voting_sites and cluster.site_failover == "manual"
    if node.votes == 0 or (node.votes is None and is_standby_site):
        changes.append((("nodes", node.name, "votes"), "0"))
    return with_values(text, changes, keep_flow=True) if changes else text


def _infer_site(cluster: Cluster, node: NewNode) -> str:
    if any(map(Address.objection, node.addresses)):
        return ""  # validation names the invalid address
    if not cluster.sites and not node.home_site:
        return ""
    sites = {site or node.home_site for address in node.addresses for site in sites_in_subnet(cluster, address)}
    if len(sites) != 1 or node.subnet:
        raise CannotEdit(msg("node {node} has no site", node=node.name), msg("name it with --site"))
    return sites.pop()


def _keep_disks_at_their_site(cluster: Cluster, present: set[str], site: str) -> list[Change]:
    """Write down where the shared disks are, because the default changes when another site gets a vote."""
    if len(present) > 1 or site in present:
        return []
    paths: list[tuple[str, ...]] = [("links", name) for name in cluster.heartbeat_disks]
    paths += [("quorum", "holders", name) for name, device in cluster.holders.items() if isinstance(device, DiskHolder)]
    return [((*path, "site"), cluster.device_sites.get(path[-1], min(present))) for path in paths]
