"""Limits the number and duration of a server's unauthenticated connections, and raises its file descriptor limit."""

import asyncio
import resource
from collections.abc import Awaitable
from typing import Any, TypeVar

from sundog.messages import msg
from sundog.net.tcp._admission import Admission, ListAddresses

T = TypeVar("T")

AUTH_TIMEOUT_S = 5.0
MAX_UNAUTHENTICATED = 64
#: Several nodes may share one address, but one address must not be able to lock out all others.
MAX_UNAUTHENTICATED_PER_ADDRESS = 16
#: The soft limit on Solaris is 256. No server needs more than this value, and some tables grow with the limit.
_MAX_DESCRIPTORS = 65536


class HandshakeLimiter:
    """Counts the unauthenticated connections of one server, which must close new ones at once when a limit
    is reached.
    """

    def __init__(self, list_configured: ListAddresses = tuple) -> None:
        self._admission = Admission(MAX_UNAUTHENTICATED, MAX_UNAUTHENTICATED_PER_ADDRESS, list_configured)

    def is_full(self, address: str) -> bool:
        return self._admission.is_full(address)

    async def authenticate(self, address: str, proof: Awaitable[T]) -> T:
        """Await the handshake and return its result. Raises asyncio.TimeoutError, or the handshake's own error.

        `proof` must raise unless the client has the key, because its success reserves places for the address.
        """
        self._admission.begin(address)
        is_authenticated = False
        try:
            result = await asyncio.wait_for(proof, AUTH_TIMEOUT_S)
            is_authenticated = True
            return result
        finally:
            self._admission.end(address, is_authenticated)


def peer_address(writer: asyncio.StreamWriter) -> str:
    """Return the IP address of the remote end."""
    address = writer.get_extra_info("peername")
    return str(address[0]) if address else msg("unknown address")


def raise_descriptor_limit() -> None:
    """Raise the soft limit on open files as far as allowed.

    Call this before creating an event loop: on Solaris, /dev/poll accepts only as many descriptors as the limit allowed
    when it was opened.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _MAX_DESCRIPTORS if hard == resource.RLIM_INFINITY else min(hard, _MAX_DESCRIPTORS)
    if soft == resource.RLIM_INFINITY or soft >= wanted:
        return
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    except (OSError, ValueError):
        # Keep the existing limit. Servers reject the connections that they cannot handle.
        return


def is_accept_failure(context: dict[str, Any]) -> bool:
    """Return whether the event loop only reports that it lacked resources for accept(), which it retries itself."""
    return (
        isinstance(context.get("exception"), OSError)
        and "socket" in context
        and "socket.accept()" in str(context.get("message"))
    )
