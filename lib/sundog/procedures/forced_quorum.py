"""Plans and forces a quorum, and describes the risks."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sundog import polling, runtime
from sundog.control.audit_user_name import current_user_label
from sundog.messages import join, msg
from sundog.procedures.session import ProcedureSession, TimedOut

if TYPE_CHECKING:
    from sundog.control.replies.quorum import ForcePlan

_POLL_S = 0.2
_ELECTION_S = 30.0  # in addition to the cluster's timeouts
_OUTCOMES = {
    "starts": msg("starts on a surviving node"),
    "runs": msg("keeps running"),
    "offline": msg("stays offline"),
    "suspended": msg("stays down until it is resumed"),
    "no-node": msg("stays down: its nodes are down or drained"),
    "needs-request": msg("stays down until 'sundog group online --node' or 'sundog site takeover'"),
    "needs-consent": msg("stays down until 'sundog group online --accept-loss'"),
    "waits": msg("waits for a group that it requires"),
    "manual": msg("may wait for 'sundog group online'"),
}
_SECOND_QUORUMS = {
    "majority": msg("{voters} can form a quorum without the survivors: they have a majority of the votes."),
    "set-aside": msg("{voters} can form a quorum without the survivors, because another vote was set aside."),
    "moved-votes": msg(
        "{voters} can form a quorum without the survivors, because the votes were moved there, for example at a "
        "shutdown."
    ),
    "possibly-set-aside": msg(
        "{voters} might form a quorum without the survivors: half of the votes is enough if another vote was set aside."
    ),
    "unknown-votes": msg(
        "{voters} might form a quorum without the survivors: the votes on that side are unknown, because a survivor "
        "has lost its vote file or quorum was forced before."
    ),
}
_OTHER_SECOND_QUORUM = msg("{voters} might form a quorum without the survivors.")


def request_plan(session: ProcedureSession, dry_run: bool, lost: list[str] | None = None) -> ForcePlan:
    """Repeat the request until the survivors have listened for the other nodes long enough, and return the plan.

    `lost` lists the nodes that the operator has confirmed as lost.
    """
    session.step(msg("asking the other nodes for their state"))
    while True:
        answer = session.control.ask(op="quorum-force", dry_run=dry_run, lost=lost, by=current_user_label())
        session.record_change(answer["changed"])
        if "force" in answer:
            return answer["force"]
        session.step(msg("listening for the other nodes for {wait_s:.0f} s more", wait_s=answer["wait_s"]))
        runtime.current().sleep(min(answer["wait_s"], 1.0))


def wait_for_leader(session: ProcedureSession, plan: ForcePlan) -> str:
    """Wait until the survivors have elected a leader, and return its name. Raises TimedOut."""
    for _ in polling.attempts(_ELECTION_S + 2 * plan["wait_s"], _POLL_S):
        leader = session.control.status()["leader"]
        if leader:
            return str(leader)
        session.step(msg("the surviving nodes are electing a leader"))
    raise TimedOut(
        msg("quorum was forced, but {voters} have not elected a leader yet", voters=", ".join(plan["voters"])),
        msg("'sundog link list' shows whether they reach each other"),
    )


def describe_risks(plan: ForcePlan) -> list[str]:
    lost = ", ".join(plan["lost_nodes"])
    warnings = []
    if plan.get("lost_sites_wait"):
        warnings += [
            msg(
                "Sundog does not fence {lost}, and imports pools by force. If such a node is only cut off, groups can "
                "run twice (split brain) and their pools can be destroyed. A site that boots later waits for this one.",
                lost=lost,
            )
        ]
    elif lost:
        warnings += [
            msg(
                "Sundog does not fence {lost}, and imports pools by force. If such a node still runs, or boots "
                "without reaching a survivor, groups can run twice (split brain) and their pools can be "
                "destroyed.",
                lost=lost,
            )
        ]
    warnings += _describe_second_quorum(plan)
    warnings += [
        msg("{node} was running groups without its coordinator. Its silence does not show that it is off.", node=node)
        for node in plan["detached"]
    ]
    if plan["ledger"]:
        warnings += [
            msg(
                "Whatever the cluster decided after ledger {ledger} is discarded: configuration changes, "
                "maintenance, and which copy of the data is current.",
                ledger=plan["ledger"],
            )
        ]
    else:
        warnings += [
            msg(
                "No survivor has a ledger. Maintenance, offline groups and the identities of pools are "
                "forgotten, and pools are imported by force."
            )
        ]
        warnings += (
            [msg("The version of Sundog on {lost} is unknown. Upgrade it before it is connected.", lost=lost)]
            if lost
            else []
        )
    if lost and plan["redundant_pools"]:
        warnings += [
            msg(
                "These pools have mirrors or raidz: {redundant_pools}. If the lost side wrote to devices that "
                "the survivors cannot reach, a pool waits for --accept-loss, or starts without those writes under "
                "'lost_half: accept'. Connect every device that is left first.",
                redundant_pools=", ".join(plan["redundant_pools"]),
            )
        ]
    if plan["ledger"] and plan["config_replaced"]:
        warnings += [
            msg(
                "No survivor has the last active configuration. A survivor's cluster.yaml becomes "
                "configuration {config_version}.",
                config_version=plan["config_version"],
            )
        ]
    return warnings


def _describe_second_quorum(plan: ForcePlan) -> list[str]:
    """Return the warning about lost nodes that could form a quorum, with what the operator must do about them."""
    second = plan.get("second_quorum")
    if not second:
        return []
    template = _SECOND_QUORUMS.get(second["cause"], _OTHER_SECOND_QUORUM)
    danger = template.format(voters=", ".join([*second["nodes"], *second["devices"]]))
    # That quorum may have given a vote to any other lost node.
    lost = ", ".join(plan["lost_nodes"])
    if plan.get("lost_sites_wait"):
        remedy = msg(
            "Until {lost} can reach a running survivor, start no group there that waits for this site.", lost=lost
        )
    else:
        remedy = msg(
            "Keep {lost} powered off, or disconnected from the storage and the clients, until the heartbeat links to a "
            "running survivor work. Prevent an automatic boot when the power returns.",
            lost=lost,
        )
    return [join(" ", [danger, remedy])]


def describe_question(plan: ForcePlan) -> str:
    lost = ", ".join(plan["lost_nodes"])
    return msg("Have you made sure that {lost} cannot run? Force quorum", lost=lost) if lost else msg("Force quorum")


def describe_result(plan: ForcePlan, leader: str) -> str:
    return msg(
        "quorum is forced: the cluster continues with {survivors}; leader: {leader}",
        survivors=", ".join(plan["survivors"]),
        leader=leader,
    )


def carry_out(session: ProcedureSession, lost: list[str] | None) -> tuple[ForcePlan, str]:
    """Force quorum, unless other nodes are lost than the confirmed ones. Return the final plan and the new leader."""
    plan = request_plan(session, False, lost)
    session.facts["force"] = plan
    return plan, wait_for_leader(session, plan)


def describe_groups(plan: ForcePlan) -> list[tuple[str, str, str]]:
    """Return each group with its last owner and its outcome."""
    return [(name, group["owner"] or "-", _OUTCOMES[group["outcome"]]) for name, group in plan["groups"].items()]


def describe_voters(plan: ForcePlan) -> list[str]:
    source = (
        msg("version {ledger}, from {ledger_of}", ledger=plan["ledger"], ledger_of=plan["ledger_of"])
        if plan["ledger"]
        else msg("none is left")
    )
    return [
        msg("surviving nodes: {survivors}", survivors=", ".join(plan["survivors"])),
        msg("nodes that are down: {lost_nodes}", lost_nodes=", ".join(plan["lost_nodes"]) or msg("none")),
        msg("other missing votes: {lost_holders}", lost_holders=", ".join(plan["lost_holders"]) or msg("none")),
        msg("ledger: {source}", source=source),
    ]
