"""Login sessions. They are kept in memory, so a restart of the console ends them."""

import re
import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass

from sundog.console.coordinator_connections import PORT
from sundog.control.operation_table import CONFIGURE

#: A browser accepts a cookie with this prefix only over HTTPS, and only for this host.
COOKIE = "__Host-sundog"
MAX_SESSIONS_PER_USER = 20


def cookie_name(host: str) -> str:
    """Return the name of the session cookie for this Host header.

    The name includes the port, because all ports of a host share cookies, and consoles behind ssh tunnels are all on
    localhost.
    """
    port = re.search(r":([0-9]{1,5})$", host)
    return f"{COOKIE}-{port[1]}" if port and int(port[1]) != PORT else COOKIE


@dataclass
class Session:
    """A user's session. The session of a bearer token has no `key`, and lasts for one request."""

    user: str
    key: str = ""
    csrf: str = ""
    began_at: float = 0.0
    used_at: float = 0.0
    #: The person who logged in with OpenID Connect. Several people may share the account `user`.
    person: str = ""
    #: The person's groups in `oidc.rights`, if the person has no account.
    memberships: tuple[str, ...] = ()
    #: The ID of a token that was created in the page, and the highest right that the token may use.
    token_id: str = ""
    limit: str = CONFIGURE
    #: The user ID that the account had at the login. A token of console.yaml has none.
    uid: int | None = None

    @property
    def name(self) -> str:
        """The name that the page and the journal show. It need not be an account, so never look rights up by it."""
        return self.person if self.memberships else self.user


class Sessions:
    def __init__(self, idle_s: float, longest_s: float, clock: Callable[[], float] = time.monotonic) -> None:
        self._idle_s = idle_s
        self._longest_s = longest_s
        self._clock = clock
        self.open: dict[str, Session] = {}

    def begin(self, user: str, person: str = "", memberships: tuple[str, ...] = (), uid: int | None = None) -> Session:
        self.open = {key: other for key, other in self.open.items() if self.is_valid(other)}
        own = [other for other in self.open.values() if (other.user, other.person) == (user, person)]
        if len(own) >= MAX_SESSIONS_PER_USER:
            self.end(min(own, key=lambda other: other.used_at))
        session = Session(
            user,
            secrets.token_urlsafe(32),
            secrets.token_urlsafe(32),
            self._clock(),
            self._clock(),
            person,
            memberships,
            uid=uid,
        )
        self.open[session.key] = session
        return session

    def find(self, key: str) -> Session | None:
        session = self.open.get(key)
        return session if session is not None and self.is_valid(session) else None

    def touch(self, session: Session) -> None:
        session.used_at = self._clock()

    def is_valid(self, session: Session) -> bool:
        return (
            not session.key
            or session.key in self.open
            and self._clock() < min(session.used_at + self._idle_s, session.began_at + self._longest_s)
        )

    def end(self, session: Session) -> None:
        self.open.pop(session.key, None)
