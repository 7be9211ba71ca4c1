"""The replication service with real ZFS: rounds, switchovers, operators' tasks, refusals and restarts."""

from lab.replication.service_nodes import MIB
from sundog.failfast.server import now
from sundog.replication.duties import CopyState


def test_scheduled_rounds_keep_the_standby_current_and_leave_few_snapshots(replica):
    replica.create("/db", "/db/log")
    replica.write("/db", "table", MIB)
    replica.start(every_s=0.3)
    for number in range(4):
        replica.write("/db/log", f"segment{number}")
        written_at = now()
        replica.until(lambda written_at=written_at: (replica.progress().taken_at or 0) > written_at)
    assert (replica.progress().epoch, replica.progress().fault) == (replica.epoch, None)
    replica.assign(paused=True)
    replica.sync()
    replica.until(lambda: len(replica.snapshots()) == 1 and len(replica.snapshots(node=replica.standby)) <= 2)
    copy = replica.report(replica.standby).copy
    assert (copy.state, copy.round, copy.was_source) == (CopyState.COMPLETE, replica.progress().round, False)
    assert replica.mounted(replica.name(node=replica.standby)) == []
    replica.assert_standby_takes_over_all_data()


def test_a_switchover_loses_nothing_and_keeps_nothing_aside(replica):
    replica.create("/db")
    replica.write("/db", "table", MIB)
    replica.start()
    replica.sync()
    for number in range(2):
        replica.write("/db", f"last{number}")
        expected = replica.checksums()
        replica.switch_over()
        assert replica.checksums() == expected
        assert replica.sync() < MIB / 4
        assert replica.kept() == []
