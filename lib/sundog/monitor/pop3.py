"""pop3: does a mailbox server greet, and let a user in? A login locks the mailbox: give the monitor its own."""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.link.key import password_of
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
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "where it listens", "110; 995 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "speak TLS, from the beginning or after a greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")
    user: Annotated[Optional[Field], "who logs in", "nobody"] = None
    password_file: Annotated[Optional[Secret], "a file with the password, on each host", "no password"] = None


def ask(p: Params, call: Call) -> str:
    with greeted(call, POP3, p) as talk:
        if p.user is not None:
            login(talk, POP3, f"USER {p.user}", b"+OK")
            login(talk, POP3, f"PASS {password_of(p.password_file) if p.password_file else ''}", b"+OK")
        bye(talk, POP3)
    return f"it lets {p.user} in" if p.user else "it greets"
