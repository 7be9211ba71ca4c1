"""Sites: validates `site` and `site_failover`, and finds the site of each quorum device and shared disk."""

from sundog.config.fields import Word
from sundog.config.schema_shapes import ParsedSection, ProblemCollector


class SiteFailover(Word):
    allowed = ("manual", "automatic")


def node_sites(top: ParsedSection) -> dict[str, str]:
    """Return the site of each node that has one."""
    return {name: str(spec.value("site")) for name, spec in top.record("nodes").records() if "site" in spec}


def _devices(top: ParsedSection) -> dict[str, ParsedSection]:
    """Return the disk links and the quorum devices."""
    disk_links = {name: link for name, link in top.record("links").records() if link.value("type") == "disk"}
    return {**disk_links, **dict(top.record("quorum").record("holders").records())}


def device_sites(top: ParsedSection) -> dict[str, str]:
    """Return the site of each quorum device and disk link that names one."""
    return {name: str(spec.value("site")) for name, spec in _devices(top).items() if "site" in spec}


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that all nodes have a site if anything refers to sites."""
    nodes = top.record("nodes")
    specs = [*(spec for _, spec in nodes.records()), *_devices(top).values()]
    if top.value("site_failover") != "automatic" and not any("site" in spec for spec in specs):
        return
    without_site = [name for name, spec in nodes.records() if "site" not in spec.names]
    for name in without_site:
        report.say(nodes.names[name], f"node {name} has no site", "in a cluster with sites, give every node a 'site'")
    if not without_site and top.value("site_failover") == "automatic":
        _check_third_place(top, report)


def _check_third_place(top: ParsedSection, report: ProblemCollector) -> None:
    """Check for a vote that can tell the loss of a site from the loss of the WAN."""
    sites = node_sites(top)
    holders = top.record("quorum").record("holders")
    voting = {site for name, site in sites.items() if top.record("nodes").record(name).value("votes", 1)}
    voting.update(site for name, site in device_sites(top).items() if name in holders)
    if len(voting) < 3 and voting <= set(sites.values()):
        report.say(
            top["site_failover"].mark,
            "automatic failover between sites needs a vote at a third place",
            "add a witness with a 'site' of its own, or set 'site_failover: manual'",
        )
