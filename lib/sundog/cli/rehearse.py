"""`sundog rehearse`: this cluster's configuration under thousands of simulated faults."""

import os
from typing import Any, Mapping, Optional, Sequence

import click

from sundog.cli.parts import changes, names
from sundog.cli.parts.durations import seconds
from sundog.cli.parts.previews import about
from sundog.cli.parts.progress import Progress
from sundog.cli.parts.session import EXITS, FAILED, Session, json_option, pass_session
from sundog.errors import ConfigProblem
from sundog.incident import read
from sundog.incident.experience import experience
from sundog.support.host_check import IN_FORCE
from sundog.terminal import show

_MOST_PAIRS = 10
_SEED = 1
_WITHIN_S = 300
#: The coordinator's own limit, and some.
_ANSWER_S = 180.0


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), required=False, callback=names.exported_file)
@click.option("--faults", type=click.IntRange(1), default=2000, show_default=True, help="How many faults to try.")
@click.option(
    "--for",
    "within_s",
    default=f"{_WITHIN_S // 60}m",
    metavar="DURATION",
    callback=seconds,
    show_default=True,
    help="Stop after this time, and report what was found.",
)
@click.option("--seed", type=int, default=_SEED, show_default=True, help="The same seed draws the same faults.")
@click.option("--directory", metavar="PATH", help=f"The folder with the chronicle.  [default: {read.DIRECTORY}]")
@json_option
@pass_session
def command(
    session: Session, file: Optional[str], faults: int, within_s: float, seed: int, directory: Optional[str]
) -> int:
    """Run the configuration, or FILE, through thousands of simulated faults.

    The cluster is not touched. Sundog's own decision code runs on simulated hosts, with the times that starts, stops
    and fencing have taken here. Hosts, links, vote holders, coordinators and resources fail, alone and in pairs.

    EXPECTED is a group's mean time away after one fault that hits it. WORST includes pairs of faults. The exit status
    is 1 if one fault leaves a group down, or if a group never runs or gets two owners.

    Without FILE, for a user who cannot read the configuration, the coordinator rehearses for 50 s at most.

    \b
    Examples:
      sundog rehearse
      sundog rehearse new/cluster.yaml --faults 200
    """
    if file is not None or os.access(IN_FORCE, os.R_OK):
        found = of_file(session, IN_FORCE if file is None else file, faults, within_s, seed, directory)
    elif (within_s, seed, directory) != (_WITHIN_S, _SEED, None):
        raise click.UsageError(f"--for, --seed and --directory need a FILE here: you cannot read {IN_FORCE}")
    else:
        found = session.ask(_ANSWER_S, op="rehearse", faults=faults)["rehearsal"]
    ok = not found["single_points"] and not found["two_owners"] and all(one["runs"] for one in found["groups"])
    session.say(described(found), {"ok": ok, **found})
    return 0 if ok else FAILED


def of_file(
    session: Session, file: str, faults: int, within_s: float, seed: int, directory: Optional[str]
) -> dict[str, Any]:
    from sundog.rehearsal.report import rehearse

    cluster, _ = changes.from_file(session, file)
    try:
        entries = read.entries(directory or read.DIRECTORY)
    except ConfigProblem as error:
        if directory:
            raise
        click.echo(f"sundog: warning: all times are assumed: {error.what}", err=True)
        entries = read.History()
    with Progress() as progress:
        return rehearse(
            cluster,
            experience(entries, cluster.groups),
            faults,
            within_s,
            seed,
            lambda done: progress.step(f"{done // 100 * 100} of {faults} faults tried"),
        )


def described(found: Mapping[str, Any]) -> str:
    rows = [
        (
            one["group"],
            *("-" if one[key] is None else about(one[key]) for key in ("expected_s", "worst_s")),
            "measured" if one["measured"] else f"assumed {found['assumed_s']:g} s",
            one["worst_fault"] or ("-" if one["runs"] else "it does not start even without a fault"),
        )
        for one in found["groups"]
    ]
    more = len(found["pairs"]) - _MOST_PAIRS
    return "\n".join(
        [
            f"{found['faults']} faults in {found['trials']} trials",
            show.table(("GROUP", "EXPECTED", "WORST", "TIMES", "WORST CASE"), rows),
            *listed("faults that give a group two owners", found["two_owners"]),
            *(
                listed("single points of failure", found["single_points"])
                or ["", "no single point of failure was found"]
            ),
            *(
                [f"{found['untried']} single faults were not tried: raise --faults or --for"]
                if found["untried"]
                else []
            ),
            *listed("pairs of faults that leave a group down", found["pairs"][:_MOST_PAIRS]),
            *([f"  and {more} more: see --json"] if more > 0 else []),
        ]
    )


def listed(heading: str, causes: Sequence[Mapping[str, Any]]) -> list[str]:
    return ["", f"{heading}:", *(f"  {one['fault']}: {', '.join(one['groups'])}" for one in causes)] if causes else []
