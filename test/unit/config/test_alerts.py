"""The section `alerts`, and the commands that show and try what it says."""
import json
from pathlib import Path

import pytest

from sundog.cli import alert
from sundog.cli.main import run
from sundog.config.diff import diff
from sundog.config.load import examine
from sundog.config.sections.alerts import News
from sundog.incident.words import KINDS
from sundog.resource import parameters
from unit.alert.mailserver import MailServer
from unit.talkers import free_port, server
from unit.two_nodes import TWO

GROUP = "groups: {db: {nodes: [n1, n2], resources: {db: {type: exec, start: /opt/db}}}}\n"


def read(alerts: str):
    return examine(TWO + GROUP + alerts, name="c.yaml", types=parameters(), fetch=lambda _: "")


def test_an_alert_says_whom_how_and_of_what() -> None:
    found = read("alerts: {ops: {type: mail, to: [a@example.com], when: [down, well], groups: [db]}}\n").cluster
    one = found.alerts["ops"]
    assert (one.type, one.params.to, one.when, one.groups) == ("mail", ("a@example.com",), ("down", "well"), ("db",))
    assert diff(read("").cluster, found).live == ("alerts",)
    assert News.allowed == KINDS


@pytest.mark.parametrize(("given", "said"), [
    ("{type: mial, to: [a@b.c]}", "did you mean 'mail'"),
    ("{type: mail}", "to"),
    ('{type: mail, to: ["a@b\\nBcc: c@d"]}', "it has a line break"),
    ("{type: mail, to: ['a@b, c@d']}", "it is more than one address"),
    ("{type: mail, to: [a@b], host: mx}", "did you mean 'server'"),
    ("{type: mail, to: [a]}", "it is not NAME@HOST"),
    ('{type: mail, to: ["a@b.c\\r\\nBcc: d@e.f"]}', "it has"),
    ("{type: mail, to: [a@b.c], when: [dwon]}", "write moved or down or well or host-lost or no-host"),
    ("{type: mail, to: [a@b.c], groups: [bd]}", "alert ops is for group 'bd', which there is not; groups are db"),
    ("{type: webhook, url: 'http://u:p@example.com/'}", "it holds a user"),
    ("{type: command, run: page-somebody}", "it does not begin with an absolute path")])
def test_what_is_wrong_with_an_alert_is_named(given: str, said: str) -> None:
    found = read(f"alerts: {{ops: {given}}}\n")
    assert found.cluster is None and said in " ".join(map(str, found.problems))


def test_an_alert_is_tried_before_it_is_applied(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file, mails, port = tmp_path / "new.yaml", MailServer(), free_port()
    file.write_text(TWO + f"alerts: {{ops: {{type: mail, to: [a@example.com], server: 127.0.0.1, port: {port}}}, "
                    "run: {type: command, run: /bin/true}}\n")
    with server(mails, port=port):
        assert run(["alert", "test", "--file", str(file)]) == 0
    assert capsys.readouterr().out == "ops: sent\nrun: sent\n"
    assert mails.mails[0]["Subject"].startswith("[shop] this is a test of alert ops, from ")
    assert run(["alert", "test", "ops", "--file", str(file), "--json"]) == 1
    told = json.loads(capsys.readouterr().out)
    assert not told["ok"] and "no mail server at 127.0.0.1" in told["alerts"][0]["error"]
    assert run(["alert", "test", "osp", "--file", str(file)]) == 2
    assert "did you mean 'ops'" in capsys.readouterr().err


def test_the_list_says_what_waits(tmp_path: Path, monkeypatch: pytest.MonkeyPatch,
                                  capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "cluster.yaml"
    file.write_text(TWO + "alerts: {log: {type: syslog, when: [down]}}\n")
    monkeypatch.setattr(alert, "IN_FORCE", str(file))
    monkeypatch.setattr(alert, "DIRECTORY", str(tmp_path))
    assert run(["alert", "list"]) == 0
    assert capsys.readouterr().out.splitlines()[1].split() == ["log", "syslog", "down", "0", "-"]
