"""`sundog upgrade`: a rolling upgrade of the package or of the operating system, one node at a time."""

from __future__ import annotations

import shlex
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from sundog import _incident_imports, platforms, runtime
from sundog.cli.parts import _patching, completion
from sundog.cli.parts._option_conflicts import refuse_beside
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts._patching import print_progress
from sundog.cli.parts.command_context import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.maintenance import parse_duration_option
from sundog.cli.parts.timeout_multiplier import FACTOR, find_multiplier, set_multiplier, timeouts_of
from sundog.control.client import NoDaemon, Refused
from sundog.core.ledger._features import is_obsolete
from sundog.language.translation import translate
from sundog.messages import join, msg, strerror
from sundog.procedures._upgrade_conditions import find_upgrade_blockers, list_suspended_for_upgrade

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus


_NOTHING_TO_DO = 4  # exit status of pkg(1)
#: Remedies by the exit status of pkg(1) or ssh(1).
_REMEDIES = {
    1: msg("see its output above; on a host with zones pkg takes a file only with -I, see docs/guide/install.md"),
    5: msg("pkg needs a new boot environment: use 'sundog upgrade --os'"),
    7: msg("another pkg runs there: wait for it"),
    255: msg("ssh has failed; where root may not log in, name a user in --via and begin --run with pfexec"),
}
_IPS_UPDATE = "pkg update --deny-new-be sundog"
_POLL_S = 0.1
_INSTALL_S = 1800  # each node's share of the multiplier's duration, which must expire even if this command is killed
_STDERR = 2
_PATCH_TIMEOUT_S = 1800
_PACKAGE_OPTIONS = {"line": "--run", "via": "--via", "factor": "--stretch"}
_PATCH_OPTIONS = {"pkg_args": "--pkg-args", "wait": "--no-wait", "cancel": "--cancel", "yes": "--yes"}


def _parse_via_option(context: click.Context, option: click.Parameter, value: str) -> list[str]:
    if value and "{node}" not in value:
        raise click.BadParameter(msg("write {node} where the host's name goes: 'ssh root@{node}'"), context, option)
    return _split_words(context, option, value)


def _split_words(context: click.Context, option: click.Parameter, value: str) -> list[str]:
    try:
        return shlex.split(value)
    except ValueError as error:
        raise click.BadParameter(str(error), context, option) from None


@click.command(epilog=EXITS)
@click.argument("nodes", metavar="[NODE]...", nargs=-1, shell_complete=completion.complete_nodes)
@click.option("--os", "patches", is_flag=True, help="Patch the operating system: drain, update and reboot each node.")
@click.option(
    "--pkg-args",
    default="",
    metavar="WORDS",
    callback=_split_words,
    help="With --os: further arguments of 'pkg update', such as --accept.",
)
@click.option("--wait/--no-wait", default=True, help="With --os: follow the run until it ends.  [default: wait]")
@click.option("--yes", is_flag=True, help="With --os: do not ask for confirmation at a terminal.")
@click.option("--cancel", is_flag=True, help="With --os: stop the run in progress, or give up one that has failed.")
@click.option(
    "--run",
    "line",
    default=_IPS_UPDATE,
    show_default=True,
    metavar="COMMAND",
    help="The command that upgrades one node and restarts its coordinator. Exit status 4 means that the node is up "
    "to date.",
)
@click.option(
    "--via",
    default="",
    metavar="COMMAND",
    callback=_parse_via_option,
    help="The command that connects to a node; it gets --run as its last argument.  [default: ssh {node}, and sh on "
    "this node]",
)
@click.option(
    "--stretch",
    "factor",
    type=FACTOR,
    default=5,
    show_default=True,
    metavar="FACTOR",
    help="Multiply the cluster's timeouts by FACTOR during the upgrade. With a FACTOR of 1, they are lengthened only "
    "while a coordinator restarts.",
)
@click.option(
    "--timeout",
    "within_s",
    default="5m",
    show_default=True,
    metavar="DURATION",
    callback=parse_duration_option,
    help="How long to wait after each node until the cluster is healthy. With --os, it limits each wait, such as "
    "that for a reboot, and the default is 30m.",
)
@click.option("--dry-run", "-n", is_flag=True, help="Only show the commands; with --os, the order and the outages.")
@outage_option
@json_option
@pass_session
def command(
    session: Session,
    nodes: tuple[str, ...],
    patches: bool,
    pkg_args: list[str],
    wait: bool,
    cancel: bool,
    line: str,
    via: list[str],
    factor: float,
    within_s: int,
    dry_run: bool,
    yes: bool = False,
) -> None:
    """Upgrade Sundog or patch the operating system, node by node.

    Nodes with the fewest groups are upgraded first, and this node last. After each node, the command waits until the
    new coordinator has joined and every group is as healthy as before. It stops at the first node that fails. To
    continue, run it again with the remaining nodes.

    With --os, each node that has updates is drained, updated into a new boot environment, rebooted and resumed.
    Standbys go first, and zones are updated last. The coordinators do the work, so it continues when this host reboots.
    At a terminal, the command shows its plan and asks first. After a failure, repeat the command.

    On Linux, upgrade with pip instead, and then repeat the host's 'sundog init' command.

    \b
    Examples:
      sundog upgrade --dry-run
      sundog upgrade --os --dry-run
      sundog upgrade --run "pkg install -I -g /net/repo/sundog.p5p sundog"
      sundog upgrade n2 n3 --via "ssh root@{node}-admin"
    """
    given = _list_given_parameters()
    for name, option in (_PACKAGE_OPTIONS if patches else _PATCH_OPTIONS).items():
        if name in given:
            text = msg("{option} cannot be used with --os") if patches else msg("{option} needs --os")
            raise click.UsageError(text.format(option=option))
    if cancel:
        refuse_beside("--cancel", "pkg_args", "within_s")
    if session.accepts_outage and not patches:
        raise click.UsageError(msg("{option} needs --os").format(option="--accept-outage"))
    if cancel and (nodes or dry_run):
        raise click.UsageError(msg("--cancel takes no node and no --dry-run"))
    if patches and not _has_ips():
        raise Failed(msg("--os needs Solaris or illumos"), msg("use the system's package manager"), code="unsupported")
    if cancel:
        _patching.cancel(session)
    elif patches:
        timeout_s = within_s if "within_s" in given else _PATCH_TIMEOUT_S
        _patching.patch(session, nodes, pkg_args, timeout_s, dry_run, wait, yes, "within_s" in given)
    else:
        _upgrade_package(session, nodes, line, via, factor, within_s, dry_run)


def _list_given_parameters() -> set[str]:
    context = click.get_current_context()
    return {name for name in context.params if context.get_parameter_source(name) is not ParameterSource.DEFAULT}


def _upgrade_package(
    session: Session, nodes: tuple[str, ...], line: str, via: list[str], factor: float, within_s: int, dry_run: bool
) -> None:
    if line == _IPS_UPDATE and not _has_ips():
        raise Failed(
            msg("on Linux, pip upgrades Sundog"),
            msg(
                "run '{executable} -m pip install --upgrade PATH', then repeat this host's 'sundog init' command",
                executable=sys.executable,
            ),
            code="unsupported",
        )
    first = session.control.status()
    order = list(dict.fromkeys(nodes)) or upgrade_order(first)
    _require_ready(first, order)
    _require_current_format(session)
    calls = {node: [*_remote_command(via, node, first["node"]), line] for node in order}
    plan = join(
        "\n",
        (
            msg("{node} ({version}): {command}", node=node, version=_version(first, node), command=shlex.join(call))
            for node, call in calls.items()
        ),
    )
    session.record_change(False)
    if dry_run:
        session.print_result(
            plan, {"ok": True, "plan": [{"node": node, "command": call} for node, call in calls.items()]}
        )
        return
    _load_late_imports()
    print_progress(session, plan)
    done: list[dict[str, Any]] = []
    session.facts["hosts"] = done
    with _longer_timeouts(session, first, factor, len(order) * _INSTALL_S):
        for node, call in calls.items():
            continue_hint = msg(
                "to continue, with the same options: sundog upgrade {nodes}", nodes=" ".join(order[len(done) :])
            )
            try:
                done.append(_upgrade_node(session, node, call, within_s, continue_hint))
            except KeyboardInterrupt:
                raise Failed(msg("interrupted at {node}", node=node), continue_hint) from None
    count = sum(result["upgraded"] for result in done)
    if not count and _has_ips():
        print_progress(
            session, msg("pkg found no newer package; for a package file, use --run 'pkg install -I -g FILE sundog'")
        )
    session.print_result(
        msg("{count} of {total} nodes upgraded; the cluster is healthy", count=count, total=len(done)),
        {"ok": True, "hosts": done},
    )


def _has_ips() -> bool:
    return platforms.current() is platforms.SOLARIS


def upgrade_order(status: ClusterStatus) -> list[str]:
    """Return the nodes in upgrade order, so that a broken package shows first where it does the least harm."""
    owners = [group["owner"] for group in status["groups"].values() if group["state"] != "offline"]
    return sorted(status["nodes"], key=lambda node: (node == status["node"], owners.count(node), node))


def _require_ready(status: ClusterStatus, order: Sequence[str]) -> None:
    timeouts_of(status)
    for node in order:
        if node not in status["nodes"]:
            raise click.BadParameter(
                msg("there is no node {node}; there are {nodes}", node=node, nodes=", ".join(status["nodes"]))
            )
    problems = find_upgrade_blockers(status, status)
    if problems:
        raise Failed(
            msg("nothing is upgraded: {problems}", problems=join("; ", problems)),
            msg("see 'sundog status', and try again when the cluster is healthy"),
        )


def _require_current_format(session: Session) -> None:
    """A new coordinator would not join a cluster that an older or absent node keeps on an earlier format."""
    found = session.control.quorum()["format"]
    if is_obsolete(found):
        raise Failed(
            msg("nothing is upgraded: the cluster still uses format {format}", format=found),
            msg("upgrade to 0.7.0, or remove, the nodes that 'sundog log --code FORMAT-WAITS' names"),
        )


def _load_late_imports() -> None:
    """Load all that the command may still need, because the upgrade of this node replaces the command's own files."""
    _incident_imports.load(_incident_imports.UPGRADE)
    platforms.current().load_parts(("commands",))
    translate(msg("waiting for the coordinator"))  # reads the catalogues


def _remote_command(via: Sequence[str], node: str, here: str) -> list[str]:
    return [word.replace("{node}", node) for word in via] or (["/bin/sh", "-c"] if node == here else ["ssh", node])


def _version(status: ClusterStatus, node: str) -> str:
    return str(status["nodes"][node].get("version") or msg("version unknown"))


@contextmanager
def _longer_timeouts(session: Session, status: ClusterStatus, factor: float, for_s: int) -> Iterator[None]:
    """Set a timeout multiplier for the duration of the upgrade, unless an operator has already set one."""
    ours = factor > 1 and find_multiplier(status) is None
    try:
        if ours:
            set_multiplier(session, factor, for_s, reason="sundog upgrade")
    except Refused as refused:
        ours = False
        print_progress(session, msg("the timeout multiplier was not set: {what}", what=refused.what))
    try:
        yield
    finally:
        if ours:
            with suppress(NoDaemon, Refused):  # the multiplier then expires on its own, and the status shows it
                set_multiplier(session, 1, 0)


def _upgrade_node(
    session: Session, node: str, call: Sequence[str], within_s: float, continue_hint: str
) -> dict[str, Any]:
    before = session.control.status()
    began = runtime.current().monotonic()
    print_progress(session, msg("{node}: upgrading", node=node))
    try:
        exit_status = subprocess.run(call, stdout=_STDERR, check=False).returncode
    except OSError as error:
        raise Failed(
            msg("{node}: {command}: {error}", node=node, command=call[0], error=strerror(error)),
            msg("give another command with --via; {next_step}", next_step=continue_hint),
        ) from None
    if exit_status not in (0, _NOTHING_TO_DO):
        remedies = _REMEDIES if _has_ips() else {}
        raise Failed(
            msg(
                "{node}: {command} ended with status {exit_status}",
                node=node,
                command=shlex.join(call),
                exit_status=exit_status,
            ),
            msg(
                "{remedies}; {next_step}",
                remedies=remedies.get(exit_status, msg("see its output above")),
                next_step=continue_hint,
            ),
        )
    upgraded = exit_status == 0
    session.record_change(upgraded)
    after = _wait_until_healthy(session, node, before, within_s, continue_hint) if upgraded else before
    took_s = runtime.current().monotonic() - began
    print_progress(
        session,
        msg(
            "{node}: {version} -> {new_version}, healthy after {took_s:.1f} s",
            node=node,
            version=_version(before, node),
            new_version=_version(after, node),
            took_s=took_s,
        )
        if upgraded
        else msg("{node}: up to date", node=node),
    )
    return {
        "node": node,
        "upgraded": upgraded,
        "version": after["nodes"][node]["version"],
        "elapsed_s": round(took_s, 3),
    }


def _wait_until_healthy(
    session: Session, node: str, before: ClusterStatus, within_s: float, continue_hint: str
) -> ClusterStatus:
    """Wait until the cluster is healthy and the new coordinator has run for two timeouts, in which a crash would show.

    Return the status at that time.
    """
    healthy_since = runtime.current().monotonic()
    run = before["nodes"][node]["run"]
    until = healthy_since + within_s
    old = run
    while True:
        last = run
        now = runtime.current().monotonic()
        try:
            status = session.control.status()
            run = status["nodes"][node]["run"]
            problems = find_upgrade_blockers(status, before) + (
                [msg("no new coordinator has joined from {node}", node=node)] if run == old else []
            )
            if suspended := list_suspended_for_upgrade(status, node):
                problems.append(msg("{groups}: still suspended for the upgrade", groups=", ".join(suspended)))
        except NoDaemon as error:
            problems = [error.what]
        if problems or run != last:
            if now >= until:
                remedy = msg("see 'svcs -x' there, and whether pkg made a new boot environment")
                raise TimedOut(
                    msg(
                        "{within_s:g} s after {node}: {problems}",
                        within_s=within_s,
                        node=node,
                        problems=join("; ", problems) or msg("its coordinator keeps restarting"),
                    ),
                    msg(
                        "{remedy}; {next_step}",
                        remedy=remedy if _has_ips() else platforms.current().commands.describe_start(True),
                        next_step=continue_hint,
                    ),
                )
            healthy_since = now
        elif now >= healthy_since + 2 * timeouts_of(status)["timeout_s"]:
            return status
        session.step(
            msg("{node}: {problems}", node=node, problems=join("; ", problems) or msg("watching its new coordinator"))
        )
        runtime.current().sleep(_POLL_S)
