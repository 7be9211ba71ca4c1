"""Records when one neighbour has answered, and when it has not. Times are on the loop's clock."""

from sundog.core.member._gaps import WINDOW_S
from sundog.core.member.reachability import Contact


class AnswerLog:
    """Before the first answer, the start of the record stands for it."""

    def __init__(self, at: float) -> None:
        self._first_at = at  # the first answer after the previous silence
        self.last_at = at
        self._changes = [at]  # as in `Contact.changes_s`

    @property
    def is_missing(self) -> bool:
        return len(self._changes) % 2 == 0

    def has_gaps(self, now: float) -> bool:
        return self.is_missing or (len(self._changes) > 1 and self._changes[-1] > now - WINDOW_S)

    def record_answer(self, at: float, silent_after_s: float) -> None:
        if at - self.last_at > silent_after_s:
            self._first_at = at
        self.last_at = max(at, self.last_at)
        if self.is_missing and at <= self._changes[-1]:
            self._changes.pop()  # the answer was only late
        elif self.is_missing:
            self._changes.append(at)

    def record_miss(self, at: float) -> None:
        if not self.is_missing:
            self._changes.append(at)
        while len(self._changes) > 2 and self._changes[2] < at - WINDOW_S:
            del self._changes[:2]

    def restart(self, at: float) -> "AnswerLog":
        """Return an empty record. A gap goes on, because only an answer ends it."""
        log = AnswerLog(at)
        if self.is_missing:
            log.record_miss(at)
        return log

    def to_contact(self, now: float, is_router: bool, silent_after_s: float) -> Contact:
        changes_s = tuple(now - at for at in self._changes)
        return Contact(now - self.last_at, now - self._first_at, is_router, silent_after_s, changes_s)
