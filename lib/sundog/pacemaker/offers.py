"""Lists the operations that the agent offers, and the reason for each one that it does not."""

from collections.abc import Mapping
from typing import Any

from sundog.control.operation_table import CLUSTER_REQUESTS, OPERATIONS, ROOT
from sundog.control.operation_table import UNSUPPORTED as CODE
from sundog.control.replies.common import UnsupportedOperation
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.pacemaker.model import TopResource

OFFERED = (
    *("status", "watch", "explain", "resources", "drain-status", "request", "maintain"),
    *("log", "journal", "note", "rights", "allow", "alerts", "alert-test", "alert-report", "alert-receipts"),
    *("incidents", "outages", "availability"),
)
_GENERAL_REASON = msg("Sundog does not offer this for a Pacemaker cluster; use pcs or crm")
_REASONS = {
    msg("Pacemaker keeps the configuration of this cluster; change it with pcs or crm"): (
        *("apply", "rollback", "diff", "check", "export", "versions", "inventory", "node-replace"),
        *("secrets", "secret-set", "secret-remove"),
    ),
    msg("Pacemaker fences the nodes of this cluster; use stonith_admin"): ("fence", "fence-test"),
    msg("Corosync has the votes and links of this cluster; use corosync-quorumtool and corosync-cfgtool"): (
        *("quorum", "quorum-force", "links", "silent-nodes"),
    ),
    msg("the agent does not time the steps of a move; see 'sundog log'"): ("timeline",),
    msg("Pacemaker recovers nothing that is in maintenance, even if its node fails"): ("maintain:fail_over",),
    msg("Pacemaker has no forced stop; repeat the request without --force"): (
        "request:move-anyway",
        "request:offline-anyway",
    ),
}


class Unsupported(SundogError):
    """The operation is not offered for this cluster or group."""

    code = CODE


def _find_reason(key: str) -> str:
    return next((reason for reason, keys in _REASONS.items() if key in keys), _GENERAL_REASON)


#: The field `unsupported` of the status. It leaves out the operations that only daemons and root may request.
UNSUPPORTED: dict[str, UnsupportedOperation] = {
    key: {"code": CODE, "reason": _find_reason(key)}
    for key in (
        *(name for name, operation in OPERATIONS.items() if name not in OFFERED and operation.right != ROOT),
        *(f"request:{request}" for request in ("restart", "explain", *CLUSTER_REQUESTS)),
        "maintain:fail_over",
    )
}


def check_offered(name: str, fields: Mapping[str, Any]) -> None:
    """Raise Unsupported unless the agent offers this request."""
    keys = [name, f"{name}:{fields.get('request')}", *(f"{name}:{field}" for field in fields if fields[field])]
    for key in keys:
        if key in UNSUPPORTED or name not in OFFERED:
            raise Unsupported(_find_reason(key), fields={"op": key})


def describe_unmovable(resource: TopResource) -> UnsupportedOperation:
    reason = msg(
        "{group} is a {kind}, whose instances Pacemaker places; to empty a node, drain it",
        group=resource.id,
        kind=resource.kind,
    )
    return {"code": CODE, "reason": reason}
