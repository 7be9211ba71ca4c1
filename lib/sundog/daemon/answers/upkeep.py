"""What status tells of time-outs, stopped coordinators and versions, as plain values for JSON."""

from sundog.config.model import Timing
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.timeouts import subject
from sundog.json_types import Plain
from sundog.version import VERSION


def timeouts(ledger: Ledger, timing: Timing) -> Plain:
    return {"timeout_s": timing.timeout_s, "lease_s": ledger.lease_s(timing), "wait_s": ledger.wait_s(timing)}


def stretches(ledger: Ledger) -> list[Plain]:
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


def of_node(ledger: Ledger, name: str, me: str) -> Plain:
    """`run` changes with every start of the node's coordinator that the leader has heard of."""
    member = ledger.members.get(name)
    return {
        "version": VERSION if name == me else ledger.releases.get(name) or None,
        "run": None if member is None else member.incarnation,
        "detached": name in ledger.detached,
    }
