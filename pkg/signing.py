"""Checks a signing key for pkgsign(1).

pkgsign also signs with a key that is not the certificate's, or with an expired certificate. Every host would then
refuse the package.
"""

import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

#: pkg refuses any other key usage, and any other critical extension (pkg5, client/publisher.py).
_SUPPORTED = {"Digital Signature", "Certificate Sign", "CRL Sign", "X509v3 Key Usage", "X509v3 Basic Constraints"}


class Signer(NamedTuple):
    """PEM files: a private key, its certificate, and the certificates between that one and the hosts' trust anchor."""

    key: Path
    certificate: Path
    chain: Sequence[Path]

    @property
    def pkgsign_options(self) -> list[str]:
        chain = [word for path in self.chain for word in ("-i", str(path))]
        return ["-k", str(self.key), "-c", str(self.certificate), *chain]


def find_problem(signer: Signer) -> str:
    """Return the reason why hosts would refuse this signer's signature, or an empty string."""
    for path in (signer.key, signer.certificate, *signer.chain):
        if not path.is_file():
            return f"{path} is not a file"
    modulus = _openssl("rsa", "-in", signer.key, "-passin", "pass:", "-noout", "-modulus")
    if not modulus:
        return f"{signer.key} is not a readable RSA key in PEM format without a passphrase; pkgsign takes no other"
    for path in (signer.certificate, *signer.chain):
        if b"BEGIN CERTIFICATE" not in path.read_bytes() or not _openssl("x509", "-in", path, "-noout", "-subject"):
            return f"{path} is not a readable certificate in PEM format"
        if path.read_bytes().count(b"BEGIN CERTIFICATE") > 1:
            return f"{path} has several certificates, and pkgsign reads only the first; give each other with --chain"
        if not _openssl("verify", "-partial_chain", "-CAfile", path, path):
            return f"{path} has expired, or is not valid yet; see 'openssl x509 -noout -dates -in {path}'"
    if _openssl("x509", "-in", signer.certificate, "-noout", "-modulus") != modulus:
        return f"{signer.certificate} is not the certificate of the key {signer.key}"
    for number, path in enumerate((signer.certificate, *signer.chain)):
        needed = "Certificate Sign" if number else "Digital Signature"
        text = _openssl("x509", "-in", path, "-noout", "-text")
        usages = [usage for line in re.findall(r"X509v3 Key Usage:.*\n *(.*)", text) for usage in line.split(", ")]
        unsupported = {*usages, *re.findall(r"(?m)^ *(.+): critical$", text)} - _SUPPORTED
        if unsupported:
            return f"pkg refuses {path}, because it has {', '.join(sorted(unsupported))}; have it issued without that"
        if usages and needed not in usages:
            return f"{path} lacks the key usage {needed}"
    return ""


def _openssl(*arguments: object) -> str:
    """Return the output of openssl, or an empty string if it fails."""
    try:
        result = subprocess.run(["openssl", *map(str, arguments)], capture_output=True, text=True, check=False)
    except OSError:
        sys.exit("pkg/build: openssl is needed to check the key; install it or check PATH")
    return "" if result.returncode else result.stdout
