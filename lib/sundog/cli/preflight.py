"""`sundog preflight`: could every standby take its groups now?"""

from typing import Sequence

import click

from sundog.cli.parts import names
from sundog.cli.parts.patterns import matching
from sundog.cli.parts.previews import warn
from sundog.cli.parts.session import EXITS, FAILED, Session, json_option, pass_session
from sundog.control.client import TEST_S
from sundog.terminal import show
from sundog.terminal.overview import set_aside


@click.command(epilog=EXITS)
@click.argument("groups", nargs=-1, metavar="[GROUP]...", shell_complete=names.groups)
@click.option("--node", default="", metavar="NODE", shell_complete=names.nodes, help="Only on this host.")
@json_option
@pass_session
def command(session: Session, groups: Sequence[str], node: str) -> int:
    """Try a takeover on every standby, as far as the last harmless step.

    Each standby reads the owner's fence devices, and checks its SMF instances, the resources and what the monitors
    need. Nothing is imported, mounted or started. Every host also does this each night, shortly after 03:00.

    The exit status is 1 if a standby is unfit or does not answer.

    \b
    Examples:
      sundog preflight
      sundog preflight 'web*' --node n2
    """
    status = session.control.status()
    chosen = matching(groups, status["groups"], status["nodes"])
    rows = session.ask(TEST_S, op="preflight", groups=chosen, node=node)["preflight"]
    warn(session, chosen or status["groups"])
    standbys = [one for one in rows if one["state"] != "active"]
    ready = sum(one["state"] == "ready" for one in standbys)
    table = show.table(
        ("GROUP", "NODE", "STATE", "PROBLEMS"),
        [
            (one["group"], one["node"], one["state"], "; ".join(one["problems"]) or "-")
            for one in sorted(rows, key=lambda one: not one["problems"])
        ],
    )
    summary = f"{ready} of {len(standbys)} standbys are ready" if standbys else "there is no standby"
    notes = [f"note: {line}" for line in set_aside(status)]
    session.say("\n".join([table, summary, *notes]), {"ok": ready == len(standbys), "preflight": rows})
    return 0 if ready == len(standbys) else FAILED
