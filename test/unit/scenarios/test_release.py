"""Resources leave the cluster without a stop: by `group remove --keep-running`, and by a rollback that adopted them."""

import asyncio
import contextlib
import json
from functools import partial

import pytest

from sundog.daemon._readiness import standby_readiness
from sundog.daemon.config_changes import apply
from sundog.errors import SundogError
from sundog.kinds import Activity
from virtual import threads
from virtual.host_operations import InMemoryHost
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.full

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

    @contextlib.contextmanager
    def blocked_rollout(self, monkeypatch):
        async def refuse(order):
            raise SundogError("the configuration cannot be fetched")

        with monkeypatch.context() as patch:
            patch.setattr(self.site["n2"].run.daemon.rollout, "_get_bundle", refuse)
            yield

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
def test_refused_release_leaves_a_group_that_stops_for_a_move(tmp_path, monkeypatch):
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
def test_group_stays_where_it_runs_if_the_applying_node_dies_during_a_release(tmp_path, monkeypatch):
    reached = []

    async def hang(*arguments, **options):
        reached.append(True)
        await asyncio.sleep(3600)

    ann = Operator(tmp_path)
    ann.applies(FILES)
    ann.applies(FILES.replace("[n2, n1]", "[n1, n2]"))
    monkeypatch.setattr(apply, "submit", hang)
    with ann.site.control("n3").open(op="apply", source=ann.text, keep_running=["files.data", "files.ip"]):
        ann.site.until("the change is about to be submitted", lambda: reached)
    ann.site.lab.kill("n3")
    ann.sees_online("n2")
    assert ann.stopped() == [] and not ann.resource("data", "n1").runs


@scenario
def test_release_whose_owner_reboots_is_no_success(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    ann.site["n2"].reboot_s = 1
    owner = ann.site["n2"]
    reset_soon = partial(ann.site.cluster.scheduler.call_later, 0, owner.reset)
    monkeypatch.setattr(owner.run.daemon.group_runner, "deactivate", lambda order: reset_soon())
    assert "may have stopped" in ann.types("group remove files --keep-running --yes")["error"]
    ann.site.until("n2 has the configuration", lambda: "files" not in ann.site.status("n2").get("groups", ["files"]))
    assert not ann.site.said("RELEASED")


@scenario
def test_automatic_rollback_never_stops_what_its_change_adopted(tmp_path, monkeypatch):
    async def find_unhealthy(verification, *arguments):
        await asyncio.sleep(3)
        return results.pop() if results else {}

    ann = Operator(tmp_path)
    results = [{"tcp": "it has failed"}]
    monkeypatch.setattr(apply.Verification, "wait_for_result", find_unhealthy)
    reply = ann.site.control("n3").ask(op="apply", source=ann.text + FILES)
    assert "not_rolled_back" not in reply
    assert ann.stopped() == ["ip"]


@scenario
def test_release_is_refused_if_the_owner_has_missed_a_version(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    with ann.blocked_rollout(monkeypatch):
        ann.site.control("n3").ask(op="apply", source=ann.text + FILES.replace("[n2, n1]", "[n2, n3]"))
        assert "does not have configuration 3" in ann.types("group remove files --keep-running --yes")["error"]
    assert ann.stopped() == []


@scenario
def test_next_change_waits_for_the_owner_and_adopts_the_resources_under_another_name(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    renamed = ann.text + FILES.replace("files:", "docs:").replace("[n2, n1]", "[n1, n2]")
    with ann.blocked_rollout(monkeypatch):
        assert not ann.types("group remove files --keep-running --yes")["ok"]
        with pytest.raises(SundogError, match="has not finished the release"):
            ann.site.control("n3").ask(op="apply", source=renamed)
    ann.site.until("n2 has finished", lambda: not ann.site["n3"].run.node.ledger.release.pending)
    ann.site.control("n3").ask(op="apply", source=renamed, check=False)
    ann.site.until("the group is online", lambda: ann.site.status("n3")["groups"]["docs"]["state"] == "online")
    assert ann.site.status("n3")["groups"]["docs"]["owner"] == "n2"
    assert ann.stopped() == [] and not ann.site.said("GROUP-STOPPED") and not ann.site.said("STRAY-ACTIVE")


@scenario
def test_release_is_not_rolled_back_automatically_after_its_owner_is_cut_off(tmp_path, monkeypatch):
    async def find_unhealthy(verification, *arguments):
        ann.site.lab.cut("n2")
        await asyncio.sleep(15)
        return {"tcp": "it has failed"}

    ann = Operator(tmp_path)
    ann.applies(FILES)
    monkeypatch.setattr(apply.Verification, "wait_for_result", find_unhealthy)
    with ann.site.control("n3").open(op="apply", source=ann.text, keep_running=["files.data", "files.ip"]):
        ann.site.until("the change has failed", lambda: ann.site.said("CHANGE-NOT-UNDONE"), 60)
    assert ann.resource("data").is_active and not ann.resource("data", "n1").runs


@pytest.mark.parametrize(
    ("way", "applier"),
    [("rollback", "n2"), ("rollback", "n3"), ("later change", "n2"), ("later change", "n3"), ("other name", "n3")],
)
@scenario
def test_resources_start_no_second_time_if_their_owner_still_lacks_the_release(tmp_path, monkeypatch, applier, way):
    def n2_has_joined():
        return ann.site["n3"].run.node.ledger.members["n2"].joined

    ann = Operator(tmp_path)
    ann.applies(FILES)
    name = "docs" if way == "other name" else "files"
    with ann.blocked_rollout(monkeypatch):
        assert not ann.types("group remove files --keep-running --yes")["ok"]
        ann.site.lab.cut("n2")
        ann.site.until("n2 has left the cluster", lambda: not n2_has_joined())
        threads.sleep(20)
        if way == "later change":
            ann.site.control("n3").ask(op="apply", source=f"{ann.text}# a comment\n")
        ann.site.lab.heal()
        ann.site.until("n2 is back", n2_has_joined)
        ann.file.write_text(ann.text + FILES.replace("files:", f"{name}:"))
        ann.site.run(applier, "sundog rollback --yes" if way == "rollback" else f"sundog apply {ann.file} --yes")
        threads.sleep(10)
    ann.site.until("n2 has the group", lambda: ann.site.status("n3")["groups"][name]["owner"] == "n2", 60)
    assert ann.stopped() == [] and not ann.site["n1"].resource(name, "data").runs


@scenario
def test_failed_rollback_that_releases_nothing_is_undone(tmp_path):
    other = "  other:\n    nodes: [n1]\n    resources:\n      ip: {type: floating-ip, address: 10.1.0.78/24}\n"
    extra = "      extra: {type: floating-ip, address: 10.1.0.79/24}\n"
    ann = Operator(tmp_path)
    ann.site.control("n3").ask(op="apply", source=ann.text + other)
    ann.site.until("other is online", lambda: ann.site.status("n1")["groups"]["other"]["state"] == "online")
    ann.applies(other + extra + FILES)
    assert ann.types("group offline files")["ok"]
    ann.site["n1"].resource("other", "extra").stop_error = "the address is busy"
    assert ann.types("rollback --yes")["rolled_back"]


@scenario
def test_check_of_a_standby_outlasts_the_removal_of_its_group(tmp_path, monkeypatch):
    def check_readiness(cluster, node, checks, reads_disks=True):
        return {check.group.name: [] for check in checks}

    ann = Operator(tmp_path)
    ann.applies(FILES)
    standby = ann.site["n1"]
    run = standby.run
    monkeypatch.setattr(standby_readiness, "_has_standby_warnings", lambda resource: True)
    monkeypatch.setattr(standby.smf, "check_readiness", check_readiness)
    monkeypatch.setattr(run.daemon.reservations, "check_now", partial(asyncio.sleep, 5))
    with ann.site.control("n1").open(op="preflight", groups=["files"], here=True):
        threads.sleep(1)
        assert ann.types("group remove files --yes")["ok"]
        threads.sleep(10)
    assert standby.run is run


@scenario
def test_confirm_stop_outlasts_the_removal_of_its_group(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES + APP)
    run = ann.site["n2"].run
    ann.resource("app").stop_s = 3
    with ann.site.control("n3").open(op="apply", source=ann.text, stop=True):
        ann.site.until("the group stops", lambda: ann.site.status("n2")["groups"]["files"]["state"] == "stopping")
        with ann.site.control("n2").open(op="resource-confirm-stop", group="files", resource="app"):
            threads.sleep(20)
    assert ann.site["n2"].run is run


@scenario
def test_resource_stop_outlasts_the_removal_of_its_group(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES + APP + "      web: {type: exec, start: /opt/web, needs: [app]}\n")
    run = ann.site["n2"].run
    observe = run.daemon.resource_stops._host.observe

    def observe_slowly(*arguments):
        threads.sleep(1)
        return observe(*arguments)

    monkeypatch.setattr(run.daemon.resource_stops._host, "observe", observe_slowly)
    with ann.site.control("n2").open(op="resource-switch", request="stop", group="files", resource="app", wait_s=60):
        threads.sleep(0.5)
        assert ann.types("group remove files --yes")["ok"]
        threads.sleep(10)
    assert ann.site["n2"].run is run


@scenario
def test_failed_stop_beside_a_released_resource_is_repeated_without_a_reset(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES + APP)
    ann.resource("ip").stop_error = "the address is busy"
    assert not ann.types("rollback --yes")["ok"]
    ann.resource("ip").stop_error = ""
    ann.site.until("n2 has finished", lambda: ann.site.said("RELEASED"), 120)
    assert [name for name in ("data", "ip", "app") if ann.resource(name).is_active] == ["data"]
    assert "data" not in ann.stopped() and not ann.site["n2"].resets


@scenario
def test_rollback_keeps_an_adopted_group_that_runs_after_one_that_stops(tmp_path):
    ann = Operator(tmp_path)
    base = "  base:\n    nodes: [n1]\n    resources:\n      job: {type: exec, start: /opt/job}\n"
    ann.applies(base + FILES.replace("    resources:", "    after: [base]\n    resources:"))
    ann.resource("ip").stop_s = 2
    assert ann.types("rollback --yes")["kept_running"] == ["files.data"]
    assert ann.stopped() == ["ip"] and not ann.site["n1"].resource("base", "job").is_active


@scenario
def test_resources_are_handed_back_only_once(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    assert ann.types("group remove files --keep-running --yes")["ok"]
    ann.site["n2"].kill()
    threads.sleep(10)
    assert len(ann.site.said("RELEASED")) == 1


@scenario
def test_pool_whose_stop_was_skipped_is_not_started_elsewhere_by_a_command(tmp_path):
    def has_pool_unit_stopped():
        return ann.site.status("n2")["groups"]["files"]["resources"]["data"] == "disabled"

    ann = Operator(tmp_path)
    ann.applies(FILES + APP.replace(", needs: [data]", ""))
    ann.resource("app").stop_s = 5
    with ann.site.control("n3").open(op="rollback", stop=True):
        ann.site.until("the pool's unit has stopped", has_pool_unit_stopped)
        ann.types("group online files --node n1")
    assert "data" not in ann.stopped() and not ann.resource("data", "n1").runs


def begin_release_without_submitting(ann, monkeypatch, node):
    """Take a release as far as it gets before the leader hears of its configuration."""
    reached = []

    async def hang(*arguments, **options):
        reached.append(True)
        await asyncio.sleep(3600)

    with monkeypatch.context() as patch:
        patch.setattr(apply, "submit", hang)
        with ann.site.control(node).open(op="apply", source=ann.text, keep_running=["files.data", "files.ip"]):
            ann.site.until("the change is about to be submitted", lambda: reached)


@scenario
def test_failed_release_does_not_spare_the_resources_a_later_stop(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    begin_release_without_submitting(ann, monkeypatch, "n3")
    ann.site["n3"].kill()
    ann.site.until("n3 is back", lambda: ann.site.status("n3").get("lease_s"))
    ann.sees_online("n2")
    assert ann.types("group remove files --yes")["ok"]
    assert ann.stopped() == ["data", "ip"]


@scenario
def test_owner_that_restarts_and_is_cut_off_before_the_change_is_reset(tmp_path, monkeypatch):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    begin_release_without_submitting(ann, monkeypatch, "n2")
    ann.site["n2"].kill()
    ann.site.lab.cut("n2")
    ann.site.until("n1 has the pool", lambda: ann.resource("data", "n1").is_active, 90)
    assert ann.site["n2"].resets


@scenario
def test_rollback_that_would_stop_a_resource_needs_consent(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES)
    with pytest.raises(SundogError, match="not offline"):
        ann.site.control("n3").ask(op="rollback")
    assert ann.stopped() == []


@scenario
def test_neighbours_keep_running_if_the_owner_restarts_after_it_has_dropped_a_unit(tmp_path):
    ann = Operator(tmp_path)
    ann.applies(FILES + SECOND_POOL)
    ann.site["n2"].smf.definition_s = 3
    with ann.site.control("n3").open(op="apply", source=ann.text + FILES, keep_running=["files.logs"]):
        ann.site.until("n2 is redefining its units", lambda: "logs" not in ann.site.configuration("n2"))
        ann.site["n2"].kill()
        ann.site.until("n2 has finished", lambda: ann.site.said("RELEASED"))
    ann.sees_online("n2")
    assert ann.stopped() == []
