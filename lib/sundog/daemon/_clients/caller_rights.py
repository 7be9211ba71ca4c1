"""Identifies the clients of the control socket and looks up their rights.

A name service can hang, so lookups run in threads.
"""

import asyncio
import os
import pwd
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, NamedTuple

from sundog import platforms
from sundog.control.operation_table import OPTIONAL_TEXT, TEXT, BadRequest, RequestField, parse_field
from sundog.control.rights import ALL_RIGHTS, AUTHORISATIONS, CONSOLE_USER, Denied, Rights
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris import rbac
from sundog.system.run import run
from sundog.text import clean

CACHE_TTL_S = 5.0
MAX_LOOKUPS = 16
_LOOKUP_TIMEOUT_S = 20.0

Account = tuple[str, list[str]]  # name, authorisations


class Caller(NamedTuple):
    """The user behind a request.

    `by` is the user's name in the journal. It is empty for root, for whom the `by` field of the request is trusted.
    """

    user: str
    rights: Rights
    by: str = ""


def is_root(uid: int | None) -> bool:
    return uid in (0, os.geteuid())


def look_up_account(user_id: int | str) -> Account:
    """Return the name and the authorisations of a user, who is given by uid or name. Raises SundogError."""
    try:
        entry = pwd.getpwuid(user_id) if isinstance(user_id, int) else pwd.getpwnam(user_id)
    except KeyError:
        return str(user_id), []
    if entry.pw_name == CONSOLE_USER:
        return entry.pw_name, []
    if entry.pw_uid == 0:
        return entry.pw_name, ["solaris.*"]
    return entry.pw_name, platforms.current().accounts.list_authorisations(run, entry.pw_name)


class CallerDirectory:
    """Looks up callers, and caches their authorisations. `derive_rights` gets a user's name and authorisations."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, derive_rights: Callable[[str, Sequence[str]], Awaitable[Rights]]
    ) -> None:
        self._loop = loop
        self._derive_rights = derive_rights
        self._cache: dict[int | str, tuple[float, asyncio.Future[Account | SundogError]]] = {}

    async def identify(self, uid: int, request: Mapping[str, Any]) -> Caller:
        """Return the caller of a request. Raises SundogError.

        Root and the console may act for another user, with the fields `as_user` and `origin`. A person from single
        sign-on may have no account. The request then names the person and the rights, and `as_user` is the console's
        own account.
        """
        client = Caller("root", ALL_RIGHTS) if is_root(uid) else await self._look_up(uid)
        is_trusted = is_root(uid) or client.user == CONSOLE_USER
        if "as_user" not in request:
            return client._replace(rights=Rights(read=True)) if client.user == CONSOLE_USER else client
        if not is_trusted:
            raise Denied(msg("{user} may not act on behalf of another user", user=client.user))
        user = parse_field("as_user", OPTIONAL_TEXT, request)
        origin = parse_field("origin", OPTIONAL_TEXT, request)
        if not rbac.is_user_name(user):
            raise BadRequest(msg("as_user is not a valid user name"))
        if user == CONSOLE_USER and "as_person" in request:
            caller = _read_person(request)
            user = caller.user
        else:
            caller = await self._look_up(user)
        # text.py reads this stored form of an author, and language/authors.py translates it.
        return caller._replace(by=f"{user} from {clean(origin, 200)}" if origin else user)

    def clear_cache(self) -> None:
        """Drop the cached lookups after rights have changed."""
        self._cache.clear()

    async def _look_up(self, user_id: int | str) -> Caller:
        now = self._loop.time()
        self._cache = {
            key: (at, lookup)
            for key, (at, lookup) in self._cache.items()
            if now < at + CACHE_TTL_S or not lookup.done()
        }
        if user_id not in self._cache:
            if sum(not lookup.done() for _, lookup in self._cache.values()) >= MAX_LOOKUPS:
                raise SundogError(
                    msg(
                        "too many lookups of user rights are in progress (limit {max_lookups})", max_lookups=MAX_LOOKUPS
                    ),
                    msg("try again"),
                )
            self._cache[user_id] = now, in_thread(self._loop, lambda: _load_account(user_id))
        lookup = self._cache[user_id][1]
        if not lookup.done():
            await asyncio.wait({lookup}, timeout=_LOOKUP_TIMEOUT_S)
        if not lookup.done():
            raise SundogError(
                msg(
                    "the name service did not return the rights of user {user} within {lookup_timeout_s:g} s",
                    user=user_id,
                    lookup_timeout_s=_LOOKUP_TIMEOUT_S,
                ),
                msg("run the command as root"),
            )
        account = lookup.result()
        if isinstance(account, SundogError):
            raise account
        user, authorisations = account
        return Caller(user, await self._derive_rights(user, authorisations), user)


def _read_person(request: Mapping[str, Any]) -> Caller:
    """Return the caller that the fields `as_person`, `person_right` and `person_groups` describe. Raises BadRequest."""
    person = clean(parse_field("as_person", TEXT, request), 100).replace(" ", "_")
    right = parse_field("person_right", RequestField(default="", allowed=("", *AUTHORISATIONS)), request)
    groups = parse_field("person_groups", RequestField("list", ()), request)
    # No account's name has a colon, so the journal cannot confuse the person with an account.
    return Caller(f"sso:{person}", Rights.from_level(right, groups))


def _load_account(user_id: int | str) -> Account | SundogError:
    """Look up one account. Return an error instead of raising it, because an unretrieved error of a future ends the
    daemon.
    """
    try:
        return look_up_account(user_id)
    except (SundogError, OSError) as error:
        return SundogError(msg("the rights of user {user} cannot be looked up: {error}", user=user_id, error=error))
