"""The steps and the texts of `sundog quorum force`."""

import sys
import time
from typing import Any, Optional

import click

from sundog.cli.parts.session import Failed, Session, TimedOut
from sundog.control.asker import asker
from sundog.terminal import show

Plan = dict[str, Any]

_LOOK_S = 0.2
_ELECTION_S = 30.0  # beside the cluster's timeouts
_OUTCOMES = {
    "starts": "starts on a surviving node",
    "runs": "goes on running",
    "offline": "stays offline",
    "suspended": "stays down until it is resumed",
    "no-node": "stays down: its nodes are lost or drained",
    "manual": "may wait for 'sundog group online'",
}


def ask(session: Session, dry_run: bool, lost: Optional[list[str]] = None) -> Plan:
    """Ask until the survivors have listened for long enough. `lost`: the nodes that the operator has confirmed."""
    while True:
        answer = session.control.ask(op="quorum-force", dry_run=dry_run, lost=lost, by=asker())
        session.record_change(answer["changed"])
        if "force" in answer:
            plan: Plan = answer["force"]
            return plan
        session.step(f"listening for the other nodes for {answer['wait_s']:.0f} s more")
        time.sleep(min(answer["wait_s"], 1.0))


def confirm(session: Session, plan: Plan) -> None:
    """Raises Failed unless the operator agrees."""
    if session.json or not sys.stdin.isatty():
        raise Failed(
            "confirmation needs a terminal, so quorum was not forced", "read the risk with --dry-run, then use --yes"
        )
    session.close()
    click.echo(show.fit(f"{described(plan)}\n"))
    lost = ", ".join(plan["lost_nodes"])
    if not click.confirm(f"Have you made sure that {lost} cannot run? Force quorum" if lost else "Force quorum"):
        raise Failed("quorum was not forced")


def wait_for_leader(session: Session, plan: Plan) -> str:
    """Raises TimedOut."""
    until = time.monotonic() + _ELECTION_S + 2 * plan["wait_s"]
    while True:
        leader = session.control.status()["leader"]
        if leader:
            return str(leader)
        if time.monotonic() > until:
            raise TimedOut(
                f"quorum was forced, but {', '.join(plan['voters'])} have not elected a leader yet",
                "'sundog link list' shows whether they hear each other",
            )
        session.step("the surviving nodes elect a leader")
        time.sleep(_LOOK_S)


def described(plan: Plan) -> str:
    """What is lost, what becomes of the groups, and the risks."""
    source = f"version {plan['ledger']}, from {plan['ledger_of']}" if plan["ledger"] else "none is left"
    lines = [
        f"surviving nodes: {', '.join(plan['survivors'])}",
        f"lost nodes: {', '.join(plan['lost_nodes']) or 'none'}",
        f"other lost votes: {', '.join(plan['lost_holders']) or 'none'}",
        f"ledger: {source}",
        "",
    ]
    rows = [(name, one["owner"] or "-", _OUTCOMES[one["outcome"]]) for name, one in plan["groups"].items()]
    if rows:
        lines += [show.table(("GROUP", "WAS ON", "THEN"), rows), ""]
    return "\n".join([*lines, *(f"risk: {risk}" for risk in risks(plan))])


def risks(plan: Plan) -> list[str]:
    lost = ", ".join(plan["lost_nodes"])
    found = []
    if lost:
        found += [
            f"Sundog does not fence {lost}, and imports pools by force. If a lost node still runs, or boots "
            "without hearing a survivor, groups can run twice and their pools can be destroyed."
        ]
    found += [
        f"{node} was running groups without its coordinator. Its silence does not show that it is off."
        for node in plan["detached"]
    ]
    if plan["ledger"]:
        found += [
            f"Whatever the cluster decided after ledger {plan['ledger']} is discarded: configuration changes, "
            "maintenance, and which copy of the data is current."
        ]
    else:
        found += [
            "No survivor has a ledger. Maintenance, offline groups and the identities of pools are forgotten, "
            "and pools are imported by force."
        ]
        found += [f"The version of Sundog on {lost} is unknown. Upgrade it before it is connected."] if lost else []
    if lost and plan["redundant_pools"]:
        found += [
            f"These pools have mirrors or raidz: {', '.join(plan['redundant_pools'])}. If the lost side wrote to "
            "devices that the survivors cannot reach, a pool starts without those writes. Connect every device "
            "that is left first."
        ]
    if plan["ledger"] and plan["config_replaced"]:
        found += [
            "No survivor has the configuration that was in force. A survivor's cluster.yaml becomes "
            f"configuration {plan['config_version']}."
        ]
    return found
