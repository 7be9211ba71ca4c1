"""A wrong password does not lock the account of a fence device, and a corrected one is used at once."""

import asyncio
from dataclasses import replace

import pytest

from sundog.config.model import FenceLevel, NodeSpec
from sundog.config.sections.fence_agents import Agent
from sundog.core.messages.effects import Fence
from sundog.daemon import fencing
from sundog.daemon.fence_devices import _power_on_retries
from sundog.daemon.fence_devices.login_limits import FENCE_PAUSES_S, SUSPECTED_FENCE_PAUSES_S, account_of
from sundog.fence import agent
from sundog.fence.ipmi import Params as Ipmi
from sundog.fence.parts.device import FenceFailed, LoginRefused
from sundog.health.evidence import NodeReport
from unit.fence.fake_devices import FenceEnvironment, level
from unit.fence.test_schedule import at_once
from virtual.process import run_in_virtual_time

__all__ = ["at_once"]

SERVER = "10.9.0.1"


@pytest.fixture(autouse=True)
def agents_with_addresses(monkeypatch):
    monkeypatch.setattr(agent, "describe_device", lambda params: params.address)


@pytest.fixture(autouse=True)
def no_wait_for_the_ledger(monkeypatch):
    """These devices run in the event loop, which cannot sleep."""
    monkeypatch.setattr(_power_on_retries, "wait_until", lambda *arguments: True)


def refusing_world(nodes, kind="ipmi", password="/p"):
    """Return a cluster whose devices share one account, which refuses the login."""
    names = [f"n{number}" for number in range(1, nodes + 1)]
    world = FenceEnvironment(**dict.fromkeys(names, (FenceLevel(kind, Ipmi(SERVER, "u", str(password))),)))
    world.cluster = replace(world.cluster, nodes={name: NodeSpec(name, ()) for name in names})
    world.broken[SERVER] = (FenceFailed if kind == "agent" else LoginRefused)("refused", "")
    return world


def start_all(world):
    fencers = {}
    for name in world.cluster.nodes:
        fencers[name] = world.fencer(
            name, reports=lambda: {n: NodeReport(refused_accounts=f.refused_accounts()) for n, f in fencers.items()}
        )
    return list(fencers.values())


def errors(fencer):
    return [device["error"] for levels in fencer.device_states().values() for device in levels if device["error"]]


async def fence(world, fencer, node="n1"):
    fencer.fence(Fence(node, "boot", "silent"))
    return (await world.done.get()).ok


@pytest.mark.parametrize(("kind", "logins"), [("ipmi", 2), ("agent", 8)])
def test_32_nodes_spare_a_shared_account(kind, logins):
    async def scene():
        world = refusing_world(32, kind)
        fencers = start_all(world)
        await asyncio.sleep(fencing.TEST_INTERVAL_S + 200)
        for fencer in fencers:
            fencer.test_soon()
        await fencers[0].test(by_operator=False)
        await asyncio.sleep(200)
        assert len(world.asked) == logins
        assert all(len(errors(fencer)) == 31 for fencer in fencers)

    run_in_virtual_time(scene(), within_s=7200)


def test_a_corrected_password_file_is_tried_at_once_and_all_nodes_follow(tmp_path):
    async def scene():
        password = tmp_path / "password"
        password.write_text("wrong")
        world = refusing_world(5, password=password)
        fencers = start_all(world)
        world.tasks += [asyncio.ensure_future(fencer.watch()) for fencer in fencers]
        await asyncio.sleep(60)
        password.write_text("wrong again")
        await asyncio.sleep(60)
        assert len(world.asked) == 4
        world.broken.clear()
        password.write_text("correct")
        await asyncio.sleep(fencing.WATCH_INTERVAL_S + 0.1)
        assert not any(fencer.refused_accounts() for fencer in fencers)
        await asyncio.sleep(60)
        assert not any(map(errors, fencers))

    run_in_virtual_time(scene(), within_s=7200)


def test_an_operators_test_makes_one_login_on_any_node():
    async def scene():
        world = refusing_world(5)
        fencers = start_all(world)
        await asyncio.sleep(60)
        for fencer in fencers:
            world.asked.clear()
            await fencer.test()
            assert len(world.asked) == 1
        world.broken.clear()
        await fencers[0].test()
        assert not errors(fencers[0])

    run_in_virtual_time(scene(), within_s=7200)


@pytest.mark.parametrize(("kind", "pauses"), [("ipmi", FENCE_PAUSES_S), ("agent", SUSPECTED_FENCE_PAUSES_S)])
def test_fencing_slows_down_but_never_gives_up(kind, pauses):
    async def scene():
        world = refusing_world(2, kind)
        fencer = world.fencer()
        fencer.close()
        await fencer.test("n1")
        for _ in range(400):
            assert not await fence(world, fencer)
            await asyncio.sleep(7)
        gaps = [later - earlier for earlier, later in zip(world.asked_at, world.asked_at[1:])]
        assert gaps[: len(pauses) + 2] == pytest.approx([0, *pauses, pauses[-1]], abs=8)
        world.broken.clear()
        await asyncio.sleep(pauses[-1])
        assert await fence(world, fencer)

    run_in_virtual_time(scene(), within_s=7200)


def test_a_pause_covers_the_account_but_not_the_next_level():
    async def scene():
        world = refusing_world(2)
        world.cluster.fence["n2"] += (level("10.9.0.2"),)
        fencer = world.fencer()
        assert not await fence(world, fencer)
        assert await fence(world, fencer, "n2") and world.asked.count(SERVER) == 1

    run_in_virtual_time(scene(), within_s=7200)


def test_the_outlets_of_one_agent_share_an_account():
    def account(ip, plug):
        return account_of(FenceLevel("agent", Agent("fence_apc", (("ip", ip), ("plug", plug)), "/p")))

    assert account("pdu1", "1") == account("pdu1", "2") != account("pdu2", "1")
