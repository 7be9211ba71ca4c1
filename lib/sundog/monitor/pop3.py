"""Monitor type `pop3`: checks the server's greeting and a login.

A login locks the mailbox, so the monitor needs a mailbox of its own.
"""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Port, ServerHost, TlsMode
from sundog.messages import msg
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.line_protocols import LineProtocol, log_out, open_session, send_login
from sundog.net.key_files import read_password

TITLE = "mailbox server (POP3)"
EXAMPLE = "{type: pop3, tls: direct, user: monitor, password_file: /etc/sundog/mail-password}"
POP3 = LineProtocol(
    "POP3",
    (110, 995),
    greeting=(b"+OK",),
    no=(b"-ERR",),
    busy=(b"-ERR [IN-USE]", b"-ERR [SYS/TEMP]"),
    starttls=("STLS", b"+OK"),
    bye="QUIT",
)


class Params(NamedTuple):
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port | None, "the server's port", "110; 995 with `tls: direct`"] = None
    tls: Annotated[TlsMode | None, "use TLS, from the start or after the greeting", "no TLS"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")
    user: Annotated[Field | None, "the user to log in as", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None


def probe(p: Params, call: CheckContext) -> str:
    with open_session(call, POP3, p) as conn:
        if p.user is not None:
            send_login(conn, POP3, f"USER {p.user}", b"+OK")
            send_login(conn, POP3, f"PASS {read_password(p.password_file) if p.password_file else ''}", b"+OK")
        log_out(conn, POP3)
    return msg("login as {user} succeeded", user=p.user) if p.user else msg("the server sent its greeting")
