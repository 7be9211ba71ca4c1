"""Decides when a refused login to a fence device may be tried again.

A few failed logins lock the account on many devices, and then even the right password cannot fence. The devices of all
nodes may share one account, and every node uses it. So a refusal pauses all devices of its account, and the nodes tell
each other about it in their health reports. Fencing ignores those reports, and its own pauses are bounded.

A failure of an agent that shows no other cause is only a suspected refusal. That has shorter pauses, and extends to
the account only when a second device fails. Times are seconds on the event loop's clock.
"""

import enum
import hashlib
from typing import NamedTuple

from sundog.config.model import FenceLevel
from sundog.config.sections.fence_agents import normalize_option
from sundog.secret.credential_files import credential_files_of

#: The pauses of fencing after its first, second and later refusals.
FENCE_PAUSES_S = (60.0, 300.0, 1200.0)
SUSPECTED_FENCE_PAUSES_S = (0.0, 30.0, 60.0, 300.0)
TEST_PAUSE_S = 24 * 3600.0
SUSPECTED_TEST_PAUSE_S = 1800.0  # the next hourly test goes ahead
#: One node alone may have a wrong file, and one device of an agent a wrong plug. Two point to the account.
CONFIRMATIONS = 2

_ACCOUNT_KEYS = ("agent", "address", "port", "user", "token")
_AGENT_TARGET_OPTIONS = ("plug", "port", "uuid", "nodename")

DeviceKey = tuple[str, FenceLevel]  # the node to be fenced, and one of its levels
FileStamps = tuple[object, ...]


class LoginPurpose(enum.Enum):
    READING = enum.auto()
    TEST = enum.auto()
    FENCING = enum.auto()


class RefusedLogin(NamedTuple):
    account: str
    error: str
    is_certain: bool
    stamps: FileStamps  # of the credential files, before the login
    at: float
    fence_tries: int
    may_retry: bool = False  # an operator has asked for it, or the files have changed


def account_of(level: FenceLevel) -> str:
    """Return an ID, equal on all nodes, for the servers and the credentials of a level. It depends on no secret."""
    params = level.params
    options = getattr(params, "options", ())
    parts = [
        level.type,
        *(str(getattr(params, key, "")) for key in _ACCOUNT_KEYS),
        *sorted(getattr(params, "hosts", ())),
        *sorted(f"{name}={value}" for name, value in options if normalize_option(name) not in _AGENT_TARGET_OPTIONS),
        *credential_files_of(params),
    ]
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()[:12]


class LoginLimits:
    """The logins of this node that were refused since their account last worked."""

    def __init__(self) -> None:
        self.refusals: dict[DeviceKey, RefusedLogin] = {}

    def of_account(self, level: FenceLevel) -> dict[DeviceKey, RefusedLogin]:
        account = account_of(level) if self.refusals else ""
        return {key: refusal for key, refusal in self.refusals.items() if refusal.account == account}

    def find_pause(self, now: float, key: DeviceKey, purpose: LoginPurpose) -> RefusedLogin | None:
        """Return the refusal that forbids this login now, if there is one."""
        recent = {
            other: refusal
            for other, refusal in self.of_account(key[1]).items()
            if not refusal.may_retry and now < refusal.at + _pause_s(refusal, purpose)
        }
        is_confirmed = len(recent) >= CONFIRMATIONS and purpose is not LoginPurpose.FENCING
        return recent.get(key) or next(
            (refusal for refusal in recent.values() if refusal.is_certain or is_confirmed), None
        )

    def record_refusal(
        self, now: float, key: DeviceKey, purpose: LoginPurpose, error: str, is_certain: bool, stamps: FileStamps
    ) -> None:
        earlier = [refusal for other, refusal in self.of_account(key[1]).items() if is_certain or other == key]
        tries = max((refusal.fence_tries for refusal in earlier if refusal.stamps == stamps), default=0)
        if purpose is LoginPurpose.FENCING:
            tries += 1
        self.refusals[key] = RefusedLogin(account_of(key[1]), error, is_certain, stamps, now, tries)

    def record_success(self, level: FenceLevel) -> None:
        for key in self.of_account(level):
            del self.refusals[key]

    def allow_retry(self, level: FenceLevel) -> None:
        """End the pause of the level's account. The other nodes keep theirs until a login has succeeded."""
        for key, refusal in self.of_account(level).items():
            self.refusals[key] = refusal._replace(may_retry=True)


def _pause_s(refusal: RefusedLogin, purpose: LoginPurpose) -> float:
    if purpose is LoginPurpose.READING:
        return float("inf")
    if purpose is LoginPurpose.TEST:
        return TEST_PAUSE_S if refusal.is_certain else SUSPECTED_TEST_PAUSE_S
    pauses = (0.0, *(FENCE_PAUSES_S if refusal.is_certain else SUSPECTED_FENCE_PAUSES_S))
    return pauses[min(refusal.fence_tries, len(pauses) - 1)]
