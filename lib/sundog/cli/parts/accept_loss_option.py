"""The request and the messages of `sundog group online --accept-loss`."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

from sundog import runtime
from sundog.cli.parts.command_context import Session
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Control
from sundog.durations import format_downtime, format_seconds
from sundog.messages import msg
from sundog.terminal import formatting, replicas

if TYPE_CHECKING:
    from sundog.control.replies.groups import ReplicaLoss, StaleDevices

#: The request is slow because every node reads the labels of all its disks.
REPLY_TIMEOUT_S = 180.0


class DataLoss(NamedTuple):
    """The stale devices, the outdated replica and the missing logs of `node`. All are empty without a loss."""

    node: str
    stale: list[StaleDevices]
    replica: ReplicaLoss | None = None
    missing_logs: Mapping[str, list[str]] = {}


def accept(session: Session, group: str, node: str, dry_run: bool) -> DataLoss:
    """Ask the cluster to accept the data loss for the group's next start. Raises Refused."""
    answer = Control(session.path, REPLY_TIMEOUT_S, message_ids=True).ask(
        op="accept-loss", group=group, node=node, dry_run=dry_run, by=current_user_label()
    )
    return DataLoss(answer["node"] or "", answer["stale"], answer.get("replica"), answer.get("missing_logs", {}))


def describe(group: str, loss: DataLoss, dry_run: bool) -> list[str]:
    if dry_run:
        on_pool = msg(
            "{group} would start on {node} with pool {pool} on stale {devices}, last written {time} "
            "({age} ago); newer data would be given up"
        )
        on_half = msg(
            "{group} would start on {node} with pool {pool} on {devices}, last written {time} ({age} ago); writes "
            "that only the missing half has would be given up, and that half would be detached"
        )
        on_copy = msg("{group} would start on {node} with its copy of {replica}")
        on_log = msg(
            "{group} would start on {node} without log device {devices} of pool {pool}; writes that are only in "
            "the log would be given up"
        )
    else:
        on_pool = msg(
            "{group} starts on {node} with pool {pool} on stale {devices}, last written {time} "
            "({age} ago); newer data is given up"
        )
        on_half = msg(
            "{group} starts on {node} with pool {pool} on {devices}, last written {time} ({age} ago); writes that "
            "only the missing half has are given up, and that half is detached"
        )
        on_copy = msg("{group} starts on {node} with its copy of {replica}")
        on_log = msg(
            "{group} starts on {node} without log device {devices} of pool {pool}; writes that are only in "
            "the log are given up"
        )
    lines = [
        (on_half if pool.get("is_unconfirmed") else on_pool).format(
            group=group,
            node=loss.node,
            pool=pool["pool"],
            devices=", ".join(pool["devices"]),
            time=pool["last_written"],
            age=_age(pool["last_written"]),
        )
        for pool in loss.stale
    ]
    for name, devices in loss.missing_logs.items():
        lines.append(on_log.format(group=group, node=loss.node, pool=name, devices=", ".join(devices)))
    if loss.replica is not None:
        lines.append(on_copy.format(group=group, node=loss.node, replica=_describe_replica(loss.replica)))
        if "warning" in loss.replica:
            lines.append(loss.replica["warning"])
        if loss.replica["source"] and loss.replica["source"] != loss.node:
            lines.append(
                msg(
                    "if {source} returns, it keeps those writes in a dataset that 'sundog replica list' names",
                    source=loss.replica["source"],
                )
            )
        lines += replicas.comparison_lines({group: loss.replica.get("copies", {})})
    return lines


def _describe_replica(replica: ReplicaLoss) -> str:
    at_most_s = replica["at_most_s"]
    if at_most_s is None:
        return msg(
            "{dataset}, whose age is unknown, so any amount of writes may be missing", dataset=replica["dataset"]
        )
    period = format_seconds(at_most_s, 0)
    if at_most_s >= 120:
        period = msg("{duration} (about {age})", duration=period, age=format_downtime(at_most_s))
    return msg(
        "{dataset}, which lacks at most the writes of the last {period}", dataset=replica["dataset"], period=period
    )


def _age(instant: str) -> str:
    at = datetime.fromisoformat(instant)
    return formatting.format_age(max((runtime.current().utc_now() - at).total_seconds(), 0))
