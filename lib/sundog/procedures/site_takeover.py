"""Starts the groups of a lost site at a surviving one.

Each step is an ordinary request, and is derived from the cluster's present state. A repeated takeover therefore
continues where an interrupted one has ended.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from sundog import runtime
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Refused
from sundog.messages import msg
from sundog.procedures import forced_quorum, group_causes
from sundog.procedures.session import ProcedureSession, TimedOut
from sundog.procedures.site_groups import (
    PLAN_TIMEOUT_S,
    await_groups,
    fetch_plan,
    rows_with,
)

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.quorum import ForcePlan
    from sundog.control.replies.sites import SiteGroupPlan, SitePlan

_POLL_S = 0.5
#: How long a refused start is tried again. A new leader needs the nodes' reports first.
_RETRY_FOR_S = 20.0


def prepare(session: ProcedureSession, site: str) -> tuple[SitePlan, ForcePlan | None]:
    """Return the plan for the groups, and the one for the quorum if that must be forced. Changes nothing."""
    plan = fetch_plan(session, site, "takeover")
    force = None
    while plan["needs_force"] and force is None:
        try:
            force = forced_quorum.request_plan(session, dry_run=True)
        except Refused:
            if not session.control.status()["leader"]:
                raise
        # The survivors have listened for a while, in which nodes may have returned or elected a leader.
        plan = fetch_plan(session, site, "takeover")
    return plan, force if plan["needs_force"] else None


def describe_risks(plan: SitePlan, force: ForcePlan | None) -> list[str]:
    if force is not None:
        return [msg("The cluster has no quorum, so the takeover forces it."), *forced_quorum.describe_risks(force)]
    if not rows_with(plan, "start"):
        return []
    lost = ", ".join(plan["lost_nodes"])
    return [
        msg(
            "The takeover counts {lost} as powered off. If one still runs, groups can run twice (split brain).",
            lost=lost,
        )
    ]


def describe_question(plan: SitePlan) -> str:
    """Return the question to the operator, or an empty string if the plan changes nothing."""
    if not rows_with(plan, "start") and not plan["needs_force"]:
        return ""
    return msg("Have you made sure that {lost_nodes} cannot run? Take over", lost_nodes=", ".join(plan["lost_nodes"]))


def carry_out(session: ProcedureSession, plan: SitePlan, timeout_s: float) -> str:
    """Force quorum if the plan says so, start its groups, and return a summary. Raises Failed, Refused."""
    began_at = runtime.current().monotonic()
    if plan["needs_force"]:
        forced_quorum.carry_out(session, plan["lost_nodes"])
        session.report(msg("quorum is forced"))
    elif rows_with(plan, "start"):
        with suppress(Refused):  # the record needs the right `configure`, and the takeover does not
            session.control.ask(op="site-takeover", site=plan["site"], by=current_user_label())
    before = await_release(session, plan, timeout_s)
    request_starts(session, plan)
    return await_groups(session, plan, before, timeout_s, began_at)


def await_release(session: ProcedureSession, plan: SitePlan, timeout_s: float) -> dict[str, GroupStatus]:
    """Wait until no lost node has a group that is to start, and return the groups' status. Raises TimedOut.

    A lost site takes its fence devices with it, so the operator's confirmation stands in for them.
    """
    deadline = runtime.current().monotonic() + timeout_s
    names = {row["group"] for row in rows_with(plan, "start")}
    while True:
        groups = session.control.status()["groups"]
        held = {
            name: group
            for name, group in groups.items()
            if name in names and group["state"] != "offline" and group["owner"] in plan["lost_nodes"]
        }
        if not held:
            return groups
        if runtime.current().monotonic() >= deadline:
            raise TimedOut(
                msg("nodes that are down still hold {held}", held=", ".join(held)), msg("repeat the command")
            )
        unfenced = {group["owner"] for group in held.values() if group["cause"]["code"] == group_causes.WAITS_FOR_FENCE}
        for node in sorted(filter(None, unfenced)):
            _confirm_fencing(session, node)
        session.step(msg("waiting until the nodes that are down have no lease"))
        runtime.current().sleep(_POLL_S)


def _confirm_fencing(session: ProcedureSession, node: str) -> None:
    try:
        session.control.fence("fence-confirm", node)
        session.record_change()
    except Refused as refused:
        # The leader refuses for as long as the node may hold a lease.
        if refused.code == "denied":
            raise


def request_starts(session: ProcedureSession, plan: SitePlan) -> None:
    """Request the announced starts in their order. The row of a group that is refused gets `ok` and `text`."""
    pending = {row["group"]: row for row in rows_with(plan, "start")}
    refusals = {name: msg("group {name} is not in the configuration any more", name=name) for name in pending}
    wait_s = session.control.status()["timeouts"]["wait_s"]
    deadline = runtime.current().monotonic() + wait_s + _RETRY_FOR_S
    while pending:
        is_last_try = runtime.current().monotonic() >= deadline
        for current in fetch_plan(session, plan["site"], "takeover")["groups"]:
            name = current["group"]
            if name in pending:
                refusals[name] = _request_start(session, pending[name], current)
                if not refusals[name]:
                    pending.pop(name)["target"] = current["target"]
        if is_last_try or not pending:
            break
        runtime.current().sleep(2 * _POLL_S)
    for name, row in pending.items():
        row["ok"] = False
        row["text"] = msg("{name} was not started: {reason}", name=name, reason=refusals[name])


def _request_start(session: ProcedureSession, announced: SiteGroupPlan, current: SiteGroupPlan) -> str:
    """Start the group as now planned, if the operator's consent covers that. Return the refusal, or an empty string."""
    name = current["group"]
    if current["action"] == "runs":
        return ""
    target = current["target"]
    if current["action"] != "start" or target is None:
        return str(current["reason"] or msg("it was taken offline"))
    if loses_more(current, announced):
        return msg("it would now lose more than was announced")
    session.step(msg("starting {name} on {target}", name=name, target=target))
    group = session.control.status()["groups"].get(name)
    if group is None or group["state"] != "offline":
        return msg("its last owner has not released it")
    try:
        if group.get("awaited_sites"):
            # The operator has confirmed that the silent nodes are off.
            node = "" if current["loss"] else target
            session.control.ask(op="start-despite-silent-site", group=name, node=node, by=current_user_label())
        if not current["loss"] or not _accept_loss(session, name, target):
            session.control.request("online", name, target)
    except Refused as refused:
        if refused.code == "denied":
            raise
        return refused.what
    session.record_change()
    return ""


def _accept_loss(session: ProcedureSession, group: str, node: str) -> bool:
    """Start the group on the node's outdated copy. Return False if the copy needs no consent any more."""
    reply = session.ask(PLAN_TIMEOUT_S, op="accept-loss", group=group, node=node, by=current_user_label())
    return bool(reply.get("replica"))


def loses_more(current: SiteGroupPlan, announced: SiteGroupPlan) -> bool:
    if current["loss"] is None or announced["loss"] is None:
        return current["loss"] is not None
    return bool((current["loss"]["last_round"] or "") < (announced["loss"]["last_round"] or ""))
