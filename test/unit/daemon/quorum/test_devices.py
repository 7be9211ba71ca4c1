"""Only one worker at a time writes to a quorum disk."""

import asyncio
import os
from pathlib import Path
from typing import Any

import pytest

from sundog.config.model import DiskHolder
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import WriteDisk
from sundog.core.messages.events import DiskReplied
from sundog.core.messages.frames import Block
from sundog.daemon.quorum.device_worker import QuorumDeviceWorker
from sundog.daemon.quorum.duplicate_devices import DuplicateDeviceGuard
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.quorum.disk.client import QuorumDiskClient
from virtual import threads
from virtual.process import run_in_virtual_time

KEY = bytes(32)
NODES = ("n1", "n2", "n3")
WITHIN_S = 30.0


def block(number: int) -> Block:
    return Block("n1", (number, "n1/a"), (number, "n1/a"), Ledger(number), number, number)


def write_with_short_timeout(holders: QuorumDevices, name: str, number: int) -> None:
    """Shorten the timeout only for a write that is meant to hang, because the disk of a loaded machine is slow too."""
    _, worker = holders._workers[name]
    worker.timeout_s = 0.1
    holders.write(WriteDisk(name, number, block(number)))
    worker.timeout_s = WITHIN_S


class FakeRegistry:
    devices: dict[str, DiskHolder] = {}


@pytest.mark.parametrize("name", ["d", "e"])
def test_hung_write_never_overwrites_acknowledged_write(tmp_path: Path, name: str) -> None:
    """While a write hangs, the configuration gives the same partition another path or another name."""
    (tmp_path / "old").write_bytes(bytes(1 << 19))
    os.link(tmp_path / "old", tmp_path / "new")
    path = str(tmp_path / ("new" if name == "d" else "old"))
    hangs = threads.Event()
    goes_on = threads.Event()

    class Hanging(QuorumDiskClient):
        def _pwrite(self, raw: bytes, at: int) -> None:
            if hangs.is_set():
                goes_on.wait()
            super()._pwrite(raw, at)

    async def story() -> None:
        answers: asyncio.Queue[DiskReplied] = asyncio.Queue()
        loop = asyncio.get_running_loop()

        def make(holder: Any) -> QuorumDeviceWorker:
            kind = QuorumDiskClient if hangs.is_set() else Hanging
            made = kind(holder.device, "shop", NODES, "n1", KEY)
            return QuorumDeviceWorker(
                loop, "n1", holder.name, "disk", made, WITHIN_S, aliases, answers.put_nowait, lambda *said: None
            )

        async def acknowledged(number: int) -> bool:
            holders.write(WriteDisk("d", number, block(number)))
            return (await answers.get()).blocks is not None

        registry = FakeRegistry()
        aliases = DuplicateDeviceGuard(registry)  # type: ignore[arg-type]
        holders = QuorumDevices(registry, make)  # type: ignore[arg-type]
        registry.devices = {"d": DiskHolder("d", str(tmp_path / "old"))}
        assert await acknowledged(1) and await acknowledged(2)
        hangs.set()
        write_with_short_timeout(holders, "d", 3)
        assert (await answers.get()).blocks is None
        registry.devices = {name: DiskHolder(name, path)}
        holders.retain([name])
        holders.write(WriteDisk(name, 4, block(4)))
        await asyncio.sleep(0.1)
        assert answers.empty(), "nothing is acknowledged while the hung write may still complete"
        goes_on.set()
        while answers.empty():  # retry, as each heartbeat would, until the hung write has finished
            holders.write(WriteDisk(name, 5, block(5)))
            await asyncio.sleep(0.02)
        while (answer := await answers.get()).blocks is None:
            assert "overtaken" in answer.error
        seen = QuorumDiskClient(path, "shop", NODES, "n2", KEY).exchange(None)
        assert seen[0].mbal == (5, "n1/a")
        holders.close()

    run_in_virtual_time(asyncio.wait_for(story(), 30))


def test_partition_with_two_names_has_one_vote_and_keeps_acknowledged_writes(tmp_path: Path) -> None:
    """Two controllers lead to the partition, as without MPxIO. An earlier write under the second name
    completes late.
    """
    (tmp_path / "c2").write_bytes(bytes(1 << 19))
    os.link(tmp_path / "c2", tmp_path / "c3")
    hangs = threads.Event()
    is_hanging = threads.Event()
    goes_on = threads.Event()

    class Hanging(QuorumDiskClient):
        def _pwrite(self, raw: bytes, at: int) -> None:
            if hangs.is_set() and self.device.endswith("c3"):
                is_hanging.set()
                goes_on.wait()
            super()._pwrite(raw, at)

    async def story() -> None:
        answers: asyncio.Queue[DiskReplied] = asyncio.Queue()
        told: list[str] = []
        loop = asyncio.get_running_loop()
        registry = FakeRegistry()
        registry.devices = {name: DiskHolder(name, str(tmp_path / name)) for name in ("c2", "c3")}
        aliases = DuplicateDeviceGuard(registry)  # type: ignore[arg-type]
        holders = QuorumDevices(
            registry,
            lambda holder: QuorumDeviceWorker(  # type: ignore[arg-type]
                loop,
                "n1",
                holder.name,
                "disk",
                Hanging(str(tmp_path / holder.name), "shop", NODES, "n1", KEY),
                WITHIN_S,
                aliases,
                answers.put_nowait,
                lambda code, severity, text: told.append(f"{code} {text}"),
            ),
        )

        async def answer(name: str, number: int) -> DiskReplied:
            holders.write(WriteDisk(name, number, block(number)))
            return await answers.get()

        assert (await answer("c3", 1)).blocks is not None, "it is not yet known to be the same as c2"
        hangs.set()
        write_with_short_timeout(holders, "c3", 2)
        assert "no answer" in (await answers.get()).error
        assert is_hanging.wait(WITHIN_S)
        assert "has not finished" in (await answer("c2", 3)).error
        goes_on.set()
        while (await answer("c2", 4)).blocks is None:
            await asyncio.sleep(0.01)
        refused = await answer("c3", 5)
        assert refused.blocks is None and "same store as quorum device c2" in refused.error
        assert any(line.startswith("HOLDER-REFUSED") and "quorum remove c3" in line for line in told)
        assert QuorumDiskClient(str(tmp_path / "c2"), "shop", NODES, "n2", KEY).exchange(None)[0].mbal == (4, "n1/a")
        holders.close()

    run_in_virtual_time(asyncio.wait_for(story(), 30))
