"""Sites: validates `site` and `site_failover`, and finds the site of each quorum device and shared disk."""

from ipaddress import ip_address, ip_network

from sundog.config.fields import Name, Word
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.validation_errors import WARNING
from sundog.messages import msg


class SiteName(Name):
    """A site exists by being named, so this refers to no other entry."""


class SiteFailover(Word):
    allowed = ("manual", "automatic")


class SilentSite(Word):
    allowed = ("wait", "ignore")


def node_sites(top: ParsedSection) -> dict[str, str]:
    """Return the site of each node that has one."""
    return {name: str(spec.value("site")) for name, spec in top.record("nodes").records() if "site" in spec}


def _devices(top: ParsedSection) -> dict[str, ParsedSection]:
    """Return the disk links and the quorum devices."""
    disk_links = {name: link for name, link in top.record("links").records() if link.value("type") == "disk"}
    return {**disk_links, **dict(top.record("quorum").record("holders").records())}


def _voting_sites(top: ParsedSection) -> list[str]:
    """Return the site of each voting node."""
    return [site for name, site in node_sites(top).items() if top.record("nodes").record(name).value("votes", 1)]


def _nodes_at(top: ParsedSection, wanted: set[str]) -> list[str]:
    """Return the nodes at these sites, or all nodes if there is none at any of them."""
    return [name for name, site in node_sites(top).items() if site in wanted] or list(top.record("nodes").names)


def _sites_with_paths(top: ParsedSection, spec: ParsedSection) -> set[str]:
    return {site for name, site in node_sites(top).items() if name in spec.record("devices").names}


def disk_nodes(top: ParsedSection, name: str) -> list[str]:
    """Return the nodes that are attached to a quorum disk or disk link."""
    spec = _devices(top)[name]
    named = _sites_with_paths(top, spec) | ({spec.value("site")} if "site" in spec else set())
    return _nodes_at(top, named or set(_voting_sites(top)))


def fence_disk_nodes(top: ParsedSection, node: str, level: ParsedSection) -> list[str]:
    """Return the nodes that are attached to the disks of a SCSI fence level of `node`.

    These are the nodes of its site, and of the sites with which it shares storage. Elsewhere the same path names
    another disk, and a missing key on that one would prove nothing.
    """
    sharing = {node}
    for _, group in top.record("groups").records():
        members = {found.value for found in group.value("nodes", ())}
        values = (found.value for _, resource in group.record("resources").records() for found in resource.values())
        if node in members and any(getattr(value, "fragile", False) for value in values):
            sharing |= members
    sharing_sites = {site for name, site in node_sites(top).items() if name in sharing}
    return _nodes_at(top, sharing_sites | _sites_with_paths(top, level))


def _sites_near(top: ParsedSection, address: str) -> set[str]:
    """Return the sites that have a node in the subnet of an address."""
    lists = [link.value("network", ()) for _, link in top.record("links").records()]
    lists += [found.value for found in top.record("networks").values()]
    subnets = [ip_network(found.value) for listed in lists for found in listed]
    return {
        site
        for name, site in node_sites(top).items()
        for own in top.record("nodes").record(name).value("addresses", ())
        if any(ip_address(address) in subnet and ip_address(own.value) in subnet for subnet in subnets)
    }


def device_sites(top: ParsedSection) -> dict[str, str]:
    """Return the site of each quorum device, disk link and ZooKeeper server whose site is given or evident.

    A ZooKeeper server outside the nodes' subnets is a place of its own.
    """
    sites = node_sites(top)
    if not sites:
        return {}
    candidates: dict[str, set[str]] = {}
    for name, spec in _devices(top).items():
        if "site" in spec:
            candidates[name] = {str(spec.value("site"))}
        elif "address" in spec:
            candidates[name] = _sites_near(top, spec.value("address"))
        else:
            candidates[name] = {sites.get(node, "") for node in disk_nodes(top, name)}
    for server, _, _ in top.record("zookeeper").value("servers", ()):
        candidates[str(server)] = _sites_near(top, server.address) or {server.address}
    return {name: min(found) for name, found in candidates.items() if len(found) == 1}


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that all nodes have a site if anything refers to sites."""
    nodes = top.record("nodes")
    specs = [*(spec for _, spec in nodes.records()), *_devices(top).values()]
    if top.value("site_failover") != "automatic" and not any("site" in spec for spec in specs):
        return
    without_site = [name for name, spec in nodes.records() if "site" not in spec.names]
    for name in without_site:
        report.say(
            nodes.names[name],
            msg("node {node} has no site", node=name),
            msg("in a cluster with sites, give every node a 'site'"),
        )
    if without_site:
        return
    _check_quorum_devices(top, report)
    if top.value("site_failover") == "automatic":
        _check_third_place(top, report)


def _check_quorum_devices(top: ParsedSection, report: ProblemCollector) -> None:
    holders = top.record("quorum").record("holders")
    known = device_sites(top)
    attached_to_all = set(top.record("nodes").names)
    for name, spec in holders.records():
        if name not in known and len(set(node_sites(top).values())) > 1:
            report.say(
                holders.names[name],
                msg("the site of quorum device {name} is unknown", name=name),
                msg("give it a 'site', which may be one without nodes"),
                WARNING,
            )
        if spec.value("type") == "disk":
            attached_to_all.intersection_update(disk_nodes(top, name))
            if not attached_to_all:
                report.say(
                    holders.names[name],
                    msg("no node is attached to all quorum disks, so no leader could use them all"),
                    msg("keep the quorum disks at one site, and use witnesses elsewhere"),
                )


def _check_third_place(top: ParsedSection, report: ProblemCollector) -> None:
    """Check for a vote that can tell the loss of a site from the loss of the WAN."""
    sites = set(node_sites(top).values())
    known = device_sites(top)
    # The place of each vote; "" if it is unknown.
    places = [known.get(found.value, "") for found in top.record("zookeeper").value("servers", ())] or [
        *_voting_sites(top),
        *(known.get(name, "") for name in top.record("quorum").record("holders").names),
    ]
    voting = set(places) - {""}
    if len(voting) < 3 and voting <= sites:
        report.say(
            top["site_failover"].mark,
            msg("automatic failover between sites needs a vote at a third place"),
            msg("add a witness with a 'site' of its own, or set 'site_failover: manual'"),
        )
        return
    for site in sorted(sites):
        if 2 * places.count(site) >= len(places):
            report.say(
                top["site_failover"].mark,
                msg(
                    "the loss of site {site} leaves no quorum, so its groups cannot fail over automatically", site=site
                ),
                msg("give each site fewer than half of the votes"),
                WARNING,
            )
