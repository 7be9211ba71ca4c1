"""What status tells of time-outs, stopped coordinators and versions, as plain values for JSON."""

from typing import cast

from sundog.config.model import Timing
from sundog.control.replies.status import ActiveTimeouts, MaintenanceEntry, MaintenanceScope, NodeSoftware
from sundog.core.ledger import upkeep
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.timeouts import subject
from sundog.version import VERSION


def timeouts(ledger: Ledger, timing: Timing) -> ActiveTimeouts:
    return {"timeout_s": timing.timeout_s, "lease_s": ledger.lease_s(timing), "wait_s": ledger.wait_s(timing)}


def suspensions(ledger: Ledger) -> list[MaintenanceEntry]:
    """Return the suspensions and drains, as rows of `maintenance`."""
    return [
        {
            "what": upkeep.subject(name),
            "done": upkeep.done(name),
            "reason": one.reason,
            "by": one.by,
            "since": one.since,
            "until": one.until or None,
            "fail_over": one.fails_over,
            "scope": cast(MaintenanceScope, upkeep.scope(name)),
        }
        for name, one in sorted(ledger.upkeep.items())
    ]


def stretches(ledger: Ledger) -> list[MaintenanceEntry]:
    """As rows of `maintenance`."""
    return [
        {
            "what": subject(group),
            "done": f"stretched {one.factor:g} times",
            "reason": one.reason,
            "by": one.by,
            "since": one.since,
            "until": one.until,
            "fail_over": True,
            "factor": one.factor,
            "group": group,
            "scope": {"node": "", "group": group, "name": ""},
        }
        for group, one in sorted(ledger.stretches.items())
    ]


def of_node(ledger: Ledger, name: str, me: str) -> NodeSoftware:
    """`run` changes with every start of the node's coordinator that the leader has heard of."""
    member = ledger.members.get(name)
    return {
        "version": VERSION if name == me else ledger.releases.get(name) or None,
        "run": None if member is None else member.incarnation,
        "detached": name in ledger.detached,
    }
