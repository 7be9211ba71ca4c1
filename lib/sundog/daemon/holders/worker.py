"""Talks to one quorum device (disk, witness or ZooKeeper ensemble) in its own thread, so that a slow one delays nothing
else.

While an exchange runs, only the newest waiting write is kept, and the others are reported as failed. An exchange that
exceeds its timeout is reported as failed, and its late result is dropped. The threads do not keep the daemon from
exiting, unless the kernel holds one in a read or write of a hung raw disk.

The worker reads this node's existing block from the device before its first write, and never replaces that block with
an older one (paxos.merge_blocks).
"""

import asyncio
import queue
import threading
from typing import Callable, Optional

from sundog.core.ledger.effects import WriteDisk
from sundog.core.ledger.events import DiskReplied
from sundog.core.ledger.frames import Block
from sundog.core.vote import paxos
from sundog.daemon.holders.aliases import Aliases
from sundog.errors import SundogError
from sundog.link.holder import HolderRefused, Passive

Answer = Callable[[DiskReplied], None]
Tell = Callable[[str, str, str], None]  # code, severity, text
Outcome = tuple[Optional[tuple[Block, ...]], Optional[SundogError]]

_TITLES = {"disk": "quorum disk", "witness": "witness", "zookeeper": "ZooKeeper ensemble"}


class HolderWorker:
    """The worker of node `me` for one quorum device.

    `kind` is "disk", "witness" or "zookeeper", and `within_s` is the timeout of one exchange.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        me: str,
        holder: str,
        kind: str,
        passive: Passive,
        within_s: float,
        aliases: Aliases,
        answer: Answer,
        tell: Tell,
    ) -> None:
        self.loop = loop
        self.me = me
        self.holder = holder
        self.kind = kind
        self._title = _TITLES[kind]
        self.passive = passive
        self.within_s = within_s
        self.aliases = aliases
        self.answer = answer
        self.tell = tell
        self._kept: Optional[Block] = None  # this node's block, as the device has it
        self._known = False
        self._orders: "queue.SimpleQueue[Optional[WriteDisk]]" = queue.SimpleQueue()
        self._running: Optional[WriteDisk] = None  # the write that the thread is working on
        self._answered = False  # the running write has already been reported as failed
        self._late: Optional[asyncio.TimerHandle] = None
        self._next: Optional[WriteDisk] = None
        self._trouble = ""
        self._life = ""
        self._closed = False
        self._thread = threading.Thread(target=self._work, name=f"{kind}-{holder}", daemon=True)
        self._thread.start()

    @property
    def ended(self) -> bool:
        """Whether the worker is closed and its last exchange has finished."""
        return self._closed and not self._thread.is_alive()

    def write(self, order: WriteDisk) -> None:
        """Start a write, or queue it in place of any write that is waiting."""
        if self._running is not None:
            superseded = self._next
            self._next = order
            if superseded is not None:
                self._failed(superseded, f"slow {self.kind}: overtaken by a newer write")
            return
        self._running = order
        self._answered = False
        self._late = self.loop.call_later(self.within_s, self._is_late, order)
        self._orders.put(order)

    def close(self) -> None:
        self._closed = True
        if self._late is not None:
            self._late.cancel()
        self._orders.put(None)

    # ---- in the worker thread

    def _work(self) -> None:
        order = self._orders.get()
        while order is not None:
            outcome: Outcome
            try:
                outcome = self._exchange(order.block), None
            except SundogError as error:
                outcome = None, error
            except Exception as defect:  # noqa: BLE001 (handed to the loop, where it ends the daemon)
                self._hand_over(self._broken, defect)
                return
            if not self._hand_over(self._ended, order, outcome, self.passive.life):
                break
            order = self._orders.get()
        self.passive.close()
        self.aliases.leave(self.holder)

    def _exchange(self, block: Optional[Block]) -> tuple[Block, ...]:
        blocks: tuple[Block, ...] = ()
        if block is None or not self._known:
            blocks = self._learned(self.passive.exchange(None))
        self._known = False  # a worker that is refused now must read again before it writes
        with self.aliases.using(self.holder, self.passive.life):
            self._known = True
            return (
                blocks if block is None else self._learned(self.passive.exchange(paxos.merge_blocks(self._kept, block)))
            )

    def _learned(self, blocks: tuple[Block, ...]) -> tuple[Block, ...]:
        self._known = True
        self._kept = next((block for block in blocks if block.writer == self.me), None)
        return blocks

    def _hand_over(self, call: Callable[..., None], *args: object) -> bool:
        try:
            self.loop.call_soon_threadsafe(call, *args)
        except RuntimeError:
            # The daemon has exited in the meantime.
            return False
        return True

    # ---- in the event loop

    def _broken(self, defect: Exception) -> None:
        """Re-raise an unexpected exception of the thread. It ends the daemon, as any exception in the loop does."""
        raise defect

    def _is_late(self, order: WriteDisk) -> None:
        self._answered = True
        error = SundogError(f"no answer for {self.within_s:g} s")
        self._say(error)
        waiting = self._next
        self._next = None
        self._failed(order, str(error))
        if waiting is not None:
            self._failed(waiting, str(error))

    def _ended(self, order: WriteDisk, outcome: Outcome, store_id: str) -> None:
        if self._closed:
            return
        if self._late is not None:
            self._late.cancel()
        blocks, error = outcome
        answered = self._answered
        self._running = None
        self._say(error)
        self._look_at(store_id)
        waiting = self._next
        self._next = None
        if waiting is not None:
            self.write(waiting)
        if not answered:
            self.answer(DiskReplied(self.holder, order.request, blocks, str(error or ""), store_id))

    def _failed(self, order: WriteDisk, reason: str) -> None:
        self.answer(DiskReplied(self.holder, order.request, None, reason))

    def _say(self, error: Optional[SundogError]) -> None:
        message = str(error or "")
        code = "DISK" if self.kind == "disk" else "HOLDER"
        if message and message != self._trouble:
            refused = isinstance(error, HolderRefused)
            self.tell(
                "HOLDER-REFUSED" if refused else f"{code}-FAILED",
                "error",
                f"{self._title} {self.holder}: {message}",
            )
        elif self._trouble and not message:
            self.tell(f"{code}-BACK", "notice", f"{self._title} {self.holder} works again")
        self._trouble = message

    def _look_at(self, store_id: str) -> None:
        if self._life and store_id and store_id != self._life:
            self.tell(
                "HOLDER-FORGOT",
                "warning",
                f"{self._title} {self.holder} has a new store ID ({store_id}, was {self._life}): its files were lost "
                "or replaced, and with them the writes that it had acknowledged",
            )
        self._life = store_id or self._life
