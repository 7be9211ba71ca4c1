"""In a cluster with mixed versions, each node reads what the others write, and new fields wait until all
support them.
"""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass, replace
from typing import Any

import pytest

from sundog.core.ledger import formats
from sundog.core.ledger._node_readiness import decode_readiness
from sundog.core.ledger.ledger import STARTING, Failure, GroupEntry, Ledger, Member
from sundog.core.messages import effects, events
from sundog.core.messages.effects import Effect, VoteState
from sundog.core.messages.frames import Block, Blocks, GroupReport, Heartbeat, LedgerIs
from sundog.core.messages.request_codec import parse_command
from sundog.net.codec import FrameError, pack, pack_body, unpack, unpack_body
from unit.core.instant_cluster import NODES, InstantCluster, effects_of

BALLOT = (4, "n1/a")
LEDGER = Ledger(
    7,
    1,
    "d1",
    {"n1": Member("b1", 100, "h1"), "n2": Member("b2", 100, "h2", False)},
    {
        "web": GroupEntry(
            STARTING,
            "n1",
            3,
            "b1",
            True,
            "n2 is off",
            failures=(Failure("n2", 1, "ip: down"),),
            exclusive_resources=("pool tank",),
        )
    },
    {"n1": "a", "n2": "b"},
    recent_requests=("n1:5",),
)
BLOCK = Block("n1", BALLOT, BALLOT, LEDGER, 7, 12, 7, True, 12, 2.0, 2.0)
BEAT = Heartbeat(
    9,
    1.5,
    7,
    "h1",
    (GroupReport("web", 3, "online"),),
    {"db": "no pool", "/format": "2"},
    "d1",
    silent={"n2/lan": 1.5},
    ballot=BALLOT,
)

#: The values above, as the first release (commit 686187b) encodes them.
OLD_LEDGER = (
    '[7,1,"d1",{"n1":["b1",100,"h1",true],"n2":["b2",100,"h2",false]},{"web":["starting","n1",3,"b1",true,"n2 is off",'
    '"online",null,[["n2",1,"ip: down"]],["pool tank"],false]},{"n1":"a","n2":"b"},{},{},"",["n1:5"]]'
)
OLD_BLOCK = f'["n1",[4,"n1/a"],[4,"n1/a"],{OLD_LEDGER},7,12,7,true,12,2.0,2.0]'
OLD_BEAT = (
    'j["Heartbeat",[9,1.5,7,"h1",[["web",3,"online",""]],{"db":"no pool","/format":"2"},"d1","",'
    '{"n2/lan":1.5},[],[4,"n1/a"],0]]'
)


@pytest.mark.parametrize(
    "body, old",
    [
        (BEAT, OLD_BEAT),
        (LedgerIs(LEDGER, BALLOT), f'j["LedgerIs",[{OLD_LEDGER},[4,"n1/a"]]]'),
        (
            Blocks(3, True, (BLOCK,), leader_age_s=0.5, store_id="b"),
            f'j["Blocks",[3,true,[{OLD_BLOCK}],false,0.0,0.5,"b"]]',
        ),
    ],
)
def test_both_versions_encode_the_same_bytes(body: Any, old: str) -> None:
    assert unpack_body(old.encode()) == body
    assert pack_body(body) == old.encode()


def test_vote_file_of_the_first_release_round_trips_unchanged() -> None:
    old = f'j[{{"n1":{OLD_BLOCK}}},[4,"n1/a"],{OLD_LEDGER},"a",100,""]'.encode()
    stored = VoteState({"n1": BLOCK}, BALLOT, LEDGER, "a", 100)
    assert unpack(VoteState, old) == stored and pack(stored) == old


def test_added_field_is_sent_only_if_set_and_allowed_by_the_format() -> None:
    entry = GroupEntry(unforced=("pool tank",))
    ledger = Ledger(groups={"web": entry}, format=formats.NINTH)
    assert unpack(Ledger, pack(ledger)) == ledger == ledger.reduced_to_format()
    assert replace(ledger, format=formats.OLDEST).reduced_to_format().groups == {"web": GroupEntry()}
    with pytest.raises(FrameError):
        unpack(Ledger, pack(replace(ledger, released={"n1": ()}))[:-1] + b",0]")


@pytest.mark.parametrize(
    "said, known",
    [({}, 1), (formats.SHOWN, formats.NEWEST), ({"/format": "odd"}, 1), ({"/format": "²"}, 1), ({"/format": "17"}, 17)],
)
def test_node_advertises_its_format_in_a_key_that_earlier_versions_ignore(said: Mapping[str, str], known: int) -> None:
    assert decode_readiness(said).format == known


def is_oldest_format(value: Any) -> bool:
    """Return whether the previous release can read the value."""
    if is_dataclass(value):
        return formats.reduce_to_format(value, formats.OLDEST) is value and all(
            is_oldest_format(getattr(value, field.name)) for field in fields(value)
        )
    if isinstance(value, Mapping):
        return all(map(is_oldest_format, value.values()))
    return not isinstance(value, tuple) or all(map(is_oldest_format, value))


class Upgrade(InstantCluster):
    """Hosts in `old` run the previous release."""

    old_format = formats.OLDEST

    def __init__(self, *old: str) -> None:
        self.old = set(old)
        super().__init__()

    def submit(self, name: str, event: events.Event) -> list[Effect]:
        if isinstance(event, events.FrameReceived) and isinstance(event.body, Heartbeat) and event.sender in self.old:
            event = event._replace(body=replace(event.body, not_ready={"/format": str(self.old_format)}))
        return super().submit(name, event)


def test_nothing_new_is_stored_or_sent_until_every_node_supports_it() -> None:
    cell = Upgrade("n3").settled()
    cell.submit("n2", events.Requested("n2:1", parse_command("move", "web", "n2")))
    cell.run(1.0)
    said = [one for name in NODES for one in cell.done[name] if isinstance(one, (effects.Send, effects.Store))]
    assert said and all(map(is_oldest_format, said))
    cell.old.clear()
    assert {node.ledger.format for node in cell.run(1.0).nodes.values()} == {formats.NEWEST}


def test_new_format_is_logged_if_the_leader_that_proposed_it_is_lost() -> None:
    class Interrupted(Upgrade):
        lost = ""

        def submit(self, name: str, event: events.Event) -> list[Effect]:
            if name == self.lost and any(self.has_accepted_new_format(other) for other in NODES if other != name):
                self.nodes.pop(name, None)  # before it learns that its proposal is chosen
            return super().submit(name, event)

        def has_accepted_new_format(self, name: str) -> bool:
            stored = effects_of(effects.Store, self.done[name])[-1].stored
            return any(one.ledger and one.ledger.format == formats.NEWEST for one in stored.blocks.values())

    cell = Interrupted("n3").settled()
    (leader,) = [name for name in NODES if "LEADER-ELECTED" in journal_codes(cell.done[name])]
    cell.lost = leader
    cell.old.clear()
    cell.run(15.0)
    assert leader not in cell.nodes
    assert {node.ledger.format for node in cell.nodes.values()} == {formats.NEWEST}
    assert [code for name in NODES for code in journal_codes(cell.done[name])].count("FORMAT") == 1


def journal_codes(done: list[Effect]) -> list[str]:
    return [one.code for one in effects_of(effects.JournalMessage, done)]


def test_absent_node_keeps_the_ledger_in_its_format() -> None:
    cell = Upgrade("n3").settled()
    del cell.nodes["n3"]
    assert {node.ledger.format for node in cell.run(70.0).nodes.values()} == {formats.OLDEST}
    told = [
        one
        for name in cell.nodes
        for one in effects_of(effects.JournalMessage, cell.done[name])
        if one.code == "FORMAT-WAITS"
    ]
    assert [one.text.partition(":")[0] for one in told] == ["n3"]


def test_upgraded_node_that_is_down_may_return_with_its_earlier_version() -> None:
    """An operator boots its earlier boot environment, while another upgrades the last node."""
    cell = Upgrade("n2").settled()
    assert (cell.nodes["n1"].leader, cell.nodes["n1"].ledger.format) == ("n1", formats.OLDEST)
    node = cell.nodes.pop("n3")
    cell.run(2 * cell.cluster.timing.timeout_s)
    cell.old = {"n3"}
    assert {one.ledger.format for one in cell.run(2.0).nodes.values()} == {formats.OLDEST}
    cell.nodes["n3"] = node
    cell.restart_daemon("n3", {})
    assert cell.run(5.0).nodes["n1"].ledger.format == formats.OLDEST
    cell.old.clear()
    assert {one.ledger.format for one in cell.run(2.0).nodes.values()} == {formats.NEWEST}


@pytest.mark.parametrize("needed", range(formats.OLDEST, formats.NEWEST + 1))
def test_new_cluster_uses_the_format_of_its_configuration_before_its_last_node_joins(needed: int) -> None:
    class Incomplete(InstantCluster):
        cluster = replace(InstantCluster.cluster, setting_formats={"key": needed})
        unheard = "n3"  # it votes, because the first election needs every voter

        def submit(self, name: str, event: events.Event) -> list[Effect]:
            is_heartbeat = isinstance(event, events.FrameReceived) and isinstance(event.body, Heartbeat)
            return [] if is_heartbeat and event.sender == self.unheard else super().submit(name, event)

    cell = Incomplete().run(5.0)
    assert set(cell.nodes["n1"].ledger.members) == {"n1", "n2"}
    assert cell.nodes["n1"].ledger.format == needed
    cell.unheard = ""
    assert {node.ledger.format for node in cell.run(5.0).nodes.values()} == {formats.NEWEST}


def test_setting_that_an_earlier_guard_missed_does_not_lock_out_an_older_member() -> None:
    cell = Upgrade("n3").settled()
    cell.cluster = replace(cell.cluster, setting_formats={"groups.web.manual_nodes": formats.NEWEST})
    for name in NODES:
        cell.restart_daemon(name, {})
    assert {node.ledger.format for node in cell.run(10.0).nodes.values()} == {formats.OLDEST}


@pytest.mark.parametrize(
    "old_format, reason, remedy",
    [
        (formats.OLDEST, "an earlier version", "install the same version"),
        (formats.SEVENTH, "0.6.0 or older", "upgrade it to 0.7.0 first"),
    ],
)
def test_node_that_returns_with_an_earlier_release_is_refused(old_format: int, reason: str, remedy: str) -> None:
    cell = Upgrade().settled()
    stopped = cell.nodes.pop("n3")
    assert stopped.ledger.format == formats.NEWEST
    cell.old_format = old_format
    cell.run(3.0).old.add("n3")
    cell.done["n3"].clear()
    cell.boot("n3")
    told = [one.text for one in effects_of(effects.JournalMessage, cell.run(3.0).done["n3"]) if one.code == "REFUSED"]
    assert reason in told[0] and remedy in told[0]
    assert not cell.nodes["n1"].ledger.members["n3"].joined
