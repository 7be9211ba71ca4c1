"""Repeats a step of a rollout until it succeeds, and reports an error that lasts."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from sundog import polling
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.config.bundle_store_and_transfer import (
    store_error,
)
from sundog.daemon.groups.execution import LogFunction
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.service_manager import UnitSetupFailed
from sundog.system import host_speed

MAX_RETRY_S = 30.0  # for units that the service manager has refused
ERROR_GRACE_S = 3.0  # a shorter error, such as a fetch that succeeds on retry, is not reported as a failure
_POLL_S = 0.2

Result = TypeVar("Result")


class RolloutRetrier:
    """`delay_s` is the pause after a first failure. `on_error_changed` is called when `error` changes."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        delay_s: float,
        ledger: Callable[[], Ledger],
        log: LogFunction,
        on_error_changed: Callable[[], None],
    ) -> None:
        self._loop = loop
        self.delay_s = delay_s
        self._ledger = ledger
        self._log = log
        self._on_error_changed = on_error_changed
        self.error = ""  # why this node cannot activate the configuration at all
        self.exclusion_reason = ""  # why this node is no longer, or not yet, in the cluster
        self.is_retry_requested = False  # an operator waits, so the present pause ends early

    def set_error(self, error: str) -> None:
        if error != self.error:
            self.error = error
            self._on_error_changed()

    async def retry_until_done(
        self,
        subject: str,
        attempt: Callable[[], Coroutine[Any, Any, Result]],
        failed: Callable[[str], None] = lambda last_error: None,
    ) -> Result:
        """Repeat `attempt` until it succeeds, and return its result.

        An error is logged only if it differs from the previous one, but `failed` is called for every error.
        """
        last_error = ""
        began_at = self._loop.time()
        pause_s = self.delay_s
        while True:
            version = self._ledger().config_version
            is_layout_error = False
            try:
                result = await attempt()
                self.set_error("")
                return result
            except SundogError as error:
                message = str(error)
                is_layout_error = isinstance(error, UnitSetupFailed)
            except OSError as error:
                message = str(store_error(error, msg("a file on this node")))
            if message != last_error:
                last_error = message
                self._log(
                    "CONFIG-NOT-TAKEN", "error", msg("{subject}: {last_error}", subject=subject, last_error=last_error)
                )
            if self._loop.time() >= began_at + ERROR_GRACE_S and not self.exclusion_reason:
                self.set_error(last_error)
            failed(message)
            if is_layout_error:
                await self._back_off(pause_s, version)
                pause_s = min(2 * pause_s, MAX_RETRY_S)
            else:
                await asyncio.sleep(self.delay_s)

    async def _back_off(self, seconds: float, version: int) -> None:
        """Wait before the next attempt. Return early if an operator asks, or if the ledger names another version."""
        await polling.wait_until_async(
            lambda: self.is_retry_requested or self._ledger().config_version != version,
            seconds,
            host_speed.scale(_POLL_S),
        )
        self.is_retry_requested = False
