"""Looks up earlier configurations, and how long groups took to stop and start."""

import os
from collections.abc import Iterable
from functools import partial
from typing import Protocol

from sundog.config.membership_edits import nodes_removed_by_step
from sundog.daemon.config.history import MAX_VERSIONS, VersionRecord
from sundog.daemon.config_changes import version_list_sync
from sundog.daemon.config_changes.version_list_sync import VersionListContext
from sundog.daemon.offload.child_process import ChildRunner
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.incident.start_stop_durations import DurationsWithDowntime, GroupDurations
from sundog.journal.audit_journal import AuditedJournal
from sundog.messages import msg


class PastVersionContext(VersionListContext, Protocol):
    child_runner: ChildRunner
    journal: AuditedJournal


async def group_durations(daemon: PastVersionContext, groups: Iterable[str]) -> dict[str, GroupDurations]:
    """Return how long each group took to stop and start, according to the cluster history."""
    try:
        durations = await daemon.child_runner.call(
            "sundog.incident.start_stop_durations:read_durations_with_downtime",
            groups=list(groups),
            folder=os.path.dirname(daemon.journal.path),
        )
    except SundogError:  # an unreadable cluster history must not prevent a change
        durations = {}
    result: dict[str, GroupDurations] = {}
    for name in groups:
        phases, measured_s = durations.get(name, ((), None))
        result[name] = times = DurationsWithDowntime(*phases)
        times.measured_s = measured_s
    return result


async def get_configuration(daemon: PastVersionContext, version: int, here: bool = False) -> VersionRecord:
    """Return `version`, `source` and `files` of a configuration. Raises SundogError.

    Version 0 means the active configuration. If `here` is true, no other node is asked.
    """
    rollout = daemon.rollout
    newest = daemon.node.ledger.config_version
    version = version or newest
    if version == rollout.version or not daemon.node.ledger.config_digest:
        return {"version": newest, "source": rollout.cluster.source, "files": dict(rollout.cluster.files)}
    record = None
    if 0 < version <= newest:
        record = await in_thread(daemon.loop, partial(rollout.history.get, version))
        if record is None and not here:
            answers = await daemon.peers.ask_all({"op": "export", "version": version, "here": True}, daemon.peers.up())
            record = next((answer for answer in answers.values() if answer.get("ok")), None)
    if record is None:
        raise SundogError(
            msg(
                "no node has configuration {version}; {newest} is active, and the last {max_versions} are kept",
                version=version,
                newest=newest,
                max_versions=MAX_VERSIONS,
            ),
            "sundog rollback --list",
        )
    return {key: record[key] for key in ("version", "source", "files")}


async def rollback_target(daemon: PastVersionContext, version: int, base: int) -> int:
    """Return `version`, or for 0 the version before `base`, but never an intermediate step. Raises SundogError."""
    target = version or base - 1
    if not version and await _was_rolled_back(daemon, target):
        raise SundogError(
            msg("the previous configuration, {target}, has failed and was rolled back already", target=target),
            msg("'sundog rollback --list' shows the versions; name the one that you want"),
        )
    removed = await _nodes_removed_after(daemon, target) if 1 < target < base else []
    if removed and version:
        raise SundogError(
            msg(
                "configuration {version} is only a step of the removal of {removed}",
                version=version,
                removed=", ".join(removed),
            ),
            msg("roll back to {version} or {next_version}", version=version - 1, next_version=version + 1),
        )
    return target - 1 if removed else target


async def _was_rolled_back(daemon: PastVersionContext, version: int) -> bool:
    summaries = await version_list_sync.list_versions(daemon, daemon.node.ledger.config_version, here=False)
    return any(summary["undoes"] == version for summary in summaries)


async def _nodes_removed_after(daemon: PastVersionContext, version: int) -> list[str]:
    """Return the nodes being removed if `version` is the intermediate step of a removal, and otherwise [].

    The stored versions may include a removal from before format 3, which took two configurations.
    """
    try:
        step = (await get_configuration(daemon, version))["source"]
        if "votes: 0" not in step:
            return []
        before, after = [(await get_configuration(daemon, other))["source"] for other in (version - 1, version + 1)]
    except SundogError:  # one of the versions is no longer stored
        return []
    return list(await in_thread(daemon.loop, partial(nodes_removed_by_step, before, step, after)))
