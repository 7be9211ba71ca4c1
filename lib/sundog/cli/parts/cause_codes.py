"""The error codes on which commands branch."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sundog.control.client import Refused
from sundog.errors import SundogError

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus

# Copied from core/cause/codes.py, so that a command can start without importing the core.
UNKNOWN_OP = "unknown-op"
IN_MAINTENANCE = "in-maintenance"


def is_unknown_operation(refused: SundogError) -> bool:
    """Return whether the coordinator refused because its version does not have the operation."""
    return refused.code == UNKNOWN_OP


def require_supported(status: ClusterStatus, key: str) -> None:
    """Raise Refused if the status lists `key` under `unsupported`, so that a command does not begin in vain."""
    refusal = status.get("unsupported", {}).get(key)
    if refusal:
        raise Refused(refusal["reason"], code=refusal["code"])
