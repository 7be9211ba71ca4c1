"""The procedures that the console offers: their fields, and the presentation of their plans."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from sundog import runtime
from sundog.console.tasks.replies import TaskPlan
from sundog.control.client import Refused
from sundog.control.operation_table import CONFIGURE, MANAGE, OPTIONAL_TEXT, TEXT, RequestField
from sundog.control.replies.sites import SitePlan
from sundog.core.cause.codes import OUTAGE_FORESEEN
from sundog.messages import join, msg
from sundog.procedures import (
    forced_quorum,
    group_wait,
    kept_restore,
    resource_restart,
    site_groups,
    site_switchover,
    site_takeover,
)
from sundog.procedures.group_outcome import GroupGoal
from sundog.procedures.monitor_warnings import find_unverified_monitors
from sundog.procedures.session import Failed, ProcedureSession

_STEP_TIMEOUT_S = 300.0
_FLAG = RequestField("flag", False)


class Proposal(NamedTuple):
    """A plan, and the function that carries out exactly that plan. With a `refusal`, the plan is only shown."""

    plan: TaskPlan
    carry_out: Callable[[ProcedureSession], str]
    refusal: Failed | None = None


class ProcedureOffer(NamedTuple):
    """`propose` takes a session and the fields. `right` is the least for a confirmation; a step may need more."""

    propose: Callable[..., Proposal]
    fields: Mapping[str, RequestField]
    right: str


def _propose_switchover(
    session: ProcedureSession, site: str, move_votes: bool = False, accept_outage: bool = False
) -> Proposal:
    plan = site_switchover.prepare(session, site, move_votes)
    outages = []
    if blocked := site_groups.rows_with(plan, "blocked"):
        session.accepts_outage = True
        accepted = site_switchover.prepare(session, site, move_votes)
        if not site_groups.rows_with(accepted, "blocked"):
            outages = [row["reason"] for row in blocked]
            plan = accepted
    risks = site_switchover.describe_switchover_risks(plan)
    risks += _list_monitor_warnings(session, site_switchover.find_targets(plan))
    proposal = Proposal(_present_site(plan, risks), lambda run: site_switchover.carry_out(run, plan, _STEP_TIMEOUT_S))
    try:
        site_groups.require_no_blocked_group(plan)
    except Failed as refusal:
        return proposal._replace(refusal=refusal)
    return _weigh_outages(proposal, outages, accept_outage)


def _weigh_outages(proposal: Proposal, outages: Sequence[str], is_accepted: bool) -> Proposal:
    """Refuse a plan that would cost these outages, or else list them among its risks and pass the consent on."""
    if outages and not is_accepted:
        remedy = msg("repair the cause, or plan again with accept_outage")
        return proposal._replace(refusal=Failed(join("; ", outages), remedy, code=OUTAGE_FORESEEN))

    def carry_out(session: ProcedureSession) -> str:
        session.accepts_outage = is_accepted
        return proposal.carry_out(session)

    return Proposal({**proposal.plan, "risks": [*outages, *proposal.plan["risks"]]}, carry_out)


def _propose_takeover(session: ProcedureSession, site: str) -> Proposal:
    plan, force = site_takeover.prepare(session, site)
    shown = _present_site(plan, site_takeover.describe_risks(plan, force))
    return Proposal(shown, lambda run: site_takeover.carry_out(run, plan, _STEP_TIMEOUT_S))


def _propose_forced_quorum(session: ProcedureSession) -> Proposal:
    plan = forced_quorum.request_plan(session, dry_run=True)
    shown = _present(
        forced_quorum.describe_risks(plan),
        forced_quorum.describe_voters(plan),
        (msg("Group"), msg("Last owner"), msg("Effect")),
        forced_quorum.describe_groups(plan),
        plan["lost_nodes"],
    )
    return Proposal(shown, lambda run: forced_quorum.describe_result(*forced_quorum.carry_out(run, plan["lost_nodes"])))


def _propose_restore(session: ProcedureSession, group: str, name: str, node: str) -> Proposal:
    plan = kept_restore.prepare(session, group, name, node)
    shown = _present(notes=kept_restore.describe_plan(group, plan))
    return Proposal(shown, lambda run: kept_restore.carry_out(run, group, plan, _STEP_TIMEOUT_S))


def _propose_restart(session: ProcedureSession, group: str, resource: str, accept_outage: bool = False) -> Proposal:
    group_wait.require_group(session.control.status(), group)
    outage = None
    with suppress(Refused):  # the restart itself reports a refusal
        outage = session.ask(_STEP_TIMEOUT_S, op="preview-restart", group=group, resource=resource)["outage"]
    if resource:
        proposal = Proposal(_present(), lambda run: resource_restart.carry_out(run, group, resource, _STEP_TIMEOUT_S))
    else:
        proposal = Proposal(_present(_list_monitor_warnings(session, [group])), lambda run: _restart_group(run, group))
    return _weigh_outages(proposal, [outage] if outage else [], accept_outage)


def _restart_group(session: ProcedureSession, group: str) -> str:
    """The leader carries out the whole restart on one request."""
    goal = GroupGoal("restart", group, "", group_wait.require_group(session.control.status(), group))
    session.control.request("restart", group, "", **session.consent)
    return group_wait.await_goal(session, goal, runtime.current().monotonic() + _STEP_TIMEOUT_S).text


def _list_monitor_warnings(session: ProcedureSession, groups: Collection[str]) -> list[str]:
    warnings = find_unverified_monitors(session, session.control.status())
    return [line for group in groups for line in warnings.get(group, ())]


def _present_site(plan: SitePlan, risks: Sequence[str]) -> TaskPlan:
    heads = msg("Group"), msg("From"), msg("To"), msg("Effect"), msg("Data loss")
    rows = map(site_groups.describe_row, plan["groups"])
    return _present(risks, site_groups.describe_reasons(plan), heads, rows, plan["lost_nodes"])


def _present(
    risks: Sequence[str] = (),
    notes: Sequence[str] = (),
    heads: Sequence[str] = (),
    rows: Iterable[Sequence[str]] = (),
    lost_nodes: Sequence[str] = (),
) -> TaskPlan:
    return {
        "heads": list(heads),
        "rows": [list(row) for row in rows],
        "notes": list(notes),
        "risks": list(risks),
        "lost_nodes": list(lost_nodes),
    }


OFFERS = {
    "site-switchover": ProcedureOffer(
        _propose_switchover, {"site": TEXT, "move_votes": _FLAG, "accept_outage": _FLAG}, MANAGE
    ),
    "site-takeover": ProcedureOffer(_propose_takeover, {"site": TEXT}, MANAGE),
    "force-quorum": ProcedureOffer(_propose_forced_quorum, {}, CONFIGURE),
    "restart": ProcedureOffer(
        _propose_restart, {"group": TEXT, "resource": OPTIONAL_TEXT, "accept_outage": _FLAG}, MANAGE
    ),
    "replica-restore": ProcedureOffer(_propose_restore, {"group": TEXT, "name": TEXT, "node": TEXT}, CONFIGURE),
}
