"""The errors that an operator reads: what happened, on which object, what to do about it."""

from __future__ import annotations

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Mapping


class SundogError(Exception):
    """Base of everything Sundog raises on purpose.

    `what` is one sentence with the object's name in it; `remedy` is what the operator can do, ready to type where
    possible; `said` is the last line the command behind it printed, if there was one.

    Programs decide by `code` and `fields`, never by the sentence. A class gives its errors a code, and a single error
    may have a more exact one. Codes are fixed for ever (docs/reference/control.md); fields hold JSON values.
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
            text += f" (it said: {self.said})"
        if self.remedy:
            text += f"; {self.remedy}"
        return text


class ConfigProblem(SundogError):
    """The configuration is wrong: retrying cannot help (SMF exit status 96)."""

    code = "invalid"


class NotPermitted(SundogError):
    """The cluster has not given this node the right to start the group (SMF exit status 95)."""

    code = "not-permitted"


class NoThread(SundogError):
    """This host cannot start another thread."""

    def __init__(self, error: RuntimeError) -> None:
        super().__init__("no thread can be started", "prstat -s rss and swap -s tell what fills this host", str(error))
