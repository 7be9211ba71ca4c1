"""Describes the health checks of a group for its verdict. Times are on the loop's clock."""

from collections.abc import Container

from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.check_result import GOOD, UNKNOWN
from sundog.core.recovery import failure_records
from sundog.daemon.monitors.check_results import CheckResults
from sundog.daemon.monitors.monitord_connection import MonitordConnection
from sundog.daemon.monitors.online_run import OnlineRun


def list_check_evidence(
    now: float,
    online: OnlineRun,
    results: CheckResults,
    failed: Container[str],
    connection: MonitordConnection,
    ledger: Ledger,
) -> list[CheckEvidence]:
    """Return all checks but the members of `any` and `all`. `failed` names those whose bad result counts."""
    group = online.group
    members = {name for configured in group.monitors for name in configured.members}
    checks = [(configured.name, "") for configured in group.resources if configured.watch.on]
    checks += [
        (configured.resource, configured.name) for configured in group.monitors if configured.name not in members
    ]
    is_group_suspended = maintenance.find_suspension(ledger.maintenance, group.name) is not None
    suspended = maintenance.suspended_parts(ledger.maintenance, group.name)
    is_running = connection.liveness.is_connected and not connection.liveness.is_hung
    retry_periods_s = failure_records.retry_periods_s(group)
    evidence = []
    for resource, monitor in checks:
        name = monitor or resource
        result, since = results.find(online, name)
        state = "" if result is None else result.state
        run = results.bad_results.find(group.name, name)
        was_last_bad = (
            run is not None
            and not run.is_over
            and run.last_at >= online.waiting_since(name)
            and (run.has_passed or state != GOOD)  # otherwise it has arrived late
        )
        if result is None and is_running:  # monitord may have just started
            is_starting = now < max(online.waiting_since(name), connection.changed_at) + _patience_s(online, resource)
        else:
            is_first = state != GOOD and not results.has_passed_since_start(online, name)
            is_starting = is_first and now < online.waiting_since(name) + _patience_s(online, resource)
        evidence.append(
            CheckEvidence(
                resource,
                monitor,
                result,
                is_confirmed_bad=name in failed,
                was_last_bad=was_last_bad,
                is_starting=is_starting and not (result is not None and result.unverified),
                is_retrying=state == UNKNOWN and now < since + retry_periods_s.get(name, 0.0),
                is_running=is_running,
                is_suspended=is_group_suspended or resource in suspended,
                is_frozen=monitor in suspended,
            )
        )
    return evidence


def _patience_s(online: OnlineRun, resource: str) -> float:
    definition = online.group.find_resource(resource)
    return failure_records.verification_period_s(online.group, definition) if definition else 0.0
