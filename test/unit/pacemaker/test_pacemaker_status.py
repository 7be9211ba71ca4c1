"""The agent shows what Pacemaker's real commands report, and shows nothing as healthy that it cannot read."""

import pytest

from sundog.control.client import Refused
from sundog.pacemaker import cluster_view, crm_mon, xml_documents
from sundog.system.run import CommandMissing
from unit.pacemaker.offline_cluster import FENCE, WEB, dummy, group, location, meta

pytestmark = pytest.mark.full

CLONE = f'<clone id="pings">{dummy("ping")}</clone>'
PROMOTABLE = f'<clone id="db">{meta("db", promotable="true")}{dummy("pg", "Stateful")}</clone>'
BUNDLE = (
    '<bundle id="box"><podman image="httpd" replicas="2"/><network control-port="3121"/>' + dummy("httpd") + "</bundle>"
)
REMOTE = '<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>'
MONITOR_FAILS = "--op-inject=app_monitor_10000@n1=7"


def assert_unknown(status):
    assert status["leader"] is None and status["health"] != "ok" and status["waits"]
    assert status["groups"]["web"]["serving"] is None
    assert set(status["groups"]["web"]["resources"].values()) == {"unknown"}


def test_a_healthy_cluster(start):
    _, agent = start()
    status = agent.status()
    web = status["groups"]["web"]
    assert (status["health"], status["leader"], status["manager"]["name"]) == ("ok", "n1", "pacemaker")
    assert {name: node["state"] for name, node in status["nodes"].items()} == {"n1": "up", "n2": "up"}
    assert (web["state"], web["owner"], web["serving"]) == ("online", "n1", True)
    assert web["resources"] == {"data": "online", "app": "online"}
    rows = agent.ask("resources")["resources"]
    assert [(row["type"], row["needs"]) for row in rows] == [
        ("ocf:pacemaker:Dummy", []),
        ("ocf:pacemaker:Dummy", ["data"]),
    ]
    verdicts = [one["verdict"] for one in agent.ask("explain", group="web")["explain"]["candidates"]]
    assert verdicts == ["chosen", "fits"]


def test_clones_bundles_and_remote_nodes(start):
    cluster, agent = start(
        CLONE + PROMOTABLE + BUNDLE + REMOTE + FENCE,
        location("box", "far", "-INFINITY"),
        remotes=("far", "box-0", "box-1"),
    )
    cluster.settle()
    assert ("group-unhealthy", "db") in agent.problems()  # no instance is promoted
    cluster.call("crm_attribute", "--node=n2", "--name=master-pg", "--update=10")
    cluster.settle()
    status = agent.status()
    groups = status["groups"]
    assert status["problems"] == [] and list(groups) == ["pings", "db", "box", "far"]
    assert groups["pings"]["active_on"] == {"n1": "started", "n2": "started", "far": "started"}
    assert (groups["db"]["owner"], groups["db"]["active_on"]["n1"]) == ("n2", "unpromoted")
    assert groups["box"]["active_on"].keys() == {"n1", "n2"}
    assert [status["nodes"][name].get("kind") for name in ("n1", "far", "box-0")] == [None, "remote", "guest"]
    for name in ("pings", "db", "box"):
        with pytest.raises(Refused) as refused:
            agent.request("move", name, "n2")
        assert {"code": refused.value.code, "reason": refused.value.what} == groups[name]["unsupported"]["request:move"]
        agent.request("offline", name)
    cluster.settle()
    status = agent.status()
    assert status["problems"] == []
    assert [status["groups"][name]["state"] for name in ("pings", "db", "box")] == ["offline"] * 3


def test_a_failure_stays_visible_after_the_recovery(start):
    cluster, agent = start()
    cluster.inject(MONITOR_FAILS)
    web = agent.status()["groups"]["web"]
    assert (web["serving"], web["resources"]["app"]) == (False, "failed")
    cluster.settle()
    web = agent.status()["groups"]["web"]
    assert web["serving"] and [(one["node"], one["count"]) for one in web["failures"]] == [("n1", 1)]
    assert agent.problems() == [("action-failed", "app")]


def test_a_blocked_resource(start):
    cluster, agent = start(group("web", dummy("data"), dummy("app", on_fail="block")))
    cluster.settle(MONITOR_FAILS)
    assert agent.problems() == [("group-blocked", "web"), ("action-failed", "app")]
    with pytest.raises(Refused) as refused:
        agent.request("offline")
    assert refused.value.code == "wrong-state"


def test_a_failed_stop(start):
    cluster, agent = start()
    cluster.inject("--op-inject=app_stop_0@n1=1")
    assert agent.status()["groups"]["web"]["state"] == "stop-failed"
    assert ("group-stop-failed", "web") in agent.problems()


def test_a_resource_that_is_active_on_two_nodes(start):
    cluster, agent = start()
    cluster.controller_state = "S_TRANSITION_ENGINE"
    cluster.inject("--op-inject=app_start_0@n2=0")
    assert agent.problems() == [("group-in-transition", "web")]
    cluster.controller_state = "S_IDLE"
    assert agent.problems() == [("group-multiple-active", "web")]
    assert agent.status()["groups"]["web"]["active_on"].keys() == {"n1", "n2"}


def test_an_unclean_node(start):
    cluster, agent = start(WEB + FENCE, location("web", "n2", 50), fencing=True)
    cluster.inject("--node-fail=n2")
    status = agent.status()
    assert (status["nodes"]["n2"]["state"], status["nodes"]["n2"]["condition"]) == ("down", "unclean")
    assert status["groups"]["web"]["serving"] is False
    assert agent.problems() == [("group-owner-down", "web"), ("node-unclean", "n2")]


def test_a_pending_node(start):
    cluster, agent = start(WEB + FENCE, fencing=True)
    with cluster.editing() as cib:
        cib.find("status/node_state[@uname='n2']").attrib.update(join="down", expected="down")
    assert agent.status()["nodes"]["n2"]["condition"] == "pending"
    assert ("node-down", "n2") in agent.problems()


def test_an_orphan_and_a_group_that_runs_nowhere(start):
    bans = location("lost", "n1", "-INFINITY") + location("lost", "n2", "-INFINITY")
    cluster, agent = start(dummy("old") + dummy("lost"), bans)
    with cluster.editing() as cib:
        cib.find("configuration/resources").remove(cib.find(".//primitive[@id='old']"))
    assert agent.problems() == [("group-down", "lost"), ("stray-resource", "old")]
    candidates = agent.ask("explain", group="lost")["explain"]["candidates"]
    assert [one["verdict"] for one in candidates] == ["constraint lost-n1 bans it", "constraint lost-n2 bans it"]


def test_a_transition_is_not_taken_for_a_defect(start):
    cluster, agent = start()
    cluster.controller_state = "S_TRANSITION_ENGINE"
    cluster.inject("--op-inject=app_stop_0@n1=0")
    assert agent.problems() == [("group-in-transition", "web")]
    cluster.controller_state = "S_IDLE"
    assert agent.problems() == [("group-unhealthy", "web")]


@pytest.mark.parametrize("attribute, code", [("have-quorum", "no-quorum"), ("dc-uuid", "leader-election")])
def test_without_quorum_or_dc_nothing_is_confirmed_or_changed(start, attribute, code):
    cluster, agent = start()
    with cluster.editing() as cib:
        cib.set(attribute, "0")
    assert_unknown(agent.status())
    assert agent.problems() == [(code, "legacy")]
    with pytest.raises(Refused) as refused:
        agent.request("offline")
    assert refused.value.code == "no-leader" and "PCMK-COMMAND" not in agent.codes()


def test_a_pacemaker_that_cannot_be_read(start, monkeypatch):
    cluster, agent = start()

    def missing(result):
        raise CommandMissing("no such file")

    # crm_mon 2.1.5 prints this, and exits with 0, if it cannot reach the CIB.
    no_cib = (
        '<pacemaker-result api-version="2.25" request="crm_mon --output-as=xml"><status code="0" message="OK"><errors>'
        "<error>Could not connect to the CIB: No such device or address</error></errors></status></pacemaker-result>"
    )
    faults = [
        ("crm_mon", missing, "manager-down"),
        ("cibadmin", lambda result: result._replace(rc=102), "manager-down"),
        ("cibadmin", lambda result: result._replace(rc=-9, timed_out=True), "manager-down"),
        ("crmadmin", lambda result: result._replace(rc=-9, timed_out=True), "manager-down"),
        ("crm_mon", lambda result: result._replace(out=no_cib), "manager-down"),
        ("crm_mon", lambda result: result._replace(out=result.out[:300]), "manager-unreadable"),
        ("crm_mon", lambda result: result._replace(out=""), "manager-unreadable"),
        ("cibadmin", lambda result: result._replace(out=f"<!DOCTYPE cib []>{result.out}"), "manager-unreadable"),
        ("cibadmin", lambda result: result._replace(out="<other/>"), "manager-unreadable"),
    ]
    for command, edit, code in faults:
        cluster.edits = {command: edit}
        status = agent.status()
        assert_unknown(status)
        assert [one["code"] for one in status["problems"]] == [code]
        assert {node["state"] for node in status["nodes"].values()} == {"unknown"}
    cluster.edits = {}
    for module, limit, code in (
        (xml_documents, "MAX_BYTES", "manager-unreadable"),
        (crm_mon, "MAX_GROUPS", "manager-unreadable"),
        (cluster_view, "STALE_S", "manager-down"),
    ):
        with monkeypatch.context() as patch:
            patch.setattr(module, limit, 0)
            assert agent.problems() == [(code, "legacy")]
    assert agent.status()["health"] == "ok"


def test_output_of_a_later_pacemaker(start):
    cluster, agent = start()
    for old, new, code in (
        ('api-version="2.', 'api-version="3.', "manager-unreadable"),
        ('api-version="2.', 'api-version="2.9', "manager-output-unknown"),
        ("<resources>", '<resources><swarm id="new"/>', "manager-output-unknown"),
        ('role="Started"', 'role="Dozing"', "manager-output-unknown"),
        ('unclean="false"', 'unclean="maybe"', "manager-output-unknown"),
    ):
        cluster.replace_in_status(old, new)
        assert (code, "legacy") in agent.problems()
        assert "Dozing" not in new or agent.status()["groups"]["web"]["serving"] is False
    cluster.replace_in_status("<resource ", '<resource colour="blue" ')
    assert agent.problems() == []


def test_the_format_before_pacemaker_2_0_3(start):
    cluster, agent = start()
    formats = []

    def report_old_version(result):
        formats.append(result.argv[1])
        return result._replace(out="Pacemaker 2.0.1\n") if "--version" in result.argv else result

    cluster.edits["crm_mon"] = report_old_version
    assert agent.status()["groups"]["web"]["serving"] and formats[-1] == "--as-xml"


def test_the_journal_has_each_change_once_and_resolves_nothing_while_pacemaker_is_down(start):
    cluster, agent = start()
    cluster.settle(MONITOR_FAILS)
    agent.status()
    cluster.edits["cibadmin"] = lambda result: result._replace(rc=102)
    agent.status()
    agent.status()
    cluster.edits = {}
    agent.status()
    assert agent.codes() == ["PCMK-DC", "PCMK-GROUP", "PCMK-PROBLEM", "PCMK-CRITICAL", "PCMK-RESOLVED"]


def test_a_follower_gets_each_change(start):
    cluster, agent = start()
    changes = agent.control.changes()
    assert next(changes)["nodes"]["n2"]["state"] == "up"
    cluster.settle("--node-down=n2")
    agent.status()
    assert any(status["nodes"]["n2"]["state"] == "down" for status in changes)
    changes.close()


def test_a_group_that_an_operator_moves_is_not_down_between_its_stop_and_its_start(start):
    cluster, agent = start()
    agent.request("move", node="n2")
    cluster.controller_state = "S_TRANSITION_ENGINE"
    cluster.inject("--op-inject=app_stop_0@n1=0", "--op-inject=data_stop_0@n1=0")
    assert agent.problems() == [("group-in-transition", "web")]
    cluster.controller_state = "S_IDLE"
    assert agent.problems() == [("group-down", "web")]
