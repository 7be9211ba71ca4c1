"""Finds the monitors that have never passed, of which an operator is warned before their groups stop."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from sundog.errors import SundogError
from sundog.procedures.session import ProcedureSession
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus

#: A warning is omitted if its query takes longer than this.
WARNING_TIMEOUT_S = 2.0


def find_unverified_monitors(session: ProcedureSession, status: ClusterStatus) -> dict[str, list[str]]:
    """Return, by group, a warning for each unverified monitor. The nodes that run the groups are queried."""
    warnings: dict[str, list[str]] = {}
    if any(group["state"] == "online" and group.get("monitors") for group in status["groups"].values()):
        with suppress(SundogError):
            for monitor in session.ask(WARNING_TIMEOUT_S, op="monitors")["monitors"]:
                if (
                    monitor["group"]
                    and not monitor["frozen"]
                    and (
                        line := formatting.unverified_monitor_warning(
                            monitor["group"], monitor["monitor"], monitor["node"] or "", monitor
                        )
                    )
                ):
                    warnings.setdefault(monitor["group"], []).append(line)
    return warnings
