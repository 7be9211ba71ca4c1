"""The steps and messages of `sundog quorum force`."""

import sys
from typing import Any, Optional

import click

from sundog import runtime
from sundog.cli.parts.command_context import Failed, Session, TimedOut
from sundog.control.audit_user_name import current_user_label
from sundog.terminal import formatting

ForcedQuorumPlan = dict[str, Any]

_POLL_S = 0.2
_ELECTION_S = 30.0  # in addition to the cluster's timeouts
_OUTCOMES = {
    "starts": "starts on a surviving node",
    "runs": "keeps running",
    "offline": "stays offline",
    "suspended": "stays down until it is resumed",
    "no-node": "stays down: its nodes are lost or drained",
    "needs-request": "stays down until 'sundog group online --node' or 'sundog site takeover'",
    "needs-consent": "stays down until 'sundog group online --accept-loss'",
    "manual": "may wait for 'sundog group online'",
}


def request_plan(session: Session, dry_run: bool, lost: Optional[list[str]] = None) -> ForcedQuorumPlan:
    """Repeat the request until the survivors have listened for the other nodes long enough, and return the plan.

    `lost` lists the nodes that the operator has confirmed as lost.
    """
    while True:
        answer = session.control.ask(op="quorum-force", dry_run=dry_run, lost=lost, by=current_user_label())
        session.record_change(answer["changed"])
        if "force" in answer:
            plan: ForcedQuorumPlan = answer["force"]
            return plan
        session.step(f"listening for the other nodes for {answer['wait_s']:.0f} s more")
        runtime.current().sleep(min(answer["wait_s"], 1.0))


def confirm(session: Session, plan: ForcedQuorumPlan) -> None:
    """Show the plan and ask for confirmation. Raises Failed if it is not given."""
    if session.json or not sys.stdin.isatty():
        raise Failed(
            "confirmation needs a terminal, so quorum was not forced", "read the risk with --dry-run, then use --yes"
        )
    session.close()
    click.echo(formatting.sanitise(f"{format_plan(plan)}\n"))
    lost = ", ".join(plan["lost_nodes"])
    if not click.confirm(f"Have you made sure that {lost} cannot run? Force quorum" if lost else "Force quorum"):
        raise Failed("quorum was not forced")


def wait_for_leader(session: Session, plan: ForcedQuorumPlan) -> str:
    """Wait until the survivors have elected a leader, and return its name. Raises TimedOut."""
    until = runtime.current().monotonic() + _ELECTION_S + 2 * plan["wait_s"]
    while True:
        leader = session.control.status()["leader"]
        if leader:
            return str(leader)
        if runtime.current().monotonic() > until:
            raise TimedOut(
                f"quorum was forced, but {', '.join(plan['voters'])} have not elected a leader yet",
                "'sundog link list' shows whether they reach each other",
            )
        session.step("the surviving nodes are electing a leader")
        runtime.current().sleep(_POLL_S)


def format_plan(plan: ForcedQuorumPlan) -> str:
    """Describe the lost voters, the outcome for each group, and the risks."""
    source = f"version {plan['ledger']}, from {plan['ledger_of']}" if plan["ledger"] else "none is left"
    lines = [
        f"surviving nodes: {', '.join(plan['survivors'])}",
        f"lost nodes: {', '.join(plan['lost_nodes']) or 'none'}",
        f"other lost votes: {', '.join(plan['lost_holders']) or 'none'}",
        f"ledger: {source}",
        "",
    ]
    rows = [(name, group["owner"] or "-", _OUTCOMES[group["outcome"]]) for name, group in plan["groups"].items()]
    if rows:
        lines += [formatting.table(("GROUP", "WAS ON", "THEN"), rows), ""]
    return "\n".join([*lines, *(f"risk: {risk}" for risk in describe_risks(plan))])


def describe_risks(plan: ForcedQuorumPlan) -> list[str]:
    lost = ", ".join(plan["lost_nodes"])
    warnings = []
    if lost:
        warnings += [
            f"Sundog does not fence {lost}, and imports pools by force. If a lost node still runs, or boots without "
            "reaching a survivor, groups can run twice (split brain) and their pools can be destroyed."
        ]
    warnings += [
        f"{node} was running groups without its coordinator. Its silence does not show that it is off."
        for node in plan["detached"]
    ]
    if plan["ledger"]:
        warnings += [
            f"Whatever the cluster decided after ledger {plan['ledger']} is discarded: configuration changes, "
            "maintenance, and which copy of the data is current."
        ]
    else:
        warnings += [
            "No survivor has a ledger. Maintenance, offline groups and the identities of pools are forgotten, "
            "and pools are imported by force."
        ]
        warnings += [f"The version of Sundog on {lost} is unknown. Upgrade it before it is connected."] if lost else []
    if lost and plan["redundant_pools"]:
        warnings += [
            f"These pools have mirrors or raidz: {', '.join(plan['redundant_pools'])}. If the lost side wrote to "
            "devices that the survivors cannot reach, a pool starts without those writes. Connect every device "
            "that is left first."
        ]
    if plan["ledger"] and plan["config_replaced"]:
        warnings += [
            "No survivor has the last active configuration. A survivor's cluster.yaml becomes "
            f"configuration {plan['config_version']}."
        ]
    return warnings
