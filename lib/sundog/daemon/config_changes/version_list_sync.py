"""Keeps the list of configuration versions, with author and comment, the same on all nodes."""

from contextlib import suppress
from functools import partial
from typing import Any, NamedTuple, Protocol

from sundog import runtime
from sundog.daemon.config.history import MAX_VERSIONS, VersionRecord, VersionSummary, parse_summary
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.tasks import in_thread
from sundog.peer_requests import PeerClient

_PEER_TIMEOUT_S = 3.0


class VersionListContext(Coordinator, Protocol):
    peers: PeerClient
    rollout: ConfigRollout


class ChangeOrigin(NamedTuple):
    """The author of a change, and the author's comment."""

    author: str = ""
    comment: str = ""
    undoes: int = 0  # as in Summary
    adopted: str = ""  # likewise


async def record_version(
    daemon: VersionListContext, version: int, digest: str, change: str, origin: ChangeOrigin
) -> None:
    """Write the summary of a version that this coordinator has applied, and send it to the other nodes."""
    summary = VersionSummary(
        version,
        int(runtime.current().time()),
        change,
        origin.author,
        origin.comment,
        digest,
        original=True,
        undoes=origin.undoes,
        adopted=origin.adopted,
    )
    await store_summary(daemon, summary)
    await daemon.peers.ask_all({"op": "version-summary", **summary._asdict()}, daemon.peers.up(), _PEER_TIMEOUT_S)


async def store_summary(daemon: VersionListContext, summary: VersionSummary) -> None:
    """Store a summary. A write error does not fail the change, because the next listing gets the summary from another
    node.
    """
    with suppress(OSError):
        await in_thread(daemon.loop, partial(daemon.rollout.history.save_summary, summary))


async def list_versions(daemon: VersionListContext, newest: int, here: bool) -> list[VersionRecord]:
    """Return the summaries, oldest first. Unless `here`, the other nodes supply what this one has missed."""
    own: list[VersionRecord] = await in_thread(daemon.loop, partial(daemon.rollout.history.versions, newest))
    if here:
        return own
    local: dict[int, VersionSummary] = {row["version"]: VersionSummary(**row) for row in own}
    best = dict(local)
    answers = await daemon.peers.ask_all({"op": "versions", "here": True}, daemon.peers.up(), _PEER_TIMEOUT_S)
    offered: list[Any] = [row for answer in answers.values() for row in answer.get("versions", ())]
    for summary in filter(None, map(parse_summary, offered)):
        other = best.get(summary.version)
        if newest - MAX_VERSIONS < summary.version <= newest and (
            other is None or summary.matches_digest(other.digest) and summary.supersedes(other)
        ):
            best[summary.version] = summary
    for version, summary in best.items():
        if summary != local.get(version):
            await store_summary(daemon, summary)
    return [best[version]._asdict() for version in sorted(best)]
