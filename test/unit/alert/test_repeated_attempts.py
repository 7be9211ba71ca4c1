"""A fault that never passes floods neither the records nor the alerts."""

import pytest

from sundog.alertd.incident_tracker import FLAP_QUIET_S
from sundog.core.cause import codes
from sundog.incident.repeated_attempts import RepeatedAttempts
from unit.alert.alertd_cluster import Site, fails, serves


class Recorder:
    def __init__(self):
        self.now = 0.0
        self.written = []
        self.reminders = []
        self.attempts = RepeatedAttempts(lambda entry: self.written.append(entry["code"]), self.reminders.append)

    def log(self, code, then_s=0.0, cause=codes.FAILED, group="db", text="", part=(), **fields):
        entry = {
            "code": code,
            "group": group,
            "node": "n1",
            "text": text,
            "fields": {"cause": {"code": cause, **dict(part)}, **fields},
        }
        self.attempts.offer(self.now, entry)
        self.now += then_s
        self.attempts.release_due(self.now)

    def fail_starts(self, count):
        for _ in range(count):
            self.log("ASSIGNED")
            self.log("OFFLINE", 40)
        return self

    def crash(self, count, after_s):
        for _ in range(count):
            self.log("RESTARTING")
            self.log("SERVICE-UP", after_s)
            self.log("SERVICE-DOWN", 10)
        return self


def test_a_day_of_failed_starts_leaves_the_first_attempts_and_the_one_that_succeeds():
    recorder = Recorder().fail_starts(24 * 90)
    recorder.log("ASSIGNED")
    recorder.log("GROUP-ONLINE")
    assert recorder.written == ["ASSIGNED", "OFFLINE"] * 6 + ["ASSIGNED", "GROUP-ONLINE"]
    assert recorder.reminders == ["db"] * 24


def test_start_of_a_crashing_server_is_written_once_it_has_outlasted_the_earlier_ones():
    recorder = Recorder().crash(100, after_s=30)
    assert len(recorder.written) == 18
    recorder.log("RESTARTING")
    recorder.log("SERVICE-UP", 35)
    recorder.log("SERVICE-DOWN")
    assert recorder.written[18:] == ["RESTARTING", "SERVICE-UP", "SERVICE-DOWN"]


def test_separate_failures_are_all_written():
    assert len(Recorder().crash(100, after_s=60).written) == 300


def test_requests_new_causes_and_other_groups_are_written_at_once():
    for news in {"cause": codes.OFFLINE_REQUESTED}, {"cause": codes.NODE_SILENT}, {"group": "web"}:
        recorder = Recorder().fail_starts(20)
        recorder.log("STOPPING", **news)
        assert recorder.written[-1] == "STOPPING"


def test_rare_entries_are_written_however_long_the_retries_last():
    recorder = Recorder()
    for _ in range(20):
        recorder.fail_starts(90).log("REPLICA-BEHIND")
    assert recorder.written.count("REPLICA-BEHIND") == 20


def test_start_that_loses_writes_is_always_written():
    recorder = Recorder().fail_starts(20)
    recorder.log("ASSIGNED", lost_writes={"max_s": 5})
    assert recorder.written[-1] == "ASSIGNED"


def count_written_errors(texts):
    recorder = Recorder()
    for text in texts:
        recorder.fail_starts(1).log("METHOD-FAILED", text=text)
    return recorder.written.count("METHOD-FAILED")


def test_new_error_of_a_method_is_written_once_but_changing_output_floods_nothing():
    alike = [f"process {pid}: disk full" for pid in range(50)]
    assert count_written_errors(alike) == 6
    assert count_written_errors(alike + ["data file is corrupt"] * 50) == 7
    assert count_written_errors("x" * length for length in range(500)) == 10


def test_crashing_server_makes_few_messages_and_the_last_is_true(tmp_path, monkeypatch):
    site = Site(tmp_path, monkeypatch)
    for at in range(0, 1000, 40):
        site.happens(fails(at))
        site.until(at + 25, step=5)
        site.happens(serves(at + 25))
        site.until(at + 40, step=5)
    site.until(980 + FLAP_QUIET_S, step=5)
    assert [message.resolved for _, message in site.sent] == [False, True, False]
    site.until(1000 + FLAP_QUIET_S, step=5)
    assert [message.resolved for _, message in site.sent] == [False, True, False, True]


def test_forced_stops_are_left_out_with_their_restarts():
    recorder = Recorder()
    for _ in range(20):
        recorder.log("RESTARTING")
        recorder.log("STOP-FORCED")
        recorder.log("RESTART-FAILED", 40)
    assert recorder.written.count("STOP-FORCED") == recorder.written.count("RESTARTING") < 20


def test_blocked_clients_are_left_out_with_the_crashes_that_block_them():
    recorder = Recorder()
    for _ in range(100):
        recorder.crash(1, after_s=10).log("RESOURCE-UNAVAILABLE")
    assert recorder.written.count("RESOURCE-UNAVAILABLE") < 10
    for news in {"part": {"resource": "other"}}, {"text": "the disk is full"}:
        count = len(recorder.written)
        recorder.log("RESOURCE-UNAVAILABLE", **news)
        assert recorder.written[count:] == ["RESOURCE-UNAVAILABLE"]


def test_blocked_clients_of_a_group_that_keeps_running_are_always_written():
    recorder = Recorder()
    for _ in range(100):
        recorder.log("RESOURCE-UNAVAILABLE", 10)
    assert len(recorder.written) == 100


@pytest.mark.parametrize(
    "first, later, is_new",
    [
        ({"resource": "app"}, {"resource": "app", "monitor": "page"}, False),
        ({"resource": "app"}, {"resource": "other"}, True),
        ({"monitor": "page"}, {"monitor": "login"}, True),
    ],
)
def test_failure_is_new_if_another_part_has_failed_and_not_if_another_check_has_noticed_it(first, later, is_new):
    recorder = Recorder()
    for part in [first] * 30 + [later]:
        count = len(recorder.written)
        recorder.log("RESTARTING")
        recorder.log("SERVICE-DOWN", 10, part=part)
    assert recorder.written[count:] == (["RESTARTING", "SERVICE-DOWN"] if is_new else [])


def test_the_progress_of_a_long_outage_is_not_left_out_with_its_attempts():
    recorder = Recorder().fail_starts(20)
    for lasted_s in [30] * 10 + [800] * 10:
        recorder.attempts.offer(
            recorder.now, {"code": "SERVICE-RECORD", "group": "db", "node": "n1", "text": "", "silent_s": lasted_s}
        )
    assert recorder.written.count("SERVICE-RECORD") == 5 + 10
