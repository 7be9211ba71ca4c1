"""Checks that a server listens at the floating addresses of its group."""

import ipaddress
from collections.abc import Iterator, Sequence

from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.resource.parts.application.facts import ServerListener
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.shell import ServerShell
from sundog.resource.parts.group_surroundings import GroupSurroundings

_WILDCARDS = ("*", "0.0.0.0", "::")
_CONNECT_TIMEOUT_S = 2.0


def find_address_warnings(
    server: Application, listeners: Sequence[ServerListener], surroundings: GroupSurroundings
) -> Iterator[str]:
    """A server must listen at each address that it names, and at one at least if the group has no other server."""
    addresses = [str(ipaddress.ip_address(address)) for address in surroundings.addresses]
    if not addresses or not listeners:
        return
    shell = server.shell
    named = [
        (address, listener)
        for listener in dict.fromkeys(listeners)
        for address in _resolve(shell, listener.host)
        if address in addresses
    ]
    for address, listener in named:
        if _is_refused(shell, address, listener):
            yield (
                msg(
                    "{title} does not listen at port {port} of {address}, which its configuration names; put "
                    "the address's resource into the server's needs, not the reverse, and restart the server",
                    title=server.title,
                    port=listener.port,
                    address=address,
                )
            )
    if named or not surroundings.is_only_server:
        return
    wildcards = {listener for listener in listeners if listener.host in _WILDCARDS}
    if all(_is_refused(shell, address, listener) for listener in wildcards for address in addresses):
        yield (
            msg(
                "{title} does not listen at {address}, and its group has no other server; let it listen "
                "there and restart it, or add the service that uses the address to the group",
                title=server.title,
                address=addresses[0],
            )
        )


def is_closed_to_clients(
    server: Application, listeners: Sequence[ServerListener], surroundings: GroupSurroundings
) -> bool:
    """Return whether the server is the only one of its group, and listens at none of the floating addresses."""
    if not surroundings.is_only_server:
        return False
    return all(
        _is_refused(server.shell, address, listener)
        for listener in listeners
        for address in (str(ipaddress.ip_address(text)) for text in surroundings.addresses)
        if listener.host in _WILDCARDS or address in _resolve(server.shell, listener.host)
    )


def _resolve(shell: ServerShell, host: str) -> list[str]:
    if host in (*_WILDCARDS, "localhost"):
        return []
    try:
        return [str(ipaddress.ip_address(host))]
    except ValueError:
        lines = shell.run(["/usr/bin/getent", "hosts", host]).out.splitlines()
        return [word for line in lines for word in line.split()[:1]]


def _is_refused(shell: ServerShell, address: str, listener: ServerListener) -> bool:
    if not listener.may_connect:
        return False
    try:
        with CheckContext(min(shell.timeout_s, _CONNECT_TIMEOUT_S), shell.zone).to(address, listener.port):
            return False
    except CheckFailed:
        return True
    except CheckInconclusive:  # the health check itself judges a slow server
        return False
