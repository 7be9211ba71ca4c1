"""The option --next-boot of `sundog apply` and `sundog diff`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Callable

import click

from sundog.cli.parts.command_context import Failed
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ConfigurationDiff


def next_boot_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--next-boot",
        is_flag=True,
        help="Keep zones running whose files change. The changes take effect when the cluster next starts each zone.",
    )(handler)


def require_support(change: ConfigurationDiff) -> None:
    """Raise Failed if the preview is from an earlier coordinator, which would ignore the option and restart zones."""
    if "next_boot" not in change:
        raise Failed(
            msg("--next-boot is not available: the coordinator runs an earlier version"),
            msg("complete the upgrade on every node first"),
        )
