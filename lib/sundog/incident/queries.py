"""Queries on the journal and the history in a directory.

Commands and the coordinator use the results as plain values.
"""

import os
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from sundog import runtime
from sundog.config.fields import quoted
from sundog.errors import ConfigProblem
from sundog.incident import correlate, history_files, id_lookup, journal_entries, render
from sundog.incident._history_gaps import describe_completeness
from sundog.incident._outage_parts import OutageParts, find_all_outages
from sundog.incident._present_causes import RootCauses
from sundog.incident._zone_view import restrict_to_zones
from sundog.incident.entry_parser import NoJournal
from sundog.incident.failover_timeline import OWNER_CODES, find_moves, with_first_checks, with_handover, with_steps
from sundog.incident.group_view import restrict_to_groups
from sundog.incident.journal_entries import Entry, EntryFilter
from sundog.incident.model import Incident
from sundog.incident.outage_record import list_unproven_times
from sundog.incident.recent_history import read_sealed_ids
from sundog.incident.timestamps import parse_timestamp
from sundog.json_types import Answer
from sundog.messages import join, msg, strerror

#: A timeline uses at most this many of the latest entries about its group from each journal file.
_MAX_ENTRIES = 100_000


def journal(path: str, lines: int, choice: Mapping[str, Any]) -> Answer:
    return {"entries": EntryFilter(**choice).last(journal_entries.iter_journal_with_audit(path), lines)}


def incidents(
    folder: str,
    lines: int,
    wanted: str = "",
    group: str = "",
    planned: bool = False,
    visible: Sequence[str] | None = None,
    problems: Sequence[Mapping[str, Any]] = (),
    zones: Mapping[str, Mapping[str, str]] = {},
) -> Answer:
    """Return the latest incidents, or the one with the ID `wanted`.

    `problems` are those of the status, which has the next steps.
    With `visible`, the result tells only of these groups, and of the parts that `zones` dates for other groups.
    `skipped` describes damaged data. Raises ConfigProblem.
    """
    history = history_files.read_history(folder)
    now = runtime.current().time()
    every = correlate.build_incidents(history, now, bool(wanted), read_sealed_ids(folder))
    every = [*_incidents_of_earlier_ledger(history, now, every), *every]
    every = _restrict(every, visible, zones)
    listed = [incident for incident in every if planned or not _is_hidden(incident)]
    found = [_find_by_id(wanted, every, listed, history, now, visible, zones)] if wanted else listed
    found = [incident for incident in found if not group or group in incident.list_named_groups()]
    if wanted and not found:
        raise ConfigProblem(
            msg("incident {id} is not about group {group}", id=quoted(wanted), group=group),
            msg("'sundog incident list' shows all incidents"),
        )
    causes = RootCauses(
        {"problems": [problem for problem in problems if visible is None or problem["group"] in visible]}
    )
    return {
        "incidents": [
            {
                **facts,
                "lasted": render.describe_duration(incident),
                "text": render.render_report(facts, str),
                "late": incident.late,
            }
            for incident in found[-lines:]
            for facts in [render.as_json(incident, causes.select(incident))]
        ],
        **describe_completeness(folder, history, history.skipped),
    }


def _restrict(
    incidents: list[Incident], groups: Sequence[str] | None, zones: Mapping[str, Mapping[str, str]]
) -> list[Incident]:
    if groups is None:
        return incidents
    restricted = []
    for incident in incidents:
        views = [restrict_to_zones(incident, group, times) for group, times in zones.items()]
        found = [*restrict_to_groups([incident], groups), *filter(None, views)]
        if found:
            outcomes = tuple(outcome for view in found for outcome in view.groups)
            applications = [application for view in found for application in view.applications]
            restricted.append(found[0]._replace(groups=outcomes, applications=applications))
    return restricted


def _is_hidden(incident: Incident) -> bool:
    """Return whether the incident is planned work, which is not listed.

    Work that an earlier release listed stays listed.
    """
    return incident.asked and "clock" in incident.entries[0]


def _find_by_id(
    wanted: str,
    every: list[Incident],
    listed: list[Incident],
    history: history_files.History,
    now: float,
    visible: Sequence[str] | None,
    zones: Mapping[str, Mapping[str, str]],
) -> Incident:
    """Return the incident with this ID. An ID that has left the cluster history may still be in this node's own
    history.
    """
    found = id_lookup.find_incident(every, wanted) or id_lookup.find_incident(
        _restrict(correlate.build_incidents(history.local, now, warnings=True), visible, zones), wanted
    )
    if found is None:
        latest = msg("the latest is {id}; ", id=listed[-1].id) if listed else ""
        damage = join("", ("; " + note for note in history.skipped))
        raise ConfigProblem(
            msg("there is no incident {id}", id=quoted(wanted)),
            msg(
                "{latest}'sundog incident list' shows the incidents that are still kept{damage}",
                latest=latest,
                damage=damage,
            ),
        )
    return found


def _incidents_of_earlier_ledger(history: history_files.History, now: float, later: list[Incident]) -> list[Incident]:
    """Return the incidents from before the ledger was started again. That restart ended any open incidents."""
    if not history.earlier:
        return []
    ended = history.local[len(history.earlier)]["time"]
    taken = {incident.id for incident in later}
    # After a split brain, the winner's history may have its own report of the same double run.
    runs = [incident.double_run for incident in later if incident.double_run]
    return [
        incident._replace(
            id=f"{incident.id}.old" if incident.id in taken else incident.id,
            ended=incident.ended or ended,
            leaderless="",
            nodes=tuple(node._replace(back=node.back or ended) for node in incident.nodes),
        )
        for incident in correlate.build_incidents(history.earlier, min(now, parse_timestamp(ended)))
        if not (incident.double_run and any(map(incident.double_run.overlaps, runs)))
    ]


def timeline(folder: str, group: str, count: int, files: Sequence[str] = (), foreign: Sequence[Entry] = ()) -> Answer:
    """Return the latest moves of a group.

    `foreign` has entries of the nodes' journals, which add the steps of resources. `gaps` in the result is true if
    there was a move that no node saw.
    """
    try:
        history = history_files.read_history(folder)
    except ConfigProblem:  # The first release wrote no history.
        history = history_files.History()
        if not os.path.lexists(os.path.join(folder, "journal")):
            raise
    skipped = history.skipped
    path = os.path.join(folder, "journal")
    own = [
        *_entries_about(group, history_files.read_history_file(path + ".1", skipped)),
        *_entries_about(group, history_files.read_history_file(path, skipped)),
    ]
    copies = [_read_journal_copy(group, file, skipped) for file in files]
    skipped = describe_completeness(folder, history, skipped)["skipped"]
    if history.is_shared:
        known: Sequence[Entry] = history
        history[:0] = history.earlier
        foreign = journal_entries.merge_journals([foreign or own, *copies])
    else:
        known = journal_entries.merge_journals(
            [history, [entry for entry in own if entry["code"] in OWNER_CODES or not history], *copies]
        )
    parts = OutageParts(known, find_all_outages(known, runtime.current().time()))
    outages = [outage for outage in parts.of_groups if outage.group == group]
    found = find_moves(known, group, list(parts.list_moves()))[-count - 1 :]
    details = [entry for entry in (*known, *foreign) if entry.get("group") == group and entry["code"] in OWNER_CODES]
    found = [with_handover(move, foreign) if history.is_shared else move for move in found]
    found = with_first_checks([with_steps(move, foreign) for move in found], details)[-count:]
    return {
        "moves": [move.plain() for move in found],
        "outages": [outage.to_plain() for outage in outages[-count:]],
        "unproven": list(list_unproven_times(known, group))[-count:],
        "skipped": skipped,
        "gaps": any(entry.get("late") and entry.get("group") == group for entry in known),
    }


def _entries_about(group: str, found: Iterable[Entry]) -> Sequence[Entry]:
    return list(
        deque((entry for entry in found if entry["group"] == group or entry["code"] == "NODE-DOWN"), _MAX_ENTRIES)
    )


def _read_journal_copy(group: str, path: str, skipped: list[str]) -> Sequence[Entry]:
    """Read a journal that the operator has named. Raises NoJournal."""
    try:
        return _entries_about(group, history_files.iter_valid_entries(path, skipped))
    except OSError as error:
        raise NoJournal(msg("{path}: {error}", path=path, error=strerror(error))) from error
