"""`sundog backup`: writes everything that is needed to rebuild the cluster into one encrypted file."""

import os
from typing import TYPE_CHECKING

import click

from sundog import platforms
from sundog.cli.parts.backup_common import describe_backup, passphrase_option, require_root
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.cli.parts.password_prompt import read_hidden
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import PACEMAKER_FILE, NoDaemon, Refused
from sundog.messages import join, msg

if TYPE_CHECKING:
    from sundog.config.model import Cluster

_MIN_PASSPHRASE_LENGTH = 12


@click.command(epilog=EXITS)
@click.argument("file", type=click.Path())
@passphrase_option
@click.option("--dry-run", is_flag=True, help="Show what the backup would contain, without writing it.")
@json_option
@pass_session
def command(session: Session, file: str, passphrase_file: str | None, dry_run: bool) -> None:
    """Write an encrypted backup of the cluster to FILE.

    The backup contains this node's copy of the configuration, zone files, scripts, rights, console settings, cluster
    key and password files. It contains no data of pools or zones. Store FILE and its passphrase outside the cluster.

    \b
    Examples:
      sundog backup /root/shop.backup
      sundog backup /root/shop.backup --passphrase-file /root/passphrase --json
    """
    from sundog.backup import contents, create, envelope
    from sundog.solaris.host import Host

    require_root("backup")
    if file == "-":
        raise click.UsageError(msg("a backup is not written to standard output; name a file"))
    create.check_target(file)
    warnings: list[str] = []
    gathered = create.gather_contents(_load_configuration(session, warnings), current_user_label(), Host())
    size = None
    if not dry_run:
        passphrase = read_hidden(passphrase_file, "passphrase", twice=True)
        if len(passphrase) < _MIN_PASSPHRASE_LENGTH:
            warnings.append(
                msg(
                    "a passphrase of fewer than {count} characters is easy to guess",
                    count=_MIN_PASSPHRASE_LENGTH,
                )
            )
        text = contents.to_json(gathered)
        raw = envelope.seal(text, passphrase)
        if envelope.unseal(raw, passphrase, file) != text:
            raise Failed(
                msg("the host's openssl does not decrypt what it has encrypted"), msg("check 'openssl version'")
            )
        create.write_file(file, raw)
        size = len(raw)
        _record_in_audit_log(session, os.path.abspath(file))
    summary = gathered.summary()
    headline = (
        msg("{file} would hold a backup of cluster {cluster}:")
        if dry_run
        else msg("{file} holds a backup of cluster {cluster}:")
    ).format(file=file, cluster=gathered.cluster)
    session.print_result(
        join("\n", [headline, *describe_backup(summary), *(msg("warning: {text}", text=text) for text in warnings)]),
        {"ok": True, "file": file, "bytes": size, "dry_run": dry_run, **summary, "warnings": warnings},
    )


def _load_configuration(session: Session, warnings: list[str]) -> "Cluster":
    """Return the active configuration, or this node's cluster.yaml if the coordinator does not supply it."""
    from sundog.cli.local import config_file
    from sundog.config.load import parse
    from sundog.resource import parameters

    try:
        export = session.control.ask(op="export")
    except (NoDaemon, Refused) as error:
        if not os.path.exists(config_file.path()):
            if os.path.exists(PACEMAKER_FILE):
                raise Failed(
                    msg("Sundog does not back up a Pacemaker cluster"),
                    msg("save the output of 'cibadmin --query', and {file}", file=PACEMAKER_FILE),
                ) from None
            raise Failed(
                msg("there is nothing to back up"), platforms.current().commands.describe_start(False)
            ) from None
        warnings.append(
            msg(
                "the backup has {path}, which may not be the active configuration: {what}",
                path=config_file.path(),
                what=error.what,
            )
        )
        return config_file.load_from_disk()
    return parse(export["source"], name="cluster.yaml", types=parameters(), files=export["files"])


def _record_in_audit_log(session: Session, path: str) -> None:
    from sundog.backup.offline_audit_log import record

    try:
        session.control.ask(op="backup-written", file=path, by=current_user_label())
    except (NoDaemon, Refused):
        record(
            "BACKUP-WRITTEN",
            msg(
                "{user} has written a backup to {path}",
                user=current_user_label(),
                path=path,
            ),
        )
