"""Whose certificate a server must show before it is told anything."""

from typing import Any

from sundog.config.fields import AbsPath, Field
from sundog.errors import ConfigProblem

#: OpenSSL otherwise trusts only a self-signed certificate in a file. Python 3.9 has no name for this flag.
_PARTIAL_CHAIN = 0x80000


class Certificate(Field):
    """Of the server, or who issued it."""

    kind = "a certificate"
    example = "trusted, any, or a file: /etc/sundog/mail.pem"

    @classmethod
    def objection(cls, text: str) -> str:
        return "" if text in ("trusted", "any") else AbsPath.objection(text)


def context(certificate: str) -> Any:
    """An SSLContext. `trusted`: as this host's clients do. Raises ConfigProblem."""
    import ssl

    if certificate == "any":
        unsure = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        unsure.check_hostname = False
        unsure.verify_mode = ssl.CERT_NONE
        return unsure
    try:
        checking = ssl.create_default_context(cafile=None if certificate == "trusted" else certificate)
    except OSError as error:  # ssl.SSLError is one
        raise ConfigProblem(
            f"certificate file {certificate}: {error.strerror or error}",
            "it has to be there on every node, in PEM form",
        ) from None
    # Python 3.13 is strict by default, and then refuses many private authorities.
    checking.verify_flags = (checking.verify_flags | _PARTIAL_CHAIN) & ~ssl.VERIFY_X509_STRICT
    return checking


def reason(error: OSError) -> str:
    """Why TLS has failed, without OpenSSL's codes."""
    return str(getattr(error, "reason", None) or error).replace("_", " ").lower()
