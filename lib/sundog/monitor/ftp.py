"""Monitor type `ftp`: checks the server's greeting, a login and a change of directory. No data connection is opened."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile, Port, ServerHost, TlsMode
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckInconclusive, TargetMissing, quote_output
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.line_protocols import (
    LineProtocol,
    is_last_coded_line,
    log_out,
    open_session,
    send_command,
    send_login,
)
from sundog.net.key_files import read_password

TITLE = "file server (FTP)"
EXAMPLE = "{type: ftp, user: monitor, password_file: /etc/sundog/ftp-password}"
FTP = LineProtocol(
    "FTP",
    (21, 990),
    greeting=(b"220",),
    no=(b"1", b"4", b"5"),
    busy=(b"1", b"4"),
    starttls=("AUTH TLS", b"234"),
    bye="QUIT",
    ends=is_last_coded_line,
)


class Params(NamedTuple):
    host: Annotated[ServerHost, "the server's address"] = ServerHost("127.0.0.1")
    port: Annotated[Port | None, "the server's port", "21; 990 with `tls: direct`"] = None
    tls: Annotated[TlsMode | None, "use TLS, from the start or after the greeting", "no TLS"] = None
    certificate: Annotated[CertificatePolicy, "the TLS certificate to accept"] = CertificatePolicy("any")
    user: Annotated[Field | None, "the user to log in as", "no login"] = None
    password_file: Annotated[PasswordFile | None, "the password file, on each node", "no password"] = None
    directory: Annotated[Field | None, "a directory to enter; needs `user`", "the login is enough"] = None


def find_key_conflict(params: Params, zone: str) -> str:
    return msg("'directory' needs 'user'") if params.directory is not None and params.user is None else ""


def probe(p: Params, call: CheckContext) -> str:
    with open_session(call, FTP, p) as conn:
        if p.user is None:
            send_command(conn, FTP, "NOOP", b"2", b"5")  # some servers require a login before any command
        elif send_login(conn, FTP, f"USER {p.user}", b"331", b"230").startswith(b"331"):
            send_login(conn, FTP, f"PASS {read_password(p.password_file) if p.password_file else ''}", b"2")
        entered = b"2" if p.directory is None else send_command(conn, FTP, f"CWD {p.directory}", b"2", b"5")
        log_out(conn, FTP)
    if entered.startswith(b"5"):
        what = msg("{directory} cannot be entered: {output}", directory=p.directory, output=quote_output(entered))
        remedy = msg("correct directory and user")
        raise TargetMissing(what, remedy) if entered.startswith(b"550") else CheckInconclusive(what, remedy, tells=True)
    return msg("login as {user} succeeded", user=p.user) if p.user else msg("the server sent its greeting")
