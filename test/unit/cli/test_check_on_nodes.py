"""`sundog check FILE` warns when the nodes could not check the file."""

import json
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from sundog.cli.check import command
from sundog.cli.parts.command_context import Session
from sundog.control.client import NoDaemon, Refused

SOURCE = """
cluster: shop
key_file: /etc/sundog/key
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
"""
CHECKED = {"checked": True, "errors": [], "warnings": []}
SILENT = {"checked": False, "errors": [], "warnings": ["not checked: it does not answer"]}


@pytest.mark.parametrize(
    "answer, said",
    [
        (Refused("there is no leader"), "there is no leader"),
        (NoDaemon("the coordinator did not answer"), "the coordinator did not answer"),
        ({"n1": CHECKED, "n2": SILENT}, "n2: warning: not checked: it does not answer"),
        ({"n1": CHECKED}, ""),
        (NoDaemon("no coordinator runs", absent=True), ""),
    ],
)
def test_check_that_a_node_did_not_make_is_reported(tmp_path, monkeypatch, answer, said):
    def ask(*_, **__):
        if isinstance(answer, Exception):
            raise answer
        return {"diff": {"hosts": answer}}

    monkeypatch.setattr(Session, "control", SimpleNamespace(status=lambda: {"cluster": "shop", "groups": {}}))
    monkeypatch.setattr(Session, "ask", ask)
    file = tmp_path / "cluster.yaml"
    file.write_text(SOURCE)
    plain = json.loads(CliRunner().invoke(command, [str(file), "--json"]).stdout)
    assert plain["ok"] and [said in line for line in plain["unchecked"]] == ([True] if said else [])
    assert said in " ".join(CliRunner().invoke(command, [str(file)]).stdout.split())
