"""The progress line, and the message when an operator interrupts a wait."""

import io
import sys
import time

import pytest

from sundog.cli.parts._group_requests import submit_all
from sundog.cli.parts.command_context import Failed, Session
from sundog.cli.parts.config_change import submit_change
from sundog.cli.parts.progress import CLEAR, Progress
from sundog.control.client import Control
from sundog.core.ledger import formats
from sundog.procedures.group_outcome import GroupGoal
from sundog.procedures.session import continues_after_interrupt
from unit.cli.test_commands import coordinator, group, sundog  # noqa: F401 (fixtures)


class Terminal(io.StringIO):
    def isatty(self):
        return True


def test_step_is_shown_after_a_second_and_then_erased(monkeypatch):
    said = Terminal()
    monkeypatch.setattr(sys, "stderr", said)
    with Progress() as progress:
        progress.step("quick")
        assert said.getvalue() == ""
    with Progress(0) as progress:
        progress.step("web is stopping on n1: \x1b[2J zone web1 shuts down " + "x" * 200)
    text = said.getvalue()
    assert text.startswith(f"{CLEAR}web is stopping on n1:  zone") and text.endswith(f"… (0 s){CLEAR}")
    assert len(text) < 80 + 2 * len(CLEAR)
    monkeypatch.setattr(sys, "stderr", io.StringIO())
    with Progress(0) as progress:
        progress.step("x")
    assert sys.stderr.getvalue() == ""


def test_waiting_for_a_group_shows_its_current_step(coordinator, sundog, monkeypatch):  # noqa: F811
    said = Terminal()
    monkeypatch.setattr(sys, "stderr", said)
    monkeypatch.setattr("sundog.cli.parts.progress.SHOW_AFTER_S", 0.0)
    monkeypatch.setattr(Progress.__init__, "__defaults__", (0.0,))

    def moves(request):
        coordinator.becomes(state="stopping", doing="stopping", waits_for="zone web1 shuts down", epoch=5)
        time.sleep(0.1)

    coordinator.on_request = moves
    assert sundog("group", "move", "web", "--timeout", "500ms")[0] == 4
    assert "web is stopping on n1: zone web1 shuts down" in said.getvalue()


def test_an_upgrade_shows_what_it_waits_for(coordinator, sundog, monkeypatch):  # noqa: F811
    node = {"state": "up", "version": "1", "run": "old"}
    shown = []
    coordinator.status.update(nodes={"n2": node}, timeouts={"timeout_s": 0.01})
    coordinator.quorum["format"] = formats.NEWEST

    def step(_, text):
        shown.append(text)
        if "no new coordinator" in text:
            node["run"] = "new"

    monkeypatch.setattr(Progress, "step", step)
    assert sundog("upgrade", "--stretch", "1", "--run", "true", "--timeout", "30s")[0] == 0
    assert "n2: no new coordinator has joined from n2" in shown and "n2: watching its new coordinator" in shown


def test_node_removal_shows_what_the_node_still_holds(monkeypatch):
    answers = [{"version": 5}, {"version": 4, "leaving": {"n3": "n3 votes"}}]
    steps = []
    monkeypatch.setattr(Progress, "step", lambda _, text: steps.append(text))
    monkeypatch.setattr(Session, "ask", lambda *_, **request: answers.pop())
    submit_change(Session(), op="apply")
    assert steps == ["n3 votes"]


def test_ctrl_c_reports_that_the_request_continues():
    with (
        pytest.raises(Failed, match="web: move continues in the background; follow it with 'sundog status --watch'"),
        continues_after_interrupt("web: move"),
    ):
        raise KeyboardInterrupt


def test_ctrl_c_names_the_groups_that_were_not_requested(monkeypatch):
    def request(self, request, name, node):
        if name != "a":
            raise KeyboardInterrupt

    monkeypatch.setattr("sundog.control.client.Control.request", request)
    with pytest.raises(Failed, match="continues for 1 of 3 groups, and was interrupted before b, c"):
        submit_all(Session(), [GroupGoal("offline", name, "", {}) for name in "abc"], False)


def test_progress_is_reported_while_waiting_for_a_reply(tmp_path, monkeypatch):
    import socket

    monkeypatch.setattr("sundog.control.client.PROGRESS_INTERVAL_S", 0.01)
    path = str(tmp_path / "control")
    words = []
    monkeypatch.setattr("sundog.runtime.Runtime.monotonic", lambda _: 0.1 * len(words))
    with socket.socket(socket.AF_UNIX) as silent:
        silent.bind(path)
        silent.listen()
        with pytest.raises(Exception, match=r"did not answer within 0\.5 s"):
            Control(path, 0.5, lambda: words.append(1)).ask(op="status")
    assert len(words) > 3
