"""Rule 12: a node detects clock jumps by comparing two clocks, and then waits for a new lease."""

from sundog.config.model import Timing
from sundog.core.member.clock_jumps import ClockJumpDetector
from sundog.core.member.follower import FollowerState
from sundog.core.messages.frames import Grant


def granted(following, seq, sent_at):
    following.record_heartbeat(sent_at, seq)
    assert following.accept_grant(Grant(seq, sent_at, (1, "n2"), 3))
    return following.lease_until


def test_no_start_after_a_pause_until_a_new_heartbeat_is_granted():
    following = FollowerState(3, Timing(2.0))
    assert granted(following, 1, 100.0) == 101.8
    following.record_heartbeat(100.1, 2)
    following.handle_clock_jump()
    assert not following.accept_grant(Grant(2, 100.1, (1, "n2"), 3)), "the heartbeat was sent before the pause"
    assert following.may_start_until(3) is None and following.lease_until == 101.8
    assert granted(following, 3, 100.2) == 102.0 == following.may_start_until(3)


def jumps(clocks, *pairs):
    return [round(clocks.check_for_jump(steady, wall), 3) for steady, wall in pairs]


def test_clocks_that_advance_together_never_jump():
    clocks = ClockJumpDetector(0.2, 2.0)
    assert jumps(clocks, *((at / 10, 5000 + at / 10) for at in range(100))) == [0.0] * 100


def test_pause_is_reported_once_with_its_length():
    assert jumps(ClockJumpDetector(0.2, 2.0), (10.0, 100.0), (10.2, 103.2), (10.4, 103.4)) == [0.0, 3.0, 0.0]


def test_pauses_below_the_guard_add_up_within_a_window():
    assert jumps(ClockJumpDetector(0.2, 2.0), (10.0, 100.0), (10.2, 100.35), (10.4, 100.7)) == [0.0, 0.0, 0.3]


def test_adjtime_slew_is_not_a_jump():
    clocks = ClockJumpDetector(0.2, 2.0)
    assert not any(jumps(clocks, *((at / 10, 100 + at / 10 * (1 + 1 / 16)) for at in range(200))))


def test_a_clock_that_is_set_back_may_hide_a_pause_and_hides_no_later_one():
    assert jumps(ClockJumpDetector(0.2, 2.0), (10.0, 100.0), (10.1, 40.1), (10.2, 41.2)) == [0.0, -60.0, 1.0]


def test_pause_after_a_small_backward_slew_is_reported_in_full():
    assert jumps(ClockJumpDetector(0.2, 2.0), (10.0, 100.0), (11.0, 100.9), (11.1, 101.25)) == [0.0, 0.0, 0.25]


def test_jump_is_reported_once_even_if_it_rounds_to_the_guard_time() -> None:
    clocks = ClockJumpDetector(0.2, 10.0)
    clocks.check_for_jump(22164.14240659945, 22164.14240659945 - 21577.29351479255)
    assert clocks.check_for_jump(22165.09240659945, 587.9988918069045) > 0
    assert not clocks.check_for_jump(22165.09240659945, 587.9988918069045)
