"""Who calls on the control socket, and with which rights. Name services may hang, so they are asked in threads."""

import asyncio
import os
import pwd
from typing import Any, Callable, Mapping, NamedTuple, Optional, Sequence, Union

from sundog.control.operations import ABSENT, BadRequest, value_of
from sundog.control.rights import CONSOLE_USER, EVERYTHING, Denied, Rights, rights_of
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.solaris import rbac
from sundog.solaris.run import run
from sundog.text import clean

KEPT_S = 5.0
MOST_LOOKUPS = 16
_WITHIN_S = 20.0

Account = tuple[str, list[str]]  # name, authorisations


class Caller(NamedTuple):
    """`by` is what the journal calls them; empty for root, whose own word counts."""

    user: str
    rights: Rights
    by: str = ""


def is_root(uid: Optional[int]) -> bool:
    return uid in (0, os.geteuid())


def account(who: Union[int, str]) -> Account:
    """By uid or name. Raises SundogError."""
    try:
        entry = pwd.getpwuid(who) if isinstance(who, int) else pwd.getpwnam(who)
    except KeyError:
        return str(who), []
    if entry.pw_name == CONSOLE_USER:
        return entry.pw_name, []
    return entry.pw_name, ["solaris.*"] if entry.pw_uid == 0 else rbac.authorisations(run, entry.pw_name)


class Callers:
    """`zones` gives every group with the names of its zones."""

    def __init__(self, loop: asyncio.AbstractEventLoop, zones: Callable[[], Mapping[str, Sequence[str]]]) -> None:
        self._loop = loop
        self._zones = zones
        self.changing = asyncio.Lock()  # usermod replaces the whole list of a user
        self._known: dict[Union[int, str], tuple[float, "asyncio.Future[Union[Caller, SundogError]]"]] = {}

    async def identify(self, uid: int, request: Mapping[str, Any]) -> Caller:
        """Root and the console may ask for a user: `as_user`, `origin`. Raises SundogError."""
        own = Caller("root", EVERYTHING) if is_root(uid) else await self._look_up(uid)
        trusted = is_root(uid) or own.user == CONSOLE_USER
        if "as_user" not in request:
            return own._replace(rights=Rights(read=True)) if own.user == CONSOLE_USER else own
        if not trusted:
            raise Denied(f"{own.user} may not ask in another user's name")
        user = value_of("as_user", ABSENT, request)
        origin = value_of("origin", ABSENT, request)
        if not rbac.is_user_name(user):
            raise BadRequest("as_user is no user's name")
        return (await self._look_up(user))._replace(by=f"{user} from {clean(origin, 200)}" if origin else user)

    def forget(self) -> None:
        """Rights have changed."""
        self._known.clear()

    async def _look_up(self, who: Union[int, str]) -> Caller:
        now = self._loop.time()
        self._known = {
            key: (at, found) for key, (at, found) in self._known.items() if now < at + KEPT_S or not found.done()
        }
        if who not in self._known:
            if sum(not found.done() for _, found in self._known.values()) >= MOST_LOOKUPS:
                raise SundogError(f"the rights of {MOST_LOOKUPS} users are being looked up already", "try again")
            zones = self._zones()
            self._known[who] = now, in_thread(self._loop, lambda: _caller(who, zones))
        found = self._known[who][1]
        if not found.done():
            await asyncio.wait({found}, timeout=_WITHIN_S)
        if not found.done():
            raise SundogError(
                f"the name service has not told the rights of user {who} within {_WITHIN_S:g} s", "run it as root"
            )
        caller = found.result()
        if isinstance(caller, SundogError):
            raise caller
        return caller


def _caller(who: Union[int, str], zones: Mapping[str, Sequence[str]]) -> Union[Caller, SundogError]:
    """An error is returned: one that nobody fetches from its future would end the daemon."""
    try:
        user, held = account(who)
    except (SundogError, OSError) as error:
        return SundogError(f"the rights of user {who} cannot be looked up: {error}")
    return Caller(user, rights_of(held, zones), user)
