"""Group orders carried out through a fake SMF, in virtual time."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

import pytest

from sundog import runtime
from sundog.config.model import Cluster, Group, NodeSpec, Resource
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import Activate, Deactivate, Permit
from sundog.core.messages.events import Activated, Deactivated, OperatorDisabled, OperatorEnabled
from sundog.daemon.groups import state_poller
from sundog.daemon.groups._collaborators import Collaborators
from sundog.daemon.groups._stop import layered_stop
from sundog.daemon.groups.execution import GroupHost, GroupRunner
from sundog.errors import SundogError
from sundog.resource import exec as exec_type
from sundog.scripts.variables import ScriptVariables
from sundog.solaris import smf_query_cache
from sundog.system.run import CommandMissing, CommandNotRun
from sundog.units import Unit, UnitStates, UnitStatus
from unit.daemon.fake_manager import FakeManager, parse_status
from virtual import threads
from virtual.process import run_in_virtual_time


class EmptyParams(NamedTuple):
    pass


WEB = Group(
    "web",
    ("n1",),
    (Resource("data", "zpool", (), EmptyParams()), Resource("ip", "floating-ip", ("data",), EmptyParams())),
)
SHOP = Cluster("shop", "", {"n1": NodeSpec("n1", ())}, {}, {"web": WEB})
DATA, IP, GROUP = (*(one.unit("web") for one in WEB.resources), WEB.unit)
SEVERAL = {name: replace(WEB, name=name) for name in ("a", "b", "c", "d")}
ORDER = Activate("web", Permit("web", "n1", 4, False, "first start"))


class FakeSmf(GroupHost, FakeManager):
    """Keeps the states in memory. If `obeys` is False, enable and disable do not change them."""

    def __init__(self) -> None:
        self.now: dict[Unit, UnitStatus] = {unit: parse_status("disabled") for unit in (DATA, IP, GROUP)}
        self.calls: list[tuple[str, tuple[str, ...]]] = []
        self.manager = self
        self.refusal = ""
        self.obeys = True
        self.going_down = False
        self.wondered = 0

    def set(self, state: str, *units: Unit) -> None:
        for unit in units or self.now:
            self.now[unit] = parse_status(state)

    def states(self) -> UnitStates:
        self.calls.append(("svcs", ()))
        return dict(self.now)

    def _change(self, what: str, state: str, units: tuple[Unit, ...]) -> None:
        self.calls.append((what, units))
        if self.refusal:
            raise SundogError(self.refusal)
        if self.obeys:
            self.set(state, *units)

    def start(self, units: tuple[Unit, ...]) -> None:
        self._change("enable", "online", units)

    def is_coordinator_disabled(self) -> bool:
        self.wondered += 1
        return self.going_down

    def stop(self, units: tuple[Unit, ...], lasting: bool) -> None:
        self._change("disable for good" if lasting else "disable", "disabled", units)


class Stage:
    def __init__(self, cluster: Cluster) -> None:
        self.smf = FakeSmf()
        self.events: asyncio.Queue[Any] = asyncio.Queue()
        self.swept: list[tuple[str, str]] = []
        self.pool = runtime.current().create_pool(2, "manager")
        self.execution = GroupRunner(
            asyncio.get_running_loop(),
            self.pool,
            self.smf,
            cluster,
            self.events.put_nowait,
            lambda *args, **named: None,
            lambda group, name: self.swept.append((group, name)),
            ScriptVariables("", lambda: cluster, Ledger),
            Collaborators(
                has_leader=lambda: True,
                is_wanted=lambda group: False,
                list_stopping=list,
                is_failing=lambda group: False,
                check_target=lambda group: asyncio.sleep(0, ""),
                confirm_stop=lambda group, is_graceful: None,
                without_released=lambda group: group,
                list_stopped=lambda group: (),
                take_disable=lambda unit: SundogError(""),
                record_commands=lambda group, is_planned: asyncio.sleep(0, ""),
                list_halted=lambda group: (),
                has_newest_ledger=lambda: True,
                watched_path="",
            ),
        )

    def ordered(self) -> list[tuple[str, tuple[str, ...]]]:
        """Return the svcadm calls, in order."""
        return [call for call in self.smf.calls if call[0] != "svcs"]

    def has_requests(self) -> bool:
        return not self.execution.requests.have_ended("web", self.execution.loop.time())

    async def next(self) -> Any:
        return await asyncio.wait_for(self.events.get(), 5)

    async def up(self) -> None:
        await self.execution.adopt({})
        self.execution.activate(ORDER)
        while self.smf.now[GROUP].state.label != "online":
            await asyncio.sleep(0)
        self.execution.record_outcome(GROUP, "web", "start", True, "")
        assert await self.next() == Activated("web", 4, True)


def replace_collaborators(runner, **functions):
    runner.collaborators = runner.collaborators._replace(**functions)


def run_scenario(scene: Callable[[Stage], Any], cluster: Cluster = SHOP) -> None:
    async def run() -> None:
        stage = Stage(cluster)
        try:
            await asyncio.wait_for(scene(stage), 15)
        finally:
            stage.execution.close()
            stage.pool.shutdown()

    run_in_virtual_time(run())


def test_start_is_one_enable_and_ends_with_the_outcome_of_the_group_instance():
    async def scene(stage: Stage) -> None:
        await stage.up()
        assert stage.ordered() == [("enable", (DATA, IP, GROUP))]

    run_scenario(scene)


def test_idle_polls_run_no_svcs_until_the_repository_changes(monkeypatch, tmp_path):
    monkeypatch.setattr(state_poller, "POLL_INTERVAL_S", 0.001)
    monkeypatch.setattr(smf_query_cache, "SETTLE_S", 0.0)
    repository = tmp_path / "svc_nonpersist.db"
    repository.write_text("")

    async def scene(stage: Stage) -> None:
        cache = smf_query_cache.SmfQueryCache(str(repository))
        recalled = []

        def recall_states():
            recalled.append(cache.recall())
            return recalled[-1]

        async def wait_for_polls(count):
            recalled.clear()
            while sum(states is not None for states in recalled) < count:
                await asyncio.sleep(0.001)

        monkeypatch.setattr(stage.smf, "states", partial(cache.run, stage.smf.states))
        monkeypatch.setattr(stage.smf, "recall_states", recall_states)
        stage.smf.set("online")
        assert list(await stage.execution.adopt({})) == ["web"]
        await wait_for_polls(20)
        assert stage.smf.calls == [("svcs", ())]
        stage.smf.set("disabled", GROUP)
        repository.write_text("changed")
        assert await stage.next() == OperatorDisabled("web")

    run_scenario(scene)


def test_stop_is_one_disable_per_layer_and_each_outcome_triggers_a_poll(monkeypatch):
    monkeypatch.setattr(state_poller, "POLL_INTERVAL_S", 3600.0)
    monkeypatch.setattr(state_poller, "_STOP_POLL_DELAYS_S", (3600.0,))

    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.obeys = False
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        while stage.has_requests():
            await asyncio.sleep(0)
        assert stage.ordered()[1:] == [("disable", (IP, GROUP))]
        stage.smf.set("disabled", IP, GROUP)
        stage.execution.record_outcome(IP, "web", "stop", True, "")
        while ("disable", (DATA,)) not in stage.smf.calls or stage.has_requests():
            await asyncio.sleep(0)
        stage.smf.set("disabled")
        stage.execution.record_outcome(DATA, "web", "stop", True, "")
        assert await stage.next() == Deactivated("web", 4, True)

    run_scenario(scene)


def test_poll_begun_before_the_disable_does_not_finish_the_stop():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.smf.obeys = False
        stage.execution.activate(ORDER)
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        stage.execution._apply_states(stage.execution.loop.time(), {})
        assert stage.events.empty()
        assert await stage.next() == Deactivated("web", 4, True)
        assert [what for what, _ in stage.ordered()] == ["enable", "disable", "disable"]

    run_scenario(scene)


def test_refused_enable_fails_the_start_with_its_reason():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.smf.refusal = "svcadm: Permission denied."
        stage.execution.activate(ORDER)
        assert await stage.next() == Activated("web", 4, False, "svcadm: Permission denied.")

    run_scenario(scene)


@pytest.mark.parametrize(("failures", "patience_s", "ok"), [(1, 30.0, True), (4, 30.0, True), (99, 0.2, False)])
def test_failed_disable_is_retried_before_the_stop_fails(
    failures: int, patience_s: float, ok: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """SMF's SIGTERM to the coordinator also kills its svcadm, and the process table may be full.

    Neither justifies a reset.
    """
    monkeypatch.setattr(layered_stop, "RETRY_PERIOD_S", patience_s)

    async def scene(stage: Stage) -> None:
        await stage.up()
        real = stage.smf.stop
        said = ["svcadm failed with status -15"] * failures

        def disable(units: tuple[Unit, ...], lasting: bool) -> None:
            if said:
                raise SundogError(said.pop())
            real(units, lasting)

        stage.smf.stop = disable  # type: ignore[method-assign]
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        assert await stage.next() == Deactivated("web", 4, ok, "" if ok else "svcadm failed with status -15")

    run_scenario(scene)


def test_direct_stop_is_retried_if_no_process_can_be_created() -> None:
    """SMF has given up on a failed start, so the daemon must run the stop."""

    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        full = [CommandNotRun("zpool cannot be run: Resource temporarily unavailable")]

        def sweep(group: str, resource: str) -> None:
            if full:
                raise full.pop()

        stage.execution.direct_stopper.sweep = sweep
        await stage.execution.direct_stopper.stop_resource("web", "data")
        stage.execution.direct_stopper.sweep = lambda group, resource: (_ for _ in ()).throw(CommandMissing("no zpool"))
        with pytest.raises(CommandMissing):
            await stage.execution.direct_stopper.stop_resource("web", "data")

    run_scenario(scene)


def test_delayed_start_can_be_refused_in_favour_of_another_node() -> None:
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.hold(["web"])
        stage.execution.activate(ORDER)
        stage.execution.refuse_held("no space")
        assert await stage.next() == Activated("web", 4, False, "no space")
        stage.execution.deactivate(Deactivate("web", 4, "it has failed"))
        assert await stage.next() == Deactivated("web", 4, True)
        assert stage.ordered() == []

    run_scenario(scene)


def test_group_disabled_by_an_operator_is_noticed_before_the_regular_poll(monkeypatch):
    monkeypatch.setattr(state_poller, "POLL_INTERVAL_S", 3600.0)

    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.set("disabled", GROUP)
        stage.execution.record_outcome(GROUP, "web", "stop", True, "")
        assert await stage.next() == OperatorDisabled("web")

    run_scenario(scene)


def test_svcadm_requests_are_logged(monkeypatch):
    monkeypatch.setattr(state_poller, "POLL_INTERVAL_S", 0.001)

    async def scene(stage: Stage) -> None:
        await stage.up()
        told = []
        stage.execution.log = lambda code, severity, text, group: told.append((code, text))
        stage.smf.set("disabled", GROUP)
        assert await stage.next() == OperatorDisabled("web")
        stage.execution.deactivate(Deactivate("web", 4, "asked"))
        await stage.next()
        stage.smf.set("offline", GROUP)
        assert await stage.next() == OperatorEnabled("web")
        assert [text for code, text in told if code == "ASKED"] == [
            "requested with svcadm: offline web",
            "requested with svcadm: online web",
        ]

    run_scenario(scene)


def test_disable_during_host_shutdown_is_not_an_operator_request():
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.going_down = True
        stage.smf.set("disabled")
        stage.execution.record_outcome(GROUP, "web", "stop", True, "")
        while stage.smf.wondered < 2:
            await asyncio.sleep(0)  # SMF is polled repeatedly
        stage.execution.deactivate(Deactivate("web", 4, "moved to n2"))
        assert await stage.next() == Deactivated("web", 4, True)

    run_scenario(scene)


def test_leftovers_of_a_failed_start_are_stopped_directly():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.activate(ORDER)
        stage.execution.record_outcome(IP, "web", "start", False, "address in use")
        stage.execution.deactivate(Deactivate("web", 4, "the start failed"))
        assert await stage.next() == Deactivated("web", 4, True)
        assert stage.swept == [("web", "ip"), ("web", "data")]

    run_scenario(scene)


def test_stop_all_returns_when_no_group_is_active():
    async def scene(stage: Stage) -> None:
        await stage.up()
        await stage.execution.stop_all()
        assert stage.execution.active() == ()
        assert all(seen.state.label == "disabled" for seen in stage.smf.now.values())

    run_scenario(scene)


def test_delayed_start_uses_the_instances_current_at_its_release():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.hold(("web",))
        stage.execution.activate(ORDER)
        stage.execution.reconfigure(replace(SHOP, groups={"web": replace(WEB, resources=WEB.resources[:1])}))
        assert not stage.ordered()
        stage.execution.hold()
        while stage.smf.now[GROUP].state.label != "online":
            await asyncio.sleep(0)
        assert stage.ordered() == [("enable", (DATA, GROUP))]

    run_scenario(scene)


def test_delayed_start_that_is_cancelled_never_begins():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.hold(("web",))
        stage.execution.activate(ORDER)
        stage.execution.deactivate(Deactivate("web", 4, "an operator took it offline"))
        assert await stage.next() == Deactivated("web", 4, True)
        stage.execution.hold()
        assert not stage.ordered()

    run_scenario(scene)


def test_a_running_group_whose_instances_could_not_be_rewritten_is_really_stopped():
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.execution.hold(("web",))
        stage.execution.deactivate(Deactivate("web", 4, "an operator moves it"))
        assert await stage.next() == Deactivated("web", 4, True)
        assert all(seen.state.label == "disabled" for seen in stage.smf.now.values())
        stage.execution.activate(ORDER)
        stage.execution.refuse_held("svccfg has failed")
        assert await stage.next() == Activated("web", 4, False, "svccfg has failed")

    run_scenario(scene)


def test_an_adopted_group_whose_instances_could_not_be_rewritten_stays_online():
    async def scene(stage: Stage) -> None:
        stage.smf.set("online")
        assert await stage.execution.adopt({}) == {"web": "online"}
        stage.execution.hold(("web",))
        stage.execution.activate(ORDER)
        stage.execution.refuse_held("svccfg has failed")
        assert await stage.next() == Activated("web", 4, True)

    run_scenario(scene)


def test_stop_all_includes_a_disabled_group_that_the_ledger_assigns_here():
    """A failed start may have left resources active, which SMF has not stopped."""

    async def scene(stage: Stage) -> None:
        assert await stage.execution.adopt({"web": "partial"}) == {"web": "partial"}
        await stage.execution.stop_all()
        assert stage.swept == [("web", "ip"), ("web", "data")]

    run_scenario(scene)


def test_stop_all_includes_a_group_that_the_first_ledger_assigns_here():
    """The vote file was lost, so the assignment was unknown when the daemon started."""

    async def scene(stage: Stage) -> None:
        assert await stage.execution.adopt({}) == {}
        stage.execution.adopt_assigned({"web": "stop-failed"})
        assert stage.execution.active() == ("web",)
        await stage.execution.stop_all()
        assert stage.swept == [("web", "ip"), ("web", "data")]

    run_scenario(scene)


def test_enable_that_fails_after_the_stop_order_does_not_fail_the_stop():
    async def scene(stage: Stage) -> None:
        gate = threads.Event()

        def hangs(units: tuple[Unit, ...]) -> None:
            gate.wait(5)
            raise SundogError("'svcadm enable' did not end within 60 s")

        stage.smf.start = hangs  # type: ignore[method-assign]
        await stage.execution.adopt({})
        stage.execution.activate(ORDER)
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        gate.set()
        assert await stage.next() == Deactivated("web", 4, True)

    run_scenario(scene)


def test_hung_direct_stops_do_not_block_the_start_of_other_groups():
    async def scene(stage: Stage) -> None:
        hangs = threads.Event()
        begun = threads.Queue()

        def sweep(group: str, name: str) -> None:
            begun.put(group)
            hangs.wait(10)

        stage.execution.direct_stopper.sweep = sweep
        await stage.execution.adopt(dict.fromkeys(SEVERAL, "partial"))
        for name in SEVERAL:
            stage.execution.deactivate(Deactivate(name, 0, "it failed"))
        for _ in SEVERAL:
            await asyncio.get_running_loop().run_in_executor(None, begun.get)
        stage.execution.activate(ORDER)
        while stage.smf.now[GROUP].state.label != "online":
            await asyncio.sleep(0.01)
        hangs.set()

    run_scenario(scene, replace(SHOP, groups={"web": WEB, **SEVERAL}))


COMMAND = replace(
    WEB, resources=(WEB.resources[0], Resource("app", "exec", ("data",), exec_type.Params(start="/tank/start")))
)
APP = COMMAND.resources[1].unit("web")


def test_start_and_operators_stop_are_noticed_at_once_if_the_group_unit_runs_no_methods(monkeypatch):
    monkeypatch.setattr(state_poller, "POLL_INTERVAL_S", 3600.0)

    async def scene(stage: Stage) -> None:
        stage.smf.has_group_methods = False
        await stage.execution.adopt({})
        stage.execution.activate(ORDER)
        while stage.has_requests():
            await asyncio.sleep(0)
        stage.execution.record_outcome(IP, "web", "start", True, "")
        assert await stage.next() == Activated("web", 4, True)
        stage.execution.poller.end_fast_polls()
        stage.smf.set("disabled", GROUP)
        stage.execution.record_outcome(IP, "web", "stop", True, "")
        assert await stage.next() == OperatorDisabled("web")

    run_scenario(scene)
