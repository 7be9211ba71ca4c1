"""Frames survive a round trip, and any other input raises only FrameError, with the right reason."""

import json
import zlib
from typing import Any

import pytest
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st

from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger, Member
from sundog.core.messages import frames
from sundog.net.codec import MAX_DECOMPRESSED_BYTES, FrameError, pack, pack_body, unpack, unpack_body
from sundog.net.frame import NO_SESSION, Frame, cluster_id, decode_frame, encode_frame

KEY = bytes(range(32))
SHOP = cluster_id("shop")

names = st.text(min_size=1, max_size=12)
texts = st.text(max_size=30)
numbers = st.integers(0, 2**40)
times = st.floats(allow_nan=False, allow_infinity=False)
ballots = st.tuples(numbers, names)
entries = st.builds(
    GroupEntry,
    state=texts,
    owner=st.none() | names,
    epoch=numbers,
    boot_id=texts,
    force=st.booleans(),
    reason=texts,
    wanted=texts,
    target=st.none() | names,
    failures=st.lists(st.builds(Failure, names, numbers, texts), max_size=3).map(tuple),
)
ledgers = st.builds(
    Ledger,
    numbers,
    numbers,
    texts,
    st.dictionaries(names, st.builds(Member, texts, numbers, texts)),
    st.dictionaries(names, entries, max_size=4),
)
blocks = st.builds(frames.Block, names, ballots, ballots, st.none() | ledgers, numbers, numbers, numbers)
reports = st.builds(frames.GroupReport, names, numbers, texts, texts)
beats = st.one_of(
    st.builds(
        frames.Heartbeat,
        numbers,
        times,
        numbers,
        texts,
        st.lists(reports, max_size=3).map(tuple),
        st.none() | st.dictionaries(names, texts, max_size=3),
    ),
    st.builds(frames.Grant, numbers, times, ballots, numbers),
)
bodies = st.one_of(
    beats,
    st.builds(frames.Refused, texts, texts, st.booleans(), texts),
    st.builds(frames.Elected, ballots, numbers),
    st.builds(frames.LedgerIs, ledgers, ballots),
    st.builds(frames.Write, numbers, blocks),
    st.builds(
        frames.Blocks,
        numbers,
        st.booleans(),
        st.lists(blocks, max_size=3).map(tuple),
        st.booleans(),
        times,
        st.none() | times,
    ),
    st.builds(frames.Ask, texts, texts, texts, texts, texts),
    st.builds(frames.Told, texts, st.booleans(), texts, texts),
    st.builds(frames.AskController),
    st.builds(frames.ControllerIs, texts),
    st.builds(frames.Resetting, st.floats(0, 1)),
)
sealed = st.builds(
    Frame,
    names,
    texts,
    st.integers(0, 2**32 - 1),
    st.binary(min_size=8, max_size=8),
    st.binary(min_size=8, max_size=8),
    numbers,
    st.just(b"") | bodies.map(pack_body),
)


def frame(body: Any = None) -> Frame:
    return Frame("n1", "b" * 32, 3, b"session1", NO_SESSION, 7, pack_body(body) if body else b"")


def reason(datagram: bytes, key: bytes = KEY, cluster: bytes = SHOP) -> str:
    with pytest.raises(FrameError) as caught:
        decode_frame(datagram, cluster, key)
    return caught.value.reason


@given(sealed, st.booleans())
def test_frame_round_trip(sent, is_encrypted):
    assert decode_frame(encode_frame(sent, SHOP, KEY, is_encrypted), SHOP, KEY) == sent


def test_encrypted_frames_are_no_longer_and_share_no_key_stream():
    """Both frames have the same header, as after a virtual machine has returned to a snapshot."""
    texts = (b"a" * 64, b"a" * 63 + b"b")
    one, other = (encode_frame(frame()._replace(packed=text), SHOP, KEY, True) for text in texts)
    assert len(one) == len(encode_frame(frame()._replace(packed=texts[0]), SHOP, KEY))
    assert b"aaaa" not in one and one[-96:-64] != other[-96:-64]


@given(bodies)
def test_body_round_trip(body):
    assert unpack_body(pack_body(body)) == body


@given(st.binary(max_size=300))
@example(b"SDOG")
@example(b"")
def test_any_bytes_are_a_frame_error_and_nothing_else(datagram):
    assert reason(datagram) in ("garbage", "unknown", "key")


@given(sealed, st.booleans(), st.data())
def test_a_flipped_bit_anywhere_is_dropped(sent, is_encrypted, data):
    datagram = bytearray(encode_frame(sent, SHOP, KEY, is_encrypted))
    bit = data.draw(st.integers(0, len(datagram) * 8 - 1))
    datagram[bit // 8] ^= 1 << bit % 8
    assert reason(bytes(datagram)) in ("garbage", "unknown", "key")


@given(sealed, st.data())
def test_a_frame_cut_short_is_dropped(sent, data):
    datagram = encode_frame(sent, SHOP, KEY)
    assert reason(datagram[: data.draw(st.integers(0, len(datagram) - 1))]) in ("garbage", "key")


def test_wrong_key_is_distinguished_from_wrong_cluster():
    assert reason(encode_frame(frame(), SHOP, bytes(32))) == "key"
    assert reason(encode_frame(frame(), cluster_id("bank"), KEY)) == "unknown"


json_values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | texts,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(texts, inner, max_size=4),
    max_leaves=12,
)
body_names = st.sampled_from(
    ["Heartbeat", "Grant", "Refused", "Elected", "LedgerIs", "Write", "Blocks", "Ask", "Told", "Ledger", ""]
)


@given(body_names, json_values)
def test_authenticated_malformed_body_is_a_frame_error(name, value):
    for packed in (b"j" + json.dumps([name, value]).encode(), b"z" + zlib.compress(json.dumps([name, value]).encode())):
        try:
            body = unpack_body(packed)
        except FrameError:
            continue
        assert type(body).__name__ == name


@given(beats, st.none() | st.integers(0, 10), json_values)
def test_heartbeat_fast_path_agrees_with_the_general_decoder(beat, spoilt, junk):
    """The fields after the first two numbers are cached. Spaces between the fields make the text bypass that cache."""
    packed = pack_body(beat)
    assume(packed[:1] == b"j")
    name, values = json.loads(packed[1:])
    if spoilt is not None:
        values[spoilt % len(values)] = junk
    outcomes = []
    for separators in ((",", ":"), (",", ":"), (", ", ": ")):
        try:
            outcomes.append(unpack_body(b"j" + json.dumps([name, values], separators=separators).encode()))
        except FrameError:
            outcomes.append(None)
    assert outcomes[0] == outcomes[1] == outcomes[2]
    assert spoilt is not None or outcomes[0] == beat


@given(st.binary(max_size=100))
def test_an_authentic_body_of_any_bytes_is_a_frame_error(packed):
    for form in (b"", b"j", b"z"):
        with pytest.raises(FrameError):
            unpack_body(form + packed)


@pytest.mark.parametrize(
    "text",
    [
        "[" * 100_000,
        "9" * 10_000,
        '["Told",["a",1,"b","c"]]',
        '["Told",["a",true,"b"]]',
        '["Elected",[[1],2]]',
        '["Elected",[[true,"n1"],2]]',
        '["Grant",[1,NaN,[1,"a"],1]]',
        '["Grant",[1,1e999,[1,"a"],1]]',
        '{"Told":1}',
        '["Told"]',
    ],
)
def test_body_that_does_not_match_its_class_exactly_is_refused(text):
    with pytest.raises(FrameError):
        unpack_body(b"j" + text.encode())


def test_body_that_decompresses_beyond_the_limit_is_refused():
    with pytest.raises(FrameError):
        unpack_body(b"z" + zlib.compress(b" " * (MAX_DECOMPRESSED_BYTES + 1)))


@given(blocks)
@settings(max_examples=50)
def test_a_block_packs_and_unpacks(block):
    assert unpack(frames.Block, pack(block)) == block


def test_heartbeat_is_under_100_bytes():
    beat = frames.Heartbeat(1234, 98765.4321, 12, "00bab10c", (frames.GroupReport("web", 3, "online"),))
    assert len(pack_body(beat)) < 100
