"""Finds the problems of replicated datasets.

Each node reports on its own copies, and a source also on the lag of its standbys. A report travels whenever it changes,
so lags are rounded down to one significant digit.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from sundog._cautions import interrupting_users
from sundog.config.replica_fields import set_aside_command
from sundog.core.cause.utc_times import format_iso_time
from sundog.core.lead import cluster_stop
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.core.replica.data_placement import describe_data_choices
from sundog.durations import format_duration
from sundog.health._kept_data import describe_kept, sort_newest_first
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem
from sundog.messages import join, msg
from sundog.text import clean, format_bytes

Replica = Mapping[str, Any]  # as in the status

#: A pause excuses this much lag. Beyond it, the pause may have been forgotten, so alerts are sent.
PLANNED_LAG_S = 3600.0
_MAX_REMEDY_CHARS = 300
_MAX_KEPT = 3


def find_node_problems(node: str, replicas: Iterable[Replica], ledger: Ledger) -> Iterator[Problem]:
    """Yield the problems that `node` has to report."""
    for replica in replicas:
        if node in replica["copies"]:
            yield from _own_problems(replica, node)
            yield from _unknown_lag_problems(replica, node, ledger)
        if node == replica["source"]:
            for standby in replica["copies"].keys() - {node}:
                yield from _standby_problems(replica, standby, ledger)


def list_last_rounds(node: str, replicas: Iterable[Replica], ledger: Ledger) -> dict[str, str]:
    """Return the time of each complete copy on `node` whose source is lost. Other times change with every round.

    The time is "" if the service has no duty for the copy, as after a boot without quorum. So is that of a rejected
    copy, whose time says nothing about the writes that it lacks.
    """
    rounds = {}
    for replica in replicas:
        copy = replica["copies"].get(node, {})
        source = ledger.members.get(replica["source"])
        has_source = replica.get("has_quorum", True) and source is not None and source.joined
        if not has_source and "last_round" in copy and copy["state"] == "complete":
            record = ledger.groups.get(replica["group"], NEW_ENTRY).replica
            is_rejected = record is not None and node in record.rejected
            rounds[replica["group"]] = "" if is_rejected else copy["last_round"]
        elif not has_source and copy and copy["age_s"] is None:
            rounds[replica["group"]] = ""
    return rounds


def find_pauses(evidence: Evidence) -> Iterator[Problem]:
    for name, group in evidence.cluster.groups.items():
        if group.replica is not None and is_paused(evidence.ledger, name):
            yield Problem(
                "replica-paused",
                name,
                None,
                msg("replication of group {group} is paused", group=name),
                msg("to end it, run 'sundog replica resume {name}'", name=name),
                name,
                planned=True,
            )


def is_paused(ledger: Ledger, group: str) -> bool:
    record = ledger.groups.get(group, NEW_ENTRY).replica
    return record is not None and record.paused


def _own_problems(replica: Replica, node: str) -> Iterator[Problem]:
    group = replica["group"]
    copy = replica["copies"][node]
    cause = copy["cause"]
    if cause is not None and cause["code"] == "no-service":
        yield Problem("replicad-down", "replicad", node, cause["detail"], cause["remedy"])
    elif cause is not None and not _is_damaged(copy):
        yield _failure_problem(replica, node)
    elif copy["state"] == "foreign" and copy["role"] == "standby":
        yield _foreign_data_problem(replica, node)
    elif copy["state"] == "unknown":
        yield Problem(
            "replica-unknown",
            group,
            node,
            msg("the state of {dataset} on {node} is unknown", dataset=replica["dataset"], node=node),
            msg(
                "if this lasts, run 'zpool status -x' on {node}, and then 'svcadm restart sundog/replication'",
                node=node,
            ),
            group,
        )
    skipped = copy["skipped_properties"]
    if skipped is not None:
        yield Problem(
            "replica-property-skipped",
            group,
            node,
            msg(
                "the replica of group {group} on {node} lacks a property of the source: {detail}",
                group=group,
                node=node,
                detail=skipped["detail"],
            ),
            clean(skipped["remedy"], _MAX_REMEDY_CHARS),
            group,
        )
    if copy["kept"]:
        yield _kept_data_problem(group, node, copy["kept"])


def _kept_data_problem(group: str, node: str, kept: Sequence[Mapping[str, Any]]) -> Problem:
    """The remedy names no dataset. The newest may be that of a mistaken takeover, and the only one that of an earlier
    outage, while a node that has just returned is still setting its writes aside.
    """
    shown = [describe_kept(dataset, format_iso_time) for dataset in sort_newest_first(kept)[:_MAX_KEPT]]
    if len(kept) > _MAX_KEPT:
        shown.append(msg("{count} older ones", count=len(kept) - _MAX_KEPT))
    return Problem(
        "replica-kept-data",
        group,
        node,
        msg(
            "{node} keeps data of group {group} that the source does not have: {datasets}",
            node=node,
            group=group,
            datasets=join("; ", shown),
        ),
        msg(
            "try it with 'sundog drill {group} --kept {dataset} --node {node}', "
            "serve it instead of the present data with 'sundog replica restore {group} {dataset} --node {node}', "
            "or destroy it with 'sundog replica discard {group} {dataset} --node {node}'",
            group=group,
            dataset="DATASET",
            node=node,
        ),
        group,
        occurrences=len(kept),
    )


def _unknown_lag_problems(replica: Replica, node: str, ledger: Ledger) -> Iterator[Problem]:
    """Yield the age of a standby's own copy while it has no quorum, and so no source that reports its lag."""
    copy = replica["copies"][node]
    if replica.get("has_quorum", True) or copy["role"] != "standby" or copy["state"] != "complete":
        return
    group = replica["group"]
    yield Problem(
        "replica-unknown",
        group,
        node,
        msg(
            "the lag of the replica of group {group} on {node} is unknown without quorum; last round: {time}",
            group=group,
            node=node,
            time=format_iso_time(copy.get("last_round", "")) or msg("unknown"),
        ),
        msg("see 'sundog replica list {group}'", group=group),
        group,
        planned=cluster_stop.is_stopped(ledger),
    )


def _standby_problems(replica: Replica, node: str, ledger: Ledger) -> Iterator[Problem]:
    group = replica["group"]
    copy = replica["copies"][node]
    if _is_damaged(copy):
        return
    member = ledger.members.get(node)
    # A node that is down and a silent service have their own problems.
    if member is not None and member.joined and copy["cause"] and copy["cause"]["code"] != "no-service":
        yield _failure_problem(replica, node)
    if copy["in_step"] or copy["condition"] == "following" or not replica.get("has_quorum", True):
        return
    remedy = (
        msg("run 'sundog replica resume {group}'", group=group)
        if replica["paused"]
        else msg("see 'sundog replica list {group}'", group=group)
    )
    record = ledger.groups.get(group, NEW_ENTRY).replica
    if record is not None and record.outdated:
        remedy = msg(
            "if the source was changed on purpose after the stop, run 'sundog replica sync {group}'", group=group
        )
    if record is not None and node in record.final and replica["copies"][replica["source"]]["state"] == "foreign":
        remedy = describe_data_choices(group, record)
    is_excused = replica["paused"] and (copy["lag_s"] or 0.0) < PLANNED_LAG_S
    yield Problem(
        "replica-behind",
        group,
        node,
        msg("the replica of group {group} on {node} is behind: {lag}", group=group, node=node, lag=_describe_lag(copy)),
        remedy,
        group,
        planned=is_excused or maintenance.find_drain(ledger.maintenance, node) is not None,
    )


def _is_damaged(copy: Mapping[str, Any]) -> bool:
    """The problem pool-data-errors reports such a copy."""
    return copy["cause"] is not None and copy["cause"]["code"] == "damaged"


def _failure_problem(replica: Replica, node: str) -> Problem:
    group = replica["group"]
    cause = replica["copies"][node]["cause"]
    if cause["code"] == "foreign-data":
        return _foreign_data_problem(replica, node)
    return Problem(
        "replica-failing",
        group,
        node,
        msg(
            "replication of group {group} fails on {node}: {detail}",
            group=group,
            node=node,
            detail=cause["detail"] or cause["code"],
        ),
        clean(cause["remedy"], _MAX_REMEDY_CHARS) or msg("see 'sundog replica list {group}'", group=group),
        group,
    )


def _foreign_data_problem(replica: Replica, node: str) -> Problem:
    return Problem(
        "replica-foreign-data",
        replica["group"],
        node,
        msg(
            "{node} has other data under the name {dataset}, so it cannot receive the replica",
            node=node,
            dataset=replica["dataset"],
        ),
        interrupting_users(
            msg(
                "rename that dataset on {node} with '{command}'",
                node=node,
                command=set_aside_command(replica["dataset"]),
            )
        ),
        replica["group"],
    )


def _describe_lag(copy: Mapping[str, Any]) -> str:
    if copy["full_copy"] is not None:
        return msg("it is receiving a full copy")
    if copy["state"] in ("none", "partial", "foreign"):
        return msg("it has no complete copy")
    if copy["lag_s"] is None:
        return msg("its lag is unknown")
    unsent: int | None = copy["lag_bytes"]
    text = msg("it lacks at least {duration} of writes", duration=_round_duration(copy["lag_s"]))
    return msg("{text} ({size})", text=text, size=_round_size(unsent)) if unsent else text


def _round_duration(seconds: float) -> str:
    return format_duration(seconds, smallest_count=1, rounding=_first_digit)


def _round_size(count: int) -> str:
    unit = 1 << (count.bit_length() - 1) // 10 * 10
    return format_bytes(_first_digit(count / unit) * unit)


def _first_digit(value: float) -> int:
    """Round down to one significant digit."""
    digits = str(int(value))
    return int(digits[0].ljust(len(digits), "0"))
