"""ftp: does a file server greet, let a user in, and enter a directory? No data connection is opened."""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.link.key import password_of
from sundog.monitor.parts.lines import Speech, asked, bye, greeted, login, of_codes
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import Missing, NotTold, shown
from sundog.monitor.parts.words import Certificate, Host, Port, Secret, Tls

TITLE = "file server (FTP)"
EXAMPLE = "{type: ftp, host: 10.0.0.100, user: monitor, password_file: /etc/sundog/ftp-password}"
FTP = Speech(
    "FTP",
    (21, 990),
    greeting=(b"220",),
    no=(b"1", b"4", b"5"),
    busy=(b"1", b"4"),
    starttls=("AUTH TLS", b"234"),
    bye="QUIT",
    ends=of_codes,
)


class Params(NamedTuple):
    host: Annotated[Host, "on which address"] = Host("127.0.0.1")
    port: Annotated[Optional[Port], "where it listens", "21; 990 with `tls: direct`"] = None
    tls: Annotated[Optional[Tls], "speak TLS, from the beginning or after a greeting", "no TLS"] = None
    certificate: Annotated[Certificate, "`trusted`: warn of one that clients do not trust"] = Certificate("any")
    user: Annotated[Optional[Field], "who logs in", "nobody"] = None
    password_file: Annotated[Optional[Secret], "a file with the password, on each host", "no password"] = None
    directory: Annotated[Optional[Field], "a directory to enter; needs `user`", "the login is enough"] = None


def objection(p: Params, zone: str) -> str:
    return "'directory' needs 'user'" if p.directory is not None and p.user is None else ""


def ask(p: Params, call: Call) -> str:
    with greeted(call, FTP, p) as talk:
        if p.user is None:
            asked(talk, FTP, "NOOP", b"2", b"5")  # some want a login before anything
        elif login(talk, FTP, f"USER {p.user}", b"331", b"230").startswith(b"331"):
            login(talk, FTP, f"PASS {password_of(p.password_file) if p.password_file else ''}", b"2")
        entered = b"2" if p.directory is None else asked(talk, FTP, f"CWD {p.directory}", b"2", b"5")
        bye(talk, FTP)
    if entered.startswith(b"5"):
        what = f"{p.directory} cannot be entered: {shown(entered)}"
        remedy = "correct directory and user"
        raise Missing(what, remedy) if entered.startswith(b"550") else NotTold(what, remedy, tells=True)
    return f"it lets {p.user} in" if p.user else "it greets"
