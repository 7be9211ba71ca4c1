"""The coordinator tries fence devices in order, is not stalled by one that hangs, and reports one result per order."""

import asyncio
import errno
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

import pytest

from sundog.config.model import FenceLevel
from sundog.config.sections.fence_agents import Agent
from sundog.core.messages.effects import Fence
from sundog.daemon.fence_devices import access
from sundog.errors import SundogError
from sundog.fence import agent
from sundog.fence.manual import Params as Manual
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device
from unit.fence.fake_devices import FenceEnvironment, level
from virtual.process import Process, run_in_virtual_time


def run(scenario: Callable[[], "Coroutine[Any, Any, None]"]) -> None:
    run_in_virtual_time(scenario(), 30)


def test_levels_are_tried_in_order_and_the_result_names_the_boot() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"), level("10.0.0.2")))
        world.dead = ["10.0.0.1"]
        fencer = world.fencer()
        fencer.fence(Fence("n1", "boot1", "it is silent"))
        done = await world.done.get()
        assert (done.node, done.boot_id, done.ok) == ("n1", "boot1", True)
        await asyncio.gather(*world.tasks)
        assert world.power["n1"] == ON, "after: start"
        assert any("FENCE-LEVEL n1 n1, level 1: 10.0.0.1 does not answer" in line for line in world.journal)
        fencer.close()

    run(scenario)


def test_node_is_not_powered_on_after_stay_off_or_if_it_was_already_off() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1", after="stay-off"),), n2=(level("10.0.0.2"),))
        world.power["n2"] = OFF
        fencer = world.fencer()
        for node in ("n1", "n2"):
            fencer.fence(Fence(node, "b", "x"))
            assert (await world.done.get()).ok
        await asyncio.gather(*world.tasks)
        assert world.power == {"n1": OFF, "n2": OFF}
        fencer.close()

    run(scenario)


def test_failure_of_all_levels_reports_each_error() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"), level("10.0.0.2")))
        world.dead = ["10.0.0.1", "10.0.0.2"]
        fencer = world.fencer()
        fencer.fence(Fence("n1", "b", "x"))
        done = await world.done.get()
        assert not done.ok and done.reason == "10.0.0.1 does not answer; 10.0.0.2 does not answer"
        fencer.fence(Fence("n2", "b", "x"))
        assert (await world.done.get()).reason == "no fence device is configured"
        fencer.close()

    run(scenario)


def test_hanging_device_times_out_and_delays_no_other(monkeypatch: Any) -> None:
    monkeypatch.setattr(access, "_GRACE_S", 0.0)

    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1", timeout_s=1.0),), n2=(level("10.0.0.2"),))
        world.hung = ["10.0.0.1"]
        fencer = world.fencer()
        fencer.fence(Fence("n1", "b", "x"))
        fencer.fence(Fence("n2", "b", "x"))
        first = await world.done.get()
        second = await world.done.get()
        assert (first.node, first.ok) == ("n2", True)
        assert (second.node, second.ok) == ("n1", False) and "did not respond within" in second.reason
        world.go.set()
        fencer.close()

    run(scenario)


def test_fencing_that_is_no_longer_needed_ends_before_the_next_level() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"), level("10.0.0.2")))
        world.dead = ["10.0.0.1"]
        world.needed = False
        fencer = world.fencer()
        fencer.fence(Fence("n1", "b", "x"))
        done = await world.done.get()
        assert not done.ok and done.reason.endswith("fencing is no longer needed") and world.asked == ["10.0.0.1"]
        fencer.close()

    run(scenario)


def test_node_that_returns_while_its_device_is_read_is_not_powered_off() -> None:
    """A management board may take its whole timeout to report the power state."""

    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),))
        world.hung = ["10.0.0.1"]
        fencer = world.fencer()
        fencer.fence(Fence("n1", "b", "x"))
        while not world.asked:
            await asyncio.sleep(0.005)
        world.needed = False
        world.go.set()
        done = await world.done.get()
        assert not done.ok and "fencing is no longer needed" in done.reason and not world.power
        fencer.close()

    run(scenario)


def test_device_test_changes_nothing_and_keeps_its_results() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),), n2=(level("10.0.0.2"),), n9=(level("10.0.0.9"),))
        world.dead = ["10.0.0.2"]
        fencer = world.fencer()
        states = await fencer.test()
        assert states["n1"][0]["state"] == ON and states["n2"][0]["error"] == "10.0.0.2 does not answer"
        assert states["n9"][0]["state"] == "untested", "a node's own controller is tested by the other nodes"
        assert world.power == {} and [line.split()[0] for line in world.journal] == ["FENCE-UNREACHABLE"]
        world.dead = []
        assert (await fencer.test("n2"))["n2"][0]["error"] == ""
        assert world.journal[-1].startswith("FENCE-REACHABLE n2")
        fencer.close()

    run(scenario)


def test_device_without_a_power_state_fails_its_test() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"), FenceLevel("manual", Manual())))
        world.power["n1"] = UNKNOWN
        fencer = world.fencer()
        board, operator = (await fencer.test())["n1"]
        assert board["state"] == UNKNOWN and "does not report whether n1 is on or off; " in board["error"]
        assert (operator["state"], operator["error"]) == ("operator", "")
        assert [line.split()[0] for line in world.journal] == ["FENCE-UNREACHABLE"]
        world.power["n1"] = OFF
        assert (await fencer.test())["n1"][0]["error"] == ""
        assert world.journal[-1].startswith("FENCE-REACHABLE n1")
        fencer.close()

    run(scenario)


def test_agent_that_cannot_be_started_is_skipped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The agent's file exists but its interpreter does not, which shows only when the agent is run."""
    monkeypatch.setattr(agent, "AGENT_DIRECTORIES", (str(tmp_path),))
    (tmp_path / "fence_x").write_text("#!/usr/bin/python9\n")
    (tmp_path / "fence_x").chmod(0o755)

    async def scenario() -> None:
        broken = FenceLevel("agent", Agent("fence_x"))
        world = FenceEnvironment(n1=(broken, level("10.0.0.2", after="stay-off")))
        fencer = world.fencer()
        boards = fencer.open_device
        fencer.open_device = lambda fence_level, node: (
            agent.AgentDevice(fence_level, node) if fence_level is broken else boards(fence_level, node)
        )
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok and world.power["n1"] == OFF
        await asyncio.gather(*world.tasks)
        assert any(
            line.startswith("FENCE-LEVEL n1 n1, level 1: fence_x: ") and "cannot be run" in line
            for line in world.journal
        ), world.journal
        fencer.close()

    run(scenario)


FULL = OSError(errno.EAGAIN, "Resource temporarily unavailable")


@pytest.mark.parametrize(
    "error",
    [
        FULL,
        SundogError("no such command", "install it"),
        RuntimeError("it is over"),
        MemoryError(),
        AttributeError("'list' object has no attribute 'get'"),
    ],
)
def test_next_level_is_tried_after_any_device_error(error: Exception) -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"), level("10.0.0.2")))
        world.broken = {"10.0.0.1": error}
        fencer = world.fencer()
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok
        await asyncio.gather(*world.tasks)
        assert world.done.empty() and any("FENCE-LEVEL n1 n1, level 1: ipmi 10.0.0.1" in line for line in world.journal)
        fencer.close()

    run(scenario)


def test_failure_to_open_a_device_or_start_a_thread_has_a_remedy(monkeypatch: pytest.MonkeyPatch) -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),))
        fencer = world.fencer()

        def no_thread(*arguments: Any) -> None:
            raise RuntimeError("can't start new thread")

        def no_module(fence_level: FenceLevel, node: str) -> Device:
            raise OSError(errno.EMFILE, "Too many open files")

        with monkeypatch.context() as patch:
            patch.setattr(Process, "start_thread", no_thread)
            fencer.fence(Fence("n1", "b", "x"))
            done = await world.done.get()
        assert not done.ok and "cannot start a thread" in done.reason and "swap -s" in done.reason
        fencer.open_device = no_module
        fencer.fence(Fence("n1", "b", "x"))
        done = await world.done.get()
        assert not done.ok and done.reason.startswith("ipmi 10.0.0.1 cannot be used: Too many open files; ")
        await asyncio.gather(*world.tasks)
        fencer.close()

    run(scenario)


def test_refused_power_on_is_retried() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),))
        world.slow = {"10.0.0.1": 1}
        fencer = world.fencer()
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok
        await asyncio.gather(*world.tasks)
        assert world.power["n1"] == ON and [line.split()[0] for line in world.journal] == ["FENCING"]
        fencer.close()

    run(scenario)


def test_failed_power_on_leaves_the_node_off_and_is_logged() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),))
        world.stuck = {"10.0.0.1": FULL}
        fencer = world.fencer()
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok
        await asyncio.gather(*world.tasks)
        assert world.power["n1"] == OFF and world.journal[-1].startswith("FENCE-STAYS-OFF n1 n1 could not be powered")
        fencer.close()

    run(scenario)


def test_device_test_that_cannot_run_is_reported_as_unreachable() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),), n2=(level("10.0.0.2"),))
        world.broken = {"10.0.0.1": FULL}
        fencer = world.fencer()
        states = await fencer.test()
        assert (states["n1"][0]["state"], states["n2"][0]["state"]) == ("unknown", ON)
        assert "Resource temporarily unavailable" in states["n1"][0]["error"]
        assert [line.split()[:2] for line in world.journal] == [["FENCE-UNREACHABLE", "n1"]]
        world.broken = {}
        assert (await fencer.test("n1"))["n1"][0]["state"] == ON
        assert world.journal[-1].startswith("FENCE-REACHABLE n1")
        fencer.close()

    run(scenario)
