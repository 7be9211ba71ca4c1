"""Keeps the list of configuration versions, with author and comment, the same on all nodes."""

import time
from contextlib import suppress
from functools import partial
from typing import Any, NamedTuple

from sundog.daemon.loop import Daemon
from sundog.daemon.settings.history import KEPT, Record, Summary, summary_of
from sundog.daemon.tasks import in_thread

_PEERS_WITHIN_S = 3.0


class Origin(NamedTuple):
    """The author of a change, and the author's comment."""

    author: str = ""
    comment: str = ""
    undoes: int = 0  # as in Summary


async def record(daemon: Daemon, version: int, digest: str, change: str, origin: Origin) -> None:
    """Write the summary of a version that this coordinator has applied, and send it to the other nodes."""
    summary = Summary(
        version, int(time.time()), change, origin.author, origin.comment, digest, original=True, undoes=origin.undoes
    )
    await store(daemon, summary)
    await daemon.peers.ask_all({"op": "version-summary", **summary._asdict()}, daemon.peers.up(), _PEERS_WITHIN_S)


async def store(daemon: Daemon, summary: Summary) -> None:
    """Store a summary. A write error does not fail the change, because the next listing gets the summary from another
    node.
    """
    with suppress(OSError):
        await in_thread(daemon.loop, partial(daemon.settlement.history.annotate, summary))


async def listing(daemon: Daemon, newest: int, here: bool) -> list[Record]:
    """Return the summaries, oldest first. Unless `here`, the other nodes supply what this one has missed."""
    own: list[Record] = await in_thread(daemon.loop, partial(daemon.settlement.history.versions, newest))
    if here:
        return own
    local: dict[int, Summary] = {row["version"]: Summary(**row) for row in own}
    best = dict(local)
    answers = await daemon.peers.ask_all({"op": "versions", "here": True}, daemon.peers.up(), _PEERS_WITHIN_S)
    offered: list[Any] = [row for answer in answers.values() for row in answer.get("versions", ())]
    for summary in filter(None, map(summary_of, offered)):
        other = best.get(summary.version)
        if newest - KEPT < summary.version <= newest and (
            other is None or summary.is_about(other.digest) and summary.supersedes(other)
        ):
            best[summary.version] = summary
    for version, summary in best.items():
        if summary != local.get(version):
            await store(daemon, summary)
    return [best[version]._asdict() for version in sorted(best)]
