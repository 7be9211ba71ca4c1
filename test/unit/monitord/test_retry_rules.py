"""The time until a check with retry settings fails, live and in a replay."""

import math

import pytest

from sundog.config.model import Steps
from sundog.monitord import result_history
from sundog.monitord.health_state import BAD, GOOD, INSPECT, SECONDARY, UNKNOWN, ProbeResult
from sundog.monitord.result_replay import Replay, predict_actions
from sundog.monitord.scheduler import CheckScheduler


def passes(order):
    return 0.01, ProbeResult(GOOD)


def fails(order):
    return 0.01, ProbeResult(BAD, "refused")


def hangs(order):
    if order.kind in (SECONDARY, INSPECT):
        return 30.0 if order.kind == SECONDARY else 10.0, ProbeResult(BAD, "silent")
    return 5.0, ProbeResult(UNKNOWN, "silent", may_hang=True)


def never_returns(order):
    return math.inf, None


class Monitored:
    """One monitor. A check is a function that returns its duration and its result."""

    def __init__(self, **settings):
        self.scheduler = CheckScheduler()
        self.now = 0.0
        self.running = []
        self.spec = {"type": "tcp", "params": {}, "every_s": 10, "within_s": 5, "needs": [], "start_wait_s": 100}
        self.configure(**{"tries": 6, "retry_every_s": 60, "on_timeout": "confirm", "resource_zone": "z", **settings})

    def configure(self, **settings):
        self.spec.update(settings)
        self.scheduler.update_groups(self.now, {"web": {"epoch": 1, "resources": {}, "monitors": {"page": self.spec}}})

    @property
    def state(self):
        return self.scheduler.reports[-1]["state"] if self.scheduler.reports else ""

    def run(self, check, for_s=2000):
        """Return the time from the first check to the failure, or None without a failure."""
        until, first_at = self.now + for_s, math.inf
        while self.state != BAD and self.now < until:
            self.running.sort(key=lambda entry: entry[0])
            ends_at = self.running[0][0] if self.running else math.inf
            self.now = max(self.now, min(ends_at, self.scheduler.next_at(), until))
            if ends_at <= self.now:
                self.scheduler.record_result(self.now, *self.running.pop(0)[1:], self.now, None)
            self.scheduler.run_due(self.now)
            while self.scheduler.orders:
                order = self.scheduler.orders.pop()
                took_s, result = check(order)
                first_at = min(first_at, self.now)
                self.running.append((self.now + took_s, order, result))
        return self.now - first_at if self.state == BAD else None


def start(**settings):
    monitored = Monitored(**settings)
    monitored.run(passes, 20)
    return monitored


@pytest.mark.parametrize(
    ("on_timeout", "check", "least_s", "most_s"),
    [
        *((action, fails, 300, 301) for action in ("confirm", "retry", "recover", "warn")),
        ("confirm", hangs, 300, 345),
        ("retry", hangs, 330, 330),
        ("retry", never_returns, 333, 333),
        ("recover", hangs, 5, 5),
        ("recover", never_returns, 8, 8),
    ],
)
def test_failure_comes_at_the_same_time_live_and_in_a_replay(on_timeout, check, least_s, most_s):
    monitored = start(on_timeout=on_timeout)
    assert least_s <= round(monitored.run(check), 3) <= most_s
    replay = Replay(5, 6, 60, on_timeout)
    for _, sample in monitored.scheduler.samples:
        replay.add_sample(sample)
    assert [(failure.time, failure.decided) for failure in replay.failures] == [(monitored.now, True)]


@pytest.mark.parametrize("check", [hangs, never_returns])
def test_timeout_that_only_warns_is_neither_good_nor_bad(check):
    monitored = start(on_timeout="warn")
    assert monitored.run(check) is None
    assert monitored.state == UNKNOWN and monitored.scheduler.reports[-1]["warning"]


@pytest.mark.parametrize(
    ("on_timeout", "check", "least_s"), [("confirm", fails, 400), ("confirm", hangs, 400), ("recover", hangs, 105)]
)
def test_tries_begin_after_the_startup_time(on_timeout, check, least_s):
    assert least_s <= Monitored(on_timeout=on_timeout).run(check) < least_s + 45


def test_result_is_unknown_between_tries_and_a_good_one_resets_the_count():
    monitored = start()
    for _ in range(2):
        assert monitored.run(fails, 290) is None and monitored.state == UNKNOWN
        assert monitored.run(passes, 60) is None and monitored.state == GOOD


@pytest.mark.parametrize("result", [ProbeResult(UNKNOWN), ProbeResult(BAD, starved=True, timed_out=True)])
def test_inconclusive_results_neither_count_nor_reset_the_count(result):
    monitored = start(on_timeout="recover")
    monitored.run(fails, 200)
    assert monitored.run(lambda order: (0.01, result)) is None and monitored.state == UNKNOWN
    assert monitored.run(fails) == pytest.approx(60, abs=1)


def test_stall_of_monitord_is_no_timeout():
    monitored = start(on_timeout="recover")
    while not monitored.running:
        monitored.run(lambda order: (2.0, ProbeResult(GOOD)), 1)
    monitored.now += 60
    monitored.scheduler.run_due(monitored.now)
    assert monitored.run(passes, 30) is None


def test_shorter_retry_interval_applies_at_once():
    monitored = start(retry_every_s=3600)
    monitored.run(fails, 60)
    monitored.configure(retry_every_s=2)
    assert monitored.run(fails, 10) is not None


@pytest.mark.parametrize("every_s", [1, 5, 10, 60])
@pytest.mark.parametrize("tries", [3, 6, 20])
def test_regular_checks_do_not_reset_the_tries_without_a_retry_interval(tries, every_s):
    failed_s = start(retry_every_s=None, tries=tries, every_s=every_s).run(fails)
    assert failed_s == pytest.approx((tries - 1) * min(5, every_s), abs=1)


def test_replay_escalates_restarts_that_are_too_slow_for_their_window():
    replay = Replay(5, 2, 600, "confirm")
    for index in range(6):
        replay.add_sample(result_history.Sample(index * 600, BAD, 0.01, 0 if index % 2 else result_history.FIRST))
    assert [row["action"] for row in predict_actions(replay.failures, Steps(), 3600)] == ["restart", "restart", "move"]
