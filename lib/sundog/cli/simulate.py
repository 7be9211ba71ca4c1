"""`sundog simulate`: predicts where groups would run if nodes, links or quorum devices failed."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, cast

import click

from sundog.cli.parts import completion
from sundog.cli.parts.command_context import FAILED, Session, json_option, pass_session
from sundog.cli.parts.node_load import format_load
from sundog.config.load import require_valid
from sundog.control.client import Refused
from sundog.core.ledger import formats
from sundog.core.placement import forecast, survivor_forecast, what_if
from sundog.core.placement.constraints import NodeConditions
from sundog.errors import ConfigProblem
from sundog.messages import join, msg
from sundog.support.host_check import read_configuration
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.forecasts import FailureForecast

_EXITS = """\b
Exit status: 0 every group would run; 1 a group would have no node to run on;
2 wrong usage, or no forecast is possible; 3 the coordinator on this host does not answer."""


@click.command(epilog=_EXITS)
@click.option(
    "--fail",
    multiple=True,
    metavar="NAME",
    shell_complete=completion.complete_nodes,
    help="A node, a link, a quorum device, or one node's connection to a link as NODE:LINK. May be repeated.",
)
@click.option(
    "--config",
    type=click.Path(),
    metavar="FILE",
    callback=completion.resolve_config_path,
    help="Simulate a new cluster with this configuration, instead of the running cluster.",
)
@json_option
@pass_session
def command(session: Session, fail: tuple[str, ...], config: str) -> None:
    """Predict the failovers after a given failure.

    The command shows where each group would run, and which groups no node could run. It changes nothing. Everything
    that --fail names fails at the same time, in addition to any current failures.

    docs/failover-tests.md compares the six test commands: check, preflight, simulate, rehearse, drill and trial.

    \b
    Examples:
      sundog simulate --fail n1 --fail disk1
      sundog simulate --fail n2:private
      sundog simulate --config cluster.yaml --fail n1
    """
    failing = ",".join(fail).replace(",", " ").split()
    answer = simulate_file(config, failing) if config else simulate_cluster(session, failing)
    session.print_result(format_forecast(answer), answer)
    if answer["homeless"]:
        click.get_current_context().exit(FAILED)


def simulate_file(path: str, failing: list[str]) -> FailureForecast:
    cluster = require_valid(read_configuration(path))
    ledger = replace(forecast.stable_ledger(cluster), format=formats.NEWEST)
    return cast(
        "FailureForecast",
        what_if.simulate_failures(cluster, NodeConditions(), ledger, survivor_forecast.ClusterCondition(), failing),
    )


def simulate_cluster(session: Session, failing: list[str]) -> FailureForecast:
    try:
        return session.control.ask(op="simulate", fail=",".join(failing))["simulate"]
    except Refused as refused:
        # Exit status 1 is reserved for groups that no node could run.
        raise ConfigProblem(refused.what, refused.remedy) from refused


def format_forecast(answer: FailureForecast) -> str:
    quorum = answer["quorum"]
    unplaced = answer["homeless"]
    failed = ", ".join(entry["name"] for entry in answer["failed"])
    if unplaced:
        conclusion = msg("no node can run {unplaced}", unplaced=", ".join(unplaced))
    elif unconfirmed := answer.get("unconfirmed"):
        conclusion = msg("every group has a node, but clients may not reach {groups}", groups=", ".join(unconfirmed))
    else:
        conclusion = msg("every group can run")
    has_survivor = any(entry["state"] != survivor_forecast.FAILED for entry in answer["nodes"].values())
    head = [
        msg("Without {failed}: {conclusion}.", failed=failed, conclusion=conclusion)
        if failed
        else msg("With no further failure: {conclusion}.", conclusion=conclusion),
        msg(
            "Votes: {votes} of {total}, {needed} needed.",
            votes=quorum["votes"],
            total=quorum["of"],
            needed=quorum["needed"],
        )
        + (
            ""
            if quorum["holds"] or not has_survivor
            else " " + msg("No quorum: every node that runs a group resets itself.")
        ),
    ]
    groups = [
        (name, entry["from"] or "-", entry["to"] or msg("nowhere"), entry["why"])
        for name, entry in sorted(answer["groups"].items(), key=lambda item: item[0] not in unplaced)
        if not failed or entry["outcome"] not in ("stays", "offline")
    ]
    nodes = [
        (name, entry["state"], format_load(entry) if entry["state"] == survivor_forecast.UP else "-")
        for name, entry in answer["nodes"].items()
    ]
    return join(
        "\n\n",
        filter(
            None,
            (
                join("\n", head),
                formatting.table(("GROUP", "FROM", "TO", "WHY"), groups) if groups else msg("No group moves."),
                formatting.table(("NODE", "STATE", "LOAD"), nodes),
                join("\n", (msg("note: {text}", text=note) for note in answer["notes"])),
            ),
        ),
    )
