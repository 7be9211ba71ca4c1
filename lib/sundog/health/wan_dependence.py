"""Finds the groups that a failure of the WAN would stop, because the votes are at another site."""

from collections.abc import Iterator

from sundog.config.site_loss import depends_on_other_site, with_voters
from sundog.core.ledger.ledger import ONLINE
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem, join_names
from sundog.messages import msg


def find_wan_problems(evidence: Evidence) -> Iterator[Problem]:
    cluster = evidence.cluster
    ledger = evidence.ledger
    if len(cluster.sites) < 2 or not ledger.voters:
        return
    running: dict[str, list[str]] = {}
    for name, entry in sorted(ledger.groups.items()):
        owner = entry.owner or ""
        if entry.state == ONLINE and name in cluster.groups and owner in cluster.nodes and evidence.is_up(owner):
            running.setdefault(cluster.nodes[owner].site, []).append(name)
    actual = with_voters(cluster, ledger.voters)
    dependent = [site for site in cluster.sites if depends_on_other_site(actual, site)]
    # The configuration itself may spread the groups or the votes so that no move helps. `sundog check` says so.
    is_by_design = not ledger.vote_site and (len(running) > 1 or len(dependent) == len(cluster.sites))
    for site in dependent:
        names = running.get(site, [])
        are_at_home = all(cluster.groups[name].nodes[0] in cluster.sites[site] for name in names)
        if names and not (is_by_design and are_at_home):
            yield Problem(
                "wan-dependent",
                site,
                None,
                msg(
                    "site {site} runs {groups} without a quorum of its own: a failure of the WAN would reset its nodes",
                    site=site,
                    groups=join_names(names),
                ),
                msg("run 'sundog site switchover {site} --move-votes', or move the groups back", site=site),
            )
