"""Reads the expiry date of a certificate in DER form. The ssl module reports it only for trusted certificates."""

from asn1crypto import x509


def read_expiry(der: bytes) -> float | None:
    """Return the expiry time in seconds since 1970, or None if `der` is not a certificate."""
    try:
        not_after = x509.Certificate.load(der, strict=True).not_valid_after
        return None if not_after.tzinfo is None else float(not_after.timestamp())
    except (ValueError, TypeError, KeyError, AttributeError):
        return None
