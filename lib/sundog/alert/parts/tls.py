"""Verifies the TLS certificate of an alert's receiver."""

from typing import Any

from sundog.config.fields import AbsPath, Field
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror


class Certificate(Field):
    """The certificate of the server, or of its issuer."""

    kind = msg("a certificate")
    example = msg("trusted, any, or a file: /etc/sundog/mail.pem")

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text in ("trusted", "any") else AbsPath.objection(text)


def context(certificate: str) -> Any:
    """Return an SSLContext. `trusted` uses this host's trust store. Raises ConfigProblem."""
    import ssl

    from sundog.net import tls_contexts

    if certificate == "any":
        return tls_contexts.create_unverified_context()
    try:
        verified = tls_contexts.create_verifying_context(None if certificate == "trusted" else certificate)
    except OSError as error:  # ssl.SSLError is one
        raise ConfigProblem(
            msg("certificate file {certificate}: {error}", certificate=certificate, error=strerror(error)),
            msg("the file must exist on every node, in PEM format"),
        ) from None
    verified.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return verified


def reason(error: OSError) -> str:
    """Return the reason for a TLS failure, without OpenSSL's codes."""
    return str(getattr(error, "reason", None) or error).replace("_", " ").lower()
