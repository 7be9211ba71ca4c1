"""Resources leave the cluster without a stop: by `group remove --keep-running`, and by a rollback that adopted them."""

import asyncio
import json

import pytest

from sundog.control.operation_table import OPERATIONS
from sundog.daemon.config_changes import _release, apply
from sundog.errors import SundogError
from sundog.kinds import Activity
from virtual.host_operations import InMemoryHost
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
FILES = """  files:
    nodes: [n2, n1]
    resources:
      data: {type: zpool, pool: tank}
      ip: {type: floating-ip, address: 10.1.0.77/24}
"""
APP = "      app: {type: exec, start: /opt/app, needs: [data]}\n"
SECOND_POOL = "      logs: {type: zpool, pool: logs}\n"
POOLS = {"tank": "data", "logs": "logs"}


@pytest.fixture(autouse=True)
def pools_are_found(monkeypatch):
    def check_activity(host, questions):
        def is_imported(one):
            return one.type == "zpool" and host.machine.resource("files", POOLS[one.params.pool]).is_active

        found = Activity("the pool is imported", "zpool export", adoptable=True)
        return {position: found if is_imported(one) else None for position, (one, _) in enumerate(questions)}

    monkeypatch.setattr(InMemoryHost, "check_activity", check_activity)


class Operator:
    """Runs commands on n3. The pool `tank` is imported by hand on n2."""

    def __init__(self, folder):
        self.site = VirtualSite(folder, NODES, server="exec, start: /opt/server", timeout_s=5).boot()
        self.text = self.site.configuration("n3")
        self.file = folder / "new.yaml"
        self.resource("data").is_active = True

    def resource(self, name, node="n2"):
        return self.site[node].resource("files", name)

    def types(self, line):
        return json.loads(self.site.run("n3", f"sundog {line} --json").out)

    def applies(self, groups):
        self.file.write_text(self.text + groups)
        reply = self.types(f"apply {self.file}")
        assert reply["ok"], reply
        self.sees_online("n2")

    def sees_online(self, node):
        def is_online():
            group = self.site.status(node)["groups"]["files"]
            return (group["state"], group["owner"], set(group["resources"].values())) == ("online", node, {"online"})

        self.site.until("the group is online", is_online, 60)

    def stopped(self):
        names = ("data", "ip", "app", "logs")
        return [name for name in names if any(method == "stop" for method, _ in self.resource(name).runs)]


@scenario
def test_rollback_stops_what_the_change_started_and_leaves_what_it_adopted(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES + APP)
    assert "stop files" in ann.types("rollback")["error"]
    reply = ann.types("rollback --yes")
    assert (reply["kept_running"], reply["stopped"]) == (["files.data"], ["files.ip", "files.app"])
    assert ann.stopped() == ["ip", "app"]


@scenario
def test_rollback_leaves_a_resource_that_a_running_group_adopted(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    ann.resource("logs").is_active = True
    ann.applies(FILES + SECOND_POOL)
    assert ann.types("rollback")["kept_running"] == ["files.logs"]
    assert ann.stopped() == []
    ann.resource("logs").is_active = False  # the judge of double runs would count it as a part of the group
    assert ann.types("group move files --node n1")["ok"]
    assert ann.stopped() == ["data", "ip"]


@scenario
def test_group_is_released_only_after_confirmation_and_also_while_suspended(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    assert ann.types("group suspend files --for 1h --reason leaving")["ok"]
    assert ann.types("group remove files --keep-running --dry-run")["diff"]["kept_running"] == [
        "files.data",
        "files.ip",
    ]
    assert not ann.types("group remove files --keep-running")["ok"]
    ann.sees_online("n2")
    assert ann.types("group remove files --keep-running --yes")["ok"]
    assert "files" not in ann.site.status("n2")["groups"]
    assert ann.stopped() == [] and not ann.resource("data", "n1").runs
    ann.site.until("the cluster is healthy", lambda: not ann.site.status("n1")["problems"])
    ann.site.lab.cut("n2")
    ann.site.until("n2 is down", lambda: ann.site.said("NODE-DOWN", "n1", "n3"))
    assert not ann.site["n2"].resets


@scenario
def test_group_with_a_command_is_removed_only_with_a_stop(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES + APP)
    assert "files.app" in ann.types("group remove files --keep-running --yes")["error"]
    assert ann.stopped() == []
    assert ann.types("group remove files --yes")["ok"]
    assert ann.stopped() == ["data", "ip", "app"]


@scenario
def test_release_that_fails_after_its_stop_leaves_a_group_that_stops_for_a_move(tmp_path, monkeypatch):
    async def refuse(*arguments, **options):
        raise SundogError("the leader has refused it")

    ann = Operator(tmp_path)
    ann.applies(FILES)
    monkeypatch.setattr(apply, "submit", refuse)
    assert not ann.types("group remove files --keep-running --yes")["ok"]
    ann.sees_online("n2")
    assert ann.stopped() == []
    assert ann.types("group move files --node n1")["ok"]
    assert ann.stopped() == ["data", "ip"]


@scenario
def test_group_is_adopted_where_it_runs_if_the_applying_node_dies_during_a_release(tmp_path, monkeypatch):
    reached = []

    async def hang(*arguments, **options):
        reached.append(True)
        await asyncio.sleep(3600)

    ann = Operator(tmp_path)
    ann.applies(FILES)
    ann.applies(FILES.replace("[n2, n1]", "[n1, n2]"))
    monkeypatch.setattr(apply, "submit", hang)
    with ann.site.control("n3").open(op="apply", source=ann.text, keep_running=["files.data", "files.ip"]):
        ann.site.until("the units have stopped", lambda: reached)
    ann.site.lab.kill("n3")
    ann.sees_online("n2")
    assert ann.stopped() == [] and not ann.resource("data", "n1").runs


@pytest.mark.parametrize("is_stop_reported", [False, True])
@scenario
def test_owner_that_is_cut_off_during_a_release_is_reset_before_the_failover(tmp_path, monkeypatch, is_stop_reported):
    holder, name = (apply, "submit") if is_stop_reported else (_release.Releases, "is_released")
    step = getattr(holder, name)

    def cut_off_first(*arguments, **options):
        ann.site.lab.cut("n2")
        return step(*arguments, **options)

    ann = Operator(tmp_path)
    ann.applies(FILES)
    monkeypatch.setattr(holder, name, cut_off_first)
    with ann.site.control("n2").open(op="apply", source=ann.text, keep_running=["files.data", "files.ip"]):
        ann.site.until("n1 has the pool", lambda: ann.resource("data", "n1").is_active, 60)
    assert ann.site["n2"].resets


def restart_owner_after(ann, monkeypatch, holder, name):
    step = getattr(holder, name)

    async def restart_owner(*arguments, **options):
        result = await step(*arguments, **options)
        ann.site["n2"].kill()
        await asyncio.sleep(3)
        return result

    monkeypatch.setattr(holder, name, restart_owner)


@scenario
def test_group_stays_in_the_cluster_if_its_owner_has_lost_the_order(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    restart_owner_after(ann, monkeypatch, _release.Releases, "send_order")
    assert "nothing was applied" in ann.types("group remove files --keep-running --yes")["error"]
    ann.sees_online("n2")


@scenario
def test_release_that_its_owner_does_not_confirm_is_no_success(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    restart_owner_after(ann, monkeypatch, apply, "submit")
    assert "may have stopped" in ann.types("group remove files --keep-running --yes")["error"]


@scenario
def test_release_is_refused_if_the_owner_runs_an_earlier_release(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    monkeypatch.delitem(OPERATIONS, "release")
    assert "upgrade" in ann.types("group remove files --keep-running --yes")["remedy"]
    ann.sees_online("n2")
    assert ann.stopped() == []


@scenario
def test_pool_whose_stop_was_skipped_is_not_started_elsewhere_if_a_command_ends_the_release(tmp_path):
    def has_pool_unit_stopped():
        return ann.site.status("n2")["groups"]["files"]["resources"]["data"] == "disabled"

    ann = Operator(tmp_path)
    ann.applies(FILES + APP.replace(", needs: [data]", ""))
    ann.resource("app").stop_s = 5
    with ann.site.control("n3").open(op="rollback", stop=True):
        ann.site.until("the pool's unit has stopped", has_pool_unit_stopped)
        ann.types("group online files --node n1")
    assert "data" not in ann.stopped() and not ann.resource("data", "n1").runs
