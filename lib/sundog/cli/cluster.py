"""`sundog cluster`: stop every group on all hosts, and start them again."""

import sys
import time
from typing import Any, Mapping

import click

from sundog.cli.group import anyway, goes_on, wait_for, waiting
from sundog.cli.parts.causes import has_older_leader
from sundog.cli.parts.session import EXITS, Failed, Session, TimedOut
from sundog.cli.parts.wait import Aim, Entry, is_restarting
from sundog.control.client import START, Refused
from sundog.terminal import show

OUTLASTS = "nothing starts until 'sundog cluster start', also after a reboot"
_ANYWAY = "have them let go of it, or: sundog cluster stop --anyway"
Groups = Mapping[str, Entry]


@click.group(epilog=EXITS)
def command() -> None:
    """Stop or start everything that the cluster runs, from any of its nodes.

    \b
    Examples:
      sundog cluster stop
      sundog cluster start --json
    """


@command.command(epilog=EXITS)
@click.option("--yes", is_flag=True, help="Do not ask at a terminal.")
@anyway
@waiting
def stop(session: Session, yes: bool, wait: bool, timeout: float, anyway: bool) -> None:
    """Stop every group on all hosts, each in the order of its resources. None starts until 'sundog cluster start'.

    The coordinators go on, so that any host can start the cluster again; a host that boots meanwhile starts nothing.
    Do this before all hosts are shut down or their coordinators disabled. A group that was offline before stays so
    when the cluster is started, and 'sundog group online' starts a single one. If somebody uses a group, a shell in its
    pool for instance, that one stays online, and the command says who.

    \b
    Examples:
      sundog cluster stop
      sundog cluster stop --yes --json
    """
    status = session.control.status()
    running = {name: entry for name, entry in status["groups"].items() if entry["state"] != "offline"}
    tell(session, f"cluster {status['cluster']}: {where(running) if running else 'no group runs'}; {OUTLASTS}")
    if not yes and sys.stdin.isatty() and not click.confirm("Stop it?", err=True):
        raise Failed("it was not done")
    # A group that is offline by an operator's wish stays so; one that the cluster's stop has reached is left alone.
    changed = any(
        entry.get("wanted") == "online" or is_restarting(entry) or anyway and entry["state"] == "stopping"
        for entry in status["groups"].values()
    )
    carry_out(session, "stop-cluster-anyway" if anyway else "stop-cluster", running, timeout if wait else None, changed)


@command.command(epilog=EXITS)
@waiting
def start(session: Session, wait: bool, timeout: float) -> None:
    """Start the groups that 'sundog cluster stop' has stopped, each on the best of its nodes.

    A host whose coordinator is disabled takes none: enable it there.

    \b
    Example:
      sundog cluster start --timeout 10m
    """
    status = session.control.status()
    stopped = {name: entry for name, entry in status["groups"].items() if entry.get("wanted") == "stopped"}
    tell(session, f"cluster {status['cluster']}: {'starts ' + ', '.join(stopped) if stopped else 'it is not stopped'}")
    away = [name for name, node in status["nodes"].items() if node["state"] != "up"]
    if away:
        tell(session, f"not in the cluster: {', '.join(away)}; if the host is up: {START}")
    carry_out(session, "start-cluster", stopped, timeout if wait else None, bool(stopped))


def tell(session: Session, text: str) -> None:
    """What is done, as it goes on; --json has it all in the end."""
    if not session.json:
        click.echo(show.printable(text))


def where(groups: Groups) -> str:
    """ "stops web, db on n1, mail on n2"."""
    nodes: dict[str, list[str]] = {}
    for name, entry in groups.items():
        nodes.setdefault(str(entry["owner"]), []).append(name)
    return "stops " + ", ".join(f"{', '.join(names)} on {node}" for node, names in nodes.items())


def carry_out(session: Session, request: str, groups: Groups, timeout: "float | None", changed: bool) -> None:
    """Ask for it, and wait for the end of each group if there is a `timeout` (seconds). Raises Failed or TimedOut."""
    begin = time.monotonic()
    stops = request != "start-cluster"
    with session.control.open(op="watch") as lines:
        text = ask(session, request)
        session.record_change(changed)
        if timeout is None:
            session.say(text, {"ok": True, "text": text})
            return
        ends: dict[str, Any] = {}
        troubles: list[tuple[str, str]] = []
        session.facts["groups"] = ends
        late = False
        for name, before in groups.items():
            try:
                aim = Aim("offline" if stops else "online", name, "", before)
                with goes_on(f"the {'stop' if stops else 'start'} of the cluster"):
                    end = wait_for(session, aim, lines, begin + timeout)
                ok = end.ok
                said = end.text
                remedy = end.remedy and _ANYWAY
            except TimedOut as error:
                ok = False
                said = error.what
                remedy = error.remedy
                late = True
            took = round(time.monotonic() - begin, 3)
            ends[name] = {"ok": ok, "text": said, "elapsed_s": took}
            troubles += [] if ok else [(said, remedy)]
            tell(session, f"{said}, after {took:.1f} s")
    if troubles:
        remedy = "; ".join(dict.fromkeys(remedy for _, remedy in troubles if remedy)) or "see 'sundog status'"
        raise (TimedOut if late else Failed)("; ".join(said for said, _ in troubles), remedy)
    took = time.monotonic() - begin
    state = "stopped" if stops else "started"
    session.say(
        f"the cluster is {state}, after {took:.1f} s",
        {"ok": True, "state": state, "groups": ends, "elapsed_s": round(took, 3)},
    )


def ask(session: Session, request: str) -> str:
    """Put it to the leader; raises Failed where that is of a version that does not know of it."""
    try:
        return session.control.request(request, "", "")
    except Refused as refused:
        if not has_older_leader(refused):
            raise
        raise Failed(
            "the node that leads runs an earlier version of Sundog, which does not know of this",
            "sundog group offline GROUP or online GROUP for each, or update that node first",
        ) from refused
