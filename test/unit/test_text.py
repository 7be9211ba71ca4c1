"""Text from outside is cleaned, and no message is cut inside a word or loses its remedy."""

import random
import time

import pytest

from sundog.text import clean, printable, shorten, shorten_message

HOOK = "https://hooks.example.com/services/T0123/B4567/Zx9SecretToken?key=k3y%2Bvalue"


@pytest.mark.parametrize(
    ("raw", "cleaned"),
    [
        ("\x1b[31mred\x1b[0m alert", "red alert"),
        ("a\x1b]0;new title\x07b", "ab"),
        ("a\x1b]8;;http://evil\x1b\\link", "alink"),
        ("a\x9b2Jb", "ab"),
        ("one\r\nBcc: two\0\x7f", "one Bcc: two"),
        ("safe\u202etxt.exe\u2066", "safe txt.exe"),
        ("half \ud800 a character", "half a character"),
        ("not\x1bmeant \x1b(Bso", "not meant so"),
        ("unfinished \x1b", "unfinished"),
        (b"bytes \xff\x1b[1m", "bytes \ufffd"),
        ("ディスクが一杯です; <b>größer</b>", "ディスクが一杯です; <b>größer</b>"),
        ("see https://ann:p@ss@proxy:3128/x", "see https://ann:***@proxy:3128/x"),
    ],
)
def test_terminal_control_sequences_are_removed(raw, cleaned):
    assert clean(raw) == cleaned


def test_line_ends_can_be_kept():
    assert printable("a\x1b[2J\n\tb\r", keep="\n\t") == "a\n\tb "


@pytest.mark.parametrize(
    "page",
    [
        "Cannot POST /services/T0123/B4567/Zx9SecretToken",
        f"no route for {HOOK}",
        "%2Fservices%2FT0123%2FB4567%2FZx9SecretToken",
        "&#x2F;T0123&#x2F;B4567&#x2F;Zx9SecretToken",
        r'{"path": "\/services\/t0123\/b4567\/zx9secrettoken"}',
        "Zx9Secret\x1b[0mToken",
        "bad key k3y+value",
    ],
)
def test_the_secret_parts_of_a_url_are_masked_in_every_spelling(page):
    cleaned = clean(f"404: {page}", secrets=[HOOK]).lower()
    assert cleaned.startswith("404: ") and "***" in cleaned
    assert not any(part in cleaned for part in ("t0123", "b4567", "zx9", "k3y"))


def test_a_secret_is_masked_before_the_text_is_cut_and_other_words_stay():
    assert clean("x" * 90 + "hunter2hunter2", 100, ["hunter2hunter2"]) == "x" * 90 + "***"
    assert (
        clean("no such webhook at example.com/", secrets=["http://example.com/hook"])
        == "no such webhook at example.com/"
    )


def test_text_is_cut_between_words():
    chance = random.Random(1)
    for _ in range(500):
        words = ["w" * chance.randint(1, 14) + "!" for _ in range(chance.randint(1, 40))]
        text = " ".join(words)
        limit = chance.randint(40, 200)
        for cut in (shorten(text, limit), shorten_message(text, limit)):
            assert len(cut) <= limit and (cut == text) == (len(text) <= limit)
            assert set(cut.replace("...", " ").split()) <= set(words)


def test_text_without_spaces_is_still_shortened():
    assert shorten("it says " + "あ" * 500, 100) == "it says " + "あ" * 89 + "..."


def test_a_message_keeps_its_subject_and_its_remedy():
    remedy = "to clear the failure, run 'sundog group clear web' on any node of the cluster"
    cut = shorten_message(f"web has failed: {'very ' * 200}badly; {remedy}", 140)
    assert cut.startswith("web has failed: very") and cut.endswith(remedy) and len(cut) <= 140


@pytest.mark.parametrize("piece", ["\x1b]", "\x9d", "\x1b[1;", "://a:", "\x1b "])
def test_a_huge_text_takes_little_time(piece):
    began = time.process_time()
    assert len(clean(piece * 5_000_000, secrets=[HOOK])) <= 1000
    assert time.process_time() - began < 2
