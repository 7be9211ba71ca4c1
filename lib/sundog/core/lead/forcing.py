"""Forced quorum: when the surviving nodes may go on without the others, and with which ledger. Pure.

Each survivor reports what it knows as a `Survivor`. From these reports one node makes the first ledger of a new
generation (ledger/generations.py), in which only survivors vote. The ordinary rules do the rest: the survivors elect a
leader, it frees the groups of the lost nodes when their leases must be over, and it gives a vote back to every holder
that answers again.
"""

from dataclasses import dataclass, replace
from typing import Mapping, Optional, Sequence

from sundog.config.model import Cluster
from sundog.core.group import holdings
from sundog.core.lead import whole
from sundog.core.ledger import formats, generations
from sundog.core.ledger.frames import Block
from sundog.core.ledger.generations import Forced
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.core.ledger.timeouts import Timeouts
from sundog.core.vote import paxos, voters

#: In units of `timing.timeout`: for so long every survivor must have run without a leader.
LISTEN = 2
#: The same where the votes that answer are a majority, so that an election may still succeed.
LISTEN_WITH_MAJORITY = 10

HAS_QUORUM = "has-quorum"
EARLIER_VERSION = "earlier-version"
LISTENING = "listening"
STILL_HEARD = "still-heard"
HOLDS_LEASE = "holds-lease"


@dataclass(frozen=True)
class Survivor:
    """What a node that answers knows."""

    node: str
    boot_id: str
    incarnation: int
    life: str
    config: str  # digest of its configuration
    timeout_s: float
    generation: int  # the latest that it has heard of
    ledger: Ledger  # the newest that it knows to be chosen
    block: Optional[Block]  # the newest that it has accepted, or has read at a passive holder
    leader: str  # empty: it knows of none
    leaderless_s: float  # for so long it has run without one
    lease_s: float  # what is left of its lease
    heard: Mapping[str, str]  # node -> a link that has brought a sign of life within the timeout
    answering: Mapping[str, str]  # holder -> life: its own vote, passive holders that it reads, the arbiter


@dataclass(frozen=True)
class Objection:
    """Why quorum is not forced. `node` is the one that the cause is about; `seen_by` hears it on `link`."""

    cause: str
    node: str = ""
    seen_by: str = ""
    link: str = ""
    seconds: float = 0.0  # until the cause is over, where that is known


def newest(survivors: Sequence[Survivor]) -> tuple[Ledger, str]:
    """Rule 16: the ledger to go on from, and the survivor that has it.

    A ledger that was accepted may have been chosen and acted on, though no survivor has learned that.
    """
    informed = max(survivors, key=lambda one: _age(one.ledger))
    block = paxos.newest(one.block for one in survivors if one.block is not None)
    if block is None or block.ledger is None or _age(block.ledger) <= _age(informed.ledger):
        return informed.ledger, informed.node
    return block.ledger, next(one.node for one in survivors if one.block is block)


def _age(ledger: Ledger) -> tuple[int, int]:
    return ledger.generation, ledger.version


def lost_nodes(cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor]) -> tuple[str, ...]:
    return tuple(sorted({*cluster.nodes, *ledger.members} - {one.node for one in survivors}))


def objection(cluster: Cluster, survivors: Sequence[Survivor]) -> Optional[Objection]:
    """Why these nodes may not go on without the others; None if they may."""
    led = next((one for one in survivors if one.leader), None)
    if led is not None:
        return Objection(HAS_QUORUM, led.leader, led.node)
    ledger, _ = newest(survivors)
    wait_s = _listens_for(cluster, ledger, survivors)
    if wait_s > 0:
        return Objection(LISTENING, seconds=wait_s)
    names = {one.node for one in survivors}
    for one in survivors:
        for node in sorted(one.heard.keys() - names):
            return Objection(STILL_HEARD, node, one.node, one.heard[node])
    if ledger.version and ledger.format < formats.THIRD and lost_nodes(cluster, ledger, survivors):
        # A node of an earlier version cannot read that its generation is over, and would run groups beside us.
        return Objection(EARLIER_VERSION)
    leased = max(survivors, key=lambda one: one.lease_s)
    return Objection(HOLDS_LEASE, leased.node, seconds=leased.lease_s) if leased.lease_s > 0 else None


def _listens_for(cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor]) -> float:
    """Seconds until the silence of the others, and the lack of a leader, mean something."""
    answering = {holder: life for one in survivors for holder, life in one.answering.items()}
    has_majority = voters.agree(voters.in_force(ledger, voters.configured(cluster)), answering)
    times = LISTEN_WITH_MAJORITY if has_majority else LISTEN
    return max(times * one.timeout_s - one.leaderless_s for one in survivors)


def first_ledger(cluster: Cluster, survivors: Sequence[Survivor], now_us: int, by: str) -> Ledger:
    """The ledger that begins the new generation. `now_us`: the time of day, in microseconds since 1970."""
    old, _ = newest(survivors)
    by_name = {one.node: one for one in survivors}
    ledger = _with_forced_imports(cluster, _with_known_configuration(old, survivors), by_name)
    ended = {
        node: _ended(member, node in by_name)
        for node, member in old.members.items()
        if node not in by_name or by_name[node].boot_id != member.boot_id
    }
    generation = generations.following(max(old.generation, *(one.generation for one in survivors)), now_us)
    forced = Forced(
        generation,
        old.version + 1,
        now_us // 1_000_000,
        by,
        {one.node: one.incarnation for one in survivors},
        tuple(sorted(ended)),
    )
    # With the timeouts in the ledger a node is heard on its return even if the lost side has changed timing.timeout.
    timeout_s = max(one.timeout_s for one in survivors)
    return replace(
        ledger,
        version=forced.version,
        format=max(old.format, formats.THIRD),
        forced=forced,
        members={**old.members, **ended},
        voters=_voters(cluster, ledger, survivors),
        next_voters={},
        alone="",
        distrusted={holder: life for holder, life in old.distrusted.items() if holder not in by_name},
        timeouts=old.timeouts or Timeouts(timeout_s, timeout_s, timeout_s),
    )


def _ended(member: Member, survives: bool) -> Member:
    """A survivor's present boot is admitted whatever its count of starts: its files may be from a backup."""
    return replace(member, joined=False, incarnation=0 if survives else member.incarnation)


def _with_known_configuration(ledger: Ledger, survivors: Sequence[Survivor]) -> Ledger:
    """If only lost nodes have the configuration that the ledger names, a survivor's becomes the next version."""
    if any(one.config == ledger.config_digest for one in survivors):
        return ledger
    digest = max(survivors, key=lambda one: _age(one.ledger)).config
    return replace(
        holdings.changes(ledger.groups, ledger), config_version=ledger.config_version + 1, config_digest=digest
    )


def _with_forced_imports(cluster: Cluster, ledger: Ledger, survivors: Mapping[str, Survivor]) -> Ledger:
    """The lost side may have started any group since, so every pool may still bear the hostid of a lost node."""
    entries: dict[str, GroupEntry] = {}
    for name in sorted({*cluster.groups, *(name for name, entry in ledger.groups.items() if entry.holds)}):
        entry = ledger.groups.get(name, GroupEntry(wanted=whole.wanted(ledger)))
        owner = survivors.get(entry.owner or "")
        runs_on = (
            owner is not None
            and entry.is_with(owner.node, owner.boot_id)
            and ledger.is_detached(owner.node, owner.boot_id)
        )
        entries[name] = entry if runs_on else replace(entry, force=True)
    return ledger.with_groups(entries)


def _voters(cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor]) -> dict[str, str]:
    """The survivors that the configuration gives a vote; all of them if it gives none a vote."""
    inside = [one for one in survivors if one.node in ledger.members or one.config == ledger.config_digest]
    voting = [one for one in inside if one.node in voters.wanted(cluster)]
    return {one.node: one.life for one in voting or inside}


def followed(ledger: Ledger) -> Ledger:
    """The operator's word was about one outage: a node that is admitted again is fenced like any other."""
    if ledger.forced is None:
        return ledger
    absent = tuple(node for node in ledger.written_off if node in ledger.members and not ledger.members[node].joined)
    if absent == ledger.written_off:
        return ledger
    return replace(ledger, forced=replace(ledger.forced, written_off=absent))


def listens_until(heard_since: float, timeout_s: float) -> float:
    """Rule 16: until then a leader whose coordinator has just started places nothing while some node is silent.

    That node may have been forced to go on without this one, and run the groups.
    """
    return heard_since + timeout_s
