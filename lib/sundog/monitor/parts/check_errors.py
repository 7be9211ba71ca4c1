"""The errors with which a monitor reports a bad or unknown result, and the quoting of server output in messages."""

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system._known_secrets import remove_known
from sundog.system._whole_lines import keep_start
from sundog.text import masked, printable, shorten
from sundog.unavailability import UnavailableCode

MAX_QUOTE_LENGTH = 120
_MAX_SCANNED_LENGTH = 8192


class CheckFailed(SundogError):
    """The server reports a failure or is not running. The result is bad."""


class CheckInconclusive(SundogError):
    """The check has not passed, but gives no reason for a restart. The result is unknown.

    `silent` is True if the server sent no byte at all. `tells` is True if an operator must correct the problem, which
    is then also reported as a warning. `unavailable` is set if the reply shows that clients cannot work either.
    """

    def __init__(
        self,
        what: str,
        remedy: str = "",
        silent: bool = False,
        tells: bool = False,
        unavailable: UnavailableCode | None = None,
    ) -> None:
        super().__init__(what, remedy)
        self.silent = silent
        self.tells = tells
        self.unavailable = unavailable


class TargetMissing(CheckInconclusive):
    """The server lacks the page, share, entry or table. The result is bad if the same check has been good before."""

    def __init__(self, what: str, remedy: str = "") -> None:
        super().__init__(what, remedy, tells=True)


class ResponseStalled(CheckInconclusive):
    """The server began to respond and then stopped, because it hangs or is under heavy load."""


class CertificateUntrusted(SundogError):
    """Clients would not trust the server's certificate."""


def quote_output(received: bytes | str) -> str:
    """Return server output quoted for a message: printable, shortened, and with secrets masked."""
    text = keep_start(received, _MAX_SCANNED_LENGTH)
    return f"'{shorten(masked(printable(remove_known(text)).strip()), MAX_QUOTE_LENGTH)}'"


def wrong_protocol_error(received: bytes, protocol: str) -> CheckInconclusive:
    return CheckInconclusive(
        msg("the server does not speak {protocol}: it sent {output}", protocol=protocol, output=quote_output(received)),
        msg("correct the monitor's port"),
        tells=True,
    )
