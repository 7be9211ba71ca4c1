"""Shuts hosts down on an operator's request, for clpdown and clpstdn.

The coordinator does the work, because the caller may be a script that the shutdown ends. A shutdown of the cluster
stops all groups first, so that none moves between the hosts. That stop would outlast the reboot, so each node leaves a
file that makes it start the cluster again.
"""

import asyncio
import contextlib
import json
import os
from collections.abc import Callable
from functools import partial

from sundog import polling
from sundog.atomic_files import write_atomically
from sundog.config import start_stop_timeouts
from sundog.core.lead.cluster_stop import is_stopped
from sundog.core.ledger.ledger import OFFLINE, STOP_FAILED
from sundog.core.member.join import is_member
from sundog.core.messages.request_codec import parse_command
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.tasks import in_thread
from sundog.directories import PRIVATE
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

_POLL_S = 0.2
_RETRY_S = 1.0
#: The requesting node and its client get their replies before the host stops its services.
_REPLY_DELAY_S = 0.5


class HostShutdown:
    """`change_run_level(is_reboot)` begins the shutdown of this host, and blocks briefly."""

    def __init__(
        self, daemon: Coordinator, peers: PeerClient, change_run_level: Callable[[bool], None], run: str, var: str
    ) -> None:
        self._daemon = daemon
        self._peers = peers
        self._change_run_level = change_run_level
        self._last_action_path = os.path.join(run, PRIVATE, "last-action")
        self._marker_path = os.path.join(var, "start-after-boot")

    async def announce(self, is_reboot: bool) -> None:
        """Let the stop scripts know what follows (CLP_LASTACTION)."""
        with contextlib.suppress(OSError):
            await self._write(self._last_action_path, "REBOOT" if is_reboot else "HALT")

    async def shut_down_host(self, is_reboot: bool, starts_cluster: bool) -> None:
        """Begin the shutdown of this host. With `starts_cluster`, its next boot ends the stop of the cluster."""
        await self.announce(is_reboot)
        try:
            if starts_cluster:
                await self._write(self._marker_path, json.dumps([self._daemon.boot.boot_id, self._epochs()]))
        except OSError as error:
            self._log_failure(
                msg(
                    "{marker_path}: {error}; after the boot, run 'sundog cluster start'",
                    marker_path=self._marker_path,
                    error=strerror(error),
                )
            )
        await asyncio.sleep(_REPLY_DELAY_S)
        try:
            await in_thread(self._daemon.loop, partial(self._change_run_level, is_reboot))
        except SundogError as error:
            _remove(self._last_action_path)
            self._log_failure(str(error))

    async def shut_down_cluster(self, is_reboot: bool, by: str) -> None:
        """Stop all groups, then shut all hosts down. Returns once the leader has accepted the stop.

        Raises SundogError.
        """
        daemon = self._daemon
        starts_cluster = not is_stopped(daemon.node.ledger)
        request = {"op": "host-shutdown", "reboot": is_reboot, "by": by}
        await self.announce(is_reboot)
        replies = await self._peers.ask_all({**request, "step": "announce"}, self._peers.up())
        try:
            for node, reply in replies.items():
                if not reply.get("ok"):
                    raise SundogError(
                        msg("{node} cannot be shut down: {error}", node=node, error=reply.get("error")),
                        msg("nothing was stopped"),
                    )
            await daemon.request(parse_command("stop-cluster-anyway", "", ""))
        except SundogError:
            self.cancel()
            await self._peers.ask_all({**request, "step": "cancel"}, self._peers.up())
            raise

        async def finish() -> None:
            await self._wait_for_stops()
            final = {**request, "step": "last" if starts_cluster else "now"}
            for node, reply in (await self._peers.ask_all(final, self._peers.up())).items():
                if not reply.get("ok"):
                    self._log_failure(msg("{node}: {error}", node=node, error=reply.get("error")))
            await self.shut_down_host(is_reboot, starts_cluster)

        daemon.start_task(finish())

    def cancel(self) -> None:
        _remove(self._last_action_path)

    async def start_cluster_after_boot(self) -> None:
        """End the stop that a shutdown of the cluster has left, unless a group has started since then."""
        try:
            with open(self._marker_path, encoding="utf-8") as file:
                boot_id, epochs = json.load(file)
        except (OSError, ValueError, TypeError):
            return
        daemon = self._daemon
        if boot_id == daemon.boot.boot_id:
            return
        while True:
            if daemon.node.leader and is_member(daemon.name, daemon.boot.boot_id, daemon.node.ledger):
                if not is_stopped(daemon.node.ledger) or self._epochs() != epochs:
                    break
                with contextlib.suppress(SundogError):
                    await daemon.request(parse_command("start-cluster", "", ""))
                    daemon.log("ASKED", "notice", msg("the shutdown of the cluster asks: start-cluster"))
                    break
            await asyncio.sleep(_RETRY_S)
        _remove(self._marker_path)

    async def _wait_for_stops(self) -> None:
        """Wait until no group is active or due to be. The hosts' own shutdown deals with a stop that hangs."""
        daemon = self._daemon
        await polling.wait_until_async(
            lambda: all(
                entry.state in (OFFLINE, STOP_FAILED) and entry.wanted != "online"
                for entry in daemon.node.ledger.groups.values()
            ),
            start_stop_timeouts.shutdown_s(daemon.cluster),
            host_speed.scale(_POLL_S),
        )

    def _epochs(self) -> dict[str, int]:
        return {name: entry.epoch for name, entry in self._daemon.node.ledger.groups.items()}

    async def _write(self, path: str, text: str) -> None:
        await in_thread(self._daemon.loop, partial(write_atomically, path, text.encode()))

    def _log_failure(self, reason: str) -> None:
        self._daemon.log("SHUTDOWN-FAILED", "error", msg("the requested shutdown has failed: {reason}", reason=reason))


def _remove(path: str) -> None:
    with contextlib.suppress(OSError):
        os.unlink(path)
