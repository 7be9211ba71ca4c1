"""Finds the copy on which `--accept-loss` starts a replicated group, and bounds what that start loses."""

import math
from collections.abc import Mapping, Sequence

from sundog import runtime
from sundog.config.model import Group
from sundog.control.replies.groups import ReplicaLoss
from sundog.core.cause.utc_times import format_utc
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.placement import manual_standbys
from sundog.core.replica import copy_order, data_placement
from sundog.daemon.replication.component import ReplicationComponent
from sundog.daemon.replication.copy_histories import compare_copies
from sundog.daemon.replication.translation import copies_for_core
from sundog.errors import NotPermitted
from sundog.messages import join, msg
from sundog.replication.duties import CopyReport, CopyState


async def find_loss(
    replication: ReplicationComponent, group: Group, entry: GroupEntry, node: str
) -> tuple[str, ReplicaLoss | None]:
    """Return the node on which the offline or unhealthy group should start, and the loss. Raises NotPermitted.

    `node` is the operator's choice, or "". It is returned unchanged, without a loss, if no consent is needed.
    """
    if group.replica is None or entry.replica is None:
        return node, None
    keepers = entry.replica.copy_nodes(group.nodes)
    unreached = await replication.exchange.fetch(keepers)
    copies = {name: replication.knowledge(group.name, name).copy for name in keepers if name not in unreached}
    record = entry.replica
    has_two_histories = record.is_source_changed or data_placement.has_changed_source(entry, copies_for_core(copies))
    if has_two_histories and not node:
        problem = data_placement.describe_changed_source(group.name, record)
        raise NotPermitted(problem, data_placement.describe_data_choices(group.name, record))
    candidates = {name: copy for name, copy in copies.items() if node in ("", name)}
    if entry.is_unhealthy:
        candidates.pop(entry.owner or "", None)
    if not node:
        candidates = _without_rejected(group.name, record, candidates)
        candidates = without_manual_standbys(group, entry, candidates)
    chosen = choose_copy(group.name, record, candidates, is_named=bool(node))
    if chosen is None and has_two_histories and node != record.source:
        chosen = node  # it lacks no write of the group, but only a consent gives up the source's change
    if chosen is None:
        return node, None
    # A copy that took over from this one may have done so at an earlier round than this one's last.
    comparable = data_placement.comparable_copies(chosen, record, copies_for_core(copies))
    newer = copy_order.newer_nodes(chosen, comparable)
    created = min(copies[name].created for name in (chosen, *newer))
    loss: ReplicaLoss = {
        "dataset": record.dataset,
        "source": record.source or None,
        # The source may have been writing until now.
        "at_most_s": float(max(math.ceil(runtime.current().time() - created), 1)) if created else None,
    }
    changed = [name for name, copy in copies.items() if copy.state is CopyState.FOREIGN]
    if changed and not record.source and chosen not in changed:
        # The anchor in that node's pool shows a rollback even if the ledger has never learned of it.
        loss["warning"] = msg(
            "{dataset} on {node} was rolled back, replaced or never replicated; the group does not get that data",
            dataset=record.dataset,
            node=changed[0],
        )
    if chosen in record.rejected:
        loss["at_most_s"] = None
        loss["warning"] = data_placement.REJECTED_COPY
    if has_two_histories:
        loss["source"] = None  # neither history is the newer one
        loss["warning"] = _describe_choice(group.name, record, chosen)
    histories = compare_copies({name: copies[name] for name in comparable})
    if histories:
        loss["copies"] = histories
    return chosen, loss


def _describe_choice(group: str, record: ReplicaRecord, node: str) -> str:
    if node == record.source:
        outcome = msg("the group gets the changed data")
    else:
        outcome = msg("the group gets the data from before that change")
    return join("; ", [data_placement.describe_changed_source(group, record), outcome])


def _without_rejected(group: str, record: ReplicaRecord, copies: Mapping[str, CopyReport]) -> dict[str, CopyReport]:
    """Return the copies for a consent that names no node. Raises NotPermitted if only rejected ones are complete."""
    complete = [node for node, copy in copies.items() if copy.state is CopyState.COMPLETE]
    if complete and set(complete) <= set(record.rejected):
        raise NotPermitted(
            join(": ", [complete[0], data_placement.REJECTED_COPY]),
            msg(
                "name the node that has the right data: sundog group online {group} --accept-loss --node NODE",
                group=group,
            ),
        )
    return {node: copy for node, copy in copies.items() if node not in record.rejected}


def without_manual_standbys(group: Group, entry: GroupEntry, copies: Mapping[str, CopyReport]) -> dict[str, CopyReport]:
    """Return the copies for a consent that names no node. Raises NotPermitted if a manual standby has the best."""
    automatic = {node: copies[node] for node in manual_standbys.automatic_nodes(group, entry) if node in copies}
    newest = copy_order.newest_nodes(copies_for_core(copies))
    if newest and automatic.keys().isdisjoint(newest):
        raise NotPermitted(
            msg("the newest available copy is on {newest}, which takes over only on request", newest=", ".join(newest)),
            msg(
                "to start it there, run 'sundog group online {group} --node {newest} --accept-loss'",
                group=group.name,
                newest="NODE" if copy_order.unordered_nodes(copies_for_core(copies)) else newest[0],
            ),
        )
    return automatic


def choose_copy(group: str, record: ReplicaRecord, copies: Mapping[str, CopyReport], is_named: bool) -> str | None:
    """Return the node with the newest complete copy, or None if one of the nodes needs no consent.

    A dataset that was never replicated counts only on a node that the operator has named. Raises NotPermitted.
    """
    source = copies_for_core(copies).get(record.source)
    if source is not None and copy_order.is_rewound(source, record.position_of(record.source)):
        copies = {**copies, record.source: CopyReport(CopyState.FOREIGN)}
    complete = {node: copy for node, copy in copies.items() if copy.state is CopyState.COMPLETE}
    originals = [node for node, copy in copies.items() if copy.state is CopyState.FOREIGN]
    if any(record.has_every_write(node) or (node in record.in_step and not is_named) for node in complete):
        return None
    if record.is_original and record.source in originals:
        return None
    if complete:
        # After the removal of a replica, its source may drop its record before the standbys do.
        return _choose_newest(group, record.dataset, copies, () if record.source else originals)
    if originals and (record.is_original or not record.source or record.source in originals):
        if is_named:
            return originals[0]
        raise NotPermitted(
            msg(
                "dataset {dataset} on {originals} has never been replicated",
                dataset=record.dataset,
                originals=join(msg(" and "), originals),
            ),
            msg(
                "name the node that has the right data: sundog group online {group} --accept-loss --node NODE",
                group=group,
            ),
        )
    raise NotPermitted(
        msg(
            "no complete copy of dataset {dataset} is on {copies}",
            dataset=record.dataset,
            copies=join(msg(" or "), copies) or msg("a node that replies"),
        ),
        msg("see 'sundog replica list {group}', and start the node that has the data", group=group),
    )


def _choose_newest(group: str, dataset: str, reports: Mapping[str, CopyReport], unrecorded: Sequence[str]) -> str:
    copies = copies_for_core(reports)
    newest = copy_order.newest_nodes(copies)
    if newest and not unrecorded and not copy_order.unordered_nodes(copies):
        return newest[0]
    problem = msg("the copies of {dataset} cannot be ordered, and each may have writes of its own", dataset=dataset)
    raise NotPermitted(
        join("; ", [problem, *(_describe_use(node, reports[node]) for node in (*newest, *unrecorded))]),
        msg(
            "name the node that has the right data: sundog group online {group} --accept-loss --node NODE", group=group
        ),
    )


def _describe_use(node: str, copy: CopyReport) -> str:
    seconds = max(copy.created, copy.started)
    if not seconds:
        return msg("the copy on {node} is of unknown age", node=node)
    if copy.was_source:
        return msg("the copy on {node} was in use until {time} or later", node=node, time=format_utc(seconds))
    return msg("the copy on {node} has the round of {time}", node=node, time=format_utc(seconds))


def describe_loss(loss: ReplicaLoss) -> str:
    if loss["at_most_s"] is None:
        return msg("with its copy of {dataset}", dataset=loss["dataset"])
    return msg(
        "with its copy of {dataset}, which lacks at most the last {seconds:.0f} s of writes",
        dataset=loss["dataset"],
        seconds=loss["at_most_s"],
    )
