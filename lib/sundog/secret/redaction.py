"""Removes secrets from text that leaves the host: values after keywords such as "password", and known file contents."""

import json
import os
import re
import stat
from typing import Callable, Iterable, Match, Pattern, Sequence, Union

from sundog.messages import Message, edit

REMOVED = "(removed)"
#: A shorter secret would match in any text.
MIN_SECRET_LENGTH = 4
MAX_SECRET_FILE_BYTES = 4096

_SECOND_KEY = re.compile(r"^[A-Za-z0-9+/]{43}=$")  # while the cluster's key changes
_NAMED = r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|(?:api|secret)[-_]?key|community|credential|_kg)s?"
#: svc.startd logs each method as the shell receives it, with a backslash before blanks and quotes.
_BLANK = r"(?:\\?[ \t])"
#: A variable, a command substitution or a path is not a secret.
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
    for secret in sorted(secrets, key=len, reverse=True):
        text = text.replace(secret, REMOVED)
    for pattern, replacement in _PATTERNS:
        text = pattern.sub(replacement, text)
    return text


def read_secrets(paths: Iterable[str]) -> list[str]:
    """Return the first line of each private file, which is where keys and passwords are stored."""
    secrets = []
    for path in paths:
        try:
            info = os.stat(path)
            if not stat.S_ISREG(info.st_mode) or info.st_mode & 0o077 or info.st_size > MAX_SECRET_FILE_BYTES:
                continue
            with open(path, "rb") as file:
                lines = [*file.read(MAX_SECRET_FILE_BYTES).splitlines(), b"", b""]
        except OSError:
            continue
        first, second = (line.decode("utf-8-sig", "replace").strip() for line in lines[:2])
        # A PEM key is recognised by its first line, so that line must remain until the pattern is applied.
        if (
            len(first) >= MIN_SECRET_LENGTH
            and not first.startswith(("-----BEGIN", "#!"))
            and ".yaml" not in os.path.basename(path)
        ):
            secrets += [first, json.dumps(first)[1:-1], *_SECOND_KEY.findall(second)]
            if "\ufffd" in first:
                # A method's log is also read in these encodings.
                secrets += [lines[0].decode(encoding, "replace").strip() for encoding in ("euc_jp", "cp932")]
    return secrets


def find_paths(source: str) -> list[str]:
    """Return the paths in a configuration, which include its password files."""
    return re.findall(r"[:\[,]\s*['\"]?(/[^\s'\",}\]]+)", source)


def find_alert_secrets(source: str) -> list[str]:
    """Return the path and query of each alert URL in a configuration. For a chat server, that part is the password.

    The text is searched with patterns, because it may not be valid YAML.
    """
    alerts = "".join(re.findall(r"""^['"]?alerts['"]? *:.*?(?=^\w|\Z)""", source, re.MULTILINE | re.DOTALL))
    return re.findall(rf"https?://[^\s/?]+([/?][^\s'\",}}]{{{2 * MIN_SECRET_LENGTH},}})", alerts)
