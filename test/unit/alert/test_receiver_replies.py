"""No reply of a receiver blocks a sender forever, exhausts its memory, or leaks a secret into an error."""

import base64
import html
import json
import syslog
import time
from email.utils import formatdate
from urllib.parse import quote

import pytest

from sundog import alert
from sundog.alert import Refused, RetryLater
from sundog.errors import SundogError
from sundog.net.tcp.certificate import create_certificate
from unit.alert.test_types import DOWN, Hook, secret, tell
from unit.fake_servers import fake_server, http_response, sends_lines

SECRET = "Xy7/kq+Zr9w"
ENCODINGS = {
    "plain": str,
    "upper": str.upper,
    "url": lambda text: quote(text, safe=""),
    "html": html.escape,
    "url twice": lambda text: quote("".join(f"%{byte:02x}" for byte in text.encode())),
    "entities": lambda text: "".join(f"&#{ord(letter)};" for letter in text),
    "json": lambda text: "".join(f"\\u{ord(letter):04x}" for letter in text),
    "base64": lambda text: base64.b64encode(b"x" + text.encode()).decode(),
    "hex": lambda text: text.encode().hex(),
    "spaced": " ".join,
    "coloured": "\x1b[1m".join,
    "cut": lambda text: text[:-2],
}


def replies(answer):
    """Return a server that reads the whole request first, so that closing does not reset the connection."""

    def act(line):
        with line.makefile("rb") as heard:
            length = 0
            while header := heard.readline().strip():
                length = int(header.split()[1]) if header.startswith(b"Content-Length") else length
            heard.read(length)
        line.sendall(answer)

    return act


def endless(start, piece, pause_s=0.0):
    def act(line):
        line.sendall(start)
        while True:
            line.sendall(piece)
            time.sleep(pause_s)

    return act


def failure(type_name, **params):
    with pytest.raises(SundogError) as raised:
        tell(type_name, **params)
    return raised.value


@pytest.mark.parametrize("place", ["path", "query", "token", "routing key", "proxy password"])
def test_the_answer_to_a_request_with_a_secret_is_never_quoted(tmp_path, place):
    file = secret(tmp_path, SECRET)
    with fake_server(replies(http_response(b"ECHO no_service", "404 ECHO", "Location: /ECHO"))) as port:
        url = f"http://127.0.0.1:{port}/"
        keys = {
            "path": {"url": url + SECRET},
            "query": {"url": f"{url}?sig={SECRET}"},
            "token": {"token_file": file},
            "routing key": {"format": "pagerduty", "token_file": file},
            "proxy password": {"proxy": url, "proxy_user": "ann", "proxy_password_file": file},
        }[place]
        error = str(failure("webhook", **{"url": url, **keys}))
    assert error.endswith("127.0.0.1 answers status 404 (Not Found); it says: no_service; check the url")
    assert "ECHO" not in error


def test_a_broken_status_line_is_not_quoted():
    with fake_server(replies(f"POST /{SECRET} HTTP/1.1\r\n\r\n".encode())) as port:
        error = str(failure("webhook", url=f"http://127.0.0.1:{port}/{SECRET}"))
    assert "does not speak HTTP" in error and SECRET not in error


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
def test_a_redirect_is_neither_followed_nor_quoted(status):
    elsewhere = Hook()
    with fake_server(elsewhere) as other:
        answer = http_response(SECRET.encode(), f"{status} Moved", f"Location: http://127.0.0.1:{other}/{SECRET}")
        with fake_server(replies(answer)) as port:
            error = str(failure("webhook", url=f"http://127.0.0.1:{port}/{SECRET}"))
    assert "redirects are not followed" in error and SECRET not in error and not elsewhere.heads


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_a_password_that_a_mail_server_repeats_is_not_quoted(tmp_path, encoding):
    refusal = f"535 not known: {ENCODINGS[encoding](SECRET)}\r\n".encode()
    with fake_server(sends_lines(b"220 mx\r\n", b"250-mx\r\n250 AUTH PLAIN\r\n", refusal)) as port:
        error = failure(
            "mail",
            to="a@example.com",
            server="127.0.0.1",
            port=str(port),
            tls="none",
            user="ann",
            password_file=secret(tmp_path, SECRET),
        )
    assert "rejects user ann" in error.what and error.remedy.startswith("its answer is not shown")


def test_a_login_challenge_that_is_no_base64_is_an_error(tmp_path):
    with fake_server(sends_lines(b"220 mx\r\n", b"250-mx\r\n250 AUTH LOGIN\r\n", b"334 abcde\r\n")) as port:
        error = failure(
            "mail",
            to="a@example.com",
            server="127.0.0.1",
            port=str(port),
            tls="none",
            user="ann",
            password_file=secret(tmp_path),
        )
    assert "does not speak SMTP" in error.what


@pytest.mark.parametrize("arguments", [f"https://chat.example.com/hooks/{SECRET}", f"--token {SECRET}", SECRET])
def test_a_command_that_repeats_its_secret_is_not_quoted(tmp_path, arguments):
    (tmp_path / "page").write_text('echo "$@" | base64 -w 0 | fold -w 12 | tr "\\n" " "; exit 1')
    assert failure("command", run=f"/bin/sh {tmp_path}/page {arguments}").remedy.startswith("its answer is not shown")


def test_the_output_of_a_script_loses_its_urls_and_escape_sequences(tmp_path):
    (tmp_path / "page").write_text(f"printf '\\033[1mCannot POST /{SECRET} at http://chat/{SECRET}'; exit 1")
    assert failure("command", run=f"/bin/sh {tmp_path}/page").remedy == "Cannot POST /*** at http://chat/***"


def test_a_command_that_prints_without_end_is_killed():
    assert "printed more than 64 KiB" in failure("command", run="/usr/bin/yes").what


def test_escape_sequences_of_a_tower_and_a_mail_server_are_not_quoted():
    with fake_server(replies(http_response(b"Er\x1b[2Jror"))) as port:
        assert "it says: Error;" in str(failure("patlite", server="127.0.0.1", port=str(port), protocol="http"))
    with fake_server(sends_lines(b"554 go \x1b[2Jaway\r\n")) as port:
        assert failure("mail", to="a@b", server="127.0.0.1", port=str(port)).remedy == "it says: go away"


def test_no_escape_sequence_reaches_syslog_or_a_command(tmp_path, monkeypatch):
    message = DOWN._replace(headline="db \x1b[2Jis\0down")
    lines = []
    monkeypatch.setattr(syslog, "syslog", lambda _, line: lines.append(line))
    tell("syslog", message)
    tell("command", message, run=f'/bin/echo "$SUNDOG_SUBJECT" > {tmp_path}/subject; cat > {tmp_path}/input')
    assert lines == ["INCIDENT 417 db is down"]
    assert (tmp_path / "subject").read_text() == "CRITICAL: [shop] db is down\n"
    assert json.loads((tmp_path / "input").read_text())["text"] == "shop: db is down"


def receivers(port):
    url = f"http://127.0.0.1:{port}/"
    return {
        "webhook": ("webhook", {"url": url}),
        "https": ("webhook", {"url": f"https://127.0.0.1:{port}/", "certificate": "any"}),
        "proxy": ("webhook", {"url": "https://127.0.0.1:1/", "proxy": url}),
        "tower": ("patlite", {"server": "127.0.0.1", "port": str(port), "protocol": "http"}),
        "mail": ("mail", {"server": "127.0.0.1", "port": str(port), "to": "a@b"}),
    }


@pytest.mark.parametrize(
    ("receiver", "start", "said"),
    [
        ("webhook", b"HTTP/1.1 200 OK\r\nX: ", "has not answered within 0.5 s"),
        ("https", b"\x16\x03\x03\x3f\x00", "has not answered within 0.5 s"),
        ("proxy", b"HTTP/1.1 200 OK\r\nX: ", "proxy 127.0.0.1 has not answered within 0.5 s"),
        ("tower", b"HTTP/1.1 200 OK\r\nX: ", "has not answered within 0.5 s"),
        ("mail", b"220 ", "has not answered within 0.5 s"),
        # On a loaded machine even the head may be late.
        ("webhook", b"HTTP/1.1 500 No\r\n\r\n", "status 500|has not answered"),
        ("tower", b"HTTP/1.1 200 OK\r\n\r\n", "refuses the command|has not answered"),
    ],
)
def test_an_answer_that_comes_a_byte_at_a_time_is_cut_off(monkeypatch, receiver, start, said):
    monkeypatch.setattr(alert, "ANSWER_S", 0.5)
    with fake_server(endless(start, b"x", 0.05)) as port, pytest.raises(SundogError, match=said):
        type_name, params = receivers(port)[receiver]
        tell(type_name, **params)


@pytest.mark.parametrize(
    ("receiver", "start", "piece", "said"),
    [
        # Some patch levels of Python allow only 100 interim replies. With these, Sundog's own limit comes first.
        pytest.param("webhook", b"", b"HTTP/1.1 100 " + b"x" * 1000 + b"\r\n\r\n", "larger than 64 KiB", id="interim"),
        ("https", b"", b"HTTP/1.1 103 Early Hints\r\n\r\n", "larger than 64 KiB"),
        ("proxy", b"HTTP/1.1 200 OK\r\nX: ", b"x", "larger than 64 KiB"),
        ("mail", b"", b"220-hello\r\n", "larger than 64 KiB"),
        ("webhook", b"HTTP/1.1 500 No\r\nContent-Length: 1073741824\r\n\r\n", b"x", "status 500"),
        ("webhook", b"HTTP/1.1 500 No\r\nTransfer-Encoding: chunked\r\n\r\n-1\r\n", b"x", "status 500"),
        ("tower", b"HTTP/1.1 200 OK\r\n\r\n", b"x", "refuses the command"),
    ],
)
def test_an_endless_answer_is_cut_off(receiver, start, piece, said):
    context = create_certificate().context if receiver == "https" else None
    with fake_server(endless(start, piece * 1000), context) as port:
        type_name, params = receivers(port)[receiver]
        error = str(failure(type_name, **params))
    assert said in error and len(error) < 400


@pytest.mark.parametrize(
    ("value", "pause_s"),
    [
        ("120", 120),
        ("9" * 400, 3600),
        (formatdate(1e9 + 90, usegmt=True), 90),
        (formatdate(1e9 - 90, usegmt=True), 0),
        ("soon", None),
        ("-5", None),
        ("Mon, 99 Jan 99999 00:00:00 GMT", None),
    ],
    ids=lambda value: str(value)[:20],
)
def test_retry_after_is_passed_on(value, pause_s):
    answer = http_response(b"", "429 Slow down", f"Retry-After: {value}", f"Date: {formatdate(1e9, usegmt=True)}")
    with fake_server(replies(answer)) as port:
        error = failure("webhook", url=f"http://127.0.0.1:{port}/")
    assert "status 429" in error.what and not isinstance(error, Refused)
    assert (error.after_s if isinstance(error, RetryLater) else None) == pause_s
