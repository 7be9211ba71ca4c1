"""Group orders carried out through a fake SMF, with a real thread pool and real time."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any, Callable, Mapping, NamedTuple

import pytest

from sundog.config.model import Cluster, Group, NodeSpec, Resource
from sundog.core.ledger.effects import Activate, Deactivate, Permit
from sundog.core.ledger.events import Activated, Deactivated, OperatorDisabled, OperatorEnabled
from sundog.daemon.groups import execute, stopping
from sundog.daemon.groups.execute import GroupExecutor, ServiceManager
from sundog.daemon.groups.track import InstanceStatus
from sundog.errors import SundogError
from sundog.resource.exec import CommandAbsent, CommandRefused, CommandStatus
from sundog.solaris.run import CommandMissing, CommandNotRun


class Nothing(NamedTuple):
    pass


WEB = Group(
    "web", ("n1",), (Resource("data", "zpool", (), Nothing()), Resource("ip", "floating-ip", ("data",), Nothing()))
)
SHOP = Cluster("shop", "", {"n1": NodeSpec("n1", ())}, {}, {"web": WEB})
DATA, IP, GROUP = (*(one.instance("web") for one in WEB.resources), WEB.instance)
SEVERAL = {name: replace(WEB, name=name) for name in ("a", "b", "c", "d")}
ORDER = Activate("web", Permit("web", "n1", 4, False, "first start"))


class Table(ServiceManager):
    """Keeps the states in memory. If `obeys` is False, enable and disable do not change them."""

    def __init__(self) -> None:
        self.now: dict[str, InstanceStatus] = {fmri: InstanceStatus("disabled", False) for fmri in (DATA, IP, GROUP)}
        self.calls: list[tuple[str, tuple[str, ...]]] = []
        self.refusal = ""
        self.obeys = True
        self.going_down = False
        self.wondered = 0

    def set(self, state: str, *fmris: str) -> None:
        for fmri in fmris or self.now:
            self.now[fmri] = InstanceStatus(state.rstrip("*"), state.endswith("*"))

    def states(self) -> Mapping[str, InstanceStatus]:
        self.calls.append(("svcs", ()))
        return dict(self.now)

    def _change(self, what: str, state: str, fmris: tuple[str, ...]) -> None:
        self.calls.append((what, fmris))
        if self.refusal:
            raise SundogError(self.refusal)
        if self.obeys:
            self.set(state, *fmris)

    def enable(self, fmris: tuple[str, ...]) -> None:
        self._change("enable", "online", fmris)

    def is_coordinator_disabled(self) -> bool:
        self.wondered += 1
        return self.going_down

    def disable(self, fmris: tuple[str, ...], lasting: bool) -> None:
        self._change("disable for good" if lasting else "disable", "disabled", fmris)


class Stage:
    def __init__(self, cluster: Cluster) -> None:
        self.smf = Table()
        self.events: "asyncio.Queue[Any]" = asyncio.Queue()
        self.swept: list[tuple[str, str]] = []
        self.pool = ThreadPoolExecutor(2)
        self.execution = GroupExecutor(
            asyncio.get_running_loop(),
            self.pool,
            self.smf,
            cluster,
            self.events.put_nowait,
            lambda *args, **named: None,
            lambda group, name: self.swept.append((group, name)),
        )

    def ordered(self) -> list[tuple[str, tuple[str, ...]]]:
        """Return the svcadm calls, in order."""
        return [call for call in self.smf.calls if call[0] != "svcs"]

    async def next(self) -> Any:
        return await asyncio.wait_for(self.events.get(), 5)

    async def up(self) -> None:
        await self.execution.adopt({})
        self.execution.activate(ORDER)
        while self.smf.now[GROUP].state != "online":
            await asyncio.sleep(0)
        self.execution.record_outcome(GROUP, "web", "start", True, "")
        assert await self.next() == Activated("web", 4, True)


def play(scene: Callable[[Stage], Any], cluster: Cluster = SHOP) -> None:
    async def run() -> None:
        stage = Stage(cluster)
        try:
            await asyncio.wait_for(scene(stage), 15)
        finally:
            stage.execution.close()
            stage.pool.shutdown()

    asyncio.run(run())


def test_activating_is_one_enable_of_all_instances_and_ends_with_the_groups_own_outcome():
    async def scene(stage: Stage) -> None:
        await stage.up()
        assert stage.ordered() == [("enable", (DATA, IP, GROUP))]

    play(scene)


def test_stopping_is_one_disable_a_layer_and_each_outcome_has_it_looked_at(monkeypatch):
    monkeypatch.setattr(execute, "POLL_INTERVAL_S", 3600.0)
    monkeypatch.setattr(execute, "_STOP_POLL_DELAYS_S", (3600.0,))

    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.obeys = False
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        while stage.execution._pending["web"]:
            await asyncio.sleep(0)
        assert stage.ordered()[1:] == [("disable", (IP, GROUP))]
        stage.smf.set("disabled", IP, GROUP)
        stage.execution.record_outcome(IP, "web", "stop", True, "")
        while ("disable", (DATA,)) not in stage.smf.calls or stage.execution._pending["web"]:
            await asyncio.sleep(0)
        stage.smf.set("disabled")
        stage.execution.record_outcome(DATA, "web", "stop", True, "")
        assert await stage.next() == Deactivated("web", 4, True)

    play(scene)


def test_a_look_begun_before_the_disable_does_not_end_the_stop():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.smf.obeys = False
        stage.execution.activate(ORDER)
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        stage.execution._apply_states(stage.execution.loop.time(), {})
        assert stage.events.empty()
        assert await stage.next() == Deactivated("web", 4, True)
        assert [what for what, _ in stage.ordered()] == ["enable", "disable", "disable"]

    play(scene)


def test_an_enable_that_is_refused_ends_the_activation_with_the_reason():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.smf.refusal = "svcadm: Permission denied."
        stage.execution.activate(ORDER)
        assert await stage.next() == Activated("web", 4, False, "svcadm: Permission denied.")

    play(scene)


@pytest.mark.parametrize(("failures", "patience_s", "ok"), [(1, 30.0, True), (4, 30.0, True), (99, 0.2, False)])
def test_a_disable_that_fails_is_ordered_again_for_long_before_the_group_counts_as_not_stopping(
    failures: int, patience_s: float, ok: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """SMF's SIGTERM to the coordinator also kills its svcadm, and the process table may be full.

    Neither justifies a reset.
    """
    monkeypatch.setattr(stopping, "RETRY_PERIOD_S", patience_s)

    async def scene(stage: Stage) -> None:
        await stage.up()
        real = stage.smf.disable
        said = ["svcadm failed with status -15"] * failures

        def disable(fmris: tuple[str, ...], lasting: bool) -> None:
            if said:
                raise SundogError(said.pop())
            real(fmris, lasting)

        stage.smf.disable = disable  # type: ignore[method-assign]
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        assert await stage.next() == Deactivated("web", 4, ok, "" if ok else "svcadm failed with status -15")

    play(scene)


def test_a_direct_stop_for_which_there_is_no_process_is_tried_again() -> None:
    """SMF has given up on a failed start, so the daemon must run the stop."""

    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        full = [CommandNotRun("zpool cannot be run: Resource temporarily unavailable")]

        def sweep(group: str, resource: str) -> None:
            if full:
                raise full.pop()

        stage.execution.sweep = sweep
        await stage.execution._stop_directly("web", "data")
        stage.execution.sweep = lambda group, resource: (_ for _ in ()).throw(CommandMissing("no zpool"))
        with pytest.raises(CommandMissing):
            await stage.execution._stop_directly("web", "data")

    play(scene)


def test_a_start_that_waits_for_its_instances_may_be_left_to_another_node() -> None:
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.hold(["web"])
        stage.execution.activate(ORDER)
        stage.execution.refuse_held("no space")
        assert await stage.next() == Activated("web", 4, False, "no space")
        stage.execution.deactivate(Deactivate("web", 4, "it has failed"))
        assert await stage.next() == Deactivated("web", 4, True)
        assert stage.ordered() == []

    play(scene)


def test_a_group_that_an_operator_disables_is_not_left_to_the_regular_look(monkeypatch):
    monkeypatch.setattr(execute, "POLL_INTERVAL_S", 3600.0)

    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.set("disabled", GROUP)
        stage.execution.record_outcome(GROUP, "web", "stop", True, "")
        assert await stage.next() == OperatorDisabled("web")

    play(scene)


def test_what_is_asked_by_svcadm_is_in_the_journal(monkeypatch):
    monkeypatch.setattr(execute, "POLL_INTERVAL_S", 0.001)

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

    play(scene)


def test_a_host_that_goes_down_disables_its_groups_and_that_is_no_operators_word():
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.going_down = True
        stage.smf.set("disabled")
        stage.execution.record_outcome(GROUP, "web", "stop", True, "")
        while stage.smf.wondered < 2:
            await asyncio.sleep(0)  # SMF is polled repeatedly
        stage.execution.deactivate(Deactivate("web", 4, "moved to n2"))
        assert await stage.next() == Deactivated("web", 4, True)

    play(scene)


def test_what_a_failed_start_left_is_stopped_directly():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.activate(ORDER)
        stage.execution.record_outcome(IP, "web", "start", False, "address in use")
        stage.execution.deactivate(Deactivate("web", 4, "the start failed"))
        assert await stage.next() == Deactivated("web", 4, True)
        assert stage.swept == [("web", "ip"), ("web", "data")]

    play(scene)


def test_stopping_everything_returns_when_nothing_is_left():
    async def scene(stage: Stage) -> None:
        await stage.up()
        await stage.execution.stop_all()
        assert stage.execution.active() == ()
        assert all(seen.state == "disabled" for seen in stage.smf.now.values())

    play(scene)


def test_a_start_that_is_held_begins_when_it_is_let_go_with_the_instances_of_then():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.hold(("web",))
        stage.execution.activate(ORDER)
        stage.execution.reconfigure(replace(SHOP, groups={"web": replace(WEB, resources=WEB.resources[:1])}))
        assert not stage.ordered()
        stage.execution.hold()
        while stage.smf.now[GROUP].state != "online":
            await asyncio.sleep(0)
        assert stage.ordered() == [("enable", (DATA, GROUP))]

    play(scene)


def test_a_start_that_is_taken_back_while_it_is_held_is_stopped_and_never_begins():
    async def scene(stage: Stage) -> None:
        await stage.execution.adopt({})
        stage.execution.hold(("web",))
        stage.execution.activate(ORDER)
        stage.execution.deactivate(Deactivate("web", 4, "an operator took it offline"))
        assert await stage.next() == Deactivated("web", 4, True)
        stage.execution.hold()
        assert not stage.ordered()

    play(scene)


def test_a_running_group_whose_instances_could_not_be_rewritten_is_really_stopped():
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.execution.hold(("web",))
        stage.execution.deactivate(Deactivate("web", 4, "an operator moves it"))
        assert await stage.next() == Deactivated("web", 4, True)
        assert all(seen.state == "disabled" for seen in stage.smf.now.values())
        stage.execution.activate(ORDER)
        stage.execution.refuse_held("svccfg has failed")
        assert await stage.next() == Activated("web", 4, False, "svccfg has failed")

    play(scene)


def test_an_adopted_group_whose_instances_could_not_be_rewritten_stays_online():
    async def scene(stage: Stage) -> None:
        stage.smf.set("online")
        assert await stage.execution.adopt({}) == {"web": "online"}
        stage.execution.hold(("web",))
        stage.execution.activate(ORDER)
        stage.execution.refuse_held("svccfg has failed")
        assert await stage.next() == Activated("web", 4, True)

    play(scene)


def test_what_the_ledger_has_here_is_stopped_with_the_rest_though_all_of_it_is_disabled():
    """A failed start may have left resources active, which SMF has not stopped."""

    async def scene(stage: Stage) -> None:
        assert await stage.execution.adopt({"web": "partial"}) == {"web": "partial"}
        await stage.execution.stop_all()
        assert stage.swept == [("web", "ip"), ("web", "data")]

    play(scene)


def test_what_the_first_ledger_says_of_here_is_stopped_with_the_rest_too():
    """The vote file was lost, so the assignment was unknown when the daemon started."""

    async def scene(stage: Stage) -> None:
        assert await stage.execution.adopt({}) == {}
        stage.execution.adopt_assigned({"web": "stop-failed"})
        assert stage.execution.active() == ("web",)
        await stage.execution.stop_all()
        assert stage.swept == [("web", "ip"), ("web", "data")]

    play(scene)


def test_an_enable_that_fails_after_the_stop_was_ordered_is_no_failed_stop():
    async def scene(stage: Stage) -> None:
        gate = threading.Event()

        def hangs(fmris: tuple[str, ...]) -> None:
            gate.wait(5)
            raise SundogError("'svcadm enable' did not end within 60 s")

        stage.smf.enable = hangs  # type: ignore[method-assign]
        await stage.execution.adopt({})
        stage.execution.activate(ORDER)
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        gate.set()
        assert await stage.next() == Deactivated("web", 4, True)

    play(scene)


def test_sweeps_that_hang_keep_no_other_group_from_starting():
    async def scene(stage: Stage) -> None:
        hangs = threading.Event()
        begun = threading.Semaphore(0)

        def sweep(group: str, name: str) -> None:
            begun.release()
            hangs.wait(10)

        stage.execution.sweep = sweep
        await stage.execution.adopt(dict.fromkeys(SEVERAL, "partial"))
        for name in SEVERAL:
            stage.execution.deactivate(Deactivate(name, 0, "it failed"))
        for _ in SEVERAL:
            await asyncio.get_running_loop().run_in_executor(None, begun.acquire)
        stage.execution.activate(ORDER)
        while stage.smf.now[GROUP].state != "online":
            await asyncio.sleep(0.01)
        hangs.set()

    play(scene, replace(SHOP, groups={"web": WEB, **SEVERAL}))


COMMAND = replace(WEB, resources=(WEB.resources[0], Resource("app", "exec", ("data",), Nothing())))
APP = COMMAND.resources[1].instance("web")


def stopped(error: SundogError, started: str = "") -> bool:
    """Return whether the group counts as stopped after this result of its stop command.

    `started` is the start's outcome.
    """
    said = []

    async def scene(stage: Stage) -> None:
        def sweep(group: str, name: str) -> None:
            if name == "app":
                raise error

        stage.execution.sweep = sweep
        await stage.execution.adopt({"web": "partial"})
        if started:
            stage.execution.record_outcome(APP, "web", "start", False, started)
        stage.execution.deactivate(Deactivate("web", 0, "it has failed"))
        said.append((await stage.next()).ok)

    play(scene, replace(SHOP, groups={"web": COMMAND}))
    return said[0]


def test_the_stop_of_a_command_that_never_started_may_fail():
    """The command itself, and the server that it would stop, may be on a pool that was never imported."""
    assert stopped(CommandAbsent("stop command '/tank/stop' failed with status 127"))
    assert stopped(CommandRefused("stop command 'pg_ctl stop -D /tank/pg' failed with status 1"))


@pytest.mark.parametrize(
    "error",
    [
        CommandStatus("stop command '/opt/app/stop' was ended by signal 15"),
        CommandStatus("stop command '/opt/app/stop' did not come back within 60 s"),
        SundogError("app cannot be stopped: Resource temporarily unavailable"),
    ],
)
def test_but_not_one_that_was_never_run_or_did_not_end_by_itself(error):
    assert not stopped(error)


def test_a_command_whose_start_has_failed_may_have_gone_with_its_pool_and_nothing_else_excuses_it():
    """Otherwise a command on a pool that fails to start would reset one host after another."""
    assert stopped(CommandAbsent("stop command '/tank/stop' failed with status 127"), "failed with status 1")
    assert not stopped(CommandRefused("stop command '/tank/stop' failed with status 1"), "failed with status 1")
