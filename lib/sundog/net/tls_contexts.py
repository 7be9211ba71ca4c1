"""Creates TLS contexts that refuse TLS 1.0 and 1.1."""

import ssl


def require_tls_1_2(context: ssl.SSLContext) -> ssl.SSLContext:
    """Make a context refuse earlier versions, and return it."""
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    return context


def create_server_context() -> ssl.SSLContext:
    return require_tls_1_2(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER))


def create_client_context() -> ssl.SSLContext:
    """Return a client context that trusts no certificate yet."""
    return require_tls_1_2(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))


def create_unverified_context() -> ssl.SSLContext:
    """Return a client context that accepts any certificate."""
    context = create_client_context()
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def create_verifying_context(ca_file: str | None = None) -> ssl.SSLContext:
    """Return a client context that trusts the certificates in `ca_file`, or else the host's. Raises OSError."""
    context = require_tls_1_2(ssl.create_default_context(cafile=ca_file))
    # Python 3.13 is strict by default, and then refuses many private authorities that other clients accept.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
