"""The steps of `sundog site abandon`."""

from __future__ import annotations

import math
from contextlib import suppress
from typing import TYPE_CHECKING

from sundog import polling, runtime
from sundog.cli.parts import site_plans
from sundog.cli.parts.command_context import Failed, Session, TimedOut
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import NoDaemon, Refused
from sundog.messages import join, msg
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.sites import AbandonPlan

_POLL_S = 1.0
_PLAN_TIMEOUT_S = 60.0
_REPEAT = msg("keep the sites apart, and repeat the command")


def abandon_takeover(session: Session, site: str, dry_run: bool, yes: bool, timeout_s: float) -> None:
    session.record_change(False)
    plan = session.ask(_PLAN_TIMEOUT_S, op="site-abandon", site=site, dry_run=True)["plan"]
    _announce(session, plan)
    if dry_run:
        site_plans.end_dry_run(session)
        return
    if not plan["decided"] and not yes:
        site_plans.confirm(session, msg("Stop all groups at site {site}, and abandon its takeover?", site=site))
    try:
        if not plan["decided"]:
            session.record_change()
            request = {
                "site": site,
                "takeover": plan["takeover"],
                "wait_s": math.ceil(timeout_s),
                "by": current_user_label(),
            }
            session.ask(timeout_s + _PLAN_TIMEOUT_S, op="site-abandon", **request)
        _await_nodes(session, plan, timeout_s)
    except (KeyboardInterrupt, NoDaemon):
        raise Failed(msg("the takeover may not be abandoned yet"), _REPEAT, code="interrupted") from None
    session.print_result(
        msg("site {site} has abandoned its takeover; you can reconnect the sites now", site=site),
        {"ok": True, **session.facts, "decided": True, "pending_nodes": []},
    )


def _announce(session: Session, plan: AbandonPlan) -> None:
    risks = [
        msg("Keep the sites apart until this command has succeeded. Site {site} then has no quorum.", site=plan["site"])
    ]
    risks += [
        msg(
            "The DNS name of {group} points here until the other site reaches the name server. "
            "The health check of {group}.{resource} then points it back.",
            group=row["group"],
            resource=resource,
        )
        for row in plan["groups"]
        for resource in row["dns_resources"]
    ]
    session.facts.update(plan, risks=risks)
    rows = [
        (
            row["group"],
            row["node"],
            msg("is stopped") if row["stops"] else msg("stays offline"),
            msg("its new writes to {dataset} become kept data", dataset=row["dataset"]) if row["dataset"] else "-",
        )
        for row in plan["groups"]
    ]
    lines = [formatting.table(("GROUP", "NODE", "THEN", "DATA"), rows), ""] if rows else []
    if not session.json:
        session.print_result(join("\n", [*lines, *(msg("risk: {risk}", risk=risk) for risk in risks), ""]), None)


def _await_nodes(session: Session, plan: AbandonPlan, timeout_s: float) -> None:
    """Wait until every survivor has left the forced generation, and its last frames have expired."""
    request = {"site": plan["site"], "takeover": plan["takeover"], "dry_run": True}
    for _ in polling.attempts(timeout_s, _POLL_S):
        session.step(msg("waiting for the coordinator"))
        try:
            with suppress(NoDaemon):
                plan = session.ask(_PLAN_TIMEOUT_S, op="site-abandon", **request)["plan"]
        except Refused as refusal:
            if refusal.code == "cannot-abandon":  # any other may be due to a coordinator that is restarting
                raise
        if plan["decided"] and not plan["pending_nodes"]:
            runtime.current().sleep(plan["wait_s"])
            return
    raise TimedOut(
        msg("these nodes have not abandoned the takeover yet: {nodes}", nodes=", ".join(plan["pending_nodes"])), _REPEAT
    )
