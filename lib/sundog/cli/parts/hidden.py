"""Takes secrets out of what is sent to others: by what stands before them, and those that this host's files have."""
import os
import re
import stat
from typing import Callable, Iterable, List, Match, Pattern, Sequence, Tuple, Union

REMOVED = "(removed)"
#: Shorter ones are found in any text.
LEAST = 4
LARGEST = 4096

_NAMED = r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|api[-_]?key|community|credential)s?"
#: svc.startd writes each method into its log as the shell gets it, with a backslash before blanks and quotes.
_BLANK = r"(?:\\?[ \t])"
#: A variable, the output of a command, or a path is none.
_VALUE = (r"(?!\\?['\"]?(?:[$`/<@{\[]|file:|env:|\(removed\)))"
          r"(?:\\?\"[^\"\n]*\"|\\?'[^'\n]*'|(?:\\[;&,}'\"]|[^\s'\",;}&])+)")
_PATTERNS: Tuple[Tuple[Pattern[str], Union[str, Callable[[Match[str]], str]]], ...] = (
    (re.compile(r"-----BEGIN ([A-Z ]*PRIVATE KEY)-----.*?(?:-----END \1-----|\Z)", re.DOTALL), REMOVED),
    (re.compile(r"(://[^\s/:@'\"]*:)[^\s/@]+@"), rf"\1{REMOVED}@"),
    (re.compile(rf"(\bauthorization\\?['\"]?\s*[:=](?:\\?\s)*\\?['\"]?)(?:(?:basic|bearer|digest){_BLANK}+)?"
                r"[^\s'\"\\]+", re.IGNORECASE), rf"\1{REMOVED}"),
    (re.compile(rf"({_NAMED}\\?['\"]?{_BLANK}*[=:]{_BLANK}*){_VALUE}", re.IGNORECASE), rf"\1{REMOVED}"),
    (re.compile(rf"((?:^|\s)--?[\w-]*{_NAMED}{_BLANK}+)(?!-){_VALUE}", re.IGNORECASE | re.MULTILINE), rf"\1{REMOVED}"),
    # curl -u NAME:PASSWORD
    (re.compile(rf"((?:^|\s)(?:-u|--user|--proxy-user)(?:=|{_BLANK}+)\\?['\"]?[^\s:'\"\\/$]+:)(?![$`/])"
                r"(?:\\\S|[^\s'\"\\])+", re.MULTILINE), rf"\1{REMOVED}"))


def without(text: str, secrets: Sequence[str] = ()) -> str:
    """`secrets`: to be removed wherever they stand."""
    for secret in sorted(secrets, key=len, reverse=True):
        text = text.replace(secret, REMOVED)
    for pattern, instead in _PATTERNS:
        text = pattern.sub(instead, text)
    return text


def secrets_in(paths: Iterable[str]) -> List[str]:
    """What private files with a single line have in it: keys and passwords."""
    found = []
    for path in paths:
        try:
            about = os.stat(path)
            if not stat.S_ISREG(about.st_mode) or about.st_mode & 0o077 or about.st_size > LARGEST:
                continue
            with open(path, encoding="utf-8", errors="replace") as file:
                lines = [line.strip() for line in file if line.strip()]
        except OSError:
            continue
        found += lines if len(lines) == 1 and len(lines[0]) >= LEAST else []
    return found


def named_files(source: str) -> List[str]:
    """Paths that a configuration names: files with passwords are among them."""
    return re.findall(r"[:\[,]\s*['\"]?(/[^\s'\",}\]]+)", source)
