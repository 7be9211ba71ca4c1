"""Checks a signing key for pkgsign(1).

pkgsign also signs with a key that is not the certificate's, or with an expired certificate. Every host would then
refuse the package.
"""

import subprocess
import sys
from pathlib import Path
from typing import NamedTuple, Sequence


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
        if not _openssl("x509", "-in", path, "-noout", "-subject"):
            return f"{path} is not a readable certificate in PEM format"
        if path.read_bytes().count(b"BEGIN CERTIFICATE") > 1:
            return f"{path} has several certificates, and pkgsign reads only the first; give each other with --chain"
        if not _openssl("verify", "-partial_chain", "-CAfile", path, path):
            return f"{path} has expired, or is not valid yet; see 'openssl x509 -noout -dates -in {path}'"
    if _openssl("x509", "-in", signer.certificate, "-noout", "-modulus") != modulus:
        return f"{signer.certificate} is not the certificate of the key {signer.key}"
    usage = _openssl("x509", "-in", signer.certificate, "-noout", "-text").partition("X509v3 Key Usage:")[2]
    if usage and "Digital Signature" not in usage.splitlines()[1]:
        return f"{signer.certificate} may not sign code; use a certificate whose key usage includes digitalSignature"
    return ""


def _openssl(*arguments: object) -> str:
    """Return the output of openssl, or an empty string if it fails."""
    try:
        result = subprocess.run(["openssl", *map(str, arguments)], capture_output=True, text=True, check=False)
    except OSError:
        sys.exit("pkg/build: openssl is needed to check the key; install it or check PATH")
    return "" if result.returncode else result.stdout
