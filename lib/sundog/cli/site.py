"""`sundog site`: lists the sites, and brings all groups to one of them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import click

from sundog.cli.parts import completion, site_abandon, site_plans
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.cli.parts.dry_run import warn_of_unverified_monitors
from sundog.cli.parts.durations import parse_seconds
from sundog.errors import SundogError
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.procedures import site_groups, site_switchover, site_takeover
from sundog.procedures.group_outcome import is_online, with_owner
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word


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
@click.option("--move-votes", is_flag=True, help="Give SITE a quorum of its own, until its groups fail back.")
@outage_option
@site_options
def switchover(session: Session, site: str, dry_run: bool, yes: bool, timeout: float, move_votes: bool = False) -> None:
    """Move all groups to SITE, without any loss of data.

    Nothing stops unless every group can move. The groups stop and start in their order, and the cluster finishes the
    moves even if this command is interrupted. Offline groups stay offline. Use the same command to fail back.

    \b
    Examples:
      sundog site switchover west --dry-run
      sundog site switchover east --yes
    """
    session.record_change(False)
    plan = site_switchover.prepare(session, site, move_votes)
    site_plans.announce(session, plan, site_switchover.describe_switchover_risks(plan))
    site_groups.require_no_blocked_group(plan)
    warn_of_unverified_monitors(session, site_switchover.find_targets(plan))
    if dry_run:
        site_plans.end_dry_run(session)
        return
    if not yes and (question := site_switchover.describe_question(plan)):
        site_plans.confirm(session, question)
    print_summary(session, site_switchover.carry_out(session, plan, timeout))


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
    if force is not None and "second_quorum" in force:
        session.facts["second_quorum"] = force["second_quorum"]
    if dry_run:
        site_groups.require_no_blocked_group(plan)
        site_plans.end_dry_run(session)
        return
    if not yes and (question := site_takeover.describe_question(plan)):
        site_plans.confirm(session, question)
    try:
        summary = site_takeover.carry_out(session, plan, timeout)
    except KeyboardInterrupt:
        raise Failed(msg("the takeover was interrupted"), msg("repeat the command"), code="interrupted") from None
    print_summary(session, join("\n", [summary, *_fetch_reconnection_advice(session)]))


def _fetch_reconnection_advice(session: Session) -> list[str]:
    """Return the status's remedy for each site that was taken over, because a reconnection cannot be undone."""
    try:
        problems = session.control.status().get("problems", ())
    except SundogError:  # The takeover has succeeded nevertheless.
        return []
    return [
        formatting.printable(problem["remedy"])
        for problem in problems
        if "site" in problem and problem["site"].get("takeover")
    ]


def print_summary(session: Session, summary: str) -> None:
    session.print_result(summary, {"ok": True, **session.facts})


@command.command(epilog=EXITS)
@site_options
def abandon(session: Session, site: str, dry_run: bool, yes: bool, timeout: float) -> None:
    """Give up the takeover by SITE, before the sites reconnect.

    Run it at SITE after a test or a mistake. All groups stop there, and the forced quorum is undone. When the sites
    reconnect, the other site keeps running, and the writes at SITE become kept data. After an interruption, keep the
    sites apart, and run it again.

    \b
    Examples:
      sundog site abandon west --dry-run
      sundog site abandon west
    """
    site_abandon.abandon_takeover(session, site, dry_run, yes, timeout)
