"""Limits the number and duration of a server's unauthenticated connections, and raises its file descriptor limit."""

import asyncio
import resource
from collections import Counter
from typing import Any, Awaitable, TypeVar

T = TypeVar("T")

PROVEN_WITHIN_S = 5.0
MOST_UNPROVEN = 64
#: Several nodes may share one address, but one address must not be able to lock out all others.
MOST_OF_ONE = 16
#: The soft limit on Solaris is 256. No server needs more than this value, and some tables grow with the limit.
_MOST_OPEN = 65536


class Door:
    """Counts the unauthenticated connections of one server, which must close new ones at once when a limit
    is reached.
    """

    def __init__(self) -> None:
        self._unproven: Counter[str] = Counter()  # by address; zero counts are removed

    def full(self, address: str) -> bool:
        return self._unproven[address] >= MOST_OF_ONE or sum(self._unproven.values()) >= MOST_UNPROVEN

    async def proven(self, address: str, proof: Awaitable[T]) -> T:
        """Await the handshake and return its result. Raises asyncio.TimeoutError, or the handshake's own error."""
        self._unproven[address] += 1
        try:
            return await asyncio.wait_for(proof, PROVEN_WITHIN_S)
        finally:
            self._unproven -= Counter({address: 1})


def caller(writer: asyncio.StreamWriter) -> str:
    """Return the IP address of the remote end."""
    address = writer.get_extra_info("peername")
    return str(address[0]) if address else "unknown address"


def raise_limit() -> None:
    """Raise the soft limit on open files as far as allowed.

    Call this before creating an event loop: on Solaris, /dev/poll accepts only as many descriptors as the limit allowed
    when it was opened.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _MOST_OPEN if hard == resource.RLIM_INFINITY else min(hard, _MOST_OPEN)
    if soft == resource.RLIM_INFINITY or soft >= wanted:
        return
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    except (OSError, ValueError):
        # Keep the existing limit. Servers reject the connections that they cannot handle.
        return


def could_not_accept(context: dict[str, Any]) -> bool:
    """Return whether the event loop only reports that it lacked resources for accept(), which it retries itself."""
    return (
        isinstance(context.get("exception"), OSError)
        and "socket" in context
        and "socket.accept()" in str(context.get("message"))
    )
