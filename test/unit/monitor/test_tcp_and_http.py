"""The tcp and http monitors against scripted servers on loopback: results, timeouts and size limits."""

import os
import time
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from sundog.kinds import MONITORS, Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask
from sundog.net.tcp.certificate import create_certificate
from unit.fake_servers import (
    Handler,
    closes_connection,
    fake_server,
    http_response,
    sends_forever,
    sends_http_response,
    sends_lines,
    stays_silent,
)
from unit.ports import free_port

CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nWel\r\n4\r\ncome\r\n0\r\n\r\n"
GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN


def run_check(type_name: str, port: int, within_s: float = 10.0, again: bool = False, **params: str) -> State:
    given = {"url": f"http://127.0.0.1:{port}/"} if type_name == "http" else {"port": str(port)}
    return ask(type_name, build_params(MONITORS.module(type_name).Params, {**given, **params}), within_s, again)


@pytest.mark.parametrize(
    ("act", "params", "condition", "said"),
    [
        (sends_lines(b"+PONG\r\n"), {"expect": "PONG"}, GOOD, "'+PONG'"),
        (sends_lines(b"+PO"), {"expect": "PO"}, GOOD, "'+PO'"),  # a partial line may be enough
        (sends_lines(b"-LOADING\r\n"), {"expect": "PONG"}, BAD, "only '-LOADING', without 'PONG'"),
        (closes_connection, {"say": "PING", "expect": "PONG"}, BAD, "closed the connection after sending nothing"),
        (sends_forever, {"expect": "PONG"}, UNKNOWN, "not in the first 256 KiB"),
    ],
)
def test_tcp_reply_is_matched_against_expect(act: Handler, params: Any, condition: Condition, said: str) -> None:
    with fake_server(act) as port:
        if act is not closes_connection and "say" not in params:
            params = {**params, "say": "PING"}
        found = run_check("tcp", port, **params)
    assert found.condition is condition and said in found.detail


@pytest.mark.parametrize(
    ("text", "params", "condition", "said"),
    [
        (http_response(b"Welcome to the shop"), {"expect": "Welcome * shop"}, GOOD, "status 200 OK"),
        (http_response(b"", "302 Found"), {}, GOOD, "status 302"),
        (http_response(b"", "503 Service Unavailable"), {}, BAD, "the server returns status 503 Service Unavailable"),
        (http_response(b"", "503 Service Unavailable"), {"status": "503"}, GOOD, "503"),
        (http_response(b""), {"status": "204"}, BAD, "status 200"),
        (http_response(b"It works!"), {"expect": "Welcome"}, BAD, "the page does not contain 'Welcome'"),
        (http_response(b"x" * 300_000), {"expect": "Welcome"}, UNKNOWN, "first 256 KiB"),
        (http_response(b"", "401 Unauthorized"), {}, UNKNOWN, "status 401"),
        (http_response(b"", "401 Unauthorized"), {"status": "200"}, UNKNOWN, "status 401"),
        (http_response(b"", "400 Bad Request"), {}, UNKNOWN, "status 400"),
        (http_response(b"", "400 Bad Request"), {"status": "400"}, GOOD, "status 400"),
        (CHUNKED, {"expect": "Welcome"}, GOOD, "200"),
        (CHUNKED[:-20], {"expect": "Welcome"}, BAD, "in the middle of the page"),
        (b"HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nWel", {"expect": "Welcome"}, BAD, "in the middle"),
        (b"SSH-2.0-OpenSSH_9.2\r\n", {}, UNKNOWN, "does not speak HTTP: it sent 'SSH-2.0-OpenSSH_9.2'"),
        (b"HTTP/1.1 200 OK\r\n" + b"X: y\r\n" * 5000 + b"\r\n", {}, UNKNOWN, "does not speak HTTP"),
        (b"", {}, BAD, "closed the connection without a response"),
    ],
)
def test_http_response_determines_the_result(text: bytes, params: Any, condition: Condition, said: str) -> None:
    with fake_server(sends_http_response(text)) as port:
        found = run_check("http", port, **params)
    assert found.condition is condition and said in found.detail


@pytest.mark.parametrize("type_name", ["http", "tcp"])
def test_refused_connection_is_bad(type_name: str) -> None:
    found = run_check(type_name, free_port())
    assert found.condition is BAD and "nothing is listening at 127.0.0.1:" in found.detail


def test_silence_is_unknown_until_the_extended_check_times_out() -> None:
    with fake_server(stays_silent) as port:
        began_at = time.monotonic()
        found = run_check("http", port, 0.1)
        assert found.condition is UNKNOWN and "did not respond within 0.1 s" in found.detail
        assert time.monotonic() - began_at < 5.0
        found = run_check("http", port, 0.1, again=True)
        assert found.condition is BAD and "did not respond within 0.6 s" in found.detail


def test_server_that_has_begun_to_respond_is_slow_and_not_bad(timed_from_first_answer: None) -> None:
    def begins(line: Any) -> None:
        line.sendall(b"HTTP/1.1 200 OK\r\n")
        stays_silent(line)

    with fake_server(begins) as port:
        assert run_check("http", port, 0.1, again=True).condition is UNKNOWN


def test_expiring_or_untrusted_certificate_is_a_warning() -> None:
    with fake_server(sends_http_response(http_response(b"")), create_certificate().context) as port:
        url = {"url": f"https://127.0.0.1:{port}/"}
        found = run_check("http", port, **url)
        assert found.condition is GOOD and "expires on 20" in found.warning and "trusted" not in found.warning
        found = run_check("http", port, certificate="trusted", **url)
        assert found.condition is GOOD and "not trusted: self" in found.warning and "expires on" in found.warning
    with fake_server(sends_http_response(http_response(b""))) as port:
        found = run_check("http", port, 0.2, url=f"https://127.0.0.1:{port}/")
        assert found.condition is not GOOD


def test_password_is_read_only_from_a_private_file(tmp_path: Path) -> None:
    heard = []

    def login(line: Any) -> None:
        heard.append(line.recv(4096))
        line.sendall(http_response(b""))

    file = tmp_path / "password"
    file.write_bytes("\ufeffsécret\r\n".encode())
    with fake_server(login) as port:
        os.chmod(file, 0o644)
        found = run_check("http", port, user="shop", password_file=str(file))
        assert found.condition is UNKNOWN and "chmod 600" in found.warning
        os.chmod(file, 0o600)
        assert run_check("http", port, user="shop", password_file=str(file)).condition is GOOD
    assert any(b"Authorization: Basic c2hvcDpzw6ljcmV0\r\n" in one for one in heard)


def test_unresolvable_host_name_is_unknown() -> None:
    found = run_check("tcp", 80, host="no-such-host.invalid")
    assert found.condition is UNKNOWN and "cannot be resolved" in found.detail


def test_unexpected_reply_on_an_open_connection_is_quoted(monkeypatch: pytest.MonkeyPatch) -> None:
    line = Mock(recv=Mock(side_effect=[b"-NOAUTH\r\n", TimeoutError()]))
    monkeypatch.setattr("sundog.monitor.parts.connection.ServerConnection._connect", lambda *_: line)
    found = run_check("tcp", 6379, again=True, say="PING", expect="PONG")
    assert found.condition == UNKNOWN and "it sent '-NOAUTH', without 'PONG'" in found.detail
