"""The cause that a stop command is given when the service manager stops it before the coordinator has ordered that."""

import asyncio
from dataclasses import replace

import pytest

from sundog.config.model import Resource
from sundog.daemon.groups import execution, state_poller
from sundog.errors import SundogError
from sundog.resource import exec as exec_type
from unit.daemon.groups.test_execution import GROUP, SHOP, WEB, run_scenario
from virtual import threads

SCRIPT = Resource("app", "exec", (), exec_type.Params(start="/opt/app", stop="/opt/app", environment="clusterpro"))
CLUSTER = replace(SHOP, groups={"web": replace(WEB, resources=(SCRIPT,))})


@pytest.fixture(autouse=True)
def without_polls(monkeypatch):
    monkeypatch.setattr(state_poller, "POLL_INTERVAL_S", 3600.0)


async def adopt_running_group(stage):
    stage.smf.set("online", GROUP, SCRIPT.unit("web"))
    assert list(await stage.execution.adopt({})) == ["web"]


async def ask_cause(stage):
    variables = await stage.execution.stop_variables("web", "app")
    return variables["SUNDOG_CAUSE"], variables["CLP_FACTOR"]


@pytest.mark.parametrize(
    ("group_state", "is_coordinator_disabled", "expected"),
    [
        ("disabled", True, ("shutdown", "SERVERSHUTDOWN")),
        ("online", True, ("smf-restart", "RESOURCERESTART")),  # the disabled coordinator waits to hand the group over
        ("online", False, ("smf-restart", "RESOURCERESTART")),
        ("disabled", False, ("smf-restart", "RESOURCERESTART")),
    ],
)
def test_shutdown_is_the_cause_before_a_poll_has_revealed_it(group_state, is_coordinator_disabled, expected):
    async def scene(stage):
        await adopt_running_group(stage)
        stage.smf.set(group_state, GROUP)
        stage.smf.going_down = is_coordinator_disabled
        assert await ask_cause(stage) == expected

    run_scenario(scene, CLUSTER)


def test_stop_methods_that_run_at_once_share_a_query_and_a_later_one_does_not(monkeypatch):
    queries = []

    async def scene(stage):
        await adopt_running_group(stage)
        states = stage.smf.states
        monkeypatch.setattr(stage.smf, "states", lambda: queries.append(1) or states())
        assert await ask_cause(stage) == ("smf-restart", "RESOURCERESTART")
        stage.smf.set("disabled", GROUP)
        stage.smf.going_down = True
        assert set(await asyncio.gather(*(ask_cause(stage) for _ in range(100)))) == {("shutdown", "SERVERSHUTDOWN")}
        assert len(queries) == 2  # the hundred have all asked before their query begins

    run_scenario(scene, CLUSTER)


@pytest.mark.parametrize("is_shutdown_known", [False, True])
@pytest.mark.parametrize("hangs", [False, True])
def test_stop_gets_its_variables_although_the_service_manager_does_not_answer(monkeypatch, hangs, is_shutdown_known):
    monkeypatch.setattr(execution, "_SHUTDOWN_QUERY_TIMEOUT_S", 0.01)
    answered = threads.Event()

    def fail():
        if hangs:
            answered.wait(30)
        raise SundogError("svcs has failed")

    async def scene(stage):
        await adopt_running_group(stage)
        monkeypatch.setattr(stage.smf, "states", fail)
        if is_shutdown_known:
            stage.execution.shutting_down.set()
        try:
            assert (await ask_cause(stage))[1] == ("SERVERSHUTDOWN" if is_shutdown_known else "RESOURCERESTART")
        finally:
            answered.set()

    run_scenario(scene, CLUSTER)
