"""The result history: records are read back, the store is bounded, and a replay agrees with the live monitor."""

import random

import pytest

from sundog.config.model import Steps
from sundog.monitord import result_history, result_replay
from sundog.monitord.health_state import BAD, GOOD, SECONDARY, UNKNOWN, ProbeResult
from sundog.monitord.result_history import DAY_S, HistoryWriter, Sample
from sundog.monitord.scheduler import CheckScheduler

NOW = 20000 * DAY_S
WELL = (GOOD, 0.1)
REFUSED = (BAD, 0.1)
HUNG = (GOOD, 1e6)


def store(folder, *samples):
    said = []
    kept = HistoryWriter(said.append, str(folder))
    for one in samples:
        kept.add("db.sql", one)
        kept.write()
    return said


def stored(folder, since=0):
    return list(result_history.read(str(folder), "db.sql", since))


def test_results_are_read_back_across_midnight_and_past_a_torn_record(tmp_path):
    samples = [Sample(NOW - 0.5, GOOD, 0.25), Sample(NOW + 9, BAD, 30, 31), Sample(NOW + 19, UNKNOWN, 5)]
    store(tmp_path, *samples[:2])
    with open(tmp_path / "20000/db.sql", "ab") as file:
        file.write(bytes(8))
    store(tmp_path, samples[2])
    assert stored(tmp_path) == samples and stored(tmp_path, NOW + 10) == samples[2:]
    assert result_replay.plot_points(samples, 60)[1] == {"time": NOW, "took_s": 30, "state": BAD, "count": 2}


def test_old_days_and_those_beyond_the_bound_are_removed(tmp_path):
    store(tmp_path, *(Sample(NOW - day * DAY_S, GOOD, 1) for day in range(40)))
    result_history.prune(str(tmp_path), NOW)
    assert stored(tmp_path)[0].at == NOW - 28 * DAY_S
    result_history.prune(str(tmp_path), NOW, most_bytes=12)
    assert [one.at for one in stored(tmp_path)] == [NOW - DAY_S, NOW]


def test_unwritable_store_is_logged_once(tmp_path):
    (tmp_path / "file").touch()
    assert len(store(tmp_path / "file", Sample(NOW, GOOD, 1), Sample(NOW, GOOD, 1))) == 1


def live(server, within_s=5.0, tries=2):
    """Run the real scheduler against a server with these results, restarting the server when it is unhealthy.

    Return the scheduler and the times of the failures.
    """
    watch = CheckScheduler()
    now = 0.0
    failed = []
    monitor = {
        "type": "tcp",
        "params": {},
        "every_s": 60,
        "within_s": within_s,
        "needs": [],
        "tries": tries,
        "start_wait_s": 100,
    }
    for answer, took_s in server:
        watch.update_groups(
            now, {"db": {"epoch": 1, "run": len(failed), "resources": {}, "monitors": {"sql": monitor}}}
        )
        while not watch.orders:
            now = max(now, watch.next_at())
            watch.run_due(now)
        order = watch.orders.pop()
        limit_s, late = (6 * within_s, BAD) if order.kind == SECONDARY else (within_s, UNKNOWN)
        now += min(took_s, limit_s + 0.001)
        watch.record_result(now, order, ProbeResult(answer if took_s < limit_s else late), now, None)
        failed += [now] * (watch.groups["db"].items["sql"].health.state == BAD)
    return watch, failed


def replayed(watch, within_s=5.0, tries=2):
    again = result_replay.Replay(within_s, tries)
    for _, sample in watch.samples:
        again.add_sample(sample)
    return again.failures


@pytest.mark.parametrize("tries", [1, 2, 3])
def test_a_replay_of_the_present_settings_finds_what_really_happened(tries):
    server = random.Random(tries).choices([WELL, REFUSED, HUNG, (GOOD, 8), (UNKNOWN, 0.1)], k=2000)
    watch, failed = live(server, tries=tries)
    assert len(failed) > 20 and [one.time for one in replayed(watch, tries=tries) if one.decided] == failed


def test_stricter_settings_would_have_acted_where_nothing_happened():
    watch, failed = live([WELL, REFUSED, WELL, *[(GOOD, 15)] * 4, WELL], within_s=20)
    assert failed == replayed(watch, 5) == []
    assert [one.why for one in replayed(watch, 2, 1)] == ["a bad result", "no answer within 12 s"]
    assert "took 15.0 s today, and its timeout is 20 s" in watch.reports[-1]["warning"]


def test_laxer_settings_are_undecided_where_a_restart_came_first():
    watch, _ = live([WELL, REFUSED, REFUSED, WELL, *[HUNG] * 4, WELL])
    assert [(one.decided, one.why) for one in replayed(watch, 20, 3)] == [
        (False, "the record ends after 2 bad results in a row"),
        (False, "the record ends after 30 s of silence"),
    ]


def test_failures_escalate_through_the_recovery_actions_and_expire():
    failures = [result_replay.ReplayedFailure(at, "") for at in (0, 10, 20, 30, 5000)]
    assert result_replay.predict_actions(failures, Steps(), 3600)[3]["action"] == "restart"
    assert [one["action"] for one in result_replay.predict_actions(failures, Steps(forbids_retries=True), 3600)] == [
        "restart",
        "restart",
        "move",
        "nothing",
        "restart",
    ]
