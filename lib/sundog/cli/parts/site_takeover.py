"""The steps of `sundog site takeover`.

Each step is an ordinary request, and is derived from the cluster's present state. A repeated command therefore
continues where an interrupted one has ended.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Optional

from sundog import runtime
from sundog.cli.parts import accept_loss_option, cause_codes, forced_quorum
from sundog.cli.parts.command_context import Session, TimedOut
from sundog.cli.parts.site_plans import fetch_plan, rows_with
from sundog.control.client import Refused
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.quorum import ForcePlan
    from sundog.control.replies.sites import SiteGroupPlan, SitePlan

_POLL_S = 0.5
#: How long a refused start is tried again. A new leader needs the nodes' reports first.
_RETRY_FOR_S = 20.0


def prepare(session: Session, site: str) -> tuple[SitePlan, Optional[ForcePlan]]:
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


def describe_risks(plan: SitePlan, force: Optional[ForcePlan]) -> list[str]:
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


def await_release(session: Session, plan: SitePlan, timeout_s: float) -> dict[str, GroupStatus]:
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
            raise TimedOut(msg("lost nodes still hold {held}", held=", ".join(held)), msg("repeat the command"))
        unfenced = {group["owner"] for group in held.values() if group["cause"]["code"] == cause_codes.WAITS_FOR_FENCE}
        for node in sorted(filter(None, unfenced)):
            _confirm_fencing(session, node)
        session.step(msg("waiting for the leases of the lost nodes to expire"))
        runtime.current().sleep(_POLL_S)


def _confirm_fencing(session: Session, node: str) -> None:
    try:
        session.control.fence("fence-confirm", node)
        session.record_change()
    except Refused as refused:
        # The leader refuses for as long as the node may hold a lease.
        if refused.code == "denied":
            raise


def request_starts(session: Session, plan: SitePlan) -> None:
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


def _request_start(session: Session, announced: SiteGroupPlan, current: SiteGroupPlan) -> str:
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
        if not current["loss"] or not accept_loss_option.accept(session, name, target, False).replica:
            session.control.request("online", name, target)
    except Refused as refused:
        if refused.code == "denied":
            raise
        return refused.what
    session.record_change()
    return ""


def loses_more(current: SiteGroupPlan, announced: SiteGroupPlan) -> bool:
    if current["loss"] is None or announced["loss"] is None:
        return current["loss"] is not None
    return bool((current["loss"]["last_round"] or "") < (announced["loss"]["last_round"] or ""))
