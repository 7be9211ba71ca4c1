"""The replay filter drops repeated frames, and frames that were sent to another run of the receiver."""

import random

import pytest

from sundog.net.codec import FrameError
from sundog.net.frame import NO_SESSION, Frame
from sundog.net.replay_filter import DUPLICATE, FIRST, GREET, NEW, WINDOW, ReplayFilter

OURS = b"ourselves"[:8]


@pytest.fixture
def gate() -> ReplayFilter:
    return ReplayFilter(OURS)


def frame(
    seq: int, *, incarnation: int = 1, boot: str = "boot1", session: bytes = b"theirs01", echo: bytes = OURS
) -> Frame:
    return Frame("n2", boot, incarnation, session, echo, seq)


def test_a_frame_is_new_once_and_counts_once_for_each_other_link(gate):
    assert gate.admit(0, "private", "a", frame(1)) == FIRST
    assert gate.admit(0, "public", "b", frame(1)) == DUPLICATE
    assert gate.admit(0, "private", "a", frame(2)) == NEW
    for link in ("private", "public"):
        with pytest.raises(FrameError) as caught:
            gate.admit(0, link, "a", frame(1))
        assert caught.value.reason == "stale"


def test_frames_out_of_order_are_new_within_the_window_and_stale_beyond(gate):
    assert gate.admit(0, "private", "a", frame(WINDOW + 10)) == FIRST
    assert gate.admit(0, "private", "a", frame(11)) == NEW
    with pytest.raises(FrameError):
        gate.admit(0, "private", "a", frame(10))


def test_a_lower_incarnation_of_the_same_boot_is_stale(gate):
    gate.admit(0, "private", "a", frame(1, incarnation=5))
    with pytest.raises(FrameError) as caught:
        gate.admit(0, "private", "a", frame(99, incarnation=4, session=b"theirs00"))
    assert caught.value.reason == "stale"


def test_frame_sent_to_an_earlier_run_of_the_receiver_is_not_delivered(gate):
    assert gate.admit(0, "private", "a", frame(1, echo=b"ourolder")) == GREET
    assert gate.admit(0, "private", "a", frame(1, echo=NO_SESSION)) == GREET
    assert gate.live_runs("n2") == []


def test_a_restarted_peer_replaces_its_earlier_run(gate):
    gate.admit(0, "private", "a", frame(1))
    gate.admit(1, "private", "a", frame(1, incarnation=2, session=b"theirs02"))
    assert [run.session for run in gate.live_runs("n2")] == [b"theirs02"]


def test_a_rebooted_peer_at_the_same_address_replaces_its_earlier_boot(gate):
    gate.admit(0, "private", "a", frame(1))
    gate.admit(1, "private", "a", frame(1, boot="boot2", incarnation=2, session=b"theirs02"))
    assert [run.boot_id for run in gate.live_runs("n2")] == ["boot2"]


def test_two_hosts_of_the_same_name_are_both_known(gate):
    gate.admit(0, "private", "a", frame(1))
    gate.admit(0, "private", "x", frame(1, boot="impostor", session=b"imposter"))
    assert {run.boot_id for run in gate.live_runs("n2")} == {"boot1", "impostor"}
    assert [run.boot_id for run in gate.live_runs("n2", "impostor")] == ["impostor"]


def test_a_host_of_the_same_name_that_fell_silent_is_forgotten(gate):
    gate.admit(0, "private", "a", frame(1))
    gate.admit(0, "private", "x", frame(1, boot="impostor", session=b"imposter"))
    gate.admit(6, "private", "a", frame(2))
    assert [run.boot_id for run in gate.live_runs("n2")] == ["boot1"]


def test_stored_sequence_numbers_are_bounded(gate):
    for seq in range(1, 5 * WINDOW):
        gate.admit(0, "private", "a", frame(seq))
    assert sum(bits.bit_length() for bits in gate.live_runs("n2")[0].seen.values()) == WINDOW


def test_verdicts_match_a_complete_record_of_all_arrivals(gate):
    choose = random.Random(1)
    arrivals = set()
    highest = 0
    for _ in range(5000):
        step = choose.choice([*range(-4, 3), -WINDOW - 1, -WINDOW, -WINDOW + 1, WINDOW - 1, WINDOW, 1 << 40])
        seq = max(highest + step, 1)
        link = choose.choice("abc")
        if seq <= highest - WINDOW or (seq, link) in arrivals:
            with pytest.raises(FrameError):
                gate.admit(0, link, link, frame(seq))
            continue
        is_duplicate = any((seq, other) in arrivals for other in "abc")
        assert (gate.admit(0, link, link, frame(seq)) == DUPLICATE) == is_duplicate
        arrivals.add((seq, link))
        highest = max(highest, seq)
