"""Repeats a check whose server could not be verified as configured, without verification and without the password.

Neither a restart nor a failover would fix a certificate, so that alone is only a warning. The second check still finds
a server that is down or broken. What it cannot see without a login is unknown, never bad.
"""

import time
from collections.abc import Callable
from typing import Any, NamedTuple

from sundog.messages import msg
from sundog.monitor.parts.check_errors import CertificateUntrusted, CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.unavailability import Unavailability

Check = Callable[[Any, CheckContext], str]

#: A refused login must not count against the monitor's own account.
NO_USER = "sundog-no-such-user"
#: The keys that have no meaning without the login.
_LOGIN_KEYS = ("user", "password_file", "directory", "entry")
_FIRST_PAUSE_S = 60.0


class _Rejection(NamedTuple):
    """A failed verification. It stands until `repeat_at`, or until the server shows another `certificate`."""

    reason: str
    unavailable: Unavailability | None
    pause_s: float
    repeat_at: float
    certificate: bytes | None = None


_rejections: dict[object, _Rejection] = {}  # by the monitor's parameters and zone


def check_as_configured(check: Check, params: Any, call: CheckContext, limits_attempts: bool = False) -> str:
    """Run a type's check, and return its summary.

    `limits_attempts` is for a server that blocks a host after many failed handshakes without a login between them. The
    pause between two attempts to verify the same certificate then doubles each time.
    """
    key = (params, call.zone)
    remembers = limits_attempts and call.reserve is not None and params.password_file is not None
    rejection = _rejections.pop(key, None) if remembers else None
    if rejection is None or time.monotonic() >= rejection.repeat_at:
        try:
            return check(params, call)
        except CertificateUntrusted as error:
            pause_s = 2 * rejection.pause_s if rejection else _FIRST_PAUSE_S
            rejection = _Rejection(error.what, call.unavailable, pause_s, time.monotonic() + pause_s)
    call.warn(rejection.reason)
    call.unavailable = rejection.unavailable
    call.trusts = True
    try:
        if getattr(params, "password_file", None) is None:
            return check(params, call)
        return _check_without_login(check, params, call)
    finally:
        if remembers and rejection.certificate in (None, call.certificate):
            _rejections[key] = rejection._replace(certificate=call.certificate)


def _check_without_login(check: Check, params: Any, call: CheckContext) -> str:
    anonymous = params._replace(**{key: None for key in _LOGIN_KEYS if key in params._fields})
    if "user" not in params._field_defaults:  # a database has no check without a user
        anonymous = anonymous._replace(user=NO_USER, level="connect")
    call.warn(msg("the password is not sent; correct the certificate, or set 'certificate' to its file"))
    try:
        return check(anonymous, call)
    except CheckFailed:
        if not call.may_need_login:
            raise
    except CheckInconclusive as error:
        if not error.tells or error.unavailable is not None:
            raise
    raise CheckInconclusive(msg("the server responds, but cannot be checked without a login"), tells=True)
