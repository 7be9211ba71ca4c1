"""What a drill does and reports when it has to leave resources out."""

import json
from types import SimpleNamespace

import pytest

from sundog.drill import clones
from sundog.drill.events import DrillReporter
from sundog.drill.steps import DrillSteps
from sundog.errors import SundogError
from sundog.kinds import Condition, State
from sundog.replication.drill_site import DrillSite


def make_resource(name, type_name, *needs, **params):
    return SimpleNamespace(name=name, type=type_name, needs=needs, params=SimpleNamespace(**params))


@pytest.fixture
def run_drill(tmp_path, monkeypatch):
    """Return the outcomes by resource, and that of the whole drill under "end"."""
    monkeypatch.setattr(clones, "clone_last_round", lambda *_: ["/shop"])
    monkeypatch.setattr(DrillSteps, "_run_command", lambda *_: "")

    def run(*resources, **options):
        group = SimpleNamespace(name="shop", resources=resources, monitors=())
        with open(tmp_path / "events", "w") as file:
            reporter = DrillReporter(file.fileno())
            DrillSteps(reporter, group, SimpleNamespace(resource="data"), DrillSite("tank/shop"), 1, **options).run()
        events = map(json.loads, (tmp_path / "events").read_text().splitlines())
        return {event.get("resource", "end"): event.get("outcome") for event in events}

    return run


def test_drill_that_could_try_nothing_fails(run_drill):
    assert run_drill(make_resource("ip", "floating-ip")) == {"data": "passed", "ip": "skipped", "end": "failed"}


def test_command_runs_without_its_address(run_drill):
    outcomes = run_drill(make_resource("ip", "floating-ip"), make_resource("app", "exec", "ip"))
    assert outcomes["app"] == outcomes["end"] == "passed"


@pytest.mark.parametrize("type_name", ["mysql", "postgresql"])
def test_command_does_not_run_without_its_database(run_drill, tmp_path, type_name):
    outcomes = run_drill(make_resource("db", type_name, data=str(tmp_path)), make_resource("app", "exec", "db"))
    assert outcomes["db"] == outcomes["app"] == "skipped"


def test_drill_that_leaves_a_database_out_does_not_pass(run_drill):
    outcomes = run_drill(make_resource("db", "oracle"), make_resource("app", "exec"))
    assert (outcomes["db"], outcomes["app"], outcomes["end"]) == ("skipped", "passed", "failed")


def test_resource_that_is_off_on_request_is_left_out_and_fails_no_drill(run_drill):
    resources = make_resource("db", "oracle"), make_resource("job", "exec"), make_resource("app", "exec")
    outcomes = run_drill(*resources, stopped=["db", "job"])
    assert outcomes == {"data": "passed", "db": "skipped", "job": "skipped", "app": "passed", "end": "passed"}
    assert run_drill(*resources, stopped=["db", "job", "app"])["end"] == "aborted"


def test_server_whose_clients_cannot_work_fails_the_drill(monkeypatch):
    blocked = State(Condition.ONLINE, "open").as_unavailable("no-commit", "its archiver is stuck")
    monkeypatch.setattr(DrillSteps, "_probe", lambda *_: blocked)
    monkeypatch.setattr("sundog.drill.steps.CHECK_PAUSE_S", 0)
    with pytest.raises(SundogError, match="archiver"):
        DrillSteps(None, None, None, DrillSite("tank/shop"), 1)._check(SimpleNamespace(type="service"))
