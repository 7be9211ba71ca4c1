"""Reconciles the files with which the coordinator has started with the cluster's configuration.

The rollout replaces such files unless their heartbeat settings differ, which may be an offline change in progress. A
node with another timeout does not even hear the cluster. This module asks the other nodes over TCP, and settles the
cases that need no operator:

* The files are an earlier version, as in an earlier boot environment, and the cluster has a leader. The node installs
  the active version.
* `sundog apply` has installed another timeout here, but a node runs without it. This node installs the active version,
  joins, and then applies the change online.
* `sundog apply` has installed the files on the cluster's only node, which applies them.

The coordinator restarts after such an installation, because only the ledger may change the timeout of a running core.
"""

import asyncio
import os
from collections.abc import Callable
from functools import partial
from typing import Protocol

from sundog.config import offline_change
from sundog.config.install import EDITED_SUBDIR, install
from sundog.config.model import Cluster
from sundog.control.client import Control
from sundog.core.messages.effects import FetchConfig
from sundog.daemon.config.bundle_store_and_transfer import Bundle
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import ControlSocket, Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.peer_requests import MAX_TIMEOUT_S, PeerClient
from sundog.system import host_speed

_POLL_S = 0.5
_ASK_INTERVAL_S = 5.0
_MAX_ATTEMPTS = 12  # to apply a change, while the cluster has a leader


class ConfigReplaced(SundogError):
    """The coordinator must restart with the files that it has installed."""


class ReconciliationContext(Coordinator, Protocol):
    control: ControlSocket
    group_runner: GroupRunner
    peers: PeerClient
    rollout: ConfigRollout
    terminate: Callable[[SundogError | None], None]


class StartupReconciler:
    """Create it before the core starts. `is_cloned` says that `var` is part of another boot environment."""

    def __init__(self, daemon: ReconciliationContext, var: str, is_cloned: bool) -> None:
        self.daemon = daemon
        self._var = var
        self._is_cloned = is_cloned
        self._attempts = 0
        self._last_error = ""
        self._change = offline_change.load(var)
        if self._change is not None and self._change.matches(daemon.rollout.cluster):
            daemon.rollout.superseded_digest = self._change.base_digest

    async def run(self) -> None:
        """Run until the node follows a leader with the active configuration, and no offline change is left."""
        daemon = self.daemon
        ask_at = daemon.loop.time() + _ASK_INTERVAL_S
        while self._change is not None or daemon.rollout.version is None or daemon.node.leader is None:
            try:
                if self._change is not None:
                    await self._advance(self._change)
                if daemon.loop.time() >= ask_at and self._is_stuck():
                    ask_at = daemon.loop.time() + host_speed.scale(_ASK_INTERVAL_S)
                    if await self._follow_other_node():
                        return
            except (SundogError, OSError) as error:
                if str(error) != self._last_error:
                    self._last_error = str(error)
                    daemon.log("CONFIG-NOT-TAKEN", "error", self._last_error)
            await asyncio.sleep(host_speed.scale(_POLL_S))

    def _is_stuck(self) -> bool:
        return self.daemon.node.leader is None or self.daemon.rollout.keeps_own_files

    # ---- applying an offline change

    async def _advance(self, change: offline_change.OfflineChange) -> None:
        rollout = self.daemon.rollout
        ledger = self.daemon.node.ledger
        is_withdrawn = not change.is_deferred and not rollout.superseded_digest  # the files were replaced by hand
        if is_withdrawn or ledger.config_digest == Bundle(change.source, change.files).digest:
            self._forget()
        elif self.daemon.node.leader is None or (rollout.version is None and not rollout.awaits_apply):
            return
        elif ledger.config_digest != change.base_digest:
            await self._give_up(change, msg("the configuration was changed meanwhile"))
        else:
            await self._apply(change, ledger.config_version)

    async def _apply(self, change: offline_change.OfflineChange, base_version: int) -> None:
        request = partial(
            Control(self.daemon.control.path, MAX_TIMEOUT_S, message_ids=True).ask,
            op="apply",
            source=change.source,
            files=change.files,
            base_version=base_version,
            stop=change.may_stop,
            by=change.author,
            comment=change.comment,
        )
        try:
            await in_thread(self.daemon.loop, request)
        except SundogError as error:
            self._attempts += 1
            if self._attempts >= _MAX_ATTEMPTS:
                await self._give_up(change, error.what)
            await asyncio.sleep(_ASK_INTERVAL_S)
        else:
            self._forget()

    async def _give_up(self, change: offline_change.OfflineChange, reason: str) -> None:
        directory = os.path.join(self.daemon.rollout.bundles.etc, EDITED_SUBDIR)
        path = await in_thread(self.daemon.loop, partial(install, change.source, change.files, directory))
        text = msg(
            "the change that was installed while the coordinator was stopped is not active: {reason}; "
            "review it with 'sundog diff {path}'",
            reason=reason,
            path=path,
        )
        self.daemon.log("CONFIG-EDITED", "error", text)
        self._forget()

    def _forget(self) -> None:
        offline_change.discard(self._var)
        self._change = None
        self.daemon.rollout.superseded_digest = ""

    # ---- returning to the active configuration

    async def _follow_other_node(self) -> bool:
        """Install the active configuration and end the coordinator, if a node gives cause. Return whether one did."""
        daemon = self.daemon
        for node, answer in (await daemon.peers.ask_all({"op": "quorum"})).items():
            peer = answer.get("quorum", {})
            if not await self._has_precedence(node, peer):
                continue
            version = peer["config_version"]
            active = await daemon.rollout.fetch(FetchConfig(version, peer["config_digest"], node))
            if self._is_stuck() and self._can_return_to(active):
                if self._change is not None:
                    self._change = self._change._replace(is_deferred=True)
                    offline_change.save(self._var, self._change)
                await daemon.rollout.install_for_next_start(active, version)
                text = msg("the coordinator restarts with configuration {version}, which is active", version=version)
                daemon.log("CONFIGURED", "notice", text)
                daemon.terminate(ConfigReplaced(text))
                return True
        return False

    async def _has_precedence(self, node: str, peer: Answer) -> bool:
        """Return whether the configuration in that node's ledger takes precedence over this node's files."""
        daemon = self.daemon
        own = daemon.rollout.cluster
        version = peer.get("config_version", 0)  # missing if the node is silent
        if version < max(1, daemon.node.ledger.config_version):
            return False
        if own.digest in (peer["config_digest"], peer["local_digest"]):
            return False
        if daemon.rollout.superseded_digest:
            return True
        if not peer["leader"] or peer["local_digest"] != peer["config_digest"]:
            return False  # an operator may be repairing the cluster's links with an earlier file
        if self._is_cloned or await in_thread(daemon.loop, partial(daemon.rollout.history.has_installed, own, version)):
            return True
        answer = (await daemon.peers.ask_all({"op": "versions"}, [node]))[node]
        return any(summary["digest"] == own.digest for summary in answer.get("versions", ()))

    def _can_return_to(self, active: Cluster) -> bool:
        daemon = self.daemon
        difference = daemon.rollout.difference(active, daemon.rollout.cluster)
        stopped = difference.removed + difference.changed
        if difference.fixed or daemon.name not in active.nodes:
            return False
        if difference.added + difference.changed and daemon.group_runner.active():
            return False  # the next start would put the present files back (daemon/config/manual_edits.py)
        if self._change is None or not daemon.rollout.superseded_digest:
            return bool(difference.heartbeat_sections)
        is_allowed_online = self._change.may_stop or not stopped + difference.going
        return difference.heartbeat_sections == ("timing",) and is_allowed_online
