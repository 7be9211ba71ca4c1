"""`sundog apply`: activates a configuration in the cluster, or installs it on a host whose coordinator is
not running.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

import click

from sundog import platforms, polling
from sundog.cli.parts import completion, config_change, dialogue, export_version_comment
from sundog.cli.parts._outage_option import outage_option
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.comment_option import comment_option
from sundog.cli.parts.config_change import next_boot_option
from sundog.config.install import DIRECTORY, files_to_write, install
from sundog.config.model import Cluster
from sundog.config.script_files import file_bytes
from sundog.control.client import PACEMAKER_FILE, NoDaemon
from sundog.directories import PRIVATE
from sundog.errors import ConfigProblem, SundogError
from sundog.json_types import Plain
from sundog.messages import join, msg, strerror
from sundog.net.key_files import load_key
from sundog.resource._callers.platform_limits import require_supported
from sundog.system.lock import has_instance

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ConfigurationDiff

COORDINATOR_START_S = 30.0


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path(), callback=completion.resolve_config_path)
@click.option(
    "--into",
    default=DIRECTORY,
    show_default=True,
    metavar="DIRECTORY",
    help="Where to install the files. Another directory is refused while a coordinator runs on this host.",
)
@click.option(
    "--base",
    type=click.IntRange(1),
    metavar="VERSION",
    help="Refuse unless this version is the active one. Default: the version that FILE was exported from.",
)
@click.option(
    "--rollback/--no-rollback",
    default=None,
    help="Undo the change if it makes a healthy group unhealthy. Default: on at a terminal, otherwise off.",
)
@next_boot_option
@config_change.yes_option
@config_change.check_option
@outage_option
@comment_option
@json_option
@pass_session
def command(
    session: Session,
    file: str,
    into: str,
    base: int | None,
    rollback: bool | None,
    yes: bool,
    check: bool,
    comment: str,
    next_boot: bool = False,
) -> None:
    """Apply the configuration in FILE to the whole cluster.

    Files that FILE refers to are distributed with it. Every node checks the configuration first. If it has an error, no
    part of it is applied. The previous configuration is kept for 'sundog rollback'.

    Only changed or removed resources are stopped, together with their dependents. A node that FILE does not list is
    removed from the cluster, and its groups switch over. Before a resource stops or a node is removed, you are asked to
    confirm. A script must pass --yes.

    With --rollback the command waits for the first health checks. If a group that was healthy does not start or fails a
    health check, the previous configuration is restored and the exit status is 1.

    The command fails if a running node cannot set up the services of a group. The configuration is active even so.
    That node keeps retrying, and does not run the group until it succeeds.

    If no coordinator runs on this host, the files are only installed here, and take effect when the coordinator starts.
    A change that the cluster is known to undo is refused, with the exit status 3.

    \b
    Examples:
      sundog apply cluster.yaml
      sundog apply new/cluster.yaml --yes --rollback
      sundog apply new/cluster.yaml --next-boot
    """
    cluster, exported = config_change.load_file(session, file)
    if os.path.abspath(into) == DIRECTORY:  # another directory may be that of another host's image
        require_supported(cluster)
    options = {"next_boot": True} if next_boot else {}
    try:
        change = _preview_once_started(session, cluster, base or exported, check, options)
    except NoDaemon as error:
        if not error.absent or next_boot or base:
            raise
        if os.path.abspath(into) == DIRECTORY and os.path.exists(PACEMAKER_FILE):
            raise SundogError(
                msg(
                    "this host runs the Pacemaker agent ({file}), so it cannot also run in single mode",
                    file=PACEMAKER_FILE,
                ),
                msg("Pacemaker keeps the configuration of this cluster; change it with pcs or crm"),
            ) from None
        from sundog.cli.local.stopped_member import is_member_of_several, prepare_installation

        is_this_host = os.path.abspath(into) == DIRECTORY
        needs_other_nodes = is_this_host and prepare_installation(cluster, yes, comment)
        is_provisional = needs_other_nodes or (is_this_host and is_member_of_several(cluster))
        session.record_change(not is_installed(cluster, into))
        path = install(cluster.source, cluster.files, into)
        key_problem = "" if cluster.single else find_key_problem(cluster.key_file)
        missing_secrets = find_missing_secrets(cluster)
        session.print_result(
            join(
                "\n",
                [
                    _describe_installation(path, key_problem, is_provisional),
                    *(msg("warning: {text}", text=text) for text in missing_secrets),
                ],
            ),
            {
                "ok": True,
                "installed": path,
                "version": None,
                "host": [key_problem, *missing_secrets] if key_problem else missing_secrets,
            },
        )
        if rollback:
            session.warn("sundog: " + msg("warning: no coordinator runs, so --rollback has verified nothing"))
        if needs_other_nodes:
            _warn_of_remaining_steps(path)
        return
    if os.path.abspath(into) != DIRECTORY:
        raise click.UsageError(msg("--into needs a host without a running coordinator; nothing was applied"))
    stop = config_change.confirm_change(session, change, file, yes)
    should_verify = config_change.is_interactive(session) if rollback is None else rollback
    answer = config_change.submit_change(
        session,
        op="apply",
        **config_change.source_texts(cluster),
        base_version=change["version"] or None,
        stop=stop,
        comment=comment,
        **({"rollback": True} if should_verify else {}),
        **options,
    )
    if exported is not None and answer["version"] is not None and not answer.get("not_rolled_back"):
        try:
            export_version_comment.renew(file, answer["version"], cluster.name)
        except OSError as error:
            dialogue.echo(
                "sundog: "
                + msg(
                    "warning: {file} still names version {exported}: {error}",
                    file=file,
                    exported=exported,
                    error=strerror(error),
                ),
                err=True,
            )
    config_change.report_result(session, answer)


def _describe_installation(path: str, key_problem: str, is_provisional: bool) -> str:
    enable = platforms.current().commands.enable_sundog()
    if is_provisional:
        text = msg(
            "installed {path} on this node only; no coordinator runs here, and a change made on other nodes meanwhile "
            "takes precedence: run '{command}', and then check with 'sundog diff FILE'",
            path=path,
            command=enable,
        )
        return join("; ", filter(None, (key_problem, text)))
    template = (
        msg("{problem}; no coordinator runs here, so {path} takes effect when the coordinator starts: {command}")
        if key_problem
        else msg(
            "installed {path}; no coordinator runs here, so it takes effect when the coordinator starts: {command}"
        )
    )
    return template.format(problem=key_problem, path=path, command=enable)


def _warn_of_remaining_steps(path: str) -> None:
    text = "sundog: " + msg(
        "warning: this offline change is not complete: install the file on every node, enable the coordinators, and "
        "then run 'sundog apply {path}' on one node",
        path=path,
    )
    dialogue.echo(text, err=True)


def is_installed(cluster: Cluster, directory: str) -> bool:
    """Return whether the directory already holds exactly this configuration."""
    try:
        return all(
            Path(path).read_bytes() == file_bytes(text)
            for path, text in files_to_write(cluster.source, cluster.files, directory).items()
        )
    except OSError:
        return False


def _preview_once_started(
    session: Session, cluster: Cluster, base: int | None, check: bool, options: Plain
) -> ConfigurationDiff:
    """Like `preview_change`, but wait for a coordinator that does not listen yet: it has already read its files."""
    lock = os.path.join(os.path.dirname(session.path), PRIVATE, "lock")
    for _ in polling.attempts(COORDINATOR_START_S, 0.2):
        try:
            return preview_change(session, cluster, base, check, options)
        except NoDaemon as error:
            if not error.absent or not has_instance(lock):
                raise
    raise NoDaemon(msg("the coordinator on this host is starting or stopping"), msg("repeat the command in a moment"))


def preview_change(
    session: Session, cluster: Cluster, base: int | None, check: bool, options: Plain | None = None
) -> ConfigurationDiff:
    """Return the effects of applying `cluster`."""
    return config_change.request_preview(
        session, **config_change.source_texts(cluster), base_version=base, check=check, **(options or {})
    )


def apply_configuration(
    session: Session, cluster: Cluster, comment: str = "", base: int | None = None
) -> tuple[str, int]:
    """Apply `cluster` without a preview or confirmation.

    Return the reply's text and the new version. Raises SundogError.
    """
    answer = config_change.submit_change(
        session, op="apply", **config_change.source_texts(cluster), comment=comment, base_version=base
    )
    return str(answer.get("text", "")), answer.get("version") or 0


def find_key_problem(path: str) -> str:
    """Return the problem with this host's cluster key and its remedy, or "". The coordinator needs the key to start."""
    try:
        load_key(path)
    except ConfigProblem as error:
        return msg(
            "this host has no usable cluster key: {what}; {remedy}",
            what=error.what,
            remedy=error.remedy,
        )
    return ""


def find_missing_secrets(cluster: Cluster) -> list[str]:
    """Return the passwords, keys and packages that monitors, alerts and remote clusters need and this host
    is missing.
    """
    from sundog import monitor
    from sundog.support.host.prerequisites import check_alerts_and_remote_clusters

    host = os.uname().nodename.split(".")[0]
    groups = [group for group in cluster.groups.values() if cluster.single or host in group.nodes]
    monitors = [*cluster.monitors, *(monitor_config for group in groups for monitor_config in group.monitors)]
    return [
        text for monitor_config in monitors for text in monitor.lacks(monitor_config)
    ] + check_alerts_and_remote_clusters(cluster)
