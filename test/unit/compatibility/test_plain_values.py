"""Programs dump, pickle and copy what the library returns, as they could before a text carried its message ID."""

import ast
import asyncio
import copy
import json
import marshal
import pickle
import subprocess
import sys
import xmlrpc.client
from pathlib import Path

import pytest
import yaml

from sundog.config.load import load, validate_file
from sundog.config.model import Cluster
from sundog.control.client import Control, NoDaemon, Refused
from sundog.incident.entry_messages import encode_entry, unpack_entry
from sundog.message_codec import describe, find_messages
from sundog.messages import msg
from sundog.peer_requests import PeerClient, Unreachable
from sundog.resource import parameters
from virtual.three_nodes import run_on_three_nodes, wait_until_online

TOP = Path(__file__).parents[3]
PROTOCOLS = range(pickle.HIGHEST_PROTOCOL + 1)


def assert_plain(value):
    assert marshal.loads(marshal.dumps(value)) == value  # marshal refuses every subclass
    assert yaml.safe_load(yaml.safe_dump(value)) == value


def ask_everything(control):
    with pytest.raises(Refused) as refused:
        control.explain("unknown")
    source = control.ask(op="export")["source"]
    return [
        control.status(),
        next(control.changes()),
        control.explain("web"),
        list(control.log(20, False)),
        list(control.apply(source, {})),
        [str(refused.value), refused.value.answer()],
    ]


@pytest.mark.slow
def test_replies_have_plain_strings_unless_the_caller_asks_for_ids(tmp_path):
    async def scene(cluster):
        node = await wait_until_online(cluster, "n1")
        assert_plain(await asyncio.to_thread(ask_everything, Control(node.control)))
        replies = await asyncio.to_thread(ask_everything, Control(node.control, message_ids=True))
        assert all(map(find_messages, replies))
        assert find_messages(await asyncio.to_thread(Control(node.control).ask, op="status", message_ids=[]))
        peers = node.run.daemon.peers
        assert find_messages(await peers.ask("n2", {"op": "status"}))
        assert_plain(
            await PeerClient.without_heartbeats(peers.cluster, "n1", peers._key, message_ids=False).ask_all(
                {"op": "status"}, ["n2", "unknown"]
            )
        )

    run_on_three_nodes(tmp_path, scene)


@pytest.mark.parametrize("message_ids", [False, True])
def test_the_clients_own_errors_have_ids_only_on_request(tmp_path, message_ids):
    with pytest.raises(NoDaemon) as raised:
        Control(str(tmp_path / "control"), message_ids=message_ids).status()
    texts = [str(raised.value), raised.value.answer(), *raised.value.args]
    assert raised.value.absent and bool(find_messages(texts)) == message_ids
    if not message_ids:
        assert xmlrpc.client.loads(xmlrpc.client.dumps((texts,)))[0] == (texts,)


@pytest.mark.parametrize("message_ids", [False, True])
def test_the_error_that_no_peer_replied_has_ids_only_on_request(message_ids):
    peers = PeerClient.without_heartbeats(
        lambda: Cluster("shop", "", {}, {}, {}), "n1", b"key", message_ids=message_ids
    )
    with pytest.raises(Unreachable) as raised:
        asyncio.run(peers.ask_any({"op": "status"}))
    assert bool(find_messages(raised.value.answer())) == message_ids


def test_sundogs_own_clients_decide_whether_they_need_ids():
    """A command that forgot them would show English in every language."""
    undecided = []
    for path in (TOP / "lib/sundog").rglob("*.py"):
        text = path.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(text)) if "Control(" in text else ():
            is_client = isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Control"
            if is_client and "message_ids" not in [keyword.arg for keyword in node.keywords]:
                undecided.append(f"{path}:{node.lineno}")
    assert undecided == [], "add message_ids=True"


@pytest.mark.parametrize("dump", [yaml.safe_dump, yaml.dump])
def test_yaml_writes_a_message_as_its_english(tmp_path, dump):
    (problem,) = validate_file(str(tmp_path / "missing.yaml"), {}).problems
    texts = [problem.text, problem.text, {problem.remedy: msg("off")}]
    assert dump(texts) == dump(json.loads(json.dumps(texts)))


@pytest.mark.parametrize("dump", [yaml.safe_dump, yaml.dump])
def test_yaml_writes_an_entry_that_was_read_from_a_file(dump):
    entry = unpack_entry(json.loads(encode_entry({"text": msg("there is no node {node}", node="n9")})))
    assert dump(entry) == "text: there is no node n9\n"


IMPORT_ORDERS = {
    "yaml first": "import yaml; {sundog}",
    "yaml last": "{sundog}; import yaml",
    "without libyaml": "import sys; sys.modules['yaml._yaml'] = None; {sundog}; import yaml",
    "own representer": "import yaml; yaml.SafeDumper.add_representer(range, None); {sundog}",
    "own multi-representer": "import yaml; yaml.SafeDumper.add_multi_representer(range, None); {sundog}",
}


@pytest.mark.parametrize("order", IMPORT_ORDERS)
def test_yaml_writes_a_message_whatever_the_order_of_imports(order):
    imports = IMPORT_ORDERS[order].format(sundog="from sundog.kinds import Condition, State")
    program = f"{imports}; print(yaml.safe_dump([str(State(Condition.ONLINE))]))"
    assert subprocess.check_output([sys.executable, "-c", program], cwd=TOP / "lib", text=True) == "- online\n\n"


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_message_keeps_its_id_in_a_pickle_and_a_copy(protocol):
    message = msg("there is no node {node}", node="n9") + "; " + msg("upgrade it")
    for result in (pickle.loads(pickle.dumps(message, protocol)), copy.copy(message), copy.deepcopy(message)):
        assert (result, describe(result)) == (message, describe(message))


@pytest.mark.parametrize("example", ["two-sites", "file-server"])
def test_a_configuration_can_be_pickled_and_copied(example):
    cluster = load(str(TOP / "examples" / example / "cluster.yaml"), parameters())
    assert copy.deepcopy(cluster) == cluster
    assert all(pickle.loads(pickle.dumps(cluster, protocol)) == cluster for protocol in PROTOCOLS)
