"""TLS contexts for the console as a server and as a client, and its self-signed certificate."""

import contextlib
import hashlib
import os
import re
import socket
import ssl
import time
from collections.abc import Sequence
from ipaddress import ip_address

from sundog import platforms
from sundog.atomic_files import rename
from sundog.console.certificate_dates import read_validities
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg, strerror
from sundog.net import tls_contexts
from sundog.net.key_files import require_private_file
from sundog.net.tcp.certificate import write_certificate
from sundog.system.run import Run, run

DIRECTORY = "/etc/sundog/console"
CERTIFICATE = "certificate.pem"
KEY = "key.pem"
#: Apple's systems refuse a server's certificate that is valid for longer.
VALIDITY_DAYS = 825
_REQUEST_TEMPLATE = """[req]
distinguished_name = name
x509_extensions = server
prompt = no
[name]
O = Sundog console
OU = {unique}
CN = {host:.64}
[server]
basicConstraints = critical, CA:FALSE
extendedKeyUsage = serverAuth
subjectKeyIdentifier = hash
subjectAltName = {names}
"""


def server_context(certificate: str, key: str) -> ssl.SSLContext:
    """Return a server context with this certificate and key. Raise `ConfigProblem` if they cannot be used."""
    require_private_file(key)
    context = tls_contexts.create_server_context()
    try:
        context.load_cert_chain(certificate, key, password="")
    except OSError as error:
        raise ConfigProblem(
            msg(
                "{certificate} and {key} are not a certificate and its key: {error}",
                certificate=certificate,
                key=key,
                error=strerror(error),
            ),
            msg("both must be PEM files, and the key must have no passphrase"),
        ) from None
    return context


def client_context(ca_file: str, by_name: bool = False) -> ssl.SSLContext:
    """Return a client context that trusts the certificates in `ca_file`, or the host's authorities if it is "".

    Raise `ConfigProblem` if the file cannot be used.
    """
    try:
        context = tls_contexts.create_verifying_context(ca_file or None)
    except OSError as error:
        raise ConfigProblem(
            msg("{ca_file}: {error}", ca_file=ca_file, error=strerror(error)),
            msg("the file must contain PEM certificates"),
        ) from None
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    # A file without an authority pins the servers' own certificates, whatever name or address is used to reach them.
    context.check_hostname = by_name or not ca_file or bool(context.get_ca_certs())
    return context


def pinned_context(certificate: str) -> ssl.SSLContext:
    """Return a client context that trusts only this PEM certificate, at any name. Raise `ssl.SSLError` if it is bad."""
    context = tls_contexts.create_client_context()
    context.check_hostname = False
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    context.load_verify_locations(cadata=certificate)
    return context


def listening_addresses(listen: str, run: Run = run) -> list[str]:
    """Return the addresses at which clients reach a console that listens on `listen`, which may be a wildcard."""
    if not ip_address(listen).is_unspecified:
        return [listen]
    try:
        configured = platforms.current().addresses.list_working_addresses(run)
    except SundogError:
        return []  # the certificate still has the host's name
    usable = []
    for text in configured:
        with contextlib.suppress(ValueError):  # ipadm shows "?" for an address that DHCP has not assigned yet
            address = ip_address(text)
            if not (address.is_link_local or address.is_unspecified):
                usable.append(str(address))
    return usable


def self_signed_context(folder: str, addresses: Sequence[str] = ()) -> ssl.SSLContext:
    """Return a server context with the self-signed certificate, which is created if it is missing or about to expire.

    Raise `SundogError` or OSError on failure.
    """
    certificate = os.path.join(folder, CERTIFICATE)
    key = os.path.join(folder, KEY)
    if not (os.path.exists(certificate) and os.path.exists(key)) or read_validities(certificate)[0].needs_renewal(
        time.time()
    ):
        os.makedirs(folder, 0o755, exist_ok=True)
        host = socket.gethostname()
        hosts = [name for name in (host, host.partition(".")[0], "localhost") if re.fullmatch(r"[A-Za-z0-9.-]+", name)]
        names = [*(f"DNS:{name}" for name in hosts), *(f"IP:{name}" for name in ("127.0.0.1", "::1", *addresses))]
        os.close(os.open(key, os.O_CREAT | os.O_WRONLY, 0o600))
        write_certificate(
            _REQUEST_TEMPLATE.format(unique=os.urandom(4).hex(), host=hosts[0], names=", ".join(dict.fromkeys(names))),
            VALIDITY_DAYS,
            key,
            certificate + ".new",
        )
        rename(certificate + ".new", certificate)
    return server_context(certificate, key)


def fingerprint(folder: str) -> str:
    """Return the certificate's SHA-256 fingerprint, as a browser shows it."""
    with open(os.path.join(folder, CERTIFICATE), encoding="ascii") as file:
        return fingerprint_of(file.read())


def fingerprint_of(certificate: str) -> str:
    """Return the SHA-256 fingerprint of a PEM certificate."""
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(certificate)).digest().hex(":").upper()
