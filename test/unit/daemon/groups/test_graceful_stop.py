"""Restarts and graceful stops as orders to SMF, and the checks before and during a stop."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from sundog.config.model import Group, Steps
from sundog.core.cause import codes
from sundog.core.messages.effects import Deactivate, Restart
from sundog.core.messages.events import Deactivated, Restarted
from sundog.daemon.groups import execution, state_poller
from sundog.daemon.groups._stop import stop_checks
from sundog.daemon.status.progress import describe_progress
from sundog.errors import SundogError
from unit.daemon.groups.test_execution import DATA, GROUP, IP, SHOP, WEB, Stage, replace_collaborators, run_scenario
from virtual import threads

RESTART = Restart("web", 4, "data", "data does not answer")
GENTLE = Deactivate("web", 4, "an operator moves it to n2", graceful=True)
ANN = "process 312 (sh) of ann sits in /tank"


@pytest.fixture(autouse=True)
def soon(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state_poller, "POLL_INTERVAL_S", 0.05)
    monkeypatch.setattr(stop_checks, "FIRST_CHECK_DELAY_S", 0.05)
    monkeypatch.setattr(stop_checks, "CHECK_INTERVAL_S", 0.05)


def test_restart_disables_in_layers_and_leaves_the_group_instance_alone() -> None:
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.execution.restart(RESTART)
        assert await stage.next() == Restarted("web", 4, "data", True)
        assert stage.ordered()[1:] == [("disable", (IP,)), ("disable", (DATA,)), ("enable", (DATA, IP))]

    run_scenario(scene)


def test_second_of_two_concurrent_restarts_waits() -> None:
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.execution.restart(RESTART)
        stage.execution.restart(replace(RESTART, resource="ip"))
        assert await stage.next() == Restarted("web", 4, "data", True)
        assert await stage.next() == Restarted("web", 4, "ip", True)
        assert [what for what, _ in stage.ordered()[1:]] == ["disable", "disable", "enable", "disable", "enable"]

    run_scenario(scene)


@pytest.mark.parametrize("resource", ["data", "gone"])
def test_resource_that_does_not_run_here_is_not_restarted(resource: str) -> None:
    async def scene(stage: Stage) -> None:
        if resource == "gone":
            await stage.up()
        stage.execution.restart(replace(RESTART, resource=resource))
        answer = await stage.next()
        assert (type(answer), answer.ok) == (Restarted, False)

    run_scenario(scene)


def with_script(text: str, path: Any) -> Any:
    path.write_text(text)
    path.chmod(0o755)
    steps = Steps(script=str(path))
    return replace(
        SHOP, groups={"web": replace(WEB, resources=tuple(replace(one, steps=steps) for one in WEB.resources))}
    )


def test_recovery_script_runs_before_the_restart_and_gets_the_reason(tmp_path: Any) -> None:
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.execution.restart(RESTART)
        await stage.next()
        assert (tmp_path / "said").read_text() == "restart web data data does not answer\n"

    run_scenario(
        scene,
        with_script(
            f"#!/bin/sh\necho $SUNDOG_STEP $SUNDOG_GROUP $SUNDOG_RESOURCE $SUNDOG_REASON >{tmp_path}/said\n",
            tmp_path / "script",
        ),
    )


@pytest.mark.parametrize(("code", "step"), [(codes.FAILOVER, "move"), (codes.FINAL_STOP, "final")])
def test_recovery_script_runs_before_an_unhealthy_group_stops(code: str, step: str, tmp_path: Any) -> None:
    async def scene(stage: Stage) -> None:
        await stage.up()
        cause = codes.Cause(code, "n1", resource="data", detail="no answer")
        stage.execution.deactivate(Deactivate("web", 4, "for people", cause=cause))
        assert await stage.next() == Deactivated("web", 4, True)
        assert (tmp_path / "said").read_text() == f"{step} data\n"
        await stage.up()
        stage.execution.deactivate(Deactivate("web", 4, "an operator takes it offline"))
        assert (await stage.next()).ok
        assert (tmp_path / "said").read_text().count("\n") == 1

    run_scenario(
        scene, with_script(f"#!/bin/sh\necho $SUNDOG_STEP $SUNDOG_RESOURCE >>{tmp_path}/said\n", tmp_path / "script")
    )


@pytest.mark.parametrize("text", ["#!/bin/sh\necho no space; exit 3\n", "#!/nowhere\n"])
def test_failed_recovery_script_is_logged_and_blocks_nothing(text: str, tmp_path: Any) -> None:
    told: list[tuple[Any, ...]] = []

    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.execution.log = lambda *args, **named: told.append(args)
        stage.execution.restart(RESTART)
        assert (await stage.next()).ok

    run_scenario(scene, with_script(text, tmp_path / "script"))
    assert told[0][0] == "SCRIPT-FAILED"
    assert "nowhere" in text or told[0][2].endswith("status 3 (output: no space)")


def holding(stage: Stage, answer: Callable[[str], list[str]]) -> None:
    stage.smf.holders = lambda group, name: answer(name)  # type: ignore[method-assign]


def test_blocked_graceful_stop_stops_nothing_and_names_the_process() -> None:
    async def scene(stage: Stage) -> None:
        await stage.up()
        holding(stage, lambda name: [ANN] if name == "data" else [])
        stage.execution.deactivate(GENTLE)
        assert await stage.next() == Deactivated("web", 4, False, ANN, aborted=True)
        assert len(stage.ordered()) == 1
        stage.execution.deactivate(replace(GENTLE, graceful=False))
        assert await stage.next() == Deactivated("web", 4, True)

    run_scenario(scene)


@pytest.mark.parametrize("how", ["fails", "hangs"])
def test_failed_check_for_blocking_processes_stops_nothing(how: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stop_checks, "CHECK_TIMEOUT_S", 0.2)

    async def scene(stage: Stage) -> None:
        late = threads.Event()

        def answer(name: str) -> list[str]:
            if how == "fails":
                raise SundogError("fuser did not end")
            late.wait(10)
            return [ANN]

        await stage.up()
        holding(stage, answer)
        stage.execution.deactivate(GENTLE)
        result = await stage.next()
        assert result.aborted and "could not be checked" in result.reason
        assert len(stage.ordered()) == 1
        late.set()

    run_scenario(scene)


@pytest.mark.parametrize("check", ["target", "processes"])
def test_host_shutdown_does_not_wait_for_a_check_in_progress(check: str) -> None:
    async def scene(stage: Stage) -> None:
        late = threads.Event()
        await stage.up()
        holding(stage, lambda name: late.wait(600) and [ANN])
        if check == "target":
            replace_collaborators(stage.execution, check_target=lambda group: asyncio.sleep(600, "not ready"))
        stage.execution.deactivate(GENTLE)
        await asyncio.sleep(1)
        stage.execution.shutting_down.set()
        assert await stage.next() == Deactivated("web", 4, True)
        late.set()

    run_scenario(scene)


def test_forced_stop_does_not_wait_for_the_stop_checks() -> None:
    async def scene(stage: Stage) -> None:
        late = threads.Event()
        await stage.up()
        holding(stage, lambda name: [ANN] if late.wait(10) else [])
        stage.execution.deactivate(GENTLE)
        stage.execution.deactivate(replace(GENTLE, graceful=False))
        assert await stage.next() == Deactivated("web", 4, True)
        late.set()

    run_scenario(scene)


def test_restart_does_not_lose_a_stop_that_waits_for_its_checks() -> None:
    async def scene(stage: Stage) -> None:
        late = threads.Event()
        await stage.up()
        holding(stage, lambda name: [] if late.wait(10) else [ANN])
        stage.execution.deactivate(GENTLE)
        stage.execution.restart(RESTART)
        assert (await stage.next()).ok
        late.set()
        assert await stage.next() == Deactivated("web", 4, True)

    run_scenario(scene)


SUSPENDED = "pool tank is suspended"


@pytest.mark.parametrize("gentle", [False, True])
def test_stop_of_a_group_on_a_suspended_pool_fails_at_once(gentle: bool) -> None:
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.lost = lambda group: SUSPENDED  # type: ignore[method-assign]
        stage.smf.obeys = False
        stage.execution.deactivate(replace(GENTLE, graceful=gentle))
        assert await stage.next() == Deactivated("web", 4, False, SUSPENDED)
        assert len(stage.ordered()) == (1 if gentle else 2)

    run_scenario(scene)


def test_lingering_processes_are_known_during_the_stop() -> None:
    async def scene(stage: Stage) -> None:
        await stage.up()
        stage.smf.obeys = False
        asked = threads.Event()

        def lingering(group: Group) -> dict[str, str]:
            asked.set()
            return {"ip": "process 313 (httpd)"}

        stage.smf.lingering = lingering  # type: ignore[method-assign]
        stage.execution.deactivate(replace(GENTLE, graceful=False))
        stage.smf.set("online*", DATA, IP)
        while not describe_progress(stage.execution, "web").get("waits_for", "").startswith("data is being exported"):
            await execution.asyncio.sleep(0.01)
        while (
            "; process 313 (httpd) of ip still running, to be killed at "
            not in describe_progress(stage.execution, "web")["waits_for"]
        ):
            await execution.asyncio.sleep(0.01)
        stage.smf.set("maintenance", IP)
        while "process 313" in describe_progress(stage.execution, "web")["waits_for"]:
            await execution.asyncio.sleep(0.01)
        stage.smf.set("disabled", DATA, IP, GROUP)
        assert await stage.next() == Deactivated("web", 4, True)
        assert describe_progress(stage.execution, "web") == {}

    run_scenario(scene)
