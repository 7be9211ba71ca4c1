"""Talks to one quorum device (disk, witness or ZooKeeper ensemble) in its own thread, so that a slow one delays nothing
else.

While an exchange runs, only the newest waiting write is kept, and the others are reported as failed. An exchange that
exceeds its timeout is reported as failed, and its late result is dropped. The threads do not keep the daemon from
exiting, unless the kernel holds one in a read or write of a hung raw disk.

The worker reads this node's existing block from the device before its first write, and never replaces that block with
an older one (paxos.merge_blocks), unless it is from an abandoned takeover.
"""

import asyncio
import queue
from collections.abc import Callable

from sundog import runtime
from sundog.core.messages.effects import WriteDisk
from sundog.core.messages.events import DiskReplied
from sundog.core.messages.frames import Block
from sundog.core.vote import paxos
from sundog.daemon.quorum._exchange_meter import ExchangeMeter
from sundog.daemon.quorum.duplicate_devices import DuplicateDeviceGuard
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.quorum.device import QuorumDeviceClient, QuorumDeviceRefused

ResultCallback = Callable[[DiskReplied], None]
LogFunction = Callable[[str, str, str], None]  # code, severity, text
ExchangeOutcome = tuple[tuple[Block, ...] | None, SundogError | None]

_TITLES = {"disk": msg("quorum disk"), "witness": msg("witness"), "zookeeper": msg("ZooKeeper ensemble")}


class QuorumDeviceWorker:
    """The worker of node `me` for one quorum device.

    `kind` is "disk", "witness" or "zookeeper", and `within_s` is the timeout of one exchange.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        me: str,
        holder: str,
        kind: str,
        passive: QuorumDeviceClient,
        within_s: float,
        aliases: DuplicateDeviceGuard,
        answer: ResultCallback,
        tell: LogFunction,
    ) -> None:
        self.loop = loop
        self.node = me
        self.device = holder
        self.kind = kind
        self._title = _TITLES[kind]
        self.client = passive
        self.timeout_s = within_s
        self.duplicates = aliases
        self.on_result = answer
        self.log = tell
        self.meter = ExchangeMeter()
        self._own_block: Block | None = None  # this node's block, as the device has it
        self._has_read = False
        self._orders: queue.SimpleQueue[WriteDisk | None] = runtime.current().create_queue()
        self._running: WriteDisk | None = None  # the write that the thread is working on
        self._timed_out = False  # the running write has already been reported as failed
        self._timer: asyncio.TimerHandle | None = None
        self._next: WriteDisk | None = None
        self.last_error: SundogError | None = None  # of the last exchange
        self._store_id = ""
        self._closed = False
        self._thread = runtime.current().start_thread(self._work, f"{kind}-{holder}")

    @property
    def has_ended(self) -> bool:
        """Whether the worker is closed and its last exchange has finished."""
        return self._closed and not self._thread.is_alive()

    def write(self, order: WriteDisk) -> None:
        """Start a write, or queue it in place of any write that is waiting."""
        if self._running is not None:
            superseded = self._next
            self._next = order
            if superseded is not None:
                self._report_failure(superseded, msg("slow {kind}: overtaken by a newer write", kind=self.kind))
            return
        self._running = order
        self._timed_out = False
        self._timer = self.loop.call_later(self.timeout_s, self._on_timeout, order)
        self._orders.put(order)

    def close(self) -> None:
        self._closed = True
        if self._timer is not None:
            self._timer.cancel()
        self._orders.put(None)

    # ---- in the worker thread

    def _work(self) -> None:
        order = self._orders.get()
        while order is not None:
            outcome: ExchangeOutcome
            began_at = runtime.current().monotonic()
            try:
                outcome = self._exchange(order.block, order.replaces), None
            except SundogError as error:
                outcome = None, error
            except Exception as defect:  # noqa: BLE001 (handed to the loop, where it ends the daemon)
                self._call_in_loop(self._raise_in_loop, defect)
                return
            # The thread reads the clock, so that a busy event loop does not count as a slow device.
            span = began_at, runtime.current().monotonic()
            if not self._call_in_loop(self._on_finished, order, outcome, self.client.store_id, span):
                break
            order = self._orders.get()
        self.client.close()
        self.duplicates.forget(self.device)

    def _exchange(self, block: Block | None, replaces: bool) -> tuple[Block, ...]:
        blocks: tuple[Block, ...] = ()
        if block is None or not self._has_read:
            blocks = self._remember_own_block(self.client.exchange(None))
        self._has_read = False  # a worker that is refused now must read again before it writes
        with self.duplicates.using(self.device, self.client.store_id):
            self._has_read = True
            kept = None if replaces else self._own_block
            return (
                blocks
                if block is None
                else self._remember_own_block(self.client.exchange(paxos.merge_blocks(kept, block)))
            )

    def _remember_own_block(self, blocks: tuple[Block, ...]) -> tuple[Block, ...]:
        self._has_read = True
        self._own_block = next((block for block in blocks if block.writer == self.node), None)
        return blocks

    def _call_in_loop(self, call: Callable[..., None], *args: object) -> bool:
        try:
            self.loop.call_soon_threadsafe(call, *args)
        except RuntimeError:
            # The daemon has exited in the meantime.
            return False
        return True

    # ---- in the event loop

    def _raise_in_loop(self, defect: Exception) -> None:
        """Re-raise an unexpected exception of the thread. It ends the daemon, as any exception in the loop does."""
        raise defect

    def _on_timeout(self, order: WriteDisk) -> None:
        self._timed_out = True
        error = SundogError(msg("no answer for {timeout_s:g} s", timeout_s=self.timeout_s))
        self._log_state_change(error)
        waiting = self._next
        self._next = None
        self._report_failure(order, str(error))
        if waiting is not None:
            self._report_failure(waiting, str(error))

    def _on_finished(
        self, order: WriteDisk, outcome: ExchangeOutcome, store_id: str, span: tuple[float, float]
    ) -> None:
        if self._closed:
            return
        if self._timer is not None:
            self._timer.cancel()
        blocks, error = outcome
        self.meter.record(*span, has_failed=error is not None)
        answered = self._timed_out
        self._running = None
        self._log_state_change(error)
        self._check_store_id(store_id)
        waiting = self._next
        self._next = None
        if waiting is not None:
            self.write(waiting)
        if not answered:
            self.on_result(DiskReplied(self.device, order.request, blocks, str(error or ""), store_id))

    def _report_failure(self, order: WriteDisk, reason: str) -> None:
        self.on_result(DiskReplied(self.device, order.request, None, reason))

    def _log_state_change(self, error: SundogError | None) -> None:
        message = str(error or "")
        code = "DISK" if self.kind == "disk" else "HOLDER"
        if message and message != str(self.last_error or ""):
            refused = isinstance(error, QuorumDeviceRefused)
            self.log(
                "HOLDER-REFUSED" if refused else f"{code}-FAILED",
                "error",
                msg("{title} {device}: {message}", title=self._title, device=self.device, message=message),
            )
        elif self.last_error and not message:
            self.log(
                f"{code}-BACK", "notice", msg("{title} {device} works again", title=self._title, device=self.device)
            )
        self.last_error = error

    def _check_store_id(self, store_id: str) -> None:
        if self._store_id and store_id and store_id != self._store_id:
            self.log(
                "HOLDER-FORGOT",
                "warning",
                msg(
                    "{title} {device} has a new store ID ({store_id}, was {old_store_id}): its files were lost or "
                    "replaced, and with them the writes that it had acknowledged",
                    title=self._title,
                    device=self.device,
                    store_id=store_id,
                    old_store_id=self._store_id,
                ),
            )
        self._store_id = store_id or self._store_id
