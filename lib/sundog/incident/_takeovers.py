"""Makes one incident of a site's takeover, with its author and its double runs. Pure.

The node that is asked to take over writes a SITE-TAKEOVER record. Until the sites reconnect, each of them tells the
cut in its own way: the groups move, a node has no quorum, or a node is down. These incidents become one.

The records of an abandoned takeover leave the history. Its author therefore files the record again under the ledger
that continues, with the groups that it has run meanwhile (`refile_abandoned`).
"""

from collections.abc import Iterator, Sequence
from typing import Any

from sundog.incident import model
from sundog.incident.double_runs import DoubleRunEvidence, collect_runs
from sundog.incident.entry_fields import QUORUM_LOST, SITE_TAKEOVER, names_in
from sundog.incident.history_merge import record_position, version
from sundog.incident.model import OFF, SERVES, DoubleRun, Entry, Incident
from sundog.incident.quorum_losses import ELECTION_S
from sundog.incident.timestamps import parse_timestamp


def refile_abandoned(records: Sequence[Entry], generation: int, ledger: int) -> Iterator[Entry]:
    """Yield the takeover among a node's own `records` of an abandoned generation, for the ledger that continues."""
    for record in [entry for entry in records if entry["code"] == SITE_TAKEOVER][:1]:
        runs = [
            [group, run.start["node"], run.start["time"], (run.end or run.last)["time"]]
            for group, found in collect_runs(records).items()
            for run in found
        ]
        fields = {**record["fields"], "abandoned": records[-1]["time"], "runs": runs}
        yield {**record, "generation": generation, "ledger": ledger, "fields": fields}


def merge_takeovers(
    incidents: list[Incident], history: Sequence[Entry], double_runs: Sequence[DoubleRunEvidence]
) -> list[Incident]:
    """Return the incidents with one for each takeover."""
    for record in (entry for entry in history if entry["code"] == SITE_TAKEOVER and entry.get("fields")):
        fields = record["fields"]
        if fields.get("abandoned"):
            runs = list(_find_abandoned_double_runs(record, history))
        else:
            runs = [double_run.run for double_run in double_runs if _has_started_in(double_run, version(record)[0])]
        takeover = model.Takeover(
            str(fields.get("user")),
            str(fields.get("site")),
            record["time"],
            names_in(record, "lost_sites"),
            str(fields.get("abandoned", "")),
            runs,
            _list_returned_groups(record, history),
        )
        incidents = _merge(incidents, record, takeover, _list_quorum_reports(record, history))
    return incidents


def _list_returned_groups(record: Entry, history: Sequence[Entry]) -> list[str]:
    starts = (entry for entry in history if entry["code"] == "GROUP-ONLINE" and version(entry) > version(record))
    return sorted({entry["group"] for entry in starts if entry["node"] in names_in(record, "lost_nodes")})


def _has_started_in(evidence: DoubleRunEvidence, generation: int) -> bool:
    return 0 < generation == max(version(entry)[0] for entry in evidence.entries)


def _merge(
    incidents: list[Incident], record: Entry, takeover: "model.Takeover", reports: Sequence[Entry]
) -> list[Incident]:
    parts = _select_parts(incidents, record)
    main = parts[0] if parts else _build_incident(record)
    runs = [*(run for part in parts if part.takeover for run in part.takeover.double_runs), *takeover.double_runs]
    entries = {id(entry): entry for part in (main, *parts) for entry in (*part.entries, *reports, record)}
    name = main.id
    if reports and not main.missing_votes:
        # The other site's records show that it had quorum, but the survivors' alerts have used this ID.
        name = f"{reports[0]['ledger']}-{min(entry['node'] for entry in reports)}-quorum"
    merged = main._replace(
        id=name,
        asked=False,
        late=False,  # its author saw it, whatever a returning node has missed
        cause=record["text"],
        nodes=tuple({node.node: node for part in reversed(parts) for node in part.nodes}.values()),
        entries=tuple(sorted(entries.values(), key=record_position)),
        double_run=runs[0] if runs else None,
        takeover=takeover._replace(double_runs=runs),
    )
    result = [
        merged if incident is main else incident for incident in incidents if incident is main or incident not in parts
    ]
    if not parts:
        result.insert(sum(incident.began <= merged.began for incident in result), merged)
    return result


def _select_parts(incidents: Sequence[Incident], record: Entry) -> list[Incident]:
    """Return the incidents that tell of the takeover. The first is the one with the lost site's groups, if any."""
    survivors = set(names_in(record, "nodes"))
    lost = set(names_in(record, "lost_nodes"))
    current = [incident for incident in incidents if not incident.finding and _is_current(incident, record)]
    moves = [
        incident
        for incident in current
        for group in incident.groups
        if group.was in lost and (group.since > record["time"] or group.state not in (SERVES, OFF))
    ]
    cuts = [
        incident
        for incident in current
        if not incident.groups and ({node.node for node in incident.nodes} or {incident.by}) <= survivors
    ]
    parts = [*moves[-1:], *sorted(cuts, key=lambda incident: not incident.nodes)]
    return parts or [incident for incident in current if any(node.node in lost for node in incident.nodes)][-1:]


def _is_current(incident: Incident, record: Entry) -> bool:
    """Return whether the incident was open at the takeover, or is a survivor's wait for the next ledger."""
    if incident.began > record["time"]:
        return bool(incident.by) and version(incident.entries[0]) == version(record)
    last = max([incident.ended, *(node.back for node in incident.nodes)])
    # A forced quorum ends some incidents just before its record is written.
    return incident.is_open or parse_timestamp(last) > parse_timestamp(record["time"]) - ELECTION_S


def _list_quorum_reports(record: Entry, history: Sequence[Entry]) -> list[Entry]:
    """Return the survivors' reports of the loss of quorum that the takeover has ended."""
    return [
        entry
        for entry in history
        if entry["code"] == QUORUM_LOST
        and entry["node"] in names_in(record, "nodes")
        and entry["ledger"] >= record["ledger"] - 1
        and version(entry) <= version(record)
        and entry["time"] < record["time"]
    ]


def _build_incident(record: Entry) -> Incident:
    time = record["time"]
    name = f"{record['ledger']}-{record['node']}-takeover"
    return Incident(name, time, time, time, False, "", (), (), "", False, False, (record,), lasted_s=0.0)


def _find_abandoned_double_runs(record: Entry, history: Sequence[Entry]) -> Iterator[DoubleRun]:
    """Yield the runs of the takeover during which the other site has certainly run the group too.

    The ledger of a dead site says for ever that its groups run. A run therefore counts only if it lasted until the
    author was admitted again, and the other site has not lost its quorum meanwhile.
    """
    later = [entry for entry in history if version(entry) > version(record)]
    admission = next((entry for entry in later if _is_admission(entry, record)), None)
    if admission is None:
        return
    until = parse_timestamp(admission["time"]) + ELECTION_S
    elections = [
        entry["time"]
        for entry in history
        if entry.get("elected") and entry["time"] > record["time"] and parse_timestamp(entry["time"]) < until
    ]
    runs = collect_runs([entry for entry in history if version(entry) <= version(admission)])
    for group, node, since, ended in filter(_is_run, record["fields"].get("runs") or ()):
        other = next((run.start for run in runs.get(group, ()) if run.end is None), None)
        if other is not None and other["node"] != node and max(elections, default="") < other["time"] < ended:
            yield DoubleRun(group, sorted((node, other["node"])), max(since, other["time"]), ended)


def _is_admission(entry: Entry, record: Entry) -> bool:
    return bool((entry["code"], entry["node"]) == ("JOINED", record["node"]) and entry["time"] > record["time"])


def _is_run(row: Any) -> bool:
    return isinstance(row, list) and len(row) == 4 and all(isinstance(field, str) for field in row)
