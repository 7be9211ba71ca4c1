"""The IDs and arguments of messages survive sockets, child processes and files."""

import asyncio
import json

import pytest

from sundog import message_codec
from sundog.config import size_limits
from sundog.control import message_transport
from sundog.daemon.offload.child_process import ChildRunner
from sundog.incident.entry_messages import encode_entry, is_from_earlier_release
from sundog.incident.entry_parser import parse_entry
from sundog.journal.audit_journal import AuditedJournal
from sundog.journal.writer import make_entry
from sundog.language.translation import translate
from sundog.messages import msg
from unit.components import make_history_store
from virtual.three_nodes import run_on_three_nodes

FULL = msg("pool {pool} is full", pool="tank")


def has_id(text):
    return message_codec.describe(text) == message_codec.describe(FULL)


def write_and_read(entry):
    return parse_entry(encode_entry(entry).encode())


@pytest.mark.parametrize("code", ["START-FAILED", "ASKED"])
def test_journal_keeps_ids_across_a_restart(tmp_path, code):
    journal = AuditedJournal(str(tmp_path / "journal"), print)
    written = journal.add(code, "error", FULL, fields={"detail": FULL})
    journal.close()
    journal = AuditedJournal(journal.path, print)
    (read,) = journal.last(5)
    journal.close()
    assert read == written
    assert has_id(read["text"]) and has_id(read["fields"]["detail"])
    assert json.loads((tmp_path / "journal").read_text())["text"] == "pool tank is full"


def test_foreign_text_differs_from_an_entry_of_an_earlier_release():
    new = make_entry("NOTE", "notice", "/data: {write} error", "", "")
    old = json.loads(json.dumps({**new, "text": "pool tank is full"}))
    reply = message_codec.attach({"entries": [write_and_read(new), write_and_read(old)]})
    entries = message_codec.restore(json.loads(json.dumps(reply)))["entries"]
    assert list(map(is_from_earlier_release, entries)) == [False, True]
    assert translate(entries[0]["text"], "qps") == "/data: {write} error"


def test_reading_and_copying_an_entry_does_not_rebuild_its_text(monkeypatch):
    line = encode_entry(make_entry("NOTE", "notice", FULL, "", ""))
    monkeypatch.delattr(message_codec, "rebuild")
    assert encode_entry(parse_entry(line.encode())) == line


@pytest.mark.parametrize("description", [7, {}, {"id": "another text"}])
def test_damaged_description_leaves_the_english(description):
    stored = {**make_entry("NOTE", "notice", FULL, "", ""), message_codec.KEY: [description]}
    assert translate(parse_entry(json.dumps(stored).encode())["text"], "qps") == "pool tank is full"


def test_masked_password_is_not_stored_in_an_argument():
    text = msg("cannot reach {url}", url="https://ann:hunter2@db/")
    assert "hunter2" not in encode_entry(make_entry("NOTE", "notice", text, "", ""))


def test_ids_do_not_make_an_entry_too_long_to_read():
    lines = [msg("{number}: {output}", number=number, output="x" * 3000) for number in range(60)]
    entry = make_entry("METHOD-OUTPUT", "notice", FULL, "", "", {"lines": lines})
    assert write_and_read(entry) == entry
    assert not is_from_earlier_release(write_and_read(entry))


def test_history_passes_ids_on_and_its_digests_ignore_them(tmp_path):
    record = {**make_entry("OFFLINE", "notice", FULL, "db", "n1"), "ledger": 3, "by": "n1"}
    stores = []
    for node in ("n1", "n2", "n3"):
        (tmp_path / node).mkdir()
        stores.append(make_history_store(str(tmp_path / node), "c"))
    author, peer, without_ids = stores
    author.add([record])
    peer.merge(author.page(list(author.digests()), 0)[0])
    without_ids.merge([json.dumps(record)])
    assert author.digests() == peer.digests() == without_ids.digests()
    assert has_id(make_history_store(str(tmp_path / "n2"), "c").load()[0]["text"])


def test_ids_are_left_out_of_a_reply_that_they_would_make_too_large(monkeypatch):
    assert message_transport.MAX_MESSAGE_BYTES == size_limits.MAX_MESSAGE_BYTES
    monkeypatch.setattr(message_transport, "MAX_MESSAGE_BYTES", 50)
    assert json.loads(asyncio.run(message_transport.encode_with_ids({"error": FULL}))) == {"error": FULL}


def test_name_that_equals_a_message_is_not_translated():
    encoded = asyncio.run(message_transport.encode_with_ids({"group": "silent", "state": msg("silent")}))
    reply = asyncio.run(message_transport.restore_ids(json.loads(encoded)))
    assert translate(reply["group"], "qps") == "silent" != translate(reply["state"], "qps")


def test_other_tasks_run_while_a_long_reply_is_restored():
    async def scene():
        reply = message_codec.attach({"texts": [msg("line {number}", number=number) for number in range(1000)]})
        other = asyncio.ensure_future(asyncio.sleep(0))
        restored = await message_transport.restore_ids(json.loads(json.dumps(reply)))
        assert other.done()
        assert [text.arguments["number"] for text in restored["texts"]] == list(range(1000))

    asyncio.run(scene())


def test_ids_reach_a_child_process_and_return():
    async def scene():
        return await ChildRunner(asyncio.get_running_loop()).call("builtins:dict", text=FULL)

    assert has_id(asyncio.run(scene())["text"])


def test_ids_reach_another_node_and_return(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.owner() == "n1", 30)
        peers = cluster["n1"].run.daemon.peers
        cluster["n2"].run.daemon.log("NOTE", "notice", FULL)
        reply = await peers.ask("n3", {"op": "journal", "codes": "NOTE"}, 30)
        assert has_id(reply["entries"][0]["text"])
        assert message_codec.KEY not in reply
        refusal = (await peers.ask_all({"op": FULL}, ["n2"], 30))["n2"]
        assert has_id(refusal["error"].arguments["name"])

    run_on_three_nodes(tmp_path, scene)
