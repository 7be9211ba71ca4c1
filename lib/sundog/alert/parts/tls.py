"""Verifies the TLS certificate of an alert's receiver."""

from typing import Any

from sundog.config.fields import AbsPath, Field
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror

#: OpenSSL otherwise trusts only a self-signed certificate in a file. Python 3.9 has no name for this flag.
_PARTIAL_CHAIN = 0x80000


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

    if certificate == "any":
        unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        unverified.check_hostname = False
        unverified.verify_mode = ssl.CERT_NONE
        return unverified
    try:
        verified = ssl.create_default_context(cafile=None if certificate == "trusted" else certificate)
    except OSError as error:  # ssl.SSLError is one
        raise ConfigProblem(
            msg("certificate file {certificate}: {error}", certificate=certificate, error=strerror(error)),
            msg("the file must exist on every node, in PEM format"),
        ) from None
    # Python 3.13 is strict by default, and then refuses many private authorities.
    verified.verify_flags = (verified.verify_flags | _PARTIAL_CHAIN) & ~ssl.VERIFY_X509_STRICT
    return verified


def reason(error: OSError) -> str:
    """Return the reason for a TLS failure, without OpenSSL's codes."""
    return str(getattr(error, "reason", None) or error).replace("_", " ").lower()
