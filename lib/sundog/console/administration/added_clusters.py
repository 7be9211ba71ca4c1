"""The clusters that administrators add in the page, and the limits on the addresses that the console contacts for them.

Each cluster is reached through one or more consoles on its nodes. The console sends a token only to the holder of the
certificate that the administrator has confirmed.
"""

import asyncio
import errno
import os
import socket
import ssl
from collections.abc import Sequence
from ipaddress import IPv6Address, ip_address, ip_network
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from sundog.console import tls
from sundog.console.administration.state_file import StateFile
from sundog.console.coordinator_connections import (
    CONNECT_TIMEOUT_S,
    MAX_LINE_BYTES,
    PORT,
    Endpoint,
    EndpointUnreachable,
    RemoteEndpoint,
    RequestNotSent,
    Streams,
    describe_error,
)
from sundog.messages import msg
from sundog.net import tls_contexts

Networks = Sequence[str] | None


class AddedConsole(NamedTuple):
    """The console on one node of an added cluster. `certificate` is in PEM format."""

    cluster: str
    url: str
    token: str
    certificate: str
    added_by: str


class AddressNotAllowed(RequestNotSent):
    """The settings do not let the console contact this address."""


def is_allowed_address(text: str, networks: Networks) -> bool:
    """Return whether the console may contact an IP address.

    Without `networks`, the exceptions are addresses whose services trust their neighbours, such as loopback.
    """
    address = ip_address(text.partition("%")[0])
    if isinstance(address, IPv6Address):
        address = address.ipv4_mapped or address
    if networks is not None:
        return any(address in ip_network(network) for network in networks)
    is_local = address.is_loopback or address.is_link_local or address.is_unspecified
    return not (is_local or address.is_multicast or address.is_reserved)


async def _connect(url: str, trust: ssl.SSLContext, networks: Networks) -> Streams:
    """Connect to an allowed address of the URL's host. Raise `AddressNotAllowed` or OSError.

    The connection goes to the address that was checked, because a second lookup of the name could return another one.
    """
    parts = urlsplit(url)
    port = parts.port or PORT
    found = await asyncio.get_running_loop().getaddrinfo(parts.hostname, port, type=socket.SOCK_STREAM)
    allowed = [str(entry[4][0]) for entry in found if is_allowed_address(str(entry[4][0]), networks)]
    if not allowed:
        raise AddressNotAllowed(
            msg("the console may not contact {host}", host=parts.hostname),
            msg("use another address, or ask root to add its network to cluster_networks in console.yaml"),
        )
    failure = OSError(errno.EHOSTUNREACH, os.strerror(errno.EHOSTUNREACH))
    for address in allowed:
        try:
            return await asyncio.open_connection(
                address, port, ssl=trust, server_hostname=parts.hostname, limit=MAX_LINE_BYTES
            )
        except OSError as error:
            failure = error
    raise failure


class AddedEndpoint(RemoteEndpoint):
    remedy = msg("check the console's service on that host; after a new token or certificate, add its console again")

    def __init__(self, console: AddedConsole, networks: Networks) -> None:
        super().__init__(console.url, console.cluster, console.token, tls.pinned_context(console.certificate))
        self._networks = networks

    async def connect(self) -> Streams:
        return await _connect(self.name, self.trust, self._networks)


def _parse(record: Any) -> AddedConsole:
    console = AddedConsole._make(str(record[key]) for key in AddedConsole._fields)
    tls.pinned_context(console.certificate)
    return console


class AddedClusters:
    def __init__(self, directory: str, networks: Networks) -> None:
        self._file = StateFile(os.path.join(directory, "clusters.json"), _parse)
        self._networks = networks

    def consoles(self) -> list[AddedConsole]:
        """Return the consoles of all added clusters. Raise `StateUnavailable` if their file is damaged."""
        self._file.check()
        return self._file.records

    def names(self) -> list[str]:
        return sorted({console.cluster for console in self._file.records})

    def endpoint(self, console: AddedConsole) -> Endpoint:
        return AddedEndpoint(console, self._networks)

    def endpoints(self, cluster: str) -> list[Endpoint]:
        return [self.endpoint(console) for console in self._file.records if console.cluster == cluster]

    def add(self, console: AddedConsole) -> None:
        """Store a console, in place of an earlier one with its cluster and URL. Raise `StateUnavailable`."""
        others = [other for other in self.consoles() if (other.cluster, other.url) != (console.cluster, console.url)]
        self._file.write([*others, console], AddedConsole._asdict)

    def remove(self, consoles: Sequence[AddedConsole]) -> None:
        """Forget these consoles and their tokens. Raise `StateUnavailable`."""
        self._file.write([other for other in self.consoles() if other not in consoles], AddedConsole._asdict)

    async def fetch_certificate(self, url: str) -> str:
        """Return the PEM certificate that a server presents, and send it nothing. Raise `EndpointUnreachable`."""
        unverified = tls_contexts.create_unverified_context()
        try:
            _, writer = await asyncio.wait_for(_connect(url, unverified, self._networks), CONNECT_TIMEOUT_S)
        except (TimeoutError, OSError) as error:
            raise EndpointUnreachable(
                msg("{url} does not respond: {error}", url=url, error=describe_error(error)),
                msg("on that host, set 'listen' in console.yaml, and enable the console's service"),
            ) from None
        try:
            return ssl.DER_cert_to_PEM_cert(writer.get_extra_info("ssl_object").getpeercert(binary_form=True))
        finally:
            writer.transport.abort()
