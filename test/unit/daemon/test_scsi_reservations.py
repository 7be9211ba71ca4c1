"""A node claims shared disks, refuses starts without its key on them, and resets its host if the key is removed."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any

import pytest

from sundog.config.model import Cluster, FenceLevel, Timing
from sundog.config.sections.scsi_fencing import Scsi, reservation_key
from sundog.daemon import scsi_reservations
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.errors import NotPermitted
from sundog.fence.parts.device import FenceFailed
from sundog.fence.scsi import ScsiDevice
from sundog.solaris import sg_persist
from unit.fence.fake_disk_array import FakeDiskArray
from virtual.process import Process, run_in_virtual_time

A = "/dev/rdsk/c0t3d0s2"
B = "/dev/rdsk/c0t4d0s2"
LEASE_S = 64.0


class World:
    """Node n1 of a cluster of two, whose disks are A and B."""

    def __init__(self, *disks: str) -> None:
        self.array = FakeDiskArray(A, B)
        level = FenceLevel("scsi", Scsi(disks or (A, B), "shop"))
        self.cluster = Cluster("shop", "k", {}, {}, {}, timing=Timing(0.3), fence={"n1": (level,), "n2": (level,)})
        self.right = True
        self.members = ["n1", "n2"]
        self.running: set[str] = set()
        # The end of the lease. With None it is always in the future, as if just renewed.
        self.last_lease: float | None = None
        self.condemned = self.changes = self.rights = 0
        self.told: list[str] = []

    def begin(self) -> ScsiReservations:
        self.loop = asyncio.get_running_loop()
        return ScsiReservations(
            self.loop,
            "n1",
            lambda: self.cluster,
            self._lease,
            self._leased_from,
            lambda: self.members,
            lambda: self.running,
            self._condemn,
            self._changed,
            lambda code, severity, text: self.told.append(code),
            self.array.run_on("n1"),
        )

    def _lease(self) -> float | None:
        self.rights += 1
        if self.last_lease is not None:
            return self.last_lease
        return self.loop.time() + LEASE_S + 0.05 if self.right else None

    def _leased_from(self) -> float:
        return (self._lease() or 0.0) - LEASE_S

    def _condemn(self) -> None:
        self.condemned += 1

    def _changed(self) -> None:
        self.changes += 1

    def other_joins(self) -> None:
        for disk in (A, B):
            self.array.disks[disk]["n2"] = reservation_key("shop", "n2")

    def other_takes(self, disk: str) -> None:
        """n2 fences n1."""
        del self.array.disks[disk]["n1"]
        self.array.held[disk] = "n2"


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sg_persist, "PATHS", ("/bin/sh",))
    monkeypatch.setattr(scsi_reservations, "RECHECK_S", 0.01)
    monkeypatch.setattr(scsi_reservations, "CHECK_INTERVAL_S", 0.01)


def run(scenario: Callable[[], "Coroutine[Any, Any, None]"]) -> None:
    run_in_virtual_time(scenario(), 30)


async def until(claim: Callable[[], Any]) -> None:
    while not claim():
        await asyncio.sleep(0.002)


async def ensure_registered(one: ScsiReservations, group: str) -> bool:
    """Call `ScsiReservations.ensure_registered` as the daemon does, while the core's steps continue."""
    asked = asyncio.ensure_future(one.ensure_registered(group))
    while not asked.done():
        one.before_step()
        await asyncio.sleep(0.002)
    return asked.result()


async def start_web(world: World) -> ScsiReservations:
    """Register the keys of both nodes, and start web on n1."""
    world.other_joins()
    one = world.begin()
    world.running = {"web"}
    await ensure_registered(one, "web")
    return one


@contextlib.asynccontextmanager
async def checking_disks(one: ScsiReservations) -> AsyncIterator[None]:
    """Check the disks periodically during the block, as the daemon does."""
    keeping = asyncio.ensure_future(one.check_periodically())
    try:
        yield
    finally:
        keeping.cancel()


def test_node_claims_disks_only_with_a_lease() -> None:
    async def scenario() -> None:
        world = World()
        world.right = False
        one = world.begin()
        async with checking_disks(one):
            await until(lambda: world.rights > 3)
            assert not world.array.asked
            world.right = True
            one.before_step()
            await until(lambda: "n1" in world.array.disks[B])
            assert not world.array.held, "n2 has no key yet, and would be kept out"
            world.other_joins()
            await until(lambda: world.told.count("SCSI-HELD") == 2)
            assert world.array.held == {A: "n1", B: "n1"} and world.changes >= 2

    run(scenario)


def test_start_registers_key_once_per_activation() -> None:
    async def scenario() -> None:
        world = World()
        one = world.begin()
        world.running = {"web"}
        assert await ensure_registered(one, "web") and "n1" in world.array.disks[A]
        asked = len(world.array.asked)
        assert not await ensure_registered(one, "web") and len(world.array.asked) == asked, "once for each activation"
        world.running = set()
        one.before_step()
        world.running = {"web"}
        assert await ensure_registered(one, "web") and len(world.array.asked) > asked

    run(scenario)


def test_start_needs_lease_renewed_after_registration() -> None:
    """A node that was paused in between may have been fenced, which only the cluster knows."""

    async def scenario() -> None:
        world = World()
        world.last_lease = asyncio.get_running_loop().time() + LEASE_S
        world.running = {"web"}
        with pytest.raises(NotPermitted, match="lease has not been renewed since it registered its key"):
            await ensure_registered(world.begin(), "web")

    run(scenario)


def test_a_node_without_disks_of_its_own_starts_at_once() -> None:
    async def scenario() -> None:
        world = World()
        world.cluster = Cluster("shop", "k", {}, {}, {})
        assert not await ensure_registered(world.begin(), "web") and not world.array.asked

    run(scenario)


def test_key_is_not_registered_while_a_group_may_write() -> None:
    async def scenario() -> None:
        world = World()
        world.other_joins()
        world.array.held = {A: "n2", B: "n2"}
        world.array.types = {A: "5", B: "5"}
        one = world.begin()
        one.adopt(["db"])
        world.running = {"db", "web"}
        with pytest.raises(NotPermitted, match=f"no key on disk {A}, which is reserved for others"):
            await ensure_registered(one, "web")
        assert "n1" not in world.array.disks[A] and not world.condemned, "it may never have had one"
        world.running = {"web"}
        one.before_step()
        assert await ensure_registered(one, "web") and world.array.may_write("n1", A)

    run(scenario)


def test_removed_key_resets_host_that_runs_a_group() -> None:
    async def scenario() -> None:
        world = World()
        one = await start_web(world)
        async with checking_disks(one):
            world.other_takes(B)
            await until(lambda: world.condemned)
            assert world.told.count("SCSI-BARRED") == 1 and not world.array.may_write("n1", B)

    run(scenario)


def test_removed_key_of_idle_node_is_registered_again() -> None:
    async def scenario() -> None:
        world = World()
        world.other_joins()
        one = world.begin()
        async with checking_disks(one):
            await until(lambda: world.told.count("SCSI-HELD") == 2)
            world.other_takes(A)
            await until(lambda: world.array.may_write("n1", A))
            assert not world.condemned

    run(scenario)


def test_disk_that_lost_all_keys_is_logged_and_resets_no_host() -> None:
    async def scenario() -> None:
        world = World()
        one = await start_web(world)
        async with checking_disks(one):
            await until(lambda: world.told.count("SCSI-HELD") == 2)
            world.array.disks[A].clear()
            world.array.held.pop(A)
            await until(lambda: "SCSI-KEYLESS" in world.told)
            assert not world.condemned and not world.array.disks[A]

    run(scenario)


def test_unreachable_disk_blocks_no_start_but_foreign_key_does() -> None:
    async def scenario() -> None:
        world = World()
        world.array.silent = [B]
        one = world.begin()
        world.running = {"web"}
        assert await ensure_registered(one, "web") and "SCSI-KEYLESS" in world.told
        assert one.start_problems() == []
        world.array.silent = []
        world.array.disks[B] = {"x": 0xABC}
        world.running = {"db"}
        one.before_step()
        with pytest.raises(NotPermitted, match="0xabc, which does not belong to this cluster"):
            await ensure_registered(one, "db")
        assert "0xabc" in "".join(one.start_problems()), "the node's health report has it"

    run(scenario)


@pytest.mark.parametrize("status", [2, 3, 5, 11, 12, 13, 16, 35, 99])
def test_dead_disk_blocks_no_start_and_proves_no_fencing(status: int) -> None:
    async def scenario() -> None:
        one = await start_web(world)
        assert one.start_problems() == [] and "n1" in world.array.disks[A]

    world = World()
    world.array.broken = {B: status}
    run(scenario)
    del world.array.disks[A]["n2"]
    with pytest.raises(FenceFailed, match=B):
        ScsiDevice(world.cluster.fence["n2"][0], "n2", "n1", world.array.run_on("n1")).status(30)


def test_disk_without_reservations_blocks_starts() -> None:
    async def scenario() -> None:
        world = World()
        world.array.broken = {B: 9}
        with pytest.raises(NotPermitted, match="does not support"):
            await start_web(world)

    run(scenario)


def test_thread_shortage_blocks_starts_but_does_not_end_daemon(monkeypatch: pytest.MonkeyPatch) -> None:
    def no_thread(*arguments: Any) -> None:
        raise RuntimeError("can't start new thread")

    async def scenario() -> None:
        world = World()
        world.other_joins()
        one = world.begin()
        async with checking_disks(one):
            with monkeypatch.context() as patch:
                patch.setattr(Process, "start_thread", no_thread)
                await until(lambda: world.told.count("SCSI-KEYLESS") == 2)
                world.running = {"web"}
                with pytest.raises(NotPermitted, match="cannot start a thread"):
                    await ensure_registered(one, "web")
            assert await ensure_registered(one, "web") and world.array.may_write("n1", A)

    run(scenario)
