"""Replies and parts of replies that several subjects share."""

from typing import Annotated, Literal, NotRequired, TypedDict

from sundog.json_types import Plain


class Reply(TypedDict):
    """A successful reply. Most operations add fields to it."""

    ok: Annotated[Literal[True], "Always true."]


class ErrorReply(TypedDict):
    """The reply to a request that failed or was refused."""

    ok: Annotated[Literal[False], "Always false."]
    error: Annotated[str, "The problem, for people."]
    remedy: Annotated[str, "The next step; may be empty."]
    code: Annotated[str, "The error code, for programs."]
    fields: NotRequired[Annotated[Plain, "Data that belongs to the code."]]
    denied: NotRequired[Annotated[bool, "True if the caller does not have the right."]]
    withheld: NotRequired[Annotated[bool, "True if a permit is withheld, and the SMF instance must stay disabled."]]
    again: NotRequired[Annotated[bool, "True if a permit is only delayed, and the method must ask again."]]


class TextReply(Reply):
    """A confirmation."""

    text: Annotated[str, "The result, for people."]


class ChangedReply(Reply):
    """Reports whether the request changed anything."""

    changed: Annotated[bool, "False if there was nothing to do."]


class UnsupportedOperation(TypedDict):
    """An operation that is not offered. A request for it is refused with this code and reason."""

    code: Annotated[str, "The error code of the refusal."]
    reason: Annotated[str, "The reason, for people."]


class StateCause(TypedDict):
    """The cause of a group's state or of a failure. A field is present only if the code uses it."""

    code: Annotated[str, "The cause code."]
    node: NotRequired[Annotated[str, "The node concerned."]]
    group: NotRequired[Annotated[str, "Another group concerned."]]
    resource: NotRequired[Annotated[str, "The resource concerned."]]
    monitor: NotRequired[Annotated[str, "The monitor concerned."]]
    detail: NotRequired[Annotated[str, "Text for people, often from an operator or a command."]]


class UnavailableStatus(TypedDict):
    """The reason why clients cannot work, although no recovery starts."""

    code: Annotated[str, "The kind of reason, such as `no-commit` or `no-space`."]
    detail: Annotated[str, "The check's diagnosis, for people."]


class CheckStatus(TypedDict):
    """The health state of one resource or monitor."""

    state: Annotated[str, "`good`, `bad`, `unknown`, `waiting` (no result yet) or `off` (not checked on this node)."]
    said: Annotated[str, "The output of the last health check."]
    for_s: Annotated[float, "Seconds in this state."]
    age_s: NotRequired[Annotated[float | None, "Seconds since the last completed check; null before the first."]]
    warning: NotRequired[Annotated[str, "A warning that causes no recovery action."]]
    warning_code: NotRequired[Annotated[str, "The kind of the warning, such as `pool-filling`, if it has one."]]
    unverified: NotRequired[Annotated[bool, "True for a new monitor that has had no good result yet."]]
    unavailable: NotRequired[Annotated[UnavailableStatus, "Present while the check finds that clients cannot work."]]


class MonitorStatus(CheckStatus):
    """The health state of a monitor."""

    type: Annotated[str, "The monitor type."]
    resource: NotRequired[Annotated[str, "The resource that a group's monitor checks; may be empty."]]
    acts: NotRequired[
        Annotated[
            bool, "False if a failure causes no recovery action: the monitor is frozen, or a member of `any` or `all`."
        ]
    ]


class LayoutFailure(TypedDict):
    """A node that cannot set up SMF instances."""

    node: Annotated[str, "The node."]
    group: Annotated[str | None, "The group; null if the node cannot apply the configuration at all."]
    cause: Annotated[str, "The reason, for people."]


class FenceDeviceStatus(TypedDict):
    """One fence device of a node."""

    device: Annotated[str, "The name of the device."]
    type: Annotated[str, "The device type."]
    state: Annotated[
        str,
        "The power state at the last test, or `unknown`, `untested`, `remote` if another site tests it, "
        "or `operator` for manual fencing.",
    ]
    error: Annotated[str, "The reason why the last test failed; empty otherwise."]
    tested: Annotated[str, "The time of the last test; empty before the first."]
    took_s: NotRequired[Annotated[float, "The duration of the reading in the last test, if the device was contacted."]]
    guest: NotRequired[
        Annotated[
            str,
            "For a tested hypervisor, how its guest's UUID compares with the node's: "
            "`match`, `mismatch`, `duplicate` or `unknown`.",
        ]
    ]
    guest_text: NotRequired[Annotated[str, "The result of that comparison, for people."]]
    verified: NotRequired[
        Annotated[
            bool,
            "True if a reading of `off` from this device starts a failover before the lease expires. "
            "Absent if the device cuts no power, or if this node does not verify it.",
        ]
    ]
    why_unverified: NotRequired[Annotated[str, "The reason why no device of the node is verified, for people."]]
