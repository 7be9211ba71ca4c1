"""`sundog preflight`: checks that every standby node is ready for a failover."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import click

from sundog.cli.parts import completion
from sundog.cli.parts.command_context import EXITS, FAILED, Session, json_option, pass_session
from sundog.cli.parts.dry_run import warn_of_unverified_monitors
from sundog.cli.parts.group_patterns import match_groups
from sundog.control.client import FENCE_TEST_TIMEOUT_S
from sundog.core.group.readiness import FAILS_HERE, NO_TIE_BREAKER, collect_facts, read_finding
from sundog.messages import join, msg
from sundog.terminal import formatting
from sundog.terminal.status_overview import move_blocking_maintenance_lines


@click.command(epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=completion.complete_groups)
@click.option(
    "--node", default="", metavar="NODE", shell_complete=completion.complete_nodes, help="Check only this node."
)
@json_option
@pass_session
def command(session: Session, groups: Sequence[str], node: str) -> int:
    """Check that every standby node is ready for a failover.

    A standby is a node that may run a group, but does not run it now. Each standby tests whether it could fence the
    node that runs the group. It also checks the group's SMF instances and the prerequisites of its resources and
    monitors. Nothing is imported, mounted or started. Every node runs the same check each night, shortly after 03:00.

    The owner of a running group checks whether the group would start again. Its findings are warnings.

    The exit status is 1 if a standby is not ready or does not respond.

    docs/failover-tests.md compares the six test commands: check, preflight, simulate, rehearse, drill and trial.

    \b
    Examples:
      sundog preflight
      sundog preflight 'web*' --node n2
    """
    status = session.control.status()
    selected = match_groups(groups, status["groups"], status["nodes"])
    rows = session.ask(FENCE_TEST_TIMEOUT_S, op="preflight", groups=selected, node=node)["preflight"]
    warn_of_unverified_monitors(session, selected or status["groups"])
    standbys = [row for row in rows if row["state"] != "active"]
    ready = sum(row["state"] == "ready" for row in standbys)
    table = formatting.readiness_table(rows)
    summary = (
        msg("{ready} of {count} standbys are ready", ready=ready, count=len(standbys))
        if standbys
        else msg("there is no standby")
    )
    remarks = [*_describe_tolerated(standbys), *move_blocking_maintenance_lines(status), *_describe_risks(rows)]
    if any(finding["code"] == NO_TIE_BREAKER for row in standbys for finding in row.get("findings", ())):
        remarks.append(msg("if the owner is lost, a failover needs a third vote, such as a quorum disk or a witness"))
    notes = [msg("note: {text}", text=line) for line in remarks]
    session.print_result(join("\n", [table, summary, *notes]), {"ok": ready == len(standbys), "preflight": rows})
    return 0 if ready == len(standbys) else FAILED


def _describe_risks(rows: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Explain the owners' findings. Those that stay behind on the owner are no risk on a standby."""
    anywhere = []
    for row in rows:
        if row["state"] != "active" or not row["problems"]:
            continue
        if {read_finding(finding).resource_start for finding in row.get("findings", ())} == {FAILS_HERE}:
            yield msg("the next start of {group} on {node} is at risk", group=row["group"], node=row["node"])
        else:
            anywhere.append(row["group"])
    if anywhere:
        yield msg("the next start of {groups} is at risk, on any node", groups=", ".join(anywhere))


def _describe_tolerated(rows: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Explain the standbys that are unfit here, although placement accepts them."""
    groups_by_node: dict[str, list[str]] = {}
    for row in rows:
        findings = [read_finding(finding) for finding in row.get("findings", ())]
        if not (row["problems"] and findings and all(finding.is_tolerated for finding in findings)):
            continue
        if lost := ", ".join(collect_facts(findings).fails_here):
            yield msg(
                "{group} would fail over to {node} without {lost}", group=row["group"], node=row["node"], lost=lost
            )
        else:
            groups_by_node.setdefault(row["node"], []).append(row["group"])
    for node, groups in groups_by_node.items():
        yield msg(
            "{node} needs a repair, but that does not prevent the start of {groups}",
            node=node,
            groups=", ".join(groups),
        )
