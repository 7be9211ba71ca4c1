"""A DNS reply is either parsed or reported as malformed, with a bounded amount of work."""

import struct
from contextlib import suppress
from random import Random

import pytest

from sundog import dns_messages
from sundog.dns_messages import MalformedMessage

A = 1
QUESTION = b"\3www\7example\3com\0\0\1\0\1"


def record(record_type, data, name=0xC00C):
    return struct.pack(">HHHIH", name, record_type, 1, 30, len(data)) + data


def reply(records, answers, authority=0, additional=0):
    return struct.pack(">6H", 7, 0x8180, 1, answers, authority, additional) + QUESTION + records


ADDRESS = record(A, bytes((10, 0, 0, 80)))


@pytest.mark.parametrize("recursive, flags", [(True, b"\1\0"), (False, b"\0\0")])
def test_a_query_has_one_question_and_no_edns(recursive, flags):
    query = dns_messages.build_query("www.example.com.", A, recursive=recursive)
    assert query[2:] == flags + b"\0\1" + bytes(6) + QUESTION


@pytest.mark.parametrize("name", ["a..b", "a" * 64, "abc." * 70])
def test_an_impossible_name_is_refused(name):
    with pytest.raises(MalformedMessage):
        dns_messages.build_query(name, A, recursive=True)


def test_a_defect_after_the_answer_section_is_ignored():
    message = reply(ADDRESS + b"\xff", answers=1, authority=1, additional=1)
    assert dns_messages.parse_addresses(message, A) == ["10.0.0.80"]
    assert not dns_messages.is_referral(message)


def test_the_largest_reply_is_parsed_but_long_pointer_chains_are_not():
    assert len(dns_messages.parse_addresses(reply(ADDRESS * 4000, answers=4000), A)) == 4000
    start = len(reply(record(999, b""), answers=1))
    targets = [12, *range(start, start + 4000, 2)]
    chain = b"".join(struct.pack(">H", 0xC000 | target) for target in targets[:-1])
    records = record(999, chain) + record(A, bytes(4), name=0xC000 | targets[-1])
    with pytest.raises(MalformedMessage):
        dns_messages.parse_addresses(reply(records, answers=2), A)


def test_a_damaged_reply_raises_no_other_error():
    random = Random(1)
    intact = [reply(record(5, b"\xc0\x10") + ADDRESS, answers=2), reply(record(2, b"\xc0\x10"), 0, authority=1)]
    for _ in range(1000):
        damaged = bytearray(random.choice(intact))
        for _ in range(2):
            damaged[random.randrange(len(damaged))] = random.randrange(256)
        dns_messages.parse_header(bytes(damaged))
        with suppress(MalformedMessage):
            dns_messages.parse_addresses(bytes(damaged), A)
            dns_messages.is_referral(bytes(damaged))
