"""Decides where a replicated group may start, by where its data is (rules 18 and 19).

A group starts without loss on its source, and on a standby that has the final round of its last stop. It starts on a
standby that is in step only if the source cannot run it and can send no final round, or has never taken over and
has older data. Any other node takes an operator's consent. A standby that cannot read its copy never starts the group.

If the source was rolled back or replaced after a requested stop, there are two histories. Only a consent chooses
between them. A request that merely names a node does not, because scripts and Sundog itself name nodes too.
"""

from collections.abc import Container, Iterable, Sequence
from dataclasses import replace

from sundog.config.model import Group
from sundog.config.replica_fields import set_aside_command
from sundog.core.cause import codes
from sundog.core.cause.utc_times import format_utc
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry
from sundog.core.ledger.replicas import SOURCE_GONE, ReplicaRecord
from sundog.core.messages.replicas import COMPLETE, FOREIGN, INCOMPLETE, MISSING, UNKNOWN, LocalCopy
from sundog.core.replica import copy_comparison, copy_order
from sundog.core.replica.copy_comparison import Copies
from sundog.messages import join, msg

#: The verdict on every node while a report that is due may still settle the source.
AWAITS_REPORTS = msg("it waits for the replication service of every node to report")
REJECTED_COPY = msg(
    "its copy may still hold the data of an abandoned takeover, or data that was rolled back or displaced by a restore"
)


def record_of(group: Group, entry: GroupEntry) -> ReplicaRecord | None:
    """Return the entry's record, if it is about the dataset that the group has in our configuration."""
    record = entry.replica
    return record if record is not None and group.replica and record.dataset == group.replica.dataset else None


def awaits_final(entry: GroupEntry, node: str) -> bool:
    """Return whether the start of an offline group on this node has to wait for the final round (rule 19)."""
    record = entry.replica
    if record is not None and record.is_restore_due_on_source and node == record.source:
        return not record.is_final_over  # the service must have let go of the tree
    if record is None or record.source in ("", record.keeper_of(node)) or record.is_final_over:
        return False
    return node not in record.final or record.repeats > 0


def awaits_source(entry: GroupEntry, node: str) -> bool:
    """Return whether the start on this node has to wait until the leader has recorded the source (rule 21)."""
    record = entry.replica
    return record is not None and not record.source and node not in (*record.final, *record.in_step, record.accepted)


def has_lost_data(record: ReplicaRecord, copy: LocalCopy | None) -> bool:
    """Return whether a node that should have the data reports a copy that a takeover would refuse."""
    if copy is None or copy.was_source:
        return False
    return copy.state in (MISSING, INCOMPLETE) or (copy.state == FOREIGN and not record.is_original)


def has_changed_source(entry: GroupEntry, copies: Copies) -> bool:
    """Return whether the source's dataset was rolled back or replaced after an operator had stopped the group.

    A consent does not end that. It covers one node, and may lapse before the start.
    """
    record = entry.replica
    if record is None or entry.state != OFFLINE:
        return False
    source = copies.get(record.source)
    if source is None or source.state == UNKNOWN or record.accepted:
        is_changed = record.is_source_changed
    else:
        is_changed = source.state == FOREIGN and has_lost_data(record, source)
    return is_changed and (record.was_stopped or entry.wanted != ONLINE)


def describe_changed_source(group: str, record: ReplicaRecord) -> str:
    return msg(
        "{dataset} on {node} was rolled back or replaced after group {group} had stopped",
        dataset=record.dataset,
        node=record.source,
        group=group,
    )


def describe_data_choices(group: str, record: ReplicaRecord) -> str:
    """Return the commands that start a group whose source has changed."""
    choices = [
        msg(
            "to use the changed data, run 'sundog group online {group} --node {node} --accept-loss'",
            group=group,
            node=record.source,
        )
    ]
    if standbys := sorted(record.final) or record.in_step or record.outdated:
        choices.append(_describe_return(group, standbys[0]))
    return join("; ", choices)


def _describe_return(group: str, node: str) -> str:
    return msg(
        "to use the earlier data, run 'sundog group online {group} --node {node} --accept-loss'", group=group, node=node
    )


def find_source(group: Group, entry: GroupEntry, copies: Copies) -> str | None:
    """Return the node that provably has every write of a group whose source is unknown, or None (rule 21).

    A last owner that is no longer among the group's nodes does not report, and may have the newest copy.
    """
    if entry.replica is None or entry.replica.basis == SOURCE_GONE:
        return None
    former = entry.replica.former_source
    if _is_still_newest(former, copies):
        return former
    if entry.owner and entry.owner not in group.nodes:
        return None
    return copy_comparison.newest_copy(entry.replica.copy_nodes(group.nodes), copies)


def _is_still_newest(source: str, copies: Copies) -> bool:
    """Return whether a removed replica's source comes after all other data. An operator may have changed any copy."""
    if source not in copies or not copies[source].was_source:
        return False
    others = (copies[node] for node in copy_comparison.nodes_with_data(copies) if node != source)
    return all(copy_order.is_newer(copies[source], other) for other in others)


def awaits_reports(group: Group, entry: GroupEntry, node: str, copies: Copies, down: Container[str]) -> bool:
    """Return whether the start on this node waits for reports that are due, and that will show the source."""
    record = record_of(group, entry)
    if record is None or entry.state != OFFLINE or node == record.accepted:
        return False
    if record.source or record.final or record.in_step:
        return False
    silent = [name for name in record.copy_nodes(group.nodes) if name not in copies]
    return bool(silent) and not any(name in down for name in silent)


def data_objection(
    group: Group, entry: GroupEntry, node: str, is_source_able: bool, copies: Copies, down: Container[str] = ()
) -> str | None:
    """Return why the node's copy does not allow the group to start or move there, or None (rule 18).

    A node that is about to get a final round has no objection; `awaits_final` holds the start back. `is_source_able`
    means that nothing keeps the group off its source. The nodes in `down` are not expected to report.
    """
    record = record_of(group, entry)
    if record is None:
        return msg(
            "the cluster has not recorded its replica yet: every node must be up once with this version of Sundog"
        )
    if record.keeper_of(node) != record.source and node in copies and copies[node].state == UNKNOWN:
        return join(
            "; ",
            [msg("it could not read {dataset}, or its pool", dataset=record.dataset), msg("see 'sundog replica list'")],
        )
    if node in record.sharers:
        copies = {node if name == record.keeper_of(node) else name: copy for name, copy in copies.items()}
        record = record.with_keeper(node)
        entry = replace(entry, replica=record)
    if has_lost_data(record, copies.get(record.source)):
        is_source_able = False
        if node == record.source != record.accepted:
            return _describe_lost_source(group.name, record, copies[node])
    is_unchosen = record.was_stopped and node in (*record.final, *record.in_step) and node != record.accepted
    if is_unchosen and has_changed_source(entry, copies):
        return join("; ", [msg("it lacks the change on the source"), _describe_return(group.name, node)])
    if record.has_every_write(node) or node == record.accepted:
        return None
    if entry.state != OFFLINE:
        return None if node in record.following else _describe_lagging(group.name, record)
    if awaits_final(entry, node):
        return (
            None
            if node in record.following
            else msg("it waits for the final round from {source}", source=record.source)
        )
    if node in _reached_by_start(group, entry, copies):
        return None
    if node in record.in_step and not is_source_able:
        return None
    if node in record.in_step and is_ahead_of_source(entry, node, copies):
        return None
    if not record.source and not record.final and not record.in_step:
        if awaits_reports(group, entry, node, copies, down):
            return AWAITS_REPORTS
        if node == find_source(group, entry, copies):
            return None  # `awaits_source` holds the start back
        return _describe_unknown_source(group, entry, record, node, copies)
    return _describe_stale(group.name, record, node, copies.get(node))


def is_ahead_of_source(entry: GroupEntry, node: str, copies: Copies) -> bool:
    """Return whether the node has newer data than a source whose takeover has failed, as the former owner does."""
    record = entry.replica
    if record is None or record.fallback or node not in copies or record.source not in copies:
        return False
    source = copies[record.source]
    return not source.was_source and copy_order.is_newer(copies[node], source)


def served_later(group: Group, record: ReplicaRecord) -> list[str]:
    """Return the distant standbys that lack the final round, which has gone to the others first."""
    spec = group.replica
    if spec is None or not record.final:
        return []
    return [
        node for node in record.following if node not in record.final and spec.route(record.source, node).is_distant
    ]


def _reached_by_start(group: Group, entry: GroupEntry, up: Container[str]) -> list[str]:
    """Return the standbys that can get another final round when the group's start is requested."""
    record = entry.replica
    if record is None or record.paused or entry.wanted != OFFLINE or record.source not in up:
        return []
    return [node for node in (*record.outdated, *served_later(group, record)) if node in up]


def failover_objection(entry: GroupEntry, node: str) -> str | None:
    """Return why the node could not take a running group over if its owner failed now, or None."""
    record = entry.replica
    if record is None or record.keeper_of(node) in (record.source, *record.in_step):
        return None
    return msg("its replica is not within max_loss ({seconds:g} s)", seconds=record.max_loss_of(node))


def after_loss_of_source(entry: GroupEntry) -> GroupEntry:
    """Return the entry of an offline group whose source can send no final round."""
    return entry if entry.replica is None else replace(entry, replica=replace(entry.replica, is_final_over=True))


def with_inherited_record(group: Group, entry: GroupEntry, former: Iterable[GroupEntry]) -> GroupEntry:
    """Return the entry of a group that gets its dataset from one of the `former` entries, as a renamed group does."""
    if group.replica is None or entry.state != OFFLINE or record_of(group, entry) is not None:
        return entry
    record = next(filter(None, (record_of(group, other) for other in former)), None)
    return entry if record is None else replace(entry, replica=record)


def with_forecast_record(group: Group, entry: GroupEntry, nodes: Sequence[str]) -> GroupEntry:
    """Return the entry as a forecast takes it, in which every round succeeds. `nodes` are those that are not down.

    A group that has no record yet is assumed to have its data on all its nodes.
    """
    if group.replica is None:
        return entry
    record = record_of(group, entry)
    if record is None:
        record = ReplicaRecord(group.replica.dataset, group.replica.max_loss_s, final=dict.fromkeys(group.nodes, 0))
        record = record if entry.state == OFFLINE else record.started_on(entry.owner or "")
    elif entry.state == OFFLINE and record.source and not record.is_final_over:
        reached = [node for node in record.following if node in nodes]
        record = replace(record, final={**record.final, **dict.fromkeys(reached, 0)}, is_final_over=True)
    elif record.outdated or served_later(group, record):
        record = replace(record, final={**record.final, **dict.fromkeys(_reached_by_start(group, entry, nodes), 0)})
    return entry if record is entry.replica else replace(entry, replica=record)


def rank_by_data(entry: GroupEntry, order: Sequence[str]) -> Sequence[str]:
    """Return the nodes for an offline group: the source, then those with the final round, then the others."""
    record = entry.replica
    if record is None or entry.state != OFFLINE:
        return order
    return sorted(order, key=lambda node: (record.keeper_of(node) != record.source, not record.has_every_write(node)))


def rank_for_start(group: Group, entry: GroupEntry, order: Sequence[str], copies: Copies) -> Sequence[str]:
    """Like `rank_by_data`, but spare a group its failback if the source sends another final round for this start."""
    record = entry.replica
    is_requested = entry.state == OFFLINE and entry.cause.code == codes.ONLINE_REQUESTED
    if record and is_requested and group.failback == "automatic" and record.source in copies and not record.paused:
        return sorted(order, key=lambda node: not record.has_every_write(node))
    return rank_by_data(entry, order)


def is_lossy_failover(entry: GroupEntry, node: str) -> bool:
    """Return whether the group would start on this standby without a final round, and no operator has named it."""
    record = entry.replica
    if record is None or entry.state != OFFLINE or record.keeper_of(node) not in record.in_step:
        return False
    is_named = node == record.accepted or (node == entry.target and entry.cause.code == codes.ONLINE_REQUESTED)
    return not (is_named or record.has_every_write(node) or awaits_final(entry, node))


def rank_by_history(entry: GroupEntry, order: Sequence[str], copies: Copies) -> Sequence[str]:
    """Put the standbys that lack writes last: newer copies before older ones, and then those without a report."""
    if entry.replica is None:
        return order

    def rank(node: str) -> tuple[bool, bool, int]:
        if not is_lossy_failover(entry, node):
            return False, False, 0
        return True, copies.get(node, LocalCopy()).state != COMPLETE, len(copy_order.newer_nodes(node, copies))

    return sorted(order, key=rank)


def awaits_standby_report(entry: GroupEntry, node: str, copies: Copies, newcomers: Iterable[str]) -> bool:
    """Return whether the start on this node waits for the report of a standby that has just come up.

    Another standby may have a newer copy, and this one may be unable to read its own.

    A source waits only after its crash, when the ledger lacks the last rounds by which it would notice a rewind.
    """
    record = entry.replica
    if record is not None and node == record.source != record.accepted and entry.force and not record.received:
        return any(other in record.following and other not in copies for other in newcomers)
    return is_lossy_failover(entry, node) and any(
        other not in copies and is_lossy_failover(entry, other) for other in newcomers
    )


def describe_loss(copy: LocalCopy | None) -> str:
    """State an upper bound of the writes that a start on this copy loses."""
    if copy is None or copy.state != COMPLETE or not copy.created:
        return msg("any write since its last round may be lost")
    return msg("at most the writes since {time} are lost", time=format_utc(copy.created))


def describe_loss_on(node: str, record: ReplicaRecord, copy: LocalCopy | None) -> str:
    """Like `describe_loss`, except that the age of a rejected copy bounds nothing."""
    return REJECTED_COPY if node in record.rejected else describe_loss(copy)


def comparable_copies(node: str, record: ReplicaRecord | None, copies: Copies) -> Copies:
    """Return the copies to compare the node's with. A rejected copy is no better for being newer."""
    rejected = () if record is None else record.rejected
    return {name: copy for name, copy in copies.items() if (name in rejected) == (node in rejected)}


def _describe_lagging(group: str, record: ReplicaRecord) -> str:
    if record.paused:
        return join("; ", [msg("replication is paused"), msg("run 'sundog replica resume {group}'", group=group)])
    return join("; ", [msg("its replica is behind"), msg("see 'sundog replica list'")])


def _describe_lost_source(group: str, record: ReplicaRecord, copy: LocalCopy) -> str:
    if copy.state == FOREIGN:
        return join(
            "; ",
            [
                msg("its dataset {dataset} is not the one that was replicated", dataset=record.dataset),
                _consent_remedy(group, record.source),
            ],
        )
    return msg("it has no complete replica of {dataset}", dataset=record.dataset)


def _describe_stale(group: str, record: ReplicaRecord, node: str, copy: LocalCopy | None) -> str:
    if copy is not None and copy.state in (MISSING, INCOMPLETE, FOREIGN):
        return msg("it has no complete replica of {dataset}", dataset=record.dataset)
    if node in record.rejected:
        return join("; ", [REJECTED_COPY, _consent_remedy(group, node)])
    return join(
        "; ",
        [
            msg("its replica lacks writes: with --accept-loss, {loss}", loss=describe_loss(copy)),
            _consent_remedy(group, node),
        ],
    )


def _describe_unknown_source(group: Group, entry: GroupEntry, record: ReplicaRecord, node: str, copies: Copies) -> str:
    holders = copy_comparison.nodes_with_data(copies)
    silent = copy_comparison.unreported_nodes(record.copy_nodes(group.nodes), copies)
    if not silent and not holders:
        if entry.owner and entry.owner not in group.nodes:
            return join(
                "; ",
                [
                    msg("no node has the dataset {dataset}", dataset=record.dataset),
                    msg("add the last owner, {owner}, to the group's nodes", owner=entry.owner),
                ],
            )
        return join(
            "; ", [msg("no node has the dataset {dataset}", dataset=record.dataset), msg("create it on one node")]
        )
    if node in silent:
        return msg("its replication service has not reported on {dataset}", dataset=record.dataset)
    if node not in holders:
        return msg("it has no complete replica of {dataset}", dataset=record.dataset)
    if not silent and all(copies[holder].state == FOREIGN for holder in holders) and len(holders) > 1:
        return (
            msg(
                "{holders} each have their own {dataset}",
                holders=join(msg(" and "), sorted(holders)),
                dataset=record.dataset,
            )
            + "; "
            + msg(
                "run '{command}' on all but one of them, which interrupts its users there; or {remedy}",
                command=set_aside_command(record.dataset),
                remedy=_consent_remedy(group.name, node),
            )
        )
    newest = find_source(group, entry, copies)
    if newest is not None:
        return msg("{newest} has the newest data of {dataset}", newest=newest, dataset=record.dataset)
    problem = msg("no copy is known to have every write")
    unreported = [name for name in silent if name not in copies]
    if unreported:
        problem = msg(
            "the group waits for a report from {unreported}, which may have newer data",
            unreported=", ".join(unreported),
        )
    elif silent:
        problem = msg(
            "{silent} could not read {dataset}, and may have newer data",
            silent=", ".join(silent),
            dataset=record.dataset,
        )
    newer = copy_order.newer_nodes(node, comparable_copies(node, record, copies))
    if node in record.rejected:
        problem = REJECTED_COPY
    elif newer:
        problem = msg("its copy is older than that of {newer}", newer=", ".join(newer))
    return msg("{problem}; {remedy}", problem=problem, remedy=_consent_remedy(group.name, node))


def _consent_remedy(group: str, node: str) -> str:
    return msg(
        "to start it there, run 'sundog group online {group} --node {node} --accept-loss'", group=group, node=node
    )
