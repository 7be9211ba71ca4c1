"""Connects a joining host to the inviting host.

The joining host proves the code first, then verifies the inviter's proof.
"""

import socket

from sundog.errors import SundogError
from sundog.joining import proof
from sundog.joining.door import VERSION, unhexed
from sundog.joining.line import SHORT, Line, told
from sundog.link.tcp.certificate import guests_context

_CONNECTS_WITHIN_S = 10.0
_ANSWERS_WITHIN_S = 30.0


class NotLetIn(SundogError):
    """The inviting host is unreachable, rejects the code, or cannot prove that it has the code."""


def knock(host: str, port: int, code: str) -> Line:
    """Return a mutually authenticated connection to `host`. Raises `NotLetIn`, `LineLost`."""
    try:
        sock = socket.create_connection((host, port), timeout=_CONNECTS_WITHIN_S)
    except socket.gaierror as error:
        raise NotLetIn(f"{host}: {error.strerror}", "type the address that 'sundog invite' shows there") from None
    except OSError as error:
        raise NotLetIn(
            f"{host} port {port}: {error.strerror or 'no answer'}",
            f"check that 'sundog invite' is still waiting there, and that no firewall blocks TCP port {port}",
        ) from None
    try:
        connection = Line(guests_context().wrap_socket(sock, server_hostname=None))
    except OSError as error:
        sock.close()
        raise NotLetIn(
            f"{host} port {port}: it does not answer as 'sundog invite' does ({error.strerror or error})",
            "check the host and the port",
        ) from None
    try:
        _prove(connection, host, code)
    except BaseException:
        connection.close()
        raise
    return connection


def _prove(connection: Line, host: str, code: str) -> None:
    certificate = connection.sock.getpeercert(binary_form=True)
    challenge = connection.hear(_ANSWERS_WITHIN_S, SHORT)
    if challenge.get("sundog") != VERSION or certificate is None:
        raise NotLetIn(
            f"{host} runs another version of Sundog, with a different join protocol",
            "install the same version on both hosts",
        )
    salt = unhexed(challenge.get("salt"))
    nonce = proof.fresh()
    key = proof.stretched(code, salt)
    transcript = (certificate, salt, unhexed(challenge.get("nonce")) + nonce)
    connection.say(nonce=nonce.hex(), proof=proof.proof(key, proof.GUEST, *transcript).hex())
    reply = connection.hear(_ANSWERS_WITHIN_S, SHORT)
    if reply.get("ok") is not True:
        raise NotLetIn(f"{host} refuses this host: {told(reply, 'error')}", told(reply, "remedy"))
    if not proof.holds(unhexed(reply.get("proof")), key, proof.HOST, *transcript):
        raise NotLetIn(
            f"the peer at {host} does not have the code: it is another host, or the connection is being intercepted",
            "nothing was sent to it or written here; check the address and the route to it",
        )
