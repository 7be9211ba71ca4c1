"""`sundog upgrade`: a new package on one host after the other, while all groups run."""

import shlex
import subprocess
import time
from contextlib import contextmanager, suppress
from typing import Any, Iterator, Mapping, Optional, Sequence

import click

from sundog.cli.parts import causes, names
from sundog.cli.parts.causes import cause_of
from sundog.cli.parts.maintenance import lasting
from sundog.cli.parts.session import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.stretch import FACTOR, find_stretch, stretched, timeouts_of
from sundog.cli.parts.wait import is_online
from sundog.control.client import NoDaemon, Refused
from sundog.solaris.log import harmless

Status = Mapping[str, Any]

_NOTHING_TO_DO = 4  # exit status of pkg(1)
#: By exit status of pkg(1), and of ssh(1).
_REMEDIES = {
    1: "see its output above; on a host with zones pkg takes a file only with -I, see docs/install.md",
    5: "pkg needs a new boot environment: drain the host, update it by hand, and reboot it",
    7: "another pkg runs there: wait for it",
    255: "ssh has failed; where root may not log in, name a user in --via and begin --run with pfexec",
}
_LOOK_S = 0.1
_INSTALL_S = 1800  # a host's share of the stretch, which must end even if this command is killed
_STDERR = 2


def _words(context: click.Context, option: click.Parameter, value: str) -> list[str]:
    if value and "{node}" not in value:
        raise click.BadParameter("write {node} where the host's name goes: 'ssh root@{node}'", context, option)
    try:
        return shlex.split(value)
    except ValueError as error:
        raise click.BadParameter(str(error), context, option) from None


@click.command(epilog=EXITS)
@click.argument("nodes", metavar="[NODE]...", nargs=-1, shell_complete=names.nodes)
@click.option(
    "--run",
    "line",
    default="pkg update --deny-new-be sundog",
    show_default=True,
    metavar="COMMAND",
    help="What upgrades one host and restarts its coordinator. Status 4 means that it is up to date.",
)
@click.option(
    "--via",
    default="",
    metavar="COMMAND",
    callback=_words,
    help="How every host is reached; it gets --run as its last word.  [default: ssh {node}, and sh here]",
)
@click.option(
    "--stretch",
    "factor",
    type=FACTOR,
    default=5,
    show_default=True,
    metavar="FACTOR",
    help="Stretch timeouts for the whole upgrade. With 1, each host stretches them only for its restart.",
)
@click.option(
    "--timeout",
    "within_s",
    default="5m",
    show_default=True,
    metavar="DURATION",
    callback=lasting,
    help="How long to wait after each host until all is well.",
)
@click.option("--dry-run", "-n", is_flag=True, help="Say what would be done, and do nothing.")
@json_option
@pass_session
def command(
    session: Session, nodes: tuple[str, ...], line: str, via: list[str], factor: float, within_s: int, dry_run: bool
) -> None:
    """Upgrade Sundog host by host, while all groups run.

    Hosts with few groups go first, and this one last. After each it waits until the new coordinator has joined and
    every group serves as before. It stops at the first host that fails; name the remaining hosts to go on.

    \b
    Examples:
      sundog upgrade --dry-run
      sundog upgrade --run "pkg install -I -g /net/repo/sundog.p5p sundog"
      sundog upgrade n2 n3 --via "ssh root@{node}-admin"
    """
    first = session.control.status()
    order = list(dict.fromkeys(nodes)) or in_order(first)
    _must_be_ready(first, order)
    calls = {node: [*_way(via, node, first["node"]), line] for node in order}
    plan = "\n".join(f"{node} ({_version(first, node)}): {shlex.join(call)}" for node, call in calls.items())
    session.record_change(False)
    if dry_run:
        session.say(plan, {"ok": True, "plan": [{"node": node, "command": call} for node, call in calls.items()]})
        return
    _tell(session, plan)
    done: list[dict[str, Any]] = []
    session.facts["hosts"] = done
    with _patience(session, first, factor, len(order) * _INSTALL_S):
        for node, call in calls.items():
            go_on = f"to go on, with the same options: sundog upgrade {' '.join(order[len(done) :])}"
            try:
                done.append(_upgrade(session, node, call, within_s, go_on))
            except KeyboardInterrupt:
                raise Failed(f"interrupted at {node}", go_on) from None
    count = sum(one["upgraded"] for one in done)
    if not count:
        _tell(session, "pkg knows no newer package; one in a file needs --run 'pkg install -I -g FILE sundog'")
    session.say(f"{count} of {len(done)} hosts upgraded; all is well", {"ok": True, "hosts": done})


def in_order(status: Status) -> list[str]:
    """A package that does not work shows first where it costs least."""
    owners = [group["owner"] for group in status["groups"].values() if group["state"] != "offline"]
    return sorted(status["nodes"], key=lambda node: (node == status["node"], owners.count(node), node))


def troubles(status: Status, before: Status) -> list[str]:
    """Why no further host may be touched."""
    found = [] if status["leader"] else ["there is no leader"]
    for name, node in status["nodes"].items():
        links = node.get("links", {}).values()
        if node["state"] != "up" or node.get("detached") or (links and "up" not in links):
            found.append(f"{name} is not up")
    for name, group in status["groups"].items():
        if group["state"] not in ("online", "offline") or _serves(before["groups"].get(name)) > _serves(group):
            found.append(f"group {name} is {group['state']} ({group['why']})")
    return found


def _serves(group: Optional[Status]) -> bool:
    return group is not None and is_online(group) and cause_of(group)["code"] != causes.UNHEALTHY


def _must_be_ready(status: Status, order: Sequence[str]) -> None:
    timeouts_of(status)
    for node in order:
        if node not in status["nodes"]:
            raise click.BadParameter(f"there is no node {node}; there are {', '.join(status['nodes'])}")
    wrong = troubles(status, status)
    if wrong:
        raise Failed(f"nothing is upgraded: {'; '.join(wrong)}", "see sundog status, and try again when all is well")


def _way(via: Sequence[str], node: str, here: str) -> list[str]:
    return [word.replace("{node}", node) for word in via] or (["/bin/sh", "-c"] if node == here else ["ssh", node])


def _version(status: Status, node: str) -> str:
    return str(status["nodes"][node].get("version") or "version unknown")


def _tell(session: Session, text: str) -> None:
    session.close()
    click.echo(harmless(text), err=session.json)


@contextmanager
def _patience(session: Session, status: Status, factor: float, for_s: int) -> Iterator[None]:
    """A stretch that the operator has ordered stays as it is."""
    ours = factor > 1 and find_stretch(status) is None
    try:
        if ours:
            stretched(session, factor, for_s, reason="sundog upgrade")
    except Refused as refused:
        ours = False
        _tell(session, f"time-outs are not stretched: {refused.what}")
    try:
        yield
    finally:
        if ours:
            with suppress(NoDaemon, Refused):  # it ends by itself then, and status shows it
                stretched(session, 1, 0)


def _upgrade(session: Session, node: str, call: Sequence[str], within_s: float, go_on: str) -> dict[str, Any]:
    before = session.control.status()
    began = time.monotonic()
    _tell(session, f"{node}: upgrading")
    try:
        exit_status = subprocess.run(call, stdout=_STDERR, check=False).returncode
    except OSError as error:
        raise Failed(f"{node}: {call[0]}: {error.strerror}", f"name another way with --via; {go_on}") from None
    if exit_status not in (0, _NOTHING_TO_DO):
        raise Failed(
            f"{node}: {shlex.join(call)} ended with status {exit_status}",
            f"{_REMEDIES.get(exit_status, 'see its output above')}; {go_on}",
        )
    upgraded = exit_status == 0
    session.record_change(upgraded)
    after = _until_well(session, node, before, within_s, go_on) if upgraded else before
    took_s = time.monotonic() - began
    _tell(
        session,
        f"{node}: {_version(before, node)} -> {_version(after, node)}, well after {took_s:.1f} s"
        if upgraded
        else f"{node}: up to date",
    )
    return {
        "node": node,
        "upgraded": upgraded,
        "version": after["nodes"][node]["version"],
        "elapsed_s": round(took_s, 3),
    }


def _until_well(session: Session, node: str, before: Status, within_s: float, go_on: str) -> Status:
    """The status when one new coordinator has run there for two time-outs, in which one that dies would show."""
    well_since = time.monotonic()
    run = before["nodes"][node]["run"]
    until = well_since + within_s
    old = run
    while True:
        last = run
        now = time.monotonic()
        try:
            status = session.control.status()
            run = status["nodes"][node]["run"]
            wrong = troubles(status, before) + ([f"no new coordinator has joined from {node}"] if run == old else [])
        except NoDaemon as error:
            wrong = [error.what]
        if wrong or run != last:
            if now >= until:
                raise TimedOut(
                    f"{within_s:g} s after {node}: {'; '.join(wrong) or 'its coordinator keeps restarting'}",
                    f"see 'svcs -x' there, and whether pkg made a new boot environment; {go_on}",
                )
            well_since = now
        elif now >= well_since + 2 * timeouts_of(status)["timeout_s"]:
            return status
        session.step(f"{node}: {'; '.join(wrong) or 'watching its new coordinator'}")
        time.sleep(_LOOK_S)
