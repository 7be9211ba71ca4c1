"""Selects the monitors whose check results count for recovery, both of a group and of the host."""

from collections.abc import Sequence

from sundog.config.model import Monitor
from sundog.core.ledger import maintenance

#: The group name of the host's own monitors, on the control socket and in maintenance entries.
HOST = ""


def actionable_monitors(
    monitors: Sequence[Monitor], entries: maintenance.MaintenanceRecords, group: str
) -> list[Monitor]:
    """Return the monitors whose failure starts recovery. Frozen monitors and members of `any` or `all` do not."""
    idle = {name for monitor in monitors for name in monitor.members} | maintenance.suspended_parts(entries, group)
    return [monitor for monitor in monitors if monitor.name not in idle]


def unchanged_monitors(before: Sequence[Monitor], after: Sequence[Monitor]) -> set[str]:
    """Return the names of the monitors that run the same check as before, so that their results remain valid."""
    checks = {monitor.name: (monitor.type, monitor.params, monitor.zone) for monitor in before}
    return {
        monitor.name for monitor in after if checks.get(monitor.name) == (monitor.type, monitor.params, monitor.zone)
    }
