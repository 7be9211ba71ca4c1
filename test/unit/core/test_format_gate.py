"""A node whose ledger is from before the previous release waits until no older node can be left."""

from dataclasses import replace

import pytest

from sundog.core.lead import forced_quorum
from sundog.core.ledger import formats
from sundog.core.messages import effects, events
from sundog.core.messages.effects import Effect, VoteState
from sundog.core.messages.frames import Elected, Grant, Heartbeat
from sundog.core.node import Node
from unit.core.instant_cluster import NODES, InstantCluster, effects_of


def with_format(stored: VoteState, number: int) -> VoteState:
    """Return the state with ledgers of this format. Raising the format to `OLDEST` has taken one more change."""
    ledger = replace(stored.ledger, format=number, version=stored.ledger.version + (number == formats.OLDEST))
    blocks = {
        name: replace(block, ledger=ledger, version=ledger.version) if block.ledger else block
        for name, block in stored.blocks.items()
    }
    return replace(stored, blocks=blocks, ledger=ledger)


class Stopped(InstantCluster):
    """A cluster that has run and was stopped. Hosts in `old` advertise format 7."""

    old: tuple[str, ...] = ()

    def __init__(self) -> None:
        super().__init__()
        self.settled()
        self.stored = {name: effects_of(effects.Store, self.done[name])[-1].stored for name in NODES}
        self.nodes.clear()
        self.done = {name: [] for name in NODES}
        self.run(10.0)

    def start(self, *names: str, ledger_format: int = formats.SEVENTH) -> "Stopped":
        for name in names:
            self.runs[name] += 1
            boot = events.Boot(f"boot-{name}", self.runs[name], f"host-{name}")
            self.nodes[name] = Node(self.cluster, name, boot, with_format(self.stored[name], ledger_format))
            self.submit(name, events.Adopted({}))
        self.run(10.0)
        return self

    def submit(self, name: str, event: events.Event) -> list[Effect]:
        if isinstance(event, events.FrameReceived) and isinstance(event.body, Heartbeat) and event.sender in self.old:
            event = event._replace(body=replace(event.body, not_ready={"/format": "7"}))
        return super().submit(name, event)

    def list_sent(self, name: str) -> set[type]:
        return {type(sent.body) for sent in effects_of(effects.Send, self.done[name])}

    def has_started(self) -> bool:
        return any(effects_of(effects.Activate, done) for done in self.done.values())


def test_new_cluster_never_has_an_obsolete_format() -> None:
    cell = InstantCluster().settled()
    stored = [store.stored for name in NODES for store in effects_of(effects.Store, cell.done[name])]
    blocks = [block for state in stored for block in state.blocks.values()]
    assert min(holder.ledger.format for holder in (*stored, *blocks) if holder.ledger) == formats.OLDEST


@pytest.mark.parametrize("ledger_format", range(formats.FIRST, formats.OLDEST))
def test_majority_sends_only_heartbeats_until_the_last_node_is_heard(ledger_format: int) -> None:
    cell = Stopped().start("n1", "n2", ledger_format=ledger_format)
    assert cell.list_sent("n1") == cell.list_sent("n2") == {Heartbeat} and not cell.has_started()
    assert cell.nodes["n1"].gate.list_awaited_nodes() == ["n3"]
    cell.start("n3", ledger_format=ledger_format)
    assert {node.ledger.format for node in cell.nodes.values()} == {formats.NEWEST} and cell.has_started()


def test_older_node_keeps_the_gate_closed() -> None:
    cell = Stopped()
    cell.old = ("n3",)
    cell.start(*NODES)
    assert cell.list_sent("n1") == cell.list_sent("n2") == {Heartbeat} and not cell.has_started()
    assert [node.leader for node in cell.nodes.values()] == [None, None, None]


def test_ledger_of_the_previous_release_opens_the_gate() -> None:
    cell = Stopped().start("n1").start("n2", ledger_format=formats.OLDEST)
    assert {node.ledger.format for node in cell.nodes.values()} == {formats.OLDEST} and cell.has_started()


def test_node_without_a_vote_file_does_not_lead_with_an_obsolete_ledger() -> None:
    cell = Stopped().start("n2")
    cell.boot("n1")
    assert [node.leader for node in cell.run(20.0).nodes.values()] == [None, None]


def test_node_follows_a_leader_without_taking_a_lease_or_a_group() -> None:
    cell = Stopped().start("n1")
    node = cell.nodes["n1"]
    ballot = (node.voting.highest[0] + 1, "n2")
    cell.submit("n1", events.FrameReceived("lan", "n2", "boot-n2", 9, Elected(ballot, node.ledger.version)))
    beat = effects_of(effects.Send, cell.done["n1"])[-1].body
    assert beat.ballot == ballot and "0.7.0" in beat.not_ready["web"]
    grant = Grant(beat.seq, beat.sent_at, ballot, node.ledger.version)
    cell.submit("n1", events.FrameReceived("lan", "n2", "boot-n2", 9, grant))
    assert node.lease_until is None and node.leader is None and not cell.has_started()


def test_forced_quorum_opens_the_gate() -> None:
    cell = Stopped().start("n1", "n2", ledger_format=formats.THIRD)
    survivors = [node.build_survivor_report(cell.run(20.0).now) for node in cell.nodes.values()]
    assert forced_quorum.check_force(cell.cluster, survivors) is None
    ledger = forced_quorum.build_first_ledger(cell.cluster, survivors, 10**15, "ann")
    cell.submit("n1", events.QuorumForced(ledger))
    assert {node.ledger.format for node in cell.run(20.0).nodes.values()} == {formats.OLDEST} and cell.has_started()


def test_force_is_refused_while_a_lost_node_may_not_know_generations() -> None:
    cell = Stopped().start("n1", ledger_format=formats.SECOND).run(20.0)
    refusal = forced_quorum.check_force(cell.cluster, [cell.nodes["n1"].build_survivor_report(cell.now)])
    assert refusal == forced_quorum.ForceRefusal(forced_quorum.EARLIER_VERSION)


def test_node_that_returns_with_an_older_release_is_awaited_again() -> None:
    cell = Stopped().start("n1", "n2")
    cell.old = ("n2",)  # it has booted an earlier boot environment
    cell.start("n2").start("n3")
    assert cell.nodes["n1"].gate.list_awaited_nodes() == ["n2"] and not cell.has_started()


def test_leader_that_inherits_an_unheard_member_does_not_raise_the_format() -> None:
    cell = Stopped()
    for name in NODES:
        stored = with_format(cell.stored[name], formats.SEVENTH)
        ledger = stored.ledger.with_member("n4", replace(stored.ledger.members["n3"], hostid="host-n4"))
        ledger = replace(ledger, version=ledger.version + 1)
        blocks = {
            writer: replace(block, ledger=ledger, version=ledger.version) for writer, block in stored.blocks.items()
        }
        boot = events.Boot(f"boot-{name}", cell.runs[name] + 1, f"host-{name}")
        cell.nodes[name] = Node(cell.cluster, name, boot, replace(stored, blocks=blocks))
        cell.submit(name, events.Adopted({}))
    cell.run(30.0)
    stores = [store.stored for name in NODES for store in effects_of(effects.Store, cell.done[name])]
    assert any("n4" in stored.ledger.members for stored in stores)
    # A stored block of a later format would open the gate at the next start.
    assert {block.ledger.format for stored in stores for block in stored.blocks.values() if block.ledger} == {7}
