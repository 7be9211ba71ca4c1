"""Maps the status of an SMB reply to a check result (NTSTATUS: MS-ERREF, 2.3.1)."""

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, TargetMissing
from sundog.unavailability import UnavailableCode

TEST_FILE = "sundog-monitor.tmp"
FAILURES = {
    0xC0000185: msg("I/O error"),
    0xC00000E9: msg("I/O error"),
    0xC0000032: msg("the disk is corrupt"),
    0xC000026E: msg("the volume is not mounted"),
}
TRANSIENT_ERRORS = {
    0xC000009A: msg("no free connection"),
    0xC00000D0: msg("no free connection"),
    0xC0000043: msg("the file is in use"),
    0xC00000CF: msg("sharing is paused"),
}
MISSING = {
    0xC00000CC: msg("no such share"),
    0xC00000C9: msg("the share was removed"),
    0xC0000034: msg("its directory does not exist"),
    0xC000003A: msg("its directory does not exist"),
}
#: These errors, and any that are not listed, are for an operator to correct.
CONFIG_ERRORS = {
    0xC0000022: msg("access denied"),
    0xC000007F: msg("no space left"),
    0xC00000A2: msg("read-only"),
    0xC000005E: msg("no domain controller answers"),
    0xC000006D: msg("wrong user or password"),
    0xC0000071: msg("the password has expired"),
    0xC0000072: msg("the account is disabled"),
    0xC0000234: msg("the account is locked"),
    0xC0000418: msg("NTLM is disabled, and the monitor cannot use Kerberos"),
}
#: The statuses that other clients get too.
UNAVAILABLE: dict[int, UnavailableCode] = {
    0xC000009A: "no-connection",
    0xC00000D0: "no-connection",
    0xC00000CF: "not-ready",
    0xC000007F: "no-space",
    0xC00000A2: "read-only",
}
LOGIN_REFUSED = msg("the server refuses the login")
LOGIN_REMEDY = msg("correct user and password_file, or unlock the account")


class LibraryError(Exception):
    """An SMB library has failed for a reason of its own, so another library may succeed."""


class ClosedDuringLogin(LibraryError):
    """The server closed the connection during the login. It may only be rejecting this library's options."""


def describe_status(status: int) -> str:
    return {**FAILURES, **TRANSIENT_ERRORS, **MISSING, **CONFIG_ERRORS}.get(
        status, msg("status 0x{status:08x}", status=status)
    )


def error_for_status(status: int, what: str, remedy: str) -> SundogError:
    """Return the error for a failed file operation.

    `what` describes the operation, and `remedy` applies to a refusal.
    """
    text = msg("{what}: {status}", what=what, status=describe_status(status))
    if status in FAILURES:
        return CheckFailed(text)
    if status in MISSING:
        return TargetMissing(text, msg("correct share, or share the directory again"))
    if status in TRANSIENT_ERRORS:
        return CheckInconclusive(text, unavailable=UNAVAILABLE.get(status))
    return CheckInconclusive(text, remedy, tells=True, unavailable=UNAVAILABLE.get(status))
