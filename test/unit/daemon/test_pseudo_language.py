"""What a coordinator tells another node about failures has no English of Sundog's own in the pseudo-language."""

import re

from sundog.language.translation import translate
from virtual.three_nodes import run_on_three_nodes, wait_until_online

#: Names that the tests supply, and words of the protocol.
NAMES = {"web", "app", "ann", "nothing", "private", "public", "lines", "permit"}
BAD_REQUESTS = (
    {"op": "explain", "group": "nothing"},
    {"op": "journal", "lines": -1},
    {"op": "journal", "lines": "many"},
    {"op": "permit", "group": "web"},
    {"op": "note", "text": " "},
    {"op": "monitor-test", "group": "web", "monitor": "nothing"},
    {"op": "monitor-test", "monitor": "nothing"},
    {"op": "fence-test", "node": "n1"},
    {"op": "stretch", "factor": 0, "for_s": 1},
    {"op": "request", "request": "move", "group": "web", "node": "nothing"},
)


def find_english(texts):
    translations = (translate(text, "qps") for text in texts)
    return [text for text in translations if set(re.findall(r"\b[A-Za-z]{2,}\b", text)) - NAMES]


def test_refusals_are_translated(tmp_path):
    async def scene(cluster):
        peers = (await wait_until_online(cluster, "n3")).run.daemon.peers
        replies = [(await peers.ask_all(request, ["n2"], 30))["n2"] for request in BAD_REQUESTS]
        assert find_english(reply[key] for reply in replies for key in ("error", "remedy")) == []

    run_on_three_nodes(tmp_path, scene)


def test_journal_and_health_are_translated_after_the_loss_of_a_node(tmp_path):
    async def scene(cluster):
        peers = (await wait_until_online(cluster, "n3")).run.daemon.peers
        await peers.ask_all({"op": "fence-test", "node": "n1", "by": "ann"}, ["n2"], 30)
        cluster["n1"].kill()
        await cluster.until(lambda: cluster.owner() == "n2", 60)
        journal = await peers.ask("n2", {"op": "journal", "lines": 200}, 30)
        problems = (await peers.ask("n2", {"op": "status"}, 30))["status"]["problems"]
        assert journal["entries"] and problems
        texts = [entry["text"] for entry in journal["entries"]] + [problem["message"] for problem in problems]
        assert find_english(texts) == []

    run_on_three_nodes(tmp_path, scene)
