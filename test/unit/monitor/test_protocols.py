"""The mail, FTP, LDAP and DNS monitors: the requests that they send, and how they classify the replies."""

import socket
import ssl
import threading
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.monitor.parts.certificate_expiry import read_expiry
from sundog.net.tcp.certificate import create_certificate
from unit.fake_servers import Handler, closes_connection, fake_server, sends_forever, sends_lines, stays_silent
from unit.ports import free_port

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN
LINES = ("smtp", "ftp", "pop3", "imap")


def look(type_name: str, port: int, within_s: float = 10.0, **params: str) -> State:
    return ask(type_name, build_params(MONITORS.module(type_name).Params, {"port": str(port), **params}), within_s)


@pytest.fixture()
def login(tmp_path: Path) -> dict[str, str]:
    file = tmp_path / "password"
    file.write_text('pass "word"\n')
    file.chmod(0o600)
    return {"user": "shop", "password_file": str(file)}


@pytest.mark.parametrize(
    ("type_name", "replies", "condition", "said"),
    [
        (
            "smtp",
            [b"220-mx\r\n220 mx\r\n", b"250-mx\r\n250 SIZE\r\n", b"221 bye\r\n"],
            GOOD,
            "accepts mail: '250 SIZE'",
        ),
        ("smtp", [b"421 too many connections\r\n"], UNKNOWN, "the server is busy: '421 too many connections'"),
        ("smtp", [b"554 no service\r\n"], BAD, "the server returns '554 no service'"),
        ("smtp", [b"220 mx\r\n", b"502 what?\r\n"], BAD, "the server returns '502 what?'"),
        (
            "smtp",
            [b"220 mx\r\n", b"550 you are not localhost\r\n"],
            UNKNOWN,
            "the server refuses this host: '550 you are",
        ),
        ("smtp", [b"* OK Dovecot\r\n"], UNKNOWN, "does not speak SMTP: it sent '* OK Dovecot'"),
        (
            "ftp",
            [b"220 files\r\n", b"530 Please login with USER and PASS.\r\n", b"221 bye\r\n"],
            GOOD,
            "the server sent its greeting",
        ),
        ("ftp", [b"421 there are too many connected users\r\n"], UNKNOWN, "the server is busy"),
        ("pop3", [b"+OK ready\r\n", b"+OK bye\r\n"], GOOD, "the server sent its greeting"),
        ("pop3", [b"-ERR [SYS/TEMP] later\r\n"], UNKNOWN, "the server is busy"),
        (
            "imap",
            [b"* OK ready\r\n", b"* 3 EXISTS\r\na OK done\r\n", b"* BYE\r\na OK\r\n"],
            GOOD,
            "the server responds",
        ),
        (
            "ftp",
            [b"220-Welcome\r\n\r\n2027 rules\r\n220 files\r\n", b"200 ok\r\n", b"221 bye\r\n"],
            GOOD,
            "the server sent its greeting",
        ),
        ("imap", [b"* OK Waiting\r\n* OK ready\r\n", b"a OK done\r\n", b"* BYE\r\n"], GOOD, "the server responds"),
        ("imap", [b"* BYE [UNAVAILABLE] later\r\n"], UNKNOWN, "the server is busy"),
        ("imap", [b"* BYE disabled\r\n"], BAD, "the server returns '* BYE disabled'"),
    ],
)
def test_line_protocol_replies_determine_the_result(
    type_name: str, replies: list[bytes], condition: Condition, said: str
) -> None:
    with fake_server(sends_lines(*replies)) as port:
        found = look(type_name, port)
    assert found.condition is condition and said in found.detail, found


@pytest.mark.parametrize("type_name", LINES)
@pytest.mark.parametrize(
    ("act", "condition", "said"),
    [
        (sends_forever, UNKNOWN, "the server does not speak"),
        (stays_silent, UNKNOWN, "did not respond within 0.2 s"),
        (sends_lines(b"SSH-2.0-x\r\n"), UNKNOWN, "the server does not speak"),
        (lambda line: None, BAD, "closed the connection after sending nothing"),
        (lambda line: line.sendall(b"220 hal"), BAD, "closed the connection after a partial line: '220 hal'"),
    ],
)
def test_invalid_or_missing_reply_is_reported_within_the_limits(
    type_name: str, act: Handler, condition: Condition, said: str
) -> None:
    with fake_server(act) as port:
        found = look(type_name, port, 0.2 if act is stays_silent else 10.0)
    assert found.condition is condition and said in found.detail, found


def test_partial_line_is_an_unfinished_response(timed_from_first_answer: None) -> None:
    with fake_server(sends_lines(b"22")) as port:
        assert "did not finish its response within 1 s" in look("smtp", port, 1.0).detail


@pytest.mark.parametrize(
    ("type_name", "replies", "heard"),
    [
        ("ftp", [b"220 f\r\n", b"331 password\r\n", b"530 wrong\r\n"], b'PASS pass "word"\r\n'),
        ("pop3", [b"+OK\r\n", b"+OK\r\n", b"-ERR [AUTH] wrong\r\n"], b'PASS pass "word"\r\n'),
        ("imap", [b"* OK\r\n", b"a NO wrong\r\n"], b'a LOGIN "shop" "pass \\"word\\""\r\n'),
    ],
)
def test_refused_login_is_unknown_and_warns(
    type_name: str, replies: list[bytes], heard: bytes, login: dict[str, str]
) -> None:
    lines: list[bytes] = []

    def act(line: socket.socket) -> None:
        with line.makefile("rb") as file:
            for reply in replies:
                line.sendall(reply)
                lines.append(file.readline())

    with fake_server(act) as port:
        found = look(type_name, port, **login)
    assert found.condition is UNKNOWN and "the server refuses the login: " in found.detail
    assert "correct user and password_file" in found.warning and "word" not in found.warning.replace("password", "")
    assert heard in lines


@pytest.mark.parametrize(
    ("type_name", "greeting", "asks", "goes_on", "rest"),
    [
        ("smtp", b"220 mx\r\n", b"STARTTLS\r\n", b"220 go\r\n", [b"250 mx\r\n", b"221 bye\r\n"]),
        ("imap", b"* OK\r\n", b"a STARTTLS\r\n", b"a OK\r\n", [b"a OK\r\n", b"a OK\r\n"]),
        ("pop3", b"+OK\r\n", b"STLS\r\n", b"+OK\r\n", [b"+OK\r\n"]),
    ],
)
def test_starttls_upgrades_the_connection(
    type_name: str, greeting: bytes, asks: bytes, goes_on: bytes, rest: list[bytes]
) -> None:
    context = create_certificate().context

    def act(line: socket.socket) -> None:
        line.sendall(greeting)
        if type_name == "smtp":  # Exim takes STARTTLS only after it has offered it
            assert line.recv(100).startswith(b"EHLO ")
            line.sendall(b"250 STARTTLS\r\n")
        assert line.recv(100) == asks
        line.sendall(goes_on)
        with context.wrap_socket(line, server_side=True) as safe:
            for reply in rest:
                safe.recv(100)
                safe.sendall(reply)

    with fake_server(act) as port:
        found = look(type_name, port, tls="starttls")
    assert found.condition is GOOD and "expires on 20" in found.warning


def test_server_that_requires_a_client_certificate_is_not_bad() -> None:
    context = create_certificate().context
    context.verify_mode = ssl.CERT_REQUIRED

    def act(line: socket.socket) -> None:
        try:
            context.wrap_socket(line.dup(), server_side=True)
        except ssl.SSLError:
            stays_silent(line)

    with fake_server(act) as port:
        found = look("imap", port, tls="direct")
    assert found.condition is UNKNOWN and "requires a client certificate" in found.warning, found


def sends_close_notify(line: socket.socket) -> None:
    """Send the TLS alert close_notify."""
    line.recv(4096)
    line.sendall(b"\x15\3\3\0\2\1\0")


@pytest.mark.parametrize(
    ("act", "condition", "said"),
    [
        (closes_connection, BAD, "closed the connection during the TLS handshake"),
        (sends_close_notify, BAD, "closed the connection during the TLS handshake"),
        (sends_lines(b"* OK no TLS here\r\n"), UNKNOWN, "TLS handshake with 127.0.0.1:"),
    ],
)
def test_disconnect_during_tls_handshake_is_bad(act: Handler, condition: Condition, said: str) -> None:
    with fake_server(act) as port:
        found = look("imap", port, tls="direct")
    assert found.condition is condition and said in found.detail, found


LDAP_OK = bytes.fromhex("0a0100 0400 0400")


@pytest.mark.parametrize(
    ("replies", "condition", "said"),
    [
        (
            [b"\x30\x0c\2\1\1\x61\7" + LDAP_OK, b"\x30\x05\2\1\2\x64\0\x30\x84\0\0\0\x0c\2\1\2\x65\7" + LDAP_OK],
            GOOD,
            "entry 'dc=x' exists",
        ),
        (
            [b"\x30\x0f\2\1\1\x61\x0a\x0a\1\x31\4\0\4\3bad"],
            UNKNOWN,
            "the server refuses: wrong user or password, 'bad'",
        ),
        ([b"\x30\x0c\2\1\1\x61\7\x0a\1\x33\4\0\4\0"], UNKNOWN, "the server refuses: busy"),
        ([b"\x30\x0c\2\1\1\x61\7\x0a\1\x0a\4\0\4\0"], UNKNOWN, "the server refuses: referral to another server"),
        ([b"\x30\x0c\2\1\1\x61\7\x0a\1\x34\4\0\4\0"], BAD, "the server returns error 52"),
        ([b"HTTP/1.1 400 Bad Request\r\n\r\n"], UNKNOWN, "the server does not speak LDAP: it sent 'HTTP/1.1 400"),
        ([b"\x30\x84\xff\xff\xff\xff" + b"x" * 300_000], UNKNOWN, "the server does not speak LDAP"),
        ([b"\x30\x80"], UNKNOWN, "the server does not speak LDAP"),
        ([b"\x30\x0c\2"], BAD, "closed the connection after a partial response"),
        ([], BAD, "127.0.0.1:"),
    ],
)
def test_ldap_reply_determines_the_result(replies: list[bytes], condition: Condition, said: str) -> None:
    def act(line: socket.socket) -> None:
        for reply in replies:
            line.recv(1000)
            line.sendall(reply)

    with fake_server(act) as port:
        found = look("ldap", port, entry="dc=x")
    assert found.condition is condition and said in found.detail, found


def name_server(flags: bytes, records: bytes, count: int, loses: int = 0, port: int = 0) -> Any:
    """Return the socket of a name server that drops `loses` queries and then answers one."""
    line = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    line.bind(("127.0.0.1", port))

    def serve() -> None:
        for _ in range(loses + 1):
            asked, client = line.recvfrom(1000)
        line.sendto(b"??", client)
        line.sendto(asked[:2] + flags + b"\0\1" + bytes((0, count)) + bytes(4) + asked[12:] + records, client)

    threading.Thread(target=serve, daemon=True).start()
    return line


ALIAS = b"\xc0\x0c\0\5\0\1\0\0\0\1\0\2\xc0\x0c"
ADDRESS = b"\3www\xc0\x0c\0\1\0\1\0\0\0\1\0\4\x0a\0\0\x50"


@pytest.mark.parametrize(
    ("flags", "records", "count", "condition", "said"),
    [
        (b"\x81\x80", ALIAS + ADDRESS, 2, GOOD, "www.example.com has 10.0.0.80"),
        (b"\x81\x80", ALIAS, 1, BAD, "no address, and not 10.0.0.80"),
        (b"\x81\x82", b"", 0, BAD, "error 2, server"),
        (b"\x81\x83", b"", 0, UNKNOWN, "the server has no such name: www.example.com"),
        (b"\x81\x80", b"\xc0", 1, UNKNOWN, "the server's answer is incomplete"),
        (b"\x81\x80", ADDRESS, 9, UNKNOWN, "is incomplete"),
    ],
)
def test_dns_reply_determines_the_result(
    flags: bytes, records: bytes, count: int, condition: Condition, said: str
) -> None:
    with name_server(flags, records, count) as line:
        found = look("dns", line.getsockname()[1], name="www.example.com", expect="10.0.0.80")
    assert found.condition is condition and said in found.detail, found


def by_tcp(records: bytes) -> Handler:
    def act(line: socket.socket) -> None:
        asked = line.recv(1000)[2:]
        reply = asked[:2] + b"\x81\x80\0\1\0\1" + bytes(4) + asked[12:] + records
        line.sendall(len(reply).to_bytes(2, "big") + reply)

    return act


@pytest.mark.parametrize(
    ("act", "params", "condition", "said"),
    [
        (by_tcp(ADDRESS), {"expect": "10.0.0.80"}, GOOD, "x has 10.0.0.80"),
        (by_tcp(ADDRESS), {"expect": "10.0.0.81"}, BAD, "and not 10.0.0.81"),
        (closes_connection, {"expect": "10.0.0.80"}, UNKNOWN, "the answer is truncated"),
        (lambda line: line.sendall(b"\0\1?"), {"expect": "10.0.0.80"}, UNKNOWN, "the answer is truncated"),
        (closes_connection, {}, GOOD, "the server answers for x"),
    ],
)
def test_truncated_dns_answer_is_retried_over_tcp(
    act: Handler, params: dict[str, str], condition: Condition, said: str
) -> None:
    with ExitStack() as stack:
        while True:
            port = stack.enter_context(fake_server(act))
            try:
                stack.enter_context(name_server(b"\x83\x80", b"", 0, port=port))
                break
            except OSError:  # free for TCP, but taken for UDP
                continue
        found = look("dns", port, name="x", **params)
    assert found.condition is condition and said in found.detail, found


def test_lost_dns_query_is_resent_and_silence_is_unknown() -> None:
    with name_server(b"\x81\x80", ADDRESS, 1, loses=1) as line:
        assert look("dns", line.getsockname()[1], name="x").condition is GOOD
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        assert look("dns", silent.getsockname()[1], 0.1, name="x").condition is UNKNOWN
    assert look("dns", free_port(), name="x").condition is BAD


@pytest.mark.parametrize("der", [b"", b"\x30", b"\x30\x02\x30\x00", b"\x30\x84\xff\xff\xff\xff", b"x" * 50])
def test_invalid_certificate_has_no_expiry_date(der: bytes) -> None:
    assert read_expiry(der) is None
