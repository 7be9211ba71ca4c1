"""What the cluster remembers: earlier configurations, and how long its groups took."""

import os
from functools import partial
from typing import Iterable

from sundog.config.edit import removal_step
from sundog.daemon.changes import versions
from sundog.daemon.loop import Daemon
from sundog.daemon.settings.history import KEPT, Record
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.incident.experience import Times


async def times(daemon: Daemon, groups: Iterable[str]) -> dict[str, Times]:
    try:
        found = await daemon.children.call(
            "sundog.incident.experience:of_folder", groups=list(groups), folder=os.path.dirname(daemon.journal.path)
        )
    except SundogError:  # an unreadable chronicle must not prevent a change
        found = {}
    return {name: Times(*found.get(name, ())) for name in groups}


async def configuration(daemon: Daemon, version: int, here: bool = False) -> Record:
    """Its version, source and files; 0: the one in force. `here`: no other host is asked. Raises SundogError."""
    settlement = daemon.settlement
    newest = daemon.node.ledger.config_version
    version = version or newest
    if version == settlement.version or not daemon.node.ledger.config_digest:
        return {"version": newest, "source": settlement.cluster.source, "files": dict(settlement.cluster.files)}
    found = None
    if 0 < version <= newest:
        found = await in_thread(daemon.loop, partial(settlement.history.get, version))
        if found is None and not here:
            answers = await daemon.peers.ask_all({"op": "export", "version": version, "here": True}, daemon.peers.up())
            found = next((answer for answer in answers.values() if answer.get("ok")), None)
    if found is None:
        raise SundogError(
            f"no host has configuration {version}; {newest} is in force, and the last {KEPT} are kept",
            "sundog rollback --list",
        )
    return {key: found[key] for key in ("version", "source", "files")}


async def rollback_target(daemon: Daemon, version: int, base: int) -> int:
    """Return `version`, or for 0 the one before `base`; never an intermediate step. Raises SundogError."""
    target = version or base - 1
    if not version and await _has_failed(daemon, target):
        raise SundogError(
            f"the previous configuration, {target}, has failed and was rolled back already",
            "'sundog rollback --list' shows the versions; name the one that you want",
        )
    going = await _removed_after(daemon, target) if 1 < target < base else []
    if going and version:
        raise SundogError(
            f"configuration {version} is only a step of the removal of {', '.join(going)}",
            f"roll back to {version - 1} or {version + 1}",
        )
    return target - 1 if going else target


async def _has_failed(daemon: Daemon, version: int) -> bool:
    listed = await versions.listing(daemon, daemon.node.ledger.config_version, here=False)
    return any(one["undoes"] == version for one in listed)


async def _removed_after(daemon: Daemon, version: int) -> list[str]:
    """Earlier versions of Sundog remove a node by two configurations. Return the nodes if `version` is the first."""
    try:
        step = (await configuration(daemon, version))["source"]
        if "votes: 0" not in step:
            return []
        before, after = [(await configuration(daemon, other))["source"] for other in (version - 1, version + 1)]
    except SundogError:  # one of them is not kept any more
        return []
    return list(await in_thread(daemon.loop, partial(removal_step, before, step, after)))
