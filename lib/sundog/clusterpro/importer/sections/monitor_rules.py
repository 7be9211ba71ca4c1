"""Leaves to a person the rules of Sundog's recovery that no setting changes, for each monitor that they affect.

A monitor's table describes one lasting error. These rules concern an error that returns, and what counts as an error.
"""

from collections.abc import Mapping
from typing import Any

from sundog.clusterpro.importer.sections.monitor_interactions import ACCEPT, DescribedCheck
from sundog.clusterpro.importer.sections.monitor_types import MONITOR_TYPES, MonitorJob
from sundog.messages import msg

_SERVER_TYPES = {kind.name for kind in MONITOR_TYPES.values() if kind.asks_server}


def add_todos_for_rules(checks: list[DescribedCheck]) -> None:
    for monitor in checks:
        if monitor.behaviour.actions:
            _check_counts(monitor)
            _check_refusals(monitor)


def _check_counts(monitor: DescribedCheck) -> None:
    """CLUSTERPRO counts for each monitor until its next good check. No length of a window has that effect."""
    job = monitor.check.job
    if job.draft.get((*job.key("recovery"), "restarts")):
        text = msg("restarts are counted for each resource within restart_window, also after a good check")
        monitor.add_todo("restart-count", text, ACCEPT, ("recovery", "restarts"))
    if monitor.has_failover:
        text = msg(
            "a failover is counted within recovery.window, also after a good check; a group does not fail "
            "over again when it has failed on two nodes"
        )
        monitor.add_todo("failover-count", text, ACCEPT, ("recovery", "moves"))


def _check_refusals(monitor: DescribedCheck) -> None:
    """Sundog takes a refusal as a sign of life, not as an error."""
    if monitor.check.is_health_check:
        return
    servers = [spec for spec in _list_members(monitor.check.job) if spec["type"] in _SERVER_TYPES]
    action = msg("accept this, or add a monitor of type command that fails on a refusal")
    if any(spec.get("user") for spec in servers):
        text = msg("a refused login, or a database without a free connection, starts no recovery")
        monitor.add_todo("refused-login", text, action, ("type",))
    elif servers:
        text = msg("a server that denies access, or replies that it is busy, starts no recovery")
        monitor.add_todo("refused-request", text, action, ("type",))


def _list_members(job: MonitorJob) -> list[Mapping[str, Any]]:
    """Return the keys of each member of a combination, or else those of the monitor itself."""
    names = job.draft.get(job.key("of"), [job.path[-1]])
    return [job.draft.get((*job.path[:-1], name)) for name in names]
