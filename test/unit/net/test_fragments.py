"""Fragments of a large body are reassembled once, in any order. Incomplete bodies use bounded memory."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger, Member
from sundog.core.messages import frames
from sundog.net.codec import MAX_PAYLOAD_BYTES, FrameError, pack_body
from sundog.net.fragments import FRAGMENT_MARK, MAX_BODY_BYTES, MAX_PENDING, FrameTooLarge, Reassembler, split_body
from sundog.net.frame import NO_SESSION, Frame, encode_frame

larges = st.builds(
    lambda seed, size: random.Random(seed).randbytes(size), st.integers(0, 99), st.integers(MAX_PAYLOAD_BYTES + 1, 9000)
)


def numbered(*bodies: bytes) -> list[tuple[int, bytes]]:
    """Return the fragments of all bodies, with the sequence numbers of their frames."""
    return list(enumerate((part for body in bodies for part in split_body(body)), 7))


@given(st.lists(larges, min_size=1, max_size=3, unique=True), st.randoms(use_true_random=False))
def test_each_body_is_reassembled_once_in_any_order(bodies, chance):
    parts = Reassembler()
    sent = numbered(*bodies)
    chance.shuffle(sent)
    whole = [parts.join(seq, part) for seq, part in sent]
    assert sorted(filter(None, whole)) == sorted(bodies)
    assert not parts.waiting


def test_body_that_fits_one_datagram_is_not_split():
    assert list(split_body(bytes(MAX_PAYLOAD_BYTES))) == [bytes(MAX_PAYLOAD_BYTES)]
    assert list(split_body(b"")) == [b""], "a hello"


def test_no_fragment_exceeds_the_safe_datagram_size():
    """The limit is 1200 bytes, even with the longest node name and boot ID."""
    sizes = [
        len(encode_frame(Frame("n" * 32, "b" * 32, 1, NO_SESSION, NO_SESSION, 1, part), bytes(8), bytes(32)))
        for part in (*split_body(bytes(MAX_BODY_BYTES)), *split_body(bytes(MAX_PAYLOAD_BYTES)))
    ]
    assert 1100 < max(sizes) <= 1200


def test_incomplete_bodies_are_bounded_and_do_not_block_later_ones():
    parts = Reassembler()
    sent = numbered(*[bytes(MAX_BODY_BYTES)] * 10)
    missing = len(split_body(bytes(MAX_BODY_BYTES)))
    assert not any(parts.join(seq, part) for seq, part in sent if seq % missing)
    assert len(parts.waiting) == MAX_PENDING
    assert [parts.join(seq + 10_000, part) for seq, part in numbered(bytes(MAX_BODY_BYTES))][-1] == bytes(
        MAX_BODY_BYTES
    )


@given(st.binary(max_size=8) | st.just(bytes(MAX_PAYLOAD_BYTES)), st.integers(0, 3))
def test_arbitrary_fragment_is_buffered_or_raises_frame_error(noise, seq):
    try:
        assert Reassembler().join(seq, FRAGMENT_MARK + noise) in (b"", noise[2:])
    except FrameError as error:
        assert error.reason == "garbage"


def test_ledger_of_100_groups_needs_few_fragments():
    entry = GroupEntry(
        "online", "n1", 12, "b" * 32, True, "n2 was silent for 2.1 s on all links", failures=(Failure("n2", 1, "x"),)
    )
    members = {f"n{n}": Member(f"{random.Random(n).getrandbits(128):032x}", 1, "00bab10c") for n in range(32)}
    ledger = Ledger(9, 1, "d" * 64, members, {f"group{n}": entry for n in range(100)})
    assert 1 < len(split_body(pack_body(frames.LedgerIs(ledger, (4, "n1"))))) < 5


def test_oversized_body_raises_an_error():
    with pytest.raises(FrameTooLarge, match="larger than 60000 bytes"):
        split_body(bytes(MAX_BODY_BYTES + 1))
