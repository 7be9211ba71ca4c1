"""After a break in quorum, keeps a group down while a silent site may have taken it over (rule 24).

A takeover that forces quorum leaves no trace at the lost site, whose voters may later form a majority again. So a new
leader that cannot rule out a break (core/member/quorum_continuity.py) lists all members in `Ledger.unheard_nodes`, and
the sites of each group in `GroupEntry.awaited_sites`. Later leaders inherit both. Placement reads only the latter.

A heartbeat in this generation shows that its sender took no part in a forced quorum. If the sender's coordinator has
run since before the break, it also speaks for its site, because a forced quorum includes every node that answers.
A group stops waiting for a site when none of its nodes there is unheard. For the site where it last ran, one voting
node is enough, as in a cluster without sites. A group that has kept running never waits.
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead import cluster_stop
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, STARTING, GroupEntry, Ledger
from sundog.core.member.membership import LastHeartbeat, Membership
from sundog.core.placement import constraints, manual_standbys, state_transitions


class SiteWait:
    """Begins and ends the waits during one leader's term."""

    def __init__(self, follows_break: bool = False) -> None:
        self._is_break_unrecorded = follows_break
        self._inherited: Ledger | None = None  # as it was before this leader recorded a break

    def update(self, cluster: Cluster, ledger: Ledger, peers: Membership) -> Ledger:
        """Return the ledger with the waits that apply now. Call this before the plan admits any node."""
        if self._is_break_unrecorded:
            self._is_break_unrecorded = False
            self._inherited = ledger
            ledger = record_break(cluster, ledger)
        if not ledger.unheard_nodes:
            self._inherited = None
            return ledger
        beats = {node: peer.beat for node, peer in peers.peers.items() if peer.beat is not None}
        if self._inherited is not None and any(beat.saw_succession for beat in beats.values()):
            # The cluster kept its quorum; only this leader had lost contact with it.
            ledger = _withdraw_break(ledger, self._inherited)
            self._inherited = None
        return _end_waits(cluster, _pass_on_waits(cluster, ledger), beats)


def record_break(cluster: Cluster, ledger: Ledger) -> Ledger:
    """Return the ledger in which every group that another site could take over waits for its sites (rule 24)."""
    if not cluster.sites:
        return ledger
    # A node that has joined since an earlier break knows nothing of its neighbours during that break.
    in_doubt = {_site_of(cluster, node) for node in ledger.unheard_nodes}
    # Nor does one that a forced quorum has left out, because its site may have continued in the earlier generation.
    unheard = {
        node: _site_of(cluster, node) not in in_doubt and node not in ledger.written_off for node in ledger.members
    }
    entries = {
        name: replace(entry, awaited_sites=cluster.list_sites_to_await(name))
        for name, entry in ledger.groups.items()
        if unheard and name in cluster.groups
    }
    return replace(ledger.with_groups(entries), unheard_nodes={**unheard, **ledger.unheard_nodes})


def without_waits(ledger: Ledger) -> Ledger:
    """Return the ledger after an operator has confirmed that all silent nodes are off. That covers no later break."""
    entries = {name: replace(entry, awaited_sites=()) for name, entry in ledger.groups.items() if entry.awaited_sites}
    return replace(ledger.with_groups(entries), unheard_nodes={})


def cancel_starts(ledger: Ledger) -> Ledger:
    """Return the ledger without the starts that were assigned before the break, and that now have to wait."""
    for name, entry in ledger.groups.items():
        if entry.state == STARTING and entry.awaited_sites:
            cause = Cause(codes.CANNOT_START, entry.owner or "", detail=constraints.describe_site_wait(entry))
            ledger = ledger.with_group(name, state_transitions.begin_stop(entry, cause))
    return ledger


def _withdraw_break(ledger: Ledger, inherited: Ledger) -> Ledger:
    entries = {}
    for name, entry in ledger.groups.items():
        earlier = inherited.groups.get(name, NEW_ENTRY).awaited_sites
        entries[name] = replace(entry, awaited_sites=tuple(site for site in entry.awaited_sites if site in earlier))
    unheard = {node: speaks for node, speaks in ledger.unheard_nodes.items() if node in inherited.unheard_nodes}
    return replace(ledger.with_groups(entries), unheard_nodes=unheard)


def _pass_on_waits(cluster: Cluster, ledger: Ledger) -> Ledger:
    """Extend the wait to a group that gets a resource of a waiting one, or that may be one under a new name."""
    if cluster.digest != ledger.config_digest:
        return ledger
    waiting = {name: entry for name, entry in ledger.groups.items() if entry.awaited_sites}
    held = {resource for entry in waiting.values() for resource in entry.exclusive_resources}
    is_any_removed = not waiting.keys() <= cluster.groups.keys()
    ledger = cluster_stop.stop_new_groups(cluster, ledger)  # it passes over the groups that have an entry
    heirs = {}
    for name, group in cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        is_new = not entry.epoch or entry.cause.code == codes.REMOVED
        if name not in waiting and ((is_any_removed and is_new) or not held.isdisjoint(group.holds)):
            heirs[name] = replace(entry, awaited_sites=cluster.list_sites_to_await(name))
    return ledger.with_groups(heirs) if heirs else ledger


def _end_waits(cluster: Cluster, ledger: Ledger, beats: Mapping[str, LastHeartbeat]) -> Ledger:
    unheard = _find_unheard_nodes(cluster, ledger, beats)
    changed = {}
    for name, entry in ledger.groups.items():
        if not entry.awaited_sites:
            continue
        if not unheard or _has_kept_running(name, entry, beats):
            sites: tuple[str, ...] = ()
        elif cluster.digest != ledger.config_digest:
            continue  # the active configuration may give the group other nodes
        elif name in cluster.groups:
            sites = _list_silent_sites(cluster, cluster.groups[name], ledger, unheard)
        else:
            sites = ()
        if sites != entry.awaited_sites:
            changed[name] = replace(entry, awaited_sites=sites)
    if changed:
        ledger = ledger.with_groups(changed)
    if not any(entry.awaited_sites for entry in ledger.groups.values()):
        unheard = {}
    return ledger if unheard == ledger.unheard_nodes else replace(ledger, unheard_nodes=unheard)


def _find_unheard_nodes(cluster: Cluster, ledger: Ledger, beats: Mapping[str, LastHeartbeat]) -> dict[str, bool]:
    members = {node: member for node, member in ledger.members.items() if node in ledger.unheard_nodes}
    cleared_sites = {
        _site_of(cluster, node)
        for node, member in members.items()
        if ledger.unheard_nodes[node]
        and node in beats
        and (beats[node].boot_id, beats[node].incarnation) == (member.boot_id, member.incarnation)
    }
    return {
        node: ledger.unheard_nodes[node]
        for node in members
        if node not in beats and _site_of(cluster, node) not in cleared_sites
    }


def _list_silent_sites(cluster: Cluster, group: Group, ledger: Ledger, unheard: Mapping[str, bool]) -> tuple[str, ...]:
    silent = {_site_of(cluster, node) for node in group.nodes if node in unheard}
    home = _site_of(cluster, manual_standbys.home_node(group, ledger.groups[group.name]))
    if any(ledger.admitted_voters.get(node) and node not in unheard for node in cluster.sites.get(home, ())):
        silent.discard(home)
    return tuple(site for site in cluster.list_sites_to_await(group.name) if site in silent)


def _has_kept_running(name: str, entry: GroupEntry, beats: Mapping[str, LastHeartbeat]) -> bool:
    beat = beats.get(entry.owner or "")
    if beat is None or beat.boot_id != entry.boot_id or entry.state == OFFLINE:
        return False
    report = beat.groups.get(name)
    return report is not None and (report.state, report.epoch) == ("online", entry.epoch)


def _site_of(cluster: Cluster, node: str) -> str:
    return cluster.nodes[node].site if node in cluster.nodes else ""
