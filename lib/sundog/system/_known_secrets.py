"""Removes the secrets that this process knows from the output of programs and servers, before that output is quoted.

A process knows the private files in /etc/sundog and each password that it has read. It also keeps the values that it
has seen earlier, because a program may still use one. Only quoted output passes here, never Sundog's own words or
output that is parsed: a password may equal a name or a state.

A removal confirms the text to its author. So only whole secrets match, and only those of the current scope
(_secret_scope.py). Remove secrets first, and cut or escape the text afterwards; an earlier cut keeps whole lines.

SMF methods import this module, so it imports little.
"""

from __future__ import annotations

import os
import stat

from sundog.messages import Message, edit
from sundog.system._secret_scope import CURRENT_SCOPE, SENT_TEXT
from sundog.system._whole_lines import keep_start
from sundog.text import DEFAULT_LIMIT, clean, printable
from sundog.text_encodings import JAPANESE_ENCODINGS

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

DIRECTORY = "/etc/sundog"
REMOVED = "(removed)"
#: A shorter secret would match in any text.
MIN_SECRET_LENGTH = 4
MAX_FILE_BYTES = 17 << 10
SEARCHED_LENGTH = 64 << 10
#: The later lines of a file include headings and brackets.
_MIN_LATER_LINE_LENGTH = 8
_MAX_EARLIER_VALUES = 2000
_SECRET_KEYWORDS = ("pass", "pwd", "secret", "token", "key")

_files: dict[str, tuple[object, list[str]]] = {}  # by path: the file's identity and its values
_remembered: dict[str, set[str]] = {}  # the files that have had each value, the oldest value first
_spellings: dict[str, set[str]] = {}


def quote_safely(output: str | bytes, limit: int = DEFAULT_LIMIT, secrets: Iterable[str] = ()) -> str:
    """Return output as `text.clean` does, without the known secrets."""
    text = output if isinstance(output, Message) else keep_start(output, SEARCHED_LENGTH)
    return clean(remove_known(text), limit, secrets)


def remove_known(output: str) -> str:
    """Return output without the known secrets."""
    return remove(output, list_known()) if output else output


def remove_known_from_quotations(message: str) -> str:
    """Return another process's message without known secrets in its `{output}`. That process may know fewer."""
    for output in find_quotations(message):
        without = remove_known(output)
        message = edit(message, lambda part: part.replace(output, without))  # noqa: B023 (called at once)
    return message


def find_quotations(text: object) -> Iterator[str]:
    if isinstance(text, Message):
        output = text.arguments.get("output")
        if isinstance(output, str) and output:
            yield output
        for inner in (*text.parts, *text.arguments.values()):
            yield from find_quotations(inner)


def remember(values: Iterable[str]) -> None:
    """Keep these values secret for as long as the process runs. They also belong to the current scope."""
    passwords = list(values)
    _remember_from("", passwords)
    scope = CURRENT_SCOPE.get()
    if scope is not None:
        scope.passwords.update(passwords)


def _remember_from(path: str, values: Iterable[str]) -> None:
    for value in values:
        _remembered[value] = {path, *_remembered.pop(value, ())}
    for value in list(_remembered)[:-_MAX_EARLIER_VALUES]:
        _remembered.pop(value, None)
        _spellings.pop(value, None)


def refresh() -> None:
    """Read the files in DIRECTORY that have changed. Links are not followed, because their storage may hang."""
    try:
        names = os.listdir(DIRECTORY)
    except OSError:
        return
    for name in names:
        path = f"{DIRECTORY}/{name}"
        try:
            info = os.lstat(path)
            identity = (info.st_ino, info.st_ctime_ns, info.st_size)
            earlier_identity, earlier_values = _files.get(path, (None, []))
            if identity != earlier_identity:
                _remember_from(path, earlier_values)
                _files[path] = identity, read_values(path, info)
        except OSError:
            continue


def list_known() -> list[str]:
    """Return every spelling of every known secret in the current scope."""
    scope = CURRENT_SCOPE.get()
    if scope is None:
        return []
    refresh()
    named = _find_named_files(scope.settings)
    values = set(scope.passwords)
    for value, paths in _remembered.copy().items():
        if scope.has_all or paths & named:
            values.add(value)
    for path, (_, of_file) in _files.copy().items():
        if scope.has_all or path in named:
            values.update(of_file)
    return [spelling for value in values for spelling in spell(value) if spelling not in SENT_TEXT.get()]


def _find_named_files(settings: str) -> set[str]:
    import re

    return set(re.findall(rf"{re.escape(DIRECTORY)}/[\w.-]+", settings))


def read_values(path: str, info: os.stat_result) -> list[str]:
    """Return the secrets in a file, or nothing if other users may read it. Raises OSError."""
    is_private = stat.S_ISREG(info.st_mode) and not info.st_mode & 0o077
    if not is_private or info.st_size > MAX_FILE_BYTES or ".yaml" in os.path.basename(path):
        return []
    with open(path, "rb") as file:
        return parse_values(file.read(MAX_FILE_BYTES))


def parse_values(content: bytes) -> list[str]:
    """Return the secrets in the contents of a file: its lines, and the value in a line such as PASSWORD=VALUE."""
    if content.startswith(b"#!"):
        return []
    encodings = ["utf-16" if content.startswith((b"\xff\xfe", b"\xfe\xff")) else "utf-8-sig"]
    if "\ufffd" in content.decode(encodings[0], "replace"):
        encodings += JAPANESE_ENCODINGS  # A method's log is also read in these encodings.
    values = []
    for encoding in encodings:
        for number, line in enumerate(map(str.strip, content.decode(encoding, "replace").splitlines())):
            # The patterns of secret/redaction.py recognise a PEM key by its first and last line.
            if not line.startswith(("-----BEGIN", "-----END")) and (not number or len(line) >= _MIN_LATER_LINE_LENGTH):
                values.append(line)
            for key, _, value in (line.partition("="), line.removesuffix(",").partition(": ")):
                if any(keyword in key.lower() for keyword in _SECRET_KEYWORDS):
                    values.append(value.strip(" \t'\""))
    return values


def spell(value: str) -> set[str]:
    """Return the spellings in which a program may print a secret. A secret that is too short has none."""
    spellings = _spellings.get(value)
    if spellings is None:
        spellings = {spelling for spelling in _encode(value) if min(len(spelling), len(value)) >= MIN_SECRET_LENGTH}
        _spellings[value] = spellings
    return spellings


def _encode(value: str) -> Iterator[str]:
    import base64
    import html
    import json
    import urllib.parse

    raw = value.encode(errors="replace")
    yield from (value, " ".join(printable(value).split()), repr(value)[1:-1], repr(raw)[2:-1])
    yield from (json.dumps(value)[1:-1], json.dumps(value, ensure_ascii=False)[1:-1])
    yield from (urllib.parse.quote(raw), urllib.parse.quote(raw, safe=""), urllib.parse.quote_plus(raw))
    yield from (html.escape(value), html.escape(value, quote=False))
    yield from (value.replace("'", "'\\''"), value.replace("'", "\\'"), value.replace("'", "''"))  # shells and SQL
    yield base64.b64encode(raw).decode().rstrip("=")
    if len(value) >= _MIN_LATER_LINE_LENGTH:
        yield value.upper()  # Oracle repeats an unquoted word in capitals.
        # Inside a longer text, such as USER:PASSWORD, only whole groups of three bytes have a known encoding.
        for rest in (raw, raw[1:], raw[2:]):
            yield base64.b64encode(rest[: len(rest) // 3 * 3]).decode()


def remove(text: str, secrets: Iterable[str]) -> str:
    """Return `text` with REMOVED in place of each of `secrets`, also where they overlap."""
    known = [secret for secret in secrets if secret]
    if not known:
        return text
    if isinstance(text, Message):
        return edit(text, lambda part: remove(part, known))
    text = _replace_spans(text, known)
    if "\x1b" in text or "\x9b" in text:
        # A colour in the middle of a secret hides it only until the escape sequences are removed.
        plain = printable(text, keep="\n\r\t")
        without = _replace_spans(plain, known)
        return text if without == plain else without
    return text


def _replace_spans(text: str, secrets: list[str]) -> str:
    pieces = []
    position = 0
    for start, end in sorted(span for secret in secrets for span in _find_spans(text, secret)):
        if start >= position:
            pieces += [text[position:start], REMOVED]
        position = max(position, end)
    return "".join([*pieces, text[position:]]) if pieces else text


def _find_spans(text: str, secret: str) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each occurrence of the secret."""
    offset = REMOVED.find(secret)
    start = text.find(secret)
    while start >= 0:
        if not 0 <= offset <= start or not text.startswith(REMOVED, start - offset):
            yield start, start + len(secret)
        start = text.find(secret, start + 1)
