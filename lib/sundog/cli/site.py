"""`sundog site`: lists the sites, and brings all groups to one of them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Callable, Mapping

import click

from sundog import runtime
from sundog.cli.group import continues_after_interrupt, wait_for
from sundog.cli.parts import completion, forced_quorum, site_plans, site_takeover
from sundog.cli.parts.command_context import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.dry_run import warn_of_unverified_monitors
from sundog.cli.parts.durations import parse_seconds
from sundog.cli.parts.first_checks import wait_for_first_checks
from sundog.cli.parts.group_request_outcome import GroupGoal, is_online, with_owner
from sundog.cli.parts.site_plans import rows_with
from sundog.control.audit_user_name import current_user_label
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.sites import SitePlan
    from sundog.control.replies.status import ClusterStatus

_SYNC_POLL_S = 5


@click.group(epilog=EXITS)
def command() -> None:
    """List the sites, or bring all groups to one site.

    \b
    Examples:
      sundog site list --json
      sundog site switchover west
      sundog site takeover west --dry-run
    """


def site_options(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Add the argument and the options that a switchover and a takeover share."""
    for option in (
        pass_session,
        json_option,
        click.option(
            "--timeout",
            default="5m",
            metavar="DURATION",
            callback=parse_seconds,
            show_default=True,
            help="How long to wait for each step.",
        ),
        click.option("--yes", is_flag=True, help="Do not ask for confirmation."),
        click.option("-n", "--dry-run", is_flag=True, help="Only show what would happen to each group."),
        click.argument("site", shell_complete=completion.complete_sites),
    ):
        handler = option(handler)
    return handler


@command.command("list", epilog=EXITS)
@json_option
@pass_session
def list_sites(session: Session) -> None:
    """List the sites with their nodes and running groups.

    \b
    Example:
      sundog site list
    """
    status = session.control.status()
    running = {name: group["owner"] for name, group in status["groups"].items() if is_online(with_owner(status, group))}
    recorded = formatting.groups_by_owner(status)
    sites: dict[str, dict[str, Any]] = {}
    for name, node in status["nodes"].items():
        if node.get("site"):
            site = sites.setdefault(node["site"], {"nodes": {}, "groups": []})
            site["nodes"][name] = node["state"]
            if formatting.has_unknown_groups(status, name, name in recorded):
                site.setdefault("last_known_groups", []).extend(recorded.get(name, ()))
            else:
                site["groups"] += [group for group, owner in running.items() if owner == name]
    rows = [
        (
            name,
            ", ".join(f"{node} ({translate(word(state))})" for node, state in site["nodes"].items()),
            _describe_groups(site),
        )
        for name, site in sites.items()
    ]
    text = formatting.table(("SITE", "NODES", "GROUPS"), rows) if rows else msg("no sites are configured")
    session.print_result(text, {"ok": True, "sites": sites})


def _describe_groups(site: dict[str, Any]) -> str:
    parts = list(site["groups"])
    if "last_known_groups" in site:
        parts.append(formatting.describe_unknown(", ".join(site["last_known_groups"])))
    return join(", ", parts) or "-"


@command.command(epilog=EXITS)
@site_options
def switchover(session: Session, site: str, dry_run: bool, yes: bool, timeout: float) -> None:
    """Move all groups to SITE, without any loss of data.

    Nothing stops unless every group can move. The groups stop and start in their order, and the cluster finishes the
    moves even if this command is interrupted. Offline groups stay offline. Use the same command to fail back.

    \b
    Examples:
      sundog site switchover west --dry-run
      sundog site switchover east --yes
    """
    session.record_change(False)
    plan = site_plans.fetch_plan(session, site, "switchover")
    site_plans.announce(session, plan, site_plans.describe_switchover_risks(plan))
    site_plans.require_no_blocked_group(plan)
    targets = {row["group"]: row["target"] for row in rows_with(plan, "move", "start")}
    warn_of_unverified_monitors(session, targets)
    if dry_run:
        site_plans.end_dry_run(session)
        return
    if targets and not yes:
        site_plans.confirm(session, msg("Move these groups to site {site}?", site=site))
    began_at = runtime.current().monotonic()
    before = session.control.status()["groups"]
    for row in rows_with(plan, "move"):
        if row["target"] and "replica" in before.get(row["group"], {}):
            send_round(session, row["group"], row["target"], timeout)
    if targets:
        reply = session.ask(
            site_plans.PLAN_TIMEOUT_S, op="site-switchover", site=site, nodes=targets, by=current_user_label()
        )
        session.record_change(len(reply["refused"]) < len(targets))
        for row in rows_with(plan, "move", "start"):
            if row["group"] in reply["refused"]:
                row["ok"] = False
                row["text"] = msg("the leader has refused to move {group}", group=row["group"])
    with continues_after_interrupt(msg("site switchover")):
        await_groups(session, plan, before, timeout, began_at)


@command.command(epilog=EXITS)
@site_options
def takeover(session: Session, site: str, dry_run: bool, yes: bool, timeout: float) -> None:
    """Start the groups of a lost site at SITE.

    The command shows what each group would lose, and asks once. It then forces quorum if necessary, and starts each
    group on its newest copy. After an interruption, run it again.

    First make sure that the lost nodes are off. If they are only cut off, the groups run at both sites (split brain).

    \b
    Examples:
      sundog site takeover west --dry-run
      sundog site takeover west
    """
    session.record_change(False)
    plan, force = site_takeover.prepare(session, site)
    site_plans.announce(session, plan, site_takeover.describe_risks(plan, force))
    starts = rows_with(plan, "start")
    if dry_run:
        site_plans.require_no_blocked_group(plan)
        site_plans.end_dry_run(session)
        return
    if (starts or force) and not yes:
        site_plans.confirm(
            session,
            msg("Have you made sure that {lost_nodes} cannot run? Take over", lost_nodes=", ".join(plan["lost_nodes"])),
        )
    began_at = runtime.current().monotonic()
    try:
        if force:
            session.facts["force"] = forced_quorum.request_plan(session, False, plan["lost_nodes"])
            forced_quorum.wait_for_leader(session, force)
            site_plans.print_line(session, msg("quorum is forced"))
        before = site_takeover.await_release(session, plan, timeout)
        site_takeover.request_starts(session, plan)
        await_groups(session, plan, before, timeout, began_at)
    except KeyboardInterrupt:
        raise Failed(msg("the takeover was interrupted"), msg("repeat the command"), code="interrupted") from None


def send_round(session: Session, group: str, node: str, timeout_s: float) -> None:
    """Bring the node's copy up to date while all groups still run. Raises Failed, TimedOut."""
    deadline = runtime.current().monotonic() + timeout_s
    request = {"group": group, "node": node, "wait_s": _SYNC_POLL_S, "by": current_user_label()}
    problem = msg("the copy of {group} on {node} did not catch up, so nothing was moved", group=group, node=node)
    while runtime.current().monotonic() < deadline:
        reply = site_plans.ask_with_progress(
            session,
            msg("sending the latest writes of {group} to {node}", group=group, node=node),
            op="replica-sync",
            **request,
        )
        if reply["result"] == "done":
            return
        if reply["result"] == "failed":
            raise Failed(problem, msg("see 'sundog replica list {group}'", group=group), code=site_plans.SITE_BLOCKED)
    raise TimedOut(problem, msg("see 'sundog replica list {group}'", group=group))


def await_groups(
    session: Session, plan: SitePlan, before: Mapping[str, GroupStatus], timeout_s: float, began_at: float
) -> None:
    """Wait for each requested group, and print the result. Raises Failed, TimedOut."""
    session.close()
    rows = rows_with(plan, "move", "start", "runs")
    late = []
    for row in rows:
        if "ok" not in row and row["group"] not in before:
            row["text"] = msg("group {group} is not in the configuration any more", group=row["group"])
        elif "ok" not in row:
            goal = GroupGoal("online", row["group"], row["target"] or "", before[row["group"]])
            try:
                with session.control.open(op="watch") as lines:
                    row["text"] = wait_for(session, goal, lines, runtime.current().monotonic() + timeout_s).text
            except TimedOut as error:
                row["text"] = error.what
                late.append(row["group"])
        site_plans.print_line(session, row["text"])
    # Another node of the site is as good as the planned one, and a failing partner may have taken a group away again.
    status = session.control.status()
    for row in rows:
        row["ok"] = is_online_at(status, row["group"], plan["site"])
    failed = [row["group"] for row in plan["groups"] if row["action"] == "blocked" or row.get("ok") is False]
    took_s = runtime.current().monotonic() - began_at
    session.facts["elapsed_s"] = round(took_s, 3)
    if failed:
        raise (TimedOut if set(failed) <= set(late) else Failed)(
            msg("these groups are not online at site {site}: {failed}", site=plan["site"], failed=", ".join(failed)),
            msg("see 'sundog explain {group}', and repeat the command if necessary", group=failed[0]),
        )
    wait_for_first_checks(session, [row["group"] for row in rows])
    summary = msg(
        "site {site} runs {count} of {total} groups, after {took_s:.1f} s",
        site=plan["site"],
        count=len(rows),
        total=len(plan["groups"]),
        took_s=took_s,
    )
    session.print_result(summary, {"ok": True, **session.facts})


def is_online_at(status: ClusterStatus, name: str, site: str) -> bool:
    group = status["groups"].get(name)
    if group is None or group["owner"] is None or not is_online(with_owner(status, group)):
        return False
    return bool(status["nodes"][group["owner"]].get("site") == site)
