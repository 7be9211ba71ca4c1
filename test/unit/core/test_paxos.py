"""Consensus: no ledger version is chosen with two values, whatever is lost, delayed, reordered or duplicated."""

from dataclasses import replace
from random import Random

from hypothesis import given, settings
from hypothesis import strategies as st

from sundog.config.model import Cluster, DiskHolder, NodeSpec, Timing
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.effects import Effect, Send, VoteState, WriteDisk
from sundog.core.messages.events import Boot, DiskReplied
from sundog.core.messages.frames import Block, Blocks, Write
from sundog.core.vote.acceptor import Acceptor
from sundog.core.vote.paxos import WRITING, merge_blocks
from sundog.core.vote.voting import Voting

TIMING = Timing(2.0)


class Voters:
    """Voting nodes, quorum disks, and the messages in transit between them.

    Time advances only when a test sets `now`.
    """

    def __init__(self, nodes: int, disks: int) -> None:
        names = [f"n{number}" for number in range(1, nodes + 1)]
        self.cluster = Cluster(
            "shop",
            "key",
            {name: NodeSpec(name, ()) for name in names},
            {},
            {},
            TIMING,
            {f"disk{n}": DiskHolder(f"disk{n}", "/dev/rdsk/x") for n in range(disks)},
        )
        self.now = 0.0
        self.out: dict[str, list[Effect]] = {name: [] for name in names}
        self.stored = {name: VoteState(store_id=f"{name}.1") for name in names}
        self.lives = {name: f"{name}.1" for name in (*names, *self.cluster.holders)}
        self.voting = {name: self.started(name, 1) for name in names}
        self.slots: dict[str, dict[str, Block]] = {name: {} for name in self.cluster.holders}
        self.under_way: list[tuple[str, Effect]] = []
        self.chosen: dict[int, Ledger] = {0: Ledger(format=formats.OLDEST)}
        self.proposed: list[Ledger] = []
        self.forgotten = 1
        self.chance: Random | None = None  # the source of random changes of voters, if there are any
        self.proposals = 0

    def started(self, name: str, incarnation: int) -> Voting:
        self.out[name] = []
        voting = Voting(
            self.cluster,
            name,
            Boot(f"boot-{name}", incarnation, name),
            self.stored[name],
            Membership(self.cluster.nodes, 2.0),
            self.out[name],
        )
        voting.start(self.now)
        return voting

    def after(self, name: str) -> None:
        """Finish a step: store the durable state, check the chosen ledger, and put the effects in transit."""
        voting = self.voting[name]
        if voting.chosen is not None:
            known = self.chosen.setdefault(voting.chosen.version, voting.chosen)
            assert known == voting.chosen, f"version {known.version} was chosen twice"
            if known.version > voting.roll.ledger.version:
                voting.roll.learn_ledger(known)
            voting.chosen = None
        self.stored[name] = replace(
            self.stored[name], blocks=voting.blocks, highest_ballot=voting.highest, ledger=voting.roll.ledger
        )
        leaders = [one for one, other in self.voting.items() if other.is_leading(self.now)]
        assert len(leaders) <= 1, f"{leaders} lead at once"
        self.under_way += [(name, effect) for effect in self.out[name]]
        self.out[name].clear()

    def beat(self, name: str) -> None:
        """Run one heartbeat interval. The node hears all other nodes, whatever happens to its writes."""
        for other in self.voting:
            self.voting[name]._peers.record_frame(self.now, "lan", other, f"boot-{other}")
        self.voting[name].check_timers(self.now)
        self.voting[name].run_interval(self.now)
        self.after(name)

    def propose(self, name: str) -> None:
        """Propose a new ledger if the node believes that it is the leader. No two proposals are equal."""
        voting = self.voting[name]
        if voting.is_leading(self.now) and not voting.writer.is_busy:
            self.proposals += 1
            own = voting.writer.own.ledger
            assert own is not None
            new = replace(own, version=own.version + 1, config_digest=f"{name} {self.proposals}")
            voting.propose(self.now, new if self.chance is None else self.with_voters(new, self.chance))
            self.proposed.append(voting.writer.own.ledger or new)
            self.after(name)

    def with_voters(self, ledger: Ledger, chance: Random) -> Ledger:
        """Take a random legal step with the voters: name them, or begin, complete or withdraw a change."""
        if not ledger.voters:
            return replace(ledger, voters=dict(self.lives))
        if ledger.next_voters:
            return replace(ledger, voters=chance.choice((ledger.voters, ledger.next_voters)), next_voters={})
        names = chance.sample(sorted(self.lives), chance.randint(1, len(self.lives)))
        return replace(ledger, next_voters={name: self.lives[name] for name in names})

    def forget(self, name: str) -> None:
        """Lose a node's vote file or re-initialise a disk, if every proposed set of voters keeps a majority."""
        newest = max(self.chosen)
        sets = [
            one
            for ledger in self.proposed
            for one in (ledger.voters, ledger.next_voters)
            if one and ledger.version >= newest
        ]
        if not self.chosen[newest].voters or any(
            2 * sum(self.lives[other] == life and other != name for other, life in one.items()) <= len(one)
            for one in sets
        ):
            return
        self.forgotten += 1
        self.lives[name] = f"{name}.{self.forgotten}+"
        if name in self.slots:
            self.slots[name] = {}
        else:
            self.stored[name] = VoteState(store_id=self.lives[name])
            self.crash(name)

    def crash(self, name: str) -> None:
        """Keep only the stored state. Frames that the node sent may still arrive, but replies to them are dropped."""
        old = self.voting[name]
        self.under_way = [
            one for one in self.under_way if not (one[1].to == name if isinstance(one[1], Send) else one[0] == name)
        ]
        self.voting[name] = self.started(name, old.writer.counter // 1_000_000 + 1)

    def deliver(self, which: int, lose: bool, keep: bool) -> None:
        if not self.under_way:
            return
        sender, effect = self.under_way[which % len(self.under_way)]
        if isinstance(effect, WriteDisk):
            # A disk executes each writer's requests once, in order.
            sender, effect = next(
                one
                for one in self.under_way
                if one[0] == sender and isinstance(one[1], WriteDisk) and one[1].device == effect.device
            )
        if not keep or isinstance(effect, WriteDisk):
            self.under_way.remove((sender, effect))
        if lose:
            return
        if isinstance(effect, WriteDisk):
            slots = self.slots[effect.device]
            if effect.block is not None:
                slots[sender] = merge_blocks(slots.get(sender), effect.block)
            blocks = tuple(slots.values())
            self.voting[sender].handle_device_reply(
                self.now, DiskReplied(effect.device, effect.request, blocks, store_id=self.lives[effect.device])
            )
            self.after(sender)
        elif isinstance(effect, Send):
            voting = self.voting[effect.to]
            if isinstance(effect.body, Write):
                voting.handle_write(self.now, sender, f"boot-{sender}", effect.body)
            elif isinstance(effect.body, Blocks):
                voting.handle_reply(self.now, sender, effect.body)
            self.after(effect.to)


@settings(max_examples=60)
@given(st.integers(0, 2**32), st.sampled_from([0, 2]), st.sampled_from([0.0, 0.1, 0.4]), st.sampled_from([3, 12, 40]))
def test_no_interleaving_chooses_two_values_for_a_version(seed: int, disks: int, loss: float, haste: int) -> None:
    """`haste` is the number of frames that arrive per time step. With few, unfinished ballots overlap."""
    voters = Voters(3, disks)
    chance = Random(seed)
    for _ in range(250):
        voters.now += chance.choice((0.0, 0.02, 0.2, 0.5))
        name = chance.choice(("n1", "n2", "n3"))
        chance.choices((voters.beat, voters.propose, voters.crash), (10, 10, 1))[0](name)
        for _ in range(chance.randint(0, haste)):
            voters.deliver(chance.randrange(100), chance.random() < loss, chance.random() < 0.1)
        del voters.under_way[:-100]


@settings(max_examples=25)
@given(st.integers(0, 2**32), st.integers(0, 2), st.sampled_from([0.0, 0.1, 0.4]), st.sampled_from([3, 12, 40]))
def test_no_interleaving_with_voter_changes_and_lost_stores_chooses_two_values_or_leaders(
    seed: int, disks: int, loss: float, haste: int
) -> None:
    """Any legal change may happen at any time, and any loss of a store that leaves every proposed set a majority."""
    chance = Random(seed)
    voters = Voters(4, disks)
    voters.chance = chance
    for _ in range(250):
        voters.now += chance.choice((0.0, 0.02, 0.1, 0.3))
        name = chance.choice(sorted(voters.lives))
        what = chance.choices((voters.beat, voters.propose, voters.crash, voters.forget), (20, 10, 1, 1))[0]
        if what == voters.forget or name in voters.voting:
            what(name)
        for leader in [one for one in voters.voting if chance.random() < 0.5]:
            voters.propose(leader)
        for _ in range(chance.randint(0, haste)):
            voters.deliver(chance.randrange(100), chance.random() < loss, chance.random() < 0.1)
        del voters.under_way[:-100]


def test_node_with_a_lost_store_never_reuses_a_ballot() -> None:
    """Neither store knows any ballot, so both begin with the first number."""
    begun = []
    for life in ("n1.1", "n1.2+"):
        voters = Voters(3, 0)
        voters.stored["n1"] = VoteState(store_id=life)
        voters.crash("n1")
        voters.now += 3.0
        voters.beat("n1")
        begun.append(voters.voting["n1"].writer.ballot)
    assert begun[0][0] == begun[1][0] == 1 and begun[0] != begun[1]


def elect_leader(voters: Voters) -> str:
    """Advance time and deliver all frames until there is a leader, and return its name."""
    for _ in range(100):
        voters.now += 0.05
        for name in voters.voting:
            voters.beat(name)
        while voters.under_way:
            voters.deliver(0, False, False)
        leaders = [name for name, voting in voters.voting.items() if voting.is_leading(voters.now)]
        if leaders:
            assert len(leaders) == 1
            return leaders[0]
    raise AssertionError("no leader was elected")


def test_leader_is_elected_soon_after_the_start() -> None:
    voters = Voters(3, 0)
    elect_leader(voters)
    assert voters.now < TIMING.timeout_s


def test_leader_in_a_new_ballot_proposes_nothing_until_it_knows_which_voters_respond() -> None:
    """The leader has lost n3 to a candidate. Counting only itself, it would name voters that never form a majority."""
    voters = Voters(3, 0)
    voting = voters.voting[elect_leader(voters)]
    voting._begin_ballot(voters.now)
    voters.after(voting.name)
    while voting.writer.phase != WRITING:
        voters.deliver(0, False, False)
    assert (
        voting.is_leading(voters.now)
        and set(voting.roll.responding_voters(voters.now)) == {voting.name}
        and voting.writer.is_busy
    )
    while voters.under_way:
        voters.deliver(0, False, False)
    assert len(voting.roll.responding_voters(voters.now)) == 3 and not voting.writer.is_busy


def test_chosen_value_survives_a_crash_of_the_leader() -> None:
    voters = Voters(3, 0)
    leader = elect_leader(voters)
    voters.propose(leader)
    while voters.under_way:
        voters.deliver(0, False, False)
    first = voters.chosen[1]
    voters.crash(leader)
    voters.now += 1.0
    after = elect_leader(voters)
    assert voters.voting[after].writer.own.ledger == first


def test_voter_refuses_other_ballots_until_its_promise_expires() -> None:
    holder = Acceptor(0.0, {}, TIMING)
    leads = Block("n1", (1, "n1"), (1, "n1"), Ledger(), 0)
    begins = Block("n2", (2, "n2"))
    answer = holder.write(1.0, ("n1", "b"), 1, leads)
    assert answer is not None and answer.accepted
    answer = holder.write(1.5, ("n2", "b"), 1, begins)
    assert answer is not None and not answer.accepted and abs(answer.refused_for_s - 0.34) < 1e-9
    answer = holder.write(1.84, ("n2", "b"), 2, begins)
    assert answer is not None and answer.accepted and answer.leader_age_s is not None
    assert abs(answer.leader_age_s - 0.84) < 1e-9 and answer.blocks == (leads,)


def test_restarted_voter_accepts_only_its_previous_leader() -> None:
    leads = Block("n1", (1, "n1"), (1, "n1"), Ledger(), 0)
    holder = Acceptor(5.0, {"n1": leads}, TIMING)
    refused = holder.write(5.1, ("n2", "b"), 1, Block("n2", (2, "n2")))
    goes_on = holder.write(5.1, ("n1", "b"), 1, replace(leads, ledger=None))
    assert refused is not None and not refused.accepted and refused.refused_for_s > 0
    assert goes_on is not None and goes_on.accepted


def test_voter_requests_an_omitted_ledger_that_it_lacks() -> None:
    holder = Acceptor(0.0, {}, TIMING)
    answer = holder.write(1.0, ("n1", "b"), 1, Block("n1", (1, "n1"), (1, "n1"), None, 4))
    assert answer is not None and answer.need_ledger and not answer.accepted and not holder.blocks


def test_an_overtaken_write_does_not_undo_the_later_one() -> None:
    holder = Acceptor(0.0, {}, TIMING)
    newer = Block("n1", (1, "n1"), (1, "n1"), Ledger(2), 2)
    holder.write(1.0, ("n1", "b"), 2, newer)
    assert holder.write(1.1, ("n1", "b"), 1, replace(newer, ledger=Ledger(1), version=1)) is None
    assert holder.blocks["n1"] == newer


def test_voter_that_promises_after_a_refusal_counts_towards_the_majority() -> None:
    voters = Voters(3, 0)
    voters.now += 3.0
    candidate = voters.voting["n1"]

    def asked(holder: str) -> int:
        """Return the number of the last write to this voter."""
        return next(
            one.body.request
            for sender, one in reversed(voters.under_way)
            if sender == "n1" and isinstance(one, Send) and one.to == holder and isinstance(one.body, Write)
        )

    voters.beat("n1")
    candidate.handle_reply(voters.now, "n2", Blocks(asked("n2"), False, (), refused_for_s=0.05, store_id="n2.1"))
    voters.beat("n1")
    before = Block("n3", (1, "n3"), (1, "n3"), Ledger(1), 1)
    candidate.handle_reply(voters.now, "n2", Blocks(asked("n2"), True, (before,), leader_age_s=3.0, store_id="n2.1"))
    candidate.handle_reply(voters.now, "n3", Blocks(asked("n3"), False, (), refused_for_s=0.5, store_id="n3.1"))
    assert candidate.writer.phase == WRITING
