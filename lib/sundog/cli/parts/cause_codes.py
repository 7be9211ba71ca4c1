"""The error codes on which commands branch."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sundog.control.client import Refused

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus

# Copied from core/cause/codes.py, so that a command can start without importing the core.
IN_MAINTENANCE = "in-maintenance"


def require_supported(status: ClusterStatus, key: str) -> None:
    """Raise Refused if the status lists `key` under `unsupported`, so that a command does not begin in vain."""
    refusal = status.get("unsupported", {}).get(key)
    if refusal:
        raise Refused(refusal["reason"], code=refusal["code"])
