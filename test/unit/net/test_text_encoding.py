"""From format 4 on, a message crosses the wire with its ID, if that fits. Its English is the same in every case."""

import json
import random
from dataclasses import replace

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.messages.effects import VoteState
from sundog.core.messages.frames import Block, Heartbeat, LedgerIs, Refused, Told
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.messages import msg, plain
from sundog.net import codec, fragments, serial_link
from sundog.net.codec import FrameError, pack, pack_body, unpack, unpack_body
from sundog.quorum.disk.client import SLOT_BYTES

TEXT = msg("no disk {disk}", disk="c1")
TRANSLATED = "ńó ďíśķ c1"


def ledger_with(version, *details):
    entries = [GroupEntry().with_causes(Cause(codes.OTHER, detail=detail)) for detail in details]
    return Ledger(
        groups={f"g{index}": entry for index, entry in enumerate(entries)}, format=version
    ).reduced_to_format()


def heartbeat_with(*reasons):
    return Heartbeat(1, 1.5, 1, "host", (), {f"g{index}": reason for index, reason in enumerate(reasons)})


def frames_with(text):
    return [heartbeat_with(text), Told("n1:1", False, text), Refused(text, "", False)]


def with_large_id(size):
    return msg("no disk", unused=random.Random(0).randbytes(size).hex())


@pytest.mark.parametrize("version", [formats.FIRST, formats.SECOND, formats.THIRD])
def test_earlier_formats_have_the_bytes_of_plain_text(version):
    def encode(text):
        ledger = ledger_with(version, text)
        bodies = [*frames_with(text), LedgerIs(ledger, (1, "n1"))]
        return pack(VoteState(ledger=ledger)), [pack_body(body, version) for body in bodies]

    assert encode(TEXT) == encode(plain(TEXT))


def test_frames_carry_ids():
    beat, told, refused = received = [unpack_body(pack_body(body, formats.OLDEST)) for body in frames_with(TEXT)]
    assert received == frames_with(plain(TEXT))
    assert {translate(text, PSEUDO) for text in (beat.not_ready["g0"], told.text, refused.reason)} == {TRANSLATED}


def test_stored_ledger_keeps_ids_although_an_equal_one_was_read_without():
    def store(text):
        block = Block("n1", ledger=ledger_with(formats.OLDEST, text))
        return unpack(VoteState, pack(VoteState({"n1": block}))).blocks["n1"].ledger

    assert store(plain(TEXT)) == store(TEXT)
    forwarded = unpack_body(pack_body(LedgerIs(store(TEXT), (1, "n1")))).ledger
    assert translate(forwarded.groups["g0"].reason, PSEUDO) == TRANSLATED
    assert pack(replace(forwarded, format=formats.THIRD)) == pack(ledger_with(formats.THIRD, plain(TEXT)))


def test_ids_never_make_a_heartbeat_need_a_second_datagram():
    beat = heartbeat_with(with_large_id(codec.MAX_PAYLOAD_BYTES))
    assert pack_body(beat, formats.OLDEST) == pack_body(heartbeat_with("no disk"))


def test_ledger_without_room_for_ids_is_stored_in_english():
    ledger = ledger_with(formats.OLDEST, with_large_id(codec.MAX_BYTES_WITH_IDS))
    assert pack(ledger) == pack(ledger_with(formats.OLDEST, "no disk"))
    datagrams = len(fragments.split_body(bytes(codec.MAX_BYTES_WITH_IDS)))
    assert datagrams * 1200 < min(SLOT_BYTES, serial_link.MAX_MESSAGE_BYTES)


def decode_reply(text, ok=True):
    return unpack_body(b"j" + json.dumps(["Told", ["n1:1", ok, text, ""]]).encode())


@pytest.mark.parametrize("description", [{"id": "another text"}, {"id": "{a}", "args": 1}, None, [1]])
def test_wrong_description_leaves_the_english(description):
    assert translate(decode_reply(["no disk", description]).text, PSEUDO) == "no disk"


@pytest.mark.parametrize(("text", "ok"), [([], True), ([1, {}], True), (["a", {}, 1], True), ("a", ["a", {}])])
def test_malformed_pair_is_refused(text, ok):
    with pytest.raises(FrameError):
        decode_reply(text, ok)
