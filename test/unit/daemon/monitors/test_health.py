"""The coordinator's side of health checks: the list of checks for monitord, and the handling of the results."""

import asyncio
from collections import UserDict
from dataclasses import replace
from typing import Any

import pytest

from sundog.config.load import validate
from sundog.config.model import Cluster
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.maintenance import MaintenanceRecord, record_key
from sundog.core.messages.check_result import CheckResult, failed_check
from sundog.core.messages.events import (
    Activated,
    Configured,
    Deactivated,
    IdentitiesFound,
    ResourceHealthy,
    ResourceUnhealthy,
    Restarted,
    Tick,
)
from sundog.daemon.groups._snapshots import SnapshotFeed
from sundog.daemon.groups.state_machine import ACTIVATING, ACTIVE, IDLE, GroupStateMachine
from sundog.daemon.monitors.monitord_bridge import METHOD_GRACE_S, HealthTracker
from sundog.resource import parameters
from sundog.scripts.variables import ScriptVariables
from sundog.units import FAILED, RUNNING, Unit, UnitStatus
from unit.daemon.fake_manager import FakeManager
from unit.two_nodes import TWO
from virtual.process import run_in_virtual_time

GROUPS = (
    TWO
    + """groups:
  web:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank, watch: {every: 5s}}
      db: {type: exec, start: "/opt/db start", probe: "/usr/bin/test -e /tank/$USER", needs: [data]}
      log: {type: exec, start: /opt/log, watch: off}
    monitors:
      page: {type: http, url: "http://10.0.0.9/$x", resource: db, tries: 3}
"""
)


class Loop:
    """A fake event loop with a clock and a single timer."""

    now = 100.0

    def time(self) -> float:
        return self.now

    def call_later(self, delay_s: float, call: Any) -> Any:
        self.call = call
        return self

    def cancel(self) -> None:
        self.call = None


class FreshSnapshots(UserDict):
    """Lets the tests change a state machine without publishing it."""

    def __init__(self, tracks) -> None:
        self.data = tracks

    def __getitem__(self, name: str) -> Any:
        return self.data[name].take_snapshot()


class Execution:
    def __init__(self, cluster: Cluster) -> None:
        self.tracks = {name: GroupStateMachine(group) for name, group in cluster.groups.items()}
        self.snapshots = SnapshotFeed(lambda name: self.tracks[name].take_snapshot())
        self.snapshots.latest = FreshSnapshots(self.tracks)
        self.manager = FakeManager()
        self.variables = ScriptVariables("n1", lambda: cluster, Ledger)

    def take_unreported_failures(self, group):
        return self.tracks[group].report_failed_unit()


class World:
    def __init__(self) -> None:
        found = validate(GROUPS, name="c.yaml", types=parameters(), fetch=lambda name: "")
        assert found.cluster is not None, found.problems
        self.loop = Loop()
        self.execution = Execution(found.cluster)
        self.happened: list[Any] = []
        self.journal: list[tuple[str, str]] = []
        self.ledger = Ledger(groups={"web": GroupEntry(epoch=4)})
        loop: Any = self.loop
        execution: Any = self.execution
        self.watched = HealthTracker(
            loop,
            "n1",
            execution,
            lambda: self.ledger,
            self.happened.append,
            self.tell,
            look_if_older=lambda at, then: False,
            find_silence_s=lambda key: 0.0,
        )
        self.track = self.execution.tracks["web"]

    def tell(self, code: str, severity: str, text: str, group: str = "", more: Any = None, fields: Any = None) -> None:
        self.more = more
        self.journal.append((code, text))

    def phase(self, phase: str, event: Any = None) -> None:
        self.track._rest(phase)
        self.watched.handle_event(event or Tick())

    def found(self, resource: str, state: str, said: str = "", **more: Any) -> None:
        self.watched.record_result("web", 4, resource, CheckResult(state, said, **more))

    def states(self) -> dict[str, str]:
        return {name: row["state"] for name, row in self.watched.resource_rows(self.track.group).items()}


@pytest.fixture()
def world() -> World:
    return World()


def test_online_resources_are_checked_with_their_smf_properties(world: World) -> None:
    assert world.watched.check_list() == {"node": "n1", "groups": {}}
    world.phase(ACTIVATING)
    assert world.watched.check_list()["groups"] == {}
    world.phase(ACTIVE)
    web = world.watched.check_list()["groups"]["web"]
    assert web["epoch"] == 4 and list(web["resources"]) == ["data", "db"]
    assert web["resources"]["data"] == {
        "type": "zpool",
        "params": {"pool": "tank"},
        "every_s": 5.0,
        "within_s": 30.0,
        "unit": "svc:/system/sundog/resource/zpool:web,data",
        "needs": [],
    }
    assert web["resources"]["db"]["params"] == {"start": "/opt/db start", "probe": "/usr/bin/test -e /tank/%24USER"}


def test_monitord_is_notified_if_the_end_of_a_stop_is_the_first_event(world: World) -> None:
    async def scene() -> None:
        world.phase(ACTIVE)
        changed = asyncio.Event()
        with world.watched.subscribe(changed):
            world.phase(IDLE, Deactivated("web", 4, True))
            assert changed.is_set() and world.watched.check_list()["groups"] == {}

    run_in_virtual_time(scene())


def test_monitord_is_notified_only_of_changes(world: World) -> None:
    async def scene() -> None:
        changed = asyncio.Event()
        with world.watched.subscribe(changed):
            world.phase(ACTIVE)
            assert changed.is_set()
            changed.clear()
            world.phase(ACTIVE)
            assert not changed.is_set()
            run = world.watched.check_list()["groups"]["web"]["run"]
            world.phase(ACTIVE, Restarted("web", 4, "db", True))  # so brief that the group was never seen offline
            assert changed.is_set() and world.watched.check_list()["groups"]["web"]["run"] > run

    run_in_virtual_time(scene())


def test_failure_and_recovery_are_each_reported_to_the_core_once(world: World) -> None:
    world.phase(ACTIVE)
    world.found("db", "good")
    world.found("db", "bad", "refused", action="move")
    world.found("db", "bad", "refused", action="move", warning="late")
    world.found("db", "unknown", "slow")
    world.found("db", "good")
    assert world.happened == [
        ResourceUnhealthy("web", "db", failed_check("refused", "move")),
        ResourceHealthy("web", "db"),
    ]


def test_a_changed_warning_is_not_a_new_failure(world: World) -> None:
    world.phase(ACTIVE)
    world.found("db", "bad", "refused")
    world.found("db", "bad", "refused", warning="slow")
    world.found("db", "bad", "no process")
    assert [event.result.message for event in world.happened] == ["refused", "no process"]


def set_method_running(world: World, resource: str, running: bool) -> None:
    unit = next(unit for unit, name in world.track.names.items() if name == resource)
    world.track.states[unit] = UnitStatus(RUNNING, running)


def test_svcadm_restart_is_no_failure_of_the_resource_or_its_dependents(world: World) -> None:
    world.phase(ACTIVE)
    set_method_running(world, "data", True)
    world.found("data", "bad", "not imported")
    world.found("db", "bad", "refused")
    world.loop.call()
    world.watched.reset_checks("web", "data")
    set_method_running(world, "data", False)
    world.loop.call()
    assert world.happened == []


@pytest.mark.parametrize("still_running, later_s", [(False, 1), (True, METHOD_GRACE_S)])
def test_a_deferred_failure_counts_once_the_method_has_ended_or_hangs(
    world: World, still_running: bool, later_s: float
) -> None:
    world.phase(ACTIVE)
    set_method_running(world, "data", True)
    world.found("data", "bad", "not imported")
    assert world.happened == []
    set_method_running(world, "data", still_running)
    world.loop.now += later_s
    world.loop.call()
    assert [(type(event), event.resource) for event in world.happened] == [(ResourceUnhealthy, "data")]


def test_running_method_does_not_defer_the_failure_of_a_dependency(world: World) -> None:
    world.phase(ACTIVE)
    set_method_running(world, "db", True)
    world.found("data", "bad", "suspended")
    world.found("db", "bad", "refused")
    assert [event.resource for event in world.happened] == ["data"]


@pytest.mark.parametrize("method_runs", [True, False])
def test_failed_check_waits_for_a_newer_poll_of_smf(world: World, method_runs: bool) -> None:
    """The last poll may be from just before an operator's `svcadm restart`."""
    waiting: list[Any] = []
    world.watched._poll_if_older = lambda at, then: not waiting and not waiting.append(then)
    world.phase(ACTIVE)
    world.found("data", "bad", "not imported")
    assert world.happened == []
    set_method_running(world, "data", method_runs)
    waiting[0]()
    assert world.happened == ([] if method_runs else [ResourceUnhealthy("web", "data", failed_check("not imported"))])


def test_withheld_resource_is_unhealthy_until_it_starts_even_without_a_health_check(world: World) -> None:
    world.phase(ACTIVE)
    assert world.track.withhold("log", "it has stopped")
    world.watched.record_withheld("web", "log")
    assert world.happened == [ResourceUnhealthy("web", "log", failed_check("it has stopped"))]
    world.track.record_permit("log")
    world.watched.reset_checks("web", "log")
    assert world.happened[1:] == [ResourceHealthy("web", "log")]


@pytest.mark.parametrize("suspended, ended", [({"data"}, ["db", "data"]), (set(), [])])
def test_start_of_a_suspended_resource_ends_its_failures(world: World, suspended: set[str], ended: list[str]) -> None:
    """The suspension may end before the first health check."""
    world.phase(ACTIVE)
    world.track.set_suspended(suspended)
    world.found("data", "bad", "not imported")
    world.found("page", "bad", "refused")
    world.watched.record_start("web", "data")
    assert world.happened[2:] == [ResourceHealthy("web", name) for name in ended]
    assert world.states()["data"] == "waiting"
    world.found("data", "bad", "still not imported")
    assert world.happened[-1] == ResourceUnhealthy("web", "data", failed_check("still not imported"))


def test_refused_start_of_a_suspended_resource_ends_no_failure(world: World) -> None:
    world.phase(ACTIVE)
    world.track.set_suspended({"db"})
    world.track.withhold("db", "it has stopped")
    world.watched.record_withheld("web", "db")
    world.watched.reset_checks("web", "db")
    assert world.happened == [ResourceUnhealthy("web", "db", failed_check("it has stopped"))]


def test_failure_is_deferred_while_the_service_of_the_host_restarts(world: World) -> None:
    world.phase(ACTIVE)
    world.track.starts.services_in_transition.add("db")
    world.found("page", "bad", "refused")
    assert world.happened == []
    world.track.starts.services_in_transition.clear()
    world.loop.call()
    assert [event.monitor for event in world.happened] == ["page"]


def test_failure_after_a_restart_is_reported_again(world: World) -> None:
    world.phase(ACTIVE)
    world.found("db", "bad", "refused")
    world.phase("restarting")
    world.found("db", "bad", "refused")  # ignored: the resource is being stopped
    world.phase(ACTIVE, Restarted("web", 4, "db", True))
    world.found("db", "bad", "refused")
    assert world.happened == [ResourceUnhealthy("web", "db", failed_check("refused"))] * 2
    world.phase("restarting")
    world.phase(ACTIVE, Restarted("web", 4, "db", True))
    world.found("db", "good")
    assert world.happened[2:] == [ResourceHealthy("web", "db")]


def test_smf_restart_resets_only_the_affected_checks(world: World) -> None:
    world.watched.record_start("web", "log")
    assert world.watched.check_list()["groups"] == {}
    world.phase(ACTIVE)
    for name in ("data", "db", "page"):
        world.found(name, "good")
    run = world.watched.check_list()["groups"]["web"]["run"]
    world.watched.record_start("web", "db")
    world.watched.reset_checks("web", "db")
    world.watched.record_start("web", "")  # the group's own instance follows
    web = world.watched.check_list()["groups"]["web"]
    assert web["run"] > run == web["first_run"]
    assert web["again"] == {"db": web["run"], "page": web["run"]}
    assert world.states() == {"data": "good", "db": "waiting", "log": "off"}
    assert world.watched.monitor_rows(world.track.group)["page"]["state"] == "waiting"
    world.phase(ACTIVE, Restarted("web", 4, "db", True))
    assert world.watched.check_list()["groups"]["web"]["again"]["db"] > web["run"]
    assert world.states() == {"data": "good", "db": "waiting", "log": "off"}


def test_dependents_of_an_smf_restart_are_reset_and_not_blamed(world: World) -> None:
    world.phase(ACTIVE)
    world.watched.record_start("web", "data")
    assert set(world.watched.check_list()["groups"]["web"]["again"]) == {"data", "db", "page"}
    world.watched.record_start("web", "db")
    assert [text.partition(":")[0] for _, text in world.journal] == ["data"]
    world.watched.record_start("web", "db")
    assert [text.partition(":")[0] for _, text in world.journal] == ["data", "db"]


def test_smf_restart_is_logged_once_in_ten_minutes(world: World) -> None:
    world.phase(ACTIVE)
    for _ in range(9):
        world.watched.record_start("web", "log")
        world.watched.reset_checks("web", "log")
        world.loop.now += 75
    assert world.journal == [
        ("STARTED-AGAIN", "log: SMF is restarting it"),
        ("STARTED-AGAIN", "log: SMF is restarting it, 8 times since the last report"),
    ]


def test_status_marks_a_monitor_that_causes_no_recovery(world: World) -> None:
    assert "acts" not in world.watched.monitor_rows(world.track.group)["page"]
    world.ledger = replace(world.ledger, maintenance={record_key("web.page"): MaintenanceRecord("patches", "root", 0)})
    world.phase(ACTIVE)
    assert world.watched.monitor_rows(world.track.group)["page"]["acts"] is False


def test_result_of_an_earlier_run_is_ignored(world: World) -> None:
    world.found("db", "bad")
    world.phase(ACTIVE)
    world.watched.record_result("web", 3, "db", CheckResult("bad", ""))
    world.watched.record_result("web", 4, "gone", CheckResult("bad", ""))
    world.watched.record_result("shop", 4, "db", CheckResult("bad", ""))
    assert world.happened == []


def test_identities_go_to_the_core_and_warnings_to_the_journal_once(world: World) -> None:
    world.phase(ACTIVE)
    for percent in (96, 97, 96):
        world.found("data", "good", identities={"pool tank": "17"}, warning=f"pool tank is {percent} % full")
    assert world.happened == [IdentitiesFound("web", {"pool tank": "17"})]
    assert world.journal == [("RESOURCE-WARNING", "data: pool tank is 96 % full")]


def test_status_shows_the_results_and_a_missing_monitord(world: World) -> None:
    assert world.states() == {"log": "off"}
    world.phase(ACTIVE)
    rows = world.watched.resource_rows(world.track.group)
    assert rows["db"]["state"] == "waiting" and "svcadm enable system/sundog/monitor" in rows["db"]["said"]

    async def scene() -> None:
        with world.watched.subscribe(asyncio.Event()):
            assert world.watched.resource_rows(world.track.group)["db"]["said"] == ""
            world.found("db", "good", "serves")
            world.loop.now += 7
            world.found("db", "good", "serves well")
            assert world.watched.resource_rows(world.track.group)["db"] == {
                "state": "good",
                "said": "serves well",
                "for_s": 7.0,
                "age_s": 0.0,
            }

    run_in_virtual_time(scene())
    assert world.states() == {"data": "waiting", "db": "waiting", "log": "off"}


def test_missing_monitord_is_logged_while_groups_are_online(world: World) -> None:
    world.phase(ACTIVE)
    world.loop.call()
    assert world.journal[0][0] == "MONITOR-MISSED" and "svcadm enable" in world.journal[0][1]

    async def scene() -> None:
        with world.watched.subscribe(asyncio.Event()):
            assert world.journal[1][0] == "MONITOR-BACK"
        world.phase(IDLE)
        assert world.loop.call is None

    run_in_virtual_time(scene())


def test_monitor_makes_its_resource_unhealthy_until_both_checks_are_good(world: World) -> None:
    world.phase(ACTIVE)
    page = world.watched.check_list()["groups"]["web"]["monitors"]["page"]
    assert page == {
        "type": "http",
        "params": {"url": "http://10.0.0.9/%24x", "certificate": "any"},
        "every_s": 10.0,
        "within_s": 5.0,
        "needs": ["db"],
        "tries": 3,
        "start_wait_s": 30.0,
    }
    world.found("page", "bad", "status 503")
    world.found("db", "good")
    world.found("page", "unknown", "slow")
    assert world.happened == [ResourceUnhealthy("web", "db", failed_check("status 503", "restart"), "page")]
    assert world.watched.monitor_rows(world.track.group)["page"]["state"] == "unknown"
    world.found("db", "bad", "no process")
    world.found("page", "good")
    assert world.happened[1:] == [ResourceUnhealthy("web", "db", failed_check("no process", "restart"))]
    world.found("db", "good")
    assert world.happened[2:] == [ResourceHealthy("web", "db")]


def test_removed_monitor_makes_nothing_unhealthy(world: World) -> None:
    world.phase(ACTIVE)
    world.found("page", "bad", "status 503")
    world.track.reconfigure(replace(world.track.group, monitors=()))
    world.phase(ACTIVE)
    assert world.happened[1:] == [ResourceHealthy("web", "db")]


def watch(world: World, name: str, on: bool) -> None:
    group = world.track.group
    world.track.reconfigure(
        replace(
            group,
            resources=tuple(
                replace(one, watch=replace(one.watch, on=on)) if one.name == name else one for one in group.resources
            ),
        )
    )
    world.phase(ACTIVE)


def test_switching_a_health_check_off_clears_its_failure(world: World) -> None:
    world.phase(ACTIVE)
    world.found("db", "bad", "refused")
    watch(world, "db", False)
    world.found("db", "bad", "refused")  # this result was already in transit
    world.found("page", "good")
    watch(world, "db", True)
    assert world.happened[1:] == [ResourceHealthy("web", "db")]
    assert world.states()["db"] == "waiting"


def test_switching_a_health_check_off_keeps_a_monitor_failure(world: World) -> None:
    world.phase(ACTIVE)
    world.found("db", "bad", "refused")
    world.found("page", "bad", "status 503")
    watch(world, "db", False)
    assert world.happened[1:] == [ResourceUnhealthy("web", "db", failed_check("status 503", "restart"), "page")]


def test_resource_that_smf_gave_up_on_stays_unhealthy_without_a_health_check(world: World) -> None:
    db = Unit("web", "db", "exec")
    world.phase(ACTIVE)
    world.found("db", "bad", "no process")
    world.track.states[db] = UnitStatus(FAILED)
    watch(world, "db", False)
    assert world.happened[1:] == []
    world.track.states[db] = UnitStatus(RUNNING, False)
    world.phase(ACTIVE, Restarted("web", 4, "db", True))
    assert world.happened[1:] == [ResourceHealthy("web", "db")]


def test_monitor_moved_to_another_resource_leaves_the_first_healthy(world: World) -> None:
    world.phase(ACTIVE)
    world.found("page", "bad", "status 503")
    group = world.track.group
    world.track.reconfigure(replace(group, monitors=(replace(group.monitors[0], resource="log"),)))
    world.phase(ACTIVE)
    assert world.happened[1:] == [ResourceHealthy("web", "db")]


def test_first_good_result_after_a_start_is_logged_once(world: World) -> None:
    world.phase(ACTIVE, Activated("web", 4, True))
    for name, state in (("db", "good"), ("page", "unknown"), ("page", "good"), ("page", "good")):
        world.loop.now += 1
        world.found(name, state)
    assert world.journal == [("GROUP-ANSWERS", "group web answers on n1")]
    assert world.more == {"steps": {"monitor page": [3.0, 0.0]}}


@pytest.mark.parametrize("cause", ["smf-restart", "restart", "changed-monitor"])
def test_a_check_waits_for_its_first_result_from_when_it_was_reset(world: World, cause: str) -> None:
    world.phase(ACTIVE)
    world.found("page", "good")
    world.loop.now += 3600
    if cause == "smf-restart":
        world.watched.record_start("web", "db")
    elif cause == "restart":
        world.phase(ACTIVE, Restarted("web", 4, "db", True))
    else:
        changed = validate(GROUPS.replace("$x", "$y"), name="c.yaml", types=parameters(), fetch=lambda name: "")
        world.track = world.execution.tracks["web"] = GroupStateMachine(changed.cluster.groups["web"])
        world.phase(ACTIVE)
    world.loop.now += 2
    row = world.watched.monitor_rows(world.track.group)["page"]
    assert (row["state"], row["for_s"]) == ("waiting", 2.0)
    never_checked = world.watched.resource_rows(world.track.group)["data"]
    assert never_checked["for_s"] == 3602.0


def test_a_host_monitor_without_a_result_shows_how_long_it_has_waited(world: World) -> None:
    text = TWO + "monitors:\n  clock: {type: command, run: /usr/bin/true}\n"
    cluster = validate(text, name="c.yaml", types=parameters(), fetch=lambda name: "").cluster
    world.loop.now += 3600
    world.watched.attach(cluster, None, lambda: None)
    world.loop.now += 90
    world.watched.handle_event(Configured(cluster, 2))
    row = world.watched.host_rows()["clock"]
    assert (row["state"], row["for_s"]) == ("waiting", 90.0)
