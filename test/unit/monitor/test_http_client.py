"""The http monitor evaluates the complete final response, in the character set that it declares."""

import pytest

from sundog.kinds import Condition, State
from sundog.method_args import build_params
from sundog.monitor import ask, http
from sundog.monitor.parts.connection import MAX_REPLY_BYTES
from sundog.monitor.parts.http_client import HttpPage
from unit.fake_servers import fake_server, http_response, sends_http_response

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN
HINTS = b"HTTP/1.1 103 Early Hints\r\nLink: </shop.css>; rel=preload\r\n\r\n"
WELCOME = "ようこそ"


def look(answer: bytes, **params: str) -> State:
    with fake_server(sends_http_response(answer)) as port:
        return ask("http", build_params(http.Params, {"url": f"http://127.0.0.1:{port}/", **params}), 60.0)


def test_interim_responses_are_skipped() -> None:
    assert look(HINTS + http_response(b"", "503 Busy"))[:2] == (BAD, "the server returns status 503 Busy")
    assert look(HINTS * 2 + http_response(b"Welcome"), expect="Welcome")[:2] == (GOOD, "status 200 OK")
    assert look(HINTS).condition is BAD


@pytest.mark.parametrize(
    ("charset", "body"),
    [
        ("; charset=Shift_JIS", f"{WELCOME} ①".encode("cp932")),
        ('; charset="Windows-31J"', f"{WELCOME} ①".encode("cp932")),
        ("", f'<meta charset="Shift_JIS">{WELCOME} ①'.encode("cp932")),
        ("", f'<meta http-equiv="Content-Type" content="text/html; charset=x-sjis">{WELCOME} ①'.encode("cp932")),
        ("", f"<?xml version='1.0' encoding='GB18030'?>{WELCOME} ①".encode("gb18030")),
        ("; charset=ISO-8859-1", f"{WELCOME} ①".encode()),
        ("; charset=unheard-of", f"{WELCOME} ①".encode()),
        ("; charset=zlib", f"{WELCOME} ①".encode()),
    ],
    ids=range(8),
)
def test_a_text_is_found_in_the_character_set_that_the_page_declares(charset: str, body: bytes) -> None:
    answer = http_response(body, "200 OK", f"Content-Type: text/html{charset}")
    assert look(answer, expect=f"{WELCOME}*①").condition is GOOD
    assert look(answer, expect="さようなら").condition is BAD


@pytest.mark.parametrize("charset, head", [("punycode", b""), ("punycode x", b""), ("", b'<meta charset="punycode">')])
def test_a_page_is_never_decoded_as_punycode_which_takes_quadratic_time(charset: str, head: bytes) -> None:
    body = head + b"a-" + b"9z" * 100
    assert HttpPage(200, "OK", body, "", charset).in_utf8() == body


def test_a_page_that_ends_before_its_length_is_not_good() -> None:
    cut = http_response(b"Welcome to the shop")[:-4]
    for found in (look(cut), look(cut, expect="Welcome")):
        assert found.condition is BAD and "closed the connection in the middle of the page" in found.detail


def test_page_longer_than_the_read_limit_is_not_treated_as_truncated() -> None:
    assert look(http_response(b"Welcome" + b"." * MAX_REPLY_BYTES), expect="Welcome").condition is GOOD


def test_refused_login_is_unknown_even_if_its_page_is_truncated() -> None:
    assert look(http_response(b"who are you?", "401 Unauthorized")[:-4], expect="Welcome").condition is UNKNOWN
