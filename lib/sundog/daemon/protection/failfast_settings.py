"""Sends failfast its settings other than the lease deadline, and repeats each until it is acknowledged.

The settings are the expiry action (reset, panic or halt), the watchdog, and the deadline of the node's shutdown.
"""

import asyncio
from collections.abc import Callable

from sundog.config.model import Protection, Watchdog
from sundog.daemon.tasks import next_aligned
from sundog.messages import msg
from sundog.solaris.ipmitool import INTERRUPTS, watchdog_command

POLL_INTERVAL_S = 2.0
FAILFAST_TIMEOUT_S = 10.0
LogFunction = Callable[[str, str, str], None]  # code, severity, text


def encode_watchdog(watchdog: Watchdog | None, node: str) -> str:
    if watchdog is None:
        return "off"
    return "\0".join(
        [f"{watchdog.timeout_s:.1f}", str(INTERRUPTS[watchdog.interrupt]), *watchdog_command(watchdog, node)]
    )


class FailfastSettings:
    """`send` sends a datagram to failfast, and `take` must be called with the replies to these messages."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, node: str, send: Callable[[bytes], bool], log: LogFunction
    ) -> None:
        self.loop = loop
        self.node = node
        self._send = send
        self.log = log
        self.state: dict[str, str] = {}  # the state that failfast last reported
        self.replied_at: float | None = None  # when failfast last replied
        self.shutdown_deadline: float | None = None
        self._wanted: dict[str, str] = {"expiry": Protection().expiry, "watchdog": "off", "stop": "none"}
        self._acknowledged: dict[str, str] = {}  # the acknowledged settings
        self._pending: dict[str, tuple[str, str]] = {}  # id -> verb, value
        self._count = 0
        self._started_at = loop.time()
        self._timer: asyncio.TimerHandle | None = None
        self._changed: list[asyncio.Future[None]] = []

    def is_silent(self) -> bool:
        return self.loop.time() - (self.replied_at or self._started_at) > FAILFAST_TIMEOUT_S

    def configure(self, protection: Protection) -> None:
        """Send the settings from the configuration that have changed."""
        if self.expiry_action != "halt":
            self._set("expiry", protection.expiry)
        self._set("watchdog", encode_watchdog(protection.watchdog, self.node))

    @property
    def expiry_action(self) -> str:
        return self._wanted["expiry"]

    def halt_at_expiry(self) -> None:
        self._set("expiry", "halt")

    def set_shutdown_deadline(self, at: float | None) -> None:
        """Set the deadline of this node's shutdown. None means that the shutdown has finished."""
        self.shutdown_deadline = at
        self._set("stop", "none" if at is None else f"{at:.6f}")

    async def wait_for_acknowledgement(self, wait_s: float) -> bool:
        """Return whether failfast acknowledges all settings within `wait_s`."""
        until = self.loop.time() + wait_s
        while self._acknowledged != self._wanted and self.loop.time() < until:
            changed: asyncio.Future[None] = self.loop.create_future()
            self._changed.append(changed)
            await asyncio.wait({changed}, timeout=min(0.1, until - self.loop.time()))
            if not changed.done():
                self._resend()  # a message may be lost while failfast restarts
        return self._acknowledged == self._wanted

    def poll(self) -> None:
        """Query failfast's state, resend the unacknowledged settings, and schedule the next poll."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self.loop.call_at(next_aligned(self.loop.time(), POLL_INTERVAL_S), self.poll)
        self._pending.clear()
        self._send_message("state", "")
        self._resend()

    def _resend(self) -> None:
        """Resend the unacknowledged settings. A reply to an earlier copy still counts."""
        for verb, value in self._wanted.items():
            if self._acknowledged.get(verb) != value:
                self._send_message(verb, value)

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _set(self, verb: str, value: str) -> None:
        if self._wanted[verb] != value:
            self._wanted[verb] = value
            # An earlier message may still be carried out or answered, so only a reply to this one counts.
            self._acknowledged.pop(verb, None)
            self._pending = {name: asked for name, asked in self._pending.items() if asked[0] != verb}
            self._send_message(verb, value)

    def _send_message(self, verb: str, value: str) -> None:
        self._count += 1
        name = f"x{self._count}"
        self._pending[name] = (verb, value)
        self._send(f"{verb} {name} {value}".rstrip().encode())

    # ---- replies

    def handle_reply(self, words: list[bytes]) -> None:
        fields = [word.decode("ascii", "replace") for word in words]
        if len(fields) < 2:
            return
        self.replied_at = self.loop.time()
        if fields[0] == "bad":
            return  # the setting stays unacknowledged
        verb, value = self._pending.pop(fields[1], ("", ""))
        if verb == "state":
            self._handle_state(dict(word.split("=", 1) for word in fields[2:] if "=" in word))
        elif verb:
            self._acknowledged[verb] = value
            for changed in self._changed:
                if not changed.done():
                    changed.set_result(None)
            self._changed.clear()

    def _handle_state(self, state: dict[str, str]) -> None:
        before = self.state
        self.state = state
        if state.get("pid") != before.get("pid"):
            # This is a new failfast process, which knows only its deadlines.
            known = self._acknowledged
            self._acknowledged = {}
            for verb, value in self._wanted.items():
                if known.get(verb) == value or before:
                    self._send_message(verb, value)
        was = before.get("watchdog", "")
        now = state.get("watchdog", "")
        if now == "failing" and was != "failing":
            self.log(
                "WATCHDOG-FAILED",
                "error",
                msg(
                    "the controller's watchdog does not accept commands: ipmitool fails; if the watchdog is "
                    "already running, it resets this host when it expires; check protection.watchdog"
                ),
            )
        elif was == "failing" and now != "failing":
            self.log(
                "WATCHDOG-BACK", "notice", msg("the controller's watchdog accepts commands again: it is {now}", now=now)
            )
