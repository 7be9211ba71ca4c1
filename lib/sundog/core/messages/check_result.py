"""The confirmed result of a health check, as it passes from monitord through the coordinator to the core.

monitord sends it as the control socket's `found` request. The two programs may be of different releases during an
upgrade, so the keys of that request are fixed.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog.kinds import RESTART, RecoveryAction
from sundog.unavailability import Unavailability

GOOD = "good"
BAD = "bad"
UNKNOWN = "unknown"


class CheckResult(NamedTuple):
    """The result of a resource's own health check, or of a monitor."""

    state: str
    message: str  # the check's message
    action: str = RESTART  # a RecoveryAction; a third-party type may give its plain string
    warning: str = ""
    identities: Mapping[str, str] = {}  # the resource's identity: "pool tank" -> GUID
    definition_key: str = ""  # the key of the monitor's definition (monitord/check_fingerprints.py)
    unverified: bool = False  # a new monitor that has had no good result, and so starts no recovery yet
    unavailable: Unavailability | None = None  # clients cannot work, although the state is good or unknown
    failed_services: tuple[str, ...] = ()  # the FMRIs of the services that explain a bad result
    warning_code: str = ""  # the `code` of the state that has the warning

    @property
    def warning_key(self) -> str:
        """The warning without its digits, so that "96 % full" and "97 % full" are logged once."""
        return "".join(letter for letter in self.warning if not letter.isdigit())


def failed_check(reason: str, action: str = RESTART) -> CheckResult:
    """Return a bad result with this reason and recovery action."""
    return CheckResult(BAD, reason, action)


def to_request(result: CheckResult, group: str, epoch: int, resource: str, failing_s: float) -> dict[str, Any]:
    """Return the `found` request for a result. `failing_s` is the time since the check last found no fault."""
    request: dict[str, Any] = {
        "op": "found",
        "group": group,
        "epoch": epoch,
        "resource": resource,
        "state": result.state,
        "said": result.message,
        "cure": result.action,
        "known": dict(result.identities),
        "warning": result.warning,
    }
    if result.definition_key:
        request["question"] = result.definition_key
    if result.unverified:
        request["unverified"] = True
    if result.unavailable is not None:
        request["unavailable"], request["unavailable_detail"] = result.unavailable
    if result.failed_services:
        request["failed_services"] = list(result.failed_services)
    if result.warning_code:
        request["warning_code"] = result.warning_code
    if result.state == BAD or result.unavailable is not None:
        request["failing_s"] = round(failing_s, 3)
    return request


def from_request(request: Mapping[str, Any]) -> CheckResult:
    """Return the result in a `found` request, which control/operation_table.py has validated and completed with
    defaults.
    """
    return CheckResult(
        request["state"],
        request["said"],
        RecoveryAction(request["cure"]),
        request["warning"],
        request["known"],
        request["question"],
        request["unverified"],
        Unavailability(request["unavailable"], request["unavailable_detail"]) if request.get("unavailable") else None,
        tuple(request.get("failed_services", ())),
        request.get("warning_code", ""),
    )
