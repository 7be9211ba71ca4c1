"""Finds the sites of which no node answers, with the groups that ran there and the copies that are left."""

from collections.abc import Iterator, Sequence

from sundog.core.cause.utc_times import format_iso_time, format_utc
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE
from sundog.core.placement.manual_standbys import home_node
from sundog.health import votes
from sundog.health._takeover_state import ABANDONED, FINAL, REVERSIBLE
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem, join_names
from sundog.messages import join, msg, msg_plural


def find_silent_sites(evidence: Evidence, problems: Sequence[Problem]) -> Iterator[Problem]:
    """Yield a problem for each other site whose nodes are all down. It is critical if it costs a group or quorum."""
    if not evidence.has_listened:
        return
    down = {problem.name: problem for problem in problems if problem.code == "node-down"}
    waits = sorted(problem.name for problem in problems if problem.code == "group-awaits-site")
    for site, nodes in evidence.cluster.sites.items():
        if evidence.observer in nodes or not all(node in down for node in nodes):
            continue
        waiting = [name for name in waits if site in evidence.ledger.groups[name].awaited_sites]
        if not waiting and all(down[node].planned for node in nodes):
            continue
        groups = _list_stranded_groups(evidence, nodes)
        copies = [copy for group in groups if (copy := _find_newest_copy(evidence, group))]
        is_written_off = set(nodes) <= set(evidence.ledger.written_off)
        takeover = evidence.takeover if is_written_off or evidence.takeover == ABANDONED else ""
        yield Problem(
            "site-unreachable",
            site,
            None,
            join("; ", [*_describe(site, groups, copies, waiting), *_describe_takeover(evidence, takeover)]),
            _advise(evidence, site, takeover),
            is_critical=bool(groups or waiting) or _has_cost_quorum(evidence, site, problems),
            site={"groups": groups, "copies": copies, "waiting": waiting, "takeover": takeover},
        )


def _advise(evidence: Evidence, site: str, takeover: str) -> str:
    """The reconnection makes a takeover final, so neither site is told to reconnect without a word about that."""
    if takeover == ABANDONED:
        return msg("reconnect the sites now")
    if takeover == FINAL:
        return msg(
            "restore the network to site {site}, and then its power; if it still runs, its nodes are then reset, "
            "and its writes become kept data",
            site=site,
        )
    if takeover == REVERSIBLE:
        return msg(
            "if site {site} still runs, run 'sundog site abandon {here}' before you reconnect the sites; "
            "if it was lost, restore its network, and then its power",
            site=site,
            here=evidence.cluster.nodes[evidence.observer].site,
        )
    check = msg("check the power at site {site}, and the network to it", site=site)
    if not _runs_group_of(evidence, evidence.cluster.sites[site]):
        return check
    caution = msg("if that site has taken over, run 'sundog site abandon {site}' there before you reconnect", site=site)
    return join("; ", [check, caution])


def _runs_group_of(evidence: Evidence, nodes: Sequence[str]) -> bool:
    """Return whether a group that these silent nodes could take over is online elsewhere."""
    return evidence.has_quorum and any(
        entry.state == ONLINE and entry.owner not in nodes and not set(nodes).isdisjoint(group.nodes)
        for name, group in evidence.cluster.groups.items()
        for entry in [evidence.ledger.groups.get(name, NEW_ENTRY)]
    )


def _describe_takeover(evidence: Evidence, takeover: str) -> Iterator[str]:
    forced = evidence.ledger.forced
    if takeover == ABANDONED:
        yield msg("the takeover was abandoned")
    elif takeover and forced is not None:
        yield msg(
            "{user} took over at site {site} at {time}",
            user=forced.by,
            site=evidence.cluster.nodes[evidence.observer].site,
            time=format_utc(forced.at),
        )


def _list_stranded_groups(evidence: Evidence, nodes: Sequence[str]) -> list[str]:
    """Return the groups that should be online, and last ran on one of these nodes."""
    stranded = []
    for name, group in sorted(evidence.cluster.groups.items()):
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        last_node = home_node(group, entry) if entry.state == OFFLINE else entry.owner
        if entry.epoch and last_node in nodes and (entry.wanted == ONLINE or entry.restarter):
            stranded.append(name)
    return stranded


def _find_newest_copy(evidence: Evidence, group: str) -> dict[str, str] | None:
    rounds = [
        (report.last_rounds[group], node)
        for node, report in evidence.reports.items()
        if report.last_rounds.get(group) and node in evidence.cluster.nodes and evidence.is_up(node)
    ]
    if not rounds:
        return None
    last_round, node = max(rounds)
    return {"group": group, "node": node, "site": evidence.cluster.nodes[node].site, "last_round": last_round}


def _has_cost_quorum(evidence: Evidence, site: str, problems: Sequence[Problem]) -> bool:
    """Return whether the return of this site alone would restore quorum."""
    count = votes.count_votes(evidence, problems)
    at_site = sum(votes.find_site(evidence.cluster, voter) == site for voter in count.missing)
    return not evidence.has_quorum and count.present < count.needed <= count.present + at_site


def _describe(
    site: str, groups: Sequence[str], copies: Sequence[dict[str, str]], waiting: Sequence[str]
) -> Iterator[str]:
    yield msg("site {site} does not answer", site=site)
    if groups:
        yield msg("{groups} ran there", groups=join_names(groups))
    if copies:
        oldest = min(copies, key=lambda copy: copy["last_round"])
        yield msg_plural(
            "the copy of {group} at site {site} is from {time}",
            "the oldest copy, that of {group} at site {site}, is from {time}",
            len(copies),
            group=oldest["group"],
            site=oldest["site"],
            time=format_iso_time(oldest["last_round"]),
        )
    if waiting:
        yield msg_plural(
            "{groups} waits, because that site may have taken it over",
            "{groups} wait, because that site may have taken them over",
            len(waiting),
            groups=join_names(waiting),
        )
