"""The options and requests of `suspend`, `resume`, `node drain` and related commands, and the wait for a drain."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

import click

from sundog import runtime
from sundog.cli.parts.command_context import Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.dry_run import warn_of_unverified_monitors
from sundog.cli.parts.durations import parse_seconds, timeout_extension_s
from sundog.cli.parts.progress import Progress
from sundog.control.audit_user_name import current_user_label
from sundog.control.maintenance_scope import is_about
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.procedures.group_outcome import is_in_use, is_online, with_owner
from sundog.terminal.formatting import active_nodes, describe_progress, format_age
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupRequestReply, GroupStatus
    from sundog.control.replies.status import ClusterStatus, MaintenanceEntry

QUIET_S = 3.0  # after this long without a move, check whether the remaining groups can move at all
_MAX_DURATION_S = 366 * 86400


class RemainingGroup(NamedTuple):
    """A group that a drain has not moved yet."""

    state: str
    reason: str
    is_in_use: bool


def parse_duration_option(context: click.Context, option: click.Parameter, value: str) -> int:
    """Parse a duration into whole seconds. An empty value gives 0, which means no expiry."""
    if not value:
        return 0
    for_s = parse_seconds(context, option, value)
    if not 1 <= for_s <= _MAX_DURATION_S:
        raise click.BadParameter(msg("must be from one second to one year"), context, option)
    return int(for_s)


def parse_reason(context: click.Context, option: click.Parameter, value: str | None) -> str:
    if value is None:
        return ""
    if not value.split():
        raise click.BadParameter(msg("must not be empty; 'sundog status' shows it to other operators"), context, option)
    return " ".join(value.split())


def reason_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--reason",
        required=True,
        metavar="TEXT",
        callback=parse_reason,
        help="The reason, which 'sundog status' shows until the maintenance ends.",
    )(handler)


def suspend_options(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options of the commands that suspend a group or the cluster."""
    for option in (
        click.option("--fail-over", is_flag=True, help="Still fail groups over if their node fails."),
        click.option(
            "--for",
            "for_s",
            required=True,
            metavar="DURATION",
            callback=parse_duration_option,
            help="How long the maintenance lasts, such as 30m or 4h.",
        ),
        reason_option,
    ):
        handler = option(handler)
    return json_option(pass_session(handler))


def resume_options(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options of the commands that end a suspension."""
    handler = click.option(
        "--all", "ends_all", is_flag=True, help="Also end the suspensions that other operators or jobs have begun."
    )(handler)
    handler = click.option(
        "--reason", metavar="TEXT", callback=parse_reason, help="End only the suspension that has this reason."
    )(handler)
    return json_option(pass_session(handler))


def select_suspensions(ends_all: bool, reason: str) -> dict[str, str]:
    """Return the fields that tell a `resume` which suspensions to end."""
    if ends_all and reason:
        raise click.UsageError(msg("give either --all or --reason"))
    if reason:
        return {"which": "reason", "reason": reason}
    return {"which": "all" if ends_all else "own"}


def describe_caller() -> str:
    """Describe this process, so that a `resume` finds the suspension that the same shell or script has begun."""
    kind = "terminal" if os.isatty(0) or os.isatty(2) else "job"
    return f"{kind} {os.getsid(0)} {os.getppid()} {os.getpid()}"


def run_request(session: Session, request: str, **words: Any) -> None:
    """Send a request that is complete once the leader has replied, and print the reply."""
    changed = request == "suspend" or has_maintenance_to_end(session, words.get("group", ""), words.get("node", ""))
    reply = _ask_leader(session, request, caller=describe_caller(), **words)
    session.record_change(reply.get("changed", changed))
    session.print_result(reply["text"], {"ok": True, "text": reply["text"]})


def has_maintenance_to_end(session: Session, group: str, node: str = "") -> bool:
    """Return whether there is maintenance to end. `group` may be GROUP.NAME.

    Only --json needs the result, so the status is fetched only then.
    """
    return session.json and find_maintenance(session.control.status(), group, node) is not None


def find_maintenance(status: ClusterStatus, group: str, node: str) -> MaintenanceEntry | None:
    """Return the maintenance record of the node, else of the group, else of the cluster."""
    group, _, name = ("" if node else group).partition(".")
    return next((entry for entry in status.get("maintenance") or () if is_about(entry, node, group, name)), None)


def send_request(session: Session, request: str, **params: Any) -> str:
    """Send the request to the leader. Raises Failed if the leader's version does not support it."""
    return _ask_leader(session, request, **params)["text"]


def _ask_leader(session: Session, request: str, **params: Any) -> GroupRequestReply:
    return session.control.ask(op="maintain", request=request, by=current_user_label(), **params)


def drain(session: Session, node: str, reason: str, for_s: int, timeout: float | None) -> None:
    """Drain the node and, unless `timeout` (seconds) is None, wait until it is empty. Raises Failed, TimedOut."""
    status = session.control.status()
    initial_groups = {name for name, group in status["groups"].items() if is_on_node(group, node)}
    earlier = find_maintenance(status, "", node)
    is_repeated = earlier is not None and earlier["reason"] == reason and not earlier["until"] and not for_s
    warn_of_unverified_monitors(session, initial_groups)
    reply = _ask_leader(session, "suspend", node=node, reason=reason, for_s=for_s, **session.consent)
    text = reply["text"]
    session.record_change(bool(initial_groups) or not is_repeated)
    if timeout is None:
        session.print_result(text, {"ok": True, "text": text})
        return
    if "zone_faults" in reply:
        session.warn(msg("warning: {text}", text=reply["zone_faults"]))
    timeout += timeout_extension_s(status["groups"][name] for name in initial_groups)
    begin = quiet_since = runtime.current().monotonic()
    remaining = before = remaining_groups(session.control.status(), node, initial_groups)
    with session.control.open(op="watch") as lines, Progress() as progress:
        while remaining:
            progress.step(msg("still to move: {remaining}", remaining=", ".join(remaining)))
            now = runtime.current().monotonic()
            if now >= begin + timeout:
                first = [
                    text
                    for name, group in session.control.status()["groups"].items()
                    if name in remaining and (text := describe_progress(name, group))
                ]
                raise TimedOut(
                    msg("not yet online elsewhere: {remaining}; the drain continues", remaining=", ".join(remaining))
                    + join("", (msg("; {text}", text=text) for text in first)),
                    "sundog status --watch",
                )
            if now >= quiet_since + QUIET_S:
                stuck = explain_stuck_groups(session, node, remaining)
                if stuck:
                    raise Failed(
                        msg(
                            "{node} is not empty, because these groups cannot move: {stuck}",
                            node=node,
                            stuck=join("; ", stuck),
                        ),
                        drain_remedy(session.control.status(), node, remaining),
                    )
                quiet_since = now
            latest = lines.next_status(0.5)
            remaining = remaining_groups(latest, node, initial_groups) if latest else remaining
            if remaining != before:
                before = remaining
                quiet_since = runtime.current().monotonic()
    took = runtime.current().monotonic() - begin
    end = msg("for {age}", age=format_age(for_s)) if for_s else msg("until 'sundog node resume {node}'", node=node)
    lines_on_power, verdict = check_switch_off(session, node)
    session.print_result(
        join(
            "\n",
            (
                msg("{node} is empty, after {took:.1f} s, and stays so {period}", node=node, took=took, period=end),
                *lines_on_power,
            ),
        ),
        {"ok": True, "text": text, "node": node, "elapsed_s": round(took, 3), **verdict},
    )


def check_switch_off(session: Session, node: str) -> tuple[list[str], dict[str, Any]]:
    """Return the lines and the JSON fields that say whether the node is safe to switch off."""
    try:
        reply = session.control.ask(op="drain-status", node=node)
    except SundogError as error:
        return [msg("it is not known whether {node} is safe to switch off: {what}", node=node, what=error.what)], {
            "safe_to_switch_off": None
        }
    lines = [
        msg(
            "do not switch {node} off: {message}; {remedy}",
            node=node,
            message=hazard["message"],
            remedy=hazard["remedy"],
        )
        for hazard in reply["hazards"]
    ]
    return lines or [msg("{node} is safe to switch off", node=node)], {
        key: reply[key] for key in ("safe_to_switch_off", "hazards")
    }


def drain_remedy(status: ClusterStatus, node: str, remaining: Mapping[str, RemainingGroup]) -> str:
    """Return the remedy for a drain that has left groups behind."""
    if any(group.is_in_use for group in remaining.values()):
        advice = msg(
            "'sundog group move GROUP --force' ends blocking processes and may reset the host; "
            "'sundog node resume {node}' ends the drain",
            node=node,
        )
    else:
        advice = msg("'sundog group offline GROUP' stops it; 'sundog node resume {node}' ends the drain", node=node)
    return join("; ", filter(None, (resume_remedy(status, remaining), advice)))


def resume_remedy(status: ClusterStatus, groups: Iterable[str], node: str = "") -> str:
    """Return the commands that end the maintenance of these groups or this node, as a remedy, or "" if
    there is none.
    """
    names = set(groups)
    commands = []
    for entry in status.get("maintenance") or ():
        group = entry["scope"]["group"]
        if is_about(entry):
            commands.append("sundog resume")
        elif is_about(entry, node=node):
            commands.append(f"sundog node resume {node}")
        elif group in names and is_about(entry, group=group):
            commands.append(f"sundog group resume {group}")
    due = [f"'{command} --all'" if count > 1 else f"'{command}'" for command, count in Counter(commands).items()]
    return msg("the maintenance ends with {commands}", commands=join(msg(" and "), due)) if due else ""


def is_on_node(group: GroupStatus, node: str) -> bool:
    return node in active_nodes(group)


def remaining_groups(status: ClusterStatus, node: str, initial_groups: set[str]) -> dict[str, RemainingGroup]:
    """Return the groups that are still on the node, or were among `initial_groups` and are not yet online elsewhere."""
    return {
        name: RemainingGroup(group["state"], str(group.get("why") or ""), is_in_use(group))
        for name, group in status["groups"].items()
        if is_on_node(group, node)
        or (
            name in initial_groups
            and not is_online(with_owner(status, group))
            and group.get("wanted", "online") == "online"
        )
    }


def explain_stuck_groups(session: Session, node: str, remaining: Mapping[str, RemainingGroup]) -> list[str]:
    """Return the reason why each remaining group stays, or an empty list while any of them may still move."""
    reasons = []
    status = session.control.status()
    # Groups with an affinity to a group that is in use stay with it, although other nodes could run them.
    in_use = any(entry.is_in_use for entry in remaining.values())
    for name, (state, group_reason, is_used) in remaining.items():
        if state == "online" and (find_maintenance(status, "", "") or find_maintenance(status, name, "")):
            reasons.append(msg("{name} (it is suspended)", name=name))
            continue
        others = [entry for entry in session.control.explain(name)["candidates"] if entry["node"] != node]
        fits = any(entry["verdict"] in ("fits", "chosen") for entry in others)
        if (fits and not (in_use and state == "online")) or state not in ("online", "offline"):
            return []
        elsewhere = join("; ", (f"{entry['node']}: " + word(entry["verdict"]) for entry in others)) or msg(
            "it has no other node"
        )
        elsewhere = msg("it waits for a group that is in use") if fits else elsewhere
        reasons.append(msg("{name} ({group_reason})", name=name, group_reason=group_reason if is_used else elsewhere))
    return reasons
