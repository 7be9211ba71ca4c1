"""Removes secrets from text that leaves the host: values after keywords such as "password", and known file contents."""

import contextlib
import os
import re
from collections.abc import Callable, Iterable, Sequence
from re import Match, Pattern

from sundog.messages import Message, edit
from sundog.system._known_secrets import MIN_SECRET_LENGTH, read_values, remove, spell
from sundog.system._known_secrets import REMOVED as REMOVED

_NAMED = r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|(?:api|secret)[-_]?key|community|credential|_kg)s?"
#: svc.startd logs each method as the shell receives it, with a backslash before blanks and quotes.
_BLANK = r"(?:\\?[ \t])"
#: A variable, a command substitution or a path is not a secret.
_VALUE = (
    r"(?!\\?['\"]?(?:[$`/<@{\[]|file:|env:|\(removed\)))"
    r"(?:\\?\"[^\"\n]*\"|\\?'[^'\n]*'|(?:\\[;&,}'\"]|[^\s'\",;}&])+)"
)
_PATTERNS: tuple[tuple[Pattern[str], str | Callable[[Match[str]], str]], ...] = (
    (re.compile(r"-----BEGIN ([A-Z ]*PRIVATE KEY)-----.*?(?:-----END \1-----|\Z)", re.DOTALL), REMOVED),
    (re.compile(r"(://[^\s/:@'\"]*:)[^\s/@]+@"), rf"\1{REMOVED}@"),
    (
        re.compile(
            rf"(\bauthorization\\?['\"]?\s*[:=](?:\\?\s)*\\?['\"]?)(?:(?:basic|bearer|digest){_BLANK}+)?"
            r"[^\s'\"\\]+",
            re.IGNORECASE,
        ),
        rf"\1{REMOVED}",
    ),
    (re.compile(rf"({_NAMED}\\?['\"]?{_BLANK}*[=:]{_BLANK}*){_VALUE}", re.IGNORECASE), rf"\1{REMOVED}"),
    (re.compile(rf"((?:^|\s)--?[\w-]*{_NAMED}{_BLANK}+)(?!-){_VALUE}", re.IGNORECASE | re.MULTILINE), rf"\1{REMOVED}"),
    # sqlplus NAME/PASSWORD, mysql -pPASSWORD, ipmitool -P PASSWORD
    *(
        (re.compile(rf"(\b{program}\b[^\n;|&]{{0,200}}?[ \t]{before}){_VALUE}"), rf"\1{REMOVED}")
        for program, before in (
            ("(?:sqlplus|rman|dgmgrl)", r"\\?['\"]?\w+/"),
            (r"(?:mysql|mariadb)\w*", "-p"),
            ("ipmitool", f"-P{_BLANK}*"),
        )
    ),
    # curl -u NAME:PASSWORD, but not journalctl -u with the unit of a resource
    (
        re.compile(
            rf"((?:^|\s)(?:-u|--user|--proxy-user)(?:=|{_BLANK}+)\\?['\"]?"
            r"(?!sundog-resource-)[^\s:'\"\\/$]+:)(?![$`/])"
            r"(?:\\\S|[^\s'\"\\])+",
            re.MULTILINE,
        ),
        rf"\1{REMOVED}",
    ),
)


def redact(text: str, secrets: Sequence[str] = ()) -> str:
    """Return `text` without recognisable secrets, and without any occurrence of `secrets`."""
    if isinstance(text, Message):
        return edit(text, lambda part: redact(part, secrets))
    text = remove(text, secrets)
    for pattern, replacement in _PATTERNS:
        text = pattern.sub(replacement, text)
    return text


def read_secrets(paths: Iterable[str]) -> list[str]:
    """Return the spellings of the secrets in each private file."""
    values = []
    for path in paths:
        with contextlib.suppress(OSError):
            values += read_values(path, os.stat(path))
    return [spelling for value in values for spelling in spell(value)]


def find_paths(source: str) -> list[str]:
    """Return the paths in a configuration, which include its password files."""
    return re.findall(r"[:\[,]\s*['\"]?(/[^\s'\",}\]]+)", source)


def find_alert_secrets(source: str) -> list[str]:
    """Return the path and query of each alert URL in a configuration. For a chat server, that part is the password.

    The text is searched with patterns, because it may not be valid YAML.
    """
    alerts = "".join(re.findall(r"""^['"]?alerts['"]? *:.*?(?=^\w|\Z)""", source, re.MULTILINE | re.DOTALL))
    return re.findall(rf"https?://[^\s/?]+([/?][^\s'\",}}]{{{2 * MIN_SECRET_LENGTH},}})", alerts)
