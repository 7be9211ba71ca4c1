"""Forecasts for `sundog check` what the loss of each site, and of the WAN between them, would do.

Everything else is assumed to work. A vote whose site is unknown counts as lost in every case.
"""

from collections.abc import Collection
from dataclasses import replace
from typing import Any, NamedTuple

from sundog.config.model import Cluster, DiskHolder, ZooKeeperHolder
from sundog.config.sections import ping_tie_breaker
from sundog.messages import join, msg

_PING_TARGETS = "ping targets"  # the place of the ping tie-breaker, which is not a valid name of a site


class SiteLoss(NamedTuple):
    votes: int  # those that the best-placed surviving node has
    quorum: bool
    failover: str  # to other sites: "automatic", "manual", or "none" if no group could move from there
    stranded_groups: list[str]  # they have no node at another site
    awaits_fencing: list[str]  # the nodes of the site whose groups wait for proof that they are off
    text: str


class WanLoss(NamedTuple):
    continues: list[str]  # the site that keeps quorum, or the sites of which one does
    needs_third_place: bool
    resets: list[str]  # the nodes that are certain to reset themselves if they run groups
    text: str


class SiteForecast(NamedTuple):
    loss: dict[str, SiteLoss]
    wan: WanLoss

    def lines(self) -> list[str]:
        return [*(loss.text for loss in self.loss.values()), self.wan.text]

    def plain(self) -> dict[str, Any]:
        return {"loss": {site: loss._asdict() for site, loss in self.loss.items()}, "wan": self.wan._asdict()}


def forecast_site_losses(cluster: Cluster) -> SiteForecast | None:
    """Return None unless the cluster has nodes at several sites."""
    if len(cluster.sites) < 2:
        return None
    places = [place for place in dict.fromkeys((*cluster.sites, *_vote_places(cluster).values())) if place]
    losses = {site: _forecast_loss(cluster, site, set(places) - {site}) for site in places if site != _PING_TARGETS}
    return SiteForecast(losses, _forecast_wan_loss(cluster, set(places) - set(cluster.sites)))


def depends_on_other_site(cluster: Cluster, site: str) -> bool:
    """Return whether the quorum is lost with one of the other sites that have nodes."""
    places = {*cluster.sites, *_vote_places(cluster).values()} - {""}
    return any(not _has_quorum(cluster, places - {other}) for other in cluster.sites if other != site)


def with_voters(cluster: Cluster, names: Collection[str]) -> Cluster:
    """Return the configuration in which only these voters have a vote, for a forecast."""
    return replace(
        cluster,
        nodes={name: replace(node, votes=int(name in names)) for name, node in cluster.nodes.items()},
        holders={name: device for name, device in cluster.holders.items() if name in names},
    )


def _vote_places(cluster: Cluster) -> dict[str, str]:
    """Return the place of each vote, or "" if it is unknown. The votes of an ensemble are its servers."""
    places = {node.name: node.site for node in cluster.nodes.values() if node.votes}
    for name, device in cluster.holders.items():
        for voter in device.servers if isinstance(device, ZooKeeperHolder) else (name,):
            places[voter] = cluster.device_sites.get(voter, "")
    if cluster.arbiter is not None:
        places[ping_tie_breaker.NAME] = _PING_TARGETS
    return places


def _count_votes(cluster: Cluster, connected: Collection[str]) -> int:
    """Return the most votes that a node can collect if only these places reach each other."""
    present = [cluster.holders.get(voter) for voter, place in _vote_places(cluster).items() if place in connected]
    return max(
        sum(not isinstance(device, DiskHolder) or device.is_attached_to(node.name) for device in present)
        for node in cluster.nodes.values()
        if node.site in connected
    )


def _has_quorum(cluster: Cluster, connected: Collection[str]) -> bool:
    return 2 * _count_votes(cluster, connected) > len(_vote_places(cluster))


def _forecast_loss(cluster: Cluster, site: str, remaining: set[str]) -> SiteLoss:
    nodes = cluster.sites.get(site, ())
    votes = _count_votes(cluster, remaining)
    has_quorum = _has_quorum(cluster, remaining)
    affected = [group for group in cluster.groups.values() if set(group.nodes) & set(nodes)]
    stranded = [group.name for group in affected if set(group.nodes) <= set(nodes)]
    has_automatic_standby = any(set(group.nodes) - {*nodes, *group.manual_nodes} for group in affected)
    clauses = [
        msg(
            "loss of site {site}: votes left: {votes} of {count}",
            site=site,
            votes=votes,
            count=len(_vote_places(cluster)),
        )
    ]
    if has_quorum:
        clauses.append(msg("the other sites keep quorum"))
    else:
        clauses.append(msg("quorum is lost, and every node that runs groups resets itself"))
    if len(stranded) == len(affected):
        failover = "none"
    elif has_quorum and cluster.site_failover == "automatic" and has_automatic_standby:
        failover = "automatic"
        clauses.append(msg("its groups fail over to a ready standby at another site"))
    else:
        failover = "manual"
        clauses.append(msg("its groups wait for 'sundog site takeover'"))
    is_proof_needed = failover != "none" and has_quorum and cluster.recovery.fencing == "required"
    unproven = [node for node in nodes if node in cluster.fence and is_proof_needed]
    if unproven:
        clauses.append(
            msg(
                "if the fence devices are lost too, 'sundog fence confirm' is needed for {unproven}",
                unproven=", ".join(unproven),
            )
        )
    if stranded:
        clauses.append(msg("no other site can run {stranded}", stranded=", ".join(stranded)))
    return SiteLoss(votes, has_quorum, failover, stranded, unproven, join("; ", clauses))


def _forecast_wan_loss(cluster: Cluster, third_places: set[str]) -> WanLoss:
    alone = [site for site in cluster.sites if _has_quorum(cluster, {site})]
    able = alone or [site for site in cluster.sites if _has_quorum(cluster, {site, *third_places})]
    resets = [node.name for node in cluster.nodes.values() if node.site not in able]
    if cluster.arbiter is not None:
        clauses = [msg("loss of the WAN: each site that reaches the ping targets continues, which risks a split brain")]
    elif able and third_places and len(cluster.nodes) == 2:
        resets = []
        clauses = [msg("loss of the WAN: both nodes continue while they reach the third place")]
    elif alone:
        clauses = [msg("loss of the WAN: site {site} keeps quorum", site=alone[0])]
    elif able:
        clauses = [
            msg(
                "loss of the WAN: one site keeps quorum if it still reaches the third place (possible: {able})",
                able=", ".join(able),
            ),
            msg("every other node that runs groups resets itself"),
        ]
    else:
        clauses = [msg("loss of the WAN: no site keeps quorum alone")]
    if resets:
        clauses.append(msg("these nodes reset themselves if they run groups: {resets}", resets=", ".join(resets)))
    if able and any(map(cluster.list_sites_to_await, cluster.groups)):
        clauses.append(msg("if quorum is lost meanwhile, groups with a remote node wait for the WAN or an operator"))
    elif able and cluster.silent_site == "ignore":
        clauses.append(msg("with 'silent_site: ignore', a site that returns after a takeover runs its groups too"))
    if any(group.replica for group in cluster.groups.values()):
        clauses.append(msg("remote copies fall behind"))
    return WanLoss(able, bool(able) and not alone, resets, join("; ", clauses))
