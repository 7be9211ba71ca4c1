"""Forced quorum: decides whether the surviving nodes may continue without the others, and with which ledger (rule 16).

Each survivor reports its state as a `Survivor`. From these reports, one node builds the first ledger of a new
generation (core/ledger/forced_quorum_generations.py), in which only survivors vote. The ordinary rules do the rest. The
survivors elect a leader, which frees the groups of the lost nodes once their leases must have expired, and restores the
vote of every voter that responds again, unless the votes stay at their site (core/vote/site_votes.py).
"""

from collections.abc import Mapping, Sequence
from dataclasses import field, replace

from sundog.config.model import Cluster
from sundog.core.group import exclusive_resources
from sundog.core.lead import cluster_stop, forgotten_copies, silent_sites
from sundog.core.ledger import forced_quorum_generations, formats
from sundog.core.ledger._features import Feature, has_generations, supports
from sundog.core.ledger.forced_quorum_generations import ForcedQuorum
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.core.ledger.pool_devices import mark_outdated
from sundog.core.ledger.timeouts import Timeouts
from sundog.core.messages.effects import FormerVote
from sundog.core.messages.frames import Block
from sundog.core.vote import paxos, site_votes, voters
from sundog.records import dataclass

#: Number of timeouts for which every survivor must have run without a leader.
LISTEN_TIMEOUTS = forced_quorum_generations.LISTEN_TIMEOUTS
#: The same if the responding voters are a majority, so that an election may still succeed.
LISTEN_TIMEOUTS_WITH_MAJORITY = 10

HAS_QUORUM = "has-quorum"
EARLIER_VERSION = "earlier-version"
LISTENING = "listening"
STILL_HEARD = "still-heard"
HOLDS_LEASE = "holds-lease"


@dataclass(frozen=True)
class Survivor:
    """The state that one surviving node reports."""

    node: str
    boot_id: str
    incarnation: int
    life: str
    config: str  # digest of its configuration
    timeout_s: float
    generation: int  # the latest generation that it has heard of
    ledger: Ledger  # the newest ledger that it knows to be chosen
    block: Block | None  # the newest block that it has accepted, or has read from a quorum device
    leader: str  # empty if it knows of no leader
    leaderless_s: float  # how long it has run without a leader
    lease_s: float  # the remaining time of its lease
    heard: Mapping[str, str]  # node -> a link on which that node was heard within the timeout
    answering: Mapping[str, str]  # voter -> store ID, for itself, the quorum devices that it reads, and the tie-breaker
    former: FormerVote | None = field(default=None, metadata=formats.IN_FIFTH)  # without its blocks


@dataclass(frozen=True)
class ForceRefusal:
    """The reason why quorum cannot be forced. `node` is the node concerned, which `seen_by` hears on `link`."""

    cause: str
    node: str = ""
    seen_by: str = ""
    link: str = ""
    seconds: float = 0.0  # time until the cause ends, if that is known


def newest_ledger(survivors: Sequence[Survivor]) -> tuple[Ledger, str]:
    """Return the ledger to continue from, and the survivor that has it (rule 16).

    A ledger that was only accepted counts too. It may have been chosen and acted on without any survivor learning that.
    """
    informed = max(survivors, key=lambda survivor: _ledger_order(survivor.ledger))
    block = paxos.newest_block(survivor.block for survivor in survivors if survivor.block is not None)
    if block is None or block.ledger is None or _ledger_order(block.ledger) <= _ledger_order(informed.ledger):
        return informed.ledger, informed.node
    return block.ledger, next(survivor.node for survivor in survivors if survivor.block is block)


def _ledger_order(ledger: Ledger) -> tuple[int, int]:
    # An empty ledger may have a generation, but any other ledger knows more.
    return ledger.generation if ledger.version else 0, ledger.version


def lost_nodes(cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor]) -> tuple[str, ...]:
    """Return the nodes of the configuration and the ledger that are not among the survivors."""
    return tuple(sorted({*cluster.nodes, *ledger.members} - {survivor.node for survivor in survivors}))


def check_force(cluster: Cluster, survivors: Sequence[Survivor]) -> ForceRefusal | None:
    """Return why these nodes may not continue without the others, or None if they may."""
    led = next((survivor for survivor in survivors if survivor.leader), None)
    if led is not None:
        return ForceRefusal(HAS_QUORUM, led.leader, led.node)
    ledger, _ = newest_ledger(survivors)
    wait_s = _remaining_listen_s(cluster, ledger, survivors)
    if wait_s > 0:
        return ForceRefusal(LISTENING, seconds=wait_s)
    names = {survivor.node for survivor in survivors}
    for survivor in survivors:
        for node in sorted(survivor.heard.keys() - names):
            return ForceRefusal(STILL_HEARD, node, survivor.node, survivor.heard[node])
    if ledger.version and not has_generations(ledger.format) and lost_nodes(cluster, ledger, survivors):
        # A node of an earlier version cannot tell that its generation has ended, and would run groups alongside us.
        return ForceRefusal(EARLIER_VERSION)
    leased = max(survivors, key=lambda survivor: survivor.lease_s)
    return ForceRefusal(HOLDS_LEASE, leased.node, seconds=leased.lease_s) if leased.lease_s > 0 else None


def _remaining_listen_s(cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor]) -> float:
    """Return the seconds until the silence of the other nodes, and the lack of a leader, are conclusive."""
    answering = {voter: store_id for survivor in survivors for voter, store_id in survivor.answering.items()}
    has_majority = voters.has_quorum(voters.active_sets(ledger, voters.configured_set(cluster)), answering)
    times = LISTEN_TIMEOUTS_WITH_MAJORITY if has_majority else LISTEN_TIMEOUTS
    return max(times * survivor.timeout_s - survivor.leaderless_s for survivor in survivors)


def build_first_ledger(cluster: Cluster, survivors: Sequence[Survivor], now_us: int, by: str) -> Ledger:
    """Return the first ledger of the new generation. `now_us` is the time of day, in microseconds since 1970."""
    old, _ = newest_ledger(survivors)
    by_name = {survivor.node: survivor for survivor in survivors}
    ledger = _with_forced_imports(cluster, _with_known_configuration(old, survivors), by_name)
    ledger = silent_sites.without_waits(ledger)
    sites = {cluster.nodes[node].site for node in by_name if node in cluster.nodes}
    ledger = site_votes.with_votes_at(cluster, ledger, min(sites) if len(sites) == 1 else "")
    ended = {
        node: _evict_member(member, node in by_name)
        for node, member in old.members.items()
        if node not in by_name or by_name[node].boot_id != member.boot_id
    }
    generation = forced_quorum_generations.next_generation(
        max(old.generation, *(survivor.generation for survivor in survivors)), now_us
    )
    forced = ForcedQuorum(
        generation,
        old.version + 1,
        now_us // 1_000_000,
        by,
        {survivor.node: survivor.incarnation for survivor in survivors},
        tuple(sorted(ended)),
    )
    # With the timeouts in the ledger, a returning node is heard even if the lost side has changed timing.timeout.
    timeout_s = max(survivor.timeout_s for survivor in survivors)
    return replace(
        ledger,
        version=forced.version,
        format=max(old.format, formats.OLDEST),
        forced=forced,
        members={**old.members, **ended},
        voters=_surviving_voters(cluster, ledger, survivors),
        next_voters={},
        set_aside={},
        chosen_alone_by="",
        # The decision to abandon the old generation may have been accepted without being chosen.
        abandoned=tuple(abandoned for abandoned in old.abandoned if abandoned != old.generation),
        distrusted={voter: store_id for voter, store_id in old.distrusted.items() if voter not in by_name},
        timeouts=old.timeouts or Timeouts(timeout_s, timeout_s, timeout_s),
    )


def _evict_member(member: Member, survives: bool) -> Member:
    """Mark a member as not joined.

    A survivor's count of starts is reset, so that its current boot is admitted even if its files are from a backup.
    """
    return replace(member, joined=False, incarnation=0 if survives else member.incarnation)


def _with_known_configuration(ledger: Ledger, survivors: Sequence[Survivor]) -> Ledger:
    """Make a survivor's configuration the next version, if only lost nodes have the one that the ledger names."""
    if any(survivor.config == ledger.config_digest for survivor in survivors):
        return ledger
    digest = max(survivors, key=lambda survivor: _ledger_order(survivor.ledger)).config
    return replace(
        exclusive_resources.mark_changed(ledger.groups, ledger),
        config_version=ledger.config_version + 1,
        config_digest=digest,
    )


def _with_forced_imports(cluster: Cluster, ledger: Ledger, survivors: Mapping[str, Survivor]) -> Ledger:
    """Allow forced pool imports.

    The lost side may have started any group since, so any pool may carry a lost node's hostid, and any replica or
    record of devices may be outdated.
    """
    entries: dict[str, GroupEntry] = {}
    for name in sorted(
        {*cluster.groups, *(name for name, entry in ledger.groups.items() if entry.exclusive_resources)}
    ):
        entry = ledger.groups.get(name, GroupEntry(wanted=cluster_stop.default_wanted_state(ledger)))
        owner = survivors.get(entry.owner or "")
        runs_on = (
            owner is not None
            and entry.is_assigned_to(owner.node, owner.boot_id)
            and ledger.is_detached(owner.node, owner.boot_id)
        )
        devices = mark_outdated(entry.devices) if supports(ledger.format, Feature.LOST_HALVES) else entry.devices
        entry = entry if runs_on else replace(entry, force=True, devices=devices)
        entries[name] = forgotten_copies.after_forced_quorum(entry, runs_on, ledger.members)
    return forgotten_copies.without_removed_replicas(ledger.with_groups(entries))


def _surviving_voters(cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor]) -> dict[str, str]:
    """Return the survivors that have a vote in the configuration, or all survivors if none has one."""
    inside = [
        survivor for survivor in survivors if survivor.node in ledger.members or survivor.config == ledger.config_digest
    ]
    voting = [survivor for survivor in inside if survivor.node in voters.configured_names(cluster)]
    return {survivor.node: survivor.life for survivor in voting or inside}


def prune_written_off(ledger: Ledger) -> Ledger:
    """Remove readmitted nodes from those that the forced quorum declared off.

    The operator's confirmation covered one outage. After that, the node is fenced like any other.
    """
    if ledger.forced is None:
        return ledger
    absent = tuple(node for node in ledger.written_off if node in ledger.members and not ledger.members[node].joined)
    if absent == ledger.written_off:
        return ledger
    return replace(ledger, forced=replace(ledger.forced, written_off=absent))


def listens_until(heard_since: float, timeout_s: float) -> float:
    """Return the time until which a newly started leader places no group while some node is silent (rule 16).

    Quorum may have been forced on the silent node, which may then be running the groups.
    """
    return heard_since + timeout_s
