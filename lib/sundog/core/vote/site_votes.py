"""Decides which voters the cluster should have: the configured ones, or those of the site that runs production.

A site whose quorum depends on another site resets its hosts when the WAN fails. After its takeover, or on request, the
ledger therefore names it as the `vote_site`, until its groups have failed back. This module only names the voters.
core/vote/voter_changes.py changes them, so safety does not depend on it.
"""

from collections.abc import Collection
from dataclasses import replace

from sundog.config.model import Cluster, ZooKeeperHolder
from sundog.config.site_loss import depends_on_other_site, with_voters
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, Ledger
from sundog.core.vote import voters


def wanted_names(cluster: Cluster, ledger: Ledger, departing: Collection[str] = ()) -> tuple[str, ...]:
    """Return the voters that the ledger should have, without the nodes that are being removed."""
    nodes = voting_nodes(cluster, ledger.vote_site, departing) if ledger.vote_site else []
    if not nodes:
        return tuple(name for name in voters.configured_names(cluster) if name not in departing)
    if _awaits_first_group(cluster, ledger):
        present = {**(ledger.next_voters or ledger.voters), **ledger.set_aside}
        return tuple(name for name in present if name not in departing)
    devices = [
        name
        for name, device in sorted(cluster.holders.items())
        if cluster.is_attached(nodes[0], name) and not isinstance(device, ZooKeeperHolder)
    ]
    local = [*nodes, *(name for name in devices if cluster.device_sites.get(name) == ledger.vote_site)]
    if len(local) % 2 or not ledger.voter_names.issuperset(nodes):
        return tuple(local)
    # One vote from elsewhere lets an even number survive one more failure, and leaves the site its majority.
    devices.sort(key=lambda name: cluster.device_sites.get(name) in cluster.sites)
    others = [name for name in (*devices, *sorted(cluster.nodes)) if name not in local and name not in departing]
    return (*local, *others[:1])


def _awaits_first_group(cluster: Cluster, ledger: Ledger) -> bool:
    """Return whether groups are on their way to the site, and none has arrived.

    If the WAN fails now, the groups return to their old site, which needs its quorum for that.
    """
    here = cluster.sites[ledger.vote_site]
    entries = [(group, ledger.groups.get(name, NEW_ENTRY)) for name, group in cluster.groups.items()]
    return (
        any(entry.target in here or (entry.owner in here and entry.state == STARTING) for _, entry in entries)
        and not any(
            entry.owner in here and entry.state == ONLINE and group.nodes[0] not in here for group, entry in entries
        )
        and depends_on_other_site(with_voters(cluster, ledger.next_voters or ledger.voters), ledger.vote_site)
    )


def voting_nodes(cluster: Cluster, site: str, departing: Collection[str] = ()) -> list[str]:
    """Return the nodes that vote while this site has the votes: those with a configured vote, or else all."""
    nodes = sorted(name for name in cluster.sites.get(site, ()) if name not in departing)
    return [name for name in nodes if cluster.nodes[name].votes] or nodes


def with_votes_at(cluster: Cluster, ledger: Ledger, site: str) -> Ledger:
    """Return the ledger that gives this site a quorum of its own, with the configured votes if those suffice."""
    is_needed = site in cluster.sites and depends_on_other_site(cluster, site)
    vote_site = site if is_needed else ""
    return ledger if vote_site == ledger.vote_site else replace(ledger, vote_site=vote_site)


def follow_groups(cluster: Cluster, ledger: Ledger) -> Ledger:
    """Return the votes to their configured places after a failback, or when a new configuration serves as well."""
    if not ledger.vote_site or cluster.digest != ledger.config_digest:
        return ledger
    return with_votes_at(cluster, ledger, "" if _has_failed_back(cluster, ledger) else ledger.vote_site)


def _has_failed_back(cluster: Cluster, ledger: Ledger) -> bool:
    """Return whether a group that the site could run is online elsewhere, and the site keeps only its own groups."""
    here = set(cluster.sites.get(ledger.vote_site, ()))
    has_left = False
    for name, group in cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        if here.isdisjoint(group.nodes) or (entry.state == entry.wanted == OFFLINE and not entry.restarter):
            continue
        if entry.owner in here or entry.target in here:
            if group.nodes[0] not in here:
                return False
        elif entry.state == ONLINE:
            owner = ledger.members.get(entry.owner or "")
            has_left = has_left or (owner is not None and owner.joined and owner.boot_id == entry.boot_id)
    return has_left
