"""Fake fence devices, and a record of the calls, journal entries and results of a Fencer that uses them."""

import asyncio
from collections.abc import Coroutine
from typing import Any

from sundog.config.model import Cluster, FenceLevel
from sundog.core.messages.events import FenceDone
from sundog.daemon.fencing import Fencer
from sundog.fence.ipmi import Params as Ipmi
from sundog.fence.parts.device import OFF, ON, Device, FenceFailed, NoAnswer
from unit.components import make_fencer
from virtual import threads


class FakeBmc(Device):
    """A fake device. The devices of a node share `power`.

    A device in `dead` does not respond, one in `hung` waits for `go`, and one in `broken` raises an unexpected error. A
    device in `stuck` fails at power-on, and one in `slow` refuses power-on the given number of times.
    """

    power: dict[str, str] = {}

    def __init__(self, level: FenceLevel, node: str, world: "FenceEnvironment") -> None:
        super().__init__(level, node)
        self.world = world

    def _begin(self) -> None:
        address = self.level.params.address
        self.world.asked.append(address)
        self.world.asked_at.append(self.world.loop.time())
        if address in self.world.hung:
            self.world.go.wait()
        if address in self.world.dead:
            raise NoAnswer(f"{address} does not answer")
        if address in self.world.broken:
            raise self.world.broken[address]

    def status(self, patience_s: float) -> str:
        self._begin()
        return self.world.power.get(self.node, ON)

    def off(self, patience_s: float) -> None:
        self.world.power[self.node] = OFF

    def on(self, patience_s: float) -> None:
        if self.level.params.address in self.world.stuck:
            raise self.world.stuck[self.level.params.address]
        if self.world.slow.get(self.level.params.address, 0):
            self.world.slow[self.level.params.address] -= 1
            raise FenceFailed("not in this state")
        self.world.power[self.node] = ON


class FenceEnvironment:
    def __init__(self, **levels: tuple[FenceLevel, ...]) -> None:
        self.cluster = Cluster("c", "k", {}, {}, {}, fence=levels)
        self.power: dict[str, str] = {}
        self.asked: list[str] = []
        self.asked_at: list[float] = []
        self.dead: list[str] = []
        self.hung: list[str] = []
        self.broken: dict[str, Exception] = {}
        self.stuck: dict[str, Exception] = {}
        self.slow: dict[str, int] = {}
        self.go = threads.Event()
        self.journal: list[str] = []
        self.tasks: list[Any] = []
        self.needed = True
        self.done: asyncio.Queue[FenceDone] = asyncio.Queue()

    def fencer(self, name: str = "n9", **callbacks: Any) -> Fencer:
        self.loop = asyncio.get_running_loop()
        return make_fencer(
            self.loop,
            name,
            lambda: self.cluster,
            lambda *_: self.needed,
            lambda node: {},
            self.done.put_nowait,
            self._tell,
            self._begin,
            lambda level, node: FakeBmc(level, node, self),
            **callbacks,
        )

    def _tell(self, code: str, severity: str, text: str, group: str = "", node: str = "") -> None:
        self.journal.append(f"{code} {node} {text}")

    def _begin(self, work: "Coroutine[Any, Any, None]") -> None:
        self.tasks.append(asyncio.ensure_future(work))


def level(address: str, **more: Any) -> FenceLevel:
    return FenceLevel("ipmi", Ipmi(address, "u", "/p"), **more)
