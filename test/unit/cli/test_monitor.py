"""`sundog monitor`: the check results of monitors, and running one check on demand."""

import json
from pathlib import Path
from unittest.mock import Mock

import pytest

from sundog.cli.main import run
from sundog.config.load import validate
from sundog.resource import parameters
from sundog.support.host.prerequisites import check_resources_and_monitors
from sundog.terminal import formatting
from unit.fake_servers import fake_server, http_response, sends_http_response
from unit.two_nodes import TWO

TEXT = (
    TWO
    + """groups:
  web:
    nodes: [n1, n2]
    resources: {db: {type: exec, start: /opt/db}}
    monitors: {shop-page: {type: http, url: "http://127.0.0.1:%d/"}}
"""
)


def sundog(capsys: pytest.CaptureFixture[str], *args: str) -> tuple[int, str, str]:
    code = run([*args])
    said = capsys.readouterr()
    return code, said.out, said.err


def test_monitor_test_fails_if_clients_cannot_work(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "new.yaml"
    command = 'command, run: "/bin/echo SUNDOG_UNAVAILABLE: no licence"'
    file.write_text(TEXT.replace('http, url: "http://127.0.0.1:%d/"', command))
    code, out, _ = sundog(capsys, "monitor", "test", "shop-page", "--file", str(file))
    assert code == 1 and "good, but clients cannot work" in out


def test_monitor_is_tested_from_an_unapplied_file(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "new.yaml"
    with fake_server(sends_http_response(http_response(b""))) as port:
        file.write_text(TEXT % port)
        code, out, _ = sundog(capsys, "monitor", "test", "shop-page", "--file", str(file))
        assert code == 0 and out.startswith("web.shop-page: good after ") and out.endswith(" s: status 200 OK\n")
    code, out, _ = sundog(capsys, "monitor", "test", "web.shop-page", "--file", str(file), "--json")
    told = json.loads(out)
    assert (code, told["ok"], told["state"]) == (1, False, "bad") and "nothing is listening" in told["said"]
    code, _, err = sundog(capsys, "monitor", "test", "shop-pgae", "--file", str(file))
    assert code == 2 and "did you mean 'shop-page'" in err


def test_status_shows_a_failed_monitor_beside_the_resources() -> None:
    group = {
        "state": "online",
        "resources": {"db": "online"},
        "monitors": {"page": {"state": "bad", "said": "status 503"}, "mail": {"state": "good", "said": ""}},
    }
    assert formatting.summarise_resources(group) == "1/1 (monitor page failed: status 503)"


def test_host_check_reports_a_missing_monitor_password() -> None:
    login = '/", user: shop, password_file: /no/such/file}}'
    reading = validate((TEXT % 80).replace('/"}}', login), name="c.yaml", types=parameters(), fetch=lambda name: "")
    assert reading.cluster is not None, reading.problems
    said = check_resources_and_monitors(reading.cluster, "n1")
    assert [text[:46] for text in said if "monitor" in text] == ["monitor shop-page: password file /no/such/file"]


@pytest.mark.parametrize("here", ["n1", "n2"])
def test_failed_check_on_a_standby_names_the_groups_owner(
    here: str, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    status = {"node": here, "groups": {"web": {"state": "online", "owner": "n2"}}}
    monkeypatch.setattr("sundog.cli.parts.command_context.Session.control", Mock(status=lambda: status))
    monkeypatch.setattr("sundog.cli.monitor.ACTIVE_CONFIG", str(tmp_path / "cluster.yaml"))
    with fake_server(sends_http_response(http_response(b"", "503 Service Unavailable"))) as port:
        (tmp_path / "cluster.yaml").write_text(TEXT % port)
        code, out, _ = sundog(capsys, "monitor", "test", "shop-page")
    assert code == 1 and ("add --node n2" in out) == (here == "n1")
