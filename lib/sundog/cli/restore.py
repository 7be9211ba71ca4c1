"""`sundog restore`: rebuilds this node from a backup."""

import contextlib
from typing import TYPE_CHECKING

import click

from sundog import platforms
from sundog.cli.parts import dialogue
from sundog.cli.parts._option_conflicts import refuse_beside
from sundog.cli.parts.backup_common import describe_backup, passphrase_option, require_root
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.cli.parts.password_prompt import is_interactive, read_hidden
from sundog.control.audit_user_name import current_user_label
from sundog.messages import join, msg
from sundog.system.log import sanitize

if TYPE_CHECKING:
    from sundog.backup.restore import RestorePlan


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path())
@passphrase_option
@click.option("--list", "list_only", is_flag=True, help="Only verify the backup and list its contents.")
@click.option("--dry-run", is_flag=True, help="Run all checks and show the plan, without changing anything.")
@click.option(
    "--keep-votes",
    is_flag=True,
    help="Restore only the files, and keep the existing cluster state (the votes). Use this if the other nodes are "
    "intact, but down. It is the default if this node's own state is intact.",
)
@click.option("--reset-votes", is_flag=True, help="Also discard this node's own votes, and start as a new cluster.")
@click.option(
    "--force",
    multiple=True,
    metavar="WHAT",
    help="Override one safety check. The error message gives the value to pass: 'addresses', or the type of data found "
    "on the quorum disk.",
)
@click.option(
    "--yes", is_flag=True, help="Replace this node's existing files and votes without asking for confirmation."
)
@json_option
@pass_session
def command(
    session: Session,
    file: str,
    passphrase_file: str | None,
    list_only: bool,
    dry_run: bool,
    keep_votes: bool,
    reset_votes: bool,
    force: tuple[str, ...],
    yes: bool,
) -> None:
    """Restore this node from the backup in FILE.

    Run the command on each node, then start Sundog. The command itself starts nothing.

    If the cluster no longer runs on any node, the old votes on quorum disks, witnesses and ZooKeeper are cleared, and
    the restored nodes form a new cluster. Otherwise only files are restored, and this node rejoins the cluster.

    \b
    Examples:
      sundog restore /root/shop.backup
      sundog restore /root/shop.backup --list
      sundog restore /root/shop.backup --passphrase-file /root/passphrase --dry-run --json
    """
    from sundog.backup import envelope, offline_audit_log, restore, verify
    from sundog.resource._callers.platform_limits import require_supported
    from sundog.solaris.global_zone_check import require_global_zone
    from sundog.system.run import run

    if list_only:
        refuse_beside("--list", "keep_votes", "reset_votes", "force")
    if keep_votes and reset_votes:
        raise click.UsageError(msg("--keep-votes and --reset-votes exclude each other"))
    session.record_change(False)
    if not list_only:
        require_root("restore")
        require_global_zone()
    raw = envelope.read(file)
    backup = verify.open_backup(raw, read_hidden(passphrase_file, "passphrase", twice=False), file)
    contents = backup.contents
    summary = backup.contents.summary()
    origin = sanitize(
        msg(
            "the backup of cluster {cluster} that was made on {host} at {time}",
            cluster=contents.cluster,
            host=contents.host,
            time=contents.time,
        )
    )
    if list_only:
        session.print_result(
            join("\n", [msg("{file} is {origin}:", file=file, origin=origin), *describe_backup(summary)]),
            {"ok": True, "file": file, **summary},
        )
        return
    require_supported(backup.cluster)
    votes = ""
    if keep_votes:
        votes = restore.KEEP
    elif reset_votes:
        votes = restore.RESET
    options = restore.RestoreOptions(votes, force)
    with contextlib.ExitStack() as cleanup:
        plan = restore.make_plan(backup, options, session.control.running() is not None, run, cleanup, session.step)
        session.close()
        if not dry_run:
            if not yes:
                _confirm(session, plan)
            verify.require_inactive(session.control.running() is not None, run)
            restore.execute_plan(plan, run, session.record_change)
            offline_audit_log.record(
                "RESTORED",
                join(
                    "; ",
                    [
                        msg(
                            "{user} has restored this host from {origin}",
                            user=current_user_label(),
                            origin=origin,
                        ),
                        *_describe_actions(plan),
                    ],
                ),
            )
            plan.warnings += _missing_prerequisites(plan)
    next_steps = _next_steps(plan)
    lines = [
        (msg("would restore {node} from {origin}:") if dry_run else msg("restored {node} from {origin}:")).format(
            node=plan.node, origin=origin
        ),
        *describe_backup(summary),
        *(
            msg("to do: {text}", text=text) if dry_run else msg("done: {text}", text=text)
            for text in _describe_actions(plan)
        ),
        *(msg("warning: {text}", text=text) for text in plan.warnings),
        *(msg("next: {text}", text=text) for text in next_steps),
    ]
    session.print_result(
        join("\n", lines),
        {
            "ok": True,
            "file": file,
            "dry_run": dry_run,
            **summary,
            "node": plan.node,
            "votes": plan.votes,
            "cleared": [holder.name for holder in plan.holders],
            "written": [entry.path for entry in plan.files],
            "replaced": plan.replaced,
            "warnings": plan.warnings,
            "next": next_steps,
        },
    )


def _describe_losses(plan: "RestorePlan") -> list[str]:
    """Describe the files and votes of this node that the restore replaces."""
    from sundog.backup.restore_staging import REPLACED_SUFFIX

    losses = [
        msg(
            "replace {path}, and keep the old file as {path}{replaced_suffix}",
            path=path,
            replaced_suffix=REPLACED_SUFFIX,
        )
        for path in plan.replaced
    ]
    if plan.discards_own_votes:
        losses.append(msg("discard this host's votes"))
    return losses


def _describe_actions(plan: "RestorePlan") -> list[str]:
    from sundog.backup.restore import KEEP

    actions = [*_describe_losses(plan), *(holder.action for holder in plan.holders)]
    if plan.survivor:
        actions.append(
            msg(
                "keep all votes and take the configuration of {survivor}, where the cluster still runs",
                survivor=plan.survivor,
            )
        )
    elif plan.votes == KEEP:
        actions.append(msg("keep all votes (--reset-votes begins a new cluster)"))
    return actions


def _confirm(session: Session, plan: "RestorePlan") -> None:
    """Ask before existing files or votes are replaced. A freshly installed host has none, so no question is needed."""
    losses = _describe_losses(plan)
    if not losses:
        return
    question = msg("this host is not freshly installed; the restore would {losses}", losses=join("; ", losses))
    if session.json or not is_interactive():
        raise Failed(question, msg("confirm that with --yes"))
    if not dialogue.confirm(msg("{question}. Continue?", question=question), err=True):
        raise Failed(msg("nothing was restored"))


def _missing_prerequisites(plan: "RestorePlan") -> list[str]:
    from sundog.support.host.prerequisites import find_missing_prerequisites

    return [msg("this host is not ready yet: {text}", text=text) for text in find_missing_prerequisites(plan.cluster)]


def _next_steps(plan: "RestorePlan") -> list[str]:
    from sundog.backup.contents import CONSOLE, CONSOLE_RECORDS
    from sundog.backup.restore import RESET
    from sundog.cli.init import start_command

    others = [node for node in plan.cluster.nodes if node != plan.node]
    commands = platforms.current().commands
    steps = []
    if plan.votes == RESET and others:
        steps.append(
            msg(
                "restore {others} too, unless that is done; the cluster forms when all have started",
                others=", ".join(others),
            )
        )
    steps.append(start_command())
    if plan.backup.contents.paths(CONSOLE, CONSOLE_RECORDS):
        steps.append(msg("for the console: {command}", command=commands.enable(commands.short_daemon_name("console"))))
    if plan.votes != RESET and others:
        steps.append(
            msg("if the cluster has no quorum when all surviving nodes are up, see 'sundog quorum force --help'")
        )
    if plan.votes == RESET and plan.backup.contents.pools:
        steps.append(
            msg("a pool that was not exported, or is missing a device, is not imported; see 'sundog explain GROUP'")
        )
    return steps
