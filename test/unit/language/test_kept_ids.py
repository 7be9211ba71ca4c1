"""A text stays translatable when it is shortened, stored, or sent by another cluster or a witness."""

import asyncio
import json
import re
import time
from itertools import accumulate, combinations

import pytest

from sundog.core.cause.truncation import truncate_reason, truncate_with_remedy
from sundog.core.placement.group_placement import describe_verdict
from sundog.daemon.groups.progress import describe_unit_state
from sundog.daemon.remote_events import protocol
from sundog.daemon.remote_events.event_store import EventRecord, EventStore
from sundog.daemon.strays.found_strays import Sighting, StrayRegister
from sundog.incident import entry_parser
from sundog.incident.entry_messages import encode_entry, unpack_entry
from sundog.kinds import Activity
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.message_codec import describe, rebuild
from sundog.message_cuts import splice
from sundog.messages import CUT_FROM, join, msg, plain
from sundog.quorum import witness_refusals
from sundog.text import clean, shorten, shorten_message
from sundog.units import UnitState, UnitStatus

REASON = msg("no disk {disk!r} after {seconds:.1f} s; connect {disk} {{0}}", disk="1234", seconds=5.67)
TEXT = join("; ", [msg("pool {pool} fails: {reason}", pool="89", reason=REASON), msg("or set {0: 1}")])


def has_english(text):
    return bool(re.search("[A-Za-z]", translate(text, PSEUDO)))


@pytest.mark.parametrize("cut", [shorten, shorten_message, clean, truncate_reason, truncate_with_remedy])
def test_shortened_message_has_the_same_english_and_is_translated(cut):
    for limit in range(len(TEXT) + 1):
        short = rebuild(json.loads(json.dumps(describe(cut(TEXT, limit)))))
        assert short == cut(plain(TEXT), limit)
        assert not has_english(short) and not has_english(cut(short, limit * 2 // 3)), limit


def test_no_cut_leaves_english_or_keeps_a_value_that_it_removed():
    for start, end in combinations(range(len(REASON) + 1), 2):
        short = splice(REASON, start, end, "~")
        assert not has_english(short)
        assert set(re.findall("[2-5]", json.dumps(describe(short)))) <= set(short)


@pytest.mark.translation
def test_translation_marks_the_value_that_was_cut_out():
    text = msg("{name} is {resolved}, not {wanted}", name="www", resolved="192.0.2.1", wanted="192.0.2.2")
    assert translate(shorten(text, 22), "ja") == "www は ... ではなく 192.0.2.1 です"


def test_stored_cut_cannot_render_a_huge_text():
    assert rebuild({"id": "{a:1}", "args": {"a": 1}, "context": CUT_FROM + "{a:99999999}"}) == ""


def test_verdict_with_its_remedy_in_one_template_is_translated_once():
    text = describe_verdict(["1", "2"], TEXT)
    assert text == "1, 2 (" + TEXT.replace(";", ");", 1)
    assert translate(text, PSEUDO) == f"1, 2 ({translate(TEXT, PSEUDO)})"


@pytest.mark.parametrize("damage", [None, b"", b"[1, {}]", b"\xff"])
def test_stray_survives_a_restart_with_or_without_its_ids(tmp_path, damage):
    path = tmp_path / "strays"
    register = StrayRegister("1", str(path), lambda *entry: None)
    register.record(("2", "3"), Activity(TEXT, "4", writes=True), is_contested=True)
    register.save()
    assert json.loads(path.read_text()) == [["2", "3", [TEXT, "4", False, True], 1e12, True]]
    if damage is not None:
        path.with_suffix(".ids").write_bytes(damage)
    restarted = StrayRegister("1", str(path), lambda *entry: None)
    assert restarted.sightings == register.sightings
    assert has_english(restarted.problems("2")[0]) == (damage is not None)


def test_strays_that_0_7_0_has_stored_survive_an_upgrade_in_the_same_boot(tmp_path):
    path = tmp_path / "strays"
    path.write_text('[["2", "3", ["4", "5", false, true], 812.5, true], ["2", "6", ["7", "8", true, false], 9, false]]')
    assert StrayRegister("1", str(path), lambda *entry: None).sightings == {
        ("2", "3"): Sighting(Activity("4", "5", writes=True), overlapped=True),
        ("2", "6"): Sighting(Activity("7", "8", adoptable=True), overlapped=False),
    }


def test_event_keeps_its_ids_over_a_restart_and_until_it_expires(tmp_path):
    async def play():
        await EventStore(str(tmp_path)).put(EventRecord("1", "2", "3", "", 0.0, protocol.FAILED, TEXT))
        restarted = EventStore(str(tmp_path))
        assert [has_english(record.text) for record in restarted.all()] == [False]
        await restarted.put(EventRecord("1", "2", "4", "", time.time()))

    asyncio.run(play())
    assert len(list(tmp_path.iterdir())) == 1


@pytest.mark.parametrize(("text", "is_too_large"), [(TEXT, False), (join("", [msg("a{b}", b="")] * 999), True)])
def test_result_of_a_remote_event_has_its_ids_if_they_fit(text, is_too_large):
    key = bytes(32)

    async def answer(reader, writer):
        writer.write(protocol.make_greeting())
        writer.write(protocol.sign_message(key, await reader.readline(), {"state": protocol.FAILED, "text": text}))
        writer.close()

    async def send():
        async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
            return await protocol.send_event(*server.sockets[0].getsockname(), key, protocol.RemoteEvent(*"1234"))

    result = asyncio.run(send())
    assert (result.text, has_english(result.text)) == (text, is_too_large)


@pytest.mark.parametrize("state", UnitState)
@pytest.mark.parametrize("in_transition", [False, True])
def test_state_of_a_unit_is_translated(state, in_transition):
    assert not has_english(describe_unit_state(UnitStatus(state, in_transition).label))


@pytest.mark.parametrize(
    "name", ["OTHER_VERSION", "UNUSABLE_FILES", "UNKNOWN_CLUSTER", "WRONG_PROOF", "TOO_MANY_NODES"]
)
def test_refusal_of_a_witness_is_translated(name):
    sent = getattr(witness_refusals, name).format(version=1, node_version=2, cluster="3", output="{4}", count=5)
    assert not has_english(witness_refusals.decode_refusal(sent.encode()))


def test_unknown_refusal_is_only_sanitised():
    assert witness_refusals.decode_refusal(b"\x1b[2Jnot {now}") == "not {now}"


@pytest.mark.parametrize("layers", [8, 30])
def test_nested_reason_keeps_its_ids_as_deep_as_the_journal_allows(layers):
    text = msg("in use")
    for _ in range(layers):
        text = msg("failed: {reason}", reason=text) + "."
    line = encode_entry({"text": text})
    assert max(accumulate((c in "[{") - (c in "]}") for c in line)) < entry_parser.MAX_DEPTH
    assert has_english(unpack_entry(json.loads(line))["text"]) == (layers > 8)
