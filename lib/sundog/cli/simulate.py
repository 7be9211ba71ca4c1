"""`sundog simulate`: where the groups would go if hosts, links or vote holders failed."""

from typing import Any, Mapping

import click

from sundog.cli.parts import names
from sundog.cli.parts.loads import load
from sundog.cli.parts.session import FAILED, Session, json_option, pass_session
from sundog.config.load import required
from sundog.control.client import Refused
from sundog.core.group.objections import Nodes
from sundog.core.place import forecast, outage, whatif
from sundog.errors import ConfigProblem
from sundog.support.host_check import read
from sundog.terminal import show

_EXITS = """\b
Exit status: 0 every group would run; 1 a group would be without a home;
2 wrong usage, or no forecast is possible; 3 the coordinator on this host does not answer."""


@click.command(epilog=_EXITS)
@click.option(
    "--fail",
    multiple=True,
    metavar="NAME",
    shell_complete=names.nodes,
    help="A host, a link, a vote holder, or one host's path as HOST:LINK. May be repeated.",
)
@click.option(
    "--config",
    type=click.Path(),
    metavar="FILE",
    callback=names.exported_file,
    help="Use a new cluster with this configuration instead of the running one.",
)
@json_option
@pass_session
def command(session: Session, fail: tuple[str, ...], config: str) -> None:
    """Show where groups would go after a failure, and which would be without a home.

    Nothing is changed. All that is named fails at once, in addition to what is out of order now.

    \b
    Examples:
      sundog simulate --fail n1 --fail disk1
      sundog simulate --fail n2:private
      sundog simulate --config cluster.yaml --fail n1
    """
    failing = ",".join(fail).replace(",", " ").split()
    answer = of_file(config, failing) if config else of_cluster(session, failing)
    session.say(text(answer), answer)
    if answer["homeless"]:
        click.get_current_context().exit(FAILED)


def of_file(path: str, failing: list[str]) -> dict[str, Any]:
    cluster = required(read(path))
    return whatif.simulated(cluster, Nodes(), forecast.settled(cluster), outage.Present(), failing)


def of_cluster(session: Session, failing: list[str]) -> dict[str, Any]:
    try:
        return dict(session.control.ask(op="simulate", fail=",".join(failing))["simulate"])
    except Refused as refused:
        # Status 1 is kept for groups without a home.
        raise ConfigProblem(refused.what, refused.remedy) from refused


def text(answer: Mapping[str, Any]) -> str:
    quorum = answer["quorum"]
    homeless = answer["homeless"]
    failed = ", ".join(one["name"] for one in answer["failed"])
    verdict = f"no home for {', '.join(homeless)}" if homeless else "every group has a home"
    head = [
        f"{f'Without {failed}' if failed else 'With no failure'}: {verdict}.",
        f"Votes: {quorum['votes']} of {quorum['of']}, {quorum['needed']} needed."
        + ("" if quorum["holds"] else " Every host that runs a group resets itself."),
    ]
    groups = [
        (name, one["from"] or "-", one["to"] or "nowhere", one["why"])
        for name, one in sorted(answer["groups"].items(), key=lambda item: item[0] not in homeless)
        if not failed or one["outcome"] not in ("stays", "offline")
    ]
    nodes = [
        (name, one["state"], load(one) if one["state"] == outage.UP else "-") for name, one in answer["nodes"].items()
    ]
    return "\n\n".join(
        filter(
            None,
            (
                "\n".join(head),
                show.table(("GROUP", "FROM", "TO", "WHY"), groups) if groups else "No group moves.",
                show.table(("NODE", "STATE", "LOAD"), nodes),
                "\n".join(f"note: {note}" for note in answer["notes"]),
            ),
        )
    )
