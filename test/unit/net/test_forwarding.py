"""Envelopes and path notes between the heartbeat links of several nodes, on a wire that a test controls."""

import random
from types import SimpleNamespace

import pytest

from sundog.config.model import Cluster, LanLink, NodeSpec, Timing
from sundog.config.sections.heartbeat_links import lan_endpoints
from sundog.core.ledger import formats
from sundog.core.messages.frames import Ask, Heartbeat
from sundog.net._forwarding import ENVELOPE_MARK, NOTE_MARK, IndirectPaths, pack_envelope, unpack_envelope
from sundog.net.frame import decode_frame
from sundog.net.heartbeat_links import HeartbeatLinks
from sundog.net.key_files import ClusterKey

KEY = bytes(range(32))
ASK = Ask("first:1", "online", "web")


class Wire:
    """The nodes have the longest names and boot IDs. The first two have no path to each other."""

    def __init__(self, size=3, keys=None):
        self.now = 100.0
        self.names = [f"n{number}".ljust(32, "x") for number in range(size)]
        self.first, self.second, self.third = self.names[:3]
        nodes = {name: NodeSpec(name, (f"192.0.2.{number}",)) for number, name in enumerate(self.names, 1)}
        self.cluster = Cluster("shop", "", nodes, {"lan": LanLink("lan", "192.0.2.0/24")}, {}, Timing(10.0))
        self.endpoints = {name: lan_endpoints(self.cluster, name)["lan"] for name in self.names}
        self.cuts = {(self.first, self.second), (self.second, self.first)}
        self.queue = []
        self.carried = []
        self.events = {name: [] for name in self.names}
        self.lans = {name: self._create_links(name, key) for name, key in zip(self.names, keys or [KEY] * size)}
        for lan in self.lans.values():
            lan.greet("lan")
        self.flush()

    def _create_links(self, name, key):
        def sendto(datagram, address):
            receiver = next(other for other, endpoint in self.endpoints.items() if endpoint == address)
            self.queue.append((name, receiver, datagram))

        loop = SimpleNamespace(time=lambda: self.now)
        lan = HeartbeatLinks(loop, self.cluster, name, ("b" * 32, 1), key, None, lambda *entry: None)
        lan.ledger_format = formats.NEWEST
        lan._sockets["lan"] = SimpleNamespace(sendto=sendto)
        return lan

    def flush(self):
        limit = len(self.carried) + 100_000
        while self.queue:
            assert len(self.carried) < limit, "a datagram circles"
            sender, receiver, datagram = self.queue.pop(0)
            if (sender, receiver) not in self.cuts:
                self.carried.append((sender, receiver, datagram))
                if event := self.lans[receiver]._receive("lan", self.endpoints[sender], datagram):
                    self.events[receiver].append(event)

    def send(self, body, intervals=1):
        """Send the body from the first node to the second in each interval. Return what the last one delivered."""
        for _ in range(intervals):
            self.now += 1.0
            self.carried.clear()
            self.events[self.second].clear()
            self.lans[self.first].send(self.second, body)
            self.flush()
        return [event for event in self.events[self.second] if event.body is not None]

    def list_envelopes(self, sender):
        """Return the receiver and the payload of each envelope that this node has sent in the last interval."""
        cluster_id = self.lans[sender].ids.own
        sent = [(to, decode_frame(data, cluster_id, KEY).packed) for name, to, data in self.carried if name == sender]
        return [(to, packed) for to, packed in sent if packed.startswith(ENVELOPE_MARK)]


def test_nodes_that_have_never_met_exchange_hellos_and_frames_through_a_third():
    wire = Wire()
    assert [(event.link, event.body) for event in wire.send(ASK, 3)] == [(f"via:{wire.third}", ASK)]
    assert "lan" not in {event.link for event in wire.events[wire.second]}, "no evidence for the link"
    assert all(event.body is None for event in wire.events[wire.third])


def test_frame_takes_two_forwarders_of_many_and_is_delivered_once():
    wire = Wire(12)
    wire.send(ASK, 5)
    assert len(wire.send(ASK)) == 1
    assert len({to for to, _ in wire.list_envelopes(wire.first)}) == 2


def test_search_finds_the_only_forwarder_among_thirty_within_five_intervals():
    wire = Wire(32)
    wire.cuts |= {(name, wire.second) for name in wire.names[:-1]}
    assert [event.link for event in wire.send(ASK, 7)] == [f"via:{wire.names[-1]}"]


@pytest.mark.parametrize("has_grants", [True, False])
def test_member_searches_if_the_links_bring_other_frames_but_no_grant(has_grants):
    paths = IndirectPaths(0.0, "n2", 1.0)
    for now in range(4):
        paths.record_sending(now, "n1", Heartbeat(now, now, 1, "host"))
        paths.record_direct_frame(now, "n1", now)
        if has_grants or not now:
            paths.record_grant(now, "n1")
    assert paths.is_needed(3.5, "n1") is not has_grants


def build_chain(size):
    """Return a wire on which each node reaches only its neighbours, and the first two nodes are the ends."""
    wire = Wire(size)
    chain = [wire.first, *wire.names[2:], wire.second]
    kept = set(zip(chain, chain[1:]))
    wire.cuts = {(a, b) for a in chain for b in chain if (a, b) not in kept and (b, a) not in kept}
    return wire


@pytest.mark.parametrize("size", [4, 8])
def test_frame_takes_a_chain_if_no_single_node_can_forward(size):
    wire = build_chain(size)
    assert [(event.link, event.body) for event in wire.send(ASK, 4)] == [(f"via:{wire.names[-1]}", ASK)]


def test_single_forwarder_replaces_a_chain():
    wire = build_chain(6)
    wire.send(ASK, 5)
    wire.cuts -= {(wire.third, wire.second), (wire.second, wire.third)}
    assert [event.link for event in wire.send(ASK, 4)] == [f"via:{wire.third}"]


def test_search_for_a_dead_node_passes_each_node_once_and_ends():
    wire = Wire(8)
    wire.cuts |= {(name, wire.second) for name in wire.names}
    wire.send(ASK, 5)
    assert 6 < len(wire.carried) <= 6 * 6
    counts = []
    for _ in range(30):
        wire.send(ASK)
        counts.append(len(wire.carried))
    assert sum(counts[-10:]) == 2 * 6


@pytest.mark.parametrize("size", [3, 8])
def test_fragments_leave_room_for_their_envelopes(size):
    wire = build_chain(size)
    wire.send(ASK, 5)
    large = Ask("first:2", "online", random.Random(1).randbytes(45_000).hex())
    assert [event.body for event in wire.send(large)] == [large]
    assert 1150 < max(len(datagram) for _, _, datagram in wire.carried) <= 1200


def test_repeated_datagrams_are_neither_forwarded_nor_delivered_again():
    wire = Wire()
    wire.send(ASK, 3)
    wire.events[wire.second].clear()
    repeated = list(wire.carried)
    wire.queue += repeated
    wire.flush()
    assert wire.carried == repeated * 2 and wire.events[wire.second] == []


def test_envelope_that_comes_on_two_links_is_forwarded_once():
    wire = Wire()
    wire.send(ASK, 3)
    for sender, receiver, datagram in wire.carried:
        if (sender, receiver) == (wire.first, wire.third):
            wire.lans[receiver]._receive("other", ("198.51.100.1", 7400), datagram)
    assert wire.list_envelopes(wire.first) and wire.queue == []


def test_receiver_checks_the_signature_of_the_first_sender():
    wire = Wire()
    wire.send(ASK, 3)
    _, datagram = unpack_envelope(wire.list_envelopes(wire.first)[-1][1])
    wire.events[wire.second].clear()
    forged = bytearray(datagram)
    forged[-40] ^= 1  # in the body
    wire.lans[wire.third]._send_envelopes((wire.first, wire.third, wire.second), bytes(forged))
    wire.flush()
    assert wire.events[wire.second] == [] and wire.lans[wire.second].dropped == {"key": 1}


@pytest.mark.parametrize("kind", ["for no node", "nested", "empty", "circle"])
def test_envelope_that_makes_no_sense_goes_no_further(kind):
    wire = Wire()
    wire.send(ASK, 3)
    first = wire.lans[wire.first]
    session = wire.lans[wire.third].replay_filter.session
    onward = pack_envelope((wire.first, wire.third, wire.second), b"frame")
    envelopes = {
        "for no node": (["n99"], b"frame"),
        "nested": ([], first._encode(wire.third, session, onward)),
        "empty": ([""], b""),
        "circle": ([wire.second, wire.third, wire.first], b"frame"),
    }
    further_stops, datagram = envelopes[kind]
    wire.carried.clear()
    first._send_envelopes((wire.first, wire.third, *further_stops), datagram)
    wire.flush()
    assert len(wire.carried) == 1


def test_damaged_envelopes_and_notes_deliver_nothing_and_the_path_recovers():
    wire = Wire(4)
    wire.send(ASK, 3)
    generator = random.Random(1)
    pieces = (
        [name.encode() for name in wire.names]
        + [b" "] * 4
        + [b"0", b"1", b",", b",", b"*", b"\xff", b"\0", b"SDOG", bytes(60_000)]
    )
    for _ in range(1500):
        sender, receiver = generator.sample(wire.names, 2)
        packed = generator.choice((ENVELOPE_MARK, NOTE_MARK)) + b"".join(
            generator.choices(pieces, k=generator.randrange(7))
        )
        datagram = wire.lans[sender]._encode(receiver, wire.lans[receiver].replay_filter.session, packed)
        wire.queue.append((sender, receiver, datagram))
        wire.events[receiver].clear()
        wire.flush()
        assert all(event.body is None for event in wire.events[receiver])
        assert {*wire.lans[receiver].list_forwarders(sender)} <= {*wire.names} - {sender, receiver}
    assert [event.body for event in wire.send(ASK, 5)] == [ASK]


def test_note_names_neither_its_sender_nor_a_stranger_as_a_forwarder():
    wire = Wire()
    lan = wire.lans[wire.first]
    lan.indirect_paths.record_note(wire.second, NOTE_MARK + f"1 {wire.second} n99 {wire.third}".encode())
    assert lan.list_forwarders(wire.second) == [wire.third]


def test_serial_line_carries_no_envelope():
    wire = Wire()
    lan = wire.lans[wire.first]
    on_line = []
    lan._lines["line"] = SimpleNamespace(send=lambda kind, *datagrams: on_line.extend(datagrams) or True)
    lan._peers[wire.third]["line"] = "/dev/cua/a"
    assert len(wire.send(ASK, 3)) == 1 and on_line == []


def test_two_hosts_of_one_name_stay_two_runs_behind_one_forwarder():
    wire = Wire()
    wire.send(ASK, 3)
    receiver = wire.lans[wire.second]
    twin = wire._create_links(wire.first, KEY)
    twin.boot_id = "c" * 32
    datagram = twin._encode(wire.second, receiver.replay_filter.session, b"")
    wire.lans[wire.third]._send_envelopes((wire.first, wire.third, wire.second), datagram)
    wire.flush()
    assert len(receiver.replay_filter.live_runs(wire.first)) == 2


def test_frames_are_forwarded_while_the_nodes_sign_with_different_keys_of_a_rotation():
    old, new = ClusterKey(KEY), ClusterKey(bytes(32))
    old.also = (bytes(new),)
    new.also = (KEY,)
    assert len(Wire(keys=[new, old, old]).send(ASK, 3)) == 1
