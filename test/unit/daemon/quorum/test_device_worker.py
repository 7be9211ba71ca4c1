"""A slow or hung quorum device is reported as failed, and delays neither the event loop nor the daemon's exit."""

import asyncio
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

from sundog.core.messages.effects import WriteDisk
from sundog.core.messages.events import DiskReplied
from sundog.core.messages.frames import Block
from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.daemon.quorum.device_worker import QuorumDeviceWorker
from sundog.daemon.quorum.duplicate_devices import DuplicateDeviceGuard
from sundog.quorum.device import QuorumDeviceClient, QuorumDeviceFailed, QuorumDeviceRefused
from sundog.quorum.disk.client import QuorumDiskClient

KEY = bytes(32)
BLANK = bytes(1 << 17)


class ScriptedDevice(QuorumDeviceClient):
    """A quorum device with a scripted outcome for each exchange. `go` releases a hung exchange."""

    def __init__(self, *outcomes: Any) -> None:
        self.outcomes, self.go, self.seen = list(outcomes), threading.Semaphore(0), []  # type: ignore[var-annotated]
        self.closed = threading.Event()

    def exchange(self, block: Block | None) -> tuple[Block, ...]:
        self.seen.append(block)
        outcome = self.outcomes.pop(0)
        if outcome == "hang":
            self.go.acquire()
            outcome = ()
        if isinstance(outcome, Exception):
            raise outcome
        self.store_id, blocks = outcome if len(outcome) == 2 else ("", outcome)
        return tuple(blocks)

    def close(self) -> None:
        self.closed.set()


class WorkerFixture:
    def __init__(self, passive: QuorumDeviceClient, within_s: float = 30.0, kind: str = "witness") -> None:
        self.answers: asyncio.Queue[DiskReplied] = asyncio.Queue()
        self.told: list[tuple[str, str, str]] = []
        self.worker = QuorumDeviceWorker(
            asyncio.get_running_loop(),
            "n1",
            "w1",
            kind,
            passive,
            within_s,
            DuplicateDeviceGuard(QuorumDeviceRegistry("/nonexistent")),
            self.answers.put_nowait,
            lambda *told: self.told.append(told),
        )

    async def exchange(self, request: int, block: Block | None = None) -> DiskReplied:
        self.worker.write(WriteDisk("w1", request, block))
        return await self.answer()

    async def answer(self) -> DiskReplied:
        return await asyncio.wait_for(self.answers.get(), 20)

    def codes(self) -> list[str]:
        return [code for code, _, _ in self.told]


def run(story: Callable[[], Any]) -> None:
    asyncio.run(story())


def test_hung_device_is_reported_as_failed_and_recovers() -> None:
    async def story() -> None:
        passive = ScriptedDevice("hang", ("a", ()))
        bench = WorkerFixture(passive, within_s=0.05)
        late = await bench.exchange(1)
        assert (late.request, late.blocks) == (1, None) and "no answer" in late.error
        bench.worker.timeout_s = 30.0
        bench.worker.write(WriteDisk("w1", 2, None))
        bench.worker.write(WriteDisk("w1", 3, None))
        assert (await bench.answer()).request == 2, "overtaken"
        passive.go.release()
        again = await bench.answer()
        assert (again.request, again.blocks, again.store_id) == (3, (), "a"), "the late result is dropped"
        assert bench.codes() == ["HOLDER-FAILED", "HOLDER-BACK"]
        bench.worker.close()
        assert passive.closed.wait(20)

    run(story)


def test_each_failure_is_logged_once_with_its_code() -> None:
    async def story() -> None:
        bench = WorkerFixture(
            ScriptedDevice(
                QuorumDeviceFailed("gone"),
                QuorumDeviceFailed("gone"),
                QuorumDeviceRefused("wrong key", "copy it"),
                ("a", ()),
                ("b", ()),
            )
        )
        assert [(await bench.exchange(number)).error for number in range(3)] == ["gone", "gone", "wrong key; copy it"]
        assert [(await bench.exchange(number)).store_id for number in (3, 4)] == ["a", "b"]
        assert bench.codes() == ["HOLDER-FAILED", "HOLDER-REFUSED", "HOLDER-BACK", "HOLDER-FORGOT"]
        bench.worker.close()

    run(story)


def test_foreign_disk_is_logged_as_refused_and_broken_disk_as_failed(tmp_path: Path) -> None:
    """A disk with another cluster's label, another key or foreign data must not send the operator looking for a broken
    cable.
    """
    device = tmp_path / "slice"

    def holds(raw: bytes, cluster: str = "", key: bytes = KEY) -> None:
        device.write_bytes(raw)
        if cluster:
            other = QuorumDiskClient(str(device), cluster, ("n1",), "n1", key)
            other.exchange(None)
            other.close()

    async def story() -> None:
        bench = WorkerFixture(QuorumDiskClient(str(device), "shop", ("n1",), "n1", KEY), kind="disk")
        await bench.exchange(0)
        for raw, cluster, key in (
            (b"UFS!" * (1 << 15), "", KEY),
            (BLANK, "shop", KEY),
            (BLANK, "bank", KEY),
            (BLANK, "shop", KEY),
            (BLANK, "shop", bytes([1] * 32)),
        ):
            holds(raw, cluster, key)
            await bench.exchange(1)
        assert bench.codes() == [
            "DISK-FAILED",
            "HOLDER-REFUSED",
            "DISK-BACK",
            "HOLDER-REFUSED",
            "DISK-BACK",
            "HOLDER-FORGOT",
            "HOLDER-REFUSED",
        ]
        assert all("sundog quorum init-disk" in text for code, _, text in bench.told if code == "HOLDER-REFUSED")
        bench.worker.close()

    run(story)


def test_unexpected_exception_reaches_event_loop() -> None:
    async def story() -> None:
        found: asyncio.Queue[Any] = asyncio.Queue()
        asyncio.get_running_loop().set_exception_handler(lambda _, context: found.put_nowait(context["exception"]))
        bench = WorkerFixture(ScriptedDevice(ZeroDivisionError()))
        bench.worker.write(WriteDisk("w1", 1, None))
        assert isinstance(await asyncio.wait_for(found.get(), 20), ZeroDivisionError)
        bench.worker.close()

    run(story)


HANGS = """
import asyncio, threading
from sundog.core.messages.effects import WriteDisk
from sundog.daemon.quorum.duplicate_devices import DuplicateDeviceGuard
from sundog.daemon.quorum.device_worker import QuorumDeviceWorker
from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.quorum.device import QuorumDeviceClient

class Hangs(QuorumDeviceClient):
    def exchange(self, block):
        started.set()
        threading.Event().wait()

async def main():
    worker = QuorumDeviceWorker(asyncio.get_running_loop(), "n1", "w1", "witness", Hangs(), 60.0,
                                DuplicateDeviceGuard(QuorumDeviceRegistry("/nonexistent")), print, print)
    worker.write(WriteDisk("w1", 1, None))
    await asyncio.get_running_loop().run_in_executor(None, started.wait)
    worker.close()

started = threading.Event()
asyncio.run(main())
"""


def test_hung_device_does_not_keep_daemon_from_exiting() -> None:
    lib = Path(__file__).parents[4] / "lib"
    done = subprocess.run([sys.executable, "-c", HANGS], env={"PYTHONPATH": str(lib)}, timeout=60, check=False)
    assert done.returncode == 0
