"""`group list`, `status GROUP`, `resource list` and `resource restart`."""

import json
from types import SimpleNamespace

import pytest

from sundog.control.rights import Denied, Rights, check_permission, filter_reply
from sundog.core.group.readiness import WARNING, Finding
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.operations import resource_list_and_restart
from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)
from unit.coordinator import group, status
from unit.daemon.config_changes.operator import play  # noqa: F401  (fixture)
from unit.daemon.fake_manager import parse_status
from virtual import threads, three_nodes

MORE = """      cache: {{type: task, start: cache, needs: [app]}}
      other: {{type: task, start: other}}
  web2:
"""


@pytest.fixture
def shop(play, monkeypatch):  # noqa: F811
    """Three coordinators. In the group web on n1, cache needs app."""
    monkeypatch.setattr(three_nodes, "SOURCE", three_nodes.SOURCE.replace("  web2:\n", MORE))
    return play


@pytest.mark.parametrize("words", [("group", "list"), ("status",)], ids=" ".join)
def test_only_the_named_groups_are_shown(coordinator, sundog, words):  # noqa: F811
    mail = group(cause={"code": "none"})
    coordinator.status = status(web=group(), web2=group(), mail=mail)
    coordinator.answers["resources"] = {"ok": True, "resources": [], "unreached": {}}
    code, out, _ = sundog(*words, "web*")
    assert code == 0 and "web2" in out
    assert not [line for line in out.splitlines() if line.startswith("mail")]
    answer = json.loads(sundog(*words, "mail", "--json")[1])
    assert answer.get("groups", answer) == {"mail": mail}
    assert "mail" in sundog(*words)[1]
    code, _, err = sundog(*words, "shop")
    assert code == 1 and "there is no group shop" in err


def test_a_node_that_runs_only_other_groups_does_not_look_empty(coordinator, sundog):  # noqa: F811
    coordinator.status = status(web=group(owner="n1"), mail=group(owner="n2"))
    coordinator.answers["resources"] = {"ok": True, "resources": [], "unreached": {}}
    lines = [line.split() for line in sundog("status", "web")[1].splitlines() if "mail" in line]
    assert [(words[0].rstrip("*"), words[-1]) for words in lines] == [("n2", "mail")]


def test_the_administrator_of_a_group_sees_and_restarts_only_its_resources():
    ann = Rights(groups=frozenset({"web"}))
    check_permission("ann", ann, "resource-restart", {"group": "web"})
    for rights in (ann, Rights(read=True)):
        with pytest.raises(Denied):
            check_permission("ann", rights, "resource-restart", {"group": "db"})
    answer = {"ok": True, "resources": [{"group": "web"}, {"group": "db"}], "unreached": {}}
    assert filter_reply(ann, "resources", answer)["resources"] == [{"group": "web"}]


@pytest.mark.slow
def test_restart_includes_dependents_and_counts_as_no_failure(shop):
    async def scene(cluster, operator):
        smf = cluster["n1"].smf
        stopped = []
        epoch = cluster.entry("n1").epoch
        disable = smf.stop
        smf.stop = lambda units, lasting: (stopped.extend(units), disable(units, lasting))
        for _ in range(4):
            stopped.clear()
            answer = await operator.run_json("resource", "restart", "web.app")
            assert (answer["result"], answer["node"], answer["resources"]) == ("done", "n1", ["app", "cache"])
            assert [unit.resource for unit in stopped] == ["cache", "app"]
        assert (cluster.entry("n1").epoch, cluster.entry("n1").failures) == (epoch, ())
        rows = (await operator.run_json("resource", "list"))["resources"]
        assert [(row["resource"], row["node"], row["state"]) for row in rows] == [
            ("app", "n1", "online"),
            ("cache", "n1", "online"),
            ("other", "n1", "online"),
            ("app", "n2", "online"),
        ]
        text = (await operator.run_command("status", "web"))[1]
        assert "web.cache" in text and "\nweb2" not in text

        may_stop = threads.Event()
        smf.stop = lambda units, lasting: (may_stop.wait(60), disable(units, lasting))
        try:
            assert (await operator.run_command("resource", "restart", "other", "--timeout", "1s"))[0] == 4
            assert "starting or stopping" in (await operator.run_json("resource", "restart", "cache"))["error"]
        finally:
            may_stop.set()

    shop(scene)


@pytest.mark.slow
def test_impossible_restart_is_refused_and_a_failed_one_is_reported(shop):
    async def scene(cluster, operator):
        async def refusal(resource="web.app"):
            answer = await operator.run_json("resource", "restart", resource)
            assert not answer["ok"] and "changed" not in answer
            return answer["error"]

        smf = cluster["n1"].smf
        assert "2 groups have a resource" in await refusal("app")
        for kind, name in (("group", "web"), ("resource", "web.cache")):
            await operator.run_command(kind, "suspend", name, "--for", "1h", "--reason", "test")
            assert "is suspended" in await refusal()
            await operator.run_command(kind, "resume", name)
        await operator.run_command("group", "offline", "web2")
        assert "is offline" in await refusal("web2.app")
        smf.holders = lambda group, name: ["process 312 (sh)"] if name == "cache" else []
        assert "process 312" in await refusal()

        smf.start = lambda units: smf.now.update(
            {unit: parse_status("maintenance") for unit in units if unit.resource == "other"}
        )
        answer = await operator.run_json("resource", "restart", "other")
        assert (answer["ok"], answer["result"], answer["changed"]) == (False, "failed", True)

    shop(scene)


@pytest.mark.slow
@pytest.mark.parametrize("words", [("resource", "restart", "web.app"), ("group", "restart", "web")], ids=" ".join)
@pytest.mark.parametrize("effect", ["fails-here", "doubtful", ""])
def test_restart_stops_no_server_whose_start_is_certain_to_fail(shop, words, effect):
    async def scene(cluster, operator):
        smf = cluster["n1"].smf
        stopped = []
        disable = smf.stop
        smf.stop = lambda units, lasting: (stopped.extend(units), disable(units, lasting))
        smf.check_readiness = lambda cluster, node, checks, reads_disks=True: {
            one.group.name: [Finding("user-required", "cache", WARNING, "ann can change /shop", resource_start=effect)]
            for one in checks
            if "check_start" in one.hooks
        }
        answer = await operator.run_json(*words)
        if effect == "fails-here":
            assert not stopped and not answer["ok"] and "ann can change /shop" in answer["error"]
        else:
            assert stopped and answer["ok"]
        assert cluster.entry("n1").state == "online"

    shop(scene)


@pytest.mark.parametrize(
    "state, checked, shown",
    [
        ("online", "good", "good"),
        ("degraded", "good", "good"),
        ("disabled", "good", None),
        ("offline", "good", None),
        ("maintenance", "good", None),
        ("disabled", "bad", "bad"),
    ],
)
def test_a_stopped_resource_is_not_listed_with_its_last_good_check(state, checked, shown):
    daemon = SimpleNamespace(node=SimpleNamespace(ledger=Ledger()))
    app = SimpleNamespace(name="app", type="exec", params=(), needs=(), recovery_role="application")
    web = SimpleNamespace(name="web", resources=[app])
    seen = {"resources": {"app": state}, "watch": {"app": {"state": checked, "said": "696"}}}
    (row,) = resource_list_and_restart._resource_rows(daemon, web, "n1", seen)
    assert (row["state"], row["health"], row["said"]) == (state, shown, "696" if shown else "")
