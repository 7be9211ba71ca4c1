"""A throw-away certificate, for a line between two hosts that prove to each other what they know over it.

Python's standard library has no cipher of its own, and TLS by a common secret (PSK) only from 3.13 on. So the
certificate proves nothing by itself: whoever uses it has a proof about the one that both ends see.
"""

import os
import shutil
import ssl
import tempfile
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.solaris.run import CommandFailed, Run, run

_OPENSSL = ("/usr/bin/openssl", "/opt/ooce/bin/openssl", "/opt/local/bin/openssl", "/usr/sfw/bin/openssl")
_MAKES_WITHIN_S = 60.0
#: The second takes a slow host seconds, and is for an openssl without elliptic curves.
_KEYS = (("ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-pkeyopt", "ec_param_enc:named_curve"), ("rsa:2048",))
#: Whatever the host's own openssl.cnf says, or lacks.
_REQUEST = "[req]\ndistinguished_name = name\nprompt = no\n[name]\nCN = sundog\n"


class Certificate(NamedTuple):
    context: ssl.SSLContext  # with its private key, which is in no file any more
    der: bytes


def openssl() -> str:
    """The path of the host's openssl. Raises SundogError."""
    tool = next((path for path in _OPENSSL if shutil.which(path)), None)
    if tool is None:
        raise SundogError("this host has no openssl, which Sundog needs for encryption", "pkg install openssl")
    return tool


def write_certificate(settings: str, days: int, key: str, made: str, run: Run = run) -> None:
    """A new key and its self-signed certificate, into these files; `settings` are openssl's. Raises SundogError."""
    tool = openssl()
    with tempfile.TemporaryDirectory(prefix="sundog-") as folder:  # mode 0700
        request = os.path.join(folder, "request")
        with open(request, "w", encoding="ascii") as file:
            file.write(settings)
        for kind in _KEYS:
            done = run(
                [
                    tool,
                    "req",
                    "-x509",
                    "-config",
                    request,
                    "-newkey",
                    *kind,
                    "-nodes",
                    "-sha256",
                    "-days",
                    str(days),
                    "-keyout",
                    key,
                    "-out",
                    made,
                ],
                timeout_s=_MAKES_WITHIN_S,
            )
            if done.ok:
                return
    raise CommandFailed(done)


def certificate(run: Run = run) -> Certificate:
    """A new one. Raises SundogError."""
    with tempfile.TemporaryDirectory(prefix="sundog-") as folder:  # mode 0700
        key = os.path.join(folder, "key")
        made = os.path.join(folder, "certificate")
        write_certificate(_REQUEST, 1, key, made, run)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.load_cert_chain(made, key)
        with open(made, encoding="ascii") as file:
            return Certificate(context, ssl.PEM_cert_to_DER_cert(file.read()))


def guests_context() -> ssl.SSLContext:
    """Any certificate will do: the proofs are about the one that is seen."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context
