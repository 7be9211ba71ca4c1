"""The passphrase option, root check and summary that `sundog backup` and `sundog restore` share."""

import os
from typing import Any

import click

from sundog.cli.parts.command_context import Failed
from sundog.messages import join, msg
from sundog.system.log import sanitize

passphrase_option = click.option(
    "--passphrase-file",
    metavar="FILE",
    help="Read the passphrase from FILE, or from standard input if FILE is '-'. Default at a terminal: prompt for it.",
)
_LABELS = {
    "configuration": msg("configuration"),
    "key": msg("cluster key"),
    "credentials": msg("passwords and certificates"),
    "secrets": msg("secrets"),
    "scripts": msg("scripts"),
    "console": msg("console settings"),
    "rights": msg("rights of"),
    "pools": msg("identity of pools"),
}


def require_root(command: str) -> None:
    if os.geteuid() != 0:
        raise Failed(
            msg("only root may run 'sundog {command}', because a backup holds the cluster key", command=command),
            msg("run it as root"),
        )


def describe_backup(summary: dict[str, Any]) -> list[str]:
    """Return lines that list the contents of a backup, and the items that it omits."""
    lines = [
        msg("  {label}: {names}", label=_LABELS[kind], names=join(", ", names))
        for kind, names in summary["contents"].items()
        if names
    ]
    lines += [
        msg("not included: {item}: {reason}", item=item, reason=reason) for item, reason in summary["omitted"].items()
    ]
    return [sanitize(line) for line in lines]
