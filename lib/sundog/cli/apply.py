"""`sundog apply`: make a configuration the cluster's; on a host where no coordinator runs, lay it down for it."""

import os
from pathlib import Path
from typing import Optional

import click

from sundog.cli.parts import changes, names, stamp
from sundog.cli.parts.causes import is_older
from sundog.cli.parts.comment import comment_option
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.config.install import DIRECTORY, install, places
from sundog.config.model import Cluster
from sundog.control.client import START, NoDaemon, Refused
from sundog.errors import ConfigProblem
from sundog.json_types import Plain
from sundog.link.key import load_key
from sundog.solaris.log import harmless


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), callback=names.exported_file)
@click.option(
    "--into",
    default=DIRECTORY,
    show_default=True,
    metavar="DIRECTORY",
    help="Where to lay it down if no coordinator runs on this host.",
)
@click.option(
    "--base",
    type=click.IntRange(1),
    metavar="VERSION",
    help="Refuse unless this version is in force. Default: the one that FILE was exported from.",
)
@click.option(
    "--rollback/--no-rollback",
    default=None,
    help="Undo the change if a healthy group is not healthy after it. Default: at a terminal.",
)
@changes.confirming
@changes.checking
@comment_option
@json_option
@pass_session
def command(
    session: Session,
    file: str,
    into: str,
    base: Optional[int],
    rollback: Optional[bool],
    yes: bool,
    check: bool,
    comment: str,
) -> None:
    """Make FILE the configuration of the cluster.

    The files that it names go with it. Every host checks it first; a file with an error is not applied, not even in
    part. The previous configuration is kept for 'sundog rollback'.

    Only resources that change or are removed stop, together with their dependents. A node that FILE does not name
    leaves the cluster, and its groups move. Before anything stops or a node leaves you are asked at a terminal; a
    script needs --yes.

    With --rollback the command waits for the first health checks. If a group that was healthy does not start or fails
    a check, the previous configuration is restored and the exit status is 1.

    The command fails if a host that is up cannot set up the SMF instances of a group. The configuration is in force
    even so; that host does not take the group, and keeps trying.

    Where no coordinator runs on this host, the files are installed here and take effect when it starts.

    \b
    Examples:
      sundog apply cluster.yaml
      sundog apply new/cluster.yaml --yes --rollback
    """
    cluster, exported = changes.from_file(session, file)
    try:
        change = foretold(session, cluster, base or exported, check)
    except NoDaemon as error:
        if not error.absent:
            raise
        session.record_change(not is_installed(cluster, into))
        path = install(cluster.source, cluster.files, into)
        lacks = "" if cluster.single else without_key(cluster.key_file)
        others = without_secrets(cluster)
        session.say(
            f"{lacks or f'installed {path}'}; no coordinator runs here, so {path if lacks else 'it'} takes "
            f"effect when that starts: {START}" + "".join(f"\nwarning: {text}" for text in others),
            {"ok": True, "installed": path, "version": None, "host": [lacks, *others] if lacks else others},
        )
        return
    stop = changes.agreed(session, change, file, yes)
    verifies = changes.is_interactive(session) if rollback is None else rollback
    answer = changes.carry_out(
        session,
        op="apply",
        **changes.texts(cluster),
        base_version=change["version"] or None,
        stop=stop,
        comment=comment,
        **({"rollback": True} if verifies else {}),
    )
    if verifies and "rolled_back" not in answer:
        click.echo("sundog: warning: the change was not verified: the coordinator runs an earlier version", err=True)
    if exported is not None and not answer.get("not_rolled_back"):
        try:
            stamp.renew(file, answer["version"], cluster.name)
        except OSError as error:
            click.echo(harmless(f"sundog: warning: {file} still names version {exported}: {error.strerror}"), err=True)
    changes.report(session, answer)


def is_installed(cluster: Cluster, directory: str) -> bool:
    """Does the directory hold exactly this configuration already?"""
    try:
        return all(
            Path(path).read_bytes() == text.encode()
            for path, text in places(cluster.source, cluster.files, directory).items()
        )
    except OSError:
        return False


def foretold(session: Session, cluster: Cluster, base: Optional[int], check: bool) -> Plain:
    """In an upgrade the coordinator may be older than this command: then its status must do."""
    try:
        return changes.foretold(session, **changes.texts(cluster), base_version=base, check=check)
    except Refused as refused:
        if not is_older(refused):
            raise
    status = session.control.status()
    outdated = f"configuration {base} is no longer in force" if base not in (None, status["config_version"]) else None
    return {
        "version": status["config_version"],
        "refusal": outdated,
        "interrupts": False,
        "hosts": {},
        "groups": [],
        "nodes_removed": [name for name in status["nodes"] if name not in cluster.nodes],
    }


def put_in_force(session: Session, cluster: Cluster, comment: str = "", base: Optional[int] = None) -> tuple[str, int]:
    """Without checks or questions: what there is to say, and its version. Raises SundogError."""
    answer = changes.carry_out(session, op="apply", **changes.texts(cluster), comment=comment, base_version=base)
    return str(answer.get("text", "")), int(answer.get("version", 0))


def without_key(path: str) -> str:
    """What is wrong with this host's key, without which no coordinator starts, and what to do; "": nothing."""
    try:
        load_key(path)
    except ConfigProblem as error:
        return f"this host lacks the cluster's key: {error.what}; copy it from a host that has it, or {error.remedy}"
    return ""


def without_secrets(cluster: Cluster) -> list[str]:
    """The passwords, keys and packages that monitors, alerts and cluster links do not find on this host."""
    from sundog import monitor
    from sundog.support.host.lacks import message_objections

    host = os.uname().nodename.split(".")[0]
    groups = [group for group in cluster.groups.values() if cluster.single or host in group.nodes]
    monitors = [*cluster.monitors, *(one for group in groups for one in group.monitors)]
    return [text for one in monitors for text in monitor.lacks(one)] + message_objections(cluster)
