"""The http monitor evaluates the complete final response, in the character set that it declares."""

import pytest

from sundog.kinds import Condition, State
from sundog.monitor import ask, http
from sundog.monitor.parts.talk import MAX_REPLY_BYTES
from sundog.words import build_params
from unit.talkers import answers, page, server

GOOD = Condition.ONLINE
BAD = Condition.FAILED
UNKNOWN = Condition.UNKNOWN
HINTS = b"HTTP/1.1 103 Early Hints\r\nLink: </shop.css>; rel=preload\r\n\r\n"
WELCOME = "ようこそ"


def look(answer: bytes, **params: str) -> State:
    with server(answers(answer)) as port:
        return ask("http", build_params(http.Params, {"url": f"http://127.0.0.1:{port}/", **params}), 60.0)


def test_an_interim_answer_is_not_the_answer() -> None:
    assert look(HINTS + page(b"", "503 Busy"))[:2] == (BAD, "the server returns status 503 Busy")
    assert look(HINTS * 2 + page(b"Welcome"), expect="Welcome")[:2] == (GOOD, "status 200 OK")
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
    answer = page(body, "200 OK", f"Content-Type: text/html{charset}")
    assert look(answer, expect=f"{WELCOME}*①").condition is GOOD
    assert look(answer, expect="さようなら").condition is BAD


def test_a_page_that_ends_before_its_length_is_not_good() -> None:
    cut = page(b"Welcome to the shop")[:-4]
    for found in (look(cut), look(cut, expect="Welcome")):
        assert found.condition is BAD and "closed the connection in the middle of the page" in found.detail


def test_a_page_longer_than_what_is_read_is_not_cut() -> None:
    assert look(page(b"Welcome" + b"." * MAX_REPLY_BYTES), expect="Welcome").condition is GOOD


def test_a_refused_login_makes_nothing_ill_though_its_page_is_cut() -> None:
    assert look(page(b"who are you?", "401 Unauthorized")[:-4], expect="Welcome").condition is UNKNOWN
