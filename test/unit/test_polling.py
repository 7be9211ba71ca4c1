"""Polling on an injected clock."""

import asyncio

import pytest

from sundog import polling, runtime


class SteppedClock(runtime.Runtime):
    now = 0.0
    stall_s = 0.0

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds + self.stall_s


@pytest.fixture
def clock():
    real = runtime.use(SteppedClock())
    yield runtime.current()
    runtime.use(real)


@pytest.fixture(params=["blocking", "asynchronous"])
def wait_until(request, clock, monkeypatch):
    async def sleep(seconds):
        clock.sleep(seconds)

    async def wait(*arguments):
        monkeypatch.setattr(asyncio.get_running_loop(), "time", clock.monotonic)
        monkeypatch.setattr(asyncio, "sleep", sleep)
        return await polling.wait_until_async(*arguments)

    return polling.wait_until if request.param == "blocking" else lambda *arguments: asyncio.run(wait(*arguments))


@pytest.mark.parametrize(("timeout_s", "expected"), [(-1, [0]), (0, [0]), (4, [0, 2, 4]), (5, [0, 2, 4, 6])])
def test_attempts_begin_at_once_and_cover_the_whole_timeout(clock, wait_until, timeout_s, expected):
    times = []
    assert not wait_until(lambda: times.append(clock.now), timeout_s, 2)
    assert (times, clock.now) == (expected, expected[-1])


def test_success_ends_the_wait_without_another_pause(clock, wait_until):
    assert wait_until(lambda: clock.now >= 2, 60, 1)
    assert polling.time_left(60) == 58


def test_stalled_process_checks_again_before_it_gives_up(clock, wait_until):
    clock.stall_s = 100
    assert wait_until(lambda: clock.now > 0, 5, 1)


def test_time_of_the_checks_counts(clock, wait_until):
    assert not wait_until(lambda: clock.sleep(10), 5, 1)
    assert clock.now == 10
