"""`sundog rehearse`: runs the cluster's configuration through thousands of simulated faults."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, cast

import click

from sundog.cli.parts import completion, config_change, dialogue
from sundog.cli.parts.command_context import EXITS, FAILED, Session, json_option, pass_session
from sundog.cli.parts.dry_run import format_estimate
from sundog.cli.parts.durations import parse_seconds
from sundog.cli.parts.progress import Progress
from sundog.errors import ConfigProblem
from sundog.incident import history_files
from sundog.incident.start_stop_durations import measure_durations
from sundog.messages import join, msg
from sundog.support.host_check import ACTIVE_CONFIG
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.forecasts import RehearsalSummary, RehearsedFault

_MAX_PAIRS = 10
_DEFAULT_SEED = 1
_DEFAULT_DURATION_S = 300
#: The coordinator's own time limit, plus a margin.
_REPLY_TIMEOUT_S = 180.0


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), required=False, callback=completion.resolve_config_path)
@click.option("--faults", type=click.IntRange(1), default=2000, show_default=True, help="Number of faults to simulate.")
@click.option(
    "--for",
    "within_s",
    default=f"{_DEFAULT_DURATION_S // 60}m",
    metavar="DURATION",
    callback=parse_seconds,
    show_default=True,
    help="Stop after this time, and report what was found.",
)
@click.option(
    "--seed",
    type=int,
    default=_DEFAULT_SEED,
    show_default=True,
    help="The random seed. The same seed gives the same faults.",
)
@click.option(
    "--directory", metavar="PATH", help=f"The directory with the cluster history.  [default: {history_files.DIRECTORY}]"
)
@json_option
@pass_session
def command(session: Session, file: str | None, faults: int, within_s: float, seed: int, directory: str | None) -> int:
    """Find single points of failure by simulating many faults.

    The command tests the active configuration, or FILE, and does not touch the cluster. Sundog's real decision code
    runs on simulated nodes, with the start, stop and fencing times that were measured in this cluster. Nodes, links,
    quorum devices, coordinators and resources fail, singly and in pairs.

    EXPECTED is a group's mean downtime after a single fault that affects it. WORST includes pairs of faults. The exit
    status is 1 if a single fault leaves a group down, if a group never runs, or if a group runs on two nodes at once
    (split brain).

    If you lack permission to read the active configuration, the coordinator simulates it for you, for at most 50 s.

    docs/failover-tests.md compares the six test commands: check, preflight, simulate, rehearse, drill and trial.

    \b
    Examples:
      sundog rehearse
      sundog rehearse new/cluster.yaml --faults 200
    """
    if file is not None or os.access(ACTIVE_CONFIG, os.R_OK):
        report = rehearse_file(session, ACTIVE_CONFIG if file is None else file, faults, within_s, seed, directory)
    elif (within_s, seed, directory) != (_DEFAULT_DURATION_S, _DEFAULT_SEED, None):
        raise click.UsageError(
            msg(
                "--for, --seed and --directory need a FILE here: you cannot read {file}",
                file=ACTIVE_CONFIG,
            )
        )
    else:
        report = session.ask(_REPLY_TIMEOUT_S, op="rehearse", faults=faults)["rehearsal"]
    ok = not report["single_points"] and not report["two_owners"] and all(group["runs"] for group in report["groups"])
    session.print_result(format_report(report), {"ok": ok, **report})
    return 0 if ok else FAILED


def rehearse_file(
    session: Session, file: str, faults: int, within_s: float, seed: int, directory: str | None
) -> RehearsalSummary:
    from sundog.rehearsal.report import rehearse

    cluster, _ = config_change.load_file(session, file)
    try:
        entries = history_files.read_history(directory or history_files.DIRECTORY)
    except ConfigProblem as error:
        if directory:
            raise
        dialogue.echo("sundog: " + msg("warning: all times are assumed: {what}", what=error.what), err=True)
        entries = history_files.History()
    with Progress() as progress:
        return cast(
            "RehearsalSummary",
            rehearse(
                cluster,
                measure_durations(entries, cluster.groups),
                faults,
                within_s,
                seed,
                lambda done: progress.step(
                    msg("{done} of {faults} faults tried", done=done // 100 * 100, faults=faults)
                ),
            ),
        )


def format_report(report: RehearsalSummary) -> str:
    rows = [
        (
            group["group"],
            *("-" if group[key] is None else format_estimate(group[key]) for key in ("expected_s", "worst_s")),
            msg("measured") if group["measured"] else msg("assumed {assumed_s:g} s", assumed_s=report["assumed_s"]),
            group["worst_fault"] or ("-" if group["runs"] else msg("it does not start even without a fault")),
        )
        for group in report["groups"]
    ]
    more = len(report["pairs"]) - _MAX_PAIRS
    return join(
        "\n",
        [
            msg("{faults} faults in {trials} trials", faults=report["faults"], trials=report["trials"]),
            formatting.table(("GROUP", "EXPECTED", "WORST", "TIMES", "WORST CASE"), rows),
            *format_faults(msg("faults that cause a split brain"), report["two_owners"]),
            *(
                format_faults(msg("single points of failure"), report["single_points"])
                or ["", msg("no single point of failure was found")]
            ),
            *(
                [msg("{untried} single faults were not tried: raise --faults or --for", untried=report["untried"])]
                if report["untried"]
                else []
            ),
            *format_faults(msg("pairs of faults that leave a group down"), report["pairs"][:_MAX_PAIRS]),
            *(["  " + msg("and {more} more: see --json", more=more)] if more > 0 else []),
        ],
    )


def format_faults(heading: str, causes: Sequence[RehearsedFault]) -> list[str]:
    return (
        [
            "",
            heading + ":",
            *(msg("  {fault}: {groups}", fault=cause["fault"], groups=", ".join(cause["groups"])) for cause in causes),
        ]
        if causes
        else []
    )
