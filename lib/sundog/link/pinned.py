"""TLS to a device or server that is known by its own certificate, or by its issuer's, in a file of PEM."""

import contextlib
import ssl

#: OpenSSL's numbers, for a Python that has no names for them. A certificate of the file is trusted though its issuer is
#: not there, and whatever the date: a failover must not fail for one that has expired, or for a clock.
_PARTIAL_CHAIN = 0x80000
_NO_CHECK_TIME = 0x200000
_LEGACY_SERVER_CONNECT = 0x4


def context(trusted: str = "") -> ssl.SSLContext:
    """For a client that trusts what is in the file; "": whoever answers. Raises OSError, ssl.SSLError."""
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # Controllers are called by their addresses, which their certificates do not have.
    made.check_hostname = False
    # Old controllers know TLS 1.0, short keys and the first form of renegotiation only.
    made.minimum_version = ssl.TLSVersion.MINIMUM_SUPPORTED
    made.options |= _LEGACY_SERVER_CONNECT
    with contextlib.suppress(ssl.SSLError):
        made.set_ciphers("ALL:@SECLEVEL=0")
    if trusted:
        made.load_verify_locations(trusted)
        made.verify_flags |= _PARTIAL_CHAIN | _NO_CHECK_TIME
    else:
        made.verify_mode = ssl.CERT_NONE
    return made
