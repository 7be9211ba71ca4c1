"""Takes secrets out of what is sent to others: by what stands before them, and those that this host's files have."""

import json
import os
import re
import stat
from typing import Callable, Iterable, Match, Pattern, Sequence, Union

REMOVED = "(removed)"
#: Shorter ones are found in any text.
LEAST = 4
LARGEST = 4096

_SECOND_KEY = re.compile(r"^[A-Za-z0-9+/]{43}=$")  # while the cluster's key changes
_NAMED = r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|(?:api|secret)[-_]?key|community|credential|_kg)s?"
#: svc.startd writes each method into its log as the shell gets it, with a backslash before blanks and quotes.
_BLANK = r"(?:\\?[ \t])"
#: A variable, the output of a command, or a path is none.
_VALUE = (
    r"(?!\\?['\"]?(?:[$`/<@{\[]|file:|env:|\(removed\)))"
    r"(?:\\?\"[^\"\n]*\"|\\?'[^'\n]*'|(?:\\[;&,}'\"]|[^\s'\",;}&])+)"
)
_PATTERNS: tuple[tuple[Pattern[str], Union[str, Callable[[Match[str]], str]]], ...] = (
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
    # curl -u NAME:PASSWORD
    (
        re.compile(
            rf"((?:^|\s)(?:-u|--user|--proxy-user)(?:=|{_BLANK}+)\\?['\"]?[^\s:'\"\\/$]+:)(?![$`/])"
            r"(?:\\\S|[^\s'\"\\])+",
            re.MULTILINE,
        ),
        rf"\1{REMOVED}",
    ),
)


def without(text: str, secrets: Sequence[str] = ()) -> str:
    """`secrets`: to be removed wherever they stand."""
    for secret in sorted(secrets, key=len, reverse=True):
        text = text.replace(secret, REMOVED)
    for pattern, instead in _PATTERNS:
        text = pattern.sub(instead, text)
    return text


def secrets_in(paths: Iterable[str]) -> list[str]:
    """What private files have in their first line, where keys and passwords are read from."""
    found = []
    for path in paths:
        try:
            about = os.stat(path)
            if not stat.S_ISREG(about.st_mode) or about.st_mode & 0o077 or about.st_size > LARGEST:
                continue
            with open(path, encoding="utf-8-sig", errors="replace") as file:
                first, second = file.readline().strip(), file.readline().strip()
        except OSError:
            continue
        # A PEM key is found by its first line, which has to stay until then.
        if len(first) >= LEAST and not first.startswith(("-----BEGIN", "#!")) and ".yaml" not in os.path.basename(path):
            found += [first, json.dumps(first)[1:-1], *_SECOND_KEY.findall(second)]
    return found


def named_files(source: str) -> list[str]:
    """Paths that a configuration names: files with passwords are among them."""
    return re.findall(r"[:\[,]\s*['\"]?(/[^\s'\",}\]]+)", source)


def secrets_of_alerts(source: str) -> list[str]:
    """What follows the server in the URLs of a configuration's alerts: to a chat server that is the password.

    The text is searched, as it may not parse.
    """
    alerts = "".join(re.findall(r"""^['"]?alerts['"]? *:.*?(?=^\w|\Z)""", source, re.MULTILINE | re.DOTALL))
    return re.findall(rf"https?://[^\s/?]+([/?][^\s'\",}}]{{{2 * LEAST},}})", alerts)
