"""alertd sends each problem of a Pacemaker cluster once, and pacemaker.yaml is validated."""

import pytest

from sundog import alert
from sundog.alertd.dispatcher import AlertDispatcher
from sundog.config.validation_errors import ConfigError
from sundog.pacemaker.settings import load_settings
from unit.pacemaker.offline_cluster import dummy, group

SETTINGS = "cluster: legacy\nalerts:\n  ops: {type: command, run: /bin/true}\n"


class AgedClient:
    """A client of the agent for which every problem is an hour old."""

    def __init__(self, control):
        self.control = control

    def ask(self, **request):
        reply = self.control.ask(**request)
        for problem in reply.get("status", {}).get("problems", ()):
            problem["since_s"] += 3600
        return reply


def start_alertd(cluster, agent, monkeypatch, describe):
    """Return a function that runs a new alertd for 100 s of its clock, and describes the messages that it sends."""
    sent = []
    clock = [0.0]
    monkeypatch.setattr(alert, "send", lambda kind, params, one: sent.append(describe(one)))
    settings = load_settings(str(agent.settings))

    def collect():
        dispatcher = AlertDispatcher(
            str(cluster.directory), lambda: settings, AgedClient(agent.control), monotonic=lambda: clock[0]
        )
        agent.status()
        for _ in range(5):
            clock[0] += 20
            dispatcher.run_once()
            dispatcher.finish(60)
        found = sent.copy()
        sent.clear()
        return found

    return collect


def fail_app(cluster, count):
    """Fail the monitor on n1, with this fail count."""
    cluster.inject("--op-inject=app_monitor_10000@n1=7")
    with cluster.editing() as cib:
        cib.set("crm_feature_set", "3.16.1")  # Without it, Pacemaker ignores fail counts of single operations.
        cib.find(".//nvpair[@name='fail-count-app#monitor_10000']").set("value", str(count))
    cluster.settle()


@pytest.mark.full
def test_each_further_failure_is_a_follow_up_in_the_same_thread(start, monkeypatch):
    cluster, agent = start(settings=SETTINGS)
    collect = start_alertd(cluster, agent, monkeypatch, lambda one: one)
    fail_app(cluster, 1)
    (first,) = collect()
    fail_app(cluster, 2)
    (second,) = collect()
    assert (second.incident, second.key, second.number, second.resolved) == (first.incident, first.key, 1, False)
    assert "fail count 2" in second.headline
    assert collect() == []


@pytest.mark.full
def test_a_failover_is_sent_once_and_planned_moves_are_not(start, monkeypatch):
    resources = group("web", dummy("app"), migration_threshold=1)
    settings = SETTINGS.replace("}", ", when: [moved], groups: [web]}")
    cluster, agent = start(resources, nodes=("n1", "n2", "n3"), settings=settings)
    collect = start_alertd(cluster, agent, monkeypatch, lambda one: (one.subject, one.facts["cause"]))
    fail_app(cluster, 1)
    ((subject, cause),) = collect()
    assert subject == "WARNING: [legacy] web failed over from n1 to n2" and "monitor action of app failed" in cause
    agent.request("move", node="n3")
    cluster.settle()
    assert collect() == [] and agent.status()["groups"]["web"]["owner"] == "n3"
    agent.until(lambda: not cluster.constraints())
    cluster.call("crm_attribute", "--node=n3", "--name=standby", "--update=on")
    cluster.settle()
    assert collect() == [] and agent.status()["groups"]["web"]["owner"] == "n2"
    cluster.call("crm_attribute", "--node=n3", "--name=standby", "--delete")
    cluster.settle("--node-down=n2")
    assert collect() == [("WARNING: [legacy] web failed over from n2 to n3", "n2 has left the cluster")]


@pytest.mark.full
def test_each_problem_is_sent_once_also_while_pacemaker_is_down(start, monkeypatch):
    cluster, agent = start(settings=SETTINGS)
    collect = start_alertd(cluster, agent, monkeypatch, lambda one: (one.problem["code"], one.resolved))
    assert collect() == []
    cluster.settle("--op-inject=app_monitor_10000@n1=7")
    assert collect() == [("action-failed", False)]
    cluster.edits["cibadmin"] = lambda result: result._replace(rc=102)
    assert collect() == [("manager-down", False)]
    cluster.edits = {}
    assert collect() == [("manager-down", True)]
    assert agent.ask("alerts")["senders"] == {"n1": "ok"}


@pytest.mark.full
def test_invalid_settings_are_a_problem_and_the_earlier_ones_stay(start):
    _, agent = start()
    agent.settings.write_text("cluster: other\nalert: {}\n")
    assert agent.problems() == [("config-not-in-force", "n1")] and agent.status()["cluster"] == "legacy"
    agent.settings.write_text("cluster: other\n")
    assert agent.problems() == [] and agent.status()["cluster"] == "other"


@pytest.mark.parametrize(
    "text, line",
    [("", 1), ("cluster: [", 1), ("alerts: {}", 1), (SETTINGS.replace("}", ", when: [no-host]}"), 3), (None, 1)],
)
def test_an_error_in_the_settings_names_its_line(tmp_path, text, line):
    if text is not None:
        (tmp_path / "pacemaker.yaml").write_text(text)
    with pytest.raises(ConfigError) as error:
        load_settings(str(tmp_path / "pacemaker.yaml"))
    assert error.value.problems[0].mark.line == line


def test_an_alert_may_name_any_pacemaker_id(tmp_path):
    (tmp_path / "pacemaker.yaml").write_text(SETTINGS.replace("}", ", groups: [_web.v2]}"))
    assert load_settings(str(tmp_path / "pacemaker.yaml")).alerts["ops"].groups == ("_web.v2",)
