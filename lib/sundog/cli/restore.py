"""`sundog restore`: rebuild this host's part of a cluster from a backup."""

import contextlib
from typing import TYPE_CHECKING, Optional

import click

from sundog.cli.parts.backups import describe, passphrase_option, require_root
from sundog.cli.parts.prompts import is_interactive, read_hidden
from sundog.cli.parts.session import EXITS, Failed, Session, json_option, pass_session
from sundog.control.asker import asker
from sundog.solaris.log import harmless

if TYPE_CHECKING:
    from sundog.backup.restore import Plan


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path())
@passphrase_option
@click.option("--list", "list_only", is_flag=True, help="Only verify the backup and show what it holds.")
@click.option("--dry-run", is_flag=True, help="Make all checks and show the plan; change nothing.")
@click.option(
    "--keep-votes",
    is_flag=True,
    help="Restore files only, because nodes that are down still have the "
    "cluster's state. The default on a host that has its own votes.",
)
@click.option("--reset-votes", is_flag=True, help="Discard this host's own votes too, and begin a new cluster.")
@click.option(
    "--force",
    multiple=True,
    metavar="WHAT",
    help="Override a refusal, by the word that it names: 'addresses', or what the vote disk holds.",
)
@click.option("--yes", is_flag=True, help="Replace files and votes that this host has, without a question.")
@json_option
@pass_session
def command(
    session: Session,
    file: str,
    passphrase_file: Optional[str],
    list_only: bool,
    dry_run: bool,
    keep_votes: bool,
    reset_votes: bool,
    force: tuple[str, ...],
    yes: bool,
) -> None:
    """Restore this host from the backup in FILE. Run it on each node, then start Sundog.

    If no node runs the cluster any more, the old votes on vote disks, witnesses and ZooKeeper are cleared, and the
    restored hosts begin a new cluster. Otherwise only files are restored, and this host rejoins. Nothing is started.

    \b
    Examples:
      sundog restore /root/shop.backup
      sundog restore /root/shop.backup --list
      sundog restore /root/shop.backup --passphrase-file /root/passphrase --dry-run --json
    """
    from sundog.backup import audit, envelope, restore, verify
    from sundog.solaris.globalzone import require_global_zone
    from sundog.solaris.run import run

    if keep_votes and reset_votes:
        raise click.UsageError("--keep-votes and --reset-votes exclude each other")
    session.record_change(False)
    if not list_only:
        require_root("restore")
        require_global_zone()
    raw = envelope.read(file)
    backup = verify.open_backup(raw, read_hidden(passphrase_file, "passphrase", twice=False), file)
    contents = backup.contents
    summary = backup.contents.summary()
    origin = harmless(f"the backup of cluster {contents.cluster} that was made on {contents.host} at {contents.time}")
    if list_only:
        session.say("\n".join([f"{file} is {origin}:", *describe(summary)]), {"ok": True, "file": file, **summary})
        return
    options = restore.Options(restore.KEEP if keep_votes else restore.RESET if reset_votes else "", force)
    with contextlib.ExitStack() as cleanup:
        plan = restore.make_plan(backup, options, session.control.running() is not None, run, cleanup, session.step)
        session.close()
        if not dry_run:
            if not yes:
                _confirm(session, plan)
            verify.require_inactive(session.control.running() is not None, run)
            restore.carry_out(plan, run, session.record_change)
            audit.record("RESTORED", "; ".join([f"{asker()} has restored this host from {origin}", *_actions(plan)]))
            plan.warnings += _lacks(plan)
    next_steps = _next_steps(plan)
    lines = [
        f"{'would restore' if dry_run else 'restored'} {plan.node} from {origin}:",
        *describe(summary),
        *(f"{'to do' if dry_run else 'done'}: {text}" for text in _actions(plan)),
        *(f"warning: {text}" for text in plan.warnings),
        *(f"next: {text}" for text in next_steps),
    ]
    session.say(
        "\n".join(lines),
        {
            "ok": True,
            "file": file,
            "dry_run": dry_run,
            **summary,
            "node": plan.node,
            "votes": plan.votes,
            "cleared": [holder.name for holder in plan.holders],
            "written": [one.path for one in plan.files],
            "replaced": plan.replaced,
            "warnings": plan.warnings,
            "next": next_steps,
        },
    )


def _losses(plan: "Plan") -> list[str]:
    """What the restore takes away of this host's own."""
    from sundog.backup.placing import KEPT

    losses = [f"replace {path}, and keep the old file as {path}{KEPT}" for path in plan.replaced]
    if plan.discards_own_votes:
        losses.append("discard this host's votes")
    return losses


def _actions(plan: "Plan") -> list[str]:
    from sundog.backup.restore import KEEP

    actions = [*_losses(plan), *(holder.action for holder in plan.holders)]
    if plan.survivor:
        actions.append(f"keep all votes and take the configuration of {plan.survivor}, where the cluster still runs")
    elif plan.votes == KEEP:
        actions.append("keep all votes (--reset-votes begins a new cluster)")
    return actions


def _confirm(session: Session, plan: "Plan") -> None:
    """A freshly installed host has nothing to lose, and is not asked."""
    losses = _losses(plan)
    if not losses:
        return
    question = f"this host is not freshly installed; the restore would {'; '.join(losses)}"
    if session.json or not is_interactive():
        raise Failed(question, "confirm that with --yes")
    if not click.confirm(f"{question}. Continue?", err=True):
        raise Failed("nothing was restored")


def _lacks(plan: "Plan") -> list[str]:
    from sundog.support.host.lacks import objections

    return [f"this host is not ready yet: {text}" for text in objections(plan.cluster)]


def _next_steps(plan: "Plan") -> list[str]:
    from sundog.backup.contents import CONSOLE
    from sundog.backup.restore import RESET
    from sundog.cli.init import starts

    others = [node for node in plan.cluster.nodes if node != plan.node]
    steps = []
    if plan.votes == RESET and others:
        steps.append(f"restore {', '.join(others)} too, unless that is done; the cluster forms when all have started")
    steps.append(starts())
    if plan.backup.contents.paths(CONSOLE):
        steps.append("for the console: svcadm enable sundog/console")
    if plan.votes != RESET and others:
        steps.append("if the cluster has no quorum when all surviving nodes are up, see 'sundog quorum force --help'")
    if plan.votes == RESET and plan.backup.contents.pools:
        steps.append("a pool that was not exported, or lacks a device, is not imported; see 'sundog explain GROUP'")
    return steps
