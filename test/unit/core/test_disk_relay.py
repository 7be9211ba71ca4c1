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


def read_note(echo_run, echo_at):
    """Return the relay of a node without links that has read a note at time 100, and the frames that it took."""
    state = SimpleNamespace(
        boot=SimpleNamespace(boot_id="boot1", incarnation=2),
        peers=SimpleNamespace(peers=("n1", "n2"), last_heard_by_link=lambda node: {}),
        other_nodes=lambda: ["n2"],
        ledger=Ledger(format=formats.FIFTH),
        timing=Timing(10.0),
        leadership=None,
    )
    relay = DiskRelay(state)
    heartbeats = (Heartbeat(1, 2.0, 3, "hostid"),)
    note = DiskNote(("boot2", 1), 5.0, echo_run, echo_at, False, True, False, {}, heartbeats=heartbeats)
    return relay, relay.read_notes(100.0, "disk1", [Block("n2", note=note)])


@pytest.mark.parametrize(
    "echo_run, echo_at, count", [(THIS_RUN, 99.0, 1), (THIS_RUN, 90.0, 0), (THIS_RUN, 500.0, 0), (EARLIER_RUN, 99.0, 0)]
)
def test_frames_count_only_with_an_echo_from_the_last_timeout(echo_run, echo_at, count):
    _, frames = read_note(echo_run, echo_at)
    assert len(frames) == count


@pytest.mark.parametrize("echo_run, continues", [(THIS_RUN, True), (EARLIER_RUN, False)])
def test_relay_outlasts_silence_only_if_the_other_node_has_answered(echo_run, continues):
    relay, _ = read_note(echo_run, 99.0)
    relay.update_relaying(101.0, ())
    assert relay.is_in_use(101.0)
    relay.update_relaying(111.0, ())
    assert relay.is_in_use(111.0) == continues
