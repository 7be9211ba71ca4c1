"""Monitors against simulations of servers that Debian does not package (Oracle, application servers), and bad input."""

import json
import re
import socket
from hashlib import md5

import pytest

from sundog.config.load import parse, validate
from sundog.errors import SundogError
from sundog.kinds import MONITORS, Condition
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.monitor.odbc import Driver, OdbcSource
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.onc_rpc import pack_words
from sundog.monitor.parts.sql.config_keys import TableName
from sundog.monitor.parts.sql.database_check import SqlErrorKind
from sundog.net.tcp.certificate import create_certificate
from sundog.resource import parameters
from unit.fake_servers import closes_connection, fake_server, http_response, sends_forever, stays_silent
from unit.ports import free_port
from unit.two_nodes import TWO

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


@pytest.fixture
def look(tmp_path):
    file = tmp_path / "password"
    file.write_text("secret")
    file.chmod(0o600)

    def looked(name, port, within_s=30.0, again=False, zone="", **params):
        kind = MONITORS.module(name)
        for package in getattr(kind, "NEEDS", ()):
            pytest.importorskip(package)
        given = {
            "url": f"http://127.0.0.1:{port}",
            "port": str(port),
            "user": "shop",
            "password_file": str(file),
            "service": "shop",
            "source": "Driver=PostgreSQL Unicode;Server=@HOST@;Port=@PORT@;CommLog=0",
            **params,
        }
        return ask(
            name,
            build_params(kind.Params, {key: given[key] for key in kind.Params._fields if key in given}),
            within_s,
            again,
            zone,
        )

    return looked


def listener_refuses(number):
    """Return a handler that replies with a TNS packet of type REFUSE."""
    text = f"(DESCRIPTION=(TMP=)(ERR={number})(ERROR_STACK=(ERROR=(CODE={number})(EMFI=4))))".encode()

    def act(line):
        line.recv(4096)
        line.sendall((len(text) + 12).to_bytes(2, "big") + b"\0\0\4\0\0\0\x22\0" + len(text).to_bytes(2, "big") + text)
        stays_silent(line)

    return act


@pytest.mark.parametrize(("number", "condition"), [(12514, BAD), (12516, UNKNOWN), (12528, UNKNOWN)])
def test_oracle_without_its_instance_is_bad_but_not_when_full_or_starting(look, entered_zone, number, condition):
    with fake_server(listener_refuses(number)) as port:
        found = look("oracle", port, zone=entered_zone)
    assert found.condition is condition and f"ORA-{number}" in found.detail and not found.warning, found


def test_an_oracle_error_names_the_listener_and_not_the_relay(look):
    with fake_server(listener_refuses(12514)) as port:
        found = look("oracle", port, host="localhost")
    assert f'"localhost" port {port}' in found.detail, found


def with_monitor(monitor):
    text = TWO + "groups: {db: {nodes: [n1, n2], resources: {server: {type: exec, start: /opt/db}}, monitors: {sql: "
    return parse(text + monitor + "}}}", name="cluster.yaml", types=parameters(), files={})


def test_oracle_has_time_to_register_with_a_listener_that_starts_later():
    cluster = with_monitor("{type: oracle, service: shop, user: monitor, password_file: /etc/sundog/db-password}")
    assert cluster.groups["db"].monitors[0].start_wait_s >= 90


def test_oracle_without_a_listener_is_bad(look):
    assert look("oracle", free_port()).condition is BAD


def test_oracle_disconnecting_a_forbidden_client_is_a_warning(look):
    with fake_server(closes_connection) as port:
        found = look("oracle", port, again=True)
    assert found.condition is UNKNOWN and "sqlnet.ora" in found.warning, found


def test_a_db2_client_without_a_catalogue_is_no_failure_of_the_server():
    assert Driver.explain(Exception("58031", "[IBM][CLI Driver] SQL1031N"))[0] is SqlErrorKind.SETUP


def mysql_8(line: socket.socket, tls_works: bool = True) -> None:
    """Simulate caching_sha2_password with an empty cache, which accepts the password only over TLS or RSA-encrypted."""

    def reply(body: bytes) -> bytes:
        line.sendall(len(body).to_bytes(3, "little") + bytes(((head[3] + 1) % 256,)) + body)
        return heard()

    def heard() -> bytes:
        head[:] = line.recv(4)
        return line.recv(int.from_bytes(head[:3], "little")) if head else b""

    head = bytearray(b"\0\0\0\xff")
    login = reply(
        b"\x0a8.4.0\0\1\0\0\0saltsalt\0\xff\xff\xff\2\0\x0f\0\x15"
        + bytes(10)
        + b"saltsaltsalt\0caching_sha2_password\0"
    )
    if len(login) == 32:  # the request for TLS
        if not tls_works:
            return
        line = create_certificate().context.wrap_socket(line, server_side=True)
        heard()
    with line:
        if reply(b"\1\4") != b"secret\0":
            reply(b"\1-----BEGIN PUBLIC KEY-----")
            return
        while reply(b"\0\0\0\2\0\0\0") not in (b"", b"\1"):
            pass


def test_mysql_8_login_uses_the_offered_tls(look, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pytest.importorskip("pymysql._auth"), "_have_cryptography", False)  # as in the package
    with fake_server(mysql_8) as port:
        assert look("mysql", port, level="connect").condition is GOOD
        assert look("mysql", port, level="connect", certificate="any").condition is GOOD


def test_mysql_login_falls_back_to_plain_unless_tls_is_configured(look, monkeypatch):
    monkeypatch.setattr(pytest.importorskip("pymysql._auth"), "_have_cryptography", False)
    with fake_server(lambda line: mysql_8(line, tls_works=False)) as port:
        found = look("mysql", port, level="connect")
        assert found.condition is UNKNOWN and "turn on TLS in the server" in found.warning, found
        assert "TLS" in look("mysql", port, level="connect", certificate="any").detail


def pages(*answers):
    """Return a handler that sends one response per request. Anything but bytes is sent as JSON."""
    left = list(answers)

    def act(line):
        line.recv(4096)
        answer = left.pop(0)
        line.sendall(answer if isinstance(answer, bytes) else http_response(json.dumps(answer).encode()))

    return act


LISTED = http_response(
    b"OK - Listed applications\r\n/shop:stopped:0:shop##1\r\n/shop:running:2:shop##2\r\n/old:stopped:0:old"
)
DOWN = http_response(b'{"status": "DOWN"}', "503 Service Unavailable")


@pytest.mark.parametrize(
    ("name", "answers", "params", "condition", "text"),
    [
        ("tomcat", [LISTED], {"application": "shop"}, GOOD, "/shop is running"),
        ("tomcat", [LISTED], {"application": "/old"}, BAD, "/old is stopped"),
        ("tomcat", [LISTED], {"application": "/shpo"}, UNKNOWN, "no application /shpo"),
        ("tomcat", [LISTED], {}, GOOD, "'/old' is stopped"),
        ("wildfly", [http_response(b'{"failure-description": "WFLYCTL0379"}', "500 Error")], {}, UNKNOWN, "starting"),
        ("wildfly", ["starting"], {}, UNKNOWN, "starting"),
        ("wildfly", ["reload-required", "OK", "RUNNING"], {"application": "shop.war"}, GOOD, "reload-required"),
        ("wildfly", ["running", "FAILED"], {"application": "shop.war"}, BAD, "shop.war is FAILED"),
        ("weblogic", [{"state": "RUNNING", "healthState": {"state": "overloaded"}}], {}, GOOD, "overloaded"),
        ("weblogic", [{"state": "RUNNING", "healthState": {"state": "failed"}}], {}, BAD, "failed"),
        (
            "weblogic",
            [{"state": "RUNNING", "healthState": {"state": "ok"}, "overallHealthState": {"state": "failed"}}],
            {},
            GOOD,
            "a subsystem is 'failed'",
        ),
        ("weblogic", [{"state": "ADMIN", "healthState": {"state": "ok"}}], {}, UNKNOWN, "resume it"),
        ("websphere", [{"status": "UP"}], {}, GOOD, "UP"),
        ("websphere", [DOWN, {"status": "UP"}], {}, UNKNOWN, "not ready"),
        ("websphere", [DOWN, DOWN], {}, BAD, "DOWN"),
        ("websphere", [http_response(b"<h1>Snoop Servlet</h1>")], {"edition": "traditional"}, GOOD, "snoop"),
    ],
)
def test_status_page_determines_the_result(look, name, answers, params, condition, text):
    with fake_server(pages(*answers)) as port:
        found = look(name, port, **params)
    assert found.condition is condition and text in str(found), found


@pytest.mark.parametrize("name", ["tomcat", "wildfly", "weblogic", "websphere"])
def test_missing_forbidden_or_unexpected_status_page_is_a_warning(look, name):
    for answer in (
        http_response(b"", "404 Not Found"),
        http_response(b"", "401 Unauthorized"),
        http_response(b"[" * 300_000),
        [1],
        {"state": 1},
    ):
        with fake_server(pages(answer, answer)) as port:
            found = look(name, port, again=True)
        assert found.condition is UNKNOWN and found.warning, found


def test_a_digest_login_never_sends_the_password(look):
    heard = []

    def act(line):
        heard.append(line.recv(4096).decode())
        line.sendall(
            http_response(b'"running"')
            if len(heard) > 1
            else http_response(b"", "401 Unauthorized", 'WWW-Authenticate: Digest realm="R", nonce="N", algorithm=MD5')
        )

    def digest(text):
        return md5(text.encode()).hexdigest()

    with fake_server(act) as port:
        assert look("wildfly", port).condition is GOOD
    expected = digest(f"{digest('shop:R:secret')}:N:{digest('GET:' + heard[0].split()[1])}")
    assert "Authorization" not in heard[0] and re.findall(r'response="(\w+)"', heard[1]) == [expected]


def other_protocol(line):
    line.sendall(b"SSH-2.0-OpenSSH_9.2\r\n")
    stays_silent(line)


@pytest.mark.parametrize(
    "name",
    ["postgresql", "mysql", "oracle", pytest.param("odbc", marks=pytest.mark.full), "nfs", "smb", "ftp", "tomcat"],
)
@pytest.mark.parametrize("act", [sends_forever, other_protocol])
def test_another_protocol_or_an_endless_reply_is_named_and_never_bad(look, name, act):
    with fake_server(act) as port:
        found = look(name, port, 10.0, again=True)
    assert found.condition is UNKNOWN and found.warning and len(found.detail) < 300, found


def test_hung_nfs_file_operation_is_bad_although_null_calls_succeed(look):
    def only_null_calls(line):
        request = line.recv(4096)
        if request[24:28] == pack_words(0):
            line.sendall(pack_words(0x80000018) + request[4:8] + pack_words(1, 0, 0, 0, 0))
        stays_silent(line)

    with fake_server(only_null_calls) as port:
        assert look("nfs", port).condition is GOOD
        founds = (look("nfs", port, within_s, again=True, share="/export") for within_s in (0.05, 0.5, 3))
        assert any(found.condition is BAD and found.detail.startswith("/export at") for found in founds)


def test_a_server_whose_first_answers_took_most_of_the_time_is_slow_and_not_silent():
    now = [0.0]
    call = CheckContext(30.0, clock=lambda: now[0])
    for now[0], silent in ((1.0, True), (20.0, False)):
        call.progress()
        assert call.late("mountd", heard=False).silent is silent


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        (TableName, "orders; drop table orders"),
        (TableName, "orders\n"),
        (TableName, ""),
        (OdbcSource, "DSN=shop; Pwd = secret"),
    ],
)
def test_sql_in_a_table_name_and_a_password_in_a_source_are_refused(kind, text):
    with pytest.raises(SundogError) as refused:
        kind.parse(text)
    assert "secret" not in str(refused.value)


@pytest.mark.parametrize(
    ("keys", "named"),
    [
        ("odbc, source: shop, zone: db1", "needs @HOST@"),
        ("odbc, source: shop, port: 5000", "must be used together"),
        ("mysql, user: shop, socket: /tmp/mysql.sock, zone: db1", "exclude each other"),
        ("nfs, level: write", "level write needs"),
        ("smb, share: files", "'share' needs 'user'"),
        ("ftp, directory: /pub", "'directory' needs 'user'"),
    ],
)
def test_a_key_that_would_have_no_effect_is_refused(keys, named):
    text = TWO + (
        "groups: {db: {nodes: [n1, n2], resources: {server: {type: exec, start: /opt/db}}, "
        "monitors: {it: {type: " + keys + "}}}}"
    )
    assert named in str(validate(text, name="c.yaml", types=parameters(), fetch=lambda name: ""))
