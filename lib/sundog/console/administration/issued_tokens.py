"""The API tokens that users create in the page. Only a hash of each secret is stored.

A token holds no rights. It acts for its maker, whose rights are looked up at each request, and `access` can only narrow
them. A secret has 256 random bits, so a fast hash without salt is enough.
"""

import hashlib
import os
import secrets
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple

from sundog.console.administration.state_file import StateFile, StateUnavailable
from sundog.console.login.oidc_account_mapping import MappedLogin
from sundog.console.login.sessions import Session
from sundog.console.settings import CONSOLE, METRICS
from sundog.control.operation_table import CONFIGURE, MANAGE, READ
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg

ACCESS_LEVELS = (METRICS, READ, MANAGE, CONFIGURE, CONSOLE)
DAY_S = 86400
MAX_LIFETIME_S = 365 * DAY_S
#: The console learns only at a login that a person has left a group at the provider.
MAX_SINGLE_SIGN_ON_LIFETIME_S = 30 * DAY_S
MAX_TOKENS_PER_USER = 50
#: Keeps a user from pushing other entries out of the audit journal.
MAX_CREATIONS_PER_HOUR = 100
#: Lets a scanner for leaked secrets recognise a token.
PREFIX = "sundog_"
_KEEP_EXPIRED_S = 30 * DAY_S
_USE_RESOLUTION_S = 3600


class IssuedToken(NamedTuple):
    """Times are in seconds since 1970. `user`, `person`, `memberships` and `uid` are those of the maker's session.

    A token of 0.7.0 or earlier has no `uid` until it is bound.
    """

    id: str
    name: str
    digest: str
    access: str
    user: str
    person: str
    memberships: tuple[str, ...]
    created: int
    expires: int
    used: int = 0
    uid: int | None = None

    @property
    def owner(self) -> str:
        return self.person or self.user

    def belongs_to(self, session: Session) -> bool:
        """Return whether the session is the maker's. People who share an account do not share tokens."""
        return self.person == session.person and (bool(self.person) or self.user == session.user)

    def has_expired(self) -> bool:
        return time.time() >= self.expires

    def login(self) -> MappedLogin:
        return MappedLogin(self.user, self.person, self.memberships)

    def session(self) -> Session:
        limit = self.access if self.access in (MANAGE, CONFIGURE) else READ
        return Session(
            self.user, person=self.person, memberships=self.memberships, token_id=self.id, limit=limit, uid=self.uid
        )

    def plain(self) -> Answer:
        return {
            "id": self.id,
            "name": self.name,
            "access": self.access,
            "owner": self.owner,
            "created": self.created,
            "expires": self.expires,
            "expired": self.has_expired(),
            "used": self.used or None,
        }


def _parse(record: Any) -> IssuedToken:
    texts = (str(record[key]) for key in ("id", "name", "digest", "access", "user", "person"))
    times = {key: int(record[key]) for key in ("created", "expires", "used")}
    uid = None if record.get("uid") is None else int(record["uid"])
    return IssuedToken._make((*texts, tuple(map(str, record["memberships"])), *times.values(), uid))


def _hash(secret: str) -> str:
    return hashlib.sha256(secret.encode(errors="replace")).hexdigest()


class IssuedTokens:
    def __init__(self, directory: str) -> None:
        self._file = StateFile(os.path.join(directory, "tokens.json"), _parse)
        self._creations: list[tuple[float, str]] = []  # the monotonic time, and the owner

    def all(self) -> list[IssuedToken]:
        """Return the tokens, with those that expired lately. Raise `StateUnavailable` if their file is damaged."""
        self._file.check()
        return [token for token in self._file.records if time.time() < token.expires + _KEEP_EXPIRED_S]

    def find(self, secret: str) -> IssuedToken | None:
        digest = _hash(secret)
        return next((token for token in self._file.records if token.digest == digest), None)

    def is_valid(self, token_id: str) -> bool:
        return any(token.id == token_id and not token.has_expired() for token in self._file.records)

    def create(self, maker: Session, name: str, access: str, lifetime_s: int) -> tuple[IssuedToken, str]:
        """Store a new token, and return it with its secret. Raise `SundogError` if it cannot be created."""
        own = [token for token in self.all() if token.belongs_to(maker)]
        if any(token.name == name for token in own):
            raise SundogError(
                msg("you have a token named {name}", name=name), msg("choose another name, or revoke that token")
            )
        if len(own) >= MAX_TOKENS_PER_USER:
            raise SundogError(
                msg("you have {count} tokens, which is the limit", count=len(own)), msg("revoke one of them")
            )
        self._count_creation(maker.person or maker.user)
        secret = PREFIX + secrets.token_urlsafe(32)
        now = int(time.time())
        token = IssuedToken(
            id=secrets.token_hex(8),
            name=name,
            digest=_hash(secret),
            access=access,
            user=maker.user,
            person=maker.person,
            memberships=maker.memberships,
            created=now,
            expires=now + lifetime_s,
            uid=maker.uid,
        )
        self._file.write([*self.all(), token], IssuedToken._asdict)
        return token, secret

    def _count_creation(self, owner: str) -> None:
        now = time.monotonic()
        self._creations = [(at, user) for at, user in self._creations if at > now - 3600]
        if sum(user == owner for _, user in self._creations) >= MAX_CREATIONS_PER_HOUR:
            raise SundogError(
                msg(
                    "you have created {max_creations_per_hour} tokens within an hour",
                    max_creations_per_hour=MAX_CREATIONS_PER_HOUR,
                ),
                msg("try again later"),
            )
        self._creations.append((now, owner))

    def revoke(self, token: IssuedToken) -> None:
        """Remove a token. If that cannot be stored, refuse it until the next start, and raise `StateUnavailable`."""
        try:
            self._file.write([other for other in self.all() if other.id != token.id], IssuedToken._asdict)
        except StateUnavailable as error:
            self._update(lambda other: _expired(other) if other.id == token.id else other)
            raise StateUnavailable(
                msg("{what}; the token is refused now, but would work again after a restart", what=error.what),
                error.remedy,
            ) from None

    def note_use(self, token: IssuedToken) -> None:
        now = int(time.time())
        if now >= token.used + _USE_RESOLUTION_S:
            self._update(lambda other: other._replace(used=now) if other.id == token.id else other)

    def follow_login(self, login: MappedLogin) -> None:
        """Give a person's tokens the account and the groups that the person has now."""

        def renew(token: IssuedToken) -> IssuedToken:
            if token.person != login.person:
                return token
            uid = token.uid if token.user == login.account else None
            return token._replace(user=login.account, memberships=login.memberships, uid=uid)

        self._update(renew)

    def list_unbound_users(self) -> set[str]:
        return {token.user for token in self._file.records if token.uid is None and not token.memberships}

    def bind(self, user: str, uid: int) -> None:
        """Tie the user's tokens that have no user ID to the account that has the name now."""
        self._update(lambda token: token._replace(uid=uid) if (token.user, token.uid) == (user, None) else token)

    def expire_all_of(self, person: str) -> None:
        self._update(lambda token: _expired(token) if token.person == person else token)

    def _update(self, change: Callable[[IssuedToken], IssuedToken]) -> None:
        """Change the tokens in memory, and on disk if possible."""
        changed = [change(token) for token in self._file.records]
        if changed != self._file.records:
            self._file.records = changed
            with suppress(StateUnavailable):
                self._file.write(changed, IssuedToken._asdict)


def _expired(token: IssuedToken) -> IssuedToken:
    return token._replace(expires=min(token.expires, int(time.time())))
