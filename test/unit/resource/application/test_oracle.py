"""The oracle type, against the stand-ins in oracle_stand_in.py. Oracle's own software is not involved."""

import os
import shutil
import signal
from pathlib import Path

import pytest

from sundog.kinds import Condition
from sundog.resource import oracle
from sundog.resource.parts.application.server_log import ServerStartFailed
from unit.resource.application.servers import Server, is_running, send, until

pytestmark = [pytest.mark.full, pytest.mark.slow]
STAND_IN = Path(__file__).with_name("oracle_stand_in.py").read_text()
STARTED = ["lsnrctl start", "startup force mount", "alter database open;"]


class OracleHome(Server):
    """A home with one database. Its SID is unique on this machine, where other tests run at the same time."""

    def __init__(self, top, suffix=""):
        sid = f"S{os.getpid()}{suffix}"
        home = top / f"home{suffix}"
        super().__init__("oracle", top, home=str(home), sid=sid, listener="SHOP")
        self.state = home / "state"
        for directory in ("bin", "dbs", "state", "network/admin"):
            (home / directory).mkdir(parents=True)
        for name in ("sqlplus", "lsnrctl", "oracle"):
            (home / "bin" / name).write_text(f"#!/usr/bin/python3 -IS\n{STAND_IN}")
            (home / "bin" / name).chmod(0o755)
        (home / f"dbs/spfile{sid}.ora").touch()
        (home / "network/admin/listener.ora").write_text("SHOP = (ADDRESS = (PROTOCOL = IPC)(KEY = shop))\n")
        for path in (home / "bin/oracle", self.state):
            shutil.chown(path, "daemon")

    def history(self):
        return (self.state / "history").read_text().splitlines()

    def kill(self, name):
        pid = int((self.state / name).read_text())
        send(signal.SIGKILL, pid)
        until(lambda: not is_running(pid))


@pytest.fixture
def database(top):
    home = OracleHome(top)
    yield home
    home.crash()
    assert not (home.state / "unknown").exists(), (home.state / "unknown").read_text()


def test_instance_and_listener_start_and_stop_beside_another_instance(database, top):
    other = OracleHome(top, "X")
    try:
        other.start()
        for _ in range(2):
            database.start()
        assert database.history() == STARTED
        assert database.probe().condition is Condition.ONLINE
        for _ in range(2):
            database.stop()
        assert database.history() == [*STARTED, "lsnrctl stop", "shutdown immediate"]
        assert database.probe().condition is Condition.OFFLINE
        assert other.probe().condition is Condition.ONLINE
    finally:
        other.crash()


@pytest.mark.parametrize("prefix", ["db", "xe"])
def test_free_and_express_editions_are_recognised(database, prefix):
    (database.state / "prefix").write_text(prefix)
    database.start()
    assert database.probe().condition is Condition.ONLINE
    database.stop()
    assert database.history()[-1] == "shutdown immediate"


@pytest.mark.parametrize(("omitted", "expected"), [("sid", STARTED[:1]), ("listener", STARTED[1:])])
def test_instance_and_listener_can_be_separate_resources(database, omitted, expected):
    del database.keys[omitted]
    database.start()
    assert database.history() == expected and database.probe().condition is Condition.ONLINE
    database.stop()
    assert database.pids() == []


@pytest.mark.parametrize(("process", "shutdown"), [("pmon", "shutdown abort"), ("SHOP", "shutdown immediate")])
def test_dead_process_is_a_failure_and_its_leftovers_block_no_start(database, process, shutdown):
    database.start()
    database.kill(process)
    assert database.probe().condition is Condition.FAILED
    database.start()
    assert database.history()[-4:] == [shutdown, *STARTED]
    assert database.probe().condition is Condition.ONLINE


def test_hung_shutdown_is_aborted(database):
    database.keys["stop_timeout"] = "6s"
    database.start()
    (database.state / "hangs").touch()
    database.stop()
    assert database.pids() == []
    assert "shutdown abort" in database.history()


def test_crash_in_backup_mode_needs_end_backup(database):
    database.start()
    (database.state / "backup").touch()
    database.crash()
    with pytest.raises(ServerStartFailed, match="ORA-10873.*end_backup"):
        database.start()
    assert database.pids() == [] and (database.state / "backup").exists()
    database.keys["end_backup"] = "true"
    database.start()
    assert database.probe().condition is Condition.ONLINE


def test_refused_shutdown_is_aborted_without_waiting_for_the_timeout(database):
    database.start()
    (database.state / "backup").touch()
    database.stop()
    assert database.history()[-2:] == ["shutdown immediate", "shutdown abort"]


def test_standby_stays_mounted(database):
    (database.state / "role").write_text("PHYSICAL STANDBY")
    database.start()
    assert database.history() == STARTED[:2] and database.probe().condition is Condition.ONLINE


@pytest.mark.parametrize("role, code", [("PHYSICAL STANDBY", None), ("LOGICAL STANDBY", "not-ready")])
def test_mounted_standby_is_good_only_if_it_works_without_being_open(database, role, code):
    (database.state / "role").write_text(role)
    database.start()
    state = database.probe()
    assert (state.condition, state.unavailable and state.unavailable.code) == (Condition.ONLINE, code)


def test_login_errors_are_told_apart(database):
    database.start()
    expected = {
        "ORA-00020: maximum number of processes (300) exceeded": Condition.ONLINE,
        "ORA-01033: ORACLE initialization or shutdown in progress": Condition.UNKNOWN,
        "ORA-03113: end-of-file on communication channel": Condition.FAILED,
    }
    for error, condition in expected.items():
        (database.state / "login").write_text(error)
        assert database.probe().condition is condition, error


@pytest.mark.parametrize(
    ("key", "expected"), [("sid", "ORA-01078.*correct sid"), ("listener", "TNS-01151.*correct listener")]
)
def test_wrong_name_is_quoted_with_its_remedy(database, key, expected):
    database.keys[key] += "WRONG"
    with pytest.raises(ServerStartFailed, match=expected):
        database.start()
    assert database.pids() == []


@pytest.mark.parametrize(
    ("recorded", "count"),
    [("19.21.0.0.0:daemon:1:host", 0), ("19.22.0.0.0:daemon:1:host", 1), ("19.22.0.0.0:daemon:1:pool", 0)],
)
def test_standby_needs_the_same_release_update_unless_the_home_moves(database, recorded, count):
    known = {f"program {database.application.name}": f"Oracle:{recorded}"}
    assert len(oracle.preflight(database.host, database.params, known)) == count


def test_resource_without_instance_and_listener_is_refused():
    assert oracle.check_static_prerequisites(oracle.Params(oracle.OracleHome("/u01")), {}) == [oracle.NOTHING_TO_RUN]


def test_listener_is_defined_in_tns_admin(database, top):
    (database.state.parent / "network/admin").rename(top / "network")
    del database.keys["sid"]
    database.keys["tns_admin"] = str(top / "network")
    database.start()
    assert database.probe().condition is Condition.ONLINE


def test_read_only_primary_is_a_warning(database):
    database.start()
    assert database.probe().warning == ""
    (database.state / "access").write_text("READ ONLY,ALLOWED")
    state = database.probe()
    assert state.condition is Condition.ONLINE and "READ ONLY" in state.warning
    assert state.unavailable.code == "read-only"
    (database.state / "role").write_text("PHYSICAL STANDBY")
    assert database.probe().warning == ""


def test_owner_check_names_missing_data(database, top):
    database.start()
    assert oracle.check_next_start(database.host, database.params, {}) == []
    (database.state / "data").write_text(f"{top}/lost")
    assert database.probe().warning == ""
    (problem,) = oracle.check_next_start(database.host, database.params, {})
    assert problem.code == "file-missing" and f"{top}/lost" in problem.what


def test_failed_archiver_stops_commits_once_a_log_switch_waits(database):
    database.start()
    (database.state / "archiver").write_text("FAILED,")
    assert database.probe().unavailable is None
    (database.state / "archiver").write_text("FAILED,ARCHIVE LOG")
    state = database.probe()
    assert (state.condition, state.unavailable.code) == (Condition.ONLINE, "no-commit")
