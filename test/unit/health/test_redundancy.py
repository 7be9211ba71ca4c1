"""The loss of one of several ping targets is a problem before it costs the vote."""

from sundog.health.redundancy import find_ping_target_problems

TARGETS = {"192.0.2.1": {"answers": True}, "192.0.2.2": {"answers": False}}


def test_silent_ping_target_is_named_while_the_tie_breaker_votes():
    problems = find_ping_target_problems("n1", {"reached": True, "targets": TARGETS})
    assert [problem.key for problem in problems] == [("ping-target-lost", "192.0.2.2", "n1")]
    assert not list(find_ping_target_problems("n1", {"reached": False, "targets": TARGETS}))
