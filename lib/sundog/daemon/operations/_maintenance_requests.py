"""Builds the leader's requests for maintenance, for the operations `maintain` and `freeze`."""

from dataclasses import replace

from sundog import runtime
from sundog.core.ledger._suspensions import end_suspensions
from sundog.core.ledger.maintenance import MaintenanceRecord, record_key
from sundog.core.messages.requests import EndMaintenance
from sundog.daemon.components import Daemon
from sundog.daemon.operations import Answer, one_line
from sundog.messages import msg

_MAX_CALLER = 50  # characters


def build_record(daemon: Daemon, reason: str, by: str, for_s: int, fails_over: bool, caller: str) -> MaintenanceRecord:
    """Return the record of a request that is made now."""
    now = int(runtime.current().time())
    until = now + for_s if for_s else 0
    record = MaintenanceRecord(one_line(reason), one_line(by) or msg("a program"), now, until, fails_over)
    if caller:
        return replace(record, caller=f"{daemon.name} {one_line(caller)[:_MAX_CALLER]}")
    return record


async def request_end(daemon: Daemon, request: EndMaintenance) -> Answer:
    """Ask the leader to end maintenance, and return its reply."""
    await daemon.host_services.catch_up()
    ledger = daemon.node.ledger
    old = ledger.maintenance.get(record_key(request.group, request.node))
    reply = await daemon.request(request)
    if old is not None and not request.node and end_suspensions(old, request.which, request.record) == old:
        return {**reply, "changed": False}
    return reply
