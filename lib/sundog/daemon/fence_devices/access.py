"""Calls fence devices within the limits on logins.

Each call runs in its own thread with a timeout, so a device that hangs blocks only that thread.
"""

import asyncio
import contextlib
import os
import traceback
from collections.abc import Callable, Mapping
from typing import Any

from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog.config.model import Cluster, FenceLevel
from sundog.config.sections.fencing import level_label
from sundog.daemon.fence_devices.login_limits import (
    CONFIRMATIONS,
    DeviceKey,
    FileStamps,
    LoginLimits,
    LoginPurpose,
    account_of,
)
from sundog.daemon.tasks import in_thread
from sundog.errors import NoThread, SundogError
from sundog.fence.parts.device import Device, DeviceNotReady, FenceFailed, GuestSighting, LoginRefused, NoAnswer
from sundog.health.evidence import NodeReport
from sundog.health.problem import join_names
from sundog.messages import msg
from sundog.secret.credential_files import credential_files_of
from sundog.system._trusted_output import quote_trusted
from sundog.system.run import CommandNotRun

#: The wait for a device's thread beyond the device's own timeout. The thread is then abandoned.
_GRACE_S = 2.0


class LoginPaused(FenceFailed):
    """The device was not contacted, because another failed login could lock its account."""


class DeviceAccess:
    """`reports` returns the current health reports of the nodes."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        name: str,
        open_device: Callable[[FenceLevel, str], Device],
        reports: Callable[[], Mapping[str, NodeReport]],
        on_sighting: Callable[[str, FenceLevel, GuestSighting], None],
    ) -> None:
        self.loop = loop
        self.name = name
        self.open_device = open_device
        self.limits = LoginLimits()
        #: Receives the sightings of each call, also of one that has failed.
        self.on_sighting = on_sighting
        self._reports = reports
        self._memories: dict[DeviceKey, dict[str, str]] = {}
        self._retry_locks: dict[str, asyncio.Lock] = {}  # by account

    def explain_pause(self, node: str, level: FenceLevel, purpose: LoginPurpose) -> str:
        """Return why the device must not be contacted for this purpose now, or ""."""
        refusal = self.limits.find_pause(self.loop.time(), (node, level), purpose)
        if refusal is not None:
            return msg("logins pause to avoid an account lockout: {error}", error=refusal.error)
        if purpose is LoginPurpose.FENCING or self.limits.of_account(level):
            return ""  # the nodes that were refused make the retries, or they would wait for each other
        refused = {peer: report.refused_accounts for peer, report in self._reports().items() if peer != self.name}
        account = account_of(level) if any(refused.values()) else ""
        peers = sorted(peer for peer, accounts in refused.items() if account in accounts)
        if len(peers) < CONFIRMATIONS:
            return ""
        return msg("logins pause to avoid an account lockout, after failures on {nodes}", nodes=join_names(peers))

    async def call(
        self,
        node: str,
        level: FenceLevel,
        purpose: LoginPurpose,
        call: Callable[[Device], Any],
        by_operator: bool = False,
        has_logged_in: Callable[[], bool] = lambda: False,
    ) -> Any:
        """Run `call` on the level's device, unless its logins pause. Raises FenceFailed.

        `by_operator` overrides the refusals of other nodes. `has_logged_in` says whether a call that failed had already
        got an answer from the device.
        """
        stamps: FileStamps = ()

        def stamp_and_call(device: Device) -> Any:
            nonlocal stamps
            stamps = _read_stamps(level)
            return call(device)

        async with contextlib.AsyncExitStack() as stack:
            if any(refusal.is_certain for refusal in self.limits.of_account(level).values()):
                await stack.enter_async_context(self._retry_locks.setdefault(account_of(level), asyncio.Lock()))
            has_refusals = bool(self.limits.of_account(level))
            if not has_refusals:
                await stack.aclose()  # the retry that this call waited for has succeeded
            pause = self.explain_pause(node, level, purpose) if has_refusals or not by_operator else ""
            if pause:
                raise LoginPaused(
                    pause, msg("to try at once, run 'sundog fence test {node}' on {name}", node=node, name=self.name)
                )
            try:
                result = await self.call_unlimited(level, node, stamp_and_call)
            except FenceFailed as error:
                is_certain = isinstance(error, LoginRefused)
                if has_logged_in() and not is_certain:
                    self.limits.record_success(level)
                elif is_certain or _may_be_refused_login(level, error):
                    self.limits.record_refusal(self.loop.time(), (node, level), purpose, str(error), is_certain, stamps)
                raise
            self.limits.record_success(level)
            return result

    async def follow_credential_files(self, cluster: Cluster) -> bool:
        """End the pause of each account whose files have changed. Return whether there was one."""
        limits = self.limits
        limits.refusals = {
            key: refusal for key, refusal in limits.refusals.items() if key[1] in cluster.fence.get(key[0], ())
        }
        paused = {key: refusal for key, refusal in limits.refusals.items() if refusal.stamps and not refusal.may_retry}
        if not paused:
            return False
        try:
            stamps = await in_thread(self.loop, lambda: {key: _read_stamps(key[1]) for key in paused})
        except (SundogError, OSError, MemoryError):
            return False
        changed = [
            key
            for key, refusal in paused.items()
            if refusal.stamps != stamps[key] and limits.refusals.get(key) is refusal
        ]
        for _, level in changed:
            limits.allow_retry(level)
        return bool(changed)

    async def call_unlimited(self, level: FenceLevel, node: str, call: Callable[[Device], Any]) -> Any:
        """Run `call` on the level's device in a thread. Raises FenceFailed, at the latest when the timeout expires.

        No other exception escapes. An unforeseen error would end this daemon and that of each following leader, and the
        later levels would never be tried.
        """
        remedy = f"sundog fence test {node}"
        try:
            device = self.open_device(level, node)
            device.memory = self._memories.setdefault((node, level), {})

            def use() -> Any:
                with contextlib.closing(device):
                    return call(device)

            timeout_s = level.timeout_s * (2 if device.resumes else 1) + _GRACE_S
            try:
                return await asyncio.wait_for(in_thread(self.loop, use), timeout_s)
            finally:
                for sighting in tuple(device.sightings):
                    self.on_sighting(node, level, sighting)
        except FenceFailed:
            raise
        except TimeoutError:
            raise NoAnswer(
                msg("{device} did not respond within {timeout_s:g} s", device=level_label(level), timeout_s=timeout_s),
                remedy,
            ) from None
        except SundogError as error:
            raise FenceFailed(
                msg("{device}: {what}", device=level_label(level), what=error.what),
                error.remedy or remedy,
                error.said,
            ) from error
        except (OSError, MemoryError) as error:
            raise FenceFailed(
                msg(
                    "{device} cannot be used: {error}",
                    device=level_label(level),
                    error=getattr(error, "strerror", None) or repr(error),
                ),
                remedy,
            ) from error
        except Exception as error:  # noqa: BLE001 (a bug in a device's module, or a response that it cannot parse)
            frame = traceback.extract_tb(error.__traceback__)[-1]
            raise FenceFailed(
                msg(
                    "{device} cannot be used: {error} in {filename}, line {lineno}",
                    device=level_label(level),
                    error=quote_trusted(repr(error)),
                    filename=frame.filename,
                    lineno=frame.lineno,
                ),
                remedy,
            ) from error


def _may_be_refused_login(level: FenceLevel, error: FenceFailed) -> bool:
    """Return whether the error may hide a refused login. A needless pause would delay a failover."""
    is_local = isinstance(error.__cause__, (CommandNotRun, NoThread, OSError, MemoryError))
    if is_local or isinstance(error, (NoAnswer, DeviceNotReady)):
        return False
    return load_fence_type_or_defaults(level.type).HIDES_REFUSED_LOGIN


def _read_stamps(level: FenceLevel) -> FileStamps:
    """Return a value that changes whenever one of the level's credential files does."""
    stamps: list[object] = []
    for path in credential_files_of(level.params):
        try:
            info = os.stat(path)
        except OSError:
            stamps.append(None)
        else:
            stamps.append((info.st_ino, info.st_size, info.st_ctime_ns))
    return tuple(stamps)
