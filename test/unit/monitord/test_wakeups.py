"""How often monitord's worker wakes itself and its supervisor."""

import queue
from unittest.mock import Mock

import pytest

from sundog.monitord import loop


class QuietMinute:
    """The clock and the event queue of a minute without events."""

    def __init__(self):
        self.now = 0.0
        self.waits = 0

    def get(self, timeout):
        self.now += timeout
        if self.now >= 60:
            raise TimeoutError
        self.waits += 1
        raise queue.Empty


@pytest.mark.parametrize(("is_checking", "wakeups"), [(False, 30), (True, 60)])
def test_the_worker_wakes_between_keepalives_only_while_a_check_runs(monkeypatch, tmp_path, is_checking, wakeups):
    minute = QuietMinute()
    for name in ("runtime", "os", "threading", "spawner", "route_events", "coordinator_client", "AlertdSupervisor"):
        monkeypatch.setattr(loop, name, Mock())
    loop.runtime.current.return_value = Mock(monotonic=lambda: minute.now, create_queue=lambda: minute)
    monkeypatch.setattr(loop.CheckScheduler, "has_running_checks", is_checking)
    with pytest.raises(TimeoutError):
        loop.CheckLoop(-1, folder=str(tmp_path)).run()
    assert minute.waits == wakeups
    assert loop.coordinator_client.ResultSender().send.call_count == 30
    assert loop.os.write.call_count == 6
