"""Finds certificates that have expired, expire soon or are not valid yet."""

import time
from typing import NamedTuple

from asn1crypto import pem, x509

from sundog.config.validation_errors import ERROR, WARNING
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror

WARN_BEFORE_S = 30 * 86400


class Validity(NamedTuple):
    """The period in which one certificate is valid, in seconds since 1970."""

    not_before: float
    not_after: float
    is_authority: bool

    def is_valid(self, now: float) -> bool:
        return self.not_before <= now <= self.not_after

    def needs_renewal(self, now: float) -> bool:
        """Return whether the certificate has expired or expires soon."""
        return now + WARN_BEFORE_S > self.not_after


class CertificateIssue(NamedTuple):
    text: str
    remedy: str
    severity: str


def read_validities(path: str) -> list[Validity]:
    """Return the validity of each certificate in a PEM file, in order. Raise `ConfigProblem` if there is none."""
    try:
        with open(path, "rb") as file:
            blocks = list(pem.unarmor(file.read(), multiple=True))
        certificates = [x509.Certificate.load(der) for kind, _, der in blocks if kind.endswith("CERTIFICATE")]
        validities = [
            Validity(
                certificate.not_valid_before.timestamp(), certificate.not_valid_after.timestamp(), bool(certificate.ca)
            )
            for certificate in certificates
        ]
    except OSError as error:
        raise ConfigProblem(
            msg("{path}: {error}", path=path, error=strerror(error)), msg("check the file's name and mode")
        ) from None
    except (ValueError, TypeError, KeyError, AttributeError):
        validities = []
    if not validities:
        raise ConfigProblem(
            msg("the dates of the certificate in {path} cannot be read", path=path),
            msg("check it with: openssl x509 -noout -dates -in {path}", path=path),
        )
    return validities


def check_server_chain(path: str, now: float, renewal: str) -> list[CertificateIssue]:
    """Check the chain that the console presents. `renewal` is the remedy that explains how to get a new certificate.

    Only the first certificate can cause an error, because a client may find a valid path that avoids the others.
    """
    own, *chain = read_validities(path)
    findings = [_check_dates(msg("the certificate in {path}", path=path), own, now, renewal, ERROR)]
    for number, validity in enumerate(chain, 2):
        findings.append(
            _check_dates(
                msg("certificate {number} in {path}", number=number, path=path), validity, now, renewal, WARNING
            )
        )
    return [finding for finding in findings if finding is not None]


def check_trusted(path: str, now: float) -> list[CertificateIssue]:
    """Check a file of trusted certificates. An old authority beside a valid one is usual in a bundle."""
    validities = read_validities(path)
    has_valid = any(item.is_valid(now) for item in validities)
    has_lasting = any(item.is_valid(now) and not item.needs_renewal(now) for item in validities)
    findings = [
        _check_dates(
            msg("certificate {number} in {path}", number=number, path=path),
            validity,
            now,
            msg("replace it by the current certificate of that server or authority"),
            WARNING if has_valid else ERROR,
        )
        for number, validity in enumerate(validities, 1)
        if not (validity.is_authority and has_lasting)
    ]
    return [item for item in findings if item is not None]


def _check_dates(name: str, validity: Validity, now: float, renewal: str, severity: str) -> CertificateIssue | None:
    """Check one certificate's dates. `severity` applies if it is invalid; one that expires soon is always a warning."""
    if now < validity.not_before:
        return CertificateIssue(
            msg("{certificate} is not valid before {time}", certificate=name, time=_format_utc(validity.not_before)),
            msg("check the clock of this host; if it is right, {remedy}", remedy=renewal),
            severity,
        )
    if now > validity.not_after:
        return CertificateIssue(
            msg("{certificate} expired on {time}", certificate=name, time=_format_utc(validity.not_after)),
            renewal,
            severity,
        )
    if validity.needs_renewal(now):
        return CertificateIssue(
            msg("{certificate} expires on {time}", certificate=name, time=_format_utc(validity.not_after)),
            renewal,
            WARNING,
        )
    return None


def _format_utc(seconds: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(seconds))
