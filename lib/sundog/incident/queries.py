"""Answers from the journal and chronicle in a folder, as plain values: for commands and for the coordinator."""

import os
import time
from collections import deque
from typing import Any, Iterable, Mapping, Sequence

from sundog.config.fields import quoted
from sundog.errors import ConfigProblem
from sundog.incident import entries, ids, read, story, words
from sundog.incident.entries import Choice, Entry
from sundog.incident.model import Incident
from sundog.incident.moves import DONE, moves, with_answers, with_handover, with_steps
from sundog.incident.reader import NoJournal
from sundog.json_types import Answer

#: Of one journal file, a timeline uses the last so many entries about its group.
_MOST_ENTRIES = 100_000


def journal(path: str, lines: int, choice: Mapping[str, Any]) -> Answer:
    return {"entries": Choice(**choice).last(entries.with_audit(path), lines)}


def incidents(folder: str, lines: int, wanted: str = "", group: str = "", planned: bool = False) -> Answer:
    """The last ones, or the one with the id `wanted`. `skipped`: what is damaged. Raises ConfigProblem."""
    history = read.entries(folder)
    now = time.time()
    every = story.incidents(history, now, warnings=bool(wanted))
    every = [*_of_earlier_ledger(history, now, {one.id for one in every}), *every]
    listed = [one for one in every if planned or not _is_hidden(one)]
    found = [_named(wanted, every, listed, history, now)] if wanted else listed
    found = [one for one in found if not group or any(fared.group == group for fared in one.groups)]
    if wanted and not found:
        raise ConfigProblem(f"incident {quoted(wanted)} is not about group {group}", "'sundog incident list' has all")
    return {
        "incidents": [
            {**words.as_json(one), "lasted": words.lasted(one), "text": words.text(one), "late": one.late}
            for one in found[-lines:]
        ],
        "skipped": history.skipped,
    }


def _is_hidden(incident: Incident) -> bool:
    """Planned work is no incident. What an earlier release has listed stays listed."""
    return incident.asked and "clock" in incident.entries[0]


def _named(wanted: str, every: list[Incident], listed: list[Incident], history: read.History, now: float) -> Incident:
    """An id that the cluster's history has no more may still be in this node's own chronicle."""
    found = ids.find(every, wanted) or ids.find(story.incidents(history.local, now, warnings=True), wanted)
    if found is None:
        latest = f"the latest is {listed[-1].id}; " if listed else ""
        damage = "".join(f"; {one}" for one in history.skipped)
        raise ConfigProblem(f"there is no incident {quoted(wanted)}", f"{latest}'sundog incident list' has all{damage}")
    return found


def _of_earlier_ledger(history: read.History, now: float, taken: set[str]) -> list[Incident]:
    """Return the incidents from before the ledger began anew, which has ended those that were open."""
    if not history.earlier:
        return []
    ended = history.local[len(history.earlier)]["time"]
    return [
        one._replace(id=f"{one.id}.old" if one.id in taken else one.id, ended=one.ended or ended, leaderless="")
        for one in story.incidents(history.earlier, min(now, story.seconds(ended)))
    ]


def timeline(folder: str, group: str, count: int, files: Sequence[str] = (), foreign: Sequence[Entry] = ()) -> Answer:
    """`foreign`: entries of the nodes' journals, which add the steps of resources. `gaps`: no node has seen a move."""
    try:
        history = read.entries(folder)
    except ConfigProblem:  # The first release wrote no chronicle.
        history = read.History()
        if not os.path.lexists(os.path.join(folder, "journal")):
            raise
    skipped = history.skipped
    path = os.path.join(folder, "journal")
    own = [*_about(group, read.of_file(path + ".1", skipped)), *_about(group, read.of_file(path, skipped))]
    copies = [_copied(group, one, skipped) for one in files]
    if history.is_shared:
        known: Sequence[Entry] = [*history.earlier, *history]
        foreign = entries.merged([foreign or own, *copies])
    else:
        known = entries.merged([history, [one for one in own if one["code"] in DONE or not history], *copies])
    found = moves(known, group)[-count - 1 :]
    details = [one for one in (*known, *foreign) if one.get("group") == group and one["code"] in DONE]
    found = [with_handover(move, foreign) if history.is_shared else move for move in found]
    found = with_answers([with_steps(move, foreign) for move in found], details)[-count:]
    return {
        "moves": [move.plain() for move in found],
        "skipped": skipped,
        "gaps": any(one.get("late") and one.get("group") == group for one in known),
    }


def _about(group: str, found: Iterable[Entry]) -> Sequence[Entry]:
    return list(deque((one for one in found if one["group"] == group or one["code"] == "NODE-DOWN"), _MOST_ENTRIES))


def _copied(group: str, path: str, skipped: list[str]) -> Sequence[Entry]:
    """Read a journal that the operator has named. Raises NoJournal."""
    try:
        return _about(group, read.usable(path, skipped))
    except OSError as error:
        raise NoJournal(f"{path}: {error.strerror}") from error
