"""Looks up the authorisations, user IDs and locks that accounts have on the console's own host."""

import asyncio
import pwd
import time
from collections.abc import Awaitable, Callable

from sundog import platforms
from sundog.console.login.account_state import AccountState
from sundog.control.operation_table import MANAGE
from sundog.control.rights import AUTHORISATIONS, CONSOLE_USER, derive_rights
from sundog.errors import SundogError
from sundog.system.run import run

CACHE_S = 5.0
_LOOKUP_TIMEOUT_S = 10.0

AccountReader = Callable[[str], Awaitable[AccountState]]


def prepare_own_account() -> None:
    """Create the console's account and PAM service, if no package has. Call it as root, before the first thread."""
    platforms.current().accounts.prepare_console(run)


def list_authorisations(user: str) -> list[str]:
    """Return the user's authorisations, or none if they cannot be looked up."""
    try:
        if pwd.getpwnam(user).pw_uid == 0:
            return ["solaris.*"]
        return [] if user == CONSOLE_USER else platforms.current().accounts.list_authorisations(run, user)
    except (KeyError, SundogError, OSError):
        return []


class HostAccounts:
    """A cache of accounts. A name service can hang, so each user has at most one lookup of each kind."""

    def __init__(self, read_account: AccountReader) -> None:
        self._read_account = read_account
        self._states: dict[str, tuple[float, asyncio.Future[AccountState]]] = {}
        self._lookups: dict[str, tuple[float, asyncio.Future[list[str]]]] = {}

    async def read_state(self, user: str, is_fresh: bool = False) -> AccountState:
        """Return the account's user ID and lock. Raise `SundogError` if they cannot be read."""
        now = time.monotonic()
        self._states = {
            name: (at, lookup)
            for name, (at, lookup) in self._states.items()
            if not lookup.done() or (now < at + CACHE_S and not (is_fresh and name == user))
        }
        if user not in self._states:
            self._states[user] = now, asyncio.ensure_future(self._read_account(user))
        return await asyncio.shield(self._states[user][1])

    async def can_configure(self, user: str) -> bool:
        return derive_rights(await self._look_up(user), {}).configure

    async def has_rights(self, user: str) -> bool:
        """Return whether the user has one of Sundog's authorisations. A zone's authorisation does not count."""
        held = await self._look_up(user)
        return derive_rights(held, {}).read or any(name.startswith(f"{AUTHORISATIONS[MANAGE]}/") for name in held)

    async def _look_up(self, user: str) -> list[str]:
        now = time.monotonic()
        self._lookups = {
            name: (at, lookup)
            for name, (at, lookup) in self._lookups.items()
            if now < at + CACHE_S or not lookup.done()
        }
        if user not in self._lookups:
            self._lookups[user] = now, asyncio.ensure_future(asyncio.to_thread(list_authorisations, user))
        lookup = self._lookups[user][1]
        await asyncio.wait({lookup}, timeout=_LOOKUP_TIMEOUT_S)
        return lookup.result() if lookup.done() else []
