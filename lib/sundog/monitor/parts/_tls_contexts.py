"""The TLS contexts for the values of a monitor's key `certificate`. OpenSSL is loaded only when one is needed."""

from functools import cache
from typing import Any

from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror


def choose_context(certificate: str) -> Any:
    """Return the context for "any", "trusted" or the path of a file. Raises ConfigProblem."""
    return create_pinned_context(certificate) if certificate.startswith("/") else _get_shared_context(certificate)


def create_pinned_context(path: str) -> Any:
    """Return a context that trusts only what the file has now. Raises ConfigProblem."""
    from sundog.net import pinned_tls

    try:
        return pinned_tls.create_client_context(path)
    except OSError as error:  # ssl.SSLError is one
        raise ConfigProblem(
            msg("certificate file {certificate}: {error}", certificate=path, error=strerror(error)),
            msg("the file must exist on every node, in PEM format"),
        ) from None


@cache
def _get_shared_context(certificate: str) -> Any:
    """The context is cached, because creating it loads all certificates that this host trusts."""
    from sundog.net import pinned_tls, tls_contexts

    if certificate == "trusted":
        return tls_contexts.create_verifying_context()
    # Any certificate, and every TLS version that this host's OpenSSL supports.
    return pinned_tls.create_client_context()
