"""`sundog replica`: shows and controls replicated datasets, and restores or discards kept data."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import click

from sundog import runtime
from sundog.cli.group import wait_options
from sundog.cli.parts import completion
from sundog.cli.parts._confirmation import require_confirmation
from sundog.cli.parts.command_context import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.durations import parse_seconds
from sundog.cli.parts.full_copy_progress import FullCopyDisplay
from sundog.cli.parts.group_patterns import match_groups
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import REPLY_TIMEOUT_S, Control
from sundog.control.operation_table import MAX_RESTART_WAIT_S
from sundog.control.rights import Rights, check_permission
from sundog.messages import join, msg
from sundog.procedures import kept_restore
from sundog.terminal import formatting, replicas
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.common import ChangedReply
    from sundog.control.replies.replicas import (
        KeptDatasetInfo,
        ReplicaCopyStatus,
        ReplicaInfo,
        ReplicasReply,
        ReplicaTaskReply,
    )


group_argument = click.argument("group", shell_complete=completion.complete_replicated_groups)


@click.group(epilog=EXITS)
def command() -> None:
    """Show and control the replication of datasets.

    A group with a resource of type zfs-replica fails over without shared storage. The node with the newest data, the
    source, sends it to the standbys in rounds of incremental snapshots.

    \b
    Examples:
      sundog replica list --json
      sundog replica sync shop
      sundog replica verify shop --node n2
    """


def parse_timeout(context: click.Context, option: click.Parameter, value: str) -> float:
    seconds = parse_seconds(context, option, value)
    if seconds > MAX_RESTART_WAIT_S:
        raise click.BadParameter(
            msg(
                "at most {hours}h; for more, use --no-wait and 'sundog replica list'",
                hours=MAX_RESTART_WAIT_S // 3600,
            ),
            context,
            option,
        )
    return seconds


def node_option(text: str) -> Callable[..., Any]:
    return click.option("--node", default="", metavar="NODE", shell_complete=completion.complete_nodes, help=text)


timeout_option = click.option(
    "--timeout",
    default="24h",
    metavar="DURATION",
    callback=parse_timeout,
    show_default=True,
    help="How long to wait. The operation continues after that time.",
)


@command.command("list", epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=completion.complete_replicated_groups)
@json_option
@pass_session
def list_replicas(session: Session, groups: Sequence[str]) -> None:
    """List every copy with its lag, and the data that is kept.

    GROUP is a name or a shell pattern. The default is all replicated groups.

    LAG is the age of a standby's newest data, and UNSENT the amount that it lacks. Both are '-' if they are unknown.
    TOLERATED is the highest lag at which the standby stays in step: max_loss, less the owner's lease and a margin.

    \b
    States of a standby:
      in step           the group can fail over to it automatically
      following         it is up to date, but max_loss is 0s or not set
      behind            a failover to it needs --accept-loss
      full copy         it is receiving all data
      no complete copy  the group cannot start there
      failing           replication fails, for the stated reason
      unknown           there is no quorum, or no recent report

    \b
    Examples:
      sundog replica list
      sundog replica list shop --json | jq '.replicas[0].copies.n2.lag_s'
    """
    names = match_groups(groups, session.control.status()["groups"]) if groups else []
    answer = fetch_replicas(session, names[0] if len(names) == 1 else "")
    shown = [replica for replica in answer["replicas"] if not names or replica["group"] in names]
    if names and not shown:
        raise Failed(
            msg("no group that matches {groups} has a resource of type zfs-replica", groups=" ".join(groups)),
            msg("see 'sundog replica list'"),
            code="not-replicated",
        )
    session.print_result(format_list(shown, answer["unreached"]), {**answer, "replicas": shown})


def fetch_replicas(session: Session, group: str) -> ReplicasReply:
    return session.control.ask(op="replicas", group=group)


def _fetch_replica_for(operation: str, session: Session, group: str) -> ReplicasReply:
    """Fetch a replica before an operation on it. If it is hidden from this user, refuse that operation."""
    answer = fetch_replicas(session, group)
    if not answer["replicas"]:
        check_permission(current_user_label().rpartition(" ")[2], Rights(), operation, {"group": group})
    return answer


def format_list(shown: Sequence[ReplicaInfo], unreached: Mapping[str, str]) -> str:
    if not shown:
        return msg("no group has a resource of type zfs-replica")
    notes = [
        *replicas.remedy_lines(shown),
        *(
            formatting.printable(msg("no answer from {node}: {reason}", node=node, reason=reason))
            for node, reason in unreached.items()
        ),
    ]
    sections = ([replicas.format_table(shown)], notes, replicas.history_lines(shown), replicas.kept_lines(shown))
    return join("\n\n", (join("\n", lines) for lines in sections if lines))


@command.command(epilog=EXITS)
@group_argument
@node_option("Send to this standby only. Default: all standbys.")
@timeout_option
@click.option("--wait/--no-wait", default=True, show_default=True, help="Wait until the standbys have the data.")
@json_option
@pass_session
def sync(session: Session, group: str, node: str, timeout: float, wait: bool) -> None:
    """Send a round now, and wait until the standbys have it.

    After exit status 0, the standbys have every write that was made before the command. That also holds while
    replication is paused.

    If a standby needs a full copy, its progress is shown on standard error: as a bar at a terminal, and otherwise as a
    line every 10 seconds.

    \b
    Examples:
      sundog replica sync shop
      sundog replica sync shop --node n2 --timeout 10m
    """
    reply = run_task(session, "sync", group, node, timeout if wait else 0)
    session.record_change()
    if reply["result"] == "running" and not wait:
        session.print_result(
            msg("{group}: {node} is sending a round", group=group, node=reply["node"]), {"ok": True, **session.facts}
        )
        return
    lines = [
        msg("{group}: {node} is up to date", group=group, node=outcome["node"])
        for outcome in reply["outcomes"]
        if not outcome["cause"]
    ]
    report_task(session, msg("the synchronisation of {group}", group=group), reply, lines)


@command.command(epilog=EXITS)
@group_argument
@node_option("Verify this standby only. Default: all standbys.")
@timeout_option
@json_option
@pass_session
def verify(session: Session, group: str, node: str, timeout: float) -> None:
    """Compare the standbys' copies with the source.

    The command compares datasets, snapshots and properties with the last round that each standby has received. The exit
    status is 1 if a copy differs. File contents are not read: ZFS verifies them on receipt, and 'zpool scrub' on disk.

    \b
    Examples:
      sundog replica verify shop
      sundog replica verify shop --node n2 --json
    """
    reply = run_task(session, "verify", group, node, timeout)
    lines = []
    for outcome in reply["outcomes"]:
        if not outcome["cause"]:
            lines.append(
                msg(
                    "{group}: the copy on {node} matches the source as of its last round",
                    group=group,
                    node=outcome["node"],
                )
            )
        lines += [
            msg("{group} on {node}: {difference}", group=group, node=outcome["node"], difference=difference)
            for difference in outcome["differences"]
        ]
    lines += dict.fromkeys(outcome["compared"] for outcome in reply["outcomes"] if outcome["compared"])
    report_task(session, msg("the verification of {group}", group=group), reply, lines)


@command.command(epilog=EXITS)
@group_argument
@json_option
@pass_session
def pause(session: Session, group: str) -> None:
    """Stop the scheduled rounds of GROUP.

    The group keeps running. Its standbys fall behind, so it soon cannot fail over automatically. The pause lasts until
    'sundog replica resume', also across reboots.

    While replication is paused, Sundog holds no snapshots, so that you can roll back or destroy a dataset. The command
    waits up to 25 s until the nodes that are up have released them, and have finished sending a round. If it fails for
    that reason, replication stays paused, and you can repeat the command.

    \b
    Example:
      sundog replica pause shop
    """
    changed = set_paused(session, "pause", group)
    state = msg("replication of {group} is paused") if changed else msg("replication of {group} is already paused")
    risk = msg("the group cannot fail over automatically until 'sundog replica resume {group}'", group=group)
    text = join("; ", (state.format(group=group), risk))
    session.print_result(text, {"ok": True, "group": group, "paused": True})


@command.command(epilog=EXITS)
@group_argument
@json_option
@pass_session
def resume(session: Session, group: str) -> None:
    """Resume the scheduled rounds of GROUP.

    \b
    Example:
      sundog replica resume shop && sundog replica sync shop
    """
    changed = set_paused(session, "resume", group)
    text = (
        msg("replication of {group} is resumed", group=group)
        if changed
        else msg("replication of {group} was not paused", group=group)
    )
    session.print_result(text, {"ok": True, "group": group, "paused": False})


def set_paused(session: Session, request: str, group: str) -> bool:
    """Send `pause` or `resume`, and return whether it changed anything."""
    reply: ChangedReply = session.control.ask(op=f"replica-{request}", group=group, by=current_user_label())
    session.record_change(reply["changed"])
    return bool(reply["changed"])


@command.command(epilog=EXITS)
@group_argument
@click.argument("dataset", shell_complete=completion.complete_kept_datasets)
@node_option("The node that keeps the dataset. Needed only if several keep one of that name.")
@click.option("--yes", "-y", is_flag=True, help="Do not ask for confirmation.")
@click.option("--dry-run", "-n", is_flag=True, help="Only show what would be destroyed.")
@timeout_option
@json_option
@pass_session
def discard(session: Session, group: str, dataset: str, node: str, yes: bool, dry_run: bool, timeout: float) -> None:
    """Destroy a dataset that was kept after a failover.

    When an old owner returns, it keeps the writes that it had not sent in a dataset of its own, which 'sundog replica
    list' names. Copy what you need from it first: this command cannot be undone. It destroys only kept datasets.

    \b
    Examples:
      sundog replica discard shop tank/shop.sundog/kept-1
      sundog replica discard shop tank/shop.sundog/kept-1 --node n1 --yes
    """
    keeper, kept = find_kept(_fetch_replica_for("replica-discard", session, group), dataset, node)
    dataset = kept["name"]
    size = "" if kept["used_bytes"] is None else f" ({replicas.format_size(kept['used_bytes'])})"
    subject = formatting.printable(msg("{datasets} on {node}", datasets=dataset, node=keeper) + size)
    session.record_change(False)
    session.facts.update(group=group, node=keeper, dataset=dataset, used_bytes=kept["used_bytes"])
    if dry_run:
        session.print_result(msg("{subject} would be destroyed", subject=subject), {"ok": True, **session.facts})
        return
    require_confirmation(
        session, msg("{subject} may hold the only copy of some writes. Destroy it?", subject=subject), yes
    )
    reply = run_task(session, "discard", group, keeper, timeout, name=dataset)
    session.record_change(reply["result"] != "failed")
    lines = [msg("{subject} was destroyed", subject=subject)] if reply["result"] == "done" else []
    report_task(session, msg("the removal of {dataset}", dataset=dataset), reply, lines)


@command.command(epilog=EXITS)
@group_argument
@click.argument("dataset", shell_complete=completion.complete_kept_datasets)
@node_option("The node that keeps the dataset. Needed only if several keep one of that name.")
@click.option("--yes", "-y", is_flag=True, help="Do not ask for confirmation.")
@click.option("--dry-run", "-n", is_flag=True, help="Only show the plan.")
@wait_options
def restore(
    session: Session, group: str, dataset: str, node: str, yes: bool, dry_run: bool, wait: bool, timeout: float
) -> None:
    """Put kept data back into service.

    GROUP stops, and starts on the node that keeps DATASET, with that data. Its present data is kept in turn, so another
    restore undoes this one. To try the data first, run 'sundog drill GROUP --kept DATASET'.

    \b
    Examples:
      sundog replica restore shop kept-1 --dry-run
      sundog replica restore shop tank/shop.sundog/kept-1 --node n1 --yes
    """
    keeper, kept = find_kept(_fetch_replica_for("replica-restore", session, group), dataset, node)
    plan = kept_restore.prepare(session, group, kept["name"], keeper)
    if dry_run or not session.json:
        session.print_result(join("\n", replicas.restore_plan_lines(group, plan)), {"ok": True, **session.facts})
    if dry_run:
        return
    require_confirmation(session, msg("Replace the data of group {group} with the kept data?", group=group), yes)
    text = kept_restore.carry_out(session, group, plan, timeout if wait else None)
    session.print_result(text, {"ok": True, **session.facts})


@command.command(epilog=EXITS)
@group_argument
@click.option(
    "--node", required=True, metavar="NODE", shell_complete=completion.complete_nodes, help="The standby to rebuild."
)
@click.option("--discard-kept", is_flag=True, help="Also destroy the data that this standby keeps aside.")
@click.option("--yes", "-y", is_flag=True, help="Do not ask for confirmation.")
@click.option("--dry-run", "-n", is_flag=True, help="Only show what would be destroyed.")
@timeout_option
@click.option("--wait/--no-wait", default=True, show_default=True, help="Wait until the new copy is complete.")
@json_option
@pass_session
def rebuild(
    session: Session, group: str, node: str, discard_kept: bool, yes: bool, dry_run: bool, timeout: float, wait: bool
) -> None:
    """Drop a standby's copy, and send a new one.

    Use this if the copy is damaged, or if the pool has no room for a full copy beside it. The group cannot fail over to
    that standby until the new copy is complete.

    Nothing is dropped unless the group runs on its source, and that copy has no known data errors.

    \b
    Examples:
      sundog replica rebuild shop --node n2
      sundog replica rebuild shop --node n2 --discard-kept --yes --no-wait
    """
    (replica,) = _fetch_replica_for("replica-rebuild", session, group)["replicas"]
    kept = [each["name"] for each in find_standby(replica, node)["kept"]]
    if kept and not discard_kept:
        raise Failed(
            msg("{kept} may hold the only copy of some writes", kept=", ".join(kept)),
            msg("copy what you need from it, then add --discard-kept"),
        )
    datasets = [replica["dataset"], *kept]
    subject = formatting.printable(msg("{datasets} on {node}", datasets=", ".join(datasets), node=node))
    session.record_change(False)
    session.facts.update(group=group, standby=node, datasets=datasets)
    if dry_run:
        session.print_result(msg("{subject} would be destroyed", subject=subject), {"ok": True, **session.facts})
        return
    question = msg(
        "{group} cannot fail over to {node} until the new copy is complete. Destroy {subject}?",
        group=group,
        node=node,
        subject=subject,
    )
    require_confirmation(session, question, yes)
    reply = run_task(session, "rebuild", group, node, timeout, kept=",".join(kept))
    session.record_change(reply["result"] != "failed")
    if reply["result"] != "done":
        report_task(session, msg("the removal of {dataset}", dataset=replica["dataset"]), reply, [])
        return
    reply = run_task(session, "sync", group, node, timeout if wait else 0)
    if reply["result"] == "running" and not wait:
        session.print_result(
            msg("{group}: {node} is sending a round", group=group, node=reply["node"]), {"ok": True, **session.facts}
        )
        return
    lines = [msg("{group}: {node} is up to date", group=group, node=node)] if reply["result"] == "done" else []
    report_task(session, msg("the synchronisation of {group}", group=group), reply, lines)


def find_standby(replica: ReplicaInfo, node: str) -> ReplicaCopyStatus:
    """Return the status of a standby's copy. Raises Failed."""
    group = replica["group"]
    if node not in replica["copies"]:
        raise Failed(
            msg("{node} is not among the nodes of group {group}", node=node, group=group),
            msg("choose one of {nodes}", nodes=", ".join(replica["copies"])),
        )
    if node == replica["source"]:
        raise Failed(
            msg("{node} is the source of group {group}, not a standby", node=node, group=group),
            msg("see 'sundog replica list {group}'", group=group),
        )
    return replica["copies"][node]


def find_kept(answer: ReplicasReply, dataset: str, node: str) -> tuple[str, KeptDatasetInfo]:
    """Return the one node that keeps the dataset, and its entry. Raises Failed."""
    (replica,) = answer["replicas"]
    group = replica["group"]
    if node and node not in replica["copies"]:
        raise Failed(
            msg("{node} is not among the nodes of group {group}", node=node, group=group),
            msg("choose one of {nodes}", nodes=", ".join(replica["copies"])),
        )
    found = {
        keeper: kept
        for keeper, copy in replica["copies"].items()
        for kept in copy["kept"]
        if dataset in (kept["name"], kept["name"].rpartition("/")[2]) and node in ("", keeper)
    }
    if len(found) > 1:
        raise Failed(
            msg("{nodes} each keep a dataset {dataset}", nodes=join(msg(" and "), found), dataset=dataset),
            msg("name one of them with --node"),
        )
    if not found:
        silent = [msg("{node} did not reply", node=other) for other in answer["unreached"]]
        problem = (
            msg("{dataset} is not a kept dataset of group {group} on {node}")
            if node
            else msg("{dataset} is not a kept dataset of group {group}")
        )
        raise Failed(
            join("; ", (problem.format(dataset=dataset, group=group, node=node), *silent)),
            msg("'sundog replica list {group}' shows them", group=group),
        )
    return found.popitem()


def run_task(session: Session, task: str, group: str, node: str, wait_s: float, **fields: str) -> ReplicaTaskReply:
    """Request a task, and show the progress of full copies while it runs."""
    display = FullCopyDisplay(session, group, node, msg("{group}: waiting for the replication service", group=group))
    control = Control(session.path, wait_s + REPLY_TIMEOUT_S, display.refresh, message_ids=True)
    request = {"group": group, "node": node, "wait_s": math.ceil(wait_s), **fields}
    begin = runtime.current().monotonic()
    try:
        reply: ReplicaTaskReply = control.ask(op=f"replica-{task}", **request, by=current_user_label())
    except KeyboardInterrupt:
        raise Failed(
            msg("replica {task} continues in the background", task=task),
            msg("follow it with 'sundog replica list {group}'", group=group),
        ) from None
    session.facts.update(
        group=group,
        node=reply["node"],
        result=reply["result"],
        outcomes=reply["outcomes"],
        elapsed_s=round(runtime.current().monotonic() - begin, 3),
    )
    return reply


def report_task(session: Session, task: str, reply: ReplicaTaskReply, lines: Sequence[str]) -> None:
    """Print the lines for a finished task. Raises TimedOut if it still runs, and Failed if it failed on any node."""
    if reply["result"] == "running":
        raise TimedOut(
            msg("{task} continues on {node} after the timeout", task=task, node=reply["node"]),
            msg("follow it with 'sundog replica list {group}'", group=session.facts["group"]),
        )
    causes = {outcome["node"]: outcome["cause"] for outcome in reply["outcomes"] if outcome["cause"]}
    if not causes or (lines and not session.json):
        session.print_result(join("\n", map(formatting.printable, lines)), {"ok": True, **session.facts})
    if causes:
        reasons = join(
            "; ",
            (
                msg("on {node}: {detail}", node=node, detail=cause["detail"] or word(cause["code"]))
                for node, cause in causes.items()
            ),
        )
        remedies = join("; ", dict.fromkeys(cause["remedy"] for cause in causes.values() if cause["remedy"]))
        raise Failed(
            msg("{task} failed {reasons}", task=task, reasons=reasons),
            remedies or msg("see 'sundog replica list {group}'", group=session.facts["group"]),
            code=next(iter(causes.values()))["code"],
        )
