"""When monitord runs each check, and what it reports. The simulated checks return at once, or never."""

from collections.abc import Callable
from typing import Any

import pytest

from sundog.monitord import result_history, result_replay
from sundog.monitord.check_order import CheckOrder
from sundog.monitord.health_state import BAD, DOUBTED, GOOD, PROBE, SECONDARY, UNKNOWN, ProbeResult
from sundog.monitord.scheduler import CheckScheduler
from sundog.unavailability import Unavailability

Answer = Callable[[CheckOrder], ProbeResult | None]
WELL = ProbeResult(GOOD, "fine")


def resource(type_name: str = "zpool", *needs: str, **more: Any) -> dict[str, Any]:
    return {"type": type_name, "params": {}, "every_s": 10.0, "within_s": 30.0, "needs": list(needs), **more}


class World:
    """`answers` holds the current result for each resource. None means that its check does not return."""

    def __init__(self, **resources: dict[str, Any]) -> None:
        self.watch = CheckScheduler()
        self.now = 1000.0
        self.resources = resources
        self.answers = dict.fromkeys(resources, WELL)
        self.seconds: dict[str, ProbeResult] = {}
        self.looks: list[tuple[float, str, str]] = []
        self.told: list[tuple[str, str, str]] = []
        self.run = 1
        self.line()

    def line(self, online: bool = True, first: bool = False, epoch: int = 4) -> None:
        group = {"epoch": epoch, "run": self.run, "resources": self.resources}
        self.watch.update_groups(self.now, {"web": group} if online else {}, first)
        self.settle()

    def settle(self) -> None:
        while self.watch.orders:
            order = self.watch.orders.pop(0)
            self.looks.append((self.now, order.resource, order.kind))
            look = self.seconds.get(order.resource) if order.kind == SECONDARY else None
            look = look or self.answers[order.resource]
            if look is not None:
                self.watch.record_result(self.now, order, look, self.now, {} if order.identify else None)
        self.told += [(one["resource"], one["state"], one["said"]) for one in self.watch.reports]
        self.watch.reports.clear()

    def pass_s(self, seconds: float) -> None:
        until = self.now + seconds
        while self.watch.next_at() <= until:
            self.now = max(self.now, self.watch.next_at())
            self.watch.run_due(self.now)
            self.settle()
        self.now = until

    def last(self, name: str) -> tuple[str, str]:
        return next((state, said) for resource, state, said in reversed(self.told) if resource == name)


def test_each_resource_is_checked_every_round_and_reported_once() -> None:
    world = World(data=resource(), db=resource("exec"))
    world.pass_s(100)
    assert [sum(name == one for _, one, _ in world.looks) for name in ("data", "db")] == [10, 10]
    assert sorted(world.told) == [("data", GOOD, "fine"), ("db", GOOD, "fine")]


def test_checks_that_share_commands_run_together_and_others_are_spread() -> None:
    world = World(
        **{f"ip{n}": resource("floating-ip") for n in range(50)}, **{f"db{n}": resource("exec") for n in range(50)}
    )
    world.pass_s(10)
    at = {kind: sorted(when for when, name, _ in world.looks if name.startswith(kind)) for kind in ("ip", "db")}
    assert at["ip"][-1] - at["ip"][0] < 1e-6
    in_a_second = max(sum(when <= one < when + 1 for one in at["db"]) for when in at["db"])
    assert in_a_second < 15


def test_bad_result_is_reported_when_an_immediate_second_check_confirms_it() -> None:
    world = World(data=resource())
    world.pass_s(10)
    world.answers["data"] = ProbeResult(BAD, "not imported")
    world.pass_s(10)
    assert [how for _, _, how in world.looks] == ["probe", "probe", "confirm"]
    assert world.looks[1][0] == world.looks[2][0]
    assert world.last("data") == (BAD, "not imported")


def test_failure_that_no_restart_fixes_gets_five_seconds_despite_network_events() -> None:
    world = World(ip=resource("floating-ip", every_s=60.0))
    world.pass_s(60)
    world.told.clear()
    for lasts_s, told in ((4.0, []), (6.0, [("ip", BAD, "no link")])):
        world.answers["ip"] = ProbeResult(BAD, "no link", "move")
        for _ in range(2):
            world.watch.network_changed(world.now)
            world.pass_s(lasts_s / 2)
        assert world.told == told
        world.answers["ip"] = WELL
        world.watch.network_changed(world.now)
        world.pass_s(1)
    assert world.told[1:] == [("ip", GOOD, "fine")]


def test_resource_identity_is_refreshed_at_its_own_time() -> None:
    world = World(**{f"data{n}": resource() for n in range(40)})
    asked: list[float] = []
    found = world.watch.record_result

    def note(now: float, order: CheckOrder, *more: Any) -> None:
        asked.extend([now] * order.identify)
        found(now, order, *more)

    world.watch.record_result = note  # type: ignore[method-assign]
    world.pass_s(1300)
    later = asked[40:]
    assert min(later) >= 1600 and len(later) >= 40
    assert max(later.count(at) for at in later) < 10


def test_hung_check_is_not_started_again_and_delays_no_other() -> None:
    world = World(data=resource(), other=resource())
    world.answers["data"] = None
    world.pass_s(300)
    assert [how for _, name, how in world.looks if name == "data"] == [PROBE, SECONDARY]
    assert sum(name == "other" for _, name, _ in world.looks) == 30
    assert world.last("data") == (UNKNOWN, "the health check does not return")


def test_checks_resume_when_a_hung_check_returns() -> None:
    world = World(data=resource())
    world.answers["data"] = None
    world.pass_s(60)
    ((_, order),) = world.watch._running.values()
    world.watch.record_result(world.now, order, WELL, world.now, {})
    world.answers["data"] = WELL
    world.pass_s(10)
    assert world.last("data") == (GOOD, "fine")


def test_server_that_is_briefly_out_of_connections_is_left_alone() -> None:
    world = World(db=resource("exec"))
    world.pass_s(20)
    world.answers["db"] = ProbeResult(BAD, "too many clients")
    while world.looks[-1][0] < 1020:
        world.pass_s(1)
    world.pass_s(3)
    world.answers["db"] = WELL
    world.pass_s(20)
    assert {state for _, state, _ in world.told} == {GOOD}
    world.answers["db"] = ProbeResult(BAD, "too many clients")
    world.pass_s(15.1)
    assert world.last("db") == (BAD, "too many clients")


def test_server_has_startup_time_only_until_its_first_good_result() -> None:
    world = World(db=resource("exec"))
    world.answers["db"] = ProbeResult(BAD, "refused", settles_s=60.0)
    world.seconds["db"] = ProbeResult(GOOD, "its processes run", settles_s=60.0)
    world.pass_s(59)
    assert {state for _, state, _ in world.told} == {UNKNOWN} and "still starting: refused" in world.last("db")[1]
    world.pass_s(12)
    assert world.last("db") == (BAD, "refused")
    world.run = 2  # the group was restarted
    world.line()
    world.answers["db"] = WELL
    world.pass_s(11)
    world.answers["db"] = ProbeResult(BAD, "refused", settles_s=60.0)
    world.pass_s(16)
    assert world.last("db") == (BAD, "refused")


def test_restarted_server_gets_twice_its_last_startup_time_or_the_configured_time() -> None:
    for params, found in (({}, BAD), ({"timeout": "1m"}, UNKNOWN)):
        world = World(db=resource("exec", every_s=2.0, params=params))
        world.pass_s(5)
        world.run = 2
        world.answers["db"] = ProbeResult(BAD, "refused", settles_s=60.0)
        world.line()
        world.pass_s(4)
        assert world.last("db")[0] == UNKNOWN
        world.pass_s(4)
        assert world.last("db")[0] == found


def test_pool_failure_does_not_make_its_dependents_unhealthy() -> None:
    world = World(data=resource("zpool"), zone=resource("zone", "data"), db=resource("exec", "zone"))
    world.pass_s(10)
    world.told.clear()
    world.answers.update(
        data=ProbeResult(BAD, "SUSPENDED", "reset"), zone=ProbeResult(BAD, "down"), db=ProbeResult(BAD, "refused")
    )
    world.pass_s(15)
    assert [row for row in world.told if row[1] == BAD] == [("data", BAD, "SUSPENDED")]
    assert world.last("db")[0] == UNKNOWN and "which it needs, is unhealthy" in world.last("db")[1]
    world.answers["data"] = WELL
    world.pass_s(10)
    assert world.last("zone") == (BAD, "down")


def test_dependencies_are_checked_before_a_resource_is_declared_unhealthy() -> None:
    world = World(data=resource("zpool"), db=resource("exec", "data"))
    world.pass_s(10)
    world.answers["db"] = ProbeResult(BAD, "refused")
    world.answers["data"] = None  # the result is not known yet
    world.pass_s(20)
    assert world.last("db") == (UNKNOWN, "refused; waiting for a check of data, which it needs")
    world.pass_s(100)
    assert ("db", BAD, "refused") not in world.told
    world = World(data=resource("zpool"), db=resource("exec", "data"))
    world.pass_s(10)
    world.answers["db"] = ProbeResult(BAD, "refused")
    world.pass_s(16)
    assert world.last("db") == (BAD, "refused")


@pytest.mark.parametrize("type_name", ["floating-ip", "vnic"])
def test_network_event_triggers_a_check(type_name: str) -> None:
    world = World(ip=resource(type_name), data=resource())
    world.pass_s(10)
    world.answers["ip"] = ProbeResult(BAD, "gone")
    looked = len(world.looks)
    world.watch.network_changed(world.now)
    world.pass_s(0)
    assert [name for _, name, _ in world.looks[looked:]] == ["ip", "ip"]
    assert world.last("ip") == (BAD, "gone")


def test_restarted_group_gets_a_fresh_health_state() -> None:
    world = World(data=resource())
    world.answers["data"] = ProbeResult(BAD, "gone")
    world.pass_s(10)
    world.line(online=False)
    looked = len(world.looks)
    world.pass_s(30)
    assert len(world.looks) == looked
    world.told.clear()
    world.run = 2
    world.line()
    world.pass_s(10)
    assert world.told == [("data", BAD, "gone")]  # although it was reported before


def test_new_coordinator_receives_all_results_again() -> None:
    world = World(data=resource(), ip=resource("floating-ip"))
    world.answers["ip"] = ProbeResult(BAD, "gone")
    world.pass_s(10)
    world.told.clear()
    world.answers["ip"] = WELL  # the address was fixed while no coordinator was running
    world.run = 9
    world.line(first=True)
    assert world.told == [("data", GOOD, "fine")]
    world.pass_s(0)
    assert world.last("ip") == (GOOD, "fine")


def test_slow_resource_causes_a_warning_before_it_times_out() -> None:
    world = World(db=resource("exec"))
    world.answers["db"] = None
    world.pass_s(10)
    ((_, order),) = world.watch._running.values()
    world.watch.record_result(order.at + 25, order, WELL, order.at, {})
    assert "took 25.0 s today, and its timeout is 30 s" in world.watch.reports[0]["warning"]


def test_monitor_counts_tries_only_after_its_start_wait_and_while_its_resource_is_healthy() -> None:
    world = World(db=resource("exec"), page=resource("http", "db", tries=3, start_wait_s=30.0, within_s=5.0))
    world.answers["page"] = ProbeResult(BAD, "nobody listens")
    world.pass_s(29)
    assert world.last("page") == (UNKNOWN, "it is still starting: nobody listens")
    world.pass_s(1)  # the extra checks end with start_wait
    world.looks.clear()
    world.pass_s(24)
    assert world.last("page") == (BAD, "nobody listens")
    tries = [at for at, name, _ in world.looks if name == "page"][:3]
    assert [round(later - at) for at, later in zip(tries, tries[1:])] == [5, 5]
    world.answers["db"] = ProbeResult(BAD, "no process")
    world.pass_s(20)
    assert world.last("page") == (UNKNOWN, "nobody listens; db, which it needs, is unhealthy")


def test_good_result_during_a_secondary_check_makes_the_resource_healthy() -> None:
    world = World(page=resource("http", tries=2, start_wait_s=0.0, within_s=5.0))
    world.pass_s(10)
    world.answers["page"] = ProbeResult(UNKNOWN, "says nothing")
    while world.watch.next_at() < float("inf") and not any(order.kind == SECONDARY for order in world.watch.orders):
        world.now = world.watch.next_at()
        world.watch.run_due(world.now)
        for order in [one for one in world.watch.orders if one.kind != SECONDARY]:
            world.watch.orders.remove(order)
            world.watch.record_result(world.now, order, world.answers["page"], world.now, None)
    long_look = world.watch.orders.pop()
    world.answers["page"] = WELL
    world.pass_s(10)
    world.watch.record_result(world.now, long_look, ProbeResult(BAD, "not in 30 s either"), world.now, None)
    world.settle()
    assert world.last("page")[0] == GOOD


def test_new_monitor_that_is_never_good_makes_no_running_resource_unhealthy() -> None:
    world = World(db=resource("exec"))
    world.pass_s(20)
    world.resources["page"] = resource("http", "db", start_wait_s=30.0, within_s=5.0)
    world.answers["page"] = ProbeResult(BAD, "nobody listens")
    world.line()
    world.pass_s(300)
    assert world.last("page") == (UNKNOWN, "nobody listens") and world.last("db")[0] == GOOD
    world.answers["page"] = WELL
    world.pass_s(20)
    world.answers["page"] = ProbeResult(BAD, "nobody listens")
    world.pass_s(20)
    assert world.last("page")[0] == BAD


def test_stored_results_show_when_clients_could_not_work(tmp_path) -> None:
    world = World(page=resource("http", start_wait_s=1.0))
    world.pass_s(20)
    world.answers["page"] = WELL._replace(unavailable=Unavailability("reported", "no licence"))
    world.pass_s(20)
    writer = result_history.HistoryWriter(pytest.fail, str(tmp_path))
    for name, sample in world.watch.samples:
        writer.add(name, sample)
    writer.write()
    first, *_, last = result_replay.plot_points(result_history.read(str(tmp_path), "web.page", 0), 10)
    assert "unavailable" not in first and (last["state"], last["unavailable"]) == (GOOD, True)


def test_first_result_after_a_start_does_not_wait_for_the_regular_check() -> None:
    world = World(page=resource("http", every_s=3600.0, start_wait_s=30.0))
    world.answers["page"] = ProbeResult(BAD, "refused")
    world.pass_s(2)
    assert world.told == [] and world.watch.samples == []
    world.answers["page"] = WELL
    world.pass_s(1)
    assert world.told == [("page", GOOD, "fine")]
    asked = len(world.looks)
    world.pass_s(30)
    assert len(world.looks) == asked < 10


@pytest.mark.parametrize("look", [ProbeResult(BAD, "refused"), ProbeResult(UNKNOWN, "no answer in time")])
def test_failing_new_monitor_counts_after_a_start_only_if_it_has_passed_somewhere(look: ProbeResult) -> None:
    world = World(data=resource())
    world.resources["page"] = resource("tcp", start_wait_s=1.0)
    world.answers["page"] = look
    world.seconds["page"] = ProbeResult(BAD, look.text)
    world.line()
    world.pass_s(100)
    told = world.watch.groups["web"].items["page"].reported
    assert told.state == UNKNOWN and "causes no recovery until it has passed once" in told.warning
    world.watch.verified = {DOUBTED + told.definition_key}
    world.run += 1
    world.line()
    world.pass_s(100)
    assert world.last("page")[0] == UNKNOWN
    world.watch.verified.add(told.definition_key)
    world.run += 1
    world.line()
    world.pass_s(100)
    assert world.last("page")[0] == BAD


def restarted_by_smf(world: World, name: str, times: int) -> None:
    """Simulate an SMF restart every 75 s. The coordinator reports the beginning and the end of each start."""
    for _ in range(times):
        world.pass_s(75)
        for _ in range(2):
            world.run += 1
            world.watch.update_groups(
                world.now,
                {
                    "web": {
                        "epoch": 4,
                        "run": world.run,
                        "first_run": 1,
                        "again": {name: world.run},
                        "resources": world.resources,
                    }
                },
            )


def test_resource_that_smf_restarts_repeatedly_excuses_no_other() -> None:
    world = World(log=resource("exec"), page=resource("http", start_wait_s=120.0))
    world.answers["page"] = ProbeResult(BAD, "refused")
    restarted_by_smf(world, "log", 2)
    assert world.last("page") == (BAD, "refused")


def test_smf_restart_renews_the_startup_time_if_the_resource_was_good_in_between() -> None:
    world = World(page=resource("http", start_wait_s=60.0))
    for _ in range(5):
        world.answers["page"] = WELL
        restarted_by_smf(world, "page", 1)
        world.answers["page"] = ProbeResult(BAD, "refused")
        world.pass_s(50)
        assert world.last("page") == (UNKNOWN, "it is still starting: refused")


def test_resource_that_never_comes_up_between_restarts_is_not_excused_for_ever() -> None:
    world = World(page=resource("http", start_wait_s=120.0))
    world.answers["page"] = ProbeResult(BAD, "refused")
    restarted_by_smf(world, "page", 4)
    assert world.last("page") == (BAD, "refused")
    world.told.clear()
    world.pass_s(10)  # the coordinator dropped the result at the last start
    assert world.told == [("page", BAD, "refused")]


def test_a_good_result_becomes_unknown_while_only_starved_checks_follow_it() -> None:
    world = World(data=resource())
    world.pass_s(10)
    world.answers["data"] = ProbeResult(BAD, "not imported", starved=True)
    world.pass_s(40)
    assert world.last("data") == (GOOD, "fine")
    world.pass_s(600)
    state, said = world.last("data")
    assert state == UNKNOWN and "not imported" in said
    assert {how for _, _, how in world.looks} == {PROBE} and BAD not in {state for _, state, _ in world.told}
    world.answers["data"] = WELL
    world.pass_s(10)
    assert world.last("data") == (GOOD, "fine")
