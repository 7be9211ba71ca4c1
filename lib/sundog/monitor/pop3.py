"""Monitor type `pop3`: checks the server's greeting and a login.

A login locks the mailbox, so the monitor needs a mailbox of its own.
"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.link.key import read_password
from sundog.monitor.parts.lines import Speech, bye, greeted, login
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.words import Certificate, Host, Port, Secret, Tls

TITLE = "mailbox server (POP3)"
EXAMPLE = "{type: pop3, host: 10.0.0.100, tls: direct, user: monitor, password_file: /etc/sundog/mail-password}"
POP3 = Speech(
    "POP3",
    (110, 995),
    greeting=(b"+OK",),
    no=(b"-ERR",),
    busy=(b"-ERR [IN-USE]", b"-ERR [SYS/TEMP]"),
    starttls=("STLS", b"+OK"),
    bye="QUIT",
)


class Params(NamedTuple):
    host: Annotated[Host, "the server's address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "the server's port", "110; 995 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "use TLS, from the start or after the greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn if clients would not trust the certificate"] = Certificate(
        "any"
    )
    user: Annotated[Optional[Field], "the user to log in as", "no login"] = None
    password_file: Annotated[Optional[Secret], "the password file, on each node", "no password"] = None


def ask(p: Params, call: Call) -> str:
    with greeted(call, POP3, p) as conn:
        if p.user is not None:
            login(conn, POP3, f"USER {p.user}", b"+OK")
            login(conn, POP3, f"PASS {read_password(p.password_file) if p.password_file else ''}", b"+OK")
        bye(conn, POP3)
    return f"login as {p.user} succeeded" if p.user else "the server sent its greeting"
