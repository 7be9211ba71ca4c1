"""Old notes on a quorum disk have no lasting effect."""

from types import SimpleNamespace

import pytest

from sundog.config.model import Timing
from sundog.core.disk_relay import DiskRelay
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Block, DiskNote, Heartbeat

THIS_RUN = ("boot1", 2)
EARLIER_RUN = ("boot1", 1)


def read_note(echo_run, echo_at, timeout_s=10.0):
    """Return the relay of a node without links that has read a note at time 100, and the frames that it took."""
    state = SimpleNamespace(
        boot=SimpleNamespace(boot_id="boot1", incarnation=2),
        peers=SimpleNamespace(peers=("n1", "n2"), last_heard_by_link=lambda node: {}, relayed_node=None),
        name="n1",
        voting=SimpleNamespace(),
        ledger=Ledger(format=formats.SIXTH),
        timing=Timing(10.0),
        leadership=None,
    )
    relay = DiskRelay(state)
    relay.update_relaying(99.0)
    heartbeats = (Heartbeat(1, 2.0, 3, "hostid"),)
    note = DiskNote(
        ("boot2", 1), 5.0, echo_run, echo_at, False, True, False, {}, heartbeats=heartbeats, timeout_s=timeout_s
    )
    return relay, relay.read_notes(100.0, "disk1", [Block("n2", note=note)])


@pytest.mark.parametrize(
    "echo_run, echo_at, count", [(THIS_RUN, 99.0, 1), (THIS_RUN, 90.0, 0), (THIS_RUN, 500.0, 0), (EARLIER_RUN, 99.0, 0)]
)
def test_frames_count_only_with_an_echo_from_the_last_timeout(echo_run, echo_at, count):
    _, frames = read_note(echo_run, echo_at)
    assert len(frames) == count


@pytest.mark.parametrize("timeout_s, count", [(10.0, 1), (0.0, 1), (20.0, 0)])
def test_frames_of_a_node_with_another_timeout_are_dropped(timeout_s, count):
    _, frames = read_note(THIS_RUN, 99.0, timeout_s)
    assert len(frames) == count
