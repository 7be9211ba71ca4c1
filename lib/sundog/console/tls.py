"""The console's certificate, and whom it trusts as a client."""
import hashlib
import os
import re
import socket
import ssl
import time
from typing import Sequence

from sundog.errors import ConfigProblem
from sundog.link.key import must_be_private
from sundog.link.tcp.certificate import write_certificate

FOLDER = "/etc/sundog/console"
CERTIFICATE, KEY = "certificate.pem", "key.pem"
#: Apple's systems refuse a server's certificate that is valid for longer.
DAYS = 825
_RENEWED_AFTER_S = (DAYS - 30) * 86400
_PARTIAL_CHAIN = 0x80000                # OpenSSL's number: Python 3.9 has no name for it
_REQUEST = """[req]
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


def serving(certificate: str, key: str) -> ssl.SSLContext:
    """Raises ConfigProblem."""
    must_be_private(key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    try:
        context.load_cert_chain(certificate, key, password="")
    except OSError as error:
        raise ConfigProblem(f"{certificate} and {key} are not a certificate and its key: {error.strerror}",
                            "both are PEM files, the key without a passphrase") from None
    return context


def trusting(ca_file: str, by_name: bool = False) -> ssl.SSLContext:
    """For a client that trusts the certificates in the file; "": the host's authorities. Raises ConfigProblem."""
    try:
        context = ssl.create_default_context(cafile=ca_file or None)
    except OSError as error:
        raise ConfigProblem(f"{ca_file}: {error.strerror}", "it holds certificates as PEM") from None
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    # Python 3.13 is strict by default, and refuses an authority made by a plain 'openssl req -x509'.
    context.verify_flags = (context.verify_flags | _PARTIAL_CHAIN) & ~ssl.VERIFY_X509_STRICT
    # A file without an authority pins the servers' own certificates, by whatever name or address they are called.
    context.check_hostname = by_name or not ca_file or bool(context.get_ca_certs())
    return context


def self_signed(folder: str, addresses: Sequence[str] = ()) -> ssl.SSLContext:
    """The certificate in `folder`, made if it is missing or about to expire. Raises SundogError, OSError."""
    certificate, key = os.path.join(folder, CERTIFICATE), os.path.join(folder, KEY)
    if not (os.path.exists(certificate) and os.path.exists(key)) \
            or time.time() > os.path.getmtime(certificate) + _RENEWED_AFTER_S:
        os.makedirs(folder, 0o755, exist_ok=True)
        host = socket.gethostname()
        hosts = [one for one in (host, host.partition(".")[0], "localhost") if re.fullmatch(r"[A-Za-z0-9.-]+", one)]
        names = [*(f"DNS:{one}" for one in hosts), *(f"IP:{one}" for one in ("127.0.0.1", "::1", *addresses))]
        os.close(os.open(key, os.O_CREAT | os.O_WRONLY, 0o600))
        write_certificate(_REQUEST.format(unique=os.urandom(4).hex(), host=hosts[0],
                                          names=", ".join(dict.fromkeys(names))), DAYS, key, certificate + ".new")
        os.replace(certificate + ".new", certificate)
    return serving(certificate, key)


def fingerprint(folder: str) -> str:
    """SHA-256, as a browser shows it."""
    with open(os.path.join(folder, CERTIFICATE), encoding="ascii") as file:
        return hashlib.sha256(ssl.PEM_cert_to_DER_cert(file.read())).digest().hex(":").upper()
