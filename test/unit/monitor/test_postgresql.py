"""Levels, the reserved connection and replication, with a real PostgreSQL: by its own driver, and by unixODBC."""
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

import pytest

from sundog.cli.main import run
from sundog.kinds import Condition
from sundog.monitor.parts.reserve import Reserves
from sundog.monitor.parts.talk import Call
from sundog.monitor.postgresql import PostgreSQL
from unit.monitor.real_servers import POSTGRES, SECRET, SERVERS, as_user, expired_certificate, running
from unit.talkers import free_port
from unit.two_nodes import TWO

native = pytest.importorskip("pg8000.native")
pytestmark = [pytest.mark.slow,
              pytest.mark.skipif(os.geteuid() != 0 or not Path(POSTGRES).exists(), reason="needs root and PostgreSQL")]
GOOD, BAD, UNSURE = Condition.ONLINE, Condition.FAILED, Condition.UNKNOWN


def connected(server):
    return native.Connection("shop", host="127.0.0.1", port=server.port, database="postgres", password=SECRET)


@pytest.fixture(scope="module")
def server():
    with running(SERVERS["postgresql"]) as started:
        started.until()
        yield started


@pytest.fixture
def sql(server):
    with connected(server) as connection:
        yield connection.run


@pytest.fixture(params=["postgresql", "odbc"])
def driver(request):
    if request.param == "odbc":
        pytest.importorskip("pyodbc")
    return request.param


@pytest.fixture
def look(server, driver):
    return lambda **changed: server.look(real=SERVERS[driver], **changed)


def wait_for_sessions(sql, user, count):
    deadline = time.monotonic() + 30
    while sql("select count(*) from pg_stat_activity where usename = :user", user=user) != [[count]]:
        assert time.monotonic() < deadline
        time.sleep(0.02)


def test_level_write_creates_its_table_and_keeps_one_row(server, look, sql, reserve):
    sql("drop table sundog_monitor")
    try:
        assert [look(reserve=reserve).detail for _ in range(2)] == ["it reads and writes"] * 2
        assert sql("select id from sundog_monitor") == [[1]]
    finally:
        sql("drop table if exists sundog_monitor")
        server.look()


def test_a_user_who_may_not_write_falls_back_to_read_whatever_its_password(look, sql, driver):
    sql(f"create user reader_{driver} password 'a;b}}=é {{'")
    found = look(user=f"reader_{driver}", password_file="a;b}=é {")
    assert (found.condition, found.detail) == (GOOD, "it reads") and "falls back to level read" in found.warning


@pytest.mark.parametrize(("changed", "named"), [({"password_file": "wrong"}, "password authentication failed"),
                                                ({"table": "orders"}, '"orders" does not exist')])
def test_a_mistake_in_the_monitor_is_named_and_never_bad(look, changed, named):
    found = look(again=True, **changed)
    assert found.condition is UNSURE and named in found.warning, found


def test_the_reserved_connection_serves_when_none_is_free_until_its_group_stops(look, sql, driver, entered_zone):
    user, reserves = f"only_{driver}", Reserves()
    sql(f"create user {user} password '{SECRET}' connection limit 1")
    asked = {"user": user, "level": "read", "zone": entered_zone}
    reserves.follow({"db": {"epoch": 1}})
    try:
        assert look(reserve=reserves.of("db"), **asked).detail == "it reads"
        reserves.follow({"db": {"epoch": 1}, "web": {"epoch": 4}})
        found = look(reserve=reserves.of("db"), **asked)
        assert found.detail == "it reads, by the reserved connection" and "no free connection" in found.warning
        found = look(again=True, **asked)
        assert found.condition is UNSURE and "too many connections" in found.detail
    finally:
        reserves.follow({})
    wait_for_sessions(sql, user, 0)


def test_a_reserved_connection_that_the_server_has_ended_is_no_failure(look, sql, driver, reserve):
    asked = {"user": f"ended_{driver}", "level": "read", "reserve": reserve}
    sql(f"create user ended_{driver} password '{SECRET}'")
    for limit, condition in ((-1, GOOD), (-1, GOOD), (0, UNSURE)):
        sql(f"alter user ended_{driver} connection limit {limit}")
        assert look(**asked).condition is condition
        sql(f"select pg_terminate_backend(pid) from pg_stat_activity where usename = 'ended_{driver}'")
        wait_for_sessions(sql, f"ended_{driver}", 0)


def test_a_locked_table_is_no_failure_and_no_statement_keeps_waiting(server, look, sql, driver, reserve):
    user = f"waiting_{driver}"
    sql(f"create user {user} superuser password '{SECRET}'")
    assert look(user=user, reserve=reserve).condition is GOOD
    with connected(server) as locker:
        locker.run("begin; lock table sundog_monitor")
        assert look(user=user, reserve=reserve, within_s=0.6).condition is UNSURE
        reserve.release()
        wait_for_sessions(sql, user, 0)


def test_the_limits_of_a_statement_end_with_it_as_a_pooler_may_share_the_connection(server):
    show = "select current_setting('statement_timeout'), current_setting('lock_timeout')"
    with connected(server) as connection:
        assert PostgreSQL(None).execute(connection, Call(50.0, clock=lambda: 0.0), show) == [["45s", "45s"]]
        assert connection.run(show) == [["0", "0"]]


def test_a_hung_postmaster_is_bad_though_the_reserved_connection_lives(server, look, reserve):
    assert look(reserve=reserve).condition is GOOD
    os.kill(server.process.pid, signal.SIGSTOP)
    try:
        found = look(reserve=reserve, within_s=0.15, again=True)
    finally:
        os.kill(server.process.pid, signal.SIGCONT)
    assert found.condition is BAD and "says nothing" in found.detail, found


def test_a_slow_login_does_not_cost_the_reserved_connection(server, sql, reserve):
    sql(f"create user slow password '{SECRET}' connection limit 1")
    asked = {"user": "slow", "level": "read", "reserve": reserve}
    assert server.look(**asked).condition is GOOD
    assert server.look(within_s=0.0, **asked).condition is UNSURE
    assert server.look(**asked).detail == "it reads, by the reserved connection"


def test_an_expired_certificate_is_a_warning(server, sql):
    file = expired_certificate(server.top, "postgres")
    for setting in f"ssl_cert_file = '{file}'", f"ssl_key_file = '{file}'", "ssl = on":
        sql(f"alter system set {setting}")
    sql("select pg_reload_conf()")
    warning = server.until(certificate="trusted").warning
    sql("alter system reset ssl")
    sql("select pg_reload_conf()")
    assert "not trusted" in warning and "ended on" in warning


def test_nobody_listening_is_bad_also_in_a_zone(look, entered_zone):
    assert look(port=str(free_port())).condition is BAD
    found = look(port=str(free_port()), zone=entered_zone)
    assert found.condition is BAD and "in zone web1" in found.detail, found


def test_a_standby_that_lags_or_is_disconnected_is_a_warning_on_both_sides(server, sql, start):
    def standby(top, port):
        shutil.chown(top, "postgres")
        subprocess.run([*as_user("postgres"), f"{POSTGRES}/pg_basebackup", "-D", f"{top}/db", "-RNC", "-S", "second",
                        "-c", "fast", "-h", "127.0.0.1", "-p", str(server.port), "-U", "shop"], check=True, cwd=top,
                       env={"PGPASSWORD": SECRET})
        return [*as_user("postgres"), f"{POSTGRES}/postgres", "-D", f"{top}/db", "-p", str(port), "-k", str(top), "-F",
                "-h", "127.0.0.1", "-c", "dynamic_shared_memory_type=mmap"]

    def warns(text):
        return lambda found: found.condition is GOOD and text in found.warning
    replica = start(server.real._replace(lay_out=standby))
    server.until(lambda found: not found.warning, replicas="1")
    replica.until(lambda found: not found.warning, level="read", lag="1ms")
    replica.until(warns("it is read-only"))
    with connected(replica) as connection:
        connection.run("select pg_wal_replay_pause()")
        server.until(warns("replica 'walreceiver' is more than 200ms behind"), lag="200ms")
        replica.until(warns("this replica is more than 200ms behind"), lag="200ms")
        connection.run("alter system set primary_conninfo = ''")
        connection.run("select pg_wal_replay_resume(), pg_reload_conf()")
    replica.until(warns("this replica is not connected"))
    server.until(warns("replica 'second' is not connected; 0 of 1 replicas"), replicas="1")
    sql("select pg_drop_replication_slot('second')")


def test_odbc_finds_a_named_source_and_the_lag_by_a_query(server, tmp_path):
    pytest.importorskip("pyodbc")
    (tmp_path / "odbc.ini").write_text("[shop]\nDriver=PostgreSQL Unicode\nServername=127.0.0.1\nDatabase=postgres\n"
                                       f"Port={server.port}\nCommLog=0\n")
    found = server.look(real=SERVERS["odbc"], source="shop", port=None, environment=f"ODBCINI={tmp_path}/odbc.ini,",
                        lag_query="select 61.5")
    assert (found.condition, found.warning) == (GOOD, "this replica is more than 1m behind")


def test_the_task_in_the_manual_works_as_typed(server, sql, tmp_path, monkeypatch, capsys):
    task = (Path(__file__).parents[3] / "docs/tasks.md").read_text().partition("## Monitor a database")[2]
    command, monitor = re.search(r"sundog (.*?) +#", task)[1], re.search(r"`(sql: .*?)`", task)[1]
    sql(f"create user monitor password '{SECRET}'")
    sql("create database shop owner monitor")
    password_file = server.params({"password_file": SECRET})["password_file"]
    monitor = monitor.replace("/etc/sundog/db-password", f"{password_file}, port: {server.port}")
    monkeypatch.chdir(tmp_path)
    Path("cluster.yaml").write_text(TWO + "groups: {db: {nodes: [n1, n2], resources: {server: {type: exec, "
                                    "start: /opt/db}}, monitors: {" + monitor + "}}}")
    assert run(command.split()) == 0 and "it reads and writes" in capsys.readouterr().out
