"""Sundog's base exceptions. Each names the object, the problem and the remedy for the operator."""

from __future__ import annotations

from sundog.messages import join, msg

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any

#: The lowest layers do not know the platform, so their remedies name the commands of both.
CHECK_MEMORY = msg("check memory use with 'prstat -s rss' and 'swap -s', or on Linux with 'free -m'")


class SundogError(Exception):
    """The base class of all errors that Sundog raises on purpose.

    `what` is one sentence that names the object. `remedy` is the operator's next step, if possible as a command to
    type. `said` is the last line of output of the command that failed, if there was one.

    Programs decide by `code` and `fields`, never by the sentence. A class gives its errors a code, and a single error
    may have a more specific one. Codes never change (docs/reference/control.md). Fields hold JSON values.
    """

    code = "failed"
    fields: Mapping[str, Any] = {}

    def __init__(
        self,
        what: str,
        remedy: str = "",
        said: str | None = None,
        *,
        code: str = "",
        fields: Mapping[str, Any] | None = None,
    ) -> None:
        super().__init__(what)
        self.what = what
        self.remedy = remedy
        self.said = said
        if code:
            self.code = code
        if fields:
            self.fields = fields

    def answer(self) -> dict[str, Any]:
        """Return the error as the control socket, the HTTP API and --json report it."""
        answer = {"ok": False, "error": self.what, "remedy": self.remedy, "code": self.code}
        return {**answer, "fields": dict(self.fields)} if self.fields else answer

    def __str__(self) -> str:
        text = self.what
        if self.said:
            text = msg("{what} (output: {output})", what=text, output=self.said)
        return join("; ", (text, self.remedy)) if self.remedy else text


class ConfigProblem(SundogError):
    """The configuration is wrong, so a retry cannot help (SMF exit status 96)."""

    code = "invalid"


class NotPermitted(SundogError):
    """The cluster has not given this node the right to start the group (SMF exit status 95)."""

    code = "not-permitted"


class NoThread(SundogError):
    """This host cannot start another thread."""

    def __init__(self, error: RuntimeError) -> None:
        super().__init__(msg("cannot start a thread"), CHECK_MEMORY, str(error))
