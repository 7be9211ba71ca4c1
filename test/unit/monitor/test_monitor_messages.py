"""The results of monitors are translated completely, except for what a server has sent."""

import pytest

from sundog import monitor
from sundog.kinds import MONITORS
from sundog.method_args import build_params
from sundog.monitor.parts.pool_forecast import DAY_S, describe_day
from unit.fake_servers import fake_server, http_response, sends_http_response, sends_lines
from unit.ports import free_port
from unit.untranslated import untranslated


def check(type_name, **params):
    return monitor.ask(type_name, build_params(MONITORS.module(type_name).Params, params), 60.0).detail


def test_refused_connection():
    assert untranslated(check("tcp", port=str(free_port()))) == ""


def test_reason_phrase_of_a_web_server_is_not_translated():
    with fake_server(sends_http_response(http_response(b"", "500 no response"))) as port:
        assert untranslated(check("http", url=f"http://127.0.0.1:{port}/")) == "no response"


def test_reply_of_a_mail_server_is_not_translated():
    with fake_server(sends_lines(b"554 access denied\r\n")) as port:
        assert untranslated(check("smtp", port=str(port))) == "access denied"


def test_output_of_a_command_is_not_translated():
    assert untranslated(check("command", run="echo /data: write error; exit 1")) == "data write error"


def test_failure_in_the_process_of_a_database_driver_keeps_its_id(tmp_path):
    pytest.importorskip("oracledb")
    password = tmp_path / "password"
    password.touch(0o600)
    password.write_text("secret")
    detail = check("oracle", service="shop", user="monitor", password_file=str(password), port=str(free_port()))
    assert detail.startswith("nothing is listening")
    assert untranslated(detail) == ""


@pytest.mark.parametrize("days", [0, 2, 30])
def test_day_of_a_forecast(days):
    assert untranslated(describe_day(DAY_S, (1 + days) * DAY_S)) == ""
