"""The section `alerts`, and the commands that list and test alerts."""

import json
from pathlib import Path

import pytest

from sundog.alert import DEGRADED, UNKNOWN
from sundog.cli import alert
from sundog.cli.main import run
from sundog.config.diff import diff
from sundog.config.load import validate
from sundog.config.sections.alerts import AlertCondition
from sundog.incident.render import KINDS
from sundog.resource import parameters
from unit.alert.mail_server import MailServer
from unit.fake_servers import fake_server
from unit.ports import free_port
from unit.two_nodes import TWO

GROUP = "groups: {db: {nodes: [n1, n2], resources: {db: {type: exec, start: /opt/db}}}}\n"


def read(alerts: str):
    return validate(TWO + GROUP + alerts, name="c.yaml", types=parameters(), fetch=lambda _: "")


def test_alert_has_recipient_type_and_conditions() -> None:
    found = read("alerts: {ops: {type: mail, to: [a@example.com], when: [down, well], groups: [db]}}\n").cluster
    one = found.alerts["ops"]
    assert (one.type, one.params.to, one.when, one.groups) == ("mail", ("a@example.com",), ("down", "well"), ("db",))
    assert diff(read("").cluster, found).live == ("alerts",)
    assert AlertCondition.allowed == (*KINDS, DEGRADED, UNKNOWN)


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ("{type: mial, to: [a@b.c]}", "did you mean 'mail'"),
        ("{type: mail}", "to"),
        ('{type: mail, to: ["a@b\\nBcc: c@d"]}', "it has a line break"),
        ("{type: mail, to: ['a@b, c@d']}", "it is more than one address"),
        ("{type: mail, to: [a@b], host: mx}", "did you mean 'server'"),
        ("{type: mail, to: [a]}", "it is not NAME@HOST"),
        ('{type: mail, to: ["a@b.c\\r\\nBcc: d@e.f"]}', "it has"),
        ("{type: mail, to: [a@b.c], when: [dwon]}", "write moved or down or well or host-lost or no-host"),
        ("{type: mail, to: [a@b.c], groups: [bd]}", "alert ops is for group 'bd', which does not exist; groups are db"),
        ("{type: webhook, url: 'http://u:p@example.com/'}", "it contains a user name"),
        ("{type: webhook, url: 'http://example.com/', format: slak}", "write slack or teams or google-chat"),
        ("{type: webhook, url: 'http://example.com/', format: pagerduty}", "needs token_file"),
        ("{type: webhook, url: 'http://example.com/', proxy: 'proxy:3128'}", "it is not http://HOST:PORT"),
        ("{type: webhook, url: 'http://example.com/', proxy_user: ann}", "proxy_user needs proxy"),
        ("{type: mail, to: [a@b.c], sendmail: /usr/lib/sendmail, server: mx}", "server is for SMTP"),
        ("{type: mail, to: [a@b.c], helo: 'a b'}", "is not a domain name"),
        ("{type: snmp, server: nms, engine: node}", "engine is for traps of SNMP v3"),
        ("{type: webhook, url: 'http://a/', format: pagerduty, token_file: /a, ping: 1m}", "an alert that never ends"),
        ("{type: syslog, ping: 1s}", "from 5s to 1d"),
        ("{type: syslog, ping: 1m, when: [down]}", "gets only pings, so it cannot have 'when'"),
        ("{type: patlite, server: tower, ping: 1m}", "is a signal light, which cannot be pinged"),
        ("{type: command, run: page-somebody}", "it does not begin with an absolute path"),
    ],
)
def test_invalid_alert_is_reported(given: str, said: str) -> None:
    found = read(f"alerts: {{ops: {given}}}\n")
    assert found.cluster is None and said in " ".join(map(str, found.problems))


@pytest.mark.parametrize(
    "keys",
    [
        "url: 'htps://example.com/hunter2'",
        "url: 'https://example.com/hunter2 x'",
        "url: 'https://ann:hunter2@example.com/'",
        "url: 'https://example.com:hunter2/'",
        "url: 'http://example.com/', proxy: 'http://ann:hunter2@proxy:3128'",
        "url: 'http://example.com/', proxy: 'http://ann:hunter2/x@proxy:3128'",
    ],
)
def test_an_error_in_a_url_does_not_quote_its_secret(keys: str) -> None:
    found = read(f"alerts: {{ops: {{type: webhook, {keys}}}}}\n")
    assert found.problems and "hunter2" not in " ".join(map(str, found.problems))


def test_alert_can_be_tested_before_it_is_applied(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "new.yaml"
    mails = MailServer()
    port = free_port()
    file.write_text(
        TWO + f"alerts: {{ops: {{type: mail, to: [a@example.com], server: 127.0.0.1, port: {port}}}, "
        "run: {type: command, run: /bin/true}}\n"
    )
    with fake_server(mails, port=port):
        assert run(["alert", "test", "--file", str(file)]) == 0
    assert capsys.readouterr().out == "ops: sent\nrun: sent\n"
    assert mails.mails[0]["Subject"].startswith("INFO: [shop] this is a test of alert ops, from ")
    assert run(["alert", "test", "ops", "--file", str(file), "--json"]) == 1
    told = json.loads(capsys.readouterr().out)
    assert not told["ok"] and "no mail server at 127.0.0.1" in told["alerts"][0]["error"]
    assert run(["alert", "test", "osp", "--file", str(file)]) == 2
    assert "did you mean 'ops'" in capsys.readouterr().err


def test_alert_list_shows_pending_alerts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "cluster.yaml"
    file.write_text(TWO + "alerts: {log: {type: syslog, when: [down]}}\n")
    monkeypatch.setattr(alert, "ACTIVE_CONFIG", str(file))
    monkeypatch.setattr(alert, "DIRECTORY", str(tmp_path))
    assert run(["alert", "list"]) == 0
    assert capsys.readouterr().out.splitlines()[1].split() == ["log", "syslog", "down", "0", "-"]
