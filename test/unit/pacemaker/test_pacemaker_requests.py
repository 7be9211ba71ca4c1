"""Requests change the CIB through Pacemaker's real commands, and are refused if the scheduler would not follow."""

import pytest

from sundog.control.client import Refused
from sundog.control.operation_table import OPERATIONS, REQUIRED
from sundog.control.rights import CONSOLE_USER
from sundog.pacemaker import changes, offers
from sundog.procedures.group_outcome import GroupGoal, find_outcome
from unit.pacemaker.offline_cluster import FENCE, WEB, dummy, group, location, running_agent

pytestmark = pytest.mark.full

QUORUMTOOL = """Votequorum information
----------------------
Expected votes:   2
Highest expected: 2
Total votes:      2
Quorum:           {}
Flags:            Quorate

Membership information
----------------------
    Nodeid      Votes Name
         1          1 n1 (local)
         2          1 n2
"""


def refusal(send, *arguments, **fields):
    with pytest.raises(Refused) as refused:
        send(*arguments, **fields)
    return refused.value.code


def web(agent):
    return agent.status()["groups"]["web"]


@pytest.mark.parametrize("node", ["-n2", ""])
def test_a_move_leaves_no_constraint_and_keeps_the_bans_of_others(start, node):
    ban = '<rsc_location id="cli-ban-web-on-n3" rsc="web" node="n3" role="Started" score="-INFINITY"/>'
    cluster, agent = start(WEB, ban + location("web", "n1", 50), nodes=("n1", "-n2", "n3"))
    agent.request("move", node=node)
    assert web(agent)["owner"] == "n1" and "cli-prefer-web" in cluster.constraints()
    cluster.settle()
    agent.until(lambda: cluster.constraints() == ["cli-ban-web-on-n3", "web-n1"])
    cluster.settle()
    assert web(agent)["owner"] == "-n2"


def test_the_constraint_stays_if_the_group_would_return_without_it(start):
    cluster, agent = start(WEB, location("web", "n1", 50), stickiness=0)
    agent.request("move", node="n2")
    cluster.settle()
    agent.until(lambda: "PCMK-PINNED" in agent.codes())
    assert "cli-prefer-web" in cluster.constraints() and "cli-prefer-web" in web(agent)["why"]


def test_a_failed_move_is_reported_and_its_constraint_is_removed_by_the_next_agent(start):
    cluster, agent = start()
    goal = GroupGoal("move", "web", "n2", web(agent))
    agent.request("move", node="n2")
    agent.stop()
    cluster.settle("--node-down=n2")
    with running_agent(cluster) as later:
        later.until(lambda: "PCMK-REFUSED" in later.codes())
        assert cluster.constraints() == [] and find_outcome(goal, web(later)).ok is False


@pytest.mark.parametrize(
    "constraints",
    [
        location("app", "n2", "-INFINITY"),
        location("db", "n2", "-INFINITY") + '<rsc_colocation id="with" rsc="web" with-rsc="db" score="INFINITY"/>',
    ],
    ids=["ban", "colocation"],
)
def test_a_request_that_the_scheduler_would_not_follow_changes_nothing(start, constraints):
    _, agent = start(WEB + dummy("db"), constraints + location("web", "n1", 50))
    assert refusal(agent.request, "move", node="n2") == "cannot-place"
    assert refusal(agent.request, "move") == "cannot-place"
    assert refusal(agent.ask, "maintain", request="suspend", node="n1") == "cannot-place"
    assert refusal(agent.request, "move", node="--force") == "unknown-node"
    assert refusal(agent.request, "offline", "--all") == refusal(agent.request, "offline", "app") == "unknown-group"
    assert "PCMK-COMMAND" not in agent.codes()


@pytest.mark.parametrize("is_cloned", [False, True])
def test_stop_and_start_override_the_target_roles_of_members(start, is_cloned):
    name = "Web.v2_" + "x" * 40
    members = dummy("data", target_role="Started"), dummy("app", target_role="Stopped")
    cluster, agent = start(
        f'<clone id="{name}">{group("inner", *members)}</clone>' if is_cloned else group(name, *members)
    )
    goal = GroupGoal("online", name, "", agent.status()["groups"][name])
    assert agent.problems() == [("group-unhealthy", name)] and find_outcome(goal, goal.before) is None
    agent.request("offline", name)
    cluster.settle()
    assert agent.status()["groups"][name]["resources"] == {"data": "disabled", "app": "disabled"}
    agent.request("online", name, "" if is_cloned else "n2")
    cluster.settle()
    now = agent.status()["groups"][name]
    assert find_outcome(goal, now).ok and "n2" in now.get("active_on", [now["owner"]])


def test_a_command_that_fails_or_has_no_effect_is_no_success(start, monkeypatch):
    monkeypatch.setattr(changes, "CONFIRM_S", 0.0)
    cluster, agent = start()
    cluster.settle("--op-inject=app_monitor_10000@n1=7")
    # Without a controller, crm_resource --cleanup changes nothing.
    cluster.edits["crm_resource"] = lambda result: result._replace(rc=0)
    assert refusal(agent.request, "clear") == "not-confirmed"
    cluster.edits["crm_resource"] = lambda result: result._replace(rc=1, err="Permission denied")
    assert refusal(agent.request, "offline") == "failed"
    assert agent.codes().count("PCMK-REFUSED") == 2


@pytest.mark.parametrize("scope", [{}, {"group": "web"}], ids=["cluster", "group"])
def test_suspend_and_resume(start, scope):
    cluster, agent = start(group("web", dummy("data"), dummy("app", maintenance="false")))
    agent.ask("maintain", request="suspend", reason="patch", by="ann", for_s=3600, **scope)
    (entry,) = agent.status()["maintenance"]
    assert (entry["reason"], entry["by"], entry["until"] - entry["since"]) == ("patch", "ann", 3600)
    assert 'managed="true"' not in cluster.call("crm_mon", "--output-as=xml").partition("<resource ")[2]
    assert refusal(agent.request, "move") == refusal(agent.request, "offline") == "in-maintenance"
    agent.ask("maintain", request="resume", **scope)
    assert agent.problems() == []


def test_expiry_ends_only_the_agents_maintenance_and_resume_ends_all(start):
    cluster, agent = start(group("web", dummy("data"), dummy("app", is_managed="false")))
    assert [one["reason"] for one in agent.status()["maintenance"]] == ["is-managed=false"]
    agent.ask("maintain", request="suspend", group="web", reason="patch", for_s=1)
    agent.until(lambda: [one["reason"] for one in agent.status()["maintenance"]] == ["is-managed=false"])
    agent.ask("maintain", request="resume", group="web")
    cluster.settle()
    assert agent.problems() == [] and "PCMK-EXPIRED" in agent.codes()


def test_a_drain_and_the_advice_on_switching_off(start):
    cluster, agent = start(WEB + FENCE, location("fence", "n2", "-INFINITY") + location("web", "n1", 50))

    def hazards(quorum):
        cluster.edits["corosync-quorumtool"] = lambda result: result._replace(out=QUORUMTOOL.format(quorum))
        agent.status()
        return [one["code"] for one in agent.ask("drain-status", node="n1")["hazards"]]

    assert hazards(1) == ["not-drained", "groups-left"]
    agent.ask("maintain", request="suspend", node="n1", reason="patch")
    assert refusal(agent.ask, "maintain", request="suspend", node="n2") == "cannot-place"
    cluster.settle()
    assert (hazards(1), hazards(2), hazards("none")) == ([], ["vote-needed"], ["vote-needed"])
    assert refusal(agent.request, "move", node="n1") == "cannot-place"
    cluster.call("crm_attribute", "--node=n1", "--name=maintenance", "--update=true")
    agent.ask("maintain", request="resume", node="n1")
    assert agent.problems() == []


def test_every_operation_is_offered_or_refused_with_the_reason_in_the_status(start):
    _, agent = start()
    unsupported = agent.status()["unsupported"]
    examples = {"text": "x", "number": 1, "real": 1, "flag": True, "list": ["x"]}
    requests = {
        name: {
            "op": name,
            **{
                key: field.allowed[0] if field.allowed else examples[field.kind]
                for key, field in operation.words.items()
                if field.default is REQUIRED
            },
        }
        for name, operation in OPERATIONS.items()
        if name not in offers.OFFERED
    }
    requests["request:restart"] = {"op": "request", "request": "restart", "group": "web"}
    requests["maintain:fail_over"] = {"op": "maintain", "request": "suspend", "fail_over": True}
    for key, request in requests.items():
        with pytest.raises(Refused) as refused:
            agent.control.ask(**request)
        assert refused.value.code == "unsupported"
        assert key not in unsupported or unsupported[key]["reason"] == refused.value.what
    assert {"apply", "timeline", "request:restart", "maintain:fail_over"} <= unsupported.keys()


def test_rights_follow_the_constraints_and_requests_are_audited(start):
    _, agent = start(WEB + dummy("db"), '<rsc_order id="order" first="db" then="app"/>')

    def person(right="", *groups):
        return {"as_user": CONSOLE_USER, "as_person": "ann", "person_right": right, "person_groups": list(groups)}

    assert refusal(agent.request, "offline", **person("read")) == "denied"
    assert refusal(agent.request, "offline", "db", **person("", "db")) == "denied"  # web would stop too
    assert list(agent.control.ask(op="status", **person("", "db"))["status"]["groups"]) == ["db"]
    agent.ask("maintain", request="suspend", group="web", by="root")
    assert refusal(agent.ask, "maintain", request="resume", group="web", **person("", "web")) == "denied"
    agent.ask("maintain", request="resume", group="web")
    agent.request("offline", **person("", "web"))
    asked = agent.ask("journal", codes="ASKED")["entries"]
    assert asked[-1]["text"] == "sso:ann asks: offline web" and agent.codes().count("DENIED") == 3


def test_the_constraints_that_other_tools_leave_are_named(start):
    cluster, agent = start(WEB, location("web", "n1", 50))

    def leave(resource, *options):
        cluster.call("crm_resource", f"--resource={resource}", *options)
        cluster.settle()
        return web(agent)["why"]

    def explain_refusal(node):
        with pytest.raises(Refused) as refused:
            agent.request("move", node=node)
        return str(refused.value)

    assert leave("web", "--move") == "constraint cli-ban-web-on-n1 bans it from n1"
    assert agent.problems() == [("no-standby", "web")]
    assert "crm_resource --clear --resource web" in explain_refusal("n1")
    assert leave("web", "--clear") == "" and agent.problems() == []
    assert leave("app", "--move", "--node=n1", "--lifetime=PT1H").startswith(
        "constraint cli-prefer-app prefers n1 until 2"
    )
    assert "crm_resource --clear --resource app" in explain_refusal("n2")


def test_a_move_does_not_stop_a_group_that_cannot_follow(start):
    together = '<rsc_colocation id="with" rsc="report" with-rsc="web" score="INFINITY"/>'
    _, agent = start(WEB + dummy("report", critical="false"), together + location("report", "n2", "-INFINITY"))
    assert refusal(agent.request, "move", node="n2") == "cannot-place"
    agent.request("offline", "report")
    agent.request("move", node="n2")
