"""TLS client contexts that trust only a pinned certificate, the server's own or its issuer's, from a PEM file."""

import re
import socket
import ssl
from collections.abc import Callable

from sundog.net import tls_contexts

#: An OpenSSL flag for which Python has no constant. A pinned certificate is trusted regardless of the date, because an
#: expired certificate or a wrong clock must not block a failover.
_NO_CHECK_TIME = 0x200000
#: OpenSSL's codes for a certificate that names another host.
_NAME_MISMATCHES = (62, 64)


def create_client_context(trusted: str = "") -> ssl.SSLContext:
    """Return a client context that trusts the certificates in the file `trusted`, or any server if that is "".

    This is the only context that accepts TLS 1.0. Raises OSError or ssl.SSLError.
    """
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # Management controllers are reached by IP addresses that their certificates do not list.
    tls.check_hostname = False
    # Old controllers support only TLS 1.0, short keys and legacy renegotiation.
    tls.minimum_version = ssl.TLSVersion.MINIMUM_SUPPORTED
    tls.options |= ssl.OP_LEGACY_SERVER_CONNECT
    # With an anonymous cipher the server sends no certificate, and OpenSSL then verifies nothing.
    ciphers = "ALL:!aNULL" if trusted else "ALL"
    tls.set_ciphers(f"{ciphers}:@SECLEVEL=0")
    if trusted:
        _pin(tls, trusted)
    else:
        tls.verify_mode = ssl.CERT_NONE
    return tls


def create_modern_client_context(trusted: str) -> ssl.SSLContext:
    """Return a client context for TLS 1.2 or later that trusts the file `trusted`, and checks the server's name.

    Raises OSError or ssl.SSLError.
    """
    tls = tls_contexts.create_client_context()
    _pin(tls, trusted)
    return tls


def _pin(tls: ssl.SSLContext, trusted: str) -> None:
    tls.load_verify_locations(trusted)
    # Without the first flag, OpenSSL trusts only a self-signed certificate in a file.
    tls.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN | _NO_CHECK_TIME


def connect(
    address: tuple[str, int], timeout_s: float | None, create_context: Callable[[], ssl.SSLContext], trusted: str
) -> ssl.SSLSocket:
    """Open a connection with a context of this module. `create_context` must return a new one at each call.

    A certificate that is itself in the file `trusted` is accepted whatever its names. If OpenSSL objects to
    those, a second connection compares the certificate directly. Raises OSError.
    """
    try:
        return _shake_hands(address, timeout_s, create_context())
    except ssl.SSLCertVerificationError as error:
        if error.verify_code not in _NAME_MISMATCHES:
            raise
        pinned = read_certificates(trusted)
        unverified = create_context()
        unverified.check_hostname = False
        unverified.verify_mode = ssl.CERT_NONE
        connection = _shake_hands(address, timeout_s, unverified)
        if connection.getpeercert(binary_form=True) in pinned:
            return connection
        connection.close()
        raise


def _shake_hands(address: tuple[str, int], timeout_s: float | None, tls: ssl.SSLContext) -> ssl.SSLSocket:
    with socket.create_connection(address, timeout_s) as plain:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return tls.wrap_socket(plain, server_hostname=address[0])


def read_certificates(path: str) -> list[bytes]:
    """Return the certificates of a PEM file, as DER. Like OpenSSL, skip any that is commented out. Raises OSError."""
    with open(path, encoding="ascii", errors="ignore") as file:
        blocks = re.findall(r"(?m)^-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----", file.read())
    return [ssl.PEM_cert_to_DER_cert(block) for block in blocks]
