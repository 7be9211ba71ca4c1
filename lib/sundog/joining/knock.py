"""The way of a host that joins to the line of one that invites: its proof first, then the host's."""

import socket

from sundog.errors import SundogError
from sundog.joining import proof
from sundog.joining.door import VERSION, unhexed
from sundog.joining.line import SHORT, Line, told
from sundog.link.tcp.certificate import guests_context

_CONNECTS_WITHIN_S = 10.0
_ANSWERS_WITHIN_S = 30.0


class NotLetIn(SundogError):
    """There is no way to the other host, or it does not take the code, or has not got it itself."""


def knock(host: str, port: int, code: str) -> Line:
    """The line to `host`, which has the code too. Raises NotLetIn, LineLost."""
    try:
        plain = socket.create_connection((host, port), timeout=_CONNECTS_WITHIN_S)
    except socket.gaierror as error:
        raise NotLetIn(f"{host}: {error.strerror}", "type the address that 'sundog invite' shows there") from None
    except OSError as error:
        raise NotLetIn(
            f"{host} port {port}: {error.strerror or 'no answer'}",
            f"is 'sundog invite' still waiting there? a firewall in between must let TCP port {port} through",
        ) from None
    try:
        line = Line(guests_context().wrap_socket(plain, server_hostname=None))
    except OSError as error:
        plain.close()
        raise NotLetIn(
            f"{host} port {port}: it does not answer as 'sundog invite' does ({error.strerror or error})",
            "is it the right host and port?",
        ) from None
    try:
        _prove(line, host, code)
    except BaseException:
        line.close()
        raise
    return line


def _prove(line: Line, host: str, code: str) -> None:
    certificate = line.sock.getpeercert(binary_form=True)
    asked = line.hear(_ANSWERS_WITHIN_S, SHORT)
    if asked.get("sundog") != VERSION or certificate is None:
        raise NotLetIn(
            f"{host} has another version of Sundog, which lets hosts join in another way",
            "install the same version on both hosts",
        )
    salt = unhexed(asked.get("salt"))
    nonce = proof.fresh()
    key = proof.stretched(code, salt)
    seen = (certificate, salt, unhexed(asked.get("nonce")) + nonce)
    line.say(nonce=nonce.hex(), proof=proof.proof(key, proof.GUEST, *seen).hex())
    answer = line.hear(_ANSWERS_WITHIN_S, SHORT)
    if answer.get("ok") is not True:
        raise NotLetIn(f"{host} does not let this host in: {told(answer, 'error')}", told(answer, "remedy"))
    if not proof.holds(unhexed(answer.get("proof")), key, proof.HOST, *seen):
        raise NotLetIn(
            f"what answers as {host} has not got the code: it is another host, or somebody is in between",
            "nothing was sent to it, or written here; look at the address and the way to it",
        )
