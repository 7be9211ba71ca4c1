"""Carries out the release that the ledger records (core/lead/_releases.py): for `group remove --keep-running`, and for
a rollback that removes what its change had adopted.

The owner drops the units as in any change, but the stop methods of the released resources do nothing. They read a file,
so that this also holds while the coordinator restarts. Once a node has activated the configuration, it undoes Sundog's
settings for the resources. No step depends on the node that has applied the change, which only collects the results.
"""

import asyncio
import contextlib
import json
import os
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Protocol

from sundog import polling
from sundog.atomic_files import write_atomically
from sundog.config.model import Group
from sundog.core.ledger._release import Release
from sundog.core.ledger.ledger import ONLINE
from sundog.core.messages.effects import FetchConfig
from sundog.core.messages.requests import OfflineGroup
from sundog.core.placement import pending_restart_marks
from sundog.core.recovery.retries import pause_s
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes import impact
from sundog.daemon.config_changes.node_checks import CHECK_TIMEOUT_S, limit_check_time
from sundog.daemon.config_changes.plan import ChangePlan
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.message_codec import attach, restore
from sundog.messages import msg, strerror
from sundog.method_files import RELEASE_HINT_FILE, read_released
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

_POLL_S = 0.1
_LONGEST_PAUSE_S = 3600.0
_UNFINISHED = msg("the release was not finished on this node; follow 'Finish a release by hand' in docs/leave.md")


class ReleaseContext(Coordinator, Protocol):
    group_runner: GroupRunner
    peers: PeerClient
    rollout: ConfigRollout


class Releases:
    def __init__(self, daemon: ReleaseContext, host: HostOperations, run_directory: str, var_directory: str) -> None:
        self._daemon = daemon
        self.host = host
        self._list_path = os.path.join(run_directory, RELEASE_HINT_FILE)
        self._result_path = os.path.join(var_directory, "last-release")
        # As in the file. It is empty when the units are gone, and None if this boot has left nothing running.
        self._listed = read_released(run_directory)
        self._stored_ledger = daemon.node.ledger
        self._followed_version = 0
        self._busy = asyncio.Lock()

    def is_released(self, group: str, resource: str) -> bool:
        """Return whether a stop of this resource's unit must leave the resource running."""
        return f"{group}.{resource}" in (self._listed or ())

    def without_released(self, group: Group) -> Group:
        """Return the group with only the resources that a stop would really stop."""
        resources = tuple(resource for resource in group.resources if not self.is_released(group.name, resource.name))
        return group if len(resources) == len(group.resources) else replace(group, resources=resources)

    def follow(self) -> None:
        """Follow a change of the ledger or of the configuration. Call this before the stops that the change causes."""
        if self._daemon.node.ledger is self._stored_ledger:
            return  # it may be older than the file; the ledger that admits this coordinator follows
        release = self._daemon.node.ledger.release
        if release is None or self._followed_version not in (0, release.config_version):
            self._write_list(None)
        if release is None:
            return
        paths = [
            f"{name}.{resource}" for name in self._list_own(release) for resource in release.groups[name].resources
        ]
        if paths or self._listed:
            self._write_list(paths)
        if self._followed_version != release.config_version:
            self._followed_version = release.config_version
            self._daemon.start_task(self._finish(release))

    def _list_own(self, release: Release) -> list[str]:
        """Return the groups whose released resources still have their units here."""
        daemon = self._daemon
        if daemon.rollout.cluster.digest != release.base_digest:
            return []  # in another configuration, the same names may mean resources that the cluster still has
        return [
            name
            for name, part in release.pending.items()
            if (part.node, part.boot_id) == (daemon.name, daemon.boot.boot_id)
            and (self._listed or name in daemon.group_runner.active())
        ]

    def _write_list(self, paths: list[str] | None) -> None:
        """Write the file in place, because it must be emptied even if its file system is full."""
        if paths == self._listed:
            return
        try:
            if paths is None:
                os.unlink(self._list_path)
            else:
                with open(self._list_path, "w", encoding="utf-8") as file:
                    file.writelines(f"{path}\n" for path in paths)
        except OSError as error:
            text = msg("{path}: {error}", path=self._list_path, error=strerror(error))
            self._daemon.log("CONFIG-NOT-TAKEN", "error", text)
        self._listed = paths if os.path.exists(self._list_path) else None

    async def _finish(self, release: Release) -> None:
        """Wait for this node's rollout, and then hand the resources back, once."""
        daemon = self._daemon

        def is_superseded() -> bool:
            latest = daemon.node.ledger.release
            return latest is None or latest.config_version != release.config_version

        def is_due() -> bool:
            return is_superseded() or (daemon.rollout.version is not None and daemon.node.leader is not None)

        for attempt in count(2):
            if await polling.wait_until_async(is_due, host_speed.scale(pause_s(attempt, _LONGEST_PAUSE_S)), _POLL_S):
                break
            await self._repeat_aborted_stops(release)
        async with self._busy:
            if is_superseded() or self._read_result(release):
                return
            result = {"release": [release.config_version, release.digest], "notes": await self._hand_back(release)}
            with contextlib.suppress(SundogError, OSError):  # the command then reports the release as unfinished
                data = json.dumps(attach(result)).encode()
                await in_thread(daemon.loop, partial(write_atomically, self._result_path, data))

    async def _repeat_aborted_stops(self, release: Release) -> None:
        """Try again to stop the rest of a group, which has failed or was in use."""
        daemon = self._daemon
        for name in self._list_own(release):
            entry = daemon.node.ledger.groups[name]
            if release.groups[name].stops_group and (entry.state, entry.owner) == (ONLINE, daemon.name):
                with contextlib.suppress(SundogError):
                    await daemon.request(OfflineGroup(name, restarter=pending_restart_marks.LEADER))

    async def _hand_back(self, release: Release) -> list[str] | None:
        """Give the resources to this host, or forget those of other hosts. Return notes for the operator.

        Return None on an owner that has not left its resources running, for example because it has rebooted.
        """
        daemon = self._daemon
        parts = {name: part for name, part in release.groups.items() if part.resources}
        for name in (name for name, part in parts.items() if part.node == daemon.name):
            if self._listed is None:
                return None
            text = msg("left running outside the cluster: {names}", names=", ".join(parts[name].resources))
            daemon.log("RELEASED", "notice", text, name)
        notes: list[str] = []
        try:
            old = await daemon.rollout.fetch(
                FetchConfig(release.config_version - 1, release.base_digest, release.sender)
            )
            hand_back = partial(self.host.hand_back, old, daemon.rollout.cluster)
            for name, part in parts.items():
                group = old.group_at_node(name, daemon.name)
                job = partial(hand_back, group, part.resources, part.node == daemon.name, not release.is_rollback)
                notes += await limit_check_time(daemon.name, in_thread(daemon.loop, job))
        except SundogError:
            notes.append(_UNFINISHED)
        return notes

    def _read_result(self, release: Release) -> Answer:
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError), open(self._result_path, "rb") as file:
            result: Answer = restore(json.load(file))
            if result["release"] == [release.config_version, release.digest]:
                return result
        return {}

    async def wait_until_idle(self) -> None:
        async with self._busy:
            return

    async def wait_for_notes(self, owners: Mapping[str, str]) -> list[str]:
        """Return this node's notes on the ledger's release. Raises SundogError if an owner has not finished it."""
        release = self._daemon.node.ledger.release
        if release is not None:
            await polling.wait_until_async(
                lambda: bool(self._read_result(release)), host_speed.scale(CHECK_TIMEOUT_S), _POLL_S
            )
            notes: list[str] | None = self._read_result(release).get("notes")
            if notes is not None:
                return notes
        if self._daemon.name in owners.values():
            raise SundogError(_UNFINISHED)
        return [_UNFINISHED]

    async def collect_results(self, plan: ChangePlan) -> Answer:
        """Wait until the nodes have finished the plan's release. Return the fields of the change's reply."""
        daemon = self._daemon
        release = daemon.node.ledger.release
        owners = {name: impact.owner(plan.ledger, name) or "" for name in plan.list_releases()}
        finished = {}
        if release is not None and release.digest == plan.new.digest:
            owners = {name: part.node for name, part in release.groups.items()}
            with contextlib.suppress(SundogError):
                finished[daemon.name] = await self.wait_for_notes(owners)
            request = {"op": "release-finish", "owners": owners}
            replies = await daemon.peers.ask_all(request, daemon.peers.up(), host_speed.scale(2 * CHECK_TIMEOUT_S))
            finished.update({node: reply["notes"] for node, reply in replies.items() if reply.get("ok")})
        nodes = sorted({node for name in owners for node in plan.old.groups[name].nodes})
        failed = {
            name: msg("{node} has not confirmed the release, so the resources may have stopped", node=node)
            for name, node in owners.items()
            if node not in finished
        }
        return {
            "kept_running": [path for path in plan.resources.kept if path.partition(".")[0] not in failed],
            "notes": {node: texts for node in nodes if (texts := finished.get(node, [_UNFINISHED]))},
            "failed": failed,
        }
