"""The merged journal, final log lines and another node's status: commands against three real coordinators."""

import asyncio
import json
import os

import pytest

from sundog import peer_requests
from sundog.cli.main import run
from sundog.cli.parts.command_context import Session
from sundog.incident import journal_entries
from sundog.incident.correlate import format_timestamp
from sundog.incident.failover_timeline import STARTED, GroupMove, TimelinePhase, with_steps
from sundog.support import direct_peer_queries, fetch_journal_entries
from virtual.three_nodes import run_on_three_nodes

pytestmark = pytest.mark.slow


@pytest.fixture
def sundog(capsys):
    async def typed(machine, *words):
        capsys.readouterr()
        status = await asyncio.to_thread(run, ["--control", machine.control, *words])
        return (status, *capsys.readouterr())

    return typed


async def wait_until_settled(cluster):
    await cluster.until(
        lambda: all(
            cluster.entry(one.name).state == "online" and len(one.run.daemon.members()) == 3 for one in cluster.machines
        ),
        30,
    )


def codes(machine):
    return [entry["code"] for entry in machine.run.journal.last(1000)]


def test_any_node_shows_the_merged_journal_even_without_its_coordinator(tmp_path, sundog, monkeypatch):
    async def scene(cluster):
        await wait_until_settled(cluster)
        one, two, three = cluster.machines
        for machine in (two, three, one):
            assert (await sundog(machine, "log", f"Backup of {machine.name}"))[0] == 0
            await asyncio.sleep(0.001)  # the resolution of the journal's times
        for _ in range(journal_entries.RECENT_ENTRIES):  # n2 has to read its files now.
            two.run.journal.add("JOINED", "notice", "filler")
            await asyncio.sleep(0)  # all three daemons live in this loop
        out = ""
        err = "missing"
        while "missing" in err:  # a busy machine may not read them in time
            _, out, err = await sundog(three, "log", "--grep", "backup", "--json")
        assert [json.loads(line)["host"] for line in out.splitlines()] == ["n2", "n3", "n1"]
        assert (await sundog(three, "log", "--code", "note", "--host", "n1"))[1].count("Backup") == 1
        for wrong in ({"lines": -1}, {"since": "soon"}, {"since": "999999999h"}, {"until": "0001-01-01T00:00+10:00"}):
            assert not (await one.ask(op="journal", **wrong))["ok"]

        monkeypatch.setattr(fetch_journal_entries, "POLL_S", 0.02)
        followed = fetch_journal_entries.read_cluster_journal(
            Session(one.control), 1, True, journal_entries.EntryFilter(codes=("NOTE",))
        )
        assert "Backup of n1" in (await asyncio.to_thread(next, followed))["text"]
        for text in ("later", "last"):
            await three.ask(op="note", text=text)
            assert text in (await asyncio.to_thread(next, followed))["text"]

        three.kill()
        monkeypatch.setattr(direct_peer_queries, "can_query_peers", lambda control: True)
        monkeypatch.setattr(direct_peer_queries, "TIMEOUT_S", 20)
        monkeypatch.setattr(peer_requests, "load_peer_client", lambda path, message_ids: three.run.daemon.peers)
        monkeypatch.setattr(journal_entries, "JOURNAL", os.path.join(three.paths.var, "journal"))
        assert (await sundog(three, "log", "--grep", "backup"))[1].count("Backup") == 3
        assert "lines of n3 are missing" in (await sundog(one, "log"))[2]
        await cluster.until(lambda: one.run.node.leader in ("n1", "n2"), 30)
        status, out, err = await sundog(three, "status")
        assert status == 3 and "reported by n" in out and "web" in out and "no coordinator runs" in err
        assert json.loads((await sundog(three, "status", "--from", "n2", "--json"))[1])["node"] == "n2"

    run_on_three_nodes(tmp_path, scene)


def test_other_nodes_keep_the_final_log_lines_and_report_the_downtime(tmp_path, sundog):
    async def scene(cluster):
        await wait_until_settled(cluster)
        owner = cluster[cluster.owner()]
        two, three = (one for one in cluster.machines if one is not owner)
        daemon = owner.run.daemon
        daemon.deadline.expire = lambda: None
        daemon.log("NOTE", "notice", "the last line")
        daemon.host_health.problems["root_disk"].text = "root_disk: no answer from the host"
        daemon.host_health.condemn()
        owner.power_off()
        await cluster.until(
            lambda: "GROUP-BACK" in codes(two) + codes(three) and cluster.entry(three.name).state == "online", 30
        )
        _, out, _ = await sundog(three, "log", "--host", owner.name, "--advice")
        assert out.count("the last line") == out.count("resets itself: root_disk: no answer") == 1 and "to do:" in out
        assert "; downtime " in (await sundog(three, "log", "--code", "GROUP-BACK"))[1]
        incident = (await three.ask(op="incidents", group="web"))["incidents"][-1]
        assert f"its last log line: {owner.name} resets itself: root_disk" in incident["cause"]
        assert "no incident" in (await three.ask(op="incidents", id="x"))["error"]
        assert f"from {owner.name} to" in (await sundog(three, "timeline", "web"))[1]

    run_on_three_nodes(tmp_path, scene)


def test_steps_from_a_node_with_clock_skew_fit_into_their_phase():
    move = GroupMove("n1", "n2", "", (TimelinePhase(STARTED, "starts on n2", 100.0, 103.0),), 3.0)
    foreign = [
        {"time": format_timestamp(at), "code": "GROUP-ONLINE", "node": "n2", "steps": {name: [2.0, 1.0]}}
        for at, name in ((50, "earlier"), (105, "zpool data"))
    ]
    assert with_steps(move, foreign).phases[0].steps == (("zpool data", 101.0, 102.0),)
    assert with_steps(move, foreign[:1]) == move


def test_merged_log_is_truncated_where_one_nodes_entries_would_be_missing():
    answers = {
        host: {"ok": True, "clock": 0.0, "at": 0.0, "entries": [{"time": one} for one in times]}
        for host, times in (("busy", "567"), ("quiet", "18"))
    }
    told = journal_entries.merge_node_replies(answers, 10, 3)
    assert [one["time"] for one in told["entries"]] == list("5678") and told["truncated"]


def test_merged_log_has_a_nodes_own_entry_instead_of_its_copy_among_the_final_log_lines():
    copy = {"time": "2026-01-05T12:00:19.586Z", "code": "GROUP-BACK", "text": "group db is back", "host": "n1"}
    own = {**copy, "fields": {"away_s": 1.2}}
    reply = {"ok": True, "clock": 1_800_000_000.0, "at": 0.0}
    answers = [("n1", {**reply, "entries": [own]}), ("n2", {**reply, "entries": [copy]})]
    for ordered in (answers, answers[::-1]):
        assert journal_entries.merge_node_replies(dict(ordered), 10, 10)["entries"] == [own]
        journals = [answer["entries"] for _, answer in ordered]
        assert journal_entries.merge_journals(journals) == [own]
        assert journal_entries.EntryFilter().last_merged(journals, 10) == [own]


def test_log_continues_after_the_clocks_are_set_back(tmp_path, sundog, monkeypatch):
    async def scene(cluster):
        await wait_until_settled(cluster)
        one, two, _ = cluster.machines
        await two.ask(op="note", text="before")
        monkeypatch.setattr(fetch_journal_entries, "POLL_S", 0.02)
        followed = fetch_journal_entries.read_cluster_journal(
            Session(one.control), 1, True, journal_entries.EntryFilter(codes=("NOTE",))
        )
        before = await asyncio.to_thread(next, followed)
        for machine in cluster.machines:
            machine.clock.step(-3 * 3600)
        for machine in (two, one):
            await machine.ask(op="note", text=f"after, on {machine.name}")
            entry = await asyncio.to_thread(next, followed)
            assert entry["text"].endswith(f"after, on {machine.name}") and entry["time"] < before["time"]
        assert "after, on n1" in (await sundog(one, "log", "--code", "NOTE", "-n", "1"))[1]
        for words in ((), ("--local",)):
            assert "after, on n2" in (await sundog(two, "log", "--since", before["time"], *words))[1]

    run_on_three_nodes(tmp_path, scene)


def test_the_leaders_refusals_reach_every_node_with_a_code(tmp_path):
    async def scene(cluster):
        await wait_until_settled(cluster)
        follower = next(one for one in cluster.machines if one.name != one.run.node.leader)

        async def refusal(**words):
            answer = await follower.ask(op="request", request="move", **words)
            return answer["code"], answer["fields"]

        assert await refusal(group="wbe") == ("unknown-group", {"group": "wbe"})
        assert await refusal(group="web", node="n9") == ("cannot-place", {"group": "web", "node": "n9"})

    run_on_three_nodes(tmp_path, scene)
